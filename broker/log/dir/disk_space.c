/* Handles a full disk.
 *
 * A write that fails with ENOSPC stays pending. The directory is marked as full, and its free space
 * is polled once a second. Meanwhile appends are rejected, reads continue, and deletions skip their
 * checkpoint and delay. When space is available, all pending writes are retried.
 * The metadata log may use the reserved space, and a log that frees space may use up to half of it.
 * Reclaimable items (set_aside.h) are erased first, and until then appends only wait.
 *
 * ENOSPC from a sync is different: data may have been lost, so the directory goes offline. */
#include "broker/log/state/volume.h"
#include "broker/log/log_internal.h"

enum {
    POLL_INTERVAL_MS = 1000,
    RECLAIM_POLL_MS = 5,
    LOG_INTERVAL_MS = 60000,
    RESERVED_BYTES = 16 << 20,
    /* When free space falls below this multiple of the space reserved for the metadata log, it is
     * checked before every write. */
    LOW_SPACE_FACTOR = 4
};

/* Space is reserved for the metadata log, so that a broker with a full disk can still receive topic
 * deletions and leader changes. */
int64_t log_reserved_bytes(int64_t total_bytes)
{
    return total_bytes / 16 < RESERVED_BYTES ? total_bytes / 16 : RESERVED_BYTES;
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
    bool sample_is_stale = now - dir->space.sampled_ms >= POLL_INTERVAL_MS;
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

struct poll_task {
    struct task task;
    int64_t free_bytes;
    int64_t total_bytes;
};

static void poll_run(struct task *task, struct env_fs *fs)
{
    struct poll_task *t = CONTAINER_OF(task, struct poll_task, task);
    task->error = env_fs_space(fs, task->dir->path, &t->free_bytes, &t->total_bytes, &task->text);
}

/* Reports a full log directory, at most once a minute. Free space is rechecked every second, and a
 * disk that is out of inodes or quota passes that check, so its writes can fail every second. */
static void report_full(struct log_dir *dir, const char *reason)
{
    int64_t now = env_now_ms(dir->env);
    if (dir->space.full_logged ||
        (dir->space.full_logged_ms != 0 && now - dir->space.full_logged_ms < LOG_INTERVAL_MS)) {
        return;
    }
    env_error(
        dir->env,
        "log directory %s is full: producers get KAFKA_STORAGE_ERROR, while reads continue. Free "
        "disk space, delete topics or shorten their retention; writes are retried every second: %s",
        dir->path, reason);
    dir->space.full_logged = true;
    dir->space.full_logged_ms = now > 0 ? now : 1;
}

static void report_recovered(struct log_dir *dir)
{
    if (dir->space.full_logged) {
        env_info(dir->env, "log directory %s has %lld bytes free and accepts writes again",
                 dir->path, (long long)dir->space.free_bytes);
        dir->space.full_logged = false;
    }
}

static void schedule_poll(struct log_dir *dir)
{
    env_timer_after(dir->env, &dir->space.poll_timer,
                    dir->space.is_reclaiming ? RECLAIM_POLL_MS : POLL_INTERVAL_MS);
}

static void resume_writes(struct log_dir *dir)
{
    dir->space.full = false;
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        struct log *log = entry->log;
        if (log == NULL) {
            continue;
        }
        log_unblock_delete(log);
        if (log->state == LOG_OPEN) {
            epoch_checkpoint_schedule(log);
            write_queue_schedule(log);
        } else {
            log_schedule_close_step(log);
        }
    }
    if (dir->checkpoints.pending_mask != 0) {
        env_post(dir->env, &dir->checkpoints.post);
    }
}

/* Returns the total size of the batches that are queued in this directory. */
static int64_t waiting_bytes(const struct log_dir *dir)
{
    int64_t bytes = 0;
    LIST_FOREACH(active, &dir->active.logs) {
        LIST_FOREACH(node, &active_log_of(active)->activity->writer.batches) {
            bytes += (int64_t)CONTAINER_OF(node, struct pending_batch, node)->batch.size;
        }
    }
    return bytes;
}

/* Retries the work that may proceed on a full disk: writes to the reserve, and segment deletions.
 */
static void retry_urgent_work(struct log_dir *dir)
{
    for (size_t i = 0; i < dir->stored_count; i++) {
        struct log *log = dir->stored[i]->log;
        if (log == NULL || (!disk_space_may_use_reserve(log) && !log_is_truncating(log) &&
                            log->activity->retention.checkpoint == 0)) {
            continue;
        }
        write_queue_schedule(log);
        /* A truncation frees space but may require a checkpoint write first, so attempt that write
         * even though the disk is full. */
        if (log_is_truncating(log)) {
            dir->checkpoints.urgent = true;
            env_post(dir->env, &dir->checkpoints.post);
        }
    }
}

static void poll_finished(struct task *task)
{
    struct poll_task *t = CONTAINER_OF(task, struct poll_task, task);
    struct log_dir *dir = task->dir;
    if (!dir->space.full || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    /* The free space query failed. Take the directory offline now, because writes are paused and
     * would not detect the disk failure. */
    if (task->error != ERR_NONE) {
        dir_fail(dir, task->error, &task->text);
        return;
    }
    dir_record_space(dir, t->free_bytes, t->total_bytes);
    if (t->free_bytes < log_reserved_bytes(t->total_bytes) + waiting_bytes(dir)) {
        report_full(dir, "there is not enough free space for the queued writes");
        set_aside_reclaim(dir, waiting_bytes(dir));
        retry_urgent_work(dir);
        schedule_poll(dir);
        return;
    }
    resume_writes(dir);
    report_recovered(dir);
}

static void refuse_writes(struct log_dir *dir, const char *reason);

/* If the freed space does not suffice, the next write fails again. */
static void poll_reclaim(struct log_dir *dir)
{
    dir->space.is_reclaiming = !dir->space.was_freed && set_aside_is_reclaiming(dir);
    if (dir->space.is_reclaiming) {
        schedule_poll(dir);
    } else if (dir->space.was_freed) {
        dir->space.was_freed = false;
        resume_writes(dir);
    } else {
        refuse_writes(dir, "a write has failed for lack of space");
    }
}

static void poll_due(struct env_timer *timer)
{
    static const struct task_ops task_ops = {poll_run, poll_finished, NULL};
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, space.poll_timer);
    ASSERT(dir->space.full);
    if (dir->space.is_reclaiming) {
        poll_reclaim(dir);
        return;
    }
    struct poll_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task_submit(&task->task, dir->checkpoint_queue);
}

static void refresh_finished(struct task *task)
{
    struct poll_task *t = CONTAINER_OF(task, struct poll_task, task);
    task->dir->space.refreshing = false;
    if (task->error == ERR_NONE) {
        dir_record_space(task->dir, t->free_bytes, t->total_bytes);
    } else {
        dir_fail(task->dir, task->error, &task->text);
    }
}

void disk_space_refresh(struct log_dir *dir)
{
    static const struct task_ops task_ops = {poll_run, refresh_finished, NULL};
    if (!dir->space.full && !dir->space.refreshing && !dir->failed) {
        struct poll_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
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

/* Called for each log when the disk fills up. Resumes a pending close or segment deletion, cancels
 * a pending open during shutdown, and reports blocked appends to the log's owner. */
static void on_disk_full(struct log *log)
{
    if (log->state == LOG_CLOSING) {
        log_schedule_close_step(log);
    } else if (log->activity->retention.checkpoint != 0) {
        write_queue_schedule(log);
    } else if (log->dir->shutting_down) {
        log_open_step(log);
    }
    disk_space_notify_blocked(log);
}

void disk_space_mark_full(struct log_dir *dir, const struct err_text *text)
{
    if (dir->space.full || dir->failed || dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    dir->space.full = true;
    dir->space.poll_timer.fire = poll_due;
    if (!dir->space.was_freed) {
        set_aside_on_failed_write(dir);
    }
    set_aside_reclaim(dir, waiting_bytes(dir));
    dir->space.is_reclaiming = dir->space.was_freed || set_aside_is_reclaiming(dir);
    if (dir->space.is_reclaiming) {
        schedule_poll(dir);
    } else {
        refuse_writes(dir, text->text);
    }
}

static void refuse_writes(struct log_dir *dir, const char *reason)
{
    report_full(dir, reason);
    dir_run_deletions_now(dir);
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->log != NULL) {
            on_disk_full(entry->log);
        }
    }
    schedule_poll(dir);
}

void log_dir_begin_shutdown(struct log_dir *dir)
{
    dir->shutting_down = true;
    journal_request_checkpoint(dir);
    LIST_FOREACH(node, &dir->active.logs) {
        log_unblock_delete(active_log_of(node));
        log_schedule_close_step(active_log_of(node));
    }
    dir_resume_opening(dir);
}

void disk_space_stop_polling(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->space.poll_timer);
    dir->space.full = false;
}
