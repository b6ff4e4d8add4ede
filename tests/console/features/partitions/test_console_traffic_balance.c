/* Tests the preview of a balance by traffic, and the notice of an imbalance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/prediction/leader_traffic.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/features/partitions/kinds.h"
#include "tests/console/fixtures/action_fixture.h"
#include "tests/console/fixtures/bulk_action_fixture.h"
#include "tests/support/test_main.h"

static struct action action;
static struct model *m;
static struct model_partition *orders;

/* Sets the KiB per second of partitions 0, 3 and 6, which broker 1 leads. */
static void set_rates(int first, int second, int third)
{
    const int rates[9] = {[0] = first, [3] = second, [6] = third};
    for (int i = 0; i < 9; i++) {
        orders[i].rate_milli = orders[i].bytes_in_per_s = rates[i] << 10;
        orders[i].bytes_out_per_s = 0;
    }
}

static int setup(UNUSED void **state)
{
    struct cluster_state cluster;
    bulk_init(&cluster, 9);
    cluster.absent = 4;
    const struct model *frozen = bulk_snapshot(&cluster);
    m = model_copy(frozen);
    model_unref(frozen);
    m->rate_window_ms = MODEL_RATE_WINDOW_MS;
    orders = m->topics[0].partitions;
    set_rates(100, 100, 100);
    return 0;
}

static int teardown(UNUSED void **state)
{
    action_free(&action);
    model_unref(m);
    return 0;
}

static void expect_preview(const char *text)
{
    struct action_spec spec = spec_of(&action_balance_leaders, "traffic");
    struct err_text why;
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    if (!panel_contains(&action, text)) {
        fail_msg("the preview lacks: %s", text);
    }
}

static void test_rates(UNUSED void **state)
{
    expect_preview("produced and consumed over the last 10 s");
    expect_preview("300.0 KiB/s -> 100.0 KiB/s");
    assert_false(panel_contains(&action, "obstacle"));
    orders[3].bytes_out_per_s = 800 << 10;
    expect_preview("orders-3 has 900.0 KiB/s");
    set_rates(0, 0, 0);
    expect_preview("Nothing to do");
    orders[3].rate_milli = MODEL_UNKNOWN;
    expect_preview("Waiting for the traffic of orders-3");
    m->rate_window_ms = 0;
    expect_preview("Measuring the traffic");
}

static void test_a_slow_broker_gets_no_leader(UNUSED void **state)
{
    expect_preview("leader 1 -> 2");
    set_rates(90, 110, 105);
    action_on_snapshot(&action, m);
    assert_false(action.outdated);
    broker_status_set(m, &m->brokers[1])->slowness[SLOW_FOLLOWER].is_reported = true;
    action_on_snapshot(&action, m);
    assert_true(action.outdated);
    expect_preview("broker 2, which is a slow follower");
    assert_int_equal(action.plan.row_count, 1);
    assert_int_equal(action.plan.rows[0].after, 3);
    m->brokers[2].idle = true; /* This is how an evacuation shows on Apache Kafka. */
    expect_preview("Nothing to do");
}

static void test_a_temporary_balance_becomes_permanent(UNUSED void **state)
{
    orders[3].leader = 2;
    orders[6].leader = 3;
    expect_preview("orders-3  leader 2; replicas 1,2,3 -> 2,1,3");
    assert_int_equal(action.plan.change_count, 2);
}

static int64_t overload_after(int seconds)
{
    for (int i = 0; i < seconds; i += 10) {
        m->taken_ms += 10000;
        leader_traffic_flag_overloads(m);
    }
    return m->brokers[0].overload_percent;
}

static void test_notice(UNUSED void **state)
{
    assert_int_equal(overload_after(60), 0);
    assert_int_equal(overload_after(10), 100);
    set_rates(10, 10, 10); /* The cluster is nearly idle. */
    assert_int_equal(overload_after(100), 0);
    set_rates(9000, 200, 200); /* No move helps much. */
    assert_int_equal(overload_after(100), 0);
    set_rates(100, 100, 100);
    assert_int_equal(overload_after(60), 0);
    m->brokers[1].alive = m->brokers[2].alive = false;
    assert_int_equal(overload_after(100), 0);
}

/* Records have 1,000 bytes, and every other size includes four that the offsets do not yet. */
static void test_estimates_cover_a_whole_window(UNUSED void **state)
{
    enum { MOVE_SECOND = 25 };
    struct trends *trends = trends_new();
    for (int second = 0; second <= MOVE_SECOND; second++) {
        struct model_partition *p = m->topics[0].partitions;
        p->sampled_ms = m->brokers[0].dirs_read_ms = m->taken_ms += 1000;
        p->high_watermark = 10 * second;
        p->replicas[0].size_bytes = 1000 * (p->high_watermark + second % 2 * 4);
        p->leader = second == MOVE_SECOND ? 2 : 1;
        model_derive(m);
        trends_update(trends, m);
        model_freeze(m);
        trends_keep_snapshot(trends, m);
        assert_int_equal(m->rate_window_ms, second >= 10 && second < MOVE_SECOND ? 10000 : 0);
        if (m->rate_window_ms > 0) {
            assert_in_range(p->record_bytes, 950, 1050);
        }
        struct model *next = model_copy(m);
        model_unref(m);
        m = next;
    }
    trends_free(trends);
}

/* Records have 1,000 bytes, and a slow broker reports offsets up to 8 s after or before the sizes.
 */
static void test_estimates_pair_readings_of_one_time(UNUSED void **state)
{
    static const int64_t delays_ms[] = {0, 0, 8000, 0, -8000, 3000};
    struct trends *trends = trends_new();
    int64_t start_ms = m->taken_ms;
    FOR_EACH(delay_ms, delays_ms, ARRAY_LENGTH(delays_ms)) {
        struct model_partition *p = m->topics[0].partitions;
        m->taken_ms += 12000;
        m->brokers[0].dirs_read_ms = m->taken_ms - MAX(*delay_ms, 0);
        p->sampled_ms = m->brokers[0].dirs_read_ms + *delay_ms;
        p->high_watermark = p->sampled_ms - start_ms;
        p->replicas[0].size_bytes = 1000 * (m->brokers[0].dirs_read_ms - start_ms);
        model_derive(m);
        trends_update(trends, m);
        model_freeze(m);
        trends_keep_snapshot(trends, m);
        assert_true(delay_ms - delays_ms < 2 || p->record_bytes == 1000);
        struct model *next = model_copy(m);
        model_unref(m);
        m = next;
    }
    trends_free(trends);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_rates, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_slow_broker_gets_no_leader, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_temporary_balance_becomes_permanent, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_estimates_cover_a_whole_window, setup, teardown),
        cmocka_unit_test_setup_teardown(test_estimates_pair_readings_of_one_time, setup, teardown),
        cmocka_unit_test_setup_teardown(test_notice, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
