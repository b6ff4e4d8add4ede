/* Tracks segment files that fetch responses are sending with sendfile.
 *
 * A pinned file stays open until its slowest client has received the data, and counts against the
 * file cache's limit. At most half of the cache may be pinned, so writes never wait for a client.
 * Beyond that, reads return small copies (read.c).
 *
 * There is no notification when a response releases a file, so reference counts are polled when a
 * pin or a cache slot is needed. */
#include "broker/log/log_internal.h"

static int pinned_total(const struct log_dir *dir)
{
    return dir->files.pinned_count + (int)dir->files.lingering_count;
}

/* Unpins the segment's file, so that it can be evicted again. */
static void unpin(struct segment *segment)
{
    struct log_dir *dir = segment->dir;
    struct log *log = segment->log;
    ASSERT(dir->files.pinned_count > 0 && segment->file != NULL);
    list_remove(&segment->pin_node);
    dir->files.pinned_count--;
    segment->log = NULL;
    file_cache_mark_if_idle(log, segment);
}

void sendfile_tracker_sweep(struct log_dir *dir)
{
    LIST_FOREACH_ENTRY(segment, &dir->files.pinned, struct segment, pin_node) {
        if (!env_file_shared(segment->file)) {
            unpin(segment);
        }
    }
    for (size_t i = dir->files.lingering_count; i > 0; i--) {
        if (!env_file_shared(dir->files.lingering[i - 1])) {
            env_file_unref(dir->files.lingering[i - 1]);
            dir->files.lingering[i - 1] = dir->files.lingering[--dir->files.lingering_count];
        }
    }
    dir->files.pins_swept_ms = env_now_ms(dir->env);
}

bool sendfile_tracker_available(struct log_dir *dir)
{
    if (pinned_total(dir) < dir->files.limit / 2) {
        return true;
    }
    if (dir->files.pins_swept_ms == env_now_ms(dir->env)) {
        /* Limit the search for files that fetch responses have released to once per millisecond. */
        return false;
    }
    sendfile_tracker_sweep(dir);
    return pinned_total(dir) < dir->files.limit / 2;
}

bool sendfile_tracker_add(struct log *log, struct segment *segment)
{
    struct log_dir *dir = log->dir;
    ASSERT(segment->file != NULL && segment->dir == dir);
    if (!list_empty(&segment->pin_node)) {
        return true;
    }
    if (!sendfile_tracker_available(dir)) {
        return false;
    }
    file_cache_mark_busy(segment);
    list_push(&dir->files.pinned, &segment->pin_node);
    segment->log = log;
    dir->files.pinned_count++;
    return true;
}

void sendfile_tracker_on_evict(struct log_dir *dir, struct segment *segment)
{
    ASSERT(segment->dir == dir);
    if (!list_empty(&segment->pin_node)) {
        list_remove(&segment->pin_node);
        dir->files.pinned_count--;
        segment->log = NULL;
    }
    if (env_file_shared(segment->file)) {
        *MEM_PUSH(dir->files.lingering, dir->files.lingering_count, dir->files.lingering_capacity) =
            env_file_ref(segment->file);
    }
}

void sendfile_tracker_fini(struct log_dir *dir)
{
    ASSERT(list_empty(&dir->files.pinned));
    for (size_t i = 0; i < dir->files.lingering_count; i++) {
        env_file_unref(dir->files.lingering[i]);
    }
    mem_free(dir->files.lingering);
}
