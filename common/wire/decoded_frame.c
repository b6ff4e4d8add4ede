#include "common/wire/decoded_frame.h"

struct decoded_frame *decoded_frame_attach(struct buf *frame, const struct wire_message *message,
                                           int16_t version, struct wire_in in, size_t max_bytes)
{
    ASSERT(frame->annotation == NULL);
    struct decoded_frame result = {.message = message, .version = version, .start = in.at};
    struct decoded_frame *decoded = arena_alloc(&result.arena, sizeof *decoded);
    result.body = arena_alloc(&result.arena, wire_message_size(message));
    if (wire_decode_within(message, version, &in, result.body, &result.arena, max_bytes) !=
        ERR_NONE) {
        arena_free(&result.arena);
        result.body = NULL;
        decoded = arena_alloc(&result.arena, sizeof *decoded);
    }
    result.end = in.at;
    *decoded = result;
    frame->annotation = &decoded->arena;
    return decoded;
}

const struct decoded_frame *decoded_frame_of(const struct buf *frame)
{
    return frame->annotation != NULL ? CONTAINER_OF(frame->annotation, struct decoded_frame, arena)
                                     : NULL;
}

const struct decoded_frame *decoded_frame_take(struct buf *frame, struct arena *arena)
{
    ASSERT(arena->blocks == NULL);
    const struct decoded_frame *decoded = decoded_frame_of(frame);
    if (decoded != NULL) {
        *arena = decoded->arena;
        frame->annotation = NULL;
    }
    return decoded;
}

void *decoded_frame_read(const struct decoded_frame *decoded, const struct wire_message *message,
                         int16_t version, struct wire_in *in)
{
    if (decoded == NULL || decoded->body == NULL || decoded->message != message ||
        decoded->version != version || decoded->start != in->at) {
        return NULL;
    }
    in->at = decoded->end;
    return decoded->body;
}
