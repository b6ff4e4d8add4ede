/* Happy path: look up the broker's address in the metadata image, send the request and pass the
 * response to the caller. Fetched records point into the response frame.
 *
 * Failure modes: see rpc.h. A timeout also abandons an unfinished connection attempt. A broker
 * responds in order and may hold a cancelled Fetch for a long time, so a request that would wait
 * behind one uses a new connection. */
#include "broker/rpc/broker_client.h"

#include "broker/metadata/image.h"
#include "broker/rpc/node_client.h"
#include "common/wire/message_keys.h"

/* A response that keeps arriving may take this many times the request's timeout. */
enum { TRANSFER_TIMEOUTS_MAX = 20 };

struct rpc_connection {
    struct list node; /* Entry in the list of active or of retired connections. */
    struct node_client *peer;
    env_conn reported; /* The last connection of `peer` that was passed to fetcher_connected. */
    int32_t broker_id;
    enum rpc_channel channel;
    int32_t index;
    char host[256];
    uint16_t port;
    struct list calls; /* The calls on this connection that are waiting for a response. */
};

struct broker_client {
    struct rpc rpc;
    struct broker_client_config config;
    struct list conns;
    /* Connections to free later, because a client cannot be freed from its own callback. */
    struct list retired;
    struct list other_calls; /* The calls that have no connection. */
    struct env_post cleanup;
    bool is_closed;
};

static struct broker_client *client_of(struct rpc *rpc)
{
    return CONTAINER_OF(rpc, struct broker_client, rpc);
}

static struct rpc_call *first_call(const struct list *calls)
{
    return list_empty(calls) ? NULL : CONTAINER_OF(calls->next, struct rpc_call, node);
}

static void conn_free(struct rpc_connection *conn)
{
    ASSERT(list_empty(&conn->calls));
    list_remove(&conn->node);
    node_client_free(conn->peer);
    mem_free(conn);
}

static void on_cleanup(struct env_post *post)
{
    struct broker_client *client = CONTAINER_OF(post, struct broker_client, cleanup);
    LIST_DRAIN(conn, &client->retired, struct rpc_connection, node) {
        struct err_text why;
        err_set(&why, "broker %" PRId32 " is no longer at %s:%u", conn->broker_id, conn->host,
                (unsigned)conn->port);
        while (!list_empty(&conn->calls)) {
            rpc_fail(first_call(&conn->calls), ERR_CLOSED, why.text);
        }
        conn_free(conn);
    }
}

/* Schedules the connection to be closed, and its calls to fail. */
static void retire(struct broker_client *client, struct rpc_connection *conn)
{
    LIST_FOREACH(node, &conn->calls) {
        node_client_cancel(conn->peer, CONTAINER_OF(node, struct rpc_call, node));
    }
    list_remove(&conn->node);
    list_push(&client->retired, &conn->node);
    env_post(client->rpc.env, &client->cleanup);
}

static struct rpc_connection *conn_find(const struct broker_client *client,
                                        const struct rpc_call *call)
{
    return LIST_FIND(conn, &client->conns, struct rpc_connection, node,
                     conn->broker_id == call->broker_id && conn->channel == call->channel &&
                         conn->index == call->connection_index &&
                         (list_empty(&conn->calls) || !first_call(&conn->calls)->is_superseded));
}

static struct rpc_connection *conn_new(struct broker_client *client, const struct rpc_call *call,
                                       const struct image_endpoint *endpoint)
{
    struct rpc_connection *conn = mem_zalloc(sizeof *conn);
    char name[320];
    conn->broker_id = call->broker_id;
    conn->channel = call->channel;
    conn->index = call->connection_index;
    conn->port = endpoint->port;
    snprintf(conn->host, sizeof conn->host, "%s", endpoint->host);
    snprintf(name, sizeof name, "broker %" PRId32 " at %s:%u", conn->broker_id, conn->host,
             (unsigned)conn->port);
    conn->peer = node_client_new(client->rpc.env, &client->config.settings->inter_broker_channel,
                                 name, conn->host, conn->port);
    list_init(&conn->calls);
    list_push(&client->conns, &conn->node);
    return conn;
}

/* Returns the connection to use for `call`, or NULL if the broker has no address. */
static struct rpc_connection *conn_for_call(struct broker_client *client,
                                            const struct rpc_call *call)
{
    const struct image_broker *peer = image_broker(client->config.image, call->broker_id);
    const char *listener = client->config.settings->inter_broker_listener;
    const struct image_endpoint *endpoint =
        peer != NULL ? image_broker_endpoint(peer, listener) : NULL;
    struct rpc_connection *conn = conn_find(client, call);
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

static void on_response(void *ctx, const struct client_result *result)
{
    struct rpc_call *call = ctx;
    struct rpc_connection *conn = call->connection;
    const struct broker_client_config *config = &client_of(call->rpc)->config;
    if (call->is_superseded) {
        retire(client_of(call->rpc), conn);
    } else if (result->error == ERR_NONE && call->api_key == WIRE_FETCH &&
               config->fetcher_connected != NULL &&
               !env_conn_equal(conn->reported, node_client_conn(conn->peer))) {
        conn->reported = node_client_conn(conn->peer);
        config->fetcher_connected(config->ctx, conn->reported, result->version);
    }
    rpc_complete(call, result);
}

int64_t rpc_progress_ms(const struct rpc_call *call)
{
    return call->connection != NULL ? node_client_progress_ms(call->connection->peer) : INT64_MIN;
}

/* Returns NULL for a call to another broker. */
static const struct rpc_handler *handler_of(const struct rpc_call *call)
{
    const struct broker_client_config *config = &client_of(call->rpc)->config;
    return call->broker_id == RPC_CONTROLLER              ? &config->controller
           : call->broker_id == config->settings->node_id ? &config->this_broker
                                                          : NULL;
}

static void cancel_call(struct rpc_call *call)
{
    if (call->connection != NULL && call->is_superseded) {
        retire(client_of(call->rpc), call->connection);
    } else if (call->connection != NULL) {
        node_client_cancel(call->connection->peer, call);
    } else if (call->handler_state != NULL) {
        const struct rpc_handler *handler = handler_of(call);
        ASSERT(handler != NULL);
        handler->cancel(call->handler_state);
    }
}

/* This timer is needed because the timeout in node_client does not include the time spent
 * connecting. It is extended while a response is arriving: a large batch on a slow link would
 * otherwise fail every Fetch, and with it the other partitions. */
static void on_timeout(struct env_timer *timer)
{
    struct rpc_call *call = CONTAINER_OF(timer, struct rpc_call, timer);
    struct rpc_connection *conn = call->connection;
    int64_t due_ms = rpc_progress_ms(call) + call->timeout_ms;
    if (due_ms > env_now_ms(call->rpc->env)) {
        env_timer_set(call->rpc->env, timer, due_ms);
        return;
    }
    struct err_text why;
    cancel_call(call);
    list_remove(&call->node);
    if (conn == NULL) {
        err_set(&why, "timed out waiting for %s",
                call->broker_id == RPC_CONTROLLER ? "the active controller" : "this broker");
    } else {
        err_set(&why, "broker %" PRId32 " at %s:%u did not respond within %lld ms", conn->broker_id,
                conn->host, (unsigned)conn->port, (long long)call->timeout_ms);
        if (list_empty(&conn->calls) && !node_client_is_ready(conn->peer)) {
            retire(client_of(call->rpc), conn);
        }
    }
    rpc_fail(call, ERR_TIMEOUT, why.text);
}

static void on_missing_address(struct env_timer *timer)
{
    struct rpc_call *call = CONTAINER_OF(timer, struct rpc_call, timer);
    struct err_text why;
    err_set(&why, "broker %" PRId32 " has not registered a listener named %s", call->broker_id,
            client_of(call->rpc)->config.settings->inter_broker_listener);
    rpc_fail(call, ERR_UNREACHABLE, why.text);
}

static void send_call(struct rpc *rpc, struct rpc_call *call)
{
    struct broker_client *client = client_of(rpc);
    const struct rpc_handler *handler = handler_of(call);
    ASSERT(call->principal == NULL || handler == &client->config.this_broker);
    call->connection = handler == NULL && !client->is_closed ? conn_for_call(client, call) : NULL;
    list_push(call->connection != NULL ? &call->connection->calls : &client->other_calls,
              &call->node);
    if (client->is_closed) {
        return;
    }
    if (handler != NULL) {
        call->handler_state = handler->start(handler->ctx, call);
    } else if (call->connection != NULL) {
        struct client_request request =
            client_request_of(call->api_key, call->request,
                              call->timeout_ms * TRANSFER_TIMEOUTS_MAX, on_response, call);
        request.min_version = call->min_version;
        request.max_version = call->max_version;
        node_client_send(call->connection->peer, &request);
    } else {
        call->timer.fire = on_missing_address;
        env_timer_after(rpc->env, &call->timer, 0);
        return;
    }
    if (call->timeout_ms > 0) {
        call->timer.fire = on_timeout;
        env_timer_after(rpc->env, &call->timer, call->timeout_ms);
    }
}

struct rpc *broker_client_new(struct env *env, const struct broker_client_config *config)
{
    struct broker_client *client = mem_zalloc(sizeof *client);
    client->rpc = (struct rpc){.env = env, .send = send_call, .cancel = cancel_call};
    client->config = *config;
    list_init(&client->conns);
    list_init(&client->retired);
    list_init(&client->other_calls);
    env_post_init(&client->cleanup, on_cleanup);
    return &client->rpc;
}

static void cancel_all(struct list *calls)
{
    while (!list_empty(calls)) {
        rpc_cancel(first_call(calls));
    }
}

void broker_client_close(struct rpc *rpc)
{
    if (rpc == NULL) {
        return;
    }
    struct broker_client *client = client_of(rpc);
    client->is_closed = true;
    cancel_all(&client->other_calls);
    list_splice(&client->conns, &client->retired);
    LIST_FOREACH_ENTRY(conn, &client->conns, struct rpc_connection, node) {
        cancel_all(&conn->calls);
        conn_free(conn);
    }
    env_post_cancel(rpc->env, &client->cleanup);
}

void broker_client_free(struct rpc *rpc)
{
    broker_client_close(rpc);
    mem_free(rpc != NULL ? client_of(rpc) : NULL);
}
