/* Flushes a rolled segment in the background: syncs its data, and writes its indexes and a producer
 * snapshot. The in-memory indexes are then freed, and the recovery point may pass it. */
#include "broker/log/log_internal.h"

struct roll_task {
    struct task task;
    struct env_file *file;
    int64_t base_offset;
    int64_t end_offset;
    /* Borrowed from the segment, which is sealed and outlives the job. */
    struct segment_index index;
    const struct producer_table *producers; /* NULL if no snapshot is due */
    struct bytes txns;
};

static void roll_release(struct task *task)
{
    struct roll_task *t = CONTAINER_OF(task, struct roll_task, task);
    env_file_unref(t->file);
    bytes_free(&t->txns);
}

static enum err write_rolled_files(struct roll_task *t, struct env_fs *fs)
{
    struct task *task = &t->task;
    if (t->file == NULL) {
        RETURN_IF_ERROR(segment_open_file(fs, task->path, t->base_offset, ".log",
                                          ENV_OPEN_WRITE | ENV_OPEN_CREATE, &t->file, &task->text));
    }
    RETURN_IF_ERROR(segment_sync(fs, t->file, &task->text));
    /* A gap index without gaps has not been synced yet. */
    RETURN_IF_ERROR(gap_index_sync(fs, task->path, t->base_offset, &task->text));
    RETURN_IF_ERROR(txns_write(fs, t->task.path, t->base_offset, &t->txns, &task->text));
    if (t->producers != NULL) {
        RETURN_IF_ERROR(
            producer_table_write(t->producers, fs, task->path, t->end_offset, true, &task->text));
    }
    RETURN_IF_ERROR(
        segment_write_indexes(fs, t->task.path, t->base_offset, &t->index, true, &task->text));
    return env_fs_sync_dir(fs, t->task.path, &task->text);
}

static void roll_run(struct task *task, struct env_fs *fs)
{
    struct roll_task *t = CONTAINER_OF(task, struct roll_task, task);
    task->error = write_rolled_files(t, fs);
}

static void roll_finished(struct task *task)
{
    struct roll_task *t = CONTAINER_OF(task, struct roll_task, task);
    struct log *log = task->log;
    size_t at = log_segment_index(log, t->base_offset);
    ASSERT(at < log->segment_count);
    struct segment *segment = log->segments[at];
    ASSERT(segment->base_offset == t->base_offset);
    RELEASE_AND_NULL(env_file_unref, t->file);
    if (segment->file == NULL) {
        sendfile_tracker_sweep(log->dir); /* Close the file if it was evicted during this job. */
    }
    if (task_handle_write_error(task, "flush a rolled segment of")) {
        return;
    }
    if (t->producers != NULL) {
        snapshot_end(segment, SNAPSHOT_SETTLED);
    }
    if (at > 0 && !log->segments[at - 1]->flushed) {
        /* Flushing the previous segment failed because the disk was full. Segments must be marked
         * as flushed in order, so leave this one to be flushed again later. */
        return;
    }
    segment->flushed = true;
    segment->dirty = false;
    segment->name_dirty = false;
    index_free(&segment->index);
    struct env_file *file = segment->file != NULL ? env_file_ref(segment->file) : NULL;
    if (file != NULL) {
        /* The segment is synced, so the file cache may now close its file. */
        file_cache_put(log, segment, file);
    }
    /* A log that syncs every append acknowledges only what a commit has recorded. */
    bool awaits_commit =
        log->config->flush_messages == 1 && log->activity->commit.sync.state != SYNC_IDLE;
    if (!log->failed && !awaits_commit && at < log_first_unflushed(log) &&
        segment->end_offset > log->durable && segment->end_offset <= log->written) {
        log->durable = segment->end_offset;
        log_notify_owner(log, LOG_EVENT_DURABLE);
        group_commit_schedule(log);
        if (log->journal_tag == 0) {
            group_commit_renew_point(
                log); /* Without a point, the segment could vanish unnoticed. */
        }
    }
}

void roll_submit(struct log *log, struct segment *segment)
{
    static const struct task_ops task_ops = {roll_run, roll_finished, roll_release};
    ASSERT(segment->sealed && !segment->flushed);
    ASSERT(segment->end_offset <= log->written);
    struct roll_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    task->file = segment->file == NULL ? NULL : env_file_ref(segment->file);
    task->base_offset = segment->base_offset;
    task->end_offset = segment->end_offset;
    task->index = segment->index;
    task->producers = segment->producers;
    txns_encode(&log->producers->aborted, segment->base_offset, segment->end_offset, &task->txns);
    log->entry->clean = false;
    log_write_deferred_files(log);
    journal_check_rolled_segments(log);
    arbiter_submit(&task->task, ACCESS_INDEX, segment, log_queue(log, LOG_QUEUE_BULK));
}
