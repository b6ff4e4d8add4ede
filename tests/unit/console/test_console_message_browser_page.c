/* Tests decoding record batches into a page, formatting records, and parsing start positions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <cmocka.h>

#include "common/wire/batch.h"
#include "console/model/model.h"
#include "console/cluster/message_browser_page.h"
#include "console/model/time_format.h"

static struct wire_bytes bytes_of(const char *text)
{
    return (struct wire_bytes){(const uint8_t *)text, text == NULL ? -1 : (int32_t)strlen(text)};
}

/* Appends a batch of three records at offset `base`, with keys "a", null and "c". */
static void add_batch(struct bytes *out, int64_t base, enum batch_codec codec, uint16_t flags)
{
    struct batch_builder b;
    struct record_header header = {wire_str("trace"), bytes_of("17")};
    batch_builder_init(&b);
    b.base_offset = base;
    b.codec = codec;
    b.flags = flags;
    batch_builder_add(&b, 1000, bytes_of("a"), bytes_of("{\"n\":1}"), &header, 1);
    batch_builder_add(&b, 2000, bytes_of(NULL), bytes_of("two"), NULL, 0);
    batch_builder_add(&b, 3000, bytes_of("c"), bytes_of(NULL), NULL, 0);
    assert_int_equal(batch_build(&b, out, NULL), ERR_NONE);
    batch_builder_free(&b);
}

static void test_all_compression_types(void **state)
{
    (void)state;
    static const char *const names[] = {NULL, "gzip", "snappy", "lz4", "zstd"};
    for (int codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct bytes data = {0};
        struct record_page *m = record_page_new("orders", 3, (struct record_page_start){0});
        add_batch(&data, 40, (enum batch_codec)codec, 0);
        add_batch(&data, 43, (enum batch_codec)codec, 0);
        /* Reading starts in the middle of the first batch and ignores the truncated second
         * batch. */
        assert_int_equal(record_page_add(m, data.data, data.size - 1, 41), 43);
        assert_int_equal(m->count, 2);
        assert_int_equal(m->items[0].offset, 41);
        assert_int_equal(m->items[0].timestamp_ms, 2000);
        assert_int_equal(m->items[0].key.size, -1);
        assert_memory_equal(m->items[0].value.data, "two", 3);
        assert_int_equal(m->items[1].value.size, -1);
        if (names[codec] == NULL) {
            assert_null(m->items[0].codec);
        } else {
            assert_string_equal(m->items[0].codec, names[codec]);
        }
        assert_int_equal(record_page_add(m, data.data, data.size, 43), 46);
        assert_int_equal(m->count, 5);
        assert_string_equal(m->items[2].headers[0].key, "trace");
        assert_memory_equal(m->items[2].headers[0].value.data, "17", 2);
        record_page_unref(m);
        bytes_free(&data);
    }
}

static void test_corrupt_batch_is_reported_and_skipped(void **state)
{
    (void)state;
    struct bytes data = {0};
    struct record_page *m = record_page_new("orders", 3, (struct record_page_start){0});
    add_batch(&data, 0, BATCH_NONE, 0);
    data.data[data.size - 2] ^= 1;
    add_batch(&data, 3, BATCH_NONE, 0);
    assert_int_equal(record_page_add(m, data.data, data.size, 0), 6);
    assert_int_equal(m->count, 4);
    assert_string_equal(m->items[0].marker, "unreadable batch: CRC mismatch");
    assert_null(m->items[1].marker);
    record_page_unref(m);
    bytes_free(&data);
}

static void test_page_size_limit(void **state)
{
    (void)state;
    struct bytes data = {0};
    struct record_page *m = record_page_new("orders", 3, (struct record_page_start){0});
    for (int i = 0; i < RECORD_PAGE_MAX_RECORDS; i++) {
        add_batch(&data, 3 * i, BATCH_NONE, 0);
    }
    assert_int_equal(record_page_add(m, data.data, data.size, 0), RECORD_PAGE_MAX_RECORDS);
    assert_int_equal(m->count, RECORD_PAGE_MAX_RECORDS);
    record_page_unref(m);
    bytes_free(&data);
}

static struct message_part part_of(const char *text)
{
    return (struct message_part){(const uint8_t *)text, (int32_t)strlen(text),
                                 (int32_t)strlen(text)};
}

static void assert_formatted(struct message_part part, enum record_page_format format,
                             const char *expected)
{
    struct bytes out = {0};
    record_page_format_full(part, format, &out);
    bytes_append(&out, "", 1);
    assert_string_equal((const char *)out.data, expected);
    bytes_free(&out);
}

static void test_format_detection(void **state)
{
    (void)state;
    char line[16];
    assert_true(record_page_is_text(part_of("caf\u00e9\t1\n")));
    assert_false(record_page_is_text(part_of("\x1b[2J")));
    assert_false(record_page_is_text(part_of("\xc3(")));
    assert_false(record_page_is_text(part_of("\xc0\x80")));
    assert_formatted(part_of("plain"), RECORD_PAGE_AUTO, "plain");
    assert_formatted(part_of("{\"a\":[1,2.50],\"b\":{},\"c\":\"{,\\\"\"}"), RECORD_PAGE_AUTO,
                     "{\n  \"a\": [\n    1,\n    2.50\n  ],\n  \"b\": {},\n  \"c\": \"{,\\\"\"\n}");
    assert_formatted(part_of("\x01\x02 A"), RECORD_PAGE_AUTO,
                     "00000000  01 02 20 41"
                     "                                      "
                     " ...A\n");
    assert_formatted(part_of("{}"), RECORD_PAGE_TEXT, "{}");
    record_page_format_line(part_of("a\nb"), RECORD_PAGE_AUTO, line, sizeof line);
    assert_string_equal(line, "a b");
    record_page_format_line(part_of("ab"), RECORD_PAGE_HEX, line, sizeof line);
    assert_string_equal(line, "6162");
    record_page_format_line(part_of("12345678901234567890"), RECORD_PAGE_TEXT, line, sizeof line);
    assert_int_equal(strlen(line), 12);
}

/* 2026-12-18 12:00:00 UTC */
#define NOW INT64_C(1797595200000)

static void assert_time(const char *word, int64_t expected)
{
    int64_t at = 0;
    assert_true(time_parse(word, NOW, &at));
    assert_int_equal(at, expected);
}

/* Only JSON is pretty-printed. Text that merely resembles JSON must keep its whitespace. */
static void test_only_json_is_pretty_printed(void **state)
{
    (void)state;
    static const char *const texts[] = {"[WARN] disk is full",
                                        "[2026-12-20 10:00:01] 3 retries",
                                        "[12 13]",
                                        "{user} logged in",
                                        "[1, 2] 3",
                                        "{\"a\": 1} {\"b\": 2}",
                                        "[\"a\" \"b\"]",
                                        "a plain, short: line",
                                        "[1"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_formatted(part_of(texts[i]), RECORD_PAGE_AUTO, texts[i]);
        assert_formatted(part_of(texts[i]), RECORD_PAGE_JSON, texts[i]);
    }
    assert_formatted(part_of(" [ -1.5e3 , true,null ]\n"), RECORD_PAGE_AUTO,
                     "[\n  -1.5e3,\n  true,\n  null\n]");
    struct message_part truncated = part_of("{\"a\":tr");
    truncated.full_size = 100;
    assert_formatted(truncated, RECORD_PAGE_AUTO, "{\n  \"a\": tr");
}

static void test_parse_time(void **state)
{
    (void)state;
    static const char *const wrong[] = {"",
                                        "12",
                                        "2x",
                                        "25:00",
                                        "12:60",
                                        "2026-13-01T00:00",
                                        "2026-12-19T00:00",
                                        "12:00:00:00",
                                        "yesterday",
                                        "-2h"};
    char text[TEXT_MAX];
    int64_t at = 0;
    assert_time("90s", NOW - 90000);
    assert_time("2h", NOW - 7200000);
    assert_time("3d", NOW - INT64_C(259200000));
    assert_time("11:30", NOW - 1800000 - 3600000); /* The test's time zone is UTC+1. */
    assert_time("12:59:59", NOW - 1000);
    assert_time("14:00", NOW - INT64_C(82800000)); /* A time later than now means yesterday. */
    assert_time("2026-12-18T11:00", NOW - 7200000);
    assert_time("2026-12-18 11:00:30", NOW - 7170000);
    assert_time("2026-12-18T11:00Z", NOW - 3600000);
    assert_time("2026-12-18T11:00:00-01:00", NOW);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_false(time_parse(wrong[i], NOW, &at));
    }
    assert_string_equal(time_format_local(NOW, text), "2026-12-18 13:00:00");
    assert_string_equal(time_format_utc(NOW, text), "2026-12-18T12:00:00.000");
}

static void test_parse_start_position(void **state)
{
    (void)state;
    struct record_page_start from;
    assert_true(record_page_parse_start("", NOW, &from));
    assert_int_equal(from.kind, RECORD_PAGE_TAIL);
    assert_true(record_page_parse_start("-20", NOW, &from));
    assert_int_equal(from.kind, RECORD_PAGE_TAIL);
    assert_int_equal(from.value, 20);
    assert_true(record_page_parse_start("20", NOW, &from));
    assert_int_equal(from.kind, RECORD_PAGE_OFFSET);
    assert_true(record_page_parse_start("earliest", NOW, &from));
    assert_int_equal(from.kind, RECORD_PAGE_EARLIEST);
    assert_true(record_page_parse_start("2h", NOW, &from));
    assert_int_equal(from.kind, RECORD_PAGE_TIME);
    assert_int_equal(from.value, NOW - 7200000);
    assert_false(record_page_parse_start("-0", NOW, &from));
    assert_false(record_page_parse_start("soon", NOW, &from));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_compression_types),
        cmocka_unit_test(test_corrupt_batch_is_reported_and_skipped),
        cmocka_unit_test(test_page_size_limit),
        cmocka_unit_test(test_format_detection),
        cmocka_unit_test(test_only_json_is_pretty_printed),
        cmocka_unit_test(test_parse_time),
        cmocka_unit_test(test_parse_start_position),
    };
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
