/* Two ring buffers of positions. The oldest batch moves from one into the other's newest span. */
#include "broker/log/state/batch_position_cache.h"

#include "broker/log/state/batch_cache.h"
#include "common/base/cpu_cache.h"

static struct batch_position *ring_at(const struct position_ring *ring, size_t i)
{
    return &ring->items[(ring->first + i) & (ring->capacity - 1U)];
}

static struct batch_position *ring_last(const struct position_ring *ring)
{
    return ring->count > 0 ? ring_at(ring, ring->count - 1U) : NULL;
}

static void ring_drop_first(struct position_ring *ring)
{
    ring->first = (uint16_t)((ring->first + 1U) & (ring->capacity - 1U));
    ring->count--;
}

static void ring_push(struct position_ring *ring, const struct batch_position *entry)
{
    if (ring->count == ring->capacity) {
        uint16_t capacity = (uint16_t)(ring->capacity == 0 ? 1 : ring->capacity * 2);
        struct batch_position *items = mem_alloc(capacity * sizeof *items);
        for (size_t i = 0; i < ring->count; i++) {
            items[i] = *ring_at(ring, i);
        }
        mem_free(ring->items);
        *ring = (struct position_ring){.items = items, .capacity = capacity, .count = ring->count};
    }
    *ring_at(ring, ring->count++) = *entry;
}

static void ring_drop_before(struct position_ring *ring, int64_t offset)
{
    while (ring->count > 0 && ring_at(ring, 0)->last_offset < offset) {
        ring_drop_first(ring);
    }
    if (ring->count == 0) {
        mem_free(ring->items);
        *ring = (struct position_ring){0};
    }
}

static void add_to_spans(struct position_ring *spans, const struct batch_position *batch)
{
    struct batch_position *last = ring_last(spans);
    if (last != NULL && last->segment_base == batch->segment_base &&
        (int64_t)last->size + batch->size <= POSITION_CACHE_SPAN_BYTES) {
        ASSERT(last->position + last->size == batch->position);
        last->last_offset = batch->last_offset;
        last->size = (uint32_t)(last->size + batch->size) & INT32_MAX;
        last->cache_address = BATCH_NOT_CACHED;
        last->merged = true;
        return;
    }
    if (spans->count == POSITION_CACHE_SPANS_MAX) {
        ring_drop_first(spans);
    }
    ring_push(spans, batch);
}

void position_cache_push(struct position_cache *cache, const struct batch_position *batch)
{
    const struct batch_position *last = ring_last(&cache->batches);
    ASSERT(batch->last_offset >= batch->base_offset);
    ASSERT(last == NULL || last->last_offset < batch->base_offset);
    if (cache->batches.count == POSITION_CACHE_BATCHES_MAX) {
        add_to_spans(&cache->spans, ring_at(&cache->batches, 0));
        ring_drop_first(&cache->batches);
    }
    while (cache->spans.count > 0 &&
           batch->appended_ms - ring_at(&cache->spans, 0)->appended_ms >= ENV_CACHE_TRUST_MS) {
        ring_drop_first(&cache->spans);
    }
    ring_push(&cache->batches, batch);
}

void position_cache_prefetch(const struct position_cache *cache)
{
    /* In a full ring, the entry after the last is the first, which moves into the last span. */
    cpu_cache_load(ring_last(&cache->batches), 3 * sizeof(struct batch_position));
    if (cache->spans.count > 0) {
        cpu_cache_load(ring_at(&cache->spans, 0), sizeof(struct batch_position));
        cpu_cache_load(ring_last(&cache->spans), sizeof(struct batch_position));
    }
}

static const struct batch_position *entry_at(const struct position_cache *cache, size_t slot)
{
    return slot < cache->spans.count ? ring_at(&cache->spans, slot)
                                     : ring_at(&cache->batches, slot - cache->spans.count);
}

static size_t entry_count(const struct position_cache *cache)
{
    return (size_t)cache->spans.count + cache->batches.count;
}

const struct batch_position *position_cache_at(const struct position_cache *cache, size_t slot)
{
    return slot < entry_count(cache) ? entry_at(cache, slot) : NULL;
}

const struct batch_position *position_cache_find(const struct position_cache *cache, int64_t offset,
                                                 size_t *slot)
{
    size_t count = entry_count(cache);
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
    struct position_ring *batches = &cache->batches;
    while (batches->count > 0 && ring_last(batches)->last_offset >= end_offset) {
        batches->count--;
    }
    cache->expiring_offset = MIN(cache->expiring_offset, end_offset);
    if (batches->count == 0) {
        /* A span cannot be split, and removing only that span would leave a hole in the cache. */
        position_cache_free(cache);
    }
}

void position_cache_drop_before(struct position_cache *cache, int64_t offset)
{
    ring_drop_before(&cache->spans, offset);
    ring_drop_before(&cache->batches, offset);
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
    mem_free(cache->spans.items);
    mem_free(cache->batches.items);
    *cache = (struct position_cache){0};
}
