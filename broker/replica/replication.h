/* Private declarations for replication.
 *
 * On the leader, follower_tracking.c tracks each follower's progress and isr.c maintains the ISR.
 * On a follower, follower.c truncates and appends to one partition, and fetcher.c batches the
 * partitions of each leader into Fetch requests. */
#pragma once

#include "broker/env/env.h"
#include "broker/metadata/image.h"
#include "common/wire/messages.h"

struct replica;
struct replica_manager;
struct fetcher;

/* A pass over the replicas in slices of metadata.slice.max.items (scan.c). Zero-initialise it. */
struct replica_scan {
    struct replica_manager *manager; /* NULL unless the scan is running. */
    void (*visit)(struct replica *replica);
    void (*done)(struct replica_manager *manager);
    int32_t next_slot;
    struct env_post resume;
};

/* Calls `visit` once for each replica that exists throughout the scan, and then `done`. The first
 * slice runs at once. The scan must not be running. */
void replica_scan_start(struct replica_scan *scan, struct replica_manager *manager,
                        void (*visit)(struct replica *replica),
                        void (*done)(struct replica_manager *manager));
void replica_scan_cancel(struct replica_scan *scan);

/* The placeholder broker epoch of a follower that has not fetched yet. It differs from -1, which
 * means that the follower's Fetch request carried no broker epoch. */
enum { EPOCH_UNSEEN = -2 };

/* Why a follower does not count as caught up, before replica.lag.time.max.ms has passed. */
enum follower_fault {
    FOLLOWER_NO_FAULT,
    FOLLOWER_DISK_FULL,  /* See full_follower_detection.c. */
    FOLLOWER_UNREACHABLE /* See peer_contact.c. */
};

/* The leader's view of a follower in the current leader epoch (Kafka's ReplicaState). */
struct follower {
    int32_t id;
    int64_t end;             /* The follower's last fetch offset, or -1 if unknown. */
    int64_t log_start;       /* The follower's log start offset, or -1 if unknown. */
    int64_t clean_offset;    /* As last reported (compaction.c), or 0. */
    bool needs_copy;         /* As last reported (compaction.c). */
    bool is_damaged;         /* As last reported. */
    bool is_below_removed;   /* The last fetch offset was below the leader's removed offset. */
    int64_t served_offset;   /* The last fetch offset at which it was sent records, or -1. */
    int64_t next_removal_ms; /* The earliest time of the next removal for a copy. */
    int64_t last_fetch_ms;
    int64_t last_fetch_leader_end;
    int64_t last_caught_up_ms;
    /* For statistics: the later of last_caught_up_ms and the time at which the log grew beyond
     * `end`. -1 while the follower is at the log end offset. */
    int64_t behind_since_ms;
    int64_t broker_epoch;
    enum follower_fault fault;
    int64_t disk_full_end; /* The value of `end` when the full disk was detected. */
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
void followers_free(struct followers *followers);
/* Returns the leader's state for follower `id`, or NULL if `id` is this broker or is not a
 * replica. */
struct follower *followers_find(const struct replica *replica, int32_t id);
/* Returns the upper bound for the high watermark: the smallest end offset among the ISR and the
 * followers that are about to join it. */
int64_t followers_min_end(const struct replica *replica);
/* Returns true if the follower has not caught up for replica.lag.time.max.ms. */
bool follower_lags(const struct replica *replica, const struct follower *follower);
/* Returns true if the follower neither lags nor has a fault. */
bool follower_caught_up(const struct replica *replica, const struct follower *follower);
/* Keeps the high watermark from waiting for a follower outside the ISR until it has caught up. */
void follower_forget_progress(struct follower *follower);
/* Returns the time of the follower's last fetch, including incremental fetches of its session. */
int64_t follower_last_fetch_ms(const struct follower *follower);
/* Called when the leader's log grows. While a partition is idle, any request in a follower's fetch
 * session counts as being caught up. This ends that rule for the followers that are now behind. */
void followers_on_log_growth(struct replica *replica);

enum isr_change { ISR_STEADY, ISR_EXPANDING, ISR_SHRINKING, ISR_MOVING_LEADER, ISR_CONFIRMING };

struct isr {
    const int32_t *ids; /* The ISR that the controller has committed. */
    int32_t count;
    /* The kind of ISR change that has been proposed to the controller. At most one is pending. */
    enum isr_change change;
    int32_t *proposed;
    int32_t proposed_count;
    /* True if the leader is waiting for a metadata update to learn the outcome of its
     * AlterPartition request. The ISR change is not resent meanwhile. */
    bool awaits_metadata;
    bool is_confirmed; /* isr_maybe_confirm has dealt with this partition epoch. */
    /* The sequence number of the in-flight AlterPartition request that carries this change, or
     * 0. */
    uint64_t round;
    struct list queue; /* Entry in isr_sender.waiting or isr_sender.sent_changes. */
};

/* Batches ISR changes into one AlterPartition request at a time (Kafka's AlterPartitionManager). */
struct isr_sender {
    struct list waiting;      /* ISR changes for the next request. */
    struct list sent_changes; /* ISR changes in the in-flight request. */
    struct rpc_call call;
    bool sent;
    uint64_t round;
    int32_t failures;
    struct arena arena;
    struct env_timer retry;
    struct env_timer shrink;
    struct replica_scan shrink_scan;
    int shrinks_logged;
    struct env_post send_post;
};

bool isr_has(const struct replica *replica, int32_t id);
/* Returns true if `id` is in the maximal ISR: the committed ISR plus a pending addition. */
bool isr_maximal_has(const struct replica *replica, int32_t id);
int32_t isr_maximal_count(const struct replica *replica);
/* Sets the committed ISR and discards any pending change. */
void isr_set(struct replica *replica, const int32_t *ids, int32_t count);
/* Returns true if the follower may join the ISR: it is unfenced, is not shutting down, fetched with
 * its current broker epoch (KIP-841, KIP-903), has no fault, and its log directory is online. */
bool isr_eligible(const struct replica *replica, const struct follower *follower);
void isr_maybe_expand(struct replica *replica, const struct follower *follower);
/* Proposes an ISR without the followers that lag or have a fault. Unreachable followers stay if the
 * ISR would fall below min.insync.replicas. *logged counts the messages, of which only the first
 * few are warnings. */
void isr_maybe_shrink(struct replica *replica, int *logged);
/* Proposes an ISR without this broker, with the in-sync follower `successor` as the new leader. No
 * other ISR change may be pending. */
void isr_propose_handoff(struct replica *replica, int32_t successor);
/* Asks the controller for a leader that the followers can reach. The request repeats the ISR, so a
 * controller that does not know its tag changes nothing. No other ISR change may be pending. */
void isr_propose_leader_move(struct replica *replica);
/* Lets a reassignment remove the other replicas if this leader is the only ISR member and has no
 * damage. The request repeats the ISR (broker/controller/reassignment_state.c). */
void isr_maybe_confirm(struct replica *replica);
/* Proposes an ISR without the follower `id`. No other ISR change may be pending. */
void isr_propose_removal(struct replica *replica, int32_t id);
void isr_sender_init(struct replica_manager *manager);
void isr_sender_stop(struct replica_manager *manager);

/* The state of the search for brokers that can take over leadership while a local disk is full. */
struct handoff {
    struct env_timer timer;
    struct rpc_call call;
    struct arena arena;
    bool sent;
    /* The broker that was last asked for its free disk space, or -1 between searches. */
    int32_t candidate;
    int32_t rounds;
};

void handoff_init(struct replica_manager *manager);
void handoff_stop(struct replica_manager *manager);
/* Schedules a leadership handoff after a full disk caused an append to be rejected. */
void handoff_request(struct replica *replica);
/* Returns true if this broker gave up leadership because its disk was full, and the disk is still
 * full. It must not fetch yet, because it would rejoin the ISR and then stall acks=all
 * producers. */
bool handoff_blocks_fetch(const struct replica *replica);

/* These build the DescribeLogDirs request that finds the free space of another broker's replicas.
 */
struct rpc_call free_space_call(int32_t broker_id, struct describe_log_dirs_request *request,
                                void (*done)(struct rpc_call *call,
                                             const struct client_result *result));
struct describe_log_dirs_request_topic free_space_topic(const struct replica *replica,
                                                        struct arena *arena);

/* The leaders' search for followers whose disk is full (see full_follower_detection.c). */
struct full_followers {
    struct list watched; /* Leader replicas that may have a stalled or full follower. */
    struct list queries; /* At most one request in flight for each broker. */
    struct env_timer timer;
};

void full_followers_init(struct replica_manager *manager);
void full_followers_stop(struct replica_manager *manager);
/* Checks the leader's followers periodically, until none is behind or full. */
void full_followers_watch(struct replica *replica);

/* The repairs of damaged ranges from other replicas (see repair.c). */
struct repairs {
    struct list waiting; /* Repairs that wait for one of the active ones to end its round. */
    int active;
};

/* Repairs the replica's damaged ranges, and keeps trying until none is left. */
void repair_start(struct replica *replica);
/* Returns true if only a new copy of the whole log can repair the damage (compaction.c). */
bool repair_needs_copy(const struct replica *replica);
/* Ends the repair of a replica that is no longer online, as soon as its log allows. */
void repair_stop(struct replica *replica);
/* Frees the repair, if any. The log must have no change in progress, or have been freed. */
void repair_free(struct replica *replica);

struct probe;

struct following {
    struct replica *replica;
    struct fetcher *fetcher;
    int32_t source; /* The broker to fetch from: the leader, except during leader recovery. */
    /* The offset from which the source lacks this replica's committed records, or -1. */
    int64_t conflict_offset;
    bool behind;            /* The replica is far behind and uses the catch-up fetcher. */
    bool has_caught_up;     /* The log has reached the high watermark of a response. */
    struct list node;       /* Entry in the fetcher's list of partitions. */
    struct heap_node delay; /* Entry in the fetcher's heap of partitions that are not ready. */
    /* Entry in the fetcher's list of changed or of joining partitions. */
    struct list pending;
    /* True if the partition is in the leader's fetch session, with the fetch position in
     * `last_sent`. */
    bool in_session;
    bool must_rejoin; /* A response for the partition was discarded. */
    struct {
        int64_t offset;
        int64_t log_start;
        int64_t clean_offset;
        bool needs_copy;
        bool is_damaged;
        int32_t leader_epoch;
        int32_t last_epoch;
    } last_sent;
    int64_t retry_at_ms; /* The earliest time of the next fetch. */
    int32_t failures;    /* Consecutive fetch failures. */
    bool writing;        /* Fetched records are still being written or fsynced. */
    bool write_overdue;  /* The fetcher has stopped waiting for that write. */
    bool tried_to_skip;  /* The follower has looked for remote records that it need not copy. */
    /* After an oversized response, the replica uses the catch-up fetcher until this time. */
    int64_t isolated_until_ms;
    /* As last reported by the leader in the current leader epoch, or -1 before the first Fetch
     * response. */
    int64_t leader_high_watermark;
    /* As last reported by the leader in the current leader epoch, or -1 before the first Fetch
     * response. */
    int64_t leader_log_start;
    /* The leader's removed offset when this log last was a valid start for copying its log. */
    int64_t accepted_removed_offset;
    struct probe *probe; /* The lookup in progress (follower.h), or NULL. */
};

/* Starts fetching from broker `source`, unless it is -1. The replica must be online. */
void follower_start(struct replica *replica, int32_t source);
/* Stops fetching. Does nothing if the replica is not following a leader. */
void follower_stop(struct replica *replica);
/* Lets the fetcher continue without this partition until its pending writes have finished. */
void follower_stop_awaiting_write(struct replica *replica);
/* Advances the high watermark and log start offset, and wakes the fetcher once writes finish. */
void follower_advance(struct replica *replica);
/* Returns the bytes per second at which a self-healing move copies this replica, or 0 if it is not
 * limited. The limit ends once the replica has caught up, because producers then wait for it. */
int64_t follower_move_rate(const struct replica *replica);
/* Delays the next fetch if the replication quota is exceeded (KIP-73) or the disk is still full
 * after a leadership handoff. */
void follower_maybe_pause(struct replica *replica, int64_t now_ms);
/* Returns true if the partition can be fetched: no write, offset lookup or backoff is pending. */
bool follower_ready(const struct replica *replica, int64_t now_ms);
/* Applies one partition of a Fetch response. `frame` is the response buffer, or NULL. Returns true
 * if records were appended. */
bool follower_handle_response(struct replica *replica, const struct fetch_response_partition *part,
                              struct buf *frame);

void fetcher_join(struct replica *replica);
void fetcher_leave(struct replica *replica);
/* Moves the partition to the fetcher reserved for replicas that are far behind, or back to its
 * normal fetcher, according to following.behind. */
void fetcher_move(struct replica *replica);
/* Tells the fetcher that the partition's fetch position or readiness has changed, so that the next
 * incremental Fetch request is updated. */
void fetcher_mark_changed(struct replica *replica);
/* Increments or decrements the number of partitions whose disk writes the fetcher waits for. */
void fetcher_count_writing(struct fetcher *fetcher, bool increment);
/* Returns the retry delay after `failures` consecutive failures. */
int64_t fetcher_backoff_ms(const struct replica_manager *manager, int32_t failures);

/* The combined state of the fetchers for one broker. */
struct fetch_activity {
    int64_t responded_ms; /* When a whole response last arrived, or INT64_MIN. */
    int64_t progress_ms;  /* When part of an incomplete response last arrived, or INT64_MIN. */
    bool is_overdue;      /* A response should have arrived by now. */
};

struct fetch_activity fetchers_activity(const struct replica_manager *manager, int32_t source);
/* Resends, on new connections, the Fetch requests to `source` that were overdue at `at_ms`. */
void fetchers_restart_overdue(struct replica_manager *manager, int32_t source, int64_t at_ms);
void fetchers_stop(struct replica_manager *manager);
