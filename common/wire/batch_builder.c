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

static void put_sized(struct wire_out *out, const void *data, int32_t size)
{
    wire_put_varint(out, size);
    if (size > 0) {
        wire_put_raw(out, data, (size_t)size);
    }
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
    struct wire_out *out = &b->records;
    wire_put_varint(out, (int64_t)body);
    size_t start = out->bytes.size;
    wire_put_i8(out, 0);
    wire_put_varint(out, delta_ms);
    wire_put_varint(out, b->count);
    put_sized(out, key.data, key.size);
    put_sized(out, value.data, value.size);
    wire_put_varint(out, header_count);
    for (int32_t i = 0; i < header_count; i++) {
        put_sized(out, headers[i].key.data, headers[i].key.size);
        put_sized(out, headers[i].value.data, headers[i].value.size);
    }
    ASSERT(out->bytes.size - start == body);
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
