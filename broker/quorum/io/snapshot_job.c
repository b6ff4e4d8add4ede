/* Runs snapshot file operations as worker tasks. Shutdown waits for all of them. */
#include "broker/quorum/io/io.h"

static void task_release(void *self)
{
    struct quorum_task *task = self;
    if (task->ops->release != NULL) {
        task->ops->release(task);
    }
}

static void task_run(void *self, struct env_fs *fs)
{
    struct quorum_task *task = self;
    task->error = task->ops->run(task, fs);
}

static void task_done(void *self)
{
    struct quorum_task *task = self;
    struct quorum *quorum = task->quorum;
    task->ops->finished(task);
    if (quorum->closing) {
        quorum_try_finish_close(quorum);
    }
}

static const struct env_task_ops task_ops = {task_run, task_done, task_release};

void *quorum_task_new(struct quorum *quorum, size_t size, const struct quorum_task_ops *ops)
{
    ASSERT(size >= sizeof(struct quorum_task));
    struct quorum_task *task = env_task_new(size, &quorum->tasks, &task_ops);
    task->quorum = quorum;
    task->ops = ops;
    return task;
}

void quorum_task_submit(struct quorum_task *task, enum env_worker worker)
{
    struct quorum *quorum = task->quorum;
    ASSERT(task->ops->run != NULL && task->ops->finished != NULL && !quorum->close_begun);
    if (quorum->queues[worker] == NULL) {
        quorum->queues[worker] = env_queue_open(quorum->env, worker);
    }
    env_job_submit(quorum->env, quorum->queues[worker], &task->base.job);
}
