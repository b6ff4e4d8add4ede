/* Happy path: a request is queued -> connect -> ApiVersions and SASL -> send the queued requests
 * -> pass each response to its callback.
 *
 * Failure modes: a connection failure fails all requests, and the next request reconnects after a
 * backoff. If the nodes share no version of an API, only that request fails. The response to a
 * cancelled request is read and discarded. */
#include "broker/rpc/node_client.h"

#include "broker/env/tls.h"
#include "broker/config/sasl_config.h"
#include "broker/rpc/node_tokens.h"
#include "common/base/logger_limit.h"
#include "common/client/sasl_client.h"
#include "common/secrets/read_file.h"

/* The limit on a frame until the peer has proved to be a node. Afterwards there is none, because a
 * leader may hold a batch of any size, whatever this node's settings are. */
enum { HANDSHAKE_MAX_FRAME_BYTES = 1 << 20 };
enum { HANDSHAKE_TIMEOUT_MS = 5000, LOGIN_WARNING_INTERVAL_MS = 30000, TOKEN_POLL_MS = 20 };

struct queued_request {
    struct list node; /* Entry in the client's `waiting`, `in_flight` or `failed` list. */
    struct client_request original;
    bool cancelled;
};

struct node_client {
    struct env *env;
    struct channel_config channel;
    const char *tls_context;
    char *name;
    char *host;
    uint16_t port;
    env_conn conn;
    bool conn_open;
    struct client_conn *protocol; /* NULL while disconnected. */
    struct list waiting;
    struct list in_flight;
    /* Failed requests whose callbacks have not run yet. They are kept in a list so that one
     * request's callback can still cancel the others. */
    struct list failed;
    struct env_timer timer; /* Fires at the next request deadline, or when the backoff ends. */
    struct env_post post;   /* A deferred callback that sends the queued requests. */
    int64_t reconnect_at_ms;
    uint32_t received_bytes; /* The part of an incomplete response that has arrived, or 0. */
    int64_t received_ms;
    struct client_credentials *credentials; /* NULL until the first SASL login. */
    struct logger_limit login_warning;
    bool *login_failure_flag; /* May be NULL. */
};

static void arm_timer(struct node_client *client);

static void complete_request(void *ctx, const struct client_result *reply)
{
    struct queued_request *request = ctx;
    list_remove(&request->node);
    if (!request->cancelled) {
        request->original.done(request->original.ctx, reply);
    }
    mem_free(request);
}

static void fail_requests(struct node_client *client, struct list *list, enum err error,
                          const char *why)
{
    list_splice(&client->failed, list);
    while (!list_empty(&client->failed)) {
        struct client_result reply = {
            .error = error, .error_message = why, .not_sent = list == &client->waiting};
        complete_request(CONTAINER_OF(client->failed.next, struct queued_request, node), &reply);
    }
}

/* Discards the failed connection and completes all requests with the error. */
static void fail_connection(struct node_client *client, enum err error, const char *why)
{
    struct client_conn *protocol = client->protocol;
    client->protocol = NULL;
    client->conn_open = false;
    client->received_bytes = 0;
    client->conn = (env_conn){0, 0};
    client->reconnect_at_ms = env_now_ms(client->env) + NODE_CLIENT_BACKOFF_MS;
    if (protocol != NULL) {
        client_conn_closed(protocol, error, why); /* This fails the in-flight requests. */
        client_conn_free(protocol);
    }
    fail_requests(client, &client->in_flight, error, why);
    fail_requests(client, &client->waiting, error, why);
    arm_timer(client);
}

static const void *build_body(void *ctx, int16_t version)
{
    const struct queued_request *request = ctx;
    return request->original.build_body(request->original.ctx, version);
}

static void send_waiting(struct node_client *client)
{
    while (node_client_is_ready(client) && !list_empty(&client->waiting)) {
        struct queued_request *request =
            CONTAINER_OF(client->waiting.next, struct queued_request, node);
        list_remove(&request->node);
        if (request->cancelled) {
            mem_free(request);
            continue;
        }
        list_push(&client->in_flight, &request->node);
        struct client_request outgoing = request->original;
        outgoing.done = complete_request;
        outgoing.ctx = request;
        outgoing.build_body = outgoing.build_body != NULL ? build_body : NULL;
        struct err_text text = {""};
        enum err error =
            client_conn_send(client->protocol, &outgoing, env_now_ms(client->env), &text);
        if (error != ERR_NONE) {
            struct client_result reply = {
                .error = error, .error_message = text.text, .not_sent = true};
            complete_request(request, &reply);
        }
    }
    arm_timer(client);
}

static void on_client_send(void *ctx, struct buf *frame)
{
    struct node_client *client = ctx;
    struct env_send_part piece = {
        .bytes = {.owner = frame, .data = frame->data, .size = frame->size}};
    env_send(client->env, client->conn, &piece, 1);
}

static void on_client_ready(void *ctx)
{
    struct node_client *client = ctx;
    env_conn_set_max_frame(client->env, client->conn, INT32_MAX);
    env_post(client->env, &client->post); /* Defer sending, because client_conn is not reentrant. */
}

static const struct client_conn_events client_events = {.send = on_client_send,
                                                        .ready = on_client_ready};

static void fill_random(void *env, uint8_t *to, size_t size)
{
    env_random_bytes(env, to, size);
}

/* Reads the credentials from the settings, which can change dynamically. Unchanged credentials are
 * kept, because they cache SCRAM's slow key derivation. On an error the previous ones remain.
 * ERR_IN_USE means that an OAuth token is being requested. */
static enum err update_credentials(struct node_client *client, struct err_text *text)
{
    struct sasl_login login;
    if (sasl_channel_login(&client->channel, &login, text) != ERR_NONE) {
        return ERR_ACCESS;
    }
    struct client_credentials_options options = {.mechanism = sasl_mechanism_name(login.mechanism),
                                                 .user = jaas_option(&login.jaas, "username"),
                                                 .password = jaas_option(&login.jaas, "password"),
                                                 .random = fill_random,
                                                 .random_ctx = client->env,
                                                 .is_token =
                                                     jaas_option_is_true(&login.jaas, "tokenauth"),
                                                 .kerberos = login.kerberos};
    char *token = NULL;
    enum err error = ERR_NONE;
    if (login.mechanism == SASL_OAUTHBEARER) {
        error = node_tokens_get(&client->channel, &login.jaas, &token, text);
        options.user = "(OAuth token)";
        options.password = token;
    }
    if (error == ERR_NONE && !client_credentials_match(client->credentials, &options)) {
        client_credentials_free(client->credentials);
        error = client_credentials_new(&options, &client->credentials, text);
        ASSERT(error == ERR_NONE);
    }
    password_free(token);
    jaas_free(&login.jaas);
    return error;
}

static void warn_of_login_failure(struct node_client *client, const char *why)
{
    if (client->login_failure_flag != NULL) {
        *client->login_failure_flag = true;
    } else if (logger_limit_is_first(&client->login_warning, env_now_ms(client->env),
                                     LOGIN_WARNING_INTERVAL_MS)) {
        env_warn(client->env,
                 "cannot log in to another node: %s; check the SASL settings of listener %s on "
                 "both nodes",
                 why, client->channel.listener);
    }
}

static struct client_sasl *start_sasl(void *ctx, const char *host)
{
    struct node_client *client = ctx;
    struct err_text text;
    if (update_credentials(client, &text) == ERR_ACCESS) {
        warn_of_login_failure(client, text.text);
    }
    return client_sasl_start(client->credentials, host);
}

static void on_connected(void *ctx, env_conn conn)
{
    struct node_client *client = ctx;
    ASSERT(env_conn_equal(conn, client->conn) && client->protocol == NULL);
    client->protocol = client_conn_new(client->name, "barnabasd", &client_events, client);
    if (client->credentials != NULL) {
        client_conn_set_sasl(client->protocol, client->host, start_sasl, client);
    }
    client_conn_start(client->protocol, env_now_ms(client->env), HANDSHAKE_TIMEOUT_MS);
    arm_timer(client);
}

static void on_frame(void *ctx, UNUSED env_conn conn, struct buf *frame)
{
    struct node_client *client = ctx;
    struct err_text text = {""};
    client->received_bytes = 0;
    enum err error = client_conn_frame(client->protocol, frame, env_now_ms(client->env), &text);
    if (client->credentials != NULL && (error == ERR_ACCESS || error == ERR_UNSUPPORTED)) {
        warn_of_login_failure(client, text.text);
    }
    if (error != ERR_NONE) {
        env_close(client->env, client->conn, false);
        fail_connection(client, error, text.text);
        return;
    }
    send_waiting(client);
}

static void on_closed(void *ctx, UNUSED env_conn conn, enum err reason, const char *why)
{
    struct node_client *client = ctx;
    fail_connection(client, reason, why);
}

/* Allocates a response at its full size, so that fetched records are not copied as it grows. */
static bool on_partial_frame(void *ctx, UNUSED env_conn conn,
                             const struct env_partial_frame *progress)
{
    struct node_client *client = ctx;
    if (progress->received != client->received_bytes) {
        client->received_bytes = progress->received;
        client->received_ms = env_now_ms(client->env);
    }
    return node_client_is_ready(client);
}

static const struct env_conn_events conn_events = {.connected = on_connected,
                                                   .frame = on_frame,
                                                   .partial_frame = on_partial_frame,
                                                   .closed = on_closed};

static void open_connection(struct node_client *client)
{
    ASSERT(!client->conn_open);
    struct err_text text;
    enum err error =
        security_protocol_uses_sasl(client->channel.protocol) && client->credentials == NULL
            ? update_credentials(client, &text)
            : ERR_NONE;
    if (error == ERR_IN_USE) {
        client->reconnect_at_ms = env_now_ms(client->env) + TOKEN_POLL_MS;
        return;
    }
    if (error != ERR_NONE) {
        warn_of_login_failure(client, text.text);
        fail_connection(client, ERR_ACCESS, text.text);
        return;
    }
    client->conn_open = true;
    client->conn = env_connect(client->env, client->host, client->port, HANDSHAKE_MAX_FRAME_BYTES,
                               &conn_events, client);
    if (security_protocol_uses_tls(client->channel.protocol)) {
        env_tls_start(client->env, client->conn, client->tls_context, client->host);
    }
}

static void arm_timer(struct node_client *client)
{
    int64_t due = INT64_MAX;
    if (client->protocol != NULL) {
        due = client_conn_next_deadline(client->protocol);
    } else if (!client->conn_open && !list_empty(&client->waiting)) {
        due = client->reconnect_at_ms;
    }
    if (due == INT64_MAX) {
        env_timer_cancel(client->env, &client->timer);
    } else {
        env_timer_set(client->env, &client->timer, due);
    }
}

static void on_timer(struct env_timer *timer)
{
    struct node_client *client = CONTAINER_OF(timer, struct node_client, timer);
    if (client->protocol != NULL) {
        struct err_text text = {""};
        bool sasl_is_busy = client_conn_sasl_is_busy(client->protocol);
        enum err error = client_conn_tick(client->protocol, env_now_ms(client->env), &text);
        if (error != ERR_NONE && sasl_is_busy) {
            warn_of_login_failure(client, text.text);
        }
        if (error != ERR_NONE) {
            env_close(client->env, client->conn, false);
            fail_connection(client, error, text.text);
            return;
        }
    } else if (!client->conn_open && !list_empty(&client->waiting)) {
        open_connection(client);
    }
    arm_timer(client);
}

static void on_post(struct env_post *post)
{
    send_waiting(CONTAINER_OF(post, struct node_client, post));
}

struct node_client *node_client_new(struct env *env, const struct channel_config *channel,
                                    const char *name, const char *host, uint16_t port)
{
    struct node_client *client =
        MEM_NEW(struct node_client, .env = env, .channel = *channel, .name = mem_strdup(name),
                .host = mem_strdup(host), .port = port);
    client->tls_context = client->channel.listener;
    list_init(&client->waiting);
    list_init(&client->in_flight);
    list_init(&client->failed);
    client->timer.fire = on_timer;
    env_post_init(&client->post, on_post);
    return client;
}

void node_client_flag_login_failures(struct node_client *client, bool *flag)
{
    client->login_failure_flag = flag;
}

void node_client_use_tls_context(struct node_client *client, const char *name)
{
    client->tls_context = name;
}

void node_client_disconnect(struct node_client *client)
{
    if (client->conn_open) {
        env_close(client->env, client->conn, false);
    }
    RELEASE_AND_NULL(client_conn_free, client->protocol);
    client->conn_open = false;
    client->conn = (env_conn){0, 0};
    client->received_bytes = 0;
    list_splice(&client->waiting, &client->in_flight);
    LIST_DRAIN(request, &client->waiting, struct queued_request, node) {
        mem_free(request);
    }
    env_timer_cancel(client->env, &client->timer);
    env_post_cancel(client->env, &client->post);
}

void node_client_free(struct node_client *client)
{
    if (client == NULL) {
        return;
    }
    node_client_disconnect(client);
    client_credentials_free(client->credentials);
    mem_free(client->host);
    mem_free(client->name);
    mem_free(client);
}

void node_client_send(struct node_client *client, const struct client_request *request)
{
    ASSERT(request->done != NULL && request->timeout_ms > 0);
    struct queued_request *queued = MEM_NEW(struct queued_request, .original = *request);
    list_push(&client->waiting, &queued->node);
    if (node_client_is_ready(client)) {
        env_post(client->env, &client->post);
    } else {
        arm_timer(client);
    }
}

static void cancel_in(struct list *list, const void *ctx)
{
    LIST_FOREACH_ENTRY(request, list, struct queued_request, node) {
        if (request->original.ctx == ctx) {
            request->cancelled = true;
        }
    }
}

void node_client_cancel(struct node_client *client, const void *ctx)
{
    cancel_in(&client->waiting, ctx);
    cancel_in(&client->in_flight, ctx);
    cancel_in(&client->failed, ctx);
}

bool node_client_is_ready(const struct node_client *client)
{
    return client->protocol != NULL && client_conn_ready(client->protocol);
}

bool node_client_was_disconnected(const struct client_result *result)
{
    /* ERR_ACCESS means that the peer's certificate has been revoked since the handshake began. It
     * can also mean a failed login or a rejected certificate, which have their own warnings. */
    return result->error == ERR_CLOSED || result->error == ERR_ACCESS;
}

env_conn node_client_conn(const struct node_client *client)
{
    return client->conn;
}

uint32_t node_client_outstanding(const struct node_client *client)
{
    return node_client_is_ready(client) ? client_conn_outstanding(client->protocol) : 0;
}

int64_t node_client_progress_ms(const struct node_client *client)
{
    return client->received_bytes > 0 ? client->received_ms : INT64_MIN;
}
