/* A ring buffer of positions, which grows up to its limit. */
#include "broker/log/state/batch_position_cache.h"

#include "common/base/cpu_cache.h"

static struct batch_position *entry_at(const struct position_cache *cache, size_t slot)
{
    return &cache->items[(cache->first + slot) & (cache->capacity - 1U)];
}

static const struct batch_position *last_entry(const struct position_cache *cache)
{
    return cache->count > 0 ? entry_at(cache, cache->count - 1U) : NULL;
}

static void drop_first(struct position_cache *cache)
{
    cache->first = (uint16_t)((cache->first + 1U) & (cache->capacity - 1U));
    cache->count--;
}

static void grow(struct position_cache *cache)
{
    uint16_t capacity = (uint16_t)(cache->capacity == 0 ? 1 : cache->capacity * 2);
    struct batch_position *items = mem_alloc(capacity * sizeof *items);
    for (size_t i = 0; i < cache->count; i++) {
        items[i] = *entry_at(cache, i);
    }
    mem_free(cache->items);
    cache->items = items;
    cache->capacity = capacity;
    cache->first = 0;
}

void position_cache_push(struct position_cache *cache, const struct batch_position *batch)
{
    const struct batch_position *last = last_entry(cache);
    ASSERT(batch->last_offset >= batch->base_offset);
    ASSERT(last == NULL || last->last_offset < batch->base_offset);
    if (cache->count == POSITION_CACHE_BATCHES_MAX) {
        drop_first(cache);
    } else if (cache->count == cache->capacity) {
        grow(cache);
    }
    *entry_at(cache, cache->count++) = *batch;
}

void position_cache_prefetch(const struct position_cache *cache)
{
    cpu_cache_load(last_entry(cache), 2 * sizeof(struct batch_position));
}

const struct batch_position *position_cache_at(const struct position_cache *cache, size_t slot)
{
    return slot < cache->count ? entry_at(cache, slot) : NULL;
}

const struct batch_position *position_cache_find(const struct position_cache *cache, int64_t offset,
                                                 size_t *slot)
{
    size_t count = cache->count;
    if (count == 0 || offset > entry_at(cache, count - 1)->last_offset) {
        return NULL;
    }
    /* Most reads are near the log end, so search backwards in growing steps before bisecting. */
    size_t high = count - 1;
    size_t low = high;
    for (size_t step = 1; offset < entry_at(cache, low)->base_offset; step *= 2) {
        if (low == 0) {
            return NULL;
        }
        high = low;
        low = low > step ? low - step : 0;
    }
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        if (entry_at(cache, mid)->last_offset < offset) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    *slot = low;
    return entry_at(cache, low);
}

void position_cache_truncate(struct position_cache *cache, int64_t end_offset)
{
    while (cache->count > 0 && last_entry(cache)->last_offset >= end_offset) {
        cache->count--;
    }
    cache->expiring_offset = MIN(cache->expiring_offset, end_offset);
    if (cache->count == 0) {
        position_cache_free(cache);
    }
}

void position_cache_drop_before(struct position_cache *cache, int64_t offset)
{
    while (cache->count > 0 && entry_at(cache, 0)->last_offset < offset) {
        drop_first(cache);
    }
    if (cache->count == 0) {
        MEM_FREE_AND_NULL(cache->items);
        cache->capacity = cache->first = 0;
    }
}

void position_cache_expire(struct position_cache *cache, int64_t now_ms, int64_t end_offset)
{
    if (now_ms >= cache->expiry_ms) {
        position_cache_drop_before(cache, cache->expiring_offset);
        cache->expiring_offset = end_offset;
        cache->expiry_ms = now_ms + POSITION_CACHE_EXPIRY_MS;
    }
}

void position_cache_free(struct position_cache *cache)
{
    mem_free(cache->items);
    *cache = (struct position_cache){0};
}
