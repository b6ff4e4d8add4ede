/* Group commit: one job syncs all logs that have unsynced writes. Each log directory has one group
 * per kind of worker thread, so the metadata log never waits for data partitions.
 *
 * Happy path: each log's end offset is recorded before the job starts. The job syncs the dirty
 * files and any directories with new files, or calls syncfs once if that replaces at least
 * SYNCFS_MIN_FILES syncs. The recorded offsets then become the durable end offsets.
 *
 * Failure modes: a failed sync cannot be retried safely, so the directory goes offline. If a log is
 * truncated during the job, its recorded offset is discarded and its files are marked dirty
 * again. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

static void check_commit(const struct log *log)
{
    ASSERT(log->durable <= log->written);
    ASSERT(log->commit.sync.state != SYNC_QUEUED || !log->failed);
}

static enum err run_round(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    if (round->lock != NULL) {
        return sync_all(fs, round->lock, text);
    }
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < round->item_count; i++) {
        struct sync_item *item = &round->items[i];
        for (size_t k = 0; e == ERR_NONE && k < item->file_count; k++) {
            e = segment_sync(fs, item->files[k], text);
        }
        if (e == ERR_NONE && item->path != NULL) {
            e = env_fs_sync_dir(fs, item->path, text);
        }
    }
    return e;
}

/* Adds the log's unsynced segment files to `item`. If one of them is newly created, the partition
 * directory is synced too. */
static bool prepare_item(struct log *log, struct sync_item *item)
{
    item->end_offset = log->written;
    log->commit.end_offset = log->written;
    log->commit.unsynced_since_ms = -1;
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->dirty && segment->file != NULL) {
            *MEM_PUSH(item->files, item->file_count, item->file_capacity) =
                env_file_ref(segment->file);
            segment->dirty = false;
            if (segment->name_dirty) {
                segment->name_dirty = false;
                if (item->path == NULL) {
                    item->path = mem_strdup(log->path);
                }
            }
        }
        ASSERT(!segment->dirty);
    }
    return true;
}

static void mark_dirty_again(struct log *log)
{
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->end_offset > log->durable && segment->exists) {
            segment->dirty = segment->file != NULL;
            segment->name_dirty = segment->file != NULL;
        }
    }
}

static void finish_item(struct log *log, const struct sync_item *item, enum err error)
{
    (void)error; /* A failed sync has already taken the log offline (log->failed). */
    if (log->state != LOG_OPEN) {
        env_post(log->env, &log->closing.post);
    }
    if (log->failed) {
        return;
    }
    if (item->generation != log->generation) {
        mark_dirty_again(log);
    } else if (item->end_offset > log->durable) {
        ASSERT(item->end_offset <= log->written);
        log->durable = item->end_offset;
        file_cache_on_sync(log);
        log->owner.durable_pending = true;
        log_notify_owner(log);
    }
    group_commit_schedule(log);
}

static void join_round(struct log *log)
{
    env_timer_cancel(log->env, &log->commit.flush_timer);
    sync_group_join(&log->dir->committers[log->commit.worker], &log->commit.sync);
}

void log_set_separate_commit(struct log *log, bool separate)
{
    bool queued = log->commit.sync.state == SYNC_QUEUED;
    ASSERT(log->commit.worker != ENV_WORKER_META);
    sync_group_leave(&log->commit.sync);
    log->commit.worker = separate ? ENV_WORKER_BULK : ENV_WORKER_COMMIT;
    if (queued) {
        join_round(log);
    }
}

static void flush_due(struct env_timer *timer)
{
    struct log *log = CONTAINER_OF(timer, struct log, commit.flush_timer);
    if (log->state == LOG_OPEN && !log->failed && log->commit.sync.state != SYNC_RUNNING &&
        log->written > log->durable) {
        join_round(log);
    }
}

/* Arms the flush.ms timer. The interval counts from the oldest write that has not been fsynced. */
static void arm_flush_timer(struct log *log)
{
    int64_t since = log->commit.unsynced_since_ms;
    if (log->config.flush_ms == INT64_MAX) {
        env_timer_cancel(log->env, &log->commit.flush_timer);
        return;
    }
    log->commit.flush_timer.fire = flush_due;
    env_timer_set(log->env, &log->commit.flush_timer, env_deadline_ms(since, log->config.flush_ms));
}

/* Returns true if the log may take part in the next batched fsync (group commit). A log that is
 * truncating or closing normally does its own fsync. It takes part only while it has queued writes,
 * which may be waiting for a synced file to be closed. */
static bool may_be_synced(const struct log *log)
{
    bool steady = log->state == LOG_OPEN && !log_is_truncating(log);
    bool writable = log->state == LOG_OPEN || log->state == LOG_CLOSING;
    return !log->failed && (steady || (writable && !list_empty(&log->writer.batches)));
}

void group_commit_schedule(struct log *log)
{
    check_commit(log);
    if (log->written <= log->durable) {
        log->commit.unsynced_since_ms = -1;
        env_timer_cancel(log->env, &log->commit.flush_timer);
        return;
    }
    if (!may_be_synced(log)) {
        return;
    }
    if (log->commit.unsynced_since_ms < 0 &&
        (log->commit.sync.state != SYNC_RUNNING || log->written > log->commit.end_offset)) {
        log->commit.unsynced_since_ms = env_now_ms(log->env);
    }
    if (log->commit.sync.state == SYNC_RUNNING) {
        return;
    }
    if (log->written - log->durable >= log->config.flush_messages ||
        !list_empty(&log->dir->files.waiting_logs)) {
        join_round(log);
    } else {
        arm_flush_timer(log);
    }
}

void group_commit_cancel(struct log *log)
{
    sync_group_leave(&log->commit.sync);
    log->commit.unsynced_since_ms = -1;
    env_timer_cancel(log->env, &log->commit.flush_timer);
}

const struct sync_group_ops group_commit_ops = {.error_prefix = "sync",
                                                .max_items = SIZE_MAX,
                                                .prepare = prepare_item,
                                                .run = run_round,
                                                .finish = finish_item};
