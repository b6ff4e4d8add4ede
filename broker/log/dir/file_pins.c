/* Files of segments that answers on their way to a socket send from.
 *
 * Such a file stays open for as long as the slowest of its receivers takes, whatever the directory
 * does with it, so it counts within the directory's bound until nobody else holds it. Half of the
 * bound is all that may be lent: the rest is for writes, which therefore never wait for a receiver.
 * Who may not be lent a file is given a copy (read.c), of little.
 *
 * Nobody tells when a receiver lets go of a file. What was lent is looked through when another is
 * wanted and the half is reached, or when a write finds no file to close. */
#include "broker/log/log_internal.h"
#include "common/base/assert.h"

static int lent(const struct log_dir *dir)
{
    return dir->files.pinned_count + (int)dir->files.lingering_count;
}

/* Back among those that may be closed. */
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
        return false; /* what was still held within this millisecond */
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
