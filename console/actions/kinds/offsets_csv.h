/* Reads and writes the "topic,partition,offset" files that kafka-consumer-groups.sh uses for
 * --export and --from-file. */
#ifndef CONSOLE_ACTIONS_KINDS_OFFSETS_CSV_H
#define CONSOLE_ACTIONS_KINDS_OFFSETS_CSV_H

#include <stdio.h>

#include "console/actions/engine/action.h"

/* Reads the CSV file at `path` into a new *out, which the caller frees. Each line becomes an
 * element of (*out)->rows, with its offset in the `before` field. Returns ERR_INVALID if the file
 * is unreadable, malformed or empty. */
enum err offsets_csv_read(const char *path, struct journal_entry **out, struct err_text *text);
/* Writes the new offsets of an offset reset plan as "topic,partition,offset" lines. */
void offsets_csv_write(const struct action_plan *plan, FILE *to);

#endif
