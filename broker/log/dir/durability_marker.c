/* Writes and removes .barnabas-synced. The marker names a broker epoch in which records were synced
 * before they were acknowledged, so a crash in that epoch lost no acknowledged records.
 *
 * That is true only after the journal has been replayed. */
#include "broker/log/dir/durability_marker.h"

#include "broker/log/log_internal.h"

struct synced_task {
    struct task task;
    int64_t broker_epoch; /* -1 removes the marker */
    void (*done)(void *ctx, enum err error);
    void *ctx;
};

int64_t durability_marker_parse(const struct bytes *content)
{
    char line[32] = "";
    char *end = NULL;
    if (content->size > 0 && content->size < sizeof line) {
        memcpy(line, content->data, content->size);
    }
    int64_t epoch = strtoll(line, &end, 10);
    return end != line && *end == '\n' && epoch >= 0 ? epoch : -1;
}

enum err durability_marker_remove(struct env_fs *fs, const char *dir_path, struct err_text *text)
{
    RETURN_IF_ERROR(file_remove_in(fs, dir_path, DIR_SYNCED_FILE, text));
    return env_fs_sync_dir(fs, dir_path, text);
}

static void synced_run(struct task *task, struct env_fs *fs)
{
    struct synced_task *t = CONTAINER_OF(task, struct synced_task, task);
    if (t->broker_epoch < 0) {
        task->error = durability_marker_remove(fs, task->path, &task->text);
        return;
    }
    LOCAL_BYTES(content);
    bytes_printf(&content, "%" PRId64 "\n", t->broker_epoch);
    task->error = file_replace_in(fs, task->path, DIR_SYNCED_FILE, &content, &task->text);
}

static void synced_finished(struct task *task)
{
    struct synced_task *t = CONTAINER_OF(task, struct synced_task, task);
    (void)task_handle_write_error(task, "update the durability marker of");
    if (t->done != NULL) {
        t->done(t->ctx, task->error);
    }
}

static void submit(struct log_dir *dir, int64_t broker_epoch,
                   void (*done)(void *ctx, enum err error), void *ctx)
{
    static const struct task_ops task_ops = {synced_run, synced_finished, NULL};
    ASSERT(dir->ready && dir->close.state == DIR_CLOSE_NONE);
    struct synced_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->broker_epoch = broker_epoch;
    task->done = done;
    task->ctx = ctx;
    task_submit(&task->task, dir->checkpoint_queue);
}

void log_dir_mark_synced(struct log_dir *dir, int64_t broker_epoch)
{
    ASSERT(broker_epoch >= 0);
    submit(dir, broker_epoch, NULL, NULL);
}

void log_dir_unmark_synced(struct log_dir *dir, void (*done)(void *ctx, enum err error), void *ctx)
{
    ASSERT(done != NULL);
    submit(dir, -1, done, ctx);
}
