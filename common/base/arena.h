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
void *arena_dup(struct arena *a, const void *data, size_t size_bytes);
char *arena_strdup(struct arena *a, const char *s);
char *arena_printf(struct arena *a, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void arena_free(struct arena *a);

static inline char *arena_strdup_or_null(struct arena *a, const char *s)
{
    return s == NULL ? NULL : arena_strdup(a, s);
}
