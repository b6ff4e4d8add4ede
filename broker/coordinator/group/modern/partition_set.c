#include "broker/coordinator/group/modern/partition_set.h"

DEFINE_ORDER(compare, struct partition_id, memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition, b->partition))

void partition_set_add(struct partition_set *set, struct partition_id id, int32_t epoch)
{
    *MEM_PUSH(set->items, set->count, set->capacity) = (struct partition_entry){id, epoch};
}

void partition_set_sort(struct partition_set *set)
{
    if (set->count == 0) {
        return;
    }
    ARRAY_SORT(set->items, set->count, compare);
    size_t kept = 1;
    for (size_t i = 1; i < set->count; i++) {
        if (compare(&set->items[kept - 1], &set->items[i]) != 0) {
            set->items[kept++] = set->items[i];
        }
    }
    set->count = kept;
}

void partition_set_free(struct partition_set *set)
{
    mem_free(set->items);
    *set = (struct partition_set){0};
}

const struct partition_entry *partition_set_find(const struct partition_set *set,
                                                 struct partition_id id)
{
    return ARRAY_SEARCH(&id, set->items, set->count, compare);
}

/* Returns the number of entries whose topic ID compares below `bound`, which is 0 or 1. */
static size_t count_below(const struct partition_entry *entries, size_t count,
                          const struct uuid *topic_id, int bound)
{
    return BISECT(i, count, memcmp(&entries[i].id.topic_id, topic_id, sizeof *topic_id) < bound);
}

size_t partition_entries_of_topic(const struct partition_entry *entries, size_t count,
                                  const struct uuid *topic_id, size_t *first)
{
    *first = count_below(entries, count, topic_id, 0);
    return count_below(entries, count, topic_id, 1) - *first;
}

size_t partition_set_overlap(const struct partition_set *a, const struct partition_set *b)
{
    return ARRAY_SUM(size_t, item, a->items, a->count, partition_set_find(b, item->id) != NULL);
}

bool partition_set_equal(const struct partition_set *a, const struct partition_set *b)
{
    return a->count == b->count && partition_set_overlap(a, b) == a->count;
}

bool partition_set_starts_topic(const struct partition_set *set, size_t i)
{
    return i == 0 || !uuid_equal(&set->items[i - 1].id.topic_id, &set->items[i].id.topic_id);
}

int32_t partition_set_by_topic(const struct partition_set *set, struct arena *arena,
                               struct topic_slice **slices)
{
    size_t topic_count = 0;
    for (size_t i = 0; i < set->count; i++) {
        topic_count += partition_set_starts_topic(set, i);
    }
    *slices = arena_array(arena, topic_count, sizeof **slices);
    int32_t *partitions = arena_array(arena, set->count, sizeof *partitions);
    int32_t *epochs = arena_array(arena, set->count, sizeof *epochs);
    int32_t count = 0;
    for (size_t i = 0; i < set->count; i++) {
        if (partition_set_starts_topic(set, i)) {
            (*slices)[count++] =
                (struct topic_slice){set->items[i].id.topic_id, &partitions[i], &epochs[i], 0};
        }
        partitions[i] = set->items[i].id.partition;
        epochs[i] = set->items[i].epoch;
        (*slices)[count - 1].count++;
    }
    return count;
}
