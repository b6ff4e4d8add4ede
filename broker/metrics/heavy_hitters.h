/* A table of fixed size that keeps the keys with the most recent weight, such as the busiest
 * clients. Every operation takes constant time. Event-loop thread only.
 *
 * A key's hash selects a set of HEAVY_HITTER_WAYS entries. While the set has room, a new key gets
 * an entry at once. After that, the keys without an entry compete for the set's one candidate
 * counter, as in a majority vote, and the candidate replaces the lightest entry once it is heavier.
 * An entry is therefore lost only to a heavier key, however many light keys there are. The keys of
 * one owner take at most half of a set. Weights halve every HEAVY_HITTER_HALF_LIFE_MS. */
#pragma once

#include "common/base/prelude.h"

enum { HEAVY_HITTER_WAYS = 16, HEAVY_HITTER_HALF_LIFE_MS = 8192 };

/* The first member of an entry. Times are those of env_now_ms(). */
struct heavy_hitter {
    /* Unique among all entries that the table has ever had. An entry stays at its address until the
     * table is freed, so a different id tells the holder of a pointer that it was replaced. */
    int64_t id;
    int32_t slot; /* The entry's position in the table. */
    uint64_t owner;
    int64_t weight; /* As of active_ms. */
    int64_t created_ms;
    int64_t active_ms;
};

struct heavy_hitters {
    /* The caller sets these fields and zeroes the rest. */
    uint32_t set_count; /* A power of two. */
    size_t entry_bytes;
    /* Called before an entry is replaced. May be NULL. */
    void (*on_evict)(struct heavy_hitters *table, const struct heavy_hitter *entry);

    struct heavy_hitter_set **sets;
    int64_t last_id;
};

/* Extends a keyed hash by one word, at a fraction of the cost of hash_bytes(). */
static inline uint64_t heavy_hitters_extend_hash(uint64_t hash, uint64_t word)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);
    hash = (hash ^ word) * odd;
    hash = (hash ^ hash >> 32) * odd;
    return hash ^ hash >> 32;
}

void heavy_hitters_free(struct heavy_hitters *table);
/* Returns the entry of `key`, or a new one whose other members are zero, or NULL if the key is too
 * light. `key` and `owner` must be hashes that a client cannot predict. */
struct heavy_hitter *heavy_hitters_get(struct heavy_hitters *table, uint64_t key, uint64_t owner,
                                       int64_t now_ms);
/* Adds to the weight of a key for which heavy_hitters_get() has returned NULL. */
void heavy_hitters_vote(struct heavy_hitters *table, uint64_t key, int64_t weight, int64_t now_ms);
void heavy_hitter_add(struct heavy_hitter *entry, int64_t weight, int64_t now_ms);
/* Iterates over the entries; *position starts at 0. Returns NULL after the last one. */
struct heavy_hitter *heavy_hitters_next(const struct heavy_hitters *table, uint32_t *position);
