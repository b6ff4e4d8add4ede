#include "common/base/buf.h"

#include "common/base/prelude.h"

static struct buf *allocate_from_heap(size_t capacity)
{
    struct buf *b = mem_alloc(sizeof *b + capacity);
    b->size_class = 0;
    return b;
}

static struct buf *(*allocate_buffer)(size_t capacity) = allocate_from_heap;
static void (*release_buffer)(struct buf *b);

void buf_set_allocator(struct buf *(*allocate)(size_t capacity), void (*release)(struct buf *b))
{
    allocate_buffer = allocate;
    release_buffer = release;
}

struct buf *buf_new(size_t capacity)
{
    ASSERT(capacity <= SIZE_MAX - sizeof(struct buf));
    struct buf *b = allocate_buffer(capacity);
    b->annotation = NULL;
    atomic_init(&b->refs, 1);
    b->capacity = capacity;
    b->size = 0;
    return b;
}

struct buf *buf_copy(const void *data, size_t size)
{
    struct buf *b = buf_new(size);
    if (size > 0) {
        memcpy(b->data, data, size);
    }
    b->size = size;
    return b;
}

struct buf *buf_ref(struct buf *b)
{
    uint32_t before = atomic_fetch_add_explicit(&b->refs, 1, memory_order_relaxed);
    ASSERT(before > 0 && before < UINT32_MAX);
    return b;
}

void buf_unref(struct buf *b)
{
    if (b == NULL) {
        return;
    }
    uint32_t before = atomic_fetch_sub_explicit(&b->refs, 1, memory_order_acq_rel);
    ASSERT(before > 0);
    if (before == 1) {
        if (b->annotation != NULL) {
            struct arena annotation = *(struct arena *)b->annotation; /* It holds itself. */
            arena_free(&annotation);
        }
        if (b->size_class != 0) {
            release_buffer(b);
        } else {
            mem_free(b);
        }
    }
}

struct slice slice_of(struct buf *b, size_t offset, size_t size)
{
    ASSERT(offset <= b->size && size <= b->size - offset);
    return (struct slice){.owner = buf_ref(b), .data = b->data + offset, .size = size};
}

void slice_unref(struct slice s)
{
    buf_unref(s.owner);
}

uint8_t *bytes_extend(struct bytes *b, size_t size)
{
    ASSERT(size <= SIZE_MAX / 2 - b->size);
    size_t wanted = b->size + size;
    if (wanted > b->capacity || b->data == NULL) {
        size_t grown = b->capacity ? b->capacity * 2 : 64;
        b->capacity = grown > wanted ? grown : wanted;
        b->data = mem_realloc(b->data, b->capacity);
    }
    uint8_t *at = b->data + b->size;
    b->size = wanted;
    return at;
}

void bytes_append(struct bytes *b, const void *data, size_t size)
{
    if (size > 0) {
        memcpy(bytes_extend(b, size), data, size);
    }
}

void bytes_printf(struct bytes *b, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    va_list again;
    va_copy(again, args);
    int n = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    ASSERT(n >= 0);
    char *at = (char *)bytes_extend(b, (size_t)n + 1);
    vsnprintf(at, (size_t)n + 1, fmt, again);
    va_end(again);
    b->size -= 1;
}

void bytes_free(struct bytes *b)
{
    mem_free(b->data);
    *b = (struct bytes){0};
}

_Static_assert(offsetof(struct buf, data) == BUF_HEADER_BYTES, "the data must follow the header");

struct bytes bytes_for_buf(size_t capacity)
{
    capacity += BUF_HEADER_BYTES;
    return (struct bytes){mem_alloc(capacity), BUF_HEADER_BYTES, capacity};
}

struct buf *buf_from_bytes(struct bytes *b)
{
    enum { UNUSED_BYTES_MAX = 256 };
    ASSERT(b->size >= BUF_HEADER_BYTES);
    size_t size = b->size - BUF_HEADER_BYTES;
    struct buf *buf =
        b->capacity - b->size > UNUSED_BYTES_MAX ? mem_realloc(b->data, b->size) : b->data;
    *buf = (struct buf){.refs = 1, .capacity = size, .size = size};
    *b = (struct bytes){0};
    return buf;
}
