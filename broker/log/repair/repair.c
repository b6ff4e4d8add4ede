/* Replaces damaged ranges of an open log, one at a time (log_repair and its variants).
 *
 * Happy path: a job overwrites the damaged bytes and syncs them. Appends and other reads continue.
 *
 * A repair needs more if the segment's indexes were built without the damaged batches, or if the
 * new batches have another size. The segment is then rolled first, and is unreadable while the job
 * rebuilds its indexes.
 *
 * Another replica may have compacted less than this one. Its batches can then bring back superseded
 * and aborted records, so the cleaner visits them again and the aborted transactions are rebuilt.
 *
 * Failure modes: a repair waits for other jobs on its segment, and is cancelled by a truncation.
 *
 * Known limits:
 * - A replica that was offline during skip-damage keeps the skipped records, except for batches
 *   that a producer has retried. It cannot recognize a retry with a new producer epoch or
 *   without idempotence, so those records appear twice.
 * - After skip-damage on __consumer_offsets, a static member can be fenced if every record of
 *   its last restart was in the range. Restart that consumer.
 * - Reads of an unexplained gap in a compacted log, as after a migration, can wait until every
 *   replica has responded or an operator skips the range.
 * - If a replica has damage and has also lost its leader epochs, a repair can take uncommitted
 *   records from a follower whose log has diverged.
 * - More than 2 GiB of consecutive missing segments are not repaired. */
#include "broker/env/history_event.h"
#include "broker/log/repair/patch.h"

enum repair_source { SOURCE_REPLICA, SOURCE_LOCAL, SOURCE_SKIP };

struct repair_task {
    struct task task;
    enum repair_source source;
    int64_t offset; /* identifies the range */
    uint32_t generation;
    uint64_t checkpoint; /* the write of the cleaner's checkpoint that must finish first */
    struct patch patch;
    log_repair_done *done;
    void *ctx;
    /* The remaining fields are set when the job is submitted. */
    enum log_access access;
    struct damage_entry entry;
    struct placement placement;
    struct segment_reader reader;
    struct env_file *open_file; /* the log's descriptor of the segment, or NULL */
    bool reindexes;
    bool is_flushed;
    bool removes_snapshots;
    int32_t index_interval_bytes;
    struct segment_summary summary; /* the result, if `reindexes` is set */
    bool written;                   /* The patch is in the file, even if the job failed later. */
};

static void repair_release(struct task *task)
{
    struct repair_task *t = CONTAINER_OF(task, struct repair_task, task);
    bytes_free(&t->patch.batches);
    segment_reader_free(&t->reader);
    index_free(&t->summary.index);
    env_file_unref(t->open_file);
}

static bool pass_damage(void *ctx, struct segment_checker *checker, const struct err_text *cause)
{
    damage_findings_add(ctx, checker->context.base_offset, &checker->damage, cause);
    return true;
}

static enum err rebuild_indexes(struct repair_task *t, struct env_fs *fs)
{
    struct segment_scan_options options = {.context = t->reader.context,
                                           .index_interval_bytes = t->index_interval_bytes,
                                           .on_damage = pass_damage,
                                           .ctx = &t->reader.findings};
    struct env_file *file = NULL;
    int64_t base_offset = options.context.base_offset;
    options.context.ignores_epochs = true; /* The patch may complete the leader epoch cache. */
    enum err e = segment_open_file(fs, t->task.path, base_offset, ".log", ENV_OPEN_READ, &file,
                                   &t->task.text);
    if (e == ERR_NONE) {
        e = segment_scan(fs, file, t->reader.size + t->placement.shift_bytes, &options, &t->summary,
                         &t->task.text);
    }
    env_file_unref(file);
    if (e == ERR_NONE) {
        index_add_time(&t->summary.index, base_offset, t->summary.max_timestamp,
                       t->summary.max_timestamp_offset);
        e = segment_write_indexes(fs, t->task.path, base_offset, &t->summary.index, true,
                                  &t->task.text);
    }
    if (e == ERR_NO_SPACE) { /* Missing indexes are rebuilt later; incomplete ones are not. */
        e = segment_remove_indexes(fs, t->task.path, base_offset, &t->task.text);
    }
    RETURN_IF_ERROR(e);
    return env_fs_sync_dir(fs, t->task.path, &t->task.text);
}

static enum err write_repair(struct repair_task *t, struct env_fs *fs)
{
    struct task *task = &t->task;
    const struct log_damage *range = &t->entry.range;
    if (t->source == SOURCE_SKIP) {
        RETURN_IF_ERROR(
            patch_save_damaged_bytes(&t->entry, &t->reader, fs, task->path, &task->text));
    }
    if (t->removes_snapshots) {
        RETURN_IF_ERROR(
            producers_remove_snapshots_above(fs, task->path, range->first_offset, &task->text));
    }
    if (t->access == ACCESS_REWRITE) {
        RETURN_IF_ERROR(segment_checkpoint_truncate(fs, task->path, range->segment_base_offset,
                                                    range->first_offset, &task->text));
    }
    if (t->reindexes && t->placement.in_place) {
        RETURN_IF_ERROR(
            segment_remove_indexes(fs, task->path, range->segment_base_offset, &task->text));
        RETURN_IF_ERROR(env_fs_sync_dir(fs, task->path, &task->text));
    }
    if (t->source != SOURCE_LOCAL) {
        RETURN_IF_ERROR(gap_index_patch(
            fs, task->path, range->segment_base_offset, t->patch.first_offset, t->patch.next_offset,
            &t->patch.batches, !t->is_flushed, !t->reader.context.is_uncompacted, &task->text));
    }
    return patch_write(&t->patch, &t->entry, &t->placement, &t->reader, fs, task->path,
                       &task->text);
}

static void repair_run(struct task *task, struct env_fs *fs)
{
    struct repair_task *t = CONTAINER_OF(task, struct repair_task, task);
    enum err e = ERR_NONE;
    if (t->open_file != NULL && patch_file_is_unlinked(&t->reader, t->open_file, fs)) {
        t->entry.unlinked = true;
        err_set(&task->text, "the segment file has been removed and is being restored; try again");
        e = t->access == ACCESS_REWRITE
                ? patch_restore_file(&t->reader, t->open_file, fs, &task->text)
                : ERR_BUSY;
    }
    if (e == ERR_NONE) {
        e = write_repair(t, fs);
    }
    t->written = e == ERR_NONE;
    task->error = t->written && t->reindexes ? rebuild_indexes(t, fs) : e;
    if (t->written && task->error == ERR_NOT_FOUND) {
        /* Another program has removed the file meanwhile. That is damage, not a failed disk. */
        t->written = false;
        task->error = ERR_TRUNCATED;
    }
}

static struct segment *segment_of(const struct log *log, const struct log_damage *range)
{
    size_t at = log_segment_index(log, range->first_offset);
    ASSERT(at < log->segment_count && log->segments[at]->base_offset == range->segment_base_offset);
    return log->segments[at];
}

/* Adds what the patch's batches tell about the segment's timestamps and the leader epochs.
 *
 * A truncation may have been requested while the job ran. It waits for the job, and the batches
 * below its offset remain. The offsets above it may already belong to other batches. */
static void learn_from_patch(struct log *log, struct segment *segment, const struct patch *patch)
{
    int64_t kept_end = log->assigned;
    if (log_is_truncating(log)) {
        kept_end = log->truncation->state == TRUNCATION_FULL ? 0 : log->truncation->offset;
    }
    struct batch batch;
    for (size_t at = 0; at < patch->batches.size; at += batch.size) {
        enum err parsed =
            batch_parse(patch->batches.data + at, patch->batches.size - at, &batch, NULL);
        ASSERT(parsed == ERR_NONE);
        if (batch.max_timestamp > segment->max_timestamp) {
            segment->max_timestamp = batch.max_timestamp;
            segment->max_timestamp_offset = batch_last_offset(&batch);
        }
        if (batch.base_offset >= log->local_start && batch.base_offset < kept_end &&
            epochs_insert(&log->epochs, batch.partition_leader_epoch, batch.base_offset)) {
            log->epoch_file.dirty = true;
            log->epoch_file.end_offset = 0;
            epoch_checkpoint_schedule(log);
        }
    }
}

static void report_result(struct log *log, const struct repair_task *t)
{
    const struct log_damage *range = &t->entry.range;
    struct log_damage_stats *stats = &log->dir->damage_stats;
    if (t->source == SOURCE_SKIP) {
        stats->skipped++;
        struct history_event loss = {.kind = HISTORY_RECORDS_LOST,
                                     .object_type = HISTORY_OBJECT_TOPIC,
                                     .name = log->entry != NULL ? log->entry->topic : NULL,
                                     .partition =
                                         log->entry != NULL ? &log->entry->partition : NULL,
                                     .count = range->next_offset - range->first_offset};
        history_record(log->env, &loss,
                       "the damaged offsets %" PRId64 " to %" PRId64
                       " of %s were skipped; their bytes are set aside in %s",
                       range->first_offset, range->next_offset - 1, log->name, log->path);
        log_report(log, LOGGER_WARN,
                   "skipped the damaged offsets %" PRId64 " to %" PRId64
                   " of %s; their bytes are in %s/%020" PRId64 SKIPPED_SUFFIX,
                   range->first_offset, range->next_offset - 1, log->name, log->path,
                   range->first_offset);
        return;
    }
    if (log_damage_is_unconfirmed(range) && t->patch.batches.size == 0) {
        log_report(log, LOGGER_INFO,
                   "another replica confirms that compaction removed the offsets %" PRId64
                   " to %" PRId64 " of %s",
                   range->first_offset, range->next_offset - 1, log->name);
        return;
    }
    stats->repaired_bytes += (int64_t)t->patch.batches.size;
    stats->repaired += t->placement.rest_count == 0 && !range->is_repeated;
    log_report(log, t->placement.rest_count == 0 ? LOGGER_INFO : LOGGER_DEBUG,
               "repaired the offsets %" PRId64 " to %" PRId64 " of %s with %zu bytes from %s",
               t->patch.first_offset, t->patch.next_offset - 1, log->name, t->patch.batches.size,
               t->source == SOURCE_LOCAL ? "its own file" : "another replica");
}

static void apply_patch(struct log *log, struct repair_task *t, struct segment *segment)
{
    struct placement *placement = &t->placement;
    segment->size += placement->shift_bytes;
    segment->written += placement->shift_bytes;
    log_resize(log, placement->shift_bytes);
    if (segment->flushed) {
        file_cache_evict(segment); /* The name may belong to a new file. */
    }
    ASSERT(log->generation == t->generation || log_is_truncating(log) || log->failed);
    learn_from_patch(log, segment, &t->patch);
    damage_list_replace(log, &t->entry.range, placement->rest, placement->rest_count,
                        placement->shift_bytes);
    damage_list_on_patch(log, t->patch.first_offset, t->patch.next_offset);
    if (log->generation == t->generation) {
        damage_list_adopt(log, &t->reader.findings);
    }
    if (t->entry.unlinked) { /* The new file may lack what was appended after the range. */
        log_check_segment(log, t->offset);
    }
    report_result(log, t);
}

static void repair_finished(struct task *task)
{
    struct repair_task *t = CONTAINER_OF(task, struct repair_task, task);
    struct log *log = task->log;
    if (t->source == SOURCE_SKIP) {
        discarded_on_added(log);
    }
    struct damage_entry *listed = damage_list_find(log, t->offset);
    if (listed != NULL) {
        listed->unlinked |= t->entry.unlinked;
    }
    if (t->written) {
        apply_patch(log, t, segment_of(log, &t->entry.range));
    }
    log->damage->repair = NULL;
    damage_schedule(log);
    if (task->error == ERR_IO || (t->written && task->error != ERR_NONE)) {
        err_wrap(&task->text, "cannot repair %s", log->name);
        log_fail(log, ERR_IO, &task->text);
    } else if (task->error == ERR_TRUNCATED) {
        log_check_segment(log, t->offset);
        task->error = ERR_BUSY;
    }
    t->done(t->ctx, task->error, &task->text);
}

static void fail(struct repair_task *t, enum err error)
{
    t->task.error = error;
    t->task.base.job.done(&t->task.base.job);
}

/* Returns the reason why the repair cannot go on, or ERR_NONE. */
static enum err check_repair(const struct log *log, struct repair_task *t)
{
    if (log->state != LOG_OPEN || log->failed || log->generation != t->generation) {
        return ERR_FAIL(&t->task.text, ERR_CANCELLED,
                        "%s was closed or truncated during the repair", log->name);
    }
    if (t->task.error != ERR_NONE) {
        return t->task.error;
    }
    if (!arbiter_admits(log, ACCESS_STATE, NULL)) {
        return ERR_FAIL(&t->task.text, ERR_BUSY, "%s is being truncated or moved; try again",
                        log->name);
    }
    const struct damage_entry *entry = damage_list_find(log, t->offset);
    if (entry == NULL || entry->range.first_offset > t->patch.first_offset ||
        entry->range.next_offset < t->patch.next_offset) {
        return ERR_FAIL(&t->task.text, ERR_NOT_FOUND,
                        "offset %" PRId64 " of %s is no longer damaged", t->offset, log->name);
    }
    return ERR_NONE;
}

/* Makes the cleaner visit the range again. Returns true once that is on disk. */
static bool mark_dirty(struct log *log, struct repair_task *t)
{
    log->removal.copied_clean_offset =
        MIN(log->removal.copied_clean_offset, t->entry.range.first_offset);
    if (log->entry->first_dirty_offset > t->entry.range.first_offset) {
        log->entry->first_dirty_offset = t->entry.range.first_offset;
        t->checkpoint = dir_request_offset_checkpoint(log->dir, CHECKPOINT_CLEANER);
    }
    return log->dir->checkpoints.completed >= t->checkpoint;
}

static void submit(struct log *log, struct repair_task *t, struct segment *segment)
{
    segment_reader_prepare(&t->reader, log, segment);
    t->index_interval_bytes = log->config->index_interval_bytes;
    t->is_flushed = segment->flushed;
    t->open_file = segment->file != NULL ? env_file_ref(segment->file) : NULL;
    log->entry->clean = false;
    if (t->reindexes) {
        position_cache_drop_before(&log->positions, segment->end_offset);
        checked_spans_clear(&segment->checked);
    }
    arbiter_submit(&t->task, t->access, segment, log_queue(log, LOG_QUEUE_BULK));
}

/* Returns true if the patch ends a range whose batches the segment's indexes lack. */
static bool completes_indexes(const struct repair_task *t)
{
    bool only_confirms_gap = t->entry.range.size == 0 && t->patch.batches.size == 0;
    return t->entry.unindexed && t->placement.rest_count == 0 && !only_confirms_gap;
}

/* Returns true if the patch brings back batches of a file that was removed. That includes a range
 * that was listed for a wrong header alone, but whose patch is larger than its bytes: the range
 * then also covers lost segments after that batch. */
static bool restores_lost_file(const struct repair_task *t)
{
    return t->entry.unlinked || (t->entry.header_only && t->placement.shift_bytes > 0);
}

/* Decides how to write the patch. Returns ERR_BUSY if the repair has to wait. */
static enum err plan_write(struct log *log, struct repair_task *t, struct segment *segment)
{
    t->placement = patch_place(&t->patch, &t->entry, segment->size, log->local_start);
    if (segment->size + t->placement.shift_bytes > INT32_MAX) {
        return ERR_FAIL(&t->task.text, ERR_TOO_LARGE,
                        "segment %" PRId64
                        " of %s would exceed 2 GiB; reassign the partition to another "
                        "broker and back",
                        segment->base_offset, log->name);
    }
    t->reindexes = !t->placement.in_place || t->source == SOURCE_SKIP || completes_indexes(t);
    bool may_revive =
        t->source == SOURCE_REPLICA &&
        (log->config->compacted || log->entry->first_dirty_offset >= 0) &&
        (t->placement.shift_bytes != 0 || t->placement.rest_count > 0 || t->entry.partly_repaired);
    bool needs_flushed =
        t->reindexes || t->placement.shift_bytes != 0 || may_revive || t->entry.unlinked;
    if (needs_flushed && !segment->sealed) {
        write_queue_roll(log, segment->end_offset);
        write_queue_schedule(log);
    }
    if ((may_revive && !mark_dirty(log, t)) || (needs_flushed && !segment->flushed)) {
        err_set(&t->task.text, "log directory %s is full", log->dir->path);
        return log->dir->space.full ? ERR_NO_SPACE : ERR_BUSY;
    }
    t->access = needs_flushed ? ACCESS_REWRITE : ACCESS_PATCH;
    if (!arbiter_request(log, t->access, segment)) {
        return ERR_BUSY;
    }
    /* The replay also restores a .txnindex that was removed with its segment. */
    t->removes_snapshots = (may_revive || restores_lost_file(t)) && t->patch.transactional;
    if (t->removes_snapshots) {
        producers_mark_damage(log_edit_producers(log), t->entry.range.first_offset, false);
    }
    return ERR_NONE;
}

bool repair_step(struct log *log)
{
    struct repair_task *t = log->damage->repair;
    if (t == NULL || t->task.access != ACCESS_NONE) {
        return false;
    }
    enum err e = check_repair(log, t);
    if (e != ERR_NONE) {
        fail(t, e);
        return false;
    }
    t->entry = *damage_list_find(log, t->offset);
    struct segment *segment = segment_of(log, &t->entry.range);
    if (!arbiter_request(log, ACCESS_PATCH, segment)) {
        return true;
    }
    e = plan_write(log, t, segment);
    if (e == ERR_NONE) {
        submit(log, t, segment);
    } else if (e != ERR_BUSY) {
        fail(t, e);
    }
    return e == ERR_BUSY;
}

static void rejection_finished(struct task *task)
{
    struct repair_task *t = CONTAINER_OF(task, struct repair_task, task);
    err_set(&task->text, "another range of %s is being repaired; try again", task->log->name);
    t->done(t->ctx, ERR_BUSY, &task->text);
}

/* Returns the new repair, and sets *entry to its range. Returns NULL if there is no patch to make,
 * because the repair is bound to report an error. */
static struct repair_task *start(struct log *log, enum repair_source source, int64_t offset,
                                 log_repair_done *done, void *ctx,
                                 const struct damage_entry **entry)
{
    static const struct task_ops repair_ops = {repair_run, repair_finished, repair_release};
    static const struct task_ops rejection_ops = {repair_run, rejection_finished, NULL};
    ASSERT(log->state == LOG_OPEN && done != NULL);
    struct damage_list *list = damage_list_of(log);
    bool rejected = list->repair != NULL;
    struct repair_task *t =
        task_new(sizeof *t, log->dir, log, rejected ? &rejection_ops : &repair_ops);
    t->source = source;
    t->offset = offset;
    t->generation = log->generation;
    t->done = done;
    t->ctx = ctx;
    if (rejected) {
        damage_list_delay(log, &t->task);
        return NULL;
    }
    list->repair = t;
    damage_schedule(log);
    *entry = damage_list_find(log, offset);
    if (*entry == NULL) {
        err_set(&t->task.text, "offset %" PRId64 " of %s is not damaged", offset, log->name);
        t->task.error = ERR_NOT_FOUND;
        return NULL;
    }
    return t;
}

static struct repair_task *start_from_records(struct log *log, int64_t offset,
                                              const uint8_t *records, size_t size,
                                              log_repair_done *done, void *ctx,
                                              const struct damage_entry **entry)
{
    struct repair_task *t = start(log, SOURCE_REPLICA, offset, done, ctx, entry);
    if (t != NULL) {
        t->task.error = patch_from_records(&t->patch, *entry, &log->epochs, offset, records, size,
                                           &t->task.text);
    }
    return t != NULL && t->task.error == ERR_NONE ? t : NULL;
}

void log_repair(struct log *log, int64_t offset, const uint8_t *records, size_t size,
                log_repair_done *done, void *ctx)
{
    const struct damage_entry *entry = NULL;
    struct repair_task *t = start_from_records(log, offset, records, size, done, ctx, &entry);
    /* Invalid bytes below the log's start can stay in the file only if a batch at the start ends
     * them. If the log starts at 370 and compaction has removed that offset, every check would find
     * them to end at 371, and list 370 as damaged again. They are dropped as compacted instead. */
    struct batch first;
    if (t != NULL && offset <= log->start &&
        (batch_parse(t->patch.batches.data, t->patch.batches.size, &first, NULL) != ERR_NONE ||
         first.base_offset > offset)) {
        t->patch.first_offset = entry->range.first_offset;
    }
    /* After a restart, a file's last batch is the only record of where the segment ends. */
    if (t != NULL && (t->patch.batches.size > 0 || !log_damage_is_unconfirmed(&entry->range)) &&
        entry->range.position + entry->range.size == segment_of(log, &entry->range)->size) {
        patch_add_empty_batches(&t->patch, &log->epochs);
    }
}

void log_repair_exactly(struct log *log, int64_t offset, const uint8_t *records, size_t size,
                        log_repair_done *done, void *ctx)
{
    const struct damage_entry *entry = NULL;
    struct repair_task *t = start_from_records(log, offset, records, size, done, ctx, &entry);
    if (t == NULL) {
        return;
    }
    bool fills_range = t->patch.first_offset == entry->range.first_offset &&
                       t->patch.next_offset == entry->range.next_offset &&
                       (int64_t)t->patch.batches.size == entry->range.size &&
                       !entry->partly_repaired;
    if (!fills_range) {
        err_set(&t->task.text,
                "it has missed a compaction, so its batches could restore deleted records");
        t->task.error = ERR_CORRUPT;
    }
}

/* The attempt to read a patch from the range's own bytes. It changes nothing, so it disturbs no
 * other job, although it is repeated for as long as the range stays damaged. */
struct local_task {
    struct task task;
    int64_t offset;
    struct damage_entry entry;
    struct segment_reader reader;
    struct env_file *open_file;
    struct patch patch;
    log_repair_done *done;
    void *ctx;
};

static void local_run(struct task *task, struct env_fs *fs)
{
    struct local_task *t = CONTAINER_OF(task, struct local_task, task);
    task->error = patch_from_file(&t->patch, &t->entry, &t->reader, t->open_file, fs, task->path,
                                  &task->text);
}

static void local_finished(struct task *task)
{
    struct local_task *t = CONTAINER_OF(task, struct local_task, task);
    struct log *log = task->log;
    if (log->state != LOG_OPEN || task_is_stale(task, task->error)) {
        err_set(&task->text, "the files of %s changed during the repair", log->name);
        task->error = ERR_CANCELLED;
    }
    if (task->error != ERR_NONE) {
        t->done(t->ctx, task->error, &task->text);
        return;
    }
    const struct damage_entry *entry = NULL;
    struct repair_task *repair = start(log, SOURCE_LOCAL, t->offset, t->done, t->ctx, &entry);
    if (repair != NULL) {
        repair->patch = t->patch;
        t->patch = (struct patch){0};
    }
}

static void local_release(struct task *task)
{
    struct local_task *t = CONTAINER_OF(task, struct local_task, task);
    bytes_free(&t->patch.batches);
    segment_reader_free(&t->reader);
    env_file_unref(t->open_file);
}

void log_repair_locally(struct log *log, int64_t offset, log_repair_done *done, void *ctx)
{
    static const struct task_ops local_ops = {local_run, local_finished, local_release};
    const struct damage_entry *entry = damage_list_find(log, offset);
    struct local_task *t = task_new(sizeof *t, log->dir, log, &local_ops);
    t->offset = offset;
    t->done = done;
    t->ctx = ctx;
    if (entry == NULL) {
        damage_list_delay(log, &t->task);
        return;
    }
    t->entry = *entry;
    struct segment *segment = segment_of(log, &entry->range);
    t->open_file = segment->file != NULL ? env_file_ref(segment->file) : NULL;
    segment_reader_prepare(&t->reader, log, segment);
    arbiter_submit(&t->task, ACCESS_READ, segment, log_queue(log, LOG_QUEUE_READ));
}

void log_skip_damage(struct log *log, int64_t first_offset, int64_t next_offset,
                     log_repair_done *done, void *ctx)
{
    const struct damage_entry *entry = NULL;
    struct repair_task *t = start(log, SOURCE_SKIP, first_offset, done, ctx, &entry);
    if (t == NULL) {
        return;
    }
    if (entry->range.first_offset != first_offset || entry->range.next_offset != next_offset) {
        t->task.error = ERR_FAIL(&t->task.text, ERR_NOT_FOUND,
                                 "the damaged range of %s has the offsets %" PRId64 " to %" PRId64
                                 ", not %" PRId64 " to %" PRId64,
                                 log->name, entry->range.first_offset, entry->range.next_offset - 1,
                                 first_offset, next_offset - 1);
        return;
    }
    patch_for_skip(&t->patch, &entry->range, &log->epochs, log->producers);
}
