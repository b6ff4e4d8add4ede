/* Tests the order and timing of SASL on a connection, in simulated time. The rules are those of
 * SaslServerAuthenticator in Apache Kafka 4.3.1, except for the deadline, which Kafka lacks. */
#include "broker/connections/client_connection.h"
#include "broker/memory/budget.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

#define PLAIN(text)                                                                                \
    (&(struct sasl_authenticate_request){{(const uint8_t *)(text), sizeof(text) - 1}})

static struct one_broker *b;
static struct raw_conn *c;
static struct arena arena;

static int set_up(void **state)
{
    static const char users[] = "listener.name.sasl_plaintext.plain.sasl.jaas.config=x."
                                "PlainLoginModule required user_ann=a user_bob=b;";
    static const char *const settings[] = {
        "listeners=PLAINTEXT://10.0.0.1:9092,SASL_PLAINTEXT://10.0.0.1:9094",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
        users,
        "connections.max.reauth.ms=60000",
        "connection.failed.authentication.delay.ms=1000",
        "sasl.server.max.receive.size=1000",
        NULL};
    (void)state;
    b = one_broker_new(1, settings);
    c = raw_conn_new_at(b, 9094);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
    return 0;
}

static void reconnect(void)
{
    raw_conn_free(c);
    c = raw_conn_new_at(b, 9094);
}

static int32_t send_handshake(const char *mechanism)
{
    return raw_conn_send(c, WIRE_SASL_HANDSHAKE, 1,
                         &(struct sasl_handshake_request){wire_str(mechanism)});
}

static int16_t handshake(const char *mechanism)
{
    const struct sasl_handshake_response *response =
        raw_conn_receive(c, WIRE_SASL_HANDSHAKE, 1, send_handshake(mechanism), &arena);
    return response->error_code;
}

static const struct sasl_authenticate_response *log_in(const struct sasl_authenticate_request *body)
{
    assert_int_equal(handshake("PLAIN"), KAFKA_NONE);
    return raw_conn_call(c, WIRE_SASL_AUTHENTICATE, 2, body, &arena);
}

static void send_produce(size_t size)
{
    raw_conn_send(c, WIRE_PRODUCE, 9, new_produce_request(&arena, 1, size));
}

static void assert_after(int64_t delay_ms, int responses, bool closed)
{
    one_broker_run(b, delay_ms);
    assert_int_equal(c->received, responses);
    assert_int_equal(c->closed, closed);
}

static void no_api_is_served_before_authentication(void **state)
{
    (void)state;
    int count = 0;
    const struct api_row *rows = api_table(&count);
    for (int i = 0; i < 2 * count; i++) {
        int16_t key = rows[i / 2].key;
        bool after_handshake = i % 2;
        if (after_handshake ? key == WIRE_SASL_AUTHENTICATE
                            : key == WIRE_API_VERSIONS || key == WIRE_SASL_HANDSHAKE) {
            continue;
        }
        reconnect();
        if (after_handshake) {
            send_handshake("PLAIN");
            assert_after(200, 1, false);
        }
        raw_conn_send(c, key, wire_message_max(wire_api_of(key)->request),
                      request_new(key, &arena));
        assert_after(200, after_handshake, true);
    }
}

static void pipelined_requests_run_only_after_success(void **state)
{
    (void)state;
    send_handshake("PLAIN");
    raw_conn_send(c, WIRE_SASL_AUTHENTICATE, 2, PLAIN("\0ann\0wrong"));
    raw_conn_send(c, WIRE_SASL_AUTHENTICATE, 2, PLAIN("\0ann\0a"));
    send_produce(10);
    assert_after(900, 1, false);
    assert_after(500, 2, true);

    reconnect();
    int32_t id = send_handshake("PLAIN");
    raw_conn_send(c, WIRE_SASL_AUTHENTICATE, 2, PLAIN("\0ann\0a"));
    send_produce(5000);
    raw_conn_receive(c, WIRE_SASL_HANDSHAKE, 1, id, &arena);
    raw_conn_receive(c, WIRE_SASL_AUTHENTICATE, 2, id + 1, &arena);
    const struct produce_response *response = raw_conn_receive(c, WIRE_PRODUCE, 9, id + 2, &arena);
    assert_int_equal(response->responses.items[0].partition_responses.items[0].base_offset, 0);
    const struct conn *newest = CONTAINER_OF(b->broker->sockets.conns.prev, struct conn, node);
    assert_string_equal(newest->principal->text, "User:ann");
}

static void a_principal_without_memory_for_connections_is_disconnected(void **state)
{
    (void)state;
    struct env *env = sim_node_env(b->node);
    struct memory_charge charge = {0};
    struct memory_account *ann = memory_account_of(env, "User:ann", "");
    memory_charge_set(&charge, ann, MEMORY_CONNECTIONS,
                      memory_budget_usage(env, MEMORY_CONNECTIONS).share_bytes);
    assert_int_equal(handshake("PLAIN"), KAFKA_NONE);
    raw_conn_send(c, WIRE_SASL_AUTHENTICATE, 2, PLAIN("\0ann\0a"));
    assert_after(200, 1, true);
    reconnect();
    assert_int_equal(log_in(PLAIN("\0bob\0b"))->error_code, KAFKA_NONE);
    memory_charge_release(&charge);
    memory_account_unref(ann);
}

static void unauthenticated_connections_are_limited(void **state)
{
    (void)state;
    static const uint8_t large[1001];
    assert_after(20000, 0, false);
    handshake("PLAIN");
    assert_after(11000, 1, true);
    reconnect();
    handshake("PLAIN");
    raw_conn_send(c, WIRE_SASL_AUTHENTICATE, 2, PLAIN(large));
    assert_after(200, 1, true);
}

static void sessions_expire_unless_renewed(void **state)
{
    (void)state;
    assert_int_equal(log_in(PLAIN("\0ann\0a"))->session_lifetime_ms, 60000);
    assert_after(55000, 2, false);
    /* The renewal waits behind a delayed Fetch, which outlasts the first session. */
    raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 10000, 1));
    send_handshake("PLAIN");
    assert_after(11000, 4, false);
    raw_conn_send(c, WIRE_SASL_AUTHENTICATE, 2, PLAIN("\0ann\0a"));
    assert_after(59000, 5, false);
    send_produce(10);
    assert_after(2000, 6, false);
    send_produce(10);
    assert_after(200, 6, true);
}

static void a_waiting_fetch_ends_with_its_session(void **state)
{
    (void)state;
    assert_int_equal(log_in(PLAIN("\0ann\0a"))->error_code, KAFKA_NONE);
    raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 120000, 1));
    one_broker_run(b, 59000);
    assert_int_equal(c->received, 2);
    one_broker_run(b, 1100);
    assert_int_equal(c->received, 3);
}

static void renewal_keeps_the_user_and_mechanism(void **state)
{
    (void)state;
    log_in(PLAIN("\0ann\0a"));
    assert_int_equal(log_in(PLAIN("\0bob\0b"))->error_code, KAFKA_SASL_AUTHENTICATION_FAILED);
    assert_after(200, 4, true);
    reconnect();
    log_in(PLAIN("\0bob\0b"));
    assert_int_equal(handshake("SCRAM-SHA-256"), KAFKA_UNSUPPORTED_SASL_MECHANISM);
    assert_after(200, 3, true);
}

static void shutdown_cancels_a_delayed_failure(void **state)
{
    (void)state;
    send_handshake("GSSAPI");
    assert_after(50, 0, false);
    broker_stop(b->broker);
    broker_stop(b->broker);
    assert_after(5000, 0, true);
    assert_true(b->stopped);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(no_api_is_served_before_authentication),
        TEST(pipelined_requests_run_only_after_success),
        TEST(unauthenticated_connections_are_limited),
        TEST(a_principal_without_memory_for_connections_is_disconnected),
        TEST(sessions_expire_unless_renewed),
        TEST(a_waiting_fetch_ends_with_its_session),
        TEST(renewal_keeps_the_user_and_mechanism),
        TEST(shutdown_cancels_a_delayed_failure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
