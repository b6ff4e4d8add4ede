/* Caches the file positions of the batches that a log has appended lately, so that a fetch can
 * locate its data without a disk job.
 *
 * The entries are sorted by offset, and omit no batch between the first and the last one.
 * checked_spans.h covers older batches. */
#pragma once

#include "common/base/prelude.h"

enum {
    POSITION_CACHE_BATCHES_MAX = 1024,
    /* Entries expire after one to two times this interval. That frees the memory of an idle log. */
    POSITION_CACHE_EXPIRY_MS = 15 * 60 * 1000
};

/* The location of one batch. */
struct batch_position {
    int64_t base_offset;
    int64_t last_offset;
    int64_t segment_base;
    int64_t cache_address; /* the address in the batch cache, or BATCH_NOT_CACHED */
    int64_t appended_ms;   /* the monotonic time at which the batch was appended */
    int32_t position;
    uint32_t size;
};

/* A zeroed struct is empty. */
struct position_cache {
    struct batch_position *items;
    uint16_t capacity; /* 0 or a power of two */
    uint16_t first;
    uint16_t count;
    int64_t expiry_ms;
    int64_t expiring_offset; /* The entries below this offset are removed at expiry_ms. */
};

void position_cache_push(struct position_cache *cache, const struct batch_position *batch);
/* Starts to load the entries that the next push will use into the CPU's cache. */
void position_cache_prefetch(const struct position_cache *cache);
/* Returns the first entry that ends at or above `offset`, and its index in *slot. Returns NULL if
 * `offset` is outside the cached range. */
const struct batch_position *position_cache_find(const struct position_cache *cache, int64_t offset,
                                                 size_t *slot);
/* Returns NULL if `slot` is past the last entry. */
const struct batch_position *position_cache_at(const struct position_cache *cache, size_t slot);
void position_cache_truncate(struct position_cache *cache, int64_t end_offset);
/* Removes the entries that end below `offset`. */
void position_cache_drop_before(struct position_cache *cache, int64_t offset);
/* Removes old entries. The log calls this periodically with its log end offset. */
void position_cache_expire(struct position_cache *cache, int64_t now_ms, int64_t end_offset);
void position_cache_free(struct position_cache *cache);
