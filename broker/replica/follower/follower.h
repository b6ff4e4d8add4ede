/* Truncates and appends to one partition as its leader's Fetch responses direct. Private to the
 * replica module. */
#pragma once

#include "broker/log/dir/dir_account.h"
#include "broker/log/log.h"
#include "broker/log/trim/tiering.h"
#include "broker/replica/follower/receive_budget.h"
#include "broker/rpc/rpc.h"

struct fetch_response_partition;

/* Special ListOffsets timestamps. */

/* The offset lookups that find where a follower has to continue. It does not fetch meanwhile. These
 * are unrelated to the fetch of FETCH_PROBING, and to the probes of peer_contact.c. */
struct probe {
    struct replica *replica;
    struct rpc_call call;
    struct arena arena;   /* The requests. */
    int64_t leader_end;   /* The leader's log end offset; -1 until ListOffsets has returned it. */
    int32_t epoch;        /* The leader epoch whose start is being looked up. */
    int64_t epoch_limit;  /* That epoch has no records of its own unless it starts below this. */
    struct epochs epochs; /* The starts that have been found. */
    /* The remaining fields are for tiered_follower.c. */
    int64_t timestamp;          /* Of the current attempt. */
    int64_t fallback_timestamp; /* Of the attempt that follows if it fails, or 0. */
    int64_t start_offset;       /* The new log start offset. */
    bool is_optional;           /* The leader still has the records at the fetch offset. */
    struct follower_state_load *load;
    struct log_remote_state state;
};

typedef void follower_probe_done(struct rpc_call *call, const struct client_result *result);

struct probe *follower_probe_start(struct replica *replica);
void follower_probe_list_offset(struct probe *probe, int64_t timestamp, follower_probe_done *done);
/* Returns the partition's ListOffsets result, or NULL and the reason if there was an error. */
const struct list_offsets_response_partition *
follower_probe_listed_offset(const struct probe *probe, const struct client_result *result,
                             const char **reason);
/* Cancels and frees the probe, and lets the follower fetch again. */
void follower_probe_end(struct replica *replica);

/* Logs a fetch failure and delays the partition's next fetch with exponential backoff. */
void follower_back_off(struct replica *replica, const char *reason);

/* How a follower fetches one partition. fetcher_session.c lists the legal transitions and performs
 * them. Source: etcd's tracker.Progress, which the leader keeps.
 *
 *           ready           appended a pipelined response
 *  PAUSED --------> PROBING -----------------------------> REPLICATING
 *                    ^   |                                      |
 *     all is stored  |   |  records of an ordinary session,     |  an error, a divergence,
 *                    |   v  an error or a divergence            |  records that do not continue
 *                   DRAINING <----------------------------------+  the log, a throttle, a stall
 *
 *  PROBING, DRAINING --> REJOINING   after a superseded response
 *  any state         --> PAUSED      for a backoff, a lookup, a new role or a new session
 *
 * A follower truncates, skips or replaces its log only in answer to its latest probe, which is an
 * ordinary Kafka fetch of a fully stored log. The follower of a Kafka leader, a throttled replica
 * and a recovering leader fetch only with probes. */
enum fetch_state {
    /* The partition is not in the leader's fetch session. */
    FETCH_PAUSED,
    /* The leader knows the end of the stored log, and checks it before it sends records once. */
    FETCH_PROBING,
    /* The leader continues after the records that it has sent, without waiting for them to be
     * stored. Requests report only the durable offset. This needs a pipelined session. */
    FETCH_REPLICATING,
    /* Responses are ignored. A probe follows once all received records are stored. */
    FETCH_DRAINING,
    /* A response was discarded. The partition must leave the session to get its offsets again. */
    FETCH_REJOINING,
    FETCH_STATES
};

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
    enum fetch_state state;
    int64_t probe_sequence; /* The fetcher's request that began the last probe. */
    int64_t next_offset;    /* The offset from which the leader sends its next records. */
    struct {
        int64_t offset;
        int64_t log_start;
        int64_t clean_offset;
        bool needs_copy;
        bool is_damaged;
        bool is_replicating;
        int32_t leader_epoch;
        int32_t last_epoch;
    } last_sent;
    /* Entry in the fetcher's list of partitions whose records are being written or fsynced. */
    struct list writing;
    int64_t stored_offset; /* The end of the stored records when that entry was made. */
    int64_t stored_ms;
    struct disk_claim space;
    struct receive_share share;
    int64_t retry_at_ms; /* The earliest time of the next fetch. */
    int32_t failures;    /* Consecutive fetch failures. */
    bool write_overdue;  /* The fetcher has stopped waiting for the pending writes. */
    bool tried_to_skip;  /* The follower has looked for remote records that it need not copy. */
    /* After an oversized response, the replica uses the catch-up fetcher until this time. */
    int64_t isolated_until_ms;
    /* As last reported by the leader in the current leader epoch, or -1 before the first Fetch
     * response. */
    int64_t leader_high_watermark;
    /* As last reported by the leader in the current leader epoch, or -1. */
    int64_t leader_log_start;
    /* The leader's removed offset when this log last was a valid start for copying its log. */
    int64_t accepted_removed_offset;
    /* Where the source's leader epochs start, if compaction has removed their first batches. */
    struct epochs source_epochs;
    bool checks_repeats; /* False for a coordinator's topic, whose batches all have sequence 0. */
    int64_t repeats_checked_end; /* See log_check_repeated_batches(). */
    struct probe *probe;         /* The lookup in progress, or NULL. */
    /* The lookup of follower_request_log_start(), which does not delay fetches, or NULL. */
    struct probe *start_probe;
};

/* Starts fetching from broker `source`. The replica must be online. */
void follower_start(struct replica *replica, int32_t source);
/* Stops fetching. Does nothing if the replica is not following a leader. */
void follower_stop(struct replica *replica);
/* Lets the fetcher continue without this partition until its pending writes have finished. */
void follower_stop_awaiting_write(struct replica *replica);
/* Call this when the replica has moved to another log directory. Does nothing unless it follows. */
void follower_on_dir_changed(struct replica *replica);
/* Advances the high watermark and log start offset, and wakes the fetcher once writes finish. */
void follower_advance(struct replica *replica);
/* If a full disk keeps the follower from fetching, asks the leader for its log start offset and
 * adopts it, which frees space. Does nothing if the replica is not following a leader. */
void follower_request_log_start(struct replica *replica);
/* Returns the bytes per second at which a self-healing move copies this replica, or 0 if it is not
 * limited. The limit ends once the replica has caught up, because producers then wait for it. */
int64_t follower_move_rate(const struct replica *replica);
/* Delays the next fetch if the replication quota is exceeded (KIP-73), the disk is still full
 * after a leadership handoff, or it has too many records to store. */
void follower_maybe_pause(struct replica *replica, int64_t now_ms);
/* Returns true if the partition can be fetched: no write, offset lookup or backoff is pending. */
bool follower_ready(const struct replica *replica, int64_t now_ms);
/* Returns true if the leader may send more records before the earlier ones are stored. */
bool follower_may_pipeline(const struct replica *replica, int64_t now_ms);
/* Returns true if one partition of a pipelined response simply continues the log. Anything else is
 * decided only in a probe, when the leader has seen the exact end of the log. For example, the
 * follower has stored offsets up to 5 and received them up to 8, so its request names offset 5. An
 * OFFSET_OUT_OF_RANGE for that request says nothing about the log that ends at 8. */
bool follower_is_continued_by(const struct replica *replica,
                              const struct fetch_response_partition *part);
/* Applies one partition of a Fetch response. `frame` is the response buffer, or NULL. Returns the
 * bytes of records that were appended, or 0 after an error. It may stop the follower. */
int32_t follower_handle_response(struct replica *replica,
                                 const struct fetch_response_partition *part, struct buf *frame);
