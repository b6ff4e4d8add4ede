/* The reassignments that self-healing has started: the rows of STORED_MOVES. The controller writes
 * a row in the batch that starts the reassignment, and brokers throttle its adding replicas. */
#pragma once

#include "broker/metadata/stored_tables.h"
#include "common/wire/self_healing.h"

struct owned_move {
    struct uuid topic_id;
    int32_t partition;
    enum healing_trigger trigger;
    int32_t broker_id;        /* the broker that the trigger concerns, or -1 */
    int64_t bytes_per_second; /* 0 selects self.healing.max.bytes.per.second */
    int64_t started_ms;       /* Unix time */
    int32_t target[STORED_MOVE_REPLICAS_MAX];
    int32_t target_count;
};

/* Adds a record that stores the move. */
void owned_move_put(struct record_list *records, const struct owned_move *move);
/* Returns false if `row` is NULL or unreadable. */
bool owned_move_parse(const struct stored_row *row, struct owned_move *out);
/* Returns false if the partition has no row, or an unreadable one. */
bool owned_move_find(const struct image *image, const struct uuid *topic_id, int32_t partition,
                     struct owned_move *out);
/* Returns true if `partition`, which may be NULL, is being reassigned to the move's target.
 * Otherwise the move has completed, or was cancelled or replaced by another reassignment. */
bool owned_move_is_running(const struct owned_move *move, const struct image_partition *partition);
