/* Tests the liveness probe: when a heartbeat connection closes, the controller connects to the
 * broker and fences it immediately if the connection is refused. The test fakes broker 2's
 * heartbeats and listener. */
#include "broker/server/endpoint_reachability.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_configs.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/metadata_inspect.h"
#include "tests/support/test_main.h"

enum { SOON_MS = 600, SESSION_MS = 9000, PEER_PORT = 9092, FAR_US = 200000 };

static const char *const two_listeners[] = {
    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
    "controller.listener.names=CONTROLLER", NULL};

struct fixture {
    struct one_broker *server;
    struct arena arena;
    int64_t epoch; /* Broker epoch of broker 2. */
    struct env_listener listener;
    bool listening;
    bool wrong_cluster; /* If true, fake broker 2 claims to belong to another cluster. */
    bool wrong_broker;  /* If true, fake broker 2 responds as another broker of this cluster. */
    int accepted;
    env_conn conn; /* The most recently accepted connection. */
    bool lost;     /* The controller closed an accepted connection. */
};

/* Responds as broker 2 to the requests with which the controller checks that the advertised address
 * really belongs to that broker. */
static void on_accepted_frame(void *ctx, env_conn conn, struct buf *frame)
{
    struct fixture *f = ctx;
    struct wire_request_header header;
    struct wire_in in = wire_in_of(frame->data, frame->size);
    assert_int_equal(wire_get_request_header(&in, &header), ERR_NONE);
    struct api_versions_response_api_key keys[] = {{WIRE_DESCRIBE_CLUSTER, 0, 2},
                                                   {WIRE_DESCRIBE_CONFIGS, 1, 4}};
    struct api_versions_response versions = {.api_keys = {keys, 2}};
    struct describe_cluster_response cluster = {
        .cluster_id = wire_str(f->wrong_cluster ? "other" : broker_cluster_id(f->server->broker))};
    struct describe_configs_response_result result = {
        .error_code = f->wrong_broker ? KAFKA_INVALID_REQUEST : KAFKA_NONE};
    struct describe_configs_response configs = {.results = {&result, 1}};
    int16_t key = header.api_key;
    const void *response = key == WIRE_API_VERSIONS       ? (void *)&versions
                           : key == WIRE_DESCRIBE_CLUSTER ? (void *)&cluster
                                                          : (void *)&configs;
    struct wire_out out = {0};
    wire_put_i32(&out, 0);
    wire_put_response_header(&out, key, header.api_version, header.correlation_id);
    assert_int_equal(wire_encode(wire_api_of(key)->response, header.api_version, response, &out),
                     ERR_NONE);
    wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
    struct env_send_part piece = {.bytes = {.data = out.bytes.data, .size = out.bytes.size}};
    env_send(sim_node_env(f->server->client), conn, &piece, 1);
    wire_out_free(&out);
    buf_unref(frame);
}

static void on_accepted_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    struct fixture *f = ctx;
    (void)conn;
    (void)reason;
    (void)why;
    f->lost = true;
}

static const struct env_conn_events accepted_events = {.frame = on_accepted_frame,
                                                       .closed = on_accepted_closed};

static void *on_accepted(void *ctx, env_conn conn, const struct env_peer *peer)
{
    struct fixture *f = ctx;
    (void)peer;
    f->accepted++;
    f->conn = conn;
    return f;
}

static struct env *peer_env(struct fixture *f)
{
    return sim_node_env(f->server->client);
}

/* The tests count connections, and cannot tell those of the link probes from the others. */
static void postpone_link_probes(struct one_broker *b)
{
    b->broker->link_probes.next_probe_ms = INT64_MAX / 2000;
}

static void listen(struct fixture *f)
{
    struct err_text text = {""};
    f->listener = (struct env_listener){.events = &accepted_events,
                                        .max_frame_bytes = 1 << 20,
                                        .accepted = on_accepted,
                                        .listener_ctx = f};
    assert_int_equal(env_listen(peer_env(f), &f->listener, "10.0.0.2", PEER_PORT, &text), ERR_NONE);
    f->listening = true;
}

static void unlisten(struct fixture *f)
{
    env_unlisten(peer_env(f), &f->listener);
    f->listening = false;
}

static const struct image_broker *broker_2(const struct fixture *f)
{
    return image_broker(controller_image(f->server->broker->controller), 2);
}

static void heartbeat(struct fixture *f, struct raw_conn *c, bool want_fence)
{
    struct broker_heartbeat_request *h = request_new(WIRE_BROKER_HEARTBEAT, &f->arena);
    h->broker_id = 2;
    h->broker_epoch = f->epoch;
    h->current_metadata_offset = INT32_MAX;
    h->want_fence = want_fence;
    const struct broker_heartbeat_response *out =
        raw_conn_call(c, WIRE_BROKER_HEARTBEAT, 1, h, &f->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    assert_int_equal(broker_2(f)->fenced, want_fence);
}

/* Registers and unfences broker 2 over connection `c`. Broker 2's listener stays open until the
 * controller has connected to verify its advertised address. */
static void register_and_unfence(struct fixture *f, struct raw_conn *c)
{
    struct broker_registration_request *r = request_new(WIRE_BROKER_REGISTRATION, &f->arena);
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    r->broker_id = 2;
    r->cluster_id = wire_str(broker_cluster_id(f->server->broker));
    r->incarnation_id = uuid_from_number((uint64_t)sim_now_us(f->server->sim));
    r->listeners.count = 1;
    r->listeners.items = arena_array(&f->arena, 1, sizeof *r->listeners.items);
    r->listeners.items[0].name = wire_str("PLAINTEXT");
    r->listeners.items[0].host = wire_str("10.0.0.2");
    r->listeners.items[0].port = PEER_PORT;
    r->features.count = (int32_t)count;
    r->features.items = arena_array(&f->arena, count, sizeof *r->features.items);
    for (size_t i = 0; i < count; i++) {
        r->features.items[i].name = wire_str(features[i].name);
        r->features.items[i].min_supported_version = kafka_min_level(features[i].min);
        r->features.items[i].max_supported_version = features[i].max;
    }
    r->log_dirs.count = 1;
    r->log_dirs.items = arena_array(&f->arena, 1, sizeof *r->log_dirs.items);
    r->log_dirs.items[0] = uuid_from_number(7777);
    const struct broker_registration_response *out =
        raw_conn_call(c, WIRE_BROKER_REGISTRATION, 4, r, &f->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    f->epoch = out->broker_epoch;
    bool was_listening = f->listening;
    if (!was_listening) {
        listen(f);
    }
    heartbeat(f, c, false);
    one_broker_run(f->server, 100);
    if (!was_listening) {
        unlisten(f);
    }
    f->accepted = 0;
    f->lost = false;
}

static struct fixture *fixture_new(uint64_t seed, struct raw_conn **c)
{
    struct fixture *f = mem_zalloc(sizeof *f);
    f->server = one_broker_new(seed, two_listeners);
    postpone_link_probes(f->server);
    *c = raw_conn_new_at(f->server, 9093);
    register_and_unfence(f, *c);
    return f;
}

static void fixture_free(struct fixture *f)
{
    if (f->listening) {
        unlisten(f);
    }
    one_broker_free(f->server);
    arena_free(&f->arena);
    mem_free(f);
}

/* Returns true if broker 2 is fenced after enough time for a probe, but before its session ends. */
static bool fenced_soon(struct fixture *f)
{
    one_broker_run(f->server, SOON_MS);
    return broker_2(f)->fenced;
}

static void a_dead_broker_is_fenced_at_once(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(1, &c);
    assert_false(fenced_soon(f));
    raw_conn_free(c);
    assert_true(fenced_soon(f));
    assert_true(list_empty(&f->server->broker->probes));
    /* The restarted broker can register without waiting for its old session to expire. */
    int64_t before = f->epoch;
    c = raw_conn_new_at(f->server, 9093);
    register_and_unfence(f, c);
    assert_true(f->epoch > before);
    raw_conn_free(c);
    fixture_free(f);
}

static void a_lost_connection_alone_does_not_fence(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(2, &c);
    listen(f);
    sim_reset(f->server->node, f->server->client);
    one_broker_run(f->server, 2000);
    assert_false(fenced_soon(f));
    assert_int_equal(f->accepted, 1);
    assert_true(f->lost); /* The controller closed the probe connection. */
    assert_true(list_empty(&f->server->broker->probes));
    raw_conn_free(c);
    c = raw_conn_new_at(f->server, 9093);
    heartbeat(f, c, false);
    one_broker_run(f->server, SESSION_MS - 2000);
    assert_false(broker_2(f)->fenced);
    one_broker_run(f->server, 2100);
    assert_true(broker_2(f)->fenced); /* The normal session timeout still applies. */
    raw_conn_free(c);
    fixture_free(f);
}

static void an_unreachable_broker_keeps_its_session(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(3, &c);
    /* Drop the controller's packets to broker 2. */
    sim_block(f->server->node, f->server->client, true);
    sim_reset(f->server->node, f->server->client);
    assert_false(fenced_soon(f));
    one_broker_run(f->server, SESSION_MS);
    assert_true(broker_2(f)->fenced);
    raw_conn_free(c);
    fixture_free(f);
}

static void a_connection_without_heartbeats_is_ignored(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(4, &c);
    struct raw_conn *other = raw_conn_new_at(f->server, 9093);
    raw_conn_call(other, WIRE_API_VERSIONS, 3, request_new(WIRE_API_VERSIONS, &f->arena),
                  &f->arena);
    raw_conn_free(other);
    assert_false(fenced_soon(f));
    raw_conn_free(c);
    fixture_free(f);
}

static void a_previous_incarnations_connection_is_ignored(void **state)
{
    (void)state;
    struct raw_conn *first = NULL;
    struct fixture *f = fixture_new(5, &first);
    heartbeat(f, first, true);
    struct raw_conn *c = raw_conn_new_at(f->server, 9093);
    register_and_unfence(f, c);
    raw_conn_free(first);
    assert_false(fenced_soon(f));
    raw_conn_free(c);
    assert_true(fenced_soon(f));
    fixture_free(f);
}

static void a_newer_heartbeat_overrides_the_probe(void **state)
{
    (void)state;
    struct raw_conn *first = NULL;
    struct fixture *f = fixture_new(6, &first);
    struct raw_conn *c = raw_conn_new_at(f->server, 9093);
    one_broker_run(f->server, 50);
    struct sim_path far = {.delay_min_us = FAR_US, .delay_max_us = FAR_US};
    sim_path_set(f->server->node, f->server->client, far);
    /* Closing the heartbeat connection starts a liveness probe, which the slow network delays. */
    raw_conn_free(first);
    assert_false(list_empty(&f->server->broker->probes));
    heartbeat(f, c, false);
    assert_false(fenced_soon(f));
    /* The liveness probe has finished. Its connection was refused, but the newer heartbeat
     * prevented fencing. */
    assert_true(list_empty(&f->server->broker->probes));
    raw_conn_free(c);
    fixture_free(f);
}

static bool has_accepted(void *ctx)
{
    return ((struct fixture *)ctx)->accepted > 0;
}

/* Broker 2 reconnects to the controller, and the closed connection starts a liveness probe. If the
 * broker dies while that probe is running, the controller must still fence it promptly. */
static void a_broker_that_dies_during_a_probe_is_fenced(void **state)
{
    (void)state;
    struct raw_conn *first;
    struct fixture *f = fixture_new(14, &first);
    listen(f);
    struct raw_conn *next = raw_conn_new_at(f->server, 9093);
    raw_conn_free(first);
    one_broker_run(f->server, 20);
    assert_int_equal(f->accepted, 1);
    heartbeat(f, next, false);
    unlisten(f);
    raw_conn_free(next);
    env_close(peer_env(f), f->conn, false);
    one_broker_run(f->server, SOON_MS);
    assert_true(broker_2(f)->fenced);
    fixture_free(f);
}

/* The kernel closes a dying process's sockets one by one, so its listener may still accept the
 * probe's connection and then close it. The controller must probe again and fence the broker. */
static void a_probe_closed_after_accept_is_retried(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(7, &c);
    listen(f);
    sim_reset(f->server->node, f->server->client);
    assert_true(sim_run_until(f->server->sim, has_accepted, f, 1000, 0));
    one_broker_run(f->server, 1000); /* The dying process waits for a CPU. */
    unlisten(f);
    env_close(peer_env(f), f->conn, false);
    assert_true(fenced_soon(f));
    raw_conn_free(c);
    fixture_free(f);
}

/* A dying broker may reset the liveness probe's connection instead of refusing it. The controller
 * must then probe again. */
static void a_reset_probe_is_retried(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(15, &c);
    struct sim_path far = {.delay_min_us = FAR_US, .delay_max_us = FAR_US};
    struct sim_path near = sim_path_of(f->server->client, f->server->node);
    listen(f);
    /* Delay the reply to the probe's connection attempt. */
    sim_path_set(f->server->client, f->server->node, far);
    raw_conn_free(c);
    assert_true(sim_run_until(f->server->sim, has_accepted, f, 1000, 0));
    unlisten(f);
    sim_reset(f->server->node, f->server->client);
    sim_path_set(f->server->client, f->server->node, near);
    assert_true(fenced_soon(f));
    fixture_free(f);
}

/* If the broker accepts and immediately closes every connection, the controller's liveness probe
 * gives up after three attempts. */
static void probe_attempts_are_limited(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(8, &c);
    listen(f);
    sim_reset(f->server->node, f->server->client);
    for (int i = 1; i < 10; i++) {
        f->accepted = 0;
        bool again = sim_run_until(f->server->sim, has_accepted, f, 1000, 0);
        assert_int_equal(again, i <= 3);
        if (again) {
            env_close(peer_env(f), f->conn, false);
        }
    }
    assert_false(broker_2(f)->fenced);
    assert_true(list_empty(&f->server->broker->probes));
    raw_conn_free(c);
    fixture_free(f);
}

static bool is_active(void *ctx)
{
    struct fixture *f = ctx;
    return f->server->ready && controller_active(f->server->broker->controller);
}

static bool is_inactive(void *ctx)
{
    return !is_active(ctx);
}

/* Kills and restarts the controller's node. */
static void restart(struct fixture *f)
{
    struct one_broker *b = f->server;
    sim_node_crash(b->node, SIM_KILL);
    struct broker_callbacks callbacks = b->broker->callbacks;
    broker_free(b->broker);
    sim_node_restart(b->node);
    b->ready = false;
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
    postpone_link_probes(b);
    assert_true(sim_run_until(b->sim, is_active, f, 60000, 0));
}

static void a_restarted_controller_ignores_refusals_at_unverified_endpoints(void **state)
{
    (void)state;
    for (int alive = 0; alive < 2; alive++) {
        struct raw_conn *c = NULL;
        struct fixture *f = fixture_new(9, &c);
        if (alive) {
            listen(f);
        }
        restart(f);
        assert_false(fenced_soon(f));
        assert_int_equal(f->accepted, alive);
        assert_false(image_broker(controller_image(f->server->broker->controller), 1)->fenced);
        raw_conn_free(c);
        fixture_free(f);
    }
}

/* A broker dies and restarts before the controller notices. It must be able to register without
 * waiting for its old session to expire, even if the controller restarted too. */
static void a_quick_restart_registers_at_once(void **state)
{
    (void)state;
    for (int controller_too = 0; controller_too < 2; controller_too++) {
        struct raw_conn *c = NULL;
        struct fixture *f = fixture_new(13, &c);
        listen(f);
        int64_t before = f->epoch;
        if (controller_too) {
            restart(f);
        }
        raw_conn_free(c);
        assert_false(broker_2(f)->fenced);
        c = raw_conn_new_at(f->server, 9093);
        register_and_unfence(f, c);
        assert_true(f->epoch > before);
        assert_false(fenced_soon(f));
        raw_conn_free(c);
        fixture_free(f);
    }
}

static void an_endpoint_that_reached_another_broker_is_not_probed(void **state)
{
    (void)state;
    for (int wrong_cluster = 0; wrong_cluster < 2; wrong_cluster++) {
        struct raw_conn *c = NULL;
        struct fixture *f = fixture_new(16, &c);
        heartbeat(f, c, true);
        f->wrong_cluster = wrong_cluster;
        f->wrong_broker = !wrong_cluster;
        register_and_unfence(f, c);
        raw_conn_free(c);
        assert_false(fenced_soon(f));
        fixture_free(f);
    }
}

static void verification_follows_a_port_mapping_that_closes_and_reopens(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(17, &c);
    for (int reopened = 0; reopened < 2; reopened++) {
        if (reopened) {
            listen(f);
        }
        for (int i = 0; i < 15; i++) {
            one_broker_run(f->server, 2000);
            heartbeat(f, c, false);
        }
        assert_int_equal(endpoint_reachability_lookup(f->server->broker, broker_2(f)) != NULL,
                         reopened);
    }
    raw_conn_free(c);
    fixture_free(f);
}

static void a_fenced_broker_is_left_alone(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(11, &c);
    listen(f);
    heartbeat(f, c, true);
    raw_conn_free(c);
    one_broker_run(f->server, SOON_MS);
    restart(f);
    one_broker_run(f->server, SOON_MS);
    assert_int_equal(f->accepted, 0);
    fixture_free(f);
}

static void resignation_cancels_probes(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(12, &c);
    struct sim_path far = {.delay_min_us = FAR_US, .delay_max_us = FAR_US};
    sim_path_set(f->server->node, f->server->client, far);
    raw_conn_free(c);
    assert_false(list_empty(&f->server->broker->probes));
    struct broker *broker = f->server->broker;
    int32_t epoch = controller_epoch(broker->controller);
    quorum_resign(broker->quorum, epoch, "injected by the test");
    assert_true(sim_run_until(f->server->sim, is_inactive, f, 1000, 0));
    assert_true(list_empty(&broker->probes));
    assert_true(sim_run_until(f->server->sim, is_active, f, 60000, 0));
    assert_true(controller_epoch(broker->controller) > epoch);
    assert_true(fenced_soon(f));
    fixture_free(f);
}

static bool has_stopped(void *ctx)
{
    return ((struct one_broker *)ctx)->stopped;
}

static void shutdown_cancels_probes(void **state)
{
    (void)state;
    struct raw_conn *c = NULL;
    struct fixture *f = fixture_new(10, &c);
    struct sim_path very_far = {.delay_min_us = 20 * FAR_US, .delay_max_us = 20 * FAR_US};
    sim_path_set(f->server->node, f->server->client, very_far);
    raw_conn_free(c);
    assert_false(list_empty(&f->server->broker->probes));
    broker_stop(f->server->broker);
    assert_true(sim_run_until(f->server->sim, has_stopped, f->server, 1000, 0));
    assert_true(list_empty(&f->server->broker->probes));
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dead_broker_is_fenced_at_once),
        cmocka_unit_test(a_lost_connection_alone_does_not_fence),
        cmocka_unit_test(an_unreachable_broker_keeps_its_session),
        cmocka_unit_test(a_connection_without_heartbeats_is_ignored),
        cmocka_unit_test(a_previous_incarnations_connection_is_ignored),
        cmocka_unit_test(a_newer_heartbeat_overrides_the_probe),
        cmocka_unit_test(a_broker_that_dies_during_a_probe_is_fenced),
        cmocka_unit_test(a_probe_closed_after_accept_is_retried),
        cmocka_unit_test(a_reset_probe_is_retried),
        cmocka_unit_test(probe_attempts_are_limited),
        cmocka_unit_test(a_restarted_controller_ignores_refusals_at_unverified_endpoints),
        cmocka_unit_test(a_quick_restart_registers_at_once),
        cmocka_unit_test(an_endpoint_that_reached_another_broker_is_not_probed),
        cmocka_unit_test(verification_follows_a_port_mapping_that_closes_and_reopens),
        cmocka_unit_test(a_fenced_broker_is_left_alone),
        cmocka_unit_test(resignation_cancels_probes),
        cmocka_unit_test(shutdown_cancels_probes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
