/* Tests that a wrong wall clock causes no fencing, no election, no produce failure and no early
 * expiry, and that data still expires on time. */
#include "broker/env/trusted_clock.h"
#include "broker/metadata/held_topics.h"
#include "broker/server/server_internal.h"
#include "tests/broker/consumer_group_fixture.h"
#include "tests/broker/three_broker_fixture.h"

#define DAY_MS    INT64_C(86400000)
#define DECADE_MS (3650 * DAY_MS)

enum { RETENTION_MS = 120000, SETTLE_MS = 4000 };
enum { HOUR_MS = 60 * 60 * 1000, SLEW_PPM = 500, JUMPS = 300, JUMP_EVERY_MS = 70 };

struct epochs {
    int32_t controller_epoch;
    int32_t leader_epoch;
    int32_t partition_epoch; /* Incremented by every ISR change. */
};

static struct epochs read_epochs(struct three_brokers *t)
{
    const struct image_partition *partition = brokers_partition(t, 1, "t");
    return (struct epochs){quorum_epoch(brokers_get(t, 1)->broker->quorum), partition->leader_epoch,
                           partition->partition_epoch};
}

/* Makes the node's wall clock jump and drift many times, so that some jumps happen in the middle of
 * an interval that the broker is timing. */
static void disturb_clock(struct three_brokers *t, struct sim_node *node)
{
    static const int64_t jumps_ms[] = {HOUR_MS, -HOUR_MS, 0};
    for (int i = 0; i < JUMPS; i++) {
        sim_node_wall_offset(node, jumps_ms[i % 3]);
        sim_node_drift(node, i % 2 == 0 ? SLEW_PPM : -SLEW_PPM);
        brokers_run(t, JUMP_EVERY_MS);
    }
}

static void test_clock_jumps_change_no_epoch(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(31, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    brokers_await_isr(t, 1, "t", THREE_BROKERS);
    struct epochs before = read_epochs(t);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        disturb_clock(t, brokers_get(t, id)->node);
        struct epochs now = read_epochs(t);
        assert_memory_equal(&now, &before, sizeof now);
    }
    brokers_produce(t, "t", 2);
    three_brokers_free(t);
}

static const int64_t decades_ms[] = {DECADE_MS, -DECADE_MS};

static struct env *env_of(struct three_brokers *t, int32_t id)
{
    return sim_node_env(brokers_get(t, id)->node);
}

static bool doubts(struct three_brokers *t, int32_t id)
{
    return clock_is_in_doubt(env_of(t, id)->trusted_clock->state);
}

static struct log *log_of(struct three_brokers *t, int32_t id)
{
    return replica_log(brokers_replica(t, id, "t"));
}

static void set_clock(struct three_brokers *t, int32_t id, int64_t offset_ms)
{
    sim_node_wall_offset(brokers_get(t, id)->node, offset_ms);
}

static void expect_start(struct three_brokers *t, int64_t offset)
{
    for (int32_t id = 1; id <= t->count; id++) {
        assert_int_equal(log_start(log_of(t, id)), offset);
    }
}

/* Topic "t" has three records, which expire after RETENTION_MS. */
static struct three_brokers *start(int count)
{
    struct three_brokers *t = three_brokers_new_with(
        7, count, (const char *[]){"log.retention.check.interval.ms=500", NULL});
    brokers_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "message.timestamp.type", "LogAppendTime");
    brokers_set_topic_config(t, "t", "retention.ms", "120000");
    brokers_run(t, SETTLE_MS);
    brokers_produce(t, "t", 3);
    return t;
}

static void confirm(struct three_brokers *t, int32_t id)
{
    char now[24];
    snprintf(now, sizeof now, "%" PRId64, env_wall_ms(env_of(t, id)));
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "clock.confirmed.time.ms", now);
    brokers_run(t, SETTLE_MS);
}

static void test_records_expire_on_time_with_a_wrong_leader(void **state)
{
    (void)state;
    FOR_EACH(jump_ms, decades_ms, 2) {
        for (int count = ONE_BROKER; count <= THREE_BROKERS; count += 2) {
            struct three_brokers *t = start(count);
            int32_t leader = brokers_leader(t, "t");
            set_clock(t, leader, *jump_ms);
            brokers_produce(t, "t", 1);
            brokers_run(t, RETENTION_MS - SETTLE_MS);
            for (int32_t id = 1; id <= count; id++) {
                const struct api_statistics *shown = &brokers_get(t, id)->broker->api.statistics;
                assert_int_equal(doubts(t, id), id == leader);
                assert_true(shown->doubted_clock_count == 1 && shown->doubted_clocks[0] == leader);
            }
            expect_start(t, 0);
            brokers_run(t, 2 * SETTLE_MS);
            expect_start(t, 4);
            for (int32_t id = 1; id <= count; id++) {
                assert_int_equal(log_bytes(log_of(t, id)), 0);
            }
            brokers_produce(t, "t", 1);
            set_clock(t, leader, 0);
            brokers_run(t, SETTLE_MS);
            assert_false(doubts(t, leader));
            expect_start(t, 4);
            three_brokers_free(t);
        }
    }
}

static void test_doubt_survives_restarts_until_it_is_confirmed(void **state)
{
    (void)state;
    struct three_brokers *t = start(ONE_BROKER);
    brokers_set_free_space(t, 1, 0);
    set_clock(t, 1, DECADE_MS);
    brokers_run(t, 1000);
    brokers_set_free_space(t, 1, 1 << 30);
    brokers_cycle_power(t);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 40000);
    assert_true(doubts(t, 1));
    expect_start(t, 0);
    confirm(t, 1);
    assert_false(doubts(t, 1));
    expect_start(t, 3);
    three_brokers_free(t);
}

static void test_a_confirmation_is_not_used_again(void **state)
{
    (void)state;
    struct three_brokers *t = start(ONE_BROKER);
    confirm(t, 1);
    brokers_run(t, 600000);
    set_clock(t, 1, -600000);
    brokers_cycle_power(t);
    brokers_run(t, SETTLE_MS);
    assert_true(doubts(t, 1));
    three_brokers_free(t);
}

static void test_a_node_starts_with_a_wrong_clock(void **state)
{
    (void)state;
    FOR_EACH(jump_ms, decades_ms, 2) {
        for (int32_t wrong = 1; wrong <= THREE_BROKERS; wrong++) {
            struct three_brokers *t = start(THREE_BROKERS);
            struct uuid held = brokers_create_topic(t, "held");
            brokers_delete_topic(t, "held");
            set_clock(t, wrong, *jump_ms);
            brokers_cycle_power(t);
            brokers_run(t, 60000);
            for (int32_t id = 1; id <= THREE_BROKERS; id++) {
                assert_int_equal(doubts(t, id), id == wrong);
            }
            expect_start(t, 0);
            assert_true(held_topic_exists(brokers_get(t, 1)->broker->image, &held));
            brokers_run(t, 60000 + SETTLE_MS);
            expect_start(t, 3);
            three_brokers_free(t);
        }
    }
}

static void test_a_held_topic_outlasts_the_controllers_clock(void **state)
{
    (void)state;
    FOR_EACH(jump_ms, decades_ms, 2) {
        struct three_brokers *t = start(THREE_BROKERS);
        struct uuid before = brokers_create_topic(t, "before");
        struct uuid during = brokers_create_topic(t, "during");
        brokers_delete_topic(t, "before");
        int32_t controller = brokers_active_controller(t);
        set_clock(t, controller, *jump_ms);
        brokers_delete_topic(t, "during");
        brokers_run(t, 70000);
        set_clock(t, controller, 0);
        brokers_run(t, 70000);
        const struct image *image = brokers_get(t, 1)->broker->image;
        assert_true(held_topic_exists(image, &before) && held_topic_exists(image, &during));
        three_brokers_free(t);
    }
}

/* The fixture keeps offsets for two minutes, and checks them every 70 s. */
static void test_offsets_outlast_the_coordinators_clock(void **state)
{
    (void)state;
    FOR_EACH(jump_ms, decades_ms, 2) {
        struct group_fixture *f = group_fixture_new(NULL);
        sim_node_wall_offset(f->broker->node, *jump_ms);
        assert_int_equal(commit(f, 9, "", -1, 1), KAFKA_NONE);
        sim_node_wall_offset(f->broker->node, MAX(*jump_ms, 0));
        wait_ms(f, 100000);
        assert_int_equal(fetch_offset(f, NULL, -1), 7);
        wait_ms(f, 100000);
        assert_int_not_equal(fetch_offset(f, NULL, -1), 7);
        group_fixture_free(f);
    }
}

static void test_a_step_of_all_clocks_needs_no_operator(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    set_clock(t, 1, DAY_MS);
    set_clock(t, 2, DAY_MS);
    brokers_run(t, 20000);
    assert_true(doubts(t, 1) && doubts(t, 2) && !doubts(t, 3));
    expect_start(t, 0);
    set_clock(t, 3, DAY_MS);
    brokers_run(t, SETTLE_MS);
    assert_false(doubts(t, 1) || doubts(t, 2) || doubts(t, 3));
    expect_start(t, 3);
    three_brokers_free(t);
}

static void test_a_month_of_downtime_needs_no_operator(void **state)
{
    (void)state;
    for (int count = ONE_BROKER; count <= THREE_BROKERS; count += 2) {
        struct three_brokers *t = start(count);
        for (int32_t id = 1; id <= count; id++) {
            set_clock(t, id, 30 * DAY_MS);
        }
        brokers_cycle_power(t);
        brokers_run(t, 2 * SETTLE_MS);
        for (int32_t id = 1; id <= count; id++) {
            assert_false(doubts(t, id));
        }
        expect_start(t, 3);
        three_brokers_free(t);
    }
}

static bool any_doubts(void *ctx)
{
    return doubts(ctx, 1) || doubts(ctx, 2) || doubts(ctx, 3);
}

static bool awaits_response(void *ctx)
{
    return ((struct one_broker *)ctx)->broker->failure_detector.is_in_flight;
}

static void test_a_pause_causes_no_doubt(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    for (int i = 0; i < 10; i++) {
        /* The pause delays a ping, or else its response. */
        int32_t leader = brokers_active_controller(t);
        int32_t follower = leader % THREE_BROKERS + 1;
        assert_true(sim_run_until(t->sim, awaits_response, brokers_get(t, follower), 1000, 0));
        sim_node_stall(brokers_get(t, i % 2 == 0 ? leader : follower)->node, INT64_C(70000000));
        assert_false(sim_run_until(t->sim, any_doubts, t, 80000, 0));
    }
    three_brokers_free(t);
}

static void test_a_follower_leaves_retention_to_its_leader(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    int32_t follower = brokers_leader(t, "t") % THREE_BROKERS + 1;
    char name[] = {(char)('0' + follower), '\0'};
    brokers_set_topic_config(t, "t", "segment.ms", "1000");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, name, "log.retention.bytes", "0");
    brokers_run(t, SETTLE_MS);
    expect_start(t, 0);
    brokers_set_free_space(t, follower, 0);
    (void)brokers_produce_bytes(t, brokers_leader(t, "t"), "t", 100000);
    brokers_run(t, SETTLE_MS);
    assert_true(log_start(log_of(t, follower)) > 0);
    three_brokers_free(t);
}

/* After the restart, the records get the wall clock's time, as they would from a local producer. */
static void test_records_from_a_clock_in_doubt_do_not_fill_the_disk(void **state)
{
    (void)state;
    struct three_brokers *t = start(ONE_BROKER);
    set_clock(t, 1, DECADE_MS);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_produce(t, "t", 1);
    brokers_cycle_power(t);
    brokers_run(t, RETENTION_MS - SETTLE_MS);
    expect_start(t, 0);
    brokers_run(t, 2 * SETTLE_MS);
    assert_true(doubts(t, 1));
    expect_start(t, 4);
    three_brokers_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clock_jumps_change_no_epoch),
        cmocka_unit_test(test_records_expire_on_time_with_a_wrong_leader),
        cmocka_unit_test(test_doubt_survives_restarts_until_it_is_confirmed),
        cmocka_unit_test(test_a_confirmation_is_not_used_again),
        cmocka_unit_test(test_a_node_starts_with_a_wrong_clock),
        cmocka_unit_test(test_a_held_topic_outlasts_the_controllers_clock),
        cmocka_unit_test(test_offsets_outlast_the_coordinators_clock),
        cmocka_unit_test(test_a_step_of_all_clocks_needs_no_operator),
        cmocka_unit_test(test_a_month_of_downtime_needs_no_operator),
        cmocka_unit_test(test_a_pause_causes_no_doubt),
        cmocka_unit_test(test_a_follower_leaves_retention_to_its_leader),
        cmocka_unit_test(test_records_from_a_clock_in_doubt_do_not_fill_the_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
