#include "console/client/config/librdkafka_properties.h"

#include <sys/stat.h>

#include "common/base/config.h"
#include "common/sasl/jaas.h"
#include "common/sasl/mechanism.h"
#include "common/secrets/read_file.h"

#define JAAS "sasl.jaas.config"

enum { IS_VERBATIM = 1 << 0, IS_SECRET = 1 << 1, IS_PATH = 1 << 2 };

static const struct translation {
    const char *name;
    const char *java_name;
    const char *java_alternative; /* Another setting that has the same purpose, or nullptr. */
    unsigned flags;
} translations[] = {
    {"metadata.broker.list", "bootstrap.servers", nullptr, 0},
    {"sasl.mechanisms", "sasl.mechanism", nullptr, 0},
    {"sasl.username", JAAS, nullptr, IS_VERBATIM},
    {"sasl.password", JAAS, nullptr, IS_VERBATIM | IS_SECRET},
    {"sasl.kerberos.principal", JAAS, nullptr, IS_VERBATIM},
    {"sasl.kerberos.keytab", JAAS, nullptr, IS_VERBATIM},
    {"sasl.oauthbearer.extensions", JAAS, nullptr, IS_VERBATIM},
    {"sasl.oauthbearer.client.id", "sasl.oauthbearer.client.credentials.client.id", JAAS,
     IS_VERBATIM},
    {"sasl.oauthbearer.client.secret", "sasl.oauthbearer.client.credentials.client.secret", JAAS,
     IS_VERBATIM | IS_SECRET},
    {"ssl.ca.location", "ssl.truststore.location", "ssl.truststore.certificates", IS_VERBATIM},
    {"ssl.ca.pem", "ssl.truststore.certificates", "ssl.truststore.location", IS_SECRET},
    {"ssl.key.location", "ssl.keystore.key", "ssl.keystore.location", IS_VERBATIM | IS_PATH},
    {"ssl.key.pem", "ssl.keystore.key", "ssl.keystore.location", IS_SECRET},
    {"ssl.certificate.location", "ssl.keystore.certificate.chain", "ssl.keystore.location",
     IS_VERBATIM | IS_PATH},
    {"ssl.certificate.pem", "ssl.keystore.certificate.chain", "ssl.keystore.location", IS_SECRET},
    {"schema.registry.ssl.ca.location", "schema.registry.ssl.truststore.location",
     "schema.registry.ssl.truststore.certificates", IS_VERBATIM},
};

/* These ask for what the console does anyway. */
static const char *const implied[][2] = {
    {"enable.ssl.certificate.verification", "true"},
    {"sasl.oauthbearer.method", "oidc"},
    {"ssl.ca.location", "probe"},
};

static const struct translation *find_translation(const char *name)
{
    return ARRAY_FIND(row, translations, ARRAY_LENGTH(translations), str_equal(row->name, name));
}

static bool has_flag(const char *name, unsigned flag)
{
    const struct translation *row = find_translation(name);
    return row != nullptr && (row->flags & flag) != 0;
}

bool librdkafka_properties_is_verbatim(const char *name)
{
    return has_flag(name, IS_VERBATIM);
}

bool librdkafka_properties_is_secret(const char *name)
{
    return has_flag(name, IS_SECRET);
}

bool librdkafka_properties_is_known(const char *name)
{
    return find_translation(name) != nullptr;
}

/* `name` may be nullptr. */
static struct client_property *find(const struct client_property_list *list, const char *name)
{
    return ARRAY_FIND(item, list->items, list->count, str_equal(item->name, name));
}

/* Removes a property. Its value is nullptr if the file has none. */
static struct client_property take(struct client_property_list *list, const char *name)
{
    struct client_property *found = find(list, name);
    if (found == nullptr) {
        return (struct client_property){};
    }
    struct client_property property = *found;
    size_t index = (size_t)(found - list->items);
    ARRAY_REMOVE(list->items, list->count, index, 1);
    return property;
}

struct login {
    struct client_property_list *list;
    struct arena *arena;
    struct bytes options;
    const char *origin;
};

static void add_option(struct login *login, const char *option, const char *value)
{
    bytes_printf(&login->options, " %s=%s", option, jaas_quote(value, login->arena));
}

static void move_to_option(struct login *login, const char *name, const char *option)
{
    struct client_property property = take(login->list, name);
    if (property.value != nullptr) {
        add_option(login, option, property.value);
        login->origin = property.origin;
    }
}

static enum err move_extensions(struct login *login, struct err_text *text)
{
    struct client_property property = take(login->list, "sasl.oauthbearer.extensions");
    login->origin = property.origin;
    for (char *rest = arena_strdup_or_null(login->arena, property.value); rest != nullptr;) {
        char *value = strsep(&rest, ",");
        const char *name = setting_trim(strsep(&value, "="));
        if (value == nullptr) {
            return ERR_FAIL(text, ERR_INVALID,
                            "%s: sasl.oauthbearer.extensions: expected NAME=VALUE,NAME=VALUE",
                            property.origin);
        }
        add_option(login, arena_printf(login->arena, "extension_%s", name), setting_trim(value));
    }
    return ERR_NONE;
}

/* Turns the properties of the file's mechanism into sasl.jaas.config. */
static enum err translate_login(struct client_property_list *list, struct arena *arena,
                                struct err_text *text)
{
    const struct client_property *named = find(list, "sasl.mechanism");
    const char *name = named != nullptr ? setting_trim(arena_strdup(arena, named->value)) : "";
    enum sasl_mechanism mechanism = SASL_PLAIN; /* Its module serves SCRAM too. */
    struct login login = {.list = list, .arena = arena};
    enum err error = ERR_NONE;
    if (str_equal(name, "OAUTHBEARER")) {
        mechanism = SASL_OAUTHBEARER;
        error = move_extensions(&login, text);
    } else if (str_equal(name, "GSSAPI") ||
               (named == nullptr && find(list, "sasl.username") == nullptr)) {
        mechanism = SASL_GSSAPI;
        bool has_keytab = find(list, "sasl.kerberos.keytab") != nullptr;
        add_option(&login, has_keytab ? "useKeyTab" : "useTicketCache", "true");
        move_to_option(&login, "sasl.kerberos.principal", "principal");
        move_to_option(&login, "sasl.kerberos.keytab", "keyTab");
    } else {
        move_to_option(&login, "sasl.username", "username");
        move_to_option(&login, "sasl.password", "password");
    }
    if (error == ERR_NONE && login.origin != nullptr) {
        /* The list has room, because the login has taken at least one property from it. */
        list->items[list->count++] = (struct client_property){
            .name = JAAS,
            .value = arena_printf(arena, "%s required%s;", sasl_mechanisms[mechanism].module_class,
                                  (const char *)login.options.data),
            .origin = login.origin};
    }
    file_wipe((char *)login.options.data, login.options.size);
    return error;
}

static enum err check_contradictions(const struct client_property_list *list, struct err_text *text)
{
    const struct client_property *brokers = find(list, "metadata.broker.list");
    const struct client_property *servers = find(list, "bootstrap.servers");
    if (brokers != nullptr && servers != nullptr && !str_equal(brokers->value, servers->value)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s: metadata.broker.list differs from bootstrap.servers: keep one of them",
                        brokers->origin);
    }
    const struct client_property *ca = find(list, "ssl.ca.location");
    struct stat status;
    if (ca != nullptr && find(list, "ssl.truststore.location") == nullptr &&
        stat(ca->value, &status) == 0 && S_ISDIR(status.st_mode)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s: ssl.ca.location is a directory: name a PEM file, or remove the line "
                        "to trust the system's CAs",
                        ca->origin);
    }
    return ERR_NONE;
}

/* One file for the key and the certificate is a key store. */
static void translate_shared_key_file(struct client_property_list *list)
{
    struct client_property *key = find(list, "ssl.key.location");
    const struct client_property *chain = find(list, "ssl.certificate.location");
    if (key != nullptr && chain != nullptr && str_equal(key->value, chain->value) &&
        find(list, "ssl.keystore.location") == nullptr &&
        find(list, "ssl.keystore.key") == nullptr) {
        key->name = "ssl.keystore.location";
        take(list, "ssl.certificate.location");
    }
}

enum err librdkafka_properties_translate(struct client_property_list *list, struct arena *arena,
                                         struct err_text *text)
{
    bool has_librdkafka_name =
        ARRAY_ANY(item, list->items, list->count, librdkafka_properties_is_known(item->name));
    if (!has_librdkafka_name) {
        return ERR_NONE;
    }
    RETURN_IF_ERROR(check_contradictions(list, text));
    FOR_EACH(pair, implied, ARRAY_LENGTH(implied)) {
        const struct client_property *found = find(list, (*pair)[0]);
        if (found != nullptr && strcasecmp(found->value, (*pair)[1]) == 0) {
            take(list, (*pair)[0]);
        }
    }
    struct client_property *check = find(list, "ssl.endpoint.identification.algorithm");
    if (check != nullptr && str_equal(check->value, "none")) {
        check->value = "";
    }
    translate_shared_key_file(list);
    FOR_EACH(row, translations, ARRAY_LENGTH(translations)) {
        struct client_property *found = find(list, row->name);
        if (found != nullptr && !str_equal(row->java_name, JAAS) &&
            find(list, row->java_name) == nullptr && find(list, row->java_alternative) == nullptr) {
            found->name = row->java_name;
            found->is_path = (row->flags & IS_PATH) != 0;
        }
    }
    return find(list, JAAS) == nullptr ? translate_login(list, arena, text) : ERR_NONE;
}
