/* Shared by the room's files only: a log directory, and what its logs share. */
#ifndef BROKER_LOG_DIR_DIR_H
#define BROKER_LOG_DIR_DIR_H

#include "broker/log/format/format.h"

struct log;
struct segment;
struct task;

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

struct committer {
    struct log_dir *dir;
    enum env_worker worker;
    struct env_lane *lane;
    struct list waiting; /* log.commit_node */
    bool running;
    struct env_post post;
};

struct log_dir {
    struct env *env;
    char *path;
    void (*opened)(void *ctx, struct log_dir *dir, const struct log_dir_found *found);
    void *ctx;
    struct log_dir_meta meta;
    struct env_file *lock;
    bool ready;
    bool failed;
    enum err error;
    struct err_text text;
    bool clean;                /* .kafka_cleanshutdown was found */
    bool old_time_indexes;     /* they may omit batches with an unset maximum timestamp */
    bool doubt;                /* DIR_DOUBT_FILE was */
    struct dir_entry *entries; /* uthash by name */
    struct list tasks;
    struct env_lane *lane;      /* checkpoints, on the commit worker */
    struct env_lane *bulk_lane; /* open, close, deletions */
    struct committer committers[ENV_WORKERS];
    struct list open_files; /* segment.lru: those at rest, oldest first */
    int resting_files;
    int open_file_count;    /* of segments, at rest or not */
    int files_reserved;     /* to be opened by writes under way */
    struct list lent_files; /* segment.lent */
    int lent_count;
    struct env_file **lingering; /* no segment's any more, but somebody holds them still */
    size_t lingering_count;
    size_t lingering_capacity;
    int64_t lent_swept_ms;
    int reads_opening;         /* cold reads under way that open a file */
    struct list reads_waiting; /* read.c: those that will, when others have ended */
    int open_files_max;
    struct list files_waiting; /* log.files_node: writes that may open no file */
    struct env_timer files_timer;
    struct env_timer line_timer; /* while some wait */
    int64_t free_bytes;          /* of the volume, see dir_saw_space */
    int64_t total_bytes;
    int64_t space_seen_ms;
    /* checkpoints */
    int checkpoint_wanted; /* mask */
    bool checkpointing;
    bool checkpoint_pressing;  /* to be tried though the disk is full */
    uint64_t checkpoint_asked; /* number of the latest request ... */
    uint64_t checkpoint_done;  /* ... of the latest on disk */
    uint64_t checkpoint_tidy;  /* the one that drops the lines of partitions that are gone */
    struct env_post checkpoint_post;
    struct env_timer high_watermark_timer;
    struct env_timer recovery_timer;
    int64_t high_watermark_every_ms;
    int64_t recovery_every_ms;
    struct list make_waiting; /* log.make_node */
    struct env_lane *make_lane;
    struct env_post make_post;
    bool making;
    struct list epochs_waiting; /* log.epochs_node */
    struct env_lane *epochs_lane;
    struct env_post epochs_post;
    bool saving_epochs;
    struct list deletions; /* directories waiting for file.delete.delay.ms */
    struct log_cleaner cleaner;
    struct env_timer cleaner_timer; /* armed while the cleaner is enabled and not stopped */
    uint64_t cleaner_checkpoint;    /* the checkpoint that the cleaner requested; 0 if none */
    struct env_timer clean_step_timer;
    struct env_lane *clean_lane; /* opened by the first compaction */
    struct log *cleaning;
    struct list parked; /* task.parked: readers of what is being replaced */
    struct env_post parked_post;
    bool full;            /* disk_space.c */
    _Atomic bool hurries; /* log_dir_hurry; recovery looks at it, on a worker */
    bool unsynced;        /* logs were closed whose files are not synced yet */
    bool unclean;         /* a log could not be closed for want of room */
    bool full_said;       /* the last word on it is that it is full */
    int64_t full_said_ms;
    struct env_timer room_timer;
    void (*closed)(void *ctx, enum err error, const struct err_text *text);
    void *closed_ctx;
    int64_t close_broker_epoch;
    bool closing;
    bool marked; /* the clean shutdown marker is written, or failed to be */
    struct env_post closed_post;
};

/* dir_open.c: reads all there is to know, then calls dir->opened. */
void dir_submit_open(struct log_dir *dir);
/* The lines of a partition that is gone must not be taken for those of one that is made under its
 * name: until they are off the disk no partition is made. */
void dir_tidy_checkpoints(struct log_dir *dir);
struct dir_entry *dir_entry_of(struct log_dir *dir, const char *topic, int32_t partition);
/* Nothing is known any more of what had its name. */
void dir_entry_forget(struct dir_entry *entry);
void dir_entry_drop(struct log_dir *dir, struct dir_entry *entry);
/* partition_rename.c: DIR/TOPIC-PARTITION.UNIQUE and the suffix, to rename a partition's directory to. */
char *dir_way_out(const struct log_dir *dir, const char *topic, int32_t partition,
                  const char *suffix);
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
/* Every file kind of a segment, .log last: what is listed has all or was being deleted. */
extern const char *const segment_suffixes[];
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
void make_forget(struct log *log);
void make_init(struct log_dir *dir);
void make_fini(struct log_dir *dir);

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

/* group_commit.c */
/* Whether one file system sync should replace `sync_count` syncs of single files. */
bool dir_prefers_sync_all(const struct log_dir *dir, size_t sync_count);
void committer_init(struct committer *c, struct log_dir *dir, enum env_worker worker);
void committer_fini(struct committer *c);
/* Written has moved: a sync is due at once, later or never, by flush.messages and flush.ms. */
void commit_consider(struct log *log);
void commit_forget(struct log *log);

#endif
