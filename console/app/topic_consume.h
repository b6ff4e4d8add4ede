/* Implements `topic consume` and `topic tail`. Records go to standard output, and the
 * statement of what was and was not read goes to standard error. */
#ifndef CONSOLE_APP_TOPIC_CONSUME_H
#define CONSOLE_APP_TOPIC_CONSUME_H

#include "console/app/options.h"
#include "console/records/scanner.h"

/* Returns the exit status: 0 if the range was read or the limit reached, 1 if records may have been
 * missed, 2 for invalid arguments, or 3 if the topic was not found or the cluster did not respond.
 */
int topic_consume_run(const struct options *o);
/* Makes topic_consume_run() print what the messages view shows. Never fails. */
enum err topic_tail_prepare(struct options *o, struct err_text *text);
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

#endif
