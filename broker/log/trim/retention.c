/* Advances the log start offset for DeleteRecords, followers and retention, and deletes segments.
 *
 * The offset changes immediately. The segments below it are deleted in three steps: the log start
 * offset is checkpointed, the files are renamed to .deleted (oldest first), and they are removed
 * after file.delete.delay.ms. After a crash, the next start removes the remaining files.
 *
 * Local retention of a tiered log advances only the local log start offset. After a restart, that
 * is the base offset of the first segment, as in Kafka. LOCAL_START_FILE is raised first.
 *
 * Known limits:
 * - After a restart, retention.ms can stop at a damaged range until the range is repaired or
 *   skipped. A range without an intact copy can expire early if message.timestamp.after.max.ms
 *   has been lowered.
 * - After a restart, records without timestamps expire by their file's modification time, as in
 *   Kafka. The broker allows for each lag of its wall clock that it has noticed
 *   (clock_file_time_ms()). After a lag that it has not noticed, such as one under Kafka or
 *   0.12.0, they expire too early. */
#include "broker/env/trusted_clock.h"
#include "broker/log/files/delayed_delete.h"
#include "broker/log/format/local_start_file.h"
#include "broker/log/repair/damage_list.h"
#include "broker/log/trim/tiering.h"

struct drop_task {
    struct task task;
    int64_t *bases;
    size_t base_count;
    int64_t next_base; /* the base offset of the first segment that remains */
    bool creates_next; /* That segment has no file yet. */
    bool tiered;
    int64_t replay_start;
    struct saved_start saved_start; /* for LOCAL_START_FILE; its base offset is -1 without one */
    bool checkpointed; /* A checkpointed log start offset has passed all the segments. */
};

static void drop_release(struct task *task)
{
    struct drop_task *t = CONTAINER_OF(task, struct drop_task, task);
    mem_free(t->bases);
}

/* Adds the suffix .deleted to one of a segment's files. A missing file is ignored. */
static enum err rename_to_deleted(struct drop_task *t, struct env_fs *fs, int64_t base_offset,
                                  const char *suffix)
{
    char deleted[32];
    snprintf(deleted, sizeof deleted, "%s.deleted", suffix);
    AUTO_FREE char *from = segment_path(t->task.path, base_offset, suffix);
    AUTO_FREE char *to = segment_path(t->task.path, base_offset, deleted);
    enum err e = env_fs_rename(fs, from, to, &t->task.text);
    if (e == ERR_NO_SPACE) {
        /* The disk is too full even for a rename, so skip file.delete.delay.ms and delete at
         * once. */
        e = env_fs_unlink(fs, from, &t->task.text);
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err drop_segment(struct drop_task *t, struct env_fs *fs, int64_t base_offset)
{
    if (!t->checkpointed) {
        /* A segment that reappears after a crash is served again. It must then have its .txnindex,
         * and the later segments, or recovery would treat the gap after it as data loss. */
        RETURN_IF_ERROR(rename_to_deleted(t, fs, base_offset, ".log"));
        RETURN_IF_ERROR(env_fs_sync_dir(fs, t->task.path, &t->task.text));
    }
    for (size_t i = 0; i < segment_file_kind_count; i++) {
        RETURN_IF_ERROR(rename_to_deleted(t, fs, base_offset, segment_file_kinds[i].suffix));
    }
    return ERR_NONE;
}

/* Any replica may have to export the remaining segments, each with the producer state at its end.
 * That state can only be replayed from a snapshot at the first of them. Damage or a full disk must
 * not prevent the deletion, and recovery has a later snapshot (snapshot_covered_segments). */
static enum err save_first_snapshot(struct drop_task *t, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    bool replayed = false;
    enum err e = ERR_NONE;
    if (snapshot_read_or_replay(fs, t->task.path, t->bases, t->base_count, t->replay_start,
                                t->next_base, t->next_base, &content, &replayed,
                                NULL) == ERR_NONE &&
        replayed) {
        AUTO_FREE char *path = segment_path(t->task.path, t->next_base, ".snapshot");
        e = env_fs_replace(fs, path, content.data, content.size, &t->task.text);
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static void drop_run(struct task *task, struct env_fs *fs)
{
    struct drop_task *t = CONTAINER_OF(task, struct drop_task, task);
    enum err e = ERR_NONE;
    if (t->creates_next) {
        /* Create the empty active segment before deleting all the others, so that its file name
         * preserves the log end offset. */
        struct env_file *file = NULL;
        e = segment_open_file(fs, t->task.path, t->next_base, ".log",
                              ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file, &task->text);
        env_file_unref(file);
        if (e == ERR_NONE) {
            e = env_fs_sync_dir(fs, t->task.path, &task->text);
        }
    }
    if (e == ERR_NONE && t->tiered) {
        e = save_first_snapshot(t, fs);
    }
    if (e == ERR_NONE && t->saved_start.base_offset >= 0) {
        e = local_start_file_write(fs, task->path, &t->saved_start, &task->text);
    }
    for (size_t i = 0; e == ERR_NONE && i < t->base_count; i++) {
        e = drop_segment(t, fs, t->bases[i]);
    }
    task->error = e;
}

static void drop_finished(struct task *task)
{
    struct drop_task *t = CONTAINER_OF(task, struct drop_task, task);
    struct log *log = task->log;
    log->saved_local_start = t->saved_start.base_offset;
    if (task->error == ERR_NO_SPACE) {
        struct log_activity *activity = log_activate(log);
        activity->retention.checkpoint = dir_request_offset_checkpoint(log->dir, CHECKPOINT_START);
    }
    if (task_handle_write_error(task, "delete segments of")) {
        return;
    }
    for (size_t i = 0; i < t->base_count; i++) {
        struct segment *first = log->segments[i];
        ASSERT(first->base_offset == t->bases[i]);
        AUTO_FREE char *path = segment_path(t->task.path, first->base_offset, "");
        delayed_delete_schedule(log, path, true, first->size);
        log_resize(log, -first->size);
        segment_free(first);
    }
    ARRAY_REMOVE(log->segments, log->segment_count, 0, t->base_count);
    txns_keep(&log_edit_producers(log)->aborted, log->segments[0]->base_offset, INT64_MAX);
    producer_memory_recount(log);
    /* If the job deleted every segment, it also created the file of a new, empty active segment.
     * Record that this file exists. */
    if (t->creates_next && log->segments[0]->base_offset == t->next_base) {
        log->segments[0]->exists = true;
    }
}

static bool below_start(const struct log *log, size_t i)
{
    return i + 1 < log->segment_count && log->segments[i + 1]->base_offset <= log->local_start;
}

/* Returns true if retention may delete the segment now. Normally it must be flushed first, which
 * writes any producer snapshot. On a full disk this is not required, because the flush
 * itself needs space. The arbiter then waits for the journal, because a crash can undo the
 * deletion, and later journal checkpoints would not sync the file. */
static bool is_deletable(struct log *log, const struct segment *segment)
{
    return (segment->flushed || (log->dir->space.full && segment->end_offset <= log->written)) &&
           arbiter_request(log, ACCESS_REMOVE, segment);
}

void retention_step(struct log *log)
{
    static const struct task_ops task_ops = {drop_run, drop_finished, drop_release};
    if (log->activity->retention.checkpoint == 0 || !arbiter_admits(log, ACCESS_STATE, NULL)) {
        return;
    }
    /* Normally the new log start offset is checkpointed before segments are deleted. A full disk
     * may have no space for the offset checkpoint, so delete first. After a crash, the log then
     * starts at its first remaining record. A tiered log cannot, and relies on LOCAL_START_FILE. */
    bool checkpointed = log->dir->checkpoints.completed >= log->activity->retention.checkpoint;
    if (!checkpointed && !log->dir->space.full) {
        return;
    }
    size_t count = 0;
    while (below_start(log, count) && is_deletable(log, log->segments[count])) {
        count++;
    }
    bool more = below_start(log, count);
    if (!log->dir->space.full) {
        /* Unless the missing snapshot is being written, the next retention check tries again. */
        size_t covered = snapshot_covered_segments(log, count);
        more = covered == count ? more
                                : ARRAY_ANY(segment, log->segments, log->segment_count,
                                            (*segment)->snapshot == SNAPSHOT_PENDING);
        count = covered;
    }
    if (count == 0) {
        log_activate(log)->retention.checkpoint = more ? log->activity->retention.checkpoint : 0;
        return;
    }
    struct drop_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    task->next_base = log->segments[count]->base_offset;
    task->creates_next = !log->segments[count]->exists;
    task->replay_start = log_replay_start(log);
    bool saves_start = log->saved_local_start >= 0 || (log->config->tiered && !checkpointed);
    task->saved_start = (struct saved_start){.base_offset = saves_start ? task->next_base : -1,
                                             .log_start_offset = MIN(log->start, task->next_base),
                                             .lacks_checkpoint = !checkpointed};
    task->tiered = log->config->tiered;
    task->checkpointed = checkpointed && !task->tiered;
    task->bases = log_base_offsets(log, count);
    task->base_count = count;
    log_activate(log)->retention.checkpoint = more ? log->activity->retention.checkpoint : 0;
    task->task.claim.segment_count = count;
    arbiter_submit(&task->task, ACCESS_REMOVE, log->segments[0], log_queue(log, LOG_QUEUE_BULK));
}

/* Starts deleting the segments below the log start offset, if there are any. */
static void delete_below_start(struct log *log)
{
    if (below_start(log, 0)) {
        /* Only the high watermark shows that a tiered log's deleted records were committed. */
        struct log_activity *activity = log_activate(log);
        activity->retention.checkpoint = dir_request_offset_checkpoint(
            log->dir, CHECKPOINT_START | (log->config->tiered ? CHECKPOINT_HIGH_WATERMARK : 0));
        /* Segment deletion normally starts after the log start offset is checkpointed. Schedule it
         * now too, because on a full disk it runs without the checkpoint. */
        write_queue_schedule(log);
    }
}

static void advance_local_start(struct log *log, int64_t offset)
{
    ASSERT(offset <= log->assigned);
    log_activate(log); /* Offset checkpoints look for changed offsets only in active logs. */
    if (offset <= log->local_start) {
        return;
    }
    log->local_start = offset;
    damage_list_remove(log, 0, offset);
    log->high_watermark = MAX(log->high_watermark, offset);
    delete_below_start(log);
}

void log_advance_start(struct log *log, int64_t offset)
{
    ASSERT(log->state == LOG_OPEN);
    if (log->failed || offset <= log->start) {
        return;
    }
    if (log->discarded.additions > 0) {
        /* Set-aside records must go when a client deletes all records, but a follower is not told
         * why its log start offset advances. It assumes such a deletion if the log becomes empty
         * although its records have not expired. Expiry does not count, because the set-aside
         * records may be newer than the expired ones. */
        struct log_view view = log_view_of(log);
        log->discarded.is_purged =
            offset == log->assigned && policy_start_by_time(&view, offset) < offset;
    }
    log->start = offset;
    log_checkpoint_start_offset(log);
    discarded_expire(log);
    log->epoch_file.dirty = epochs_truncate_start(&log->epochs, offset) || log->epoch_file.dirty;
    epoch_checkpoint_schedule(log);
    advance_local_start(log, offset);
    if (log->producers->damage.lacks_snapshot) {
        damage_schedule(log); /* The snapshot may no longer be needed. */
    }
    log_report_change(log);
}

void log_advance_local_start(struct log *log, int64_t offset)
{
    ASSERT(log->state == LOG_OPEN);
    if (!log->config->tiered) {
        log_advance_start(log, offset);
    } else if (!log->failed) {
        advance_local_start(log, offset);
    }
}

/* Rolls the active segment of an idle log after segment.ms, so that its records can be compacted.
 * (Kafka rolls only on append.) The segment's age counts from its creation or from its first
 * record's timestamp, whichever is later. Timestamps in the future are ignored. */
static void roll_by_age(struct log *log)
{
    const struct segment *active = log_active_segment(log);
    if (active == NULL || active->size == 0) {
        return;
    }
    int64_t now = env_timestamp_ms(log->env);
    int64_t since = active->first_timestamp;
    if (since < active->created_ms || since > now) {
        since = active->created_ms;
    }
    /* Also roll if the segment was created in the future, by a clock that has since gone back. New
     * records would otherwise share a segment with the misdated ones, and expire as late. */
    if (now - since > policy_roll_after_ms(log->config, active) ||
        since - now > CLOCK_TOLERANCE_MS) {
        write_queue_roll(log, active->end_offset);
        write_queue_schedule(log);
    }
}

/* Returns the offset up to which damage lets retention.ms delete, at most `limit`. A repair reveals
 * the timestamps of damaged batches. If none is expected, waiting would only fill the disk. */
static int64_t limit_by_damage(const struct log *log, const struct log_view *view, int64_t limit)
{
    for (size_t i = log_segment_index(log, log->local_start); i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->lacks_timestamps && (damage_hides_timestamps(log, segment) ||
                                          !policy_latest_timestamp_has_expired(view, segment))) {
            return MIN(limit, segment->base_offset);
        }
    }
    return limit;
}

int64_t log_expired_end(const struct log *log, int64_t high_watermark)
{
    if (!log->config->cleanup_delete || !arbiter_admits(log, ACCESS_STATE, NULL)) {
        return log->local_start;
    }
    struct log_view view = log_view_of(log);
    int64_t by_time = policy_start_by_time(&view, limit_by_damage(log, &view, high_watermark));
    int64_t by_size = policy_start_by_size(&view, high_watermark);
    return MAX(by_time, by_size);
}

static void apply_time_and_size_limits(struct log *log, int64_t high_watermark)
{
    int64_t start = log_expired_end(log, high_watermark);
    if (start <= log->local_start) {
        return;
    }
    const struct segment *active = log_active_segment(log);
    if (active->size > 0 && start == active->end_offset) {
        write_queue_roll(log, active->end_offset);
    }
    log_report(log, LOGGER_INFO, "retention advances the log start offset of %s from %lld to %lld",
               log->name, (long long)log->start, (long long)start);
    log_advance_start(log, start);
    write_queue_schedule(log);
}

static bool has_local_retention(const struct log *log)
{
    return log->config->tiered && !log->config->remote_copy_disabled;
}

/* Returns the offset below which the local limits no longer ask for a local copy. */
static int64_t locally_expired_end(const struct log *log)
{
    struct log_config limits = *log->config;
    limits.retention_ms = limits.local_retention_ms;
    limits.retention_bytes = limits.local_retention_bytes;
    struct log_view view = log_view_of(log);
    view.config = &limits;
    view.ignores_future = true; /* The records stay readable (KAFKA-20609). */
    int64_t by_time = policy_start_by_time(&view, log->high_watermark);
    int64_t by_size = policy_start_by_size(&view, log->high_watermark);
    return MAX(by_time, by_size);
}

int64_t log_apply_local_retention(struct log *log, int64_t remote_end)
{
    ASSERT(log->state == LOG_OPEN);
    const struct segment *active = log_active_segment(log);
    if (!has_local_retention(log) || !arbiter_admits(log, ACCESS_STATE, NULL) || active == NULL) {
        return log->local_start;
    }
    int64_t limit = remote_end < log->high_watermark ? remote_end : log->high_watermark;
    int64_t expired_end = locally_expired_end(log);
    if (expired_end == active->end_offset && limit >= active->base_offset) {
        log_roll(log);
    }
    int64_t start = log->local_start;
    for (size_t i = 0; i + 1 < log->segment_count; i++) {
        int64_t end = log->segments[i + 1]->base_offset;
        if (end > expired_end || end > limit) {
            break;
        }
        /* Once the batches are gone, only leader-epoch-checkpoint has their epochs. On a full disk,
         * it is written to the reserved space. */
        if (log_has_unsaved_epoch(log, end)) {
            log->epoch_file.is_urgent = true;
            epoch_checkpoint_schedule(log);
            break;
        }
        start = end;
    }
    if (start > log->local_start) {
        log_report(log, LOGGER_INFO,
                   "local retention advances the local log start offset of %s from %lld to %lld",
                   log->name, (long long)log->local_start, (long long)start);
        advance_local_start(log, start);
    }
    return expired_end;
}

void log_apply_retention(struct log *log, int64_t high_watermark)
{
    ASSERT(log->state == LOG_OPEN);
    if (!arbiter_admits(log, ACCESS_STATE, NULL)) {
        return;
    }
    log_expire_producers(log);
    discarded_expire(log);
    position_cache_expire(&log->positions, env_now_ms(log->env), log->written);
    for (size_t i = 0; i < log->segment_count; i++) {
        if (log->segments[i]->unchanged_since_ms == 0) {
            log->segments[i]->unchanged_since_ms = env_now_ms(log->env);
        }
    }
    roll_by_age(log);
    if (log->activity->retention.checkpoint == 0) {
        /* A roll may have left a segment entirely below the start offset. */
        delete_below_start(log);
    }
    if (!has_local_retention(log)) {
        apply_time_and_size_limits(log, high_watermark);
    }
    size_t count = 0;
    while (below_start(log, count)) {
        count++;
    }
    if (snapshot_is_due_for_deletion(log, count)) {
        /* The state in memory is that of the log's end, so a segment has to end there. */
        write_queue_roll(log, log_active_segment(log)->end_offset);
        write_queue_schedule(log);
        snapshot_cover_sealed_segments(log);
    }
}
