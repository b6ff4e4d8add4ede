/* Limits the rate of new client connections (KIP-612; Kafka's ConnectionQuotas). Over the rate of
 * the listener or the broker, a connection waits for up to five seconds, and over the quota of its
 * address for up to one. It is closed if it would have to wait longer.
 *
 * Kafka leaves such connections in the kernel's queue, where one client's connections delay all
 * others. Here they wait after being accepted, so that an address with few of them can go first.
 * The principal is not known yet. */
#include "broker/connections/connection_rate.h"

#include "broker/connections/connection_limits.h"
#include "broker/connections/socket_server.h"
#include "broker/memory/budget.h"
#include "common/wire/kafka_error.h"

enum { MAX_DELAY_MS = 1000, RATE_DELAY_MAX_MS = 5000, RESERVE_PERIOD_S = 10 };

static const char RATE_SETTING[] = "max.connection.creation.rate";

/* The rates of the broker and of an address exempt controller listeners, and an inter-broker
 * listener that clients do not share. */
static bool limits_clients(const struct node_listener *listener)
{
    return listener->server->serving && !listener_is_reserved_for_nodes(listener);
}

/* The longest wait that the rates impose, and the rate that causes it. */
struct rate_wait {
    int32_t delay_ms;
    int64_t rate;
    const char *key;
};

static void check_rate(const struct socket_server *server, struct token_bucket *bucket,
                       const char *key, struct rate_wait *wait)
{
    /* Kafka delays a connection by at most a second, so a rate of 0 means 1. */
    int32_t rate = MAX(settings_int(server->settings->values, key), 1);
    token_bucket_set_rate(bucket, rate, rate, env_now_ms(server->env));
    if (token_bucket_wait_ms(bucket, 1) > wait->delay_ms) {
        *wait = (struct rate_wait){token_bucket_wait_ms(bucket, 1), rate, key};
    }
}

/* Counts the connection, unless it would wait too long. One that the reserve admits counts too, so
 * the average rate holds. */
static struct rate_wait take_from_rates(struct node_listener *listener, const struct env_peer *peer)
{
    struct socket_server *server = listener->server;
    struct env *env = server->env;
    const char *key = listener_setting_key(server->settings, listener->name, NULL, RATE_SETTING);
    bool has_own_rate = strcmp(key, RATE_SETTING) != 0;
    struct rate_wait wait = {0};
    if (has_own_rate) {
        check_rate(server, &listener->connection_rate, key, &wait);
    }
    if (limits_clients(listener)) {
        check_rate(server, &server->connection_rate, RATE_SETTING, &wait);
    }
    if (wait.delay_ms > 0) {
        env_log(env, warning_limit_level(env, &listener->full_warning, KAFKA_NONE),
                "listener %s has reached its rate of new connections, and further ones wait. "
                "If this persists, raise %s",
                listener->name, wait.key);
        struct memory_account *address = memory_account_of(env, "User:ANONYMOUS", peer->host);
        struct shared_limit limit =
            shared_limit_of(LIMIT_CONNECTION_RATE, wait.rate * RESERVE_PERIOD_S);
        if (memory_spend_reserve(address, limit, env_now_ms(env) / 1000 / RESERVE_PERIOD_S, 1)) {
            wait.delay_ms = 0;
        }
        memory_account_unref(address);
    }
    if (wait.delay_ms <= RATE_DELAY_MAX_MS) {
        listener->connection_rate.balance -= has_own_rate;
        server->connection_rate.balance -= limits_clients(listener);
    }
    return wait;
}

int32_t connection_rate_admit(struct node_listener *listener, const struct env_peer *peer,
                              const char **limit)
{
    struct socket_server *server = listener->server;
    const char *names[IMAGE_QUOTA_TYPES] = {[IMAGE_QUOTA_IP] = peer->host};
    struct quota_bucket *quota =
        limits_clients(listener)
            ? client_quotas_bucket(server->api->quotas, server->api->image, QUOTA_CONNECTIONS,
                                   names, env_now_ms(server->env))
            : NULL;
    int32_t delay_ms = quota != NULL ? token_bucket_wait_ms(&quota->tokens, 1) : 0;
    *limit = quota_keys[QUOTA_CONNECTIONS];
    /* A rejected connection costs nothing, so one address cannot use up the broker's rate. */
    if (delay_ms > MAX_DELAY_MS) {
        return -1;
    }
    struct rate_wait wait = take_from_rates(listener, peer);
    if (wait.delay_ms > RATE_DELAY_MAX_MS) {
        *limit = wait.key;
        return -1;
    }
    if (quota != NULL) {
        token_bucket_take(&quota->tokens, 1);
    }
    return MAX(delay_ms, wait.delay_ms);
}
