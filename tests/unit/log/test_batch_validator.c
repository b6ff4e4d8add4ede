/* Produce validation. Unless a test says otherwise, the expected values are those of Apache Kafka
 * 4.4.0 (LogValidator). */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/append/batch_validator.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/record_iterator.h"
#include "common/wire/record_scan.h"
#include "tests/support/test_main.h"

enum { NOW_MS = 1000000, VALUE_BYTES_MAX = 20000000 };

static uint8_t value[VALUE_BYTES_MAX];

struct fixture {
    struct log_config config;
    struct bytes bytes;
    struct batch header;
    struct validation_result result;
    bool is_accepted_by_summary;
};

/* Builds a batch of `count` records. Record i has the timestamp NOW_MS + i % 3. All records have a
 * key, except record 1. */
static struct fixture fixture_new(enum batch_codec codec, int count, int32_t value_bytes)
{
    struct fixture f = {.config = log_config_default()};
    struct record_header header = {wire_str("name"), {value, 3}};
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.codec = codec;
    builder.producer_id = 7;
    builder.producer_epoch = 1;
    builder.base_sequence = 40;
    for (int i = 0; i < count; i++) {
        batch_builder_add(&builder, NOW_MS + i % 3, (struct wire_bytes){value, i == 1 ? -1 : 2},
                          (struct wire_bytes){value, value_bytes}, &header, 1);
    }
    assert_int_equal(batch_build(&builder, &f.bytes, NULL), ERR_NONE);
    assert_int_equal(batch_parse(f.bytes.data, f.bytes.size, &f.header, NULL), ERR_NONE);
    batch_builder_free(&builder);
    return f;
}

static void fixture_free(struct fixture *f)
{
    validation_result_free(&f->result);
    bytes_free(&f->bytes);
}

/* Writes f->header into the batch, validates the batch and returns the Kafka error code. On success
 * the fixture holds the batch as it would be stored. */
static int16_t validate(struct fixture *f)
{
    validation_result_free(&f->result);
    f->header.size = (uint32_t)f->bytes.size;
    batch_write_header(f->bytes.data, &f->header);
    uint8_t *copy = mem_dup(f->bytes.data, f->bytes.size);
    assert_true(validate_batch(f->bytes.data, f->bytes.size, &f->config, NOW_MS,
                               VALIDATION_UNLIMITED, &f->result));
    /* In every test, the two steps that network threads use must not accept anything else. */
    size_t budget = 256 << 10;
    struct batch_summary summary;
    f->is_accepted_by_summary =
        summarize_batch(copy, f->bytes.size, &budget, &summary) &&
        batch_summary_is_acceptable(copy, f->bytes.size, &summary, &f->config, NOW_MS);
    if (f->is_accepted_by_summary) {
        assert_int_equal(f->result.error, KAFKA_NONE);
        assert_null(f->result.rewritten);
        assert_memory_equal(copy, f->bytes.data, f->bytes.size);
    }
    mem_free(copy);
    if (f->result.rewritten != NULL) {
        f->bytes.size = 0;
        bytes_append(&f->bytes, f->result.rewritten->data, f->result.rewritten->size);
    }
    assert_int_equal(batch_parse(f->bytes.data, f->bytes.size, &f->header, NULL), ERR_NONE);
    assert_true(batch_crc_ok(f->bytes.data, &f->header));
    return f->result.error;
}

static int16_t convert(struct fixture *f, enum batch_codec codec, int level)
{
    f->config.recompress = true;
    f->config.codec = codec;
    f->config.compression_level = level;
    return validate(f);
}

static void assert_same_batch(const struct fixture *a, const struct fixture *b)
{
    assert_int_equal(a->bytes.size, b->bytes.size);
    assert_memory_equal(a->bytes.data, b->bytes.data, a->bytes.size);
}

/* Validation must correct a wrong maximum timestamp in the batch header. For example, Sarama up to
 * 1.45.0 sends -1. */
static void test_header_timestamp_is_corrected(void **state)
{
    (void)state;
    static const int64_t claimed[] = {-1, 0, NOW_MS + 2, INT64_MAX};
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct fixture f = fixture_new(codec, 4, 10);
        for (size_t i = 0; i < 8; i++) {
            f.header.max_timestamp = claimed[i / 2];
            f.header.attributes |= i % 2 == 0 ? 0 : BATCH_LOG_APPEND_TIME;
            assert_int_equal(validate(&f), KAFKA_NONE);
            assert_int_equal(f.header.max_timestamp, NOW_MS + 2);
            assert_int_equal(f.header.attributes, codec);
            assert_null(f.result.rewritten);
        }
        f.config.log_append_time = true;
        f.header.attributes |= BATCH_LOG_APPEND_TIME;
        assert_int_equal(validate(&f), KAFKA_INVALID_TIMESTAMP);
        fixture_free(&f);
    }
}

static void test_record_errors(void **state)
{
    (void)state;
    struct fixture f = fixture_new(BATCH_GZIP, 3, 10);
    f.header.base_timestamp = NOW_MS - 1;
    f.config.timestamp_before_max_ms = 1;
    f.config.timestamp_after_max_ms = 1;
    assert_int_equal(validate(&f), KAFKA_NONE);
    f.config.compacted = true;
    assert_int_equal(validate(&f), KAFKA_INVALID_RECORD);
    assert_int_equal(f.result.record_error_count, 1);
    assert_int_equal(f.result.record_errors[0].index, 1);
    f.config.timestamp_before_max_ms = 0;
    assert_int_equal(validate(&f), KAFKA_INVALID_TIMESTAMP);
    assert_int_equal(f.result.record_error_count, 2);
    f.config.timestamp_after_max_ms = 0;
    assert_int_equal(validate(&f), KAFKA_INVALID_TIMESTAMP);
    assert_int_equal(f.result.record_error_count, 3);
    f.config.compacted = false;
    f.config.log_append_time = true;
    assert_int_equal(validate(&f), KAFKA_NONE);
    fixture_free(&f);
}

static void test_wrong_record_count(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct fixture f = fixture_new(codec, 3, 10);
        for (int32_t count = 2; count <= 4; count++) {
            f.header.records_count = count;
            f.header.last_offset_delta = count - 1;
            assert_int_equal(validate(&f), count == 3 ? KAFKA_NONE : KAFKA_INVALID_RECORD);
        }
        fixture_free(&f);
    }
}

/* A batch that is truncated or names the wrong codec gets INVALID_RECORD. Kafka also rejects such
 * batches, some with UNKNOWN_SERVER_ERROR. */
static void test_undecodable_batches(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct fixture f = fixture_new(codec, 3, 10);
        for (enum batch_codec claimed = BATCH_NONE; claimed <= BATCH_ZSTD; claimed++) {
            f.header.attributes = (uint16_t)claimed;
            assert_int_equal(validate(&f), claimed == codec ? KAFKA_NONE : KAFKA_INVALID_RECORD);
        }
        f.header.attributes = (uint16_t)codec;
        while (f.bytes.size-- > BATCH_HEADER_BYTES) {
            assert_int_equal(validate(&f), KAFKA_INVALID_RECORD);
        }
        fixture_free(&f);
    }
}

/* An lz4 batch with linked blocks, liblz4's default, is rejected because Java consumers
 * (Lz4BlockInputStream) cannot read it. */
static void test_linked_lz4_blocks(void **state)
{
    (void)state;
    struct fixture f = fixture_new(BATCH_LZ4, 3, 10);
    memcpy(f.bytes.data + BATCH_HEADER_BYTES + 4, "\x40\x40\xc0", 3);
    assert_int_equal(validate(&f), KAFKA_INVALID_RECORD);
    assert_non_null(strstr(f.result.message, "linked lz4"));
    fixture_free(&f);
}

/* Records with wrong offset deltas get consecutive offsets. Kafka does this only when it
 * recompresses a batch; Barnabas always does. */
static void test_offsets_are_renumbered(void **state)
{
    (void)state;
    struct fixture expected = fixture_new(BATCH_NONE, 3, 10);
    struct fixture f = fixture_new(BATCH_NONE, 3, 10);
    /* Change the first record's offset delta from 0 to 9 (a zigzag varint). */
    f.bytes.data[BATCH_HEADER_BYTES + 3] = 2 * 9;
    assert_int_equal(validate(&f), KAFKA_NONE);
    assert_same_batch(&f, &expected);
    fixture_free(&f);
    fixture_free(&expected);
}

/* Converting between any two codecs must preserve the records. The batch has many small records, so
 * that every kind of field is split across two decompression chunks somewhere. */
static void test_recompression_preserves_records(void **state)
{
    (void)state;
    for (enum batch_codec from = BATCH_NONE; from <= BATCH_ZSTD; from++) {
        for (enum batch_codec to = BATCH_NONE; to <= BATCH_ZSTD; to++) {
            int32_t value_bytes = (int32_t)(5 * from + to) - 1;
            struct fixture expected = fixture_new(BATCH_NONE, 12000, value_bytes);
            struct fixture f = fixture_new(from, 12000, value_bytes);
            assert_int_equal(convert(&f, to, COMPRESSION_DEFAULT_LEVEL), KAFKA_NONE);
            assert_int_equal(batch_codec(&f.header), to);
            assert_int_equal(f.result.rewritten != NULL, from != to);
            assert_int_equal(convert(&f, BATCH_NONE, COMPRESSION_DEFAULT_LEVEL), KAFKA_NONE);
            assert_same_batch(&f, &expected);
            fixture_free(&f);
            fixture_free(&expected);
        }
    }
}

/* A higher compression level (KIP-390) must produce a smaller batch. For lz4, level 9 is the weak
 * one, because Kafka maps it to the fast compressor. */
static void test_compression_levels(void **state)
{
    (void)state;
    static const struct {
        enum batch_codec codec;
        int weak;
        int strong;
    } rows[] = {{BATCH_GZIP, 1, 9}, {BATCH_LZ4, 9, 17}, {BATCH_ZSTD, -131072, 22}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture weak = fixture_new(BATCH_NONE, 200, 900);
        struct fixture strong = fixture_new(BATCH_NONE, 200, 900);
        assert_int_equal(convert(&weak, rows[i].codec, rows[i].weak), KAFKA_NONE);
        assert_int_equal(convert(&strong, rows[i].codec, rows[i].strong), KAFKA_NONE);
        assert_true(strong.bytes.size < weak.bytes.size);
        fixture_free(&weak);
        fixture_free(&strong);
    }
}

static void test_fast_gzip_refuses_nothing_that_zlib_fits(UNUSED void **state)
{
    struct fixture fast = fixture_new(BATCH_ZSTD, 200, 900);
    struct fixture small = fixture_new(BATCH_ZSTD, 200, 900);
    struct fixture limited = fixture_new(BATCH_ZSTD, 200, 900);
    assert_int_equal(convert(&fast, BATCH_GZIP, COMPRESSION_FAST_GZIP_LEVEL), KAFKA_NONE);
    assert_int_equal(convert(&small, BATCH_GZIP, 6), KAFKA_NONE);
    assert_true(small.bytes.size < fast.bytes.size);
    limited.config.max_message_bytes = (int32_t)small.bytes.size;
    assert_int_equal(convert(&limited, BATCH_GZIP, COMPRESSION_FAST_GZIP_LEVEL), KAFKA_NONE);
    assert_same_batch(&limited, &small);
    fixture_free(&fast);
    fixture_free(&small);
    fixture_free(&limited);
}

static void test_size_limits(void **state)
{
    (void)state;
    /* The encoded size of the test record, excluding its value and its length prefix. */
    enum { RECORD_OVERHEAD = 20 };
    struct fixture f = fixture_new(BATCH_ZSTD, 1, VALUE_BYTES_MAX);
    f.config.compacted = true;
    assert_int_equal(validate(&f), KAFKA_NONE);
    f.config.max_decompressed_message_bytes = VALUE_BYTES_MAX + RECORD_OVERHEAD - 1;
    assert_int_equal(validate(&f), KAFKA_INVALID_RECORD);
    f.config.max_decompressed_message_bytes++;
    assert_int_equal(validate(&f), KAFKA_NONE);
    assert_int_equal(convert(&f, BATCH_NONE, 0), KAFKA_MESSAGE_TOO_LARGE);
    fixture_free(&f);
    f = fixture_new(BATCH_NONE, 1, 100);
    /* The decompressed size limit must not apply to an uncompressed batch. */
    f.config.max_decompressed_message_bytes = 10;
    assert_int_equal(validate(&f), KAFKA_NONE);
    fixture_free(&f);
}

static void test_summary_suffices_for_ordinary_batches(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        bool is_slow = codec == BATCH_GZIP || codec == BATCH_ZSTD;
        struct fixture f = fixture_new(codec, is_slow ? 1000 : 20000, 30);
        assert_int_equal(validate(&f), KAFKA_NONE);
        assert_true(f.is_accepted_by_summary);
        /* Only the oldest of the three timestamps is now too old. */
        f.header.base_timestamp -= 2;
        f.config.timestamp_before_max_ms = 1;
        assert_int_equal(validate(&f), KAFKA_INVALID_TIMESTAMP);
        fixture_free(&f);
    }
}

static void test_large_record_is_streamed(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct fixture f = fixture_new(codec, 1, VALUE_BYTES_MAX);
        struct record_iterator walk;
        struct record record;
        assert_false(
            validate_batch(f.bytes.data, f.bytes.size, &f.config, NOW_MS, 256 << 10, &f.result));
        record_iterator_stream(&walk, f.bytes.data, &f.header, (struct record_stream_options){0});
        assert_true(record_iterator_next(&walk, &record));
        assert_int_equal(record.value.size, VALUE_BYTES_MAX);
        assert_true(walk.window.capacity <= 128 << 10);
        record_iterator_free(&walk);
        fixture_free(&f);
    }
}

/* A batch that decompresses to more than 2 GiB is rejected. This limit is specific to Barnabas. */
static void test_batch_above_2_gib(void **state)
{
    (void)state;
    enum { COPIES = INT32_MAX / VALUE_BYTES_MAX + 1 };
    struct fixture one = fixture_new(BATCH_ZSTD, 1, VALUE_BYTES_MAX);
    struct fixture f = fixture_new(BATCH_ZSTD, COPIES, 0);
    f.bytes.size = BATCH_HEADER_BYTES;
    for (int i = 0; i < COPIES; i++) {
        bytes_append(&f.bytes, one.bytes.data + BATCH_HEADER_BYTES,
                     one.bytes.size - BATCH_HEADER_BYTES);
    }
    assert_int_equal(validate(&f), KAFKA_INVALID_RECORD);
    assert_non_null(strstr(f.result.message, "2 GiB"));
    fixture_free(&one);
    fixture_free(&f);
}

static void test_stored_maximum_never_looks_unset(void **state)
{
    (void)state;
    struct fixture f = fixture_new(BATCH_NONE, 1, 10);
    f.header.base_timestamp = 0;
    /* Set the record's timestamp delta to -1 (a zigzag varint), so that it has no timestamp. */
    f.bytes.data[BATCH_HEADER_BYTES + 2] = 1;
    assert_int_equal(validate(&f), KAFKA_NONE);
    assert_false(batch_max_timestamp_is_unset(&f.header));
    fixture_free(&f);
}

/* Checks the run at the start of a batch against the general parser, and returns its length. */
static int32_t check_run(const uint8_t *data, const struct batch *header)
{
    struct record_iterator general, fast;
    struct record record;
    record_iterator_stream(&general, data, header, (struct record_stream_options){0});
    record_iterator_stream(&fast, data, header, (struct record_stream_options){0});
    struct record_run run = record_iterator_scan(&fast);
    int64_t oldest = INT64_MAX, newest = INT64_MIN;
    bool has_null_key = false;
    for (int32_t i = 0; i < run.count; i++) {
        assert_true(record_iterator_next(&general, &record));
        assert_int_equal(record.offset, i);
        oldest = record.timestamp < oldest ? record.timestamp : oldest;
        newest = record.timestamp > newest ? record.timestamp : newest;
        has_null_key |= record.key.size < 0;
    }
    if (run.count > 0) {
        record_iterator_skip_run(&fast, &run);
        assert_ptr_equal(fast.in.at, general.in.at);
        assert_int_equal(header->base_timestamp + run.min_timestamp_delta, oldest);
        assert_int_equal(header->base_timestamp + run.max_timestamp_delta, newest);
        assert_int_equal(run.has_null_key, has_null_key);
    }
    return run.count;
}

static void test_scan_agrees_with_the_general_parser(void **state)
{
    (void)state;
    for (int32_t value_bytes = 0; value_bytes <= 70; value_bytes += 70) {
        struct fixture f = fixture_new(BATCH_NONE, 5, value_bytes);
        uint8_t *data = mem_dup(f.bytes.data, f.bytes.size); /* no spare capacity to overrun */
        assert_int_equal(check_run(data, &f.header), 4);
        for (size_t at = BATCH_HEADER_BYTES; at < f.bytes.size; at++) {
            for (int i = 0; i < 256; i++) {
                data[at]++;
                check_run(data, &f.header);
            }
        }
        mem_free(data);
        fixture_free(&f);
    }
}

static void compression_settings_select_the_codec_and_its_level(void **state)
{
    (void)state;
    static const struct {
        int32_t type;
        enum batch_codec codec;
        int level;
    } CASES[] = {{TOPIC_COMPRESSION_NONE, BATCH_NONE, COMPRESSION_DEFAULT_LEVEL},
                 {TOPIC_COMPRESSION_GZIP, BATCH_GZIP, -1},
                 {TOPIC_COMPRESSION_SNAPPY, BATCH_SNAPPY, COMPRESSION_DEFAULT_LEVEL},
                 {TOPIC_COMPRESSION_LZ4, BATCH_LZ4, 9},
                 {TOPIC_COMPRESSION_ZSTD, BATCH_ZSTD, 3}}; /* Kafka 4.4.0's default levels. */
    struct topic_settings topic = topic_settings_default();
    assert_false(log_config_of(&topic).recompress);
    FOR_EACH(c, CASES, ARRAY_LENGTH(CASES)) {
        topic.compression_type = c->type;
        struct log_config config = log_config_of(&topic);
        assert_true(config.recompress);
        assert_int_equal(config.codec, c->codec);
        assert_int_equal(config.compression_level, c->level);
    }
}

TEST_MAIN()
{
    for (size_t i = 0; i < 1000; i++) {
        value[i] = (uint8_t)('a' + i * i / 7 % 5 + i / 97);
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(compression_settings_select_the_codec_and_its_level),
        cmocka_unit_test(test_header_timestamp_is_corrected),
        cmocka_unit_test(test_record_errors),
        cmocka_unit_test(test_scan_agrees_with_the_general_parser),
        cmocka_unit_test(test_wrong_record_count),
        cmocka_unit_test(test_undecodable_batches),
        cmocka_unit_test(test_linked_lz4_blocks),
        cmocka_unit_test(test_offsets_are_renumbered),
        SLOW_TEST(cmocka_unit_test(test_recompression_preserves_records)),
        SLOW_TEST(cmocka_unit_test(test_compression_levels)),
        cmocka_unit_test(test_fast_gzip_refuses_nothing_that_zlib_fits),
        cmocka_unit_test(test_size_limits),
        cmocka_unit_test(test_summary_suffices_for_ordinary_batches),
        SLOW_TEST(cmocka_unit_test(test_large_record_is_streamed)),
        SLOW_TEST(cmocka_unit_test(test_batch_above_2_gib)),
        cmocka_unit_test(test_stored_maximum_never_looks_unset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
