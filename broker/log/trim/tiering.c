/* Describes and exports the segments of a tiered log, and restarts it from a remote segment's
 * state. Local retention is in retention.c.
 *
 * Happy path: an export scans the segment in one job, which also loads it into the page cache for
 * the upload. The indexes are built from the batches, because their files have no checksum. The job
 * changes no file, and delays neither appends nor a truncation.
 *
 * Failure modes: damage is listed for repair. Damage below the log start offset is never repaired,
 * so the export begins after it. An export that raced with a change of the files is cancelled, and
 * the caller tries again. */
#include "broker/log/trim/tiering.h"

#include "broker/log/state/volume.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/repair/segment_reader.h"

struct export_task {
    struct task task;
    struct log_export *caller; /* NULL once the export is cancelled */
    int64_t *bases;            /* the base offsets of the log's segments, up to the exported one */
    size_t base_count;
    int64_t log_start_offset;
    int32_t index_interval_bytes;
    struct segment_reader reader;
    struct bytes base_snapshot; /* Unless it is empty, the scan replays `producers` from it. */
    struct producers producers;
    /* The job completes this. Its error is not the task's, where ERR_IO means a failed write. */
    struct log_export result;
};

const struct epochs *log_leader_epochs(const struct log *log)
{
    return &log->epochs;
}

void log_set_blocks_uploads(struct log *log, bool blocks_uploads)
{
    log->blocks_uploads = blocks_uploads;
}

bool log_disk_is_full(const struct log *log)
{
    int cursor = 0;
    for (struct log_dir *dir; (dir = volume_next_dir(log->dir, &cursor)) != NULL;) {
        if (log_dir_full(dir)) {
            return true;
        }
    }
    return false;
}

bool log_disk_is_nearly_full(const struct log *log)
{
    int64_t free_bytes = -1;
    int64_t total_bytes = -1;
    log_dir_space(log->dir, &free_bytes, &total_bytes);
    return free_bytes >= 0 && free_bytes < 2 * log_reserved_bytes(total_bytes);
}

bool log_insert_epoch(struct log *log, int32_t epoch, int64_t start_offset)
{
    if (!arbiter_admits(log, ACCESS_STATE, NULL)) {
        return false;
    }
    bool changed = epochs_insert(&log->epochs, epoch, MAX(start_offset, log->start));
    ASSERT(changed);
    log->epoch_file.dirty = true;
    log->epoch_file.end_offset = 0;
    epoch_checkpoint_schedule(log);
    return true;
}

void log_adopt_epochs(struct log *log, const struct epochs *epochs, int64_t first_offset)
{
    for (size_t i = epochs->count; i > 0 && epochs->entries[i - 1].start_offset >= first_offset;
         i--) {
        const struct epoch_entry *entry = &epochs->entries[i - 1];
        if (entry->start_offset < log->assigned && entry->epoch <= epochs_last(&log->epochs)) {
            log->epoch_file.dirty |= epochs_insert(&log->epochs, entry->epoch, entry->start_offset);
        }
    }
}

static int64_t end_of_segment(const struct log *log, size_t i)
{
    return i + 1 < log->segment_count ? log->segments[i + 1]->base_offset
                                      : log->segments[i]->end_offset;
}

/* Like log_segment_index, but a gap that compaction has left belongs to the segment before it. */
static size_t find_segment(const struct log *log, int64_t offset)
{
    size_t i = log_segment_index(log, offset);
    return i > 0 && end_of_segment(log, i - 1) > offset ? i - 1 : i;
}

static bool is_closed(const struct log *log, size_t i)
{
    return i + 1 < log->segment_count && log->segments[i]->flushed;
}

bool log_find_segment(const struct log *log, int64_t offset, struct log_segment_info *info)
{
    size_t i = find_segment(log, offset > log->local_start ? offset : log->local_start);
    if (i == log->segment_count || log->truncation->state == TRUNCATION_FULL) {
        return false;
    }
    const struct segment *segment = log->segments[i];
    *info = (struct log_segment_info){.base_offset = segment->base_offset,
                                      .end_offset = end_of_segment(log, i),
                                      .bytes = segment->size,
                                      .largest_timestamp_ms = segment_largest_timestamp(segment),
                                      .is_closed = is_closed(log, i) && !log_is_truncating(log),
                                      .later_segments = (int64_t)(log->segment_count - i - 1),
                                      .active_bytes = log_active_segment(log)->size};
    info->first_timestamp_ms =
        segment->first_timestamp >= 0 ? segment->first_timestamp : info->largest_timestamp_ms;
    return true;
}

bool log_describe_segment(const struct log *log, int64_t offset, struct log_segment_info *info)
{
    bool exists = log_find_segment(log, offset, info);
    for (size_t i = 1; exists && i <= (size_t)info->later_segments; i++) {
        info->later_bytes += log->segments[log->segment_count - i]->size;
    }
    return exists;
}

void log_export_free(struct log_export *segment)
{
    if (segment->task != NULL) {
        segment->task->caller = NULL;
    }
    if (segment->env != NULL) {
        env_post_cancel(segment->env, &segment->post);
    }
    env_file_unref(segment->file);
    epochs_free(&segment->epochs);
    bytes_free(&segment->offset_index);
    bytes_free(&segment->time_index);
    bytes_free(&segment->txn_index);
    bytes_free(&segment->producer_snapshot);
    bytes_free(&segment->epoch_checkpoint);
    *segment = (struct log_export){0};
}

static enum err build_indexes(struct export_task *t, struct env_fs *fs)
{
    struct log_export *result = &t->result;
    struct segment_summary summary = segment_summary_empty(result->base_offset);
    const struct damaged_range *damage = &t->reader.checker.damage;
    struct scanned_batch found;
    enum err e = ERR_NONE;
    segment_reader_start(&t->reader, fs, result->file, 0);
    while (e == ERR_NONE) {
        e = t->task.dir->shutting_down ? ERR_CANCELLED
                                       : segment_reader_next(&t->reader, &found, &result->text);
        if (e == ERR_NONE) {
            segment_summary_append(&summary, &found.batch, t->index_interval_bytes);
            if (t->base_snapshot.size > 0 && found.batch.producer_id >= 0) {
                struct producer_append append = producer_append_of(&found.batch, found.bytes);
                producers_update(&t->producers, &append);
            }
        } else if (e == ERR_CORRUPT && damage->next_offset <= t->log_start_offset) {
            index_free(&summary.index);
            summary = segment_summary_empty(damage->next_offset);
            result->position = (int32_t)(damage->position + damage->size);
            e = ERR_NONE;
        }
    }
    segment_checker_free(&t->reader.checker);
    result->start_offset = summary.base_offset;
    result->size -= result->position;
    index_add_time(&summary.index, summary.base_offset, summary.max_timestamp,
                   summary.max_timestamp_offset);
    index_encode(&summary.index, &result->offset_index, &result->time_index);
    index_free(&summary.index);
    if (summary.max_timestamp >= 0) {
        result->largest_timestamp_ms = summary.max_timestamp;
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static void export_run(struct task *task, struct env_fs *fs)
{
    struct export_task *t = CONTAINER_OF(task, struct export_task, task);
    struct log_export *result = &t->result;
    bool replayed = false;
    enum err e = segment_reader_open(&t->reader, fs, task->path, &result->file, &result->text);
    if (e == ERR_NONE && t->base_snapshot.size > 0) {
        e = producers_restore(&t->producers, t->base_snapshot.data, t->base_snapshot.size,
                              &result->text);
    }
    if (e == ERR_NONE) {
        e = build_indexes(t, fs);
    }
    if (e == ERR_NONE && t->base_snapshot.size > 0) {
        result->txn_index.size = 0;
        txns_encode(&t->producers.aborted, result->base_offset, result->end_offset,
                    &result->txn_index);
        producers_snapshot(&t->producers, &result->producer_snapshot);
    } else if (e == ERR_NONE) {
        e = snapshot_read_or_replay(
            fs, task->path, t->bases, t->base_count, t->log_start_offset,
            result->base_offset > t->log_start_offset ? result->base_offset : 0, result->end_offset,
            &result->producer_snapshot, &replayed, &result->text);
    }
    producers_free(&t->producers);
    result->error = e;
}

static void name_segment(struct log_export *segment, const struct log *log)
{
    err_wrap(&segment->text, "cannot read %s/%020lld.log", log->path,
             (long long)segment->base_offset);
}

static void export_finished(struct task *task)
{
    struct export_task *t = CONTAINER_OF(task, struct export_task, task);
    struct log *log = task->log;
    struct log_export *result = &t->result;
    if (log->state != LOG_OPEN || log->failed || result->end_offset <= log->local_start ||
        task_is_stale(&t->task, result->error)) {
        result->error = ERR_CANCELLED;
        err_set(&result->text, "the log was changed or closed meanwhile");
    } else if (result->error == ERR_CORRUPT) {
        struct err_text ignored = {""};
        (void)segment_reader_report(&t->reader, log, &ignored);
    }
    if (result->error != ERR_NONE) {
        name_segment(result, log);
    }
    struct log_export *caller = t->caller;
    if (caller != NULL) {
        t->caller = NULL;
        result->done = caller->done;
        *caller = *result;
        *result = (struct log_export){0};
        caller->done(caller);
    }
}

static void export_release(struct task *task)
{
    struct export_task *t = CONTAINER_OF(task, struct export_task, task);
    if (t->caller != NULL) {
        t->caller->task = NULL;
    }
    mem_free(t->bases);
    bytes_free(&t->base_snapshot);
    segment_reader_free(&t->reader);
    log_export_free(&t->result);
}

static enum err check_exportable(const struct log *log, size_t i, struct log_export *segment)
{
    if (log->state != LOG_OPEN || log->failed || log_is_truncating(log) || !is_closed(log, i) ||
        log->segments[i]->base_offset != segment->base_offset) {
        return ERR_FAIL(&segment->text, ERR_CANCELLED, "the log was changed or closed meanwhile");
    }
    if (!arbiter_admits(log, ACCESS_SCAN, log->segments[i])) {
        return ERR_FAIL(&segment->text, ERR_BUSY, "the segment is being moved or changed");
    }
    int64_t end_offset = end_of_segment(log, i);
    const struct log_damage *range = log_damage_from(log, segment->base_offset);
    if (range != NULL && range->first_offset < end_offset) {
        return ERR_FAIL(&segment->text, ERR_CORRUPT,
                        "offsets %lld to %lld are damaged, and must be repaired or skipped",
                        (long long)range->first_offset, (long long)range->next_offset - 1);
    }
    const struct producers_damage *damage = &log->producers->damage;
    if (segment->base_snapshot == NULL && damage->found && damage->first_offset < end_offset) {
        return ERR_FAIL(&segment->text, ERR_BUSY,
                        "its transactions are unknown until offset %lld is repaired",
                        (long long)damage->first_offset);
    }
    if (epochs_at(&log->epochs, end_offset - 1) < 0) {
        return ERR_FAIL(&segment->text, ERR_UNSUPPORTED,
                        "its batches have no leader epoch, which remote storage needs; "
                        "delete these records");
    }
    return ERR_NONE;
}

static void report_rejection(struct env_post *post)
{
    struct log_export *segment = CONTAINER_OF(post, struct log_export, post);
    segment->env = NULL;
    segment->done(segment);
}

static void describe_export(const struct log *log, size_t i, struct log_export *result)
{
    const struct segment *segment = log->segments[i];
    result->base_offset = segment->base_offset;
    result->end_offset = end_of_segment(log, i);
    result->size = (int32_t)segment->size;
    result->largest_timestamp_ms = segment_largest_timestamp(segment);
    txns_encode(&log->producers->aborted, result->base_offset, result->end_offset,
                &result->txn_index);
    const struct epoch_entry *entries = log->epochs.entries;
    for (size_t k = 0; k < log->epochs.count && entries[k].start_offset < result->end_offset; k++) {
        (void)epochs_assign(&result->epochs, entries[k].epoch, entries[k].start_offset);
    }
    epochs_format(&result->epochs, &result->epoch_checkpoint);
    (void)epochs_truncate_start(&result->epochs, result->base_offset);
}

void log_export_segment(struct log *log, struct log_export *segment)
{
    static const struct task_ops task_ops = {export_run, export_finished, export_release};
    ASSERT(segment->done != NULL && segment->task == NULL && segment->file == NULL);
    size_t i = find_segment(log, segment->base_offset);
    segment->error = check_exportable(log, i, segment);
    if (segment->error != ERR_NONE) {
        name_segment(segment, log);
        segment->env = log->env;
        env_post_init(&segment->post, report_rejection);
        env_post(log->env, &segment->post);
        return;
    }
    struct export_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    segment->task = t;
    t->caller = segment;
    t->log_start_offset = log->start;
    t->index_interval_bytes = log->config->index_interval_bytes;
    if (segment->base_snapshot != NULL) {
        bytes_append(&t->base_snapshot, segment->base_snapshot->data, segment->base_snapshot->size);
    }
    t->base_count = i + 1;
    t->bases = log_base_offsets(log, t->base_count);
    segment_reader_prepare(&t->reader, log, log->segments[i]);
    describe_export(log, i, &t->result);
    /* Deletions use this queue too, so none is half done while the producer state is replayed. */
    arbiter_submit(&t->task, ACCESS_SCAN, log->segments[i], log_queue(log, LOG_QUEUE_BULK));
}

static enum err check_snapshot(const struct log_remote_state *state, struct err_text *text)
{
    struct producers producers = {0};
    struct producer_iterator iterator = {0};
    enum err e = producers_restore(&producers, state->producer_snapshot.data,
                                   state->producer_snapshot.size, text);
    for (size_t i = 0; e == ERR_NONE && i < producers.table.count; i++) {
        const struct producer *producer = producer_table_next(&producers.table, &iterator);
        if (producer->txn_first_offset >= state->end_offset ||
            (producer->count > 0 &&
             producer->batches[producer->count - 1].last_offset >= state->end_offset)) {
            err_set(text, "the producer snapshot has records of producer %lld above offset %lld",
                    (long long)producer->id, (long long)state->end_offset - 1);
            e = ERR_CORRUPT;
        }
    }
    producers_free(&producers);
    return e;
}

enum err log_remote_state_parse(struct log_remote_state *state,
                                const struct bytes *epoch_checkpoint, struct err_text *text)
{
    enum err e = epochs_parse(epoch_checkpoint->data, epoch_checkpoint->size, &state->epochs, text);
    (void)epochs_truncate_end(&state->epochs, state->end_offset);
    if (e == ERR_NONE && state->epochs.count == 0) {
        e = ERR_FAIL(text, ERR_CORRUPT, "the leader epoch checkpoint has no epoch for offset %lld",
                     (long long)state->end_offset - 1);
    }
    if (e == ERR_NONE) {
        e = check_snapshot(state, text);
    }
    return e == ERR_NONE ? e : ERR_CORRUPT;
}

void log_remote_state_free(struct log_remote_state *state)
{
    bytes_free(&state->producer_snapshot);
    epochs_free(&state->epochs);
}

void log_restart_from_remote(struct log *log, int64_t start_offset, struct log_remote_state *state)
{
    ASSERT(log->config->tiered && start_offset < state->end_offset);
    if (!log->failed) {
        log_edit_truncation(log)->sets_aside |=
            state->sets_aside && log->config->set_aside_retention_ms > 0;
        truncation_restart(log, start_offset, state->end_offset,
                           buf_copy(state->producer_snapshot.data, state->producer_snapshot.size));
        log->epochs = state->epochs;
        state->epochs = (struct epochs){0};
        (void)epochs_truncate_start(&log->epochs, start_offset);
        log->epoch_file.dirty = true;
    }
    log_remote_state_free(state);
}

bool log_is_restarting(const struct log *log)
{
    return log->truncation->state == TRUNCATION_FULL;
}
