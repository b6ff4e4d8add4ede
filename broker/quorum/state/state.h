/* The quorum's state in memory, which every layer reads. state_types.h defines its parts. */
#pragma once

#include "broker/log/repair/damage.h"
#include "broker/quorum/state/state_types.h"
#include "common/base/assert.h"
#include "common/base/logger_limit.h"
#include "common/base/mem.h"
#include "common/base/token_bucket.h"
#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"

/* The allowance for increases of the epoch by other nodes (epoch_limit.c). */
struct quorum_epoch_limit {
    struct token_bucket allowance;
    struct logger_limit warning;
    struct logger_limit stranded_error;
};

/* The state of divergence_check.c. */
struct quorum_divergence_check {
    /* No leader has answered a Fetch since the start or since a refusal. The server is not told of
     * a leader meanwhile, because it would register with that controller. */
    bool is_leader_unchecked;
    int64_t refused_until_ms;  /* The status shows a refusal until this monotonic time. */
    int64_t rejected_until_ms; /* Likewise for a request that this node has rejected. */
    struct wire_out encoded;
    struct logger_limit request_error;
    struct logger_limit response_error;
};

/* The state of old_copy.c that is stored in quorum-state. */
struct quorum_old_copy {
    int64_t replicated_end; /* The logs of all voters have reached this offset. */
    bool is_detected;       /* This node's disk is an old copy, and has not caught up. */
};

/* What old_copy.c needs from the next quorum_poll(). */
enum old_copy_store { OLD_COPY_STORE_NOTHING, OLD_COPY_STORE_SOON, OLD_COPY_STORE_BEFORE_FETCH };

enum quorum_epoch_source { EPOCH_IN_REQUEST, EPOCH_IN_RESPONSE };

struct quorum {
    struct env *env;
    struct log_dir *dir;
    struct quorum_config config;
    const struct quorum_events *events;
    void *ctx;
    /* Resumes the state machine after disk work has found damage, or has advanced a repair or a
     * download. Only completion callbacks call it. */
    quorum_done_fn *on_storage_event;

    struct log *log;
    bool log_opening;
    bool log_ready;
    bool failed;  /* quorum_fail() was called */
    bool closing; /* quorum_close() was called */
    bool is_disk_hung;
    bool close_begun; /* outstanding work has drained and the log is being closed */
    void (*closed)(void *ctx);
    void *closed_ctx;

    enum quorum_role role;
    /* the current epoch, leader and vote, which may not have been written to the quorum-state file
     * yet */
    struct quorum_election election;
    struct quorum_epoch_limit epoch_limit;
    struct quorum_state_file state_file;
    /* False while a node that started with an empty disk or an unreadable quorum-state file is not
     * yet allowed to vote. See "Wiped disks" in quorum.h. */
    bool voting_enabled;
    struct quorum_old_copy old_copy;
    enum old_copy_store old_copy_store;
    int64_t old_copy_store_at_ms; /* the earliest monotonic time at which it is stored again */
    int64_t high_watermark;       /* -1 if unknown */
    int64_t deadline_ms;          /* when the current role times out; INT64_MAX for never */
    struct env_timer timer;
    int32_t min_timeout_ms; /* see quorum_set_min_timeout() */
    struct quorum_candidate candidate;
    struct quorum_leader leader;
    struct quorum_follower follower;

    struct quorum_peer peers[QUORUM_PEERS_MAX];
    int32_t voter_count;
    uint64_t last_token;
    struct voter_history voter_history;
    struct quorum_divergence_check divergence_check;
    struct quorum_voter_set static_voters;
    struct quorum_scan scan;

    struct quorum_requests requests;
    struct quorum_listener listener;

    struct quorum_snapshots snapshots;
    struct quorum_generator generator;
    struct quorum_load load;
    struct quorum_download download;
    struct quorum_repair repair;
    struct quorum_recheck recheck;
    struct list tasks; /* the snapshot file operations in progress (struct quorum_task) */
    struct env_queue *queues[ENV_WORKERS];
};

bool quorum_follows(const struct quorum *quorum, int32_t id);
/* Returns the high watermark, or -1 unless this node is the leader and has committed a record in
 * its epoch. */
int64_t quorum_leader_watermark(const struct quorum *quorum);
/* Returns true if every requested quorum-state write has been fsynced. */
bool quorum_state_is_durable(const struct quorum *quorum);
/* Returns true if this node's leadership of the current epoch is fsynced in quorum-state. */
bool quorum_leadership_is_durable(const struct quorum *quorum);

void quorum_wake_listener(struct quorum *quorum);
void quorum_clear_batch_cache(struct quorum *quorum);
/* Returns the undelivered batch that this leader appended at `offset`, or NULL. */
const struct quorum_cached_batch *quorum_find_cached_batch(const struct quorum *quorum,
                                                           int64_t offset);
void quorum_load_cancel(struct quorum *quorum);
void quorum_load_begin(struct quorum *quorum, const struct quorum_snapshot *snapshot);

void quorum_epoch_limit_init(struct quorum *quorum);
void quorum_epoch_limit_poll(struct quorum *quorum);
/* Returns false, and logs a warning, if a message with this epoch must be ignored. Otherwise the
 * increase, if any, is deducted from the allowance. */
bool quorum_admit_epoch(struct quorum *quorum, int32_t epoch, enum quorum_epoch_source source);
/* Logs the remedy if this observer's epoch is further above the leader's than a leader accepts. */
void quorum_warn_if_stranded(struct quorum *quorum, int32_t leader_epoch);

/* These lookups return NULL if there is no such snapshot on disk. */
const struct quorum_snapshot *quorum_snapshot_newest(const struct quorum *quorum);
const struct quorum_snapshot *quorum_snapshot_oldest(const struct quorum *quorum);
const struct quorum_snapshot *quorum_snapshot_newest_intact(const struct quorum *quorum);
struct quorum_snapshot *quorum_snapshot_find(const struct quorum *quorum,
                                             struct quorum_snapshot_id id);
int32_t quorum_last_epoch(const struct quorum *quorum);
/* Returns the epoch of the record before `offset`, which must be within the log, or 0 if none. */
int32_t quorum_epoch_before(const struct quorum *quorum, int64_t offset);
/* Returns the log end offset, including queued writes, and the last record's epoch (0 if none). */
int64_t quorum_log_end(const struct quorum *quorum, int32_t *last_epoch);
/* Finds the largest epoch up to `epoch`, and its end offset (KafkaRaftLog.endOffsetForEpoch). */
void quorum_end_of_epoch(const struct quorum *quorum, int32_t epoch, int32_t *found_epoch,
                         int64_t *end_offset);
/* Returns the offset below which all records are known to be committed, from this run or from the
 * files of an earlier one. */
int64_t quorum_committed_end(const struct quorum *quorum);
/* Returns the last such record whose epoch is certain. */
struct commit_mark quorum_committed_mark(const struct quorum *quorum);
/* Returns the damaged range of the log that contains `offset`, or NULL. */
const struct log_damage *quorum_damage_at(const struct quorum *quorum, int64_t offset);
/* Returns the size of the leading batches that are intact and have consecutive offsets from
 * `offset` on. Outputs the offset after them. */
size_t quorum_intact_prefix(const uint8_t *data, size_t size, int64_t offset, int64_t *next_offset);
/* Shortens a completed read to its intact batches. If there are none, has the log check the
 * segment and sets read->error to ERR_BUSY. */
void quorum_check_read(struct quorum *quorum, struct log_read *read);

extern const struct quorum_progress quorum_unknown_progress;
void quorum_update_progress(const struct quorum *quorum, struct quorum_progress *progress,
                            int64_t offset, const struct uuid *directory_id);
void quorum_remove_observer(struct quorum *quorum, const struct quorum_observer *observer);
void quorum_expire_observers(struct quorum *quorum);
/* Returns NULL if the replica is not a known observer. */
struct quorum_observer *quorum_find_observer(struct quorum *quorum, int32_t id,
                                             const struct uuid *directory_id);
/* Records an observer's valid Fetch. A negative `id` is ignored. */
void quorum_on_observer_fetch(struct quorum *quorum, int32_t id, int64_t offset,
                              const struct uuid *directory_id);

int64_t quorum_random_ms(struct quorum *quorum, int64_t at_least, int64_t below);
/* Returns how long a follower waits for a Fetch response. */
int32_t quorum_fetch_timeout_ms(const struct quorum *quorum);
/* A leader resigns if no majority fetches for this long (Kafka's check-quorum timeout). */
int64_t quorum_majority_timeout_ms(const struct quorum *quorum);
/* Notes that the leader has let the fetch timeout expire. For one election timeout, or until it
 * responds, this node neither waits for its vote nor believes others that still name it as leader.
 */
void quorum_suspect_leader(struct quorum *quorum);
bool quorum_suspects_id(const struct quorum *quorum, int32_t id);
/* Also recognizes the suspect in a bootstrap server with the same address. */
bool quorum_suspects(const struct quorum *quorum, const struct quorum_peer *peer);
/* These begin and end the time in which a restarted voter needs the pre-votes of all voters. */
void quorum_begin_restart_wait(struct quorum *quorum);
void quorum_end_restart_wait(struct quorum *quorum);
