/* Shared by the room's files only: a log directory, and what its logs share. */
#ifndef BROKER_LOG_DIR_DIR_H
#define BROKER_LOG_DIR_DIR_H

#include "broker/log/dir/sync_group.h"
#include "broker/log/log.h"
#include "broker/log/segment.h"

enum {
    LOG_PATH_MAX = 4096,
    OPEN_FILES_DEFAULT = 256, /* default size of the file cache */
    OPEN_FILES_MIN = 4,
    HIGH_WATERMARK_CHECKPOINT_MS = 5000, /* replica.high.watermark.checkpoint.interval.ms */
    RECOVERY_CHECKPOINT_MS = 60000       /* log.flush.offset.checkpoint.interval.ms */
};

struct dir_entry {
    char *name; /* TOPIC-PARTITION */
    char *topic;
    int32_t partition;
    struct uuid topic_id; /* of partition.metadata; zero when missing */
    bool on_disk;
    bool going;             /* its directory is being renamed: nobody opens it */
    bool clean;             /* closed cleanly since it was last written */
    int64_t recovery_point; /* for the checkpoints while no log is open; -1 unknown */
    int64_t high_watermark;
    int64_t start;
    int64_t cleaned;             /* compacted up to here; -1 never */
    int64_t kept_recovery_point; /* surely in the file */
    int64_t kept_high_watermark;
    int64_t saved_recovery_point; /* as last handed to the checkpoint files */
    int64_t saved_high_watermark;
    int64_t saved_start;
    struct known_segment *known; /* segment_manifest.h; in order */
    size_t known_count;
    size_t known_capacity;
    struct log *log;
    UT_hash_handle hh;
};

#define DIR_META_FILE   "meta.properties"
#define DIR_LOCK_FILE   ".lock"
#define DIR_CLEAN_FILE  ".kafka_cleanshutdown"
#define DIR_SYNCED_FILE ".barnabas-synced"
/* A write of this life or the one before failed. What is read above the recovery points may be in
 * the system's memory only, which takes it for written: syncing it does nothing. */
#define DIR_DOUBT_FILE ".barnabas-write-failed"

enum {
    CHECKPOINT_HIGH_WATERMARK = 1,
    CHECKPOINT_RECOVERY_POINT = 2,
    CHECKPOINT_START = 4,
    CHECKPOINT_CLEANER = 8,
    CHECKPOINT_ALL = 15,
    CHECKPOINTS = 4
};

/* The open segment files of a directory (file_cache.c and file_pins.c). */
struct file_cache {
    int limit;
    int open_count;
    int reserved_count; /* files that writes in flight will open */
    struct list idle;   /* segments whose file may be closed, oldest first */
    int idle_count;
    struct list pinned; /* segments that a fetch response may be sending */
    int pinned_count;
    struct env_file **lingering; /* evicted files that are still referenced */
    size_t lingering_count;
    size_t lingering_capacity;
    int64_t pins_swept_ms;
    int reads_opening;         /* reads in flight that open their own file */
    struct list waiting_reads; /* reads that wait for reads_opening to drop */
    struct list waiting_logs;  /* logs whose next write waits for a cache slot */
    struct env_timer idle_timer;
    struct env_timer retry_timer; /* armed while logs wait for a slot */
};

struct disk_space {
    int64_t free_bytes; /* the last sample minus the appends since */
    int64_t total_bytes;
    int64_t sampled_ms;
    bool full;
    bool full_logged; /* the latest log message reported a full disk */
    int64_t full_logged_ms;
    struct env_timer poll_timer;
};

/* Checkpoint requests are numbered, so that callers can wait for theirs to reach the disk. */
struct dir_checkpoints {
    int pending_mask; /* the CHECKPOINT_* files to write next */
    bool running;
    bool urgent;        /* try the next write even if the disk is full */
    uint64_t requested; /* number of the latest request */
    uint64_t completed; /* number of the latest request that is on disk */
    uint64_t purge;     /* the request that drops deleted partitions */
    struct env_post post;
    struct env_timer high_watermark_timer;
    struct env_timer recovery_timer;
    int64_t high_watermark_interval_ms;
    int64_t recovery_interval_ms;
};

struct dir_cleaner {
    struct log_cleaner config;
    struct log *log;        /* the log being compacted, or NULL */
    struct env_timer timer; /* armed while the cleaner is enabled and running */
    struct env_timer step_timer;
    uint64_t checkpoint;       /* the checkpoint request it waits for, or 0 */
    struct env_lane *queue;    /* opened by the first compaction */
    struct list delayed_reads; /* reads of segments that are being swapped */
    struct env_post resume_post;
};

enum dir_close_state {
    DIR_CLOSE_NONE,
    DIR_CLOSE_STARTED, /* jobs are draining, or the final checkpoints are being written */
    DIR_CLOSE_WRITTEN  /* the final write has succeeded or failed */
};

struct dir_close {
    enum dir_close_state state;
    void (*done)(void *ctx, enum err error, const struct err_text *text);
    void *ctx;
    int64_t broker_epoch;
    bool needs_sync; /* closed logs rely on one final syncfs */
    bool unclean;    /* a log failed; write no clean shutdown marker */
    struct env_post post;
};

struct log_dir {
    struct env *env;
    char *path; /* constant, so worker threads may read it */
    void (*opened)(void *ctx, struct log_dir *dir, const struct log_dir_found *found);
    void *ctx;
    struct log_dir_meta meta;
    struct env_file *lock;
    bool ready; /* the directory was opened successfully */
    bool failed;
    enum err error;
    struct err_text text;
    /* The time indexes may omit batches whose maximum timestamp is unset. */
    bool old_time_indexes;
    bool had_write_failure;     /* .barnabas-write-failed was found at startup */
    _Atomic bool shutting_down; /* recovery reads this on a worker thread */
    struct dir_entry *entries;  /* hash table of partitions, by name */
    struct list tasks;
    struct list deletions; /* files waiting for file.delete.delay.ms */
    struct env_lane *checkpoint_queue;
    struct env_lane *bulk_queue; /* for opening, renaming and deleting */

    struct sync_group committers[ENV_WORKERS];
    struct sync_group partition_creator;
    struct sync_group epoch_writer;
    struct file_cache files;
    struct disk_space space;
    struct dir_checkpoints checkpoints;
    struct dir_cleaner cleaner;
    struct dir_close close;
};

/* The lines of a partition that is gone must not be taken for those of one that is made under its
 * name: until they are off the disk no partition is made. */
void dir_tidy_checkpoints(struct log_dir *dir);
struct dir_entry *dir_entry_of(struct log_dir *dir, const char *topic, int32_t partition);
/* Nothing is known any more of what had its name. */
void dir_entry_forget(struct dir_entry *entry);
void known_drop(struct dir_entry *entry);
void dir_entry_drop(struct log_dir *dir, struct dir_entry *entry);
/* partition_rename.c: DIR/TOPIC-PARTITION.UNIQUE and the suffix, to rename a partition's directory
 * to. */
char *dir_way_out(const struct log_dir *dir, const char *topic, int32_t partition,
                  const char *suffix);
void dir_close_step(struct env_post *post);
/* Takes the directory and all its logs offline until the broker restarts. */
void dir_fail(struct log_dir *dir, enum err error, const struct err_text *text);
/* Asks for the checkpoints of `mask` with the present values; the number says when
 * (checkpoint_done). */
uint64_t dir_checkpoint(struct log_dir *dir, int mask);
/* Takes over what its log, if one is open, may promise now. */
void dir_refresh(struct dir_entry *entry);
void dir_init_checkpoints(struct log_dir *dir);
void dir_start_checkpoints(struct log_dir *dir);
void dir_stop_checkpoints(struct log_dir *dir);
/* Makes the checkpoints' text of the present values; those of `mask` are about to be written. */
void dir_checkpoint_texts(struct log_dir *dir, int mask, struct bytes texts[CHECKPOINTS]);
/* Writes them; `mask` says which. */
enum err dir_checkpoint_write(struct env_fs *fs, const char *dir_path,
                              const struct bytes texts[CHECKPOINTS], int mask,
                              struct err_text *text);
extern const char *const dir_checkpoint_names[CHECKPOINTS];
/* Removes PATH and the files in it after a delay, without news. */
void dir_remove_later(struct log_dir *dir, const char *path, int64_t delay_ms);
/* On a worker, now: from the end on, and last of all what tells whose it is. Who finds the rest of
 * it after a crash finds a log that has lost its end. `in_use`: it has the partition's name still,
 * and is not to be taken for another's: what tells whose it is goes once the rest has for sure. */
enum err dir_remove_tree(struct env_fs *fs, const char *path, bool in_use, struct err_text *text);
/* The same for a segment's files, renamed to .deleted: `path` ends with its number. */
void dir_remove_segment_later(struct log_dir *dir, const char *path, int64_t delay_ms);

void dir_drop_deletions(struct log_dir *dir);
/* Does now what waits for its delay. */
void dir_hasten_deletions(struct log_dir *dir);

/* manager.c */
void cleaner_init(struct log_dir *dir);
void cleaner_start(struct log_dir *dir);
void cleaner_stop(struct log_dir *dir);
/* Called after each checkpoint. Starts the compaction that requested it, if any. */
void cleaner_on_checkpoint(struct log_dir *dir);
/* Gives up a compaction that is under way: now or after its step. */
void clean_cancel(struct log *log);
/* At once: the log's memory goes. */
void clean_drop(struct log *log);
/* A reader of `segment` that is about to be submitted. True: what it would read is just being
 * replaced; it is skipped, to look anew, when that is over. */
bool clean_parks(struct task *task, const struct segment *segment);

/* file_cache.c */
/* Keeps `file` (a reference taken over) as the segment's open file. */
void log_keep_file(struct log *log, struct segment *segment, struct env_file *file);
/* Frees a segment and removes its file from the cache. */
void segment_free(struct segment *segment);
void log_drop_file(struct segment *segment); /* harmless when there is none */
/* Whether what is queued may be written now; if not, the queue goes on when it may. */
bool files_admit(struct log *log);
void files_release(struct log *log); /* the write is over */
void files_busy(struct segment *segment);
/* Whether another may be open; closes one for it. */
bool files_room(struct log_dir *dir);
void files_may_rest(struct log *log, struct segment *segment);
/* Something was synced. */
void files_rest(struct log *log);
/* Closes, from now on, what has rested for a while. */
void files_start(struct log_dir *dir);
void files_stop(struct log_dir *dir);

/* file_pins.c */
/* Whether a reference to the segment's open file may be given to an answer. */
bool lend_file(struct log *log, struct segment *segment);
/* Whether one more file could be lent. */
bool lend_room(struct log_dir *dir);
/* Takes back what nobody else holds any more. */
void lend_sweep(struct log_dir *dir);
/* The segment is about to drop its file. */
void lend_forget(struct log_dir *dir, struct segment *segment);
void lend_fini(struct log_dir *dir);

/* partition_create.c */
/* Whether the log's directory is there; if not, it is made and the log's queue goes on then. */
bool make_ready(struct log *log);

/* disk_space.c */
/* So much is free on the volume now. Others fill it as well, or make room. */
void dir_saw_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes);
/* Counts what a job is to write. Whether it looks before: there may be no more room than is kept.
 */
bool room_doubtful(struct log *log, int64_t bytes);
/* Something could not be written for want of room: it is tried again when there is some. */
void dir_full(struct log_dir *dir, const struct err_text *text);
/* Tells the log's owner, if something is still to be written that waits for room now. */
void room_wanted(struct log *log);
void dir_stop_waiting(struct log_dir *dir);

/* Written has moved: a sync is due at once, later or never, by flush.messages and flush.ms. */
void commit_consider(struct log *log);
void commit_forget(struct log *log);

extern const struct sync_group_ops group_commit_ops;
extern const struct sync_group_ops partition_create_ops;
extern const struct sync_group_ops epoch_checkpoint_ops;

#endif
