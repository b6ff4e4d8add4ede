/* Tests broker session expiry and fencing. */
#include "common/wire/messages/broker_heartbeat.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

static const struct image *image_of(const struct fixture *fixture)
{
    return controller_committed_image(fixture->controller);
}

static void heartbeats_keep_a_broker_alive(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    fixture_add_broker(&fixture, 2, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 8, 2), 0);
    for (int i = 0; i < 5; i++) {
        sim_run_for(fixture.sim, 2000);
        fixture_commit(&fixture);
        assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, false, NULL), 0);
    }
    assert_false(image_broker(image_of(&fixture), 1)->fenced);
    assert_true(image_broker(image_of(&fixture), 2)->fenced);
    const struct image_topic *topic = image_topic_by_name(image_of(&fixture), "a");
    for (int32_t p = 0; p < 8; p++) {
        assert_int_equal(topic->partitions[p]->leader, 1);
        assert_int_equal(topic->partitions[p]->isr.count, 1);
        assert_int_equal(topic->partitions[p]->replicas.count, 2);
    }
    fixture_stop(&fixture);
}

struct delayed_heartbeat {
    struct fixture *fixture;
    struct broker_heartbeat_request request;
    struct fixture_call call;
};

static void submit_heartbeat(void *ctx)
{
    struct delayed_heartbeat *heartbeat = ctx;
    fixture_submit(heartbeat->fixture, &heartbeat->call, WIRE_BROKER_HEARTBEAT, 1,
                   &heartbeat->request);
}

/* Broker 2's session expires during an event-loop stall. It must still be fenced if the controller
 * handles a heartbeat from broker 1 before the expiry timer. */
static void the_heartbeats_of_others_do_not_prolong_a_session(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    struct delayed_heartbeat heartbeat = {.fixture = &fixture, .request = {.broker_id = 1}};
    heartbeat.request.broker_epoch = fixture_add_broker(&fixture, 1, NULL);
    fixture_add_broker(&fixture, 2, NULL);
    sim_run_for(fixture.sim, 8000);
    assert_int_equal(
        fixture_heartbeat(&fixture, 1, heartbeat.request.broker_epoch, false, false, NULL), 0);
    sim_node_stall(fixture.node, 2000000);
    sim_at(fixture.sim, sim_now_us(fixture.sim) + 1500000, submit_heartbeat, &heartbeat);
    sim_run_for(fixture.sim, 2500);
    fixture_commit(&fixture);
    assert_int_equal(heartbeat.call.done, 1);
    fixture_call_free(&heartbeat.call);
    assert_false(image_broker(image_of(&fixture), 1)->fenced);
    assert_true(image_broker(image_of(&fixture), 2)->fenced);
    fixture_stop(&fixture);
}

static void new_controller_gives_every_broker_a_full_session(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    sim_run_for(fixture.sim, 8000);
    controller_deactivate(fixture.controller);
    fixture.epoch = 2;
    controller_activate(fixture.controller, 2);
    sim_run_for(fixture.sim, 8000);
    fixture_commit(&fixture);
    assert_false(image_broker(image_of(&fixture), 1)->fenced);
    sim_run_for(fixture.sim, 1000);
    fixture_commit(&fixture);
    assert_true(image_broker(image_of(&fixture), 1)->fenced);
    fixture_stop(&fixture);
}

/* After a controller failover, a broker is fenced sooner if the Raft layer reports that its node
 * was already unresponsive. The time without contact is deducted from its session. */
static void unresponsive_voter_gets_a_shorter_session(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    for (int32_t id = 1; id <= 3; id++) {
        fixture_add_broker(&fixture, id, NULL);
    }
    controller_deactivate(fixture.controller);
    sim_run_for(fixture.sim, 60000);
    fixture.epoch = 2;
    controller_activate(fixture.controller, 2);
    int64_t now_ms = env_now_ms(fixture.env);
    controller_broker_unresponsive(fixture.controller, 1, now_ms - 3000);
    /* A session is shortened by at most half its timeout. */
    controller_broker_unresponsive(fixture.controller, 2, now_ms - 50000);
    controller_broker_unresponsive(fixture.controller, 9, now_ms - 50000);
    static const int fenced_at_ms[] = {6000, 4500, 9000};
    for (int at_ms = 100; at_ms <= 9100; at_ms += 100) {
        sim_run_for(fixture.sim, 100);
        for (int32_t id = 1; id <= 3; id++) {
            bool fenced = image_broker(controller_image(fixture.controller), id)->fenced;
            /* At the exact expiry time, the timer may or may not have fired. */
            if (at_ms != fenced_at_ms[id - 1]) {
                assert_int_equal(fenced, at_ms > fenced_at_ms[id - 1]);
            }
        }
    }
    fixture_commit(&fixture);
    fixture_stop(&fixture);
}

static void a_broker_known_to_have_died_is_fenced_now(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    int64_t two = fixture_add_broker(&fixture, 2, NULL);
    int32_t replicas[] = {1, 2};
    fixture_create_topic_on(&fixture, "a", 1, replicas, 2);
    int64_t heartbeat_ms = env_now_ms(fixture.env);
    sim_run_for(fixture.sim, 100);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    size_t batches = fixture.count;
    assert_false(controller_broker_died(fixture.controller, 3, one, INT64_MAX, "unknown"));
    assert_false(
        controller_broker_died(fixture.controller, 1, one - 1, INT64_MAX, "stale broker epoch"));
    assert_false(
        controller_broker_died(fixture.controller, 2, two, heartbeat_ms, "newer heartbeat"));
    assert_int_equal(fixture.count, batches);
    assert_true(
        controller_broker_died(fixture.controller, 1, one, env_now_ms(fixture.env), "dead"));
    fixture_commit(&fixture);
    assert_true(image_broker(image_of(&fixture), 1)->fenced);
    assert_int_equal(fixture_partition(&fixture, "a", 0)->leader, 2);
    assert_int_equal(fixture_partition(&fixture, "a", 0)->isr.count, 1);
    assert_false(controller_broker_died(fixture.controller, 1, one, INT64_MAX, "already fenced"));
    /* A live broker that was wrongly reported dead is unfenced by its next heartbeat. */
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, false, NULL), 0);
    assert_false(image_broker(image_of(&fixture), 1)->fenced);
    controller_deactivate(fixture.controller);
    assert_false(
        controller_broker_died(fixture.controller, 1, one, INT64_MAX, "inactive controller"));
    fixture_stop(&fixture);
}

static void collect_line(void *ctx, const struct logger_record *record)
{
    bytes_printf(ctx, "%s\n", record->message);
}

static void failures_are_logged_as_warnings(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    int64_t two = fixture_add_broker(&fixture, 2, NULL);
    fixture_create_topic_on(&fixture, "a", 2, (int32_t[]){1, 2}, 2);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, true, false, NULL), 0);
    struct bytes log = {0};
    *(struct logger *)(uintptr_t)env_logger(fixture.env) =
        (struct logger){.level = LOGGER_WARN, .sink = collect_line, .ctx = &log};
    sim_run_for(fixture.sim, 9000);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_non_null(strstr((const char *)log.data, "fenced broker 1"));
    assert_non_null(strstr((const char *)log.data, "2 partitions went offline"));
    assert_null(strstr((const char *)log.data, "unclean"));
    fixture_configure(&fixture, IMAGE_RESOURCE_TOPIC, "a", "unclean.leader.election.enable",
                      "true");
    assert_non_null(strstr((const char *)log.data, "unclean leader election for 2 partitions"));
    fixture_stop(&fixture);
    bytes_free(&log);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failures_are_logged_as_warnings),
        cmocka_unit_test(heartbeats_keep_a_broker_alive),
        cmocka_unit_test(the_heartbeats_of_others_do_not_prolong_a_session),
        cmocka_unit_test(new_controller_gives_every_broker_a_full_session),
        cmocka_unit_test(unresponsive_voter_gets_a_shorter_session),
        cmocka_unit_test(a_broker_known_to_have_died_is_fenced_now),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
