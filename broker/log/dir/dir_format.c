/* Writes meta.properties when a log directory is formatted. */
#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"

struct format_task {
    struct task task;
    struct bytes content;
    struct log_dir_meta meta;
    log_done_fn *done;
    void *ctx;
};

static void format_run(struct task *task, struct env_fs *fs)
{
    struct format_task *t = CONTAINER_OF(task, struct format_task, task);
    task->error = checked_file_replace(fs, task->path, DIR_META_FILE, &t->content, &task->text);
}

static void format_finished(struct task *task)
{
    struct format_task *t = CONTAINER_OF(task, struct format_task, task);
    if (task->error == ERR_NONE) {
        task->dir->meta = t->meta;
    }
    t->done(t->ctx, task->error, &task->text);
}

static void format_release(struct task *task)
{
    struct format_task *t = CONTAINER_OF(task, struct format_task, task);
    bytes_free(&t->content);
}

void log_dir_format(struct log_dir *dir, const struct log_dir_meta *meta, log_done_fn *done,
                    void *ctx)
{
    static const struct task_ops task_ops = {format_run, format_finished, format_release};
    ASSERT(dir->ready && done != NULL);
    ASSERT(!uuid_is_zero(&meta->directory_id));
    struct format_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->meta = *meta;
    meta_format(meta, &task->content);
    task->done = done;
    task->ctx = ctx;
    task_submit(&task->task, dir->bulk_queue);
}
