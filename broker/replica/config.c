/* Applies topic configs to replicas and supplies the default replication configs. */
#include <string.h>

#include "broker/replica/replica_internal.h"

void settings_take(struct replica *replica, const char *topic, struct shared_settings *shared)
{
    const struct replicas_config *config = &replica->all->config;
    if (shared->topic == NULL || strcmp(shared->topic, topic) != 0) {
        config->topic_settings(config->ctx, topic, &shared->settings);
        shared->topic = topic;
    }
    replica->settings = shared->settings;
    throttle_take_settings(replica);
}

static void reload_config(struct replica *replica, struct shared_settings *shared)
{
    settings_take(replica, replica->topic, shared);
    if (replica->state == REPLICA_ONLINE) {
        log_configure(replica->log, &replica->settings.log);
        if (replica->following.fetcher != NULL) {
            follower_stop(replica); /* A change of flush.messages selects another fetcher. */
            follower_start(replica);
        }
    }
    env_post(replica->all->env, &replica->news);
}

void settings_renew(struct replicas *all, const struct image_topic *topic)
{
    struct shared_settings shared = {0};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct replica *replica = replicas_find(all, &topic->id, i);
        if (replica != NULL) {
            reload_config(replica, &shared);
        }
    }
}

void replicas_reconfigure(struct replicas *all)
{
    struct shared_settings shared = {0};
    struct replica *replica;
    struct replica *next;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        reload_config(replica, &shared);
    }
}

static void set_default(int32_t *setting, int32_t value)
{
    if (*setting == 0) {
        *setting = value;
    }
}

void settings_set_defaults(struct replication_settings *settings)
{
    if (settings->lag_time_max_ms == 0) {
        settings->lag_time_max_ms = 30000;
    }
    set_default(&settings->fetch_wait_max_ms, 500);
    set_default(&settings->fetch_min_bytes, 1);
    set_default(&settings->fetch_max_bytes, 1 << 20);
    set_default(&settings->fetch_response_max_bytes, 10 << 20);
    set_default(&settings->fetch_backoff_ms, 1000);
    set_default(&settings->socket_timeout_ms, 30000);
}
