/* Disk jobs that belong to a log or a log directory. Private to the log module. */
#ifndef BROKER_LOG_FILES_IO_JOB_H
#define BROKER_LOG_FILES_IO_JOB_H

#include "broker/env/worker_task.h"

struct task {
    struct env_task base;
    const struct task_ops *ops;
    /* List entry for a read that is waiting while compaction replaces its segment. */
    struct list delay_node;
    struct log_dir *dir;
    struct log *log;  /* NULL if the directory owns the task */
    const char *path; /* the partition or log directory; worker threads may read it */
    bool skip_run;    /* complete with ERR_CANCELLED instead of running */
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
void task_submit(struct task *task, struct env_queue *queue);
/* Completes a task that was never submitted, with ERR_CANCELLED. */
void task_cancel(struct task *task);

#endif
