/* Applies --filter, --sort, --columns and --watch to the output of a list command. */
#pragma once

#include "console/core/app/options.h"

struct view;

/* Returns true if an option chooses rows, their order or columns. */
bool list_options_are_given(const struct options *o);
/* Filters and sorts a loaded table, and leaves it the columns to print: the chosen ones, or those
 * that fit a terminal. It must not be reloaded. Returns false after printing a usage error. */
bool list_options_apply(const struct options *o, struct table *t);
/* Likewise, for only a filter. */
bool list_options_filter(struct table *t, const char *expression);
/* With --watch, separates the next table from the one before: a terminal is cleared. */
void list_options_begin_output(const struct options *o);
/* Applies the options, and prints a loaded view that needs no snapshot. Returns as
 * list_options_apply() does. */
bool list_options_print_view(const struct options *o, struct view *v);
/* Begins a table that belongs to no view, with a column for each field that has a heading. */
void list_options_begin_table(struct table *t, const struct field_table *fields,
                              struct arena *arena);
/* Ends, prints and frees a table that belongs to no view. Returns as list_options_apply() does. */
bool list_options_print(const struct options *o, struct table *t);
