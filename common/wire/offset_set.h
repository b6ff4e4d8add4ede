/* A set of record offsets within a fixed range, at one bit per offset of the range. */
#pragma once

#include "common/base/prelude.h"

enum { OFFSET_SET_WORD_BITS = 64 };

/* A zeroed struct is a set with an empty range. */
struct offset_set {
    uint64_t *words;
    int64_t start;
    int64_t end; /* exclusive; the owner may lower it */
};

/* Creates an empty set for as many offsets of [start, end) as fit into `max_bytes`. */
void offset_set_init(struct offset_set *set, int64_t start, int64_t end, size_t max_bytes);
void offset_set_free(struct offset_set *set);
/* Returns the number of members in [start, end), which may extend beyond the set's range. */
int64_t offset_set_count(const struct offset_set *set, int64_t start, int64_t end);

static inline bool offset_set_covers(const struct offset_set *set, int64_t offset)
{
    return offset >= set->start && offset < set->end;
}

/* Adds the offset if the set's range covers it. */
static inline void offset_set_add(struct offset_set *set, int64_t offset)
{
    if (offset_set_covers(set, offset)) {
        uint64_t bit = (uint64_t)(offset - set->start);
        set->words[bit / OFFSET_SET_WORD_BITS] |= UINT64_C(1) << bit % OFFSET_SET_WORD_BITS;
    }
}

static inline bool offset_set_contains(const struct offset_set *set, int64_t offset)
{
    uint64_t bit = (uint64_t)offset - (uint64_t)set->start;
    return offset_set_covers(set, offset) &&
           (set->words[bit / OFFSET_SET_WORD_BITS] >> bit % OFFSET_SET_WORD_BITS & 1);
}
