/* A ring buffer of batch positions, sorted by offset. */
#include <string.h>

#include "broker/log/batch_position_cache.h"
#include "common/base/mem.h"
#include "common/base/assert.h"

const struct batch_position *position_cache_at(const struct position_cache *r, size_t slot)
{
    ASSERT(slot < r->count);
    return &r->ring[(r->first + slot) % r->capacity];
}

void position_cache_push(struct position_cache *r, const struct batch_position *cached)
{
    ASSERT(cached->last_offset >= cached->base_offset);
    ASSERT(r->count == 0 || position_cache_at(r, r->count - 1)->last_offset < cached->base_offset);
    if (r->count == r->capacity) {
        if (r->capacity == POSITION_CACHE_MAX) {
            r->first = (r->first + 1) % r->capacity;
            r->count--;
        } else {
            /* Grow the ring buffer. A plain realloc is safe, because entries wrap around only after
             * the buffer has reached its maximum size. */
            ASSERT(r->first == 0);
            r->capacity = r->capacity == 0 ? 8 : r->capacity * 2;
            r->ring = mem_realloc(r->ring, r->capacity * sizeof *r->ring);
        }
    }
    r->ring[(r->first + r->count) % r->capacity] = *cached;
    r->count++;
}

const struct batch_position *position_cache_find(const struct position_cache *r, int64_t offset,
                                                 size_t *slot)
{
    if (r->count == 0 || offset < position_cache_at(r, 0)->base_offset ||
        offset > position_cache_at(r, r->count - 1)->last_offset) {
        return NULL;
    }
    size_t low = 0;
    size_t high = r->count - 1;
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        if (position_cache_at(r, mid)->last_offset < offset) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    *slot = low;
    return position_cache_at(r, low);
}

void position_cache_truncate(struct position_cache *r, int64_t end_offset)
{
    while (r->count > 0 && position_cache_at(r, r->count - 1)->last_offset >= end_offset) {
        r->count--;
    }
}

void position_cache_free(struct position_cache *r)
{
    mem_free(r->ring);
    *r = (struct position_cache){0};
}

void position_cache_drop_before(struct position_cache *r, int64_t offset)
{
    while (r->count > 0 && position_cache_at(r, 0)->last_offset < offset) {
        if (r->capacity == POSITION_CACHE_MAX) {
            r->first = (r->first + 1) % r->capacity;
        } else {
            /* Shift the entries down instead of advancing the head. Growing the buffer with realloc
             * requires the oldest entry to be at index 0. */
            memmove(r->ring, r->ring + 1, (r->count - 1) * sizeof *r->ring);
        }
        r->count--;
    }
}
