/* Runs the disk jobs of logs and log directories, and resumes a pending close when one finishes. */
#include "broker/log/files/io_job.h"

#include "broker/log/log_internal.h"

static void task_release(void *self)
{
    struct task *task = self;
    list_remove(&task->delay_node);
    if (task->ops->release != NULL) {
        task->ops->release(task);
    }
}

/* Known limit: after a crash, the broker learns of an earlier write error from the file
 * .barnabas-write-failed or from a syncfs, which reports each error once. If both miss it, the
 * broker treats cached pages as durable. Remount the file system or reboot after a disk error. */
void dir_mark_write_failure(struct env_fs *fs, const char *dir_path)
{
    AUTO_FREE char *path = path_join(dir_path, DIR_WRITE_FAILED_FILE);
    (void)env_fs_touch(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, NULL);
}

static void task_run(void *self, struct env_fs *fs)
{
    struct task *task = self;
    task->ops->run(task, fs);
    if (task->error == ERR_IO) {
        dir_mark_write_failure(fs, task->dir->path);
    }
}

static void task_done(void *self)
{
    struct task *task = self;
    struct log *log = task->log;
    struct log_dir *dir = task->dir;
    if (log != NULL) {
        arbiter_on_task_done(task);
    }
    if (log == NULL && dir->close.state != DIR_CLOSE_NONE) {
        env_post(dir->env, &dir->close.post);
    }
    if (log != NULL && list_empty(&log->activity->tasks)) {
        log_close_queues(log);
    }
    task->ops->finished(task);
}

static const struct env_task_ops task_ops = {task_run, task_done, task_release};

void *task_new(size_t size, struct log_dir *dir, struct log *log, const struct task_ops *ops)
{
    ASSERT(size >= sizeof(struct task));
    ASSERT(dir != NULL);
    struct task *task =
        env_task_new(size, log != NULL ? &log_activate(log)->tasks : &dir->tasks, &task_ops);
    task->dir = dir;
    task->log = log;
    task->ops = ops;
    task->files_version = log != NULL ? log->files_version : 0;
    task->path = log != NULL ? log->path : dir->path;
    list_init(&task->delay_node);
    return task;
}

void task_submit(struct task *task, struct env_queue *queue)
{
    ASSERT(task->ops->run != NULL && task->ops->finished != NULL);
    ASSERT(queue != NULL && task->log == NULL);
    env_job_submit(task->dir->env, queue, &task->base.job);
}

bool task_handle_write_error(struct task *task, const char *action)
{
    if (task->error == ERR_NONE) {
        return false;
    }
    err_wrap(&task->text, "cannot %s %s", action, task->log != NULL ? task->log->name : task->path);
    if (task->error == ERR_NO_SPACE) {
        disk_space_mark_full(task->dir, &task->text);
    } else if (task->log != NULL) {
        log_fail(task->log, task->error, &task->text);
    } else {
        dir_fail(task->dir, task->error, &task->text);
    }
    return true;
}

void task_complete(struct task *task)
{
    task->base.job.done(&task->base.job);
}

void task_cancel(struct task *task)
{
    task->error = ERR_CANCELLED;
    task_complete(task);
}

struct env_queue *log_queue(struct log *log, enum log_queue kind)
{
    const enum env_worker workers[LOG_QUEUES] = {
        [LOG_QUEUE_LIFECYCLE] =
            log->append_worker == ENV_WORKER_META ? ENV_WORKER_META : ENV_WORKER_LIFECYCLE,
        [LOG_QUEUE_BULK] = ENV_WORKER_BULK,
        [LOG_QUEUE_READ] = ENV_WORKER_READ,
        [LOG_QUEUE_CLEANER] = ENV_WORKER_CLEANER,
    };
    if (log->activity->queues[kind] == NULL) {
        log_activate(log)->queues[kind] =
            env_disk_queue_open(log->env, workers[kind], log->dir->path);
    }
    return log->activity->queues[kind];
}

void log_close_queues(struct log *log)
{
    for (int i = 0; i < LOG_QUEUES; i++) {
        if (log->activity->queues[i] != NULL) {
            env_queue_close(log->env, log->activity->queues[i]);
            log_activate(log)->queues[i] = NULL;
        }
    }
}

bool task_is_stale(const struct task *task, enum err error)
{
    return task->files_version != task->log->files_version || error == ERR_CANCELLED ||
           (error != ERR_NONE && task->log->truncation->running);
}
