/* Kafka's Uuid: 16 bytes, displayed as 22 characters of URL-safe base64 without padding. */
#pragma once

#include "common/base/prelude.h"

struct uuid {
    uint8_t bytes[16];
};

enum { UUID_TEXT_BYTES = 23 };

static inline struct uuid uuid_zero(void)
{
    return (struct uuid){{0}};
}
bool uuid_is_zero(const struct uuid *u);
bool uuid_equal(const struct uuid *a, const struct uuid *b);
/* Builds a version 4 UUID from 128 random bits. Kafka's Uuid.randomUuid also avoids IDs whose text
 * starts with '-'; a caller that needs this must retry with new bits. */
struct uuid uuid_from_random(uint64_t high, uint64_t low);
/* Returns the UUID whose high 64 bits are zero, as in Kafka's reserved directory IDs (KIP-858). */
struct uuid uuid_from_number(uint64_t low);
/* Formats the UUID into `text` as 22 base64 characters and a NUL. Returns `text`. */
const char *uuid_format(const struct uuid *u, char text[UUID_TEXT_BYTES]);
/* Evaluates to the text of `*u`, which is valid until the end of the enclosing block. */
#define UUID_TEXT(u) uuid_format(u, (char[UUID_TEXT_BYTES]){0})
/* Returns false unless `text` is exactly 22 characters of URL-safe base64. */
bool uuid_parse(const char *text, struct uuid *out);
