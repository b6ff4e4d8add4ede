/* Disk jobs that belong to a log or a log directory. Private to the log module. */
#ifndef BROKER_LOG_IO_JOB_H
#define BROKER_LOG_IO_JOB_H

#include "broker/env/task.h"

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

#endif
