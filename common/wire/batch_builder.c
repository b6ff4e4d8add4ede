/* Builds a record batch from single records. */
#include "common/wire/batch.h"
#include "common/wire/compress.h"

/* The size of the whole batch, including its header, must fit in an int32. */
enum { BATCH_RECORDS_MAX_BYTES = INT32_MAX - BATCH_HEADER_BYTES };

void batch_builder_init(struct batch_builder *b)
{
    *b = (struct batch_builder){
        .leader_epoch = -1, .producer_id = -1, .producer_epoch = -1, .base_sequence = -1};
}

void batch_builder_free(struct batch_builder *b)
{
    wire_out_free(&b->records);
}

static size_t varint_bytes(int64_t v)
{
    size_t n = 1;
    for (uint64_t zigzag = ((uint64_t)v << 1) ^ (uint64_t)(v >> 63); zigzag >= 0x80; zigzag >>= 7) {
        n++;
    }
    return n;
}

static size_t sized_bytes(int32_t size)
{
    return varint_bytes(size) + (size > 0 ? (size_t)size : 0);
}

/* These two functions write into reserved space, and return the position after their output. */
static uint8_t *put_varint(uint8_t *at, int64_t v)
{
    uint64_t zigzag = ((uint64_t)v << 1) ^ (uint64_t)(v >> 63);
    for (; zigzag >= 0x80; zigzag >>= 7) {
        *at++ = (uint8_t)(zigzag | 0x80);
    }
    *at = (uint8_t)zigzag;
    return at + 1;
}

static uint8_t *put_sized(uint8_t *at, const void *data, int32_t size)
{
    at = put_varint(at, size);
    if (size > 0) {
        memcpy(at, data, (size_t)size);
        at += size;
    }
    return at;
}

void batch_builder_add(struct batch_builder *b, int64_t timestamp_ms, struct wire_bytes key,
                       struct wire_bytes value, const struct record_header *headers,
                       int32_t header_count)
{
    ASSERT(header_count == 0 || headers != NULL);
    ASSERT(key.size >= -1 && value.size >= -1 && header_count >= 0);
    ASSERT(b->count < INT32_MAX);
    if (b->count == 0) {
        b->base_timestamp = timestamp_ms;
        b->max_timestamp = timestamp_ms;
    }
    b->max_timestamp = timestamp_ms > b->max_timestamp ? timestamp_ms : b->max_timestamp;
    int64_t delta_ms = (int64_t)((uint64_t)timestamp_ms - (uint64_t)b->base_timestamp);
    size_t body = 1 + varint_bytes(delta_ms) + varint_bytes(b->count) + sized_bytes(key.size) +
                  sized_bytes(value.size) + varint_bytes(header_count);
    for (int32_t i = 0; i < header_count; i++) {
        ASSERT(headers[i].key.size >= 0);
        body += sized_bytes(headers[i].key.size) + sized_bytes(headers[i].value.size);
    }
    struct bytes *out = &b->records.bytes;
    uint8_t *at = bytes_extend(out, varint_bytes((int64_t)body) + body);
    at = put_varint(at, (int64_t)body);
    *at++ = 0; /* attributes */
    at = put_varint(at, delta_ms);
    at = put_varint(at, b->count);
    at = put_sized(at, key.data, key.size);
    at = put_sized(at, value.data, value.size);
    at = put_varint(at, header_count);
    for (int32_t i = 0; i < header_count; i++) {
        at = put_sized(at, headers[i].key.data, headers[i].key.size);
        at = put_sized(at, headers[i].value.data, headers[i].value.size);
    }
    ASSERT(at == out->data + out->size);
    b->count++;
}

size_t batch_builder_size(const struct batch_builder *b)
{
    return BATCH_HEADER_BYTES + b->records.bytes.size;
}

enum err batch_build(struct batch_builder *b, struct bytes *out, struct err_text *text)
{
    ASSERT(b->count > 0 && b->base_offset >= 0);
    ASSERT((b->flags & ~(BATCH_TRANSACTIONAL | BATCH_CONTROL)) == 0);
    LOCAL_BYTES(compressed);
    const struct bytes *records = &b->records.bytes;
    if (b->codec != BATCH_NONE) {
        RETURN_IF_ERROR(batch_compress(b->codec, records->data, records->size, &compressed, text));
        records = &compressed;
    }
    if (records->size > BATCH_RECORDS_MAX_BYTES) {
        return ERR_FAIL(text, ERR_TOO_LARGE,
                        "record batch with %zu bytes of records exceeds the 2 GiB limit",
                        records->size);
    }
    size_t start = out->size;
    struct batch header = {.base_offset = b->base_offset,
                           .size = (uint32_t)(BATCH_HEADER_BYTES + records->size),
                           .partition_leader_epoch = b->leader_epoch,
                           .attributes = (uint16_t)(b->flags | (uint16_t)b->codec),
                           .last_offset_delta = b->count - 1,
                           .base_timestamp = b->base_timestamp,
                           .max_timestamp = b->max_timestamp,
                           .producer_id = b->producer_id,
                           .producer_epoch = b->producer_epoch,
                           .base_sequence = b->base_sequence,
                           .records_count = b->count};
    bytes_extend(out, BATCH_HEADER_BYTES);
    bytes_append(out, records->data, records->size);
    batch_write_header(out->data + start, &header);
    b->records.bytes.size = 0;
    b->count = 0;
    return ERR_NONE;
}
