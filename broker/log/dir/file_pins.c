/* Tracks segment files that fetch responses are sending with sendfile.
 *
 * A pinned file stays open until its slowest client has received the data, and counts against the
 * file cache's limit. At most half of the cache may be pinned, so writes never wait for a client.
 * Beyond that, reads return small copies (read.c).
 *
 * There is no notification when a response releases a file, so reference counts are polled when a
 * pin or a cache slot is needed. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

static int lent(const struct log_dir *dir)
{
    return dir->files.pinned_count + (int)dir->files.lingering_count;
}

/* Unpins the segment's file, so that it can be evicted again. */
static void give_back(struct segment *segment)
{
    struct log_dir *dir = segment->files_of;
    struct log *log = segment->lender;
    ASSERT(dir->files.pinned_count > 0 && segment->file != NULL);
    list_remove(&segment->lent);
    dir->files.pinned_count--;
    segment->lender = NULL;
    files_may_rest(log, segment);
}

void lend_sweep(struct log_dir *dir)
{
    LIST_FOREACH(node, &dir->files.pinned) {
        struct segment *segment = CONTAINER_OF(node, struct segment, lent);
        if (!env_file_shared(segment->file)) {
            give_back(segment);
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

bool lend_room(struct log_dir *dir)
{
    if (lent(dir) < dir->files.limit / 2) {
        return true;
    }
    if (dir->files.pins_swept_ms == env_now_ms(dir->env)) {
        return false; /* Sweep at most once per millisecond. */
    }
    lend_sweep(dir);
    return lent(dir) < dir->files.limit / 2;
}

bool lend_file(struct log *log, struct segment *segment)
{
    struct log_dir *dir = log->dir;
    ASSERT(segment->file != NULL && segment->files_of == dir);
    if (!list_empty(&segment->lent)) {
        return true;
    }
    if (!lend_room(dir)) {
        return false;
    }
    files_busy(segment);
    list_push(&dir->files.pinned, &segment->lent);
    segment->lender = log;
    dir->files.pinned_count++;
    return true;
}

void lend_forget(struct log_dir *dir, struct segment *segment)
{
    ASSERT(segment->files_of == dir);
    if (!list_empty(&segment->lent)) {
        list_remove(&segment->lent);
        dir->files.pinned_count--;
        segment->lender = NULL;
    }
    if (env_file_shared(segment->file)) {
        *MEM_PUSH(dir->files.lingering, dir->files.lingering_count, dir->files.lingering_capacity) =
            env_file_ref(segment->file);
    }
}

void lend_fini(struct log_dir *dir)
{
    ASSERT(list_empty(&dir->files.pinned));
    for (size_t i = 0; i < dir->files.lingering_count; i++) {
        env_file_unref(dir->files.lingering[i]);
    }
    mem_free(dir->files.lingering);
}
