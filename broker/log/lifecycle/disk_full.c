/* Handles a full disk.
 *
 * A write that fails with ENOSPC stays pending. The directory is marked as full, and its free space
 * is polled once a second. Meanwhile appends are rejected, reads continue, and deletions skip their
 * offset checkpoint and delay. When space is available, all pending writes are retried.
 * The metadata log may use the reserved space, and a log that frees space may use up to half of it.
 * Reclaimable items (set_aside.h) are erased first, and until then appends only wait.
 *
 * ENOSPC from a sync is different: data may have been lost, so the directory goes offline.
 *
 * The full directory's leaders hand over to followers with space. Its followers leave the ISR after
 * about two seconds if the brokers have Describe on the cluster, and rejoin once 32 MiB is free. */
#include "broker/log/log_internal.h"

enum { RECLAIM_POLL_MS = 5, LOG_INTERVAL_MS = 60000 };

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
                    dir->space.is_reclaiming ? RECLAIM_POLL_MS : DISK_SPACE_POLL_MS);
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
        /* A truncation frees space but may require an offset checkpoint write first, so attempt
         * that write even though the disk is full. */
        if (log_is_truncating(log)) {
            dir->checkpoints.urgent = true;
            env_post(dir->env, &dir->checkpoints.post);
        }
    }
}

static void poll_finished(struct task *task)
{
    struct space_task *t = CONTAINER_OF(task, struct space_task, task);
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
        dir->space.is_blocked = false;
        report_full(dir, "there is not enough free space for the queued writes");
        set_aside_reclaim(dir, waiting_bytes(dir));
        retry_urgent_work(dir);
        schedule_poll(dir);
        return;
    }
    dir->space.resumed_ms = env_now_ms(dir->env);
    resume_writes(dir);
    report_recovered(dir);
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
    static const struct task_ops task_ops = {disk_space_measure, poll_finished, NULL};
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, space.poll_timer);
    ASSERT(dir->space.full);
    if (dir->space.is_reclaiming) {
        poll_reclaim(dir);
        return;
    }
    struct space_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task_submit(&task->task, dir->checkpoint_queue);
}

void dir_pause_writes(struct log_dir *dir, const struct err_text *text)
{
    dir->space.poll_timer.fire = poll_due;
    dir->space.is_blocked = dir->space.resumed_ms > 0 &&
                            env_now_ms(dir->env) - dir->space.resumed_ms < DISK_SPACE_POLL_MS;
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

void disk_space_stop_polling(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->space.poll_timer);
    dir->space.full = false;
}
