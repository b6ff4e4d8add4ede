/* Hints for the CPU's cache. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Starts to load an object that has not been used for a while, such as a delayed request. The
 * caller then waits for its cache lines together instead of in turn. Any address is allowed. */
static inline void cpu_cache_load(const void *object, size_t size_bytes)
{
    enum { LINE_BYTES = 64 };
    if (object == NULL || size_bytes == 0) {
        return;
    }
#pragma GCC unroll 16
    for (size_t at = 0; at < size_bytes; at += LINE_BYTES) {
        __builtin_prefetch((const void *)((uintptr_t)object + at));
    }
    /* Objects are not aligned to lines, so the last byte may be in one more. */
    __builtin_prefetch((const void *)((uintptr_t)object + size_bytes - 1));
}
