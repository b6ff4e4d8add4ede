/* Writes a directory's offset checkpoint files: periodically if an offset has changed, and on
 * demand before a truncation, deletion or compaction that depends on them.
 *
 * Recovery relies on all records below a checkpointed recovery point or high watermark being
 * durable. Both are therefore capped at the durable end offset, and are lowered on disk before a
 * log is truncated below them.
 *
 * A high watermark may pass records that only the journal holds. Replay precedes recovery, and
 * Kafka, which ignores the journal, lowers a high watermark to the log end offset
 * (UnifiedLog.updateHighWatermark). */
#include "broker/log/format/checked_file.h"
#include "broker/log/log_internal.h"
#include "broker/log/state/missing_logs.h"

struct checkpoint_task {
    struct task task;
    struct offset_checkpoint lists[OFFSET_CHECKPOINTS];
    int mask;
    uint64_t number;
    int64_t free_bytes;
    int64_t total_bytes;
};

/* Returns the offset below which all records, and the indexes of rolled segments, are synced. */
static int64_t recovery_point_of(const struct log *log)
{
    int64_t point = log_recoverable_end(log);
    size_t unflushed = log_first_unflushed(log);
    if (unflushed + 1 < log->segment_count && log->segments[unflushed]->base_offset < point) {
        point = log->segments[unflushed]->base_offset;
    }
    /* Do not advance the recovery point past a leader epoch that is not in leader-epoch-checkpoint
     * yet, because recovery rebuilds only the epochs above the recovery point. */
    if ((log_has_unsaved_epoch(log, point) || log->activity->epoch_write.state == SYNC_RUNNING) &&
        point > log->entry->submitted_recovery_point) {
        point = log->entry->submitted_recovery_point;
    }
    return point;
}

static void copy_offsets(struct dir_entry *entry, const struct log *log)
{
    if (log->truncation->state == TRUNCATION_FULL) {
        /* The whole log is being discarded and restarted at a new offset. Until the old segments
         * are gone, checkpoint a recovery point and high watermark of 0, which are valid after any
         * crash. Checkpoint the lower of the old and new log start offsets, so that recovery does
         * not treat new records as deleted. */
        entry->recovery_point = 0;
        entry->high_watermark = 0;
        entry->start = MIN(log->start, entry->start);
        return;
    }
    entry->recovery_point = recovery_point_of(log);
    entry->high_watermark = MIN(log->high_watermark, log_replayable_end(log));
    entry->start = log->start;
    ASSERT(entry->recovery_point <= log->durable);
}

void dir_entry_refresh(struct dir_entry *entry)
{
    const struct log *log = entry->log;
    if (log == NULL || log->state == LOG_OPENING || log->state == LOG_BROKEN) {
        return;
    }
    copy_offsets(entry, log);
    log->dir->checkpoints.changed_mask |=
        (entry->high_watermark != entry->submitted_high_watermark ? CHECKPOINT_HIGH_WATERMARK : 0) |
        (entry->recovery_point != entry->submitted_recovery_point ? CHECKPOINT_RECOVERY_POINT : 0) |
        (entry->start != entry->submitted_start ? CHECKPOINT_START : 0);
}

/* The entry of an idle log was refreshed when the log became idle. */
static void refresh_active_entries(struct log_dir *dir)
{
    LIST_FOREACH(node, &dir->active.logs) {
        struct dir_entry *entry = active_log_of(node)->entry;
        if (entry != NULL) {
            dir_entry_refresh(entry);
        }
    }
}

void offset_checkpoints_collect(struct log_dir *dir, int mask,
                                struct offset_checkpoint lists[OFFSET_CHECKPOINTS])
{
    refresh_active_entries(dir);
    dir->checkpoints.changed_mask &= ~mask;
    if (mask & CHECKPOINT_HIGH_WATERMARK) {
        missing_logs_add_offsets(dir, &lists[0]);
    }
    for (size_t k = 0; k < dir->stored_count; k++) {
        struct dir_entry *entry = dir->stored[k];
        if (!entry->on_disk) {
            continue;
        }
        const int64_t values[OFFSET_CHECKPOINTS] = {entry->high_watermark, entry->recovery_point,
                                                    entry->start, entry->first_dirty_offset};
        for (int i = 0; i < OFFSET_CHECKPOINTS; i++) {
            /* As in Kafka, a log start offset of 0 is omitted. */
            if ((mask & (1 << i)) && values[i] >= 0 && (i != 2 || values[i] > 0)) {
                offset_checkpoint_add(&lists[i], entry->topic, entry->partition, values[i]);
            }
        }
        if (mask & CHECKPOINT_HIGH_WATERMARK) {
            entry->submitted_high_watermark = entry->high_watermark;
        }
        if (mask & CHECKPOINT_RECOVERY_POINT) {
            entry->submitted_recovery_point = entry->recovery_point;
        }
        if (mask & CHECKPOINT_START) {
            entry->submitted_start = entry->start;
        }
    }
}

enum err offset_checkpoints_write(struct env_fs *fs, const char *dir_path,
                                  const struct offset_checkpoint lists[OFFSET_CHECKPOINTS],
                                  int mask, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (int i = 0; e == ERR_NONE && i < OFFSET_CHECKPOINTS; i++) {
        if (mask & (1 << i)) {
            LOCAL_BYTES(content);
            offset_checkpoint_format(&lists[i], &content);
            e = checked_file_replace(fs, dir_path, offset_checkpoint_names[i], &content, text);
        }
    }
    return e;
}

static void checkpoint_run(struct task *task, struct env_fs *fs)
{
    struct checkpoint_task *t = CONTAINER_OF(task, struct checkpoint_task, task);
    task->error = offset_checkpoints_write(fs, task->dir->path, t->lists, t->mask, &task->text);
    if (task->error == ERR_NONE) {
        task->error =
            env_fs_space(fs, task->dir->path, &t->free_bytes, &t->total_bytes, &task->text);
    }
}

int64_t log_durable_start(const struct log *log)
{
    return log->durable_start;
}

void log_checkpoint_start_offset(struct log *log)
{
    if (log->durable_start < log->start) {
        log->dir->checkpoints.urgent = true; /* DeleteRecords is a remedy for a full disk. */
        dir_request_offset_checkpoint(log->dir, CHECKPOINT_START);
    }
}

/* The destination of a move may already have checkpointed an older offset. The checkpoint is
 * therefore repeated when the move ends. */
static void advance_durable_start(struct log *log)
{
    int64_t start = MIN(log->entry->submitted_start, log->start);
    if (log->state == LOG_OPEN && start > log->durable_start &&
        arbiter_admits(log, ACCESS_SMALL_FILE, NULL)) {
        log->durable_start = start;
        log_notify_owner(log, LOG_EVENT_DURABLE);
    }
}

static void checkpoint_finished(struct task *task)
{
    struct checkpoint_task *t = CONTAINER_OF(task, struct checkpoint_task, task);
    struct log_dir *dir = task->dir;
    dir->checkpoints.running = false;
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot write the offset checkpoint files");
        if (task->error == ERR_NO_SPACE) {
            dir->checkpoints.pending_mask |= t->mask;
            disk_space_mark_full(dir, &task->text);
            return;
        }
        dir_fail(dir, task->error, &task->text);
        return;
    }
    dir->checkpoints.completed = t->number;
    dir_record_space(dir, t->free_bytes, t->total_bytes);
    for (size_t k = 0; k < dir->stored_count; k++) {
        struct dir_entry *entry = dir->stored[k];
        if (t->mask & CHECKPOINT_RECOVERY_POINT) {
            entry->checkpointed_recovery_point = entry->submitted_recovery_point;
        }
        if (t->mask & CHECKPOINT_HIGH_WATERMARK) {
            entry->checkpointed_high_watermark = entry->submitted_high_watermark;
        }
        if ((t->mask & CHECKPOINT_START) && entry->log != NULL) {
            advance_durable_start(entry->log);
        }
    }
    dir->hooks->on_checkpoint(dir);
    if (dir->checkpoints.pending_mask != 0) {
        env_post(dir->env, &dir->checkpoints.post);
    }
}

static void checkpoint_release(struct task *task)
{
    struct checkpoint_task *t = CONTAINER_OF(task, struct checkpoint_task, task);
    for (int i = 0; i < OFFSET_CHECKPOINTS; i++) {
        offset_checkpoint_free(&t->lists[i]);
    }
}

static void checkpoint_start(struct env_post *post)
{
    static const struct task_ops task_ops = {checkpoint_run, checkpoint_finished,
                                             checkpoint_release};
    struct log_dir *dir = CONTAINER_OF(post, struct log_dir, checkpoints.post);
    if (dir->checkpoints.running || dir->failed || (dir->space.full && !dir->checkpoints.urgent) ||
        dir->checkpoints.pending_mask == 0) {
        return;
    }
    dir->checkpoints.urgent = false;
    struct checkpoint_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->mask = dir->checkpoints.pending_mask;
    task->number = dir->checkpoints.requested;
    offset_checkpoints_collect(dir, task->mask, task->lists);
    dir->checkpoints.pending_mask = 0;
    dir->checkpoints.running = true;
    task_submit(&task->task, dir->checkpoint_queue);
}

static bool offsets_changed(struct log_dir *dir, int mask)
{
    refresh_active_entries(dir);
    return (dir->checkpoints.changed_mask & mask) != 0;
}

static void high_watermark_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, checkpoints.high_watermark_timer);
    env_post(dir->env, &dir->active.release_post);
    if (offsets_changed(dir, CHECKPOINT_HIGH_WATERMARK)) {
        dir_request_offset_checkpoint(dir, CHECKPOINT_HIGH_WATERMARK);
    } else {
        disk_space_refresh(dir);
    }
    env_timer_after(dir->env, timer, dir->checkpoints.high_watermark_interval_ms);
}

static void recovery_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, checkpoints.recovery_timer);
    if (offsets_changed(dir, CHECKPOINT_RECOVERY_POINT | CHECKPOINT_START)) {
        dir_request_offset_checkpoint(dir, CHECKPOINT_RECOVERY_POINT | CHECKPOINT_START);
    }
    env_timer_after(dir->env, timer, dir->checkpoints.recovery_interval_ms);
}

void offset_checkpoints_start(struct log_dir *dir)
{
    dir->checkpoints.high_watermark_timer.fire = high_watermark_due;
    dir->checkpoints.recovery_timer.fire = recovery_due;
    env_timer_after(dir->env, &dir->checkpoints.high_watermark_timer,
                    dir->checkpoints.high_watermark_interval_ms);
    env_timer_after(dir->env, &dir->checkpoints.recovery_timer,
                    dir->checkpoints.recovery_interval_ms);
}

void log_dir_configure_offset_checkpoints(struct log_dir *dir, int64_t high_watermark_ms,
                                          int64_t recovery_point_ms)
{
    ASSERT(high_watermark_ms > 0 && recovery_point_ms > 0);
    dir->checkpoints.high_watermark_interval_ms = high_watermark_ms;
    dir->checkpoints.recovery_interval_ms = recovery_point_ms;
    if (dir->ready && !dir->failed && dir->close.state == DIR_CLOSE_NONE) {
        offset_checkpoints_start(dir);
    }
}

void offset_checkpoints_stop(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->checkpoints.high_watermark_timer);
    env_timer_cancel(dir->env, &dir->checkpoints.recovery_timer);
    env_post_cancel(dir->env, &dir->checkpoints.post);
}

void offset_checkpoints_init(struct log_dir *dir)
{
    env_post_init(&dir->checkpoints.post, checkpoint_start);
}
