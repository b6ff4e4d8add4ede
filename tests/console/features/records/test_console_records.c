/* Tests reading record batches, formatting records and parsing queries. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <cmocka.h>
#include <jansson.h>

#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"
#include "console/base/time_format.h"
#include "console/core/snapshot/model.h"
#include "console/features/records/formats/format.h"
#include "console/features/records/scan/batch_reader.h"
#include "console/features/records/scan/record_json.h"
#include "console/features/records/scan/record_list.h"
#include "console/features/records/scan/tail_search.h"
#include "tests/support/test_main.h"

/* Appends a batch of three records at offset `base`, with keys "a", null and "c". */
static void add_batch(struct bytes *out, int64_t base, enum batch_codec codec, uint16_t flags)
{
    struct batch_builder b;
    struct record_header header = {wire_str("trace"), message_text_bytes("17")};
    batch_builder_init(&b);
    b.base_offset = base;
    b.codec = codec;
    b.flags = flags;
    batch_builder_add(&b, 1000, message_text_bytes("a"), message_text_bytes("{\"n\":1}"), &header,
                      1);
    batch_builder_add(&b, 2000, message_text_bytes(NULL), message_text_bytes("two"), NULL, 0);
    batch_builder_add(&b, 3000, message_text_bytes("c"), message_text_bytes(NULL), NULL, 0);
    assert_int_equal(batch_build(&b, out, NULL), ERR_NONE);
    batch_builder_free(&b);
}

/* Reads offsets [from, to). `expected` lists each offset with its status, then the next offset. */
static void assert_read(struct fetch_response_partition response, const struct bytes *data,
                        int64_t from, int64_t to, const char *expected)
{
    struct batch_reader reader;
    struct message m;
    struct err_text error;
    char seen[TEXT_MAX] = "";
    response.records = (struct wire_records){data->data, (int32_t)data->size, NULL};
    batch_reader_init(&reader, &response, from, to);
    for (enum batch_read read; (read = batch_reader_next(&reader, &m, &error)) != BATCH_READ_END;) {
        assert_int_not_equal(read, BATCH_READ_FAILED);
        if (read == BATCH_READ_SKIPPED) {
            text_add(seen, "(%s) ", error.text);
        } else if (read == BATCH_READ_RECORD) {
            text_add(seen, "%d%.1s ", (int)m.offset,
                     m.is_marker                 ? "m"
                     : m.status == MESSAGE_PLAIN ? ""
                                                 : message_status_name(&m));
        }
    }
    text_add(seen, "next %d", (int)reader.next_offset);
    assert_string_equal(seen, expected);
    batch_reader_free(&reader);
}

static const struct fetch_response_partition stable = {.last_stable_offset = 100};

static void test_all_compression_types(void **state)
{
    (void)state;
    for (int codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct bytes data = {0};
        add_batch(&data, 40, (enum batch_codec)codec, 0);
        add_batch(&data, 43, (enum batch_codec)codec, 0);
        assert_read(stable, &data, 41, 45, "41 42 43 44 next 45");
        data.size--;
        assert_read(stable, &data, 41, 45, "41 42 next 43");
        bytes_free(&data);
    }
}

static void test_corrupt_batch_is_reported_and_skipped(void **state)
{
    (void)state;
    struct bytes data = {0};
    add_batch(&data, 0, BATCH_NONE, 0);
    data.data[data.size - 2] ^= 1;
    add_batch(&data, 3, BATCH_NONE, 0);
    assert_read(stable, &data, 0, 6, "(offsets 0 to 2 are unreadable: CRC mismatch) 3 4 5 next 6");
    bytes_free(&data);
}

/* Compaction removes whole batches and the ends of batches, and can leave an empty batch. */
static void test_compacted_log(void **state)
{
    (void)state;
    struct bytes data = {0};
    struct batch batch;
    add_batch(&data, 10, BATCH_NONE, 0);
    assert_int_equal(batch_parse(data.data, data.size, &batch, NULL), ERR_NONE);
    batch.last_offset_delta = 9;
    batch_write_header(data.data, &batch);
    assert_read(stable, &data, 0, 5, "next 5");
    assert_read(stable, &data, 0, 50, "10 11 12 next 20");
    batch.base_offset = 30;
    batch.records_count = 0;
    batch.size = BATCH_HEADER_BYTES;
    batch_write_header(bytes_extend(&data, batch.size), &batch);
    assert_read(stable, &data, 15, 50, "next 40");
    bytes_free(&data);
}

static void test_transaction_outcomes(void **state)
{
    (void)state;
    struct bytes data = {0};
    struct batch_builder marker;
    struct fetch_response_aborted_transaction aborted = {.producer_id = -1, .first_offset = 0};
    struct fetch_response_partition response = {.last_stable_offset = 8,
                                                .aborted_transactions = {&aborted, 1}};
    add_batch(&data, 0, BATCH_NONE, BATCH_TRANSACTIONAL);
    assert_read(response, &data, 1, 8, "1a 2a next 3");
    batch_builder_init(&marker);
    marker.base_offset = 3;
    marker.flags = BATCH_TRANSACTIONAL | BATCH_CONTROL;
    batch_builder_add(&marker, 0, (struct wire_bytes){(uint8_t[]){0, 0, 0, CONTROL_ABORT}, 4},
                      message_text_bytes(""), NULL, 0);
    assert_int_equal(batch_build(&marker, &data, NULL), ERR_NONE);
    batch_builder_free(&marker);
    add_batch(&data, 4, BATCH_NONE, BATCH_TRANSACTIONAL);
    assert_read(response, &data, 2, 5, "2a 3m 4c next 5");
    assert_read((struct fetch_response_partition){0}, &data, 2, 5, "2a 3m 4u next 5");
    bytes_free(&data);
}

/* Searches a log of `count` records that ends at `log_end`. Returns the number of records read. */
static int assert_tail(const int64_t *offsets, int count, int64_t log_end, int wanted)
{
    struct tail_search t;
    int read = 0;
    int windows = 0;
    for (tail_search_init(&t, 0, log_end, wanted); !t.is_done; windows++) {
        bool is_open = true;
        for (int i = 0; is_open && i < count && offsets[i] < t.to; i++) {
            read += offsets[i] >= t.from;
            is_open = offsets[i] < t.from || tail_search_add(&t, offsets[i]);
        }
        if (is_open) {
            tail_search_end_window(&t);
        }
    }
    int found = 0;
    for (int i = 0; i < count; i++) {
        found += offsets[i] >= t.from;
    }
    assert_int_equal(found, wanted < count ? wanted : count);
    assert_in_range(windows, 0, 90);
    return read;
}

static void test_last_records_of_a_log_with_gaps(void **state)
{
    (void)state;
    enum { SMALL_LOG = 12, LARGE_LOG = 10000 };
    static int64_t offsets[LARGE_LOG];
    for (unsigned present = 0; present < 1u << SMALL_LOG; present++) {
        int count = 0;
        for (int i = 0; i < SMALL_LOG; i++) {
            offsets[count] = i;
            count += (present >> i & 1) != 0;
        }
        for (int wanted = 0; wanted <= SMALL_LOG + 1; wanted++) {
            assert_tail(offsets, count, SMALL_LOG, wanted);
        }
    }
    for (int i = 0; i < LARGE_LOG; i++) {
        offsets[i] = i;
    }
    assert_int_equal(assert_tail(offsets, LARGE_LOG, LARGE_LOG, 5), 5);
    assert_in_range(assert_tail(offsets, LARGE_LOG, INT64_MAX, 5), 5, 100);
}

static void test_search_syntax(void **state)
{
    (void)state;
    struct query q;
    char text[TEXT_MAX] = "";
    query_init(&q, "orders", ANY_PARTITION);
    assert_true(query_parse(&q, "key='a b' \"id\":\"7\" x=1 from=5 partition=2", 0, NULL));
    query_describe(&q, text);
    assert_string_equal(
        text,
        "key is \"a b\", contains \"\"id\":\"7\"\", contains \"x=1\", from offset 5 to latest");
    assert_int_equal(q.partition, 2);
    assert_false(query_parse(&q, "to=4", 0, NULL));
    query_free(&q);
}

static void assert_formatted(struct wire_bytes data, enum record_format format,
                             const char *expected)
{
    struct bytes out = {0};
    record_format_full(data, INT32_MAX, format, &out);
    assert_string_equal((const char *)out.data, expected);
    bytes_free(&out);
}

static void test_format_detection(void **state)
{
    (void)state;
    struct bytes line = {0};
    assert_true(record_is_text(message_text_bytes("caf\u00e9\t1\n")));
    assert_false(record_is_text(message_text_bytes("\x1b[2J")));
    assert_false(record_is_text(message_text_bytes("\xc3(")));
    assert_false(record_is_text(message_text_bytes("\xc0\x80")));
    assert_formatted(message_text_bytes("plain"), RECORD_FORMAT_AUTO, "plain");
    assert_formatted(message_text_bytes("{\"a\":[1,2.50],\"b\":{},\"c\":\"{,\\\"\"}"),
                     RECORD_FORMAT_AUTO,
                     "{\n  \"a\": [\n    1,\n    2.50\n  ],\n  \"b\": {},\n  \"c\": \"{,\\\"\"\n}");
    assert_formatted(message_text_bytes("\x01\x02 A"), RECORD_FORMAT_AUTO,
                     "00000000  01 02 20 41"
                     "                                      "
                     " ...A\n");
    assert_formatted(message_text_bytes("{}"), RECORD_FORMAT_TEXT, "{}");
    record_format_line(message_text_bytes("a\nbc"), 3, RECORD_FORMAT_AUTO, &line);
    record_format_line(message_text_bytes("\x01z"), 9, RECORD_FORMAT_AUTO, &line);
    assert_string_equal((char *)line.data, "a\\nb0x017a");
    bytes_free(&line);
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
        assert_formatted(message_text_bytes(texts[i]), RECORD_FORMAT_AUTO, texts[i]);
        assert_formatted(message_text_bytes(texts[i]), RECORD_FORMAT_JSON, texts[i]);
    }
    assert_formatted(message_text_bytes(" [ -1.5e3 , true,null ]\n"), RECORD_FORMAT_AUTO,
                     "[\n  -1.5e3,\n  true,\n  null\n]");
    struct bytes truncated = {0};
    record_format_full(message_text_bytes("{\"a\":true}"), 7, RECORD_FORMAT_AUTO, &truncated);
    assert_string_equal((char *)truncated.data, "{\n  \"a\": tr");
    bytes_free(&truncated);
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
                                        "2026-02-30T00:00",
                                        "2026-00-10T00:00",
                                        "2026-12-18T11:00+25:00",
                                        "2026-12-18T11:00+01:",
                                        "2026-12-18T11:00:00.",
                                        "1969-12-31T00:00Z",
                                        "P1M",
                                        "PT",
                                        "P1H",
                                        "P1T2H",
                                        "PT1MS",
                                        "6M",
                                        "12:00:00:00",
                                        "tomorrow",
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
    assert_time("2026-12-18", NOW - INT64_C(46800000));
    assert_time("2026-12-18 13:00:00.25", NOW + 250);
    assert_time("2026-12-18 13:00:00,123", NOW + 123); /* Kafka's log has local time. */
    assert_time("2026-12-18T13:00:00,123", NOW + 123);
    assert_time("2 hours", NOW - 7200000);
    assert_time("01:00+14:00", NOW - 3600000); /* It is already December 19 in that zone. */
    assert_time("1h30m", NOW - 5400000);
    assert_time("99999d", 0);
    /* The inputs of kafka-consumer-groups.sh 4.4.0, --to-datetime and --by-duration. */
    assert_time("2026-12-18T12:00:00.250", NOW + 250);
    assert_time("2026-12-18T17:30:00.000+0530", NOW);
    assert_time("2026-12-18T04:00:00.000-08", NOW);
    assert_time("2026-12-19T12:00:00.000Z", NOW + 86400000);
    assert_time("P1DT1H30M0.5S", NOW - 91800500);
    assert_time("yesterday", NOW - 37 * INT64_C(3600000));
    assert_time("yesterdayT13:00", NOW - 86400000);
    assert_false(time_parse("yesterdays", NOW, &at));
    assert_time("pt5m", NOW - 300000);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_false(time_parse(wrong[i], NOW, &at));
    }
    assert_string_equal(time_format_local(NOW, text), "2026-12-18 13:00:00");
    assert_string_equal(time_format_utc(NOW, text), "2026-12-18T12:00:00.000");
}

static void test_parse_start_position(void **state)
{
    (void)state;
    struct position from;
    assert_true(position_parse_browsing("", NOW, &from));
    assert_int_equal(from.kind, POSITION_BEFORE_END);
    assert_true(position_parse_browsing("-20", NOW, &from));
    assert_int_equal(from.kind, POSITION_BEFORE_END);
    assert_int_equal(from.value, 20);
    assert_true(position_parse_browsing("20", NOW, &from));
    assert_int_equal(from.kind, POSITION_OFFSET);
    assert_true(position_parse_browsing("earliest", NOW, &from));
    assert_int_equal(from.kind, POSITION_EARLIEST);
    assert_true(position_parse_browsing("2h", NOW, &from));
    assert_int_equal(from.kind, POSITION_TIME);
    assert_int_equal(from.value, NOW - 7200000);
    assert_false(position_parse_browsing("-0", NOW, &from));
    assert_false(position_parse_browsing("soon", NOW, &from));
}

static void assert_json(const struct message *m, const char *topic, const char *expected)
{
    LOCAL_BYTES(json);
    record_json_append(&json, m, topic);
    bytes_append(&json, "", 1);
    assert_string_equal((char *)json.data, expected);
}

/* The members and their order are those of release 0.12.0, with the later "_type",
 * "_approximate" and "_original_hex". */
static void test_json_members(UNUSED void **state)
{
    struct message m = {-1, -1, -1, .key.raw = {NULL, -1}, .value.raw = message_text_bytes("")};
    assert_json(&m, NULL,
                "{\"partition\":null,\"offset\":-1,\"timestamp_ms\":null,\"compression\":null,"
                "\"transaction\":null,\"marker\":null,\"key\":null,\"value\":\"\","
                "\"value_bytes\":0,\"headers\":[]}");
    struct record_header headers[] = {message_parse_header("a"), message_parse_header("\xff=b")};
    m = (struct message){.partition = 3,
                         .offset = INT64_MAX,
                         .codec = BATCH_ZSTD,
                         .status = MESSAGE_ABORTED,
                         .key = {message_text_bytes("\1k"), message_text_bytes("7"),
                                 .schema_guid.bytes = {0xab}, .prefix_size = 1},
                         .value = {message_text_bytes("\2\3v"), message_text_bytes("\"NaN\""), true,
                                   message_text_bytes("shop.Order"), .schema_id = 12,
                                   .prefix_size = 2},
                         .headers = headers,
                         .header_count = 2};
    assert_json(&m, "orders",
                "{\"partition\":3,\"offset\":9223372036854775807,\"timestamp_ms\":0,"
                "\"compression\":\"zstd\",\"transaction\":\"aborted\",\"marker\":null,"
                "\"key\":\"7\",\"key_decoded\":true,\"key_prefix_hex\":\"01\","
                "\"key_schema_guid\":\"ab000000-0000-0000-0000-000000000000\","
                "\"value\":\"\\\"NaN\\\"\",\"value_decoded\":true,\"value_prefix_hex\":\"0203\","
                "\"value_approximate\":true,\"value_original_hex\":\"020376\","
                "\"value_type\":\"shop.Order\",\"value_schema_id\":12,\"value_bytes\":3,"
                "\"headers\":[{\"key\":\"a\",\"value\":null},"
                "{\"key\":null,\"key_hex\":\"ff\",\"value\":\"b\"}],\"topic\":\"orders\"}");
}

/* A value is a run of characters with one arbitrary byte, at any alignment and on both sides of the
 * encoder's pieces of 1 KiB. Jansson decides whether it is UTF-8, and how it is escaped. */
static void test_json_strings_are_those_of_jansson(UNUSED void **state)
{
    static const char *const characters[] = {
        "x",  " ",  "~",  "/",        "\"",           "\\",
        "\n", "\r", "\t", "\xc2\x80", "\xef\xbf\xbf", "\xf4\x8f\xbf\xbf"};
    unsigned seed = 1;
    for (int run = 0; run < 256 * 40; run++) {
        LOCAL_BYTES(value);
        LOCAL_BYTES(json);
        size_t kinds = run % 3 == 0 ? ARRAY_LENGTH(characters) : 3;
        for (int left = 1 + rand_r(&seed) % (run % 7 == 0 ? 2000 : 40); left > 0; left--) {
            bytes_printf(&value, "%s", characters[(size_t)rand_r(&seed) % kinds]);
        }
        uint8_t byte = (uint8_t)run;
        value.data[(size_t)rand_r(&seed) % value.size] = byte;
        bool is_control = byte == 0x7f || (byte < ' ' && memchr("\t\n\r", byte, 3) == NULL);
        json_auto_t *text = is_control ? NULL : json_stringn((char *)value.data, value.size);
        record_json_append(&json, &(struct message){.value.raw = {value.data, (int32_t)value.size}},
                           NULL);
        bytes_append(&json, "", 1);
        json_auto_t *object = json_loads((char *)json.data, JSON_REJECT_DUPLICATES, NULL);
        assert_non_null(object);
        assert_true(
            json_equal(json_object_get(object, "value"), text != NULL ? text : json_null()));
        assert_int_equal(json_string_length(json_object_get(object, "value_hex")),
                         text != NULL ? 0 : 2 * value.size);
        AUTO_FREE char *expected = json_dumps(object, JSON_COMPACT | JSON_ENSURE_ASCII);
        assert_string_equal((char *)json.data, expected);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_compression_types),
        cmocka_unit_test(test_corrupt_batch_is_reported_and_skipped),
        cmocka_unit_test(test_compacted_log),
        cmocka_unit_test(test_transaction_outcomes),
        cmocka_unit_test(test_last_records_of_a_log_with_gaps),
        cmocka_unit_test(test_search_syntax),
        cmocka_unit_test(test_format_detection),
        cmocka_unit_test(test_only_json_is_pretty_printed),
        cmocka_unit_test(test_json_members),
        cmocka_unit_test(test_json_strings_are_those_of_jansson),
        cmocka_unit_test(test_parse_time),
        cmocka_unit_test(test_parse_start_position),
    };
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
