/* Decides when the active segment gets a checkpoint, and writes it.
 *
 * Happy path: the indexes and the producer state include queued batches, so a checkpoint is first
 * captured at the log's end. It is written once those batches are synced in the segment and
 * replicated, so that a follower's truncation rarely removes it. That can take a minute, so the
 * indexes and aborted transactions, which only grow, are not copied before the write.
 *
 * Failure modes: a roll, a truncation or damage drops the captured checkpoint. A log that does not
 * sync its writes is synced for it.
 *
 * Known limit: a clean stop writes no segment checkpoint, and a clean start checks none. If an
 * idle log's checkpoint is old or invalid, the next crash costs a longer scan. */
#include "broker/log/write/segment_checkpointer.h"

enum {
    /* A log gets at most one checkpoint in this time, unless it has appended BURST_FACTOR times
     * log_config.checkpoint_bytes. */
    INTERVAL_MS = 5000,
    BURST_FACTOR = 16,
    /* A log appends this many times the size of its producer state between two checkpoints. */
    STATE_FACTOR = 32,
    POLL_MS = 1000,
    SYNC_AFTER_MS = 30000, /* Linux writes dirty pages back after this time in any case. */
    DROP_AFTER_MS = 120000,
    /* While a directory's checkpoints hold this much memory, it captures none that has many
     * producers. A waiting checkpoint counts with at most this size. */
    CAPTURE_LIMIT_BYTES = 8 << 20,
    /* The same for starting a write. The waiting checkpoints alone never reach this limit. */
    WRITE_LIMIT_BYTES = 2 * CAPTURE_LIMIT_BYTES,
    REWRITE_MIN_BYTES = 256 << 10
};

struct captured_checkpoint {
    struct segment_checkpoint content;
    struct segment_checkpoint_progress progress; /* the segment's, once the checkpoint is written */
    int64_t search_position; /* the start of a batch near the end of the covered bytes */
    int64_t memory_bytes;
    uint32_t generation;
};

struct write_task {
    struct task task;
    struct captured_checkpoint *captured;
    struct segment *segment; /* The job's claim keeps it in the log. */
    struct env_file *file;   /* NULL if it is closed. A second handle would end its watch. */
    struct segment_checkpoint_owner owner;
    int64_t obsolete_below; /* Recovery scans no segment with a lower base offset. */
};

static void set_charge(struct log_dir *dir, struct captured_checkpoint *captured, int64_t bytes)
{
    dir->appends.captured_bytes += bytes - captured->memory_bytes;
    captured->memory_bytes = bytes;
    ASSERT(dir->appends.captured_bytes >= 0);
}

static void free_captured(struct log_dir *dir, struct captured_checkpoint *captured)
{
    set_charge(dir, captured, 0);
    segment_checkpoint_free(&captured->content);
    mem_free(captured);
}

static bool find_last_batch(struct write_task *t, struct env_fs *fs)
{
    struct captured_checkpoint *captured = t->captured;
    struct segment_checkpoint *content = &captured->content;
    struct batch_scanner scan;
    struct scanned_batch found;
    enum err e = t->file != NULL ? ERR_NONE
                                 : segment_open_file(fs, t->task.path, content->summary.base_offset,
                                                     ".log", ENV_OPEN_READ, &t->file, NULL);
    batch_scanner_init(&scan, fs, t->file, captured->search_position, content->summary.size);
    while (e == ERR_NONE && (e = batch_scanner_next(&scan, false, &found, NULL)) == ERR_NONE) {
        content->last_batch = found.batch;
    }
    batch_scanner_free(&scan);
    return scan.at == scan.size &&
           batch_next_offset(&content->last_batch) == content->summary.end_offset;
}

static enum err remove_obsolete(struct write_task *t, struct env_fs *fs)
{
    struct task *task = &t->task;
    struct offset_list bases = {0};
    enum err e = segment_list_offsets(fs, task->path, SEGMENT_CHECKPOINTS, &bases, &task->text);
    for (size_t i = 0; e == ERR_NONE && i < bases.count && bases.items[i] < t->obsolete_below;
         i++) {
        e = segment_checkpoint_truncate(fs, task->path, bases.items[i], 0, &task->text);
    }
    mem_free(bases.items);
    return e;
}

static enum err write_checkpoint(struct write_task *t, struct env_fs *fs)
{
    struct captured_checkpoint *captured = t->captured;
    if (!find_last_batch(t, fs)) {
        return ERR_CORRUPT;
    }
    if (captured->progress.file.size == 0) {
        RETURN_IF_ERROR(remove_obsolete(t, fs));
    }
    return segment_checkpoint_write(&captured->content, &t->owner, fs, t->task.path,
                                    &captured->progress.file, &t->task.text);
}

static void write_run(struct task *task, struct env_fs *fs)
{
    task->error = write_checkpoint(CONTAINER_OF(task, struct write_task, task), fs);
}

static void write_finished(struct task *task)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    struct segment_checkpoint_progress *progress = &t->segment->checkpoints;
    if (task->error == ERR_CORRUPT) {
        /* Reads and the scrubber report the damage. The next checkpoint has another last batch. */
        progress->covered_bytes = t->captured->progress.covered_bytes;
    } else if (task->error == ERR_STALE || task->error == ERR_NOT_FOUND ||
               task_handle_write_error(task, "write a segment checkpoint of")) {
        *progress = (struct segment_checkpoint_progress){0};
    } else {
        *progress = t->captured->progress;
    }
}

static void write_release(struct task *task)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    env_file_unref(t->file);
    free_captured(task->dir, t->captured);
}

/* Returns the approximate size of a checkpoint that follows `from`. */
static int64_t estimate_bytes(const struct log *log, const struct segment *segment,
                              const struct segment_checkpoint_progress *from)
{
    const struct txns *aborted = &log->producers->aborted;
    size_t txns =
        aborted->count - txns_count_below(aborted, MAX(from->end_offset, segment->base_offset));
    size_t bytes =
        (segment->index.offset_count - from->offset_count) * sizeof(struct index_offset) +
        (segment->index.time_count - from->time_count) * sizeof(struct index_time) +
        txns * sizeof(struct txn) + log->epochs.count * sizeof(struct epoch_entry);
    return (int64_t)bytes + producers_snapshot_max_bytes(log->producers);
}

/* Adds the index entries and aborted transactions that the file lacks. */
static void add_new_entries(struct captured_checkpoint *captured, const struct log *log,
                            const struct segment *segment)
{
    static const struct segment_checkpoint_progress nothing;
    /* Each checkpoint repeats the producer state, and recovery has to read all of them. */
    bool rewrites = segment->checkpoints.file.size >
                    2 * estimate_bytes(log, segment, &nothing) + REWRITE_MIN_BYTES;
    const struct segment_checkpoint_progress *from = rewrites ? &nothing : &segment->checkpoints;
    struct segment_checkpoint_progress *to = &captured->progress;
    struct segment_checkpoint *content = &captured->content;
    struct segment_index covered = segment->index;
    ASSERT(to->offset_count <= covered.offset_count && to->time_count <= covered.time_count);
    covered.offset_count = to->offset_count;
    covered.time_count = to->time_count;
    content->summary.index = index_copy_from(&covered, from->offset_count, from->time_count);
    const struct txns *aborted = &log->producers->aborted;
    size_t first = txns_count_below(aborted, MAX(from->end_offset, segment->base_offset));
    size_t end = txns_count_below(aborted, to->end_offset);
    for (size_t i = first; i < end; i++) {
        txns_add(&content->producers.aborted, &aborted->items[i]);
    }
    content->log_start_offset = log->local_start;
    to->file = from->file;
    set_charge(log->dir, captured, estimate_bytes(log, segment, from));
}

static void submit_write(struct log *log, struct segment *segment)
{
    static const struct task_ops task_ops = {write_run, write_finished, write_release};
    struct write_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    size_t first_scanned = log_segment_index(log, log->entry->checkpointed_recovery_point - 1);
    t->captured = log->activity->checkpointer.captured;
    log_activate(log)->checkpointer.captured = NULL;
    add_new_entries(t->captured, log, segment);
    t->segment = segment;
    t->file = segment->file != NULL ? env_file_ref(segment->file) : NULL;
    t->owner = log_segment_checkpoint_owner(log);
    t->obsolete_below = log->segments[MIN(first_scanned, log->segment_count - 1)]->base_offset;
    arbiter_submit(&t->task, ACCESS_INDEX, segment, log_queue(log, LOG_QUEUE_BULK));
}

/* Returns the size of the producer state, or 0 if it is negligible. */
static int64_t state_bytes(const struct log *log)
{
    return producers_count(log->producers) > FEW_PRODUCERS
               ? producers_snapshot_max_bytes(log->producers)
               : 0;
}

static struct segment_checkpoint copy_state(const struct log *log, const struct segment *segment)
{
    struct segment_checkpoint content = {.summary = segment_summarize(segment)};
    content.summary.index = (struct segment_index){0};
    content.producers.table = producer_table_share(&log->producers->table);
    FOR_EACH(entry, log->epochs.entries, log->epochs.count) {
        if (entry->start_offset < segment->end_offset) {
            (void)epochs_assign(&content.epochs, entry->epoch,
                                MAX(entry->start_offset, segment->base_offset));
        }
    }
    return content;
}

static void capture(struct log *log, const struct segment *segment)
{
    struct captured_checkpoint *captured = mem_alloc(sizeof *captured);
    *captured = (struct captured_checkpoint){
        .content = copy_state(log, segment),
        .progress = {.covered_bytes = segment->size,
                     .end_offset = segment->end_offset,
                     .offset_count = segment->index.offset_count,
                     .time_count = segment->index.time_count},
        .search_position = MAX(segment->checkpoints.covered_bytes,
                               index_floor(&segment->index, segment->base_offset, INT64_MAX)),
        .generation = log->generation};
    set_charge(log->dir, captured, MIN(state_bytes(log), CAPTURE_LIMIT_BYTES));
    log_activate(log)->checkpointer.captured = captured;
    log_activate(log)->checkpointer.since_ms = env_now_ms(log->env);
}

/* Returns the number of uncovered bytes from which the log needs a checkpoint. */
static int64_t threshold_bytes(const struct log *log)
{
    return MAX(log->config->checkpoint_bytes, STATE_FACTOR * state_bytes(log));
}

/* Returns true if the state in memory is what a scan of the intact segment would compute. */
static bool is_state_complete(const struct log *log, const struct segment *segment)
{
    return arbiter_admits(log, ACCESS_STATE, NULL) && log->producers_loaded &&
           !log->producers->damage.found && !segment->index.omits_batches &&
           segment->end_offset == log->assigned;
}

static bool is_ready_to_write(const struct log *log, const struct segment *segment,
                              int64_t end_offset)
{
    return end_offset <= MAX(log_recoverable_end(log), segment->synced_end_offset) &&
           end_offset <= log->high_watermark &&
           log_first_unflushed(log) + 1 == log->segment_count && !log->dir->space.full &&
           log->dir->appends.captured_bytes < WRITE_LIMIT_BYTES &&
           arbiter_admits(log, ACCESS_INDEX, segment);
}

static void advance_captured(struct log *log, struct segment *segment)
{
    const struct segment_checkpointer *self = &log->activity->checkpointer;
    const struct segment_summary *summary = &self->captured->content.summary;
    int64_t age_ms = env_now_ms(log->env) - self->since_ms;
    if (self->captured->generation != log->generation ||
        summary->base_offset != segment->base_offset || !is_state_complete(log, segment) ||
        age_ms > DROP_AFTER_MS) {
        segment_checkpointer_cancel(log);
    } else if (is_ready_to_write(log, segment, summary->end_offset)) {
        submit_write(log, segment);
    } else if (age_ms >= SYNC_AFTER_MS && log->durable < summary->end_offset &&
               summary->end_offset <= log->high_watermark) {
        group_commit_renew_point(log);
    }
}

static bool may_capture(const struct log *log, const struct segment *segment)
{
    int64_t uncovered_bytes = segment->size - segment->checkpoints.covered_bytes;
    bool is_due = uncovered_bytes >= BURST_FACTOR * log->config->checkpoint_bytes ||
                  env_now_ms(log->env) - log->activity->checkpointer.since_ms >= INTERVAL_MS;
    bool has_memory =
        state_bytes(log) == 0 || log->dir->appends.captured_bytes < CAPTURE_LIMIT_BYTES;
    return is_due && has_memory && arbiter_admits(log, ACCESS_INDEX, segment) &&
           is_state_complete(log, segment);
}

static void on_timer(struct env_timer *timer)
{
    write_queue_schedule(CONTAINER_OF(timer, struct log_activity, checkpointer.timer)->log);
}

bool segment_checkpointer_has_work(const struct log *log)
{
    const struct segment *segment = log_active_segment(log);
    /* A log without records has forgotten the leader epoch that confirms its last batch. */
    bool has_epoch =
        log->local_start < log->assigned || log->activity->checkpointer.captured != NULL;
    return segment != NULL && has_epoch && log->state == LOG_OPEN && !log->failed &&
           log->append_worker != ENV_WORKER_META &&
           segment->size - segment->checkpoints.covered_bytes >= threshold_bytes(log);
}

void segment_checkpointer_step(struct log *log)
{
    struct segment_checkpointer *self = &log_activate(log)->checkpointer;
    struct segment *segment = log_active_segment(log);
    if (!segment_checkpointer_has_work(log)) {
        segment_checkpointer_cancel(log);
        return;
    }
    if (self->captured == NULL && may_capture(log, segment)) {
        capture(log, segment);
    }
    if (self->captured != NULL) {
        advance_captured(log, segment);
    }
    if (!env_timer_armed(&self->timer)) {
        self->timer.fire = on_timer;
        env_timer_after(log->env, &self->timer, POLL_MS);
    }
}

void segment_checkpointer_cancel(struct log *log)
{
    struct segment_checkpointer *self = &log_activate(log)->checkpointer;
    env_timer_cancel(log->env, &self->timer);
    if (self->captured != NULL) {
        free_captured(log->dir, self->captured);
        self->captured = NULL;
    }
}
