/* A log directory and the resources that its logs share. Private to the log module. */
#pragma once

#include "broker/log/cleaner/backlog.h"
#include "broker/log/files/dir_commits.h"
#include "broker/log/write/fsync_batching.h"
#include "broker/log/set_aside/held_logs.h"
#include "broker/log/set_aside/set_aside_internal.h"
#include "broker/log/state/segment.h"
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/metrics/histogram.h"
#include "common/base/intern.h"
#include "common/base/logger_limit.h"
#include "common/base/token_bucket.h"

enum {
    LOG_PATH_MAX = 4096,
    OPEN_FILES_DEFAULT = 256, /* default size of the file cache */
    OPEN_FILES_MIN = 4,
    HIGH_WATERMARK_CHECKPOINT_MS = 5000, /* replica.high.watermark.checkpoint.interval.ms */
    RECOVERY_CHECKPOINT_MS = 60000       /* log.flush.offset.checkpoint.interval.ms */
};

/* A partition in a log directory, whether or not its log is open. */
struct dir_entry {
    const char *topic;
    int32_t partition;
    struct uuid topic_id; /* from partition.metadata; zero if that is missing */
    uint32_t stored_slot; /* the index in log_dir.stored plus 1, or 0 */
    bool on_disk;         /* Only dir_entry_mark_stored() sets this. */
    bool is_synced; /* The files were synced after the crash, and have not been loaded since. */
    bool renaming;  /* the directory is being renamed and cannot be opened */
    bool moving_in; /* a move from another log directory has reserved the name */
    bool clean;     /* closed cleanly since it was last written */
    uint32_t commit_slot; /* 0 until the log has a commit point (dir_commits.h) */
    /* The marker file of the closed log, which keeps its commit point until the last checkpoint. */
    uint32_t closed_marker;
    /* The next three offsets are the values to checkpoint; -1 if unknown. */
    int64_t recovery_point;
    int64_t high_watermark;
    int64_t start;
    int64_t first_dirty_offset; /* the first dirty offset; -1 if never compacted */
    /* The recovery point and high watermark that are in the checkpoint files on disk. */
    int64_t checkpointed_recovery_point;
    int64_t checkpointed_high_watermark;
    /* The offsets that were given to the latest checkpoint write, which may still be running. */
    int64_t submitted_recovery_point;
    int64_t submitted_high_watermark;
    int64_t submitted_start;
    /* The partition's segments as of its last clean close, sorted by base offset. */
    struct manifest_entry *manifest;
    size_t manifest_count;
    size_t manifest_capacity;
    /* dir_cleaner.started + 1 from when the log became due for compaction; 0 if it is not due. */
    uint64_t due_since;
    int64_t stalls_at_ms; /* When its backlog will count as stalled, or 0 if it has none. */
    struct log *log;
    UT_hash_handle hh;
    char name[]; /* TOPIC-PARTITION */
};

#define DIR_META_FILE   "meta.properties"
#define DIR_LOCK_FILE   ".lock"
#define DIR_CLEAN_FILE  ".kafka_cleanshutdown"
#define DIR_SYNCED_FILE ".barnabas-synced"
/* The marker file that is created after a failed write or fsync. After such a failure, the kernel
 * may keep data in the page cache that it will never write to disk. The marker tells recovery to
 * rewrite all data above the recovery points. */
#define DIR_WRITE_FAILED_FILE ".barnabas-write-failed"

enum {
    CHECKPOINT_HIGH_WATERMARK = 1,
    CHECKPOINT_RECOVERY_POINT = 2,
    CHECKPOINT_START = 4,
    CHECKPOINT_CLEANER = 8,
    CHECKPOINT_ALL = 15,
    CHECKPOINTS = 4
};

/* The open segment files of a directory (file_cache.c and sendfile_tracker.c). */
struct file_cache {
    int limit;
    int open_count;
    int reserved_count; /* files that writes in flight will open */
    struct list idle;   /* segments whose file may be closed, oldest first */
    int idle_count;
    struct list pinned; /* segments that a fetch response may be sending */
    int pinned_count;
    /* Files that were evicted from the cache but stay open until a fetch response or a disk job
     * releases them. */
    struct env_file **lingering;
    size_t lingering_count;
    size_t lingering_capacity;
    int64_t pins_swept_ms;
    int reads_opening;         /* number of running reads that have to open a segment file */
    struct list waiting_reads; /* reads delayed because too many others are opening files */
    struct list waiting_logs;  /* logs whose next write waits for a cache slot */
    struct env_timer idle_timer;
    /* Periodically checks for a free cache slot while a log is waiting to open a file. */
    struct env_timer retry_timer;
};

/* The state that the write queues of a directory share. */
struct dir_appends {
    int64_t unwritten_bytes;
    int64_t last_unsynced_ms; /* when a log with flush.messages above 1 last had batches to write */
    struct token_bucket small_rolls;
    struct logger_limit small_roll_warning;
};

struct disk_space {
    int64_t free_bytes; /* last measured free space, minus the bytes appended since */
    int64_t total_bytes;
    int64_t deleted_bytes; /* the `bytes` of dir_remove_later() that free_bytes does not show yet */
    int64_t removed_bytes; /* the part of them that the next measurement will show */
    int64_t unremovable_bytes; /* the `bytes` of log_dir.failed_deletions */
    int64_t sampled_ms;
    bool full;
    bool is_reclaiming; /* The disk is full, but appends wait while items are reclaimed. */
    bool was_freed;     /* An item was erased since such a wait last ended. */
    /* True from logging "disk full" until logging that space is available again. */
    bool full_logged;
    int64_t full_logged_ms;
    bool refreshing; /* disk_space_refresh() is waiting for its measurement. */
    struct env_timer poll_timer;
};

/* This directory's part of its disk's account (dir_account.c). */
struct dir_account {
    int64_t live_bytes;
    int64_t overhead_bytes;
    int64_t count_after_ms; /* Until this monotonic time, those two are not counted again. */
    int64_t future_bytes;   /* copied by moves from other directories */
    int64_t promised_bytes;
    int64_t reassigned_bytes;
    int64_t waiting_bytes;
    struct space_sample {
        int64_t at_ms;
        double available_bytes;
    } samples[2]; /* the older one first */
};

/* Schedules the writes of a log directory's offset checkpoint files. Each request for a write gets
 * a sequence number, so that the requester can wait until its write is on disk. */
struct dir_checkpoints {
    int pending_mask; /* the CHECKPOINT_* files to write next */
    int changed_mask; /* the files whose offsets have changed since they were last collected */
    bool running;
    bool urgent;        /* try the next write even if the disk is full */
    uint64_t requested; /* sequence number of the latest request to write the checkpoints */
    uint64_t completed; /* sequence number of the latest checkpoint request that is on disk */
    /* Sequence number of the latest checkpoint write that was requested to remove deleted
     * partitions from the files. New partitions wait for this write. */
    uint64_t purge;
    struct env_post post;
    struct env_timer high_watermark_timer;
    struct env_timer recovery_timer;
    int64_t high_watermark_interval_ms;
    int64_t recovery_interval_ms;
};

struct dir_cleaner {
    struct log_cleaner_config config;
    struct list compactions; /* struct log_cleaning of the logs being compacted */
    int removals;            /* the jobs that are removing the files of an aborted compaction */
    struct env_timer timer;  /* armed while the cleaner is enabled and running */
    struct env_timer roll_timer;
    bool has_rolled;              /* the last run of roll_timer rolled a segment */
    struct token_bucket throttle; /* in bytes read and written */
    uint64_t started;             /* the number of compactions */
    struct compaction_backlog backlog;
    int64_t next_survey_ms;
    /* Sequence number of the recovery point checkpoint that the cleaner is waiting for, or 0. */
    uint64_t checkpoint;
};

struct dir_expiry {
    struct list logs; /* the logs whose producers are being checked for expiry */
    struct env_timer timer;
};

enum dir_close_state {
    DIR_CLOSE_NONE,
    DIR_CLOSE_STARTED, /* jobs are draining, or the final checkpoints are being written */
    DIR_CLOSE_WRITTEN  /* The final checkpoint write has succeeded or failed. */
};

struct dir_close {
    enum dir_close_state state;
    log_done_fn *done;
    void *ctx;
    int64_t broker_epoch;
    bool needs_sync; /* logs were closed without fsync, so a final syncfs is required */
    bool unclean;    /* a log failed; write no clean shutdown marker */
    struct env_post post;
};

/* The counters behind struct log_load_progress. */
struct dir_loads {
    size_t started;
    size_t finished;
    size_t failed;
    _Atomic int64_t recovered_bytes; /* Recovery adds to this on worker threads. */
};

/* The logs that have a struct log_activity. Frequent scans visit only these. */
struct dir_active_logs {
    struct list logs;
    struct env_post release_post; /* removes the logs that have become idle */
    size_t kept;                  /* the number of logs that its last run left in the list */
    size_t added;                 /* the number of logs that were added since */
};

/* The order in which logs are loaded. */
enum load_priority {
    LOAD_URGENT, /* A client needs the log, or it was being written at the time of the crash. */
    LOAD_NORMAL,
    LOAD_IDLE, /* The log needs recovery, but had no recent write. */
    LOAD_PRIORITIES
};

/* The logs that are being opened. */
struct dir_opening {
    struct list blocked;                  /* logs that wait for a rename or a checkpoint write */
    struct list waiting[LOAD_PRIORITIES]; /* logs that wait for other logs to finish loading */
    int idle_count;                       /* the LOAD_IDLE logs, whether they wait or run */
    int running;
};

struct log_dir {
    struct env *env;
    char *path; /* constant, so worker threads may read it */
    void (*opened)(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found);
    void *ctx;
    struct log_dir_meta meta;
    struct uuid *unsynced_topics; /* The list in the result of log_dir_open(). */
    struct env_file *lock;
    bool ready; /* the directory was opened successfully */
    bool failed;
    enum err error;
    struct err_text text;
    bool had_write_failure;     /* recovery must rewrite data, because of an earlier I/O error */
    _Atomic bool shutting_down; /* recovery reads this on a worker thread */
    struct dir_entry *entries;  /* hash table of partitions, by name */
    /* The entries that are or were on disk, in no order. Periodic scans visit only these. */
    struct dir_entry **stored;
    size_t stored_count;
    size_t stored_capacity;
    struct list tasks;
    struct missing_log *missing;  /* a hash table (missing_logs.c) */
    struct list remnants;         /* directories left by moves (move_remnants.c) */
    int remnant_removals;         /* the jobs that are renaming one */
    struct list deletions;        /* files waiting for file.delete.delay.ms */
    struct list failed_deletions; /* files waiting for another attempt */
    struct env_queue *checkpoint_queue;
    struct env_queue *bulk_queue; /* job queue for opening, renaming and deleting directories */

    struct dir_appends appends;
    /* Both arrays are indexed by the commit worker of a log, or by ENV_WORKER_JOURNAL. */
    struct sync_group writers[ENV_WORKERS];
    struct sync_group committers[ENV_WORKERS];
    struct sync_group small_committer; /* for small commits that the journal cannot take */
    struct journal journal;
    struct dir_commits commits;
    struct sync_group partition_creator;
    struct sync_group epoch_writer;
    struct histogram sync_durations; /* of all group commits */
    struct dir_active_logs active;
    struct dir_opening opening;
    struct intern_table shared; /* topic names, configs and callbacks */
    struct file_cache files;
    struct batch_cache *batch_cache; /* shared with the other directories; may be NULL */
    struct dir_account account;
    struct disk_space space;
    struct dir_set_aside set_aside;
    struct dir_checkpoints checkpoints;
    struct dir_cleaner cleaner;
    struct dir_expiry expiry;
    struct scrubber *scrubber; /* NULL until it is first enabled */
    struct dir_close close;
    struct dir_loads loads;
    struct log_damage_stats damage_stats;
};

/* Rewrites the checkpoints without deleted partitions. New partitions wait for this, so that they
 * cannot inherit the offsets of a deleted partition with the same name. */
void dir_purge_checkpoints(struct log_dir *dir);
const struct dir_entry *dir_find_entry(const struct log_dir *dir, const char *topic,
                                       int32_t partition);
struct dir_entry *dir_find_or_add_entry(struct log_dir *dir, const char *topic, int32_t partition);
/* Resets the entry to describe a partition that does not exist on disk. */
void dir_entry_reset(struct dir_entry *entry);
void dir_entry_mark_stored(struct log_dir *dir, struct dir_entry *entry);
void dir_entry_clear_manifest(struct dir_entry *entry);
void dir_entry_drop(struct log_dir *dir, struct dir_entry *entry);
/* Discards the renamed partition's offsets, in memory and in the checkpoint files. */
void dir_entry_discard(struct log_dir *dir, struct dir_entry *entry);
/* Returns DIR/TOPIC-PARTITION.UNIQUE followed by `suffix`. The caller frees the string. */
char *dir_unique_path(const struct log_dir *dir, const char *topic, int32_t partition,
                      const char *suffix);
void dir_close_step(struct env_post *post);
/* Requests a write of the checkpoint files in `mask`. The write is durable once
 * checkpoints.completed reaches the returned number. */
uint64_t dir_request_checkpoint(struct log_dir *dir, int mask);
/* Updates the recovery point, high watermark and log start offset that will be checkpointed for a
 * partition from its log. Does nothing if the log is not open. */
void dir_entry_refresh(struct dir_entry *entry);
/* Requests a checkpoint of the log start offset, unless that offset is durable. */
void log_checkpoint_start(struct log *log);
void dir_init_checkpoints(struct log_dir *dir);
void dir_start_checkpoints(struct log_dir *dir);
void dir_stop_checkpoints(struct log_dir *dir);
/* Collects the lines of the checkpoint files that `mask` selects, and remembers
 * which offsets are being written for each partition (the submitted_* fields of struct
 * dir_entry). */
void dir_collect_checkpoints(struct log_dir *dir, int mask, struct checkpoint lists[CHECKPOINTS]);
/* Replaces the checkpoint files in `mask`. Worker threads only. */
enum err dir_checkpoint_write(struct env_fs *fs, const char *dir_path,
                              const struct checkpoint lists[CHECKPOINTS], int mask,
                              struct err_text *text);
extern const char *const dir_checkpoint_names[CHECKPOINTS];
/* Removes a directory and its files after a delay. A failure is only logged. */
void dir_remove_later(struct log_dir *dir, const char *path, int64_t bytes, int64_t delay_ms);
/* Removes a partition directory. Segments go first, newest to oldest, and partition.metadata last,
 * so that a crash leaves a valid prefix of the log. Set `in_use` if the directory still has its
 * normal name rather than a -delete name; this adds an fsync before partition.metadata is removed.
 * Worker threads only. */
enum err dir_remove_tree(struct env_fs *fs, const char *path, bool in_use, struct err_text *text);

void dir_drop_deletions(struct log_dir *dir);
/* Starts all delayed deletions immediately. */
void dir_run_deletions_now(struct log_dir *dir);
/* Does the same only for these directories, whose paths are sorted bytewise. */
void dir_run_deletions_of(struct log_dir *dir, const char *const *paths, size_t count);

/* Caches `file` as the segment's open file and takes over the reference. */
void file_cache_put(struct log *log, struct segment *segment, struct env_file *file);
/* Frees a segment and removes its file from the cache. */
void segment_free(struct segment *segment);
/* Evicts the segment's file from the cache, if it is open. */
void file_cache_evict(struct segment *segment);
/* Reserves a file cache slot if the log's next write has to open a file. Returns true if the write
 * may start now. Otherwise the log's write queue is resumed when a slot becomes free. */
bool file_cache_reserve(struct log *log);
void file_cache_unreserve(
    struct log *log); /* Releases the slot that file_cache_reserve reserved. */
void file_cache_mark_busy(struct segment *segment);
/* Returns true if another file fits in the cache, closing an idle file if necessary. */
bool file_cache_make_space(struct log_dir *dir);
void file_cache_mark_if_idle(struct log *log, struct segment *segment);
/* Called after a log is synced. Makes its files evictable from the file cache, and resumes the
 * writes that are waiting to open a file. */
void file_cache_on_sync(struct log *log);
/* Starts the timer that closes idle files. */
void file_cache_start(struct log_dir *dir);
void file_cache_stop(struct log_dir *dir);

/* Pins the segment's open file for a fetch response. Returns false if too many are pinned. */
bool sendfile_tracker_add(struct log *log, struct segment *segment);
/* Returns true if one more segment file may be pinned (kept open) for a zero-copy fetch
 * response. */
bool sendfile_tracker_available(struct log_dir *dir);
/* Unpins the segment files that no fetch response is sending any more. */
void sendfile_tracker_sweep(struct log_dir *dir);
/* Called before a segment file is evicted from the file cache. If a fetch response or a job still
 * uses the file, it keeps counting toward the open file limit. */
void sendfile_tracker_on_evict(struct log_dir *dir, struct segment *segment);
void sendfile_tracker_fini(struct log_dir *dir);

/* Returns true if the partition directory exists. Otherwise schedules its creation, after which the
 * write queue resumes. */
bool partition_ensure_created(struct log *log);

/* Writes the copy of partition.metadata, if the item asks for it. Worker threads only. */
enum err partition_put_id_copy(const struct sync_item *item, struct env_fs *fs, bool sync,
                               struct err_text *text);

/* Records a new sample of the volume's free space. */
void dir_record_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes);
bool disk_space_may_use_reserve(const struct log *log);
/* Subtracts `bytes` from the free space estimate. Returns true if the write must measure the free
 * space first. */
bool disk_space_charge(struct log *log, int64_t bytes);
/* Measures the free space of an idle directory, whose disk other programs may fill or free. */
void disk_space_refresh(struct log_dir *dir);
/* Marks the directory as full, and polls until there is space to retry the failed writes. */
void disk_space_mark_full(struct log_dir *dir, const struct err_text *text);
/* Notifies the log's owner if queued batches are waiting for disk space. */
void disk_space_notify_blocked(struct log *log);
void disk_space_stop_polling(struct log_dir *dir);

/* Schedules a sync of the log's unsynced records according to flush.messages and flush.ms. */
void group_commit_schedule(struct log *log);
void group_commit_cancel(struct log *log);
/* Commits the log even if it has no unsynced records, so that it has a current commit point. */
void group_commit_renew_point(struct log *log);
/* Queues the log for the round that will write its batches: a group commit or a write round. */
void group_commit_schedule_write(struct log *log);

extern const struct sync_group_ops group_write_ops;
extern const struct sync_group_ops group_commit_ops;
extern const struct sync_group_ops journal_commit_ops;
extern const struct sync_group_ops partition_create_ops;
extern const struct sync_group_ops epoch_checkpoint_ops;
