/* Splits a byte stream into Kafka frames: an int32 length followed by that many bytes.
 *
 * The framer performs no I/O. Its buffer grows as data arrives, so a large declared length does not
 * cause a large allocation. */
#pragma once

#include "common/base/prelude.h"

/* The most that is allocated for a frame on the strength of its length alone. */
enum { FRAME_FIRST_BYTES = 32 << 10 };

struct framer {
    uint32_t max_frame_bytes;
    uint8_t length_bytes[4];
    uint32_t length_received;
    uint32_t frame_size; /* the size of the partial frame, or else of the previous frame */
    struct buf *frame;   /* the partial frame; its capacity may be less than frame_size */
};

/* Returns ERR_TOO_LARGE, with a message, if `size` exceeds the limit. */
enum err frame_check_size(uint32_t size, uint32_t max_frame_bytes, struct err_text *text);

/* Returns the most that a growing buffer can occupy after the next read, if it holds `received`
 * bytes of a frame of `size` bytes. A read may exceed the free space by FRAME_FIRST_BYTES. */
uint32_t frame_buffer_bound(uint32_t received, uint32_t size);

void framer_init(struct framer *f, uint32_t max_frame_bytes);
void framer_free(struct framer *f);

/* Allocates the whole of the incomplete frame, if any, so that it is not copied as it grows. */
void framer_allocate_all(struct framer *f);

/* Returns the space, at least one byte, into which the next input should be read. Call
 * framer_advance afterwards. */
void framer_space(struct framer *f, uint8_t **at, size_t *size);

/* Records that `size` bytes were written to the space from framer_space. Sets *out to the completed
 * frame, which the caller then owns, or to NULL. Errors end the stream: ERR_TOO_LARGE, ERR_INVALID
 * (negative length) and ERR_UNSUPPORTED (the peer is using TLS). */
enum err framer_advance(struct framer *f, size_t size, struct buf **out, struct err_text *text);

/* Feeds up to `size` bytes of `data` to the framer, stopping after one complete frame. Sets *used
 * to the bytes consumed and *out to the completed frame or NULL. Returns the same errors as
 * framer_advance. */
enum err framer_push(struct framer *f, const uint8_t *data, size_t size, size_t *used,
                     struct buf **out, struct err_text *text);
