/* Reference-counted buffers, slices of them, and growable byte arrays.
 *
 * A buffer has one writer and becomes immutable once it is shared. A partition leader patches the
 * offset and epoch of a received batch before sharing it. References may be taken and released on
 * any thread; releasing the last one frees the buffer. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct buf {
    _Atomic uint32_t refs;
    uint32_t size_class; /* 0, or the value that buf_set_allocator describes */
    void *annotation;    /* NULL, or a description of the contents that is freed with the buffer */
    size_t capacity;     /* number of bytes allocated for data[] */
    size_t size;         /* bytes in use, <= capacity */
    uint8_t data[];
};

/* Allocates an empty buffer of `capacity` uninitialised bytes. The caller owns one reference. */
struct buf *buf_new(size_t capacity);
/* Returns a new buffer that holds a copy of `data`. The caller owns one reference. */
struct buf *buf_copy(const void *data, size_t size);
struct buf *buf_ref(struct buf *b);
/* Releases one reference. `b` may be NULL. */
void buf_unref(struct buf *b);
/* Replaces the process's allocator of buffers. `allocate` initialises only `size_class`. If that is
 * not 0, the buffer is later passed to `release` instead of mem_free. Both must be thread-safe. */
void buf_set_allocator(struct buf *(*allocate)(size_t capacity), void (*release)(struct buf *b));

/* A byte range within a buffer. A slice from slice_of holds a reference to `owner`. If `owner` is
 * NULL, the bytes are borrowed and must outlive the slice. */
struct slice {
    struct buf *owner;
    const uint8_t *data;
    size_t size;
};

/* Takes a new reference on `b`. offset + size must lie within b->size. */
struct slice slice_of(struct buf *b, size_t offset, size_t size);
void slice_unref(struct slice s);

/* A growable byte array with a single owner. A zeroed struct is empty. */
struct bytes {
    uint8_t *data;
    size_t size;
    size_t capacity;
};

/* Appends `size` uninitialised bytes. The returned pointer is valid until the array grows again. */
uint8_t *bytes_extend(struct bytes *b, size_t size);
void bytes_append(struct bytes *b, const void *data, size_t size);
/* Appends formatted text. A NUL terminator follows the data but is not counted in `size`. */
void bytes_printf(struct bytes *b, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void bytes_free(struct bytes *b);

/* Returns an array that can later become a buffer without being copied. It starts with
 * BUF_HEADER_BYTES reserved bytes, and has space for `capacity` more. */
enum { BUF_HEADER_BYTES = sizeof(struct buf) };
struct bytes bytes_for_buf(size_t capacity);
/* Converts such an array into a buffer of the bytes that were appended, and empties `b`. */
struct buf *buf_from_bytes(struct bytes *b);
