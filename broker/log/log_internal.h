/* Definitions private to the log module.
 *
 * Threading: only the event loop modifies struct log_dir, struct log and struct segment. A disk job
 * gets its own struct task with copies and counted references, and its results are applied on the
 * event loop.
 *
 * Ordering: a log runs at most one write or truncation job at a time. All other conflicts
 * between jobs are decided by the arbiter (files/arbiter.h). */
#pragma once

#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/dir/dir_internal.h"
#include "broker/log/files/files_internal.h"
#include "broker/log/lifecycle/lifecycle_internal.h"
#include "broker/log/set_aside/discarded.h"
#include "broker/log/state/batch_position_cache.h"
#include "broker/log/state/log_dir.h"
#include "broker/log/state/segment_roll_retention_policy.h"
#include "broker/log/write/write_internal.h"

/* The state of this many producers fits in one disk block, and is too cheap to ration. */
enum { FEW_PRODUCERS = 16 };

enum log_state { LOG_OPENING, LOG_OPEN, LOG_CLOSING, LOG_CLOSED, LOG_DELETING, LOG_BROKEN };

/* A batch that has offsets but is not written yet. */
struct pending_batch {
    struct list node;
    struct buf *buf; /* a counted reference */
    size_t at;
    struct batch batch;
    struct segment *segment; /* NULL until the batch has a file position */
    int64_t position;
    int64_t previous_end;          /* the segment's end offset before this batch */
    struct journal_buffer *charge; /* NULL until the journal takes the written batch */
};

/* The callbacks of the module that opened the log. */
struct log_owner {
    const struct log_events *events;
    void *ctx;
};

enum {
    LOG_EVENT_WRITTEN = 1,
    LOG_EVENT_DURABLE = 2,
    LOG_EVENT_FAILED = 4,
    LOG_EVENT_FULL = 8,
    LOG_EVENT_COMPACTED = 16,
    LOG_EVENT_DAMAGED = 32
};

/* The events that have not been delivered to the owner yet. */
struct log_pending_events {
    struct env_post post;
    int mask;
};

/* A call of log_open() that has not finished. */
struct log_opening {
    struct log *log;
    void (*done)(void *ctx, struct log *log, const struct log_open_result *opened);
    struct list node; /* links the log into a list of dir_opening until its job starts */
    enum load_priority priority;
    bool counted; /* The log counts towards struct log_load_progress. */
};

/* The write queue, which runs one write or truncation job at a time. */
struct log_writer {
    struct sync_member sync; /* membership in a write round */
    struct list batches;     /* batches waiting to be written, with file positions assigned */
    bool busy;               /* a write or truncation job is in flight */
    bool lacks_space;        /* the last write has failed because the disk was full */
    struct env_post post;
    /* Links the log into file_cache.waiting_logs while it waits to open a segment file. */
    struct list file_wait_node;
    bool file_reserved; /* the running write has reserved a slot in the open file cache */
    /* True if the log was waiting to open a segment file and has reached the front of the queue. */
    bool file_granted;
};

enum truncation_state {
    TRUNCATION_NONE,
    TRUNCATION_TO_OFFSET, /* records at and above `offset` are being removed */
    TRUNCATION_FULL       /* all records are being removed; the log restarts at `offset` */
};

/* A truncation in progress. The in-memory offsets change immediately, and the truncation is
 * complete when the segment files match them. */
struct log_truncation {
    enum truncation_state state;
    struct log_claim claim;
    bool running;            /* a job is changing the files */
    bool sets_aside;         /* the removed records are kept (log_discard) */
    int64_t offset;          /* target of the latest truncation, or -1 */
    int64_t file_end_offset; /* a lower bound on the log end offset after the truncation */
    /* Sequence number of the offset checkpoint write that must precede the files' truncation. */
    uint64_t checkpoint;
    int64_t stable_offset; /* the last stable offset while the producer state is rebuilt, or 0 */
    struct list deferred;  /* batches appended during the truncation */
    /* The producer snapshot with which a full truncation restarts the log, or NULL. */
    struct buf *snapshot;
};

/* The log's group commit state. */
struct log_commit {
    struct sync_member sync;
    int64_t end_offset;           /* the log end offset when the running sync started */
    int64_t pending_bytes;        /* written since the last commit started */
    int64_t unsynced_since_ms;    /* time of the oldest unsynced write, or -1 */
    struct env_timer flush_timer; /* enforces flush.ms */
};

/* The next checkpoint of the active segment (write/segment_checkpointer.c). */
struct segment_checkpointer {
    struct captured_checkpoint *captured; /* waits for its batches, or is NULL */
    int64_t since_ms;                     /* the monotonic time of the last capture */
    struct env_timer timer;
};

/* The state of the leader-epoch-checkpoint file. */
struct log_epoch_file {
    bool dirty;     /* the leader epoch cache has changed since the file was last written */
    bool is_urgent; /* the next write is attempted even if the disk is full */
    /* Neither the file nor the copy of partition.metadata has been written yet. */
    bool is_new;
    bool is_deferred;   /* Writing them can wait, because the commit point has their content. */
    uint32_t writes;    /* the number of writes that were started */
    int64_t end_offset; /* the file contains every leader epoch that starts below this offset */
};

struct log_retention {
    /* Sequence number of the log start offset checkpoint that must be written before segments are
     * deleted, or 0 if no deletion is pending. */
    uint64_t checkpoint;
};

/* A pass over the producers that is in progress (producer_expiry.c). */
struct log_expiry {
    struct list node; /* links the log into dir_expiry.logs */
    int64_t next_id;
};

struct log_cleaning {
    struct log *log;
    struct list node; /* in dir_cleaner.compactions */
    struct env_timer step_timer;
    int64_t map_bytes; /* the compaction's share of log.cleaner.dedupe.buffer.size */
    struct log_claim claim;
    struct log_claim swap_claim;   /* While this is held, the compaction cannot be cancelled. */
    bool running;                  /* A worker thread is running a step. */
    struct compaction *compaction; /* the compaction in progress, or NULL */
    bool cancelled;                /* stop compacting after the current step or segment swap */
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
    struct log_claim claim;
    log_done_fn *closed;
    void (*deleted)(void *ctx, enum err error);
    void *ctx;
    bool renamed; /* the partition directory is already renamed; a retry only has to sync */
    struct env_post post;
};

/* The state that a log needs only while it has work in progress or unsynced records. Anything that
 * must keep this struct alive has to be checked by is_idle() in activity.c. */
struct log_activity {
    struct log *log;
    struct list node; /* links the log into dir_active_logs.logs */
    struct list tasks;
    struct log_pending_events events;
    struct log_writer writer;
    struct log_arbiter arbiter;
    struct env_queue *queues[LOG_QUEUES]; /* open only while the log has tasks */
    struct log_commit commit;
    struct segment_checkpointer checkpointer;
    struct journal_member journal;
    struct sync_member creation;    /* membership in a round that creates partition directories */
    struct sync_member epoch_write; /* membership in a round that writes leader-epoch-checkpoint */
    struct log_claim epoch_claim;
    struct log_retention retention;
    struct log_expiry expiry;
    struct log_cleaning cleaning;
    struct log_closing closing;
};

struct log {
    struct log_dir *dir;
    struct dir_entry *entry;
    struct env *env;
    struct uuid topic_id;
    const char *name; /* TOPIC-PARTITION, the end of `path` */
    char *path;
    const struct log_config *config;
    enum log_state state;
    bool created; /* The partition directory exists. The first write creates it. */
    bool has_followers;
    bool failed;
    bool blocks_uploads;   /* See log_set_blocks_uploads(). */
    bool producers_loaded; /* false while a truncation rebuilds producer state */
    enum err error;
    int32_t cache_credit_bytes;  /* While this is positive, new batches go to the batch cache. */
    struct err_text *error_text; /* allocated on failure, to keep this struct small */
    enum env_worker append_worker;
    enum env_worker commit_worker; /* The thread pool that fsyncs this log. */
    uint32_t journal_tag;          /* identifies the tag file; 0 if there is none */
    bool is_next_commit_odd;       /* See enum commit_cell. */

    int64_t start;         /* log start offset */
    int64_t durable_start; /* see log_durable_start */
    int64_t local_start;   /* local log start offset; it equals `start` unless the log is tiered */
    int64_t saved_local_start; /* the base offset in LOCAL_START_FILE, or -1 */
    int64_t assigned;          /* end offset including queued batches */
    int64_t written;           /* log end offset */
    int64_t durable;           /* end offset of the synced batches */
    int64_t high_watermark;
    int64_t recovered_high_watermark; /* from the offset checkpoint file */
    int64_t bytes;                    /* total size of the segments */
    /* incremented by every truncation, so that jobs can detect stale results */
    uint32_t generation;
    uint32_t files_version; /* incremented whenever stored batches are replaced or removed */

    struct segment **segments; /* sorted by base offset; the last one is active */
    size_t segment_count;
    size_t segment_capacity;
    struct position_cache positions;
    struct epochs epochs;
    int64_t unsnapshotted_bytes; /* the size of the segments rolled since the last snapshot */

    /* These three are never NULL. Logs that do not need one share a constant, empty instance. */
    const struct log_activity *activity;     /* Modify it through log_activate(). */
    const struct producers *producers;       /* Modify it through log_edit_producers(). */
    const struct log_truncation *truncation; /* Modify it through log_edit_truncation(). */
    struct log_owner owner;
    struct log_opening *opening; /* NULL once the result has been reported */
    struct log_epoch_file epoch_file;
    struct log_removal removal;
    struct log_discarded discarded;
    struct damage_list *damage; /* NULL until the log needs it (repair/damage_list.h) */
    struct append_time_tracker *append_times; /* NULL until the log has had a producer */
    /* The log has ended at `end_offset` since the Unix time `since_ms`, or longer. */
    struct {
        int64_t end_offset;
        int64_t since_ms;
    } idle;
};

extern const struct log_activity log_no_activity;

/* Returns the log's working state for modification, and allocates it if the log was idle. */
static inline struct log_activity *log_activate(struct log *log)
{
    return log->activity == &log_no_activity ? log->dir->hooks->activate(log)
                                             : (struct log_activity *)(uintptr_t)log->activity;
}

/* Sets the log's activity, producers and truncation to the shared, empty instances. */
void log_init_optional_state(struct log *log);
/* These return the state for modification, and allocate it if the log had none. */
struct producers *log_edit_producers(struct log *log);
struct log_truncation *log_edit_truncation(struct log *log);
/* These free the state, and leave the empty instance in its place. */
void log_clear_producers(struct log *log);
void log_clear_truncation(struct log *log);

/* Returns the log of a node in dir_active_logs.logs. */
static inline struct log *active_log_of(struct list *node)
{
    return CONTAINER_OF(node, struct log_activity, node)->log;
}

/* Detaches the log from its directory entry, so that the partition can be opened again. */
void log_detach(struct log *log);
/* Logs a message that has the log's topic and partition as structured fields. */
#define log_report(log, level, ...)                                                                \
    logger_partition(env_logger((log)->env), (level),                                              \
                     (log)->entry != NULL ? (log)->entry->topic : NULL,                            \
                     (log)->entry != NULL ? (log)->entry->partition : 0, __VA_ARGS__)
/* Takes the log offline. Any error other than ERR_CORRUPT or ERR_UNSUPPORTED, which concern
 * its files, also takes its directory offline. */
void log_fail(struct log *log, enum err error, const struct err_text *text);
/* Takes only this log offline. The directory will not get a clean shutdown file. */
void log_fail_alone(struct log *log, enum err error, const struct err_text *text);
/* Takes the directory and all its logs offline until the broker restarts. */
void dir_fail(struct log_dir *dir, enum err error, const struct err_text *text);
/* Marks the directory as full, and polls until there is space to retry the failed writes. */
void disk_space_mark_full(struct log_dir *dir, const struct err_text *text);
/* Schedules log_close_step, unless the log is open. */
void log_schedule_close_step(struct log *log);
/* Lets a deletion that ran out of disk space be retried. */
void log_unblock_delete(struct log *log);
/* Schedules the delivery of a LOG_EVENT_* value. */
void log_notify_owner(struct log *log, int event);
void log_report_change(const struct log *log); /* Calls log_events.changed. */
/* Changes the log's size for a reason other than an append, and reports that. */
void log_resize(struct log *log, int64_t added_bytes);
void log_deliver_events(struct env_post *post);
struct log_view log_view_of(const struct log *log);
struct segment_checkpoint_owner log_segment_checkpoint_owner(const struct log *log);
/* Returns true while the files may still hold batches above the log end offset. */
bool log_is_truncating(const struct log *log);
/* Returns true during a truncation, and until later records have become durable. */
bool log_ends_at_truncation(const struct log *log);
/* Returns true if an epoch that starts below `offset` is missing from leader-epoch-checkpoint. */
bool log_has_unsaved_epoch(const struct log *log, int64_t offset);
/* Returns the offset up to which the segments are certain to survive a crash without the journal.
 * This is the end offset of the synced records, or less during and shortly after a truncation. */
int64_t log_recoverable_end(const struct log *log);
/* Returns the same offset for a start that replays the journal. */
int64_t log_replayable_end(const struct log *log);
/* Returns the message of the error that failed the log, or an empty text. */
const struct err_text *log_error_text(const struct log *log);
struct segment *log_active_segment(const struct log *log); /* NULL if the log has no segments */
/* Returns the index of the first segment that ends above `offset`, or segment_count if none
 * does. */
size_t log_segment_index(const struct log *log, int64_t offset);
/* Returns the index of the segment with this base offset, or segment_count if there is none. */
size_t log_segment_by_base(const struct log *log, int64_t base_offset);
/* Returns the index of the first segment that is not flushed. Segments are flushed in order. */
size_t log_first_unflushed(const struct log *log);
/* Returns the base offsets of the first `count` segments. The caller frees them. */
int64_t *log_base_offsets(const struct log *log, size_t count);
void log_add_segment(struct log *log, struct segment *segment);

/* Locates a read of `segment` from memory. Sets read->at, size and next_offset, and read->bytes on
 * a hit in the batch cache. Otherwise the result is a range of segment->file, if `may_send_file`
 * allows that. Returns false if a job must scan and check the file. It may then set *stop_offset
 * to the start or end of a checked span. If the job ends there, the next read needs no job. */
bool log_read_cached(struct log *log, struct log_read *read, const struct segment *segment,
                     bool may_send_file, int64_t limit_offset, int64_t *stop_offset);

/* Schedules write_queue_run, which starts the writes, truncation, rolls and deletions that are due.
 */
void write_queue_schedule(struct log *log);
struct pending_batch *write_queue_first(const struct log *log); /* NULL if the queue is empty */

/* Decides whether the segment that is being rolled gets a producer snapshot (snapshot_schedule.c).
 */
void snapshot_on_roll(struct log *log, struct segment *segment);
/* Returns how many of the first `count` segments can be deleted without losing producer state. */
size_t snapshot_covered_segments(const struct log *log, size_t count);
/* Returns the offset of the newest snapshot, or -1 if there is none or no segment lacks one. */
int64_t snapshot_newest_if_sparse(const struct log *log);
/* Returns true if no snapshot will ever cover the first `count` segments, and one can start now. */
bool snapshot_is_due_for_deletion(const struct log *log, size_t count);
/* Starts a snapshot at the active segment, which must be empty, if its roll skipped that. */
void snapshot_cover_sealed_segments(struct log *log);
/* Stores the content of the snapshot for `offset` in the empty `out`. If that file is missing or
 * damaged, replays the segments at `bases`, which end at `offset`, and sets *replayed. Returns
 * ERR_CORRUPT if they are damaged at or above `start_offset`, and ERR_STALE as producers_replay()
 * does. Worker threads only. */
enum err snapshot_read_or_replay(struct env_fs *fs, const char *path, const int64_t *bases,
                                 size_t base_count, int64_t start_offset, int64_t remote_end,
                                 int64_t offset, struct bytes *out, bool *replayed,
                                 struct err_text *text);

/* Like log_truncate_fully, with a log start offset that may be lower than `offset`. Takes over the
 * reference to `snapshot`, the producer state at `offset`, or NULL if there is none. */
void truncation_restart(struct log *log, int64_t start_offset, int64_t offset,
                        struct buf *snapshot);
/* Replays the producer state again in the background, as a truncation at the log end offset. */
void log_rebuild_producers(struct log *log);
/* Submits the pending truncation if nothing blocks it. Returns true while there is a truncation. */
bool truncation_step(struct log *log);

/* Returns false if the batch would add producer state beyond the account's limit. */
bool producer_memory_admit(const struct log *log, const struct producer_append *append,
                           struct memory_account *account);
/* Updates the producer state and its charges with a batch. `account` is NULL unless a client has
 * sent the batch to this broker. */
void producer_memory_append(struct log *log, const struct producer_append *append,
                            struct memory_account *account);
/* Updates the charges after any other change of the producer state, and frees it if it is empty. */
void producer_memory_recount(struct log *log);

/* Stops a pass that removes the idle producers. */
void producer_expiry_cancel(struct log *log);

/* Starts deleting the segments below the local log start offset, once the log start offset has been
 * checkpointed. */
void retention_step(struct log *log);

/* Moves the scrubber past a partition that is about to be removed from the table. */
void scrubber_forget_entry(struct log_dir *dir, const struct dir_entry *entry);
/* Stops the scrubber for good, and starts a job that saves its position. */
void scrubber_stop(struct log_dir *dir);
void scrubber_free(struct log_dir *dir);
