/* Operations on bytes that have no terminator, such as keys and values. */
#pragma once

#include "common/wire/wire.h"

/* The result is valid until the array changes. */
static inline struct wire_bytes bytes_view(const struct bytes *b)
{
    return (struct wire_bytes){b->data, (int32_t)b->size};
}

static inline void bytes_append_text(struct bytes *out, const char *text)
{
    bytes_append(out, text, strlen(text));
}

/* Null bytes equal nothing and contain nothing, and nothing contains them. */
bool bytes_equal(struct wire_bytes a, struct wire_bytes b);
bool bytes_contain(struct wire_bytes data, struct wire_bytes part);
/* Returns null bytes unless `digits` consists of pairs of hexadecimal digits. */
struct wire_bytes bytes_parse_hex(struct arena *arena, const char *digits);
