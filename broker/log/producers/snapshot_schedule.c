/* Decides which rolled segments get a producer snapshot.
 *
 * Kafka takes one at every roll, and so does a log with few producers. Any other log has at most
 * one snapshot pending, and takes the next only after it has appended as many bytes as the snapshot
 * may need. Snapshots therefore at most double a client's writes, however often it causes a roll.
 *
 * Recovery, here and in Kafka, replays the log from the newest snapshot. A segment whose snapshot
 * was skipped is therefore not deleted until a later snapshot is on disk, below the high watermark,
 * where no truncation removes it. The retention check takes that snapshot if no roll does. */
#include "broker/log/log_internal.h"

struct snapshot_task {
    struct task task;
    struct segment *segment; /* The job's claim keeps it in the log. */
    const struct producer_table *producers;
    int64_t offset;
};

static bool has_large_pending(const struct log *log)
{
    size_t first = log_first_unflushed(log);
    for (size_t i = first > 0 ? first - 1 : 0; i < log->segment_count; i++) {
        const struct producer_table *pending = log->segments[i]->producers;
        if (pending != NULL && pending->count > FEW_PRODUCERS) {
            return true;
        }
    }
    return false;
}

static void begin_snapshot(struct log *log, struct segment *segment)
{
    segment->snapshot = SNAPSHOT_PENDING;
    struct producer_table table = producer_table_share(&log->producers->table);
    ASSERT(segment->producers == NULL);
    segment->producers = mem_dup(&table, sizeof table);
    log->unsnapshotted_bytes = 0;
}

void snapshot_on_roll(struct log *log, struct segment *segment)
{
    if (log->producers->damage.found) {
        return;
    }
    log->unsnapshotted_bytes += segment->size;
    /* During a truncation the state may include later batches. A crash could lose those batches,
     * and the snapshot would then cause the producer's retries to be dropped as duplicates. */
    bool is_current = log->producers_loaded && list_empty(&log->truncation->deferred);
    bool is_affordable =
        producers_count(log->producers) <= FEW_PRODUCERS ||
        (log->unsnapshotted_bytes >= producers_snapshot_max_bytes(log->producers) &&
         !has_large_pending(log));
    if (is_current && is_affordable) {
        begin_snapshot(log, segment);
    } else {
        segment->snapshot = SNAPSHOT_SKIPPED;
    }
}

/* Returns the first rolled segment from index `i` on whose snapshot was not skipped, or NULL. */
static const struct segment *next_with_snapshot(const struct log *log, size_t i)
{
    for (; i + 1 < log->segment_count; i++) {
        if (log->segments[i]->snapshot != SNAPSHOT_SKIPPED) {
            return log->segments[i];
        }
    }
    return NULL;
}

size_t snapshot_covered_segments(const struct log *log, size_t count)
{
    if (count == 0 || log->producers->damage.found) {
        return count;
    }
    const struct segment *next = next_with_snapshot(log, count - 1);
    if (next != NULL && next->flushed && next->snapshot == SNAPSHOT_SETTLED &&
        next->end_offset <= log->high_watermark) {
        return count;
    }
    while (count > 0 && log->segments[count - 1]->snapshot != SNAPSHOT_SETTLED) {
        count--;
    }
    return count;
}

int64_t snapshot_newest_if_sparse(const struct log *log)
{
    int64_t offset = -1;
    bool is_sparse = false;
    for (size_t i = 0; i < log->segment_count && log->segments[i]->flushed; i++) {
        const struct segment *segment = log->segments[i];
        offset = segment->snapshot == SNAPSHOT_SETTLED ? segment->end_offset : offset;
        is_sparse = is_sparse || segment->snapshot == SNAPSHOT_SKIPPED;
    }
    return is_sparse ? offset : -1;
}

enum err snapshot_read_or_replay(struct env_fs *fs, const char *path, const int64_t *bases,
                                 size_t base_count, int64_t start_offset, int64_t remote_end,
                                 int64_t offset, struct bytes *out, bool *replayed,
                                 struct err_text *text)
{
    struct producers producers = {0};
    enum err e = producers_read_snapshot(&producers, fs, path, offset, text);
    *replayed = e == ERR_NOT_FOUND || e == ERR_CORRUPT;
    if (*replayed) {
        producers_free(&producers);
        e = producers_replay(&producers, fs, path, bases, base_count, start_offset, remote_end,
                             offset, text);
    }
    if (e == ERR_NONE) {
        producers_snapshot(&producers, out);
    }
    producers_free(&producers);
    return e;
}

static void snapshot_run(struct task *task, struct env_fs *fs)
{
    struct snapshot_task *t = CONTAINER_OF(task, struct snapshot_task, task);
    task->error = producer_table_write(t->producers, fs, task->path, t->offset, true, &task->text);
    if (task->error == ERR_NONE) {
        task->error = env_fs_sync_dir(fs, task->path, &task->text);
    }
}

static void snapshot_finished(struct task *task)
{
    struct snapshot_task *t = CONTAINER_OF(task, struct snapshot_task, task);
    bool failed = task_handle_write_error(task, "write the producer snapshot of");
    snapshot_end(t->segment, failed ? SNAPSHOT_SKIPPED : SNAPSHOT_SETTLED);
}

/* Writes the snapshot of a segment that was flushed without one. */
static void submit_snapshot(struct log *log, struct segment *segment)
{
    static const struct task_ops task_ops = {snapshot_run, snapshot_finished, NULL};
    struct snapshot_task *t = task_new(sizeof *t, log->dir, log, &task_ops);
    t->segment = segment;
    t->producers = segment->producers;
    t->offset = segment->end_offset;
    arbiter_submit(&t->task, ACCESS_SNAPSHOT, segment, log_queue(log, LOG_QUEUE_BULK));
}

bool snapshot_is_due_for_deletion(const struct log *log, size_t count)
{
    return count > 0 && next_with_snapshot(log, count - 1) == NULL && !has_large_pending(log) &&
           !log->producers->damage.found && log->producers_loaded &&
           arbiter_admits(log, ACCESS_SNAPSHOT, log_active_segment(log)) && !log->dir->space.full;
}

void snapshot_cover_sealed_segments(struct log *log)
{
    struct segment *last = log->segments[log->segment_count - 2];
    if (last->snapshot == SNAPSHOT_SKIPPED && arbiter_admits(log, ACCESS_SNAPSHOT, last)) {
        begin_snapshot(log, last);
        if (last->flushed) {
            submit_snapshot(log, last);
        }
    }
}
