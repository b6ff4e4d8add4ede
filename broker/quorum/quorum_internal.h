/* Inside room quorum: the state machine's data.
 *
 * Files: quorum.c (life and looking), role.c (roles and what moves between them), poll.c (what is
 * due now, and the timer), candidate.c (votes asked for), handle_vote.c (Vote, BeginQuorumEpoch,
 * EndQuorumEpoch served), leader.c (appending, high watermark, duties of a leader), handle_fetch.c
 * (Fetch served), follower.c (Fetch asked), outbound.c (requests out, answers in), dispatch.c
 * (requests in, answers out), listener.c (news upward), state_file.c (the quorum-state file),
 * batch.c (record batches), observers.c (who fetches), describe.c, snapshot_job.c (jobs),
 * snapshot_retention.c (which there are), snapshot_write.c, snapshot_load.c (told upward),
 * handle_fetch_snapshot.c, snapshot_fetch.c, snapshot_file.c, voters.c (sets of voters, their
 * records), voter_history.c (which set holds, by offset), voter_recovery.c (the log is looked
 * through for them), peer_table.c (whom we speak to), handle_voter_change.c (Add, Remove and
 * UpdateRaftVoter served), auto_join.c (asked), kraft_version.c (kraft.version 0 to 1), format.c.
 */
#ifndef BROKER_QUORUM_QUORUM_INTERNAL_H
#define BROKER_QUORUM_QUORUM_INTERNAL_H

#include "broker/env/task.h"
#include "broker/quorum/quorum.h"
#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/wire/wire.h"

enum {
    QUORUM_BATCH_BYTES_MAX = 8 << 20,
    QUORUM_REPLAY_CHUNK_BYTES = 64 << 10,
    QUORUM_BATCH_HEADER_BYTES = 61,
    QUORUM_STATE_BYTES_MAX = 64 << 10,
    QUORUM_FETCH_BYTES = 1 << 20,
    QUORUM_FETCH_WAIT_MS = 500,
    QUORUM_BACKOFF_BASE_MS = 50,
    QUORUM_OBSERVERS_MAX = 64,
    /* Voters, bootstrap servers, and a few whose place among neither has passed or is to come. */
    QUORUM_PEERS_MAX = 2 * QUORUM_VOTERS_MAX + 8,
    QUORUM_BOOTSTRAP_ID = -2 /* of the first bootstrap server, and downwards (KafkaRaftClient) */
};

/* Keys of the APIs that quorums speak. */
enum {
    API_FETCH = 1,
    API_VOTE = 52,
    API_BEGIN_QUORUM_EPOCH = 53,
    API_END_QUORUM_EPOCH = 54,
    API_FETCH_SNAPSHOT = 59,
    API_API_VERSIONS = 18,
    API_ADD_RAFT_VOTER = 80,
    API_REMOVE_RAFT_VOTER = 81,
    API_UPDATE_RAFT_VOTER = 82
};

/* One of the room's jobs about snapshots. */
struct quorum_task {
    struct env_task base;
    struct quorum *quorum;
    enum err (*run)(struct quorum_task *task, struct env_fs *fs);
    void (*finished)(struct quorum_task *task); /* also while the room closes */
    void (*release)(struct quorum_task *task);  /* may be NULL */
    enum err error;
    struct err_text text;
};

/* A snapshot's name: one past the last record it stands for, and that record's epoch. */
struct quorum_snapshot_id {
    int64_t end_offset;
    int32_t epoch;
};

struct quorum_snapshot {
    struct quorum_snapshot_id id;
    int64_t size_bytes;
    int64_t timestamp_ms;    /* of the last record it stands for */
    int64_t pinned_until_ms; /* somebody fetches it: it stays until then */
};

/* A snapshot that is being told upward. */
struct quorum_load {
    bool active;
    struct quorum_snapshot snapshot;
    int64_t at; /* told so far, in bytes */
    struct env_file *file;
    struct quorum_task *task; /* reads the next piece */
    struct buf *chunk;        /* read, to be told */
};

/* A snapshot that is being fetched from our leader. */
struct quorum_download {
    bool active;
    struct quorum_snapshot_id id;
    int64_t size_bytes;       /* -1 not known yet */
    int64_t position;         /* what we have, or are writing */
    struct quorum_task *task; /* writes a piece */
    int64_t not_before_ms;    /* after one that failed */
};

/* What quorum-state says: an election's outcome as far as this node knows it. */
struct quorum_election {
    int32_t epoch;
    int32_t leader_id;              /* -1 none */
    int32_t voted_id;               /* -1 none */
    struct uuid voted_directory_id; /* zero: not known */
};

/* The set of voters that holds from `offset` on; below 0: from a bootstrap snapshot. */
struct quorum_voters_entry {
    int64_t offset;
    struct quorum_voter_set set;
};

struct quorum_version_entry {
    int64_t offset;
    int16_t version;
};

/* What the log says of voters and kraft.version, what is not committed included; by offset. Where
 * it says nothing the configuration's voters hold, and version 0 (KRaftControlRecordStateMachine).
 */
struct quorum_history {
    struct quorum_voters_entry **voters;
    size_t voters_count;
    size_t voters_capacity;
    struct quorum_version_entry *versions;
    size_t versions_count;
    size_t versions_capacity;
};

/* One change of the voters at a time, until it is committed or its time is over. */
struct quorum_change {
    int16_t api_key;                /* 0: none is pending */
    struct quorum_pending *pending; /* NULL: answered, or nobody waits any more */
    struct quorum_voter voter;      /* to be added */
    bool awaiting_versions;         /* its ApiVersions are not known yet */
    bool ack_on_append;             /* answered when the record is appended */
    int64_t offset;                 /* of the record; -1 not appended yet */
    int64_t deadline_ms;
};

/* One file operation on quorum-state; a newer state waits until it is done. Every state written has
 * a number: what must not happen before a state is durable waits for its number. */
struct quorum_state_file {
    struct env_timer retry; /* the disk is full */
    bool disk_full;
    struct env_job job;
    struct quorum *quorum;
    struct env_lane *lane;
    char path[1024];
    bool busy;
    bool reading;
    struct quorum_election writing; /* what the running write holds */
    uint64_t writing_sequence;
    bool dirty;           /* the state moved on meanwhile */
    struct bytes content; /* read, or to be written */
    enum err error;
    struct err_text text;
};

/* A batch this leader appended, kept until it is committed so that it need not be read back. */
struct quorum_cached_batch {
    struct list node;
    struct buf *buf;
    int64_t base_offset;
    int64_t last_offset;
};

enum quorum_ballot { BALLOT_PENDING, BALLOT_GRANTED, BALLOT_REJECTED };

/* Who fetches, as its leader sees it; -1: not known. */
struct quorum_progress {
    int64_t end_offset;        /* all below it has the one who fetches */
    int64_t leader_end_offset; /* of our log, then */
    int64_t last_fetch_ms;     /* wall */
    int64_t last_caught_up_ms; /* wall */
    struct uuid directory_id;  /* as its Fetch says; zero: it does not */
};

struct quorum_observer {
    int32_t id;            /* with seen.directory_id: a replica */
    int64_t fetched_at_ms; /* env_now_ms */
    struct quorum_progress progress;
};

/* Whom we may speak to: a voter, ourselves among them, a bootstrap server, a leader that is no
 * voter as far as we know, one that is to become a voter. */
struct quorum_peer {
    bool used;
    bool is_voter;
    bool bootstrap;
    struct quorum_voter voter;       /* no voter: id, host and port only */
    struct quorum_progress progress; /* as its leader sees it */
    bool fetched;                    /* since the majority was last counted */
    int64_t last_contact_ms;         /* env_now_ms; by the leader of this epoch; -1 never */
    int64_t last_response_ms;        /* env_now_ms; anything we asked; -1 never */
    bool acked_end_epoch;            /* EndQuorumEpoch answered */
    /* As one who stands sees it. */
    enum quorum_ballot ballot;
    bool connection_refused; /* its machine says that no process is there to be asked */
    bool has_empty_log;      /* it asked for a vote with an empty log */
    bool epoch_known;        /* it has told which epoch it is in: see "A wiped disk" */
    /* The request it has not answered: 0 none. */
    uint64_t token;
    int16_t api_key;
    bool pre_vote;
    int64_t retry_at_ms;
};

/* A call that cannot be answered yet, or whose answer is on its way up. */
struct quorum_pending {
    struct list node; /* quorum->parked, ->serving, ->unsynced or ->answered */
    struct quorum *quorum;
    struct api_call *call;
    struct buf *records;     /* of the answer */
    uint64_t state_sequence; /* unsynced: of the state that must be durable first */
    /* A parked Fetch. */
    int32_t epoch;
    int64_t fetch_offset;
    int64_t known_high_watermark; /* what the asker has; INT64_MAX: it cannot say */
    uint32_t max_bytes;
    int64_t deadline_ms;
    bool reading;
    struct log_read read;
    struct quorum_task *task; /* of a FetchSnapshot: reads the piece */
};

struct quorum {
    struct env *env;
    struct log_dir *dir;
    struct quorum_config config;
    const struct quorum_events *events;
    void *ctx;

    struct log *log;
    bool log_opening;
    bool log_ready;
    bool state_ready;
    bool was_stored; /* quorum-state was there */
    bool broken;     /* failed for good */
    bool closing;
    bool close_begun; /* nothing is waited for any more */
    void (*closed)(void *ctx);
    void *closed_ctx;

    enum quorum_role role;
    struct quorum_election election; /* in memory */
    struct quorum_election durable;  /* on disk */
    uint64_t now_number;
    uint64_t durable_number;
    struct quorum_state_file state_file;
    struct quorum_peer peers[QUORUM_PEERS_MAX];
    int32_t voter_count; /* of peers */
    struct quorum_history history;
    struct quorum_voter_set static_voters; /* the configuration's */
    struct log_read scan;                  /* while opening */
    bool scanning;
    struct quorum_change change; /* of a leader */
    /* Of a leader at version 0: what the voters have told of themselves (KRaftVersionUpgrade). */
    struct quorum_voter_set *told_voters;
    int64_t update_at_ms; /* a follower looks then whether the voters should know of it */
    bool updated;         /* this leader knows of us */
    struct quorum_observer observers[QUORUM_OBSERVERS_MAX]; /* of a leader */
    int32_t observer_count;
    bool voting_enabled;      /* may vote and stand: see "A wiped disk" */
    bool won;                 /* a candidate that has its majority; it leads once that is durable */
    bool lost;                /* a candidate that waits before it tries again */
    bool fetched;             /* a follower that has heard from its leader */
    bool let_go;              /* a follower whose leader has sent EndQuorumEpoch */
    bool hurried;             /* it stood because its leader's process was gone */
    uint32_t elections;       /* stood in without a leader coming of it */
    int64_t all_until_ms;     /* in a new cluster every voter's pre-vote is waited for so long */
    int64_t deadline_ms;      /* of the role; INT64_MAX none */
    int64_t high_watermark;   /* -1 unknown */
    int64_t leader_watermark; /* what our leader said last; -1 nothing */
    int64_t epoch_start_offset; /* of this leader's LeaderChange record; -1 when not leading */
    uint64_t last_token;
    struct env_timer timer; /* quorum_poll */

    /* Calls. */
    struct list parked;
    struct list serving; /* FetchSnapshots whose piece is being read */
    struct list unsynced;
    struct list changing; /* the one that waits for quorum->change */
    struct list answered;
    struct env_post answers;

    /* News upward. */
    struct env_post pump;
    bool tell_opened;
    bool tell_failed;
    enum err failure;
    struct err_text failure_text;
    bool opened;         /* told so */
    int32_t told_leader; /* what leader_changed said last */
    int32_t told_epoch;
    int32_t active_epoch; /* told `activated` for it; -1 none */
    int64_t delivered;    /* one past the last delivered offset */
    struct list own;      /* struct quorum_cached_batch, by offset */
    struct log_read read;
    bool reading;
    struct buf *chunk; /* read and waiting to be delivered */
    int64_t chunk_next;
    bool read_is_stale; /* what is being read was cut off meanwhile */

    /* Snapshots. */
    struct list tasks;
    struct env_lane *lanes[ENV_WORKERS];
    struct quorum_snapshot *snapshots; /* whole ones, by offset */
    size_t snapshot_count;
    size_t snapshot_capacity;
    struct quorum_load load;
    struct quorum_download download;
    struct env_timer tend;
    bool writing;
    bool said_no_room;
    int64_t asked_at;    /* `delivered` when snapshot_due was told last */
    int64_t since_bytes; /* delivered since the last snapshot */
    int64_t since_ms;
    int64_t write_after_ms;
};

/* quorum.c */
void quorum_try_finish_close(struct quorum *quorum); /* something a close waited for is done */

/* role.c */
void quorum_on_state_loaded(struct quorum *quorum);
void quorum_on_state_persisted(struct quorum *quorum);
void quorum_fail(struct quorum *quorum, enum err error, const struct err_text *text);
/* In a set of several: the others must be asked. */
bool quorum_has_remote_voters(const struct quorum *quorum);
/* What is in memory is on disk. */
bool quorum_state_is_durable(const struct quorum *quorum);
void quorum_become_unattached(struct quorum *quorum, int32_t epoch);
void quorum_become_follower(struct quorum *quorum, int32_t epoch, int32_t leader_id);
void quorum_become_voted(struct quorum *quorum, int32_t candidate_id, struct uuid directory_id);
void quorum_become_prospective(struct quorum *quorum);
void quorum_become_candidate(struct quorum *quorum);
void quorum_become_leader(struct quorum *quorum);
void quorum_step_down(struct quorum *quorum, const char *why);
void quorum_become_sole_leader(struct quorum *quorum);
/* Someone named `leader_id` (-1: none) as the leader of `epoch`, which is not below ours, and
 * perhaps where it is (`at`, else NULL). False when that contradicts what we know. */
bool quorum_maybe_transition(struct quorum *quorum, int32_t epoch, int32_t leader_id,
                             const struct quorum_endpoint *at);
/* The voters are others now: in the role we are in. */
void quorum_on_voters_changed(struct quorum *quorum, bool voted_before);
void quorum_enable_voting(struct quorum *quorum, const char *why);
int64_t quorum_random_ms(struct quorum *quorum, int64_t at_least, int64_t below);

/* poll.c */
void quorum_poll(struct quorum *quorum);

/* candidate.c */
void quorum_reset_ballots(struct quorum *quorum);
void quorum_request_votes(struct quorum *quorum);
void quorum_count_votes(struct quorum *quorum);
void quorum_on_vote_response(struct quorum *quorum, struct quorum_peer *peer, const void *response);

/* handle_vote.c */
void quorum_handle_vote(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_begin_epoch(struct quorum *quorum, struct quorum_pending *pending);
void quorum_handle_end_epoch(struct quorum *quorum, struct quorum_pending *pending);

/* handle_fetch.c */
void quorum_handle_fetch(struct quorum *quorum, struct quorum_pending *pending);
/* Something moved: answers the parked fetches it concerns. */
void quorum_poll_delayed_fetches(struct quorum *quorum);
/* We lead no more. */
void quorum_fail_delayed_fetches(struct quorum *quorum);
/* Kafka's code for who asks what only the leader of `epoch` may answer. */
int16_t quorum_validate_leader_epoch(const struct quorum *quorum, int32_t epoch);
/* The high watermark as a leader may give it out: -1 before it covers an entry of its own epoch. */
int64_t quorum_leader_watermark(const struct quorum *quorum);

/* follower.c */
void quorum_send_fetch(struct quorum *quorum, struct quorum_peer *peer);
void quorum_on_fetch_response(struct quorum *quorum, struct quorum_peer *peer,
                              const void *response);
void quorum_on_fetch_failed(struct quorum *quorum, struct quorum_peer *peer, enum err error);
/* Of who must not vote yet: asks every voter that has not told its epoch. */
void quorum_probe_voter_epochs(struct quorum *quorum);
/* The log became durable, or the leader spoke: moves the high watermark. */
void quorum_follower_update_watermark(struct quorum *quorum);

/* outbound.c */
bool quorum_may_send(const struct quorum *quorum, const struct quorum_peer *peer);
void quorum_send(struct quorum *quorum, struct quorum_peer *peer, int16_t api_key,
                 int16_t min_version, int16_t max_version, const void *body);
void quorum_abandon_outbound(struct quorum *quorum); /* what is under way concerns us no more */
/* What every answer says first. True: it is dealt with. */
bool quorum_handle_leader_info(struct quorum *quorum, int16_t kafka_error, int32_t leader_id,
                               int32_t epoch, const struct quorum_endpoint *at);
/* The leader's endpoint out of an answer's or a request's array; NULL when it is not there. */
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
/* Names the leader we know in such an array. */
#define QUORUM_PUT_LEADER_ENDPOINT(quorum, array, arena)                                           \
    do {                                                                                           \
        struct quorum_endpoint endpoint_;                                                          \
        if (quorum_leader_endpoint((quorum), &endpoint_)) {                                        \
            (array).items = arena_array((arena), 1, sizeof *(array).items);                        \
            (array).count = 1;                                                                     \
            (array).items[0].node_id = (quorum)->election.leader_id;                               \
            (array).items[0].host = wire_str(arena_strdup((arena), endpoint_.host));               \
            (array).items[0].port = endpoint_.port;                                                \
        }                                                                                          \
    } while (0)
/* False when there is no such address. */
bool quorum_parse_endpoint(struct wire_str host, int32_t port, struct quorum_endpoint *out);

/* dispatch.c */
void quorum_requests_init(struct quorum *quorum);
void quorum_requests_free(struct quorum *quorum);
/* The response is filled: `done` in a later turn. */
void quorum_respond(struct quorum_pending *pending);
/* The same once what is in memory now is durable. */
void quorum_respond_when_durable(struct quorum_pending *pending);
void quorum_send_durable_votes(struct quorum *quorum);
void quorum_reject_pending_votes(struct quorum *quorum);
bool quorum_cluster_id_matches(const struct quorum *quorum, struct wire_str cluster_id);
bool quorum_requests_busy(const struct quorum *quorum);

/* leader.c */
bool quorum_lead_recorded(const struct quorum *quorum);  /* that we do is on our disk */
bool quorum_append_leader_change(struct quorum *quorum); /* appends the LeaderChange record */
/* Appends the voters, which hold from here on. False: the log failed. `version` 0: not written. */
bool quorum_append_voters(struct quorum *quorum, int16_t version,
                          const struct quorum_voter_set *set, int64_t *offset);
void quorum_leader_update_watermark(struct quorum *quorum);
void quorum_send_begin_epoch(struct quorum *quorum); /* BeginQuorumEpoch where it is due */
void quorum_send_end_epoch(struct quorum *quorum);   /* EndQuorumEpoch likewise */
void quorum_on_begin_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                    const void *response);
void quorum_on_end_epoch_response(struct quorum *quorum, struct quorum_peer *peer,
                                  const void *response);
/* A voter's Fetch at `offset` is valid: it has all below durably. */
void quorum_on_voter_fetch(struct quorum *quorum, struct quorum_peer *peer, int64_t offset,
                           const struct uuid *directory_id);
/* It asked for something that only the leader of this epoch has. */
void quorum_mark_voter_alive(struct quorum *quorum, struct quorum_peer *peer);

/* observers.c */
extern const struct quorum_progress quorum_unknown_progress;
void quorum_update_progress(const struct quorum *quorum, struct quorum_progress *progress,
                            int64_t offset, const struct uuid *directory_id);
/* A valid Fetch of one that is no voter; `id` -1 is not noted. */
void quorum_on_observer_fetch(struct quorum *quorum, int32_t id, int64_t offset,
                              const struct uuid *directory_id);
void quorum_expire_observers(struct quorum *quorum); /* forgets the silent */
void quorum_remove_observer(struct quorum *quorum, const struct quorum_observer *observer);
/* NULL: it does not fetch. */
const struct quorum_observer *quorum_find_observer(const struct quorum *quorum, int32_t id,
                                                   const struct uuid *directory_id);

/* snapshot_job.c: `size` is of a struct that begins with quorum_task and is freed when its news is
 * in. */
void *quorum_task_new(struct quorum *quorum, size_t size);
void quorum_task_submit(struct quorum_task *task, enum env_worker worker);
void quorum_tasks_close(struct quorum *quorum);

/* snapshot_retention.c */
void quorum_snapshots_open(struct quorum *quorum);     /* then quorum-state is read */
void quorum_schedule_retention(struct quorum *quorum); /* from time to time from now on */
const struct quorum_snapshot *quorum_snapshot_newest(const struct quorum *quorum); /* or NULL */
const struct quorum_snapshot *quorum_snapshot_oldest(const struct quorum *quorum);
const struct quorum_snapshot *quorum_snapshot_find(const struct quorum *quorum,
                                                   struct quorum_snapshot_id id);
/* Somebody fetches it. */
void quorum_snapshot_pin(struct quorum *quorum, struct quorum_snapshot_id id);
void quorum_snapshot_add(struct quorum *quorum, const struct quorum_snapshot *snapshot);
/* A fetched one: takes the log's place when it is ahead of it. */
void quorum_snapshot_install(struct quorum *quorum, const struct quorum_snapshot *snapshot,
                             const struct buf *head);
/* The end of our log: one past its last offset, and that one's epoch (0 when there never was one).
 */
int64_t quorum_log_end(const struct quorum *quorum, int32_t *last_epoch);
int32_t quorum_last_epoch(const struct quorum *quorum);
/* KafkaRaftLog.endOffsetForEpoch. */
void quorum_end_of_epoch(const struct quorum *quorum, int32_t epoch, int32_t *found_epoch,
                         int64_t *end_offset);
/* All below is known to be committed; -1 nothing. */
int64_t quorum_committed_end(const struct quorum *quorum);

/* snapshot_write.c */
bool quorum_snapshot_due(const struct quorum *quorum);
/* Asks for one when the next start would have much to replay. */
void quorum_snapshot_on_close(struct quorum *quorum);

/* snapshot_load.c */
void quorum_load_begin(struct quorum *quorum, const struct quorum_snapshot *snapshot);
void quorum_load_cancel(struct quorum *quorum);
bool quorum_deliver_snapshot(struct quorum *quorum); /* true when something was told */

/* handle_fetch_snapshot.c */
void quorum_handle_fetch_snapshot(struct quorum *quorum, struct quorum_pending *pending);
void quorum_cancel_fetch_snapshot(struct quorum_pending *pending);

/* snapshot_fetch.c */
void quorum_download_begin(struct quorum *quorum, int64_t end_offset, int32_t epoch);
void quorum_download_cancel(struct quorum *quorum);
void quorum_send_fetch_snapshot(struct quorum *quorum, struct quorum_peer *peer);
void quorum_on_fetch_snapshot_response(struct quorum *quorum, struct quorum_peer *peer,
                                       const void *response);

/* listener.c */
void quorum_listener_init(struct quorum *quorum);
void quorum_wake_listener(struct quorum *quorum);
void quorum_clear_batch_cache(struct quorum *quorum);

/* state_file.c */
void quorum_state_file_open(struct quorum *quorum);
void quorum_state_file_write(struct quorum *quorum); /* makes quorum->now durable */
void quorum_state_file_close(struct quorum *quorum);

/* batch.c */
struct buf *quorum_data_batch(const struct quorum_record *records, size_t count,
                              int64_t timestamp_ms);
/* `voters` NULL: none are written. Their version goes before them where that is not 0. */
struct buf *quorum_leader_change_batch(const struct quorum *quorum, int16_t version,
                                       const struct quorum_voter_set *voters, int64_t timestamp_ms);
struct buf *quorum_voters_batch(int16_t version, const struct quorum_voter_set *voters,
                                int64_t timestamp_ms);

#include "broker/quorum/voters.h"

#endif
