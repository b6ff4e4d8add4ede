/* The filter language of the `/` prompt and of --filter; console.md describes it.
 *
 * A filter is a list of terms, all of which must hold. A term is a comparison, such as size>1GB,
 * or a pattern. The names and units come from a table's columns and from its field table. */
#pragma once

#include "console/core/term/prompt.h"
#include "console/core/term/table.h"

/* A row is undecided if no term rejects it, but one needs a value that is unknown. */
enum filter_result { FILTER_REJECTED, FILTER_UNDECIDED, FILTER_MATCHED };

/* Compiles `expression` for the current columns and rows of `t`, which must not change before
 * filter_free(). Returns NULL if it is invalid. Always sets `error`. */
struct filter *filter_new(const struct table *t, const char *expression,
                          struct filter_error *error);
void filter_free(struct filter *f); /* Accepts NULL. */
enum filter_result filter_test(struct filter *f, const struct row *row);
/* Returns true if a term names this column of the table. */
bool filter_names_column(const struct filter *f, const struct column *column);
/* Says how many of the tested rows failed only because they have no duration to exceed a limit, or
 * writes "". An operator may expect such a row: a topic that has been idle for longer than its
 * retention has no record, and so no idle time. */
void filter_describe_omitted(const struct filter *f, char out[TEXT_MAX]);

/* Finds a column or a field by its heading or its key, and stores it as a bound column. Otherwise
 * returns false, and describes the mistake in `why`. */
bool filter_find_column(const struct table *t, const char *name, struct column *out,
                        char why[TEXT_MAX]);
/* Formats a heading as it is typed, such as "min_isr" for "min ISR", and returns `out`. */
char *filter_name_of(const char *heading, char out[TEXT_MAX]);
/* Offers the names, or after an equals sign the values, that complete choices->word. */
void filter_complete(const struct table *t, struct prompt_choices *choices);
