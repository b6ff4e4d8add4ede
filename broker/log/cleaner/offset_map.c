/* A hash table with linear probing. It doubles in size when it is three quarters full. */
#include "broker/log/cleaner/offset_map.h"

#include <sodium.h>

#include "common/base/assert.h"
#include "common/base/mem.h"

enum { FIRST_SLOTS = 1024 };

void siphash128(const uint64_t secret[2], const void *data, size_t size, uint64_t out[2])
{
    /* libsodium's SipHash has no global state, so sodium_init() is not needed. */
    crypto_shorthash_siphashx24((uint8_t *)out, data, size, (const uint8_t *)secret);
}

static size_t max_load(size_t slot_count)
{
    return slot_count / 4 * 3;
}

static void allocate_slots(struct offset_map *map, size_t slot_count)
{
    map->slots = mem_array(slot_count, sizeof *map->slots);
    map->slot_count = slot_count;
    for (size_t i = 0; i < slot_count; i++) {
        map->slots[i].offset = -1;
    }
}

void offset_map_init(struct offset_map *map, size_t bytes, const uint64_t secret[2])
{
    *map = (struct offset_map){.secret = {secret[0], secret[1]}};
    size_t slots = FIRST_SLOTS;
    while (slots * 2 * sizeof *map->slots <= bytes) {
        slots *= 2;
    }
    map->max_entries = max_load(slots);
    allocate_slots(map, FIRST_SLOTS);
    ASSERT(map->max_entries >= max_load(FIRST_SLOTS));
}

void offset_map_free(struct offset_map *map)
{
    mem_free(map->slots);
    *map = (struct offset_map){0};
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

static void grow(struct offset_map *map)
{
    struct offset_map_slot *old = map->slots;
    size_t count = map->slot_count;
    allocate_slots(map, count * 2);
    for (size_t i = 0; i < count; i++) {
        if (old[i].offset >= 0) {
            *find_slot(map, old[i].hash) = old[i];
        }
    }
    mem_free(old);
}

bool offset_map_put(struct offset_map *map, const void *key, size_t size, int64_t offset)
{
    uint64_t hash[2];
    ASSERT(offset >= 0);
    siphash128(map->secret, key, size, hash);
    struct offset_map_slot *slot = find_slot(map, hash);
    if (slot->offset < 0) {
        if (map->used == map->max_entries) {
            return false;
        }
        if (map->used == max_load(map->slot_count)) {
            grow(map);
            slot = find_slot(map, hash);
        }
        map->used++;
        slot->hash[0] = hash[0];
        slot->hash[1] = hash[1];
    }
    slot->offset = offset;
    return true;
}

int64_t offset_map_get(const struct offset_map *map, const void *key, size_t size)
{
    uint64_t hash[2];
    siphash128(map->secret, key, size, hash);
    return find_slot(map, hash)->offset;
}
