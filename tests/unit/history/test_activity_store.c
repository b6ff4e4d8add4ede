/* Tests the activity store and its files. Apache Kafka has none, so the expectations come from
 * monitoring.md and from a plain array of all writes. */
#include <setjmp.h>

#include "broker/history/activity_file.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

#include <cmocka.h>

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, MIB = 1 << 20, ALL_SERIES = 0x7FF };
static constexpr int64_t START_MS = INT64_C(20000) * ACTIVITY_DAY_MS;

static struct arena arena;

static void write_as(struct activity_store *store, int topic, int64_t owner, const char *client_id,
                     int64_t records, int64_t at_ms)
{
    activity_store_add_write(store,
                             &(struct activity_write){uuid_from_number((uint64_t)topic + 1),
                                                      records, 100 * records, owner, "User:a",
                                                      "10.0.0.1", client_id},
                             at_ms);
}

static int32_t slot_of(const struct activity_store *store, int topic)
{
    struct uuid id = uuid_from_number((uint64_t)topic + 1);
    return activity_store_find_topic(store, &id);
}

static struct activity_record record_of(const struct activity_store *store, int topic,
                                        int64_t now_ms)
{
    struct activity_record record = {};
    assert_true(
        activity_store_describe(store, slot_of(store, topic), ALL_SERIES, now_ms, &arena, &record));
    return record;
}

static int64_t value_at(const struct activity_record *record, enum activity_series id,
                        int64_t at_ms)
{
    const struct activity_record_series *s = &record->series.items[id];
    int64_t index =
        (at_ms / activity_series_info(id)->interval_ms) - s->newest + (s->points.size / 2) - 1;
    return index < 0 || index >= s->points.size / 2
               ? 0
               : activity_point_value((uint16_t)wire_load_be(s->points.data + (2 * index), 2));
}

static bool has_writer(const struct activity_record *record, const char *client_id)
{
    return ARRAY_ANY(writer, record->writers.items, record->writers.count,
                     wire_str_is(writer->client_id, client_id));
}

static void encode_file(const struct activity_store *store, int32_t file, int64_t now_ms,
                        struct bytes *out)
{
    activity_file_encode_header(store, now_ms, 0, true, out);
    for (int32_t i = 0; i < ACTIVITY_FILE_SLOTS; i++) {
        activity_file_encode_slot(store, (file * ACTIVITY_FILE_SLOTS) + i, now_ms, out);
    }
}

static struct activity_store *reload(struct activity_store *store, size_t max_bytes, int64_t now_ms)
{
    struct activity_load load = {.max_bytes = max_bytes};
    for (int32_t file = 0; file < activity_file_count(store); file++) {
        LOCAL_BYTES(content);
        encode_file(store, file, now_ms, &content);
        activity_file_decode(&load, file, &content);
    }
    activity_file_finish(&load);
    assert_int_equal(load.damaged_bytes, 0);
    activity_store_free(store);
    return load.store;
}

static void test_points_round_down_and_keep_their_order(UNUSED void **state)
{
    struct rng rng;
    rng_seed(&rng, 1);
    for (int i = 0; i < 100000; i++) {
        int64_t value = i < 2048 ? i : (int64_t)(rng_next(&rng) >> (14 + rng_below(&rng, 40)));
        int64_t kept = activity_point_value(activity_point_of(value));
        assert_in_range(kept, value - (value / 1024), value);
        assert_true(value >= 2048 || kept == value);
        assert_true(activity_point_of(value + 1) >= activity_point_of(value));
    }
    assert_int_equal(activity_point_value(activity_point_of(-5)), -1);
    assert_int_equal(activity_point_value(activity_point_of(INT64_MAX)), ACTIVITY_VALUE_MAX);
    assert_int_equal(activity_point_value(ACTIVITY_POINT_UNKNOWN - 1), ACTIVITY_VALUE_MAX);
}

struct past_write {
    int64_t at_ms;
    int64_t records;
};

static void compare_series(const struct activity_record *record, enum activity_series id,
                           const struct past_write *writes, int count, int64_t now_ms)
{
    const struct activity_series_info *info = activity_series_info(id);
    for (int age = 0; age < info->count + 3; age++) {
        int64_t interval = (now_ms / info->interval_ms) - age;
        int64_t expected = ARRAY_SUM(int64_t, w, writes, count,
                                     w->at_ms / info->interval_ms == interval ? w->records : 0);
        assert_int_equal(value_at(record, id, interval * info->interval_ms),
                         age < info->count ? expected : 0);
    }
}

static void test_random_writes_and_reloads_match_a_plain_list(UNUSED void **state)
{
    static const int64_t pauses_ms[] = {1, 3000, 40000, 20L * MINUTE_MS, 9L * HOUR_MS};
    enum { WRITES = 300 };
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct rng rng;
        rng_seed(&rng, seed);
        struct past_write writes[WRITES];
        int64_t now_ms = START_MS + (int64_t)rng_below(&rng, ACTIVITY_DAY_MS);
        struct activity_store *store = activity_store_new(MIB, now_ms);
        for (int i = 0; i < WRITES; i++) {
            now_ms += (int64_t)rng_below(&rng, (uint64_t)pauses_ms[rng_below(&rng, 5)]);
            writes[i] = (struct past_write){now_ms, 1 + (int64_t)rng_below(&rng, 6)};
            write_as(store, 0, 1, "app", writes[i].records, now_ms);
            store = rng_below(&rng, 20) == 0 ? reload(store, MIB, now_ms) : store;
        }
        now_ms += (int64_t)rng_below(&rng, (uint64_t)pauses_ms[seed % 5]);
        struct activity_record record = record_of(store, 0, now_ms);
        for (enum activity_series id = 0; id <= ACTIVITY_RECORDS_WEEK; id++) {
            compare_series(&record, id, writes, WRITES, now_ms);
        }
        assert_int_equal(record.active_ms, writes[WRITES - 1].at_ms);
        assert_int_equal(record.writers.items[0].records,
                         ARRAY_SUM(int64_t, w, writes, WRITES, w->records));
        assert_int_equal(record.week_ago_records,
                         value_at(&record, ACTIVITY_RECORDS_WEEK, now_ms - (7L * ACTIVITY_DAY_MS)));
        activity_store_free(store);
        arena_free(&arena);
    }
}

static void test_pause_leaves_out_the_time_without_recording(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(MIB, START_MS);
    write_as(store, 0, 1, "app", 1, START_MS);
    activity_store_add_gap(
        store, (struct activity_coverage_gap){START_MS + 500, START_MS + HOUR_MS, true});
    write_as(store, 0, 1, "app", 1, START_MS + HOUR_MS + 700);
    struct activity_record record = record_of(store, 0, START_MS + HOUR_MS + 700);
    assert_int_equal(value_at(&record, ACTIVITY_PAUSE_WEEK, START_MS + HOUR_MS), 1200);
    assert_int_equal(record.steady_since_ms, START_MS);
    write_as(store, 0, 1, "app", 1, START_MS + (2L * HOUR_MS));
    assert_int_equal(record_of(store, 0, 0).steady_since_ms, START_MS + (2L * HOUR_MS));
    activity_store_free(store);
}

static void test_heavy_writer_gets_in_and_stopped_writer_stays(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(MIB, START_MS);
    write_as(store, 0, 1, "stopped", 1, START_MS);
    for (int second = 0; second < 3600; second++) {
        write_as(store, 0, 1, "steady", 5, START_MS + (second * 1000L));
    }
    struct activity_record record = record_of(store, 0, 0);
    assert_true(has_writer(&record, "stopped"));
    for (int i = 0; i < 6000; i++) {
        int64_t at_ms = START_MS + HOUR_MS + (i * 10L);
        write_as(store, 0, 1, arena_printf(&arena, "light-%d", i % 100), 1, at_ms);
        if (i >= 3000) {
            write_as(store, 0, 1, "heavy", 50, at_ms);
        }
    }
    record = record_of(store, 0, 0);
    assert_true(has_writer(&record, "heavy"));
    assert_int_equal(record.writers.count, ACTIVITY_WRITERS_MAX);
    activity_store_free(store);
}

static void test_flooding_tenant_loses_only_its_own_records(UNUSED void **state)
{
    enum { OLD_TOPICS = 50, FLOOD_TOPICS = 5000 };
    struct activity_store *store = activity_store_new(MIB, START_MS);
    for (int topic = 0; topic < OLD_TOPICS; topic++) {
        write_as(store, topic, 1, "app", 1, START_MS);
    }
    int64_t now_ms = START_MS + ACTIVITY_DAY_MS;
    for (int topic = OLD_TOPICS; topic < FLOOD_TOPICS; topic++) {
        now_ms += 10000;
        write_as(store, topic, 2, "flood", 1, now_ms);
        assert_true(activity_store_bytes(store) <= MIB);
    }
    write_as(store, FLOOD_TOPICS, 3, "newcomer", 1, now_ms);
    for (int topic = 0; topic < OLD_TOPICS; topic++) {
        assert_int_equal(record_of(store, topic, now_ms).complete_from_ms, 0);
    }
    assert_true(record_of(store, FLOOD_TOPICS, now_ms).complete_from_ms > START_MS);
    assert_int_equal(slot_of(store, OLD_TOPICS), -1);
    assert_true(activity_store_coverage(store, now_ms).dropped_until_ms > START_MS);
    activity_store_free(store);
}

static void test_too_many_active_topics_do_not_replace_each_other(UNUSED void **state)
{
    enum { TOPICS = 1000 };
    struct activity_store *store = activity_store_new(MIB, START_MS);
    for (int minute = 0; minute < 100; minute++) {
        for (int topic = 0; topic < TOPICS; topic++) {
            write_as(store, topic, topic % 2, "app", 1, START_MS + ((int64_t)minute * MINUTE_MS));
        }
    }
    int whole = 0;
    for (int topic = 0; topic < TOPICS; topic++) {
        whole += slot_of(store, topic) >= 0 && record_of(store, topic, 0).first_ms == START_MS;
    }
    assert_in_range(whole, 450, 520);
    activity_store_free(store);
}

static void test_idle_record_expires_and_frees_its_bytes(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(MIB, START_MS);
    write_as(store, 0, 1, "app", 1, START_MS);
    assert_true(activity_store_take_change(store, 0));
    activity_store_expire(store, 0, START_MS + ACTIVITY_KEPT_MS);
    assert_false(activity_store_take_change(store, 0));
    activity_store_expire(store, 0, START_MS + ACTIVITY_KEPT_MS + 1);
    assert_true(activity_store_take_change(store, 0));
    assert_int_equal(activity_store_bytes(store), 0);
    assert_int_equal(activity_store_coverage(store, 0).dropped_until_ms, 0);
    activity_store_free(store);
}

static void test_smaller_budget_marks_what_it_drops(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(8 * MIB, START_MS);
    for (int topic = 0; topic < 3000; topic++) {
        write_as(store, topic, 1, "app", 1, START_MS + topic);
    }
    store = reload(store, 8 * MIB, START_MS + 3000);
    assert_int_equal(activity_file_count(store), 3);
    assert_int_equal(slot_of(store, 2999), 2999);
    assert_false(activity_store_take_change(store, 2));
    store = reload(store, MIB, START_MS + 3000);
    assert_in_range(activity_store_bytes(store), MIB - 4096, MIB);
    assert_true(activity_store_coverage(store, 0).dropped_until_ms >= START_MS + 2999);
    activity_store_free(store);
}

static void test_damage_loses_one_record_and_is_marked(UNUSED void **state)
{
    enum { TOPICS = 5 };
    struct activity_store *store = activity_store_new(MIB, START_MS);
    for (int topic = 0; topic < TOPICS; topic++) {
        write_as(store, topic, 1, "app", 1, START_MS + HOUR_MS);
    }
    LOCAL_BYTES(content);
    encode_file(store, 0, START_MS + HOUR_MS, &content);
    for (size_t at = 0; at < content.size; at++) {
        struct activity_load load = {.max_bytes = MIB};
        content.data[at] ^= 0x10;
        activity_file_decode(&load, 0, &content);
        activity_file_finish(&load);
        content.data[at] ^= 0x10;
        int kept = 0;
        for (int topic = 0; topic < TOPICS; topic++) {
            kept += slot_of(load.store, topic) >= 0;
        }
        assert_int_equal(kept, load.header.now_ms != 0 ? TOPICS - 1 : TOPICS);
        assert_int_equal(activity_store_coverage(load.store, 0).dropped_until_ms,
                         START_MS + HOUR_MS);
        activity_store_free(load.store);
    }
    activity_store_free(store);
}

/* Never change this file: every later release must read it. */
static void test_first_format_still_loads(UNUSED void **state)
{
    uint8_t data[4096];
    FILE *file = fopen(SOURCE_DIR "/tests/fuzz/corpus/fuzz_activity_file/first-format", "re");
    if (file == nullptr) {
        fail_msg("the stored file is missing");
        return;
    }
    LOCAL_BYTES(content);
    bytes_append(&content, data, fread(data, 1, sizeof data, file));
    assert_int_equal(fclose(file), 0);
    struct activity_load load = {.max_bytes = MIB};
    activity_file_decode(&load, 0, &content);
    assert_int_equal(load.damaged_bytes, 0);
    struct activity_record record = record_of(load.store, 0, load.header.now_ms);
    assert_int_equal(record.week_ago_records, 5000);
    assert_true(has_writer(&record, "g"));
    assert_int_equal(activity_store_find_group(load.store, wire_str("g")), 1);
    activity_store_free(load.store);
}

static void test_many_gaps_stay_marked(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(MIB, START_MS);
    for (int64_t i = 0; i < 100; i++) {
        int64_t from_ms = START_MS + (i * i * MINUTE_MS);
        activity_store_add_gap(store, (struct activity_coverage_gap){from_ms, from_ms + 9, false});
    }
    struct activity_coverage coverage = activity_store_coverage(store, 0);
    for (int64_t i = 0; i < 100; i++) {
        int64_t at_ms = START_MS + (i * i * MINUTE_MS) + 5;
        bool is_marked = ARRAY_ANY(gap, coverage.gaps.items, coverage.gaps.count,
                                   gap->from_ms < at_ms && at_ms < gap->until_ms && !gap->is_stop);
        assert_true(is_marked);
    }
    activity_store_free(store);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_points_round_down_and_keep_their_order),
        cmocka_unit_test(test_random_writes_and_reloads_match_a_plain_list),
        cmocka_unit_test(test_pause_leaves_out_the_time_without_recording),
        cmocka_unit_test(test_heavy_writer_gets_in_and_stopped_writer_stays),
        cmocka_unit_test(test_flooding_tenant_loses_only_its_own_records),
        cmocka_unit_test(test_too_many_active_topics_do_not_replace_each_other),
        cmocka_unit_test(test_idle_record_expires_and_frees_its_bytes),
        cmocka_unit_test(test_smaller_budget_marks_what_it_drops),
        cmocka_unit_test(test_damage_loses_one_record_and_is_marked),
        cmocka_unit_test(test_first_format_still_loads),
        cmocka_unit_test(test_many_gaps_stay_marked),
    };
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    arena_free(&arena);
    return failed;
}
