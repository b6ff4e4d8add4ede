/* Shared by the room's files only.
 *
 * WHO TOUCHES WHAT. struct log_dir, struct log and struct segment belong to the core. A job gets a
 * struct task of its own with copies, references to files and buffers, and hands its results back
 * in `finished`, on the core. Tasks are linked in their owner, so that log_free and log_dir_free
 * can drop them when the simulator crashes the node and `finished` never comes.
 *
 * ORDER ON DISK. One log has at most one job of the disk queue in flight (write or cut); a cut
 * further waits until no roll or deletion of the same log is under way. Syncs and reads run beside
 * them. */
#ifndef BROKER_LOG_LOG_INTERNAL_H
#define BROKER_LOG_LOG_INTERNAL_H

#include "broker/log/batch_position_cache.h"
#include "broker/log/dir/dir.h"
#include "broker/log/policy.h"

enum log_state { LOG_OPENING, LOG_OPEN, LOG_CLOSING, LOG_CLOSED, LOG_DELETING, LOG_BROKEN };

/* One batch on its way to the disk. */
struct pending {
    struct list node;
    struct buf *buf; /* a reference */
    size_t at;
    struct batch batch;
    struct segment *segment; /* NULL until placed */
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
    void (*done)(void *ctx, struct log *log, const struct log_opened *opened);
    struct load *load;      /* the load job, until it can be submitted */
    int64_t high_watermark; /* recovered from the checkpoint file */
};

/* The write queue, which runs one write or truncation job at a time. */
struct log_writer {
    enum env_worker worker;
    struct env_lane *queue;
    struct list batches; /* pending batches that have a file position */
    bool busy;           /* a write or truncation job is in flight */
    struct env_post post;
    struct list file_wait_node; /* in file_cache.waiting_logs */
    bool file_reserved;         /* the write in flight holds a file cache slot */
    bool file_granted;          /* the log has reached the front of waiting_logs */
};

/* Jobs that run concurrently with the write queue. */
struct log_jobs {
    struct env_lane *bulk_queue; /* for rolls, deletions and recovery */
    struct env_lane *read_queue; /* opened by the first read from disk */
    int segment_changes;         /* rolls, deletions and swaps in flight */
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
    struct clean *compaction; /* NULL in CLEANING_IDLE */
    bool cancelled;           /* stop after the current step or swap */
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
    struct recents positions;
    struct epochs epochs;
    struct producers producers;
    bool producers_known; /* false while a truncation rebuilds producer state */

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

/* log.c, close.c */
/* Goes on with an opening that waited for the checkpoints to be tidy. */
void log_open_step(struct log *log);
/* Gives its name in the directory free. */
void log_leave(struct log *log);
/* Fails the log for good and, with it, its directory; alone when its files are damaged
 * (ERR_CORRUPT): that says nothing of the others. */
void log_fail(struct log *log, enum err error, const struct err_text *text);
/* Fails the log alone: its closing found no room. The directory will not be marked clean. */
void log_give_up(struct log *log, enum err error, const struct err_text *text);
/* After a task ended: goes on with closing or deleting. */
void log_settle(struct log *log);
/* Lets a deletion that ran out of disk space be retried. */
void log_unblock_delete(struct log *log);
/* Schedules delivery of the events that are pending in log->owner. */
void log_announce(struct log *log);
struct log_view log_view_of(const struct log *log);
bool log_is_truncating(const struct log *log);
/* Returns true while the cleaner is replacing segment files. */
bool log_is_swapping(const struct log *log);
/* The words of its failure; empty when there was none. */
const struct err_text *log_why(const struct log *log);
struct segment *log_active(const struct log *log); /* NULL when there is none */
/* Which segment holds `offset` or, in a gap, is the next; segment_count past the end. */
size_t log_segment_index(const struct log *log, int64_t offset);
/* Segments settle in order: from here on they are not. */
size_t log_first_unsettled(const struct log *log);
void log_add_segment(struct log *log, struct segment *segment);
/* Whether what a reader found that was sent off at `generation` and `layout` says nothing: it was
 * skipped, the files were changed since, or it failed while they are just being cut. */
bool log_changed(const struct log *log, uint32_t generation, uint32_t layout, enum err error);
/* The last of these: who tried again at once would find the same. */
bool log_is_cut(const struct log *log, enum err error);
/* Skips a reader's task, to look anew, when the disk queue has done what it is doing. */
void log_wait_for_cut(struct log *log, struct task *task);
void log_drop_memory(struct log *log);

/* write_queue.c: the disk queue */
void queue_add(struct log *log, struct buf *buf, size_t at, const struct batch *batch);
/* Schedules queue_flush, which starts the writes, truncation, rolls and deletions that are due. */
void queue_flush_soon(struct log *log);
void queue_flush(struct env_post *post);
/* Drops what is queued from `offset` on. */
void queue_drop(struct log *log, int64_t offset);
/* A new active segment; the present one, if not empty, is sealed. It begins where that one ends,
 * since recovery takes a gap between segments for a loss, unless no segment spans what is between.
 */
void queue_roll(struct log *log, int64_t base_offset);
/* Places what waited behind a cut. */
void queue_undefer(struct log *log);

/* roll.c */
void roll_submit(struct log *log, struct segment *segment);

/* epoch_checkpoint.c */
/* Writes the epoch cache when it changed and holds something the log shows already. */
void epochs_save(struct log *log);
/* Whether an epoch that began below `offset` is not in the file yet. */
bool epochs_wait(const struct log *log, int64_t offset);
/* Drops the epochs that began at or past `offset`. What the file has of them is believed no more:
 * the log may grow past them with batches of an older one. */
void epochs_cut(struct log *log, int64_t offset);

/* truncate.c */
/* Submits the wanted cut when nothing stands in its way. True while one is wanted or under way. */
bool cut_step(struct log *log);
/* The durable end, or less: as far as the next opening will find the log to go. */
int64_t log_shown_end(const struct log *log);

/* read.c */

/* timestamp_check.c: confirms the segment's age in the background, then applies retention again. */
void timestamp_check_start(struct log *log, const struct segment *segment, int64_t high_watermark);

/* retention.c */
void retention_step(struct log *log);

#endif
