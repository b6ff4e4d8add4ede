/* Sends replication requests to other brokers.
 *
 * Happy path: look up the broker's address in the metadata image, send the request and pass the
 * response to the caller. Fetched records point into the response frame.
 *
 * Failure modes: a request fails, always asynchronously, if the broker has no address, its address
 * changes, the connection fails or the request times out. A timeout also abandons an unfinished
 * connection attempt. A broker responds in order and may hold a cancelled Fetch for a long time, so
 * a request that would wait behind one uses a new connection. */
#include "broker/rpc/broker_client.h"

#include <inttypes.h>
#include <stdarg.h>

#include "broker/connections/network_offload.h"
#include "broker/rpc/node_client.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

/* A response that keeps arriving may take this many times the request's timeout. */
enum { TRANSFER_TIMEOUTS_MAX = 20 };

/* A connection to another broker. Each kind of replication traffic (enum replica_channel) has its
 * own connection. */
struct peer_conn {
    struct list node; /* Entry in the list of active or of retired connections. */
    struct node_client *peer;
    env_conn offloaded; /* The last connection of `peer` that was offered to a network thread. */
    int32_t broker_id;
    enum replica_channel channel;
    char host[NODE_HOST_MAX];
    uint16_t port;
    struct list calls; /* The requests on this connection that are waiting for a response. */
};

/* The state of one pending request to another broker or to the controller. */
struct pending_call {
    /* Entry in the list of pending requests of a connection or of the controller, or in the list of
     * failed requests. */
    struct list node;
    struct replica_client *client;
    struct replica_call *call;
    struct peer_conn *conn; /* NULL if the request goes to the controller or has already failed. */
    struct env_timer timer;
    /* The next three fields are used only for requests to the controller. */
    bool to_controller;
    struct api_call controller;
    struct arena arena;
    /* The error of a failed request, kept until its callback runs. */
    enum err error;
    char why[120];
};

struct replica_client {
    struct broker *broker;
    struct replica_transport vtable;
    struct list conns;
    /* Connections to free later, because a client cannot be freed from its own callback. */
    struct list retired;
    struct list failed; /* Failed requests whose callbacks have not run yet. */
    struct list controller_calls;
    struct env_post cleanup;
};

static void pending_free(struct pending_call *pending)
{
    env_timer_cancel(pending->client->broker->env, &pending->timer);
    list_remove(&pending->node);
    arena_free(&pending->arena);
    mem_free(pending);
}

static void finish(struct pending_call *pending, const struct replica_call_result *reply)
{
    struct replica_call *call = pending->call;
    ASSERT(call->transport_state == pending);
    call->transport_state = NULL;
    if (pending->to_controller) {
        /* The response is in the call's arena, so run the callback before freeing the arena. */
        call->done(call, reply);
        pending_free(pending);
        return;
    }
    pending_free(pending);
    call->done(call, reply);
}

__attribute__((format(printf, 3, 4))) static void fail_later(struct pending_call *pending,
                                                             enum err error, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(pending->why, sizeof pending->why, fmt, args);
    va_end(args);
    pending->error = error;
    pending->conn = NULL;
    env_timer_cancel(pending->client->broker->env, &pending->timer);
    list_remove(&pending->node);
    list_push(&pending->client->failed, &pending->node);
    env_post(pending->client->broker->env, &pending->client->cleanup);
}

static void conn_free(struct peer_conn *conn)
{
    ASSERT(list_empty(&conn->calls));
    list_remove(&conn->node);
    node_client_free(conn->peer);
    mem_free(conn);
}

static void on_cleanup(struct env_post *post)
{
    struct replica_client *client = CONTAINER_OF(post, struct replica_client, cleanup);
    while (!list_empty(&client->retired)) {
        conn_free(CONTAINER_OF(client->retired.next, struct peer_conn, node));
    }
    /* Work on a separate list, because a callback may add more failed requests. */
    struct list failed;
    list_init(&failed);
    list_splice(&failed, &client->failed);
    while (!list_empty(&failed)) {
        struct pending_call *pending = CONTAINER_OF(failed.next, struct pending_call, node);
        struct err_text why;
        err_set(&why, "%s", pending->why);
        struct replica_call_result reply = {.error = pending->error, .reason = why.text};
        finish(pending, &reply);
    }
}

/* Fails all pending requests on the connection and schedules the connection to be closed. */
static void retire(struct replica_client *client, struct peer_conn *conn)
{
    while (!list_empty(&conn->calls)) {
        struct pending_call *pending = CONTAINER_OF(conn->calls.next, struct pending_call, node);
        node_client_cancel(conn->peer, pending);
        fail_later(pending, ERR_CLOSED, "broker %" PRId32 " is no longer at %s:%u", conn->broker_id,
                   conn->host, (unsigned)conn->port);
    }
    list_remove(&conn->node);
    list_push(&client->retired, &conn->node);
    env_post(client->broker->env, &client->cleanup);
}

static struct peer_conn *conn_find(const struct replica_client *client, int32_t broker_id,
                                   enum replica_channel channel)
{
    LIST_FOREACH(node, &client->conns) {
        struct peer_conn *conn = CONTAINER_OF(node, struct peer_conn, node);
        if (conn->broker_id == broker_id && conn->channel == channel) {
            return conn;
        }
    }
    return NULL;
}

static struct peer_conn *conn_new(struct replica_client *client, const struct replica_call *call,
                                  const struct image_endpoint *endpoint)
{
    struct peer_conn *conn = mem_zalloc(sizeof *conn);
    char name[320];
    conn->broker_id = call->broker_id;
    conn->channel = call->channel;
    conn->port = endpoint->port;
    snprintf(conn->host, sizeof conn->host, "%s", endpoint->host);
    snprintf(name, sizeof name, "broker %" PRId32 " at %s:%u", conn->broker_id, conn->host,
             (unsigned)conn->port);
    conn->peer =
        node_client_new(client->broker->env, &client->broker->settings->inter_broker_channel, name,
                        conn->host, conn->port);
    list_init(&conn->calls);
    list_push(&client->conns, &conn->node);
    return conn;
}

/* Returns the connection to use for `call`, or NULL if the broker has no address. */
static struct peer_conn *conn_for_call(struct replica_client *client,
                                       const struct replica_call *call)
{
    const struct broker *broker = client->broker;
    const struct image_broker *peer = image_broker(broker->image, call->broker_id);
    const struct image_endpoint *endpoint =
        peer != NULL ? image_broker_endpoint(peer, broker->settings->inter_broker_listener) : NULL;
    struct peer_conn *conn = conn_find(client, call->broker_id, call->channel);
    if (conn != NULL) {
        bool moved = endpoint == NULL || endpoint->port != conn->port ||
                     strcmp(endpoint->host, conn->host) != 0;
        bool blocked = list_empty(&conn->calls) && node_client_outstanding(conn->peer) > 0;
        if (!moved && !blocked) {
            return conn;
        }
        retire(client, conn);
    }
    return endpoint != NULL ? conn_new(client, call, endpoint) : NULL;
}

static void on_response(void *ctx, const struct client_result *received)
{
    const struct pending_call *pending = ctx;
    struct peer_conn *conn = pending->conn;
    if (received->error == ERR_NONE && pending->call->api_key == WIRE_FETCH &&
        !env_conn_equal(conn->offloaded, node_client_conn(conn->peer))) {
        conn->offloaded = node_client_conn(conn->peer);
        network_offload_fetcher(pending->client->broker, conn->offloaded, received->version);
    }
    struct replica_call_result reply = {.error = received->error,
                                        .reason = received->error_message,
                                        .version = received->version,
                                        .response = received->response,
                                        .frame = received->frame};
    finish(ctx, &reply);
}

/* Fails a request that has timed out. This timer is needed because the timeout in node_client does
 * not include the time spent connecting. It is extended while a response is arriving: a large batch
 * on a slow link would otherwise fail every Fetch, and with it the other partitions. */
static void on_timeout(struct env_timer *timer)
{
    struct pending_call *pending = CONTAINER_OF(timer, struct pending_call, timer);
    struct peer_conn *conn = pending->conn;
    struct env *env = pending->client->broker->env;
    int64_t due_ms = node_client_progress_ms(conn->peer) + pending->call->timeout_ms;
    if (due_ms > env_now_ms(env)) {
        env_timer_set(env, timer, due_ms);
        return;
    }
    struct err_text why;
    err_set(&why, "broker %" PRId32 " at %s:%u did not respond within %lld ms", conn->broker_id,
            conn->host, (unsigned)conn->port, (long long)pending->call->timeout_ms);
    node_client_cancel(conn->peer, pending);
    list_remove(&pending->node);
    if (list_empty(&conn->calls) && !node_client_is_ready(conn->peer)) {
        retire(pending->client, conn);
    }
    struct replica_call_result reply = {.error = ERR_TIMEOUT, .reason = why.text};
    finish(pending, &reply);
}

static void arm_timeout(struct pending_call *pending, void (*fire)(struct env_timer *timer))
{
    struct env *env = pending->client->broker->env;
    pending->timer.fire = fire;
    env_timer_after(env, &pending->timer, pending->call->timeout_ms);
}

static void send_to_broker(struct replica_client *client, struct pending_call *pending)
{
    struct replica_call *call = pending->call;
    ASSERT(call->broker_id != client->broker->node_id);
    pending->conn = conn_for_call(client, call);
    if (pending->conn == NULL) {
        fail_later(pending, ERR_UNREACHABLE,
                   "broker %" PRId32 " has not registered a listener named %s", call->broker_id,
                   client->broker->settings->inter_broker_listener);
        return;
    }
    list_push(&pending->conn->calls, &pending->node);
    struct client_request request =
        client_request_of(call->api_key, call->request, call->timeout_ms * TRANSFER_TIMEOUTS_MAX,
                          on_response, pending);
    request.min_version = call->min_version;
    request.max_version = call->max_version;
    node_client_send(pending->conn->peer, &request);
    arm_timeout(pending, on_timeout);
}

static void on_controller_response(struct api_call *controller)
{
    struct pending_call *pending = controller->ctx;
    struct replica_call_result reply = {
        .reason = "", .version = controller->version, .response = controller->response};
    finish(pending, &reply);
}

static void on_controller_timeout(struct env_timer *timer)
{
    struct pending_call *pending = CONTAINER_OF(timer, struct pending_call, timer);
    node_controller_cancel(pending->client->broker, &pending->controller);
    struct replica_call_result reply = {.error = ERR_TIMEOUT,
                                        .reason = "timed out waiting for the active controller"};
    finish(pending, &reply);
}

static void send_to_controller(struct replica_client *client, struct pending_call *pending)
{
    struct broker *broker = client->broker;
    const struct replica_call *call = pending->call;
    const struct wire_message *message = wire_api_of(call->api_key)->response;
    ASSERT(call->min_version == call->max_version);
    if (!controller_handles(call->api_key)) {
        fail_later(pending, ERR_UNSUPPORTED, "the controller does not serve API %d", call->api_key);
        return;
    }
    list_push(&client->controller_calls, &pending->node);
    pending->to_controller = true;
    pending->controller = (struct api_call){.api_key = call->api_key,
                                            .version = call->max_version,
                                            .request = call->request,
                                            .arena = &pending->arena,
                                            .done = on_controller_response,
                                            .ctx = pending};
    pending->controller.response = arena_alloc(&pending->arena, wire_message_size(message));
    wire_defaults(message, pending->controller.response);
    arm_timeout(pending, on_controller_timeout);
    node_controller_submit(broker, &pending->controller);
}

static void send_call(void *ctx, struct replica_call *call)
{
    struct replica_client *client = ctx;
    ASSERT(call->done != NULL && call->timeout_ms > 0);
    struct pending_call *pending = mem_zalloc(sizeof *pending);
    pending->client = client;
    pending->call = call;
    list_init(&pending->node);
    call->transport_state = pending;
    if (call->broker_id == REPLICA_CONTROLLER) {
        send_to_controller(client, pending);
    } else {
        send_to_broker(client, pending);
    }
}

static void cancel_call(void *ctx, struct replica_call *call)
{
    struct replica_client *client = ctx;
    struct pending_call *pending = call->transport_state;
    ASSERT(pending != NULL && pending->call == call);
    call->transport_state = NULL;
    if (pending->to_controller) {
        node_controller_cancel(client->broker, &pending->controller);
    } else if (pending->conn != NULL) {
        node_client_cancel(pending->conn->peer, pending);
    }
    pending_free(pending);
}

static int64_t call_progress_ms(void *ctx, const struct replica_call *call)
{
    const struct pending_call *pending = call->transport_state;
    (void)ctx;
    return pending->conn != NULL ? node_client_progress_ms(pending->conn->peer) : INT64_MIN;
}

struct replica_client *replica_client_new(struct broker *broker)
{
    struct replica_client *client = mem_zalloc(sizeof *client);
    client->broker = broker;
    client->vtable = (struct replica_transport){
        .send = send_call, .cancel = cancel_call, .progress_ms = call_progress_ms, .ctx = client};
    list_init(&client->conns);
    list_init(&client->retired);
    list_init(&client->failed);
    list_init(&client->controller_calls);
    env_post_init(&client->cleanup, on_cleanup);
    return client;
}

const struct replica_transport *replica_client_vtable(const struct replica_client *client)
{
    return &client->vtable;
}

static void drop_calls(struct list *calls)
{
    while (!list_empty(calls)) {
        pending_free(CONTAINER_OF(calls->next, struct pending_call, node));
    }
}

static void drop_conns(struct list *wires)
{
    while (!list_empty(wires)) {
        struct peer_conn *conn = CONTAINER_OF(wires->next, struct peer_conn, node);
        drop_calls(&conn->calls);
        conn_free(conn);
    }
}

void replica_client_close(struct replica_client *client)
{
    drop_conns(&client->conns);
    drop_conns(&client->retired);
    ASSERT(list_empty(&client->failed) && list_empty(&client->controller_calls));
}

void replica_client_free(struct replica_client *client)
{
    if (client == NULL) {
        return;
    }
    drop_conns(&client->conns);
    drop_conns(&client->retired);
    drop_calls(&client->failed);
    while (!list_empty(&client->controller_calls)) {
        struct pending_call *pending =
            CONTAINER_OF(client->controller_calls.next, struct pending_call, node);
        node_controller_cancel(client->broker, &pending->controller);
        pending_free(pending);
    }
    env_post_cancel(client->broker->env, &client->cleanup);
    mem_free(client);
}
