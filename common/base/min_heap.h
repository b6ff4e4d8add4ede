/* An intrusive binary min-heap with int64 keys. Nodes with equal keys keep their insertion
 * order. */
#pragma once

#include "common/base/prelude.h"

struct heap_node {
    int64_t key;
    uint64_t order; /* insertion sequence number, which breaks ties */
    size_t slot;    /* the node's index in heap.nodes plus 1, or 0 if it is not in a heap */
};

struct heap {
    struct heap_node **nodes;
    size_t count;
    size_t capacity;
    uint64_t pushes;
};

static inline bool heap_node_linked(const struct heap_node *n)
{
    return n->slot != 0;
}

/* Inserts `n`, which must not be in a heap. */
void heap_push(struct heap *h, struct heap_node *n, int64_t key);
/* Returns the smallest node without removing it, or NULL if the heap is empty. */
struct heap_node *heap_first(const struct heap *h);
/* Removes `n`, which must be in `h`. */
void heap_remove(struct heap *h, struct heap_node *n);
/* Frees the storage of an empty heap. The caller owns the nodes. */
void heap_free(struct heap *h);
