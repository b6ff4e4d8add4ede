#include "console/features/connect/connect_config.h"

#include "common/base/config.h"
#include "common/libraries/libraries.h"

int connect_config_list(const struct settings *s, struct connect_endpoint out[CONNECT_MAX_CLUSTERS])
{
    int count = 0;
    if (s != NULL && settings_list(s, "connect.url").count > 0) {
        out[count++] = (struct connect_endpoint){CONNECT_DEFAULT_CLUSTER, "connect."};
    }
    for (size_t i = 0; s != NULL && i < settings_count(s) && count < CONNECT_MAX_CLUSTERS; i++) {
        const char *key = settings_info(s, i).name;
        struct connect_endpoint *e = &out[count];
        int end = 0;
        if (sscanf(key, "connect.%47[a-zA-Z0-9_-]%n", e->name, &end) == 1 &&
            strcmp(key + end, ".url") == 0 && strcmp(e->name, CONNECT_DEFAULT_CLUSTER) != 0 &&
            settings_list(s, key).count > 0) {
            snprintf(e->prefix, sizeof e->prefix, "%.*s", end + 1, key);
            count++;
        }
    }
    return count;
}

/* Returns ERR_INVALID if a connect.* setting belongs to no cluster. */
static enum err check_settings(const struct settings *s, struct err_text *text)
{
    struct connect_endpoint all[CONNECT_MAX_CLUSTERS];
    int count = connect_config_list(s, all);
    for (size_t i = 0; i < settings_count(s); i++) {
        struct setting_info info = settings_info(s, i);
        if (info.source == SETTING_FROM_DEFAULT || !starts_with(info.def->name, "connect.*")) {
            continue;
        }
        /* The default cluster's URL is optional, because --connect-url may supply it. */
        const char *suffix = info.def->name + strlen("connect.*");
        if (strcmp(info.name + strlen("connect."), suffix) != 0 &&
            !ARRAY_ANY(e, all, count,
                       starts_with(info.name, e->prefix) &&
                           strcmp(info.name + strlen(e->prefix), suffix) == 0)) {
            return ERR_FAIL(
                text, ERR_INVALID,
                "%.200s: %.100s belongs to no Connect cluster; define up to %d with "
                "connect.NAME.url, where NAME has only letters, digits, - and _ and is not default",
                info.origin, info.name, CONNECT_MAX_CLUSTERS);
        }
    }
    return count > 0 ? library_load(&library_curl, "Kafka Connect", text) : ERR_NONE;
}

#define ROW(name_, type_, doc_) {.name = (name_), .type = (type_), .unit = "", .doc = (doc_)}

static const struct setting_def defs[] = {
    ROW("connect.url", SETTING_LIST,
        "http or https addresses of the workers of a Kafka Connect cluster"),
    ROW("connect.*url", SETTING_LIST,
        "connect.NAME.url defines a named Connect cluster; below, * is NAME. or is empty"),
    ROW("connect.*basic.auth.user.info", SETTING_PASSWORD, "USER:PASSWORD for the Connect cluster"),
    ROW("connect.*bearer.auth.token", SETTING_PASSWORD, "bearer token for the Connect cluster"),
    ROW("connect.*ssl.truststore.location", SETTING_STRING,
        "its CA certificates; by default, the system's"),
    ROW("connect.*ssl.truststore.password", SETTING_PASSWORD, "password of that truststore"),
    ROW("connect.*ssl.keystore.location", SETTING_STRING,
        "client certificate and key for the Connect cluster"),
    ROW("connect.*ssl.keystore.password", SETTING_PASSWORD, "password of that keystore"),
    ROW("connect.*ssl.key.password", SETTING_PASSWORD, "password of its private key"),
    {.name = "connect.*ssl.endpoint.identification.algorithm",
     .type = SETTING_STRING,
     .default_text = "https",
     .choices = "https|",
     .unit = "",
     .flags = SETTING_ANY_CASE,
     .doc = "https to verify a worker's host name, or empty to skip verification"},
    {.name = NULL},
};

const struct client_settings connect_config_settings = {defs, check_settings};

const char *connect_config_resolve(const struct settings *s, const char *argument,
                                   struct connect_endpoint *out, struct err_text *text)
{
    struct connect_endpoint all[CONNECT_MAX_CLUSTERS];
    int count = connect_config_list(s, all);
    if (count == 0) {
        return ERR_FAIL(text, NULL, CONNECT_UNCONFIGURED_TEXT);
    }
    const struct connect_endpoint *named = ARRAY_FIND(
        e, all, count, starts_with(argument, e->name) && argument[strlen(e->name)] == '/');
    *out = named != NULL ? *named : all[0];
    if (named == NULL && count > 1 && strcmp(out->name, CONNECT_DEFAULT_CLUSTER) != 0) {
        return ERR_FAIL(text, NULL, "there are several Connect clusters; name one, as in %s/%.200s",
                        out->name, argument);
    }
    return named != NULL ? argument + strlen(named->name) + 1 : argument;
}
