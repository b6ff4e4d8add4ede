/* Estimates and measures the free space of a log directory, and decides which logs may use the
 * reserve. lifecycle/disk_full.c takes over once a write has run out of space. */
#include "broker/log/state/volume.h"
#include "broker/log/log_internal.h"

enum {
    /* When free space falls below this multiple of the space reserved for the metadata log, it is
     * checked before every write. */
    LOW_SPACE_FACTOR = 4
};

void dir_record_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes)
{
    volume_record_space(dir, free_bytes, total_bytes);
    dir->space.sampled_ms = env_now_ms(dir->env);
    if (free_bytes < set_aside_margin_bytes(total_bytes)) {
        set_aside_reclaim(dir, 0);
    }
}

static bool log_frees_space(const struct log *log)
{
    return log->config->frees_space ||
           (log->blocks_uploads && log->config->tiered && log->dir->space.full);
}

bool disk_space_may_use_reserve(const struct log *log)
{
    return log->owner.events->full == NULL || log_frees_space(log);
}

bool log_full(const struct log *log)
{
    const struct log_writer *writer = &log->activity->writer;
    return log_dir_full(log->dir) && log->owner.events->full != NULL &&
           (!log_frees_space(log) || (writer->lacks_space && log->written < log->assigned));
}

/* The metadata log skips the free space check, because the reserved disk space is meant for it. A
 * log that is closing also skips the check, so that it can shut down cleanly. */
bool disk_space_charge(struct log *log, int64_t bytes)
{
    struct log_dir *dir = log->dir;
    int64_t now = env_now_ms(dir->env);
    bool sample_is_stale = now - dir->space.sampled_ms >= DISK_SPACE_POLL_MS;
    volume_charge(dir, bytes);
    if (log->owner.events->full == NULL || log->state != LOG_OPEN ||
        (!sample_is_stale && !dir->space.full &&
         dir->space.free_bytes >= LOW_SPACE_FACTOR * log_reserved_bytes(dir->space.total_bytes))) {
        return false;
    }
    /* The caller's write will query the free disk space. Update the timestamp now, so that other
     * logs do not repeat the query. */
    dir->space.sampled_ms = now;
    return true;
}

void disk_space_measure(struct task *task, struct env_fs *fs)
{
    struct space_task *t = CONTAINER_OF(task, struct space_task, task);
    task->error = env_fs_space(fs, task->dir->path, &t->free_bytes, &t->total_bytes, &task->text);
}

static void refresh_finished(struct task *task)
{
    struct space_task *t = CONTAINER_OF(task, struct space_task, task);
    task->dir->space.refreshing = false;
    if (task->error == ERR_NONE) {
        dir_record_space(task->dir, t->free_bytes, t->total_bytes);
    } else {
        dir_fail(task->dir, task->error, &task->text);
    }
}

void disk_space_refresh(struct log_dir *dir)
{
    static const struct task_ops task_ops = {disk_space_measure, refresh_finished, NULL};
    if (!dir->space.full && !dir->space.refreshing && !dir->failed) {
        struct space_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
        dir->space.refreshing = true;
        task_submit(&task->task, dir->checkpoint_queue);
    }
}

void disk_space_notify_blocked(struct log *log)
{
    if (log->state == LOG_OPEN && !log->failed && !log->activity->writer.busy &&
        log->written < log->assigned && !log->dir->space.is_reclaiming &&
        (!log_frees_space(log) || log_full(log))) {
        log_notify_owner(log, LOG_EVENT_FULL);
    }
}
