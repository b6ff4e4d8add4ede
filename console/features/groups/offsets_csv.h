/* Reads and writes the "[group,]topic,partition,offset" files that Kafka's tools for consumer,
 * share and streams groups use for --export and --from-file (Kafka's CsvUtils; quotes as in RFC
 * 4180).
 *
 * The reader also takes the file as a spreadsheet or an editor saves it: with semicolons or tabs,
 * spaces around the fields, blank lines, comments, and a header row that gives the order of the
 * columns. */
#pragma once

#include "console/core/engine/action.h"

struct partition_offset {
    const char *topic;
    int32_t partition;
    int64_t offset;
    const char *group; /* NULL in a file without that column. */
    int line;
};

struct offset_list {
    struct partition_offset *items;
    int count;
};

/* Sorts by group, topic and partition. Of several entries for one partition, the last line stays.
 */
void offset_list_sort(struct offset_list *list);
/* Returns the part of a sorted list that applies to the group. */
struct offset_list offset_list_of_group(struct offset_list list, const char *group);
/* Reads the CSV file at `path` into `arena`, sorted. Returns ERR_INVALID if the file is unreadable,
 * malformed or empty. */
enum err offsets_csv_read(const char *path, struct arena *arena, struct offset_list *out,
                          struct err_text *text);
/* Appends the new offsets of a reset's plan, or the old ones if `rollback` is set. */
void offsets_csv_write(const struct action_plan *plan, bool rollback, struct bytes *out);
