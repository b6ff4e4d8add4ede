/* A set of byte strings that counts how often each was added. A NULL pointer is the empty set. */
#pragma once

#include "common/base/hash.h"
#include "common/base/prelude.h"

struct multiset {
    UT_hash_handle hh; /* Iterate with hh.next. */
    int32_t count;
    char key[]; /* A copy, followed by a NUL. */
};

int32_t multiset_count(const struct multiset *set, const void *key, size_t size);
/* Adds the key if `delta` is 1, or removes one occurrence if it is -1. Returns true if that was the
 * key's first or last occurrence. */
bool multiset_adjust(struct multiset **set, const void *key, size_t size, int delta);
void multiset_free(struct multiset **set);
/* Returns the memory that the first occurrence of a key of `size` bytes adds. */
int64_t multiset_entry_bytes(size_t size);
