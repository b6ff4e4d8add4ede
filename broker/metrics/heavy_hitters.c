#include "broker/metrics/heavy_hitters.h"

struct heavy_hitter_set {
    uint64_t keys[HEAVY_HITTER_WAYS];
    struct heavy_hitter *entries[HEAVY_HITTER_WAYS];
    int count;
    uint64_t candidate_key;
    struct heavy_hitter candidate;
};

static int64_t weight_at(const struct heavy_hitter *entry, int64_t now_ms)
{
    int64_t halvings =
        now_ms / HEAVY_HITTER_HALF_LIFE_MS - entry->active_ms / HEAVY_HITTER_HALF_LIFE_MS;
    return halvings < 63 ? entry->weight >> halvings : 0;
}

void heavy_hitter_add(struct heavy_hitter *entry, int64_t weight, int64_t now_ms)
{
    entry->weight = weight_at(entry, now_ms) + weight;
    entry->active_ms = now_ms;
}

static uint32_t set_index(const struct heavy_hitters *table, uint64_t key)
{
    return (uint32_t)key & (table->set_count - 1);
}

static struct heavy_hitter_set *set_of(struct heavy_hitters *table, uint64_t key)
{
    if (table->sets == NULL) {
        table->sets = mem_array(table->set_count, sizeof(struct heavy_hitter_set *));
    }
    struct heavy_hitter_set **set = &table->sets[set_index(table, key)];
    if (*set == NULL) {
        *set = mem_zalloc(sizeof **set);
    }
    return *set;
}

/* Returns the way that a new key of `owner` would take, which is set->count for an unused one. */
static int choose_way(const struct heavy_hitter_set *set, uint64_t owner, int64_t now_ms)
{
    int owned = ARRAY_SUM(int, entry, set->entries, set->count, (*entry)->owner == owner);
    int chosen = set->count;
    int64_t lightest = INT64_MAX;
    if (owned < HEAVY_HITTER_WAYS / 2 && set->count < HEAVY_HITTER_WAYS) {
        return chosen;
    }
    for (int i = 0; i < set->count; i++) {
        int64_t weight = weight_at(set->entries[i], now_ms);
        if (weight < lightest &&
            (owned < HEAVY_HITTER_WAYS / 2 || set->entries[i]->owner == owner)) {
            chosen = i;
            lightest = weight;
        }
    }
    return chosen;
}

struct heavy_hitter *heavy_hitters_get(struct heavy_hitters *table, uint64_t key, uint64_t owner,
                                       int64_t now_ms)
{
    struct heavy_hitter_set *set = set_of(table, key);
    for (int i = 0; i < set->count; i++) {
        if (set->keys[i] == key) {
            return set->entries[i];
        }
    }
    int64_t weight = set->candidate_key == key ? weight_at(&set->candidate, now_ms) : 0;
    int way = choose_way(set, owner, now_ms);
    if (way == set->count) {
        set->entries[set->count++] = mem_alloc(table->entry_bytes);
    } else if (weight_at(set->entries[way], now_ms) > weight) {
        return NULL;
    } else if (table->on_evict != NULL) {
        table->on_evict(table, set->entries[way]);
    }
    if (set->candidate_key == key) {
        set->candidate.weight = 0;
    }
    struct heavy_hitter *entry = set->entries[way];
    memset(entry, 0, table->entry_bytes);
    *entry = (struct heavy_hitter){.id = ++table->last_id,
                                   .slot = (int32_t)set_index(table, key) * HEAVY_HITTER_WAYS + way,
                                   .owner = owner,
                                   .weight = weight,
                                   .created_ms = now_ms,
                                   .active_ms = now_ms};
    set->keys[way] = key;
    return entry;
}

void heavy_hitters_vote(struct heavy_hitters *table, uint64_t key, int64_t weight, int64_t now_ms)
{
    struct heavy_hitter_set *set = set_of(table, key);
    if (set->candidate_key != key) {
        /* If a rival's vote counted in full, two heavy keys could keep each other out forever. */
        int64_t left = weight_at(&set->candidate, now_ms) - weight / HEAVY_HITTER_WAYS;
        set->candidate = (struct heavy_hitter){.weight = left > 0 ? left : 0, .active_ms = now_ms};
        if (left > 0) {
            return;
        }
        set->candidate_key = key;
    }
    heavy_hitter_add(&set->candidate, weight, now_ms);
}

struct heavy_hitter *heavy_hitters_next(const struct heavy_hitters *table, uint32_t *position)
{
    while (table->sets != NULL && *position / HEAVY_HITTER_WAYS < table->set_count) {
        const struct heavy_hitter_set *set = table->sets[*position / HEAVY_HITTER_WAYS];
        uint32_t way = *position % HEAVY_HITTER_WAYS;
        if (set != NULL && way < (uint32_t)set->count) {
            ++*position;
            return set->entries[way];
        }
        *position += HEAVY_HITTER_WAYS - way;
    }
    return NULL;
}

void heavy_hitters_free(struct heavy_hitters *table)
{
    for (uint32_t i = 0; table->sets != NULL && i < table->set_count; i++) {
        for (int way = 0; table->sets[i] != NULL && way < table->sets[i]->count; way++) {
            mem_free(table->sets[i]->entries[way]);
        }
        mem_free(table->sets[i]);
    }
    MEM_FREE_AND_NULL(table->sets);
}
