/* Checks that a restored application skips no record. Any record that was committed before a group
 * first sent an offset may be that group's output. A restore may therefore use the offset only if
 * it has all such records, with their transactions' outcomes. */
#pragma once

#include "broker/backup/format/backup_checkpoints.h"

struct known_topic;
struct restore_plan;
struct simulation;

struct sent_commits {
    struct sent_commit *items; /* In the order of time. */
    size_t count;
    size_t capacity;
};

/* Call this before a client sends an OffsetCommit or TxnOffsetCommit for a backed-up topic. */
void restored_offsets_on_commit(struct simulation *run, int16_t api_key, const void *body);

/* Checks the backup checkpoint that the product chooses for the topic's `points`, and sets the
 * plan's offsets. Sets from_offsets[i] to the first record that a group needs, or -1. */
void restored_offsets_plan(struct simulation *run, const struct remote_call *call,
                           const struct known_topic *topic, const struct backup_partition *points,
                           struct restore_plan *plan, int64_t *from_offsets);
