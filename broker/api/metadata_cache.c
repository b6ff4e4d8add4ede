/* A change of a partition frees the entries of its block. A change of a broker can affect every
 * entry, so it only begins a new generation, and later requests free the older entries. */
#include "broker/api/metadata_cache.h"

#include "common/base/hash.h"
#include "common/base/list.h"

struct cached_block {
    UT_hash_handle hh;
    struct metadata_block_id id;
    struct list entries; /* At least one, and at most one for each version and listener. */
};

struct cache_entry {
    struct cached_block *block;
    struct list block_node;
    struct list lru_node;
    uint64_t generation;
    int64_t used_ms;
    struct wire_encoded_items *partitions;
    char listener[];
};

struct metadata_cache {
    struct cached_block *blocks;
    struct list lru; /* The least recently used entry is first. */
    uint64_t generation;
    size_t used_bytes;
    size_t max_bytes;
};

static size_t entry_bytes(const char *listener, const struct wire_encoded_items *partitions)
{
    enum { ALLOCATOR_AND_BUCKET_BYTES = 80 };
    return sizeof(struct cached_block) + sizeof(struct cache_entry) + ALLOCATOR_AND_BUCKET_BYTES +
           strlen(listener) + partitions->object_bytes;
}

static void remove_entry(struct metadata_cache *cache, struct cache_entry *entry)
{
    cache->used_bytes -= entry_bytes(entry->listener, entry->partitions);
    list_remove(&entry->lru_node);
    list_remove(&entry->block_node);
    if (list_empty(&entry->block->entries)) {
        HASH_DELETE(hh, cache->blocks, entry->block);
        mem_free(entry->block);
    }
    mem_free(entry->partitions);
    mem_free(entry);
}

struct metadata_cache *metadata_cache_new(size_t max_bytes)
{
    struct metadata_cache *cache = MEM_NEW(struct metadata_cache, .max_bytes = max_bytes);
    list_init(&cache->lru);
    return cache;
}

void metadata_cache_free(struct metadata_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    LIST_DRAIN(entry, &cache->lru, struct cache_entry, lru_node) {
        remove_entry(cache, entry);
    }
    ASSERT(cache->used_bytes == 0 && cache->blocks == NULL);
    mem_free(cache);
}

size_t metadata_cache_used_bytes(const struct metadata_cache *cache)
{
    return cache->used_bytes;
}

static void remove_block_of(struct metadata_cache *cache, struct uuid topic_id, int32_t partition)
{
    struct metadata_block_id id = {topic_id, partition / METADATA_BLOCK_PARTITIONS};
    struct cached_block *block;
    while ((block = HASH_GET(cache->blocks, &id, sizeof id)) != NULL) {
        remove_entry(cache, CONTAINER_OF(block->entries.next, struct cache_entry, block_node));
    }
}

void metadata_cache_apply(struct metadata_cache *cache, const struct image_delta *delta)
{
    if (delta->broker_count > 0) {
        cache->generation++;
    }
    for (size_t i = 0; i < delta->topic_count; i++) {
        const struct image_delta_topic *topic = delta->topics[i];
        for (int32_t k = 0; k < topic->partition_count; k++) {
            remove_block_of(cache, topic->id, topic->partitions[k]);
        }
        for (int32_t k = 0; k < topic->deleted_count; k += METADATA_BLOCK_PARTITIONS) {
            remove_block_of(cache, topic->id, k);
        }
    }
}

uint64_t metadata_cache_generation(const struct metadata_cache *cache)
{
    return cache->generation;
}

const struct wire_encoded_items *metadata_cache_get(struct metadata_cache *cache,
                                                    const struct metadata_cache_key *key,
                                                    int64_t now_ms)
{
    struct cached_block *block = HASH_GET(cache->blocks, &key->block, sizeof key->block);
    if (block == NULL) {
        return NULL;
    }
    struct cache_entry *entry = LIST_FIND(e, &block->entries, struct cache_entry, block_node,
                                          e->partitions->version == key->version &&
                                              strcmp(e->listener, key->listener) == 0);
    if (entry == NULL) {
        return NULL;
    }
    if (entry->generation != cache->generation) {
        remove_entry(cache, entry);
        return NULL;
    }
    entry->used_ms = now_ms;
    list_remove(&entry->lru_node);
    list_push(&cache->lru, &entry->lru_node);
    return entry->partitions;
}

static bool make_room(struct metadata_cache *cache, size_t bytes, int64_t now_ms)
{
    LIST_FOREACH_ENTRY(oldest, &cache->lru, struct cache_entry, lru_node) {
        bool is_in_use = oldest->generation == cache->generation &&
                         now_ms - oldest->used_ms < METADATA_CACHE_IDLE_MS;
        if (is_in_use || cache->used_bytes + bytes <= cache->max_bytes) {
            break;
        }
        remove_entry(cache, oldest);
    }
    return cache->used_bytes + bytes <= cache->max_bytes;
}

void metadata_cache_put(struct metadata_cache *cache, const struct metadata_cache_key *key,
                        const struct wire_encoded_items *partitions, int64_t now_ms)
{
    ASSERT(partitions->version == key->version);
    size_t bytes = entry_bytes(key->listener, partitions);
    if (!make_room(cache, bytes, now_ms)) {
        return;
    }
    struct cached_block *block = HASH_GET(cache->blocks, &key->block, sizeof key->block);
    if (block == NULL) {
        block = MEM_NEW(struct cached_block, .id = key->block);
        list_init(&block->entries);
        HASH_ADD(hh, cache->blocks, id, sizeof block->id, block);
    }
    size_t name_bytes = strlen(key->listener) + 1;
    struct cache_entry *entry = mem_alloc(sizeof *entry + name_bytes);
    *entry = (struct cache_entry){.block = block,
                                  .generation = cache->generation,
                                  .used_ms = now_ms,
                                  .partitions = mem_dup(partitions, partitions->object_bytes)};
    memcpy(entry->listener, key->listener, name_bytes);
    list_push(&block->entries, &entry->block_node);
    list_push(&cache->lru, &entry->lru_node);
    cache->used_bytes += bytes;
}
