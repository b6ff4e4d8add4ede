/* Tasks: heap-allocated worker jobs that belong to an owner, such as a log or the quorum.
 *
 * A task stays in its owner's list until it completes. The owner can therefore wait for the list
 * to drain before it closes, and can free unfinished tasks after a simulated crash. */
#pragma once

#include "broker/env/env.h"

struct env_task {
    struct env_job job; /* pass this to env_job_submit() */
    struct list node;   /* Entry in the owning module's list of unfinished tasks. */
    const struct env_task_ops *ops;
};

/* The callbacks of a worker task. Each receives the task pointer that env_task_new() returned. */
struct env_task_ops {
    /* Runs on a worker thread. */
    void (*run)(void *task, struct env_fs *fs);
    /* Runs on the event loop after `run` has completed. The task is no longer in the list of
     * unfinished tasks. */
    void (*finished)(void *task);
    /* Frees what the task holds, whether or not it ran. NULL if it holds nothing. */
    void (*release)(void *task);
};

/* Allocates a zeroed struct of `size` bytes that begins with a struct env_task, and appends it to
 * `tasks`. The task is freed automatically after `finished`. `ops` must outlive it. */
void *env_task_new(size_t size, struct list *tasks, const struct env_task_ops *ops);
/* Frees all tasks in the list without calling `finished`. No worker may still run them. */
void env_tasks_free(struct list *tasks);
