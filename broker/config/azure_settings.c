#include "broker/config/azure_settings.h"

#include "broker/config/store_values.h"
#include "common/base/base64.h"

#define CONNECTION_STRING "rsm.config.storage.azure.connection.string"

enum field { ACCOUNT, KEY, SAS_TOKEN, ENDPOINT, PROTOCOL, SUFFIX, FIELDS };

static const struct {
    const char *name;    /* In a connection string. */
    const char *setting; /* The alternative to a connection string, or NULL. */
} FIELD_NAMES[FIELDS] = {
    [ACCOUNT] = {.name = "AccountName", .setting = "rsm.config.storage.azure.account.name"},
    [KEY] = {.name = "AccountKey", .setting = "rsm.config.storage.azure.account.key"},
    [SAS_TOKEN] = {.name = "SharedAccessSignature",
                   .setting = "rsm.config.storage.azure.sas.token"},
    [ENDPOINT] = {.name = "BlobEndpoint", .setting = "rsm.config.storage.azure.endpoint.url"},
    [PROTOCOL] = {.name = "DefaultEndpointsProtocol", .setting = NULL},
    [SUFFIX] = {.name = "EndpointSuffix", .setting = NULL},
};

struct parser {
    struct arena arena;
    bool has_connection_string;
    const char *values[FIELDS]; /* NULL if not set. */
    struct azure_problem problem;
};

static const char *setting_of(const struct parser *p, enum field field)
{
    return p->has_connection_string ? CONNECTION_STRING : FIELD_NAMES[field].setting;
}

static void require(struct parser *p, bool is_valid, const char *setting, const char *message)
{
    if (!is_valid && p->problem.setting == NULL) {
        p->problem = (struct azure_problem){setting, message};
    }
}

/* The endpoints of other services and of the secondary region do not matter here. */
static void split_connection_string(struct parser *p, char *rest)
{
    while (rest != NULL) {
        char *value = strsep(&rest, ";");
        value += strspn(value, " ");
        const char *name = strsep(&value, "=");
        int field = FIND_INDEX(i, FIELDS, strcasecmp(FIELD_NAMES[i].name, name) == 0);
        if (field >= 0 && value != NULL) {
            p->values[field] = value;
        } else {
            require(
                p, value != NULL ? ends_with(name, "Endpoint") : name[0] == '\0', CONNECTION_STRING,
                "a field is not supported (expected NAME=VALUE;... with AccountName, AccountKey, "
                "SharedAccessSignature, BlobEndpoint, DefaultEndpointsProtocol or EndpointSuffix)");
        }
    }
}

static void read_fields(struct parser *p, const struct broker_settings *bs)
{
    const char *connection_string = store_values_get(bs, CONNECTION_STRING);
    p->has_connection_string = connection_string != NULL;
    for (enum field field = ACCOUNT; field <= ENDPOINT; field++) {
        p->values[field] = store_values_get(bs, FIELD_NAMES[field].setting);
        require(p, p->values[field] == NULL || connection_string == NULL,
                FIELD_NAMES[field].setting,
                "a connection string is set too: remove this setting or " CONNECTION_STRING);
    }
    if (connection_string != NULL) {
        split_connection_string(p, arena_strdup(&p->arena, connection_string));
    }
}

static bool is_name(const char *text, const char *characters)
{
    return text[0] != '\0' && strlen(text) <= AZURE_NAME_MAX_BYTES &&
           store_values_consists_of(text, characters);
}

static void parse_address(struct parser *p, struct azure_config *out)
{
    const char *account = p->values[ACCOUNT];
    const char *url = p->values[ENDPOINT];
    require(p, out->container != NULL && is_name(out->container, LOWER_CASE "-"),
            AZURE_CONTAINER_SETTING,
            "the value is missing or is not a container name: use lower-case letters, digits and "
            "'-', and put any path into rsm.config.key.prefix");
    require(
        p, account != NULL ? is_name(account, ALPHANUMERIC) : url != NULL && p->values[KEY] == NULL,
        setting_of(p, ACCOUNT),
        "the name of the storage account is missing or not valid: give it without a domain");
    snprintf(out->account, sizeof out->account, "%s", account != NULL ? account : "");
    if (url == NULL) {
        url = arena_printf(&p->arena, "%s://%s.blob.%s", p->values[PROTOCOL], out->account,
                           p->values[SUFFIX]);
    }
    require(p, store_values_is_endpoint(url), setting_of(p, ENDPOINT),
            "the endpoint is not valid (expected https://HOST[:PORT][/ACCOUNT] or http://..., "
            "without a container or a SAS token)");
    snprintf(out->endpoint_url, sizeof out->endpoint_url, "%s", url);
}

/* As in the plug-in, a key takes precedence over a SAS token. */
static void parse_credentials(struct parser *p, struct azure_config *out)
{
    const char *key = p->values[KEY];
    const char *token = p->values[SAS_TOKEN];
    if (key != NULL) {
        struct slice encoded = {.data = (const uint8_t *)key, .size = strlen(key)};
        out->secret_setting = setting_of(p, KEY);
        out->key_size = base64_decode(encoded, out->key, sizeof out->key);
        require(p, out->key_size > 0, out->secret_setting,
                "the account key is not valid base64: copy it from the account's access keys");
    } else if (token != NULL) {
        token += token[0] == '?';
        out->secret_setting = setting_of(p, SAS_TOKEN);
        require(p,
                strlen(token) < sizeof out->sas_token && strstr(token, "sig=") != NULL &&
                    store_values_consists_of(token, ALPHANUMERIC "%&=-._~:,/+"),
                out->secret_setting,
                "the SAS token is not valid (expected sv=...&sig=..., without a URL or quotes)");
        snprintf(out->sas_token, sizeof out->sas_token, "%s", token);
    } else {
        require(p, starts_with(out->endpoint_url, "https://"), setting_of(p, ENDPOINT),
                "the token of an identity must not be sent in plain text: use https://, an account "
                "key or a SAS token");
    }
}

struct azure_problem azure_settings_parse(const struct broker_settings *bs,
                                          struct azure_config *out)
{
    struct parser p = {.values = {[PROTOCOL] = "https", [SUFFIX] = "core.windows.net"}};
    *out = (struct azure_config){.container = store_values_get(bs, AZURE_CONTAINER_SETTING),
                                 .ca_file = store_values_get(bs, "javax.net.ssl.trustStore"),
                                 .ca_file_password =
                                     store_values_get(bs, "javax.net.ssl.trustStorePassword"),
                                 .block_bytes = settings_int(bs->values, AZURE_BLOCK_SIZE_SETTING)};
    read_fields(&p, bs);
    parse_address(&p, out);
    parse_credentials(&p, out);
    arena_free(&p.arena);
    return p.problem;
}
