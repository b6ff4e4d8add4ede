/* The file positions of the latest batches of a log, so that reads near the end need no disk job.
 */
#ifndef BROKER_LOG_BATCH_POSITION_CACHE_H
#define BROKER_LOG_BATCH_POSITION_CACHE_H

#include <stddef.h>
#include <stdint.h>

enum { RECENT_MAX = 1024 };

/* The location of a recently appended batch. */
struct recent {
    int64_t base_offset;
    int64_t last_offset;
    int64_t segment_base;
    int32_t position;
    int32_t size;
};

struct recents {
    struct recent *ring;
    size_t capacity; /* doubles up to RECENT_MAX */
    size_t first;
    size_t count;
};

void recents_push(struct recents *r, const struct recent *recent);
/* Returns the first cached batch that ends at or above `offset`, and its index in *slot. Returns
 * NULL if `offset` is outside the cached range. */
const struct recent *recents_find(const struct recents *r, int64_t offset, size_t *slot);
const struct recent *recents_at(const struct recents *r, size_t slot);
void recents_truncate(struct recents *r, int64_t end_offset);
/* Removes the batches that end below `offset`. */
void recents_forget(struct recents *r, int64_t offset);
void recents_free(struct recents *r);

#endif
