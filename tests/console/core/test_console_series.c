/* Tests the series of common/base/series.h, and how the console joins those of the brokers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/poller/responses/history.h"
#include "tests/support/test_main.h"

enum { MINUTE_MS = 60000, DAY_MS = 1440 * MINUTE_MS, START_MS = 10 * DAY_MS };

static struct series s;

static void record(int64_t length_ms, int64_t value)
{
    series_record(&s, s.ended_ms + length_ms, (int64_t[SERIES_KINDS]){value, value});
}

static void test_a_minute_has_the_mean_rate_and_the_peak_latency(UNUSED void **state)
{
    series_init(&s, START_MS);
    record(30000, 100);
    record(20000, SERIES_UNKNOWN);
    record(15000, 500);
    assert_int_equal(series_value(&s, SERIES_COARSE, SERIES_RECORDS_IN, START_MS), 200);
    assert_int_equal(series_value(&s, SERIES_COARSE, SERIES_PRODUCE_LATENCY, START_MS), 500);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_RECORDS_IN, START_MS + 29999), 100);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_RECORDS_IN, START_MS + 30000), -1);
}

static void test_values_expire_after_a_day(UNUSED void **state)
{
    series_init(&s, START_MS);
    record(MINUTE_MS, 900);
    record(DAY_MS - MINUTE_MS - 1, 1);
    assert_int_equal(series_value(&s, SERIES_COARSE, SERIES_PRODUCE_LATENCY, START_MS), 900);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_PRODUCE_LATENCY, START_MS), -1);
    record(2, 1);
    assert_int_equal(series_value(&s, SERIES_COARSE, SERIES_PRODUCE_LATENCY, START_MS), -1);
    assert_int_equal(series_value(&s, SERIES_COARSE, SERIES_PRODUCE_LATENCY, s.ended_ms), 1);
}

/* Adds a broker that has run for 6 s, has existed for `age_ms`, and whose clock is days behind. */
static int64_t add_broker(int64_t value, int64_t age_ms)
{
    int64_t values[] = {value, value, value};
    struct describe_history_response_series kinds[4];
    for (int i = 0; i < 4; i++) {
        kinds[i] = (struct describe_history_response_series){
            .kind = (int8_t[]){SERIES_RECORDS_IN, SERIES_PRODUCE_LATENCY, SERIES_KINDS, -1}[i],
            .interval_ms = 2000,
            .newest_age_ms = 2000,
            .values = {.items = values, .count = 3}};
    }
    struct describe_history_response r = {
        .now_ms = DAY_MS, .begins_ms = DAY_MS - age_ms, .series = {.items = kinds, .count = 4}};
    return history_backfill_series(&s, &r, s.ended_ms);
}

static void test_brokers_fill_only_the_time_before_the_console(UNUSED void **state)
{
    series_init(&s, START_MS);
    record(2000, 7);
    assert_int_equal(add_broker(30, 6100), 1);
    assert_int_equal(add_broker(20, MINUTE_MS), START_MS - 4000);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_RECORDS_IN, START_MS), 7);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_RECORDS_IN, START_MS - 4000), 50);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_PRODUCE_LATENCY, START_MS - 1), 30);
    assert_int_equal(series_value(&s, SERIES_FINE, SERIES_RECORDS_IN, START_MS - 4001), -1);
    add_broker(INT64_MAX, 0);
    assert_true(series_value(&s, SERIES_FINE, SERIES_RECORDS_IN, START_MS - 1) > 50);
    struct describe_history_response old = {0};
    assert_int_equal(history_backfill_series(&s, &old, START_MS), START_MS);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_minute_has_the_mean_rate_and_the_peak_latency),
        cmocka_unit_test(test_values_expire_after_a_day),
        cmocka_unit_test(test_brokers_fill_only_the_time_before_the_console),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
