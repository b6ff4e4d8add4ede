#include "console/cluster/config/client_config.h"

#include <stdio.h>
#include <string.h>

#include "common/base/arena.h"
#include "common/base/mem.h"
#include "common/sasl/secret_text.h"
#include "common/secrets/secrets.h"
#include "console/cluster/config/read_file.h"
#include "common/base/properties.h"

#define ROW(name_, type_, default_, choices_, flags_, doc_)                                        \
    {                                                                                              \
        .name = (name_), .type = (type_), .default_text = (default_), .choices = (choices_),       \
        .unit = "", .flags = (flags_), .doc = (doc_)                                               \
    }
#define IGNORED(name_)                                                                             \
    {                                                                                              \
        .name = (name_), .type = SETTING_STRING, .unit = "", .effect = EFFECT_IGNORED              \
    }

const struct setting_def client_config_defs[] = {
    ROW("command.config", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "path of a Kafka client properties file"),
    ROW("map", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "addresses to connect to instead of those that brokers advertise, written as "
        "ADVERTISED=REACHABLE, where each side is HOST or HOST:PORT"),
    ROW("protected", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "require the user to confirm every change by typing the cluster's name (its section name "
        "in console.ini)"),
    ROW("read.only", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "reject all changes to the cluster"),
    ROW("cluster.id", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "the id by which protected and read.only recognize this cluster at other addresses; by "
        "default the console asks bootstrap.servers for it"),
    ROW("standard.apis", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "poll only with Kafka's APIs, even if the brokers have DescribeStatistics"),
    ROW("password.file", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "a file whose first line is the password of the user in sasl.jaas.config"),
    {.name = "certificate.warning.days",
     .type = SETTING_INT,
     .default_text = "30",
     .max = 3650,
     .unit = "",
     .flags = SETTING_BARNABAS_ONLY,
     .doc = "report a health warning this many days before a TLS certificate expires"},
    ROW("socks5", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "HOST:PORT of a SOCKS5 proxy, such as ssh -D; the proxy resolves host names"),

    ROW("bootstrap.servers", SETTING_LIST, NULL, NULL, 0,
        "broker addresses for the initial connection"),
    ROW("bootstrap.controllers", SETTING_LIST, NULL, NULL, 0,
        "controller addresses, used if bootstrap.servers is not set"),
    ROW("security.protocol", SETTING_STRING, "PLAINTEXT", "PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL",
        SETTING_ANY_CASE, "protocol used to connect to brokers"),
    ROW("sasl.mechanism", SETTING_STRING, "GSSAPI", NULL, 0,
        "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"),
    ROW("sasl.jaas.config", SETTING_PASSWORD, NULL, NULL, 0,
        "JAAS login: MODULE required username=\"NAME\" password=\"...\"; the password is optional"),
    ROW("sasl.oauthbearer.token.endpoint.url", SETTING_STRING, NULL, NULL, 0,
        "the OAuth token endpoint, or file:/PATH for a file that holds a token"),
    ROW("sasl.oauthbearer.client.credentials.client.id", SETTING_STRING, NULL, NULL, 0,
        "client id for the token endpoint; overrides the JAAS option clientId"),
    ROW("sasl.oauthbearer.client.credentials.client.secret", SETTING_PASSWORD, NULL, NULL, 0,
        "client secret for the token endpoint; overrides the JAAS option clientSecret"),
    ROW("sasl.oauthbearer.scope", SETTING_STRING, NULL, NULL, 0,
        "the scope to request; overrides the JAAS option scope"),
    ROW("sasl.oauthbearer.header.urlencode", SETTING_BOOL, "false", NULL, 0,
        "URL-encode the client id and secret before sending them"),
    ROW("ssl.truststore.location", SETTING_STRING, NULL, NULL, 0,
        "trusted CA certificates, as PEM, PKCS12 or JKS; defaults to the system trust store"),
    ROW("ssl.truststore.password", SETTING_PASSWORD, NULL, NULL, 0,
        "password of the PKCS12 or JKS file"),
    ROW("ssl.truststore.type", SETTING_STRING, NULL, NULL, 0,
        "PEM, PKCS12 or JKS; the format is detected from the file's contents"),
    ROW("ssl.keystore.location", SETTING_STRING, NULL, NULL, 0,
        "client certificate and private key, as PEM, PKCS12 or JKS"),
    ROW("ssl.keystore.password", SETTING_PASSWORD, NULL, NULL, 0,
        "password of the PKCS12 or JKS file"),
    ROW("ssl.keystore.type", SETTING_STRING, NULL, NULL, 0,
        "PEM, PKCS12 or JKS; the format is detected from the file's contents"),
    ROW("ssl.key.password", SETTING_PASSWORD, NULL, NULL, 0,
        "password of an encrypted PEM or JKS private key"),
    ROW("ssl.endpoint.identification.algorithm", SETTING_STRING, "https", NULL, 0,
        "https to verify the broker's host name, or empty to skip verification"),
    ROW("ssl.enabled.protocols", SETTING_LIST, "TLSv1.2,TLSv1.3", "TLSv1.2|TLSv1.3", 0,
        "allowed TLS versions; the oldest one listed is the minimum"),

    ROW("schema.registry.url", SETTING_LIST, NULL, NULL, 0,
        "http or https addresses of the schema registry with which to decode records"),
    ROW("schema.registry.ssl.truststore.location", SETTING_STRING, NULL, NULL, 0,
        "CA certificates for the schema registry, in PEM format; defaults to the system trust "
        "store"),
    ROW("basic.auth.user.info", SETTING_PASSWORD, NULL, NULL, 0,
        "USER:PASSWORD for the schema registry"),
    ROW("bearer.auth.token", SETTING_PASSWORD, NULL, NULL, 0,
        "bearer token for the schema registry"),
    ROW("protobuf.files", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        ".proto files or descriptor sets with which to decode Protobuf without a registry"),
    ROW("protobuf.import.paths", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "directories that hold the imports of the .proto files, besides their own directories"),
    ROW("protobuf.key.message", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "the message in the Protobuf files that keys hold, such as shop.OrderId"),
    ROW("protobuf.value.message", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "the message in the Protobuf files that values hold, such as shop.Order, or "
        "orders=shop.Order for one topic"),

    IGNORED("sasl.client.callback.handler.class"),
    IGNORED("sasl.kerberos.service.name"),
    IGNORED("sasl.login.callback.handler.class"),
    IGNORED("sasl.login.class"),
    IGNORED("security.providers"),
    IGNORED("ssl.cipher.suites"),
    IGNORED("ssl.engine.factory.class"),
    IGNORED("ssl.keymanager.algorithm"),
    IGNORED("ssl.keystore.certificate.chain"),
    IGNORED("ssl.keystore.key"),
    IGNORED("ssl.protocol"),
    IGNORED("ssl.provider"),
    IGNORED("ssl.secure.random.implementation"),
    IGNORED("ssl.trustmanager.algorithm"),
    IGNORED("ssl.truststore.certificates"),
    {.name = NULL},
};

struct settings *client_config_new(void)
{
    const struct setting_def *parts[] = {client_config_defs};
    return settings_new(settings_table_new(parts, 1));
}

void client_config_free(struct settings *s)
{
    if (s != NULL) {
        const struct settings_table *table = settings_table_of(s);
        settings_free(s);
        settings_table_free((struct settings_table *)(uintptr_t)table);
    }
}

struct loader {
    struct settings *settings;
    const char *path;
    bool overrides_context; /* True if this properties file takes precedence over console.ini. */
    struct bytes *unused;
};

static enum err on_property(void *ctx, int line, const char *key, const char *value,
                            struct err_text *text)
{
    struct loader *l = ctx;
    struct setting_info info;
    char origin[400];
    bool known = settings_info_of(l->settings, key, &info);
    /* Java clients need this class for the OAuth login that the console has built in. */
    if (strcmp(key, "sasl.login.callback.handler.class") == 0 &&
        strcmp(value,
               "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler") ==
            0) {
        return ERR_NONE;
    }
    if (!known || info.def->effect == EFFECT_IGNORED ||
        (info.def->flags & SETTING_BARNABAS_ONLY) != 0) {
        const char *suggestion =
            known ? NULL : settings_table_nearest(settings_table_of(l->settings), key);
        bytes_printf(l->unused, "%s%.80s", l->unused->size > 0 ? ", " : "", key);
        if (suggestion != NULL) {
            bytes_printf(l->unused, " (did you mean %s?)", suggestion);
        }
        return ERR_NONE;
    }
    /* If the file repeats a key, the last value wins. */
    bool repeated = strncmp(info.origin, l->path, strlen(l->path)) == 0;
    if (info.source == SETTING_FROM_ARGUMENT ||
        (info.source == SETTING_FROM_FILE && !l->overrides_context && !repeated)) {
        return ERR_NONE;
    }
    snprintf(origin, sizeof origin, "%.300s:%d", l->path, line);
    return settings_set(l->settings, key, value, SETTING_FROM_FILE, origin, text);
}

enum err client_config_load(struct settings *s, struct bytes *unused, struct err_text *text)
{
    struct setting_info info;
    char *data = NULL;
    size_t size = 0;
    settings_info_of(s, "command.config", &info);
    if (info.effective_text == NULL) {
        return ERR_NONE;
    }
    char *path = mem_strdup(info.effective_text);
    enum err e = file_read(path, &data, &size, text);
    if (e == ERR_NONE) {
        struct loader l = {s, path, info.source == SETTING_FROM_ARGUMENT, unused};
        e = properties_read(path, data, size, on_property, &l, text);
        file_wipe(data, size);
    }
    mem_free(path);
    return e;
}

/* Returns the file that holds the secret of a setting, or NULL. */
static const char *secret_file_of(const struct setting_info *info, struct arena *arena)
{
    const char *value = info->effective_text;
    if (strcmp(info->name, "password.file") == 0 ||
        strcmp(info->name, "ssl.keystore.location") == 0) {
        return value;
    }
    if (strcmp(info->name, "sasl.oauthbearer.token.endpoint.url") == 0) {
        return strncmp(value, "file:", strlen("file:")) == 0 ? value + strlen("file:") : NULL;
    }
    const char *line = strrchr(info->origin, ':');
    bool has_userinfo =
        strcmp(info->name, "schema.registry.url") == 0 && strchr(value, '@') != NULL;
    if (info->source != SETTING_FROM_FILE || line == NULL ||
        !(has_userinfo || secret_text_is_in_setting(info->def, value))) {
        return NULL;
    }
    return arena_printf(arena, "%.*s", (int)(line - info->origin), info->origin);
}

enum err client_config_check_secrets(const struct settings *s, struct bytes *notice,
                                     struct err_text *text)
{
    struct arena arena = {0};
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < settings_count(s); i++) {
        struct setting_info info = settings_info(s, i);
        if (info.effective_text == NULL) {
            continue;
        }
        if (info.def->type == SETTING_PASSWORD &&
            secret_text_has_placeholder(info.effective_text)) {
            err_set(text,
                    "%s: %s contains a ${...} variable, which the console does not resolve: write "
                    "the value "
                    "itself, or omit a login's password and use --password-file",
                    info.origin, info.name);
            e = ERR_INVALID;
        }
        const char *path = secret_file_of(&info, &arena);
        if (path != NULL && secrets_file_is_exposed(path)) {
            const char *warning = arena_printf(&arena, SECRETS_EXPOSED_FORMAT, path, "a secret");
            if (notice->size == 0 || strstr((const char *)notice->data, warning) == NULL) {
                bytes_printf(notice, "%s%s", notice->size > 0 ? "; " : "", warning);
            }
        }
    }
    arena_free(&arena);
    return e;
}
