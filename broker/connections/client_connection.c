/* Client connections: decodes requests, dispatches them and sends the responses in order.
 *
 * Happy path: read a frame -> wait for earlier requests (enum api_order) and for a turn
 * (scheduler.h) -> decode the header -> look up the API -> decode the body -> run the handler ->
 * send the response once all earlier responses on the connection have been sent.
 *
 * Failure modes: a malformed frame or an unsupported API or version is logged and closes the
 * connection. Only ApiVersions responds to an unknown version (KIP-511). Reading pauses while a
 * request waits for its turn, or while a connection has CONN_REQUESTS_MAX pending requests,
 * CONN_INPUT_MAX bytes of them, or more than CONN_OUTPUT_MAX bytes of unsent responses. */
#include "broker/connections/client_connection.h"

#include "broker/api/fetch/fetch_sessionless.h"
#include "broker/api/frame_inspectors.h"
#include "broker/api/request_metrics.h"
#include "broker/api/throttling.h"
#include "broker/config/memory_plan.h"
#include "broker/connections/client_authentication.h"
#include "broker/connections/connection_limits.h"
#include "broker/connections/connection_rate.h"
#include "broker/connections/listener_tls.h"
#include "broker/connections/login_audit.h"
#include "broker/connections/network_offload.h"
#include "broker/env/offload.h"
#include "broker/env/tls.h"
#include "broker/memory/budget.h"
#include "broker/metrics/failure_table.h"
#include "broker/security/access_audit.h"
#include "broker/share/share.h"
#include "common/wire/decoded_frame.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/string_codec.h"

enum {
    /* This many requests of an acks=0 producer, which has no limit of its own, can share a sync. */
    CONN_REQUESTS_MAX = 1024,
    CONN_INPUT_MAX = 128 << 20,
    CONN_OUTPUT_MAX = 16 << 20,
    /* The most output that is still sent after a request has ended the connection. A closed
     * connection's memory counts towards no limit. */
    CONN_FINAL_OUTPUT_MAX = 64 << 10
};

static void conn_free(struct conn *conn);

/* Logs why a connection was closed. Before the metadata log is open, the message is logged at DEBUG
 * level, because the node then routinely drops connections from other voters. */
static void log_closed(const struct conn *conn, enum logger_level level, const char *why)
{
    if (conn->server->api->quorum == NULL) {
        level = LOGGER_DEBUG;
    } else if (level == LOGGER_WARN) {
        level = listener_rejection_level(conn->listener);
    }
    env_log(conn->server->env, level, "connection from %s:%u closed: %s", conn->peer.host,
            conn->peer.port, why);
}

static void drop_request(struct request *request)
{
    if (!request->completed && request->cancel != NULL) {
        request->cancel(request);
    }
    request_free(request);
}

/* Cancels and frees all pending requests. If the connection closes while a handler is running, that
 * handler's request is left for decode_and_dispatch() to free. */
static void drop_requests(struct conn *conn)
{
    LIST_DRAIN(request, &conn->requests, struct request, node) {
        connection_metrics_set_response_queued(conn, request, false);
        if (request == conn->handling && !request->completed) {
            conn->orphaned = request;
        } else if (request == conn->deferred) {
            request_free(request);
        } else {
            drop_request(request);
        }
    }
    conn->deferred = NULL;
    scheduler_cancel_turn(&conn->start_deferred);
    conn->request_count = 0;
    conn->request_bytes = 0;
    conn->response_bytes = 0;
}

void conn_close(struct conn *conn, enum logger_level level, const char *why, bool flush)
{
    if (conn->closed) {
        return;
    }
    log_closed(conn, authentication_has_failed(conn) ? LOGGER_DEBUG : level, why);
    conn->closed = true;
    env_close(conn->server->env, conn->id, flush);
    drop_requests(conn);
    if (conn->depth == 0) {
        conn_free(conn);
    }
}

/* Moves the connection to the scheduler's tenant for its current principal. */
static void conn_update_tenant(struct conn *conn)
{
    struct err_text name;
    bool is_anonymous = strcmp(conn->principal->text, "User:ANONYMOUS") == 0;
    if (is_anonymous) {
        err_set(&name, "%s at %s", conn->principal->text, conn->peer.host);
    }
    struct scheduler_client *old = conn->client;
    conn->client =
        scheduler_client_new(conn->server->env, is_anonymous ? name.text : conn->principal->text);
    scheduler_client_close(old);
}

void conn_set_principal(struct conn *conn, struct principal *principal)
{
    struct memory_account *previous = conn->account;
    client_unbind(&conn->counted_as, env_now_ms(conn->server->env));
    principal_unref(conn->principal);
    conn->principal = principal;
    conn->audit_client = access_audit_new_client(conn->server->api->access_audit);
    conn->counted_as.user_groups = principal->groups != NULL ? principal->groups->list.names : NULL;
    conn->account = memory_account_of(conn->server->env, principal->text, conn->peer.host);
    memory_charge_set(&conn->charge, conn->account, MEMORY_CONNECTIONS,
                      connection_limits_bytes(conn->listener) +
                          (int64_t)principal_bytes(principal));
    memory_account_unref(previous);
    conn_update_tenant(conn);
}

void conn_mark_used(struct conn *conn)
{
    conn->used_ms = env_now_ms(conn->server->env);
    list_remove(&conn->node);
    list_push(&conn->server->conns, &conn->node);
}

/* Returns true if the earlier requests of the connection let its latest request start. */
static bool may_start(const struct conn *conn, const struct request *request)
{
    if (request->node.prev == &conn->requests) {
        return true;
    }
    const struct request *previous = CONTAINER_OF(request->node.prev, struct request, node);
    const struct api_row *row = api_row_of(request->header.api_key);
    if (row == NULL || conn->closing) {
        return false;
    }
    /* The previous request passed this test too, so it stands for all of the earlier ones. */
    bool is_pipelined = row->order == API_PIPELINED || previous->end_wait != NULL;
    return row->order == API_INDEPENDENT || (is_pipelined && previous->row == row);
}

/* A follower's acknowledgements would otherwise wait behind its SASL re-authentication. */
static void end_earlier_waits(const struct conn *conn, const struct request *request)
{
    struct request *previous =
        LIST_ENTRY_OR_NULL(request->node.prev, &conn->requests, struct request, node);
    if (previous != NULL && previous->end_wait != NULL && !previous->completed &&
        !may_start(conn, request)) {
        previous->end_wait(previous);
    }
}

static const char *api_name_of(const struct request *request)
{
    const struct wire_api *api = wire_api_of(request->header.api_key);
    return api != NULL ? api->name : "an unknown API";
}

/* A broker retries its own requests, and its heartbeats must not wait behind them. */
static bool first_request_must_finish(const struct conn *conn)
{
    return conn->heartbeat_broker_id < 0 && !list_empty(&conn->requests) &&
           CONTAINER_OF(conn->requests.next, struct request, node)->must_finish;
}

void conn_update_pause(struct conn *conn)
{
    if (conn->deferred != NULL && may_start(conn, conn->deferred) && !conn->backlog.is_postponed &&
        !env_timer_armed(&conn->throttle)) {
        conn->start_deferred.activity = api_name_of(conn->deferred);
        connection_metrics_enqueue(conn);
        scheduler_request_turn(conn->server->env, conn->client, &conn->start_deferred);
    }
    /* Pause client connections until the broker is ready to serve. Controller listeners are exempt,
     * because startup depends on their Raft traffic. */
    bool early = !conn->server->serving && conn->listener->kind == API_BROKER;
    bool pause = early || conn->muted || first_request_must_finish(conn) ||
                 env_timer_armed(&conn->throttle) || conn->request_count >= CONN_REQUESTS_MAX ||
                 conn->request_bytes >= CONN_INPUT_MAX || conn->response_bytes > CONN_OUTPUT_MAX ||
                 env_conn_queued(conn->server->env, conn->id) > CONN_OUTPUT_MAX;
    /* A request with reserved memory is read to its end, so that it does not block others. */
    pause = (pause && !request_memory_is_reserved(conn)) || request_memory_is_waiting(conn) ||
            authentication_is_paused(conn) || conn->deferred != NULL || conn->closing;
    if (pause != conn->paused) {
        conn->paused = pause;
        env_conn_pause(conn->server->env, conn->id, pause);
    }
}

static size_t response_size(const struct request *request)
{
    return ARRAY_SUM(size_t, piece, request->pieces, request->piece_count,
                     piece->file != NULL ? piece->size : piece->bytes.size);
}

/* Sends completed responses in request order, stopping at the first unfinished request. */
static void flush_responses(struct conn *conn)
{
    while (!list_empty(&conn->requests)) {
        struct request *request = CONTAINER_OF(conn->requests.next, struct request, node);
        if (!request->completed || request->history_wait.done != NULL) {
            break;
        }
        list_remove(&request->node);
        conn->request_count--;
        conn->request_bytes -= request->frame->size;
        size_t size = response_size(request);
        conn->response_bytes -= size;
        scheduler_charge_bytes(conn->client, request->frame->size + size);
        request_metrics_end_profile(request, (int64_t)size);
        connection_metrics_set_response_queued(conn, request, false);
        if (request->piece_count > 0) {
            request_metrics_sent(request);
            client_backlog_on_send(conn, request);
            env_send(conn->server->env, conn->id, request->pieces, request->piece_count);
            /* env_send() now owns the response's buffers and file references. */
            request->piece_count = 0;
            conn_mark_used(conn);
        }
        acks_zero_redirect_on_finished(conn, request);
        bool close_after_response = request->close_after_response;
        bool ends_connection = request->ends_connection;
        request_free(request);
        if (ends_connection) {
            size_t queued = env_conn_queued(conn->server->env, conn->id);
            conn_close(conn, LOGGER_DEBUG, "a request failed",
                       queued > 0 && queued <= CONN_FINAL_OUTPUT_MAX);
            return;
        }
        if (close_after_response && authentication_has_failed(conn)) {
            conn_close(conn, LOGGER_DEBUG, "authentication failed", true);
            return;
        }
        if (close_after_response) {
            conn_close(
                conn,
                warning_limit_level(conn->server->env, &conn->server->redirect_warning, KAFKA_NONE),
                "this broker may no longer be the leader; disconnecting clients to force a "
                "metadata refresh",
                true);
            return;
        }
    }
    acks_zero_redirect_advance(conn);
    request_memory_release_finished(conn);
    conn_update_pause(conn);
}

static void close_after_earlier_responses(struct conn *conn, struct request *request)
{
    ASSERT(request->completed);
    request->ends_connection = true;
    conn->closing = true;
    if (!conn->closed) {
        flush_responses(conn);
    }
}

static void on_change_stored(struct history_wait *wait)
{
    flush_responses(CONTAINER_OF(wait, struct request, history_wait)->conn);
}

static void send_response(void *ctx UNUSED, struct request *request)
{
    struct conn *conn = request->conn;
    if (!conn->closed) {
        __builtin_prefetch(conn->authentication);
        __builtin_prefetch(conn->memory.frames.next);
        conn->response_bytes += response_size(request);
        connection_metrics_set_response_queued(conn, request, true);
        client_backlog_on_response(conn, request);
        if (request->is_change || request->row->access[0].audit) {
            history_await_changes(conn->server->env, &request->history_wait, on_change_stored);
        }
        flush_responses(conn);
    }
}

static void mute_connection(void *ctx UNUSED, struct request *request, bool muted)
{
    struct conn *conn = request->conn;
    if (conn != NULL && !conn->closed) {
        conn->muted = muted;
        conn_update_pause(conn);
    }
}

static void set_inspection(struct conn *conn, enum inspection kind, bool enabled)
{
    if (((conn->inspections & (int)kind) != 0) != enabled) {
        conn->inspections ^= (int)kind;
        env_conn_set_inspector(conn->server->env, conn->id, inspect_request, conn->inspections);
    }
}

static void validate_ahead(void *ctx UNUSED, struct request *request, bool enabled)
{
    if (request->conn != NULL) {
        set_inspection(request->conn, INSPECT_BATCHES, enabled);
    }
}

static void on_throttle_end(struct env_timer *timer)
{
    conn_update_pause(CONTAINER_OF(timer, struct conn, throttle));
}

static void throttle_until(struct conn *conn, int64_t until_ms)
{
    if (!conn->closed && until_ms > conn->throttled_until_ms) {
        conn->throttled_until_ms = until_ms;
        conn->throttle.fire = on_throttle_end;
        env_timer_set(conn->server->env, &conn->throttle, until_ms);
        conn_update_pause(conn);
    }
}

static void throttle_connection(void *ctx UNUSED, struct request *request, const char *quota)
{
    struct conn *conn = request->conn;
    if (conn == NULL) {
        return;
    }
    struct socket_server *server = conn->server;
    env_log(server->env, warning_limit_level(server->env, &server->quota_warning, KAFKA_NONE),
            "throttling %.200s at %s for %lld ms: the client has exceeded its %s quota",
            request->context.principal->text, request->context.peer.host,
            (long long)(request->throttled_until_ms - env_now_ms(server->env)), quota);
    throttle_until(conn, request->throttled_until_ms);
}

static void drop_connection(void *ctx UNUSED, struct request *request, const char *why)
{
    struct socket_server *server = ((struct conn *)request->conn)->server;
    /* Unlike log_closed(), this warns before the node is formatted: a voter that is missing from
     * super.users is rejected at that stage. */
    if (warning_limit_level(server->env, &server->dropped_warning, KAFKA_NONE) == LOGGER_WARN) {
        env_warn(server->env, "connection from %s:%u closed: %s", request->context.peer.host,
                 request->context.peer.port, why);
    }
    close_after_earlier_responses(request->conn, request);
}

static struct request *request_new(struct conn *conn, struct buf *frame)
{
    /* Unlike calloc, malloc uses the thread's cache and takes no lock. */
    struct request *request = MEM_NEW(struct request, .api = conn->server->api);
    request->context = (struct request_context){.listener = conn->listener->kind,
                                                .listener_name = conn->listener->name,
                                                .peer = conn->peer,
                                                .software = &conn->counted_as.software};
    request->context.connected_ms = conn->connected_ms;
    request->context.uses_tls = security_protocol_uses_tls(conn->listener->protocol);
    request->frame = frame;
    request->decoded = decoded_frame_take(frame, &request->arena);
    /* The API decides when the request starts, and therefore when the rest is decoded. */
    request->header.api_key =
        (int16_t)(frame->size >= sizeof(int16_t) ? frame->data[0] << 8 | frame->data[1] : -1);
    request->conn = conn;
    request->share_sessions = &conn->share_sessions;
    request->kept_fetch = &conn->kept_fetch;
    list_init(&request->node);
    list_init(&request->jobs);
    return request;
}

/* Returns true if the state of the connection and of the node permits a request with this header.
 * This check precedes the body, so that a rejected client cannot make the node decode anything. */
static bool admit_request(const struct conn *conn, const struct request *request,
                          struct err_text *why)
{
    int16_t key = request->header.api_key;
    if (!authentication_admit(conn, key, why)) {
        return false;
    }
    if (conn->server->api->quorum == NULL && key != WIRE_API_VERSIONS &&
        key != WIRE_SASL_HANDSHAKE && key != WIRE_SASL_AUTHENTICATE &&
        key != WIRE_DESCRIBE_CLUSTER) {
        return ERR_FAIL(why, false, "%s is not served until the log directories are formatted",
                        wire_api_of(key)->name);
    }
    return true;
}

/* Counts a request that closes its connection without a response. */
static void count_unreadable(const struct conn *conn, struct client_failure failure)
{
    failure.kind = CLIENT_FAILURE_VERSION;
    failure.user = authentication_is_incomplete(conn) ? NULL : conn->principal->name;
    failure.host = conn->peer.host;
    failure_table_add(conn->server->env, &failure);
}

/* Returns false, with the reason in `why`, if the connection must be closed. */
static bool decode_request(struct conn *conn, struct request *request, struct err_text *why)
{
    if (authentication_decode_raw(conn, request)) {
        return true;
    }
    struct wire_in in = wire_in_of(request->frame->data, request->frame->size);
    enum kafka_error error = request_decode_header(request, &in, why);
    if (error == KAFKA_NONE && !admit_request(conn, request, why)) {
        return false;
    }
    error = error == KAFKA_NONE ? request_decode_body(request, &in, why) : error;
    if (error != KAFKA_NONE) {
        count_unreadable(
            conn, (struct client_failure){
                      .client_id = wire_str_import(&request->arena, request->header.client_id),
                      .object = wire_str(api_name_of(request)),
                      .error = kafka_error_name(error),
                      .detail = why->text});
    }
    return error == KAFKA_NONE;
}

/* Records which broker sends heartbeats on this connection, so that the controller can check
 * whether that broker has crashed when the connection closes. */
static void track_heartbeat(struct conn *conn, const struct request *request)
{
    if (request->header.api_key == WIRE_BROKER_HEARTBEAT &&
        api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        const struct broker_heartbeat_request *heartbeat = request->body;
        conn->heartbeat_broker_id = heartbeat->broker_id;
        conn->heartbeat_epoch = heartbeat->broker_epoch;
    }
}

/* Returns true for the quorum's, a broker's or a follower's own requests. An Envelope carries a
 * client's. */
static bool is_node_request(const struct request *request)
{
    int16_t key = request->header.api_key;
    bool is_from_node = key == WIRE_FETCH
                            ? fetch_replica_id(request) >= 0
                            : request->row->order == API_INDEPENDENT && key != WIRE_ENVELOPE;
    return is_from_node &&
           api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* The requests of a login are not counted, because their user is not known yet. */
static void count_request(struct conn *conn, struct request *request, bool is_from_node)
{
    int64_t now_ms = env_now_ms(conn->server->env);
    if (!authentication_is_incomplete(conn)) {
        client_bind(conn->server->api->clients, &conn->counted_as, conn->principal->name,
                    conn->peer.host, request->header.client_id, now_ms);
        request->counted_as = conn->counted_as.ref;
        client_count_request(&request->counted_as, (int64_t)request->frame->size, is_from_node,
                             now_ms);
    }
    if (request->header.api_key == WIRE_API_VERSIONS && request->encode_version >= 3) {
        const struct api_versions_request *body = request->body;
        client_set_software(&conn->counted_as, body->client_software_name,
                            body->client_software_version);
        connection_metrics_update_software(conn);
    }
}

/* Nodes send these to each other every few seconds, to test their links. */
static bool is_login_or_probe(int16_t api_key)
{
    return api_key == WIRE_API_VERSIONS || api_key == WIRE_SASL_HANDSHAKE ||
           api_key == WIRE_SASL_AUTHENTICATE || api_key == WIRE_DESCRIBE_CLUSTER ||
           api_key == WIRE_DESCRIBE_LINKS;
}

/* Decodes a request. Returns false, and closes the connection, if it is invalid. */
static bool prepare_request(struct conn *conn, struct request *request)
{
    struct err_text why;
    request->context.principal = principal_ref(conn->principal);
    request->context.is_recovery_login = conn->is_recovery_login;
    request->context.audit_client = conn->audit_client;
    request->client = scheduler_client_ref(conn->client);
    request->context.account = memory_account_ref(conn->account);
    request->session_end_ms = authentication_session_end_ms(conn);
    if (!decode_request(conn, request, &why)) {
        log_closed(conn, authentication_has_failed(conn) ? LOGGER_DEBUG : LOGGER_WARN, why.text);
        request->completed = true;
        close_after_earlier_responses(conn, request);
        return false;
    }
    track_heartbeat(conn, request);
    bool is_from_node = is_node_request(request);
    scheduler_client_set_priority(conn->client, is_from_node);
    if (!is_from_node && !is_login_or_probe(request->header.api_key)) {
        scheduler_note_application(conn->client);
    }
    count_request(conn, request, is_from_node);
    request_metrics_begin_profile(request);
    return true;
}

static void decode_and_dispatch(struct conn *conn, struct request *request)
{
    /* A request that has waited for memory or for its quota is already decoded. */
    if (request->body == NULL && !prepare_request(conn, request)) {
        return;
    }
    if (acks_zero_redirect_skips(conn, request)) {
        request->completed = true;
        flush_responses(conn);
        return;
    }
    if (!client_backlog_admit(conn, request) || !throttling_admit(request)) {
        conn->deferred = request;
        return;
    }
    /* The measuring never ends, because a thread cannot tell which client id has a quota. */
    if (scheduler_client_has_quota(conn->client)) {
        set_inspection(conn, INSPECT_CPU_TIME, true);
    }
    request->arrived_ms = env_now_ms(conn->server->env);
    conn->handling = request;
    request_dispatch(request);
    conn->handling = NULL;
    /* The request is the connection's last, so it has been freed only if the list is empty. */
    if (!list_empty(&conn->requests) && !request->completed) {
        request_metrics_delayed(request);
    }
    if (conn->orphaned != NULL) {
        drop_request(conn->orphaned);
        conn->orphaned = NULL;
    }
}

/* Starts the connection's latest request, or defers it. This may free the connection. */
static void start_request(struct conn *conn, struct request *request, bool has_turn)
{
    ASSERT(conn->deferred == NULL && conn->requests.prev == &request->node);
    conn->depth++;
    if (has_turn && may_start(conn, request)) {
        decode_and_dispatch(conn, request);
    } else {
        conn->deferred = request;
        end_earlier_waits(conn, request);
    }
    if (!list_empty(&conn->requests)) {
        request_memory_on_delay(conn);
    }
    conn->depth--;
    if (!conn->closed) {
        conn_update_pause(conn);
    } else if (conn->depth == 0) {
        conn_free(conn);
    }
}

static void on_start_deferred(struct turn *turn)
{
    struct conn *conn = CONTAINER_OF(turn, struct conn, start_deferred);
    struct request *request = conn->deferred;
    conn->deferred = NULL;
    request->queued_us += connection_metrics_dequeue(conn);
    start_request(conn, request, true);
}

static void on_frame(void *ctx, env_conn id, struct buf *frame)
{
    struct conn *conn = ctx;
    ASSERT(env_conn_equal(conn->id, id));
    __builtin_prefetch(conn->client);
    __builtin_prefetch(conn->principal);
    __builtin_prefetch(conn->authentication);
    struct request *request = request_new(conn, frame);
    request_memory_on_frame(conn, frame);
    if (!conn->thread_is_chosen && !authentication_is_incomplete(conn)) {
        conn->thread_is_chosen = true;
        env_conn_set_inspector(conn->server->env, id, inspect_request, conn->inspections);
        network_offload_accepted(conn->listener, id);
    }
    conn_mark_used(conn);
    list_push(&conn->requests, &request->node);
    conn->request_count++;
    conn->request_bytes += frame->size;
    if (!scheduler_may_begin_turn(conn->client)) {
        start_request(conn, request, false);
        return;
    }
    struct env *env = conn->server->env;
    scheduler_begin_turn(conn->client, api_name_of(request));
    start_request(conn, request, true);
    scheduler_end_turn(env);
}

static bool on_partial_frame(void *ctx, env_conn id UNUSED,
                             const struct env_partial_frame *progress)
{
    bool may_allocate = request_memory_on_partial_frame(ctx, progress);
    conn_update_pause(ctx);
    return may_allocate;
}

static void on_tls_established(void *ctx, env_conn id UNUSED)
{
    struct conn *conn = ctx;
    struct err_text why;
    conn->in_tls_handshake = false;
    if (!listener_tls_authenticate(conn)) {
        conn_close(conn, LOGGER_DEBUG, "the client certificate has no principal", false);
    } else if (authentication_is_blocked(conn, &why)) {
        listener_tls_log_failure(conn, why.text);
        conn_close(conn, LOGGER_DEBUG, why.text, false);
    } else if (!connection_limits_admit_principal(conn)) {
        conn_close(conn, LOGGER_DEBUG, "its principal has too many connections", false);
    } else if (strcmp(conn->principal->text, "User:ANONYMOUS") != 0) {
        login_audit_success(conn, "a certificate");
    }
}

static void on_drained(void *ctx, env_conn id UNUSED)
{
    conn_update_pause(ctx);
}

static void on_closed(void *ctx, env_conn id UNUSED, enum err reason, const char *why)
{
    struct conn *conn = ctx;
    conn->closed = true;
    bool sent_tls_to_plaintext = reason == ERR_UNSUPPORTED;
    if (sent_tls_to_plaintext || (reason != ERR_CLOSED && conn->in_tls_handshake)) {
        listener_tls_log_failure(conn, why);
    } else if (reason != ERR_CLOSED) {
        if (reason == ERR_TOO_LARGE) {
            count_unreadable(
                conn, (struct client_failure){.object = wire_str(conn->listener->name),
                                              .error = kafka_error_name(KAFKA_INVALID_REQUEST),
                                              .detail = why});
        }
        bool is_limited = listener_rejection_level(conn->listener) == LOGGER_DEBUG;
        log_closed(conn, is_limited ? LOGGER_DEBUG : LOGGER_INFO, why);
    }
    drop_requests(conn);
    if (conn->heartbeat_broker_id >= 0) {
        conn->server->heartbeats_ended(conn->server->ctx, conn->heartbeat_broker_id,
                                       conn->heartbeat_epoch);
    }
    conn_free(conn);
}

static const struct env_conn_events conn_events = {.connected = on_tls_established,
                                                   .frame = on_frame,
                                                   .partial_frame = on_partial_frame,
                                                   .drained = on_drained,
                                                   .closed = on_closed};

static bool can_accept(void *listener_ctx)
{
    struct node_listener *listener = listener_ctx;
    /* TLS handshakes wait for the metadata, whose dynamic configs may change who is trusted. */
    bool early = !listener->server->serving && listener->kind == API_BROKER &&
                 security_protocol_uses_tls(listener->protocol);
    return !early && connection_limits_can_accept(listener);
}

static void *on_accepted(void *listener_ctx, env_conn id, const struct env_peer *peer)
{
    struct node_listener *listener = listener_ctx;
    const char *limit = connection_limits_check_address(listener, peer);
    int32_t delay_ms = limit != NULL ? -1 : connection_rate_admit(listener, peer, &limit);
    if (delay_ms < 0) {
        env_log(listener->server->env,
                warning_limit_level(listener->server->env, &listener->server->conn_limit_warning,
                                    KAFKA_NONE),
                "connection from %s:%u rejected: it exceeds %s", peer->host, peer->port, limit);
        failure_table_add(listener->server->env,
                          &(struct client_failure){.kind = CLIENT_FAILURE_QUOTA,
                                                   .host = peer->host,
                                                   .object = wire_str(listener->name),
                                                   .error = limit,
                                                   .detail = "the connection was closed"});
        env_close(listener->server->env, id, false);
        return NULL;
    }
    struct conn *conn = MEM_NEW(struct conn, .server = listener->server, .listener = listener,
                                .id = id, .peer = *peer, .heartbeat_broker_id = -1);
    conn->connected_ms = env_now_ms(listener->server->env);
    list_init(&conn->requests);
    list_init(&conn->unidentified_node);
    list_init(&conn->share_sessions);
    conn->start_deferred.run = on_start_deferred;
    conn_set_principal(conn, principal_new_anonymous());
    request_memory_attach(conn);
    client_backlog_attach(conn);
    connection_limits_count(listener, peer, 1);
    listener->accepted_count++;
    list_init(&conn->node);
    conn->in_tls_handshake = security_protocol_uses_tls(listener->protocol);
    if (conn->in_tls_handshake) {
        env_tls_start(conn->server->env, id, listener->name, NULL);
    }
    conn_mark_used(conn);
    if (delay_ms > 0) {
        throttle_until(conn, env_now_ms(conn->server->env) + delay_ms);
    }
    authentication_start(conn);
    struct conn *evicted = connection_limits_add_unidentified(conn);
    if (evicted != NULL) {
        conn_close(evicted, LOGGER_WARN,
                   "too many connections to a listener for nodes have not logged in; open its port "
                   "only to the cluster's hosts",
                   false);
    }
    conn_update_pause(conn);
    return conn;
}

static void conn_free(struct conn *conn)
{
    ASSERT(list_empty(&conn->requests) && conn->depth == 0);
    client_unbind(&conn->counted_as, env_now_ms(conn->server->env));
    shares_on_disconnect(conn->server->api->shares, &conn->share_sessions);
    fetch_sessionless_free(conn->kept_fetch);
    request_memory_detach(conn);
    client_backlog_detach(conn);
    acks_zero_redirect_detach(conn);
    connection_metrics_detach(conn);
    memory_charge_release(&conn->charge);
    memory_count_slots(conn->slot_owner, LIMIT_CONNECTION_SLOTS, -1);
    connection_limits_remove_unidentified(conn);
    connection_limits_count(conn->listener, &conn->peer, -1);
    list_remove(&conn->node);
    authentication_free(conn);
    principal_unref(conn->principal);
    scheduler_client_close(conn->client);
    memory_account_unref(conn->account);
    env_timer_cancel(conn->server->env, &conn->throttle);
    mem_free(conn);
}

enum err conn_listen(struct node_listener *listener, struct err_text *text)
{
    list_init(&listener->unidentified);
    listener->env.events = &conn_events;
    listener->env.accepted = on_accepted;
    listener->env.can_accept = can_accept;
    listener->env.listener_ctx = listener;
    listener->env.max_frame_bytes =
        (uint32_t)memory_plan_value(listener->server->settings, PLANNED_LARGEST_REQUEST);
    return env_listen(listener->server->env, &listener->env, listener->host, listener->port, text);
}

void conn_discard(struct conn *conn)
{
    conn->closed = true;
    drop_requests(conn);
    conn_free(conn);
}

void socket_server_set_callbacks(const struct socket_server *server)
{
    server->api->send_response = send_response;
    server->api->drop_connection = drop_connection;
    server->api->mute_connection = mute_connection;
    server->api->validate_ahead = validate_ahead;
    server->api->throttle_connection = throttle_connection;
    server->api->authenticate = authentication_handle;
}
