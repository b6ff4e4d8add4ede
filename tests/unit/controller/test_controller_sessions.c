/* Tests broker session expiry and fencing. */
#include "tests/unit/controller/rig.h"

static const struct image *image_of(const struct rig *rig)
{
    return controller_committed_image(rig->controller);
}

static void heartbeats_keep_a_broker_alive(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    rig_broker(&rig, 2, NULL);
    assert_int_equal(rig_create(&rig, "a", 8, 2), 0);
    for (int i = 0; i < 5; i++) {
        sim_run_for(rig.sim, 2000);
        rig_commit(&rig);
        assert_int_equal(rig_heartbeat(&rig, 1, one, false, false, NULL), 0);
    }
    assert_false(image_broker(image_of(&rig), 1)->fenced);
    assert_true(image_broker(image_of(&rig), 2)->fenced);
    const struct image_topic *topic = image_topic_by_name(image_of(&rig), "a");
    for (int32_t p = 0; p < 8; p++) {
        assert_int_equal(topic->partitions[p]->leader, 1);
        assert_int_equal(topic->partitions[p]->isr.count, 1);
        assert_int_equal(topic->partitions[p]->replicas.count, 2);
    }
    rig_stop(&rig);
}

struct heard {
    struct rig *rig;
    struct broker_heartbeat_request request;
    struct rig_call call;
};

static void is_heard(void *ctx)
{
    struct heard *heard = ctx;
    rig_submit(heard->rig, &heard->call, WIRE_BROKER_HEARTBEAT, 1, &heard->request);
}

/* After an event-loop stall, broker 1's heartbeat is handled before the timer for broker 2's
 * expired session. */
static void the_heartbeats_of_others_do_not_prolong_a_session(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    struct heard heard = {.rig = &rig, .request = {.broker_id = 1}};
    heard.request.broker_epoch = rig_broker(&rig, 1, NULL);
    rig_broker(&rig, 2, NULL);
    sim_run_for(rig.sim, 8000);
    assert_int_equal(rig_heartbeat(&rig, 1, heard.request.broker_epoch, false, false, NULL), 0);
    sim_node_stall(rig.node, 2000000);
    sim_at(rig.sim, sim_now_us(rig.sim) + 1500000, is_heard, &heard);
    sim_run_for(rig.sim, 2500);
    rig_commit(&rig);
    assert_int_equal(heard.call.done, 1);
    rig_call_free(&heard.call);
    assert_false(image_broker(image_of(&rig), 1)->fenced);
    assert_true(image_broker(image_of(&rig), 2)->fenced);
    rig_stop(&rig);
}

static void a_new_leader_gives_every_broker_a_whole_session(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    rig_broker(&rig, 1, NULL);
    sim_run_for(rig.sim, 8000);
    controller_deactivate(rig.controller);
    rig.epoch = 2;
    controller_activate(rig.controller, 2);
    sim_run_for(rig.sim, 8000);
    rig_commit(&rig);
    assert_false(image_broker(image_of(&rig), 1)->fenced);
    sim_run_for(rig.sim, 1000);
    rig_commit(&rig);
    assert_true(image_broker(image_of(&rig), 1)->fenced);
    rig_stop(&rig);
}

/* A new controller shortens the sessions of brokers whose nodes the quorum has already found
 * unresponsive. */
static void who_was_silent_already_has_less_left(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    for (int32_t id = 1; id <= 3; id++) {
        rig_broker(&rig, id, NULL);
    }
    controller_deactivate(rig.controller);
    sim_run_for(rig.sim, 60000);
    rig.epoch = 2;
    controller_activate(rig.controller, 2);
    int64_t now_ms = env_now_ms(rig.env);
    controller_broker_silent(rig.controller, 1, now_ms - 3000);
    /* A session is shortened by at most half its timeout. */
    controller_broker_silent(rig.controller, 2, now_ms - 50000);
    controller_broker_silent(rig.controller, 9, now_ms - 50000);
    static const int fenced_at_ms[] = {6000, 4500, 9000};
    for (int at_ms = 100; at_ms <= 9100; at_ms += 100) {
        sim_run_for(rig.sim, 100);
        for (int32_t id = 1; id <= 3; id++) {
            bool fenced = image_broker(controller_image(rig.controller), id)->fenced;
            /* At the exact expiry time, the timer may or may not have fired. */
            if (at_ms != fenced_at_ms[id - 1]) {
                assert_int_equal(fenced, at_ms > fenced_at_ms[id - 1]);
            }
        }
    }
    rig_commit(&rig);
    rig_stop(&rig);
}

static void a_broker_known_to_have_died_is_fenced_now(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    int64_t two = rig_broker(&rig, 2, NULL);
    int32_t replicas[] = {1, 2};
    rig_create_on(&rig, "a", 1, replicas, 2);
    int64_t heard_ms = env_now_ms(rig.env);
    sim_run_for(rig.sim, 100);
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    size_t batches = rig.count;
    assert_false(controller_broker_died(rig.controller, 3, one, INT64_MAX, "unknown"));
    assert_false(
        controller_broker_died(rig.controller, 1, one - 1, INT64_MAX, "stale broker epoch"));
    assert_false(controller_broker_died(rig.controller, 2, two, heard_ms, "newer heartbeat"));
    assert_int_equal(rig.count, batches);
    assert_true(controller_broker_died(rig.controller, 1, one, env_now_ms(rig.env), "dead"));
    rig_commit(&rig);
    assert_true(image_broker(image_of(&rig), 1)->fenced);
    assert_int_equal(rig_partition(&rig, "a", 0)->leader, 2);
    assert_int_equal(rig_partition(&rig, "a", 0)->isr.count, 1);
    assert_false(controller_broker_died(rig.controller, 1, one, INT64_MAX, "already fenced"));
    /* A live broker that was wrongly reported dead is unfenced by its next heartbeat. */
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, false, NULL), 0);
    assert_false(image_broker(image_of(&rig), 1)->fenced);
    controller_deactivate(rig.controller);
    assert_false(controller_broker_died(rig.controller, 1, one, INT64_MAX, "inactive controller"));
    rig_stop(&rig);
}

static void collect_line(void *ctx, enum trace_level level, const char *line)
{
    (void)level;
    bytes_printf(ctx, "%s\n", line);
}

static void failures_are_logged_as_warnings(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    rig_broker(&rig, 1, NULL);
    int64_t two = rig_broker(&rig, 2, NULL);
    rig_create_on(&rig, "a", 2, (int32_t[]){1, 2}, 2);
    assert_int_equal(rig_heartbeat(&rig, 2, two, true, false, NULL), 0);
    struct bytes log = {0};
    *(struct trace *)(uintptr_t)env_trace(rig.env) = (struct trace){TRACE_WARN, collect_line, &log};
    sim_run_for(rig.sim, 9000);
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    assert_non_null(strstr((const char *)log.data, "fenced broker 1"));
    assert_non_null(strstr((const char *)log.data, "2 partition(s) went offline"));
    assert_null(strstr((const char *)log.data, "unclean"));
    rig_configure(&rig, IMAGE_RESOURCE_TOPIC, "a", "unclean.leader.election.enable", "true");
    assert_non_null(strstr((const char *)log.data, "unclean leader election for 2 partition(s)"));
    rig_stop(&rig);
    bytes_free(&log);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failures_are_logged_as_warnings),
        cmocka_unit_test(heartbeats_keep_a_broker_alive),
        cmocka_unit_test(the_heartbeats_of_others_do_not_prolong_a_session),
        cmocka_unit_test(a_new_leader_gives_every_broker_a_whole_session),
        cmocka_unit_test(who_was_silent_already_has_less_left),
        cmocka_unit_test(a_broker_known_to_have_died_is_fenced_now),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
