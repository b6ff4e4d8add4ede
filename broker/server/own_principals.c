#include "broker/server/own_principals.h"

#include "broker/config/kerberos_rules.h"
#include "broker/metadata/stored_tables.h"
#include "broker/rpc/node_tokens.h"
#include "broker/security/jwt.h"
#include "broker/security/ssl_principal_mapper.h"
#include "broker/security/tls_settings.h"
#include "broker/server/server_internal.h"
#include "common/secrets/read_file.h"
#include "common/wire/messages/ping.h"

enum { OWN_PRINCIPALS_REFRESH_MS = 1000 }; /* Credentials can change at any time. */

/* Returns a name that the caller frees, or NULL. */
static char *own_sasl_user(const struct broker *broker, const struct channel_config *channel,
                           const struct sasl_login *login)
{
    const struct broker_settings *bs = broker->settings;
    const char *user = jaas_option(&login->jaas, "username");
    struct err_text why;
    char *jwt = NULL;
    if (login->kerberos.principal != NULL) {
        /* The default realm is in krb5.conf, so the node's own, or any, stands in for it. */
        LOCAL_ARENA(arena);
        const char *name = login->kerberos.principal;
        const char *key =
            listener_setting_key(bs, channel->listener, "GSSAPI", KERBEROS_RULES_SETTING);
        name = strchr(name, '@') != NULL ? name : arena_printf(&arena, "%s@DEFAULT", name);
        return kerberos_rules_apply(settings_list(bs->values, key), strrchr(name, '@') + 1, name,
                                    &why);
    }
    if (login->mechanism == SASL_OAUTHBEARER &&
        node_tokens_get(channel, &login->jaas, &jwt, &why) == ERR_NONE) {
        char *subject =
            jwt_unverified_claim(jwt, sasl_oauth_config(bs, channel->listener).subject_claim);
        password_free(jwt);
        return subject;
    }
    if (user != NULL && jaas_option_is_true(&login->jaas, "tokenauth")) {
        const struct image_token *token = image_token(broker->image, user);
        user = token != NULL && strncmp(token->owner, "User:", 5) == 0 ? token->owner + 5 : NULL;
    }
    return user != NULL ? mem_strdup(user) : NULL;
}

/* Returns NULL if the principal is unknown. The connections report why a login is impossible. */
static struct principal *own_principal(const struct broker *broker,
                                       const struct channel_config *channel)
{
    const struct socket_server *sockets = &broker->sockets;
    int at = FIND_INDEX(i, sockets->listener_count,
                        strcasecmp(sockets->listeners[i].name, channel->listener) == 0);
    struct principal *principal = NULL;
    LOCAL_BYTES(subject);
    struct sasl_login login;
    struct err_text why;
    if (channel->protocol == SECURITY_PLAINTEXT ||
        (channel->protocol == SECURITY_SSL && at >= 0 &&
         strcmp(tls_settings_client_auth(channel), "none") == 0)) {
        principal = principal_new_anonymous();
    } else if (channel->protocol != SECURITY_SSL &&
               sasl_channel_login(channel, &login, &why) == ERR_NONE) {
        AUTO_FREE char *user = own_sasl_user(broker, channel, &login);
        principal = user != NULL ? principal_new_user(user) : NULL;
        jaas_free(&login.jaas);
    } else if (at >= 0 && sockets->listeners[at].principal_mapper != NULL &&
               env_tls_own_subject(broker->env, channel->listener, &subject)) {
        principal = ssl_principal_mapper_apply(sockets->listeners[at].principal_mapper,
                                               (const char *)subject.data, &why);
    }
    return principal;
}

void own_principals_describe(void *ctx, struct ping_request *out)
{
    struct broker *broker = ctx;
    struct own_principals *own = &broker->own_principals;
    const struct broker_settings *bs = broker->settings;
    int count = bs->roles & BROKER_ROLE_BROKER ? 2 : 1;
    if (env_now_ms(broker->env) >= own->refresh_ms) {
        own->refresh_ms = env_now_ms(broker->env) + OWN_PRINCIPALS_REFRESH_MS;
        arena_free(&own->arena);
        for (int i = 0; i < count; i++) {
            struct principal *principal =
                own_principal(broker, i == 0 ? &bs->controller_channel : &bs->inter_broker_channel);
            own->names[i] =
                wire_str(principal != NULL ? arena_strdup(&own->arena, principal->text) : "");
            principal_unref(principal);
        }
    }
    out->node_id = broker->node_id;
    out->blocks_offset = stored_table_blocks_offset(broker->image);
    out->principals.items = own->names;
    out->principals.count = count;
}
