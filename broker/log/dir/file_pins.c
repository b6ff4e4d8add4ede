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
    return dir->lent_count + (int)dir->lingering_count;
}

/* Back among those that may be closed. */
static void give_back(struct segment *segment)
{
    struct log_dir *dir = segment->files_of;
    struct log *log = segment->lender;
    ASSERT(dir->lent_count > 0 && segment->file != NULL);
    list_remove(&segment->lent);
    dir->lent_count--;
    segment->lender = NULL;
    files_may_rest(log, segment);
}

void lend_sweep(struct log_dir *dir)
{
    LIST_FOREACH(node, &dir->lent_files) {
        struct segment *segment = CONTAINER_OF(node, struct segment, lent);
        if (!env_file_shared(segment->file)) {
            give_back(segment);
        }
    }
    for (size_t i = dir->lingering_count; i > 0; i--) {
        if (!env_file_shared(dir->lingering[i - 1])) {
            env_file_unref(dir->lingering[i - 1]);
            dir->lingering[i - 1] = dir->lingering[--dir->lingering_count];
        }
    }
    dir->lent_swept_ms = env_now_ms(dir->env);
}

bool lend_room(struct log_dir *dir)
{
    if (lent(dir) < dir->open_files_max / 2) {
        return true;
    }
    if (dir->lent_swept_ms == env_now_ms(dir->env)) {
        return false; /* what was still held within this millisecond */
    }
    lend_sweep(dir);
    return lent(dir) < dir->open_files_max / 2;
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
    list_push(&dir->lent_files, &segment->lent);
    segment->lender = log;
    dir->lent_count++;
    return true;
}

void lend_forget(struct log_dir *dir, struct segment *segment)
{
    ASSERT(segment->files_of == dir);
    if (!list_empty(&segment->lent)) {
        list_remove(&segment->lent);
        dir->lent_count--;
        segment->lender = NULL;
    }
    if (env_file_shared(segment->file)) {
        *MEM_PUSH(dir->lingering, dir->lingering_count, dir->lingering_capacity) =
            env_file_ref(segment->file);
    }
}

void lend_fini(struct log_dir *dir)
{
    ASSERT(list_empty(&dir->lent_files));
    for (size_t i = 0; i < dir->lingering_count; i++) {
        env_file_unref(dir->lingering[i]);
    }
    mem_free(dir->lingering);
}
