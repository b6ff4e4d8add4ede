#include "common/base/arena.h"

#include <stdalign.h>

#include "common/base/prelude.h"

#ifdef __has_feature
#if __has_feature(address_sanitizer)
#define HAS_CLANG_ASAN
#endif
#endif

/* AddressSanitizer sees only whole blocks, so the arena marks the bytes between its allocations. */
#if defined(__SANITIZE_ADDRESS__) || defined(HAS_CLANG_ASAN)
#include <sanitizer/asan_interface.h>
enum { REDZONE_BYTES = 16 };
#else
#define ASAN_POISON_MEMORY_REGION(at, size)
enum { REDZONE_BYTES = 0 };
#endif

/* The smallest and largest sizes of the blocks that an arena allocates from. Within this range,
 * each new block is an eighth of the arena's current size, which limits the unused space. Large
 * blocks are useful because malloc returns them to the operating system as soon as they are
 * freed. */
enum { ARENA_BLOCK_BYTES = 4096 - 64, ARENA_LARGE_BLOCK_BYTES = (1 << 20) - 64 };

static size_t block_bytes(const struct arena *a)
{
    return MIN(MAX(a->used_bytes / 8, ARENA_BLOCK_BYTES), ARENA_LARGE_BLOCK_BYTES);
}

struct arena_block {
    struct arena_block *next;
    size_t used;
    size_t capacity;
    alignas(max_align_t) unsigned char data[];
};

void *arena_alloc(struct arena *a, size_t size_bytes)
{
    ASSERT(size_bytes <= SIZE_MAX / 2);
    size_t size =
        (size_bytes + REDZONE_BYTES + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1);
    struct arena_block *b = a->blocks;
    /* A very large allocation fills a block of its own. calloc does not touch fresh pages, so a
     * caller that fills them in slices also pays for them in slices. */
    bool is_large = size > ARENA_LARGE_BLOCK_BYTES;
    if (b == NULL || is_large || b->capacity - b->used < size) {
        size_t capacity = size > block_bytes(a) ? size : block_bytes(a);
        b = is_large ? mem_zalloc(sizeof *b + capacity) : mem_alloc(sizeof *b + capacity);
        b->used = 0;
        b->capacity = capacity;
        b->next = a->blocks;
        a->blocks = b;
    }
    void *p = b->data + b->used;
    b->used += size;
    a->used_bytes += size_bytes;
    if (!is_large) {
        memset(p, 0, size);
    }
    ASAN_POISON_MEMORY_REGION((char *)p + size_bytes, size - size_bytes);
    return p;
}

void *arena_array(struct arena *a, size_t count, size_t size_bytes)
{
    size_t total_bytes;
    bool overflows = __builtin_mul_overflow(count, size_bytes, &total_bytes);
    ASSERT(!overflows);
    return arena_alloc(a, total_bytes);
}

void *arena_grow(struct arena *a, void *items, size_t count, size_t item_bytes)
{
    ASSERT(count <= SIZE_MAX / 2); /* This also catches a negative count. */
    if ((count & (count - 1)) != 0) {
        return items;
    }
    void *grown = arena_array(a, count > 0 ? 2 * count : 1, item_bytes);
    return count > 0 ? memcpy(grown, items, count * item_bytes) : grown;
}

void *arena_dup(struct arena *a, const void *data, size_t size_bytes)
{
    void *p = arena_alloc(a, size_bytes);
    if (size_bytes > 0) {
        memcpy(p, data, size_bytes);
    }
    return p;
}

char *arena_strdup(struct arena *a, const char *s)
{
    return arena_dup(a, s, strlen(s) + 1);
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    va_list again;
    va_copy(again, args);
    int n = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    ASSERT(n >= 0);
    char *p = arena_alloc(a, (size_t)n + 1);
    vsnprintf(p, (size_t)n + 1, fmt, again);
    va_end(again);
    return p;
}

void arena_free(struct arena *a)
{
    struct arena_block *b = a->blocks;
    while (b != NULL) {
        struct arena_block *next = b->next;
        mem_free(b);
        b = next;
    }
    *a = (struct arena){0};
}
