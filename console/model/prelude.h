/* The standard headers and small helpers that nearly every file of the console uses. A file that
 * includes model.h or text_format.h, directly or not, has them. */
#ifndef CONSOLE_MODEL_PRELUDE_H
#define CONSOLE_MODEL_PRELUDE_H

#include <inttypes.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/arena.h"
#include "common/base/arrays.h"
#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/mem.h"
#include "common/base/str.h"

static inline char *arena_strdup_or_null(struct arena *a, const char *s)
{
    return s == NULL ? NULL : arena_strdup(a, s);
}

/* These declare an empty arena or byte buffer that is freed at the end of the enclosing block. */
#define LOCAL_ARENA(name) __attribute__((cleanup(arena_free))) struct arena name = {0}
#define LOCAL_BYTES(name) __attribute__((cleanup(bytes_free))) struct bytes name = {0}

/* Defines a static comparison function for qsort() and bsearch() from up to three comparisons of
 * the pointers `a` and `b`. The first that is not 0 decides. */
#define DEFINE_ORDER(name, type, ...) DEFINE_ORDER_3(name, type, __VA_ARGS__, 0, 0, 0)
#define DEFINE_ORDER_3(name, type, first, second, third, ...)                                      \
    static int name(const void *left, const void *right)                                           \
    {                                                                                              \
        const __typeof__(type) *a = left;                                                          \
        const __typeof__(type) *b = right;                                                         \
        int order = (first);                                                                       \
        order = order != 0 ? order : (second);                                                     \
        return order != 0 ? order : (third);                                                       \
    }

#endif
