/* Private declarations of the replica module. README.md describes its layers. */
#pragma once

#include "broker/replica/leader/disk_full_handoff.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/follower_watch.h"
#include "broker/replica/leader/handover.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/manager/set_aside_review.h"
#include "broker/replica/partition/peer_contact.h"
#include "broker/replica/partition/repair.h"
#include "broker/replica/replica.h"
#include "broker/replica/state/move_throttle.h"
#include "broker/replica/state/role.h"
#include "broker/replica/state/scan.h"
#include "broker/replica/state/slow_followers.h"
#include "broker/replica/statistics.h"
#include "common/base/hash.h"
#include "common/base/intern.h"
#include "common/base/logger_limit.h"

enum replica_state { REPLICA_OPENING, REPLICA_ONLINE, REPLICA_FAILED, REPLICA_CLOSING };

struct replica_key {
    struct uuid topic_id;
    int32_t partition;
};

_Static_assert(sizeof(struct replica_key) == sizeof(struct uuid) + sizeof(int32_t),
               "a hash key must have no padding");

/* The reason why a replica is in state REPLICA_FAILED. */
enum replica_failure {
    FAILURE_NONE,
    FAILURE_DIRECTORY,    /* The log directory has failed. */
    FAILURE_UNREADABLE,   /* The partition's files are corrupt or unreadable. */
    FAILURE_UNSUPPORTED,  /* The log has an old message format, and is kept for Apache Kafka. */
    FAILURE_NO_DIRECTORY, /* The replica may be in an offline or missing log directory. */
    FAILURE_MOVED_AWAY,   /* A move has left the log in an offline or missing log directory. */
    FAILURE_NO_RESOURCES  /* Out of disk space or file descriptors; the open is retried. */
};

/* How far the leader has come in this epoch with comparing its log with the object store. */
enum store_recovery_state {
    STORE_RECOVERY_NONE,
    STORE_RECOVERY_STARTED, /* replica->restore is the recovery. It runs in REPLICA_LOADING. */
    STORE_RECOVERY_FINISHED
};

/* The state of this broker's session with the controller (see stale_leader_detection.c). */
struct isolation {
    /* The earliest time at which the controller can expire this broker's session. */
    int64_t expires_ms;
    int64_t session_ms;
    /* After a process pause, buffered follower fetches and heartbeats may be out of date. Those
     * from before this time do not count as contact with the cluster. -1 while the broker's session
     * with the controller has not expired. */
    int64_t stale_before_ms;
    /* When this broker noticed that it had lost contact with both the controller and its followers,
     * or -1 if it has not. */
    int64_t detected_ms;
    int32_t resigned_count; /* The number of replicas that have resigned leadership. */
    struct env_timer timer;
};

/* The moves between this broker's log directories (see dir_move.c). */
struct dir_moves {
    struct list queue;
    struct token_bucket throttle;
    struct env_timer timer; /* Armed while the queue is not empty. */
    uint64_t polls;
    struct env_post copy_post;
};

/* The partitions whose leader compares its log with the other replicas (see leader_recovery.c). */
struct leader_recoveries {
    struct list active;
    struct list queries; /* One entry for each broker that was asked. */
    uint64_t query_count;
    struct env_timer timer;
    struct logger_limit report;
    struct logger_limit timeout_warning;
};

struct replica {
    struct replica_key key;
    int32_t change_slot; /* In manager->changes. */
    const char *topic;
    struct replica_manager *manager;
    struct log_dir *dir; /* The replica's log directory, or NULL if none is assigned. */
    /* The partition's log. The pointer is set as soon as the log starts opening. */
    struct log *log;
    /* Why the directory must be renamed to "-stray" before the log opens, or NULL. */
    const char *stray_reason;
    struct replaced_log *replaced_log; /* NULL unless the partition is being copied again. */
    /* Set while a deleted partition still uses this replica's directory name. */
    struct name_wait *name_wait;
    enum replica_state state;
    enum replica_failure failure;
    int32_t recreate_count;   /* How often the replica was recreated empty after a failure. */
    struct uuid assigned_dir; /* The log directory ID according to the metadata. */
    /* A log directory ID that the controller has accepted for this replica but that is not in the
     * metadata image yet, or DIRECTORY_MIGRATING if there is none. */
    struct uuid reported_dir;
    bool deleting;      /* The metadata no longer assigns the partition to this broker. */
    bool awaits_update; /* A change of the partition is pending in the manager's update. */
    bool throttled_leader;
    bool throttled_follower;
    bool is_held; /* The replica is being deleted with a held topic. */
    /* The ELR from which this broker was elected, or may be: bit i stands for replica_ids[i]. */
    uint16_t former_elr;
    /* Links the replica into manager->misplaced while its log directory still has to be reported to
     * the controller. */
    struct list misplaced;
    struct dir_move *move; /* NULL unless the replica is moving to another log directory. */
    struct repair *repair; /* NULL unless the log has damaged ranges. */
    struct tiered_partition *tiered; /* NULL unless the replica is online and tiered. */
    struct tiered_partition *remote; /* The same, but also if the store only mirrors its log. */
    /* True once a directory left by a deleted topic of the same name has been renamed to
     * "-stray". */
    bool stray_removed;
    bool is_repair_by_copy; /* The running repair has found that no patch can fit the log. */
    bool verify_log; /* The log was reported as lost, so opening it must check every batch. */
    enum replica_role role; /* Only replica_change_role() assigns it. */
    const struct replica_settings *settings;
    /* Partition state from the metadata image. */
    int32_t leader_id;
    int32_t leader_epoch;
    int32_t initial_epoch; /* The leader epoch when the replica was created, before its role. */
    int32_t partition_epoch;
    int32_t replica_count;
    int32_t min_isr_cap; /* See min_isr_leader_cap(). */
    const int32_t *replica_ids;
    struct isr isr;
    /* The following fields are used while this broker leads the partition. */
    /* True if another broker should take over as leader, because a full disk made this broker
     * reject an append. */
    bool needs_handoff;
    /* True if the log is known to be complete, so that the replica may lead without recovery. */
    bool log_confirmed;
    bool announce_leader;
    uint8_t store_recovery;             /* enum store_recovery_state */
    enum handover_cause handover_cause; /* From the metadata. */
    struct handover *handover;          /* NULL unless the role is REPLICA_LEADER. */
    /* Until this time, a resigned leader expects the metadata update and does not disconnect
     * clients or report that the partition has no leader. */
    int64_t redirect_after_ms;
    struct partition_restore *restore; /* NULL unless the partition was restored. */
    struct leader_recovery *recovery;  /* NULL unless the log is being compared with others. */
    int64_t epoch_start;
    int64_t epoch_start_ms;
    int64_t awaited_offset; /* The end of the last append that waits for the high watermark. */
    struct followers followers;
    struct list lag_node; /* Entry in follower_watch.replicas. */
    /* The fetch state, or NULL unless the role is REPLICA_FOLLOWER or REPLICA_COPYING. */
    struct following *following;
    int64_t high_watermark;
    /* The appends (struct replica_append) that wait to be acknowledged, in offset order: those that
     * wait for the high watermark, and those that wait only for the local log. */
    struct list replicating_appends;
    struct list local_appends;
    struct list watches;
    /* A deferred callback that updates the high watermark and completes waiting requests. */
    struct env_post advance_post;
    struct replica_traffic traffic;
    /* Valid on a leader. Their samples are in the manager's logs. */
    struct sample_trail watermark_trail;
    struct sample_trail bytes_in_trail;
    struct sample_trail bytes_out_trail;
    struct list removed_node; /* Entry in manager->removed during deletion. */
    struct replica *prev;     /* The links of the list at manager->first. */
    struct replica *next;
};

/* The log directory that an operator chose for a replica that does not exist yet. */
struct dir_preference {
    struct log_dir *dir;
    UT_hash_handle hh;
    char name[]; /* TOPIC-PARTITION */
};

/* The changes that remain of a metadata update (metadata_update.c). */
struct metadata_update {
    struct image *image; /* NULL unless an update is in progress. */
    struct image *previous;
    struct replica_change *changes;
    size_t count;
    size_t capacity;
    size_t next;
};

/* The only calls from a lower layer to a higher one. */
struct replica_callbacks {
    void (*advance)(struct replica *replica);
    void (*change_role)(struct replica *replica, enum role_event event);
    void (*keep_contact)(struct replica_manager *manager, int32_t broker_id);
    void (*replace_log)(struct replica *replica);
    void (*abandon_dir_move)(struct replica *replica, const char *cause);
};

struct replica_manager {
    struct env *env;
    const struct replica_callbacks *callbacks;
    struct log_dir **dirs;
    int dir_count;
    struct replicas_config config;
    struct replica *first; /* All replicas, oldest first (replica_table.c). */
    unsigned count;
    struct topic_replicas *topics;     /* A hash table keyed by topic ID. */
    struct topic_replicas *last_topic; /* The result of the last lookup. */
    uint64_t table_version;            /* Counts the replicas that were added and removed. */
    struct list removed;               /* Dropped replicas whose logs are still being deleted. */
    /* The latest metadata image; NULL if replication is disabled (config.rpc is NULL). */
    struct image *image;
    struct metadata_update update;
    bool is_review_due; /* The update is the first, or has purged or undeleted a held topic. */
    char next_held_key[UUID_TEXT_BYTES]; /* Where held_replicas_report_lost() continues. */
    struct intern_table shared;          /* The topic names, configs, replica lists and ISRs. */
    struct change_table changes;
    struct sample_log watermark_samples;
    struct sample_log traffic_samples;
    struct list fetchers;
    struct receive_budget *receive_budgets; /* Indexed like `dirs`. */
    struct logger_limit fetch_warning;      /* Rate limit for per-partition fetch warnings. */
    struct logger_limit compaction_warning;
    struct isr_sender isr_sender;
    struct leader_recoveries recoveries;
    struct handoff handoff;
    struct handovers handovers;
    struct follower_watch follower_watch;
    struct peer_contacts contacts;
    struct slow_followers slow_followers;
    struct dir_moves moves;
    struct repairs repairs;
    struct set_aside_review set_aside;
    struct list remote_lookups; /* See read.c. */
    struct token_bucket leader_throttle;
    struct token_bucket follower_throttle;
    struct move_throttle moves_out;
    struct move_throttle moves_in;
    int64_t default_move_rate; /* self.healing.max.bytes.per.second */
    struct isolation isolation;
    bool has_previous_release; /* See early_response.c. */
    uint64_t hung_dirs; /* See replicas_set_hung_dirs(). */
    uint64_t unreliable_dirs;
    int opening;
    /* Replicas that wait for a deleted partition to free their directory name, keyed by that
     * name. */
    struct name_wait *names_awaited;
    int closing;
    void (*closed)(void *ctx);
    void *closed_ctx;
    struct env_timer maintenance;
    struct replica_scan scan; /* Maintains the replicas, or closes them. */
    bool is_retention_due;
    bool is_producer_check_due;
    int64_t retention_checked_ms; /* Time of the last retention check, or 0. */
    int64_t producers_checked_ms; /* Time of the last check for idle producers, or 0. */
    struct list misplaced;
    struct dir_preference *dir_preferences; /* A hash table keyed by name, oldest first. */
    struct env_post misplaced_post;
    struct env_post opened_post;
    struct env_post closed_post;
};

/* Records that a value which DescribeStatistics reports may have changed. */
static inline void replica_mark_changed(const struct replica *replica)
{
    change_table_mark(&replica->manager->changes, replica->change_slot);
}

/* Call this just before a value with a trail changes. */
static inline void replica_note_change(const struct replica *replica, struct sample_log *log,
                                       struct sample_trail *trail, int64_t old_value)
{
    int64_t now_ms = env_now_ms(replica->manager->env);
    sample_log_note(log, trail, old_value, now_ms, now_ms);
}

void replica_table_add(struct replica_manager *manager, struct replica *replica);
void replica_table_remove(struct replica_manager *manager, struct replica *replica);
/* Starts opening the log. The log directory must be chosen and the directory name unused. */
void replica_open_log(struct replica *replica);
/* Records that one log open has finished, successfully or not. */
void replicas_opening_ended(struct replica_manager *manager);
/* Frees a replica whose partition was deleted before its log could be opened, and decrements the
 * manager's count of logs that are opening. */
void replica_discard(struct replica *replica);
/* Returns a broker's registration, or NULL if it is unknown. */
const struct image_broker *replicas_broker(const struct replica_manager *manager, int32_t id);
/* Sends a request to another broker or to the controller, with replica.socket.timeout.ms as its
 * timeout. */
void replicas_send(struct replica_manager *manager, struct rpc_call *call);
/* Returns the retry delay after `failures` consecutive failures. */
int64_t replicas_backoff_ms(const struct replica_manager *manager, int32_t failures);

/* This broker's partitions in a list of throttled replicas, in ascending order. */
struct throttled_partitions {
    bool all;
    long *items;
    size_t count;
    size_t capacity;
};

/* Caches the last topic's config, so that consecutive partitions of a topic need one lookup. */
struct config_cache {
    struct uuid topic_id; /* Of the cached config, or zero if the cache is empty. */
    struct replica_settings settings;
    struct throttled_partitions leaders;
    struct throttled_partitions followers;
};
void config_cache_free(struct config_cache *cache);
void replica_load_config(struct replica *replica, const char *topic, struct config_cache *cache);
/* Applies a changed config. `topic` is the replica's topic name. */
void replica_reload_config(struct replica *replica, const char *topic, struct config_cache *cache);
/* Creates, updates or removes the partition's replica on this broker. */
void replicas_apply_partition(struct replica_manager *manager, const struct image_topic *topic,
                              const struct image_partition *partition, struct config_cache *cache);
/* Removes the replica. `event` is ROLE_REASSIGNED or ROLE_TOPIC_DELETED. The struct is freed once
 * the log has been deleted. */
void replica_drop(struct replica *replica, enum role_event event);
/* Returns the partition's metadata as this replica has last applied it, or NULL if the replica has
 * been removed with its topic. Requires manager->image. */
const struct image_partition *replica_metadata(const struct replica *replica);
void metadata_update_free(struct metadata_update *update);
void replication_set_defaults(struct replication_settings *settings);

void dir_assignment_init(struct replica_manager *manager);
/* Chooses the log directory and opens the log there, or marks the replica as failed. `allow_empty`
 * permits an empty log even if the metadata expects this replica to have data. */
void replica_assign_dir(struct replica *replica, const struct image_partition *partition,
                        bool allow_empty);
void dir_preferences_free(struct replica_manager *manager);
/* Updates the replica's assigned log directory from the partition metadata. `index` is this
 * broker's position in the replica list. Returns true if the controller has elected this broker
 * leader although its data is lost. The replica may then start again with an empty log. */
bool dir_assignment_apply(struct replica *replica, const struct image_partition *partition,
                          int32_t index);
/* Re-evaluates whether the replica's log directory must be reported to the controller. */
void dir_assignment_update(struct replica *replica);
enum replica_failure replica_classify_failure(const struct replica *replica, enum err error);
/* Reopens or recreates a failed replica if the new partition metadata allows it. `allow_empty` is
 * true if the controller elected this broker although its data is lost, so the log may restart
 * empty. */
void replica_try_recover(struct replica *replica, const struct image_partition *partition,
                         bool allow_empty);
/* Replaces a log that failed to open with an empty one, provided that another broker leads and this
 * replica is in neither the ISR nor the ELR. `partition` may be NULL. */
void replica_handle_open_failure(struct replica *replica, const struct image_partition *partition);
/* Renames the partition directory to "-stray" and opens an empty log. The replica must be in state
 * REPLICA_OPENING, without a log. `reason` must be static, because it is kept for a retry if the
 * disk is full. */
void replica_rename_to_stray(struct replica *replica, const char *reason);
/* Does the same for a directory that lacks the replica's topic id. */
void replica_rename_other_topic(struct replica *replica);
/* Sets aside the directory that a dropped replica could not open, which may be another topic's.
 * During a shutdown, this is left to the next start. */
void replica_set_aside_unopened(const struct replica *replica);
/* Sets aside the strays that a full disk has refused to rename. Until then they are neither counted
 * nor reclaimed. */
void replicas_retry_stray_renames(struct replica_manager *manager);

/* Stops following, closes the online replica's log, and reopens it empty. The directory is renamed
 * by compaction_set_aside. */
void replica_replace_log(struct replica *replica);

bool replicas_any_dir_offline(const struct replica_manager *manager);
/* Returns true if the metadata names the online replica's log directory. */
bool dir_assignment_is_committed(const struct replica *replica);
/* Returns true if the replica is in the ISR or the ELR (KIP-966), or in the last known ELR of a
 * leaderless partition. */
bool replica_is_candidate(const struct replica *replica, const struct image_partition *partition);

/* Returns true if the topic's settings ask for copies of the log in the object store. */
bool tiering_is_wanted(const struct replica *replica);
/* Attaches the replica to the tier, detaches it or wakes the tier. Call this after each change of
 * the replica's state, role or settings, and before its log is closed. */
void tiering_update(struct replica *replica);
/* restore.c. The start returns true if the replica must not lead yet. */
bool replica_start_restore(struct replica *replica);
void replica_stop_restore(struct replica *replica);
bool replica_is_restoring(const struct replica *replica);
/* Returns the size of the log that a pending restore gives the replica, or 0. */
int64_t replica_restore_bytes(const struct replica *replica);

void dir_moves_init(struct replica_manager *manager);
void dir_moves_stop(struct replica_manager *manager);
/* Repeats a move that a restart has interrupted. If the log was `created` empty, the files that the
 * move left are renamed to "-stray" instead. */
void dir_move_on_log_opened(struct replica *replica, bool created);
void dir_move_on_replica_dropped(struct replica *replica);
/* Cancels the replica's running copy, if any, and logs `cause` as an error. */
void dir_move_abandon(struct replica *replica, const char *cause);
/* Frees the replica's move, if any, without disk I/O. */
void dir_move_free(struct replica *replica);

void throttle_record(struct token_bucket *throttle, int64_t now_ms, int64_t bytes);
/* Returns true if throttled replicas must pause. */
bool throttle_exceeded(struct token_bucket *throttle, int64_t now_ms);
/* Replaces `out` with a PARTITION:BROKER list such as "0:1,0:2,1:2", or "*". `text` may be NULL. */
void throttle_parse_list(const char *text, int32_t broker_id, struct throttled_partitions *out);
bool throttle_list_has(const struct throttled_partitions *list, int32_t partition);
void throttle_load_rates(struct replica_manager *manager);

/* Returns true if the replica's disk hangs and has too many bytes queued. */
bool hung_disk_blocks_append(const struct replica *replica);
/* Returns true if the follower must stay out of the ISR because its disk hangs or hung recently. A
 * follower that the ISR needs for min.insync.replicas is not held back. */
bool hung_disk_blocks_fetch(const struct replica *replica);

void stale_leader_init(struct replica_manager *manager);
/* Returns true if the controller may have expired this broker's session by `now`. */
bool isolation_session_expired(struct isolation *isolation, int64_t now);
/* Returns when the follower was last caught up, counting incremental fetches of its session. */
int64_t follower_caught_up_ms(const struct follower *follower);
/* Returns true for the first few seconds after this leader loses contact with the controller and
 * its followers. It rejects client requests during that time, so that clients look for a new
 * leader. */
bool replica_redirects_clients(const struct replica *replica);

/* Returns true if a partition that is being deleted still uses this replica's directory name. */
bool replica_name_taken(const struct replica *replica);
void replica_await_name(struct replica *replica);
void replica_cancel_name_wait(struct replica *replica);
/* Opens the replica, if any, that was waiting for the deleted replica's directory name. */
void replica_name_freed(const struct replica *deleted);
/* Logs a message that has the replica's topic and partition as structured fields. */
#define replica_log_line(replica, level, ...)                                                      \
    logger_partition(env_logger((replica)->manager->env), (level), (replica)->topic,               \
                     (replica)->key.partition, __VA_ARGS__)
/* These log a change before it is applied. `reason` is NULL if this leader requested the change. */
void replica_log_role_change(const struct replica *replica,
                             const struct image_partition *partition);
void replica_log_isr_change(const struct replica *replica, struct image_ids isr,
                            const char *reason);
/* Starts leading or following in the current leader epoch. The log must be open. */
void replica_begin_role(struct replica *replica);
/* Becomes the leader, or first loads the log from the object store if that is necessary. */
void replica_begin_leading(struct replica *replica);
/* Performs a transition of role.c, which must be legal. The callbacks of waiting requests run last,
 * so the caller updates the replica's state and leader beforehand. */
void replica_change_role(struct replica *replica, enum role_event event);
/* Updates the high watermark, acknowledges the appends that are now complete, and wakes the
 * requests that wait on this replica, such as delayed fetches. */
void replica_advance(struct replica *replica);
/* Acknowledges the waiting appends that have reached their offset. */
void replica_complete_appends(struct replica *replica);
/* Fails every waiting append with `error`. */
void replica_fail_appends(struct replica *replica, enum kafka_error error);
/* Fails the appends that a full disk has blocked. Their records may still be written later. */
void replica_reject_unwritten(struct replica *replica);
/* Fails the appends that wait for the high watermark with NOT_LEADER_OR_FOLLOWER. */
void replica_reject_acks_all(struct replica *replica);
void replica_fire_watches(struct replica *replica);
/* read.c. The second function drops the pending lookups without completing them. */
void remote_reads_start(struct replica_manager *manager);
void remote_reads_stop(struct replica_manager *manager);
/* Advances a leader's high watermark as far as possible. Returns true if it moved. */
bool replica_advance_high_watermark(struct replica *replica);
/* Moves the high watermark back into the log's offset range after a truncation. */
void replica_clamp_high_watermark(struct replica *replica);
/* Returns min.insync.replicas, capped at the replicas that are not being added. */
int32_t replica_min_isr(const struct replica *replica);
/* Returns true if the topic has flush.messages=1, so that records are acknowledged only after they
 * have been fsynced. */
bool replica_durable(const struct replica *replica);
/* Returns this broker's registration epoch, or -1 if it is unknown. */
int64_t replicas_broker_epoch(const struct replica_manager *manager);
/* Returns the fsynced end offset if flush.messages=1, and the log end offset otherwise. */
int64_t replica_local_end(const struct replica *replica);
bool isr_has(const struct replica *replica, int32_t id);
/* Returns true if `id` is in the maximal ISR: the committed ISR plus a pending addition. */
bool isr_maximal_has(const struct replica *replica, int32_t id);
int32_t isr_maximal_count(const struct replica *replica);
