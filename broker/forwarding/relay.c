#include "broker/forwarding/relay.h"

#include "broker/api/handlers.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/forwarding/controller_client.h"
#include "broker/forwarding/envelope.h"
#include "broker/memory/budget.h"
#include "broker/quorum/quorum.h"
#include "broker/rpc/node_client.h"
#include "common/wire/messages/envelope.h"
#include "common/wire/messages/relay.h"

enum {
    CONNECTIONS_PER_PRINCIPAL = 8, /* To each voter. */
    CONNECTIONS_PER_VOTER = 2 * CONNECTIONS_PER_PRINCIPAL,
    CONNECTIONS_MAX = 7 * CONNECTIONS_PER_VOTER,
    RECONNECT_BACKOFF_MS = 250,
    REQUEST_MAX_BYTES = 64 << 10,
    TIMEOUT_MAX_MS = 5000,
    IDLE_MS = 30000
};

struct relay_connection {
    struct env *env;
    int32_t voter_id;
    struct node_client *peer;     /* NULL if the connection is closed. */
    struct memory_account *owner; /* Held during a request, and during the backoff after it. */
    struct request *request;      /* NULL while the connection is idle. */
    struct env_timer timer; /* Fails the request, if there is one, and closes the connection. */
};

struct relay {
    struct relay_connection connections[CONNECTIONS_MAX];
};

static void close_connection(struct relay_connection *connection)
{
    env_timer_cancel(connection->env, &connection->timer);
    RELEASE_AND_NULL(node_client_free, connection->peer);
    RELEASE_AND_NULL(memory_account_unref, connection->owner);
}

/* Without the backoff, a client that abandons its requests could make this broker reconnect until
 * it has no ports left for the voter. */
static void cancel_request(struct request *request)
{
    struct relay_connection *connection = request->state;
    RELEASE_AND_NULL(node_client_free, connection->peer);
    connection->request = NULL;
    env_timer_after(connection->env, &connection->timer, RECONNECT_BACKOFF_MS);
}

static void on_timer(struct env_timer *timer)
{
    struct relay_connection *connection = CONTAINER_OF(timer, struct relay_connection, timer);
    struct request *request = connection->request;
    if (request == NULL) {
        close_connection(connection);
    } else {
        cancel_request(request);
        api_respond_error(request, KAFKA_REQUEST_TIMED_OUT, "the node did not respond in time");
    }
}

static void reject_unsupported(struct request *request)
{
    api_respond_error(request, KAFKA_UNSUPPORTED_VERSION,
                      "the node does not support the request; it may run Apache Kafka");
}

static void on_envelope(void *ctx, const struct client_result *reply)
{
    struct relay_connection *connection = ctx;
    struct request *request = connection->request;
    const struct envelope_response *envelope = reply->response;
    ASSERT(request != NULL);
    connection->request = NULL;
    RELEASE_AND_NULL(memory_account_unref, connection->owner);
    /* A failed connection is not reused, because the voter's address may have changed. */
    connection->voter_id = envelope != NULL ? connection->voter_id : -1;
    env_timer_after(connection->env, &connection->timer, envelope != NULL ? IDLE_MS : 0);
    if (envelope == NULL) {
        api_respond_error(request, KAFKA_NETWORK_EXCEPTION, reply->error_message);
    } else if (envelope->error_code == KAFKA_INVALID_REQUEST ||
               envelope->error_code == KAFKA_UNSUPPORTED_VERSION) {
        reject_unsupported(request);
    } else if (envelope->error_code == KAFKA_NOT_CONTROLLER) {
        api_respond_error(request, KAFKA_NOT_CONTROLLER,
                          "the node has not loaded the ACLs yet, and serves only super.users");
    } else {
        struct relay_response *response = api_response(request);
        response->error_code = envelope->error_code;
        response->response_data.data = envelope->response_data.data;
        response->response_data.size = MAX(envelope->response_data.size, 0);
        request_respond(request, response);
    }
}

/* Returns an idle or new connection to the voter, or NULL at a limit. */
static struct relay_connection *find_connection(struct controller_client *client,
                                                const struct quorum_voter *voter,
                                                const struct memory_account *account)
{
    if (client->relay == NULL) {
        client->relay = mem_zalloc(sizeof *client->relay);
    }
    struct relay_connection *unused = NULL;
    struct relay_connection *idle = NULL;
    int busy_count = 0;
    int own_count = 0;
    FOR_EACH_MUTABLE(connection, client->relay->connections, CONNECTIONS_MAX) {
        if (connection->peer == NULL && connection->owner == NULL) {
            unused = connection;
        } else if (connection->voter_id == voter->id && connection->owner == NULL) {
            idle = connection;
        } else if (connection->voter_id == voter->id) {
            busy_count++;
            own_count += connection->owner == account;
        }
    }
    if (own_count == CONNECTIONS_PER_PRINCIPAL || busy_count == CONNECTIONS_PER_VOTER) {
        return NULL;
    }
    if (idle != NULL || unused == NULL) {
        return idle;
    }
    *unused = (struct relay_connection){
        .env = client->env,
        .voter_id = voter->id,
        .peer = node_client_new(client->env, &client->settings->controller_channel, voter->host,
                                voter->host, voter->port),
        .timer.fire = on_timer};
    return unused;
}

static bool may_be_relayed(struct wire_bytes data)
{
    struct wire_in in = wire_in_of(data.data, (size_t)data.size);
    struct wire_request_header header;
    if (data.size > REQUEST_MAX_BYTES || wire_get_request_header(&in, &header) != ERR_NONE) {
        return false;
    }
    const struct api_row *row = api_row_of(header.api_key);
    return row != NULL && (row->listeners & API_IN_RELAY);
}

void relay_handle(struct request *request)
{
    const struct relay_request *body = request->body;
    struct controller_client *client = request->api->controller_client;
    const struct quorum_voter_set *set = quorum_voters(client->quorum);
    const struct quorum_voter *voter =
        ARRAY_FIND(it, set->voters, set->count, it->id == body->node_id);
    if (!may_be_relayed(body->request_data)) {
        api_respond_error(request, KAFKA_INVALID_REQUEST,
                          "the request is malformed or too large, or its API cannot be relayed");
        return;
    }
    if (voter == NULL) {
        api_respond_error(request, KAFKA_VOTER_NOT_FOUND, "the node is not a voter");
        return;
    }
    /* Kafka would log an error for each request. */
    if (mixed_cluster_is_kafka_controller(request->api->image, voter->id)) {
        reject_unsupported(request);
        return;
    }
    struct memory_account *account =
        request->context.account != NULL ? request->context.account : memory_unowned(client->env);
    struct relay_connection *connection = find_connection(client, voter, account);
    if (connection == NULL) {
        api_respond_error(request, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                          "the broker is relaying too many requests; retry later");
        return;
    }
    struct envelope_request *envelope = envelope_wrap(request, &request->arena);
    envelope->request_data = body->request_data;
    /* The timer, which also covers connecting, fires before this request's own timeout. */
    struct client_request outgoing =
        client_request_of(WIRE_ENVELOPE, envelope, IDLE_MS, on_envelope, connection);
    node_client_send(connection->peer, &outgoing);
    int32_t timeout_ms = MAX(body->timeout_ms, 0);
    env_timer_after(client->env, &connection->timer, MIN(timeout_ms, TIMEOUT_MAX_MS));
    connection->request = request;
    connection->owner = memory_account_ref(account);
    request->state = connection;
    request->cancel = cancel_request;
}

void relay_free(struct relay *relay)
{
    for (int i = 0; relay != NULL && i < CONNECTIONS_MAX; i++) {
        ASSERT(relay->connections[i].request == NULL);
        if (relay->connections[i].env != NULL) {
            close_connection(&relay->connections[i]);
        }
    }
    mem_free(relay);
}
