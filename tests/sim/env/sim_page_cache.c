/* Simulates the page cache: eviction, reloading, and damage that only the disk has.
 *
 * inode->seen is what a cached read returns, and inode->durable is what the disk holds. Eviction
 * covers a file up to its first unsynced byte. Any access to the evicted part reloads all of it,
 * which is the worst case of readahead. */
#include <string.h>

#include "common/base/assert.h"
#include "tests/sim/env/sim_internal.h"

/* Returns the length of the file's prefix that has no unsynced change. */
static int64_t clean_bytes(const struct sim_inode *inode)
{
    int64_t end = inode->seen.size < inode->durable.size ? inode->seen.size : inode->durable.size;
    for (size_t i = 0; i < inode->change_count; i++) {
        end = inode->changes[i].at < end ? inode->changes[i].at : end;
    }
    return inode->dropped ? 0 : end;
}

void sim_inode_evict(struct sim_inode *inode)
{
    int64_t end = clean_bytes(inode);
    if (end > 0) {
        memcpy(inode->seen.data, inode->durable.data, (size_t)end);
    }
    inode->evicted_end = end > inode->evicted_end ? end : inode->evicted_end;
}

void sim_inode_load(struct sim_inode *inode, int64_t at)
{
    if (at < inode->evicted_end) {
        inode->evicted_end = 0;
        inode->loaded_ms = CONTAINER_OF(inode->disk, struct sim_node, disk)->env.now_ms;
    }
}

void sim_inode_bypass_cache(const struct sim_inode *inode, uint8_t *data, size_t size, int64_t at)
{
    int64_t clean = clean_bytes(inode) - at;
    if (clean > 0) {
        memcpy(data, inode->durable.data + at, (size_t)clean < size ? (size_t)clean : size);
    }
}

void sim_disk_enable_watches(struct sim_node *node)
{
    node->disk.has_watches = true;
}

void sim_disk_read_externally(struct sim_node *node, const char *path)
{
    struct sim_inode *inode = sim_disk_find(&node->disk, path);
    ASSERT(inode != NULL);
    inode->is_watched = false;
    inode->evicted_end = 0;
}

void sim_file_watch(struct env_file *file)
{
    struct sim_inode *inode = ((struct sim_file *)file)->inode;
    if (inode->disk->has_watches && !inode->is_watched && inode->open_count == 1) {
        inode->is_watched = true;
        inode->watched_ms = CONTAINER_OF(inode->disk, struct sim_node, disk)->env.now_ms;
    }
}

static bool is_cached_since(const struct sim_inode *inode, int64_t at, size_t size,
                            int64_t since_ms)
{
    return at >= inode->evicted_end && at + (int64_t)size <= inode->seen.size &&
           inode->loaded_ms < since_ms;
}

bool sim_file_stayed_watched(const struct env_file *file, int64_t at, size_t size, int64_t since_ms)
{
    const struct sim_inode *inode = ((const struct sim_file *)file)->inode;
    return inode->is_watched && inode->watched_ms < since_ms &&
           is_cached_since(inode, at, size, since_ms);
}

bool sim_file_stayed_cached(const struct env_file *file, int64_t at, size_t size, int64_t since_ms)
{
    const struct sim_inode *inode = ((const struct sim_file *)file)->inode;
    int64_t now_ms = CONTAINER_OF(inode->disk, struct sim_node, disk)->env.now_ms;
    return now_ms - since_ms < ENV_CACHE_TRUST_MS
               ? is_cached_since(inode, at, size, since_ms)
               : sim_file_stayed_watched(file, at, size, since_ms);
}

static enum err read_at_once(struct env_fs *fs, struct env_file *file, void *to, size_t size,
                             int64_t at, size_t *got, struct err_text *text)
{
    (void)fs;
    *got = 0;
    enum err e = sim_file_check_sectors(file, at, size, text);
    if (e == ERR_NONE) {
        *got = sim_file_peek(file, to, size, at);
    }
    return e;
}

bool sim_part_may_be_sent(const struct env_send_part *part, int64_t at, size_t size)
{
    static const struct env_fs_ops ops = {.read = read_at_once};
    struct env_fs fs = {&ops};
    struct env_send_part copy = *part;
    struct err_text text;
    return part->validation.recheck == NULL ||
           sim_file_stayed_cached(part->file, at, size, part->validation.time_ms) ||
           part->validation.recheck(&fs, &copy, at, at + (int64_t)size, &text) == ERR_NONE;
}

enum err sim_file_check_sectors(const struct env_file *base, int64_t at, size_t size,
                                struct err_text *text)
{
    const struct sim_file *file = (const struct sim_file *)base;
    const struct sim_inode *inode = file->inode;
    if (at >= inode->unreadable_end || at + (int64_t)size <= inode->unreadable_at) {
        return ERR_NONE;
    }
    err_set(text, "read %s: Input/output error (injected)", file->path);
    return ERR_IO;
}

bool sim_disk_evict(struct sim_node *node, const char *path)
{
    struct sim_inode *inode = sim_disk_find(&node->disk, path);
    if (inode != NULL) {
        sim_inode_evict(inode);
    }
    return inode != NULL;
}

bool sim_disk_flip_bit(struct sim_node *node, const char *path, int64_t at, uint8_t mask,
                       bool evict)
{
    struct sim_inode *inode = sim_disk_find(&node->disk, path);
    if (inode == NULL || at < 0 || at >= clean_bytes(inode)) {
        return false;
    }
    inode->durable.data[at] ^= mask;
    if (evict || at < inode->evicted_end) {
        sim_inode_evict(inode);
    }
    return true;
}

int sim_disk_stored_byte(const struct sim_node *node, const char *path, int64_t at)
{
    const struct sim_inode *inode = sim_disk_find(&node->disk, path);
    return inode != NULL && at >= 0 && at < inode->durable.size ? inode->durable.data[at] : -1;
}

void sim_disk_make_unreadable(struct sim_node *node, const char *path, int64_t at, int64_t size)
{
    struct sim_inode *inode = sim_disk_find(&node->disk, path);
    ASSERT(inode != NULL && at + size <= clean_bytes(inode));
    sim_inode_evict(inode);
    inode->unreadable_at = at;
    inode->unreadable_end = at + size;
}
