/* Allocates tasks that run on worker threads, and frees them when they complete. */
#include "broker/env/worker_task.h"

static void run_task(struct env_job *job, struct env_fs *fs)
{
    struct env_task *task = CONTAINER_OF(job, struct env_task, job);
    task->ops->run(task, fs);
}

static void free_task(struct env_task *task)
{
    if (task->ops->release != NULL) {
        task->ops->release(task);
    }
    mem_free(task);
}

static void finish_task(struct env_job *job)
{
    struct env_task *task = CONTAINER_OF(job, struct env_task, job);
    list_remove(&task->node);
    task->ops->finished(task);
    free_task(task);
}

void *env_task_new(size_t size, struct list *tasks, const struct env_task_ops *ops)
{
    ASSERT(size >= sizeof(struct env_task));
    struct env_task *task = mem_zalloc(size);
    *task = (struct env_task){.job = {.run = run_task, .done = finish_task}, .ops = ops};
    list_push(tasks, &task->node);
    return task;
}

void env_tasks_free(struct list *tasks)
{
    LIST_DRAIN(task, tasks, struct env_task, node) {
        free_task(task);
    }
}
