/* Reads settings from environment variables, by the conventions of the apache/kafka container image
 * (KIP-975). Bitnami's prefix KAFKA_CFG_ is accepted too. */
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>

#include "broker/config/config_internal.h"
#include "broker/config/loader_internal.h"

#define SECRETS_DIR "/etc/kafka/secrets"

/* The image's variables that name a file in SECRETS_DIR. */
static const struct {
    const char *variable;
    const char *setting;
} SECRET_FILES[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"},
    {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"},
};

const char *loader_getenv(const struct config_loader *loader, const char *name)
{
    size_t size = strlen(name);
    for (const char *const *at = loader->sources->environment; at != NULL && *at != NULL; at++) {
        if (strncmp(*at, name, size) == 0 && (*at)[size] == '=') {
            return *at + size + 1;
        }
    }
    return NULL;
}

/* Returns true for the variables of Kafka's launch scripts, and for those that Kubernetes defines
 * for each service whose name starts with "kafka". */
static bool has_other_purpose(const char *variable)
{
    static const char *const PATTERNS[] = {"*_OPTS",     "*_LOG4J_*",     "KAFKA_JMX_*",
                                           "KAFKA_HOME", "KAFKA_VERSION", "KAFKA_DEBUG",
                                           "*_PORT",     "*_PORT_*",      "*_SERVICE_HOST"};
    bool found = false;
    for (size_t i = 0; i < sizeof PATTERNS / sizeof PATTERNS[0]; i++) {
        found = found || fnmatch(PATTERNS[i], variable, 0) == 0;
    }
    for (size_t i = 0; i < sizeof SECRET_FILES / sizeof SECRET_FILES[0]; i++) {
        found = found || strcmp(SECRET_FILES[i].variable, variable) == 0;
    }
    return found;
}

/* One underscore stands for '.', two for '_' and three for '-'. */
static const char *setting_name_of(const char *variable, struct arena *arena)
{
    if (strcmp(variable, "KAFKA_KRAFT_CLUSTER_ID") == 0) {
        return "cluster.id"; /* Bitnami's name */
    }
    const char *at =
        variable + strlen(starts_with(variable, "KAFKA_CFG_") ? "KAFKA_CFG_" : "KAFKA_");
    char *name = arena_alloc(arena, strlen(at) + 1);
    for (char *out = name; *at != '\0'; out++) {
        size_t underscores = starts_with(at, "___") ? 3 : strspn(at, "_");
        *out = (char)(underscores > 0 ? "._-"[underscores - 1] : tolower((unsigned char)*at));
        at += underscores > 0 ? underscores : 1;
    }
    return name;
}

static void put(struct config_loader *loader, const char *name, const char *value,
                const char *variable)
{
    const char *origin = arena_printf(&loader->arena, "$%.200s", variable);
    loader_put(loader, (struct config_entry){name, value, origin, SETTING_FROM_ENVIRONMENT});
}

static void add_secret_files(struct config_loader *loader)
{
    for (size_t i = 0; i < sizeof SECRET_FILES / sizeof SECRET_FILES[0]; i++) {
        const char *variable = SECRET_FILES[i].variable;
        const char *file = loader_getenv(loader, variable);
        if (file == NULL || file[0] == '\0') {
            continue;
        }
        struct err_text text = {""};
        const char *value = arena_printf(&loader->arena, SECRETS_DIR "/%s", file);
        if (ends_with(variable, "_CREDENTIALS")) {
            if (strstr(variable, "TRUSTSTORE") == NULL) {
                loader_found_secret(loader, value, SECRET_FILES[i].setting);
            }
            value = loader_read_secret(loader, value, &text);
        }
        if (value != NULL) {
            put(loader, SECRET_FILES[i].setting, value, variable);
        } else {
            config_report_add(loader->report, CONFIG_ERROR, "$%s: %s", variable, text.text);
        }
    }
}

static void add_jaas_option(struct config_loader *loader)
{
    static const char option[] = "-D" JAAS_FILE_SETTING "=";
    const char *options = loader_getenv(loader, "KAFKA_OPTS");
    char *rest = options != NULL ? arena_strdup(&loader->arena, options) : NULL;
    while (rest != NULL) {
        const char *word = strsep(&rest, " \t\n");
        if (starts_with(word, option)) {
            put(loader, JAAS_FILE_SETTING, word + strlen(option), "KAFKA_OPTS");
        }
    }
}

/* Without `listeners`, the image binds each advertised port on all interfaces. */
static void add_implied_listeners(struct config_loader *loader)
{
    const char *advertised = loader_getenv(loader, "KAFKA_ADVERTISED_LISTENERS");
    if (advertised == NULL || loader_find(loader, "listeners") != NULL) {
        return;
    }
    struct bytes listeners = {0};
    for (char *rest = arena_strdup(&loader->arena, advertised); rest != NULL;) {
        const char *item = strsep(&rest, ",");
        const char *port = strrchr(item, ':');
        if (port != NULL) {
            bytes_printf(&listeners, "%s%.*s://%s", listeners.size > 0 ? "," : "",
                         (int)strcspn(item, ":"), item, port);
        }
    }
    if (listeners.size > 0) {
        put(loader, "listeners", (const char *)listeners.data, "KAFKA_ADVERTISED_LISTENERS");
    }
    bytes_free(&listeners);
}

void loader_add_environment(struct config_loader *loader)
{
    bool has_settings = false;
    if (loader_find(loader, JAAS_FILE_SETTING) == NULL) {
        add_jaas_option(loader);
    }
    for (const char *const *at = loader->sources->environment; at != NULL && *at != NULL; at++) {
        const char *equals = strchr(*at, '=');
        if (!starts_with(*at, "KAFKA_") || equals == NULL) {
            continue;
        }
        const char *variable = arena_printf(&loader->arena, "%.*s", (int)(equals - *at), *at);
        const char *name = setting_name_of(variable, &loader->arena);
        bool is_known = settings_table_resolve(loader->settings->broker_table, name) != NULL;
        if (is_known || !has_other_purpose(variable)) {
            put(loader, name, equals + 1, variable);
        }
        has_settings = has_settings || is_known;
    }
    add_secret_files(loader);
    add_implied_listeners(loader);
    /* Other software also uses the name CLUSTER_ID, so it counts only beside KAFKA_* settings. */
    const char *cluster_id = loader_getenv(loader, "CLUSTER_ID");
    if (has_settings && cluster_id != NULL && loader_find(loader, "cluster.id") == NULL) {
        put(loader, "cluster.id", cluster_id, "CLUSTER_ID");
    }
}
