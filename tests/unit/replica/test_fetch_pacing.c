/* How many responses a pipelined fetcher asks for, by the round trip and the load. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/replica/follower/fetch_pacing.h"
#include "tests/support/test_main.h"

enum { REQUESTS_MAX = 16, RESPONSES = 300, RESPONSE_INTERVAL_MS = 10 };

/* Each row follows the previous one, so the pacing must also forget. */
static void test_pacing_follows_the_round_trip_and_the_load(void **state)
{
    (void)state;
    static const struct {
        struct paced_response response;
        int32_t requests, interval_ms, partition_responses;
    } rows[] = {
        {{.round_trip_ms = 0, .written_count = 1}, 1, 2, 0},
        {{.round_trip_ms = 0, .written_count = 1000}, 1, 50, 1},
        {{.round_trip_ms = 30, .written_count = 1000}, REQUESTS_MAX, 2, 31},
        {{.round_trip_ms = 30, .written_count = 0}, REQUESTS_MAX, 2, 0},
        {{.round_trip_ms = 30, .is_empty = true}, 1, 2, 0},
        {{.round_trip_ms = 2, .written_count = 9}, 3, 6, 3},
        {{.round_trip_ms = INT32_MIN, .written_count = 3}, 1, 6, 0},
        {{.round_trip_ms = INT64_MAX, .written_count = 1}, REQUESTS_MAX, 2, 0},
    };
    struct fetch_pacing pacing = fetch_pacing_initial();
    int64_t now_ms = 0;
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        for (int i = 0; i < RESPONSES; i++, now_ms += RESPONSE_INTERVAL_MS) {
            fetch_pacing_on_response(&pacing, row->response, REQUESTS_MAX, now_ms);
        }
        assert_int_equal(pacing.wanted_requests, row->requests);
        assert_int_equal(fetch_pacing_interval_ms(&pacing, 0, true), row->interval_ms);
        assert_int_equal(fetch_pacing_interval_ms(&pacing, 0, false), 0);
        assert_int_equal(fetch_pacing_partition_responses(&pacing), row->partition_responses);
    }
}

static void test_time_in_queues_is_not_distance(void **state)
{
    (void)state;
    struct fetch_pacing pacing = fetch_pacing_initial();
    for (int64_t i = 0; i < RESPONSES; i++) {
        struct paced_response response = {.round_trip_ms = i % 30, .written_count = 1};
        fetch_pacing_on_response(&pacing, response, REQUESTS_MAX, i * RESPONSE_INTERVAL_MS);
        assert_int_equal(pacing.wanted_requests, 1);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pacing_follows_the_round_trip_and_the_load),
        cmocka_unit_test(test_time_in_queues_is_not_distance),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
