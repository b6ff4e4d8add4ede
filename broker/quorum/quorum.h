/* The KRaft metadata quorum (KIP-595, KIP-630, KIP-853, KIP-996; Kafka's KafkaRaftClient).
 *
 * This module elects a leader and replicates the log __cluster_metadata-0, without interpreting
 * metadata records. It reports to the server through quorum_events. It has no sockets: requests
 * leave through quorum_peers and arrive through quorum_submit(). All functions run on the event
 * loop unless they take a struct env_fs. README.md shows the failure that each rule below prevents.
 *
 * Safety: quorum-state is fsynced before a vote is requested or granted, and before leadership
 * takes effect. A leader never resumes its epoch after a restart. The high watermark counts only
 * fsynced records, and advances only once a majority has a record of the leader's own epoch. Only
 * records below the high watermark are delivered, and they are never truncated.
 *
 * Wiped disks: a voter without a quorum-state file may have forgotten votes and acknowledged
 * records. Unless it is the only voter, it does not vote, become a candidate or count toward the
 * high watermark until one of these conditions holds:
 *   - Every other voter has reported an empty log, so the cluster is new.
 *   - Every other voter has reported its epoch, and this node has fsynced the log up to the high
 *     watermark of a leader whose epoch is at least as high.
 * The rule covers every controller, because dynamic voters are listed only in the lost log. One
 * that has caught up and is not a voter needs no epochs.
 * Meanwhile the node still sends pre-vote requests, which is how empty voters discover each other.
 * The first election of a new cluster waits up to one election timeout until all voters can vote,
 * so that the cluster survives the immediate loss of its first leader.
 *
 * Partitions without metadata: a node that holds partitions has been in a cluster. While its log is
 * empty, it follows a leader but does not help to create a cluster: it sends no Vote request, which
 * would report the empty log, and grants none to an empty candidate. A sole voter fails.
 *
 * Restored disks: an old copy of a voter's files may lack records that the voter has acknowledged.
 * The other voters recognize it unless it is newer than what they know (old_copy.h). After a
 * restart, and until it hears from a leader, a voter therefore also becomes a candidate only with
 * the pre-votes of all voters, for up to restart_wait_ms.
 *
 * Diverged metadata: controllers that all start empty or from old copies are another cluster, even
 * with the same cluster id. A node neither follows them nor counts their votes
 * (divergence_check.h).
 *
 * Epochs: a node ignores a message whose epoch is implausibly far ahead (epoch_limit.c).
 *
 * Damage: a node replaces damaged files with a new snapshot of the server's state. It copies
 * records that the server has not received from another node, and is no candidate meanwhile
 * (damage.c).
 *
 * Snapshots: the server periodically supplies its state, which a worker writes to a file. The log
 * prefix is then deleted by age or size. A replica that needs deleted records fetches a snapshot
 * instead. A snapshot contains only committed records, so it can replace a log that is behind it.
 *
 * Voters: at kraft.version 0 the voter set is configured statically. At version 1 it is stored in
 * the log: a set takes effect when its record is appended and is reverted if the record is
 * truncated. Each change adds or removes one voter, and only after the previous change has
 * committed, so consecutive majorities overlap. A voter is identified by node ID and directory
 * ID. */
#pragma once

#include "common/base/runbooks.h"
#include "common/base/uuid.h"
#include "common/wire/features.h"
#include "common/wire/request_response.h"

struct env;
struct env_fs;
struct log_dir;

#define QUORUM_TOPIC "__cluster_metadata"
#define QUORUM_MISSING_METADATA_REMEDY                                                             \
    "mount its disk, or set metadata.log.dir to the directory that holds " QUORUM_TOPIC "-0. If "  \
    "the disk is lost, see " RUNBOOK_LOST_QUORUM                                                   \
    ". If no node has the metadata, see " RUNBOOK_LOST_METADATA

struct quorum;
struct describe_quorum_response; /* defined in common/wire/messages/describe_quorum.h */

/* Returns the fixed topic ID of __cluster_metadata, AAAAAAAAAAAAAAAAAAAAAQ. */
struct uuid quorum_topic_id(void);

enum { QUORUM_VOTERS_MAX = 15, QUORUM_ENDPOINTS_MAX = 4 };

/* The supported levels of kraft.version (KIP-853). */
enum { QUORUM_KRAFT_VERSION_MIN = 0, QUORUM_KRAFT_VERSION_MAX = KRAFT_VERSION_MAX };

struct quorum_endpoint {
    char name[64]; /* listener name; may be empty */
    char host[256];
    uint16_t port;
};

struct quorum_voter {
    int32_t id;
    struct uuid directory_id; /* zero if unknown, as for static voters */
    char host[256];           /* address of the voter's controller listener */
    uint16_t port;
    /* All controller listeners, as stored in the VotersRecord. Empty for a static voter. */
    struct quorum_endpoint endpoints[QUORUM_ENDPOINTS_MAX];
    int32_t endpoint_count;
    int16_t min_version; /* supported range of kraft.version */
    int16_t max_version;
};

struct quorum_voter_set {
    struct quorum_voter voters[QUORUM_VOTERS_MAX];
    int32_t count;
};

/* An outbound request to another node's controller listener. */
struct quorum_outbound_request {
    uint64_t token; /* correlation token for quorum_on_response() */
    int32_t to;     /* destination node ID; values below -1 identify bootstrap servers */
    /* The destination host. The string is valid only until the transport's send() returns. A node's
     * address can change between requests. */
    const char *host;
    uint16_t port;
    int16_t api_key;
    int16_t min_version; /* range of acceptable API versions */
    int16_t max_version;
    /* the request struct for `api_key`; valid only until the transport's send() returns */
    const void *body;
    int64_t timeout_ms;
};

struct quorum_transport {
    /* Sends a request. The transport must report the response or failure exactly once through
     * quorum_on_response(), after this function has returned. */
    void (*send)(void *ctx, const struct quorum_outbound_request *send);
    void *ctx;
};

struct quorum_config {
    int32_t node_id;
    struct uuid directory_id;
    char cluster_id[64];
    char listener[64]; /* controller listener name */
    /* controller.quorum.voters, used until the log contains a VotersRecord. Either these or
     * bootstrap servers are required, unless a bootstrap snapshot lists the voters. */
    struct quorum_voter voters[QUORUM_VOTERS_MAX];
    int32_t voter_count;
    /* controller.quorum.bootstrap.servers, used to discover the leader. */
    struct quorum_endpoint bootstrap[QUORUM_VOTERS_MAX];
    int32_t bootstrap_count;
    /* This node's advertised controller listeners. The first is the one named `listener`. */
    struct quorum_endpoint endpoints[QUORUM_ENDPOINTS_MAX];
    int32_t endpoint_count;
    bool is_controller;    /* this node is a controller, so it can become a voter */
    bool holds_partitions; /* see "Partitions without metadata" above */
    bool auto_join;        /* controller.quorum.auto.join.enable (KIP-1186) */
    /* sends requests to other nodes; optional in a single-node quorum */
    struct quorum_transport peers;
    int32_t election_timeout_ms; /* controller.quorum.election.timeout.ms */
    int32_t fetch_timeout_ms;    /* controller.quorum.fetch.timeout.ms */
    bool is_fetch_timeout_set;   /* the operator has set it, so pings never extend it */
    bool is_request_timeout_set;
    int32_t election_backoff_max_ms;
    int32_t restart_wait_ms; /* see "Restored disks" above; 0 disables the wait */
    /* controller.quorum.request.timeout.ms; 0 selects the default of 2000 */
    int32_t request_timeout_ms;
    int32_t retry_backoff_ms; /* controller.quorum.retry.backoff.ms; 0 selects the default of 20 */
    /* the number of metadata log bytes to read for each `committed` callback; 0 selects 64 KiB */
    uint32_t replay_chunk_bytes;
    int64_t
        snapshot_bytes; /* metadata.log.max.record.bytes.between.snapshots; 0 disables snapshots */
    /* metadata.log.max.snapshot.interval.ms; 0 disables time-based snapshots */
    int64_t snapshot_interval_ms;
    /* metadata.max.retention.bytes: the maximum total size of the metadata log and its snapshots,
     * or -1 for no limit */
    int64_t retention_bytes;
    /* metadata.max.retention.ms: how long old snapshots are kept, or -1 for no limit */
    int64_t retention_ms;
    int32_t segment_bytes;        /* metadata.log.segment.bytes; 0 = 1 GiB */
    int64_t segment_ms;           /* metadata.log.segment.ms; 0 = 7 days */
    int32_t fetch_bytes;          /* controller.quorum.fetch.max.bytes; 0 = 1 MiB */
    int32_t fetch_snapshot_bytes; /* controller.quorum.fetch.snapshot.max.bytes; 0 = 1 MiB */
    /* the pause between two passes that reread the snapshots and quorum-state; 0 = 30 seconds */
    int32_t recheck_interval_ms;
};

/* The states of Kafka's QuorumState. An observer is normally unattached or a follower. */
enum quorum_role {
    QUORUM_OPENING,
    QUORUM_UNATTACHED,
    QUORUM_VOTED,       /* unattached, and has voted in this epoch */
    QUORUM_PROSPECTIVE, /* requests pre-votes before it increments the epoch (KIP-996) */
    QUORUM_CANDIDATE,
    QUORUM_LEADER,
    QUORUM_FOLLOWER,
    QUORUM_RESIGNED
};

/* One or more complete, committed v2 record batches, including control batches. */
struct quorum_committed {
    const uint8_t *batches; /* valid only during the callback */
    size_t size_bytes;
    int64_t base_offset;
    int64_t last_offset;
};

/* One chunk of a snapshot: complete record batches, including control batches, whose offsets are
 * unrelated to log offsets. Together the chunks describe the state up to and including last_offset,
 * and replace everything delivered earlier. */
struct quorum_snapshot_chunk {
    const uint8_t *batches; /* valid only during the callback */
    size_t size_bytes;
    /* True for the first chunk of a snapshot. The receiver must discard any partially loaded
     * snapshot. */
    bool first;
    bool last;
    int64_t last_offset;
    int32_t epoch;        /* leader epoch of the last log record that the snapshot covers */
    int64_t timestamp_ms; /* timestamp of the last log record that the snapshot covers */
};

/* Callbacks from the quorum to the server (Kafka's RaftClient.Listener). They may call
 * quorum_append() and the accessors, but not quorum_free(). */
struct quorum_events {
    /* The log and quorum-state have been loaded. If `error` is set, no other callback follows. */
    void (*opened)(void *ctx, enum err error, const struct err_text *text);
    /* Delivers committed batches in order, without gaps or duplicates, starting at the log start
     * offset or at the end of the last delivered snapshot. */
    void (*committed)(void *ctx, const struct quorum_committed *committed);
    /* The leader or epoch changed. leader_id is -1 if the leader is unknown. */
    void (*leader_changed)(void *ctx, int32_t leader_id, int32_t epoch);
    /* This node is the leader of `epoch`, and everything up to its LeaderChange record is committed
     * and delivered. The server may now call quorum_append(). */
    void (*activated)(void *ctx, int32_t epoch);
    /* Called when this node is no longer the leader of `epoch`. The next leader may commit or
     * truncate this node's uncommitted records. */
    void (*deactivated)(void *ctx, int32_t epoch);
    /* A fatal error, such as a storage failure, occurred. This node has left the quorum. */
    void (*failed)(void *ctx, enum err error, const struct err_text *text);
    /* Delivers a snapshot chunk, at startup or after this node fetched a snapshot. Never called on
     * an active leader. */
    void (*snapshot)(void *ctx, const struct quorum_snapshot_chunk *part);
    /* Called when it is time to write a metadata snapshot. The server either calls
     * quorum_snapshot() within this callback, or does nothing and is called again after the next
     * committed batch. */
    void (*snapshot_due)(void *ctx);
};

/* Starts to open the metadata log and quorum-state in `dir`, then joins the quorum. The result is
 * reported through events->opened. `config` is copied; `dir` and `events` must outlive the
 * quorum. */
struct quorum *quorum_open(struct env *env, struct log_dir *dir, const struct quorum_config *config,
                           const struct quorum_events *events, void *ctx);
/* Shuts down: a leader sends EndQuorumEpoch without waiting for responses, pending requests are
 * completed, and the log is closed. May invoke snapshot_due synchronously, and then waits for that
 * snapshot to be written. `done` runs later and is the last callback. */
void quorum_close(struct quorum *quorum, void (*done)(void *ctx), void *ctx);
/* Frees memory without I/O. Call it after quorum_close() completes, after opening failed, or after
 * a simulated crash. Accepts NULL. */
void quorum_free(struct quorum *quorum);

struct quorum_record {
    const void *data; /* the record value: a framed metadata record */
    size_t size_bytes;
};

/* Copies the records into one batch, which commits atomically, and appends it. Sets *last_offset to
 * the offset of the last record; the batch is committed when events->committed reaches that offset.
 *
 * Errors: ERR_STALE if this node is not the leader of `epoch`; ERR_TOO_LARGE if the batch exceeds 8
 * MiB (use a metadata transaction); ERR_IO if the log rejects it. */
enum err quorum_append(struct quorum *quorum, int32_t epoch, const struct quorum_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text);
/* The offset the next appended record will get. */
int64_t quorum_next_offset(const struct quorum *quorum);
/* Resigns if this node is the leader of `epoch`; otherwise does nothing. `why` is logged. */
void quorum_resign(struct quorum *quorum, int32_t epoch, const char *why);

/* The metadata to write to a snapshot: an immutable copy of the server's state after the last
 * committed record that it received. */
struct quorum_snapshot_source {
    /* Passes each framed metadata record to `put`, stopping at the first error, which it returns.
     * Runs on a worker thread, concurrently with the event loop. */
    enum err (*write)(const void *state,
                      enum err (*put)(void *to, const void *record, size_t size_bytes), void *to);
    /* Frees `state`. It is called on the event loop, whether or not the snapshot was written. */
    void (*release)(void *state);
    void *state;
    int64_t timestamp_ms; /* timestamp of the last record included */
};

/* Starts writing a snapshot and takes ownership of source->state. Call only from snapshot_due. */
void quorum_snapshot(struct quorum *quorum, const struct quorum_snapshot_source *source);

/* Reports the result of an outbound request. `response` is the API's response struct, read only
 * during the call, or NULL on error. Stale tokens are ignored.
 *
 * ERR_UNSUPPORTED means that the nodes share no API version. After ERR_REFUSED from its leader, a
 * follower requests pre-votes immediately. That is harmless if only the address is wrong, because
 * voters that still reach the leader reject them (KIP-996). */
void quorum_on_response(struct quorum *quorum, uint64_t token, enum err error,
                        const void *response);

/* Returns true if quorum_submit() accepts this API. */
bool quorum_handles(int16_t api_key);
/* Handles Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchSnapshot, AddRaftVoter,
 * RemoveRaftVoter or UpdateRaftVoter. The caller authorizes the request, which is read only during
 * this call. call->done runs once, later, and must not free the quorum. The caller then owns the
 * reference in call->records, if any. */
void quorum_submit(struct quorum *quorum, struct api_call *call);
/* Cancels a request, so that `done` is not called. Does nothing if the request has completed. */
void quorum_cancel(struct quorum *quorum, struct api_call *call);

/* Upgrades kraft.version from 0 to `level` (UpdateFeatures), which moves the voter set into the
 * log. This node must be the leader of `epoch`. Returns a Kafka error code, with a message in
 * `text`. Appends nothing if validate_only is set. */
enum kafka_error quorum_upgrade(struct quorum *quorum, int32_t epoch, int16_t level,
                                bool validate_only, struct err_text *text);
/* Writes and fsyncs the bootstrap snapshot 00000000000000000000-0000000000.checkpoint, which lists
 * a new cluster's initial voters, in log directory `dir` (Kafka's Formatter). Runs on a worker
 * thread. now_ms is Unix time. Returns file system errors. */
enum err quorum_format(struct env_fs *fs, const char *dir, const struct quorum_voter_set *voters,
                       int64_t now_ms, struct err_text *text);
/* Likewise writes bootstrap.checkpoint, which holds a new cluster's first metadata records. Does
 * not release `source`. */
enum err quorum_format_records(struct env_fs *fs, const char *dir,
                               const struct quorum_snapshot_source *source, struct err_text *text);

enum quorum_role quorum_role(const struct quorum *quorum);
int32_t quorum_epoch(const struct quorum *quorum);
int32_t quorum_voted_id(const struct quorum *quorum);       /* -1 without a vote in this epoch */
int32_t quorum_leader(const struct quorum *quorum);         /* -1 if unknown or unchecked */
int64_t quorum_high_watermark(const struct quorum *quorum); /* -1 if unknown */
/* Returns true while this node has no leader because the controllers that answer have diverged
 * metadata. */
bool quorum_refuses_peers(const struct quorum *quorum);
/* Returns true if this node has recently rejected a request from a node with diverged metadata. */
bool quorum_rejects_requests(const struct quorum *quorum);
/* Returns the value for an Envelope's `commit_mark` field, allocated from `arena`. */
struct wire_bytes quorum_commit_mark_field(struct quorum *quorum, struct arena *arena);
/* Returns true if such a field comes from a node with diverged metadata. A null field does not. */
bool quorum_diverges_from(const struct quorum *quorum, struct wire_bytes field);
/* Returns true while the node holds partitions but has no metadata record. */
bool quorum_lacks_metadata(const struct quorum *quorum);
/* Returns the CRC of the epoch's first batch, which tells two uses of one epoch apart
 * (epoch_table.h), or -1 if it is unknown. */
int64_t quorum_epoch_checksum(const struct quorum *quorum, int32_t epoch);
/* Returns true if a committed record, whose epoch has that checksum or -1, cannot belong to this
 * node's metadata log. */
bool quorum_contradicts(const struct quorum *quorum, int64_t offset, int32_t epoch,
                        int64_t epoch_checksum);
/* Returns true if a response has INCONSISTENT_CLUSTER_ID for that reason, which the quorum logs. */
bool quorum_is_divergence_refusal(int16_t api_key, const void *response);
/* Lets the server apply delivered batches over several turns. While it is paused, the quorum
 * reports only failures, leader changes and deactivation. */
void quorum_pause_delivery(struct quorum *quorum, bool is_paused);
/* Returns the offset of the next committed record to deliver to the server. */
int64_t quorum_delivered_offset(const struct quorum *quorum);
/* Returns true if all records up to the leader's last reported high watermark have been delivered
 * to the server, which means that its metadata is current. */
bool quorum_caught_up(const struct quorum *quorum);
/* Returns true if a full disk is blocking a write to the metadata log or quorum-state. */
bool quorum_disk_is_full(const struct quorum *quorum);
/* Returns -1 if the metadata log and quorum-state are durable. Otherwise returns a number that
 * changes whenever one of their writes completes. */
int64_t quorum_pending_write(const struct quorum *quorum);
/* While its disk hangs, a node neither leads nor takes part in pre-votes, unless it is the only
 * voter. */
void quorum_set_disk_hung(struct quorum *quorum, bool is_hung);
/* Returns the metadata log, or NULL until it has been opened. */
struct log *quorum_log(const struct quorum *quorum);

/* Returns true if this node leads, or fetches from the leader. quorum_leader() keeps naming a dead
 * leader while no majority can elect another. */
bool quorum_has_live_leader(const struct quorum *quorum);
/* Returns the monotonic time of the last response from voter `id`, or -1 if it has never responded
 * or is not a voter. */
int64_t quorum_last_response_ms(const struct quorum *quorum, int32_t id);
/* Just after a restart of the quorum, returns the monotonic time from which the other voters have
 * waited for voter `id` in vain. `registered_offset` is its broker epoch. Otherwise returns -1. */
int64_t quorum_absent_since_ms(const struct quorum *quorum, int32_t id, int64_t registered_offset);
/* On the leader, returns the monotonic time of node `id`'s last Fetch in this epoch, or -1. */
int64_t quorum_last_fetch_ms(const struct quorum *quorum, int32_t id);

/* A follower sends no Fetch while it syncs, so a slow disk would look like a lost connection to
 * both nodes. Returns true if this node is such a follower, and its pings should stand in for
 * fetches. */
bool quorum_is_waiting_for_disk(const struct quorum *quorum);
/* Reports a ping from another node. Returns a Kafka error code unless this node leads `epoch`. */
enum kafka_error quorum_on_ping(struct quorum *quorum, int32_t node_id, int32_t epoch,
                                bool is_waiting_for_disk);
/* Reports that the leader of `epoch` has answered a ping. */
void quorum_on_ping_response(struct quorum *quorum, int32_t epoch);
/* Reports that this node did not run for `stall_ms`, which its timeouts then do not count. */
void quorum_on_stall(struct quorum *quorum, int64_t stall_ms);
/* Raises later fetch and request timeouts to `timeout_ms`, while this node or its leader is slow.
 * 0 restores the settings. Has no effect if the operator has set either timeout. */
void quorum_set_min_timeout(struct quorum *quorum, int32_t timeout_ms);

/* Gets the leader's endpoint for a controller listener; NULL means the listener that this node
 * connects to. Returns false if the leader or that endpoint is unknown. Listeners can differ in
 * security protocol, so a response must name the one that received the request (KIP-853). */
bool quorum_leader_endpoint(const struct quorum *quorum, const char *listener,
                            struct quorum_endpoint *out);
/* These return the latest kraft.version and voter set, which may be uncommitted. The set is
 * borrowed; do not keep it across event-loop callbacks. */
int16_t quorum_kraft_version(const struct quorum *quorum);
const struct quorum_voter_set *quorum_voters(const struct quorum *quorum);

/* Fills a DescribeQuorum response for __cluster_metadata-0, allocating from `arena`. A node that is
 * not the leader sets NOT_LEADER_OR_FOLLOWER and the current leader's ID. */
void quorum_describe(struct quorum *quorum, int16_t version,
                     struct describe_quorum_response *response, struct arena *arena);
