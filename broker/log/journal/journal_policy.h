/* Decides how much goes through the journal, and when and how fast a checkpoint writes. Pure
 * functions.
 *
 * A commit through the journal writes its bytes twice. In return it saves one device request for
 * each log, and two consecutive waits for each round: the file system's own journal, and the commit
 * points. Tiny commits always use the journal, because a segment sync would write as much. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { JOURNAL_TINY_BYTES = 4 << 10 };

enum journal_load {
    JOURNAL_LOAD_NORMAL,
    /* Only tiny commits use the journal in the other states. */
    JOURNAL_LOAD_BULK,     /* The second copy would cost more than the requests that it saves. */
    JOURNAL_LOAD_SATURATED /* The disk has no bandwidth for the second copy. */
};

/* Measurements of one or more rounds, of either kind. Rounds and commits that are tiny count only
 * for latency_us. */
struct commit_totals {
    int64_t rounds;
    int64_t commits; /* one for each log of a round */
    int64_t bytes;
    int64_t journal_us; /* the time of the writes to the journal, and of its overflow */
    int64_t latency_us; /* the shortest durable write of a few blocks; 0 if there was none */
};

/* A zeroed struct is the initial state. Times are monotonic. */
struct journal_policy {
    enum journal_load load;
    int64_t period_start_ms;
    struct commit_totals period;
    int64_t latency_us; /* of the disk; 0 if unknown */
    int64_t latency_expiry_ms;
    int64_t saturated_bytes_per_ms; /* the rate at which the journal saturates the disk, or 0 */
    /* The state JOURNAL_LOAD_SATURATED ends at this time, or does not begin before it. */
    int64_t retry_ms;
};

/* Returns the state after a round that has ended at now_ms. */
struct journal_policy journal_policy_next(struct journal_policy policy, struct commit_totals round,
                                          int64_t now_ms);
/* Returns the size up to which one log's commit should use the journal. */
int64_t journal_policy_max_bytes(const struct journal_policy *policy, int64_t now_ms);

/* What unreleased entries have delayed since the last checkpoint started. */
struct journal_checkpoint_needs {
    bool has_rolled_segment; /* It cannot be compacted, and recovery would scan all of it. */
    bool lacks_files;        /* The journal has refused a log, because of its open files. */
};

/* Returns how long entries may stay unreleased while the ring has room and no job waits for them.
 * recovery_interval_ms is log.flush.offset.checkpoint.interval.ms. */
int64_t journal_policy_checkpoint_delay_ms(struct journal_checkpoint_needs needs,
                                           int64_t recovery_interval_ms);

/* Returns the cost of writing `bytes` of one file, in bytes of the disk's bandwidth. */
int64_t journal_policy_write_cost(int64_t bytes);
/* Returns the cost that a checkpoint may put into the disk's queue at once, if it has written
 * done_cost of total_cost, and should have written due_percent. */
int64_t journal_policy_step_cost(int64_t total_cost, int64_t done_cost, int due_percent);
