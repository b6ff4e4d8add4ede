/* The transport of the simulated cluster. A request frame holds the API key, version, correlation
 * ID and body. A response frame holds the correlation ID and body. */
#include "common/base/arena.h"
#include "tests/unit/replica/cluster_fixture.h"

enum { FRAME_MAX = 64 << 20 };

struct pending_call {
    struct list node; /* Entry in the connection's list of pending requests. */
    struct connection *link;
    struct rpc_call *call; /* The caller's request, or NULL once it has been cancelled. */
    struct buf *frame;     /* The encoded request, or NULL once it has been sent. */
    int32_t correlation;
    int16_t version;
    int16_t api_key;
    struct env_timer timer;
};

struct inbound {
    struct list node;
    struct node *owner;
    env_conn conn;
    struct list delayed;
};

static void send_frame(struct env *env, env_conn conn, struct wire_out *out)
{
    wire_patch_i32(out, 0, (int32_t)out->bytes.size - 4);
    struct buf *buf = buf_copy(out->bytes.data, out->bytes.size);
    struct env_send_part piece = {.bytes = slice_of(buf, 0, buf->size)};
    buf_unref(buf);
    wire_out_free(out);
    env_send(env, conn, &piece, 1);
}

static void sent_free(struct pending_call *sent)
{
    env_timer_cancel(sent->link->node->env, &sent->timer);
    list_remove(&sent->node);
    buf_unref(sent->frame);
    mem_free(sent);
}

static void finish(struct pending_call *sent, const struct client_result *result)
{
    struct rpc_call *call = sent->call;
    sent_free(sent);
    if (call != NULL) {
        rpc_complete(call, result);
    }
}

static void fail_all(struct connection *connection, enum err error, const char *why)
{
    struct list failed;
    list_init(&failed);
    list_splice(&failed, &connection->calls);
    connection->opened = false;
    connection->connected = false;
    while (!list_empty(&failed)) {
        struct client_result result = {.error = error, .error_message = why};
        finish(CONTAINER_OF(failed.next, struct pending_call, node), &result);
    }
}

static void send_queued(struct connection *connection)
{
    LIST_FOREACH(node, &connection->calls) {
        struct pending_call *sent = CONTAINER_OF(node, struct pending_call, node);
        if (sent->frame != NULL) {
            struct env_send_part piece = {.bytes = slice_of(sent->frame, 0, sent->frame->size)};
            buf_unref(sent->frame);
            sent->frame = NULL;
            env_send(connection->node->env, connection->conn, &piece, 1);
        }
    }
}

static void on_connected(void *ctx, env_conn conn)
{
    struct connection *connection = ctx;
    (void)conn;
    connection->connected = true;
    send_queued(connection);
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)conn;
    fail_all(ctx, reason, why);
}

static void on_response(void *ctx, env_conn conn, struct buf *frame)
{
    struct connection *connection = ctx;
    struct arena arena = {0};
    struct wire_in in = wire_in_of(frame->data, frame->size);
    int32_t correlation = wire_get_i32(&in);
    (void)conn;
    LIST_FOREACH(node, &connection->calls) {
        struct pending_call *sent = CONTAINER_OF(node, struct pending_call, node);
        if (sent->correlation != correlation) {
            continue;
        }
        const struct wire_api *api = wire_api_of(sent->api_key);
        void *response = arena_alloc(&arena, wire_message_size(api->response));
        assert_int_equal(wire_decode(api->response, sent->version, &in, response, &arena),
                         ERR_NONE);
        struct client_result result = {
            .error_message = "", .version = sent->version, .response = response, .frame = frame};
        finish(sent, &result);
        cluster_check_node(connection->node);
        break;
    }
    arena_free(&arena);
    buf_unref(frame);
}

static void on_timeout(struct env_timer *timer)
{
    struct connection *connection = CONTAINER_OF(timer, struct pending_call, timer)->link;
    env_close(connection->node->env, connection->conn, false);
    fail_all(connection, ERR_TIMEOUT, "request timed out");
}

static const struct env_conn_events out_events = {
    .connected = on_connected, .frame = on_response, .closed = on_closed};

/* Closes the connection if all its pending requests were cancelled, so that they cannot delay the
 * next request. */
static void unblock(struct connection *connection)
{
    bool blocked = !list_empty(&connection->calls);
    LIST_FOREACH(node, &connection->calls) {
        blocked = blocked && CONTAINER_OF(node, struct pending_call, node)->call == NULL;
    }
    if (blocked) {
        env_close(connection->node->env, connection->conn, false);
        fail_all(connection, ERR_CANCELLED, "cancelled");
    }
}

struct node_rpc {
    struct rpc rpc;
    struct node *node;
};

static void transport_send(struct rpc *rpc, struct rpc_call *call)
{
    struct node *node = CONTAINER_OF(rpc, struct node_rpc, rpc)->node;
    int32_t peer = call->broker_id == RPC_CONTROLLER ? 0 : call->broker_id;
    assert_in_range(peer, 0, BROKERS);
    assert_int_not_equal(peer, node->id);
    struct connection *connection = &node->links[peer][call->channel];
    unblock(connection);
    struct pending_call *sent = mem_zalloc(sizeof *sent);
    const struct wire_api *api = wire_api_of(call->api_key);
    struct wire_out out = {0};
    sent->link = connection;
    sent->call = call;
    sent->correlation = ++node->next_correlation;
    sent->version = call->max_version;
    sent->api_key = call->api_key;
    call->handler_state = sent;
    wire_put_i32(&out, 0);
    wire_put_i16(&out, call->api_key);
    wire_put_i16(&out, call->max_version);
    wire_put_i32(&out, sent->correlation);
    assert_int_equal(wire_encode(api->request, call->max_version, call->request, &out), ERR_NONE);
    wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
    sent->frame = buf_copy(out.bytes.data, out.bytes.size);
    wire_out_free(&out);
    list_push(&connection->calls, &sent->node);
    sent->timer.fire = on_timeout;
    env_timer_after(node->env, &sent->timer, call->timeout_ms);
    if (!connection->opened) {
        connection->opened = true;
        connection->conn = env_connect(node->env, sim_node_name(node->cluster->nodes[peer].sim),
                                       BROKER_PORT, FRAME_MAX, &out_events, connection);
    } else if (connection->connected) {
        send_queued(connection);
    }
}

static void transport_cancel(struct rpc_call *call)
{
    struct pending_call *sent = call->handler_state;
    assert_ptr_equal(sent->call, call);
    sent->call = NULL;
}

struct rpc *cluster_transport(struct node *node)
{
    struct node_rpc *links = mem_alloc(sizeof *links);
    *links = (struct node_rpc){{.send = transport_send, .cancel = transport_cancel}, node};
    return &links->rpc;
}

void cluster_transport_init(struct node *node)
{
    for (int32_t peer = 0; peer <= BROKERS; peer++) {
        for (int channel = 0; channel < RPC_CHANNELS; channel++) {
            struct connection *connection = &node->links[peer][channel];
            *connection = (struct connection){.node = node, .peer = peer};
            list_init(&connection->calls);
        }
    }
    list_init(&node->inbound);
}

static void on_request(void *ctx, env_conn conn, struct buf *frame)
{
    struct inbound *inbound = ctx;
    struct wire_in in = wire_in_of(frame->data, frame->size);
    (void)conn;
    int16_t api_key = wire_get_i16(&in);
    int16_t version = wire_get_i16(&in);
    int32_t correlation = wire_get_i32(&in);
    cluster_request(inbound, api_key, version, correlation, frame, 8, &inbound->delayed);
}

static void inbound_free(struct inbound *inbound)
{
    cluster_drop_delayed(&inbound->delayed);
    list_remove(&inbound->node);
    mem_free(inbound);
}

static void on_inbound_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)conn;
    (void)reason;
    (void)why;
    inbound_free(ctx);
}

static void *on_accepted(void *ctx, env_conn conn, const struct env_peer *peer)
{
    struct node *node = ctx;
    struct inbound *inbound = mem_zalloc(sizeof *inbound);
    (void)peer;
    inbound->owner = node;
    inbound->conn = conn;
    list_init(&inbound->delayed);
    list_push(&node->inbound, &inbound->node);
    return inbound;
}

static const struct env_conn_events in_events = {.frame = on_request, .closed = on_inbound_closed};

void cluster_serve(struct node *node)
{
    struct err_text text;
    node->listener = (struct env_listener){.events = &in_events,
                                           .max_frame_bytes = FRAME_MAX,
                                           .accepted = on_accepted,
                                           .listener_ctx = node};
    assert_int_equal(env_listen(node->env, &node->listener, "", BROKER_PORT, &text), ERR_NONE);
}

void cluster_respond(struct inbound *inbound, int32_t correlation, int16_t api_key, int16_t version,
                     const void *response)
{
    struct wire_out out = {0};
    wire_put_i32(&out, 0);
    wire_put_i32(&out, correlation);
    assert_int_equal(wire_encode(wire_api_of(api_key)->response, version, response, &out),
                     ERR_NONE);
    send_frame(inbound->owner->env, inbound->conn, &out);
}

struct node *cluster_inbound_node(struct inbound *inbound)
{
    return inbound->owner;
}

void cluster_drop_inbound(struct node *node)
{
    while (!list_empty(&node->inbound)) {
        inbound_free(CONTAINER_OF(node->inbound.next, struct inbound, node));
    }
}

void cluster_transport_drop(struct node *node)
{
    for (int32_t peer = 0; peer <= BROKERS; peer++) {
        for (int channel = 0; channel < RPC_CHANNELS; channel++) {
            struct connection *connection = &node->links[peer][channel];
            while (!list_empty(&connection->calls)) {
                sent_free(CONTAINER_OF(connection->calls.next, struct pending_call, node));
            }
            connection->opened = false;
            connection->connected = false;
        }
    }
}
