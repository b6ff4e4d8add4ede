/* Keeps an idempotent producer's batches in order after a retriable error. Event-loop thread only.
 * Times come from the monotonic clock. Source: KIP-98, KIP-360. */
#pragma once

#include "common/wire/kafka_error.h"
#include "common/wire/wire.h"

enum { SEQUENCE_GUARD_BUCKETS = 512, SEQUENCE_GUARD_BUCKET_SIZE = 8 };
/* An idempotent producer has at most five batches of a partition in flight. */
enum { SEQUENCE_GUARD_MAX_BEHIND = 4 };

struct sequence_guard_key {
    uint64_t topic; /* From sequence_guard_hash_topic(). */
    int64_t producer_id;
    int32_t partition;
    int16_t producer_epoch;
};

struct sequence_guard_batch {
    struct sequence_guard_key key;
    int32_t sequence;
    int64_t next_sequence; /* The base sequence of the producer's next batch. */
    struct uuid topic_id;  /* Zero if the metadata lacks the topic. */
    int32_t leader_epoch;  /* According to the metadata, or -1 if that lacks the partition. */
};

struct sequence_guard_entry {
    /* `sequence` is the lowest of the rejected batches, or INT32_MAX once one has been retried.
     * `next_sequence` follows the highest. The other fields are from the last failure. */
    struct sequence_guard_batch rejected;
    enum kafka_error error; /* The last retriable error. */
    int16_t blocked_count;
    int32_t blocked[SEQUENCE_GUARD_MAX_BEHIND]; /* The base sequences since that error. */
    int64_t until_ms;                           /* The entry is free from this time on. */
};

/* The caller zeroes it. */
struct sequence_guard {
    struct sequence_guard_entry buckets[SEQUENCE_GUARD_BUCKETS][SEQUENCE_GUARD_BUCKET_SIZE];
    int64_t until_ms; /* All entries are free from this time on. */
};

/* Hashes the name from the request, or else its id, because the metadata may lack the topic. */
uint64_t sequence_guard_hash_topic(struct wire_str name, const struct uuid *id);
/* Returns true if no failure is remembered, so that sequence_guard_admit() accepts every batch. */
static inline bool sequence_guard_is_empty(const struct sequence_guard *guard, int64_t now_ms)
{
    return now_ms >= guard->until_ms;
}
/* Call this before appending a batch whose producer the log does not know. `initial_epoch` is the
 * leader epoch in which the replica was created. Returns KAFKA_NONE, or the error for a batch that
 * may have been in flight behind a failed one. Such a batch is not to be recorded. */
enum kafka_error sequence_guard_admit(struct sequence_guard *guard,
                                      const struct sequence_guard_batch *batch,
                                      int32_t initial_epoch, int64_t now_ms);
/* Records the result of a batch, which may be KAFKA_NONE. Returns the code for the response. */
enum kafka_error sequence_guard_record(struct sequence_guard *guard,
                                       const struct sequence_guard_batch *batch,
                                       enum kafka_error error, int64_t now_ms);
