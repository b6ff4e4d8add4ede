/* An LRU cache of open segment files, since a broker can have more partitions than descriptors.
 *
 * Happy path: a write opens its segment's file and leaves it open. Once its data is synced, the
 * file is idle and may be evicted. A file that stays idle for a minute or two is closed anyway.
 *
 * If the cache is full and no file is idle, a write waits for a slot. All logs are then synced
 * regardless of flush.messages, and pinned files (sendfile_tracker.c) are polled for release.
 *
 * A file with unsynced writes is never closed, because a writeback error could go unreported.
 * Reads, rolls and truncations hold their own references and may briefly exceed the limit. */
#include "broker/log/log_internal.h"

enum { IDLE_CHECK_MS = 60 * 1000 };

static bool is_evictable(const struct log *log, const struct segment *segment)
{
    return segment->flushed ||
           (!segment->dirty && !log->activity->writer.busy && log->durable >= log->written &&
            list_empty(&log->activity->journal.node));
}

void file_cache_mark_busy(struct segment *segment)
{
    if (!list_empty(&segment->lru)) {
        list_remove(&segment->lru);
        segment->dir->files.idle_count--;
    }
}

/* Counts the files that are open, reserved, or evicted but still referenced. */
static int used_slots(const struct log_dir *dir)
{
    return dir->files.open_count + dir->files.reserved_count + (int)dir->files.lingering_count;
}

void file_cache_wake_logs(struct log_dir *dir)
{
    int slots = dir->files.limit - used_slots(dir);
    slots = (slots > 0 ? slots : 0) + dir->files.idle_count;
    for (; slots > 0 && !list_empty(&dir->files.waiting_logs); slots--) {
        struct log *log =
            CONTAINER_OF(dir->files.waiting_logs.next, struct log_activity, writer.file_wait_node)
                ->log;
        list_remove(&log_activate(log)->writer.file_wait_node);
        log_activate(log)->writer.file_granted = true;
        write_queue_schedule(log);
    }
}

void file_cache_evict(struct segment *segment)
{
    struct log_dir *dir = segment->dir;
    checked_spans_clear(&segment->checked);
    if (segment->file == NULL) {
        return;
    }
    file_cache_mark_busy(segment);
    ASSERT(dir->files.open_count > 0);
    dir->files.open_count--;
    sendfile_tracker_on_evict(dir, segment);
    segment->dir = NULL;
    RELEASE_AND_NULL(env_file_unref, segment->file);
    MEM_FREE_AND_NULL(segment->read_cursors);
    file_cache_wake_logs(dir);
}

/* Closes the oldest idle file that no job or response references. Returns false if there is
 * none. */
static bool close_oldest(struct log_dir *dir)
{
    LIST_FOREACH_ENTRY(segment, &dir->files.idle, struct segment, lru) {
        if (!env_file_shared(segment->file)) {
            file_cache_evict(segment);
            return true;
        }
    }
    return false;
}

static void mark_idle(struct log_dir *dir, struct segment *segment)
{
    if (!list_empty(&segment->pin_node)) {
        /* A fetch response is still sending this file, so evicting it would not free a file
         * descriptor. */
        return;
    }
    file_cache_mark_busy(segment);
    list_push(&dir->files.idle, &segment->lru);
    segment->idle = false;
    dir->files.idle_count++;
}

void file_cache_put(struct log *log, struct segment *segment, struct env_file *file)
{
    struct log_dir *dir = log->dir;
    if (segment->file == file) {
        env_file_unref(file);
    } else {
        if (segment->file != NULL) { /* The spans of a first write are older than its file. */
            file_cache_evict(segment);
        }
        segment->file = file;
        segment->dir = dir;
        dir->files.open_count++;
    }
    file_cache_mark_if_idle(log, segment);
    while (used_slots(dir) > dir->files.limit && close_oldest(dir)) {
    }
}

void file_cache_mark_if_idle(struct log *log, struct segment *segment)
{
    if (is_evictable(log, segment)) {
        mark_idle(log->dir, segment);
    }
}

bool file_cache_make_space(struct log_dir *dir)
{
    return used_slots(dir) < dir->files.limit || close_oldest(dir);
}

void file_cache_on_sync(struct log *log)
{
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->file != NULL && list_empty(&segment->lru) && is_evictable(log, segment)) {
            mark_idle(log->dir, segment);
        }
    }
    file_cache_wake_logs(log->dir);
}

bool file_cache_reserve(struct log *log)
{
    struct log_dir *dir = log->dir;
    ASSERT(!log->activity->writer.file_reserved);
    bool granted = log->activity->writer.file_granted;
    log_activate(log)->writer.file_granted = false;
    bool opens = write_queue_first(log)->segment->file == NULL;
    /* If other logs are waiting to open a file, queue behind them even if this log's file is
     * already open. Otherwise busy logs would never give up their files. A log that is closing does
     * not queue. */
    if (!granted && log->state == LOG_OPEN && !list_empty(&dir->files.waiting_logs)) {
        return false;
    }
    if (!opens) {
        return true;
    }
    if (used_slots(dir) >= dir->files.limit) {
        sendfile_tracker_sweep(dir);
        if (dir->files.idle_count == 0) {
            return false;
        }
        if (!file_cache_make_space(dir)) {
            file_cache_evict(CONTAINER_OF(dir->files.idle.next, struct segment, lru));
        }
    }
    log_activate(log)->writer.file_reserved = true;
    dir->files.reserved_count++;
    return true;
}

void file_cache_unreserve(struct log *log)
{
    if (log->activity->writer.file_reserved) {
        log_activate(log)->writer.file_reserved = false;
        ASSERT(log->dir->files.reserved_count > 0);
        log->dir->files.reserved_count--;
    }
}

void log_dir_limit_open_files(struct log_dir *dir, int files)
{
    dir->files.limit = files > OPEN_FILES_MIN ? files : OPEN_FILES_MIN;
    while (used_slots(dir) > dir->files.limit && close_oldest(dir)) {
    }
}

/* Closes the files that have been idle since the previous check. */
static void close_idle_files(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, files.idle_timer);
    sendfile_tracker_sweep(dir);
    LIST_FOREACH_ENTRY(segment, &dir->files.idle, struct segment, lru) {
        if (segment->idle) {
            file_cache_evict(segment);
        } else {
            segment->idle = true;
        }
    }
    env_timer_after(dir->env, timer, IDLE_CHECK_MS);
}

static void retry_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, files.retry_timer);
    sendfile_tracker_sweep(dir);
    file_cache_wake_logs(dir);
    if (!list_empty(&dir->files.waiting_logs)) {
        env_timer_after(dir->env, timer, FILE_CACHE_RETRY_MS);
    }
}

void file_cache_start(struct log_dir *dir)
{
    dir->files.retry_timer.fire = retry_due;
    dir->files.idle_timer.fire = close_idle_files;
    env_timer_after(dir->env, &dir->files.idle_timer, IDLE_CHECK_MS);
}

void file_cache_stop(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->files.idle_timer);
    env_timer_cancel(dir->env, &dir->files.retry_timer);
}

void segment_free(struct segment *segment)
{
    file_cache_evict(segment);
    index_free(&segment->index);
    snapshot_end(segment, segment->snapshot);
    mem_free(segment);
}
