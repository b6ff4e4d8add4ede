/* The state of each part of the quorum: roles, peers, inbound requests, snapshots and the
 * quorum-state file. struct quorum in state.h combines them. */
#pragma once

#include "broker/env/audit.h"
#include "broker/env/worker_task.h"
#include "broker/log/log.h"
#include "broker/quorum/quorum.h"
#include "broker/quorum/state/epoch_table.h"

enum {
    QUORUM_BATCH_BYTES_MAX = 8 << 20,
    QUORUM_REPLAY_CHUNK_BYTES = 64 << 10,
    QUORUM_STATE_BYTES_MAX = 64 << 10,
    QUORUM_FETCH_BYTES = 1 << 20,
    QUORUM_FETCH_WAIT_MS = 500,
    QUORUM_BACKOFF_BASE_MS = 50,
    QUORUM_OBSERVERS_MAX = 64,
    /* Voters and bootstrap servers, plus spare slots for a non-voting leader or a joining voter. */
    QUORUM_PEERS_MAX = 2 * QUORUM_VOTERS_MAX + 8,
    /* Bootstrap servers get the IDs -2, -3 and so on, as in KafkaRaftClient. */
    QUORUM_BOOTSTRAP_ID = -2,
    /* The replica ID of a Fetch or FetchSnapshot request that repairs damage. It is Kafka's
     * DEBUGGING_CONSUMER_ID. Any Barnabas node serves such a request; of Kafka's, only the
     * leader. */
    QUORUM_REPAIR_REPLICA_ID = -2
};

typedef void quorum_done_fn(struct quorum *quorum);

/* A snapshot file operation. Each kind of job embeds this as its first member. */
struct quorum_task {
    struct env_task base;
    struct quorum *quorum;
    const struct quorum_task_ops *ops;
    enum err error;
    struct err_text text;
};

struct quorum_task_ops {
    enum err (*run)(struct quorum_task *task, struct env_fs *fs);
    /* Called on the event loop after `run` completes, even if the quorum is shutting down. */
    void (*finished)(struct quorum_task *task);
    void (*release)(struct quorum_task *task); /* Frees the job's resources. May be NULL. */
};

/* Identifies a snapshot by its exclusive end offset and the epoch of its last record. */
struct quorum_snapshot_id {
    int64_t end_offset;
    int32_t epoch;
};

struct quorum_snapshot {
    struct quorum_snapshot_id id;
    int64_t size_bytes;
    int64_t timestamp_ms; /* timestamp of the last record included */
    /* Retention does not delete the snapshot before this time, because a replica is downloading
     * it. */
    int64_t pinned_until_ms;
    /* The file is kept until a later snapshot replaces it, but is neither loaded nor served. */
    bool damaged;
    uint64_t serial; /* distinguishes a rewritten snapshot from the earlier file with its ID */
};

/* The progress of reading a snapshot from disk and passing it to the server in chunks. */
struct quorum_load {
    bool active;
    struct quorum_snapshot snapshot;
    int64_t at; /* bytes delivered so far */
    struct env_file *file;
    struct quorum_task *task; /* the read in progress, or NULL */
    struct buf *chunk;        /* a chunk that was read but not yet passed to the server */
};

/* Progress of downloading a snapshot. */
struct quorum_download {
    bool active;
    int32_t source_id; /* the leader, or any peer if this node repairs damage without a leader */
    struct quorum_snapshot_id id;
    int64_t size_bytes; /* the snapshot's total size; -1 until the first FetchSnapshot response */
    int64_t position;   /* bytes received so far */
    struct quorum_task *task; /* the write in progress, or NULL */
    int64_t not_before_ms;    /* earliest retry after a failed download */
};

/* The content of the quorum-state file (Kafka's ElectionState). */
struct quorum_election {
    int32_t epoch;
    int32_t leader_id;              /* -1 if none */
    int32_t voted_id;               /* -1 if none */
    struct uuid voted_directory_id; /* zero if unknown */
};

/* A voter set and the offset at which it takes effect. The bootstrap snapshot's set has offset
 * -1. */
struct quorum_voters_entry {
    int64_t offset;
    struct quorum_voter_set set;
};

struct quorum_version_entry {
    int64_t offset;
    int16_t version;
};

/* The voter sets and kraft.version levels in the log, committed or not, sorted by offset. If there
 * are none, the static voters and version 0 apply (KRaftControlRecordStateMachine). */
struct voter_history {
    struct quorum_voters_entry **voters;
    size_t voters_count;
    size_t voters_capacity;
    struct quorum_version_entry *versions;
    size_t versions_count;
    size_t versions_capacity;
    struct epoch_table epochs; /* comes from the same batches and snapshots */
};

/* The log scan that adds voter records to the voter history (voter_recovery.c). */
struct quorum_scan {
    bool reading;
    struct log_read read;
    int64_t end_offset;
    quorum_done_fn *done;
};

/* The leader's pending AddRaftVoter or RemoveRaftVoter operation. At most one exists at a time. */
struct quorum_change {
    int16_t api_key; /* 0 if no change is pending */
    /* the client's request; NULL once it is completed or cancelled */
    struct quorum_pending *pending;
    struct quorum_voter voter; /* the voter being added */
    bool awaiting_versions;    /* the new voter has not responded to ApiVersions yet */
    bool ack_on_append;        /* respond without waiting for the commit */
    int64_t offset;            /* offset of the VotersRecord; -1 until appended */
    int64_t deadline_ms;
    struct audit_batch audit;
};

/* A batch appended by this leader, cached until delivery to avoid reading it back. */
struct quorum_cached_batch {
    struct list node;
    struct buf *buf;
    int64_t base_offset;
    int64_t last_offset;
    int64_t appended_us; /* env.callback_start_us, for the metrics */
};

enum quorum_ballot { BALLOT_PENDING, BALLOT_GRANTED, BALLOT_REJECTED };

/* A replica's fetch progress, tracked by the leader. Offsets and times are -1 if unknown. */
struct quorum_progress {
    int64_t end_offset; /* the replica's latest fetch offset */
    /* the leader's log end offset at the time of the replica's latest fetch */
    int64_t leader_end_offset;
    int64_t last_fetch_ms;     /* Unix time */
    int64_t last_caught_up_ms; /* Unix time */
    struct uuid directory_id;  /* zero if the Fetch request had none */
};

struct quorum_observer {
    int32_t id;                  /* node ID; unique only together with the directory ID */
    int64_t first_fetched_at_ms; /* the time of its first fetch (monotonic clock) */
    int64_t fetched_at_ms;       /* the time of the observer's latest fetch (monotonic clock) */
    struct quorum_progress progress;
};

/* A known node: a voter (possibly this node), a bootstrap server, a leader outside the local voter
 * set, or a node that is being added as a voter. */
struct quorum_peer {
    bool used;
    bool is_voter;
    bool bootstrap;
    /* the node's identity and address; for a non-voter, only id, host and port are set */
    struct quorum_voter voter;
    /* the peer's replication progress, tracked while this node is the leader */
    struct quorum_progress progress;
    bool fetched; /* has fetched in the current check-quorum period */
    /* when this leader last received a request from the peer (monotonic clock), or -1 */
    int64_t last_contact_ms;
    /* when this node last received a response from the peer (monotonic clock), or -1 */
    int64_t last_response_ms;
    bool acked_end_epoch; /* has responded to EndQuorumEpoch */
    /* The peer's vote in this node's current election. */
    enum quorum_ballot ballot;
    bool connection_refused; /* the peer refused the connection for a Vote request */
    bool has_empty_log;      /* the peer's last Vote message showed that its log is empty */
    bool is_old_copy;        /* the peer's last response showed it (old_copy.h) */
    /* The peer has reported its epoch. A node with a wiped disk needs every voter's epoch before it
     * may vote (see quorum.h). */
    bool epoch_known;
    /* The search for a voter that is no longer at its stored address (peer_table.h). */
    struct {
        uint64_t stored_address; /* A hash of the address in the voter set. */
        int32_t guess;           /* An index into the bootstrap servers. */
        int64_t guess_ends_ms;
        bool is_guessing; /* The request in flight went to that server. */
        bool is_found;    /* The voter has responded under its key at `voter`'s address. */
    } search;
    /* The correlation token of the request in flight to this peer, or 0 if there is none. */
    uint64_t token;
    int16_t api_key;
    bool pre_vote;
    bool repair; /* the Fetch in flight was sent by repair_fetch.c */
    int64_t retry_at_ms;
};

/* An inbound request whose response has not been delivered yet. */
struct quorum_pending {
    struct list node; /* in one of the lists of struct quorum_requests */
    struct quorum *quorum;
    struct api_call *call;
    struct buf *records; /* the response's records, or NULL */
    /* A response that grants a vote is delayed until the quorum-state write with this sequence
     * number has been fsynced. */
    uint64_t state_sequence;
    /* The remaining fields are used by Fetch and FetchSnapshot. */
    int32_t epoch;
    bool repair; /* the request has QUORUM_REPAIR_REPLICA_ID */
    int64_t fetch_offset;
    int32_t last_fetched_epoch;
    /* the high watermark that the replica sent in its Fetch request; INT64_MAX before Fetch version
     * 18 */
    int64_t known_high_watermark;
    uint32_t max_bytes;
    int64_t deadline_ms;
    struct env_timer expiry; /* fires at deadline_ms, while a Fetch request waits */
    bool reading;
    struct log_read read;
    struct quorum_task *task; /* the snapshot read in progress, or NULL */
};

/* Inbound requests (struct quorum_pending), listed by what they are waiting for. */
struct quorum_requests {
    struct list delayed_fetches;
    struct list snapshot_reads;
    struct list unsynced_votes;
    struct list voter_changes;
    struct list completed;
    struct env_post deliver; /* delivers the next completed response */
};

enum candidate_state {
    CANDIDATE_UNDECIDED, /* Votes are still being counted, or this node is not a candidate. */
    CANDIDATE_WON,       /* becomes leader once quorum-state is fsynced */
    CANDIDATE_LOST       /* backs off before the next election */
};

/* State of the prospective and candidate roles. The votes received are stored in struct
 * quorum_peer. */
struct quorum_candidate {
    enum candidate_state state;
    uint32_t attempts; /* elections started since a leader was last known */
    /* In a new cluster, the first election waits until this time for pre-votes from all voters, not
     * just a majority. */
    int64_t unanimous_until_ms;
    /* True after a restart, when that wait includes the voters that refuse connections. */
    bool awaits_offline_voters;
    /* That wait, from the last first response of a voter, and the log end offset at its end. */
    struct {
        int64_t began_ms; /* -1 without a majority; the wait begins again when one returns. */
        int64_t ended_ms;
        int64_t end_offset;
    } restart_wait;
    /* For the metrics: the node has stood for election at started_us, and knows no leader since. */
    bool is_timed;
    int64_t started_us;
};

/* State of the leader role. The voters' progress is in the peer table. */
struct quorum_leader {
    int64_t epoch_start_offset; /* offset of the LeaderChange record; -1 in other roles */
    struct quorum_change change;
    /* At kraft.version 0, the directory IDs and listeners that the voters reported through
     * UpdateRaftVoter. They are needed to upgrade to version 1 (Kafka's KRaftVersionUpgrade). */
    struct quorum_voter_set *reported_voters;
    struct quorum_observer observers[QUORUM_OBSERVERS_MAX];
    int32_t observer_count;
};

struct quorum_follower {
    int64_t leader_watermark; /* the leader's latest high watermark, or -1 */
    /* True after a successful Fetch from the leader. The follower then rejects pre-votes. */
    bool leader_alive;
    bool leader_resigned; /* the leader has sent EndQuorumEpoch */
    /* True if this follower has already started an immediate election because the leader refused a
     * connection. A successful Fetch resets it. */
    bool tried_fast_election;
    /* the current leader has accepted this node's UpdateRaftVoter request, or does not support
     * it */
    bool voter_update_acked;
    /* the next time to check whether this node must send UpdateRaftVoter or AddRaftVoter for
     * itself */
    int64_t voter_update_at_ms;
    /* The leader whose fetch timeout last expired; see quorum_suspect_leader(). Unlike the other
     * fields, these outlast the role. */
    int32_t suspect_id;
    int64_t suspect_until_ms;
};

enum state_file_io { STATE_FILE_IDLE, STATE_FILE_READING, STATE_FILE_WRITING, STATE_FILE_CHECKING };

/* The I/O state of the quorum-state file. One write runs at a time. Each update gets a sequence
 * number, so that a Vote response can wait until the update that records the vote has been
 * fsynced. */
struct quorum_state_file {
    enum state_file_io io;
    bool loaded;
    bool existed;    /* startup recovered the state from the file */
    bool unreadable; /* the file was present at startup, but too damaged for that */
    bool dirty;      /* the election state changed during the current write */
    bool disk_full;  /* the last write failed for lack of space */
    uint64_t latest_sequence;
    uint64_t writing_sequence;
    uint64_t durable_sequence;
    struct quorum_election writing;
    struct quorum_election durable;
    quorum_done_fn *on_loaded;
    quorum_done_fn *on_persisted;
    struct env_timer retry;
    struct env_queue *queue;
    /* The worker thread uses the fields below while `io` is not idle. */
    struct env_job job;
    char path[1024];
    struct bytes content; /* what the file should contain; empty if that is unknown */
    bool rewritten;       /* the last check found other content */
    enum err error;
    struct err_text text;
};

/* Tracks the `opened` callback: the quorum is still opening, the callback is waiting to run, or it
 * has run. */
enum listener_state { LISTENER_WAITING, LISTENER_OPEN_DUE, LISTENER_OPENED };

/* The state of event delivery: which leader changes and committed records the server has received
 * through its quorum_events callbacks, and which are pending. */
struct quorum_listener {
    enum listener_state state;
    struct env_post notify;
    bool failure_due;
    enum err failure;
    struct err_text failure_text;
    /* the leader and epoch that were last passed to the leader_changed callback */
    int32_t leader_id;
    int32_t epoch;
    /* The epoch in which the server was told that this node is the active leader, or -1. */
    int32_t active_epoch;
    int64_t next_offset; /* the next offset to deliver */
    bool is_paused;      /* the server is still applying the batches that were last delivered */
    /* batches that this leader appended and has not delivered yet (struct quorum_cached_batch), in
     * offset order */
    struct list cache;
    struct log_read read;
    bool reading;
    bool read_is_stale;  /* a snapshot replaced the log during the read */
    int64_t retry_at_ms; /* when to repeat a read that found damage; otherwise 0 */
    struct buf *chunk;   /* batches read but not yet delivered */
    int64_t chunk_end_offset;
};

/* The complete snapshots on disk, sorted by end offset. */
struct quorum_snapshots {
    struct quorum_snapshot *items;
    size_t count;
    size_t capacity;
    uint64_t last_serial;
    struct env_timer retention_timer;
};

/* Decides when to write the next snapshot (Kafka's SnapshotGenerator). */
struct quorum_generator {
    bool writing;
    bool disk_full; /* the last write failed for lack of space */
    /* the log offset at which the snapshot_due callback was last invoked */
    int64_t requested_offset;
    int64_t new_bytes; /* the number of committed log bytes since the last snapshot */
    int64_t last_snapshot_ms;
    int64_t retry_at_ms;
    bool needed_by_peer; /* a damaged node has asked for a newer snapshot */
};

/* The offsets [first_offset, next_offset), which the server has not received and which this node
 * cannot read. */
struct quorum_gap {
    int64_t first_offset;
    int64_t next_offset;
    bool below_log_start; /* no intact snapshot covers them; otherwise the log is damaged there */
};

/* The repair of damaged files (damage.c). */
struct quorum_repair {
    bool has_gap;
    struct quorum_gap gap; /* the first gap */
    bool writing;          /* the log is repairing the gap, or its voter records are being read */
    bool tried_locally;    /* the log has tried to repair this gap from its own bytes */
    bool leader_responded; /* a leader has responded to a request for this gap */
    uint32_t attempts;     /* requests for this gap */
    int64_t retry_at_ms;   /* when a follower may send the next one */
    /* If the last record was unreadable at startup, an upper bound for its epoch; otherwise -1. */
    int32_t last_epoch_bound;
    /* The log start offset advances to the first snapshot that reaches this offset, which deletes a
     * damaged segment. 0 if there is none. */
    int64_t trim_offset;
};

/* The progress of rereading the snapshots and quorum-state (recheck.c). */
struct quorum_recheck {
    struct env_timer timer;
    uint64_t serial;     /* the snapshot that is being read, or the last one that was */
    int64_t at;          /* bytes of it that are checked; 0 between snapshots */
    int64_t next_offset; /* the base offset that the next batch must have */
};
