/* Iterates over, builds, sorts and searches arrays. The macros evaluate their arguments more than
 * once. */
#pragma once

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
/* Allocates zeroed room for `size` elements and a spare one, and leaves the count as it is. `size`
 * may be the -1 of a null array. */
#define ITEMS_RESERVE(arena, array, size)                                                          \
    ((array).items = arena_array(arena, (size_t)(size) + 1, sizeof *(array).items))
/* Gives the array `size` zeroed elements, and evaluates to the first. */
#define ITEMS_NEW(arena, array, size)                                                              \
    ((array).count = (int32_t)(size), ITEMS_RESERVE(arena, array, size))
/* Appends a zeroed element, under the condition of arena_grow(), and evaluates to its address. */
#define PUSH_ITEM(arena, array) ARENA_PUSH(arena, (array).items, (array).count)

/* Like ITEMS_RESERVE and ITEMS_NEW, but without the spare element, which would count against a
 * memory limit. `size` must not be negative. */
#define ITEMS_RESERVE_EXACT(arena, array, size)                                                    \
    ((array).items = arena_array(arena, (size_t)(size), sizeof *(array).items))
#define ITEMS_NEW_EXACT(arena, array, size)                                                        \
    ((array).count = (int32_t)(size), ITEMS_RESERVE_EXACT(arena, array, size))

/* Removes `n` elements from `index` on, and lowers `count`, on which the two must not depend. */
#define ARRAY_REMOVE(items, count, index, n)                                                       \
    ((count) -= (n), (void)memmove((items) + (index), (items) + (index) + (n),                     \
                                   ((size_t)(count) - (size_t)(index)) * sizeof *(items)))

/* A three-way comparison of numbers, for qsort(): -1 if a < b, 0 if equal, 1 if a > b. */
#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

/* Defines a static comparison function for qsort() and bsearch() from up to four comparisons of
 * the pointers `a` and `b`. The first that is not 0 decides. */
#define DEFINE_ORDER(name, type, ...) DEFINE_ORDER_4(name, type, __VA_ARGS__, 0, 0, 0, 0)
#define DEFINE_ORDER_4(name, type, first, second, third, fourth, ...)                              \
    static int name(const void *left, const void *right)                                           \
    {                                                                                              \
        const __typeof__(type) *a = left;                                                          \
        const __typeof__(type) *b = right;                                                         \
        static_assert(sizeof((int[]){__VA_ARGS__}) <= sizeof(int[4]), "over four comparisons");    \
        int order = (first);                                                                       \
        order = order != 0 ? order : (second);                                                     \
        order = order != 0 ? order : (third);                                                      \
        return order != 0 ? order : (fourth);                                                      \
    }

/* Like qsort() and bsearch(), but `items` may be NULL if `count` is not positive. */
#define ARRAY_SORT(items, count, compare)                                                          \
    ((count) > 0 ? qsort(items, (size_t)(count), sizeof *(items), compare) : (void)0)
#define ARRAY_SEARCH(key, items, count, compare)                                                   \
    ((count) > 0 ? bsearch(key, items, (size_t)(count), sizeof *(items), compare) : NULL)

/* Evaluates to a pointer to the first element for which `condition` holds, or to NULL. The
 * condition refers to the element through the pointer `item`. */
#define ARRAY_FIND(item, items, count, condition)                                                  \
    ({                                                                                             \
        __typeof__(*(items)) *item##_found = NULL;                                                 \
        FOR_EACH_MUTABLE(item, items, count) {                                                     \
            if (condition) {                                                                       \
                item##_found = item;                                                               \
                break;                                                                             \
            }                                                                                      \
        }                                                                                          \
        item##_found;                                                                              \
    })
#define ARRAY_ANY(item, items, count, condition) (ARRAY_FIND(item, items, count, condition) != NULL)
#define ARRAY_ALL(item, items, count, condition) (!ARRAY_ANY(item, items, count, !(condition)))
/* Tests whether an array of numbers or pointers has an element that equals `value`. */
#define ARRAY_CONTAINS(items, count, value) ARRAY_ANY(element_, items, count, *element_ == (value))

/* Evaluates to the sum of `value` over the elements, as a `type`. */
#define ARRAY_SUM(type, item, items, count, value)                                                 \
    ({                                                                                             \
        type item##_sum = 0;                                                                       \
        FOR_EACH(item, items, count) {                                                             \
            item##_sum += (value);                                                                 \
        }                                                                                          \
        item##_sum;                                                                                \
    })

/* Evaluates to the first `index` in [0, count) for which `condition` holds, or to -1, as an int. */
#define FIND_INDEX(index, count, condition)                                                        \
    ({                                                                                             \
        int index = 0;                                                                             \
        while (index < (int)(count) && !(condition)) {                                             \
            index++;                                                                               \
        }                                                                                          \
        index < (int)(count) ? index : -1;                                                         \
    })

/* Finds by binary search the first index in [0, count) for which `condition` is false, or `count`
 * if there is none. The condition refers to `index`, and must stay false for all later indexes. */
#define BISECT(index, count, condition)                                                            \
    ({                                                                                             \
        __typeof__((count) + 0) low_ = 0;                                                          \
        for (__typeof__(low_) high_ = (count); low_ < high_;) {                                    \
            __typeof__(low_) index = low_ + (high_ - low_) / 2;                                    \
            if (condition) {                                                                       \
                low_ = index + 1;                                                                  \
            } else {                                                                               \
                high_ = index;                                                                     \
            }                                                                                      \
        }                                                                                          \
        low_;                                                                                      \
    })
