/* Tests the inter-broker client that replica fetchers use, against a fake peer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "broker/metadata/image.h"
#include "broker/metadata/record_serde.h"
#include "broker/rpc/broker_client.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/register_broker_record.h"
#include "tests/sim/env/sim.h"
#include "tests/support/test_main.h"

enum { PORT = 9092, OTHER_PORT = 9094, CONNS_MAX = 8, REQUESTS_MAX = 16 };

struct peer_conn { /* A connection that the fake peer accepted. */
    struct fixture *fixture;
    env_conn conn;
    uint16_t port;
    bool closed;
};

struct recorded_request { /* A request that the peer received, other than ApiVersions. */
    int conn_index;
    int16_t key;
    int16_t version;
    int32_t correlation;
    struct buf *frame;
    size_t at;
};

struct fixture {
    struct sim *sim;
    struct sim_node *us;
    struct sim_node *peer;
    struct image *image;
    struct broker_settings settings;
    struct rpc *links;
    int64_t next_offset;
    struct env_listener listeners[2];
    struct peer_conn conns[CONNS_MAX];
    int conn_count;
    struct recorded_request requests[REQUESTS_MAX];
    int request_count;
    int16_t fetch_max; /* The highest Fetch version that the peer advertises. */
};

static struct buf *encode_response(int32_t correlation, int16_t key, int16_t version,
                                   const void *response)
{
    struct wire_out out = {0};
    wire_put_i32(&out, 0);
    wire_put_response_header(&out, key, version, correlation);
    assert_int_equal(wire_encode(wire_api_of(key)->response, version, response, &out), ERR_NONE);
    wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
    struct buf *buf = buf_copy(out.bytes.data, out.bytes.size);
    wire_out_free(&out);
    return buf;
}

static void send_response(struct fixture *s, const struct peer_conn *link, int32_t correlation,
                          int16_t key, int16_t version, const void *response)
{
    struct buf *buf = encode_response(correlation, key, version, response);
    struct env_send_part piece = {.bytes = slice_of(buf, 0, buf->size)};
    env_send(sim_node_env(s->peer), link->conn, &piece, 1);
    buf_unref(buf);
}

static void respond_to_versions(struct peer_conn *link, const struct wire_request_header *header)
{
    struct api_versions_response response;
    __typeof__(response.api_keys.items[0]) keys[] = {
        {.api_key = WIRE_FETCH, .min_version = 4, .max_version = link->fixture->fetch_max},
        {.api_key = WIRE_LIST_OFFSETS, .min_version = 1, .max_version = 11},
        {.api_key = WIRE_API_VERSIONS, .max_version = 4}};
    wire_defaults(&wire_api_versions_response, &response);
    response.api_keys.items = keys;
    response.api_keys.count = 3;
    send_response(link->fixture, link, header->correlation_id, WIRE_API_VERSIONS,
                  header->api_version, &response);
}

static void on_frame(void *ctx, env_conn conn, struct buf *frame)
{
    struct peer_conn *link = ctx;
    struct fixture *s = link->fixture;
    struct wire_request_header header;
    struct wire_in in = wire_in_of(frame->data, frame->size);
    (void)conn;
    assert_int_equal(wire_get_request_header(&in, &header), ERR_NONE);
    if (header.api_key == WIRE_API_VERSIONS) {
        respond_to_versions(link, &header);
        buf_unref(frame);
        return;
    }
    assert_true(s->request_count < REQUESTS_MAX);
    s->requests[s->request_count++] =
        (struct recorded_request){.conn_index = (int)(link - s->conns),
                                  .key = header.api_key,
                                  .version = header.api_version,
                                  .correlation = header.correlation_id,
                                  .frame = frame,
                                  .at = frame->size - wire_in_left(&in)};
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)conn;
    (void)reason;
    (void)why;
    ((struct peer_conn *)ctx)->closed = true;
}

static const struct env_conn_events conn_events = {.frame = on_frame, .closed = on_closed};

static void *on_accepted(void *ctx, env_conn conn, const struct env_peer *peer, uint16_t port)
{
    struct fixture *s = ctx;
    (void)peer;
    assert_true(s->conn_count < CONNS_MAX);
    s->conns[s->conn_count] = (struct peer_conn){.fixture = s, .conn = conn, .port = port};
    return &s->conns[s->conn_count++];
}

static void *on_accepted_here(void *ctx, env_conn conn, const struct env_peer *peer)
{
    return on_accepted(ctx, conn, peer, PORT);
}

static void *on_accepted_there(void *ctx, env_conn conn, const struct env_peer *peer)
{
    return on_accepted(ctx, conn, peer, OTHER_PORT);
}

static void listen_at(struct fixture *s, int i, uint16_t port,
                      void *(*accepted)(void *, env_conn, const struct env_peer *))
{
    struct err_text text;
    s->listeners[i] = (struct env_listener){.events = &conn_events,
                                            .max_frame_bytes = 1 << 20,
                                            .accepted = accepted,
                                            .listener_ctx = s};
    assert_int_equal(env_listen(sim_node_env(s->peer), &s->listeners[i], "", port, &text),
                     ERR_NONE);
}

/* Responds to the i-th request. The tests use `error` as a tag to identify the response. */
static void respond_to_fetch(struct fixture *s, int i, int16_t error)
{
    struct fetch_response response;
    wire_defaults(&wire_fetch_response, &response);
    response.error_code = error;
    send_response(s, &s->conns[s->requests[i].conn_index], s->requests[i].correlation, WIRE_FETCH,
                  s->requests[i].version, &response);
}

static void apply(struct fixture *s, enum record_key key, int16_t version, const void *message)
{
    struct record_list list = {0};
    struct image_delta delta = {0};
    struct err_text text = {""};
    record_list_add(&list, key, version, message);
    struct wire_bytes record = record_list_at(&list, 0);
    if (image_apply_record(s->image, &delta, record.data, (size_t)record.size,
                           s->next_offset++, 1, 0, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    image_delta_clear(&delta);
    record_list_free(&list);
}

static void register_peer(struct fixture *s, const char *listener, uint16_t port)
{
    struct register_broker_record record;
    wire_defaults(&wire_register_broker_record, &record);
    __typeof__(record.end_points.items[0]) points[2] = {
        {.name = wire_str("CLIENTS"), .host = wire_str("10.0.0.9"), .port = 1},
        {.name = wire_str(listener), .host = wire_str("10.0.0.2"), .port = port}};
    record.broker_id = 2;
    record.broker_epoch = s->next_offset;
    record.fenced = true;
    record.end_points.items = points;
    record.end_points.count = 2;
    apply(s, RECORD_REGISTER_BROKER, 4, &record);
}

static struct fixture *fixture_new(void)
{
    struct fixture *s = mem_zalloc(sizeof *s);
    struct sim_options options = {.seed = 5};
    s->sim = sim_new(&options);
    s->us = sim_node_new(s->sim, "one", "10.0.0.1");
    s->peer = sim_node_new(s->sim, "two", "10.0.0.2");
    s->fetch_max = 18;
    listen_at(s, 0, PORT, on_accepted_here);
    listen_at(s, 1, OTHER_PORT, on_accepted_there);
    s->settings.inter_broker_listener = "BROKERS";
    s->settings.node_id = 1;
    s->image = image_new();
    struct broker_client_config config = {.settings = &s->settings, .image = s->image};
    s->links = broker_client_new(sim_node_env(s->us), &config);
    return s;
}

static void fixture_free(struct fixture *s)
{
    broker_client_free(s->links);
    sim_run_for(s->sim, 100);
    for (int i = 0; i < s->conn_count; i++) {
        assert_true(s->conns[i].closed); /* The client must not leak a connection. */
    }
    for (int i = 0; i < s->request_count; i++) {
        buf_unref(s->requests[i].frame);
    }
    image_free(s->image);
    sim_free(s->sim);
    mem_free(s);
}

struct caller {
    struct rpc_call call;
    struct fetch_request fetch;
    struct fixture *fixture;
    bool sending; /* True while sending, to check that the callback never runs synchronously. */
    int done;
    enum err error;
    int16_t version;
    int16_t code;
    bool framed;
    struct caller *next;  /* Another request to send from this request's completion callback. */
    struct caller *other; /* Another request to cancel from this request's completion callback. */
};

static void send_call(struct fixture *s, struct caller *caller);

static void on_done(struct rpc_call *call, const struct client_result *got)
{
    struct caller *caller = CONTAINER_OF(call, struct caller, call);
    assert_false(caller->sending);
    caller->done++;
    caller->error = got->error;
    caller->version = got->version;
    if (got->error == ERR_NONE) {
        assert_string_equal(got->error_message, "");
        caller->code = ((const struct fetch_response *)got->response)->error_code;
        caller->framed = got->frame != NULL;
    } else {
        assert_true(strlen(got->error_message) > 0);
    }
    if (caller->next != NULL) {
        send_call(caller->fixture, caller->next);
    }
    if (caller->other != NULL) {
        rpc_cancel(&caller->other->call);
    }
}

static struct caller new_caller(enum rpc_channel channel)
{
    struct caller caller = {.call = {.broker_id = 2,
                                     .channel = channel,
                                     .api_key = WIRE_FETCH,
                                     .min_version = 15,
                                     .max_version = 18,
                                     .timeout_ms = 4000,
                                     .done = on_done}};
    wire_defaults(&wire_fetch_request, &caller.fetch);
    caller.fetch.replica_state.replica_id = 1;
    return caller;
}

static void send_call(struct fixture *s, struct caller *caller)
{
    caller->fixture = s;
    caller->call.request = &caller->fetch;
    caller->sending = true;
    rpc_send(s->links, &caller->call);
    caller->sending = false;
}

static void run(struct fixture *s, int64_t for_ms)
{
    sim_run_for(s->sim, for_ms);
}

static void test_channels(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller durable = new_caller(RPC_CHANNEL_DURABLE);
    struct caller others = new_caller(RPC_CHANNEL_OTHERS);
    struct caller again = new_caller(RPC_CHANNEL_DURABLE);
    register_peer(s, "BROKERS", PORT);
    send_call(s, &durable);
    send_call(s, &others);
    run(s, 200);
    assert_int_equal(s->request_count, 2);
    assert_int_equal(s->conn_count, 2);
    assert_int_not_equal(s->requests[0].conn_index, s->requests[1].conn_index);
    assert_int_equal(s->requests[0].version, 18);
    /* The two requests use separate connections, so the second can complete while the first is
     * pending. */
    respond_to_fetch(s, 1, 7);
    run(s, 200);
    assert_int_equal(durable.done + others.done, 1);
    respond_to_fetch(s, 0, 7);
    run(s, 200);
    assert_int_equal(durable.done, 1);
    assert_int_equal(durable.error, ERR_NONE);
    assert_int_equal(durable.version, 18);
    assert_int_equal(durable.code, 7);
    assert_true(durable.framed);
    /* Later requests reuse the connections. */
    send_call(s, &again);
    run(s, 200);
    assert_int_equal(s->request_count, 3);
    assert_int_equal(s->conn_count, 2);
    fixture_free(s); /* Free the client while a request is in flight. */
    assert_int_equal(again.done, 0);
}

/* The response exceeds the limit that applies during the handshake, and takes several timeouts. */
static void test_large_response_on_slow_link(void **state)
{
    (void)state;
    enum { SIZE = 3 << 20, PIECE = 1 << 20 };
    struct fixture *s = fixture_new();
    struct caller caller = new_caller(RPC_CHANNEL_DURABLE);
    register_peer(s, "BROKERS", PORT);
    send_call(s, &caller);
    run(s, 200);
    uint8_t *records = mem_zalloc(SIZE);
    struct fetch_response_partition partition;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.records = (struct wire_records){.data = records, .size = SIZE};
    struct fetch_response_response topic = {.partitions = {.items = &partition, .count = 1}};
    struct fetch_response response = {.responses = {.items = &topic, .count = 1}};
    struct buf *frame =
        encode_response(s->requests[0].correlation, WIRE_FETCH, s->requests[0].version, &response);
    mem_free(records);
    for (size_t at = 0; at < frame->size; at += PIECE) {
        assert_int_equal(caller.done, 0);
        struct env_send_part piece = {
            .bytes = slice_of(frame, at, frame->size - at < PIECE ? frame->size - at : PIECE)};
        env_send(sim_node_env(s->peer), s->conns[0].conn, &piece, 1);
        run(s, 3000);
    }
    buf_unref(frame);
    assert_int_equal(caller.done, 1);
    assert_int_equal(caller.error, ERR_NONE);
    fixture_free(s);
}

static void test_version_negotiation(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller first = new_caller(RPC_CHANNEL_DURABLE);
    struct caller second = new_caller(RPC_CHANNEL_OTHERS);
    register_peer(s, "BROKERS", PORT);
    s->fetch_max = 16;
    send_call(s, &first);
    run(s, 200);
    assert_int_equal(s->request_count, 1);
    assert_int_equal(s->requests[0].version, 16);
    s->fetch_max = 14;
    send_call(s, &second);
    run(s, 200);
    assert_int_equal(second.done, 1);
    assert_int_equal(second.error, ERR_UNSUPPORTED);
    fixture_free(s);
}

static void test_unknown_endpoint(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller a = new_caller(RPC_CHANNEL_DURABLE);
    struct caller b = new_caller(RPC_CHANNEL_DURABLE);
    struct caller c = new_caller(RPC_CHANNEL_DURABLE);
    send_call(s, &a); /* The peer is not registered yet. */
    run(s, 10);
    assert_int_equal(a.done, 1);
    assert_int_equal(a.error, ERR_UNREACHABLE);
    register_peer(s, "ELSEWHERE", PORT);
    send_call(s, &b);
    send_call(s, &c);
    rpc_cancel(&c.call);
    run(s, 10);
    assert_int_equal(b.done, 1);
    assert_int_equal(b.error, ERR_UNREACHABLE);
    assert_int_equal(c.done, 0);
    a = new_caller(RPC_CHANNEL_DURABLE);
    send_call(s, &a); /* Free the client before it can report that this request failed. */
    fixture_free(s);
}

/* When the peer broker registers a new address, pending requests fail and new requests use that
 * address, even if they are sent from a callback of the old connection. */
static void test_address_change(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller a = new_caller(RPC_CHANNEL_LOOKUP);
    struct caller delayed = new_caller(RPC_CHANNEL_LOOKUP);
    struct caller next = new_caller(RPC_CHANNEL_LOOKUP);
    a.next = &next;
    register_peer(s, "BROKERS", PORT);
    send_call(s, &a);
    send_call(s, &delayed);
    run(s, 200);
    assert_int_equal(s->request_count, 2);
    assert_int_equal(s->conn_count, 1);
    register_peer(s, "BROKERS", OTHER_PORT);
    respond_to_fetch(s, 0, 3);
    run(s, 300);
    assert_int_equal(a.code, 3);
    assert_int_equal(delayed.done, 1);
    assert_int_equal(delayed.error, ERR_CLOSED);
    assert_true(s->conns[0].closed);
    assert_int_equal(s->conn_count, 2);
    assert_int_equal(s->conns[1].port, OTHER_PORT);
    assert_int_equal(s->request_count, 3);
    respond_to_fetch(s, 2, 4);
    run(s, 200);
    assert_int_equal(next.code, 4);
    fixture_free(s);
}

/* After a request is cancelled or times out, the next one uses a new connection instead of queueing
 * behind it. */
static void test_abandoned_request(void **state)
{
    (void)state;
    for (int how = 0; how < 2; how++) {
        struct fixture *s = fixture_new();
        struct caller delayed = new_caller(RPC_CHANNEL_DURABLE);
        struct caller next = new_caller(RPC_CHANNEL_DURABLE);
        struct caller third = new_caller(RPC_CHANNEL_DURABLE);
        register_peer(s, "BROKERS", PORT);
        delayed.call.timeout_ms = how == 0 ? 4000 : 300;
        send_call(s, &delayed);
        run(s, 200);
        if (how == 0) {
            rpc_cancel(&delayed.call);
        } else {
            run(s, 200);
            assert_int_equal(delayed.error, ERR_TIMEOUT);
        }
        assert_int_equal(delayed.done, how);
        send_call(s, &next);
        run(s, 200);
        /* A third request must reuse the new connection, on which the second is still pending. */
        send_call(s, &third);
        run(s, 200);
        assert_true(s->conns[0].closed);
        assert_int_equal(s->conn_count, 2);
        assert_int_equal(s->request_count, 3);
        assert_int_equal(s->requests[1].conn_index, 1);
        assert_int_equal(s->requests[2].conn_index, 1);
        respond_to_fetch(s, 1, 9);
        respond_to_fetch(s, 2, 8);
        run(s, 200);
        assert_int_equal(delayed.done, how);
        assert_int_equal(next.code, 9);
        assert_int_equal(third.code, 8);
        fixture_free(s);
    }
}

static void test_connection_failures(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller a = new_caller(RPC_CHANNEL_DURABLE);
    struct caller b = new_caller(RPC_CHANNEL_DURABLE);
    struct caller c = new_caller(RPC_CHANNEL_DURABLE);
    register_peer(s, "BROKERS", 9999); /* Nothing listens on this port. */
    send_call(s, &a);
    run(s, 500);
    assert_int_equal(a.done, 1);
    assert_int_equal(a.error, ERR_REFUSED);
    register_peer(s, "BROKERS", PORT);
    send_call(s, &b);
    run(s, 200);
    env_close(sim_node_env(s->peer), s->conns[0].conn, false);
    s->conns[0].closed = true;
    run(s, 200);
    assert_int_equal(b.done, 1);
    assert_int_equal(b.error, ERR_CLOSED);
    send_call(s, &c);
    run(s, 200);
    assert_int_equal(s->conn_count, 2);
    respond_to_fetch(s, 1, 5);
    run(s, 200);
    assert_int_equal(c.code, 5);
    broker_client_close(s->links);
    fixture_free(s);
}

/* A request's timeout also limits a connection attempt that hangs. */
static void test_connect_timeout(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller a = new_caller(RPC_CHANNEL_DURABLE);
    struct caller b = new_caller(RPC_CHANNEL_DURABLE);
    register_peer(s, "BROKERS", PORT);
    sim_net_timeouts(s->sim, 60000, 60000);
    sim_partition(s->us, s->peer, true);
    a.call.timeout_ms = 300;
    send_call(s, &a);
    run(s, 310);
    assert_int_equal(a.done, 1);
    assert_int_equal(a.error, ERR_TIMEOUT);
    assert_int_equal(sim_net_conns(s->us), 0);
    sim_partition(s->us, s->peer, false);
    send_call(s, &b);
    run(s, 300);
    assert_true(s->request_count > 0);
    respond_to_fetch(s, s->request_count - 1, 6);
    run(s, 200);
    assert_int_equal(b.code, 6);
    assert_int_equal(a.done, 1);
    fixture_free(s);
}

/* Two requests wait for a connection that fails. The first one's callback cancels the second, whose
 * callback must then not run. */
static void test_cancel_from_callback(void **state)
{
    (void)state;
    struct fixture *s = fixture_new();
    struct caller a = new_caller(RPC_CHANNEL_DURABLE);
    struct caller b = new_caller(RPC_CHANNEL_DURABLE);
    register_peer(s, "BROKERS", 9999);
    a.other = &b;
    send_call(s, &a);
    send_call(s, &b);
    run(s, 500);
    assert_int_equal(a.done, 1);
    assert_int_not_equal(a.error, ERR_NONE);
    assert_int_equal(b.done, 0);
    fixture_free(s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_channels),
        cmocka_unit_test(test_large_response_on_slow_link),
        cmocka_unit_test(test_version_negotiation),
        cmocka_unit_test(test_unknown_endpoint),
        cmocka_unit_test(test_address_change),
        cmocka_unit_test(test_abandoned_request),
        cmocka_unit_test(test_connect_timeout),
        cmocka_unit_test(test_connection_failures),
        cmocka_unit_test(test_cancel_from_callback),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
