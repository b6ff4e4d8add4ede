#include "common/wire/frame.h"

void framer_init(struct framer *f, uint32_t max_frame_bytes)
{
    ASSERT(max_frame_bytes > 0 && max_frame_bytes <= INT32_MAX);
    *f = (struct framer){.max_frame_bytes = max_frame_bytes};
}

void framer_free(struct framer *f)
{
    RELEASE_AND_NULL(buf_unref, f->frame);
    f->length_received = 0;
}

/* Enlarges the buffer to `wanted` bytes, or to the declared frame size if that is less. */
static void grow_buffer(struct framer *f, size_t wanted)
{
    struct buf *larger = buf_new(wanted < f->frame_size ? wanted : f->frame_size);
    memcpy(larger->data, f->frame->data, f->frame->size);
    larger->size = f->frame->size;
    buf_unref(f->frame);
    f->frame = larger;
}

uint32_t frame_buffer_bound(uint32_t received, uint32_t size)
{
    uint64_t capacity = FRAME_FIRST_BYTES;
    while (capacity <= received) {
        capacity *= 2;
    }
    return 2 * capacity < size ? (uint32_t)(2 * capacity) : size;
}

void framer_allocate_all(struct framer *f)
{
    if (f->frame != NULL && f->frame->capacity < f->frame_size) {
        grow_buffer(f, f->frame_size);
    }
}

void framer_space(struct framer *f, uint8_t **at, size_t *size)
{
    if (f->frame == NULL) {
        *at = f->length_bytes + f->length_received;
        *size = sizeof f->length_bytes - f->length_received;
        return;
    }
    if (f->frame->size == f->frame->capacity) {
        grow_buffer(f, f->frame->capacity * 2);
    }
    *at = f->frame->data + f->frame->size;
    *size = f->frame->capacity - f->frame->size;
    ASSERT(*size > 0);
}

/* A TLS record starts with its type (0x15 alert, 0x16 handshake) and major version 3. */
static bool looks_like_tls(const uint8_t *b)
{
    return (b[0] == 0x15 || b[0] == 0x16) && b[1] == 3 && b[2] <= 4;
}

/* Returns what a load balancer or its health check has sent, or NULL. */
static const char *name_other_protocol(const uint8_t *b)
{
    if (memcmp(b, "PROX", 4) == 0 || memcmp(b, "\r\n\r\n", 4) == 0) {
        return "a PROXY protocol header, which is not supported: turn it off in the load balancer";
    }
    static const char methods[][5] = {"GET ", "HEAD", "POST", "OPTI", "PRI "};
    return ARRAY_ANY(method, methods, ARRAY_LENGTH(methods), memcmp(b, *method, 4) == 0)
               ? "an HTTP request on a Kafka connection: use a TCP health check"
               : NULL;
}

enum err frame_check_size(uint32_t size, uint32_t max_frame_bytes, struct err_text *text)
{
    if (size > max_frame_bytes) {
        return ERR_FAIL(text, ERR_TOO_LARGE, "frame of %u bytes exceeds the limit of %u bytes",
                        size, max_frame_bytes);
    }
    return ERR_NONE;
}

static enum err length_complete(struct framer *f, struct err_text *text)
{
    const uint8_t *b = f->length_bytes;
    int32_t length = (int32_t)((uint32_t)b[0] << 24 | (uint32_t)b[1] << 16 | (uint32_t)b[2] << 8 |
                               (uint32_t)b[3]);
    if (length < 0) {
        return ERR_FAIL(text, ERR_INVALID, "frame with a negative length of %d bytes", length);
    }
    if ((uint32_t)length > f->max_frame_bytes && looks_like_tls(b)) {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "received TLS data on a plaintext connection: check security.protocol");
    }
    if ((uint32_t)length > f->max_frame_bytes && name_other_protocol(b) != NULL) {
        return ERR_FAIL(text, ERR_TOO_LARGE, "received %s", name_other_protocol(b));
    }
    if (frame_check_size((uint32_t)length, f->max_frame_bytes, text) != ERR_NONE) {
        return ERR_TOO_LARGE;
    }
    f->frame_size = (uint32_t)length;
    f->frame = buf_new(f->frame_size < FRAME_FIRST_BYTES ? f->frame_size : FRAME_FIRST_BYTES);
    return ERR_NONE;
}

enum err framer_advance(struct framer *f, size_t size, struct buf **out, struct err_text *text)
{
    *out = NULL;
    if (f->frame == NULL) {
        ASSERT(size <= sizeof f->length_bytes - f->length_received);
        f->length_received += (uint32_t)size;
        if (f->length_received < sizeof f->length_bytes) {
            return ERR_NONE;
        }
        RETURN_IF_ERROR(length_complete(f, text));
    } else {
        ASSERT(size <= f->frame->capacity - f->frame->size);
        f->frame->size += size;
    }
    if (f->frame->size == f->frame_size) {
        *out = f->frame;
        f->frame = NULL;
        f->length_received = 0;
    }
    return ERR_NONE;
}

enum err framer_push(struct framer *f, const uint8_t *data, size_t size, size_t *used,
                     struct buf **out, struct err_text *text)
{
    *used = 0;
    *out = NULL;
    while (*used < size && *out == NULL) {
        uint8_t *at;
        size_t space;
        framer_space(f, &at, &space);
        size_t step = size - *used < space ? size - *used : space;
        memcpy(at, data + *used, step);
        *used += step;
        RETURN_IF_ERROR(framer_advance(f, step, out, text));
    }
    return ERR_NONE;
}
