/* Private declarations of the quorum module.
 *
 * role_transitions.c makes all role transitions and state_machine.c drives the current role, which
 * candidate.c, leader.c and follower.c implement. request_dispatch.c routes inbound requests to
 * handle_*.c, outbound_requests.c sends requests, and listener_callbacks.c notifies the server.
 * damage.c describes how damaged files are repaired. state_types.h defines the state of each part.
 */
#pragma once

#include "broker/log/repair/damage.h"
#include "broker/quorum/state_types.h"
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

/* The state of history_check.c. */
struct quorum_history_check {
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
    struct quorum_history history;
    struct quorum_history_check history_check;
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

/* Closes the log once no I/O or request is outstanding. Call it whenever one completes during
 * shutdown. */
void quorum_try_finish_close(struct quorum *quorum);

void quorum_epoch_limit_init(struct quorum *quorum);
void quorum_epoch_limit_poll(struct quorum *quorum);
/* Logs the remedy if this observer's epoch is further above the leader's than a leader accepts. */
void quorum_warn_if_stranded(struct quorum *quorum, int32_t leader_epoch);
/* Returns false, and logs a warning, if a message with this epoch must be ignored. Otherwise the
 * increase, if any, is deducted from the allowance. */
bool quorum_admit_epoch(struct quorum *quorum, int32_t epoch, enum quorum_epoch_source source);

/* Enters the initial role, once the log and quorum-state are loaded. */
void quorum_on_state_loaded(struct quorum *quorum);
void quorum_on_state_persisted(struct quorum *quorum);
/* Leaves the quorum permanently and reports the error to the server. */
void quorum_fail(struct quorum *quorum, enum err error, const struct err_text *text);
/* Returns false if this node is the only voter. */
bool quorum_has_remote_voters(const struct quorum *quorum);
/* Returns true if every requested quorum-state write has been fsynced. */
bool quorum_state_is_durable(const struct quorum *quorum);
void quorum_become_unattached(struct quorum *quorum, int32_t epoch);
void quorum_become_follower(struct quorum *quorum, int32_t epoch, int32_t leader_id);
void quorum_become_voted(struct quorum *quorum, int32_t candidate_id, struct uuid directory_id);
void quorum_become_prospective(struct quorum *quorum);
void quorum_become_candidate(struct quorum *quorum);
void quorum_become_leader(struct quorum *quorum);
void quorum_step_down(struct quorum *quorum, const char *why);
/* Makes the only voter the leader of the next epoch, without an election. */
void quorum_become_sole_leader(struct quorum *quorum);
/* Applies a peer's claim that leader_id (-1 if unknown) leads `epoch`, which must be at least the
 * local epoch. `at` is the leader's address, or NULL. Returns false if the claim conflicts with the
 * known leader. */
bool quorum_maybe_transition(struct quorum *quorum, int32_t epoch, int32_t leader_id,
                             const struct quorum_endpoint *at);
/* Adjusts the current role to a new voter set. */
void quorum_on_voters_changed(struct quorum *quorum, bool was_voter);
void quorum_enable_voting(struct quorum *quorum, const char *why);
/* Records whether voter `id` has an empty log. A node that started with an empty disk may vote once
 * all voters have reported empty logs, because the cluster is then new and it cannot have lost any
 * data. */
void quorum_detect_new_cluster(struct quorum *quorum, int32_t id, int64_t end_offset);
/* Enables voting after an unreadable quorum-state file, if that has become safe. */
void quorum_recover_lost_vote(struct quorum *quorum);
int64_t quorum_random_ms(struct quorum *quorum, int64_t at_least, int64_t below);

/* Sends the requests that are due, checks the invariants and re-arms the timer. */
void quorum_poll(struct quorum *quorum);

/* These functions assert the invariants of the candidate, leader, follower, quorum-state file and
 * snapshot state. They may be called in any role. */
void quorum_check_candidate(const struct quorum *quorum);
void quorum_check_leader(const struct quorum *quorum);
void quorum_check_follower(const struct quorum *quorum);
void quorum_check_state_file(const struct quorum_state_file *file);
void quorum_check_snapshots(const struct quorum *quorum);

/* Starts a round of pre-votes or votes, with only this node's own vote granted. */
void quorum_reset_ballots(struct quorum *quorum);
void quorum_request_votes(struct quorum *quorum);
void quorum_count_votes(struct quorum *quorum);
/* These begin and end the time in which a restarted voter needs the pre-votes of all voters. */
void quorum_begin_restart_wait(struct quorum *quorum);
void quorum_end_restart_wait(struct quorum *quorum);
void quorum_on_vote_response(struct quorum *quorum, struct quorum_peer *peer, const void *response);

void quorum_handle_vote(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_begin_epoch(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_end_epoch(struct quorum *quorum, struct quorum_pending *pending);

void quorum_handle_fetch(struct quorum *quorum, struct quorum_pending *pending);
/* Completes the delayed fetches that have new records, a new high watermark or an expired
 * timeout. */
void quorum_poll_delayed_fetches(struct quorum *quorum);
/* Completes all delayed fetches after this node has lost leadership. */
void quorum_fail_delayed_fetches(struct quorum *quorum);
/* Returns a Kafka error code unless this node can serve requests as the leader of `epoch`. */
enum kafka_error quorum_validate_leader_epoch(const struct quorum *quorum, int32_t epoch);
/* Likewise for a Fetch or FetchSnapshot request. One that repairs damage needs no leader. */
enum kafka_error quorum_validate_source(const struct quorum_pending *pending);
/* Returns the high watermark, or -1 unless this node is the leader and has committed a record in
 * its epoch. */
int64_t quorum_leader_watermark(const struct quorum *quorum);

void quorum_send_fetch(struct quorum *quorum, struct quorum_peer *peer);
/* Sends a Fetch for `partition`, of which the caller sets only the offsets and the last epoch. */
void quorum_send_fetch_request(struct quorum *quorum, struct quorum_peer *peer, int32_t replica_id,
                               struct fetch_request_partition *partition);
bool quorum_follows(const struct quorum *quorum, int32_t id);
/* Stops following a peer that has another history, and delays the next request to it. */
void quorum_refuse_peer(struct quorum *quorum, struct quorum_peer *peer);
bool quorum_all_epochs_known(const struct quorum *quorum);
void quorum_on_fetch_response(struct quorum *quorum, struct quorum_peer *peer,
                              const void *response);
void quorum_on_fetch_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);
/* If this node started with an empty disk and may not vote yet, sends a Fetch to each voter whose
 * epoch it does not know. It must learn all their epochs before it can vote safely. */
void quorum_probe_voter_epochs(struct quorum *quorum);
/* Advances the high watermark after an fsync or a Fetch response. */
void quorum_follower_update_watermark(struct quorum *quorum);

/* Returns true if the peer is remote, has no request in flight and is not in backoff. */
bool quorum_may_send(const struct quorum *quorum, const struct quorum_peer *peer);
void quorum_send(struct quorum *quorum, struct quorum_peer *peer, int16_t api_key,
                 int16_t min_version, int16_t max_version, const void *body);
/* Ignores the responses to all requests in flight, and clears all backoffs. */
void quorum_abandon_outbound(struct quorum *quorum);
/* Processes the leader and epoch in a response. Returns true if the caller should ignore the rest,
 * because the response is stale or inconsistent, or changed this node's role. */
bool quorum_handle_leader_info(struct quorum *quorum, enum kafka_error kafka_error,
                               int32_t leader_id, int32_t epoch, const struct quorum_endpoint *at);
/* Allocates a one-element, zeroed array for a field of a Kafka message, such as its topic list.
 * Evaluates to a pointer to the element. */
#define QUORUM_NEW_SINGLETON(array, arena)                                                         \
    ((array).count = 1, (array).items = arena_alloc((arena), sizeof *(array).items))
/* Copies the leader's address from a NodeEndpoints array to `out`. Evaluates to `out`, or to NULL
 * if it is missing. */
#define QUORUM_FIND_ENDPOINT(array, leader, out)                                                   \
    __extension__({                                                                                \
        const struct quorum_endpoint *found_ = NULL;                                               \
        for (int32_t i_ = 0; i_ < (array).count && found_ == NULL; i_++) {                         \
            if ((array).items[i_].node_id == (leader) &&                                           \
                quorum_parse_endpoint((array).items[i_].host, (array).items[i_].port, (out))) {    \
                found_ = (out);                                                                    \
            }                                                                                      \
        }                                                                                          \
        found_;                                                                                    \
    })
/* Fills a response's NodeEndpoints array with the current leader, if known. */
#define QUORUM_PUT_LEADER_ENDPOINT(quorum, array, call)                                            \
    do {                                                                                           \
        struct quorum_endpoint endpoint_;                                                          \
        if (quorum_leader_endpoint((quorum), (call)->listener, &endpoint_)) {                      \
            (array).items = arena_array((call)->arena, 1, sizeof *(array).items);                  \
            (array).count = 1;                                                                     \
            (array).items[0].node_id = (quorum)->election.leader_id;                               \
            (array).items[0].host = wire_str(arena_strdup((call)->arena, endpoint_.host));         \
            (array).items[0].port = endpoint_.port;                                                \
        }                                                                                          \
    } while (0)
/* Returns false if the host or port is invalid. */
bool quorum_parse_endpoint(struct wire_str host, int32_t port, struct quorum_endpoint *out);

void quorum_requests_init(struct quorum *quorum);
void quorum_requests_free(struct quorum *quorum);
/* Queues a completed response for delivery. */
void quorum_respond(struct quorum_pending *pending);
/* Sends the response once the current epoch and vote have been fsynced to the quorum-state file. */
void quorum_respond_when_durable(struct quorum_pending *pending);
void quorum_send_durable_votes(struct quorum *quorum);
/* Responds with vote_granted=false to the Vote requests that are still waiting for the vote to be
 * fsynced to the quorum-state file. */
void quorum_reject_pending_votes(struct quorum *quorum);
bool quorum_cluster_id_matches(const struct quorum *quorum, struct wire_str cluster_id);
/* Returns INCONSISTENT_CLUSTER_ID if a request is for another cluster, INVALID_REQUEST if it is not
 * for the metadata partition, and NONE otherwise. */
enum kafka_error quorum_validate_target(const struct quorum *quorum, struct wire_str cluster_id,
                                        bool is_metadata_partition);
bool quorum_requests_busy(const struct quorum *quorum);

/* Returns true if this node's leadership of the current epoch is fsynced in quorum-state. */
bool quorum_leadership_is_durable(const struct quorum *quorum);
bool quorum_append_leader_change(struct quorum *quorum); /* returns false on a fatal error */
/* Appends a VotersRecord, preceded by a KRaftVersionRecord unless `version` is 0. The set takes
 * effect immediately. Returns false on a fatal error. */
bool quorum_append_voters(struct quorum *quorum, int16_t version,
                          const struct quorum_voter_set *set, int64_t *offset);
void quorum_leader_update_watermark(struct quorum *quorum);
void quorum_send_begin_epoch(struct quorum *quorum);
void quorum_send_end_epoch(struct quorum *quorum);
void quorum_on_begin_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                    const void *response);
void quorum_on_end_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                  const void *response);
/* Records a voter's valid Fetch, which acknowledges all records below `offset`. */
void quorum_on_voter_fetch(struct quorum *quorum, struct quorum_peer *peer, int64_t offset,
                           const struct uuid *directory_id);
/* A leader resigns if no majority fetches for this long (Kafka's check-quorum timeout). */
int64_t quorum_majority_timeout_ms(const struct quorum *quorum);
/* Records that the leader has received a request from this voter. The leader resigns unless a
 * majority of voters contact it within the check-quorum timeout. */
void quorum_mark_voter_alive(struct quorum *quorum, struct quorum_peer *peer);
/* Counts the voter towards check-quorum only. */
void quorum_count_follower(struct quorum *quorum, struct quorum_peer *peer);

/* Returns how long a follower waits for a Fetch response. */
int32_t quorum_fetch_timeout_ms(const struct quorum *quorum);
/* Notes that the leader has let the fetch timeout expire. For one election timeout, or until it
 * responds, this node neither waits for its vote nor believes others that still name it as leader.
 */
void quorum_suspect_leader(struct quorum *quorum);
bool quorum_suspects_id(const struct quorum *quorum, int32_t id);
/* Also recognizes the suspect in a bootstrap server with the same address. */
bool quorum_suspects(const struct quorum *quorum, const struct quorum_peer *peer);

extern const struct quorum_progress quorum_unknown_progress;
void quorum_update_progress(const struct quorum *quorum, struct quorum_progress *progress,
                            int64_t offset, const struct uuid *directory_id);
/* Records an observer's valid Fetch. A negative `id` is ignored. */
void quorum_on_observer_fetch(struct quorum *quorum, int32_t id, int64_t offset,
                              const struct uuid *directory_id);
void quorum_expire_observers(struct quorum *quorum);
void quorum_remove_observer(struct quorum *quorum, const struct quorum_observer *observer);
/* Returns NULL if the replica is not a known observer. */
struct quorum_observer *quorum_find_observer(struct quorum *quorum, int32_t id,
                                             const struct uuid *directory_id);

/* Allocates a zeroed snapshot I/O job of `size` bytes, whose first member is a struct quorum_task.
 * The job is freed automatically after its `finished` callback has run. */
void *quorum_task_new(struct quorum *quorum, size_t size, const struct quorum_task_ops *ops);
void quorum_task_submit(struct quorum_task *task, enum env_worker worker);
void quorum_tasks_close(struct quorum *quorum);

/* Finds the snapshots on disk at startup, then calls quorum_recover_voters(). */
void quorum_snapshots_open(struct quorum *quorum);
void quorum_schedule_retention(struct quorum *quorum);
/* These lookups return NULL if there is no such snapshot on disk. */
const struct quorum_snapshot *quorum_snapshot_newest(const struct quorum *quorum);
const struct quorum_snapshot *quorum_snapshot_oldest(const struct quorum *quorum);
const struct quorum_snapshot *quorum_snapshot_newest_intact(const struct quorum *quorum);
struct quorum_snapshot *quorum_snapshot_find(const struct quorum *quorum,
                                             struct quorum_snapshot_id id);
void quorum_snapshot_add(struct quorum *quorum, const struct quorum_snapshot *snapshot);
/* Returns true if the snapshot is ahead of the log, or ends with one of the log's records. */
bool quorum_snapshot_fits_log(const struct quorum *quorum, struct quorum_snapshot_id id);
/* Registers a downloaded snapshot. If it is ahead of the log, it replaces the log. If this node has
 * a gap, it replaces the records that it covers. */
void quorum_snapshot_install(struct quorum *quorum, const struct quorum_snapshot *snapshot,
                             const struct buf *head);
/* Returns the log end offset, including queued writes, and the last record's epoch (0 if none). */
int64_t quorum_log_end(const struct quorum *quorum, int32_t *last_epoch);
int32_t quorum_last_epoch(const struct quorum *quorum);
/* Returns the epoch of the record before `offset`, which must be within the log, or 0 if none. */
int32_t quorum_epoch_before(const struct quorum *quorum, int64_t offset);
/* Finds the largest epoch up to `epoch`, and its end offset (KafkaRaftLog.endOffsetForEpoch). */
void quorum_end_of_epoch(const struct quorum *quorum, int32_t epoch, int32_t *found_epoch,
                         int64_t *end_offset);
/* Returns the offset below which all records are known to be committed, from this run or from the
 * files of an earlier one. */
int64_t quorum_committed_end(const struct quorum *quorum);
/* Returns the last such record whose epoch is certain. */
struct history_mark quorum_committed_mark(const struct quorum *quorum);

bool quorum_snapshot_due(const struct quorum *quorum);
/* Requests a final snapshot if the next startup would otherwise replay many records. */
void quorum_snapshot_on_close(struct quorum *quorum);

void quorum_load_begin(struct quorum *quorum, const struct quorum_snapshot *snapshot);
void quorum_load_cancel(struct quorum *quorum);
bool quorum_deliver_snapshot(struct quorum *quorum); /* returns true if it delivered a chunk */

void quorum_handle_fetch_snapshot(struct quorum *quorum, struct quorum_pending *pending);
void quorum_cancel_fetch_snapshot(struct quorum_pending *pending);

/* Starts to download the snapshot that the leader has offered, if it is valid. */
void quorum_download_begin(struct quorum *quorum, int64_t end_offset, int32_t epoch);
void quorum_download_from(struct quorum *quorum, int32_t source_id, struct quorum_snapshot_id id);
void quorum_download_cancel(struct quorum *quorum);
void quorum_send_fetch_snapshot(struct quorum *quorum, struct quorum_peer *peer);
void quorum_on_fetch_snapshot_response(struct quorum *quorum, struct quorum_peer *peer,
                                       const void *response);

/* Reacts to a gap that has appeared or closed. Call it when the damage may have changed. */
void quorum_update_gap(struct quorum *quorum);
/* Determines the gap and what is known about the last record, once the files are loaded. */
void quorum_damage_on_loaded(struct quorum *quorum);
void quorum_on_log_damaged(void *ctx, struct log *log);
/* Does nothing if the snapshot has been deleted or rewritten. `cause` names the file. */
void quorum_on_snapshot_damaged(struct quorum *quorum, uint64_t serial, const char *cause);
/* Returns true if a snapshot that ends at end_offset makes some damaged data unnecessary. */
bool quorum_covers_damage(const struct quorum *quorum, int64_t end_offset);
/* Returns the damaged range of the log that contains `offset`, or NULL. */
const struct log_damage *quorum_damage_at(const struct quorum *quorum, int64_t offset);
/* Returns the size of the leading batches that are intact and have consecutive offsets from
 * `offset` on. Outputs the offset after them. */
size_t quorum_intact_prefix(const uint8_t *data, size_t size, int64_t offset, int64_t *next_offset);
/* Shortens a completed read to its intact batches. If there are none, has the log check the
 * segment and sets read->error to ERR_BUSY. */
void quorum_check_read(struct quorum *quorum, struct log_read *read);
/* Logs what this node is waiting for and the remedy, if damage keeps it from working. */
void quorum_report_damage(struct quorum *quorum);
/* The log_repair_done callback for a gap. */
void quorum_on_gap_written(void *ctx, enum err error, const struct err_text *text);

/* Returns true while a follower must not fetch, because it might report too low an epoch for its
 * damaged last batch. The leader would then have it truncate records that it has acknowledged. */
bool quorum_last_epoch_is_in_repair(const struct quorum *quorum);
/* Asks the peer for the first gap. Returns false if there is none, or if no request is due. */
bool quorum_send_repair_fetch(struct quorum *quorum, struct quorum_peer *peer);
void quorum_on_repair_response(struct quorum *quorum, struct quorum_peer *peer,
                               const struct fetch_response_partition *partition);

void quorum_recheck_start(struct quorum *quorum);

void quorum_listener_init(struct quorum *quorum);
void quorum_wake_listener(struct quorum *quorum);
void quorum_clear_batch_cache(struct quorum *quorum);
/* Returns the undelivered batch that this leader appended at `offset`, or NULL. */
const struct quorum_cached_batch *quorum_find_cached_batch(const struct quorum *quorum,
                                                           int64_t offset);

void quorum_state_file_open(struct quorum *quorum);
void quorum_state_file_write(struct quorum *quorum); /* starts persisting quorum->election */
/* Rereads the file, and rewrites it if it has changed. Does nothing during a write. */
void quorum_state_file_recheck(struct quorum *quorum);
/* Like quorum_state_file_write(), but no request or response waits for it. */
void quorum_state_file_refresh(struct quorum *quorum);
void quorum_state_file_close(struct quorum *quorum);

/* Adds one control record to the batch, and resets `value`. */
void quorum_batch_add_control(struct batch_builder *batch, int64_t timestamp_ms,
                              enum control_type type, struct wire_out *value);
void quorum_batch_add_leader_change(struct batch_builder *batch, int64_t timestamp_ms,
                                    const struct quorum *quorum);
/* Adds a VotersRecord, preceded by a KRaftVersionRecord unless `version` is 0. */
void quorum_batch_add_voters(struct batch_builder *batch, int64_t timestamp_ms, int16_t version,
                             const struct quorum_voter_set *voters);
