/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct command_call;
struct options;
struct query;
struct record_options;
struct scan_report;
struct scanner;
struct ui;

/* Implements `:topic copy`, which shows the shell command that copies the records of the screen. */
void copy_advice_show(struct ui *ui, const struct command_call *call);

/* Implements `topic consume` and `topic tail`. Records go to standard output, and the
 * statement of what was and was not read goes to standard error. */
/* Returns the exit status: 0 if the range was read or the limit reached, 1 if records may have been
 * missed, 2 for invalid arguments, or 3 if the topic was not found or the cluster did not respond.
 */
int topic_consume_run(const struct options *o);
/* Returns true if the arguments are several topics or a pattern. */
bool topic_consume_has_several(const struct options *o);
/* Applies --partition to `q`. Returns false with a message if it is invalid or `q` has one. */
bool topic_consume_set_partition(const struct record_options *r, struct query *q,
                                 struct err_text *error);
/* Adds --from, --to and the search conditions to `q`. Returns false with a message for a bad one.
 */
bool topic_consume_add_conditions(const struct record_options *r, struct query *q,
                                  struct err_text *error);
/* Initializes `q` from the TOPIC[:PARTITION] argument and --partition. Returns false with a message
 * if they are invalid; `q` must be freed either way. */
bool topic_parse_operand(const struct options *o, struct query *q, struct err_text *error);
/* Prints sanitized text to standard error, unless it is empty. */
void topic_print_notice(const char *text);
/* Lists the offsets that a scan has not read, with the reasons, on standard error. */
void topic_print_gaps(const struct scanner *scanner, const struct scan_report *report);

/* Implements `topic copy`. */
enum err topic_copy_prepare(struct options *o, struct err_text *text);
/* Returns one of the exit codes of action_runner.h. */
int topic_copy_run(const struct options *o);

/* Implements `topic produce`, which sends one record per argument or line of standard input. */
/* Returns one of the exit codes of action_runner.h. */
int topic_produce_run(const struct options *o);

/* Implements `topic describe --schema`, which prints the schemas of one record's key and value. */
/* Returns the exit status: 0, 1 if there is no such record or a schema could not be read, 2 for
 * invalid arguments, or 3 if the topic was not found or the cluster did not respond. */
int topic_schema_run(const struct options *o);
