/* Allocation functions that abort the process instead of returning NULL.
 *
 * Callers bound all sizes that come from external input, so a failure means that the machine is out
 * of memory. */
#ifndef COMMON_BASE_MEM_H
#define COMMON_BASE_MEM_H

#include <stddef.h>
#include <stdint.h>

void *mem_alloc(size_t size_bytes);
void *mem_zalloc(size_t size_bytes);
/* Allocates a zeroed array, checking count * size_bytes for overflow. */
void *mem_array(size_t count, size_t size_bytes);
void *mem_realloc(void *p, size_t size_bytes);
char *mem_strdup(const char *s);
void *mem_dup(const void *p, size_t size_bytes);
void mem_free(void *p);

/* Ensures capacity for `count + 1` items by doubling `*capacity`. The array may move. */
void *mem_grow(void *items, size_t count, size_t *capacity, size_t item_bytes);

#define MEM_PUSH(items, count, capacity)                                                           \
    ((items) = mem_grow((items), (count), &(capacity), sizeof *(items)), &(items)[(count)++])

#define CONTAINER_OF(ptr, type, member) ((type *)(void *)((char *)(ptr)-offsetof(type, member)))

#endif
