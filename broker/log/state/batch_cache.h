/* A broker-wide cache of recently appended small batches. A Fetch response that is served from it
 * needs one system call, instead of several for each partition. Event loop only.
 *
 * The cache is a first-in, first-out stream of bytes that knows nothing of logs. A batch is found
 * by its address in the stream, which its log keeps in the batch position cache. Addresses are
 * never reused, so a batch becomes unreachable when truncation or compaction removes its position.
 *
 * Batches are copied in and out, so the cache keeps no request buffer alive, and a slow client
 * keeps no part of the cache alive. */
#pragma once

#include "broker/env/env.h"

enum {
    /* The largest batch and the largest read. Above this size, sendfile is cheaper than copying. */
    BATCH_CACHE_READ_MAX_BYTES = 32 << 10,
    /* A batch is evicted after one to two times this interval, so an idle cache holds no memory. */
    BATCH_CACHE_EXPIRY_MS = 2000,
    BATCH_NOT_CACHED = -1
};

struct batch_cache;

struct batch_cache_stats {
    uint64_t hits;      /* partition reads that were served from the cache */
    uint64_t misses;    /* small reads of recent batches that needed the segment file */
    int64_t size_bytes; /* the memory that is allocated for batches */
};

/* Creates a cache that allocates at most capacity_bytes for batches. 0 disables caching. */
struct batch_cache *batch_cache_new(struct env *env, int32_t capacity_bytes);
void batch_cache_free(struct batch_cache *cache); /* NULL is allowed */
/* Returns zeros if `cache` is NULL. */
struct batch_cache_stats batch_cache_stats(const struct batch_cache *cache);

/* Stores a copy of a batch, evicting the oldest batches if necessary. Returns its address, or
 * BATCH_NOT_CACHED if it is too large. */
int64_t batch_cache_put(struct batch_cache *cache, const uint8_t *data, size_t size);
/* Returns true if the batch at `address` and all later ones are cached. Counts a hit or a miss. */
bool batch_cache_lookup(struct batch_cache *cache, int64_t address);
/* Copies a cached batch to `to`. */
void batch_cache_copy(const struct batch_cache *cache, int64_t address, size_t size, uint8_t *to);
