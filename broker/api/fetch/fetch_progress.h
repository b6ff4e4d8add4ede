/* How far the leader has sent one partition of a pipelined fetch session, and which of those
 * records the follower has yet to store. The functions do no I/O.
 *
 * Source: etcd's tracker.Progress and tracker.Inflights. The follower's side is enum fetch_state in
 * broker/replica/follower/follower.h. */
#pragma once

#include "common/base/prelude.h"

enum progress_state {
    PROGRESS_PROBING,     /* The leader may send records once, from the follower's fetch offset. */
    PROGRESS_WAITING,     /* The leader has sent records, and waits for an acknowledgement. */
    PROGRESS_REPLICATING, /* The leader sends records as they come, within the window. */
    PROGRESS_REJECTED     /* It has sent an error or a divergence, and waits for a new probe. */
};

/* The record bytes of a whole session. */
struct fetch_window {
    int64_t limit_bytes;
    int64_t in_flight_bytes; /* Sent, and not yet reported as stored. */
    /* With this many small responses in flight, a partition collects records until the next
     * acknowledgement, as in Nagle's algorithm. 0 means no limit. */
    int32_t partition_max_responses;
};

/* Zero-initialize it, and end with fetch_progress_reset(). */
struct fetch_progress {
    int64_t next_offset;         /* The first offset that has not been sent. */
    struct inflights *inflights; /* NULL if no records are in flight. */
    enum progress_state state;
};

/* Begins a probe at `fetch_offset`. The follower discards the records that are in flight. */
void fetch_progress_reset(struct fetch_progress *progress, struct fetch_window *window,
                          int64_t fetch_offset);
/* Notes that the follower has stored the records below `durable_offset`, and accepts the rest of
 * those that were sent. An offset that was never sent begins a probe. */
void fetch_progress_acknowledge(struct fetch_progress *progress, struct fetch_window *window,
                                int64_t durable_offset);
/* Notes that `bytes` (positive) of records were sent, up to but excluding `next_offset`. */
void fetch_progress_send(struct fetch_progress *progress, struct fetch_window *window,
                         int64_t next_offset, int64_t bytes);
void fetch_progress_reject(struct fetch_progress *progress);
/* Returns true if the leader must send nothing for the partition, not even offsets. */
bool fetch_progress_is_paused(const struct fetch_progress *progress);
/* Returns how many more bytes the partition may be sent, which can be negative. A partition gets
 * none while it has more in flight than the window has free, so that a partition with a slow sync
 * leaves room for the others. */
int64_t fetch_progress_room_bytes(const struct fetch_progress *progress,
                                  const struct fetch_window *window);
