/* Reads and writes the "topic,partition,offset" files that kafka-consumer-groups.sh uses for
 * --export and --from-file. */
#ifndef CONSOLE_ACTIONS_OFFSETS_CSV_H
#define CONSOLE_ACTIONS_OFFSETS_CSV_H

#include <stdio.h>

#include "console/actions/action.h"

/* Returns the offsets in the `before` field of the rows of `*out`, which the caller frees. Returns
 * ERR_INVALID if the file is unreadable, malformed or empty. */
enum err offsets_csv_read(const char *path, struct journal_entry **out, struct err_text *text);
/* Writes the plan's target offsets. */
void offsets_csv_write(const struct action_plan *plan, FILE *to);

#endif
