/* Tests controlled shutdown. Node 1 is a real broker and the active controller; the test sends the
 * requests of broker 2. */
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/unregister_broker.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

static const char *const two_listeners[] = {
    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
    "controller.listener.names=CONTROLLER", NULL};

/* The real node 1, and the connection and broker epoch of the fake broker 2. */
struct fixture {
    struct one_broker *server;
    struct raw_conn *conn;
    struct arena arena;
    int64_t epoch;
};

static int32_t send_heartbeat(struct fixture *s, bool want_shut_down)
{
    struct broker_heartbeat_request *h = request_new(WIRE_BROKER_HEARTBEAT, &s->arena);
    h->broker_id = 2;
    h->broker_epoch = s->epoch;
    h->current_metadata_offset = INT32_MAX;
    h->want_shut_down = want_shut_down;
    return raw_conn_send(s->conn, WIRE_BROKER_HEARTBEAT, 1, h);
}

/* Sends a heartbeat as broker 2. Returns true if the controller allows it to shut down. */
static bool heartbeat(struct fixture *s, bool want_shut_down)
{
    int32_t id = send_heartbeat(s, want_shut_down);
    const struct broker_heartbeat_response *out =
        raw_conn_receive(s->conn, WIRE_BROKER_HEARTBEAT, 1, id, &s->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    return out->should_shut_down;
}

static void create_led_by_second(struct fixture *s)
{
    struct raw_conn *c = raw_conn_new(s->server);
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &s->arena);
    int32_t second = 2;
    struct create_topics_request_assignment assignment = {.broker_ids = {&second, 1}};
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&s->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("u");
    r->topics.items[0].num_partitions = -1;
    r->topics.items[0].replication_factor = -1;
    r->topics.items[0].assignments.items = &assignment;
    r->topics.items[0].assignments.count = 1;
    const struct create_topics_response *out =
        raw_conn_call(c, WIRE_CREATE_TOPICS, 7, r, &s->arena);
    assert_int_equal(out->topics.items[0].error_code, KAFKA_NONE);
    raw_conn_free(c);
}

/* Registers broker 2, always with the same incarnation id. Returns its broker epoch. */
static int64_t register_second(struct fixture *s)
{
    struct broker_registration_request *r = request_new(WIRE_BROKER_REGISTRATION, &s->arena);
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    struct broker_registration_request_listener listener = {
        .name = wire_str("PLAINTEXT"), .host = wire_str("10.0.0.2"), .port = 9092};
    struct uuid dir = uuid_from_number(7777);
    r->broker_id = 2;
    r->cluster_id = wire_str(broker_cluster_id(s->server->broker));
    r->incarnation_id = uuid_from_number(4242);
    r->listeners.items = &listener;
    r->listeners.count = 1;
    r->features.items = arena_array(&s->arena, count, sizeof *r->features.items);
    r->features.count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        r->features.items[i].name = wire_str(features[i].name);
        r->features.items[i].min_supported_version = kafka_min_level(features[i].min);
        r->features.items[i].max_supported_version = features[i].max;
    }
    r->log_dirs.items = &dir;
    r->log_dirs.count = 1;
    const struct broker_registration_response *out =
        raw_conn_call(s->conn, WIRE_BROKER_REGISTRATION, 4, r, &s->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    return out->broker_epoch;
}

static struct fixture *fixture_new(uint64_t seed)
{
    struct fixture *s = mem_zalloc(sizeof *s);
    s->server = one_broker_new(seed, two_listeners);
    s->conn = raw_conn_new_at(s->server, 9093);
    s->epoch = register_second(s);
    assert_false(heartbeat(s, false));
    create_led_by_second(s);
    return s;
}

static void fixture_free(struct fixture *s)
{
    raw_conn_free(s->conn);
    one_broker_free(s->server);
    arena_free(&s->arena);
    mem_free(s);
}

/* A registration that is retried after a lost response changes nothing. */
static void test_registers_twice(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(12);
    const struct image *image = controller_image(s->server->broker->controller);
    assert_false(image_broker(image, 2)->fenced);
    assert_int_equal(register_second(s), s->epoch);
    image = controller_image(s->server->broker->controller);
    assert_int_equal(image_broker(image, 2)->epoch, s->epoch);
    assert_false(image_broker(image, 2)->fenced);
    assert_false(heartbeat(s, false));
    fixture_free(s);
}

static void test_controlled_shutdown_disabled(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(7);
    assert_int_equal(
        broker_settings_set(s->server->settings, "controlled.shutdown.enable=false", NULL),
        ERR_NONE);
    broker_stop(s->server->broker);
    /* With controlled.shutdown.enable=false, the broker must begin stopping immediately. */
    assert_int_equal(s->server->broker->phase, BROKER_STOPPING);
    one_broker_run(s->server, 500);
    assert_true(s->server->stopped);
    fixture_free(s);
}

static void test_shutdown_with_live_peer(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(7);
    broker_stop(s->server->broker);
    assert_false(s->server->stopped);
    /* Node 1's shutdown waits for this heartbeat, which shows that broker 2 has seen the leader
     * changes. */
    send_heartbeat(s, false);
    one_broker_run(s->server, 500);
    assert_true(s->server->stopped);
    fixture_free(s);
}

/* A broker in controlled shutdown still serves InitProducerId. */
static void test_serves_during_shutdown(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(14);
    struct raw_conn *c = raw_conn_new(s->server);
    struct init_producer_id_request *r = request_new(WIRE_INIT_PRODUCER_ID, &s->arena);
    r->transactional_id = WIRE_STR_NULL;
    assert_false(heartbeat(s, true));
    broker_stop(s->server->broker);
    const struct init_producer_id_response *out =
        raw_conn_call(c, WIRE_INIT_PRODUCER_ID, 5, r, &s->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    assert_false(s->server->stopped);
    raw_conn_free(c);
    fixture_free(s);
}

/* The active controller delays its exit until broker 2 has finished its controlled shutdown. */
static void test_controller_waits_for_stopping_broker(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(8);
    /* Broker 2 asks to shut down, but may not yet because it still leads a partition. */
    assert_false(heartbeat(s, true));
    broker_stop(s->server->broker);
    one_broker_run(s->server, 2000);
    assert_false(s->server->stopped);
    /* Broker 2 may now shut down, because it no longer leads any partition. */
    assert_true(heartbeat(s, true));
    one_broker_run(s->server, 500);
    assert_true(s->server->stopped);
    fixture_free(s);
}

/* Both brokers are stopped together and node 1 finishes first. Its controller stays up briefly so
 * that broker 2 can still request a controlled shutdown. */
static void test_controller_grace_period(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(13);
    broker_stop(s->server->broker);
    /* Node 1's shutdown waits for this heartbeat, which shows that broker 2 has seen the leader
     * changes. */
    assert_false(heartbeat(s, false));
    one_broker_run(s->server, 60);
    assert_false(s->server->stopped);
    /* Broker 2 asks to shut down, but may not yet because it still leads a partition. */
    assert_false(heartbeat(s, true));
    one_broker_run(s->server, 2000);
    assert_false(s->server->stopped);
    assert_true(heartbeat(s, true));
    one_broker_run(s->server, 500);
    assert_true(s->server->stopped);
    fixture_free(s);
}

/* A broker that dies during controlled shutdown delays the controller's exit by at most one session
 * timeout. */
static void test_wait_ends_with_session_timeout(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(9);
    assert_false(heartbeat(s, true));
    broker_stop(s->server->broker);
    one_broker_run(s->server, 8000);
    assert_false(s->server->stopped);
    one_broker_run(s->server, 2000);
    assert_true(s->server->stopped);
    fixture_free(s);
}

/* A broker stops immediately if it is the only broker, or on a second stop request. */
static void test_stops_at_once(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(10, two_listeners);
    broker_stop(b->broker);
    one_broker_run(b, 500);
    assert_true(b->stopped);
    one_broker_free(b);
    struct fixture *s = fixture_new(11);
    assert_false(heartbeat(s, true));
    broker_stop(s->server->broker);
    one_broker_run(s->server, 500);
    assert_false(s->server->stopped);
    broker_stop(s->server->broker);
    one_broker_run(s->server, 500);
    assert_true(s->server->stopped);
    fixture_free(s);
}

/* Unregistering a running broker (kafka-cluster unregister) leaves its controller running. */
static void test_unregister_running_broker(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(14);
    struct unregister_broker_request *r = request_new(WIRE_UNREGISTER_BROKER, &s->arena);
    r->broker_id = 1;
    const struct unregister_broker_response *out =
        raw_conn_call(s->conn, WIRE_UNREGISTER_BROKER, 0, r, &s->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    one_broker_run(s->server, 5000);
    assert_false(s->server->stopped);
    assert_null(image_broker(s->server->broker->image, 1));
    assert_false(heartbeat(s, false));
    fixture_free(s);
}

static void request_stop(void *ctx)
{
    broker_stop(((struct one_broker *)ctx)->broker);
}

static void note_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct one_broker *b = ctx;
    (void)broker;
    assert_string_equal(why, "");
    assert_int_equal(code, BROKER_EXIT_OK);
    b->stopped = true;
}

static bool has_stopped(void *ctx)
{
    return ((struct one_broker *)ctx)->stopped;
}

/* Restarts the broker, requests a stop after `for_us` and waits for a clean exit. */
static void restart_and_stop(struct one_broker *b, int64_t for_us)
{
    struct broker_callbacks callbacks = {.stopped = note_stopped, .ctx = b};
    sim_node_crash(b->node, SIM_KILL);
    broker_free(b->broker);
    b->stopped = false;
    sim_node_restart(b->node);
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
    sim_at(b->sim, sim_now_us(b->sim) + for_us, request_stop, b);
    assert_true(sim_run_until(b->sim, has_stopped, b, 10000, 0));
}

/* A stop during startup waits for the log directories, which are opened in parallel and may need
 * formatting. */
static void test_stop_during_startup(void **state)
{
    (void)state;
    static const char *const two_dirs[] = {"log.dirs=/data/a,/data/b", NULL};
    struct one_broker *b = one_broker_new(4, two_dirs);
    for (int64_t after_us = 0; after_us < 60000; after_us += 250) {
        /* First let the broker start fully and stop, so that both log directories are closed
         * cleanly. */
        restart_and_stop(b, 1000000);
        if (after_us % 500 == 0) {
            sim_disk_remove(b->node, "/data/b");
        }
        restart_and_stop(b, after_us);
    }
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_registers_twice),
        cmocka_unit_test(test_controlled_shutdown_disabled),
        cmocka_unit_test(test_shutdown_with_live_peer),
        cmocka_unit_test(test_serves_during_shutdown),
        cmocka_unit_test(test_controller_waits_for_stopping_broker),
        cmocka_unit_test(test_controller_grace_period),
        cmocka_unit_test(test_wait_ends_with_session_timeout),
        cmocka_unit_test(test_stops_at_once),
        cmocka_unit_test(test_unregister_running_broker),
        SLOW_TEST(cmocka_unit_test(test_stop_during_startup)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
