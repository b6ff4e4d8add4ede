/* Caches the file positions of a log's most recent batches, so that a fetch near the log end offset
 * can locate its data without reading the disk. */
#ifndef BROKER_LOG_BATCH_POSITION_CACHE_H
#define BROKER_LOG_BATCH_POSITION_CACHE_H

#include <stddef.h>
#include <stdint.h>

enum { POSITION_CACHE_MAX = 1024 };

/* The location of a recently appended batch. */
struct batch_position {
    int64_t base_offset;
    int64_t last_offset;
    int64_t segment_base;
    int32_t position;
    int32_t size;
};

struct position_cache {
    struct batch_position *ring;
    size_t capacity; /* doubles up to POSITION_CACHE_MAX */
    size_t first;
    size_t count;
};

void position_cache_push(struct position_cache *r, const struct batch_position *cached);
/* Returns the first cached batch that ends at or above `offset`, and its index in *slot. Returns
 * NULL if `offset` is outside the cached range. */
const struct batch_position *position_cache_find(const struct position_cache *r, int64_t offset,
                                                 size_t *slot);
const struct batch_position *position_cache_at(const struct position_cache *r, size_t slot);
void position_cache_truncate(struct position_cache *r, int64_t end_offset);
/* Removes the batches that end below `offset`. */
void position_cache_drop_before(struct position_cache *r, int64_t offset);
void position_cache_free(struct position_cache *r);

#endif
