/* Tests of malformed record batches: truncation, bit flips, and wrong counts and lengths. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/record_iterator.h"
#include "tests/support/test_main.h"
#include "tests/unit/wire/hex.h"

/* Byte offsets of the batch header fields. */
enum {
    AT_LENGTH = 8,
    AT_MAGIC = 16,
    AT_ATTRIBUTES = 21,
    AT_LAST_DELTA = 23,
    AT_PRODUCER_ID = 43,
    AT_COUNT = 57
};

enum { LIMIT_BYTES = 1 << 20 };

static void put(struct bytes *bytes, size_t at, size_t size, int64_t value)
{
    for (size_t i = 0; i < size; i++) {
        bytes->data[at + i] = (uint8_t)((uint64_t)value >> (8 * (size - 1 - i)));
    }
}

/* Wraps hex-encoded records in a batch header with base offset 100 and no producer ID. */
static struct bytes batch_around(const char *records_hex, int32_t count)
{
    struct bytes all = hex_bytes("0000000000000064 00000000 00000003 02 00000000 0000 00000000"
                                 "00000000000003e8 00000000000003e8 ffffffffffffffff ffff"
                                 "ffffffff 00000000");
    struct bytes records = hex_bytes(records_hex);
    bytes_append(&all, records.data, records.size);
    bytes_free(&records);
    put(&all, AT_LENGTH, 4, (int64_t)all.size - BATCH_PREFIX_BYTES);
    put(&all, AT_LAST_DELTA, 4, count > 0 ? count - 1 : 0);
    put(&all, AT_COUNT, 4, count);
    return all;
}

/* Iterates over a batch and returns the number of records read. Sets *error to the final status. */
static int read_all_records(const void *data, size_t size, size_t limit, enum err *error)
{
    struct record_iterator iterator;
    struct record r;
    struct record_header h;
    int count = 0;
    *error = record_iterator_init(&iterator, data, size, limit, NULL);
    if (*error != ERR_NONE) {
        return 0;
    }
    while (record_iterator_next(&iterator, &r)) {
        count++;
        while (record_next_header(&r, &h)) {
            assert_true(h.key.size >= 0 && h.value.size >= -1);
        }
    }
    *error = iterator.in.error;
    record_iterator_free(&iterator);
    return count;
}

/* Copies `data` into an allocation of the exact size, so that a sanitizer detects overreads. */
static void *exact_copy(const void *data, size_t size)
{
    void *copy = mem_alloc(size > 0 ? size : 1);
    if (size > 0) {
        memcpy(copy, data, size);
    }
    return copy;
}

static struct bytes build_sample_batch(enum batch_codec codec)
{
    struct batch_builder b;
    batch_builder_init(&b);
    b.codec = codec;
    const struct record_header header = {wire_str("name"), {(const uint8_t *)"value", 5}};
    for (int i = 0; i < 20; i++) {
        batch_builder_add(&b, 5000 + i, (struct wire_bytes){(const uint8_t *)"key", 3},
                          (struct wire_bytes){(const uint8_t *)"some value some value", 21},
                          &header, 1);
    }
    struct bytes out = {0};
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    batch_builder_free(&b);
    return out;
}

static void test_every_prefix_is_truncated(void **state)
{
    (void)state;
    struct bytes whole = build_sample_batch(BATCH_NONE);
    struct batch b;
    struct err_text text;
    for (size_t size = 0; size < whole.size; size++) {
        void *part = exact_copy(whole.data, size);
        text.text[0] = '\0';
        assert_int_equal(batch_parse(part, size, &b, &text), ERR_TRUNCATED);
        assert_non_null(strstr(text.text, "record batch"));
        assert_int_equal(batch_parse_header(part, size, &b, NULL),
                         size < BATCH_HEADER_BYTES ? ERR_TRUNCATED : ERR_NONE);
        mem_free(part);
    }
    bytes_free(&whole);
}

/* A batch whose records are truncated must be rejected, with every codec, even if its length field
 * is adjusted to match. */
static void test_every_shorter_body_is_corrupt(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct bytes whole = build_sample_batch(codec);
        enum err error;
        assert_int_equal(read_all_records(whole.data, whole.size, LIMIT_BYTES, &error), 20);
        assert_int_equal(error, ERR_NONE);
        /* Try every truncation point. Truncated snappy data can still decompress, because its
         * framing has no end marker, but the missing records must then be detected. */
        for (size_t size = BATCH_HEADER_BYTES; size < whole.size; size++) {
            struct bytes part = {0};
            bytes_append(&part, whole.data, size);
            put(&part, AT_LENGTH, 4, (int64_t)size - BATCH_PREFIX_BYTES);
            void *data = exact_copy(part.data, size);
            assert_true(read_all_records(data, size, LIMIT_BYTES, &error) < 20);
            assert_true(error == ERR_CORRUPT || error == ERR_TRUNCATED);
            mem_free(data);
            bytes_free(&part);
        }
        bytes_free(&whole);
    }
}

static void test_every_flipped_bit_is_caught(void **state)
{
    (void)state;
    struct bytes bytes = build_sample_batch(BATCH_NONE);
    for (size_t bit = 0; bit < bytes.size * 8; bit++) {
        struct batch b;
        bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        enum err error = batch_parse(bytes.data, bytes.size, &b, NULL);
        bool patched = bit / 8 < AT_LENGTH || (bit / 8 >= 12 && bit / 8 < AT_MAGIC);
        if (patched) { /* the CRC does not cover the base offset and leader epoch */
            assert_true(error == ERR_CORRUPT || batch_crc_ok(bytes.data, &b));
        } else {
            assert_true(error != ERR_NONE || !batch_crc_ok(bytes.data, &b));
        }
        bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    bytes_free(&bytes);
}

static void test_invalid_headers(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        size_t size;
        int64_t value;
        enum err error;
        const char *message;
    } rows[] = {
        {AT_MAGIC, 1, 0, ERR_UNSUPPORTED, "magic 0"},
        {AT_MAGIC, 1, 1, ERR_UNSUPPORTED, "magic 1"},
        {AT_MAGIC, 1, 3, ERR_UNSUPPORTED, "magic 3"},
        {AT_LENGTH, 4, 48, ERR_CORRUPT, "48 bytes"},
        {AT_LENGTH, 4, -1, ERR_CORRUPT, "-1 bytes"},
        {AT_LENGTH, 4, INT32_MIN, ERR_CORRUPT, "-2147483648"},
        {AT_LENGTH, 4, INT32_MAX, ERR_CORRUPT, "2147483647"},
        {AT_LENGTH, 4, 49, ERR_NONE, ""},
        {0, 8, -1, ERR_CORRUPT, "base offset -1"},
        {0, 8, INT64_MAX, ERR_CORRUPT, "base offset 9223372036854775807"},
        {AT_LAST_DELTA, 4, -1, ERR_CORRUPT, "last offset delta -1"},
        {AT_LAST_DELTA, 4, INT32_MAX, ERR_NONE, ""},
        {AT_COUNT, 4, -1, ERR_CORRUPT, "-1 records"},
        {AT_COUNT, 4, 0, ERR_NONE, ""},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes bytes = batch_around("0c 00 00 00 01 01 00", 1);
        struct batch b;
        struct err_text text = {""};
        put(&bytes, rows[i].at, rows[i].size, rows[i].value);
        assert_int_equal(batch_parse(bytes.data, bytes.size, &b, &text), rows[i].error);
        assert_non_null(strstr(text.text, rows[i].message));
        bytes_free(&bytes);
    }
}

/* Checks that the record parser rejects malformed records. Each hex string holds a record's length,
 * attributes, timestamp delta, offset delta, key length, value length and header count. Varints are
 * zigzag-encoded: 01 is -1 and 02 is 1. */
static void test_malformed_records(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        const char *hex;
        int32_t count;
        int records_read;
        bool valid;
    } rows[] = {
        {"valid", "0c 00 00 00 01 01 00", 1, 1, true},
        {"none", "", 0, 0, true},
        {"fewer records than declared", "0c 00 00 00 01 01 00", 2, 1, false},
        {"more records than declared", "0c 00 00 00 01 01 00 0c 00 00 02 01 01 00", 1, 1, false},
        {"bytes but no records", "00", 0, 0, false},
        {"record count of INT32_MAX", "0c 00 00 00 01 01 00", INT32_MAX, 1, false},
        {"negative length", "01 00 00 00 01 01 00", 1, 0, false},
        {"length past the end", "0e 00 00 00 01 01 00", 1, 0, false},
        {"length of 2^62", "feffffffffffffff7f 00 00 00 01 01 00", 1, 0, false},
        {"length longer than its fields", "0e 00 00 00 01 01 00 00", 1, 0, false},
        {"length shorter than its fields", "0a 00 00 00 01 01 00", 1, 0, false},
        {"empty", "00", 1, 0, false},
        {"key past the end", "0c 00 00 00 10 01 00", 1, 0, false},
        {"value past the end", "0c 00 00 00 01 10 00", 1, 0, false},
        {"value overlaps the header count", "0c 00 00 00 01 02 00", 1, 0, false},
        {"negative header count", "0c 00 00 00 01 01 01", 1, 0, false},
        {"declared header is missing", "0c 00 00 00 01 01 02", 1, 0, false},
        {"2^31 headers", "14 00 00 00 01 01 8080808010", 1, 0, false},
        {"one header, wrong record length", "12 00 00 00 01 01 02 00 01", 1, 0, false},
        {"one header, correct record length", "10 00 00 00 01 01 02 00 01", 1, 1, true},
        {"null header key", "10 00 00 00 01 01 02 01 01", 1, 0, false},
        {"header value past the end", "10 00 00 00 01 01 02 00 02", 1, 0, false},
        {"offset before the batch", "0c 00 00 01 01 01 00", 1, 0, false},
        {"offset after the batch", "0c 00 00 02 01 01 00", 1, 0, false},
        {"unterminated varint", "18 00 ffffffffffffffffffffff", 1, 0, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes bytes = batch_around(rows[i].hex, rows[i].count);
        void *data = exact_copy(bytes.data, bytes.size);
        enum err error;
        int records_read = read_all_records(data, bytes.size, LIMIT_BYTES, &error);
        assert_true(error == ERR_NONE || error == ERR_TRUNCATED || error == ERR_CORRUPT);
        if (records_read != rows[i].records_read || (error == ERR_NONE) != rows[i].valid) {
            fail_msg("case '%s': unexpectedly read %d records with the result: %s", rows[i].name,
                     records_read, err_name(error));
        }
        mem_free(data);
        bytes_free(&bytes);
    }
}

static void test_produce_header_validation(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        size_t size;
        int64_t value;
        int16_t code;
    } rows[] = {
        {AT_ATTRIBUTES, 2, 0, KAFKA_NONE},
        {AT_ATTRIBUTES, 2, BATCH_ZSTD, KAFKA_NONE},
        {AT_ATTRIBUTES, 2, 5, KAFKA_UNSUPPORTED_COMPRESSION_TYPE},
        {AT_ATTRIBUTES, 2, 7, KAFKA_UNSUPPORTED_COMPRESSION_TYPE},
        {AT_ATTRIBUTES, 2, BATCH_CONTROL, KAFKA_INVALID_RECORD},
        {AT_COUNT, 4, 0, KAFKA_INVALID_RECORD},
        {AT_COUNT, 4, 2, KAFKA_INVALID_RECORD},
        {AT_LAST_DELTA, 4, 1, KAFKA_INVALID_RECORD},
        {AT_LAST_DELTA, 4, INT32_MAX, KAFKA_INVALID_RECORD},
        {AT_PRODUCER_ID, 8, 0, KAFKA_INVALID_RECORD}, /* producer ID without epoch or sequence */
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes bytes = batch_around("0c 00 00 00 01 01 00", 1);
        struct batch b;
        const char *message;
        put(&bytes, rows[i].at, rows[i].size, rows[i].value);
        assert_int_equal(batch_parse(bytes.data, bytes.size, &b, NULL), ERR_NONE);
        assert_int_equal(batch_check_produced(&b, &message), rows[i].code);
        assert_true((message == NULL) == (rows[i].code == KAFKA_NONE));
        bytes_free(&bytes);
    }
    const char *message;
    struct batch b = {.records_count = 1, .producer_id = 0};
    assert_int_equal(batch_check_produced(&b, &message), KAFKA_NONE);
    b.base_sequence = -1;
    assert_int_equal(batch_check_produced(&b, &message), KAFKA_INVALID_RECORD);
    b.base_sequence = 0;
    b.producer_epoch = -1;
    assert_int_equal(batch_check_produced(&b, &message), KAFKA_INVALID_RECORD);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_prefix_is_truncated),
        cmocka_unit_test(test_every_shorter_body_is_corrupt),
        cmocka_unit_test(test_every_flipped_bit_is_caught),
        cmocka_unit_test(test_invalid_headers),
        cmocka_unit_test(test_malformed_records),
        cmocka_unit_test(test_produce_header_validation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
