/* Parsing, validation and in-place updates of record batch headers. */
#include "common/wire/batch.h"

#include "common/base/crc32c.h"
#include "common/wire/kafka_error.h"

int32_t batch_last_sequence(const struct batch *b)
{
    if (b->base_sequence < 0) {
        return -1;
    }
    return (int32_t)(((int64_t)b->base_sequence + b->last_offset_delta) & INT32_MAX);
}

enum err batch_parse_header(const void *data, size_t size, struct batch *out, struct err_text *text)
{
    const uint8_t *at = data;
    if (size < BATCH_HEADER_BYTES) {
        err_set(text, "record batch is truncated: %zu bytes, but the header needs %d", size,
                BATCH_HEADER_BYTES);
        return ERR_TRUNCATED;
    }
    out->base_offset = (int64_t)wire_load_be(at, 8);
    int32_t length = (int32_t)wire_load_be(at + 8, 4);
    out->partition_leader_epoch = (int32_t)wire_load_be(at + 12, 4);
    out->magic = (int8_t)at[16];
    out->crc = (uint32_t)wire_load_be(at + 17, 4);
    out->attributes = (uint16_t)wire_load_be(at + 21, 2);
    out->last_offset_delta = (int32_t)wire_load_be(at + 23, 4);
    out->base_timestamp = (int64_t)wire_load_be(at + 27, 8);
    out->max_timestamp = (int64_t)wire_load_be(at + 35, 8);
    out->producer_id = (int64_t)wire_load_be(at + 43, 8);
    out->producer_epoch = (int16_t)wire_load_be(at + 51, 2);
    out->base_sequence = (int32_t)wire_load_be(at + 53, 4);
    out->records_count = (int32_t)wire_load_be(at + 57, 4);
    if (out->magic != 2) {
        err_set(text, "record batch has unsupported magic %d, expected 2", out->magic);
        return ERR_UNSUPPORTED;
    }
    if (length < BATCH_HEADER_BYTES - BATCH_PREFIX_BYTES ||
        length > INT32_MAX - BATCH_PREFIX_BYTES) {
        err_set(text, "record batch with an invalid length of %d bytes", length);
        return ERR_CORRUPT;
    }
    out->size = (uint32_t)length + BATCH_PREFIX_BYTES;
    if (out->base_offset < 0 || out->last_offset_delta < 0 || out->records_count < 0 ||
        out->base_offset > INT64_MAX - INT32_MAX - 1) {
        err_set(text,
                "invalid record batch with base offset %lld, last offset delta %d, %d records",
                (long long)out->base_offset, out->last_offset_delta, out->records_count);
        return ERR_CORRUPT;
    }
    return ERR_NONE;
}

struct batch_peek batch_peek(const uint8_t *header)
{
    return (struct batch_peek){.size = wire_load_be(header + 8, 4) + BATCH_PREFIX_BYTES,
                               .producer_id = (int64_t)wire_load_be(header + 43, 8)};
}

enum err batch_parse(const void *data, size_t size, struct batch *out, struct err_text *text)
{
    enum err error = batch_parse_header(data, size, out, text);
    if (error == ERR_NONE && out->size > size) {
        err_set(text, "record batch of %u bytes is truncated to %zu bytes", out->size, size);
        error = ERR_TRUNCATED;
    }
    return error;
}

bool batch_crc_ok(const void *data, const struct batch *b)
{
    const uint8_t *at = data;
    ASSERT(b->size >= BATCH_HEADER_BYTES);
    return crc32c(at + BATCH_CRC_START, b->size - BATCH_CRC_START) == b->crc;
}

enum kafka_error batch_check_produced(const struct batch *b, const char **message)
{
    *message = NULL;
    if (batch_codec(b) > BATCH_ZSTD) {
        *message = "unknown compression type";
        return KAFKA_UNSUPPORTED_COMPRESSION_TYPE;
    }
    if (b->attributes & BATCH_CONTROL) {
        *message = "clients may not write control batches";
        return KAFKA_INVALID_RECORD;
    }
    if (b->records_count <= 0 || b->last_offset_delta != b->records_count - 1) {
        *message = "the batch's record count and last offset delta do not agree";
        return KAFKA_INVALID_RECORD;
    }
    if (b->producer_id >= 0 && (b->base_sequence < 0 || b->producer_epoch < 0)) {
        *message = "a batch with a producer id must also have a producer epoch and a base sequence";
        return KAFKA_INVALID_RECORD;
    }
    return KAFKA_NONE;
}

void batch_write_header(void *data, const struct batch *b)
{
    uint8_t *at = data;
    ASSERT(b->size >= BATCH_HEADER_BYTES);
    wire_store_be(at, (uint64_t)b->base_offset, 8);
    wire_store_be(at + 8, b->size - BATCH_PREFIX_BYTES, 4);
    wire_store_be(at + 12, (uint32_t)b->partition_leader_epoch, 4);
    wire_store_be(at + 16, 2, 1);
    wire_store_be(at + 21, b->attributes, 2);
    wire_store_be(at + 23, (uint32_t)b->last_offset_delta, 4);
    wire_store_be(at + 27, (uint64_t)b->base_timestamp, 8);
    wire_store_be(at + 35, (uint64_t)b->max_timestamp, 8);
    wire_store_be(at + 43, (uint64_t)b->producer_id, 8);
    wire_store_be(at + 51, (uint16_t)b->producer_epoch, 2);
    wire_store_be(at + 53, (uint32_t)b->base_sequence, 4);
    wire_store_be(at + 57, (uint32_t)b->records_count, 4);
    wire_store_be(at + 17, crc32c(at + BATCH_CRC_START, b->size - BATCH_CRC_START), 4);
}

void batch_set_base_offset(void *data, int64_t base_offset)
{
    ASSERT(base_offset >= 0);
    wire_store_be(data, (uint64_t)base_offset, 8);
}

void batch_set_leader_epoch(void *data, int32_t leader_epoch)
{
    wire_store_be((uint8_t *)data + 12, (uint32_t)leader_epoch, 4);
}

void batch_set_append_time(void *data, const struct batch *b, int64_t append_time_ms)
{
    uint8_t *at = data;
    ASSERT(b->size >= BATCH_HEADER_BYTES);
    wire_store_be(at + 21, (uint64_t)(b->attributes | BATCH_LOG_APPEND_TIME), 2);
    wire_store_be(at + 35, (uint64_t)append_time_ms, 8);
    wire_store_be(at + 17, crc32c(at + BATCH_CRC_START, b->size - BATCH_CRC_START), 4);
}
