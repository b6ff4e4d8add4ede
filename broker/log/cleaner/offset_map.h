/* Maps each key to its latest offset in bounded memory, like Kafka's SkimpyOffsetMap.
 *
 * Only a 128-bit SipHash-2-4 of the key is stored. Each compaction uses a new random secret, so
 * producers cannot construct collisions, and accidental ones are negligible. */
#ifndef BROKER_LOG_CLEANER_OFFSET_MAP_H
#define BROKER_LOG_CLEANER_OFFSET_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct offset_map_slot {
    uint64_t hash[2];
    int64_t offset; /* -1 if the slot is empty */
};

struct offset_map {
    struct offset_map_slot *slots;
    size_t slot_count; /* a power of two */
    size_t used;
    size_t max_entries; /* the number of keys at which the map is full */
    uint64_t secret[2];
};

/* Creates a map of at most `bytes` bytes. Resizing briefly needs 50% more. */
void offset_map_init(struct offset_map *map, size_t bytes, const uint64_t secret[2]);
void offset_map_free(struct offset_map *map);
/* Stores the key's offset. Returns false if the key is new and the map is full. */
bool offset_map_put(struct offset_map *map, const void *key, size_t size, int64_t offset);
/* Returns the key's offset, or -1 if the key is not in the map. */
int64_t offset_map_get(const struct offset_map *map, const void *key, size_t size);
void siphash128(const uint64_t secret[2], const void *data, size_t size, uint64_t out[2]);

#endif
