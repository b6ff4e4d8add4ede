/* The contents of simulated files: the cached data, the durable data and the unsynced changes. */
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/env/sim_internal.h"

enum { BLOCK_BYTES = 4096, SECTOR_BYTES = 512 };

static void blob_resize(struct sim_blob *blob, int64_t size)
{
    if (size > blob->capacity) {
        int64_t doubled = blob->capacity * 2;
        blob->capacity = doubled > size ? doubled : size;
        blob->data = mem_realloc(blob->data, (size_t)blob->capacity);
    }
    if (size > blob->size) {
        memset(blob->data + blob->size, 0, (size_t)(size - blob->size));
    }
    blob->size = size;
}

static void blob_write(struct sim_blob *blob, const uint8_t *data, int64_t size, int64_t at)
{
    if (size == 0) {
        return;
    }
    if (at + size > blob->size) {
        blob_resize(blob, at + size);
    }
    memcpy(blob->data + at, data, (size_t)size);
}

static void blob_copy(struct sim_blob *to, const struct sim_blob *from)
{
    to->size = 0;
    blob_resize(to, from->size);
    if (from->size > 0) {
        memcpy(to->data, from->data, (size_t)from->size);
    }
}

static struct sim_change *add_change(struct sim_inode *inode)
{
    ASSERT(!inode->is_dir);
    struct sim_change *change =
        MEM_PUSH(inode->changes, inode->change_count, inode->change_capacity);
    *change = (struct sim_change){.seq = ++inode->disk->seq};
    return change;
}

/* Returns the time of the node's wall clock, without its drift. */
static int64_t now_ms(const struct sim_inode *inode)
{
    const struct sim_node *node = CONTAINER_OF(inode->disk, struct sim_node, disk);
    return SIM_WALL_START_MS + sim_now_us(inode->disk->sim) / 1000 + node->wall_offset_ms;
}

void sim_inode_write(struct sim_inode *inode, const uint8_t *data, int64_t size, int64_t at)
{
    if (size == 0) {
        return;
    }
    if (at > inode->seen.size) {
        inode->evicted_end = at + 1; /* A hole counts as loaded, as in broker/os/files.c. */
    }
    sim_inode_load(inode, at - at % BLOCK_BYTES);
    if (at <= inode->unreadable_at && at + size > inode->unreadable_at) {
        inode->unreadable_at = at + size;
        inode->unreadable_end = at + size < inode->unreadable_end ? inode->unreadable_end : 0;
    }
    inode->modified_ms = now_ms(inode);
    struct sim_change *change = add_change(inode);
    change->at = at;
    change->size = size;
    change->data = mem_dup(data, (size_t)size);
    int64_t before = inode->seen.size;
    blob_write(&inode->seen, data, size, at);
    inode->disk->used_bytes += inode->seen.size - before;
}

void sim_inode_truncate(struct sim_inode *inode, int64_t size)
{
    if (size > inode->seen.size) {
        inode->evicted_end = size + 1; /* As for the hole that a write leaves. */
    }
    sim_inode_load(inode, size);
    inode->unreadable_end = size > inode->unreadable_at ? inode->unreadable_end : 0;
    inode->modified_ms = now_ms(inode);
    struct sim_change *change = add_change(inode);
    change->truncate = true;
    change->at = size;
    inode->disk->used_bytes += size - inode->seen.size;
    blob_resize(&inode->seen, size);
}

static void apply(struct sim_blob *blob, const struct sim_change *change)
{
    if (change->truncate) {
        blob_resize(blob, change->at);
    } else {
        blob_write(blob, change->data, change->size, change->at);
    }
}

static void forget_changes(struct sim_inode *inode, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        mem_free(inode->changes[i].data);
    }
    inode->change_count -= count;
    if (inode->change_count > 0) {
        memmove(inode->changes, inode->changes + count,
                inode->change_count * sizeof *inode->changes);
    }
}

void sim_inode_sync(struct sim_inode *inode, uint64_t up_to_seq)
{
    size_t count = 0;
    while (count < inode->change_count && inode->changes[count].seq <= up_to_seq) {
        apply(&inode->durable, &inode->changes[count++]);
    }
    forget_changes(inode, count);
}

void sim_inode_drop(struct sim_inode *inode)
{
    inode->dropped = true;
    forget_changes(inode, inode->change_count);
}

/* What a power failure does to a file's unsynced writes. One outcome is picked at random per file,
 * because deciding block by block would rarely keep or lose everything. */
enum outcome { KEEP_ALL, LOSE_ALL, KEEP_PREFIX, MIX, OUTCOMES };

static int64_t torn_size(const struct sim_inode *inode, int64_t size)
{
    int64_t kept = sim_between(inode->disk->sim, 0, size);
    return inode->has_atomic_sectors && size <= SECTOR_BYTES ? size : kept;
}

/* Keeps, loses or tears each block (sometimes each sector) of a write independently. */
static void apply_mixed(struct sim *sim, struct sim_inode *inode, const struct sim_change *change)
{
    struct sim_blob *blob = &inode->durable;
    int64_t unit = sim_chance(sim, 4) ? SECTOR_BYTES : BLOCK_BYTES;
    int64_t done = 0;
    while (done < change->size) {
        int64_t at = change->at + done;
        int64_t part = unit - at % unit;
        part = part < change->size - done ? part : change->size - done;
        switch (sim_between(sim, 0, 4)) {
        case 0:
        case 1:
            blob_write(blob, change->data + done, part, at);
            break;
        case 2:
            blob_write(blob, change->data + done, torn_size(inode, part), at);
            break;
        case 3: /* The file size may reach the disk without the data. */
            if (sim_chance(sim, 4) && at + part > blob->size) {
                blob_resize(blob, at + part);
            }
            break;
        default:
            break;
        }
        done += part;
    }
}

static void apply_prefix(struct sim *sim, struct sim_inode *inode)
{
    size_t whole = (size_t)sim_between(sim, 0, (int64_t)inode->change_count - 1);
    for (size_t i = 0; i < whole; i++) {
        apply(&inode->durable, &inode->changes[i]);
    }
    const struct sim_change *last = &inode->changes[whole];
    if (!last->truncate) {
        blob_write(&inode->durable, last->data, torn_size(inode, last->size), last->at);
    }
}

void sim_inode_power_fail(struct sim_inode *inode)
{
    struct sim *sim = inode->disk->sim;
    ASSERT(!inode->is_dir);
    if (inode->change_count == 0 && !inode->dropped) {
        return;
    }
    inode->dropped = false;
    switch (inode->change_count > 0 ? (enum outcome)sim_between(sim, 0, OUTCOMES - 1) : LOSE_ALL) {
    case KEEP_ALL:
        sim_inode_sync(inode, UINT64_MAX);
        break;
    case LOSE_ALL:
        break;
    case KEEP_PREFIX:
        apply_prefix(sim, inode);
        break;
    case MIX:
    case OUTCOMES:
        for (size_t i = 0; i < inode->change_count; i++) {
            if (!inode->changes[i].truncate) {
                apply_mixed(sim, inode, &inode->changes[i]);
            } else if (sim_chance(sim, 2)) {
                apply(&inode->durable, &inode->changes[i]);
            }
        }
        break;
    }
    forget_changes(inode, inode->change_count);
    inode->disk->used_bytes += inode->durable.size - inode->seen.size;
    blob_copy(&inode->seen, &inode->durable);
    sim_record(sim, NULL, "survives", NULL, inode->durable.size, 0);
    sim_record_bytes(sim, inode->durable.data, (size_t)inode->durable.size);
}

void sim_inode_clear(struct sim_inode *inode)
{
    forget_changes(inode, inode->change_count);
    mem_free(inode->changes);
    inode->disk->used_bytes -= inode->seen.size;
    mem_free(inode->seen.data);
    mem_free(inode->durable.data);
}
