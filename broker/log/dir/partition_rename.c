/* Builds the -delete and -stray names of partition directories, and renames stray replicas. A log
 * that is opened during the rename waits for it and then starts empty. */
#include <stdio.h>

#include "broker/log/log_internal.h"
#include "common/base/assert.h"

char *dir_way_out(const struct log_dir *dir, const char *topic, int32_t partition,
                  const char *suffix)
{
    struct uuid unique = env_random_uuid(dir->env);
    char tail[64];
    char name[256];
    int length = snprintf(tail, sizeof tail, "-%d.", (int)partition);
    for (int i = 0; i < 16; i++) {
        length += snprintf(tail + length, sizeof tail - (size_t)length, "%02x", unique.bytes[i]);
    }
    length += snprintf(tail + length, sizeof tail - (size_t)length, "%s", suffix);
    ASSERT(length > 0 && (size_t)length < sizeof tail);
    /* As in Kafka, the topic name is shortened to keep the file name within 255 bytes. */
    snprintf(name, sizeof name, "%.*s%s", 255 - length, topic, tail);
    return path_join(dir->path, name);
}

struct aside_task {
    struct task task;
    struct dir_entry *entry;
    char *from;
    char *to;
    char *why;
    void (*done)(void *ctx, enum err error, const struct err_text *text);
    void *ctx;
};

static void aside_run(struct task *task, struct env_fs *fs)
{
    struct aside_task *t = CONTAINER_OF(task, struct aside_task, task);
    task->error = env_fs_rename(fs, t->from, t->to, &task->text);
    /* A directory that is already gone counts as renamed. */
    if (task->error == ERR_NONE || task->error == ERR_NOT_FOUND) {
        task->error = env_fs_sync_dir(fs, task->dir->path, &task->text);
        if (task->error == ERR_NO_SPACE) {
            /* The rename has happened. A new partition with this name first waits for
             * dir_tidy_checkpoints, which syncs the same directory. */
            task->error = ERR_NONE;
        }
    }
}

/* Discards the renamed partition's offsets, in memory and in the checkpoint files. */
static void forget(struct log_dir *dir, struct dir_entry *entry)
{
    if (entry->log == NULL) {
        dir_entry_drop(dir, entry);
    } else {
        dir_entry_forget(entry);
    }
    dir_tidy_checkpoints(dir);
}

static void aside_finished(struct task *task)
{
    struct aside_task *t = CONTAINER_OF(task, struct aside_task, task);
    struct log_dir *dir = task->dir;
    struct log *waiting = t->entry->log;
    ASSERT(t->entry->going);
    t->entry->going = false;
    if (task->error == ERR_NONE) {
        trace_warn(env_trace(dir->env),
                   "%s: %s. Its directory was renamed to %s; the broker will not read or remove "
                   "it, so delete it when you no longer need the data",
                   t->entry->name, t->why, t->to);
        forget(dir, t->entry);
    } else {
        err_wrap(&task->text, "rename stray replica %s", t->from);
        if (task->error != ERR_NO_SPACE) {
            dir_fail(dir, task->error, &task->text);
        }
    }
    if (waiting != NULL) {
        log_open_step(waiting);
    }
    if (t->done != NULL) {
        t->done(t->ctx, task->error, &task->text);
    }
}

static void aside_release(struct task *task)
{
    struct aside_task *t = CONTAINER_OF(task, struct aside_task, task);
    mem_free(t->from);
    mem_free(t->to);
    mem_free(t->why);
}

void log_dir_set_aside(struct log_dir *dir, const char *topic, int32_t partition, const char *why,
                       void (*done)(void *ctx, enum err error, const struct err_text *text),
                       void *ctx)
{
    ASSERT(dir->ready && dir->close.state == DIR_CLOSE_NONE);
    struct dir_entry *entry = dir_entry_of(dir, topic, partition);
    ASSERT(entry->on_disk && entry->log == NULL && !entry->going);
    entry->going = true;
    struct aside_task *task = task_new(sizeof *task, dir, NULL);
    task->entry = entry;
    task->from = path_join(dir->path, entry->name);
    task->to = dir_way_out(dir, topic, partition, "-stray");
    task->why = mem_strdup(why);
    task->done = done;
    task->ctx = ctx;
    task->task.run = aside_run;
    task->task.finished = aside_finished;
    task->task.release = aside_release;
    task_submit(&task->task, dir->bulk_queue);
}
