#include "broker/rpc/node_tokens.h"

#include "broker/config/sasl_config.h"
#include "common/base/list.h"
#include "common/client/oauth_login.h"
#include "common/secrets/read_file.h"

struct node_token {
    struct list node;
    const struct broker_settings *settings; /* Identifies the node; a test may run several. */
    char *listener;
    struct bytes options; /* The JAAS options that `login` uses. They can change dynamically. */
    struct oauth_login *login;
};

static struct list tokens = {&tokens, &tokens};

static void free_token(struct node_token *token)
{
    list_remove(&token->node);
    oauth_login_free(token->login);
    file_wipe((char *)token->options.data, token->options.size);
    mem_free(token->listener);
    mem_free(token);
}

static struct node_token *find_token(const struct channel_config *channel)
{
    return LIST_FIND(token, &tokens, struct node_token, node,
                     token->settings == channel->settings &&
                         strcasecmp(token->listener, channel->listener) == 0);
}

static const char *find_setting_key(const void *ctx, const char *name)
{
    const struct channel_config *channel = ctx;
    return listener_setting_key(channel->settings, channel->listener, "OAUTHBEARER", name);
}

static struct bytes serialize_options(const struct jaas *jaas)
{
    struct bytes out = {0};
    bytes_append(&out, "", 1);
    for (size_t i = 0; i < jaas->count; i++) {
        bytes_append(&out, jaas->options[i].name, strlen(jaas->options[i].name) + 1);
        bytes_append(&out, jaas->options[i].value, strlen(jaas->options[i].value) + 1);
    }
    return out;
}

static bool has_option(const struct jaas *jaas, const char *name)
{
    const char *value = jaas_option(jaas, name);
    return value != NULL && value[0] != '\0';
}

/* The login reads its truststore from the JAAS options, so the node's default is added to them. The
 * result borrows its strings; the caller frees only its array of options. */
static struct jaas add_default_truststore(const struct channel_config *channel,
                                          const struct jaas *jaas)
{
    const struct settings *values = channel->settings->values;
    struct jaas extended = {.options = mem_alloc((jaas->count + 2) * sizeof *jaas->options)};
    for (; extended.count < jaas->count; extended.count++) {
        extended.options[extended.count] = jaas->options[extended.count];
    }
    if (!has_option(jaas, "ssl.truststore.location") &&
        !has_option(jaas, "ssl.truststore.certificates")) {
        extended.options[extended.count++] = (struct jaas_option){
            "ssl.truststore.location", settings_string(values, "javax.net.ssl.trustStore")};
        extended.options[extended.count++] = (struct jaas_option){
            "ssl.truststore.password", settings_string(values, "javax.net.ssl.trustStorePassword")};
    }
    return extended;
}

static struct oauth_settings oauth_settings_of(const struct channel_config *channel)
{
    return (struct oauth_settings){
        .values = channel->settings->values, .key_of = find_setting_key, .ctx = channel};
}

static struct oauth_login *start_login(const struct channel_config *channel,
                                       const struct jaas *jaas, struct err_text *text)
{
    struct jaas extended = add_default_truststore(channel, jaas);
    struct oauth_settings settings = oauth_settings_of(channel);
    struct oauth_login *login = oauth_login_new_in_background(&settings, &extended, text);
    mem_free(extended.options);
    return login;
}

enum err node_tokens_get(const struct channel_config *channel, const struct jaas *jaas, char **out,
                         struct err_text *text)
{
    struct node_token *token = find_token(channel);
    struct bytes options = serialize_options(jaas);
    if (token != NULL && token->options.size == options.size &&
        memcmp(token->options.data, options.data, options.size) == 0) {
        file_wipe((char *)options.data, options.size);
        return oauth_login_token(token->login, out, text);
    }
    struct oauth_login *login = start_login(channel, jaas, text);
    if (login == NULL) {
        file_wipe((char *)options.data, options.size);
        return ERR_ACCESS;
    }
    if (token != NULL) {
        free_token(token);
    }
    token = MEM_NEW(struct node_token, .settings = channel->settings,
                    .listener = mem_strdup(channel->listener), .options = options, .login = login);
    list_push(&tokens, &token->node);
    return oauth_login_token(login, out, text);
}

static bool check_login(const struct channel_config *channel, struct err_text *text)
{
    struct sasl_login login;
    if (!security_protocol_uses_sasl(channel->protocol) ||
        sasl_channel_login(channel, &login, NULL) != ERR_NONE) {
        return true; /* sasl_check_settings() reports an incomplete login. */
    }
    struct jaas extended = add_default_truststore(channel, &login.jaas);
    struct oauth_settings settings = oauth_settings_of(channel);
    bool is_valid =
        login.mechanism != SASL_OAUTHBEARER || oauth_login_check(&settings, &extended, text);
    if (!is_valid) {
        err_wrap(text, "the OAuth login to listener %s", channel->listener);
    }
    mem_free(extended.options);
    jaas_free(&login.jaas);
    return is_valid;
}

enum err node_tokens_check(const struct broker_settings *settings, struct err_text *text)
{
    bool is_valid = check_login(&settings->inter_broker_channel, text) &&
                    check_login(&settings->controller_channel, text);
    return is_valid ? ERR_NONE : ERR_INVALID;
}

void node_tokens_free(const struct broker_settings *settings)
{
    LIST_FOREACH_ENTRY(token, &tokens, struct node_token, node) {
        if (token->settings == settings) {
            free_token(token);
        }
    }
}
