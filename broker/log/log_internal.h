/* Definitions private to the log module.
 *
 * Threading: only the event loop modifies struct log_dir, struct log and struct segment. A disk job
 * gets its own struct task with copies and counted references, and its results are applied on the
 * event loop.
 *
 * Ordering: a log runs at most one write or truncation job at a time. A truncation also waits for
 * the log's rolls, deletions and compaction swaps. Syncs and reads run concurrently with them. */
#ifndef BROKER_LOG_LOG_INTERNAL_H
#define BROKER_LOG_LOG_INTERNAL_H

#include "broker/log/batch_position_cache.h"
#include "broker/log/dir/log_dir.h"
#include "broker/log/segment_policy.h"

enum log_state { LOG_OPENING, LOG_OPEN, LOG_CLOSING, LOG_CLOSED, LOG_DELETING, LOG_BROKEN };

/* A batch that has offsets but is not written yet. */
struct pending_batch {
    struct list node;
    struct buf *buf; /* a counted reference */
    size_t at;
    struct batch batch;
    struct segment *segment; /* NULL until the batch has a file position */
    int64_t position;
};

struct load;

/* The owner's callbacks, and the events that have not been delivered yet. */
struct log_owner {
    struct log_events events;
    void *ctx;
    struct env_post post;
    bool written_pending;
    bool durable_pending;
    bool failed_pending;
    bool full_pending;
};

struct log_opening {
    void (*done)(void *ctx, struct log *log, const struct log_open_result *opened);
    struct load *load;      /* the load job, until it can be submitted */
    int64_t high_watermark; /* recovered from the checkpoint file */
};

/* The write queue, which runs one write or truncation job at a time. */
struct log_writer {
    enum env_worker worker;
    struct env_queue *queue;
    struct list batches; /* pending batches that have a file position */
    bool busy;           /* a write or truncation job is in flight */
    struct env_post post;
    struct list file_wait_node; /* in file_cache.waiting_logs */
    bool file_reserved;         /* the write in flight holds a file cache slot */
    bool file_granted;          /* the log has reached the front of waiting_logs */
};

/* Jobs that run concurrently with the write queue. */
struct log_jobs {
    struct env_queue *bulk_queue; /* for rolls, deletions and recovery */
    struct env_queue *read_queue; /* opened by the first read from disk */
    int segment_changes;          /* rolls, deletions and swaps in flight */
};

enum truncation_state {
    TRUNCATION_NONE,
    TRUNCATION_TO_OFFSET, /* records at and above `offset` are being removed */
    TRUNCATION_FULL       /* all records are being removed; the log restarts at `offset` */
};

/* A truncation lasts from the request until the files match the in-memory offsets. */
struct log_truncation {
    enum truncation_state state;
    int64_t offset;          /* target of the latest truncation, or -1 */
    int64_t file_end_offset; /* a lower bound on the end offset that it leaves */
    uint64_t checkpoint;     /* the checkpoint request that must complete first */
    struct list deferred;    /* batches appended during the truncation */
};

/* The log's group commit state. */
struct log_commit {
    struct sync_member sync;
    enum env_worker worker;       /* selects one of log_dir.committers */
    int64_t end_offset;           /* the log end offset when the running round began */
    int64_t unsynced_since_ms;    /* time of the oldest unsynced write, or -1 */
    struct env_timer flush_timer; /* enforces flush.ms */
};

/* The partition directory is created before the first write. */
struct log_creation {
    struct sync_member sync;
    bool done;
};

/* The state of the leader-epoch-checkpoint file. */
struct log_epoch_file {
    struct sync_member sync;
    bool dirty;         /* the cache has changed since the last write began */
    int64_t end_offset; /* the file has all epochs that start below this */
};

struct log_retention {
    /* The checkpoint request that must complete before segments are deleted; 0 if none are due. */
    uint64_t checkpoint;
    bool checking_timestamps; /* a job of timestamp_check.c is in flight */
};

enum cleaning_state {
    CLEANING_IDLE,
    CLEANING_PAUSED,      /* between steps; the compaction can be cancelled immediately */
    CLEANING_RUNNING,     /* a worker is running a step */
    CLEANING_SWAP_PAUSED, /* segments are reserved for a swap, which cannot be cancelled */
    CLEANING_SWAP_RUNNING /* a worker is swapping the segment files */
};

struct log_cleaning {
    enum cleaning_state state;
    struct compaction *compaction; /* NULL in CLEANING_IDLE */
    bool cancelled;                /* stop after the current step or swap */
};

enum closing_state {
    CLOSING_IDLE,
    CLOSING_FLUSHING,    /* the final flush was submitted; no other job may follow it */
    CLOSING_FLUSHED,     /* everything is on disk */
    CLOSING_AWAITS_SPACE /* the deletion ran out of disk space and will be retried */
};

/* The progress of log_close or log_delete. */
struct log_closing {
    enum closing_state state;
    void (*closed)(void *ctx, enum err error, const struct err_text *text);
    void (*deleted)(void *ctx, enum err error);
    void *ctx;
    bool renamed; /* the deletion only has to sync the log directory */
    struct env_post post;
};

struct log {
    struct log_dir *dir;
    struct dir_entry *entry;
    struct env *env;
    struct uuid topic_id;
    char *name; /* TOPIC-PARTITION */
    char *path;
    struct log_config config;
    enum log_state state;
    bool failed;
    enum err error;
    struct err_text *error_text; /* allocated on failure, to keep this struct small */
    struct list tasks;

    int64_t start;    /* log start offset */
    int64_t assigned; /* end offset including queued batches */
    int64_t written;  /* log end offset */
    int64_t durable;  /* end offset of the synced batches */
    int64_t high_watermark;
    int64_t bytes;       /* total size of the segments */
    uint32_t generation; /* incremented by every truncation request */
    uint32_t layout;     /* incremented when segment files are rewritten */

    struct segment **segments; /* sorted by base offset; the last one is active */
    size_t segment_count;
    size_t segment_capacity;
    struct position_cache positions;
    struct epochs epochs;
    struct producers producers;
    bool producers_loaded; /* false while a truncation rebuilds producer state */

    struct log_owner owner;
    struct log_opening opening;
    struct log_creation creation;
    struct log_writer writer;
    struct log_jobs jobs;
    struct log_commit commit;
    struct log_epoch_file epoch_file;
    struct log_truncation truncation;
    struct log_retention retention;
    struct log_cleaning cleaning;
    struct log_closing closing;
};

/* Submits the load job, unless it must still wait for a rename or a checkpoint. */
void log_open_step(struct log *log);
/* Detaches the log from its directory entry, so that the partition can be opened again. */
void log_detach(struct log *log);
/* Takes the log offline. Any error other than ERR_CORRUPT also takes its directory offline. */
void log_fail(struct log *log, enum err error, const struct err_text *text);
/* Takes only this log offline. The directory will not get a clean shutdown marker. */
void log_fail_alone(struct log *log, enum err error, const struct err_text *text);
/* Continues a pending close or deletion if the log has no jobs in flight. */
void log_close_step(struct log *log);
/* Lets a deletion that ran out of disk space be retried. */
void log_unblock_delete(struct log *log);
/* Schedules delivery of the events that are pending in log->owner. */
void log_notify_owner(struct log *log);
struct log_view log_view_of(const struct log *log);
bool log_is_truncating(const struct log *log);
/* Returns true while the cleaner is replacing segment files. */
bool log_is_swapping(const struct log *log);
/* Returns the message of the error that failed the log, or an empty text. */
const struct err_text *log_error_text(const struct log *log);
struct segment *log_active_segment(const struct log *log); /* NULL if the log has no segments */
/* Returns the index of the first segment that ends above `offset`, or segment_count if none
 * does. */
size_t log_segment_index(const struct log *log, int64_t offset);
/* Returns the index of the first segment that is not flushed. Segments are flushed in order. */
size_t log_first_unflushed(const struct log *log);
void log_add_segment(struct log *log, struct segment *segment);
/* Returns true if a read job that began at `generation` and `layout` must be repeated: it was
 * cancelled, the files have changed, or it failed during a truncation. */
bool log_read_is_stale(const struct log *log, uint32_t generation, uint32_t layout, enum err error);
/* Returns true if a read failed while a truncation is running, so an immediate retry is useless. */
bool log_read_hit_truncation(const struct log *log, enum err error);
/* Completes a read task with ERR_CANCELLED after the running write or truncation, for a retry. */
void log_wait_for_truncation(struct log *log, struct task *task);
void log_destroy(struct log *log);

/* Queues the batch at byte `at` of `buf` and advances the assigned end offset. */
void write_queue_add(struct log *log, struct buf *buf, size_t at, const struct batch *batch);
/* Schedules write_queue_run, which starts the writes, truncation, rolls and deletions that are due.
 */
void write_queue_schedule(struct log *log);
void write_queue_run(struct env_post *post);
/* Drops the queued batches that contain `offset` or later offsets. */
void write_queue_drop(struct log *log, int64_t offset);
/* Seals the active segment and starts a new one at `base_offset`. Does nothing if the active
 * segment is empty. */
void write_queue_roll(struct log *log, int64_t base_offset);
/* Assigns file positions to the batches that were appended during a truncation. */
void write_queue_add_deferred(struct log *log);

/* Flushes a sealed, completely written segment in the background. */
void roll_submit(struct log *log, struct segment *segment);

/* Schedules a write of leader-epoch-checkpoint if a change affects written records. */
void epoch_checkpoint_schedule(struct log *log);
/* Returns true if an epoch that starts below `offset` is missing from leader-epoch-checkpoint. */
bool log_has_unsaved_epoch(const struct log *log, int64_t offset);
/* Removes the epochs that start at or above `offset`. The checkpoint file is then stale, because
 * batches of an older epoch may be appended at those offsets. */
void epoch_checkpoint_truncate(struct log *log, int64_t offset);

/* Submits the pending truncation if nothing blocks it. Returns true while there is a truncation. */
bool truncation_step(struct log *log);
/* Returns an end offset that recovery is certain to reach. This is the durable end offset, or less
 * during and shortly after a truncation. */
int64_t log_recoverable_end(const struct log *log);

/* Confirms the segment's age in the background, then applies retention again. */
void timestamp_check_start(struct log *log, const struct segment *segment, int64_t high_watermark);

/* Starts deleting the segments below the log start offset once their checkpoint is on disk. */
void retention_step(struct log *log);

#endif
