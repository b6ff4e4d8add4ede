#include "common/base/mem.h"

#include "common/base/mem_cache.h"

static void *abort_if_null(void *p, size_t size_bytes)
{
    if (p == NULL) {
        fprintf(stderr, "barnabas: out of memory: cannot allocate %zu bytes\n", size_bytes);
        abort();
    }
    return p;
}

void *mem_alloc(size_t size_bytes)
{
    return abort_if_null(mem_cache_alloc(size_bytes ? size_bytes : 1), size_bytes);
}

void *mem_zalloc(size_t size_bytes)
{
    /* calloc uses no cache, but does not touch the fresh pages of a large block. */
    if (size_bytes > MEM_CACHE_BLOCK_MAX_BYTES) {
        return abort_if_null(calloc(1, size_bytes), size_bytes);
    }
    void *p = mem_alloc(size_bytes);
    memset(p, 0, size_bytes);
    return p;
}

void *mem_array(size_t count, size_t size_bytes)
{
    size_t total_bytes;
    bool overflows = __builtin_mul_overflow(count ? count : 1, size_bytes, &total_bytes);
    ASSERT(!overflows);
    return mem_zalloc(total_bytes);
}

void *mem_realloc(void *p, size_t size_bytes)
{
    return abort_if_null(mem_cache_realloc(p, size_bytes ? size_bytes : 1), size_bytes);
}

char *mem_strdup(const char *s)
{
    ASSERT(s != NULL);
    return mem_dup(s, strlen(s) + 1);
}

void *mem_dup(const void *p, size_t size_bytes)
{
    void *copy = mem_alloc(size_bytes);
    if (size_bytes > 0) {
        memcpy(copy, p, size_bytes);
    }
    return copy;
}

void mem_free(void *p)
{
    if (p != NULL) {
        mem_cache_free(p);
    }
}

void *mem_grow(void *items, size_t count, size_t *capacity, size_t item_bytes)
{
    ASSERT(count <= *capacity);
    if (count < *capacity) {
        return items;
    }
    /* Start with one item, because most partitions have one segment and one leader epoch. */
    size_t new_capacity = *capacity ? *capacity * 2 : 1;
    ASSERT(new_capacity <= SIZE_MAX / item_bytes);
    *capacity = new_capacity;
    return mem_realloc(items, new_capacity * item_bytes);
}
