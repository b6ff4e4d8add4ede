/* The write queue of a log.
 *
 * Happy path: an append assigns each batch a position in the active segment and queues it. A
 * deferred callback puts all queued batches into one job, which makes one write call per segment.
 * Its completion advances the log end offset. Batches appended meanwhile form the next job.
 *
 * A truncation is a barrier: later batches get no position until it has finished.
 *
 * Failure modes: on a full disk the partial write is undone, and the batches return to the head of
 * the queue to be written at the same positions (disk_space.c). Any other error takes the directory
 * offline, and recovery removes the partial write at the next start. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

/* The part of a write job that goes to one segment. */
struct write_run {
    struct segment *segment; /* must not be accessed from the worker thread */
    char *path;              /* set if the job must open the file */
    struct env_file *file;
    bool create;
    bool created;
    int64_t position;
    int64_t end;
    struct env_iov *iov;
    size_t iov_count;
    size_t iov_capacity;
};

struct write_task {
    struct task task;
    struct write_run *runs;
    size_t run_count;
    size_t run_capacity;
    struct list batches; /* the pending batches that this job writes */
    int64_t end_offset;
    int64_t bytes;
    bool checks_space; /* measure the free space before writing */
    int64_t free_bytes;
    int64_t total_bytes;
};

static void pending_free(struct pending_batch *pending)
{
    list_remove(&pending->node);
    buf_unref(pending->buf);
    mem_free(pending);
}

static void drop_list(struct list *list, int64_t offset)
{
    LIST_FOREACH(node, list) {
        struct pending_batch *pending = CONTAINER_OF(node, struct pending_batch, node);
        if (batch_last_offset(&pending->batch) >= offset) {
            pending_free(pending);
        }
    }
}

void write_queue_drop(struct log *log, int64_t offset)
{
    drop_list(&log->writer.batches, offset);
    drop_list(&log->truncation.deferred, offset);
}

void write_queue_roll(struct log *log, int64_t base_offset)
{
    struct segment *active = log_active_segment(log);
    if (active != NULL && active->size == 0) {
        return;
    }
    if (active != NULL) {
        ASSERT(base_offset >= active->end_offset);
        segment_finish_time_index(active);
        active->sealed = true;
        /* Snapshot the producer state for the rolled segment, unless that state already includes
         * later batches. A crash could lose those batches, and the snapshot would then cause the
         * producer's retries to be dropped as duplicates. */
        if (log->producers_loaded && list_empty(&log->truncation.deferred)) {
            producers_snapshot(&log->producers, &active->snapshot);
        }
    }
    log_add_segment(log, segment_new(base_offset, env_wall_ms(log->env)));
}

/* Returns the base offset for a new segment, which is the end offset of the previous one. This
 * holds even if compaction left a gap before the next batch, because recovery treats a gap between
 * segments as data loss. */
static int64_t next_base(const struct log *log)
{
    const struct segment *active = log_active_segment(log);
    return active != NULL ? active->end_offset : log->start;
}

/* Starts a new segment at the batch if it follows a gap of more than 2^31 offsets, which one
 * segment cannot span. This can happen when a follower replicates a compacted log. */
static void roll_over_wide_gap(struct log *log, const struct batch *batch)
{
    struct segment *active = log_active_segment(log);
    if (batch_last_offset(batch) - next_base(log) <= INT32_MAX) {
        return;
    }
    if (active == NULL || active->size > 0) {
        write_queue_roll(log, batch->base_offset);
        return;
    }
    if (active->exists) {
        active->sealed = true;
        /* Make this empty segment end where the next one starts, because the search for an offset's
         * segment compares end offsets. */
        active->end_offset = batch->base_offset;
    } else {
        segment_free(active);
        log->segment_count--;
    }
    log_add_segment(log, segment_new(batch->base_offset, env_wall_ms(log->env)));
}

static void assign_position(struct log *log, struct pending_batch *pending)
{
    const struct batch *batch = &pending->batch;
    roll_over_wide_gap(log, batch);
    struct segment *active = log_active_segment(log);
    if (active == NULL || policy_should_roll(&log->config, active, batch, env_wall_ms(log->env))) {
        write_queue_roll(log, next_base(log));
        active = log_active_segment(log);
    }
    ASSERT(!active->sealed && active->size + (int64_t)batch->size <= INT32_MAX);
    pending->segment = active;
    pending->position = active->size;
    segment_append(active, batch, log->config.index_interval_bytes);
    if (batch->max_timestamp < 0) {
        active->modified_ms = env_wall_ms(log->env);
    }
    log_remember_batch(log, pending);
    log->bytes += (int64_t)batch->size;
    list_push(&log->writer.batches, &pending->node);
}

void write_queue_add(struct log *log, struct buf *buf, size_t at, const struct batch *batch)
{
    ASSERT(batch->base_offset >= log->assigned);
    struct pending_batch *pending = mem_zalloc(sizeof *pending);
    pending->buf = buf_ref(buf);
    pending->at = at;
    pending->batch = *batch;
    list_init(&pending->node);
    if (log_is_truncating(log)) {
        list_push(&log->truncation.deferred, &pending->node);
    } else {
        assign_position(log, pending);
    }
    log->assigned = batch_next_offset(batch);
    write_queue_schedule(log);
}

void write_queue_add_deferred(struct log *log)
{
    ASSERT(!log_is_truncating(log));
    while (!list_empty(&log->truncation.deferred)) {
        /* Queuing this batch may roll the segment. That roll must not take a producer snapshot,
         * because the producer state already includes the unwritten batch. A roll skips the
         * snapshot while the deferred list is non-empty, so keep a dummy node in the list. */
        struct pending_batch *pending =
            CONTAINER_OF(log->truncation.deferred.next, struct pending_batch, node);
        struct list marker;
        list_push(&log->truncation.deferred, &marker);
        list_remove(&pending->node);
        assign_position(log, pending);
        list_remove(&marker);
    }
}

static void write_release(struct task *task)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    while (!list_empty(&t->batches)) {
        pending_free(CONTAINER_OF(t->batches.next, struct pending_batch, node));
    }
    for (size_t i = 0; i < t->run_count; i++) {
        env_file_unref(t->runs[i].file);
        mem_free(t->runs[i].path);
        mem_free(t->runs[i].iov);
    }
    mem_free(t->runs);
}

/* Truncates away a partial write after the disk filled up, to leave that space for the metadata
 * log. Errors are ignored, because the retried write overwrites the same bytes. */
static void undo_partial_write(struct write_task *t, struct env_fs *fs)
{
    for (size_t i = 0; i < t->run_count && t->runs[i].file != NULL; i++) {
        (void)env_fs_truncate(fs, t->runs[i].file, t->runs[i].position, NULL);
    }
}

static enum err check_free_space(struct write_task *t, struct env_fs *fs)
{
    const char *path = t->task.dir->path;
    enum err e = env_fs_space(fs, path, &t->free_bytes, &t->total_bytes, &t->task.text);
    int64_t reserved = log_reserved_bytes(t->total_bytes);
    t->free_bytes -= t->bytes;
    if (e == ERR_NONE && reserved > 0 && t->free_bytes < reserved) {
        err_set(
            &t->task.text,
            "the write would use the last %lld bytes of the disk, which are reserved for metadata",
            (long long)reserved);
        e = ERR_NO_SPACE;
    }
    return e;
}

static void write_run_job(struct task *task, struct env_fs *fs)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    task->error = t->checks_space ? check_free_space(t, fs) : ERR_NONE;
    for (size_t i = 0; task->error == ERR_NONE && i < t->run_count; i++) {
        struct write_run *run = &t->runs[i];
        if (run->file == NULL) {
            int flags = ENV_OPEN_WRITE | (run->create ? ENV_OPEN_CREATE : 0);
            task->error = env_fs_open(fs, run->path, flags, &run->file, &task->text);
            run->created = run->create;
        }
        if (task->error == ERR_NONE) {
            task->error = env_fs_write(fs, run->file, run->iov, (int)run->iov_count, run->position,
                                       &task->text);
        }
    }
    if (task->error == ERR_NO_SPACE) {
        undo_partial_write(t, fs);
    }
}

static void requeue_for_space(struct log *log, struct write_task *t)
{
    list_splice(&t->batches, &log->writer.batches);
    list_splice(&log->writer.batches, &t->batches);
    if (log_is_truncating(log)) {
        drop_list(&log->writer.batches,
                  log->truncation.state == TRUNCATION_FULL ? -1 : log->truncation.offset);
    }
    disk_space_mark_full(log->dir, &t->task.text);
    disk_space_notify_blocked(log);
}

static void write_finished(struct task *task)
{
    struct write_task *t = CONTAINER_OF(task, struct write_task, task);
    struct log *log = task->log;
    log->writer.busy = false;
    file_cache_unreserve(log);
    if (t->checks_space && task->error == ERR_NONE) {
        dir_record_space(log->dir, t->free_bytes, t->total_bytes);
    }
    if (task->error != ERR_NONE && log->failed) {
        return; /* The log is already offline and its queue is empty. */
    }
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot append to %s", log->name);
        if (task->error == ERR_NO_SPACE && log->state != LOG_CLOSING) {
            requeue_for_space(log, t);
            return;
        }
        if (task->error == ERR_NO_SPACE) {
            log_fail_alone(log, task->error, &task->text);
            return;
        }
        log_fail(log, task->error, &task->text);
        return;
    }
    for (size_t i = 0; i < t->run_count; i++) {
        struct write_run *run = &t->runs[i];
        struct segment *segment = run->segment;
        segment->exists = true;
        segment->written = run->end;
        segment->dirty = true;
        segment->name_dirty = segment->name_dirty || run->created;
        if (segment->file == NULL) {
            file_cache_put(log, segment, run->file);
            run->file = NULL;
        }
    }
    int64_t end = t->end_offset;
    if (log_is_truncating(log) &&
        (log->truncation.state == TRUNCATION_FULL || end > log->truncation.offset)) {
        end = log->truncation.offset;
    }
    if (!log->failed && end > log->written) {
        log->written = end;
        log->owner.written_pending = true;
        log_notify_owner(log);
        epoch_checkpoint_schedule(log);
        group_commit_schedule(log);
    }
    write_queue_schedule(log);
}

static void add_to_run(struct write_task *t, struct log *log, struct pending_batch *pending)
{
    struct segment *segment = pending->segment;
    file_cache_mark_busy(segment);
    struct write_run *run = t->run_count == 0 ? NULL : &t->runs[t->run_count - 1];
    if (run == NULL || run->segment != segment) {
        run = MEM_PUSH(t->runs, t->run_count, t->run_capacity);
        *run =
            (struct write_run){.segment = segment,
                               .position = pending->position,
                               .create = !segment->exists,
                               .file = segment->file == NULL ? NULL : env_file_ref(segment->file)};
        if (run->file == NULL) {
            run->path = segment_path(log->path, segment->base_offset, ".log");
        }
    }
    *MEM_PUSH(run->iov, run->iov_count, run->iov_capacity) =
        (struct env_iov){.data = pending->buf->data + pending->at, .size = pending->batch.size};
    run->end = pending->position + (int64_t)pending->batch.size;
    t->bytes += (int64_t)pending->batch.size;
    t->end_offset = batch_next_offset(&pending->batch);
}

static void submit_write(struct log *log)
{
    static const struct task_ops task_ops = {write_run_job, write_finished, write_release};
    struct write_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    list_init(&task->batches);
    LIST_FOREACH(node, &log->writer.batches) {
        add_to_run(task, log, CONTAINER_OF(node, struct pending_batch, node));
    }
    list_splice(&task->batches, &log->writer.batches);
    task->checks_space = disk_space_charge(log, task->bytes);
    log->writer.busy = true;
    log->entry->clean = false;
    task_submit(&task->task, log->writer.queue);
}

static void submit_rolls(struct log *log)
{
    if (log->dir->space.full) {
        return;
    }
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->sealed && !segment->busy && segment->exists && !log_is_truncating(log) &&
            segment->end_offset <= log->written) {
            roll_submit(log, segment);
        }
    }
}

void write_queue_run(struct env_post *post)
{
    struct log *log = CONTAINER_OF(post, struct log, writer.post);
    if (log->failed || log->writer.busy || log->closing.state != CLOSING_IDLE ||
        (log->state != LOG_OPEN && log->state != LOG_CLOSING)) {
        return;
    }
    bool has_work = !list_empty(&log->writer.batches) || log_is_truncating(log);
    if (has_work && log->dir->space.full && log->state == LOG_CLOSING) {
        struct err_text text;
        err_set(&text, "cannot close log %s: log directory %s is full", log->name, log->dir->path);
        log_fail_alone(log, ERR_NO_SPACE, &text);
        env_post(log->env, &log->closing.post);
        return;
    }
    if (log->dir->space.full) {
        disk_space_notify_blocked(log);
    }
    if (has_work && !partition_ensure_created(log)) {
        return;
    }
    if (list_empty(&log->writer.batches) && truncation_step(log)) {
        return;
    }
    /* The metadata log keeps trying on a full disk, because it may use the reserved space. */
    bool may_write = !log->dir->space.full || log->owner.events.full == NULL;
    if (!list_empty(&log->writer.batches) && may_write && file_cache_reserve(log)) {
        submit_write(log);
    }
    submit_rolls(log);
    retention_step(log);
}
