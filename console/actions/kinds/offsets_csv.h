/* Reads and writes the "topic,partition,offset" files that kafka-consumer-groups.sh uses for
 * --export and --from-file. */
#ifndef CONSOLE_ACTIONS_KINDS_OFFSETS_CSV_H
#define CONSOLE_ACTIONS_KINDS_OFFSETS_CSV_H

#include <stdio.h>

#include "console/actions/engine/action.h"

struct partition_offset {
    const char *topic;
    int32_t partition;
    int64_t offset;
};

struct offset_list {
    struct partition_offset *items;
    int count;
};

/* Sorts by topic and partition. Of several entries for one partition, the last one stays. */
void offset_list_sort(struct offset_list *list);
/* Reads the CSV file at `path` into `arena`. Returns ERR_INVALID if the file is unreadable,
 * malformed or empty. */
enum err offsets_csv_read(const char *path, struct arena *arena, struct offset_list *out,
                          struct err_text *text);
/* Writes the new offsets of an offset reset plan as "topic,partition,offset" lines. */
void offsets_csv_write(const struct action_plan *plan, FILE *to);

#endif
