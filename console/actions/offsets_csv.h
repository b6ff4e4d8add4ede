/* reset_file: offsets to go to, in a file of lines "topic,partition,offset", as Apache Kafka's
 * kafka-consumer-groups writes with --export and reads with --from-file. */
#ifndef CONSOLE_ACTIONS_OFFSETS_CSV_H
#define CONSOLE_ACTIONS_OFFSETS_CSV_H

#include <stdio.h>

#include "console/actions/action.h"

/* A record without id whose rows say `before` where to go. The caller's. ERR_INVALID with file and
 * line. */
enum err reset_file_read(const char *path, struct action_record **out, struct err_text *text);
/* The plan's rows: where they go. */
void reset_file_write(const struct action_plan *plan, FILE *to);

#endif
