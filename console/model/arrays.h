/* Iterates over and builds the arrays of snapshots and of Kafka messages. The macros evaluate their
 * arguments more than once. */
#ifndef CONSOLE_MODEL_ARRAYS_H
#define CONSOLE_MODEL_ARRAYS_H

#include "common/base/arena.h"

/* Declares `item` as a pointer to each element in turn. The body must not move the array. */
#define FOR_EACH(item, items, count)                                                               \
    for (const __typeof__(*(items)) *item = (items); (count) > 0 && (item) < (items) + (count);    \
         (item)++)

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

#endif
