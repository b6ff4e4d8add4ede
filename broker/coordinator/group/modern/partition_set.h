/* Sets of topic partitions, stored as arrays that are sorted by topic ID and partition. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

struct partition_id {
    struct uuid topic_id;
    int32_t partition;
};

struct partition_entry {
    struct partition_id id;
    int32_t epoch; /* In a current assignment, the member epoch at which it was assigned. */
};

/* A zeroed struct is empty. */
struct partition_set {
    struct partition_entry *items;
    size_t count;
    size_t capacity;
};

/* Appends an entry. Unless entries are added in order, call partition_set_sort afterwards. */
void partition_set_add(struct partition_set *set, struct partition_id id, int32_t epoch);
/* Sorts the entries and removes repeated partitions. */
void partition_set_sort(struct partition_set *set);
void partition_set_free(struct partition_set *set);
/* Returns NULL if the partition is not in the set. */
const struct partition_entry *partition_set_find(const struct partition_set *set,
                                                 struct partition_id id);
/* Returns the number of a topic's entries in a sorted array, and sets *first to their position. */
size_t partition_entries_of_topic(const struct partition_entry *entries, size_t count,
                                  const struct uuid *topic_id, size_t *first);
/* Returns true if entry `i` is the first of its topic. */
bool partition_set_starts_topic(const struct partition_set *set, size_t i);
/* Returns the number of partitions that are in both sets. */
size_t partition_set_overlap(const struct partition_set *a, const struct partition_set *b);
/* Compares the partitions, and ignores their epochs. */
bool partition_set_equal(const struct partition_set *a, const struct partition_set *b);

/* One topic's entries, in the form that messages and records use. */
struct topic_slice {
    struct uuid topic_id;
    int32_t *partitions;
    int32_t *epochs;
    int32_t count;
};

/* Groups the entries by topic into *slices, allocated from `arena`. Returns the number of topics.
 */
int32_t partition_set_by_topic(const struct partition_set *set, struct arena *arena,
                               struct topic_slice **slices);

/* These convert from and to any wire array whose items have `topic_id` and `partitions`. */
#define PARTITION_SET_READ(set, array)                                                             \
    do {                                                                                           \
        for (int32_t i_ = 0; i_ < (array).count; i_++) {                                           \
            for (int32_t j_ = 0; j_ < (array).items[i_].partitions.count; j_++) {                  \
                struct partition_id id_ = {(array).items[i_].topic_id,                             \
                                           (array).items[i_].partitions.items[j_]};                \
                partition_set_add(set, id_, 0);                                                    \
            }                                                                                      \
        }                                                                                          \
        partition_set_sort(set);                                                                   \
    } while (0)
#define PARTITION_SET_WRITE(set, arena, array)                                                     \
    do {                                                                                           \
        struct topic_slice *slices_;                                                               \
        int32_t count_ = partition_set_by_topic(set, arena, &slices_);                             \
        ALLOC_ITEMS(arena, array, count_);                                                         \
        for (int32_t i_ = 0; i_ < count_; i_++) {                                                  \
            (array).items[i_].topic_id = slices_[i_].topic_id;                                     \
            (array).items[i_].partitions.items = slices_[i_].partitions;                           \
            (array).items[i_].partitions.count = slices_[i_].count;                                \
        }                                                                                          \
    } while (0)
