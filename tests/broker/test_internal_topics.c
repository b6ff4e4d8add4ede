/* Tests the replication factor with which __consumer_offsets and __transaction_state are created.
 * With fewer brokers than that factor, Apache Kafka 4.4.0 returns COORDINATOR_NOT_AVAILABLE and
 * creates nothing. Barnabas does so only if the factor is set; see test_default_replication.c. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/init_producer_id.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

#define VOTER    "1@10.0.0.1:9093"
#define COMBINED "broker,controller"

static const char *const topics[] = {"__consumer_offsets", "__transaction_state"};

/* Looks for both kinds of coordinator, and checks the replicas of their topics; 0 means no topic.
 */
static void expect_replicas(struct one_broker *b, int32_t expected)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(b);
    /* Apache Kafka 4.4.0 returns NOT_COORDINATOR before the topics exist. */
    struct heartbeat_request heartbeat = {
        .group_id = wire_str("g"), .member_id = wire_str("m"), .group_instance_id = WIRE_STR_NULL};
    const struct heartbeat_response *member =
        raw_conn_call(c, WIRE_HEARTBEAT, 3, &heartbeat, &arena);
    assert_int_equal(member->error_code, KAFKA_NOT_COORDINATOR);
    struct init_producer_id_request *init = request_new(WIRE_INIT_PRODUCER_ID, &arena);
    init->transactional_id = wire_str("t");
    init->transaction_timeout_ms = 1000;
    const struct init_producer_id_response *producer =
        raw_conn_call(c, WIRE_INIT_PRODUCER_ID, 1, init, &arena);
    assert_int_equal(producer->error_code, KAFKA_NOT_COORDINATOR);
    for (int8_t type = 0; type < 2; type++) {
        struct find_coordinator_request *request = request_new(WIRE_FIND_COORDINATOR, &arena);
        request->key = wire_str("key");
        request->key_type = type;
        raw_conn_call(c, WIRE_FIND_COORDINATOR, 2, request, &arena);
        one_broker_run(b, 2000);
        const struct find_coordinator_response *response =
            raw_conn_call(c, WIRE_FIND_COORDINATOR, 2, request, &arena);
        assert_int_equal(response->error_code,
                         expected > 0 ? KAFKA_NONE : KAFKA_COORDINATOR_NOT_AVAILABLE);
        one_broker_run(b, 1000);
        const struct image_topic *topic = image_topic_by_name(b->broker->image, topics[type]);
        assert_int_equal(topic != NULL ? topic->partitions[0]->replicas.count : 0, expected);
    }
    raw_conn_free(c);
    arena_free(&arena);
}

static struct one_broker *add_ready(struct nodes *t, int32_t id, const char *roles,
                                    const char *settings)
{
    struct one_broker *b = nodes_add(t, id, roles, settings);
    assert_true(nodes_await(b));
    one_broker_run(b, 1000);
    return b;
}

static void the_first_broker_waits_for_the_others_if_the_factor_is_set(void **state)
{
    (void)state;
    const char *set =
        "offsets.topic.replication.factor=3\ntransaction.state.log.replication.factor=3";
    struct nodes *t = nodes_new(1, VOTER);
    add_ready(t, 1, "controller", NULL);
    struct one_broker *first = add_ready(t, 2, "broker", set);
    expect_replicas(first, 0);
    add_ready(t, 3, "broker", set);
    expect_replicas(first, 0);
    add_ready(t, 4, "broker", set);
    expect_replicas(first, 3);
    nodes_free(t);
}

static void two_brokers_get_two_replicas(void **state)
{
    (void)state;
    struct nodes *t = nodes_new(2, VOTER);
    struct one_broker *voter = add_ready(t, 1, COMBINED, NULL);
    add_ready(t, 2, "broker", NULL);
    expect_replicas(voter, 2);
    nodes_free(t);
}

static void the_topics_of_a_single_node_grow_with_the_cluster(void **state)
{
    (void)state;
    struct nodes *t = nodes_new(4, VOTER);
    struct one_broker *single = add_ready(t, 1, COMBINED, NULL);
    expect_replicas(single, 1);
    for (int32_t id = 2; id <= 4; id++) {
        add_ready(t, id, "broker", NULL);
        one_broker_run(single, 20000);
        FOR_EACH(name, topics, ARRAY_LENGTH(topics)) {
            const struct image_topic *topic = image_topic_by_name(single->broker->image, *name);
            assert_int_equal(topic->partitions[0]->isr.count, MIN(id, 3));
        }
    }
    nodes_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_broker_waits_for_the_others_if_the_factor_is_set),
        cmocka_unit_test(two_brokers_get_two_replicas),
        cmocka_unit_test(the_topics_of_a_single_node_grow_with_the_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
