/* Builds the -delete and -stray names of partition directories, and renames stray replicas. A log
 * that is opened during the rename waits for it and then starts empty. */
#include "broker/log/log_internal.h"
#include "broker/log/set_aside/move_remnants.h"

struct rename_task {
    struct task task;
    struct dir_entry *entry;
    char *from;
    char *to;
    char *reason;              /* NULL for log_dir_rename_outdated */
    struct outdated_log old;   /* The path is NULL except for log_dir_put_back. */
    bool may_return;           /* set by log_dir_rename_unassigned */
    struct commit_point point; /* Only if may_return. */
    log_done_fn *done;
    void *ctx;
};

/* A directory that is already gone counts as renamed. So does one whose fsync runs out of space:
 * the parent is fsynced again before a new partition can reuse the name. */
static enum err rename_durably(struct task *task, struct env_fs *fs, const char *from,
                               const char *to)
{
    enum err e = env_fs_rename(fs, from, to, &task->text);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        return e;
    }
    e = env_fs_sync_dir(fs, task->dir->path, &task->text);
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static void rename_run(struct task *task, struct env_fs *fs)
{
    struct rename_task *t = CONTAINER_OF(task, struct rename_task, task);
    if (t->reason == NULL) {
        /* An earlier replica may have left a directory with the same offsets in its name. If it
         * cannot be removed, the rename reports that. */
        (void)dir_remove_tree(fs, t->to, false, NULL);
    }
    enum err e = commit_point_save(&t->point, fs, t->from, &task->text);
    if (e == ERR_NONE && t->may_return) {
        e = held_logs_save_topic(fs, t->from, &task->text);
    }
    task->error = e == ERR_NONE ? rename_durably(task, fs, t->from, t->to) : e;
    if (task->error == ERR_NONE && t->old.path != NULL) {
        task->error = rename_durably(task, fs, t->old.path, t->from);
    }
}

static void restore_entry(struct log_dir *dir, const struct rename_task *t)
{
    dir_entry_clear_manifest(t->entry);
    dir_entry_mark_stored(t->task.dir, t->entry);
    t->entry->clean = false;
    t->entry->recovery_point = t->old.end_offset;
    t->entry->start = t->old.start_offset;
    t->entry->high_watermark = t->old.high_watermark;
    t->entry->first_dirty_offset = 0;
    dir_purge_offset_checkpoints(dir);
    dir_remove_later(dir, t->to, 0);
}

static void rename_finished(struct task *task)
{
    struct rename_task *t = CONTAINER_OF(task, struct rename_task, task);
    struct log_dir *dir = task->dir;
    struct log *waiting = t->entry->log;
    ASSERT(t->entry->renaming);
    t->entry->renaming = false;
    if (task->error == ERR_NONE && t->old.path != NULL) {
        restore_entry(dir, t);
    } else if (task->error == ERR_NONE && t->reason == NULL) {
        env_info(dir->env, "%s: its directory was renamed to %s", t->entry->name, t->to);
        dir_entry_discard(dir, t->entry);
    } else if (task->error == ERR_NONE) {
        (void)held_logs_list(dir, t->to);
        env_warn(dir->env,
                 "%s: %s. Its directory was renamed to %s; `barnabas set-aside list` shows how "
                 "long it is kept",
                 t->entry->name, t->reason, t->to);
        dir_entry_discard(dir, t->entry);
    } else {
        err_wrap(&task->text, "cannot rename stray replica %s", t->from);
        if (task->error != ERR_NO_SPACE) {
            dir_fail(dir, task->error, &task->text);
        } else if (t->done == NULL) {
            env_warn(dir->env, "%s; free disk space, and the broker tries again", task->text.text);
            dir_entry_defer_rename(dir, t->entry);
        }
    }
    if (waiting != NULL) {
        task->dir->hooks->on_rename(waiting);
    }
    if (t->done != NULL) {
        t->done(t->ctx, task->error, &task->text);
    }
}

static void rename_release(struct task *task)
{
    struct rename_task *t = CONTAINER_OF(task, struct rename_task, task);
    mem_free(t->from);
    mem_free(t->to);
    mem_free(t->reason);
    mem_free(t->old.path);
}

static const char *start_rename(struct log_dir *dir, const char *topic, int32_t partition,
                                const char *reason, bool may_return, const struct outdated_log *old,
                                log_done_fn *done, void *ctx)
{
    static const struct task_ops task_ops = {rename_run, rename_finished, rename_release};
    ASSERT(dir->ready && dir->close.state == DIR_CLOSE_NONE);
    struct dir_entry *entry = dir_find_or_add_entry(dir, topic, partition);
    ASSERT((entry->on_disk || old != NULL) && entry->log == NULL && !entry->renaming);
    entry->renaming = true;
    struct rename_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->entry = entry;
    task->from = path_join(dir->path, entry->name);
    task->may_return = may_return;
    if (may_return) {
        task->to = held_logs_stray_path(dir, entry);
        task->point = dir_commits_to_save(dir, entry);
    } else if (old != NULL && old->path == NULL) {
        task->to = remnant_outdated_path(dir, topic, partition, old);
    } else {
        task->to = dir_unique_path(dir, topic, partition, reason != NULL ? "-stray" : "-delete");
    }
    if (old != NULL && old->path != NULL) {
        task->old = *old;
        task->old.path = mem_strdup(old->path);
    }
    task->reason = reason != NULL ? mem_strdup(reason) : NULL;
    task->done = done;
    task->ctx = ctx;
    task_submit(&task->task, dir->bulk_queue);
    return task->to;
}

void log_dir_rename_stray(struct log_dir *dir, const char *topic, int32_t partition,
                          const char *reason, log_done_fn *done, void *ctx)
{
    (void)start_rename(dir, topic, partition, reason, false, NULL, done, ctx);
}

void log_dir_rename_unassigned(struct log_dir *dir, const char *topic, int32_t partition,
                               const struct uuid *rejected_id, const char *reason,
                               log_done_fn *done, void *ctx)
{
    const struct uuid *id = &dir_find_entry(dir, topic, partition)->topic_id;
    bool may_return = !uuid_is_zero(id) && (rejected_id == NULL || !uuid_equal(id, rejected_id));
    (void)start_rename(dir, topic, partition, reason, may_return, NULL, done, ctx);
}

const char *log_dir_rename_outdated(struct log_dir *dir, const char *topic, int32_t partition,
                                    const struct outdated_log *kept, log_done_fn *done, void *ctx)
{
    return start_rename(dir, topic, partition, NULL, false, kept, done, ctx);
}

void log_dir_put_back(struct log_dir *dir, const char *topic, int32_t partition,
                      const struct outdated_log *old, log_done_fn *done, void *ctx)
{
    (void)start_rename(dir, topic, partition, NULL, false, old, done, ctx);
}

void log_dir_remove_stray(struct log_dir *dir, const char *path)
{
    remnant_remove(dir, path, false); /* A crash must not leave a part of it under this name. */
}
