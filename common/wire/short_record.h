/* The fast parser for the common kind of record: one that is wholly in memory, and whose varints
 * have at most three bytes. It keeps its state in registers. record_iterator.c decides about every
 * record that this parser declines, valid or not. Private to the wire module. */
#pragma once

#include "common/base/prelude.h"

/* A record is parsed only if this many readable bytes follow it. At most the attributes byte and
 * three short varints are read between two bounds checks. */
enum { SHORT_RECORD_MARGIN_BYTES = 16 };
enum { NOT_SHORT = INT32_MIN };

struct short_record {
    int32_t timestamp_delta; /* in ms */
    int32_t offset_delta;    /* The caller must reject it if it is negative. */
    int32_t key_size;        /* -1 for null */
    int32_t value_size;      /* -1 for null */
    const uint8_t *key_end;
    const uint8_t *value_end;
    const uint8_t *end;
};

/* Reads a zigzag varint of up to three bytes, all of which must be readable. A longer one gives
 * NOT_SHORT. */
static inline int64_t read_short_varint(const uint8_t **cursor)
{
    const uint8_t *at = *cursor;
    uint32_t value = *at++;
    if (value >= 0x80) {
        value = (value & 0x7F) | (uint32_t)*at++ << 7;
        if (value >= 0x4000) {
            value = (value & 0x3FFF) | (uint32_t)*at++ << 14;
            if (value >= 0x200000) {
                return NOT_SHORT;
            }
        }
    }
    *cursor = at;
    return (int64_t)(value >> 1) ^ -(int64_t)(value & 1);
}

/* Skips a length-prefixed field. Returns its size, -1 if it is null, or less if it is malformed or
 * extends beyond `end`. */
static inline int64_t skip_field(const uint8_t **at, const uint8_t *end)
{
    if (**at == 1) {
        return ++*at <= end ? -1 : NOT_SHORT;
    }
    int64_t size = read_short_varint(at);
    if (size < 0 || size > end - *at) {
        return NOT_SHORT;
    }
    *at += size;
    return size;
}

__attribute__((always_inline)) static inline bool headers_are_valid(const uint8_t *at,
                                                                    const uint8_t *end)
{
    if (*at == 0) {
        return at + 1 == end;
    }
    int64_t count = read_short_varint(&at);
    while (count > 0 && skip_field(&at, end) >= 0 && skip_field(&at, end) >= -1) {
        count--;
    }
    return count == 0 && at == end;
}

/* Parses the record at `at`, which must end at or before `limit`. SHORT_RECORD_MARGIN_BYTES must be
 * readable at `limit`. Returns false unless the record is short, well formed, and has at most
 * `max_bytes`. */
__attribute__((always_inline)) static inline bool short_record_parse(const uint8_t *at,
                                                                     const uint8_t *limit,
                                                                     int64_t max_bytes,
                                                                     struct short_record *out)
{
    int64_t size = read_short_varint(&at);
    if ((uint64_t)size > (uint64_t)max_bytes || size > limit - at) {
        return false;
    }
    out->end = at + size;
    at++; /* attributes */
    out->timestamp_delta = (int32_t)read_short_varint(&at);
    if (out->timestamp_delta == NOT_SHORT) {
        return false;
    }
    out->offset_delta = (int32_t)read_short_varint(&at);
    out->key_size = (int32_t)skip_field(&at, out->end);
    if (out->key_size < -1) {
        return false;
    }
    out->key_end = at;
    out->value_size = (int32_t)skip_field(&at, out->end);
    out->value_end = at;
    return out->value_size >= -1 && headers_are_valid(at, out->end);
}
