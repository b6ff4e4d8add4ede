/* Tests of broker and coordinator discovery, caching and invalidation. */
#include <string.h>

#include "common/client/cluster_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/metadata.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/cluster_fixture.h"

static void a_broker_is_found_by_metadata(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    size_t count;
    fixture_set_brokers(fx, 3);
    fixture_send(fx, cluster_broker(2), &t, 5000);
    fixture_accept(fx, "a:1");
    struct fake_request q = fixture_take_request(fx, "a:1", WIRE_METADATA);
    struct metadata_request body;
    struct arena arena = {0};
    fake_decode(&q, &body, &arena);
    assert_int_equal(body.topics.count, 0); /* an empty list; null would request all topics */
    arena_free(&arena);
    struct buf *frame = fake_response(&q, &fx->metadata);
    fake_drop(&q);
    fixture_deliver(fx, "a:1", frame);
    assert_int_equal(fx->conn_count, 2);
    assert_string_equal(cluster_id(fx->cluster), "cluster-1");
    assert_int_equal(cluster_controller_id(fx->cluster), 1);
    fixture_accept(fx, "b2:9092");
    assert_non_null(cluster_conn(fx->cluster, 2));
    assert_null(cluster_conn(fx->cluster, 1));
    assert_null(cluster_conn(fx->cluster, 9));
    fixture_respond_describe(fx, "b2:9092", "c");
    assert_completed(&t, ERR_NONE, "");

    const struct cluster_node *nodes = cluster_brokers(fx->cluster, &count);
    assert_int_equal(count, 3);
    assert_int_equal(nodes[1].id, 2);
    assert_string_equal(nodes[1].host, "b2");
    assert_int_equal(nodes[1].port, 9092);
    assert_null(nodes[1].rack);

    struct completion u = {0}; /* a request to another broker must use the cached metadata */
    fixture_send(fx, cluster_broker(3), &u, 5000);
    fixture_accept(fx, "b3:9092");
    fixture_respond_describe(fx, "b3:9092", "c");
    assert_completed(&u, ERR_NONE, "");
    assert_true(fixture_is_idle(fx, "a:1"));
}

static void a_broker_at_a_bootstrap_address_needs_no_second_connection(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_set_brokers(fx, 1);
    fx->brokers[0].host = wire_str("a");
    fx->brokers[0].port = 1;
    fixture_send(fx, cluster_broker(1), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&t, ERR_NONE, "");
    assert_int_equal(fx->conn_count, 1);
}

static void many_requests_share_one_lookup(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion results[3] = {0};
    fixture_set_brokers(fx, 3);
    for (int i = 0; i < 3; i++) {
        fixture_send(fx, cluster_broker(i + 1), &results[i], 5000);
    }
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    assert_true(fixture_is_idle(fx, "a:1"));
    for (int i = 0; i < 3; i++) {
        char name[] = "b1:9092";
        name[1] = (char)('1' + i);
        fixture_accept(fx, name);
        fixture_respond_describe(fx, name, "c");
        assert_completed(&results[i], ERR_NONE, "");
    }
}

static void an_unknown_broker_is_not_found(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_set_brokers(fx, 1);
    fixture_send(fx, cluster_broker(7), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    assert_completed(&t, ERR_NOT_FOUND, "broker 7 is not in the cluster");
    fixture_send(fx, cluster_broker(7), &u, 5000); /* must refresh the metadata again */
    assert_int_equal(u.count, 0);
    fixture_set_brokers(fx, 1);
    fx->brokers[0].node_id = 7;
    fixture_respond_metadata(fx, "a:1");
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void caller_responses_update_the_broker_table(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "a:1");
    struct describe_cluster_response_broker brokers[2] = {
        {.broker_id = 4, .host = wire_str("b4"), .port = 9092, .rack = wire_str("r1")},
        {.broker_id = 3, .host = wire_str("b3"), .port = 9092, .rack = WIRE_STR_NULL}};
    struct describe_cluster_response r = describe_response("cluster-2");
    r.brokers.items = brokers;
    r.brokers.count = 2;
    r.controller_id = 4;
    brokers[1].is_fenced = true;
    fixture_respond(fx, "a:1", WIRE_DESCRIBE_CLUSTER, &r);
    size_t count;
    const struct cluster_node *nodes = cluster_brokers(fx->cluster, &count);
    assert_int_equal(count, 1);
    assert_int_equal(nodes[0].id, 4);
    assert_string_equal(nodes[0].rack, "r1");
    assert_string_equal(cluster_id(fx->cluster), "cluster-2");
    assert_int_equal(cluster_controller_id(fx->cluster), 4);
    fixture_send(fx, cluster_broker(4), &u, 5000);
    fixture_accept(fx, "b4:9092");
    fixture_respond_describe(fx, "b4:9092", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void controller_endpoints_are_not_added_as_brokers(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    size_t count;
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "a:1");
    struct describe_cluster_response_broker broker = {
        .broker_id = 4, .host = wire_str("c4"), .port = 9093, .rack = WIRE_STR_NULL};
    struct describe_cluster_response r = describe_response("cluster-2");
    r.brokers.items = &broker;
    r.brokers.count = 1;
    r.endpoint_type = 2;
    fixture_respond(fx, "a:1", WIRE_DESCRIBE_CLUSTER, &r);
    cluster_brokers(fx->cluster, &count);
    assert_int_equal(count, 0);
}

/* Sets up a client that has discovered brokers 1 and 2, and is connected to the bootstrap server
 * a:1 and to broker 2. */
static void discover_two_brokers(struct cluster_fixture *fx)
{
    struct completion t = {0};
    fixture_set_brokers(fx, 2);
    fixture_send(fx, cluster_broker(2), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    fixture_accept(fx, "b2:9092");
    fixture_respond_describe(fx, "b2:9092", "c");
    assert_completed(&t, ERR_NONE, "");
}

static void a_broker_that_refuses_fails_its_own_requests_only(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    discover_two_brokers(fx);
    fixture_send(fx, cluster_broker(1), &t, 5000);
    fixture_send(fx, cluster_any(), &u, 5000);
    fixture_disconnect(fx, "b1:9092", ERR_REFUSED, "connection refused");
    assert_completed(&t, ERR_REFUSED, "b1:9092: connection refused");
    assert_int_equal(u.count, 0);
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void a_broker_that_failed_is_looked_up_again(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    discover_two_brokers(fx);
    fixture_send(fx, cluster_broker(1), &t, 5000);
    fixture_disconnect(fx, "b1:9092", ERR_REFUSED, "connection refused");
    fx->brokers[0].host = wire_str("moved");
    fixture_send(fx, cluster_broker(1), &u, 5000);
    fixture_respond_metadata(fx, "a:1");
    fixture_accept(fx, "moved:9092");
    fixture_respond_describe(fx, "moved:9092", "c");
    assert_completed(&u, ERR_NONE, "");
    assert_true(fixture_is_open(fx, "b2:9092")); /* other connections stay open */
}

static void failed_broker_is_reconnected_after_backoff(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    discover_two_brokers(fx);
    fixture_send(fx, cluster_broker(1), &t, 5000);
    fixture_disconnect(fx, "b1:9092", ERR_REFUSED, "connection refused");
    fixture_send(fx, cluster_broker(1), &u, 5000);
    fixture_respond_metadata(fx, "a:1");
    assert_false(fixture_is_open(fx, "b1:9092"));
    fixture_run_until(fx, fx->now_ms + 99);
    assert_false(fixture_is_open(fx, "b1:9092"));
    fixture_run_until(fx, fx->now_ms + 1);
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void a_connection_to_a_broker_that_left_is_closed(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    discover_two_brokers(fx);
    fixture_send(fx, cluster_broker(2), &t, 5000);
    fx->metadata.brokers.count = 1;
    fixture_send(fx, cluster_broker(9), &u, 5000);
    fixture_respond_metadata(fx, "a:1");
    assert_completed(&u, ERR_NOT_FOUND, "broker 9");
    assert_true(fixture_is_open(fx, "b2:9092")); /* kept open for its in-flight request */
    fixture_respond_describe(fx, "b2:9092", "c");
    assert_completed(&t, ERR_NONE, "");
    assert_false(fixture_is_open(fx, "b2:9092"));
    assert_true(fixture_is_open(fx, "a:1"));
}

static void a_broker_that_starts_does_not_empty_the_table(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion u = {0};
    size_t count;
    discover_two_brokers(fx);
    fx->metadata.brokers.count = 0;
    fixture_send(fx, cluster_broker(9), &u, 5000);
    fixture_respond_metadata(fx, "a:1");
    assert_completed(&u, ERR_NOT_FOUND, "broker 9");
    cluster_brokers(fx->cluster, &count);
    assert_int_equal(count, 2);
}

static void known_brokers_replace_bootstrap_servers(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    discover_two_brokers(fx);
    fixture_disconnect(fx, "a:1", ERR_CLOSED, "peer closed the connection");
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_respond_describe(fx, "b2:9092", "c"); /* the only broker that is still connected */
    assert_completed(&t, ERR_NONE, "");
    fixture_disconnect(fx, "b2:9092", ERR_CLOSED, "peer closed the connection");
    fixture_send(fx, cluster_any(), &u, 5000);
    /* Addresses a:1 and b2:9092 have just disconnected and are in their reconnect backoff, so the
     * client must try the other two addresses first. */
    fixture_disconnect(fx, "b:2", ERR_REFUSED, "connection refused");
    fixture_disconnect(fx, "b1:9092", ERR_REFUSED, "connection refused");
    fixture_run_until(fx, fx->now_ms + 100);
    fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
    assert_int_equal(u.count, 0);
    fixture_disconnect(fx, "b2:9092", ERR_REFUSED, "connection refused");
    assert_completed(&u, ERR_REFUSED,
                     "no broker is reachable: a:1: connection refused; b:2: connection");
    assert_non_null(strstr(u.why, "b1:9092: connection refused; b2:9092: connection refused"));
}

static void failed_lookup_fails_waiting_requests(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0}, v = {0};
    fixture_send(fx, cluster_broker(1), &t, 5000);
    fixture_send(fx, cluster_coordinator("g"), &u, 5000);
    fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
    fixture_disconnect(fx, "b:2", ERR_REFUSED, "connection refused");
    assert_completed(&t, ERR_REFUSED, "no broker is reachable: a:1: connection refused");
    assert_completed(&u, ERR_REFUSED, "no broker is reachable: a:1: connection refused");
    fixture_run_until(fx, fx->now_ms + 100);
    fixture_send(fx, cluster_broker(1), &v, 5000); /* a new request starts a new lookup */
    fixture_accept(fx, "a:1");
    fixture_disconnect(fx, "a:1", ERR_CLOSED, "gone");
    assert_completed(&v, ERR_CLOSED, "a:1: gone");
}

static void rejected_lookup_reports_kafka_error(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_set_brokers(fx, 1);
    fx->metadata.error_code = KAFKA_REBOOTSTRAP_REQUIRED;
    fixture_send(fx, cluster_broker(1), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    assert_completed(&t, ERR_BUSY, "REBOOTSTRAP_REQUIRED");
    assert_int_equal(t.kafka_error, KAFKA_REBOOTSTRAP_REQUIRED);
}

/* Verifies the FindCoordinator request that was sent to `name`, and responds to it. */
static void respond_find_coordinator(struct cluster_fixture *fx, const char *name,
                                     const char *group, int32_t broker, int16_t error)
{
    struct fake_request q = fixture_take_request(fx, name, WIRE_FIND_COORDINATOR);
    struct find_coordinator_request body;
    struct arena arena = {0};
    fake_decode(&q, &body, &arena);
    struct find_coordinator_response r;
    wire_defaults(&wire_find_coordinator_response, &r);
    struct find_coordinator_response_coordinator one = {.key = wire_str(group),
                                                        .node_id = broker,
                                                        .host = wire_str(broker == 1 ? "b1" : "b2"),
                                                        .port = broker < 0 ? -1 : 9092,
                                                        .error_code = error,
                                                        .error_message = WIRE_STR_NULL};
    assert_int_equal(body.key_type, 0);
    if (q.header.api_version >= 4) {
        assert_int_equal(body.coordinator_keys.count, 1);
        assert_true(wire_str_is(body.coordinator_keys.items[0], group));
        r.coordinators.items = &one;
        r.coordinators.count = 1;
    } else {
        assert_true(wire_str_is(body.key, group));
        r.node_id = one.node_id;
        r.host = one.host;
        r.port = one.port;
        r.error_code = one.error_code;
        r.error_message = one.error_message;
    }
    arena_free(&arena);
    struct buf *frame = fake_response(&q, &r);
    fake_drop(&q);
    fixture_deliver(fx, name, frame);
}

static void check_coordinator_lookup(struct cluster_fixture *fx, int16_t max_version)
{
    struct completion t = {0}, u = {0}, v = {0};
    fake_versions_set(&fx->versions, WIRE_FIND_COORDINATOR, 0, max_version);
    fixture_send(fx, cluster_coordinator("g"), &t, 5000);
    fixture_send(fx, cluster_coordinator("g"), &u, 5000);
    fixture_accept(fx, "a:1");
    respond_find_coordinator(fx, "a:1", "g", 2, KAFKA_NONE);
    assert_true(fixture_is_idle(fx, "a:1")); /* only one FindCoordinator was sent */
    fixture_accept(fx, "b2:9092");
    fixture_respond_describe(fx, "b2:9092", "c");
    fixture_respond_describe(fx, "b2:9092", "c");
    assert_completed(&t, ERR_NONE, "");
    assert_completed(&u, ERR_NONE, "");
    fixture_send(fx, cluster_coordinator("g"), &v, 5000);
    fixture_respond_describe(fx, "b2:9092", "c");
    assert_completed(&v, ERR_NONE, "");
    assert_true(fixture_is_idle(fx, "a:1"));
}

static void coordinator_is_found_by_batched_lookup(void **state)
{
    check_coordinator_lookup(*state, 6);
}

static void a_coordinator_is_found_by_one_key_on_older_brokers(void **state)
{
    check_coordinator_lookup(*state, 3);
}

static void a_group_without_coordinator_yet_is_busy(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0}, v = {0};
    fixture_send(fx, cluster_coordinator("g"), &t, 5000);
    fixture_send(fx, cluster_coordinator("h"), &v, 5000);
    fixture_accept(fx, "a:1");
    respond_find_coordinator(fx, "a:1", "g", -1, KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_completed(&t, ERR_BUSY, "coordinator of group g: COORDINATOR_NOT_AVAILABLE");
    assert_int_equal(t.kafka_error, KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(v.count, 0); /* the request for the other group is unaffected */
    respond_find_coordinator(fx, "a:1", "h", -1, KAFKA_GROUP_AUTHORIZATION_FAILED);
    assert_completed(&v, ERR_ACCESS, "coordinator of group h: GROUP_AUTHORIZATION_FAILED");
    fixture_send(fx, cluster_coordinator("g"), &u, 5000); /* the failure is not cached */
    respond_find_coordinator(fx, "a:1", "g", 1, KAFKA_NONE);
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void a_coordinator_forgotten_is_looked_up_again(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_send(fx, cluster_coordinator("g"), &t, 5000);
    fixture_accept(fx, "a:1");
    respond_find_coordinator(fx, "a:1", "g", 2, KAFKA_NONE);
    fixture_accept(fx, "b2:9092");
    /* The test treats this response as NOT_COORDINATOR, and then drops the cached coordinator as a
     * real caller would. */
    fixture_respond_describe(fx, "b2:9092", "c");
    cluster_forget_coordinator(fx->cluster, "g");
    cluster_forget_coordinator(fx->cluster, "unknown group");
    fixture_send(fx, cluster_coordinator("g"), &u, 5000);
    respond_find_coordinator(fx, "a:1", "g", 1, KAFKA_NONE);
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void a_coordinator_whose_connection_ends_is_looked_up_again(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_send(fx, cluster_coordinator("g"), &t, 5000);
    fixture_accept(fx, "a:1");
    respond_find_coordinator(fx, "a:1", "g", 2, KAFKA_NONE);
    fixture_accept(fx, "b2:9092");
    fixture_disconnect(fx, "b2:9092", ERR_CLOSED, "peer closed the connection");
    assert_completed(&t, ERR_CLOSED, "b2:9092: peer closed the connection");
    fixture_send(fx, cluster_coordinator("g"), &u, 5000);
    respond_find_coordinator(fx, "a:1", "g", 1, KAFKA_NONE);
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void request_times_out_during_lookup(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_coordinator("g"), &t, 300);
    fixture_accept(fx, "a:1");
    fixture_run_until(fx, fx->now_ms + 300);
    assert_completed(&t, ERR_TIMEOUT,
                     "DescribeCluster: could not find the target broker within 300 ms");
}

static void timed_out_lookup_is_retried(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_set_brokers(fx, 1);
    fixture_send(fx, cluster_coordinator("g"), &t, 60000);
    fixture_send(fx, cluster_broker(1), &u, 60000);
    fixture_accept(fx, "a:1");
    fixture_run_until(fx, fx->now_ms + 10000); /* the bootstrap server never responds */
    assert_false(fixture_is_open(fx, "a:1"));
    assert_int_equal(t.count + u.count, 0);
    fixture_accept(fx, "b:2");
    respond_find_coordinator(fx, "b:2", "g", 1, KAFKA_NONE);
    fixture_respond_metadata(fx, "b:2");
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&t, ERR_NONE, "");
    assert_completed(&u, ERR_NONE, "");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, fixture_setup, fixture_teardown)

/* The bootstrap server has the metadata offset 7, b1 has 7, b2 has 9, and b3 is silent. */
static void test_any_broker_has_the_newest_metadata(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion first = {0}, second = {0};
    fx->cluster->options.prefers_newest_metadata = true;
    fixture_set_brokers(fx, 3);
    fixture_send(fx, cluster_any(), &first, 5000);
    fixture_settle(fx);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    fixture_accept(fx, "b1:9092");
    fx->versions.response.finalized_features_epoch = 9;
    fixture_accept(fx, "b2:9092");
    assert_true(fixture_is_idle(fx, "b2:9092"));
    fixture_run_until(fx, fx->now_ms + 300);
    fixture_respond_describe(fx, "b2:9092", "c");
    assert_true(first.responded);

    /* A later request compares the brokers again, but does not wait for b3 again. */
    fixture_run_until(fx, fx->now_ms + 3000);
    fixture_send(fx, cluster_any(), &second, 5000);
    fixture_settle(fx);
    fixture_respond(fx, "b2:9092", WIRE_API_VERSIONS, &fx->versions.response);
    fx->versions.response.finalized_features_epoch = 12;
    fixture_respond(fx, "b1:9092", WIRE_API_VERSIONS, &fx->versions.response);
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_true(second.responded);
}

/* Brokers 1 and 2 advertise b1:9092. Both get a request. */
static void send_to_shared_address(struct cluster_fixture *fx, int16_t max_version,
                                   struct completion results[2])
{
    FOR_EACH_MUTABLE(key, fx->versions.response.api_keys.items,
                     fx->versions.response.api_keys.count) {
        key->max_version = key->api_key == WIRE_API_VERSIONS ? max_version : key->max_version;
    }
    fx->cluster->options.verifies_brokers = true;
    fixture_set_brokers(fx, 2);
    fx->brokers[1].host = fx->brokers[0].host;
    fixture_send(fx, cluster_broker(1), &results[0], 5000);
    fixture_send(fx, cluster_broker(2), &results[1], 5000);
    fixture_settle(fx);
    fixture_accept(fx, "a:1");
    fixture_respond_metadata(fx, "a:1");
    fixture_accept(fx, "b1:9092");
}

/* Source: KIP-1242. */
static void a_misrouted_broker_gets_no_request(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion results[2] = {0};
    struct err_text why;
    send_to_shared_address(fx, 5, results);
    fixture_respond(fx, "b1:9092", WIRE_API_VERSIONS,
                    &(struct api_versions_response){.error_code = KAFKA_REBOOTSTRAP_REQUIRED});
    fixture_respond(fx, "b1:9092", WIRE_API_VERSIONS, &fx->versions.response);
    assert_int_equal(cluster_connect_error(fx->cluster, 1, &why), ERR_STALE);
    assert_string_equal(why.text, "the address of broker 1, b1:9092, leads to broker 2");
    fixture_respond_describe(fx, "b1:9092", cluster_id(fx->cluster));
    assert_true(results[0].error == ERR_STALE && results[1].responded);
    cluster_tick(fx->cluster, fx->now_ms + 10000);
    assert_false(fixture_is_open(fx, "b1:9092"));
}

static void older_brokers_must_not_share_an_address(void **state)
{
    struct completion results[2] = {0};
    send_to_shared_address(*state, 4, results);
    assert_true(results[0].error == ERR_STALE && results[1].error == ERR_STALE);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_any_broker_has_the_newest_metadata, fixture_setup,
                                        fixture_teardown),
        TEST(a_broker_is_found_by_metadata),
        TEST(a_misrouted_broker_gets_no_request),
        TEST(older_brokers_must_not_share_an_address),
        TEST(a_broker_at_a_bootstrap_address_needs_no_second_connection),
        TEST(many_requests_share_one_lookup),
        TEST(an_unknown_broker_is_not_found),
        TEST(caller_responses_update_the_broker_table),
        TEST(controller_endpoints_are_not_added_as_brokers),
        TEST(a_broker_that_refuses_fails_its_own_requests_only),
        TEST(a_broker_that_failed_is_looked_up_again),
        TEST(failed_broker_is_reconnected_after_backoff),
        TEST(a_connection_to_a_broker_that_left_is_closed),
        TEST(a_broker_that_starts_does_not_empty_the_table),
        TEST(known_brokers_replace_bootstrap_servers),
        TEST(failed_lookup_fails_waiting_requests),
        TEST(rejected_lookup_reports_kafka_error),
        TEST(coordinator_is_found_by_batched_lookup),
        TEST(a_coordinator_is_found_by_one_key_on_older_brokers),
        TEST(a_group_without_coordinator_yet_is_busy),
        TEST(a_coordinator_forgotten_is_looked_up_again),
        TEST(a_coordinator_whose_connection_ends_is_looked_up_again),
        TEST(request_times_out_during_lookup),
        TEST(timed_out_lookup_is_retried),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
