/* Assigns the cells of the commit points.
 *
 * Happy path: a group commit writes and syncs its logs' cells after their segments.
 *
 * Failure modes: while a full disk prevents the creation of the file, commits have no points.
 * Recovery then takes damage above the offset checkpoints for a torn write. */
#include "broker/log/files/dir_commits.h"

#include "broker/log/log_internal.h"

struct commit_point dir_commits_prepare(struct log *log, enum commit_cell cell, uint32_t tag,
                                        int64_t end_offset)
{
    struct dir_commits *commits = &log->dir->commits;
    if (commits->file == NULL || log->entry == NULL ||
        (log_is_truncating(log) && tag == log->journal_tag)) {
        return (struct commit_point){0};
    }
    if (log->entry->commit_slot == 0) {
        log->entry->commit_slot = commits->free_count > 0
                                      ? commits->free_slots[--commits->free_count]
                                      : ++commits->slot_count;
    }
    if (!log_is_truncating(log) && end_offset <= log->truncation->offset &&
        end_offset > log->truncation->file_end_offset) {
        end_offset = log->truncation->file_end_offset; /* The log was truncated inside a gap. */
    }
    struct commit_point point = commit_point_of(log->name, tag, end_offset, &log->epochs);
    point.topic_id = log->topic_id;
    point.cell = (log->entry->commit_slot - 1) * CELLS_PER_LOG + cell;
    return point;
}

struct create_task {
    struct task task;
    struct env_file *file;
};

static void create_run(struct task *task, struct env_fs *fs)
{
    struct create_task *t = CONTAINER_OF(task, struct create_task, task);
    enum err e = commit_points_open(fs, task->dir->path, &t->file, &task->text);
    task->error = t->file != NULL ? env_fs_sync_dir(fs, task->dir->path, &task->text) : e;
}

static void create_release(struct task *task)
{
    env_file_unref(CONTAINER_OF(task, struct create_task, task)->file);
}

static void create_finished(struct task *task)
{
    struct create_task *t = CONTAINER_OF(task, struct create_task, task);
    if (t->file != NULL) {
        task->dir->commits.file = env_file_ref(t->file);
    }
    task->dir->commits.is_creating_file = false;
    if (task->error != ERR_NONE && task->error != ERR_NO_SPACE) {
        err_wrap(&task->text, "cannot create " COMMIT_POINTS_FILE);
        dir_fail(task->dir, task->error, &task->text);
    }
}

void dir_commits_ensure_file(struct log_dir *dir)
{
    static const struct task_ops task_ops = {create_run, create_finished, create_release};
    if (dir->commits.file == NULL && !dir->commits.is_creating_file && !dir->failed &&
        dir->close.state == DIR_CLOSE_NONE) {
        dir->commits.is_creating_file = true;
        task_submit(task_new(sizeof(struct create_task), dir, NULL, &task_ops),
                    dir->checkpoint_queue);
    }
}

struct commit_point dir_commits_recovered(const struct log_dir *dir, const struct dir_entry *entry)
{
    return entry->commit_slot > 0 && entry->commit_slot <= dir->commits.recovered.count
               ? dir->commits.recovered.items[entry->commit_slot - 1]
               : (struct commit_point){0};
}

struct commit_point dir_commits_to_save(const struct log_dir *dir, const struct dir_entry *entry)
{
    return entry->clean ? (struct commit_point){0} : dir_commits_recovered(dir, entry);
}

void dir_commits_fini(struct log_dir *dir)
{
    env_file_unref(dir->commits.file);
    mem_free(dir->commits.recovered.items);
    mem_free(dir->commits.free_slots);
}
