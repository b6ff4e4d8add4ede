/* The offsets that one group had in one sample. No I/O. */
#pragma once

#include "common/base/prelude.h"

struct group_offset {
    size_t slot;    /* The partition's index in mirror.partitions. */
    int64_t offset; /* -1 only for a share group that has not read the partition yet. */
    const char *metadata;
};

/* A zeroed set stands for offsets that are unknown. */
struct offset_set {
    uint64_t sample;            /* Samples count from 1. */
    int64_t read_ms;            /* When that sample began, on the monotonic clock. */
    struct group_offset *items; /* By ascending slot. */
    int32_t count;
};

void offset_set_sort(struct offset_set *set);
/* Replaces `to` with a copy, which owns its memory. `from` must be another set. */
void offset_set_copy(struct offset_set *to, const struct offset_set *from);
/* Frees a copy or a zeroed set, and zeroes it. */
void offset_set_clear(struct offset_set *set);
/* Returns NULL if the set has no offset in the partition. */
const struct group_offset *offset_set_find(const struct offset_set *set, size_t slot);
/* Returns true if the set has this very offset, with its metadata. */
bool offset_set_contains(const struct offset_set *set, const struct group_offset *offset);
bool offset_set_contains_all(const struct offset_set *set, const struct offset_set *part);
