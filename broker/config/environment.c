#include "broker/config/environment.h"

#include <fnmatch.h>

#include "broker/config/config_internal.h"
#include "broker/config/config_report.h"
#include "broker/config/file_values.h"
#include "broker/config/loader_internal.h"
#include "common/base/properties.h"
#include "common/jvm/jvm_options.h"
#include "common/sasl/jaas.h"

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
    bool found =
        ARRAY_ANY(pattern, PATTERNS, ARRAY_LENGTH(PATTERNS), fnmatch(*pattern, variable, 0) == 0);
    for (size_t i = 0; i < ARRAY_LENGTH(SECRET_FILES); i++) {
        found = found || strcmp(SECRET_FILES[i].variable, variable) == 0;
    }
    return found;
}

/* One underscore stands for '.', two for '_' and three for '-'. Of Bitnami's variables, only
 * KAFKA_CFG_* and KAFKA_KRAFT_CLUSTER_ID are read here. Its variables for TLS and users, and those
 * of wurstmeister's image, need conf/container/run.sh. */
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

struct assignment {
    struct config_loader *loader;
    const char *name;
    const char *variable;
};

static enum err put_line(void *ctx, const struct property *property, struct err_text *text UNUSED)
{
    const struct assignment *assignment = ctx;
    struct config_loader *loader = assignment->loader;
    int line = property->line;
    const char *name = line == 1 ? assignment->name : property->key;
    if (line == 1 || settings_table_resolve(loader->settings->broker_table, name) != NULL) {
        put(loader, name, property->value, assignment->variable);
        /* The files of systemd's EnvironmentFile and of docker's --env-file keep a comment. */
        file_values_check(loader, loader_find(loader, name), property->written);
    } else {
        /* The line is not quoted, because it may be part of a password. */
        config_report_add(loader->report, CONFIG_WARNING,
                          "$%.200s: ignoring line %d of the value; if it continues the previous "
                          "line, end that line with a backslash",
                          assignment->variable, line);
    }
    return ERR_NONE;
}

/* The image copies each value into a properties file, so escapes and continuation lines apply. A
 * PEM text or JAAS entry that continues without backslashes, which Kafka could not use, is taken as
 * it is. */
static void put_as_property(struct config_loader *loader, const char *name, const char *value,
                            const char *variable)
{
    bool continues = starts_with(value, "-----BEGIN") ||
                     (ends_with(name, "sasl.jaas.config") && value[strcspn(value, ";\n")] == '\n');
    if (continues && strchr(value, '\\') == NULL) {
        put(loader, name, value, variable);
        return;
    }
    struct assignment assignment = {loader, name, variable};
    struct err_text text = {""};
    const char *line = arena_printf(&loader->arena, "key=%s", value);
    const struct properties_visitor visitor = {
        .property = put_line, .ctx = &assignment, .is_utf8 = true};
    if (properties_visit(variable, line, strlen(line), &visitor, &text) != ERR_NONE) {
        config_report_add(loader->report, CONFIG_ERROR, "$%s; write a backslash as \\\\",
                          text.text);
    }
}

static bool variable_contains(const struct config_loader *loader, const char *name,
                              const char *part)
{
    const char *value = loader_getenv(loader, name);
    return value != NULL && strstr(value, part) != NULL;
}

static bool is_readable(const struct config_loader *loader, const char *path, struct err_text *text)
{
    LOCAL_BYTES(contents);
    return loader->sources->read_file(loader->sources->ctx, path, &contents, text) == ERR_NONE;
}

/* The image uses these variables only if an advertised listener's name ends in SSL, and those of
 * the truststore only with KAFKA_SSL_CLIENT_AUTH. Otherwise they only fill in missing settings. */
static void add_secret_file(struct config_loader *loader, const char *variable, const char *setting)
{
    const char *file = loader_getenv(loader, variable);
    bool is_truststore = strstr(variable, "TRUSTSTORE") != NULL;
    bool is_required =
        variable_contains(loader, "KAFKA_ADVERTISED_LISTENERS", "SSL://") &&
        (!is_truststore || variable_contains(loader, "KAFKA_SSL_CLIENT_AUTH", "req"));
    if (file == NULL || file[0] == '\0' || (!is_required && loader_find(loader, setting) != NULL)) {
        return;
    }
    struct err_text text = {""};
    const char *value = arena_printf(&loader->arena, SECRETS_DIR "/%s", file);
    if (ends_with(variable, "_CREDENTIALS")) {
        if (!is_truststore) {
            loader_found_secret(loader, value, setting);
        }
        value = loader_read_secret(loader, value, &text);
    } else if (!is_required && !is_readable(loader, value, &text)) {
        value = NULL;
    }
    if (value != NULL) {
        put_as_property(loader, setting, value, variable);
    } else {
        config_report_add(loader->report, is_required ? CONFIG_ERROR : CONFIG_WARNING, "$%s: %s",
                          variable, text.text);
        config_report_defer(loader->report, loader->report->count - 1);
    }
}

const char *loader_find_variable(void *loader, const char *name)
{
    return loader_getenv(loader, name);
}

char *loader_java_options(struct config_loader *loader)
{
    return jvm_options_from(&loader->arena, loader_find_variable, loader);
}

static void add_jaas_option(struct config_loader *loader)
{
    const char *path = jaas_find_file(&loader->arena, loader_java_options(loader));
    if (path != NULL && loader_find(loader, JAAS_FILE_SETTING) == NULL) {
        put(loader, JAAS_FILE_SETTING, path, "KAFKA_OPTS");
    }
}

static void add_truststore_options(struct config_loader *loader)
{
    static const char *const NAMES[] = {"javax.net.ssl.trustStore",
                                        "javax.net.ssl.trustStorePassword"};
    for (size_t i = 0; i < ARRAY_LENGTH(NAMES); i++) {
        const char *value =
            jvm_find_property(&loader->arena, loader_java_options(loader), NAMES[i]);
        if (value != NULL && loader_find(loader, NAMES[i]) == NULL) {
            put(loader, NAMES[i], value, "KAFKA_OPTS");
        }
    }
}

/* Without `listeners`, the image binds each advertised port on all interfaces. */
static void add_implied_listeners(struct config_loader *loader)
{
    const struct config_entry *advertised = loader_find(loader, "advertised.listeners");
    if (advertised == NULL || strcmp(advertised->origin, "$KAFKA_ADVERTISED_LISTENERS") != 0 ||
        loader_find(loader, "listeners") != NULL) {
        return;
    }
    LOCAL_BYTES(listeners);
    for (char *rest = arena_strdup(&loader->arena, advertised->value); rest != NULL;) {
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
}

/* Adds the variables with Bitnami's prefix, or the others. Returns true if one is a setting. */
static bool add_variables(struct config_loader *loader, bool is_bitnami)
{
    bool has_settings = false;
    for (const char *const *at = loader->sources->environment; at != NULL && *at != NULL; at++) {
        const char *equals = strchr(*at, '=');
        if (!starts_with(*at, "KAFKA_") || equals == NULL ||
            starts_with(*at, "KAFKA_CFG_") != is_bitnami || strcmp(*at, "KAFKA_LISTENERS=") == 0 ||
            strcmp(*at, "KAFKA_ADVERTISED_LISTENERS=") == 0) {
            continue;
        }
        const char *variable = arena_printf(&loader->arena, "%.*s", (int)(equals - *at), *at);
        const char *name = setting_name_of(variable, &loader->arena);
        bool is_known = settings_table_resolve(loader->settings->broker_table, name) != NULL;
        if (is_known || !has_other_purpose(variable)) {
            put_as_property(loader, name, equals + 1, variable);
        }
        has_settings = has_settings || is_known;
    }
    return has_settings;
}

void loader_add_environment(struct config_loader *loader)
{
    add_jaas_option(loader);
    add_truststore_options(loader);
    bool has_settings = add_variables(loader, true);
    has_settings = add_variables(loader, false) || has_settings;
    for (size_t i = 0; i < ARRAY_LENGTH(SECRET_FILES); i++) {
        add_secret_file(loader, SECRET_FILES[i].variable, SECRET_FILES[i].setting);
    }
    add_implied_listeners(loader);
    /* Other software also uses the name CLUSTER_ID, so it counts only beside KAFKA_* settings. It
     * replaces KAFKA_CLUSTER_ID, which the image ignores. */
    const char *cluster_id = loader_getenv(loader, "CLUSTER_ID");
    const struct config_entry *given = loader_find(loader, "cluster.id");
    if (has_settings && cluster_id != NULL && cluster_id[0] != '\0' &&
        (given == NULL || given->source == SETTING_FROM_ENVIRONMENT)) {
        put(loader, "cluster.id", cluster_id, "CLUSTER_ID");
    }
}
