/* Happy path: if the local controller is active, it handles the call. Otherwise the request goes to
 * the quorum leader's controller listener, in an Envelope if it came from a client (KIP-590), and
 * the response is copied into the caller's arena.
 *
 * Failure modes: the call is retried if no leader is known, the connection fails, the controller is
 * not active or the leader changes. At the deadline, the broker's own requests fail with
 * NOT_CONTROLLER. Client requests fail with REQUEST_TIMED_OUT, because they may have taken effect.
 * As in Kafka, a retry after a failover can repeat an operation, so CreateTopics may return
 * TOPIC_ALREADY_EXISTS. */
#include "broker/forwarding/controller_client.h"

#include "broker/config/memory_plan.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/controller/security/user_groups.h"
#include "broker/env/client_job.h"
#include "broker/forwarding/envelope.h"
#include "broker/forwarding/node_config_check.h"
#include "broker/forwarding/relay.h"
#include "broker/metadata/remote_data.h"
#include "broker/quorum/quorum.h"
#include "broker/rpc/node_client.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/envelope.h"
#include "common/wire/messages/remove_raft_voter.h"
#include "common/wire/reflection.h"

enum {
    RETRY_MS = 50,
    CALL_MS = 15000,
    CALL_MIN_MS = 1000,
    CALL_MAX_MS = 60000,
    LEADER_CHECK_MS = 100,
    ENVELOPE_OVERHEAD_BYTES = 256 /* An upper bound for its header, address and length fields. */
};

/* Responses arrive in order, so each kind of traffic has its own connection. */
enum controller_traffic {
    TRAFFIC_NODE,
    TRAFFIC_CLIENTS,   /* Also the node's topic creations and restores, which queue with them. */
    TRAFFIC_ELECTIONS, /* They wait for handovers, unless they are forced. */
    TRAFFIC_DELETIONS  /* They may wait for the store; see controller/topics/final_uploads.c. */
};

struct controller_connection {
    int32_t id;
    char host[256];
    uint16_t port;
    enum controller_traffic traffic;
    struct node_client *peer;
};

struct pending_call {
    struct controller_client *client;
    struct api_call *outer;
    /* The copy of the request that is submitted when the active controller is on this node. It
     * differs from the caller's original (`outer`) in its completion callback. */
    struct api_call call;
    bool local;
    bool at_quorum;
    struct node_config_check *config_check; /* Set while the request waits for this check. */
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
    env_timer_cancel(pending->client->env, &pending->retry);
    env_post_cancel(pending->client->env, &pending->completion);
    arena_free(&pending->arena);
    mem_free(pending);
}

static void finish(struct pending_call *pending, enum kafka_error error)
{
    struct api_call *outer = pending->outer;
    outer->error_code = error;
    pending_free(pending);
    outer->done(outer);
}

static void on_local_completion(struct env_post *post)
{
    struct pending_call *pending = CONTAINER_OF(post, struct pending_call, completion);
    bool ours = quorum_leader(pending->client->quorum) == pending->client->settings->node_id;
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
    env_timer_after(pending->client->env, &pending->retry, RETRY_MS);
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
    struct controller_client *client = pending->client;
    if (quorum_leader(client->quorum) != client->settings->node_id) {
        env_post(client->env, &pending->completion);
        return;
    }
    pending->at_quorum = true;
    pending->call.done = on_quorum;
    quorum_submit(client->quorum, &pending->call);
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
    struct controller_client *client = pending->client;
    pending->remote = NULL;
    if (!authorize_client(pending)) {
        env_post(client->env, &pending->completion);
        return;
    }
    if (outer->api_key == WIRE_DESCRIBE_QUORUM) {
        quorum_describe(client->quorum, outer->version, outer->response, outer->arena);
        env_post(client->env, &pending->completion);
        return;
    }
    if (quorum_handles(outer->api_key)) {
        submit_to_quorum(pending);
        return;
    }
    pending->local = true;
    pending->call.done = on_local;
    controller_submit(client->controller, &pending->call);
}

/* Completes a pending controller request with an error response. */
static void fail(struct pending_call *pending, enum kafka_error error, const char *message)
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

static void on_unwrapped(void *ctx, enum kafka_error error)
{
    struct pending_call *pending = ctx;
    pending->unwrapping = NULL;
    if (error == KAFKA_NONE) {
        finish(pending, KAFKA_NONE);
    } else if (error == KAFKA_NOT_CONTROLLER) {
        schedule_retry(pending);
    } else {
        env_warn(pending->client->env, "controller %" PRId32 " rejected a forwarded %s request: %s",
                 pending->leader, wire_api_of(pending->outer->api_key)->name,
                 kafka_error_name(error));
        fail(pending, error == KAFKA_UNSUPPORTED_VERSION ? error : KAFKA_UNKNOWN_SERVER_ERROR,
             "the active controller rejected the forwarded request; see the broker's log");
    }
}

static void on_envelope(struct pending_call *pending, const struct envelope_response *response)
{
    env_timer_cancel(pending->client->env, &pending->retry);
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

/* An inactive controller reports no other error. */
static bool is_from_inactive_controller(int16_t key, const struct client_result *reply)
{
    return wire_count_errors(wire_api_of(key)->response, reply->version, reply->response, NULL,
                             0) == KAFKA_NOT_CONTROLLER;
}

static void on_remote(void *ctx, const struct client_result *reply)
{
    struct pending_call *pending = ctx;
    struct api_call *outer = pending->outer;
    if (reply->not_sent && reply->error == ERR_UNSUPPORTED) {
        env_warn(pending->client->env, "%s", reply->error_message);
        fail(pending, KAFKA_UNSUPPORTED_VERSION,
             "the active controller does not support this request");
    } else if (reply->error == ERR_NONE && pending->envelope != NULL) {
        on_envelope(pending, reply->response);
    } else if (reply->error != ERR_NONE || is_from_inactive_controller(outer->api_key, reply)) {
        schedule_retry(pending);
    } else if (!copy_response(outer, reply)) {
        env_warn(pending->client->env,
                 "controller %" PRId32 " sent a malformed %s response; retrying", pending->leader,
                 wire_api_of(outer->api_key)->name);
        schedule_retry(pending);
    } else {
        finish(pending, KAFKA_NONE);
    }
}

static enum controller_traffic traffic_of(const struct api_call *call)
{
    if (call->api_key == WIRE_DELETE_TOPICS || call->api_key == WIRE_ALTER_DELETED_TOPIC) {
        return TRAFFIC_DELETIONS;
    }
    if (call->api_key == WIRE_ELECT_LEADERS &&
        !((const struct elect_leaders_request *)call->request)->skips_handover) {
        return TRAFFIC_ELECTIONS;
    }
    return call->client != NULL || call->api_key == WIRE_CREATE_TOPICS ||
                   call->api_key == WIRE_UPDATE_RESTORE
               ? TRAFFIC_CLIENTS
               : TRAFFIC_NODE;
}

/* Returns a connection to the leader's controller listener, or NULL if its address is unknown. The
 * quorum, the node's own requests and forwarded requests have separate connections, so that no
 * client can delay or interrupt heartbeats. */
static struct node_client *client_for_leader(struct controller_client *client, int32_t leader,
                                             enum controller_traffic traffic)
{
    struct quorum_endpoint at;
    if (!quorum_leader_endpoint(client->quorum, NULL, &at)) {
        return NULL;
    }
    FOR_EACH(connection, client->conns, client->conn_count) {
        if (connection->id == leader && connection->port == at.port &&
            connection->traffic == traffic && strcmp(connection->host, at.host) == 0) {
            return connection->peer;
        }
    }
    char name[320];
    struct controller_connection *connection =
        MEM_PUSH(client->conns, client->conn_count, client->conn_capacity);
    *connection = (struct controller_connection){.id = leader, .port = at.port, .traffic = traffic};
    memcpy(connection->host, at.host, sizeof connection->host);
    snprintf(name, sizeof name, "controller %" PRId32 " at %s:%u", leader, at.host,
             (unsigned)at.port);
    connection->peer =
        node_client_new(client->env, &client->settings->controller_channel, name, at.host, at.port);
    return connection->peer;
}

void controller_client_close(struct controller_client *client)
{
    for (size_t i = 0; i < client->conn_count; i++) {
        node_client_free(client->conns[i].peer);
    }
    RELEASE_AND_NULL(relay_free, client->relay);
    MEM_FREE_AND_NULL(client->conns);
    client->conn_count = client->conn_capacity = 0;
}

/* Runs periodically while a request is in flight, and resends it if the quorum leader has
 * changed. */
static void check_leader(struct env_timer *timer)
{
    struct pending_call *pending = CONTAINER_OF(timer, struct pending_call, retry);
    struct env *env = pending->client->env;
    if (quorum_leader(pending->client->quorum) == pending->leader) {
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
        pending->envelope = envelope_wrap(outer->client, &pending->arena);
        /* The leader's process may have been replaced since it last answered a Fetch. */
        pending->envelope->commit_mark =
            quorum_commit_mark_field(pending->client->quorum, &pending->arena);
    }
    /* A timeout closes the connection, which would cancel the other requests that are waiting. */
    if (traffic_of(outer) == TRAFFIC_DELETIONS) {
        timeout_ms = MAX(timeout_ms, FINAL_UPLOAD_WAIT_MAX_MS + CALL_MIN_MS);
    } else if (traffic_of(outer) == TRAFFIC_ELECTIONS ||
               outer->api_key == WIRE_ALTER_SHARED_ENTRY) {
        timeout_ms = MAX(timeout_ms, CALL_MS);
    }
    return client_request_of(WIRE_ENVELOPE, pending->envelope, timeout_ms, on_remote, pending);
}

/* A controller would close the connection that all forwarded requests share. Its limit is assumed
 * to equal this node's. */
static bool is_too_large_to_forward(const struct controller_client *client,
                                    const struct request *request)
{
    return request->frame->size + principal_bytes(request->context.principal) +
               ENVELOPE_OVERHEAD_BYTES >
           (size_t)memory_plan_value(client->settings, PLANNED_LARGEST_REQUEST);
}

static void reject_too_large(struct env_timer *timer)
{
    fail(CONTAINER_OF(timer, struct pending_call, retry), KAFKA_INVALID_REQUEST,
         "the forwarded request would exceed socket.request.max.bytes; send smaller requests");
}

static void reject_unsupported(struct env_timer *timer)
{
    fail(CONTAINER_OF(timer, struct pending_call, retry), KAFKA_UNSUPPORTED_VERSION,
         "the active controller runs Apache Kafka");
}

static void reject_groups(struct env_timer *timer)
{
    fail(CONTAINER_OF(timer, struct pending_call, retry), KAFKA_POLICY_VIOLATION,
         "the active controller runs Apache Kafka, which ignores the groups of "
         "users; upgrade it to Barnabas");
}

static void dispatch_call(struct pending_call *pending)
{
    struct controller_client *client = pending->client;
    int32_t leader = quorum_leader(client->quorum);
    int64_t now_ms = env_now_ms(client->env);
    if (controller_active(client->controller) || pending->outer->local_only) {
        submit_locally(pending);
        return;
    }
    if (pending->outer->client != NULL) {
        request_reset_authorization(pending->outer->client);
        bool is_kafka =
            mixed_cluster_is_kafka_controller(controller_image(client->controller), leader);
        bool is_unsupported = is_kafka && pending->outer->api_key >= WIRE_FIRST_PRIVATE_KEY;
        bool ignores_groups =
            is_kafka && (principal_has_groups(pending->outer->client->context.principal) ||
                         user_groups_are_requested(pending->outer));
        if (is_unsupported || ignores_groups ||
            is_too_large_to_forward(client, pending->outer->client)) {
            pending->remote = NULL;
            /* A call never completes during submission. */
            pending->retry.fire = is_unsupported   ? reject_unsupported
                                  : ignores_groups ? reject_groups
                                                   : reject_too_large;
            env_timer_after(client->env, &pending->retry, 0);
            return;
        }
    }
    if (now_ms >= pending->deadline_ms) {
        bool ours = pending->outer->client == NULL;
        fail(pending, ours ? KAFKA_NOT_CONTROLLER : KAFKA_REQUEST_TIMED_OUT,
             "timed out waiting for an active controller");
        return;
    }
    bool elsewhere = leader >= 0 && leader != client->settings->node_id;
    pending->remote =
        elsewhere ? client_for_leader(client, leader, traffic_of(pending->outer)) : NULL;
    if (pending->remote == NULL) {
        schedule_retry(pending);
        return;
    }
    struct client_request request = build_request(pending, pending->deadline_ms - now_ms);
    node_client_send(pending->remote, &request);
    pending->leader = leader;
    pending->retry.fire = check_leader;
    env_timer_set(client->env, &pending->retry, now_ms + LEADER_CHECK_MS);
}

/* Returns how long to wait for the controller's response. Admin requests use their timeout_ms
 * field. Broker registrations and heartbeats use half of broker.session.timeout.ms. */
static int64_t call_timeout_ms(const struct controller_client *client, const struct api_call *call)
{
    if (call->api_key == WIRE_BROKER_REGISTRATION || call->api_key == WIRE_BROKER_HEARTBEAT) {
        return settings_int(client->settings->values, "broker.session.timeout.ms") / 2;
    }
    const struct wire_message *schema = wire_api_of(call->api_key)->request;
    struct wire_value request = wire_value_view(schema, call->version, call->request);
    const int32_t *timeout_ms = wire_value_field(request, "timeout_ms").at;
    return timeout_ms != NULL ? *timeout_ms : CALL_MS;
}

static void on_config_checked(void *ctx, const char *failure)
{
    struct pending_call *pending = ctx;
    pending->config_check = NULL;
    if (failure == NULL) {
        dispatch_call(pending);
        return;
    }
    env_warn(pending->client->env, "rejected the settings that %s requested: %s",
             pending->outer->principal, failure);
    fail(pending, KAFKA_INVALID_REQUEST,
         arena_printf(pending->outer->arena,
                      "node %" PRId32 " cannot use the new settings, so no config was changed: %s",
                      pending->client->settings->node_id, failure));
}

void controller_client_submit(void *ctx, struct api_call *outer)
{
    struct controller_client *client = ctx;
    ASSERT(controller_handles(outer->api_key) || outer->api_key == WIRE_DESCRIBE_QUORUM ||
           quorum_handles(outer->api_key));
    ASSERT(outer->done != NULL);
    struct pending_call *pending =
        MEM_NEW(struct pending_call, .client = client, .outer = outer, .call = *outer);
    int64_t timeout_ms = call_timeout_ms(client, outer);
    timeout_ms = timeout_ms < CALL_MIN_MS ? CALL_MIN_MS : timeout_ms;
    timeout_ms = timeout_ms < CALL_MAX_MS ? timeout_ms : CALL_MAX_MS;
    pending->deadline_ms = env_now_ms(client->env) + timeout_ms;
    env_post_init(&pending->completion, on_local_completion);
    outer->error_code = 0;
    outer->forward = pending;
    if (outer->client != NULL) {
        pending->config_check = node_config_check_start(outer->client, on_config_checked, pending);
    }
    if (pending->config_check == NULL) {
        dispatch_call(pending);
    }
}

void controller_client_cancel(void *ctx, struct api_call *outer)
{
    struct controller_client *client = ctx;
    struct pending_call *pending = outer->forward;
    if (pending == NULL) {
        return;
    }
    if (pending->config_check != NULL) {
        node_config_check_cancel(pending->config_check);
    } else if (pending->unwrapping != NULL) {
        client_job_cancel(pending->unwrapping);
    } else if (pending->at_quorum) {
        quorum_cancel(client->quorum, &pending->call);
    } else if (pending->local) {
        controller_cancel(client->controller, &pending->call);
    } else if (pending->remote != NULL) {
        node_client_cancel(pending->remote, pending);
    }
    pending_free(pending);
}

/* One of the node's own calls. The controller takes it in the same form as a client's request. */
struct own_call {
    struct controller_client *client;
    struct api_call call;
    struct arena arena;
};

static void free_own_call(void *state)
{
    struct own_call *own = state;
    controller_client_cancel(own->client, &own->call);
    arena_free(&own->arena);
    mem_free(own);
}

static void on_own_response(struct api_call *call)
{
    rpc_complete(call->ctx, &(struct client_result){.error_message = "",
                                                    .version = call->version,
                                                    .response = call->response});
    free_own_call(CONTAINER_OF(call, struct own_call, call));
}

static void *start_own_call(void *ctx, struct rpc_call *call)
{
    const struct wire_message *schema = wire_api_of(call->api_key)->response;
    struct own_call *own = mem_zalloc(sizeof *own);
    own->client = ctx;
    own->call = (struct api_call){.api_key = call->api_key,
                                  .version = call->max_version,
                                  .request = call->request,
                                  .response = arena_alloc(&own->arena, wire_message_size(schema)),
                                  .arena = &own->arena,
                                  .done = on_own_response,
                                  .ctx = call};
    wire_defaults(schema, own->call.response);
    controller_client_submit(ctx, &own->call);
    return own;
}

struct rpc_handler controller_client_handler(struct controller_client *client)
{
    return (struct rpc_handler){start_own_call, free_own_call, client};
}
