/* Tests of the replication throttle's rate and of its replica lists. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/replica/replica_internal.h"
#include "tests/support/test_main.h"

enum { RATE = 1000, CHUNK_BYTES = 100, STEP_MS = 10 };

/* Returns the bytes that the throttle admits in `for_ms` from a sender that always has data. */
static int64_t sent(struct token_bucket *throttle, int64_t *now_ms, int64_t for_ms)
{
    int64_t sum = 0;
    for (int64_t end_ms = *now_ms + for_ms; *now_ms < end_ms; *now_ms += STEP_MS) {
        if (!throttle_exceeded(throttle, *now_ms)) {
            throttle_record(throttle, *now_ms, CHUNK_BYTES);
            sum += CHUNK_BYTES;
        }
    }
    return sum;
}

static void test_initial_burst_is_one_second(void **state)
{
    (void)state;
    for (int64_t start_ms = 0; start_ms < 100000; start_ms += 12345) {
        struct token_bucket throttle = {0};
        token_bucket_set_rate(&throttle, RATE, RATE, 0);
        int64_t now_ms = start_ms;
        assert_false(throttle_exceeded(&throttle, now_ms));
        int64_t first = sent(&throttle, &now_ms, 500);
        assert_in_range(first, RATE, 3 * RATE / 2 + CHUNK_BYTES);
        int64_t more = sent(&throttle, &now_ms, 4500);
        assert_in_range(first + more, 4 * RATE, 6 * RATE + CHUNK_BYTES);
        /* The long-term average matches the quota. */
        more = sent(&throttle, &now_ms, 60000);
        assert_in_range(more, 58 * RATE, 62 * RATE);
        /* Idle time does not allow a larger burst. */
        now_ms += 20000;
        assert_in_range(sent(&throttle, &now_ms, 500), RATE, 3 * RATE / 2 + CHUNK_BYTES);
    }
}

static void test_rate_change_applies_immediately(void **state)
{
    (void)state;
    struct token_bucket throttle = {0};
    token_bucket_set_rate(&throttle, RATE, RATE, 0);
    int64_t now_ms = 0;
    sent(&throttle, &now_ms, 20000);
    token_bucket_set_rate(&throttle, 10 * RATE, 10 * RATE, now_ms);
    assert_in_range(sent(&throttle, &now_ms, 20000), 150 * RATE, 250 * RATE);
    token_bucket_set_rate(&throttle, RATE, RATE, now_ms);
    assert_in_range(sent(&throttle, &now_ms, 5000), 4 * RATE, 6 * RATE + CHUNK_BYTES);
    token_bucket_set_rate(&throttle, (double)INT64_MAX, (double)INT64_MAX, now_ms);
    assert_int_equal(sent(&throttle, &now_ms, 1000), 1000 / STEP_MS * CHUNK_BYTES);
}

static void test_large_send_delays_later_sends(void **state)
{
    (void)state;
    struct token_bucket throttle = {0};
    token_bucket_set_rate(&throttle, RATE, RATE, 0);
    throttle_record(&throttle, 500, 5 * RATE);
    for (int64_t now_ms = 500; now_ms < 4500; now_ms += STEP_MS) {
        assert_true(throttle_exceeded(&throttle, now_ms));
    }
    assert_false(throttle_exceeded(&throttle, 4600));
    /* Kafka 4.4.0 forgets any amount after 11 s (replication.quota.window.num). */
    throttle_record(&throttle, 5000, INT64_MAX);
    assert_true(throttle_exceeded(&throttle, 15900));
    assert_false(throttle_exceeded(&throttle, 16100));
}

static bool is_throttled(const char *list, int32_t partition)
{
    struct config_cache cache = {0};
    throttle_parse_list("2:1,1:1", 1, &cache.leaders); /* The next list replaces this one. */
    throttle_parse_list(list, 1, &cache.leaders);
    bool has = throttle_list_has(&cache.leaders, partition);
    config_cache_free(&cache);
    return has;
}

static void test_throttled_replicas_list(void **state)
{
    (void)state;
    assert_true(is_throttled("2:1", 2));
    assert_true(is_throttled("12:1,2:12,2:1", 2));
    assert_true(is_throttled("2:12, 2:1, 3:1", 2));
    assert_false(is_throttled("12:1,2:12,2:2,1:2", 2));
    assert_false(is_throttled("", 2));
    assert_false(is_throttled(NULL, 2));
    assert_true(is_throttled("*", 2));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_initial_burst_is_one_second),
        cmocka_unit_test(test_rate_change_applies_immediately),
        cmocka_unit_test(test_large_send_delays_later_sends),
        cmocka_unit_test(test_throttled_replicas_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
