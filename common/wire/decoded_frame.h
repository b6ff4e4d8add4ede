/* A message that one thread has decoded, stored as the annotation of its frame for the thread that
 * handles it. It only saves work: that thread decodes any other frame, and reports all errors. */
#pragma once

#include "common/wire/wire.h"

struct decoded_frame {
    struct arena arena; /* Holds this struct, `body` and `summary`. */
    const struct wire_message *message;
    int16_t version;
    const uint8_t *start; /* The encoded message occupies [start, end) of the frame. */
    const uint8_t *end;
    void *body;     /* NULL if the message is malformed or too large. */
    void *summary;  /* NULL, or the result of the decoding thread's further checks. */
    int64_t cpu_us; /* The CPU time that this thread has used, if it was measured. */
};

/* Decodes the message at `in` like wire_decode_within(), and attaches the result to `frame`, which
 * must have no annotation and must not be shared yet. Never returns NULL. */
struct decoded_frame *decoded_frame_attach(struct buf *frame, const struct wire_message *message,
                                           int16_t version, struct wire_in in, size_t max_bytes);
/* Returns what is attached to any buffer, or NULL. It is valid as long as the buffer. */
const struct decoded_frame *decoded_frame_of(const struct buf *frame);
/* Like decoded_frame_of(), but detaches the result, and moves its memory to the empty `arena`. */
const struct decoded_frame *decoded_frame_take(struct buf *frame, struct arena *arena);
/* Returns the body, and moves `in` past it, if `decoded` holds this message from this position.
 * Otherwise, or if `decoded` is NULL, returns NULL. */
void *decoded_frame_read(const struct decoded_frame *decoded, const struct wire_message *message,
                         int16_t version, struct wire_in *in);
