/* Restores what a tiered log has lost at the start of its local part: the first producer snapshot,
 * or whole segments. The tier module supplies the former, and decides whether the latter are
 * needed.
 *
 * Failure modes: on a full disk nothing changes, and the loss is found again later.
 *
 * Known limits:
 * - If a partition's first segments are missing on every replica, its log starts after them,
 *   with a warning. A log without records does so only if another replica's log starts there
 *   too. Otherwise it reports the offsets as damaged until the next write, even if they had been
 *   deleted. That happens to a single replica that loses its log start offset and its leader
 *   epochs.
 * - If the first segment is missing and DeleteRecords has put the log start offset inside one of
 *   its batches, the replica is copied again instead of repaired. The object store cannot supply
 *   that copy. Without another replica, restore the topic from its backup.
 * - While __remote_log_metadata is damaged, a tiered log does not notice that it has lost its
 *   first segments together with .barnabas-local-start.deleted.
 * - A full disk may have no space for .barnabas-local-start.deleted or .barnabas-log-start, if
 *   the file does not exist yet or the file system copies on write. After a crash before the
 *   next offset checkpoint, a tiered log then reports the records that expired before their
 *   upload as lost. */
#include "broker/log/repair/local_start.h"

#include "broker/log/format/local_start_file.h"
#include "broker/log/repair/damage_list.h"

struct restore_task {
    struct task task;
    int64_t offset;
    struct bytes snapshot;
    struct saved_start start;
};

int64_t log_first_base_offset(const struct log *log)
{
    return log->segment_count > 0 ? log->segments[0]->base_offset : log->local_start;
}

int64_t log_replay_start(const struct log *log)
{
    int64_t first = log_first_base_offset(log);
    return log->start < log->local_start && log->start < first ? log->start : first;
}

bool log_lacks_first_snapshot(const struct log *log)
{
    return log->producers->damage.lacks_snapshot && log->producers_loaded &&
           log_replay_start(log) < log_first_base_offset(log) &&
           (log->damage == NULL || !log->damage->producers_outdated);
}

static enum err write_file(struct restore_task *t, struct env_fs *fs, const char *suffix,
                           const void *data, size_t size)
{
    AUTO_FREE char *path = segment_path(t->task.path, t->offset, suffix);
    return env_fs_replace(fs, path, data, size, &t->task.text);
}

static bool check_result(struct task *task)
{
    if (task->error == ERR_NO_SPACE) {
        disk_space_mark_full(task->log->dir, &task->text);
    } else if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot restore the start of %s", task->log->name);
        log_fail(task->log, task->error, &task->text);
    }
    return task->error == ERR_NONE;
}

static bool may_restore(const struct log *log)
{
    return log->segment_count > 0 && arbiter_admits(log, ACCESS_SNAPSHOT, log->segments[0]);
}

static void snapshot_run(struct task *task, struct env_fs *fs)
{
    struct restore_task *t = CONTAINER_OF(task, struct restore_task, task);
    task->error = write_file(t, fs, ".snapshot", t->snapshot.data, t->snapshot.size);
}

static void snapshot_finished(struct task *task)
{
    struct log *log = task->log;
    if (check_result(task)) {
        log_report(log, LOGGER_WARN,
                   "restored the first producer snapshot of %s from remote storage", log->name);
        damage_list_on_patch(log, log_first_base_offset(log), log_first_base_offset(log) + 1);
        damage_schedule(log);
    }
}

static void snapshot_release(struct task *task)
{
    bytes_free(&CONTAINER_OF(task, struct restore_task, task)->snapshot);
}

/* This also runs on a full disk, because the uploads that free it need the snapshot. */
bool log_restore_first_snapshot(struct log *log, int64_t offset, const struct bytes *snapshot)
{
    static const struct task_ops ops = {snapshot_run, snapshot_finished, snapshot_release};
    if (!may_restore(log) || offset != log_first_base_offset(log)) {
        return false;
    }
    struct restore_task *t = task_new(sizeof *t, log->dir, log, &ops);
    t->offset = offset;
    bytes_append(&t->snapshot, snapshot->data, snapshot->size);
    return arbiter_submit(&t->task, ACCESS_SNAPSHOT, log->segments[0],
                          log_queue(log, LOG_QUEUE_BULK));
}

/* The placeholder is that of load/load_apply.c. The later snapshots stay, in case no
 * replica has the records. An invalid checksum makes the next rebuild look for their aborted
 * transactions. */
static void placeholder_run(struct task *task, struct env_fs *fs)
{
    static const uint8_t zeros[BATCH_HEADER_BYTES];
    struct restore_task *t = CONTAINER_OF(task, struct restore_task, task);
    enum err e = write_file(t, fs, ".txnsum", zeros, 1);
    task->error = e == ERR_NONE ? write_file(t, fs, ".log", zeros, sizeof zeros) : e;
}

static void placeholder_finished(struct task *task)
{
    struct log *log = task->log;
    int64_t offset = CONTAINER_OF(task, struct restore_task, task)->offset;
    log->damage->is_restoring_start = false;
    if (!check_result(task)) {
        return;
    }
    struct segment_summary summary = segment_summary_empty(offset);
    summary.end_offset = log_first_base_offset(log);
    summary.size = BATCH_HEADER_BYTES;
    summary.flushed = true;
    (void)MEM_INSERT(log->segments, log->segment_count, log->segment_capacity, 0);
    log->segments[0] = segment_from_summary(&summary, env_timestamp_ms(log->env));
    log_resize(log, summary.size);
    log->entry->clean = false;
    arbiter_report_change(log, offset);
    if (log->state != LOG_OPEN || log->local_start != summary.end_offset ||
        log->truncation->state == TRUNCATION_FULL) {
        return; /* The next start finds the placeholder, unless it is deleted first. */
    }
    log->local_start = offset > log->start ? offset : log->start;
    /* The lost segments may hold the abort marker of any remote record. */
    damage_save_stable_offset(log);
    producers_mark_damage(log_edit_producers(log), offset, false);
    producers_limit_stable_offset(log_edit_producers(log), 0);
    struct damage_findings findings = {.may_lack_epochs = log_epoch_at(log, offset) < 0};
    struct damaged_range range = {
        .first_offset = offset, .next_offset = summary.end_offset, .size = summary.size};
    damage_findings_add(&findings, offset, &range, &task->text);
    damage_list_adopt(log, &findings);
    damage_findings_free(&findings);
}

bool log_restore_first_segments(struct log *log, int64_t offset)
{
    static const struct task_ops ops = {placeholder_run, placeholder_finished, NULL};
    if (!may_restore(log) || log->dir->space.full ||
        log->local_start != log_first_base_offset(log)) {
        return false;
    }
    struct restore_task *t = task_new(sizeof *t, log->dir, log, &ops);
    t->offset = log->local_start - offset > INT32_MAX ? log->local_start - INT32_MAX : offset;
    bool has_started =
        arbiter_submit(&t->task, ACCESS_SNAPSHOT, log->segments[0], log_queue(log, LOG_QUEUE_BULK));
    damage_list_of(log)->is_restoring_start = has_started;
    return has_started;
}

bool log_is_restoring_first_segments(const struct log *log)
{
    return log->damage != NULL && log->damage->is_restoring_start;
}

static void save_start_run(struct task *task, struct env_fs *fs)
{
    struct restore_task *t = CONTAINER_OF(task, struct restore_task, task);
    task->error = local_start_file_write(fs, task->path, &t->start, &task->text);
}

static void save_start_finished(struct task *task)
{
    if (!task_handle_write_error(task, "save the local log start offset of")) {
        task->log->saved_local_start =
            CONTAINER_OF(task, struct restore_task, task)->start.base_offset;
    }
}

void log_save_local_start(struct log *log)
{
    static const struct task_ops ops = {save_start_run, save_start_finished, NULL};
    if (log->saved_local_start != log_first_base_offset(log) && log->segment_count > 0 &&
        log->segments[0]->exists && !log->dir->space.full &&
        arbiter_admits(log, ACCESS_START, NULL)) {
        struct restore_task *t = task_new(sizeof *t, log->dir, log, &ops);
        int64_t base_offset = log_first_base_offset(log);
        t->start = (struct saved_start){.base_offset = base_offset,
                                        .log_start_offset = MIN(log->start, base_offset)};
        arbiter_submit(&t->task, ACCESS_START, NULL, log_queue(log, LOG_QUEUE_BULK));
    }
}

int64_t log_saved_local_start(const struct log *log)
{
    return log->saved_local_start;
}
