/* An LRU cache of open segment files, since a broker can have more partitions than descriptors.
 *
 * Happy path: a write opens its segment's file and leaves it open. Once its data is synced, the
 * file is idle and may be evicted. A file that stays idle for a minute or two is closed anyway.
 *
 * If the cache is full and no file is idle, a write waits for a slot. All logs are then synced
 * regardless of flush.messages, and pinned files (file_pins.c) are polled for release.
 *
 * A file with unsynced writes is never closed, because a writeback error could go unreported.
 * Reads, rolls and truncations hold their own references and may briefly exceed the limit. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

enum { LOOK_EVERY_MS = 60 * 1000, LINE_EVERY_MS = 20 };

static bool may_rest(const struct log *log, const struct segment *segment)
{
    return segment->settled ||
           (!segment->dirty && !log->writer.busy && log->durable >= log->written);
}

static void take_out(struct segment *segment)
{
    if (!list_empty(&segment->lru)) {
        list_remove(&segment->lru);
        segment->files_of->files.idle_count--;
    }
}

/* Counts the files that are open, reserved, or evicted but still referenced. */
static int held(const struct log_dir *dir)
{
    return dir->files.open_count + dir->files.reserved_count + (int)dir->files.lingering_count;
}

/* Resumes as many waiting logs as there are free or idle slots. */
static void wake(struct log_dir *dir)
{
    int room = dir->files.limit - held(dir);
    room = (room > 0 ? room : 0) + dir->files.idle_count;
    for (; room > 0 && !list_empty(&dir->files.waiting_logs); room--) {
        struct log *log =
            CONTAINER_OF(dir->files.waiting_logs.next, struct log, writer.file_wait_node);
        list_remove(&log->writer.file_wait_node);
        log->writer.file_granted = true;
        queue_flush_soon(log);
    }
}

void log_drop_file(struct segment *segment)
{
    struct log_dir *dir = segment->files_of;
    if (segment->file == NULL) {
        return;
    }
    take_out(segment);
    ASSERT(dir->files.open_count > 0);
    dir->files.open_count--;
    lend_forget(dir, segment);
    segment->files_of = NULL;
    env_file_unref(segment->file);
    segment->file = NULL;
    wake(dir);
}

/* Closes the oldest idle file that no job or response references. Returns false if there is
 * none. */
static bool close_oldest(struct log_dir *dir)
{
    LIST_FOREACH(node, &dir->files.idle) {
        struct segment *segment = CONTAINER_OF(node, struct segment, lru);
        if (!env_file_shared(segment->file)) {
            log_drop_file(segment);
            return true;
        }
    }
    return false;
}

static void rest(struct log_dir *dir, struct segment *segment)
{
    if (!list_empty(&segment->lent)) {
        return; /* Evicting a pinned file would not release its descriptor. */
    }
    take_out(segment);
    list_push(&dir->files.idle, &segment->lru);
    segment->idle = false;
    dir->files.idle_count++;
}

void log_keep_file(struct log *log, struct segment *segment, struct env_file *file)
{
    struct log_dir *dir = log->dir;
    if (segment->file == file) {
        env_file_unref(file);
    } else {
        log_drop_file(segment);
        segment->file = file;
        segment->files_of = dir;
        dir->files.open_count++;
    }
    files_may_rest(log, segment);
    while (held(dir) > dir->files.limit && close_oldest(dir)) {
    }
}

void files_may_rest(struct log *log, struct segment *segment)
{
    if (may_rest(log, segment)) {
        rest(log->dir, segment);
    }
}

bool files_room(struct log_dir *dir)
{
    return held(dir) < dir->files.limit || close_oldest(dir);
}

void files_rest(struct log *log)
{
    for (size_t i = log_first_unsettled(log); i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (segment->file != NULL && list_empty(&segment->lru) && may_rest(log, segment)) {
            rest(log->dir, segment);
        }
    }
    wake(log->dir);
}

void files_busy(struct segment *segment)
{
    take_out(segment);
}

/* Returns true if writing the queued batches requires opening a file. */
static bool opens_one(const struct log *log)
{
    LIST_FOREACH(node, &log->writer.batches) {
        const struct pending *pending = CONTAINER_OF(node, struct pending, node);
        if (pending->segment->file == NULL) {
            return true;
        }
    }
    return false;
}

/* Syncs logs with flush.messages above 1 as well, so that their files become idle. */
static void sync_all_logs(struct log_dir *dir)
{
    for (struct dir_entry *entry = dir->entries; entry != NULL; entry = entry->hh.next) {
        if (entry->log != NULL) {
            commit_consider(entry->log);
        }
    }
}

static bool wait_in_line(struct log *log)
{
    struct log_dir *dir = log->dir;
    bool first = list_empty(&dir->files.waiting_logs);
    list_remove(&log->writer.file_wait_node);
    list_push(&dir->files.waiting_logs, &log->writer.file_wait_node);
    if (first) {
        sync_all_logs(dir);
        env_timer_after(dir->env, &dir->files.retry_timer, LINE_EVERY_MS);
    }
    commit_consider(log);
    wake(dir);
    return false;
}

bool files_admit(struct log *log)
{
    struct log_dir *dir = log->dir;
    ASSERT(!log->writer.file_reserved);
    bool granted = log->writer.file_granted;
    log->writer.file_granted = false;
    bool opens = opens_one(log);
    /* For fairness, a log queues behind waiting logs even if its file is open. A closing log is
     * exempt, because it is not synced before its last write. */
    if (!granted && log->state == LOG_OPEN && !list_empty(&dir->files.waiting_logs)) {
        return wait_in_line(log);
    }
    if (!opens) {
        return true;
    }
    if (held(dir) >= dir->files.limit) {
        lend_sweep(dir);
        if (dir->files.idle_count == 0) {
            return wait_in_line(log);
        }
        if (!files_room(dir)) {
            log_drop_file(CONTAINER_OF(dir->files.idle.next, struct segment, lru));
        }
    }
    log->writer.file_reserved = true;
    dir->files.reserved_count++;
    return true;
}

void files_release(struct log *log)
{
    if (log->writer.file_reserved) {
        log->writer.file_reserved = false;
        ASSERT(log->dir->files.reserved_count > 0);
        log->dir->files.reserved_count--;
    }
}

void log_dir_limit_open_files(struct log_dir *dir, int files)
{
    dir->files.limit = files > OPEN_FILES_MIN ? files : OPEN_FILES_MIN;
    while (held(dir) > dir->files.limit && close_oldest(dir)) {
    }
}

/* Closes the files that have been idle since the previous check. */
static void look_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, files.idle_timer);
    lend_sweep(dir);
    LIST_FOREACH(node, &dir->files.idle) {
        struct segment *segment = CONTAINER_OF(node, struct segment, lru);
        if (segment->idle) {
            log_drop_file(segment);
        } else {
            segment->idle = true;
        }
    }
    env_timer_after(dir->env, timer, LOOK_EVERY_MS);
}

static void line_due(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, files.retry_timer);
    lend_sweep(dir);
    wake(dir);
    if (!list_empty(&dir->files.waiting_logs)) {
        env_timer_after(dir->env, timer, LINE_EVERY_MS);
    }
}

void files_start(struct log_dir *dir)
{
    dir->files.retry_timer.fire = line_due;
    dir->files.idle_timer.fire = look_due;
    env_timer_after(dir->env, &dir->files.idle_timer, LOOK_EVERY_MS);
}

void files_stop(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->files.idle_timer);
    env_timer_cancel(dir->env, &dir->files.retry_timer);
}

void segment_free(struct segment *segment)
{
    log_drop_file(segment);
    index_free(&segment->index);
    bytes_free(&segment->snapshot);
    mem_free(segment);
}
