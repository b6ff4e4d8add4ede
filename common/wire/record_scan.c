/* The hot spot of produce validation: a loop that keeps its state in registers, and handles only
 * the common case. record_iterator.c decides about every record at which it stops. */
#include "common/wire/batch.h"

/* A record is scanned only if this many readable bytes follow it. At most the attributes byte and
 * three short varints are read between two bounds checks. */
enum { MARGIN_BYTES = 16 };
enum { NOT_SHORT = INT32_MIN };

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

static inline bool headers_are_valid(const uint8_t *at, const uint8_t *end)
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

struct record_run record_iterator_scan(const struct record_iterator *w)
{
    struct record_run run = {.min_timestamp_delta = INT32_MAX, .max_timestamp_delta = INT32_MIN};
    const uint8_t *next = w->in.at;
    int64_t max_size = w->options.max_record_bytes > 0 ? w->options.max_record_bytes : INT32_MAX;
    int64_t index = w->batch.records_count - w->left;
    if (w->in.end - next < MARGIN_BYTES) {
        return run;
    }
    for (const uint8_t *limit = w->in.end - MARGIN_BYTES; index < w->batch.records_count; index++) {
        const uint8_t *at = next;
        int64_t size = read_short_varint(&at);
        if ((uint64_t)size > (uint64_t)max_size || size > limit - at) {
            break;
        }
        const uint8_t *end = at + size;
        at++; /* attributes */
        int32_t delta = (int32_t)read_short_varint(&at);
        if (delta == NOT_SHORT || read_short_varint(&at) != index) {
            break;
        }
        int64_t key_size = skip_field(&at, end);
        if (key_size < -1 || skip_field(&at, end) < -1 || !headers_are_valid(at, end)) {
            break;
        }
        run.has_null_key |= key_size < 0;
        run.min_timestamp_delta = delta < run.min_timestamp_delta ? delta : run.min_timestamp_delta;
        run.max_timestamp_delta = delta > run.max_timestamp_delta ? delta : run.max_timestamp_delta;
        next = end;
    }
    run.count = (int32_t)(index - (w->batch.records_count - w->left));
    run.size = (size_t)(next - w->in.at);
    return run;
}

void record_iterator_skip_run(struct record_iterator *w, const struct record_run *run)
{
    w->left -= run->count;
    w->in.at += run->size;
    w->record_end += run->size;
}
