/* Tests the formats of common/wire/mirror.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/wire/mirror.h"
#include "common/wire/record_iterator.h"
#include "tests/support/test_main.h"

static void a_source_is_parsed_as_it_was_formatted(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct mirror_source parsed;
    struct mirror_source sources[] = {{"a/cluster", uuid_from_number(7)}, {"no-topic-ids", {{0}}}};
    FOR_EACH(source, sources, ARRAY_LENGTH(sources)) {
        assert_true(mirror_source_parse(mirror_source_format(source, &arena), &parsed));
        assert_string_equal(parsed.cluster_id, source->cluster_id);
        assert_true(uuid_equal(&parsed.topic_id, &source->topic_id));
    }
    const char *id = arena_strdup(&arena, UUID_TEXT(&sources[0].topic_id));
    assert_true(mirror_source_parse(arena_printf(&arena, "%0127d/%s", 0, id), &parsed));
    const char *invalid[] = {NULL,
                             "",
                             "c",
                             "c/",
                             "c/short",
                             arena_printf(&arena, "/%s", id),
                             arena_printf(&arena, "%0128d/%s", 0, id)};
    FOR_EACH(text, invalid, ARRAY_LENGTH(invalid)) {
        assert_false(mirror_source_parse(*text, &parsed));
    }
}

static struct batch parse(const struct bytes *bytes)
{
    struct batch batch;
    assert_int_equal(batch_parse(bytes->data, bytes->size, &batch, NULL), ERR_NONE);
    assert_int_equal(batch.size, bytes->size);
    assert_true(batch_crc_ok(bytes->data, &batch));
    assert_int_equal(batch.producer_id, -1);
    return batch;
}

/* The widths are those at which the record's offset delta needs another byte. */
static void placeholders_and_markers_cover_their_offsets(UNUSED void **state)
{
    const int64_t widths[] = {1, 64, 65, 8192, 8193, 1 << 28, MIRROR_APPEND_OFFSETS_MAX};
    const int64_t from = INT64_C(1) << 40;
    FOR_EACH(width, widths, ARRAY_LENGTH(widths)) {
        LOCAL_BYTES(bytes);
        mirror_append_placeholder(&bytes, from, from + *width);
        struct batch batch = parse(&bytes);
        assert_int_equal(batch_next_offset(&batch), from + *width);
        assert_int_equal(batch.records_count, 0);
        assert_false(mirror_is_marker(bytes.data, &batch));

        bytes.size = 0;
        mirror_append_marker(&bytes, from, from + *width, 1234);
        batch = parse(&bytes);
        assert_int_equal(batch.base_offset, from);
        assert_int_equal(batch.attributes, BATCH_CONTROL);
        assert_true(mirror_is_marker(bytes.data, &batch));
        struct record_iterator walk;
        struct record record;
        assert_int_equal(record_iterator_init(&walk, bytes.data, bytes.size, 100, NULL), ERR_NONE);
        assert_true(record_iterator_next(&walk, &record));
        assert_int_equal(record.offset, from + *width - 1);
        assert_int_equal(record.timestamp, 1234);
        assert_int_equal(record_control_type(record.key), CONTROL_COMMIT);
        assert_false(record_iterator_next(&walk, &record));
        assert_int_equal(walk.in.error, ERR_NONE);
        record_iterator_free(&walk);
    }
}

static void no_other_batch_is_a_marker(UNUSED void **state)
{
    LOCAL_BYTES(bytes);
    mirror_append_marker(&bytes, 5, 9, 1234);
    for (size_t at = BATCH_CRC_START; at < bytes.size; at++) {
        struct batch batch;
        bytes.data[at] ^= 1;
        assert_int_equal(batch_parse(bytes.data, bytes.size, &batch, NULL), ERR_NONE);
        assert_false(mirror_is_marker(bytes.data, &batch));
        bytes.data[at] ^= 1;
    }
    struct batch widest = parse(&bytes);
    widest.last_offset_delta = INT32_MAX;
    assert_false(mirror_is_marker(bytes.data, &widest));
}

static void counting_skips_markers_and_is_bounded(UNUSED void **state)
{
    LOCAL_BYTES(bytes);
    mirror_append_marker(&bytes, 0, 9, 1234);
    mirror_append_placeholder(&bytes, 9, 100);
    struct batch header = {.size = BATCH_HEADER_BYTES, .records_count = 3};
    bytes_extend(&bytes, BATCH_HEADER_BYTES);
    batch_write_header(bytes.data + bytes.size - BATCH_HEADER_BYTES, &header);
    assert_int_equal(mirror_count_batches(bytes.data, bytes.size).batches, 3);
    assert_int_equal(mirror_count_batches(bytes.data, bytes.size).records, 3);
    assert_int_equal(mirror_count_batches(bytes.data, bytes.size - 1).batches, 2);
    for (int i = 0; i < MIRROR_REQUEST_BATCHES_MAX; i++) {
        mirror_append_placeholder(&bytes, 0, 1);
    }
    assert_int_equal(mirror_count_batches(bytes.data, bytes.size).batches,
                     MIRROR_REQUEST_BATCHES_MAX + 1);
}

static void a_report_is_parsed_as_it_was_formatted(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    for (int i = 0; i < MIRROR_STATE_COUNT; i++) {
        struct mirror_report parsed;
        struct mirror_report report = {.state = (enum mirror_state)i,
                                       .copied_end = INT64_C(1) << 62,
                                       .copied_epoch = -1,
                                       .source_end = 3,
                                       .seen_age_ms = 4,
                                       .lag_ms = 5,
                                       .first_copy_end = 6,
                                       .time_ms = 7,
                                       .missing_from = 8,
                                       .missing_to = 9,
                                       .chosen_settings = 10,
                                       .differences = "a=b;c",
                                       .text = "a cause; a remedy"};
        assert_true(mirror_report_parse(mirror_report_format(&report, &arena), &parsed));
        assert_int_equal(parsed.state, report.state);
        assert_true(parsed.missing_from == 8 && parsed.missing_to == 9);
        assert_string_equal(parsed.differences, "a=b,c");
        assert_string_equal(parsed.text, report.text);
        assert_string_equal(mirror_report_format(&parsed, &arena),
                            mirror_report_format(&report, &arena));
    }
}

static void reports_are_compatible_with_release_0_13(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct mirror_report report;
    assert_true(mirror_report_parse("retrying copied=1 epoch=2 end=3 seen=4 lag=5 first=6 time=7 "
                                    "offsets=8 source=9;no differences=here; wait",
                                    &report));
    assert_true(report.state == MIRROR_RETRYING && report.offsets_time_ms == 8 &&
                report.source_checksum == 9 && report.chosen_settings == -1 &&
                report.missing_to == 0 && report.differences[0] == '\0');

    /* That release reads this much, and skips the rest up to the semicolon. */
    report.state = MIRROR_INCOMPLETE;
    assert_string_equal(mirror_report_format(&report, &arena),
                        "retrying copied=1 epoch=2 end=3 seen=4 lag=5 first=6 time=7 offsets=8 "
                        "source=9 chosen=-1 incomplete=1;no differences=here; wait");
}

static void only_the_times_of_a_repetition_differ(UNUSED void **state)
{
    const struct mirror_report earlier = {.offsets_time_ms = 1};
    assert_true(mirror_report_is_repetition(
        &earlier, &(struct mirror_report){
                      .seen_age_ms = 9, .lag_ms = 9, .time_ms = 9, .offsets_time_ms = 9}));
#define CHANGED(...)                                                                               \
    {                                                                                              \
        .offsets_time_ms = 1, __VA_ARGS__                                                          \
    }
    const struct mirror_report changes[] = {
        {.offsets_time_ms = 0},        CHANGED(.state = MIRROR_INCOMPLETE),
        CHANGED(.copied_end = 1),      CHANGED(.copied_epoch = 1),
        CHANGED(.source_end = 1),      CHANGED(.lag_ms = 300001),
        CHANGED(.first_copy_end = 1),  CHANGED(.source_checksum = 1),
        CHANGED(.missing_from = 1),    CHANGED(.missing_to = 1),
        CHANGED(.chosen_settings = 1), CHANGED(.differences = "a"),
        CHANGED(.text = "a")};
    FOR_EACH(report, changes, ARRAY_LENGTH(changes)) {
        assert_false(mirror_report_is_repetition(&earlier, report));
    }
}

/* Returns a report's text, with the first occurrence of `from` replaced. */
static const char *edited_report(struct arena *arena, const char *from, const char *to)
{
    const char *text = mirror_report_format(&(struct mirror_report){0}, arena);
    const char *at = strstr(text, from);
    assert_non_null(at);
    return arena_printf(arena, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from));
}

static void other_text_is_no_report(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct mirror_report parsed;
    const char *invalid[] = {NULL,
                             "",
                             "following",
                             edited_report(&arena, "following", "leading"),
                             edited_report(&arena, "copied=0", "copied="),
                             edited_report(&arena, "copied=0", "copied=-2"),
                             edited_report(&arena, "epoch=0", "epoch=2147483648"),
                             edited_report(&arena, "lag=0", "lag=99999999999999999999"),
                             edited_report(&arena, ";", "")};
    FOR_EACH(text, invalid, ARRAY_LENGTH(invalid)) {
        assert_false(mirror_report_parse(*text, &parsed));
    }
    const char *later = arena_printf(&arena, " later=1;%01000d", 0);
    assert_true(mirror_report_parse(edited_report(&arena, ";", later), &parsed));
    assert_int_equal(strlen(parsed.text), MIRROR_REPORT_TEXT_BYTES - 1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_source_is_parsed_as_it_was_formatted),
        cmocka_unit_test(placeholders_and_markers_cover_their_offsets),
        cmocka_unit_test(no_other_batch_is_a_marker),
        cmocka_unit_test(counting_skips_markers_and_is_bounded),
        cmocka_unit_test(a_report_is_parsed_as_it_was_formatted),
        cmocka_unit_test(reports_are_compatible_with_release_0_13),
        cmocka_unit_test(only_the_times_of_a_repetition_differ),
        cmocka_unit_test(other_text_is_no_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
