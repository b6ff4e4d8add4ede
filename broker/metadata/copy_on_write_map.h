/* An ordered, copy-on-write map from byte strings to reference-counted values, implemented as a
 * persistent AVL tree.
 *
 * pmap_clone is O(1). A later change copies only the path from the root to the changed node.
 * Reference counts are not atomic, so all cloning and modification must happen on one thread.
 * Lookups and iteration do not touch the counts. */
#pragma once

#include "common/base/prelude.h"

/* Every value embeds this header as its first member. */
struct pmap_value {
    uint32_t refs;
    void (*free)(struct pmap_value *value);
};

static inline void pmap_value_unref(struct pmap_value *value)
{
    if (--value->refs == 0) {
        value->free(value);
    }
}

struct pmap_node;

/* A zero-initialised map is empty. */
struct pmap {
    struct pmap_node *root;
    size_t count;
};

struct pmap_key {
    const void *data;
    size_t size;
};

struct pmap pmap_clone(const struct pmap *map);
void pmap_clear(struct pmap *map);
/* Like pmap_clear, but frees at most *nodes_left nodes, and subtracts them. Returns true at the
 * end. Until then, the map may only be cleared. */
bool pmap_clear_slice(struct pmap *map, int64_t *nodes_left);
/* Returns the value without adding a reference, or NULL if the key is absent. */
struct pmap_value *pmap_get(const struct pmap *map, struct pmap_key key);
/* Takes over one reference to `value` and releases any value that it replaces. Copies the key. */
void pmap_put(struct pmap *map, struct pmap_key key, struct pmap_value *value);
/* Copies any shared nodes on the path to `key` and returns the slot that holds its value, or NULL
 * if the key is absent. If the value has one reference, the caller may modify it in place.
 * Otherwise the caller must store a copy in the slot and release the original. The slot is valid
 * until the next call on this map. */
struct pmap_value **pmap_unshare(struct pmap *map, struct pmap_key key);
bool pmap_remove(struct pmap *map, struct pmap_key key);

enum { PMAP_HEIGHT_MAX = 64 };
struct pmap_iterator {
    const struct pmap_node *pending[PMAP_HEIGHT_MAX]; /* a stack, with the next node on top */
    int count;
};
/* Iterates in lexicographic key order, from the first key >= `from`, while the map is unchanged. */
struct pmap_iterator pmap_iterate(const struct pmap *map, struct pmap_key from);
struct pmap_value *pmap_next(struct pmap_iterator *iterator); /* Returns NULL at the end. */
