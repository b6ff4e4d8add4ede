/* The parser of the records in a batch (Kafka: DefaultRecord).
 *
 * `in` covers the decompressed bytes that are in memory. For a compressed stream it is a window
 * that is refilled as parsing proceeds, so a field may span any number of windows. */
#include "common/wire/record_iterator.h"

#include "common/wire/decompress.h"
#include "common/wire/offset_set.h"
#include "common/wire/short_record.h"

/* The maximum encoded sizes of a varint and a varlong. The Java client rejects longer encodings, so
 * storing a record that has one would block Java consumers. */
enum { VARINT_BYTES_MAX = 5, VARLONG_BYTES_MAX = 10 };

static void fail(struct record_iterator *w, enum err error)
{
    if (w->in.error == ERR_NONE) {
        w->in.error = error;
    }
    w->in.at = w->in.end;
}

/* The number of decompressed bytes that have been parsed. */
static inline uint64_t position(const struct record_iterator *w)
{
    return w->decompressed_bytes - (uint64_t)(w->in.end - w->in.at);
}

static inline int64_t record_bytes_left(const struct record_iterator *w)
{
    return (int64_t)(w->record_end - position(w));
}

/* Decompresses the next chunk of the batch into w->in, once the previous chunk has been parsed.
 * Returns false at the end of the batch or after an error. */
static bool refill(struct record_iterator *w)
{
    ASSERT(w->in.at == w->in.end);
    if (w->stream == NULL || w->in.error != ERR_NONE) {
        return false;
    }
    w->window.size = 0;
    enum err error = decompressor_read(w->stream, &w->window, NULL);
    w->in = wire_in_of(w->window.data, w->window.size);
    w->in.error = error == ERR_TOO_LARGE ? ERR_BUSY : error;
    w->decompressed_bytes += w->window.size;
    return w->window.size > 0;
}

static inline bool require_input(struct record_iterator *w)
{
    if (w->in.at != w->in.end || refill(w)) {
        return true;
    }
    fail(w, ERR_CORRUPT);
    return false;
}

static uint64_t read_long_uvarint(struct record_iterator *w, int max_bytes)
{
    uint64_t value = 0;
    for (int i = 0; i < max_bytes && require_input(w); i++) {
        uint8_t byte = *w->in.at++;
        value |= (uint64_t)(byte & 0x7F) << (7 * i);
        if (byte < 0x80) {
            if (max_bytes == VARINT_BYTES_MAX && value > UINT32_MAX) {
                break;
            }
            return value;
        }
    }
    fail(w, ERR_CORRUPT);
    return 0;
}

/* Reads a zigzag varint. The common one-byte and two-byte encodings have fast paths. */
static inline int64_t read_varint(struct record_iterator *w, int max_bytes)
{
    const uint8_t *at = w->in.at;
    uint64_t value;
    if (at != w->in.end && at[0] < 0x80) {
        value = at[0];
        w->in.at = at + 1;
    } else if (w->in.end - at >= 2 && at[1] < 0x80) {
        value = (uint64_t)(at[0] & 0x7F) | (uint64_t)at[1] << 7;
        w->in.at = at + 2;
    } else {
        value = read_long_uvarint(w, max_bytes);
    }
    return (int64_t)(value >> 1) ^ -(int64_t)(value & 1);
}

/* Consumes and returns up to `size` bytes of decompressed data. Returns no bytes after an error. */
static inline struct wire_bytes read_chunk(struct record_iterator *w, int64_t size)
{
    if (size <= 0 || !require_input(w)) {
        return (struct wire_bytes){NULL, 0};
    }
    int64_t available = w->in.end - w->in.at;
    struct wire_bytes chunk = {w->in.at, (int32_t)(size < available ? size : available)};
    w->in.at += chunk.size;
    return chunk;
}

static inline void skip(struct record_iterator *w, int64_t size)
{
    if (size > 0 && size <= w->in.end - w->in.at) {
        w->in.at += size;
        return;
    }
    while (size > 0 && w->in.error == ERR_NONE) {
        size -= read_chunk(w, size).size;
    }
}

/* Reads the length prefix of a record's key or value, without consuming the bytes that follow. */
static inline struct wire_bytes read_field_start(struct record_iterator *w)
{
    int64_t size = read_varint(w, VARINT_BYTES_MAX);
    if (size > record_bytes_left(w)) {
        fail(w, ERR_CORRUPT);
        size = -1;
    }
    if (size < 0) {
        return (struct wire_bytes){NULL, -1};
    }
    return (struct wire_bytes){w->stream == NULL ? w->in.at : NULL, (int32_t)size};
}

static const uint8_t *copy_key(struct record_iterator *w, int32_t size)
{
    if (size > RECORD_KEY_BYTES_MAX) {
        fail(w, ERR_TOO_LARGE);
    }
    w->key.size = 0;
    while (w->key.size < (size_t)size && w->in.error == ERR_NONE) {
        struct wire_bytes chunk = read_chunk(w, size - (int64_t)w->key.size);
        bytes_append(&w->key, chunk.data, (size_t)chunk.size);
    }
    return size > 0 ? w->key.data : (const uint8_t *)"";
}

void record_iterator_stream(struct record_iterator *w, const void *data, const struct batch *batch,
                            struct record_stream_options options)
{
    const uint8_t *records = (const uint8_t *)data + BATCH_HEADER_BYTES;
    size_t size = batch->size - BATCH_HEADER_BYTES;
    *w =
        (struct record_iterator){.batch = *batch, .left = batch->records_count, .options = options};
    if (batch_codec(batch) == BATCH_NONE) {
        w->in = wire_in_of(records, size);
        w->decompressed_bytes = size;
        w->options.max_record_bytes = 0;
    } else {
        w->stream = decompressor_new(batch_codec(batch), records, size,
                                     options.budget_bytes > 0 ? options.budget_bytes : SIZE_MAX);
    }
}

enum err record_iterator_init(struct record_iterator *w, const void *data, size_t size,
                              size_t limit_bytes, struct err_text *text)
{
    *w = (struct record_iterator){0};
    enum err error = batch_parse(data, size, &w->batch, text);
    RETURN_IF_ERROR(error);
    w->left = w->batch.records_count;
    w->in =
        wire_in_of((const uint8_t *)data + BATCH_HEADER_BYTES, w->batch.size - BATCH_HEADER_BYTES);
    if (batch_codec(&w->batch) != BATCH_NONE) {
        error = batch_decompress(batch_codec(&w->batch), w->in.at, wire_in_left(&w->in),
                                 limit_bytes, &w->window, text);
        if (error != ERR_NONE) {
            bytes_free(&w->window);
            return error;
        }
        w->in = wire_in_of(w->window.data, w->window.size);
    }
    w->decompressed_bytes = wire_in_left(&w->in);
    return ERR_NONE;
}

static inline void apply_deltas(const struct batch *batch, int64_t offset_delta,
                                int64_t timestamp_delta, struct record *out)
{
    out->offset = batch->base_offset + offset_delta;
    out->timestamp = batch->attributes & BATCH_LOG_APPEND_TIME
                         ? batch->max_timestamp
                         : (int64_t)((uint64_t)batch->base_timestamp + (uint64_t)timestamp_delta);
}

static inline struct wire_bytes field_before(const uint8_t *end, int32_t size, bool with_data)
{
    return (struct wire_bytes){with_data && size >= 0 ? end - size : NULL, size};
}

/* Reads the next record up to the size of its value, if it is a short record. Otherwise returns
 * false and consumes nothing. */
__attribute__((always_inline)) static inline bool
read_short_head(struct record_iterator *w, struct record *out, struct short_record *found)
{
    int32_t max_bytes = w->options.max_record_bytes > 0 ? w->options.max_record_bytes : INT32_MAX;
    if (w->left == 0 || w->in.end - w->in.at < SHORT_RECORD_MARGIN_BYTES ||
        !short_record_parse(w->in.at, w->in.end - SHORT_RECORD_MARGIN_BYTES, max_bytes, found) ||
        found->offset_delta < 0 || found->offset_delta > w->batch.last_offset_delta) {
        return false;
    }
    apply_deltas(&w->batch, found->offset_delta, found->timestamp_delta, out);
    out->key = field_before(found->key_end, found->key_size, w->stream == NULL || w->options.keys);
    out->value = field_before(found->value_end, found->value_size, w->stream == NULL);
    w->left--;
    w->record_end = w->decompressed_bytes - (uint64_t)(w->in.end - found->end);
    w->in.at = found->value_end - (found->value_size > 0 ? found->value_size : 0);
    return true;
}

/* Reads the fields that precede a record's key: length, attributes, timestamp and offset delta. */
static inline bool read_prefix(struct record_iterator *w, struct record *out)
{
    if (w->left == 0) {
        if (w->in.at != w->in.end || refill(w)) {
            fail(w, ERR_CORRUPT); /* data remains after the declared number of records */
        }
        return false;
    }
    w->left--;
    int64_t size = read_varint(w, VARINT_BYTES_MAX);
    if (w->options.max_record_bytes > 0 && size > w->options.max_record_bytes) {
        fail(w, ERR_TOO_LARGE);
    }
    w->record_end = position(w) + (uint64_t)size;
    skip(w, 1); /* skip the record's attributes byte, which is unused */
    int64_t timestamp_delta = read_varint(w, VARLONG_BYTES_MAX);
    int64_t offset_delta = read_varint(w, VARINT_BYTES_MAX);
    if (record_bytes_left(w) < 0 ||
        ((offset_delta < 0 || offset_delta > w->batch.last_offset_delta) &&
         !w->options.any_offsets)) {
        fail(w, ERR_CORRUPT);
    }
    apply_deltas(&w->batch, offset_delta, timestamp_delta, out);
    return w->in.error == ERR_NONE;
}

static inline void read_key_and_value_size(struct record_iterator *w, struct record *out)
{
    out->key = read_field_start(w);
    if (w->options.keys && w->stream != NULL && out->key.size >= 0) {
        out->key.data = copy_key(w, out->key.size);
    } else {
        skip(w, out->key.size);
    }
    out->value = read_field_start(w);
}

/* Reads a record of any size, in any number of windows. */
__attribute__((noinline)) static bool read_record(struct record_iterator *w, struct record *out)
{
    if (!read_prefix(w, out)) {
        return false;
    }
    read_key_and_value_size(w, out);
    skip(w, out->value.size);
    out->header_count = (int32_t)read_varint(w, VARINT_BYTES_MAX);
    const uint8_t *headers = w->in.at;
    for (int32_t i = 0; i < out->header_count && w->in.error == ERR_NONE; i++) {
        int32_t key_size = read_field_start(w).size;
        if (key_size < 0) {
            fail(w, ERR_CORRUPT); /* a header key cannot be null */
        }
        skip(w, key_size);
        skip(w, read_field_start(w).size);
    }
    if (out->header_count < 0 || record_bytes_left(w) != 0) {
        fail(w, ERR_CORRUPT);
    }
    out->headers = (struct wire_in){.at = w->stream == NULL ? headers : w->in.at, .end = w->in.at};
    return w->in.error == ERR_NONE;
}

bool record_iterator_next(struct record_iterator *w, struct record *out)
{
    struct short_record found;
    if (!read_short_head(w, out, &found)) {
        return read_record(w, out);
    }
    const uint8_t *headers = found.value_end;
    out->header_count = (int32_t)read_short_varint(&headers);
    out->headers =
        (struct wire_in){.at = w->stream == NULL ? headers : found.end, .end = found.end};
    w->in.at = found.end;
    return true;
}

bool record_iterator_next_head(struct record_iterator *w, struct record *out, int32_t *tail_bytes)
{
    *out = (struct record){0};
    skip(w, record_bytes_left(w));
    struct short_record found;
    if (!w->options.keys || !read_short_head(w, out, &found)) {
        if (!read_prefix(w, out)) {
            return false;
        }
        if (w->options.keys) {
            read_key_and_value_size(w, out);
        }
    }
    *tail_bytes = (int32_t)record_bytes_left(w);
    return w->in.error == ERR_NONE;
}

void record_iterator_skip_offsets(struct record_iterator *w, const struct offset_set *set)
{
    skip(w, record_bytes_left(w));
    const uint8_t *next = w->in.at;
    int32_t left = w->left;
    for (; left > 0 && w->in.end - next >= SHORT_RECORD_MARGIN_BYTES; left--) {
        const uint8_t *at = next;
        int64_t size = read_short_varint(&at);
        const uint8_t *body = at++;
        int64_t delta = read_short_varint(&at) == NOT_SHORT ? -1 : read_short_varint(&at);
        if (size < 0 || size > w->in.end - body || delta < 0 ||
            delta > w->batch.last_offset_delta ||
            !offset_set_contains(set, w->batch.base_offset + delta)) {
            break;
        }
        next = body + size;
    }
    w->left = left;
    w->in.at = next;
    w->record_end = position(w);
}

struct wire_bytes record_iterator_read_tail(struct record_iterator *w)
{
    return read_chunk(w, record_bytes_left(w));
}

static struct wire_bytes read_header_field(struct wire_in *in)
{
    int64_t size = wire_get_varint(in);
    return size < 0 ? (struct wire_bytes){NULL, -1}
                    : (struct wire_bytes){wire_get_raw(in, (size_t)size), (int32_t)size};
}

bool record_next_header(struct record *r, struct record_header *out)
{
    if (r->header_count <= 0) {
        return false;
    }
    r->header_count--;
    struct wire_bytes key = read_header_field(&r->headers);
    out->key = (struct wire_str){(const char *)key.data, key.size};
    out->value = read_header_field(&r->headers);
    return r->headers.error == ERR_NONE;
}

void record_iterator_free(struct record_iterator *w)
{
    RELEASE_AND_NULL(decompressor_free, w->stream);
    bytes_free(&w->window);
    bytes_free(&w->key);
}

int16_t record_control_type(struct wire_bytes key)
{
    struct wire_in in = wire_in_of(key.data, key.size > 0 ? (size_t)key.size : 0);
    wire_get_i16(&in);
    int16_t type = wire_get_i16(&in);
    return in.error == ERR_NONE ? type : -1;
}

bool batch_derive_max_timestamp(const void *data, struct batch *batch, size_t budget_bytes)
{
    if (!batch_max_timestamp_is_unset(batch)) {
        return true;
    }
    struct record_iterator walk;
    struct record record;
    record_iterator_stream(
        &walk, data, batch,
        (struct record_stream_options){.budget_bytes = budget_bytes, .any_offsets = true});
    while (record_iterator_next(&walk, &record)) {
        batch->max_timestamp = MAX(batch->max_timestamp, record.timestamp);
    }
    record_iterator_free(&walk);
    return walk.in.error != ERR_BUSY;
}
