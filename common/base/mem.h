/* Allocation functions that abort the process instead of returning NULL.
 *
 * Callers bound all sizes that come from external input, so a failure means that the machine is out
 * of memory. */
#pragma once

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

/* Allocates a `type` from designated initializers. The other fields are zero. The value is built on
 * the stack, so use mem_zalloc() for a large type. */
#define MEM_NEW(type, ...) ((type *)mem_dup(&(type){__VA_ARGS__}, sizeof(type)))
/* Frees `pointer`, which is evaluated twice, and sets it to NULL. */
#define MEM_FREE_AND_NULL(pointer) (mem_free(pointer), (void)((pointer) = NULL))
/* The same for an object that the function `release` frees or unreferences. */
#define RELEASE_AND_NULL(release, pointer) (release(pointer), (void)((pointer) = NULL))

/* Marks a local pointer that is passed to mem_free() at the end of the enclosing block. */
#define AUTO_FREE __attribute__((cleanup(mem_free_variable)))
static inline void mem_free_variable(void *variable)
{
    mem_free(*(void **)variable);
}

/* Ensures capacity for `count + 1` items by doubling `*capacity`. The array may move. */
void *mem_grow(void *items, size_t count, size_t *capacity, size_t item_bytes);

#define MEM_PUSH(items, count, capacity)                                                           \
    ((items) = mem_grow((items), (count), &(capacity), sizeof *(items)), &(items)[(count)++])

/* Like MEM_PUSH, but the new item is at `index`, and the later items move up. */
#define MEM_INSERT(items, count, capacity, index)                                                  \
    ((void)MEM_PUSH(items, count, capacity),                                                       \
     memmove((items) + (index) + 1, (items) + (index), ((count)-1 - (index)) * sizeof *(items)),   \
     &(items)[index])

#define CONTAINER_OF(ptr, type, member) ((type *)(void *)((char *)(ptr)-offsetof(type, member)))
