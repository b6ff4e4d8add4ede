/* Tests of the requests that only the controller serves. With ZooKeeper, every other broker answers
 * them with NOT_CONTROLLER. Source: KafkaApis of Apache Kafka 2.8.2. */
#include "common/wire/messages/create_topics.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/cluster_fixture.h"

static void create_topics(struct cluster_fixture *fx, struct completion *t)
{
    static const struct create_topics_request body;
    struct client_request request =
        client_request_of(WIRE_CREATE_TOPICS, &body, 5000, record_completion, t);
    cluster_send(fx->cluster, cluster_any(), &request, fx->now_ms);
    fixture_settle(fx);
}

static void without_forwarding_each_request_finds_the_controller(void **state)
{
    struct cluster_fixture *fx = *state;
    const char *const addresses[] = {[2] = "b2:9092", [3] = "b3:9092"};
    fake_versions_remove(&fx->versions, WIRE_DESCRIBE_QUORUM);
    fixture_set_brokers(fx, 3);
    for (int32_t controller = 2; controller <= 3; controller++) {
        struct completion t = {0};
        fx->metadata.controller_id = controller;
        create_topics(fx, &t);
        if (controller == 2) {
            fixture_accept(fx, "a:1");
        }
        fixture_respond_metadata(fx, "a:1");
        fixture_accept(fx, addresses[controller]);
        fixture_respond(fx, addresses[controller], WIRE_CREATE_TOPICS,
                        &(struct create_topics_response){0});
        assert_completed(&t, ERR_NONE, "");
    }
}

static void with_forwarding_any_broker_serves(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    create_topics(fx, &t);
    fixture_accept(fx, "a:1");
    fixture_respond(fx, "a:1", WIRE_CREATE_TOPICS, &(struct create_topics_response){0});
    assert_completed(&t, ERR_NONE, "");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, fixture_setup, fixture_teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(without_forwarding_each_request_finds_the_controller),
        TEST(with_forwarding_any_broker_serves),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
