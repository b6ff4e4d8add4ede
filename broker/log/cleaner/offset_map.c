/* A hash table with linear probing. It doubles in size when it is three quarters full. */
#include "broker/log/cleaner/offset_map.h"

#include <sodium.h>

enum { FIRST_SLOTS = 1024, STAGED_MIN = 64, STAGED_MAX = 16384 };
/* The table grows with the keys, but the set of superseded offsets is allocated at once for a range
 * that may hold few records. A generous memory limit must not make that allocation fail. */
enum { SUPERSEDED_BYTES_MAX = 128 << 20 };
/* The number of keys by which prefetching runs ahead. */
enum { PREFETCH_DISTANCE = 16 };

void siphash128(const uint64_t secret[2], const void *data, size_t size, uint64_t out[2])
{
    /* libsodium's SipHash has no global state, so sodium_init() is not needed. */
    crypto_shorthash_siphashx24((uint8_t *)out, data, size, (const uint8_t *)secret);
}

static size_t max_load(size_t slot_count)
{
    return slot_count / 4 * 3;
}

static void extend_slots(struct offset_map *map, size_t slot_count)
{
    map->slots = mem_realloc(map->slots, slot_count * sizeof *map->slots);
    while (map->slot_count < slot_count) {
        map->slots[map->slot_count++] = (struct offset_map_slot){.offset = -1};
    }
}

void offset_map_init(struct offset_map *map, size_t bytes, const uint64_t secret[2])
{
    *map = (struct offset_map){.secret = {secret[0], secret[1]}, .last_offset = -1};
    size_t table_bytes = FIRST_SLOTS * sizeof *map->slots;
    while (table_bytes * 2 <= bytes) {
        table_bytes *= 2;
    }
    map->max_entries = max_load(table_bytes / sizeof *map->slots);
    extend_slots(map, FIRST_SLOTS);
    /* The staged keys and the superseded offsets share what the largest table leaves. */
    size_t share_bytes = bytes > table_bytes ? (bytes - table_bytes) / 2 : 0;
    size_t staged = share_bytes / sizeof *map->staged;
    map->staged_max = staged < STAGED_MIN ? STAGED_MIN : staged < STAGED_MAX ? staged : STAGED_MAX;
    map->staged = mem_alloc(map->staged_max * sizeof *map->staged);
    map->superseded_bytes_max = MIN(share_bytes, SUPERSEDED_BYTES_MAX);
}

void offset_map_free(struct offset_map *map)
{
    mem_free(map->slots);
    mem_free(map->staged);
    offset_set_free(&map->superseded);
    *map = (struct offset_map){0};
}

void offset_map_track(struct offset_map *map, int64_t start, int64_t end)
{
    ASSERT(map->used == 0 && map->superseded.words == NULL);
    offset_set_init(&map->superseded, start, end, map->superseded_bytes_max);
}

/* Returns the key's slot, or the empty slot where it belongs. */
static struct offset_map_slot *find_slot(const struct offset_map *map, const uint64_t hash[2])
{
    size_t mask = map->slot_count - 1;
    ASSERT(map->slots != NULL && (map->slot_count & mask) == 0);
    for (size_t i = (size_t)hash[0] & mask;; i = (i + 1) & mask) {
        struct offset_map_slot *slot = &map->slots[i];
        if (slot->offset < 0 || (slot->hash[0] == hash[0] && slot->hash[1] == hash[1])) {
            return slot;
        }
    }
}

/* Doubles the table in place, so that two tables never exist at once. A key that had wrapped around
 * may land behind keys that move later, so the slots that follow the old end are visited too. */
static void grow(struct offset_map *map)
{
    size_t old_count = map->slot_count;
    extend_slots(map, old_count * 2);
    for (size_t i = 0; i < old_count || map->slots[i].offset >= 0; i++) {
        struct offset_map_slot entry = map->slots[i];
        if (entry.offset >= 0) {
            map->slots[i].offset = -1;
            *find_slot(map, entry.hash) = entry;
        }
    }
}

void offset_map_stage(struct offset_map *map, const void *key, size_t size, int64_t offset)
{
    ASSERT(offset >= 0 && map->staged_count < map->staged_max);
    struct offset_map_slot *entry = &map->staged[map->staged_count++];
    siphash128(map->secret, key, size, entry->hash);
    entry->offset = offset;
}

static bool put(struct offset_map *map, const struct offset_map_slot *entry, bool must_fit)
{
    if (entry->offset <= map->last_offset && entry->offset < map->superseded.end) {
        /* In a batch that was stored without validation, an offset may not identify one record. */
        map->superseded.end = entry->offset;
    }
    map->last_offset = entry->offset;
    struct offset_map_slot *slot = find_slot(map, entry->hash);
    if (slot->offset < 0) {
        if (map->used == map->max_entries) {
            if (!must_fit) {
                return false;
            }
            map->max_entries *= 2;
        }
        if (map->used == max_load(map->slot_count)) {
            grow(map);
            slot = find_slot(map, entry->hash);
        }
        map->used++;
    } else {
        offset_set_add(&map->superseded, slot->offset);
    }
    *slot = *entry;
    return true;
}

bool offset_map_commit(struct offset_map *map, bool must_fit)
{
    bool fits = true;
    size_t prefetched = 0;
    for (size_t i = 0; fits && i < map->staged_count; i++) {
        for (; prefetched < map->staged_count && prefetched <= i + PREFETCH_DISTANCE;
             prefetched++) {
            /* The second cache line covers a probe that continues for a slot or two. */
            size_t first = (size_t)map->staged[prefetched].hash[0];
            __builtin_prefetch(&map->slots[first & (map->slot_count - 1)]);
            __builtin_prefetch(&map->slots[(first + 2) & (map->slot_count - 1)].offset);
        }
        fits = put(map, &map->staged[i], must_fit);
    }
    offset_map_discard_staged(map);
    return fits;
}

void offset_map_discard_staged(struct offset_map *map)
{
    map->staged_count = 0;
}

bool offset_map_supersedes(const struct offset_map *map, const void *key, size_t size,
                           int64_t offset)
{
    if (offset_set_covers(&map->superseded, offset)) {
        return offset_set_contains(&map->superseded, offset);
    }
    uint64_t hash[2];
    siphash128(map->secret, key, size, hash);
    return find_slot(map, hash)->offset > offset;
}
