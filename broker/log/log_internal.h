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

#include "broker/env/task.h"
#include "broker/log/dir/dir.h"
#include "broker/log/format/format.h"

/* ---- batch_scanner.c: batches of a file, one after the other
 * ---------------------------------------------- */

/* On a worker. Reads ahead in chunks, so that walking small batches costs few reads and walking
 * large ones skips their bodies. */
struct scan {
    struct env_fs *fs;
    struct env_file *file;
    int64_t at;            /* of the next batch */
    int64_t size;          /* of the file */
    bool exact_timestamps; /* derive an unset maximum timestamp from the records */
    uint8_t *chunk;
    size_t chunk_capacity;
    int64_t chunk_at;
    size_t chunk_size;
};

struct scanned {
    struct batch batch; /* header fields */
    int64_t position;
    const uint8_t
        *bytes; /* the whole batch when asked for, else the header only; until the next call */
};

void scan_init(struct scan *s, struct env_fs *fs, struct env_file *file, int64_t at, int64_t size);
void scan_free(struct scan *s);
/* ERR_NOT_FOUND at the end; ERR_CORRUPT when no whole sane batch begins at s->at (text says why).
 * With `whole` the CRC is checked too. After success s->at is behind the batch. */
enum err scan_next(struct scan *s, bool whole, struct scanned *out, struct err_text *text);

/* ---- io_job.c: jobs with an owner
 * ------------------------------------------------------------------ */

struct task {
    struct env_task base;
    struct list parked;                                /* clean_parks */
    struct log_dir *dir;                               /* always */
    struct log *log;                                   /* NULL: the directory's own */
    void (*run)(struct task *task, struct env_fs *fs); /* on a worker; sets error and text */
    void (*finished)(struct task *task);               /* on the core; the log is alive */
    void (*release)(struct task *task);                /* frees what the task holds; may be NULL */
    enum err error;
    struct err_text text;
};

/* A zeroed struct of `size` bytes that begins with a struct task, linked in its owner. */
void *task_new(size_t size, struct log_dir *dir, struct log *log);
void task_submit(struct task *task, struct env_lane *lane);
/* Ends one that was not submitted: ERR_CANCELLED. */
void task_skip(struct task *task);

/* ---- segments
 * ------------------------------------------------------------------------------------ */

struct segment {
    int64_t base_offset;
    int64_t end_offset;    /* one past the last record placed; base_offset when empty */
    int64_t size;          /* bytes placed in it, written or queued */
    int64_t written;       /* of which the first so many are in the file */
    int64_t max_timestamp; /* -1 when empty */
    int64_t max_timestamp_offset;
    int64_t first_timestamp; /* of its first batch: segment.ms counts from there; -1 when empty */
    int64_t created_ms;      /* wall clock */
    int64_t modified_ms;     /* wall clock; stands for timestamps where there are none */
    int64_t confirmed_timestamp; /* found by timestamp_check.c; 0 if not checked */
    int64_t jitter_ms;           /* taken off segment.ms */
    int32_t unindexed_bytes;     /* since the last index entry */
    bool age_unconfirmed;        /* max_timestamp was loaded from disk and may be too low */
    bool exists;                 /* the .log file is there */
    bool dirty;                  /* written since the last sync began */
    bool name_dirty;             /* its directory was not synced since the file was made */
    bool sealed;                 /* no longer the active one */
    bool settled;                /* sealed, synced, indexes on disk: `index` is empty then */
    bool working;                /* a roll job is under way */
    bool idle;                   /* its file was at rest at the last look, and still is */
    struct segment_index index;
    struct bytes snapshot;    /* producers at end_offset, for the roll job; empty: none */
    struct env_file *file;    /* NULL until someone needs it */
    struct list lru;          /* of the directory's open files at rest */
    struct log_dir *files_of; /* while `file` is there */
    struct list lent;         /* in the directory's lent files: someone may be sending from it */
    struct log *lender;       /* while it is lent */
};

/* What a job found out about a segment's file. */
struct segment_facts {
    int64_t base_offset;
    int64_t end_offset;
    int64_t size;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
    int64_t first_timestamp;
    int64_t modified_ms; /* of the file, where that matters; 0 elsewhere */
    int32_t unindexed_bytes;
    bool settled; /* `index` is empty, its files are there */
    struct segment_index index;
};

struct segment *segment_new(int64_t base_offset, int64_t created_ms);
struct segment *segment_of_facts(struct segment_facts *facts, int64_t now_ms); /* takes the index */
void segment_free(struct segment *segment);
/* The largest timestamp or, without any, when it was last written (Kafka: LogSegment). */
int64_t segment_age_from(const struct segment *segment);
/* Accounts for a batch at the segment's end, in index and times. */
void segment_facts_place(struct segment_facts *facts, const struct batch *batch,
                         int32_t index_interval_bytes);
void segment_place(struct segment *segment, const struct batch *batch,
                   int32_t index_interval_bytes);
/* Adds the last time entry, as a roll or close does. */
void segment_seal_times(struct segment *segment);
/* Walks a file of `size` bytes from the start by headers (or whole with CRC) up to `end_offset`,
 * filling facts anew. Stops before the first batch that reaches end_offset or beyond; facts->size
 * says where. `each` may be NULL. Returns ERR_CORRUPT with facts up to the bad place. */
enum err segment_walk(struct env_fs *fs, struct env_file *file, int64_t size, int64_t end_offset,
                      bool check_crc, int32_t index_interval_bytes, struct segment_facts *facts,
                      void (*each)(void *ctx, const struct batch *batch), void *ctx,
                      struct err_text *text);
/* Writes, and syncs if asked to, .index and .timeindex; the caller syncs the directory. */
enum err segment_write_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                               const struct segment_index *index, bool sync, struct err_text *text);
/* Those of a segment that is about to hold other batches, or of which nothing is known: they are
 * made anew when it is closed. The caller syncs the directory. */
enum err segment_remove_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                                struct err_text *text);
/* Creates or overwrites PATH and syncs its content; the caller syncs the directory. */
enum err file_write(struct env_fs *fs, const char *path, const void *data, size_t size,
                    struct err_text *text);
/* The same, synced or not. */
enum err file_put(struct env_fs *fs, const char *path, const void *data, size_t size, bool sync,
                  struct err_text *text);
/* Syncs a .log file. A sync that finds no room has lost what was written: ERR_IO, never
 * ERR_NO_SPACE, which stands for "not done, to be tried again". */
enum err segment_sync(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* The whole file system, by the same rule. `file` is the directory's lock: it was opened before
 * anything was written. */
enum err sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* As env_fs_unlink, but a file that is not there is no error. */
enum err file_remove(struct env_fs *fs, const char *path, struct err_text *text);

/* ---- the log
 * ------------------------------------------------------------------------------------- */

enum log_state { LOG_OPENING, LOG_OPEN, LOG_CLOSING, LOG_CLOSED, LOG_DELETING, LOG_BROKEN };

/* A batch placed in the active segment or the one before: where it lies. */
struct recent {
    int64_t base_offset;
    int64_t last_offset;
    int64_t segment_base;
    int32_t position;
    int32_t size;
};

struct recents {
    struct recent *ring;
    size_t capacity; /* grows by doubling up to RECENT_MAX */
    size_t first;
    size_t count;
};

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

struct log {
    struct log_dir *dir;
    struct dir_entry *entry;
    struct env *env;
    char *topic;
    int32_t partition;
    struct uuid topic_id;
    char *name;
    char *path;
    struct log_config config;
    enum env_worker append_worker;
    enum env_worker commit_worker;
    struct log_events events;
    void (*opened)(void *ctx, struct log *log, const struct log_opened *opened);
    void (*closed)(void *ctx, enum err error, const struct err_text *text);
    void *closed_ctx;
    void (*deleted)(void *ctx, enum err error);
    void *deleted_ctx;
    void *ctx;
    enum log_state state;
    struct load *load_waiting; /* for dir->checkpoint_tidy */
    bool failed;
    bool delete_waits; /* for room, to be renamed ... */
    bool moved;        /* ... or has been, and waits for its directory to be synced */
    bool shutting;     /* the closing task has been submitted: no other may follow it */
    bool shut;         /* closing: everything is on disk */
    enum err error;
    struct err_text *why; /* NULL until it has failed: half a kilobyte for each of many */
    struct list tasks;
    struct list reads; /* log_read.node of those that wait for an answer */

    int64_t start;
    int64_t assigned;
    int64_t written;
    int64_t durable;
    int64_t bytes;
    uint32_t generation; /* bumped by every cut */
    uint32_t layout;     /* bumped when batches move within the log's files */
    int64_t noted_high_watermark;
    int64_t recovered_high_watermark;

    struct segment **segments; /* by base offset; the last is the active one */
    size_t segment_count;
    size_t segment_capacity;
    struct recents recents;
    struct epochs epochs;
    bool epochs_dirty;       /* not yet on its way to the file */
    bool epochs_saving;      /* on its way */
    int64_t epochs_kept_end; /* the file has all entries that start below this */
    struct producers producers;
    bool producers_known; /* false while a cut's job rebuilds them */

    struct env_lane *lane;      /* the disk queue */
    struct env_lane *bulk_lane; /* rolls, deletions, recovery */
    struct env_lane *read_lane; /* opened by the first cold read */
    struct list queue;          /* placed, to be written */
    struct list deferred;       /* behind a cut: not placed yet */
    bool writing;               /* a job of the disk queue is in flight */
    int working;                /* roll and deletion jobs in flight */
    bool checking_timestamps;   /* a job of timestamp_check.c is in flight */
    bool cut_wanted;
    bool cut_fully; /* start anew at cut_offset */
    int64_t cut_offset;
    int64_t cut_end;            /* where the files end by the latest cut */
    uint64_t cut_checkpoint;    /* the checkpoint that must be on disk before the cut */
    uint64_t delete_checkpoint; /* same, before segments below start go; 0 none */
    struct env_post flush_post;
    struct env_post news_post;
    struct env_post settle_post;
    bool news_written;
    bool news_durable;
    bool news_failed;
    bool news_full;

    struct clean *clean; /* the compaction under way */
    bool clean_stepping; /* on its worker now */
    bool clean_swapping; /* past the point where it can be given up */
    bool clean_cancelled;

    bool made;   /* its directory is there */
    bool making; /* a job is making it */
    struct list make_node;
    struct list epochs_node;
    struct list files_node; /* in dir->files_waiting */
    bool file_reserved;
    bool file_granted; /* its turn has come */

    struct list commit_node; /* in the committer's waiting logs */
    bool committing;
    int64_t committing_end;       /* written when the sync under way began */
    int64_t unsynced_since_ms;    /* when the oldest write was done that no sync covers; -1 none */
    struct env_timer flush_timer; /* flush.ms */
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
void log_announce(struct log *log);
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
void queue_flush_soon(struct log *log);
/* Drops what is queued from `offset` on. */
void queue_drop(struct log *log, int64_t offset);
/* After how long a segment is rolled (Kafka: LogConfig.maxSegmentMs less the jitter). */
int64_t queue_roll_after_ms(const struct log *log, const struct segment *segment);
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
void save_epochs_init(struct log_dir *dir);
void save_epochs_fini(struct log_dir *dir);

/* truncate.c */
/* Submits the wanted cut when nothing stands in its way. True while one is wanted or under way. */
bool cut_step(struct log *log);
/* The durable end, or less: as far as the next opening will find the log to go. */
int64_t log_shown_end(const struct log *log);

/* batch_position_cache.c */
void recents_push(struct recents *r, const struct recent *recent);
/* The first batch whose last offset is at or past `offset`, NULL when that may be an older one. */
const struct recent *recents_find(const struct recents *r, int64_t offset, size_t *slot);
const struct recent *recents_at(const struct recents *r, size_t slot);
void recents_truncate(struct recents *r, int64_t end_offset);
/* Those below `offset`. */
void recents_forget(struct recents *r, int64_t offset);
void recents_free(struct recents *r);

/* read.c */
/* On a worker: index_floor from the .index file. */
int64_t index_file_floor(struct env_fs *fs, const char *log_path, int64_t base_offset,
                         int64_t offset, int64_t file_size);

/* timestamp_check.c: confirms the segment's age in the background, then applies retention again. */
void timestamp_check_start(struct log *log, const struct segment *segment, int64_t high_watermark);

/* retention.c */
void retention_step(struct log *log);

#endif
