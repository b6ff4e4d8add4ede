#include "broker/security/tls_settings.h"

#include "broker/config/metrics_config.h"

static const char *key_of(const struct channel_config *listener, const char *name)
{
    return listener_setting_key(listener->settings, listener->listener, NULL, name);
}

static const char *find_setting(const void *ctx, const char *name)
{
    const struct channel_config *listener = ctx;
    return tls_config_find_setting(listener->settings->values, key_of(listener, name));
}

struct tls_config_store tls_settings_default_truststore(const struct broker_settings *bs)
{
    const char *path = settings_string(bs->values, "javax.net.ssl.trustStore");
    const char *password = settings_string(bs->values, "javax.net.ssl.trustStorePassword");
    return (struct tls_config_store){.path = path != NULL && path[0] != '\0' ? path : NULL,
                                     .password =
                                         password != NULL && password[0] != '\0' ? password : NULL};
}

/* Returns a description of the store that a listener lacks, or NULL. */
static const char *find_missing_store(const struct channel_config *listener,
                                      const struct tls_config *tls)
{
    if (endpoints_find(&listener->settings->listeners, listener->listener) == NULL &&
        !metrics_config_is_listener(listener->settings, listener->listener)) {
        return NULL; /* This node only connects to the listener, so both stores are optional. */
    }
    if (!tls_config_has_store(&tls->keystore)) {
        return "TLS needs a certificate: set ssl.keystore.location to a PEM, PKCS 12 or JKS file "
               "that contains the private key and the certificate chain";
    }
    if (tls->request_client_certificate && !tls_config_has_store(&tls->truststore)) {
        return "ssl.client.auth needs a truststore: set ssl.truststore.location to the CA that "
               "signs the clients' certificates";
    }
    return NULL;
}

/* A SASL_SSL listener uses ssl.client.auth only if it has the listener's prefix (KIP-684). */
static bool ignores_client_auth(const struct channel_config *listener)
{
    return listener->protocol == SECURITY_SASL_SSL &&
           strcmp(key_of(listener, "ssl.client.auth"), "ssl.client.auth") == 0;
}

const char *tls_settings_client_auth(const struct channel_config *listener)
{
    return ignores_client_auth(listener)
               ? "none"
               : settings_string(listener->settings->values, key_of(listener, "ssl.client.auth"));
}

enum err tls_settings_read(const struct channel_config *listener, struct arena *arena,
                           struct env_tls_config *out, struct err_text *text)
{
    const struct broker_settings *bs = listener->settings;
    const char *client_auth = tls_settings_client_auth(listener);
    *out = (struct env_tls_config){
        .listener = listener->listener,
        .allow_dn_changes = settings_bool(bs->values, key_of(listener, "ssl.allow.dn.changes")),
        .allow_san_changes = settings_bool(bs->values, key_of(listener, "ssl.allow.san.changes")),
        .connects_nodes = strcasecmp(listener->listener, bs->inter_broker_listener) == 0 ||
                          broker_settings_is_controller_listener(bs, listener->listener)};
    if (tls_config_read(find_setting, listener, arena, &out->tls, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    const char *crl_path = find_setting(listener, "ssl.crl.location");
    out->tls.crl_path = crl_path != NULL && crl_path[0] != '\0' ? crl_path : NULL;
    out->tls.request_client_certificate = strcmp(client_auth, "none") != 0;
    /* Health checks have no certificate, so the metrics endpoint requires one only for /metrics. */
    out->tls.require_client_certificate =
        strcmp(client_auth, "required") == 0 && !metrics_config_is_listener(bs, listener->listener);
    out->tls.truststore_may_be_empty = strcmp(client_auth, "required") != 0 && !out->connects_nodes;
    if (!tls_config_has_store(&out->tls.truststore) &&
        (out->tls.request_client_certificate || out->connects_nodes)) {
        out->tls.truststore = tls_settings_default_truststore(bs);
    }
    const char *mistake = find_missing_store(listener, &out->tls);
    if (mistake != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "%s", mistake);
    }
    return ERR_NONE;
}

size_t tls_settings_listeners(const struct broker_settings *bs,
                              struct channel_config out[TLS_LISTENERS_MAX])
{
    size_t count = 0;
    FOR_EACH_ITEM(listener, bs->listeners) {
        if (security_protocol_uses_tls(listener->protocol)) {
            out[count++] = channel_config_of(bs, listener->name, listener->protocol);
        }
    }
    if (security_protocol_uses_tls(bs->controller_channel.protocol) &&
        endpoints_find(&bs->listeners, bs->controller_channel.listener) == NULL) {
        out[count++] = bs->controller_channel;
    }
    if (security_protocol_uses_tls(metrics_config_protocol(bs))) {
        out[count++] = channel_config_of(bs, METRICS_LISTENER, metrics_config_protocol(bs));
    }
    return count;
}

void tls_settings_warn_unused(const struct broker_settings *bs, const struct logger *logger)
{
    struct channel_config listeners[TLS_LISTENERS_MAX];
    size_t count = tls_settings_listeners(bs, listeners);
    for (size_t i = 0; i < settings_count(bs->values); i++) {
        struct setting_info info = settings_info(bs->values, i);
        bool unused =
            info.source != SETTING_FROM_DEFAULT && strncmp(info.def->name, "ssl.", 4) == 0;
        for (size_t k = 0; unused && k < count; k++) {
            unused = strcmp(key_of(&listeners[k], info.def->name), info.name) != 0;
        }
        if (unused) {
            logger_warn(logger,
                        "settings: %s applies to no TLS listener of this node: check listeners and "
                        "listener.security.protocol.map",
                        info.name);
        }
    }
    for (size_t k = 0; k < count; k++) {
        if (ignores_client_auth(&listeners[k]) &&
            strcmp(settings_string(bs->values, "ssl.client.auth"), "none") != 0) {
            logger_warn(
                logger,
                "settings: ssl.client.auth does not apply to the SASL_SSL listener %s: to verify "
                "client certificates there, set it with the prefix listener.name.NAME.",
                listeners[k].listener);
        }
    }
}
