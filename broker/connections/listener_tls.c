#include "broker/connections/listener_tls.h"

#include "broker/connections/client_connection.h"
#include "broker/connections/login_audit.h"
#include "broker/security/ssl_principal_mapper.h"
#include "broker/metrics/failure_table.h"
#include "broker/security/tls_settings.h"

static struct ssl_principal_mapper *compile_mapping_rules(const struct broker_settings *settings,
                                                          const char *listener,
                                                          struct err_text *text)
{
    const char *key = listener_setting_key(settings, listener, NULL, "ssl.principal.mapping.rules");
    return ssl_principal_mapper_new(settings_string(settings->values, key), text);
}

enum err listener_tls_check_rules(const struct channel_config *listener, struct err_text *text)
{
    struct ssl_principal_mapper *mapper =
        compile_mapping_rules(listener->settings, listener->listener, text);
    enum err error = mapper != NULL ? ERR_NONE : ERR_INVALID;
    ssl_principal_mapper_free(mapper);
    return error;
}

static enum err load_listener(struct env *env, const struct channel_config *listener,
                              bool in_background, struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct env_tls_config config;
    enum err error = tls_settings_read(listener, &arena, &config, text);
    if (error == ERR_NONE && in_background) {
        env_tls_reload(env, &config);
    } else if (error == ERR_NONE) {
        error = env_tls_load(env, &config, text);
        const char *path = tls_settings_default_truststore(listener->settings).path;
        if (error != ERR_NONE && path != NULL && path == config.tls.truststore.path &&
            strstr(text->text, path) != NULL) {
            err_wrap(text, "javax.net.ssl.trustStore");
        }
    }
    return error;
}

static enum err load_all(struct env *env, const struct broker_settings *settings,
                         bool allow_expired, struct err_text *text)
{
    struct channel_config listeners[TLS_LISTENERS_MAX];
    size_t count = tls_settings_listeners(settings, listeners);
    tls_settings_warn_unused(settings, env_logger(env));
    FOR_EACH(listener, listeners, count) {
        enum err error = listener_tls_check_rules(listener, text);
        error = error == ERR_NONE ? load_listener(env, listener, false, text) : error;
        if (error != ERR_NONE && !(error == ERR_STALE && allow_expired)) {
            err_wrap(text, "listener %s", listener->listener);
            return error;
        }
    }
    return ERR_NONE;
}

/* Serves --check-config, which also loads the keytabs, and fails if other nodes would refuse this
 * node's certificate or PLAIN password. */
enum err listener_tls_check_all(struct env *env, const struct broker_settings *settings,
                                struct err_text *text)
{
    return load_all(env, settings, false, text);
}

enum err listener_tls_load_all(struct socket_server *server, struct err_text *text)
{
    /* An expired certificate is only logged, because the other listeners can still serve, and a
     * dynamic config may replace it. */
    enum err error = load_all(server->env, server->settings, true, text);
    server->tls_loaded = error == ERR_NONE;
    return error;
}

/* The node keeps its previous stores if the new certificate is unreadable, has expired, changes the
 * distinguished name, drops an alternative name, or would be rejected by other nodes.
 *
 * The audit log has a line when a running node loads a changed store or revocation list, as for
 * OAuth keys and PLAIN passwords. A change while the node is stopped leaves no line. */
void listener_tls_reload_all(struct socket_server *server)
{
    struct channel_config listeners[TLS_LISTENERS_MAX];
    size_t count = server->tls_loaded ? tls_settings_listeners(server->settings, listeners) : 0;
    for (size_t i = 0; i < count; i++) {
        /* Dynamic configs that are replayed at startup must apply before the first client connects.
         */
        struct err_text text = {""};
        if (load_listener(server->env, &listeners[i], server->serving, &text) != ERR_NONE) {
            env_error(server->env, "listener %s: keeping the previous TLS certificates: %s",
                      listeners[i].listener, text.text);
        }
    }
}

void listener_tls_init(struct node_listener *listener)
{
    const struct broker_settings *settings = listener->server->settings;
    bool connects_nodes = broker_settings_is_controller_listener(settings, listener->name) ||
                          strcasecmp(listener->name, settings->inter_broker_listener) == 0;
    if (listener->protocol == SECURITY_SSL ||
        (listener->protocol == SECURITY_SASL_SSL && connects_nodes &&
         settings_string(settings->values, "sasl.node.user") != NULL)) {
        listener->principal_mapper =
            compile_mapping_rules(listener->server->settings, listener->name, NULL);
        ASSERT(listener->principal_mapper !=
               NULL); /* listener_tls_load_all() has checked the rules. */
    }
}

void listener_tls_free(struct node_listener *listener)
{
    ssl_principal_mapper_free(listener->principal_mapper);
}

bool listener_tls_authenticate(struct conn *conn)
{
    const struct ssl_principal_mapper *mapper = conn->listener->principal_mapper;
    struct bytes subject = {0};
    if (mapper == NULL || !env_tls_peer_subject(conn->server->env, conn->id, &subject)) {
        return true;
    }
    struct err_text why = {""};
    struct principal *principal =
        ssl_principal_mapper_apply(mapper, (const char *)subject.data, &why);
    bytes_free(&subject);
    if (conn->listener->protocol == SECURITY_SASL_SSL) { /* The login sets the principal. */
        conn->has_node_certificate =
            principal != NULL &&
            str_equal(principal->name,
                      settings_string(conn->server->settings->values, "sasl.node.user"));
        principal_unref(principal);
        return true;
    }
    if (principal == NULL) {
        listener_tls_log_failure(conn, why.text);
        return false;
    }
    env_debug(conn->server->env, "listener %s: %s:%u has the certificate of %s",
              conn->listener->name, conn->peer.host, conn->peer.port, principal->text);
    conn_set_principal(conn, principal);
    return true;
}

void listener_tls_log_failure(const struct conn *conn, const char *why)
{
    failure_table_add(conn->server->env,
                      &(struct client_failure){.kind = CLIENT_FAILURE_LOGIN,
                                               .host = conn->peer.host,
                                               .object = wire_str(conn->listener->name),
                                               .error = "TLS",
                                               .detail = why});
    env_log(conn->server->env, login_audit_failure(conn, NULL, "TLS", why),
            "listener %s: TLS connection from %s:%u failed: %s", conn->listener->name,
            conn->peer.host, conn->peer.port, why);
}
