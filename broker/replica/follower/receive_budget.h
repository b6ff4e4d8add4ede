/* Limits the records that followers have received but not stored, for each log directory. Private
 * to the replica module. */
#pragma once

#include "broker/env/env.h"
#include "common/base/min_heap.h"

/* The limits, in multiples of replica.fetch.response.max.bytes. At the first, a lagging partition
 * stops fetching. At the others, the records for a lagging partition and for any other are
 * discarded, and fetched again later. */
enum { RECEIVE_PAUSE_WINDOWS = 1, RECEIVE_LAGGING_WINDOWS = 2, RECEIVE_IN_SYNC_WINDOWS = 4 };

struct receive_budget {
    struct env *env;
    const int32_t *window_bytes; /* The current replica.fetch.response.max.bytes. */
    int64_t charged_bytes;
    int64_t expected_bytes; /* A decaying maximum of what one response has for one partition. */
    struct heap waiting;    /* By the lag in offsets, which is 0 for a partition that is in sync. */
    struct list admitted;   /* The partitions with a reservation, oldest first. */
    struct env_timer timer;
};

/* A follower's part of the budget. */
struct receive_share {
    struct receive_budget *budget;
    void (*resume)(struct receive_share *share, bool is_lagging); /* The wait has ended. */
    bool is_counted;
    int32_t range_count;
    int64_t charged_bytes;
    /* The unstored records, oldest first. The last range takes all that follow. */
    struct unstored_range {
        int64_t end_offset;
        int64_t bytes;
    } ranges[4];
    int64_t reserved_bytes; /* For the response that an admitted partition awaits. */
    int64_t admitted_ms;
    struct heap_node wait;
    struct list admitted;
};

/* `window_bytes` must outlive the budget. */
void receive_budget_init(struct receive_budget *budget, struct env *env,
                         const int32_t *window_bytes);
/* All shares must have left. */
void receive_budget_free(struct receive_budget *budget);
/* The caller zeroes the share, sets `resume`, and keeps it at its address until it has left. */
void receive_budget_join(struct receive_budget *budget, struct receive_share *share);
void receive_budget_leave(struct receive_share *share);
/* Notes that the log is stored up to `stored_offset`, and ends at `end_offset`. The records between
 * are charged if `is_counted`. */
void receive_budget_update(struct receive_share *share, int64_t stored_offset, int64_t end_offset,
                           bool is_counted);
/* Notes `bytes` of records that are about to be appended. `lag` is in offsets, and 0 for a
 * partition that is in sync. Returns false if the records must be discarded; the share then waits.
 */
bool receive_budget_take(struct receive_share *share, int32_t bytes, int64_t lag);
/* Call this before a probe. Makes a lagging share wait if the budget is used up. */
void receive_budget_review(struct receive_share *share, int64_t lag);
/* A waiting follower must not fetch. */
bool receive_budget_is_waiting(const struct receive_share *share);
