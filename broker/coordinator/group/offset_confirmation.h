/* Confirms a coordinator's leadership for the readers of committed offsets, which Kafka does not
 * do. An application that got offset 100 from a replaced coordinator, after it had committed 124 to
 * the successor, would process 24 records twice. Event-loop thread only.
 *
 * Happy path: the followers confirm the leadership within one or two round trips.
 * Failure modes: a consumer then gets a retriable error and no offset. A reader that only observes,
 * such as the console or a scrape, waits briefly, and gets the offsets marked as unconfirmed. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

struct groups;

/* Holds an OffsetFetch response back. Call this after reading the group at `index` of the request,
 * which is 0 before version 8. An unknown group needs the confirmation too, because a successor may
 * have created it. */
void offset_confirmation_await(struct coordinator_call *call, struct coordinator_shard *shard,
                               int32_t index);

/* One confirmation of all shards that this broker serves. The caller owns it, zeroes it and sets
 * `done`. The offsets that it reads from a confirmed shard afterwards reflect every commit that was
 * acknowledged before the round began. */
struct offset_confirmation_round {
    void (*done)(struct offset_confirmation_round *round);
    int32_t partition_count; /* Of __consumer_offsets, when the round began. */
    /* The remaining fields are private. */
    bool *is_confirmed;
    struct shard_confirmation *shards;
    int32_t pending_count;
};

/* Returns true if the result is final; `done` is then not called. Otherwise `done` runs once, after
 * at most OFFSET_CONFIRMATION_WAIT_MS, unless the caller cancels the round. It may run while a
 * shard is being unloaded, so it must not read the groups itself. `arena` must outlive the round.
 */
bool offset_confirmation_begin_round(struct offset_confirmation_round *round, struct groups *groups,
                                     struct arena *arena);
/* Does nothing unless the round is pending. */
void offset_confirmation_cancel_round(struct offset_confirmation_round *round);
/* Returns true if the round has confirmed this partition of __consumer_offsets. */
bool offset_confirmation_covers(const struct offset_confirmation_round *round, int32_t partition);
