/* Keeps the encoded partitions of Metadata responses until the metadata behind them changes. The
 * entries describe the committed image, and hold nothing that depends on a client's rights.
 * A change of a partition invalidates its block, and a change of a broker all blocks. The memory
 * plan sets the size. Event-loop thread only. */
#pragma once

#include "broker/metadata/image.h"
#include "common/wire/encode.h"

/* Block n of a topic has this many partitions, or the remaining ones, from n times this number. */
enum { METADATA_BLOCK_PARTITIONS = 64 };
/* A full cache keeps the entries that were used this recently. Otherwise a listing that is larger
 * than the cache would evict each entry before its next use. */
enum { METADATA_CACHE_IDLE_MS = 60000 };

struct metadata_block_id {
    struct uuid topic_id;
    int32_t index;
};

struct metadata_cache_key {
    struct metadata_block_id block;
    int16_t version;
    const char *listener;
};

/* `max_bytes` limits the memory of all entries, including their overhead. */
struct metadata_cache *metadata_cache_new(size_t max_bytes);
void metadata_cache_free(struct metadata_cache *cache); /* Accepts NULL. */
size_t metadata_cache_used_bytes(const struct metadata_cache *cache);

/* Invalidates what `delta` changes. Call it in the callback that changes the committed image. */
void metadata_cache_apply(struct metadata_cache *cache, const struct image_delta *delta);
/* Returns a number that changes whenever a broker's registration does. */
uint64_t metadata_cache_generation(const struct metadata_cache *cache);

/* Returns NULL, or partitions that are valid until metadata_cache_apply(), for at most
 * METADATA_CACHE_IDLE_MS. `now_ms` is monotonic time. */
const struct wire_encoded_items *metadata_cache_get(struct metadata_cache *cache,
                                                    const struct metadata_cache_key *key,
                                                    int64_t now_ms);
/* Stores a copy of `partitions` if there is room. metadata_cache_get() must just have missed. */
void metadata_cache_put(struct metadata_cache *cache, const struct metadata_cache_key *key,
                        const struct wire_encoded_items *partitions, int64_t now_ms);
