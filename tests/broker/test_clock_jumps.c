/* Tests that a wrong wall clock causes no fencing, no election, no produce failure and no early
 * expiry, and that data still expires on time. */
#include "broker/env/trusted_clock.h"
#include "broker/log/log_internal.h"
#include "broker/log/state/segment_roll_retention_policy.h"
#include "broker/metadata/held_topics.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_acls.h"
#include "tests/broker/consumer_group_fixture.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

#define DAY_MS    INT64_C(86400000)
#define DECADE_MS (3650 * DAY_MS)

enum { RETENTION_MS = 120000, SETTLE_MS = 4000 };
enum { HOUR_MS = 60 * 60 * 1000, SLEW_PPM = 500, JUMPS = 300, JUMP_EVERY_MS = 70 };

struct seen_epochs {
    int32_t controller_epoch;
    int32_t leader_epoch;
    int32_t partition_epoch; /* Incremented by every ISR change. */
};

static struct seen_epochs read_epochs(struct three_brokers *t)
{
    const struct image_partition *partition = brokers_partition(t, 1, "t");
    return (struct seen_epochs){quorum_epoch(brokers_get(t, 1)->broker->quorum),
                                partition->leader_epoch, partition->partition_epoch};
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
    struct seen_epochs before = read_epochs(t);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        disturb_clock(t, brokers_get(t, id)->node);
        struct seen_epochs now = read_epochs(t);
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
    return clock_is_in_doubt(env_of(t, id)->trusted_clock->state) ||
           clock_unproven_ms(env_of(t, id)) != 0;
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
        7, count,
        (const char *[]){
            "log.retention.check.interval.ms=500",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true", NULL});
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
                assert_true(count == ONE_BROKER || (shown->doubted_clock_count == 1 &&
                                                    shown->doubted_clocks[0] == leader));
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

static void test_a_restart_does_not_confirm_a_step_back(void **state)
{
    (void)state;
    struct three_brokers *t = start(ONE_BROKER);
    set_clock(t, 1, -DECADE_MS);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, SETTLE_MS);
    assert_true(doubts(t, 1));
    three_brokers_free(t);
}

/* An error of less than an hour looks like a short stop, so only the other nodes reveal it. */
static void test_a_slightly_wrong_clock_waits_for_its_peers(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    set_clock(t, 1, HOUR_MS / 2);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        brokers_kill(t, id);
        brokers_start_async(t, id);
    }
    for (int elapsed_ms = 0; elapsed_ms < 20000; elapsed_ms += 10) {
        brokers_run(t, 10);
        const struct trusted_clock *clock = env_of(t, 1)->trusted_clock;
        assert_true(clock == NULL || clock->state != CLOCK_TRUSTED);
    }
    assert_true(doubts(t, 1));
    expect_start(t, 0);
    three_brokers_free(t);
}

/* Records without timestamps expire by the time of their segment's last write. */
static void test_a_file_written_in_the_past_keeps_its_age(UNUSED void **state)
{
    struct three_brokers *t = start(ONE_BROKER);
    set_clock(t, 1, -DECADE_MS);
    brokers_run(t, SETTLE_MS);
    brokers_produce(t, "t", 1);
    int64_t written_ms = log_active_segment(log_of(t, 1))->modified_ms;
    set_clock(t, 1, 0);
    for (int i = 0; i < 2; i++) {
        brokers_run(t, 5 * SETTLE_MS);
        brokers_stop(t, 1);
        brokers_start(t, 1);
        assert_in_range(log_active_segment(log_of(t, 1))->modified_ms, written_ms - SETTLE_MS,
                        written_ms + SETTLE_MS);
    }
    three_brokers_free(t);
}

/* The other nodes have leapt back, so none of them reports a proven time. */
static void test_a_new_node_stores_no_time_from_the_past(UNUSED void **state)
{
    struct three_brokers *t = start(THREE_BROKERS);
    brokers_stop(t, 3);
    sim_disk_remove(brokers_get(t, 3)->node, "/data/a/.barnabas-clock");
    set_clock(t, 1, -DECADE_MS);
    set_clock(t, 2, -DECADE_MS);
    brokers_run(t, 4 * SETTLE_MS);
    for (int i = 0; i < 2; i++) {
        brokers_start(t, 3);
        brokers_run(t, SETTLE_MS);
        assert_true(env_of(t, 3)->trusted_clock->has_majority);
        assert_int_equal(env_retention_start_ms(env_of(t, 3)), env_wall_ms(env_of(t, 3)));
        brokers_stop(t, 3);
    }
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
        sim_node_wall_offset(f->broker->node, MIN(*jump_ms, 0));
        assert_int_equal(commit(f, 9, "", -1, 1), KAFKA_NONE);
        sim_node_wall_offset(f->broker->node, MAX(*jump_ms, 0));
        wait_ms(f, 100000);
        assert_int_equal(fetch_offset(f, NULL, -1), 7);
        wait_ms(f, 100000);
        assert_int_not_equal(fetch_offset(f, NULL, -1), 7);
        group_fixture_free(f);
    }
}

static void set_delay(struct three_brokers *t, const char *delay_ms)
{
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "clock.trust.delay.ms", delay_ms);
}

static void set_all_clocks(struct three_brokers *t, int64_t offset_ms)
{
    for (int32_t id = 1; id <= t->count; id++) {
        set_clock(t, id, offset_ms);
        brokers_run(t, 1000);
    }
}

static void test_a_brief_error_of_the_time_server_expires_nothing(void **state)
{
    (void)state;
    FOR_EACH(jump_ms, decades_ms, 2) {
        struct three_brokers *t = start(THREE_BROKERS);
        struct uuid before = brokers_create_topic(t, "before");
        struct uuid during = brokers_create_topic(t, "during");
        brokers_delete_topic(t, "before");
        set_all_clocks(t, *jump_ms);
        brokers_run(t, SETTLE_MS);
        assert_int_equal(env_timestamp_ms(env_of(t, 1)), env_wall_ms(env_of(t, 1)));
        brokers_delete_topic(t, "during");
        set_all_clocks(t, 0);
        brokers_run(t, SETTLE_MS);
        const struct image *image = brokers_get(t, 1)->broker->image;
        assert_true(held_topic_exists(image, &before) && held_topic_exists(image, &during));
        assert_false(doubts(t, 1) || doubts(t, 2) || doubts(t, 3));
        expect_start(t, 0);
        three_brokers_free(t);
    }
}

static void test_a_step_of_all_clocks_needs_no_operator(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    set_delay(t, "10000");
    set_clock(t, 1, DAY_MS);
    set_clock(t, 2, DAY_MS);
    brokers_run(t, 20000);
    assert_true(doubts(t, 1) && doubts(t, 2) && !doubts(t, 3));
    set_clock(t, 3, DAY_MS);
    brokers_run(t, 2 * SETTLE_MS);
    assert_true(doubts(t, 1) && doubts(t, 2) && doubts(t, 3));
    expect_start(t, 0);
    brokers_run(t, 2 * SETTLE_MS);
    assert_false(doubts(t, 1) || doubts(t, 2) || doubts(t, 3));
    expect_start(t, 3);
    three_brokers_free(t);
}

static void test_a_month_of_downtime_needs_no_operator(void **state)
{
    (void)state;
    for (int count = ONE_BROKER; count <= THREE_BROKERS; count += 2) {
        struct three_brokers *t = start(count);
        set_delay(t, "30000");
        for (int32_t id = 1; id <= count; id++) {
            set_clock(t, id, 30 * DAY_MS);
        }
        for (int run = 0; run < 2; run++) { /* The delay counts across a crash. */
            expect_start(t, 0);
            brokers_cycle_power(t);
            brokers_run(t, 25000);
        }
        for (int32_t id = 1; id <= count; id++) {
            assert_false(doubts(t, id));
        }
        expect_start(t, 3);
        three_brokers_free(t);
    }
}

static void test_a_node_that_returns_to_a_running_cluster_does_not_wait(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    brokers_stop(t, 3);
    set_all_clocks(t, 30 * DAY_MS);
    brokers_run(t, 4 * SETTLE_MS);
    confirm(t, 1);
    brokers_run(t, 2 * CLOCK_TOLERANCE_MS);
    brokers_start(t, 3);
    brokers_run(t, SETTLE_MS);
    assert_false(doubts(t, 3));
    three_brokers_free(t);
}

static void test_a_new_node_adopts_the_proven_time(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    brokers_stop(t, 3);
    sim_disk_remove(brokers_get(t, 3)->node, "/data/a/.barnabas-clock");
    set_all_clocks(t, 30 * DAY_MS);
    brokers_run(t, 4 * SETTLE_MS);
    brokers_start(t, 3);
    brokers_run(t, SETTLE_MS);
    assert_true(doubts(t, 1) && doubts(t, 2) && doubts(t, 3));
    expect_start(t, 0);
    three_brokers_free(t);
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

static void deny_describe(struct three_brokers *t, int32_t via_id)
{
    LOCAL_ARENA(arena);
    struct create_acls_request *acls = request_new(WIRE_CREATE_ACLS, &arena);
    *ITEMS_NEW(&arena, acls->creations, 1) =
        (__typeof__(*acls->creations.items)){.resource_type = ACL_TOPIC,
                                             .resource_name = wire_str("t"),
                                             .resource_pattern_type = ACL_LITERAL,
                                             .principal = wire_str("User:*"),
                                             .host = wire_str("*"),
                                             .operation = ACL_DESCRIBE,
                                             .permission_type = ACL_DENY};
    struct raw_conn *c = raw_conn_new(brokers_get(t, via_id));
    raw_conn_call(c, WIRE_CREATE_ACLS, 3, acls, &arena);
    raw_conn_free(c);
}

static void test_a_follower_leaves_retention_to_its_leader(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        brokers_stop(t, id);
        assert_int_equal(
            broker_settings_set(brokers_get(t, id)->settings, "super.users=User:a", NULL),
            ERR_NONE);
        brokers_start(t, id);
        brokers_await_isr(t, id, "t", THREE_BROKERS);
    }
    int32_t follower = brokers_leader(t, "t") % THREE_BROKERS + 1;
    char name[] = {(char)('0' + follower), '\0'};
    brokers_set_topic_config(t, "t", "segment.ms", "1000");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, name, "log.retention.bytes", "0");
    brokers_run(t, SETTLE_MS);
    expect_start(t, 0);
    brokers_set_free_space(t, follower, 0);
    (void)brokers_produce_bytes(t, brokers_leader(t, "t"), "t", 100000);
    brokers_run(t, SETTLE_MS);
    assert_false(log_end(log_of(t, follower)) > 3);
    expect_start(t, 0);
    deny_describe(t, brokers_leader(t, "t")); /* A broker needs only ClusterAction. */
    brokers_run(t, RETENTION_MS);
    assert_int_equal(log_start(log_of(t, follower)), 3);
    three_brokers_free(t);
}

/* From the third run on, the full nodes also crash. The order of their starts decides which one is
 * elected, and a former follower must first copy the records that it lacks. */
static void test_a_full_cluster_recovers_by_retention(void **state)
{
    (void)state;
    for (int i = 0; i < 6; i++) {
        struct three_brokers *t = start(i == 0 || i == 2 ? ONE_BROKER : THREE_BROKERS);
        int32_t leader = brokers_leader(t, "t");
        brokers_set_topic_config(t, "t", "segment.ms", "1000");
        for (int n = 0; n < 10; n++) {
            assert_int_equal(brokers_produce_bytes(t, leader, "t", 500000), KAFKA_NONE);
        }
        brokers_run(t, 4 * SETTLE_MS); /* Retention needs a stored high watermark after a crash. */
        for (int32_t id = 1; id <= t->count; id++) {
            brokers_set_free_space(t, id, id == leader && i >= 3 ? 1 << 30 : 50000);
        }
        for (int n = 0; n < 3; n++) {
            (void)brokers_produce_bytes(t, leader, "t", 100000);
        }
        for (int32_t id = 1; id <= t->count && i >= 2; id++) {
            brokers_kill(t, id);
        }
        for (int32_t id = 1; id <= t->count && i >= 2; id++) {
            brokers_start_async(t, (id + i) % t->count + 1);
            brokers_run(t, 1000);
        }
        brokers_run(t, RETENTION_MS + 60000);
        brokers_await_isr(t, 1, "t", t->count);
        assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", 500000), KAFKA_NONE);
        brokers_produce(t, "t", 1);
        for (int32_t id = 1; id <= t->count; id++) {
            assert_in_range(log_bytes(log_of(t, id)), 500000, 1000000);
        }
        three_brokers_free(t);
    }
}

/* Makes a single node trust a clock that is wrong by `error_ms`, and then corrects the clock. */
static void correct_after_wrong_start(struct three_brokers *t, int64_t error_ms)
{
    set_clock(t, 1, error_ms);
    brokers_run(t, 1000);
    confirm(t, 1);
    assert_false(doubts(t, 1));
    set_clock(t, 1, 0);
    brokers_run(t, 1000);
    assert_true(doubts(t, 1));
}

static void test_what_is_written_after_a_correction_is_kept(void **state)
{
    (void)state;
    FOR_EACH(error_ms, decades_ms, 2) {
        struct three_brokers *t = start(ONE_BROKER);
        brokers_run(t, RETENTION_MS + SETTLE_MS);
        correct_after_wrong_start(t, *error_ms);
        brokers_produce(t, "t", 1);
        struct uuid held = brokers_create_topic(t, "held");
        brokers_delete_topic(t, "held");
        confirm(t, 1);
        brokers_run(t, RETENTION_MS - 3 * SETTLE_MS);
        assert_false(doubts(t, 1));
        assert_true(held_topic_exists(brokers_get(t, 1)->broker->image, &held));
        expect_start(t, 3);
        brokers_run(t, 3 * SETTLE_MS);
        expect_start(t, 4);
        three_brokers_free(t);
    }
}

/* Restarts keep the monotonic clock from ever showing the age of a segment. */
static void test_a_timestamp_from_the_future_does_not_stop_retention(void **state)
{
    (void)state;
    struct three_brokers *t = start(ONE_BROKER);
    brokers_set_topic_config(t, "t", "segment.ms", "1000");
    set_clock(t, 1, DECADE_MS);
    brokers_run(t, 1000);
    brokers_produce(t, "t", 1);
    set_clock(t, 1, 0);
    brokers_run(t, RETENTION_MS / 2);
    brokers_produce(t, "t", 1);
    for (int i = 0; i < 2; i++) {
        brokers_stop(t, 1);
        brokers_start(t, 1);
        assert_true(log_start(log_of(t, 1)) <= 3);
        brokers_run(t, RETENTION_MS / 2 + SETTLE_MS);
    }
    expect_start(t, 5);
    three_brokers_free(t);
}

static void test_the_retention_of_misdated_segments(void **state)
{
    (void)state;
    /* A letter is a segment. Its timestamp is in the future (f, or F if the monotonic clock shows
     * that it has expired), old (o, or b if it was written just now), or recent (r). e is empty. */
    static const struct {
        const char *segments;
        int64_t after_max_ms; /* -1 stands for LogAppendTime. */
        int64_t start;
    } cases[] = {{"fr", -1, 0},      {"Fr", -1, 1},       {"ofr", -1, 1},     {"ffor", -1, 3},
                 {"fe", -1, 0},      {"fb", -1, 2},       {"fb", HOUR_MS, 0}, {"fobr", HOUR_MS, 3},
                 {"Fb", HOUR_MS, 2}, {"Fo", INT64_MAX, 0}};
    const int64_t now_ms = 5 * DECADE_MS;
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct segment segments[4];
        struct segment *list[4];
        struct log_config config = {.retention_ms = RETENTION_MS,
                                    .log_append_time = c->after_max_ms < 0,
                                    .timestamp_after_max_ms = c->after_max_ms};
        struct log_view view = {.config = &config,
                                .segments = list,
                                .now_ms = now_ms,
                                .latest_ms = now_ms,
                                .monotonic_ms = DAY_MS};
        for (int64_t i = 0; c->segments[i] != 0; i++) {
            char kind = c->segments[i];
            int64_t time_ms = now_ms + (strchr("fF", kind) ? DECADE_MS : kind == 'r' ? 0 : -DAY_MS);
            segments[i] = (struct segment){.base_offset = i,
                                           .end_offset = i + (kind != 'e'),
                                           .size = kind != 'e',
                                           .max_timestamp = time_ms,
                                           .modified_ms = kind == 'b' ? now_ms : time_ms,
                                           .unchanged_since_ms = kind == 'F' ? 1 : DAY_MS};
            list[view.segment_count++] = &segments[i];
        }
        if (policy_start_by_time(&view, INT64_MAX) != c->start) {
            fail_msg("case %td", c - cases);
        }
    }
}

static void test_a_silent_node_confirms_no_step(void **state)
{
    (void)state;
    struct three_brokers *t = start(THREE_BROKERS);
    set_clock(t, 1, DECADE_MS);
    set_clock(t, 2, DECADE_MS);
    brokers_stop(t, 3);
    for (int32_t id = 1; id <= 3; id++) {
        brokers_run(t, 20000);
        assert_true(doubts(t, 1) && doubts(t, 2));
        assert_int_equal(log_start(log_of(t, 1)), 0);
        if (id < 3) {
            brokers_kill(t, id);
            brokers_start(t, id);
        }
    }
    confirm(t, 1);
    assert_false(doubts(t, 1) || doubts(t, 2));
    three_brokers_free(t);
}

static void test_offsets_outlast_a_confirmation(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct broker *broker = f->broker->broker;
    char now[24];
    wait_ms(f, SETTLE_MS);
    sim_node_wall_offset(f->broker->node, DECADE_MS);
    wait_ms(f, SETTLE_MS);
    assert_int_equal(commit(f, 9, "", -1, 1), KAFKA_NONE);
    snprintf(now, sizeof now, "%" PRId64, env_wall_ms(broker->env));
    assert_int_equal(settings_override(broker->settings->values, "clock.confirmed.time.ms",
                                       SETTING_LAYER_BROKER, now, NULL),
                     ERR_NONE);
    wait_ms(f, 100000);
    assert_int_equal(broker->env->trusted_clock->state, CLOCK_TRUSTED);
    assert_int_equal(fetch_offset(f, NULL, -1), 7);
    group_fixture_free(f);
}

static void test_offsets_outlast_the_correction_of_a_step_back(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    wait_ms(f, SETTLE_MS);
    sim_node_wall_offset(f->broker->node, -DECADE_MS);
    wait_ms(f, SETTLE_MS);
    assert_int_equal(commit(f, 9, "", -1, 1), KAFKA_NONE);
    sim_node_wall_offset(f->broker->node, 0);
    wait_ms(f, 100000);
    assert_int_equal(fetch_offset(f, NULL, -1), 7);
    group_fixture_free(f);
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

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clock_jumps_change_no_epoch),
        SLOW_TEST(cmocka_unit_test(test_records_expire_on_time_with_a_wrong_leader)),
        cmocka_unit_test(test_doubt_survives_restarts_until_it_is_confirmed),
        cmocka_unit_test(test_a_restart_does_not_confirm_a_step_back),
        cmocka_unit_test(test_a_slightly_wrong_clock_waits_for_its_peers),
        cmocka_unit_test(test_a_file_written_in_the_past_keeps_its_age),
        cmocka_unit_test(test_a_new_node_stores_no_time_from_the_past),
        cmocka_unit_test(test_a_confirmation_is_not_used_again),
        SLOW_TEST(cmocka_unit_test(test_a_node_starts_with_a_wrong_clock)),
        SLOW_TEST(cmocka_unit_test(test_a_held_topic_outlasts_the_controllers_clock)),
        cmocka_unit_test(test_offsets_outlast_the_coordinators_clock),
        cmocka_unit_test(test_a_brief_error_of_the_time_server_expires_nothing),
        cmocka_unit_test(test_a_step_of_all_clocks_needs_no_operator),
        SLOW_TEST(cmocka_unit_test(test_a_node_that_returns_to_a_running_cluster_does_not_wait)),
        cmocka_unit_test(test_a_new_node_adopts_the_proven_time),
        cmocka_unit_test(test_a_month_of_downtime_needs_no_operator),
        SLOW_TEST(cmocka_unit_test(test_a_pause_causes_no_doubt)),
        SLOW_TEST(cmocka_unit_test(test_a_follower_leaves_retention_to_its_leader)),
        SLOW_TEST(cmocka_unit_test(test_a_full_cluster_recovers_by_retention)),
        cmocka_unit_test(test_what_is_written_after_a_correction_is_kept),
        cmocka_unit_test(test_a_timestamp_from_the_future_does_not_stop_retention),
        cmocka_unit_test(test_the_retention_of_misdated_segments),
        cmocka_unit_test(test_a_silent_node_confirms_no_step),
        cmocka_unit_test(test_offsets_outlast_the_correction_of_a_step_back),
        cmocka_unit_test(test_offsets_outlast_a_confirmation),
        cmocka_unit_test(test_records_from_a_clock_in_doubt_do_not_fill_the_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
