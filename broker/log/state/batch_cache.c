/* The batch cache is a ring of equal blocks that are allocated on demand. A batch may span several
 * blocks. */
#include "broker/log/state/batch_cache.h"

enum { BLOCK_MAX_BYTES = 64 << 10, BLOCKS_MIN = 4 };

struct batch_cache {
    struct env *env;
    uint8_t **blocks;
    int64_t block_count;
    int64_t block_bytes;
    /* The cache holds the addresses [start, end). `start` is a multiple of block_bytes. */
    int64_t start;
    int64_t end;
    int64_t expiring_end; /* The timer evicts the batches below this address. */
    struct env_timer expiry_timer;
    struct batch_cache_stats stats;
};

static uint8_t **block_of(const struct batch_cache *cache, int64_t address)
{
    return &cache->blocks[address / cache->block_bytes % cache->block_count];
}

/* Returns how many of the `size` bytes at `address` lie in the block of that address. */
static size_t size_in_block(const struct batch_cache *cache, int64_t address, size_t size)
{
    size_t left = (size_t)(cache->block_bytes - address % cache->block_bytes);
    return size < left ? size : left;
}

static void free_oldest_block(struct batch_cache *cache)
{
    uint8_t **block = block_of(cache, cache->start);
    mem_free(*block);
    *block = NULL;
    cache->start += cache->block_bytes;
    cache->stats.size_bytes -= cache->block_bytes;
}

static void free_all_blocks(struct batch_cache *cache)
{
    while (cache->start < cache->end) {
        free_oldest_block(cache);
    }
    cache->end = cache->start;
}

static void schedule_expiry(struct batch_cache *cache)
{
    cache->expiring_end = cache->end;
    env_timer_after(cache->env, &cache->expiry_timer, BATCH_CACHE_EXPIRY_MS);
}

static void on_expiry(struct env_timer *timer)
{
    struct batch_cache *cache = CONTAINER_OF(timer, struct batch_cache, expiry_timer);
    if (cache->expiring_end == cache->end) {
        free_all_blocks(cache);
        return;
    }
    while (cache->start + cache->block_bytes <= cache->expiring_end) {
        free_oldest_block(cache);
    }
    schedule_expiry(cache);
}

struct batch_cache *batch_cache_new(struct env *env, int32_t capacity_bytes)
{
    ASSERT(capacity_bytes >= 0);
    struct batch_cache *cache = mem_zalloc(sizeof *cache);
    int64_t block_bytes = capacity_bytes / BLOCKS_MIN;
    cache->env = env;
    cache->block_bytes = block_bytes < BLOCK_MAX_BYTES ? block_bytes : BLOCK_MAX_BYTES;
    cache->block_count = block_bytes > 0 ? capacity_bytes / cache->block_bytes : 0;
    cache->blocks = mem_array((size_t)cache->block_count, sizeof *cache->blocks);
    cache->expiry_timer.fire = on_expiry;
    return cache;
}

void batch_cache_free(struct batch_cache *cache)
{
    if (cache != NULL) {
        env_timer_cancel(cache->env, &cache->expiry_timer);
        free_all_blocks(cache);
        mem_free(cache->blocks);
        mem_free(cache);
    }
}

struct batch_cache_stats batch_cache_stats(const struct batch_cache *cache)
{
    return cache != NULL ? cache->stats : (struct batch_cache_stats){0};
}

int64_t batch_cache_put(struct batch_cache *cache, const uint8_t *data, size_t size)
{
    if (size > BATCH_CACHE_READ_MAX_BYTES ||
        (int64_t)size > (cache->block_count - 1) * cache->block_bytes) {
        return BATCH_NOT_CACHED;
    }
    int64_t address = cache->end;
    while (size > 0) {
        uint8_t **block = block_of(cache, cache->end);
        int64_t used = cache->end % cache->block_bytes;
        if (*block == NULL) {
            *block = mem_alloc((size_t)cache->block_bytes);
            cache->stats.size_bytes += cache->block_bytes;
        } else if (used == 0) {
            cache->start += cache->block_bytes; /* The ring is full, so reuse the oldest block. */
        }
        size_t part = size_in_block(cache, cache->end, size);
        memcpy(*block + used, data, part);
        cache->end += (int64_t)part;
        data += part;
        size -= part;
    }
    if (!env_timer_armed(&cache->expiry_timer)) {
        schedule_expiry(cache);
    }
    return address;
}

bool batch_cache_lookup(struct batch_cache *cache, int64_t address)
{
    bool hit = address >= cache->start;
    cache->stats.hits += hit;
    cache->stats.misses += !hit;
    return hit;
}

void batch_cache_copy(const struct batch_cache *cache, int64_t address, size_t size, uint8_t *to)
{
    ASSERT(address >= cache->start && address + (int64_t)size <= cache->end);
    while (size > 0) {
        size_t part = size_in_block(cache, address, size);
        memcpy(to, *block_of(cache, address) + address % cache->block_bytes, part);
        address += (int64_t)part;
        to += part;
        size -= part;
    }
}
