/* Asks leaders for the log start offsets of partitions, for one OffsetFetch request. Offset 0 would
 * not do for a newborn partition: once retention or DeleteRecords has removed it, the consumer gets
 * OFFSET_OUT_OF_RANGE, and applies auto.offset.reset after all. Event-loop thread only.
 *
 * Failure modes: a leader that does not answer before the request's deadline leaves the result
 * unchanged, and so do all later partitions of that request. */
#pragma once

#include "broker/coordinator/group/group_internal.h"

/* The most questions that a request may have pending. */
enum { LOG_STARTS_PENDING_MAX = 256 };

/* The owner sets the fields with log_starts_init(), and keeps the struct at the same address. */
struct log_starts {
    struct groups *service;
    void (*on_idle)(struct log_starts *starts); /* Runs when the last pending question has ended. */
    int32_t pending_count;
    int64_t deadline_ms;
    struct list entries;
};

void log_starts_init(struct log_starts *starts, struct groups *service,
                     void (*on_idle)(struct log_starts *starts));
/* Stores the partition's log start offset in *offset, and KAFKA_NONE in *error, in a later
 * callback. With `may_wait`, it retries while the partition has no leader that answers. */
void log_starts_request(struct log_starts *starts, const struct image_topic *topic,
                        int32_t partition, bool may_wait, int64_t *offset, enum kafka_error *error);
/* Cancels the pending questions. `on_idle` does not run. */
void log_starts_cancel(struct log_starts *starts);
