/* Disk jobs that belong to a log or a log directory. Private to the log module. */
#pragma once

#include "broker/env/worker_task.h"
#include "broker/log/files/arbiter.h"

struct task {
    struct env_task base;
    const struct task_ops *ops;
    struct list delay_node; /* links a task that waits, and will complete without running */
    struct log_dir *dir;
    struct log *log;        /* NULL if the directory owns the task */
    const char *path;       /* the partition or log directory; worker threads may read it */
    enum log_access access; /* ACCESS_NONE until a log's task is submitted */
    struct log_claim claim;
    uint32_t files_version; /* the log's, when the task was created */
    enum err error;
    struct err_text text;
};

struct task_ops {
    /* Does the file I/O on a worker thread, and reports failure in task->error and task->text. */
    void (*run)(struct task *task, struct env_fs *fs);
    void (*finished)(struct task *task); /* applies the result on the event loop */
    void (*release)(struct task *task);  /* frees the task's data; may be NULL */
};

/* Allocates `size` zeroed bytes that begin with a struct task. The task belongs to `log`, or to
 * `dir` if `log` is NULL. It is freed after `finished`, or with its owner. */
void *task_new(size_t size, struct log_dir *dir, struct log *log, const struct task_ops *ops);
/* Submits a task of a log directory. Those of a log go through its arbiter. */
void task_submit(struct task *task, struct env_queue *queue);
/* Returns true if a log's task, which read files and ended with `error`, did not run or may have
 * seen them change. */
bool task_is_stale(const struct task *task, enum err error);
/* Returns false if the task succeeded. Otherwise puts "cannot ACTION NAME" before its text, and
 * marks the disk as full or takes the task's log or directory offline. */
bool task_handle_write_error(struct task *task, const char *action);
/* These complete a task that was never submitted, with task->error or with ERR_CANCELLED. */
void task_complete(struct task *task);
void task_cancel(struct task *task);

/* Creates the .barnabas-write-failed file, which warns the next broker process that data in the
 * page cache may not be on disk. Errors are ignored. A file system that cannot create the file
 * must be remounted, and that drops the page cache anyway. Worker threads only. */
void dir_mark_write_failure(struct env_fs *fs, const char *dir_path);

enum log_queue {
    LOG_QUEUE_LIFECYCLE, /* truncation and closing */
    LOG_QUEUE_BULK,      /* segment rolls, deletions and recovery */
    LOG_QUEUE_READ,      /* offset lookups, and reads for repairs */
    LOG_QUEUE_CLEANER,   /* compaction steps, and the saves that must precede a swap */
    LOG_QUEUES
};

/* Returns one of the log's serial queues, for submitting a task of the log at once. */
struct env_queue *log_queue(struct log *log, enum log_queue kind);
void log_close_queues(struct log *log);
