/* The interface between the tier and broker/backup, which the tier does not depend on.
 *
 * The tier moves segments. The backup keeps a description of each partition in the store, which
 * names some of those segments. The tier mirrors a topic with remote.backup.target.ms even if it is
 * not tiered, and deletes no object that a description or a restored topic needs.
 *
 * The tier calls struct tier_hooks. The backup may use the rest of this file, but only the tier
 * starts uploads and deletions. Event-loop thread only, unless a comment says otherwise. */
#pragma once

#include "broker/env/worker_task.h"
#include "broker/log/trim/tiering.h"
#include "broker/metadata/restores.h"
#include "broker/rpc/controller_request.h"
#include "broker/tier/format/remote_objects.h"
#include "broker/tier/plan/plan.h"
#include "broker/tier/reader/batch_scan.h"
#include "broker/tier/reads.h"
#include "broker/tier/tier.h"
#include "common/base/token_bucket.h"

enum {
    /* Per pool. Clients decide how many of the threads start, and each keeps descriptors open. */
    TIER_SCRUBBERS = 2,
    TIER_REREAD_BYTES_PER_MS = 100, /* For suspect and corrupt segments: 8.6 GB per day. */
    TIER_WARNING_INTERVAL_MS = 30000
};

/* The retry state of one kind of work. A zeroed struct has no failure. */
struct backoff {
    char *message; /* Of the last failure; NULL after a success. */
    int64_t since_ms;
    int64_t delay_ms;
    int64_t due_ms;
};

/* Partitions that take turns at a limited number of jobs. */
struct job_slots {
    struct list waiting;
    struct list running;
    int32_t running_count;
    int32_t limit;
};

struct tiered_key {
    struct uuid topic_id;
    int32_t partition;
};

/* Every hook is required. */
struct tier_hooks {
    /* Ends tier_apply(). `has_swept` is true for the first image, and if objects may be released.
     */
    void (*apply)(struct tier *tier, bool has_swept);
    void (*dispatch)(struct tier *tier); /* Starts the jobs that a slice of reviews has queued. */
    void (*stop)(struct tier *tier); /* Cancels timers and requests. The tier awaits the jobs. */
    void (*free_state)(struct tier *tier); /* Runs after all tasks and partitions were freed. */

    void (*attached)(struct tiered_partition *partition);
    void (*detached)(struct tiered_partition *partition);
    void (*free_partition)(struct tiered_partition *partition);

    /* The steps of a review, in order. The leader's follows retention, and precedes the plan. */
    void (*review_replica)(struct tiered_partition *partition);
    void (*review_leader)(struct tiered_partition *partition);
    /* Replaces those two without a replica. Returns true if the partition must not be freed yet. */
    bool (*review_detached)(struct tiered_partition *partition, bool has_hold_ended);

    bool (*may_write)(const struct tier *tier); /* Guards every upload and deletion. */
    /* These two require a replica. See tiered_partition_retention_limit(). */
    struct description_facts (*facts)(const struct tiered_partition *partition);
    int64_t (*retention_limit)(const struct tiered_partition *partition, int64_t high_watermark);

    /* Runs in the job of an upload, with the producer snapshot at the segment's exclusive end. */
    void (*uploading)(const struct tiered_partition *partition, const struct bytes *snapshot,
                      int64_t end_offset);
    /* Follows if the objects are stored. `clean_offset` is the log's highest at their export. */
    void (*uploaded)(struct tiered_partition *partition, const struct uuid *segment_id,
                     int64_t clean_offset, const struct log_export *files);
    /* Runs in a job before an orphan's segments are deleted. They stay if it fails. */
    enum err (*delete_description)(const struct tier *tier, struct env_fs *fs,
                                   struct tiered_key key, struct err_text *text);

    /* Sets `description` and `foreign_owner`, and `store` unless that has a failure already. */
    void (*add_status)(const struct tier *tier, struct tier_status *status);
    /* Returns true if the status of a replica's backup has changed since the last call. */
    bool (*poll_status)(struct tiered_partition *partition);
};

/* A follower's wait to discard its whole log. */
struct log_discard_wait {
    int64_t until_ms;
    int64_t failed_offset;      /* The base offset of the segment whose export is failing. */
    int64_t export_deadline_ms; /* When that export is given up; 0 if none is failing. */
    int64_t abandoned_end;      /* No more copies are attempted below this offset. */
};

/* The local records that the other replicas may have deleted while this one was away. */
struct overdue_records {
    int64_t attached_end; /* The log end offset when the replica was attached. */
    int64_t until_ms; /* end_offset follows local retention until then; 0 before the first sync. */
    int64_t end_offset;
    int64_t confirmed_end; /* Segments below this offset need not be read back again. */
};

struct start_recovery {
    bool has_checked_segments;
    int64_t attached_ms;
    bool upload_needs_snapshot; /* An export could not replay the producer state. */
    bool is_running;
    int32_t leader_epoch; /* Of the record before the snapshot that is being restored. */
    struct backoff backoff;
};

struct tiered_partition {
    struct tiered_key key;
    struct tier *tier;
    struct remote_log *remote;
    /* The replica's log. It is NULL without a replica: the struct also exists while work is in
     * progress, and while this broker deletes the segments of a topic that is no longer tiered. */
    struct log *log;
    const struct tiered_replica_ops *ops;
    void *replica;
    enum tier_mode mode;          /* Only tiered_partition_set_mode() changes these two. */
    enum tier_mode reviewed_mode; /* At the last review with a replica, which it outlasts. */
    bool was_leader;              /* At the last review with a replica. */
    bool is_synced;       /* A remote_log_sync() has ended since the replica was attached. */
    bool is_taking_over;  /* The leader copies the borrowed segments. */
    int32_t sync_epoch;   /* The leader epoch at the start of the pending sync. */
    int32_t synced_epoch; /* The same for the last successful one, or -1. */
    int64_t sync_after_ms;
    int64_t settled_ms; /* Until this time, existing segments may be about to be deleted. */
    struct remote_request sync;
    struct remote_summary summary;
    struct segment_upload *upload; /* NULL unless an upload is running or waiting for a slot. */
    struct segment_deletion *deletion;
    struct verification *verification;
    struct partition_backup *backup; /* Opaque to the tier. NULL until a replica is attached. */
    /* An unbroken series of checks has passed the local records below verified_end, at verified_ms.
     */
    int64_t verified_end;
    int64_t verified_ms;
    struct log_discard_wait discard;
    struct overdue_records overdue;
    struct remote_damage damage;
    struct start_recovery start;
    struct backoff upload_backoff;
    struct backoff delete_backoff;
    struct backoff description_backoff; /* The backup sets and resets it. */
    /* Since backlog_since_ms (or -1), segments below backlog_end have been due for copying. */
    int64_t backlog_since_ms;
    int64_t backlog_end;
    struct unfinished_upload *unfinished;
    size_t unfinished_count;
    /* When the last committed COPY_SEGMENT_STARTED was sent, on the monotonic clock, or 0. */
    int64_t committed_write_ms;

    struct list review_node;
    struct env_timer timer;
    int64_t timer_due_ms;
    int64_t reported[6]; /* The values of the status at the last review. */
    UT_hash_handle hh;
};

/* A wait until the image has everything that the controller committed before the wait began. The
 * caller owns it, and cancels it with list_remove(). */
struct image_wait {
    struct list node;
    void (*done)(struct image_wait *wait);
};

struct image_sync {
    struct list waiting;
    struct list sent; /* The waits that the current request serves. */
    struct controller_request request;
    int64_t producer_id; /* The first id that the request has allocated, or -1. */
};

struct copier {
    struct job_slots slots;
    struct backoff backoff;    /* While the store rejects copies, only one is tried at a time. */
    struct token_bucket quota; /* In bytes. Idle time earns no credit. */
    struct env_timer timer;
};

struct store_check {
    bool is_running;
    int64_t finished_ms;
    struct backoff backoff;
    struct env_timer timer;
};

/* A repeated pass over the remote segments of this broker's replicas. */
struct remote_scrubber {
    struct tier *tier;
    bool reads_back;
    struct remote_log *log; /* NULL between two passes. */
    int64_t offset;
    int64_t skipped_segments; /* How many the pass has yet to skip. */
    int64_t passes;
    int64_t checked_ms; /* When the last segment was checked. */
    struct env_timer timer;
};

struct tier {
    struct env *env;
    struct tier_config config;
    struct remote_storage_config storage;
    struct object_store *store;
    /* See fork.c. The string lasts as long as the tier, so jobs may use it. */
    const char *_Atomic own_prefix;
    struct wire_bytes own_custom_metadata; /* For new segments. */
    struct arena fork_arena;
    const struct tier_hooks *hooks;
    struct backup *backup;             /* Opaque to the tier. */
    _Atomic int64_t default_target_ms; /* The image's remote.backup.target.ms, for jobs. */
    struct restore_sources restore_sources;
    struct folder_search *folder_search; /* Set while a purge searches the store. */
    struct remote_metadata *metadata;
    struct list tasks; /* All unfinished jobs, as struct env_task. */
    struct tiered_partition *by_key;
    struct list reviews; /* The partitions whose review is due. */
    struct env_post review_post;
    struct env_timer sweep_timer;
    struct remote_log *sweep_next; /* NULL unless a sweep over all remote logs is in progress. */
    struct tier_reads reads;
    struct copier copier;
    struct job_slots deletions;
    struct job_slots verifications;
    struct list failed_verifications;
    struct remote_scrubber scrubbers[TIER_SCRUBBERS];
    struct token_bucket read_back_budget; /* In bytes. */
    int64_t reread_after_ms;  /* When the next suspect or corrupt segment may be read. */
    int64_t rebuild_after_ms; /* The earliest time of the next rebuild after a failed one. */
    int64_t damage_events;
    struct logger_limit damage_warning;
    struct image_sync image_sync;
    struct store_check check;
    int64_t image_offset;
    bool was_image_replaced;     /* The last change of the image went back, or far ahead. */
    int64_t metadata_problem_ms; /* When the metadata topic's problem was first seen, or -1. */
    struct logger_limit failure_warning;
    struct logger_limit recovery_warning;
    bool is_stopping;
    struct env_timer stop_timer;
    int64_t stop_deadline_ms;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
};

#define tier_log_line(tiered, level, format, ...)                                                  \
    logger_partition(env_logger((tiered)->tier->env), (level), tiered_partition_topic(tiered),     \
                     (tiered)->key.partition, "%s-%d: " format, tiered_partition_topic(tiered),    \
                     (tiered)->key.partition, __VA_ARGS__)

/* jobs.c */
/* Runs a task of tier->tasks on a queue of its own. */
void tier_submit(struct tier *tier, enum env_worker worker, struct env_task *task);
/* Reports a failed call to the object store, which is then checked until it works. */
void tier_note_store_error(struct tier *tier);
/* Records a failure, and delays the next attempt by remote.log.manager.task.retry.*. */
void tier_back_off(struct tier *tier, struct backoff *backoff, const char *message);
void tier_reset_backoff(struct backoff *backoff);
struct tier_failure tier_failure_of(const struct backoff *backoff);

/* partition.c */
struct tiered_partition *tier_find_partition(const struct tier *tier, const struct uuid *topic_id,
                                             int32_t partition);
/* Returns the topic's current name. partition->remote has the name with which it was created. */
const char *tiered_partition_topic(const struct tiered_partition *partition);
/* Makes a review due at the monotonic time `due_ms`, unless an earlier one comes first. Each review
 * asks again. */
void tiered_partition_wake_at(struct tiered_partition *partition, int64_t due_ms);
/* Backs off, logs the failure and reports it in the partition's status. */
void tiered_partition_fail(struct tiered_partition *partition, struct backoff *backoff,
                           const struct err_text *text);
/* Returns true if the replica leads, and knows every change that earlier leaders have committed. */
bool tiered_partition_leads(const struct tiered_partition *partition);
/* Returns true if the replica also has a session with the controller. Without one, an unclean
 * election may have replaced it, and its retention settings may be outdated. */
bool tiered_partition_may_delete(const struct tiered_partition *partition);
/* Requires a replica. The result is valid until its log changes. */
struct remote_lineage tier_lineage(const struct tiered_partition *partition);
/* The result borrows from both arguments. */
struct remote_location tier_locate(const struct remote_log *log,
                                   const struct remote_segment *segment);

/* facts.c */
/* Returns the partition's current facts, without the permission to delete. */
struct tier_view tiered_partition_view(const struct tiered_partition *partition);

/* orphan.c */
/* The next three functions may run on any thread. `configs` and `text` are NULL if not set. */
bool tier_is_orphan_in(const struct tier *tier, const struct image *image,
                       const struct uuid *topic_id);
/* Returns true if a topic with these configs is tiered or mirrored. */
bool tier_stores_topic(const struct tier *tier, const struct image_configs *configs);
/* Returns true if a boolean topic config, whose default is false, has exactly this value. */
bool tier_config_equals(const struct tier *tier, const char *name, const char *text, bool wanted);

/* object_check.c */
/* A sequential read of a whole remote segment. Jobs only. The caller sets the first four fields and
 * zeroes the others. */
struct object_scan {
    const struct remote_call *call;
    const struct remote_segment *segment;
    struct remote_location location;
    int32_t max_message_bytes;        /* The topic's max.message.bytes. */
    struct remote_manifest *manifest; /* Owned. If NULL, it is loaded, or else assumed. */
    struct scan_cursor cursor;
    struct bytes data;
    int32_t downloaded_bytes;
};

/* Downloads a block, and sets *batches to the intact batches that end in it, valid until the next
 * call. Requires downloaded_bytes to be below the segment's size. Returns the errors of
 * remote_objects_read_log(). */
enum err object_scan_next(struct object_scan *scan, struct slice *batches, struct err_text *text);
void object_scan_free(struct object_scan *scan);

/* follower_state.c */
/* Jobs only. The caller sets state->end_offset, and frees *state, also after an error. */
enum err follower_state_read(const struct remote_call *call, const struct remote_location *at,
                             int32_t segment_bytes, struct log_remote_state *state,
                             struct err_text *text);

/* remote_replay.c */
struct remote_replay {
    /* Inputs. */
    struct tiered_partition *partition; /* Must have a replica now, and exist until `done`. */
    int64_t offset;                     /* The producer state is wanted at this offset. */
    /* If not NULL, a segment that starts there. It is replayed too, and its indexes are built. */
    const struct remote_segment *indexed;
    bool reuses_indexes; /* If the stored indexes of `indexed` are intact, nothing is replayed. */
    bool skips_gaps;     /* The replay may pass offsets that no remote segment has. */
    const _Atomic bool *cancelled; /* May be NULL. */
    void (*done)(struct remote_replay *replay);
    /* Results. Of `files`, only the error, the snapshot and the indexes are set. `done` may take
     * them. */
    struct log_export files;
    int64_t downloaded_bytes;
};

/* Derives producer state from remote segments in a job, and calls `done` with a copy of *replay. */
void remote_replay_start(const struct remote_replay *replay);

/* remote_damage.c */
/* Sets the presence of a finished segment of a replica, and logs a change. `cause` explains damage.
 */
void remote_damage_record(struct tier *tier, const struct remote_location *location,
                          enum remote_presence presence, const char *cause);
bool remote_damage_overlaps(const struct tiered_partition *partition,
                            const struct remote_segment *segment);

/* fork.c */
/* Returns what follows rsm.config.key.prefix in tier->own_prefix. Any thread. */
const char *fork_folder(const struct tier *tier);
/* Returns true if none of the tier's own jobs depends on tier->own_prefix. */
bool fork_may_begin(const struct tier *tier);
/* Changes tier->own_prefix, which requires fork_may_begin(). */
void fork_begin(struct tier *tier, struct wire_str folder);
/* Returns true if the segment's objects were stored before the cluster's last fork. Any thread. */
bool fork_has_inherited(const struct tier *tier, const struct remote_segment *segment);

/* image_sync.c */
void image_sync_wait(struct tier *tier, struct image_wait *wait);
