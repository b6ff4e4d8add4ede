/* What the resets of one group (reset_offsets.c) and of several (reset_groups.c) share. */
#pragma once

#include "console/actions/engine/action_ops.h"

/* Reads and writes the "[group,]topic,partition,offset" files that Kafka's tools for consumer,
 * share and streams groups use for --export and --from-file (Kafka's CsvUtils; quotes as in RFC
 * 4180). */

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

enum reset_target {
    TO_EARLIEST,
    TO_LATEST,
    TO_OFFSET,
    TO_SHIFT,
    TO_CURRENT, /* Commits the latest offset only where there is none. */
    TO_TIME,    /* The first record at or after a timestamp. */
    TO_NOTHING, /* The committed offsets are deleted. */
    TO_LIST     /* The offsets of a CSV file, or those from before the reset that is undone. */
};

struct reset {
    enum reset_target target;
    int64_t value; /* The offset, the shift, or a Unix time in milliseconds. */
    struct offset_list list;
    bool is_share;       /* The group must be a share group, and is created as one. */
    const char *path;    /* The file of `list`, or NULL. */
    const char **groups; /* The groups that match, if spec->group is a pattern. */
    int group_count;
};

extern const struct action_ops action_reset;

/* Checks the partitions that a spec of either kind names. Returns ERR_NOT_FOUND with `text` set. */
enum err reset_offsets_check_scope(struct action_spec *spec, const struct model *m,
                                   struct err_text *text);
/* Adds the number of skipped and repeated records to the preview of a possible plan. */
void reset_offsets_add_total(struct action_plan *plan);
void reset_offsets_format_row(const struct action_row *r, char out[TEXT_MAX]);
bool reset_offsets_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);
const char *reset_offsets_advice(int16_t code);

#define RESET_OFFSETS_OPS                                                                          \
    .data_size = sizeof(struct reset), .confirm_hint = "y: reset",                                 \
    .failed = "Offset reset failed",                                                               \
    .api = "OffsetCommit or, for a share group, AlterShareGroupOffsets",                           \
    .state_label = "committed", .row = reset_offsets_format_row, .kafka_file = offsets_csv_write,  \
    .advice = reset_offsets_advice, .verify = reset_offsets_verify, .checks_topic_ids = true

/* The requests that change a group's committed offsets, for reset_offsets.c. */
/* These select the rows that set an offset, and those that delete one. */
bool committed_offsets_sets(const struct action_row *row);
bool committed_offsets_deletes(const struct action_row *row);
bool committed_offsets_any(const struct action_plan *plan,
                           bool (*selects)(const struct action_row *row));

/* Sends OffsetCommit (KIP-122), OffsetDelete (KIP-496) or both for the rows of r->plan, which are
 * sorted by topic. Replaces r->data. */
void committed_offsets_send(struct admin_request *r, const char *group);

/* The requests that change a share group's start offsets (KIP-932), for reset_offsets.c. Both need
 * a group without members. `r->plan` has one row per partition, sorted by topic. */
/* Sends AlterShareGroupOffsets, which creates the group if necessary. A row whose `after` is
 * MODEL_NONE keeps its share state, but without a start offset. */
void share_offsets_alter(struct admin_request *r, const char *group);
/* Sends DeleteShareGroupOffsets, which deletes the state of all partitions of the rows' topics. */
void share_offsets_delete(struct admin_request *r, const char *group);
