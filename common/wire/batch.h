/* Record batches in format v2 (KIP-98): a 61-byte header followed by the records. Timestamps are
 * Unix times in milliseconds. Source: Kafka's DefaultRecordBatch. */
#pragma once

#include "common/wire/compress.h"
#include "common/wire/wire.h"

enum { BATCH_HEADER_BYTES = 61, BATCH_PREFIX_BYTES = 12, BATCH_CRC_START = 21 };

enum batch_attributes {
    BATCH_CODEC_MASK = 7,
    BATCH_LOG_APPEND_TIME = 1 << 3,
    BATCH_TRANSACTIONAL = 1 << 4,
    BATCH_CONTROL = 1 << 5,
    BATCH_DELETE_HORIZON = 1 << 6
};

/* A parsed batch header. */
struct batch {
    int64_t base_offset;
    uint32_t size; /* total size in bytes: batchLength + 12 */
    int32_t partition_leader_epoch;
    int8_t magic;
    uint32_t crc;
    uint16_t attributes;
    int32_t last_offset_delta;
    int64_t base_timestamp; /* the delete horizon when BATCH_DELETE_HORIZON is set */
    int64_t max_timestamp;
    int64_t producer_id; /* -1 for a non-idempotent producer */
    int16_t producer_epoch;
    int32_t base_sequence; /* -1 for a non-idempotent producer */
    int32_t records_count;
};

static inline int64_t batch_last_offset(const struct batch *b)
{
    return b->base_offset + b->last_offset_delta;
}

static inline int64_t batch_next_offset(const struct batch *b)
{
    return b->base_offset + b->last_offset_delta + 1;
}

static inline enum batch_codec batch_codec(const struct batch *b)
{
    return (enum batch_codec)(b->attributes & BATCH_CODEC_MASK);
}

/* Returns the sequence number of the last record, wrapping from INT32_MAX to 0 as Kafka does, or -1
 * if the batch has none. */
int32_t batch_last_sequence(const struct batch *b);

/* Parses a batch header; the records need not be present. Returns ERR_TRUNCATED if `size` is below
 * BATCH_HEADER_BYTES, ERR_CORRUPT for an invalid length, offset or count, and ERR_UNSUPPORTED if
 * the magic is not 2. */
enum err batch_parse_header(const void *data, size_t size, struct batch *out,
                            struct err_text *text);
/* Like batch_parse_header, but also returns ERR_TRUNCATED if the batch is longer than `size`. */
enum err batch_parse(const void *data, size_t size, struct batch *out, struct err_text *text);

struct batch_peek {
    uint64_t size; /* in bytes */
    int64_t producer_id;
};

/* Reads two fields from BATCH_HEADER_BYTES bytes, without any validation. */
struct batch_peek batch_peek(const uint8_t *header);

/* Verifies the checksum. `data` must hold the whole batch. */
bool batch_crc_ok(const void *data, const struct batch *b);

/* Checks the header fields of a producer's batch, without its checksum or records. Returns a Kafka
 * error code and sets *message to a static text or NULL. Source: Kafka's LogValidator. */
enum kafka_error batch_check_produced(const struct batch *b, const char **message);

/* True if the records have timestamps but the header does not give their maximum. Sarama up to
 * 1.45.0 sends such batches, and Barnabas used to store them uncorrected. */
static inline bool batch_max_timestamp_is_unset(const struct batch *b)
{
    return b->max_timestamp < 0 && b->base_timestamp >= 0 && b->records_count > 0;
}

/* Writes the header `b`, with a new checksum, in front of the records that `data` already holds. */
void batch_write_header(void *data, const struct batch *b);
/* These two functions overwrite the base offset or partition leader epoch of the batch at `data`.
 * The CRC does not cover those fields, so it stays valid. */
void batch_set_base_offset(void *data, int64_t base_offset);
void batch_set_leader_epoch(void *data, int32_t leader_epoch);
/* Sets the timestamp type to LogAppendTime, sets maxTimestamp and recomputes the CRC. */
void batch_set_append_time(void *data, const struct batch *b, int64_t append_time_ms);

struct record_header {
    struct wire_str key;
    struct wire_bytes value;
};

struct record {
    int64_t offset;
    int64_t timestamp;
    struct wire_bytes key;
    struct wire_bytes value;
    int32_t header_count;
    struct wire_in headers; /* the encoded record headers; iterate with record_next_header */
};

/* Control record types. The key of a control record is an int16 version and an int16 type. */
enum control_type {
    CONTROL_ABORT = 0,
    CONTROL_COMMIT = 1,
    CONTROL_LEADER_CHANGE = 2,
    CONTROL_SNAPSHOT_HEADER = 3,
    CONTROL_SNAPSHOT_FOOTER = 4,
    CONTROL_KRAFT_VERSION = 5,
    CONTROL_KRAFT_VOTERS = 6
};

struct batch_builder {
    /* The caller sets these fields before batch_build. */
    int64_t base_offset;
    int32_t leader_epoch;
    uint16_t flags; /* batch attributes to set: BATCH_TRANSACTIONAL, BATCH_CONTROL or both */
    enum batch_codec codec;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t base_sequence;
    /* The remaining fields are maintained by the builder. */
    struct wire_out records;
    int32_t count;
    int64_t base_timestamp;
    int64_t max_timestamp;
};

/* Initialises a builder with no producer ID, no compression, base offset 0 and leader epoch -1. */
void batch_builder_init(struct batch_builder *b);
void batch_builder_free(struct batch_builder *b);
/* Copies a record into the batch. A key or value of size -1 is null. `headers` may be NULL. */
void batch_builder_add(struct batch_builder *b, int64_t timestamp_ms, struct wire_bytes key,
                       struct wire_bytes value, const struct record_header *headers,
                       int32_t header_count);
/* Returns the current uncompressed size of the batch in bytes, including its header. */
size_t batch_builder_size(const struct batch_builder *b);
/* Appends the encoded batch to `out` and empties the builder, which must hold at least one record.
 * Returns ERR_TOO_LARGE, and keeps the records, if the batch would exceed 2 GiB. */
enum err batch_build(struct batch_builder *b, struct bytes *out, struct err_text *text);
