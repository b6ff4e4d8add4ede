/* Limits the rate of new client connections (KIP-612; Kafka's ConnectionQuotas). Over the rate of
 * the listener or the broker, they wait to be accepted. Over the quota of its address, a connection
 * waits for up to a second, and is closed if it would have to wait longer. */
#include "broker/connections/client_connection.h"

enum { MAX_DELAY_MS = 1000, WINDOW_MS = 1000 };

static const char RATE_SETTING[] = "max.connection.creation.rate";

static bool limits_clients(const struct node_listener *listener)
{
    return listener->server->serving && !listener_is_reserved_for_nodes(listener);
}

/* Takes `tokens` from the bucket of the setting `key`. Returns false if less than one is left. */
static bool take(struct node_listener *listener, struct token_bucket *bucket, const char *key,
                 int tokens)
{
    struct env *env = listener->server->env;
    int32_t rate = settings_int(listener->server->settings->values, key);
    /* Kafka delays a connection by at most a second, so a rate of 0 means 1. */
    token_bucket_refill(bucket, rate > 0 ? rate : 1, WINDOW_MS, env_now_ms(env));
    bucket->balance -= tokens;
    if (bucket->balance < 1 && tokens == 0) {
        logger_line(env_logger(env), warning_limit_level(env, &listener->full_warning, KAFKA_NONE),
                    "listener %s has reached its rate of new connections, and further ones wait. "
                    "If this persists, raise %s",
                    listener->name, key);
    }
    return bucket->balance >= 1;
}

static bool take_from_both(struct node_listener *listener, int tokens)
{
    struct socket_server *server = listener->server;
    const char *key = listener_setting_key(server->settings, listener->name, NULL, RATE_SETTING);
    bool listener_has_more =
        strcmp(key, RATE_SETTING) == 0 || take(listener, &listener->connection_rate, key, tokens);
    bool broker_has_more =
        !limits_clients(listener) || take(listener, &server->connection_rate, RATE_SETTING, tokens);
    return listener_has_more && broker_has_more;
}

bool connection_rate_can_accept(struct node_listener *listener)
{
    return take_from_both(listener, 0);
}

int32_t connection_rate_admit(struct node_listener *listener, const struct env_peer *peer,
                              const char **limit)
{
    struct socket_server *server = listener->server;
    const char *names[IMAGE_QUOTA_TYPES] = {[IMAGE_QUOTA_IP] = peer->host};
    struct token_bucket *quota =
        limits_clients(listener)
            ? client_quotas_bucket(server->api->quotas, server->api->image, QUOTA_CONNECTIONS,
                                   names, env_now_ms(server->env))
            : NULL;
    int32_t delay_ms = quota != NULL ? token_bucket_wait_ms(quota, 1) : 0;
    *limit = quota_keys[QUOTA_CONNECTIONS];
    /* A rejected connection costs nothing, so one address cannot use up the broker's rate. */
    if (delay_ms > MAX_DELAY_MS) {
        return -1;
    }
    if (quota != NULL) {
        quota->balance--;
    }
    (void)take_from_both(listener, 1);
    return delay_ms;
}
