/* Tests of controller endpoints, listeners that unexpectedly require SASL, and unreachable
 * advertised addresses. */
#include <string.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/cluster_fixture.h"

static void respond_with_controllers(struct cluster_fixture *fx, const char *name)
{
    enum { CONTROLLERS = 2 };
    struct describe_cluster_response_broker nodes[] = {
        {.broker_id = 7, .host = wire_str("c7"), .port = 9093, .rack = WIRE_STR_NULL},
        {.broker_id = 8, .host = wire_str("c8"), .port = 9093, .rack = WIRE_STR_NULL}};
    struct describe_cluster_response r = describe_response("quorum");
    struct describe_cluster_request body;
    struct arena arena = {0};
    struct fake_request q = fixture_take_request(fx, name, WIRE_DESCRIBE_CLUSTER);
    fake_decode(&q, &body, &arena);
    assert_int_equal(body.endpoint_type, CONTROLLERS);
    r.endpoint_type = CONTROLLERS;
    r.controller_id = 8;
    r.brokers.items = nodes;
    r.brokers.count = 2;
    struct buf *frame = fake_response(&q, &r);
    fake_drop(&q);
    arena_free(&arena);
    fixture_deliver(fx, name, frame);
}

/* Controllers are discovered with DescribeCluster instead of Metadata (KIP-919). */
static void controllers_are_discovered(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fake_versions_remove(&fx->versions, WIRE_METADATA);
    fixture_send(fx, cluster_broker(8), &t, 5000);
    fixture_accept(fx, "a:1");
    assert_true(cluster_uses_controller_endpoints(fx->cluster));
    respond_with_controllers(fx, "a:1");
    assert_int_equal(cluster_controller_id(fx->cluster), 8);
    fixture_accept(fx, "c8:9093");
    fixture_respond_describe(fx, "c8:9093", "c");
    assert_completed(&t, ERR_NONE, "");
    fixture_send(fx, cluster_broker(9), &u, 5000); /* an unknown ID triggers rediscovery */
    respond_with_controllers(fx, "a:1");
    assert_completed(&u, ERR_NOT_FOUND, "broker 9 is not in the cluster");
}

static void broker_is_not_mistaken_for_controller(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "a:1");
    assert_false(cluster_uses_controller_endpoints(fx->cluster));
}

static void early_disconnect_suggests_sasl(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_disconnect(fx, "a:1", ERR_CLOSED, "peer closed the connection");
    assert_completed(&t, ERR_CLOSED,
                     "a:1: peer closed the connection after the first request was sent: the "
                     "listener may require SASL");
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "b:2");
    fixture_respond_describe(fx, "b:2", "c");
    fixture_send(fx, cluster_any(), &u, 5000);
    /* This broker has already served a request, so its disconnect is an ordinary connection error
     * and not a sign that the listener requires SASL. */
    fixture_disconnect(fx, "b:2", ERR_CLOSED, "peer closed the connection");
    assert_completed(&u, ERR_CLOSED, "b:2: peer closed the connection");
}

static void unreachable_advertised_address_is_reported(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_set_brokers(fx, 2);
    fixture_send(fx, cluster_broker(2), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    fixture_disconnect(fx, "b2:9092", ERR_UNREACHABLE, "connect to b2:9092: no such name");
    assert_completed(
        &t, ERR_UNREACHABLE,
        "broker 2 cannot be reached at the address it advertises: connect to b2:9092: no "
        "such name");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(controllers_are_discovered, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(broker_is_not_mistaken_for_controller, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(early_disconnect_suggests_sasl, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(unreachable_advertised_address_is_reported, fixture_setup,
                                        fixture_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
