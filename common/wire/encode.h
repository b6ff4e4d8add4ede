/* Lets a response contain an array of structs that were encoded earlier, so that a server can reuse
 * their bytes. Only the encoder and wire_count_errors() accept such a response. */
#pragma once

#include "common/wire/wire.h"

/* Consecutive elements of an array. The object has no pointers, so memcpy() can copy it. */
struct wire_encoded_items {
    uint32_t object_bytes; /* The size of this struct and of all that follows it. */
    uint32_t encoded_bytes;
    int32_t count;
    int16_t version;
    int32_t error_count;
    enum kafka_error errors[]; /* The error codes other than 0, in order. The encoding follows. */
};

struct wire_encoded_array {
    const struct wire_encoded_items **parts;
    int32_t part_count;
};

/* An array field with this count, which the decoder never returns, has a struct wire_encoded_array
 * as its `items`. */
enum { WIRE_ARRAY_IS_ENCODED = INT32_MIN };

/* Encodes one or more structs of `type` for one version of `message`, into `arena`. The first field
 * of the type must be its only error code, and the version must be able to represent the values. */
const struct wire_encoded_items *wire_encode_items(const struct wire_message *message,
                                                   int16_t version, const struct wire_struct *type,
                                                   const void *items, int32_t count,
                                                   struct arena *arena);
/* Returns an array in `arena` whose one part has `count` copies of `item`, a struct with a single
 * error code, which is 0. The caller may change fields of a fixed size in the bytes at `encoded`.
 */
struct wire_encoded_array *wire_encode_repeated(const struct wire_message *message, int16_t version,
                                                const struct wire_struct *type, const void *item,
                                                int32_t count, struct arena *arena,
                                                uint8_t **encoded);
