/* Assigns the cells of the commit points, and syncs them in the background.
 *
 * Happy path: a group commit writes its logs' cells to the page cache, which survives a crash of
 * the process. No commit waits for their sync.
 *
 * Failure modes: a power loss undoes the points of the last SYNC_DELAY_MS. Recovery then takes
 * damage in those commits for a torn write, unless they are in the journal. */
#include "broker/log/log_internal.h"

enum { SYNC_DELAY_MS = 100 };

struct commit_point dir_commits_prepare(struct log *log, enum commit_cell cell, uint32_t marker,
                                        int64_t end_offset)
{
    struct dir_commits *commits = &log->dir->commits;
    if (commits->file == NULL || log->entry == NULL ||
        (log_is_truncating(log) && marker == log->journal_marker)) {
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
    struct commit_point point = commit_point_of(log->name, marker, end_offset, &log->epochs);
    point.cell = (log->entry->commit_slot - 1) * CELLS_PER_LOG + cell;
    return point;
}

struct sync_task {
    struct task task;
    struct env_file *created;
};

/* The file is missing if the disk was full when the directory was opened. */
static void sync_run(struct task *task, struct env_fs *fs)
{
    struct sync_task *t = CONTAINER_OF(task, struct sync_task, task);
    const struct log_dir *dir = task->dir;
    if (dir->commits.file != NULL) {
        task->error = env_fs_sync_data(fs, dir->commits.file, &task->text);
        return;
    }
    enum err e = commit_points_open(fs, dir->path, &t->created, &task->text);
    task->error = t->created != NULL ? env_fs_sync_dir(fs, dir->path, &task->text) : e;
}

static void sync_release(struct task *task)
{
    env_file_unref(CONTAINER_OF(task, struct sync_task, task)->created);
}

static void sync_finished(struct task *task)
{
    struct sync_task *t = CONTAINER_OF(task, struct sync_task, task);
    if (t->created != NULL) {
        task->dir->commits.file = env_file_ref(t->created);
    }
    task->dir->commits.sync_running = false;
    if (task->error != ERR_NONE && task->error != ERR_NO_SPACE) {
        err_wrap(&task->text, "cannot sync " COMMIT_POINTS_FILE);
        dir_fail(task->dir, task->error, &task->text);
    }
}

static void on_sync_timer(struct env_timer *timer)
{
    static const struct task_ops task_ops = {sync_run, sync_finished, sync_release};
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, commits.sync_timer);
    if (dir->commits.sync_running) {
        dir_commits_schedule_sync(dir);
    } else if (!dir->failed && dir->close.state == DIR_CLOSE_NONE) {
        dir->commits.sync_running = true;
        task_submit(task_new(sizeof(struct sync_task), dir, NULL, &task_ops),
                    dir->checkpoint_queue);
    }
}

void dir_commits_schedule_sync(struct log_dir *dir)
{
    if (!env_timer_armed(&dir->commits.sync_timer)) {
        dir->commits.sync_timer.fire = on_sync_timer;
        env_timer_after(dir->env, &dir->commits.sync_timer, SYNC_DELAY_MS);
    }
}

struct commit_point dir_commits_recovered(const struct log_dir *dir, const struct dir_entry *entry)
{
    return entry->commit_slot > 0 && entry->commit_slot <= dir->commits.recovered.count
               ? dir->commits.recovered.items[entry->commit_slot - 1]
               : (struct commit_point){0};
}

void dir_commits_release_slot(struct log_dir *dir, const struct dir_entry *entry)
{
    struct dir_commits *commits = &dir->commits;
    if (entry->commit_slot > 0) {
        *MEM_PUSH(commits->free_slots, commits->free_count, commits->free_capacity) =
            entry->commit_slot;
    }
}

void dir_commits_fini(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->commits.sync_timer);
    env_file_unref(dir->commits.file);
    mem_free(dir->commits.recovered.items);
    mem_free(dir->commits.free_slots);
}
