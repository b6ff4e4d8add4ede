/* Finds the records that a later record with the same key supersedes, in bounded memory. Source:
 * Kafka's SkimpyOffsetMap.
 *
 * A hash table maps each key to its latest offset. Only a 128-bit SipHash-2-4 of the key is stored.
 * Each compaction uses a new random secret, so producers cannot construct collisions, and
 * accidental ones are negligible.
 *
 * Nearly every access to a large table misses the CPU's caches. Keys are therefore added in groups,
 * whose slots are prefetched, and the map remembers the offsets that the table has replaced, so
 * that the records that were added need no second hash and lookup. */
#pragma once

#include "common/wire/offset_set.h"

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
    struct offset_map_slot *staged; /* the keys that the next commit adds */
    size_t staged_count;
    size_t staged_max;
    int64_t last_offset;          /* of the key that was added last, or -1 */
    struct offset_set superseded; /* the offsets that the table has replaced */
    size_t superseded_bytes_max;
};

/* Creates a map that grows to at most `bytes` (at least 24 KiB), plus 1.5 KiB. */
void offset_map_init(struct offset_map *map, size_t bytes, const uint64_t secret[2]);
void offset_map_free(struct offset_map *map);
/* Lets `superseded` cover as many offsets of [start, end) as fit. The map must still be empty. */
void offset_map_track(struct offset_map *map, int64_t start, int64_t end);

/* Stages a record's key, without changing the map. staged_count must be below staged_max. */
void offset_map_stage(struct offset_map *map, const void *key, size_t size, int64_t offset);
/* Adds the staged keys in order. Returns false, and discards the remaining ones, at the first new
 * key that does not fit. With `must_fit`, the map grows past its limit instead. */
bool offset_map_commit(struct offset_map *map, bool must_fit);
void offset_map_discard_staged(struct offset_map *map);

/* Returns true if the map has a higher offset for the record's key. If `superseded` covers the
 * offset, the result is false for a record that was never added. */
bool offset_map_supersedes(const struct offset_map *map, const void *key, size_t size,
                           int64_t offset);
void siphash128(const uint64_t secret[2], const void *data, size_t size, uint64_t out[2]);
