#include "broker/security/tls_settings.h"

#include <string.h>
#include <strings.h>

static const char *key_of(const struct channel_config *listener, const char *name)
{
    return listener_setting_key(listener->settings, listener->listener, NULL, name);
}

/* Returns NULL for an empty value too, which lets a listener cancel a broker-wide setting. */
static const char *string_of(const struct channel_config *listener, const char *name)
{
    const char *value = settings_string(listener->settings->values, key_of(listener, name));
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Restores the line breaks of PEM text, which a configuration value usually has lost. */
static const char *restore_pem_lines(const char *value, struct arena *arena)
{
    static const char DASHES[] = "-----";
    struct bytes out = {0};
    bool in_label = false;
    for (const char *at = value; *at != '\0'; at++) {
        if (strncmp(at, DASHES, sizeof DASHES - 1) == 0) {
            bytes_printf(&out, "%s%s%s", in_label ? "" : "\n", DASHES, in_label ? "\n" : "");
            in_label = !in_label;
            at += sizeof DASHES - 2;
        } else if (at[0] == '\\' && at[1] == 'n') {
            at++; /* Java properties files write a line break like this. */
        } else if (in_label || strchr(" \t\r\n", *at) == NULL) {
            bytes_append(&out, at, 1);
        }
    }
    bytes_append(&out, "", 1);
    const char *pem = arena_printf(arena, "%s", (const char *)out.data);
    bytes_free(&out);
    return pem;
}

/* Returns a description of the mistake, or NULL. */
static const char *read_stores(const struct channel_config *listener, struct arena *arena,
                               struct env_tls_config *out)
{
    const char *key = string_of(listener, "ssl.keystore.key");
    const char *chain = string_of(listener, "ssl.keystore.certificate.chain");
    const char *trusted = string_of(listener, "ssl.truststore.certificates");
    out->keystore.path = string_of(listener, "ssl.keystore.location");
    out->keystore.password = string_of(listener, "ssl.keystore.password");
    out->key_password = string_of(listener, "ssl.key.password");
    out->truststore.path = string_of(listener, "ssl.truststore.location");
    out->truststore.password = string_of(listener, "ssl.truststore.password");
    if ((key == NULL) != (chain == NULL)) {
        return "ssl.keystore.key and ssl.keystore.certificate.chain must be set together";
    }
    if (key != NULL && out->keystore.path != NULL) {
        return "both ssl.keystore.key and ssl.keystore.location are set: remove one of them";
    }
    if (trusted != NULL && out->truststore.path != NULL) {
        return "both ssl.truststore.certificates and ssl.truststore.location are set: remove one "
               "of them";
    }
    if (key != NULL) {
        out->keystore.pem = restore_pem_lines(arena_printf(arena, "%s %s", key, chain), arena);
    }
    if (trusted != NULL) {
        out->truststore.pem = restore_pem_lines(trusted, arena);
    }
    if (endpoints_find(&listener->settings->listeners, listener->listener) == NULL) {
        return NULL; /* This node only connects to the listener, so both stores are optional. */
    }
    if (key == NULL && out->keystore.path == NULL) {
        return "TLS needs a certificate: set ssl.keystore.location to a PEM or PKCS 12 file that "
               "contains the private key and the certificate chain";
    }
    if (out->request_client_certificate && trusted == NULL && out->truststore.path == NULL) {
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

static void read_versions_and_ciphers(const struct channel_config *listener, struct arena *arena,
                                      struct env_tls_config *out)
{
    const struct settings *values = listener->settings->values;
    struct setting_list versions = settings_list(values, key_of(listener, "ssl.enabled.protocols"));
    out->enable_tls12 = out->enable_tls13 = versions.count == 0;
    for (size_t i = 0; i < versions.count; i++) {
        out->enable_tls12 |= strcmp(versions.items[i], "TLSv1.2") == 0;
        out->enable_tls13 |= strcmp(versions.items[i], "TLSv1.3") == 0;
    }
    struct setting_list suites = settings_list(values, key_of(listener, "ssl.cipher.suites"));
    struct bytes joined = {0};
    for (size_t i = 0; i < suites.count; i++) {
        bytes_printf(&joined, "%s,", suites.items[i]);
    }
    out->cipher_suites =
        joined.size > 0 ? arena_printf(arena, "%s", (const char *)joined.data) : "";
    bytes_free(&joined);
}

enum err tls_settings_read(const struct channel_config *listener, struct arena *arena,
                           struct env_tls_config *out, struct err_text *text)
{
    const struct broker_settings *bs = listener->settings;
    const char *client_auth = tls_settings_client_auth(listener);
    *out = (struct env_tls_config){
        .listener = listener->listener,
        .request_client_certificate = strcmp(client_auth, "none") != 0,
        .require_client_certificate = strcmp(client_auth, "required") == 0,
        .verify_host_name = string_of(listener, "ssl.endpoint.identification.algorithm") != NULL,
        .allow_dn_changes = settings_bool(bs->values, key_of(listener, "ssl.allow.dn.changes")),
        .allow_san_changes = settings_bool(bs->values, key_of(listener, "ssl.allow.san.changes")),
        .connects_nodes = strcasecmp(listener->listener, bs->inter_broker_listener) == 0 ||
                          broker_settings_is_controller_listener(bs, listener->listener)};
    read_versions_and_ciphers(listener, arena, out);
    const char *mistake = read_stores(listener, arena, out);
    if (mistake != NULL) {
        err_set(text, "%s", mistake);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

size_t tls_settings_listeners(const struct broker_settings *bs,
                              struct channel_config out[TLS_LISTENERS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < bs->listeners.count; i++) {
        const struct endpoint *listener = &bs->listeners.items[i];
        if (security_protocol_uses_tls(listener->protocol)) {
            out[count++] = channel_config_of(bs, listener->name, listener->protocol);
        }
    }
    if (security_protocol_uses_tls(bs->controller_channel.protocol) &&
        endpoints_find(&bs->listeners, bs->controller_channel.listener) == NULL) {
        out[count++] = bs->controller_channel;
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
