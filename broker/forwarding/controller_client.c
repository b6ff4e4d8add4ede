/* Sends requests to the active controller, which may be local or remote.
 *
 * Happy path: if the local controller is active, it handles the call. Otherwise the request goes to
 * the quorum leader's controller listener, in an Envelope if it came from a client (KIP-590), and
 * the response is copied into the caller's arena.
 *
 * Failure modes: the call is retried if no leader is known, the connection fails, the controller is
 * not active or the leader changes. At the deadline, the broker's own requests fail with
 * NOT_CONTROLLER. Client requests fail with REQUEST_TIMED_OUT, because they may have taken effect.
 * As in Kafka, a retry after a failover can repeat an operation, so CreateTopics may return
 * TOPIC_ALREADY_EXISTS. */
#include <inttypes.h>
#include <string.h>

#include "broker/forwarding/envelope.h"
#include "broker/rpc/node_client.h"
#include "broker/server/server_internal.h"
#include "broker/forwarding/tls_config_check.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum {
    RETRY_MS = 50,
    CALL_MS = 15000,
    CALL_MIN_MS = 1000,
    CALL_MAX_MS = 60000,
    LEADER_CHECK_MS = 100,
    ENVELOPE_OVERHEAD_BYTES = 256 /* An upper bound for its header, address and length fields. */
};

struct pending_call {
    struct broker *broker;
    struct api_call *outer;
    /* The copy of the request that is submitted when the active controller is on this node. It
     * differs from the caller's original (`outer`) in its completion callback. */
    struct api_call call;
    bool local;
    bool at_quorum;
    struct tls_config_check *tls_check; /* Set while the request waits for this check. */
    struct node_client *remote;
    int32_t leader; /* The id of the node that the request was sent to. */
    struct arena arena;
    struct envelope_request *envelope; /* Built when a client request is first forwarded. */
    struct client_job *unwrapping;     /* Set while a worker decodes the response. */
    struct env_timer retry;
    struct env_post completion;
    int64_t deadline_ms;
};

static void dispatch_call(struct pending_call *pending);

static void pending_free(struct pending_call *pending)
{
    pending->outer->forward = NULL;
    env_timer_cancel(pending->broker->env, &pending->retry);
    env_post_cancel(pending->broker->env, &pending->completion);
    arena_free(&pending->arena);
    mem_free(pending);
}

static void finish(struct pending_call *pending, int16_t error)
{
    struct api_call *outer = pending->outer;
    outer->error_code = error;
    pending_free(pending);
    outer->done(outer);
}

static void on_local_completion(struct env_post *post)
{
    struct pending_call *pending = CONTAINER_OF(post, struct pending_call, completion);
    bool ours = quorum_leader(pending->broker->quorum) == pending->broker->node_id;
    finish(pending, ours ? KAFKA_NONE : KAFKA_NOT_CONTROLLER);
}

static void on_retry(struct env_timer *timer)
{
    dispatch_call(CONTAINER_OF(timer, struct pending_call, retry));
}

static void schedule_retry(struct pending_call *pending)
{
    pending->remote = NULL;
    pending->local = false;
    pending->at_quorum = false;
    pending->retry.fire = on_retry;
    env_timer_after(pending->broker->env, &pending->retry, RETRY_MS);
}

static void on_local(struct api_call *call)
{
    struct pending_call *pending = CONTAINER_OF(call, struct pending_call, call);
    if (call->error_code == KAFKA_NOT_CONTROLLER && !pending->outer->local_only) {
        schedule_retry(pending);
    } else {
        finish(pending, call->error_code);
    }
}

static void on_quorum(struct api_call *call)
{
    struct pending_call *pending = CONTAINER_OF(call, struct pending_call, call);
    buf_unref(call->records);
    finish(pending, KAFKA_NONE);
}

/* The quorum, not the controller, handles AddRaftVoter and RemoveRaftVoter. */
static void submit_to_quorum(struct pending_call *pending)
{
    struct broker *broker = pending->broker;
    if (quorum_leader(broker->quorum) != broker->node_id) {
        env_post(broker->env, &pending->completion);
        return;
    }
    pending->at_quorum = true;
    pending->call.done = on_quorum;
    quorum_submit(broker->quorum, &pending->call);
}

/* Authorizes a request that a client sent to the broker on the active controller's own node, as the
 * dispatcher would after an Envelope. Returns false if the whole request is denied. */
static bool authorize_client(struct pending_call *pending)
{
    struct api_call *outer = pending->outer;
    if (outer->client == NULL || outer->local_only) {
        return true;
    }
    void *denial = request_authorize(outer->client);
    pending->call.request = outer->client->body;
    if (denial != NULL) {
        outer->response = denial;
    }
    return denial == NULL;
}

static void submit_locally(struct pending_call *pending)
{
    struct api_call *outer = pending->outer;
    struct broker *broker = pending->broker;
    pending->remote = NULL;
    if (!authorize_client(pending)) {
        env_post(broker->env, &pending->completion);
        return;
    }
    if (outer->api_key == WIRE_DESCRIBE_QUORUM) {
        quorum_describe(broker->quorum, outer->version, outer->response, outer->arena);
        env_post(broker->env, &pending->completion);
        return;
    }
    if (quorum_handles(outer->api_key)) {
        submit_to_quorum(pending);
        return;
    }
    pending->local = true;
    pending->call.done = on_local;
    controller_submit(broker->controller, &pending->call);
}

/* Returns the error code in the response to one of the broker's own requests. */
static int16_t response_error(int16_t key, const void *response)
{
    switch (key) {
    case WIRE_BROKER_REGISTRATION:
        return ((const struct broker_registration_response *)response)->error_code;
    case WIRE_BROKER_HEARTBEAT:
        return ((const struct broker_heartbeat_response *)response)->error_code;
    case WIRE_ALLOCATE_PRODUCER_IDS:
        return ((const struct allocate_producer_ids_response *)response)->error_code;
    case WIRE_CONTROLLER_REGISTRATION:
        return ((const struct controller_registration_response *)response)->error_code;
    case WIRE_ALTER_PARTITION:
        return ((const struct alter_partition_response *)response)->error_code;
    case WIRE_ASSIGN_REPLICAS_TO_DIRS:
        return ((const struct assign_replicas_to_dirs_response *)response)->error_code;
    case WIRE_CREATE_TOPICS: {
        const struct create_topics_response *created = response;
        return created->topics.count > 0 ? created->topics.items[0].error_code : KAFKA_NONE;
    }
    default:
        return KAFKA_NONE;
    }
}

/* Completes a pending controller request with an error response. */
static void fail(struct pending_call *pending, int16_t error, const char *message)
{
    struct api_call *outer = pending->outer;
    if (outer->api_key == WIRE_DESCRIBE_QUORUM) {
        ((struct describe_quorum_response *)outer->response)->error_code = error;
    } else if (outer->api_key == WIRE_ADD_RAFT_VOTER) {
        struct add_raft_voter_response *response = outer->response;
        response->error_code = error;
        response->error_message = wire_str(message);
    } else if (outer->api_key == WIRE_REMOVE_RAFT_VOTER) {
        struct remove_raft_voter_response *response = outer->response;
        response->error_code = error;
        response->error_message = wire_str(message);
    } else {
        controller_reject(outer, error, message);
    }
    finish(pending, error);
}

static void on_unwrapped(void *ctx, int16_t error)
{
    struct pending_call *pending = ctx;
    pending->unwrapping = NULL;
    if (error == KAFKA_NONE) {
        finish(pending, KAFKA_NONE);
    } else if (error == KAFKA_NOT_CONTROLLER) {
        schedule_retry(pending);
    } else {
        logger_warn(env_logger(pending->broker->env),
                    "controller %" PRId32 " rejected a forwarded %s request: %s", pending->leader,
                    wire_api_of(pending->outer->api_key)->name, kafka_error_name(error));
        fail(pending, error == KAFKA_UNSUPPORTED_VERSION ? error : KAFKA_UNKNOWN_SERVER_ERROR,
             "the active controller rejected the forwarded request; see the broker's log");
    }
}

static void on_envelope(struct pending_call *pending, const struct envelope_response *response)
{
    env_timer_cancel(pending->broker->env, &pending->retry);
    pending->unwrapping = envelope_unwrap_large(pending->outer, response, on_unwrapped, pending);
    if (pending->unwrapping == NULL) {
        on_unwrapped(pending, envelope_unwrap(pending->outer, response));
    }
}

/* The response frame is about to be freed, so this decodes a copy in the caller's arena. That can
 * fail, because the decoder's memory limit depends on the size of its input. */
static bool copy_response(struct api_call *call, const struct client_result *reply)
{
    const struct wire_message *message = wire_api_of(call->api_key)->response;
    struct wire_out out = {0};
    enum err error = wire_encode(message, reply->version, reply->response, &out);
    if (error == ERR_NONE) {
        struct wire_in in =
            wire_in_of(arena_dup(call->arena, out.bytes.data, out.bytes.size), out.bytes.size);
        error = wire_decode(message, reply->version, &in, call->response, call->arena);
    }
    wire_out_free(&out);
    if (error != ERR_NONE) {
        wire_defaults(message, call->response);
    }
    return error == ERR_NONE;
}

static void on_remote(void *ctx, const struct client_result *reply)
{
    struct pending_call *pending = ctx;
    struct api_call *outer = pending->outer;
    if (reply->not_sent && reply->error == ERR_UNSUPPORTED) {
        logger_warn(env_logger(pending->broker->env), "%s", reply->error_message);
        fail(pending, KAFKA_UNSUPPORTED_VERSION,
             "the active controller does not support this request");
        return;
    }
    if (reply->error != ERR_NONE) {
        schedule_retry(pending);
        return;
    }
    if (pending->envelope != NULL) {
        on_envelope(pending, reply->response);
        return;
    }
    if (response_error(outer->api_key, reply->response) == KAFKA_NOT_CONTROLLER) {
        schedule_retry(pending);
        return;
    }
    if (!copy_response(outer, reply)) {
        logger_warn(env_logger(pending->broker->env),
                    "controller %" PRId32 " sent a malformed %s response; retrying",
                    pending->leader, wire_api_of(outer->api_key)->name);
        schedule_retry(pending);
        return;
    }
    finish(pending, KAFKA_NONE);
}

/* Returns a connection to the leader's controller listener, or NULL if its address is unknown. The
 * quorum, the node's own requests and forwarded requests have separate connections, so that no
 * client can delay or interrupt heartbeats. */
static struct node_client *client_for_leader(struct broker *broker, int32_t leader, bool forwards)
{
    struct quorum_endpoint at;
    if (!quorum_leader_endpoint(broker->quorum, NULL, &at)) {
        return NULL;
    }
    for (size_t i = 0; i < broker->controller_conn_count; i++) {
        const struct controller_connection *connection = &broker->controller_conns[i];
        if (connection->id == leader && connection->port == at.port &&
            connection->forwards == forwards && strcmp(connection->host, at.host) == 0) {
            return connection->client;
        }
    }
    char name[320];
    struct controller_connection *connection = MEM_PUSH(
        broker->controller_conns, broker->controller_conn_count, broker->controller_conn_capacity);
    *connection =
        (struct controller_connection){.id = leader, .port = at.port, .forwards = forwards};
    memcpy(connection->host, at.host, sizeof connection->host);
    snprintf(name, sizeof name, "controller %" PRId32 " at %s:%u", leader, at.host,
             (unsigned)at.port);
    connection->client =
        node_client_new(broker->env, &broker->settings->controller_channel, name, at.host, at.port);
    return connection->client;
}

void node_controller_conns_free(struct broker *broker)
{
    for (size_t i = 0; i < broker->controller_conn_count; i++) {
        node_client_free(broker->controller_conns[i].client);
    }
    mem_free(broker->controller_conns);
    broker->controller_conns = NULL;
    broker->controller_conn_count = broker->controller_conn_capacity = 0;
}

/* Runs periodically while a request is in flight, and resends it if the quorum leader has
 * changed. */
static void check_leader(struct env_timer *timer)
{
    struct pending_call *pending = CONTAINER_OF(timer, struct pending_call, retry);
    struct env *env = pending->broker->env;
    if (quorum_leader(pending->broker->quorum) == pending->leader) {
        env_timer_after(env, &pending->retry, LEADER_CHECK_MS);
        return;
    }
    node_client_cancel(pending->remote, pending);
    dispatch_call(pending);
}

/* Builds the outgoing request. A client request is wrapped in an Envelope. The broker's own request
 * is sent directly, in the highest version that both nodes support. */
static struct client_request build_request(struct pending_call *pending, int64_t timeout_ms)
{
    const struct api_call *outer = pending->outer;
    if (outer->client == NULL) {
        struct client_request request =
            client_request_of(outer->api_key, outer->request, timeout_ms, on_remote, pending);
        request.max_version = outer->version;
        return request;
    }
    if (pending->envelope == NULL) {
        pending->envelope = envelope_wrap(outer, &pending->arena);
    }
    return client_request_of(WIRE_ENVELOPE, pending->envelope, timeout_ms, on_remote, pending);
}

/* A controller would close the connection that all forwarded requests share. Its limit is assumed
 * to equal this node's. */
static bool is_too_large_to_forward(const struct broker *broker, const struct request *client)
{
    return client->frame->size + strlen(client->context.principal->text) + ENVELOPE_OVERHEAD_BYTES >
           (size_t)settings_int(broker->settings->values, "socket.request.max.bytes");
}

static void reject_too_large(struct env_timer *timer)
{
    fail(CONTAINER_OF(timer, struct pending_call, retry), KAFKA_INVALID_REQUEST,
         "the forwarded request would exceed socket.request.max.bytes; send smaller requests");
}

static void dispatch_call(struct pending_call *pending)
{
    struct broker *broker = pending->broker;
    int32_t leader = quorum_leader(broker->quorum);
    int64_t now_ms = env_now_ms(broker->env);
    if (controller_active(broker->controller) || pending->outer->local_only) {
        submit_locally(pending);
        return;
    }
    if (pending->outer->client != NULL) {
        request_reset_authorization(pending->outer->client);
        if (is_too_large_to_forward(broker, pending->outer->client)) {
            pending->remote = NULL;
            pending->retry.fire = reject_too_large; /* A call never completes during submission. */
            env_timer_after(broker->env, &pending->retry, 0);
            return;
        }
    }
    if (now_ms >= pending->deadline_ms) {
        bool ours = pending->outer->client == NULL;
        fail(pending, ours ? KAFKA_NOT_CONTROLLER : KAFKA_REQUEST_TIMED_OUT,
             "timed out waiting for an active controller");
        return;
    }
    bool elsewhere = leader >= 0 && leader != broker->node_id;
    /* The controller queues this node's own CreateTopics with the requests of clients. */
    bool forwards = pending->outer->client != NULL || pending->outer->api_key == WIRE_CREATE_TOPICS;
    pending->remote = elsewhere ? client_for_leader(broker, leader, forwards) : NULL;
    if (pending->remote == NULL) {
        schedule_retry(pending);
        return;
    }
    struct client_request request = build_request(pending, pending->deadline_ms - now_ms);
    node_client_send(pending->remote, &request);
    pending->leader = leader;
    pending->retry.fire = check_leader;
    env_timer_set(broker->env, &pending->retry, now_ms + LEADER_CHECK_MS);
}

/* Returns how long to wait for the controller's response. Admin requests use their timeout_ms
 * field. Broker registrations and heartbeats use half of broker.session.timeout.ms. */
static int64_t call_timeout_ms(const struct broker *broker, const struct api_call *call)
{
    switch (call->api_key) {
    case WIRE_CREATE_TOPICS:
        return ((const struct create_topics_request *)call->request)->timeout_ms;
    case WIRE_DELETE_TOPICS:
        return ((const struct delete_topics_request *)call->request)->timeout_ms;
    case WIRE_CREATE_PARTITIONS:
        return ((const struct create_partitions_request *)call->request)->timeout_ms;
    case WIRE_ELECT_LEADERS:
        return ((const struct elect_leaders_request *)call->request)->timeout_ms;
    case WIRE_ALTER_PARTITION_REASSIGNMENTS:
        return ((const struct alter_partition_reassignments_request *)call->request)->timeout_ms;
    case WIRE_LIST_PARTITION_REASSIGNMENTS:
        return ((const struct list_partition_reassignments_request *)call->request)->timeout_ms;
    case WIRE_UPDATE_FEATURES:
        return ((const struct update_features_request *)call->request)->timeout_ms;
    case WIRE_ADD_RAFT_VOTER:
        return ((const struct add_raft_voter_request *)call->request)->timeout_ms;
    case WIRE_BROKER_REGISTRATION:
    case WIRE_BROKER_HEARTBEAT:
        return settings_int(broker->settings->values, "broker.session.timeout.ms") / 2;
    default:
        return CALL_MS;
    }
}

static void on_tls_checked(void *ctx, const char *failure)
{
    struct pending_call *pending = ctx;
    pending->tls_check = NULL;
    if (failure == NULL) {
        dispatch_call(pending);
        return;
    }
    logger_warn(env_logger(pending->broker->env), "rejected the TLS settings that %s requested: %s",
                pending->outer->principal, failure);
    fail(pending, KAFKA_INVALID_REQUEST,
         arena_printf(pending->outer->arena,
                      "node %" PRId32
                      " cannot use the new TLS settings, so no config was changed: %s",
                      pending->broker->node_id, failure));
}

void node_controller_submit(void *ctx, struct api_call *outer)
{
    struct broker *broker = ctx;
    ASSERT(controller_handles(outer->api_key) || outer->api_key == WIRE_DESCRIBE_QUORUM ||
           quorum_handles(outer->api_key));
    ASSERT(outer->done != NULL);
    struct pending_call *pending = mem_zalloc(sizeof *pending);
    pending->broker = broker;
    pending->outer = outer;
    pending->call = *outer;
    int64_t timeout_ms = call_timeout_ms(broker, outer);
    timeout_ms = timeout_ms < CALL_MIN_MS ? CALL_MIN_MS : timeout_ms;
    timeout_ms = timeout_ms < CALL_MAX_MS ? timeout_ms : CALL_MAX_MS;
    pending->deadline_ms = env_now_ms(broker->env) + timeout_ms;
    env_post_init(&pending->completion, on_local_completion);
    outer->error_code = 0;
    outer->forward = pending;
    if (outer->client != NULL) {
        pending->tls_check = tls_config_check_start(broker, outer->client, on_tls_checked, pending);
    }
    if (pending->tls_check == NULL) {
        dispatch_call(pending);
    }
}

void node_controller_request(struct broker *broker, struct api_call *call, struct arena *arena,
                             int16_t api_key, const void *request, void (*done)(struct api_call *))
{
    const struct wire_api *api = wire_api_of(api_key);
    *call = (struct api_call){.api_key = api_key,
                              .version = wire_message_max(api->request),
                              .request = request,
                              .response = arena_alloc(arena, wire_message_size(api->response)),
                              .arena = arena,
                              .done = done,
                              .ctx = broker};
    node_controller_submit(broker, call);
}

void node_controller_cancel(void *ctx, struct api_call *outer)
{
    struct broker *broker = ctx;
    struct pending_call *pending = outer->forward;
    if (pending == NULL) {
        return;
    }
    if (pending->tls_check != NULL) {
        tls_config_check_cancel(pending->tls_check);
    } else if (pending->unwrapping != NULL) {
        client_job_cancel(pending->unwrapping);
    } else if (pending->at_quorum) {
        quorum_cancel(broker->quorum, &pending->call);
    } else if (pending->local) {
        controller_cancel(broker->controller, &pending->call);
    } else if (pending->remote != NULL) {
        node_client_cancel(pending->remote, pending);
    }
    pending_free(pending);
}
