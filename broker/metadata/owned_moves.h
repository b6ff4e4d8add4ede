/* The reassignments that self-healing has started: the rows of STORED_MOVES. The controller writes
 * a row in the batch that starts the reassignment, and brokers throttle its adding replicas.
 *
 * The key is "TOPIC_ID:PARTITION", and the value reads like
 * "trigger=drain broker=4 rate=0 started=1767225600000 target=1,2,5". Further fields are ignored.
 */
#pragma once

#include "broker/metadata/stored_tables.h"

enum { OWNED_MOVE_REPLICAS_MAX = 32 };

struct owned_move {
    struct uuid topic_id;
    int32_t partition;
    char trigger[16];         /* one word, such as "rebuild" */
    int32_t broker_id;        /* the broker that the trigger concerns, or -1 */
    int64_t bytes_per_second; /* 0 selects self.healing.max.bytes.per.second */
    int64_t started_ms;       /* Unix time */
    int32_t target[OWNED_MOVE_REPLICAS_MAX];
    int32_t target_count;
};

struct owned_move_key {
    char text[UUID_TEXT_BYTES + 12];
};
struct owned_move_key owned_move_key(const struct uuid *topic_id, int32_t partition);

/* Adds a record that stores the move. */
void owned_move_put(struct record_list *records, const struct owned_move *move);
/* Returns false if the row is malformed. */
bool owned_move_parse(const struct stored_row *row, struct owned_move *out);
/* Returns false if the partition has no row, or a malformed one. */
bool owned_move_find(const struct image *image, const struct uuid *topic_id, int32_t partition,
                     struct owned_move *out);
/* Returns true if `partition`, which may be NULL, is being reassigned to the move's target.
 * Otherwise the move has completed, or was cancelled or replaced by another reassignment. */
bool owned_move_is_running(const struct owned_move *move, const struct image_partition *partition);
