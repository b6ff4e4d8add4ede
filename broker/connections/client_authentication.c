/* Happy path: ApiVersions -> SaslHandshake selects a mechanism -> SaslAuthenticate requests carry
 * its messages -> the connection gets its principal and the normal frame limit. If the session has
 * a lifetime, the client renews it with another SaslHandshake. Requests that are already in
 * progress are not affected by that.
 *
 * Failure modes: invalid credentials are logged and answered after a delay, and the connection is
 * then closed. Reading stops meanwhile, so pipelined requests are never executed. An unexpected
 * request, a request after the session's end, or a missed deadline closes the connection at once.
 */
#include "broker/connections/client_authentication.h"

#include "broker/config/sasl_config.h"
#include "broker/connections/connection_limits.h"
#include "broker/connections/login_audit.h"
#include "broker/env/client_job.h"
#include "broker/metadata/release_level.h"
#include "broker/security/authorizer.h"
#include "broker/security/jwks_cache.h"
#include "broker/security/sasl_server.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "broker/metrics/failure_table.h"
#include "common/wire/messages/sasl_handshake.h"

enum {
    AUTHENTICATION_TIMEOUT_MS = 30000,
    /* The limit keeps an unauthenticated client from accumulating responses that it never reads. */
    API_VERSIONS_MAX = 4
};

enum authentication_state {
    AWAITING_HANDSHAKE,
    AWAITING_MESSAGE,
    AUTHENTICATED,
    AWAITING_ERROR_ACK, /* The client must acknowledge an OAUTHBEARER error (RFC 7628). */
    FAILED
};

struct authentication {
    struct conn *conn;
    enum authentication_state state;
    bool raw; /* The client used SaslHandshake version 0. */
    int api_versions_count;
    enum sasl_mechanism session_mechanism; /* SASL_UNSUPPORTED until the first success */
    int64_t session_end_ms;                /* INT64_MAX if the session does not expire */
    struct sasl_password session_password;
    bool ignored_groups; /* The session has an OAuth token, but its listener named no claim. */
    struct sasl_exchange exchange;
    struct request *request; /* the SASL request that has not been answered yet, or NULL */
    struct env_timer deadline;
    struct env_timer failure_delay;
    struct env_post keys_loaded;
};

static int64_t listener_number(const struct conn *conn, const char *mechanism, const char *name)
{
    const struct broker_settings *settings = conn->server->settings;
    return settings_long(settings->values,
                         listener_setting_key(settings, conn->listener->name, mechanism, name));
}

static void limit_frame_size(const struct conn *conn)
{
    int64_t limit = listener_number(conn, NULL, "sasl.server.max.receive.size");
    if (limit < conn->listener->env.max_frame_bytes) {
        env_conn_set_max_frame(conn->server->env, conn->id, (uint32_t)limit);
    }
}

/* Only the log says why a login has failed. The client learns that its credentials are invalid,
 * although SCRAM reveals whether a user exists. */
static void log_failure(const struct authentication *auth, const char *why)
{
    const struct conn *conn = auth->conn;
    const struct logger *logger = env_logger(conn->server->env);
    bool renewing = auth->session_mechanism != SASL_UNSUPPORTED;
    const char *user = renewing ? conn->principal->name : auth->exchange.user;
    bool is_unknown = !renewing && auth->exchange.is_user_unknown;
    failure_table_add(
        conn->server->env,
        &(struct client_failure){
            .kind = CLIENT_FAILURE_LOGIN,
            .user = is_unknown ? NULL : user,
            .host = conn->peer.host,
            .client_id = auth->request != NULL ? auth->request->header.client_id : WIRE_STR_NULL,
            .object = wire_str(conn->listener->name),
            .error = kafka_error_name(KAFKA_SASL_AUTHENTICATION_FAILED),
            .detail = is_unknown ? "no credential of this mechanism matches the user" : why});
    struct err_text subject = {""};
    if (is_unknown) {
        err_set(&subject, " for an unknown user");
    } else if (user != NULL) {
        err_set(&subject, " for user '%.100s'", user);
    }
    const char *mechanism =
        sasl_mechanism_name(renewing ? auth->session_mechanism : auth->exchange.mechanism);
    logger_line(logger, login_audit_failure(conn, is_unknown ? NULL : user, mechanism, why),
                "%sauthentication failed%s from %s:%u on listener %s (mechanism %s): %s",
                renewing ? "re-" : "", subject.text, conn->peer.host, conn->peer.port,
                conn->listener->name, mechanism, why);
}

bool authentication_has_failed(const struct conn *conn)
{
    const struct authentication *auth = conn->authentication;
    return auth != NULL && (auth->state == FAILED || auth->state == AWAITING_ERROR_ACK);
}

static void mark_failed(struct authentication *auth, const char *why)
{
    if (!authentication_has_failed(auth->conn)) {
        log_failure(auth, why);
    }
    auth->state = FAILED;
}

/* Closes the connection without a response, so the client will try again. This may free `auth`. */
static void disconnect(struct authentication *auth, const char *why)
{
    mark_failed(auth, why);
    conn_close(auth->conn, LOGGER_DEBUG, why, false);
}

static void respond_to_handshake(struct request *request, enum kafka_error error)
{
    struct setting_list names =
        sasl_enabled_mechanisms(request->api->settings, request->context.listener_name);
    struct wire_str *items = arena_array(&request->arena, names.count, sizeof *items);
    for (size_t i = 0; i < names.count; i++) {
        items[i] = wire_str(names.items[i]);
    }
    request_respond(request,
                    &(struct sasl_handshake_response){error, {items, (int32_t)names.count}});
}

/* The raw form cannot carry an error, so a client that has failed sees only the disconnect. */
static void respond_raw(struct request *request, const struct sasl_authenticate_response *response)
{
    if (response->error_code == KAFKA_NONE) {
        size_t size = (size_t)response->auth_bytes.size;
        struct buf *frame = buf_new(4 + size);
        frame->size = 4 + size;
        wire_store_be(frame->data, size, 4);
        if (size > 0) {
            memcpy(frame->data + 4, response->auth_bytes.data, size);
        }
        request->pieces = arena_alloc(&request->arena, sizeof *request->pieces);
        request->pieces->bytes = (struct slice){frame, frame->data, frame->size};
        request->piece_count = 1;
    }
    request_finish(request);
}

/* Answers the pending request according to the current state. This may free `auth`. */
static void respond(struct authentication *auth)
{
    struct request *request = auth->request;
    const struct sasl_exchange *exchange = &auth->exchange;
    bool failed = auth->state == FAILED;
    auth->request = NULL;
    request->close_after_response = failed;
    if (request->header.api_key == WIRE_SASL_HANDSHAKE) {
        respond_to_handshake(request, failed ? KAFKA_UNSUPPORTED_SASL_MECHANISM : KAFKA_NONE);
        return;
    }
    WIRE_MESSAGE(sasl_authenticate_response, response);
    if (failed) {
        response.error_code = KAFKA_SASL_AUTHENTICATION_FAILED;
        response.error_message = wire_str(
            arena_printf(&request->arena, "Authentication failed with SASL mechanism %s: %s",
                         sasl_mechanism_name(exchange->mechanism),
                         exchange->may_disclose ? exchange->why.text : "invalid credentials"));
    } else {
        response.auth_bytes =
            (struct wire_bytes){exchange->reply.data, (int32_t)exchange->reply.size};
    }
    if (auth->state == AUTHENTICATED && auth->session_end_ms != INT64_MAX) {
        response.session_lifetime_ms = auth->session_end_ms - env_now_ms(request->api->env);
    }
    if (auth->raw && exchange->lacks_reply) {
        request_finish(request);
    } else if (auth->raw) {
        respond_raw(request, &response);
    } else {
        request_respond(request, &response);
    }
}

static void on_failure_delay(struct env_timer *timer)
{
    respond(CONTAINER_OF(timer, struct authentication, failure_delay));
}

/* The delay slows down clients that retry in a loop (KIP-306). */
static void fail_after_delay(struct authentication *auth)
{
    const struct socket_server *server = auth->conn->server;
    mark_failed(auth, auth->exchange.why.text);
    env_timer_after(
        server->env, &auth->failure_delay,
        settings_int(server->settings->values, "connection.failed.authentication.delay.ms"));
}

static void handle_handshake(struct authentication *auth)
{
    struct request *request = auth->request;
    const struct sasl_handshake_request *body = request->body;
    const char *name = wire_str_dup(&request->arena, body->mechanism);
    struct sasl_exchange *exchange = &auth->exchange;
    sasl_exchange_clear(exchange);
    if (!sasl_is_enabled(request->api->settings, auth->conn->listener->name,
                         sasl_mechanism_of(name))) {
        err_set(&exchange->why,
                "the client requested mechanism '%.40s', which is not in sasl.enabled.mechanisms; "
                "set the client's sasl.mechanism",
                name);
        fail_after_delay(auth);
    } else if (auth->state == AUTHENTICATED && sasl_mechanism_of(name) != auth->session_mechanism) {
        err_set(&exchange->why, "a connection cannot change its mechanism to %s", name);
        fail_after_delay(auth);
    } else {
        exchange->mechanism = sasl_mechanism_of(name);
        auth->raw = request->header.api_version == 0;
        auth->state = AWAITING_MESSAGE;
        limit_frame_size(auth->conn);
        respond(auth);
    }
}

static const struct image *credentials_of(const struct conn *conn)
{
    const struct socket_server *server = conn->server;
    bool starting = server->startup_credentials != NULL && conn->listener->kind == API_CONTROLLER;
    return starting ? server->startup_credentials : server->api->image;
}

bool authentication_is_blocked(const struct conn *conn, struct err_text *why)
{
    const struct authentication *auth = conn->authentication;
    /* Until its login ends, a client is User:ANONYMOUS only provisionally. */
    if (conn->in_tls_handshake || (auth != NULL && auth->session_mechanism == SASL_UNSUPPORTED) ||
        !principal_is_blocked(conn->principal, credentials_of(conn))) {
        return false;
    }
    err_set(why, "%.200s%s is blocked; see `barnabas user list --blocked`", conn->principal->text,
            conn->principal->is_from_token ? ", or the requester of its token," : "");
    return true;
}

/* Returns true if the connection must close: its password was rotated or removed, its user is
 * blocked, or it logged in before the claim for groups was set. */
bool authentication_is_revoked(const struct conn *conn, const struct jaas *plain_users,
                               struct err_text *why)
{
    const struct authentication *auth = conn->authentication;
    struct sasl_users users = {credentials_of(conn), plain_users};
    if (auth != NULL && sasl_password_is_dropped(auth->session_mechanism, conn->principal->name,
                                                 &auth->session_password, &users)) {
        err_set(why, "the password with which %.200s logged in has been rotated or removed",
                conn->principal->text);
        return true;
    }
    /* The session would otherwise have every group's denials until its token expires. */
    if (auth != NULL && auth->ignored_groups &&
        sasl_groups_claim(conn->server->settings, conn->listener->name) != NULL) {
        err_set(why, "%.200s logged in before " SASL_GROUPS_CLAIM_SETTING " was set",
                conn->principal->text);
        return true;
    }
    return authentication_is_blocked(conn, why);
}

/* The controller refuses the claim as a dynamic config while a Kafka broker would ignore groups,
 * but it cannot refuse a configuration file. No ACL applies to super users, such as the nodes.
 *
 * Only super users can then log in with OAuth on a listener that has the claim. */
static bool has_unenforceable_groups(const struct authentication *auth, struct err_text *why)
{
    const struct api_context *api = auth->conn->server->api;
    int32_t kafka_id = auth->exchange.groups != NULL
                           ? release_level_find_kafka_broker(credentials_of(auth->conn))
                           : -1;
    if (kafka_id < 0 || api->authorizer == NULL) {
        return false;
    }
    LOCAL_ARENA(arena);
    err_set(why,
            SASL_GROUPS_CLAIM_SETTING
            " needs Barnabas on every broker, but broker %d runs "
            "Apache Kafka, which ignores groups; upgrade or unregister it, or remove the setting",
            kafka_id);
    return !authorizer_is_super_user(api->authorizer,
                                     arena_printf(&arena, "User:%s", auth->exchange.user));
}

/* This covers every mechanism and listener, so that neither the password on a removed host nor a
 * SCRAM user or a token of the same name has the nodes' rights.
 *
 * sasl.node.user is admitted only on the nodes' listeners, and only with a certificate that maps to
 * it. For emergencies, recovery_NAME="HASH" in a PLAIN entry adds a password that needs none. */
static bool poses_as_node(const struct authentication *auth)
{
    const struct conn *conn = auth->conn;
    return !conn->has_node_certificate && !auth->exchange.is_recovery &&
           str_equal(auth->exchange.user,
                     settings_string(conn->server->settings->values, "sasl.node.user"));
}

static void begin_session(struct authentication *auth)
{
    struct conn *conn = auth->conn;
    struct env *env = conn->server->env;
    struct sasl_exchange *exchange = &auth->exchange;
    struct principal *principal = principal_new_user(exchange->user);
    const char *problem = "the user name is too long or is not valid UTF-8";
    if (principal != NULL) {
        principal->is_from_token = exchange->is_from_token;
        principal->token_requester = exchange->token_requester;
        exchange->token_requester = NULL;
        auth->ignored_groups = exchange->mechanism == SASL_OAUTHBEARER && exchange->groups == NULL;
        principal->has_unknown_groups = auth->ignored_groups;
        principal_set_groups(principal, exchange->groups);
        if (principal->groups != NULL) {
            principal->groups->login_ms = env_timestamp_ms(env);
        }
        exchange->groups = NULL;
        arena_free(&exchange->groups_arena);
        problem = auth->session_mechanism != SASL_UNSUPPORTED &&
                          strcmp(principal->text, conn->principal->text) != 0
                      ? "a connection cannot change its user"
                  : principal_is_blocked(principal, credentials_of(conn))
                      ? "an administrator has blocked the user, or the requester of its token"
                      : NULL;
    }
    if (problem != NULL) {
        err_set(&exchange->why, "%s", problem);
        exchange->may_disclose = true;
        principal_unref(principal);
        fail_after_delay(auth);
        return;
    }
    conn_set_principal(conn, principal);
    if (auth->session_mechanism == SASL_UNSUPPORTED && !connection_limits_admit_principal(conn)) {
        conn_close(conn, LOGGER_DEBUG, "its principal has too many connections", false);
        return;
    }
    const char *mechanism = sasl_mechanism_name(exchange->mechanism);
    /* A session also ends when its OAuth or delegation token expires (KIP-368). */
    int64_t lifetime_ms = listener_number(conn, mechanism, "connections.max.reauth.ms");
    if (lifetime_ms <= 0 || (exchange->lifetime_ms > 0 && exchange->lifetime_ms < lifetime_ms)) {
        lifetime_ms = exchange->lifetime_ms;
    }
    auth->session_end_ms =
        lifetime_ms > 0 ? env_deadline_ms(env_now_ms(env), lifetime_ms) : INT64_MAX;
    env_debug(env, "connection from %s:%u on listener %s %sauthenticated as %s with %s",
              conn->peer.host, conn->peer.port, conn->listener->name,
              auth->session_mechanism != SASL_UNSUPPORTED ? "re-" : "", principal->text, mechanism);
    conn->is_recovery_login = exchange->is_recovery;
    login_audit_success(conn, mechanism);
    auth->session_mechanism = exchange->mechanism;
    auth->session_password = exchange->password;
    auth->state = AUTHENTICATED;
    env_timer_cancel(env, &auth->deadline);
    env_conn_set_max_frame(env, conn->id, conn->listener->env.max_frame_bytes);
    respond(auth);
}

static enum sasl_outcome run_mechanism(struct authentication *auth)
{
    const struct socket_server *server = auth->conn->server;
    const struct node_listener *listener = auth->conn->listener;
    const struct sasl_authenticate_request *body = auth->request->body;
    struct sasl_context context = {
        .settings = server->settings,
        .listener = listener->name,
        .image = credentials_of(auth->conn),
        .keys = listener->sasl.keys != NULL ? jwks_cache_keys(listener->sasl.keys) : NULL,
        .wall_ms = env_wall_ms(server->env),
        .timestamp_ms = env_retention_start_ms(server->env)};
    env_random_bytes(server->env, context.nonce, sizeof context.nonce);
    struct slice message = {.data = body->auth_bytes.data, .size = (size_t)body->auth_bytes.size};
    return sasl_exchange_step(&auth->exchange, &context, message);
}

/* The job owns the exchange, because the connection may close while a worker uses it. */
struct exchange_job {
    struct client_job base;
    struct authentication *auth;
    struct sasl_exchange exchange;
};

static void handle_message(struct authentication *auth, bool keys_refreshed);

static void run_exchange_job(void *self)
{
    sasl_exchange_work(&((struct exchange_job *)self)->exchange);
}

static void finish_exchange_job(void *self)
{
    struct exchange_job *job = self;
    job->auth->exchange = job->exchange;
    job->exchange = (struct sasl_exchange){0};
    handle_message(job->auth, false);
}

static void release_exchange_job(void *self)
{
    sasl_exchange_clear(&((struct exchange_job *)self)->exchange);
}

static void continue_on_worker(struct authentication *auth)
{
    static const struct client_job_ops ops = {"SaslAuthenticate", run_exchange_job,
                                              finish_exchange_job, release_exchange_job};
    struct exchange_job *job = client_job_new(sizeof *job, &ops);
    job->auth = auth;
    job->exchange = auth->exchange;
    auth->exchange = (struct sasl_exchange){.mechanism = job->exchange.mechanism};
    request_submit_job(auth->request, &job->base);
}

static void handle_message(struct authentication *auth, bool keys_refreshed)
{
    struct jwks_cache *keys = auth->conn->listener->sasl.keys;
    enum sasl_outcome outcome = run_mechanism(auth);
    if (outcome == SASL_CONTINUE) {
        respond(auth);
    } else if (outcome == SASL_SUCCESS && poses_as_node(auth)) {
        err_set(&auth->exchange.why,
                "the user is sasl.node.user, but the client has no node's certificate; "
                "for a node, check the listener's ssl.client.auth and ssl.principal.mapping.rules");
        fail_after_delay(auth);
    } else if (outcome == SASL_SUCCESS && has_unenforceable_groups(auth, &auth->exchange.why)) {
        auth->exchange.may_disclose = true;
        fail_after_delay(auth);
    } else if (outcome == SASL_SUCCESS) {
        begin_session(auth);
    } else if (outcome == SASL_NEEDS_WORKER) {
        continue_on_worker(auth);
    } else if (outcome == SASL_TRANSIENT_FAILURE) {
        struct err_text why = auth->exchange.why;
        disconnect(auth, why.text);
    } else if (outcome == SASL_UNKNOWN_KEY && !keys_refreshed) {
        jwks_cache_refresh(keys, &auth->keys_loaded);
    } else if (outcome == SASL_UNKNOWN_KEY && jwks_cache_is_stale(keys)) {
        /* The token may be valid, and many clients do not retry after an authentication error. */
        disconnect(auth, "the token's signing key is unknown, and the key set cannot be loaded");
    } else {
        fail_after_delay(auth);
        auth->state = auth->exchange.reply.size > 0 ? AWAITING_ERROR_ACK : FAILED;
    }
}

static void on_keys_loaded(struct env_post *post)
{
    handle_message(CONTAINER_OF(post, struct authentication, keys_loaded), true);
}

static void cancel_request(struct request *request)
{
    struct authentication *auth = request->state;
    env_timer_cancel(request->api->env, &auth->failure_delay);
    env_post_cancel(request->api->env, &auth->keys_loaded);
    auth->request = NULL;
}

/* As in Kafka, a SASL request where none is expected gets an error and changes nothing. */
static void respond_illegal_state(struct request *request)
{
    if (request->header.api_key == WIRE_SASL_HANDSHAKE) {
        request_respond(request,
                        &(struct sasl_handshake_response){.error_code = KAFKA_ILLEGAL_SASL_STATE});
        return;
    }
    struct sasl_authenticate_response response = {
        .error_code = KAFKA_ILLEGAL_SASL_STATE,
        .error_message = wire_str("no SASL exchange is in progress on this connection")};
    request_respond(request, &response);
}

void authentication_handle(void *ctx UNUSED, struct request *request)
{
    struct authentication *auth = ((struct conn *)request->conn)->authentication;
    bool is_handshake = request->header.api_key == WIRE_SASL_HANDSHAKE;
    if (auth == NULL ||
        (auth->state == AUTHENTICATED && (!is_handshake || auth->session_end_ms == INT64_MAX))) {
        respond_illegal_state(request);
        return;
    }
    ASSERT(!authentication_is_paused(auth->conn));
    auth->request = request;
    request->state = auth;
    request->cancel = cancel_request;
    if (is_handshake) {
        handle_handshake(auth);
    } else if (auth->state == AWAITING_ERROR_ACK) {
        auth->state = FAILED;
        respond(auth);
    } else {
        handle_message(auth, false);
    }
}

static bool expects_message(const struct authentication *auth)
{
    return auth->request == NULL &&
           (auth->state == AWAITING_MESSAGE || auth->state == AWAITING_ERROR_ACK);
}

bool authentication_decode_raw(const struct conn *conn, struct request *request)
{
    const struct authentication *auth = conn->authentication;
    if (auth == NULL || !auth->raw || !expects_message(auth)) {
        return false;
    }
    struct sasl_authenticate_request body = {{request->frame->data, (int32_t)request->frame->size}};
    request->header =
        (struct wire_request_header){.api_key = WIRE_SASL_AUTHENTICATE, .client_id = WIRE_STR_NULL};
    request->row = api_row_of(WIRE_SASL_AUTHENTICATE);
    request->body = arena_dup(&request->arena, &body, sizeof body);
    return true;
}

bool authentication_admit(const struct conn *conn, int16_t api_key, struct err_text *why)
{
    struct authentication *auth = conn->authentication;
    bool admitted;
    const char *problem;
    if (auth == NULL) {
        return !authentication_is_blocked(conn, why);
    }
    if (auth->state == AUTHENTICATED) {
        admitted =
            api_key == WIRE_SASL_HANDSHAKE || env_now_ms(conn->server->env) < auth->session_end_ms;
        problem =
            "after its session expired; it must re-authenticate in time (KIP-368) or reconnect";
    } else if (auth->state == AWAITING_HANDSHAKE) {
        admitted = api_key == WIRE_SASL_HANDSHAKE ||
                   (api_key == WIRE_API_VERSIONS && auth->api_versions_count++ < API_VERSIONS_MAX);
        problem = "instead of SaslHandshake; check the client's security.protocol";
    } else {
        admitted = api_key == WIRE_SASL_AUTHENTICATE && expects_message(auth);
        problem = "before the SASL exchange was complete";
    }
    if (!admitted) {
        err_set(why, "the client sent %s %s", wire_api_of(api_key)->name, problem);
        mark_failed(auth, why->text);
    }
    return admitted;
}

/* A session ends when its OAuth token or delegation token expires, but not when its Kerberos ticket
 * does. */
int64_t authentication_session_end_ms(const struct conn *conn)
{
    const struct authentication *auth = conn->authentication;
    return auth != NULL && auth->state == AUTHENTICATED ? auth->session_end_ms : INT64_MAX;
}

bool authentication_is_incomplete(const struct conn *conn)
{
    return conn->authentication != NULL && conn->authentication->state != AUTHENTICATED;
}

bool authentication_is_paused(const struct conn *conn)
{
    const struct authentication *auth = conn->authentication;
    return auth != NULL && (auth->request != NULL || auth->state == FAILED);
}

static void on_deadline(struct env_timer *timer)
{
    struct authentication *auth = CONTAINER_OF(timer, struct authentication, deadline);
    struct err_text why;
    if (!auth->conn->server->serving && auth->conn->listener->kind == API_BROKER) {
        /* The broker is still starting and has not read from the connection yet. */
        env_timer_after(auth->conn->server->env, timer, AUTHENTICATION_TIMEOUT_MS);
        return;
    }
    err_set(&why, "the client did not authenticate within %d s", AUTHENTICATION_TIMEOUT_MS / 1000);
    disconnect(auth, why.text);
}

void authentication_start(struct conn *conn)
{
    if (!security_protocol_uses_sasl(conn->listener->protocol)) {
        return;
    }
    struct authentication *auth = mem_zalloc(sizeof *auth);
    conn->authentication = auth;
    auth->conn = conn;
    auth->deadline.fire = on_deadline;
    auth->failure_delay.fire = on_failure_delay;
    env_post_init(&auth->keys_loaded, on_keys_loaded);
    env_timer_after(conn->server->env, &auth->deadline, AUTHENTICATION_TIMEOUT_MS);
    limit_frame_size(conn);
}

void authentication_free(struct conn *conn)
{
    struct authentication *auth = conn->authentication;
    if (auth != NULL) {
        ASSERT(auth->request == NULL);
        env_timer_cancel(conn->server->env, &auth->deadline);
        sasl_exchange_clear(&auth->exchange);
        mem_free(auth);
    }
}
