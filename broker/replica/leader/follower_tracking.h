/* The leader's view of each follower's progress. */
#pragma once

#include "broker/log/log.h"
#include "common/base/prelude.h"

struct replica;
struct replica_fetch;

/* The placeholder broker epoch of a follower that has not fetched yet. It differs from -1, which
 * means that the follower's Fetch request carried no broker epoch. */
enum { EPOCH_UNSEEN = -2 };

/* Why a follower does not count as caught up, before replica.lag.time.max.ms has passed. */
enum follower_fault {
    FOLLOWER_NO_FAULT,
    FOLLOWER_DISK_FULL,  /* See full_follower_detection.c. */
    FOLLOWER_UNREACHABLE /* See peer_contact.c. */
};

/* When a follower in the ISR has lagged by SLOW_FOLLOWER_LAG_MS. One that fetches every four
 * seconds is caught up after each fetch, so its current lag would let a single poll call it
 * healthy. */
struct lag_record {
    int32_t worst_ms;
    uint32_t second;       /* The low bits of env_now_ms() / 1000. */
    uint16_t slow_seconds; /* Bit N stands for N seconds before that one. */
};

/* The leader's view of a follower in the current leader epoch (Kafka's ReplicaState). */
struct follower {
    int32_t id;
    int64_t end;             /* The follower's last fetch offset, or -1 if unknown. */
    int64_t log_start;       /* The follower's log start offset, or -1 if unknown. */
    int64_t clean_offset;    /* As last reported (compaction_progress.c), or 0. */
    bool needs_copy;         /* As last reported (compaction_copy.c). */
    bool is_damaged;         /* As last reported. */
    bool is_below_removed;   /* The last fetch offset was below the leader's removed offset. */
    int64_t served_offset;   /* The last fetch offset at which it was sent records, or -1. */
    int64_t next_removal_ms; /* The earliest time of the next removal for a copy. */
    int64_t last_fetch_ms;
    /* The leader's log end offset at an earlier fetch, and the time of that fetch. */
    int64_t target_offset;
    int64_t target_ms;
    int64_t last_caught_up_ms;
    /* The later of last_caught_up_ms and the time at which the log grew beyond `end`.
     * -1 while the follower is at the log end offset. */
    int64_t behind_since_ms;
    struct lag_record lag_record; /* As of the last fetch that was late. */
    int64_t broker_epoch;
    enum follower_fault fault;
    bool has_free_space;   /* As reported to the running search in disk_full_handoff.c. */
    int64_t disk_full_end; /* The value of `end` when the full disk was detected. */
    /* These four belong to slow_follower_removal.c. */
    bool is_on_probation; /* It may not join the ISR. */
    /* It must keep up for this many times replica.lag.time.max.ms, from last_slow_ms on. */
    int32_t probation_factor;
    int64_t last_slow_ms;    /* When it last lagged by replica.contact.timeout.ms. */
    int64_t slow_removal_ms; /* When it was last removed, if probation_factor is positive. */
    /* The time of the latest request in the follower's fetch session. It keeps the follower in the
     * ISR of an idle partition, which incremental fetches omit. NULL unless the follower is at the
     * log end offset. */
    struct session_clock *clock;
};

struct followers {
    struct follower *items;
    int32_t count;
};

/* Rebuilds the leader's per-follower state to match the partition's replica list. Pass
 * keep_progress=false in a new leader epoch: follower offsets are then unknown, and ISR members
 * count as caught up. */
void followers_rebuild(struct replica *replica, bool keep_progress);
/* Returns the follower's record as of now, with its current lag. */
struct lag_record follower_lag_record(const struct replica *replica,
                                      const struct follower *follower);
void followers_free(struct followers *followers);
/* Returns the leader's state for follower `id`, or NULL if `id` is this broker or is not a
 * replica. */
struct follower *followers_find(const struct replica *replica, int32_t id);
/* Returns the upper bound for the high watermark: the smallest end offset among the ISR and the
 * followers that are about to join it. */
int64_t followers_min_end(const struct replica *replica);
/* Returns true if the follower is one of those. */
bool follower_limits_high_watermark(const struct replica *replica, const struct follower *follower);
/* Returns how long the follower has lacked records, or 0 if it is at the log end offset. */
int64_t follower_lag_ms(const struct replica *replica, const struct follower *follower);
/* Returns true if the follower has not caught up for replica.lag.time.max.ms. */
bool follower_lags(const struct replica *replica, const struct follower *follower);
/* Returns true if the follower neither lags nor has a fault. */
bool follower_caught_up(const struct replica *replica, const struct follower *follower);
/* Keeps the high watermark from waiting for a follower outside the ISR until it has caught up. */
void follower_forget_progress(struct follower *follower);
/* Called when the leader's log grows. While a partition is idle, any request in a follower's fetch
 * session counts as being caught up. This ends that rule for the followers that are now behind, and
 * returns true if there are any. */
bool followers_on_log_growth(struct replica *replica);
/* Returns true if the follower may join the ISR: it is unfenced, is not shutting down, fetched with
 * its current broker epoch (KIP-841, KIP-903), has no fault, and its log directory is online. */
bool follower_is_eligible(const struct replica *replica, const struct follower *follower);
/* Records the position and the time of a valid fetch. */
void follower_record_fetch(struct replica *replica, struct follower *follower,
                           const struct replica_fetch *fetch);
