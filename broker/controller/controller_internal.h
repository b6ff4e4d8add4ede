/* State and helpers shared by the files of the controller module. A request enters in
 * request_dispatch.c, and every change to a partition's leader, ISR or replicas goes through
 * partition_change.c.
 *
 * Calls go only down this list, and the lint rejects a cycle:
 * 1. controller.c and request_dispatch.c;
 * 2. the handlers and the timers;
 * 3. broker_failover.c, then partition_change.c, then its rules, such as eligible_leaders.c;
 * 4. task.c, session.c and election.c, then policies.c, append.c, evidence.c and image_queries.c.
 */
#pragma once

#include "broker/controller/brokers/disk_usage.h"
#include "broker/controller/brokers/evidence.h"
#include "broker/controller/brokers/lease_renewal.h"
#include "broker/controller/controller.h"
#include "broker/env/audit.h"
#include "broker/metadata/evacuations.h"
#include "broker/metadata/image.h"
#include "broker/metadata/partitions_by_broker.h"
#include "broker/metadata/record_serde.h"
#include "broker/metadata/remote_data.h"
#include "broker/metadata/restores.h"
#include "broker/metadata/stored_tables.h"
#include "common/base/hash.h"
#include "common/base/logger_limit.h"
#include "common/placement/leader_rank.h"

enum {
    /* The maximum number of metadata records per batch when a large change is split into several
     * batches. It is also the default limit on the partitions that one request may create. */
    CONTROLLER_RECORDS_PER_CALL_MAX = 10000,
    /* The maximum number of log directories per broker. The check for duplicate directory ids is
     * O(n^2), so it needs a limit. */
    CONTROLLER_LOG_DIRS_MAX = 1000,
    PARTITION_VERSION_DIRECTORIES = 1,
    PARTITION_VERSION_ELR = 2 /* first PartitionRecord version with ELR fields */
};

enum { NO_BROKER = -1 };

/* A batch of metadata records that is appended but not yet committed. */
struct uncommitted_batch {
    struct list node;
    int64_t last_offset;
    struct audit_batch audit;
};

/* A broker's heartbeat session. Sessions exist only in the active controller's memory. */
struct session {
    int32_t broker_id;
    int64_t broker_epoch;
    struct evidence evidence;
    int64_t metadata_offset; /* the metadata log offset reported in the broker's latest heartbeat */
    int64_t controlled_shutdown_offset; /* the offset at which its leaders have moved, or -1 */
    int64_t shutdown_since_ms; /* when this controller learned of the controlled shutdown */
    /* Another process that is trying to register with this broker's id; see session_outlives(). */
    struct {
        struct uuid incarnation_id;
        int64_t since_ms;   /* Its first attempt, or else the last heartbeat that was counted. */
        int64_t attempt_ms; /* Its latest attempt. */
        int32_t heartbeats; /* The broker's heartbeats since its first attempt. */
    } contender;
    int32_t min_isr; /* the broker's default min.insync.replicas, or 0 if it reports none */
    struct configured_replication configured; /* from its latest heartbeat */
    int32_t unerased_replica_count; /* from its latest heartbeat */
    bool never_confirms_logs;       /* Its heartbeats lack the tag; see reassignment_state.c. */
    bool lacks_authorizer_setting;  /* Also true for Kafka and 0.13.0, which do not report it. */
    int64_t returned_ms;     /* when this controller first heard or last unfenced the broker */
    int64_t inherited_count; /* the leaders handed to it since the latest evacuation began */
    /* The log positions of the broker's leaderless replicas. See unclean_recovery.c. */
    bool reports_positions;
    struct replica_position *positions;
    int64_t positions_offset; /* a metadata offset at which none was missing, or -1 */
    UT_hash_handle hh;
};

/* Counts the partitions that the pending metadata records take offline or give an unclean leader.
 * Only the totals are logged, after the append, because one broker failure can affect thousands of
 * partitions. */
struct partition_failures {
    size_t offline_count;
    size_t unclean_count;
    struct err_text first_offline;
    struct err_text first_unclean;
};

struct controller {
    struct env *env;
    struct controller_config config;
    struct controller_writer writer;
    struct image *committed;
    /* the latest metadata image, including uncommitted records; NULL while the controller is
     * inactive */
    struct image *image;
    /* the batches that are appended but not yet committed (struct uncommitted_batch), in offset
     * order */
    struct list uncommitted;
    int64_t appended_offset; /* the last offset appended in this epoch, or -1 */
    int32_t epoch;           /* the quorum leader epoch, or -1 while the controller is inactive */
    /* True if the controller resigned because it could not append to the metadata log. It then
     * rejects requests until it becomes active again. */
    bool resigned;
    /* The request that is being handled, or NULL. Nothing else changes `image` until it ends. */
    struct controller_task *task;
    /* The tasks that wait for it: those of nodes, which go first, and those of clients. */
    struct list node_tasks;
    struct list client_tasks;
    struct list scheduled_tasks; /* tasks of clients that wait for their turn */
    struct list deferred_tasks;  /* see task_defer() */
    struct list suspended_tasks; /* see task_suspend() */
    struct env_post resume;
    struct {
        struct list queue;     /* Only the first failover makes progress. */
        int32_t removal_count; /* Clients and timers wait while the queue has a removal. */
        /* A request may have added to the partitions that the first failover has passed. */
        bool must_repeat;
        const struct failover *finished; /* Set while the requests that waited for it run. */
        struct env_post resume;
    } failovers;
    /* Images that are being freed in slices. */
    struct image **discarded;
    size_t discarded_count;
    size_t discarded_capacity;
    struct env_post free_discarded;
    /* requests that are waiting for their records to commit, in offset order */
    struct list waiting;
    struct list completed; /* finished requests whose completion callback has not run yet */
    struct env_post completion;
    struct partition_failures failures;
    struct audit_batch audit; /* the lines of the request that is being handled */
    struct session *sessions;
    struct node_report *reports; /* See blocked_principals.c. */
    size_t report_count;
    size_t report_capacity;
    int64_t isolated_ms; /* when most voters or most brokers were last found silent */
    /* A broker restarted while no controller was active, so others may have failed with it. */
    bool follows_outage;
    int64_t longest_ping_gap_ms;
    int32_t brokers_min_isr; /* the highest min_isr in the session of a registered broker */
    struct disk_usage disk_usage;
    struct lease_renewal lease;
    struct broker_load *loads;
    struct capacity_charge *charges; /* of the current request; see capacity.h */
    struct policies *policies;       /* NULL until a request needs them */
    struct healing *healing;         /* NULL unless self-healing runs */
    struct entry_upkeep *entry_upkeep; /* NULL while the controller is inactive */
    struct env_timer session_timer;
    struct env_timer balance_timer;
    struct env_timer purge_timer;           /* See deleted_topics.h. */
    struct restore_sources restore_sources; /* A cache; update it before each use. */
    struct {
        struct final_upload *by_id;
        struct list waits;
        struct env_timer timer;
    } final_uploads;
    struct list handover_waits; /* See handover.h. */
    struct logger_limit handover_warning;
    struct image_cursor balance_cursor;
    struct evacuation_loop {
        struct env_timer timer;
        bool has_failed_handover; /* since the last pause; see evacuation.c */
        /* The broker whose partitions are being scanned, or none if `state` is EVACUATION_NONE. */
        struct evacuation_scan {
            int32_t broker_id;
            enum evacuation_state state;
            struct image_cursor cursor;
            int64_t left_count; /* the visited partitions that do not have their leader yet */
        } scan;
    } evacuations;
    struct defaults_review { /* See defaults_review.h. */
        struct env_timer timer;
        struct stored_key next; /* the row at which the pass continues, or "" between passes */
        int64_t offset;         /* the image's when the last pass began, like `configured` */
        struct configured_replication configured;
    } defaults_review;
    struct env_timer election_timer; /* armed while an election waits for a broker */
    struct token_index *token_index; /* NULL until a request needs it */
    struct env_timer token_timer;
    char *token_sweep_after; /* the id at which the removal of expired tokens continues, or NULL */
};

/* The handlers of one API. `handle` fills in the response and adds records. It is called again in
 * a later turn if task_may_continue() has returned false. `reject` fills in a default-initialised
 * response with an error for the whole request. */
struct controller_api {
    int16_t api_key;
    /* True if the records of each slice are appended at once, so that the request succeeds however
     * many partitions it affects. Other requests run between its slices, so the handler may keep no
     * pointer into the image. Otherwise the records must fit in one atomic batch. */
    bool may_span_batches;
    bool is_from_node;  /* It goes before the requests of clients, and runs during a removal. */
    bool uses_policies; /* See policies.h. The request must not span batches. */
    void (*handle)(struct controller *controller, struct api_call *call,
                   struct record_list *records);
    void (*reject)(struct api_call *call, enum kafka_error error, const char *message);
    /* Optional. Returns true if a response without records need not wait for a commit. */
    bool (*is_committed)(const struct controller *controller, const struct api_call *call);
    /* Optional. Runs after the request's records are appended, and may append more. */
    void (*appended)(struct controller *controller, const struct api_call *call);
};

/* Completes every pending request with NOT_CONTROLLER. */
void calls_reject_waiting(struct controller *controller);

/* task.c */

void tasks_init(struct controller *controller);
void tasks_enqueue(struct controller *controller, const struct controller_api *api,
                   struct api_call *call);
/* Replaces the response with an error for the whole request. Handlers use task_reject(). */
void call_set_error(const struct controller_api *api, struct api_call *call, enum kafka_error error,
                    const char *message);
void task_reject(struct api_call *call, enum kafka_error error, const char *message);
/* Completes the request with NOT_CONTROLLER. */
void call_reject_inactive(struct controller *controller, const struct controller_api *api,
                          struct api_call *call);
/* Adds an audit line for the request that is being handled. `fmt` begins with a verb. The line is
 * written when the request's records are committed, and discarded if they are not appended. */
void controller_audit(struct controller *controller, const struct api_call *call, const char *fmt,
                      ...) __attribute__((format(printf, 3, 4)));
/* Returns the handler's state, which is zeroed at first and lasts for all of the request's slices.
 * `release` may be NULL; it also runs if the request is cancelled. */
void *task_state(struct controller *controller, size_t size, void (*release)(void *state));
/* Counts an item of `bytes` bytes towards the current slice. Returns false, from then on until the
 * next slice, if the slice is full. The handler must then return. */
bool task_may_continue(struct controller *controller, size_t bytes);
/* Counts further work, such as the partitions of a topic. */
void task_count_items(struct controller *controller, int64_t count);
bool task_is_paused(const struct controller *controller);
/* Lets other requests run, and calls the handler again after tasks_resume_deferred(). The handler
 * must be one that may span batches, and must then return. */
void task_defer(struct controller *controller);
void tasks_resume_deferred(struct controller *controller);
/* Lets other requests run until task_resume() is called with the result. The handler must return
 * without records, and keep no pointer into the image. The result lasts as long as task_state(). */
struct controller_task *task_suspend(struct controller *controller);
void task_resume(struct controller_task *task);
/* Returns the controller's image with the request's records so far, which must then not be
 * truncated. Returns NULL if the slice is full first, or if a record is invalid. */
const struct image *task_apply_records(struct controller *controller);
/* Timers and probes may append only while the controller is not busy. They may also start a
 * failover after tasks_finish(), which ends the current request and runs those of nodes. */
bool controller_is_busy(const struct controller *controller);
void tasks_finish(struct controller *controller);
/* Runs a slice of the current request, if any. Returns true if it is still unfinished. */
bool task_continue(struct controller *controller);
void calls_committed(struct controller *controller, int64_t last_offset);
void tasks_reject(struct controller *controller); /* with NOT_CONTROLLER */
void tasks_drop(struct controller *controller);

/* append.c */

void append_init(struct controller *controller);
int64_t controller_slice_items(const struct controller *controller);
/* Returns true if several slices of records are not committed and applied yet. Work that the
 * controller starts itself then waits, so that no response queues behind many records. */
bool controller_has_backlog(const struct controller *controller);
/* Adds a ConfigRecord. A null `value` deletes the config. */
void add_config_record(struct record_list *records, enum image_resource type, struct wire_str name,
                       struct wire_str key, struct wire_str value);
/* Applies record `index` to `image`, as the record after the image's offset. Logs an error and
 * returns false if the record is invalid, which is a bug. */
bool controller_apply_record(const struct controller *controller, struct image *image,
                             const struct record_list *records, size_t index);
/* Appends all records as one batch. Takes over `image`, to which they have been applied. Errors are
 * as for controller_append(). */
enum err controller_append_applied(struct controller *controller, const struct record_list *records,
                                   struct image *image);
/* Applies the records to the controller's image and appends them to the metadata log: as one batch
 * if `atomic`, otherwise in as many as needed. Stops at the first batch that fails.
 *
 * Returns ERR_INVALID if the image rejects a record, which is a bug, and ERR_TOO_LARGE if an atomic
 * batch or a single record exceeds the log's limit. On any other error the controller resigns. */
enum err controller_append(struct controller *controller, const struct record_list *records,
                           bool atomic);
/* Returns a clone of the controller's image with the records from index `from` onwards applied, or
 * NULL if one of them is invalid. The caller frees the clone. */
struct image *controller_image_with(const struct controller *controller,
                                    const struct record_list *records, size_t from);
/* Frees an image, which may be NULL. If that takes more than a slice, it continues later. */
void controller_discard_image(struct controller *controller, struct image *image);

/* Adds the records needed on activation: an abort of any open metadata transaction, and the feature
 * levels of a new cluster. */
void bootstrap_records(struct controller *controller, struct record_list *records);

/* session.c */

struct session *session_of(struct controller *controller, int32_t broker_id); /* NULL if none */
int64_t session_end_ms(const struct controller *controller, const struct session *session);
/* Returns true if the broker runs in this controller's process. */
bool session_is_local(const struct controller *controller, int32_t broker_id);
/* Returns true if the broker is unfenced and its session has not expired. */
bool session_is_valid(struct controller *controller, const struct image_broker *broker);
/* Returns the result of evidence_judge() for the broker now. */
unsigned session_faults(struct controller *controller, int32_t broker_id,
                        struct evidence_scope scope);
/* The same for its replica of `partition`, as a follower of `leader`, which may be NO_BROKER. */
unsigned session_replica_faults(struct controller *controller,
                                const struct image_partition *partition, int32_t broker_id,
                                int32_t leader);
bool session_is_connected(struct controller *controller, const struct image_broker *broker);
/* Returns the session if this controller has had a heartbeat in the broker's epoch, or NULL. */
struct session *session_if_heard(struct controller *controller, int32_t broker_id);
/* Returns true if the broker seems to have failed, although it may not be fenced yet. */
bool session_is_silent(struct controller *controller, int32_t broker_id);

/* heartbeat.c */

/* Returns true if the response to a heartbeat that added no records depends on committed metadata
 * only, so that it need not wait for other changes to commit. */
bool broker_heartbeat_is_committed(const struct controller *controller,
                                   const struct api_call *call);
/* Notes that the process `incarnation_id` tried to register as `broker`, whose session must be
 * valid. Returns true if the broker has kept sending heartbeats since that process first tried,
 * which proves that the process is a duplicate and not the broker's restart or replacement. */
bool session_outlives(struct controller *controller, const struct image_broker *broker,
                      const struct uuid *incarnation_id);
/* Starts a session for every registered broker when the controller becomes active. */
void sessions_begin(struct controller *controller);
void sessions_end(struct controller *controller);

enum election {
    ELECT_ONLINE,     /* Keep the leader if possible; otherwise elect from the ISR or ELR. */
    ELECT_PREFERRED,  /* Elect the preferred replica if possible; otherwise as ELECT_ONLINE. */
    ELECT_UNCLEAN,    /* As ELECT_ONLINE, but fall back to the most complete live replica. */
    ELECT_UNCLEAN_NOW /* As ELECT_UNCLEAN, without waiting for fenced replicas to return. */
};

/* A proposed change to one partition, like Kafka's PartitionChangeBuilder. Broker id fields are
 * NO_BROKER when unused. */
struct partition_change {
    struct controller *controller;
    const struct image_topic *topic;
    const struct image_partition *partition; /* the partition's state before the change */
    const char *reason;                      /* the cause, for the log; NULL omits the line */
    enum election election;
    /* a broker that is going offline and must not be elected, although the metadata image still
     * shows it as active */
    int32_t leaving;
    /* a broker that is being unfenced and may be elected, although the metadata image still shows
     * it as fenced */
    int32_t returning;
    int32_t successor; /* the broker to which the current leader wants to hand over leadership */
    enum handover_cause handover;  /* the handover to ask of the leader, if it stays */
    enum handover_outcome outcome; /* the leader's answer, if that causes this change */
    /* Any change begins a new leader epoch. In the same epoch, a leader keeps waiting for a removed
     * follower that was recently caught up, for up to replica.lag.time.max.ms. */
    bool needs_new_epoch;
    bool is_from_leader;    /* The leader has requested the change with AlterPartition. */
    bool elects_last_known; /* The election has fallen back to the last known leader. */
    /* The proposed new ISR. If it is empty and ELR is disabled, the partition keeps its current
     * ISR, but none of those replicas can win a clean election. */
    struct image_ids isr;
    enum image_recovery recovery; /* the target leader recovery state */
    struct image_ids replicas;    /* the target assignment; replicas being removed come last */
    struct image_ids adding;      /* replicas that the reassignment adds */
    struct image_ids removing;    /* replicas that are removed when the reassignment completes */
    int32_t unclean;              /* a broker that leaves the ELR because it may have lost data */
    int32_t min_isr;              /* the topic's min.insync.replicas */
    struct image_ids elr;         /* the ELR for the target ISR; set by elr_before_election */
    struct arena *arena;          /* the allocator for the new replica, ISR and ELR arrays */
};
/* Returns a partition_change that initially changes nothing; the caller then sets the target ISR,
 * replicas or election type. `arena` must outlive the change and its result. */
struct partition_change partition_change_of(struct controller *controller,
                                            const struct image_topic *topic,
                                            const struct image_partition *partition,
                                            struct arena *arena, const char *reason);
/* Removes `broker_id`, which may be NO_BROKER, from the target ISR and prevents it from being
 * elected. Also permits an unclean election if the topic has
 * unclean.leader.election.enable=true. */
void partition_change_exclude(struct partition_change *change, int32_t broker_id);
/* Returns the healthy members of the current ISR. Unless `leader` is NO_BROKER, it comes first, and
 * the others must be able to fetch from it. */
struct image_ids partition_change_healthy_isr(const struct partition_change *change,
                                              int32_t leader);
/* Returns true if enough replicas would remain with this ISR. */
bool partition_change_isr_suffices(const struct partition_change *change, struct image_ids isr);
/* Removes all members that are not healthy from the target ISR, in a new leader epoch. Returns
 * false, and leaves `change` as it is, if fewer than min.insync.replicas would remain. */
bool partition_change_drop_unhealthy(struct partition_change *change);
/* Returns true if broker `id` is a healthy member of the current ISR, and has its log directory. */
bool partition_change_may_elect(const struct partition_change *change, int32_t id);
/* Runs the leader election for `change` and adds a PartitionChangeRecord to `records`. Returns
 * false, without adding a record, if the partition is unchanged. The same record completes a
 * reassignment if the new replicas are in sync.
 *
 * `after` receives the new partition state, except for the log directories. Its arrays point into
 * the metadata image, the arena or the arrays in `change`. */
bool partition_change_add(struct partition_change *change, struct record_list *records,
                          struct image_partition *after);
/* Returns true if the leader in the new partition state `after` would start with an empty log,
 * because it has lost the log directory that held its replica. */
bool partition_change_leader_is_empty(const struct partition_change *change,
                                      const struct image_partition *after);
/* Returns true if the new partition state `after` has no leader, and a live, otherwise eligible
 * replica could not be elected because its log directory is missing. */
bool partition_change_blocked_by_directory(const struct partition_change *change,
                                           const struct image_partition *after);
bool unclean_allowed(const struct controller *controller, const struct image_topic *topic);

/* election.c */

/* Returns true if broker `id` will be active after the change. */
bool election_may_lead(const struct partition_change *change, int32_t id);
/* Returns true if the replica's log directory is online or has not been assigned yet. */
bool election_has_directory(const struct partition_change *change, int32_t id);
/* Ranks broker `id` as the leader of `partition`, which is NULL for a new one. The links from
 * `followers` count. The caller checks that the broker is eligible. */
enum leader_rank election_rank(struct controller *controller,
                               const struct image_partition *partition, struct image_ids followers,
                               int32_t id);
/* Returns the candidate of the best rank, the first of several, or NO_BROKER if there is none. */
int32_t election_choose(struct controller *controller, const struct image_partition *partition,
                        struct image_ids candidates);
/* Returns the ISR member that takes over from the partition's evacuated leader. Returns NO_BROKER
 * if none is fit, or if the leader is no longer evacuated. */
int32_t election_choose_successor(const struct partition_change *change);
/* Returns true if the preferred replica is evacuated, and would only hand the partition off again.
 */
bool election_avoids_preferred(const struct partition_change *change);
/* Schedules another attempt at the elections that wait for a broker, including requested ones. */
void election_retry_later(struct controller *controller);
/* Brings that attempt forward, if one is scheduled. */
void election_retry_now(struct controller *controller);

/* image_queries.c */

/* Returns true if the broker is registered, unfenced and not in controlled shutdown. */
bool broker_active(const struct image *image, int32_t broker_id);
int32_t ids_index_of(struct image_ids ids, int32_t id); /* -1 if `id` is absent */
bool ids_contain_all(struct image_ids ids, struct image_ids of);
struct image_ids ids_without(struct arena *arena, struct image_ids ids, struct image_ids excluded);
bool uuids_contain(const struct uuid *ids, int32_t count, const struct uuid *id);
/* Returns the directory id for a new replica (KIP-858): the broker's only log directory, or
 * UNASSIGNED to let the broker choose. */
struct uuid default_directory(const struct image *image, int32_t broker_id);

/* Returns true if the eligible leader replicas feature (ELR, KIP-966) is enabled. */
bool elr_enabled(const struct image *image);
/* Returns the topic's effective min.insync.replicas in `image`. If the metadata has none, as is
 * possible without ELR, it returns the highest default of this node and the brokers. */
int32_t elr_min_isr(const struct controller *controller, const struct image *image,
                    const char *topic);
/* Computes the partition's new eligible leader replicas and stores them in change->elr and
 * after->elr. `after` is the new partition state and must already have its ISR and replicas. */
void elr_before_election(struct partition_change *change, struct image_partition *after);
/* Updates the ELR and the last known leader in `after` to reflect the election's result. */
void elr_after_election(const struct partition_change *change, struct image_partition *after);
bool elr_high_watermark_can_advance(const struct partition_change *change,
                                    const struct image_partition *partition);
/* Adds the config records that ELR requires: min.insync.replicas is set cluster-wide, and
 * per-broker overrides are removed. */
void elr_add_required_configs(struct controller *controller, struct record_list *records);
/* While ELR is enabled, rejects changing min.insync.replicas for one broker or deleting its
 * cluster-wide value. Returns 0, or INVALID_CONFIG with a message in `text`. */
enum kafka_error elr_check_config(const struct image *image, enum image_resource type,
                                  const char *name, const char *key, const char *value,
                                  struct err_text *text);

/* unclean_recovery.c */

enum { UNCLEAN_RETURN_WAIT_MS = 5000 /* as in KIP-966's aggressive strategy */ };
enum unclean_wait {
    UNCLEAN_WAIT_NONE,
    UNCLEAN_WAIT_RETURN, /* A replica has just returned, and the fenced ones may follow. */
    UNCLEAN_WAIT_REPORT  /* An unfenced replica has yet to send a heartbeat or its log position. */
};
/* Returns what an unclean election of the partition has to wait for. */
enum unclean_wait unclean_recovery_wait(const struct partition_change *change);
/* Returns the live replica with the most complete log, or NO_BROKER. */
int32_t unclean_recovery_choose(const struct partition_change *change);
/* Stores the heartbeat's log positions, and asks for the missing ones in its response. */
void unclean_recovery_on_heartbeat(struct controller *controller, struct session *session,
                                   struct api_call *call);
/* Frees the session's positions that are outdated in `image`, or all of them if it is NULL. */
void unclean_recovery_drop_positions(struct session *session, const struct image *image);

bool is_reassigning(const struct image_partition *partition);
/* Completes the partition's reassignment as part of `change`, if the required replicas are in the
 * new ISR. If that would remove `leader`, which may be NO_BROKER, it asks for a handover instead.
 */
void reassign_complete(struct partition_change *change, int32_t leader);
/* Updates `change` to start a reassignment to `target`, or to redirect the one in progress. */
void reassign_to(struct partition_change *change, struct image_ids target);
/* Updates `change` to restore the replicas from before the reassignment. Returns false if none of
 * them is in the ISR or ELR. The revert is then unclean and may lose data. Without ELR, the ISR
 * cannot stay empty until the logs are compared, so the first replica becomes the ISR. */
bool reassign_revert(struct partition_change *change);
/* Returns the replication factor that the partition will have after its reassignment. */
int32_t reassign_target_count(const struct image_partition *partition);

/* Sets the successor and the ISR of `change`, and returns true, if too few ISR members can reach
 * the leader and enough can reach another member. */
bool reachability_choose_leader(struct partition_change *change);

/* These start and stop the periodic removal of expired delegation tokens. */
void delegation_tokens_start(struct controller *controller);
void delegation_tokens_stop(struct controller *controller);

/* Starts the periodic preferred leader election. */
void leader_rebalance_start(struct controller *controller);
/* Adds a record that moves the leadership to the preferred replica. Returns false if it leads
 * already, is about to, or cannot. */
bool leader_rebalance_elect(struct controller *controller, const struct image_topic *topic,
                            const struct image_partition *partition, struct record_list *records);

/* evacuation.c */

/* Starts the loop of evacuations, or brings its next step forward after a request. */
void evacuation_wake(struct controller *controller);

struct broker_heartbeat_request;
/* Returns true if a broker whose metadata log hangs is to become, or remain, fenced. */
bool hung_disks_require_fencing(const struct controller *controller,
                                const struct image_broker *broker,
                                const struct broker_heartbeat_request *request);
/* Adds the records for a heartbeat's hung disks, and fills in the response's private fields. */
void hung_disks_on_heartbeat(struct controller *controller, struct session *session,
                             struct api_call *call, struct record_list *records);

struct new_replicas {
    int32_t *replicas; /* replication_factor broker ids per partition, allocated in the arena */
    int32_t partition_count;
    int32_t replication_factor;
    int32_t leader_epoch; /* The first one of each partition. */
    bool is_recovered;    /* The topic is adopted, restored or mirrored, so it has older records. */
};
/* The disk space that a restored topic needs. Other topics pass NULL. */
struct restore_demand {
    const int64_t *partition_bytes;
    bool is_preview;
    bool is_refused; /* Out: the placement has failed for lack of space. */
};
/* Adds the records after which no broker hands out a producer id below `next_id`. */
void producer_ids_raise(const struct image *image, int64_t next_id, struct record_list *records);
/* Returns the error of CreateTopics, explained in `text`, if a new topic cannot have this name. */
enum kafka_error create_topics_check_name(const struct image *image, struct wire_str name,
                                          struct arena *arena, struct err_text *text);
struct create_topics_request_topic;
/* Adds the records of one topic as CreateTopics does, and sets *id. After an error, which `text`
 * explains, the caller must discard them. */
enum kafka_error create_topics_add(struct controller *controller, struct api_call *call,
                                   const struct create_topics_request_topic *requested,
                                   int32_t leader_epoch, struct restore_demand *demand,
                                   struct record_list *records, struct uuid *id,
                                   struct err_text *text);
/* Chooses replicas for new partitions of `topic`, which is NULL for a new topic. Returns false with
 * a message in `text` if too few brokers are available. */
bool placement_assign(struct controller *controller, const struct image_topic *topic,
                      int32_t partition_count, int32_t replication_factor,
                      struct restore_demand *demand, struct arena *arena, struct new_replicas *out,
                      struct err_text *text);
void placement_reset(struct controller *controller);

/* Checks that the replicas are distinct, registered brokers and that there are `replication_factor`
 * of them (-1 allows any positive count). `current` is the partition that is being reassigned, or
 * NULL. */
bool manual_replicas_valid(const struct image *image, const struct image_partition *current,
                           const int32_t *replicas, int32_t count, int32_t replication_factor,
                           struct err_text *text);
/* Validates a manual assignment and adds the partition's record. Returns false with a message in
 * `text` if the assignment is invalid or has no active broker. */
bool add_manual_partition(struct controller *controller, const struct uuid *topic_id,
                          int32_t partition, struct image_ids replicas, int32_t replication_factor,
                          int32_t leader_epoch, bool is_recovered, struct arena *arena,
                          struct record_list *records, struct err_text *text);
/* Adds a PartitionRecord for each partition in `placement`, numbered from `first`. */
void add_placed_partitions(struct controller *controller, const struct uuid *topic_id,
                           int32_t first, const struct new_replicas *placement, struct arena *arena,
                           struct record_list *records);

/* Returns the named topic, or NULL if it does not exist or `name` is null. */
const struct image_topic *topic_lookup(const struct image *image, struct wire_str name);

/* A set of byte strings, used to detect duplicates in requests. Zero-initialise it. */
struct name_set {
    struct name_set_member *members;
    struct arena arena;
};
/* Adds a copy of the name. Returns false if it was already in the set. */
bool name_set_add(struct name_set *set, const void *data, size_t size);
bool name_set_add_partition(struct name_set *set, const struct uuid *topic_id, int32_t partition);
bool name_set_has(const struct name_set *set, const void *data, size_t size);
void name_set_free(struct name_set *set);

/* Finds the names that a request repeats, in a first pass over it. Zero-initialise it. */
struct duplicates {
    struct name_set seen;
    struct name_set repeated;
    struct name_set reported; /* The repeated names that have a result in the response. */
};
void duplicates_count(struct duplicates *duplicates, struct wire_str name);
bool duplicates_contain(const struct duplicates *duplicates, struct wire_str name);
/* Returns false for the second and later occurrences of a name. */
bool duplicates_take_first(struct duplicates *duplicates, struct wire_str name);
/* Suits task_state() if the state begins with a struct duplicates. */
void duplicates_free(void *duplicates);

/* Returns 0, or INVALID_CONFIG with a message in `text` if the config name is empty. */
enum kafka_error config_check_name(struct wire_str key, struct err_text *text);
/* Returns true for a topic setting that Kafka lacks. Clients see those only by name. */
bool config_is_own_topic_setting(const struct controller *controller, const char *key);
/* One resource is handled in one turn. Returns 0, or POLICY_VIOLATION with a message in `text` if a
 * request has too many configs or quotas for it. */
enum kafka_error config_check_size(int32_t count, size_t bytes, struct err_text *text);
/* Checks that a resource's configs would be consistent with each other after applying `records`
 * from index `from` onwards. Returns 0, or a Kafka error code with a message in `text`. */
enum kafka_error configs_check_combination(const struct controller *controller,
                                           enum image_resource type, const char *name,
                                           const struct record_list *records, size_t from,
                                           struct err_text *text);
/* Validates one config; a NULL `value` deletes it. Returns 0, or a Kafka error code with a message
 * in `text`. */
enum kafka_error config_check(const struct controller *controller, enum image_resource type,
                              const char *name, const char *key, const char *value,
                              struct err_text *text);

#define HANDLERS(concern)                                                                          \
    void concern##_handle(struct controller *controller, struct api_call *call,                    \
                          struct record_list *records);                                            \
    void concern##_reject(struct api_call *call, enum kafka_error error, const char *message)

/* Defines the reject function of an API whose response has one error code and message. */
#define DEFINE_REJECT(concern)                                                                     \
    void concern##_reject(struct api_call *call, enum kafka_error error, const char *message)      \
    {                                                                                              \
        struct concern##_response *response = call->response;                                      \
        response->error_code = error;                                                              \
        response->error_message = wire_str(message);                                               \
    }

/* The same for a response that has no message. */
#define DEFINE_REJECT_CODE(concern)                                                                \
    void concern##_reject(struct api_call *call, enum kafka_error error,                           \
                          UNUSED const char *message)                                              \
    {                                                                                              \
        ((struct concern##_response *)call->response)->error_code = error;                         \
    }
HANDLERS(alter_partition);
HANDLERS(assign_replicas_to_dirs);
HANDLERS(elect_leaders);
HANDLERS(create_topics);
HANDLERS(delete_topics);
HANDLERS(alter_client_quotas);
HANDLERS(create_partitions);
HANDLERS(broker_registration);
HANDLERS(broker_heartbeat);
HANDLERS(allocate_producer_ids);
HANDLERS(update_restore);
HANDLERS(take_over_topic);
HANDLERS(alter_user_scram_credentials);
HANDLERS(create_delegation_token);
HANDLERS(renew_delegation_token);
HANDLERS(expire_delegation_token);
HANDLERS(incremental_alter_configs);
HANDLERS(alter_configs);
HANDLERS(controller_registration);
HANDLERS(unregister_broker);
HANDLERS(unregister_controller);
HANDLERS(block_principal);
HANDLERS(list_blocked_principals);
HANDLERS(create_acls);
HANDLERS(delete_acls);
HANDLERS(update_features);
HANDLERS(alter_partition_reassignments);
HANDLERS(list_partition_reassignments);

/* Charges created or deleted partitions to the client's quota. Returns 0, or
 * THROTTLING_QUOTA_EXCEEDED with a message in `text`. */
enum kafka_error mutation_quota_charge(const struct api_call *call, int32_t partitions,
                                       struct err_text *text);

/* Adds records that remove restore rows whose topic neither exists nor is held (restores.c). */
void restores_prune(struct controller *controller, struct record_list *records);
/* Adds records that set is_replicated for the finished restores whose replicas are all in sync. */
void restores_mark_replicated(const struct image *image, struct record_list *records);
