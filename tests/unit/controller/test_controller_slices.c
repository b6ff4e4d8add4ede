/* Tests requests that take several turns. Kafka's controller appends a request's records as one
 * batch and runs one request at a time (QuorumController, 4.3.1); slices must not change that. */
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/create_topics.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { TOPICS = 20 };

struct slices {
    struct fixture fixture;
    int64_t broker_epoch;
    size_t batches_before;
    char names[TOPICS][16];
    struct create_topics_request_topic topics[TOPICS];
    struct create_topics_request request;
    struct fixture_call call;
};

/* Submits a CreateTopics request, which is then in its first slice. */
static int setup(void **state)
{
    struct slices *s = mem_zalloc(sizeof *s);
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    config.slice_items = 2;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    fixture_start(&s->fixture, &config, true);
    s->broker_epoch = fixture_add_broker(&s->fixture, 1, NULL);
    for (int i = 0; i < TOPICS; i++) {
        snprintf(s->names[i], sizeof s->names[i], "t%d", i);
        s->topics[i] = (struct create_topics_request_topic){
            .name = wire_str(s->names[i]), .num_partitions = 1, .replication_factor = 1};
    }
    s->request = (struct create_topics_request){.topics = {s->topics, TOPICS}};
    s->batches_before = s->fixture.count;
    fixture_submit(&s->fixture, &s->call, WIRE_CREATE_TOPICS, 7, &s->request);
    assert_int_equal(s->fixture.count, s->batches_before);
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct slices *s = *state;
    fixture_stop(&s->fixture);
    fixture_call_free(&s->call);
    mem_free(s);
    return 0;
}

static void settle(struct slices *s)
{
    sim_run_for(s->fixture.sim, 100);
    do {
        fixture_commit(&s->fixture);
    } while (s->fixture.committed < s->fixture.count);
}

static size_t topic_count(const struct slices *s)
{
    return image_topic_count(controller_image(s->fixture.controller));
}

static void assert_created_and_then_fenced(const struct slices *s)
{
    /* Each topic has a TopicRecord, a PartitionRecord and the row of its replication defaults. */
    assert_int_equal(s->fixture.batches[s->batches_before].records, 3 * TOPICS);
    for (int i = 0; i < TOPICS; i++) {
        assert_int_equal(fixture_partition(&s->fixture, s->names[i], 0)->leader, -1);
    }
}

static void test_later_requests_wait_for_one_batch(void **state)
{
    struct slices *s = *state;
    struct fixture_call again;
    struct fixture_call heartbeat;
    struct broker_heartbeat_request fence;
    wire_defaults(&wire_broker_heartbeat_request, &fence);
    fence.broker_id = 1;
    fence.broker_epoch = s->broker_epoch;
    fence.want_fence = true;
    fixture_submit(&s->fixture, &again, WIRE_CREATE_TOPICS, 7, &s->request);
    fixture_submit(&s->fixture, &heartbeat, WIRE_BROKER_HEARTBEAT, 1, &fence);
    while (topic_count(s) == 0) {
        assert_true(sim_step(s->fixture.sim));
    }
    assert_int_equal(topic_count(s), TOPICS);
    settle(s);
    assert_created_and_then_fenced(s);
    assert_int_equal(s->call.done + again.done + heartbeat.done, 3);
    assert_int_equal(again.response.create_topics.topics.items[TOPICS - 1].error_code,
                     KAFKA_TOPIC_ALREADY_EXISTS);
    fixture_call_free(&again);
    fixture_call_free(&heartbeat);
}

static void test_fencing_finishes_the_request_first(void **state)
{
    struct slices *s = *state;
    assert_true(controller_broker_died(s->fixture.controller, 1, s->broker_epoch, INT64_MAX, "x"));
    settle(s);
    assert_created_and_then_fenced(s);
}

static void test_cancelled_request_changes_nothing(void **state)
{
    struct slices *s = *state;
    struct fixture_call next;
    struct create_topics_request one = {.topics = {s->topics, 1}};
    fixture_submit(&s->fixture, &next, WIRE_CREATE_TOPICS, 7, &one);
    controller_cancel(s->fixture.controller, &s->call.call);
    settle(s);
    assert_int_equal(s->call.done, 0);
    assert_int_equal(next.done, 1);
    assert_int_equal(topic_count(s), 1);
    fixture_call_free(&next);
}

static void test_deactivation_rejects_every_request(void **state)
{
    struct slices *s = *state;
    struct fixture_call next;
    fixture_submit(&s->fixture, &next, WIRE_CREATE_TOPICS, 7, &s->request);
    controller_deactivate(s->fixture.controller);
    settle(s);
    assert_int_equal(s->call.done + next.done, 2);
    assert_int_equal(s->call.call.error_code, KAFKA_NOT_CONTROLLER);
    assert_int_equal(next.call.error_code, KAFKA_NOT_CONTROLLER);
    assert_int_equal(s->fixture.count, s->batches_before);
    fixture_call_free(&next);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_later_requests_wait_for_one_batch, setup, teardown),
        cmocka_unit_test_setup_teardown(test_fencing_finishes_the_request_first, setup, teardown),
        cmocka_unit_test_setup_teardown(test_cancelled_request_changes_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_deactivation_rejects_every_request, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
