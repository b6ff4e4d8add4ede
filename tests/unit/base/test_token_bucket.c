/* Tests of the token bucket. A wait is debt / rate, as in KIP-599, up to the next millisecond. */
#include <float.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/token_bucket.h"
#include "tests/support/test_main.h"

static void test_waits(void **state)
{
    (void)state;
    static const struct row {
        const char *name;
        double rate, capacity, first_tokens;
        int64_t pause_ms;
        double new_rate, second_tokens;
        int32_t wait_ms;
    } rows[] = {
        {"starts full", 100, 50, 50, 0, 100, 0, 0},
        {"overdrawn", 100, 50, 150, 0, 100, 0, 1001},
        {"partly repaid", 100, 50, 150, 400, 100, 0, 601},
        {"repaid", 100, 50, 150, 1000, 100, 0, 0},
        {"debts add up", 100, 0, 100, 0, 100, 100, 2001},
        {"saves only its capacity", 100, 50, 0, 60000, 100, 150, 1001},
        {"longest pause", 9e18, 0, 9e18, INT64_MAX, 9e18, 9e18, 1001},
        {"earlier time", 100, 0, 100, INT64_MIN, 100, 0, 1001},
        {"raised", 1, 0, 1000, 500, 1000, 0, 501},
        {"lowered after the repayment", 1000, 0, 1000, 1000, 1, 0, 0},
        {"lowered in debt", 1000, 0, 1000, 900, 10, 0, 10001},
        {"rate of 0", 0, 0, 1, INT64_MAX, 0, 0, INT32_MAX},
        {"lowest rate", DBL_MIN, 0, 9e18, 1000, DBL_MIN, 0, INT32_MAX},
        {"limit removed", 1, 0, 9e18, 0, (double)INT64_MAX, 9e18, 0},
        {"limit added", (double)INT64_MAX, 0, 9e18, 0, 1, 1, 1001},
        {"highest rate", DBL_MAX, HUGE_VAL, 9e18, INT64_MAX, HUGE_VAL, 9e18, 0},
        {"invalid rates", -1, -1, 100, 0, (double)NAN, 100, 0},
    };
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        struct token_bucket bucket = {0};
        token_bucket_set_rate(&bucket, row->rate, row->capacity, 0);
        token_bucket_take(&bucket, row->first_tokens);
        token_bucket_set_rate(&bucket, row->new_rate, row->capacity, row->pause_ms);
        int32_t wait_ms = token_bucket_charge(&bucket, row->second_tokens, row->pause_ms);
        if (wait_ms != row->wait_ms || !isfinite(bucket.balance)) {
            fail_msg("%s: a wait of %d ms at a balance of %g", row->name, wait_ms, bucket.balance);
        }
    }
}

/* Rounded waits must not lower the rate, even if a charge is worth far less than a millisecond. */
static void test_average_rate(void **state)
{
    (void)state;
    for (int rate = 3; rate < 100000; rate *= 7) {
        struct token_bucket bucket = {0};
        token_bucket_set_rate(&bucket, rate, rate / 100.0, 0);
        int64_t now_ms = 0;
        for (int i = 0; i < 10 * rate; i++) {
            now_ms += token_bucket_charge(&bucket, 1, now_ms);
        }
        assert_in_range(now_ms, 9990, 9991);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_waits),
                                       cmocka_unit_test(test_average_rate)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
