/* The samples of a trail are true and have no gap, whatever the load, within a fixed budget. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/metrics/sample_log.h"
#include "tests/support/test_main.h"

enum { WINDOW_MS = VALUE_SAMPLES_WINDOW_MS };

static struct value_sample samples[VALUE_SAMPLES_MAX];

/* Fills `samples`, newest first, and returns their number. */
static int read_trail(const struct sample_log *log, const struct sample_trail *trail, int64_t value,
                      int64_t now_ms)
{
    LOCAL_ARENA(arena);
    const struct sample_query query = {now_ms, WINDOW_MS, 0, &arena};
    return value_samples_decode(sample_log_encode(log, trail, value, &query), samples);
}

static void test_changes_within_a_period_share_a_sample(UNUSED void **state)
{
    struct sample_log log;
    struct sample_trail trail = {};
    sample_log_init(&log, 1 << 20, WINDOW_MS);
    assert_int_equal(read_trail(&log, &trail, 10, 100), 0);
    sample_trail_start(&trail, 100);
    assert_int_equal(read_trail(&log, &trail, 10, 900), 1);
    assert_null(log.ring); /* An idle value costs nothing. */
    sample_log_note(&log, &trail, 10, 1000, 1000);
    sample_log_note(&log, &trail, 11, 2500, 2500);
    sample_log_note(&log, &trail, 12, 3000, 3000);
    const struct value_sample expected[] = {{3000, 3000, 5}, {1000, 2500, 12}, {100, 100, 10}};
    assert_int_equal(read_trail(&log, &trail, 5, 4000), 3);
    assert_memory_equal(samples, expected, sizeof expected);
    assert_int_equal(read_trail(&log, &trail, 5, 3001 + WINDOW_MS), 1);

    /* The value before a long pause is known for all of it. */
    sample_log_note(&log, &trail, 5, 86400000, 86400000);
    assert_int_equal(read_trail(&log, &trail, 6, 86400000), 2);
    assert_memory_equal(&samples[1], expected, sizeof *expected);
    sample_log_free(&log);
}

/* Changes each of `count` values once a second. A value encodes its trail and its time. */
static void change_all(struct sample_log *log, struct sample_trail *trails, int count,
                       int64_t from_s, int64_t to_s)
{
    for (int64_t s = from_s; s <= to_s; s++) {
        for (int i = 0; i < count; i++) {
            sample_log_note(log, &trails[i], (s - 1) * 1000000 + i, s * 1000, s * 1000);
        }
    }
}

/* Returns the time that the trail covers. */
static int64_t check_trail(const struct sample_log *log, const struct sample_trail *trails, int i,
                           int64_t now_s)
{
    int count = read_trail(log, &trails[i], now_s * 1000000 + i, now_s * 1000);
    assert_true(count > 0);
    for (int k = 0; k < count; k++) {
        assert_int_equal(samples[k].value, samples[k].last_ms * 1000 + i);
        assert_true(k == 0 || samples[k - 1].first_ms == samples[k].last_ms + 1000);
    }
    return now_s * 1000 - samples[count - 1].last_ms;
}

static void test_load_makes_samples_coarser_and_then_shorter(UNUSED void **state)
{
    enum { BYTES = 50 << 10, TRAILS = 1000 }; /* A hundredth of 5 MiB and 100,000 partitions. */
    static struct sample_trail trails[TRAILS];
    struct sample_log log;
    sample_log_init(&log, BYTES, WINDOW_MS);
    change_all(&log, trails, 10, 1, 600);
    assert_true(check_trail(&log, trails, 3, 600) >= WINDOW_MS);
    assert_int_equal(samples[1].last_ms - samples[2].last_ms, 2000);
    change_all(&log, trails, 100, 601, 1200);
    assert_true(check_trail(&log, trails, 3, 1200) >= WINDOW_MS);
    change_all(&log, trails, TRAILS, 1201, 1800);
    for (int i = 0; i < TRAILS; i++) {
        assert_in_range(check_trail(&log, trails, i, 1800), 30000, 70000);
    }
    assert_int_equal(log.capacity * SAMPLE_BYTES, BYTES);
    change_all(&log, trails, 10, 1801, 2400);
    assert_true(check_trail(&log, trails, 3, 2400) >= WINDOW_MS);
    assert_int_equal(samples[1].last_ms - samples[2].last_ms, 2000);
    sample_log_free(&log);
}

static void test_the_ring_grows_only_until_it_covers_the_window(UNUSED void **state)
{
    enum { WINDOW_S = WINDOW_MS / 1000, FEW = 10, MANY = 300 };
    static struct sample_trail trails[MANY];
    /* A burst can begin at any place in the ring. */
    for (int64_t quiet_s = 3600; quiet_s < 3600 + 4 * WINDOW_S; quiet_s += WINDOW_S / 3) {
        struct sample_log log;
        memset(trails, 0, sizeof trails);
        sample_log_init(&log, SAMPLE_LOG_MAX_BYTES, WINDOW_MS);
        change_all(&log, trails, FEW, 1, quiet_s);
        assert_in_range(log.capacity, 1, 4 * FEW * WINDOW_S / 2); /* A sample covers 2 s. */
        for (int64_t s = quiet_s + 1; s <= quiet_s + WINDOW_S; s++) {
            change_all(&log, trails, MANY, s, s);
            assert_true(check_trail(&log, trails, 3, s) >= WINDOW_MS);
        }
        sample_log_free(&log);
    }
}

static void test_malformed_samples_are_dropped(UNUSED void **state)
{
    static const int64_t cases[][6] = {{10, 0, -1, 0, 0, 0},       {10, -1, 5, 0, 0, 0},
                                       {INT64_MAX, 0, 5, 0, 0, 0}, {10, 0, 5, -1, 0, 0},
                                       {10, 0, 5, 1, 0, 6},        {10, 0, 5, 1, 0, INT64_MIN},
                                       {10, 0, 5, 1, INT64_MAX, 0}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        LOCAL_WIRE_OUT(out);
        FOR_EACH(number, cases[i], 6) {
            wire_put_varint(&out, *number);
        }
        const struct wire_bytes bytes = {out.bytes.data, (int32_t)out.bytes.size};
        assert_int_equal(value_samples_decode(bytes, samples), 0);
    }
    assert_int_equal(value_samples_decode((struct wire_bytes){(const uint8_t *)"\2\0", 2}, samples),
                     0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes_within_a_period_share_a_sample),
        cmocka_unit_test(test_load_makes_samples_coarser_and_then_shorter),
        cmocka_unit_test(test_the_ring_grows_only_until_it_covers_the_window),
        cmocka_unit_test(test_malformed_samples_are_dropped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
