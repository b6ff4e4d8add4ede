/* A sync group collects the disk work of many logs and runs it as one job (a "round"), so that the
 * logs can share one completion and one syncfs call. Writes, group commit, partition creation and
 * leader epoch checkpoints each use a sync group.
 *
 * A group runs one round at a time. Logs that join while it runs are handled by the next one. A
 * round may first divide its logs among concurrent jobs, its "parts".
 *
 * Limits of syncfs:
 * - It also waits for other programs' writes and reports their errors, so a log directory should
 *   have its own file system.
 * - It reports write errors only since Linux 5.8. On older kernels each file is synced.
 * - On XFS it may not flush the disk's cache after pure overwrites. The log relies on it only for
 *   files that grow, and never extends a segment ahead of its data. */
#pragma once

#include "broker/log/write/group_write.h"
#include "broker/log/files/io_job.h"
#include "broker/log/format/commit_point.h"
#include "broker/log/journal/journal.h"

enum {
    /* If at least this many files need an fsync, a single syncfs call is used instead. */
    SYNCFS_MIN_FILES = 4,
    SYNC_ROUND_MAX_PARTS = 8,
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
    struct journal_item journal;
    int64_t commit_bytes; /* what the commit makes durable */
    size_t first_file;    /* The log's files are [first_file, end_file) of sync_round.files. */
    size_t end_file;
    struct commit_point point;
    struct commit_point point_before_write; /* replaces `point` if `write` fails */
    uint32_t journal_tag; /* If this is not 0, the job creates that tag file in `path`. */
    bool has_segments;    /* set by the job if the new partition's directory already has segments */
};

struct sync_round {
    struct task task;
    struct sync_group *group;
    struct env_file *lock;   /* the descriptor for syncfs; NULL to sync each file separately */
    struct env_file **files; /* counted references to the open files to sync */
    size_t file_count;
    size_t file_capacity;
    size_t path_count; /* the items that have a path */
    struct journal_commit commit;
    struct commit_totals measured; /* The job sets the times. */
    bool is_split;
    size_t running_parts;
    size_t item_count;
    struct sync_item *items;
    struct buf *item_memory; /* Unlike other large blocks, buffers come from a pool. */
};

/* Consecutive items of a round. A part's job changes nothing else in the round. */
struct sync_part {
    const struct sync_round *round;
    struct sync_item *items;
    size_t item_count;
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
    /* Returns false if the log must wait for the round after this one, which has items. May be
     * NULL. */
    bool (*has_room)(const struct sync_round *round, const struct log *log);
    /* Fills `item` with the files to write or sync for `log`. Returns false if the log has nothing
     * to do. */
    bool (*prepare)(struct log *log, struct sync_item *item);
    /* Called when all items of a job are prepared. May be NULL. */
    void (*on_start)(struct sync_round *round);
    /* Returns the number of concurrent parts that the round is worth. May be NULL for one. */
    size_t (*count_parts)(const struct sync_round *round);
    /* These write and sync the files on worker threads. `run` starts after run_part has succeeded
     * for all items. Either may be NULL. */
    enum err (*run_part)(const struct sync_part *part, struct env_fs *fs, struct err_text *text);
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
/* Returns all items of the round as one part. */
struct sync_part sync_round_as_part(struct sync_round *round);
bool segment_writes_succeeded(const struct sync_part *part);
void segment_write_release(struct log_dir *dir, struct segment_write *write);
