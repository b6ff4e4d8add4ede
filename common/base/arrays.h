/* Iterates over, builds, sorts and searches arrays. The macros evaluate their arguments more than
 * once. */
#ifndef COMMON_BASE_ARRAYS_H
#define COMMON_BASE_ARRAYS_H

#include <stdlib.h>

#include "common/base/arena.h"

#define ARRAY_LENGTH(array) (sizeof(array) / sizeof *(array))

/* Declares `item` as a pointer to each element in turn. The body must not move the array. */
#define FOR_EACH(item, items, count)                                                               \
    for (const __typeof__(*(items)) *item = (items); (count) > 0 && (item) < (items) + (count);    \
         (item)++)
/* Like FOR_EACH, for a body that changes the elements. */
#define FOR_EACH_MUTABLE(item, items, count)                                                       \
    for (__typeof__(*(items)) *item = (items); (count) > 0 && (item) < (items) + (count); (item)++)

/* The macros below take a struct with `items` and `count`. A null array has the count -1. */
#define FOR_EACH_ITEM(item, array) FOR_EACH(item, (array).items, (array).count)
/* Allocates zeroed room for `size` elements, and leaves the count as it is. */
#define ITEMS_RESERVE(arena, array, size)                                                          \
    ((array).items = arena_array(arena, (size_t)(size) + 1, sizeof *(array).items))
/* Gives the array `size` zeroed elements, and evaluates to the first. */
#define ITEMS_NEW(arena, array, size)                                                              \
    ((array).count = (int32_t)(size), ITEMS_RESERVE(arena, array, size))

/* A three-way comparison of numbers, for qsort(). */
#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

/* Like qsort() and bsearch(), but `items` may be NULL if `count` is not positive. */
#define ARRAY_SORT(items, count, compare)                                                          \
    ((count) > 0 ? qsort(items, (size_t)(count), sizeof *(items), compare) : (void)0)
#define ARRAY_SEARCH(key, items, count, compare)                                                   \
    ((count) > 0 ? bsearch(key, items, (size_t)(count), sizeof *(items), compare) : NULL)

#endif
