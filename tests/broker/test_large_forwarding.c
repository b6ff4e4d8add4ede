/* Tests large controller requests and responses, and clients that disconnect during them. */
#include "broker/connections/client_connection.h"
#include "broker/controller/controller_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { TOPICS = 200, CREATED_TOPICS = 20 };

static struct create_topics_request *validate_topics(struct arena *arena)
{
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, arena);
    request->validate_only = true;
    ALLOC_ITEMS(arena, request->topics, TOPICS);
    for (int i = 0; i < TOPICS; i++) {
        request->topics.items[i] =
            (struct create_topics_request_topic){.name = wire_str(arena_printf(arena, "t%d", i)),
                                                 .num_partitions = 1,
                                                 .replication_factor = 1};
    }
    return request;
}

static struct request *pending_request(const struct broker *broker)
{
    LIST_FOREACH(node, &broker->sockets.conns) {
        struct conn *conn = CONTAINER_OF(node, struct conn, node);
        struct request *first = CONTAINER_OF(conn->requests.next, struct request, node);
        if (!list_empty(&conn->requests) && first->header.api_key == WIRE_CREATE_TOPICS) {
            return first;
        }
    }
    return NULL;
}

static bool is_decoding(void *broker)
{
    const struct request *request = pending_request(broker);
    return request != NULL && request->state_bytes > 0;
}

static void test_response_and_disconnection(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    struct one_broker *forwarder = brokers_get(t, brokers_active_controller(t) % 3 + 1);
    struct raw_conn *c = raw_conn_new(forwarder);
    raw_conn_send(c, WIRE_CREATE_TOPICS, 7, validate_topics(&arena));
    assert_true(sim_run_until(t->sim, is_decoding, forwarder->broker, 5000, 0));
    const struct request *request = pending_request(forwarder->broker);
    ASSERT(request != NULL);
    conn_close(request->conn, LOGGER_INFO, "closed by the test", false);
    brokers_run(t, 1000);
    assert_int_equal(c->received, 0);
    raw_conn_free(c);

    c = raw_conn_new(forwarder);
    const struct create_topics_response *response =
        raw_conn_call(c, WIRE_CREATE_TOPICS, 7, validate_topics(&arena), &arena);
    assert_int_equal(response->topics.count, TOPICS);
    const struct create_topics_response_topic *last = &response->topics.items[TOPICS - 1];
    assert_int_equal(last->error_code, KAFKA_NONE);
    assert_true(wire_str_is(last->name, "t199"));
    assert_true(wire_str_is(last->configs.items[0].name, "cleanup.policy"));
    raw_conn_free(c);
    three_brokers_free(t);
    arena_free(&arena);
}

/* Kafka does not read a connection while it handles a request (SocketServer, 4.3.1), so it applies
 * the request of a client that does not wait for the response. */
static void test_client_closes_after_sending(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    for (int32_t id = 1; id <= 3; id++) {
        struct one_broker *node = brokers_get(t, id);
        node->broker->controller->config.slice_items = 1;
    }
    for (int32_t id = 1; id <= 3; id++) {
        struct one_broker *node = brokers_get(t, id);
        size_t before = image_topic_count(node->broker->image);
        struct create_topics_request *request = validate_topics(&arena);
        request->validate_only = false;
        request->topics.items += id * CREATED_TOPICS;
        request->topics.count = CREATED_TOPICS;
        struct raw_conn *c = raw_conn_new(node);
        raw_conn_send(c, WIRE_CREATE_TOPICS, 7, request);
        env_close(sim_node_env(node->client), c->conn, true);
        c->closed = true;
        brokers_run(t, 3000);
        assert_int_equal(image_topic_count(node->broker->image), before + CREATED_TOPICS);
        assert_null(pending_request(node->broker));
        raw_conn_free(c);
    }
    three_brokers_free(t);
    arena_free(&arena);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_response_and_disconnection),
                                       cmocka_unit_test(test_client_closes_after_sending)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
