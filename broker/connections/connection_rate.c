/* Limits the rate of new client connections per address, per listener and per broker (KIP-612). A
 * connection over a limit waits for up to a second, and is closed if it would have to wait longer.
 */
#include <string.h>

#include "broker/connections/client_connection.h"

enum { MAX_DELAY_MS = 1000, WINDOW_MS = 1000 };

static const char RATE_SETTING[] = "max.connection.creation.rate";

/* Returns `bucket` refilled at the rate of the setting `key`, or NULL if there is no limit. */
static struct token_bucket *refill(const struct socket_server *server, struct token_bucket *bucket,
                                   const char *key)
{
    int32_t rate = settings_int(server->settings->values, key);
    token_bucket_refill(bucket, rate, WINDOW_MS, env_now_ms(server->env));
    return rate == INT32_MAX ? NULL : bucket;
}

int32_t connection_rate_admit(struct node_listener *listener, const struct env_peer *peer,
                              const char **limit)
{
    struct socket_server *server = listener->server;
    const char *listener_key =
        listener_setting_key(server->settings, listener->name, NULL, RATE_SETTING);
    const char *limits[] = {listener_key, RATE_SETTING, quota_keys[QUOTA_CONNECTIONS]};
    struct token_bucket *buckets[3] = {NULL};
    if (strcmp(listener_key, RATE_SETTING) != 0) {
        buckets[0] = refill(server, &listener->connection_rate, listener_key);
    }
    if (server->serving && !listener_is_reserved_for_nodes(listener)) {
        const char *names[IMAGE_QUOTA_TYPES] = {[IMAGE_QUOTA_IP] = peer->host};
        buckets[1] = refill(server, &server->connection_rate, RATE_SETTING);
        buckets[2] = client_quotas_bucket(server->api->quotas, server->api->image,
                                          QUOTA_CONNECTIONS, names, env_now_ms(server->env));
    }
    int32_t delay_ms = 0;
    for (int i = 0; i < 3; i++) {
        if (buckets[i] != NULL && token_bucket_wait_ms(buckets[i], 1) > delay_ms) {
            delay_ms = token_bucket_wait_ms(buckets[i], 1);
            *limit = limits[i];
        }
    }
    /* A rejected connection costs nothing, so one address cannot use up the broker's rate. */
    if (delay_ms > MAX_DELAY_MS) {
        return -1;
    }
    for (int i = 0; i < 3; i++) {
        if (buckets[i] != NULL) {
            buckets[i]->balance--;
        }
    }
    return delay_ms;
}
