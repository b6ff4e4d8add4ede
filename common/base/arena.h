/* An arena allocator: all allocations, such as those of one request, are freed together. A zeroed
 * struct is an empty arena. Allocation never returns NULL. */
#pragma once

#include <stddef.h>

struct arena_block;

struct arena {
    struct arena_block *blocks;
    size_t used_bytes; /* total bytes requested, without padding */
};

/* Returns zeroed memory that is aligned for any type and valid until arena_free. */
void *arena_alloc(struct arena *a, size_t size_bytes);
/* Allocates a zeroed array. Asserts that count * size_bytes does not overflow. */
void *arena_array(struct arena *a, size_t count, size_t size_bytes);
/* Returns an array with the `count` elements of `items`, followed by at least one zeroed element.
 * The array must have grown only through this function since it was empty, because its capacity is
 * not stored: it is the count, rounded up to a power of two. */
void *arena_grow(struct arena *a, void *items, size_t count, size_t item_bytes);
void *arena_dup(struct arena *a, const void *data, size_t size_bytes);
char *arena_strdup(struct arena *a, const char *s);
char *arena_printf(struct arena *a, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void arena_free(struct arena *a);

/* Appends an element with arena_grow(), and evaluates to its address. Earlier elements may move. */
#define ARENA_PUSH(arena, items, count)                                                            \
    ((items) = arena_grow(arena, items, (size_t)(count), sizeof *(items)), &(items)[(count)++])

static inline char *arena_strdup_or_null(struct arena *a, const char *s)
{
    return s == NULL ? NULL : arena_strdup(a, s);
}
