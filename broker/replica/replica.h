/* The replica manager: the partitions hosted on this broker, their leader or follower roles, their
 * high watermarks and the requests that wait on them. Replicas follow the committed metadata image
 * (replicas_continue_update). A replica is the only writer of its log.
 *
 * The "local end offset" of a replica is its fsynced end offset if the topic has flush.messages=1,
 * and its log end offset otherwise. A follower fetches from its local end offset.
 *
 * A leader's high watermark is the smallest local end offset in the ISR. It only moves forward, and
 * it stops while the ISR is smaller than min.insync.replicas (KIP-966). A follower's high watermark
 * is the leader's, capped at the follower's local end offset.
 *
 * Event-loop thread only. Callers own the replica_append and replica_watch structs, which are
 * unlinked before their callbacks run. A callback never runs inside the call that registers it, but
 * calls that end leadership, such as replicas_continue_update, fail waiting appends before
 * returning.
 *
 * Source: Kafka's ReplicaManager and Partition. */
#pragma once

#include "broker/log/log.h"
#include "broker/replica/restore_hooks.h"
#include "broker/rpc/rpc.h"

struct broker_heartbeat_response;
struct replica_manager; /* The replica manager, which owns all of this broker's replicas. */
struct replica;         /* This broker's replica of one partition. */

struct replica_settings {
    struct log_config log;
    bool is_mirror; /* The topic takes only a mirror's appends (common/wire/mirror.h). */
    /* The {leader,follower}.replication.throttled.replicas lists, or NULL. The replica manager
     * parses the strings at once and does not keep them. */
    const char *leader_throttled;
    const char *follower_throttled;
};

/* Limits in bytes per second (KIP-73, KIP-113). INT64_MAX means unlimited. */
struct throttle_rates {
    int64_t leader;       /* leader.replication.throttled.rate */
    int64_t follower;     /* follower.replication.throttled.rate */
    int64_t self_healing; /* self.healing.max.bytes.per.second */
    int64_t dir_move;     /* replica.alter.log.dirs.io.max.bytes.per.second */
};

/* Replication configs. A value of 0 selects the Kafka default shown in the comment. */
struct replication_settings {
    int64_t lag_time_max_ms;          /* replica.lag.time.max.ms (default 30000) */
    int32_t fetch_wait_max_ms;        /* replica.fetch.wait.max.ms (default 500) */
    int32_t fetch_min_bytes;          /* replica.fetch.min.bytes (default 1) */
    int32_t fetch_max_bytes;          /* replica.fetch.max.bytes (default 1 MiB) */
    int32_t fetch_response_max_bytes; /* replica.fetch.response.max.bytes (default 10 MiB) */
    int32_t fetch_backoff_ms;  /* replica.fetch.backoff.ms, the maximum backoff (default 1000) */
    int32_t socket_timeout_ms; /* replica.socket.timeout.ms (default 30000) */
    int32_t fetcher_count;     /* num.replica.fetchers (default 1) */
    int32_t fetches_in_flight_max; /* replica.fetch.max.in.flight (default 16) */
    /* metadata.slice.max.items (default 500); see replicas_fetch_slice(). */
    int32_t fetch_slice_items;
    int32_t slice_items; /* metadata.slice.max.items (default 500) */
    /* leader.recovery.timeout.ms. It has no default here: 0 disables leader recovery. */
    int32_t leader_recovery_timeout_ms;
    /* replica.contact.timeout.ms. It has no default here: 0 disables peer_contact.c and
     * slow_follower_removal.c. */
    int32_t contact_timeout_ms;
    /* True if a Fetch gets all of socket_timeout_ms, even while the leader answers probes. */
    bool is_socket_timeout_fixed;
};

/* A leader lets this many requests of a pipelined session wait, and then answers the oldest. */
enum { REPLICA_FETCHES_WAITING_MAX = 40 };

struct replicas_config {
    int32_t broker_id;
    /* Fills in a topic's effective config. Called when a replica is created and when the config
     * changes. `hosted_id` is the topic's id, or NULL if no replica will use the result. */
    void (*topic_settings)(void *ctx, const char *topic, const struct uuid *hosted_id,
                           struct replica_settings *out);
    /* Fills in the throttles. Called at startup and when a broker config changes. NULL disables
     * throttling. */
    void (*throttle_rates)(void *ctx, struct throttle_rates *rates);
    /* Returns true if the directory is in cordoned.log.dirs (KIP-1066). May be NULL. */
    bool (*is_cordoned)(void *ctx, const struct log_dir *dir);
    /* Returns the cluster's deleted.topic.retention.ms, or INT64_MAX if it is not set. */
    int64_t (*hold_limit_ms)(void *ctx);
    /* See quorum_epoch_checksum() and quorum_contradicts(). Both may be NULL. */
    int64_t (*epoch_checksum)(void *ctx, int32_t epoch);
    bool (*is_contradicted)(void *ctx, int64_t offset, int32_t epoch, int64_t epoch_checksum);
    /* See quorum_absent_since_ms(). May be NULL. */
    int64_t (*absent_since_ms)(void *ctx, int32_t broker_id, int64_t broker_epoch);
    /* See disk_recency_covers_broker(). May be NULL if leader recovery is disabled. */
    bool (*dir_covers_broker)(void *ctx, const struct log_dir *dir, int32_t broker_id);
    /* Leadership notifications; both may be NULL. `became_leader` is a deferred callback that runs
     * once the log is open and the leader epoch has begun. `lost_leadership` runs when the
     * partition is deleted, its log fails or the epoch ends. It runs even if this broker also leads
     * the next epoch, because another broker may have led in between. */
    void (*became_leader)(void *ctx, struct replica *replica);
    void (*lost_leadership)(void *ctx, const char *topic, int32_t partition);
    /* Called when a log has opened or failed, if replicas_logs_opened() holds. May be NULL. */
    void (*logs_opened)(void *ctx);
    int32_t awaited_idle_logs; /* replicas_logs_opened() waits for up to this many idle logs. */
    void *ctx;
    /* Called when a replica goes offline or is not in the log directory that the metadata assigns
     * (see replicas_misplaced). May be NULL. */
    void (*misplaced)(void *ctx);
    /* Called when is_outbound_lost has changed for a link (see replicas_each_link). May be NULL. */
    void (*reachability_changed)(void *ctx);
    /* Sends requests to other nodes. Owned by the caller, and must outlive the replica manager. If
     * NULL, the broker neither fetches from leaders nor changes ISRs. */
    struct rpc *rpc;
    struct tier *tier; /* NULL without tiered storage. It must outlive the replica manager. */
    const struct restore_hooks *restore_hooks; /* Static. Required if there is a tier. */
    struct replication_settings replication;
    int64_t retention_check_ms; /* Interval between retention checks; 0 means 30 seconds. */
    int64_t producer_check_ms;  /* Likewise for the expiry of idle producers. */
};

/* Creates a replica manager with no replicas. `config` is copied. The log directories must be open
 * and formatted; the caller keeps them and the `dirs` array alive until replicas_free. */
struct replica_manager *replicas_new(struct env *env, struct log_dir **dirs, int dir_count,
                                     const struct replicas_config *config);
/* Reloads every topic's config through replicas_config.topic_settings. */
void replicas_reconfigure(struct replica_manager *manager);
/* Changes fetcher_count and fetch_response_max_bytes, which must be positive. A partition changes
 * its fetcher when its config is next reloaded. */
void replicas_set_fetchers(struct replica_manager *manager, int32_t count, int32_t window_bytes);
/* Creates, updates and deletes replicas to match `image`. Only the topics and configs in `delta`
 * are examined. The caller keeps ownership of both arguments. Logs open asynchronously.
 * The second function handles up to *items_left partitions, subtracts them, and
 * returns true at the end. Until then no other update may begin. An update must not be continued
 * after replicas_close(). */
void replicas_begin_update(struct replica_manager *manager, const struct image *image,
                           const struct image_delta *delta);
bool replicas_continue_update(struct replica_manager *manager, int64_t *items_left);
/* Fails waiting appends with NOT_LEADER_OR_FOLLOWER and closes every log. `done` runs later, when
 * all logs are closed. */
void replicas_close(struct replica_manager *manager, void (*done)(void *ctx), void *ctx);
/* Frees memory without any disk I/O. For a clean shutdown, call replicas_close first. */
void replicas_free(struct replica_manager *manager);
/* Returns true if no log is still being opened, or only logs that were idle before a crash and are
 * too many to wait for. A replica has no role until its log is open. */
bool replicas_logs_opened(const struct replica_manager *manager);
/* Notes that a client needs the replica, so that its log is loaded next. `replica` may be NULL. */
void replica_prioritize(struct replica *replica);

/* Returns the partition's replica, or NULL if this broker does not host it. The pointer is valid
 * until replicas_continue_update removes the partition. */
struct replica *replicas_find(struct replica_manager *manager, const struct uuid *topic_id,
                              int32_t partition);
/* Returns a number that changes whenever a result of replicas_find() may have. */
uint64_t replicas_table_version(const struct replica_manager *manager);

/* The log directory of one replica (KIP-858). `directory` is DIRECTORY_LOST if the replica is
 * unreadable. */
struct replica_dir_assignment {
    struct uuid topic_id;
    int32_t partition;
    struct uuid directory;
};

/* Calls `each` for up to `max` replicas whose log directory differs from the metadata and still has
 * to be reported with AssignReplicasToDirs. Returns the number of calls. */
size_t replicas_misplaced(struct replica_manager *manager, size_t max,
                          void (*each)(void *ctx, const struct replica_dir_assignment *assignment),
                          void *ctx);
/* Records whether the controller accepted a directory assignment. A rejected assignment stays
 * pending and moves to the back of the queue. */
void replicas_assignment_reported(struct replica_manager *manager,
                                  const struct replica_dir_assignment *assignment, bool accepted);
/* Sets the log directory for a replica that does not exist on this broker yet
 * (AlterReplicaLogDirs). As in Kafka's LogManager, the topic need not exist either. The preference
 * lasts until the replica is created, or until 100,000 newer ones are kept. */
void replicas_set_preferred_dir(struct replica_manager *manager, const char *topic,
                                int32_t partition, struct log_dir *dir);
/* Starts moving the replica to `dir` in the background (KIP-113), in place of any earlier move. The
 * replica's current directory cancels the move.
 *
 * Errors: KAFKA_STORAGE_ERROR if the replica or any log directory is offline or `dir` is full,
 * INVALID_TOPIC_EXCEPTION if the topic name is too long, REPLICA_NOT_AVAILABLE during shutdown. */
enum kafka_error replica_move_to_dir(struct replica *replica, struct log_dir *dir);
/* Returns true once the last such request survives a crash, or its move has ended. */
bool replica_move_is_durable(const struct replica *replica);

/* The future log of a replica that is moving to another log directory. */
struct future_replica {
    struct log_dir *dir; /* NULL if the replica is not moving. */
    int64_t bytes;
    int64_t offset_lag; /* How far the future log is behind the replica's log end offset. */
};

struct future_replica replica_future(const struct replica *replica);
/* Renames partition directories that belong to none of this broker's replicas to "-stray". Call it
 * once, after a first update whose delta covered the whole image. */
void replicas_rename_strays(struct replica_manager *manager);

const char *replica_topic(const struct replica *replica);
int32_t replica_partition(const struct replica *replica);
const struct uuid *replica_topic_id(const struct replica *replica);
/* Returns the log, or NULL while the replica is opening, offline or closing. */
struct log *replica_log(const struct replica *replica);
/* Returns NULL unless the log is open and its topic is tiered. Valid until the callback returns. */
struct tiered_partition *replica_tiered(const struct replica *replica);
/* The same, but also if the object store only mirrors the log. */
struct tiered_partition *replica_remote(const struct replica *replica);
const struct log_config *replica_log_config(const struct replica *replica);
/* Returns the replica's log directory, or NULL if none is assigned. */
struct log_dir *replica_dir(const struct replica *replica);
int32_t replica_leader_epoch(const struct replica *replica);
/* Returns the partition's leader epoch at the time when this process created the replica. */
int32_t replica_initial_epoch(const struct replica *replica);
int32_t replica_leader_id(const struct replica *replica);
int64_t replica_high_watermark(const struct replica *replica);
/* Returns the size of the last ISR that the controller confirmed. */
int32_t replica_isr_count(const struct replica *replica);
/* Returns how many offsets a follower's local end offset is behind the last known high watermark of
 * its leader. Returns 0 for a leader and for a replica that is not online. */
int64_t replica_lag(const struct replica *replica);
/* Returns false on a new leader until the high watermark reaches the start offset of its leader
 * epoch (KIP-207). */
bool replica_high_watermark_known(const struct replica *replica);

/* Checks whether this replica can serve a request. `current_leader_epoch` comes from the request;
 * -1 skips the epoch check. If `need_leader` is false, a follower also qualifies.
 *
 * Returns KAFKA_NONE, NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH (KIP-320)
 * or KAFKA_STORAGE_ERROR. */
enum kafka_error replica_check(const struct replica *replica, int32_t current_leader_epoch,
                               bool need_leader);
/* The same for a request of a follower, which a leader also serves during a restore. */
enum kafka_error replica_check_for_broker(const struct replica *replica,
                                          int32_t current_leader_epoch, bool need_leader);

/* Records a successful broker heartbeat that was sent at `since_ms` (monotonic clock). The broker's
 * session with the controller is valid for `session_ms` from then. After that, the broker assumes
 * that it may have been fenced. The session never expires before the first call. */
void replicas_renew_session(struct replica_manager *manager, int64_t since_ms, int64_t session_ms);
/* Stops acting as leader for all partitions, each until it gets a new leader epoch. This is used
 * when the broker has been fenced but cannot learn the new leaders, because its metadata log is on
 * a full disk. */
void replicas_resign_all(struct replica_manager *manager);
/* Resigns every leadership that the controller's response does not list. The response must be at
 * least as recent as the local metadata. */
void replicas_resign_unlisted(struct replica_manager *manager,
                              const struct broker_heartbeat_response *response);
/* Returns true if this leader has lost contact with the controller and all in-sync followers, so it
 * may have been replaced without knowing. */
bool replica_is_isolated(const struct replica *replica);
/* Returns true if the local metadata names this broker as leader but another broker may have taken
 * over. Such a partition rejects writes (see stale_leader_detection.c). */
bool replicas_leader_is_isolated(struct replica_manager *manager, const struct uuid *topic_id,
                                 int32_t partition);
/* Returns true if clients should be sent to look for another leader of the partition. That is the
 * case if this broker has resigned as leader, and for a few seconds after it loses contact with the
 * controller and its followers. */
bool replicas_should_redirect(struct replica_manager *manager, const struct uuid *topic_id,
                              int32_t partition);
/* If this returns false, so does replicas_should_redirect() for every partition. */
bool replicas_may_redirect(const struct replica_manager *manager);

/* Records an authorized Fetch request from another broker. `probe_timeout_ms` is the request's
 * contact_timeout_ms, which is positive in a probe (see peer_contact.c). */
void replicas_note_contact(struct replica_manager *manager, int32_t broker_id, int64_t broker_epoch,
                           int32_t probe_timeout_ms);

/* The replication links between this broker and another one. */
struct replication_link {
    int32_t broker_id;
    bool is_outbound_lost; /* That broker does not respond to this one. */
    bool is_inbound_lost;  /* Its requests no longer arrive, although it is not fenced. */
};

/* Calls `each` for every registered broker that has fetched from this one, or the reverse. */
void replicas_each_link(const struct replica_manager *manager,
                        void (*each)(void *ctx, const struct replication_link *link), void *ctx);

enum { REPLICA_PREFETCH_MAX = LOG_PREFETCH_MAX };

/* The replicas that the caller is about to use. A zeroed struct is empty. */
struct replica_prefetch {
    struct replica_prefetch_entry {
        const struct replica *replica;
        const uint8_t *records;
        int32_t size;
    } entries[REPLICA_PREFETCH_MAX];
    int count;
};

/* Adds a replica, unless it is NULL, with the `size` bytes of records that the caller will append.
 * They need not be valid, and a size of 0 or less means none. */
void replica_prefetch_add(struct replica_prefetch *prefetch, const struct replica *replica,
                          const uint8_t *records, int32_t size);
/* Loads the state of the replicas and their logs into the CPU's cache, and has no other effect. */
void replica_prefetch_finish(const struct replica_prefetch *prefetch);

/* One append and its result. See replica_append for the fields and their ownership. */
struct replica_append {
    void (*done)(struct replica_append *append);
    void *ctx;
    bool from_coordinator;          /* Selects log_append_as_coordinator. */
    struct memory_account *account; /* As in log_append_for_client; may be NULL. */
    bool from_mirror;               /* Set by replica_append_mirrored. */
    /* The result of the append. */
    enum kafka_error error; /* Kafka error code. */
    const char *message;
    int64_t base_offset;
    int64_t log_append_time_ms;
    int64_t log_start_offset;
    bool is_duplicate; /* The log already had the batch. */
    /* Private to the replica module. */
    struct list node;
    struct replica *replica;
    int64_t wait_offset; /* The offset after the last appended record. */
    bool wait_high_watermark;
};

/* Appends record batches to a partition that this broker leads. The records are not validated here:
 * a client's batches must first pass validate_batch (log/append/batch_validator.h).
 *
 * Bytes [offset, offset + size) of `buf` hold whole v2 record batches. Their base offset and leader
 * epoch are overwritten in place.
 *
 * acks=0 does not wait. acks=1 waits for the local write, and for its fsync if flush.messages=1.
 * acks=-1 waits for the high watermark. A client's acks=1 means -1 here, unless
 * replica_responds_early().
 *
 * The caller sets `done` and `ctx` in `append`. The outputs are error, message (static or NULL),
 * base_offset (-1 if rejected), log_start_offset and log_append_time_ms (Unix time; -1 unless the
 * topic uses LogAppendTime).
 *
 * Returns true if the result is final; `done` is not called. Otherwise `done` runs once, later,
 * unless the caller cancels with replica_append_cancel. There is no timeout.
 *
 * Ownership: the log takes its own reference to `buf`. The caller owns `append` and keeps it at the
 * same address until `done` runs or the append is cancelled.
 *
 * Errors, as Kafka codes in append->error:
 * - On return, with nothing appended: NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS,
 *   KAFKA_STORAGE_ERROR, the errors of log_append_for_client or log_append_mirrored, and
 *   POLICY_VIOLATION unless `from_mirror` equals replica_is_mirror().
 * - In `done`, when the records may remain in the log: NOT_ENOUGH_REPLICAS_AFTER_APPEND,
 *   NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR, UNKNOWN_TOPIC_OR_PARTITION (topic deleted).
 *
 * Source: KIP-98, KIP-966; Kafka's Partition.appendRecordsToLeader. */
bool replica_append(struct replica *replica, struct buf *buf, size_t offset, size_t size,
                    int16_t acks, struct replica_append *append);
/* Returns true if a client's acks=1 waits only for the local write (leader/early_response.c). */
bool replica_responds_early(const struct replica *replica);
/* States whether a node runs the previous release. Call this between metadata updates. Returns true
 * if that has changed. */
bool replicas_note_previous_release(struct replica_manager *manager, bool is_running);
/* Returns true if the topic is a mirror topic. It refuses other writers with this message. */
bool replica_is_mirror(const struct replica *replica);
extern const char *const replica_mirror_message;
/* Does replica_append() with acks=-1 for a mirror, whose source's log starts at `source_start`.
 * The offsets below that are placeholders. In a log that has records, they are reported as lost. */
bool replica_append_mirrored(struct replica *replica, struct buf *buf, size_t offset, size_t size,
                             int64_t source_start, struct replica_append *append);
/* Removes the committed placeholders below `source_start` if they are all that the log of a mirror
 * topic holds. Call this when a mirror's append has been committed. */
void replica_follow_source_start(struct replica *replica, int64_t source_start);
/* Waits until the high watermark covers everything appended so far. The return value and the
 * ownership of `append` are the same as for replica_append with acks=-1. */
bool replica_await_replication(struct replica *replica, struct replica_append *append);
/* Stops waiting for an append; the write itself is not undone. Does nothing if the append has
 * already completed. */
void replica_append_cancel(struct replica_append *append);
/* Returns true if a pending append is complete locally and waits only for followers. */
bool replica_append_is_local_done(const struct replica_append *append);
/* Returns true if a pending append can still expect its commit: the ISR has its minimum, and
 * `waited_ms` is less than replica.lag.time.max.ms. */
bool replica_append_may_commit(const struct replica_append *append, int64_t waited_ms);

#define REPLICA_HIGH_WATERMARK INT64_C(-1)
/* Deletes the records below *offset on the leader (KIP-107). If *offset is REPLICA_HIGH_WATERMARK,
 * it is replaced by the current high watermark.
 *
 * Errors: OFFSET_OUT_OF_RANGE if *offset is negative, or above both the high watermark and the
 * local log start offset, POLICY_VIOLATION for a compact-only topic, and the errors of
 * replica_check. */
enum kafka_error replica_delete_records(struct replica *replica, int64_t *offset);
/* Does the same, except for the deletion itself. */
enum kafka_error replica_check_deletion(struct replica *replica, int64_t *offset);
/* Returns remote_data_final_upload_offset() in the replica's image. Unless it is -1, the topic's
 * deletion waits for an upload, and producers must not append. */
int64_t replica_final_upload_offset(const struct replica *replica);
/* Returns the smallest log start offset among the live replicas, or -1 if one has not fetched yet.
 * Leader only. A replica_watch fires when the value may have changed. */
int64_t replica_low_watermark(const struct replica *replica);

/* The time of the latest request in a follower's fetch session (KIP-227). Incremental fetches omit
 * idle partitions, so those partitions use this shared timestamp to tell that the follower is still
 * caught up. It is reference-counted by the session and by those partitions. */
struct session_clock {
    int32_t refs;
    int64_t last_fetch_ms;
};

/* Returns how many partitions a follower adds to its fetch session in one request, and how many a
 * leader returns in one incremental response. */
int64_t replicas_fetch_slice(const struct replica_manager *manager);

struct session_clock *session_clock_new(void);
/* Releases one reference to `clock`, which may be NULL. */
void session_clock_unref(struct session_clock *clock);
/* Called when the partition is removed from a follower's fetch session, so that later requests in
 * that session no longer keep the follower in the partition's ISR. */
void replica_detach_session(struct replica *replica, const struct session_clock *clock);

/* One partition of a follower's Fetch request. The caller zero-initializes it and keeps it for as
 * long as the request is delayed. */
struct replica_fetch {
    /* Inputs, from the Fetch request. */
    int32_t replica_id;
    int64_t broker_epoch; /* ReplicaState.ReplicaEpoch, or -1 if absent. */
    int32_t current_leader_epoch;
    int64_t fetch_offset; /* The follower has stored every record below this offset. */
    /* The end of the records that are on their way to the follower, in a pipelined session. The
     * call raises it to fetch_offset. */
    int64_t sent_offset;
    /* The offset continues an earlier probe of a pipelined session, so it cannot have fallen. The
     * caller must then have checked broker_epoch against the metadata. */
    bool continues_probe;
    int32_t last_fetched_epoch;
    int64_t log_start_offset;
    int64_t clean_offset;         /* See broker/log/cleaner/removal.h; 0 if absent. */
    bool is_damaged;              /* The follower has damaged ranges. */
    bool needs_copy;              /* See broker/replica/follower/compaction_copy.c. */
    int64_t known_high_watermark; /* HighWatermark of Fetch v18, or INT64_MAX if absent. */
    int64_t known_log_start;      /* Last log start offset sent in this session, or INT64_MAX. */
    /* The last-request time of the follower's fetch session, or NULL if the request has no
     * session. */
    struct session_clock *clock;
    /* Outputs. The high watermark and log start offset are -1 after a leadership or epoch error. */
    enum kafka_error error;
    /* The leader epoch and end offset at which the follower's log diverges, or -1 if it does
     * not. */
    int32_t diverging_epoch;
    int64_t diverging_end_offset;
    int64_t high_watermark;
    int64_t leader_log_start_offset;
    int64_t limit_offset; /* Records in [sent_offset, limit_offset) may be sent. */
    bool offsets_changed; /* The high watermark or log start offset moved, so respond even without
                             records. */
    /* True if the leader replication throttle applies. The caller must then pass the number of
     * bytes sent to replicas_charge_leader_quota. */
    bool throttled;
    /* If positive, records are withheld from a self-healing move; call again after this time. */
    int32_t move_delay_ms;
    /* True if the next incremental fetch must evaluate this partition even if it is unchanged. */
    bool needs_recheck;
    /* True if some later fetch must do so, because the follower may then join the ISR. */
    bool is_outside_isr;
    /* True if the follower was already sent the batch at its fetch offset. It may have rejected it
     * as corrupt, which no follower reports, so the batch must be checked again. */
    bool repeated;
    bool is_steady; /* The fetch took the short path of a follower in the ISR. */
    /* Private to the replica module. */
    bool recorded;
};

/* Validates a follower's fetch and fills in the outputs. The first successful call also records the
 * follower's position, so the request must come from a broker (CVE-2018-1288). Returns true if
 * there are records to send.
 *
 * The caller responds early on an error, a diverging epoch or `offsets_changed`. Otherwise it may
 * delay the request, and calls again with the same struct when its replica_watch fires.
 *
 * Errors, in fetch->error: OFFSET_OUT_OF_RANGE and the errors of replica_check.
 *
 * Source: KIP-320, KIP-595; Kafka's Partition.fetchRecords. */
bool replica_follower_fetch(struct replica *replica, struct replica_fetch *fetch);
/* Records that the response to a follower's fetch includes `bytes` of the partition. */
void replica_note_served(struct replica *replica, const struct replica_fetch *fetch, int64_t bytes);

/* Charges bytes sent for throttled partitions to the leader replication quota (KIP-73). */
void replicas_charge_leader_quota(struct replica_manager *manager, int64_t bytes);

/* An in-sync follower that could be a consumer's preferred read replica (KIP-392). */
struct read_replica {
    int32_t broker_id;
    int64_t end;
    int64_t caught_up_ms; /* When the follower was last caught up (env_now_ms clock). */
};

/* Returns true if an in-sync follower has not fetched in this leader epoch, which may then be over.
 */
bool replica_awaits_followers(const struct replica *replica);
/* Fills `readers`, which must have replica_count() elements, with the in-sync followers whose logs
 * span `offset`. Returns their number, or 0 if this broker is not the leader. */
int32_t replica_list_read_replicas(const struct replica *replica, int64_t offset,
                                   struct read_replica *readers);
int32_t replica_count(const struct replica *replica);
int32_t replica_follower_count(const struct replica *replica); /* 0 unless it is the leader. */

/* A one-shot notification that the high or low watermark, log start or end offset, leader epoch or
 * role may have changed. The caller owns the struct and sets `fire`. */
struct replica_watch {
    struct list node;
    void (*fire)(struct replica_watch *watch);
};

void replica_watch(struct replica *replica, struct replica_watch *watch);
/* Cancels a watch. If it was never registered, `node` must have been set up with list_init. */
void replica_watch_cancel(struct replica_watch *watch);

/* Returns true while a leader is paused for a handover (leader/handover.c), which lasts at most a
 * few seconds. replica_append must not be called then. */
bool replica_is_paused(const struct replica *replica);
/* Fires `watch` when the pause ends, whether or not this broker still leads. The watches fire in
 * the order of the calls, except for one that `goes_first`, before anything else can append. A
 * Produce request then still has to be validated, so only the requests of one connection are sure
 * to be appended in order. */
void replica_defer_write(struct replica *replica, struct replica_watch *watch, bool goes_first);
/* Returns true for an in-sync follower whose leader has been asked to hand over. */
bool replica_may_take_over(const struct replica *replica);
/* Returns true if a handover may still hold writes. */
bool replicas_are_handing_over(const struct replica_manager *manager);

/* Explains to an operator why a replica of a tiered topic has no replica_tiered(). */
extern const char replica_tiering_disabled_message[];

/* Returns true if the replica could be elected, or has been, although no other replica has
 * confirmed its log since the broker started. */
bool replica_is_in_doubt(const struct replica *replica);
/* Returns the broker for whose log this leader waits without a timeout, or -1. */
int32_t replica_awaited_broker(const struct replica *replica);
/* Returns true if the replica is a leader that serves nothing, because it may have lost
 * records that a stopped broker has. */
bool replica_awaits_stopped_broker(const struct replica *replica);
/* Returns true if the replica is a leader that serves nothing until it has loaded any records that
 * only the object store has. */
bool replica_awaits_store(const struct replica *replica);
