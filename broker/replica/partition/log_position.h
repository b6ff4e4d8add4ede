/* What a follower tells a recovering leader about its log (see leader_recovery.c). */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/kafka_error.h"

struct replica;

struct log_position {
    int32_t last_epoch; /* The leader epoch of the last record, or -1 if there is none. */
    int64_t end_offset;
    int64_t high_watermark;
    /* The largest epoch up to that of the leader's last record, and the offset at which it ends in
     * the follower's log (KIP-279). Both are -1 if undefined. */
    int32_t shared_epoch;
    int64_t shared_end_offset;
};

/* Describes the log to the leader of `current_leader_epoch`, whose last record has `last_epoch`.
 * `replica` is NULL if this broker does not host the partition yet.
 *
 * Returns a Kafka error code: UNKNOWN_LEADER_EPOCH or FENCED_LEADER_EPOCH if the two brokers'
 * metadata differs, REPLICA_NOT_AVAILABLE while the log is opening, and KAFKA_STORAGE_ERROR if it
 * is offline. It never returns NOT_LEADER_OR_FOLLOWER, which is Apache Kafka's answer. */
enum kafka_error replica_log_position(const struct replica *replica, int32_t current_leader_epoch,
                                      int32_t last_epoch, struct log_position *position);
