#include "broker/connections/socket_server.h"

#include "broker/config/sasl_config.h"
#include "broker/connections/client_authentication.h"
#include "broker/connections/host_limits.h"
#include "broker/connections/listener_tls.h"
#include "broker/connections/network_offload.h"
#include "broker/security/jwks_cache.h"
#include "broker/security/tls_settings.h"

void socket_server_init(struct socket_server *server)
{
    list_init(&server->conns);
    network_offload_configure(server);
    server->request_memory = request_memory_new(server);
    server->host_limits = host_limits_new(server->env);
    client_backlog_init(server);
}

static void set_advertised(struct socket_server *server, struct node_listener *listener)
{
    const struct endpoint *advertised =
        endpoints_find(&server->settings->advertised, listener->name);
    if (advertised == NULL) {
        advertised = endpoints_find(&server->settings->advertised_controllers, listener->name);
    }
    const char *host =
        advertised != NULL && advertised->host[0] != '\0' ? advertised->host : listener->host;
    bool wildcard = host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
    snprintf(listener->advertised_host, sizeof listener->advertised_host, "%s",
             wildcard ? "localhost" : host);
    listener->advertised_port =
        advertised != NULL && advertised->port != 0 ? advertised->port : listener->env.bound_port;
}

static const char *listen_error_hint(enum err error)
{
    return error == ERR_IN_USE
               ? ": stop the process that uses the port, or set another port in listeners"
           : error == ERR_UNREACHABLE
               ? ": this machine has no such address, or not yet; omit the host "
                 "(PLAINTEXT://:9092) to listen on all interfaces"
           : error == ERR_ACCESS ? ": use a port above 1023 in listeners"
                                 : "";
}

/* Host names other than localhost are not resolved, and count as reachable from the network. */
static bool is_loopback(const char *host)
{
    bool is_ipv4 = host[strspn(host, "0123456789.")] == '\0';
    return is_ipv4 ? strncmp(host, "127.", 4) == 0
                   : strcmp(host, "::1") == 0 || strcasecmp(host, "localhost") == 0;
}

static void warn_if_unauthenticated(const struct node_listener *listener)
{
    const struct socket_server *server = listener->server;
    struct channel_config channel =
        channel_config_of(server->settings, listener->name, listener->protocol);
    if (is_loopback(listener->host) || security_protocol_uses_sasl(listener->protocol) ||
        (listener->protocol == SECURITY_SSL &&
         strcmp(tls_settings_client_auth(&channel), "required") == 0)) {
        return;
    }
    env_warn(
        server->env,
        "listener %s does not require authentication: anyone who can reach port %u on %s has %s. "
        "Use SASL_SSL, or SSL with ssl.client.auth=required, or listen on 127.0.0.1",
        listener->name, listener->env.bound_port,
        listener->host[0] != '\0' ? listener->host : "any interface",
        broker_settings_has_authorizer(server->settings) ? "the rights of User:ANONYMOUS"
                                                         : "full access");
}

enum err socket_server_listen(struct socket_server *server, struct err_text *text)
{
    const struct endpoint_list *configured = &server->settings->listeners;
    for (size_t i = 0; i < configured->count && server->listener_count < NODE_LISTENERS_MAX; i++) {
        struct node_listener *listener = &server->listeners[server->listener_count++];
        struct err_text cause = {""};
        listener->server = server;
        listener->kind =
            broker_settings_is_controller_listener(server->settings, configured->items[i].name)
                ? API_CONTROLLER
                : API_BROKER;
        snprintf(listener->name, sizeof listener->name, "%s", configured->items[i].name);
        snprintf(listener->host, sizeof listener->host, "%s", configured->items[i].host);
        listener->port = configured->items[i].port;
        listener->protocol = configured->items[i].protocol;
        listener_tls_init(listener);
        enum err error = conn_listen(listener, &cause);
        if (error != ERR_NONE) {
            return ERR_FAIL(text, error, "listener %s: %s%s", listener->name, cause.text,
                            listen_error_hint(error));
        }
        listener->listening = true;
        if (security_protocol_uses_sasl(listener->protocol)) {
            listener->sasl.keys = jwks_cache_new(server->env, server->settings, listener->name);
        }
        set_advertised(server, listener);
        warn_if_unauthenticated(listener);
    }
    return ERR_NONE;
}

/* Enforces connections.max.idle.ms, so that leaked connections cannot exhaust the file descriptors.
 * A connection with a pending request or unsent output is not idle. */
static void close_idle(struct env_timer *timer)
{
    struct socket_server *server = CONTAINER_OF(timer, struct socket_server, idle_conns);
    int64_t now_ms = env_now_ms(server->env);
    int64_t max_idle_ms = settings_long(server->settings->values, "connections.max.idle.ms");
    if (max_idle_ms <= 0) {
        return; /* The idle timeout is disabled. */
    }
    int64_t next_ms = env_deadline_ms(now_ms, max_idle_ms);
    LIST_FOREACH_ENTRY(conn, &server->conns, struct conn, node) {
        if (now_ms - conn->used_ms < max_idle_ms) {
            next_ms = env_deadline_ms(conn->used_ms, max_idle_ms);
            break;
        }
        if (!list_empty(&conn->requests) || env_conn_queued(server->env, conn->id) > 0) {
            conn_mark_used(conn);
        } else {
            conn_close(conn, LOGGER_INFO, "idle for longer than connections.max.idle.ms", true);
        }
    }
    env_timer_set(server->env, timer, next_ms);
}

void socket_server_serve(struct socket_server *server)
{
    server->serving = true;
    server->idle_conns.fire = close_idle;
    close_idle(&server->idle_conns);
    LIST_FOREACH(node, &server->conns) {
        conn_update_pause(CONTAINER_OF(node, struct conn, node));
    }
}

static bool is_revoked(const struct conn *conn, const struct jaas plain_users[NODE_LISTENERS_MAX],
                       struct err_text *why)
{
    return authentication_is_revoked(conn, &plain_users[conn->listener - conn->server->listeners],
                                     why);
}

void socket_server_close_revoked(struct socket_server *server)
{
    enum { LOGGED_CLOSES_MAX = 100 };
    int logged_count = 0;
    struct jaas plain_users[NODE_LISTENERS_MAX] = {0};
    for (int i = 0; i < server->listener_count; i++) {
        plain_users[i] =
            sasl_listener_jaas(server->settings, server->listeners[i].name, SASL_PLAIN);
    }
    /* Cancelling a request can complete another connection's, which then frees that connection or
     * moves it back to server->conns. The search is therefore repeated. */
    for (bool has_found = true; has_found;) {
        struct err_text why;
        struct list revoked;
        list_init(&revoked);
        LIST_FOREACH_ENTRY(conn, &server->conns, struct conn, node) {
            if (!conn->closed && is_revoked(conn, plain_users, &why)) {
                list_remove(&conn->node);
                list_push(&revoked, &conn->node);
            }
        }
        has_found = !list_empty(&revoked);
        LIST_DRAIN(conn, &revoked, struct conn, node) {
            /* Every rotation drops the password of the nodes' own open connections. */
            enum logger_level level = authentication_is_blocked(conn, &why) ? LOGGER_WARN
                                      : logged_count++ < LOGGED_CLOSES_MAX  ? LOGGER_INFO
                                                                            : LOGGER_DEBUG;
            (void)is_revoked(conn, plain_users, &why);
            conn_close(conn, level, why.text, false);
        }
    }
    for (int i = 0; i < server->listener_count; i++) {
        jaas_free(&plain_users[i]);
    }
}

void socket_server_close(struct socket_server *server)
{
    for (int i = 0; i < server->listener_count; i++) {
        if (server->listeners[i].listening) {
            env_unlisten(server->env, &server->listeners[i].env);
            server->listeners[i].listening = false;
        }
    }
    env_timer_cancel(server->env, &server->idle_conns);
    LIST_FOREACH_ENTRY(conn, &server->conns, struct conn, node) {
        env_conn id = conn->id;
        bool needs_reset = acks_zero_redirect_needs_reset(conn);
        conn_discard(conn);
        if (needs_reset) {
            env_reset(server->env, id);
        } else {
            env_close(server->env, id, true);
        }
    }
}

void socket_server_free(struct socket_server *server)
{
    env_timer_cancel(server->env, &server->idle_conns);
    LIST_FOREACH(node, &server->conns) {
        conn_discard(CONTAINER_OF(node, struct conn, node));
    }
    request_memory_free(server->request_memory);
    host_limits_free(server->host_limits);
    client_backlog_free(server);
    for (int i = 0; i < server->listener_count; i++) {
        listener_tls_free(&server->listeners[i]);
        jwks_cache_free(server->listeners[i].sasl.keys);
    }
}
