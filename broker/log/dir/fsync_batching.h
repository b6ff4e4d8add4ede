/* A sync group collects the disk work of many logs and runs it as one job (a "round"), so that the
 * logs can share one completion and one syncfs call. Writes, group commit, partition creation and
 * leader epoch checkpoints each use a sync group.
 *
 * A group runs one job at a time. Logs that join while it runs are handled by the next job. */
#pragma once

#include "broker/log/files/io_job.h"
#include "broker/log/format/commit_point.h"
#include "broker/log/journal/journal.h"

/* One log's write in a round of its log directory. Private to the log module. */

struct sync_item;
struct sync_round;

/* Consecutive batches for one segment. The write owns `batches`, `file` and both paths. */
struct segment_write {
    struct segment *segment; /* NULL if there is no write. The job must not dereference it. */
    struct list batches;     /* of struct pending_batch */
    struct env_file *file;
    char *path;     /* set if the job must open the file */
    char *log_path; /* set if the job must write the gap index */
    int64_t base_offset;
    int64_t position;
    int64_t bytes;
    int64_t preallocate_bytes; /* counted from `position`; usually 0 */
    int64_t end_offset;
    bool was_relinked; /* The job has restored a file that another program removed. */
    bool has_gaps;
    bool create;
    bool succeeded;
    bool checks_space; /* The job first measures the next two fields. */
    int64_t free_bytes;
    int64_t total_bytes;
};

/* Moves the log's next batches to item->write. Returns false if the log cannot write now. */
bool segment_write_prepare(struct log *log, struct sync_item *item);
/* Performs the round's writes, as part of its job. A full disk is not an error of the round: it
 * sets `text`, and the remaining writes do not succeed. */
enum err segment_writes_run(struct sync_round *round, struct env_fs *fs, struct err_text *text);
/* Applies the result on the event loop. `synced` means that the round synced the file after the
 * write. Returns true if the batches are now in the log. */
bool segment_write_finish(struct log *log, struct sync_item *item, bool synced);
void segment_write_release(struct log_dir *dir, struct segment_write *write);

/* The commit points of an open log directory (format/commit_point.h). Private to the log module;
 * event loop only. */

struct dir_entry;
struct log;
struct log_dir;

/* A partition's cells form a slot. Slots are numbered from 1 (dir_entry.commit_slot). */
struct dir_commits {
    /* Set only once, so jobs may use it. NULL while a full disk prevents its creation. */
    struct env_file *_Atomic file;
    struct commit_points recovered; /* the content of the first slots at startup */
    uint32_t slot_count;
    uint32_t *free_slots;
    size_t free_count;
    size_t free_capacity;
    bool is_creating_file;
};

/* Returns the point that a job writes once the log is durable up to `end_offset`. During a
 * truncation, only a new marker gets a point. */
struct commit_point dir_commits_prepare(struct log *log, enum commit_cell cell, uint32_t marker,
                                        int64_t end_offset);
/* Creates the file in the background, if the disk was full when the directory was opened. */
void dir_commits_ensure_file(struct log_dir *dir);
/* Returns the point that the entry's slot held at startup. The caller checks its marker. */
struct commit_point dir_commits_recovered(const struct log_dir *dir, const struct dir_entry *entry);
void dir_commits_release_slot(struct log_dir *dir, const struct dir_entry *entry);
void dir_commits_fini(struct log_dir *dir);

enum {
    /* If at least this many files need an fsync, a single syncfs call is used instead. */
    SYNCFS_MIN_FILES = 4,
    SYNC_ROUND_MAX_LOGS =
        1024 /* maximum number of logs for which one job creates or writes files */
};

enum sync_state { SYNC_IDLE, SYNC_QUEUED, SYNC_RUNNING };

/* Tracks whether a log is waiting for, or is part of, a batched sync job. */
struct sync_member {
    enum sync_state state;
    struct list node; /* links the log into sync_group.waiting while it is queued */
    struct log *log;
};

/* One log's share of a batched sync job. The job owns `path`, `content` and `write`. */
struct sync_item {
    struct sync_round *round;
    struct sync_member *member; /* must not be accessed from the worker thread */
    /* log->generation when the job started. If it differs afterwards, the log was truncated
     * meanwhile. */
    uint32_t generation;
    int64_t end_offset;    /* the job makes the log's data below this offset durable */
    char *path;            /* the file or directory to create or sync; may be NULL */
    struct bytes content;  /* the content of the file to create */
    struct uuid copied_id; /* If this is not zero, the job writes the copy of partition.metadata. */
    struct segment_write write;
    struct commit_point point;
    uint32_t journal_marker; /* If this is not 0, the job creates that marker file in `path`. */
    bool has_segments; /* set by the job if the new partition's directory already has segments */
};

struct sync_round {
    struct task task;
    struct sync_group *group;
    struct env_file *lock;   /* the descriptor for syncfs; NULL to sync each file separately */
    struct env_file **files; /* counted references to the open files to sync */
    size_t file_count;
    size_t file_capacity;
    struct journal_commit commit;
    size_t item_count;
    struct sync_item items[];
};

struct sync_group_ops {
    const char *error_prefix;
    size_t max_items;
    /* If true, ERR_NO_SPACE marks the log directory as full instead of taking it offline. */
    bool retries_when_full;
    /* Returns true if the next sync job must wait, for example because the disk is full. May be
     * NULL. */
    bool (*is_blocked)(const struct log_dir *dir);
    /* Returns true if the next job is suitable for env_job_submit_short(). May be NULL. */
    bool (*is_short)(const struct log_dir *dir);
    /* Fills `item` with the files to write or sync for `log`. Returns false if the log has nothing
     * to do. */
    bool (*prepare)(struct log *log, struct sync_item *item);
    /* Called when all items of a job are prepared. May be NULL. */
    void (*on_start)(struct sync_round *round);
    /* Writes and syncs the files of all logs in the job. Runs on a worker thread. */
    enum err (*run)(struct sync_round *round, struct env_fs *fs, struct err_text *text);
    /* Called on the event loop when the job has finished, before `finish`. May be NULL. */
    void (*on_finish)(struct sync_round *round);
    /* Called on the event loop for each log when the job has finished. It may queue the log
     * again. */
    void (*finish)(struct log *log, struct sync_item *item, enum err error);
};

struct sync_group {
    struct log_dir *dir;
    const struct sync_group_ops *ops;
    enum env_worker worker;
    struct env_queue *queue; /* runs the sync jobs; created on first use */
    struct list waiting;
    bool running;
    int64_t started_ms; /* when the running job was submitted */
    int64_t started_us; /* the same on the clock of env_stopwatch_us() */
    struct env_post post;
};

void sync_group_init(struct sync_group *group, struct log_dir *dir,
                     const struct sync_group_ops *ops, enum env_worker worker);
void sync_group_fini(struct sync_group *group);
void sync_member_init(struct sync_member *member, struct log *log);
/* Queues a log for the group's next sync job. The log must not be part of the running job. */
void sync_group_join(struct sync_group *group, struct sync_member *member);
/* Removes a log from the queue for the next sync job. A job that is already running is not
 * affected. */
void sync_group_leave(struct sync_member *member);
/* Returns true if one syncfs call should replace `sync_count` syncs of single files. */
bool dir_prefers_sync_all(const struct log_dir *dir, size_t sync_count);
