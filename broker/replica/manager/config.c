/* Applies topic configs to replicas and supplies the default replication configs. */
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"

void config_cache_free(struct config_cache *cache)
{
    mem_free(cache->leaders.items);
    mem_free(cache->followers.items);
}

void replica_load_config(struct replica *replica, const char *topic, struct config_cache *cache)
{
    const struct replicas_config *config = &replica->manager->config;
    if (!uuid_equal(&cache->topic_id, &replica->key.topic_id)) {
        config->topic_settings(config->ctx, topic, &replica->key.topic_id, &cache->settings);
        throttle_parse_list(cache->settings.leader_throttled, config->broker_id, &cache->leaders);
        throttle_parse_list(cache->settings.follower_throttled, config->broker_id,
                            &cache->followers);
        cache->topic_id = replica->key.topic_id;
    }
    struct replica_settings settings = cache->settings;
    replica->throttled_leader = throttle_list_has(&cache->leaders, replica->key.partition);
    replica->throttled_follower = throttle_list_has(&cache->followers, replica->key.partition);
    /* Do not keep the throttled-replicas strings, which the replica does not own. */
    settings.leader_throttled = NULL;
    settings.follower_throttled = NULL;
    replica->settings =
        intern_replace(&replica->manager->shared, replica->settings, &settings, sizeof settings);
}

void replica_reload_config(struct replica *replica, const char *topic, struct config_cache *cache)
{
    replica_load_config(replica, topic, cache);
    if (replica->state == REPLICA_ONLINE) {
        log_configure(replica->log, &replica->settings->log);
        tiering_update(replica);
        if (replica->following != NULL) {
            /* Restart fetching, because topics with flush.messages=1 use a separate fetcher and
             * that config may have changed. */
            int32_t source = replica->following->source;
            follower_stop(replica);
            follower_start(replica, source);
        }
    }
    env_post(replica->manager->env, &replica->advance_post);
}

void replicas_reconfigure(struct replica_manager *manager)
{
    struct config_cache cache = {0};
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        replica_reload_config(replica, replica->topic, &cache);
    }
    config_cache_free(&cache);
}

static void set_default(int32_t *setting, int32_t value)
{
    if (*setting == 0) {
        *setting = value;
    }
}

void replication_set_defaults(struct replication_settings *settings)
{
    if (settings->lag_time_max_ms == 0) {
        settings->lag_time_max_ms = 30000;
    }
    set_default(&settings->fetch_wait_max_ms, 500);
    set_default(&settings->fetch_slice_items, 500);
    set_default(&settings->slice_items, 500);
    set_default(&settings->fetcher_count, 1);
    set_default(&settings->fetches_in_flight_max, 16);
    set_default(&settings->fetch_min_bytes, 1);
    set_default(&settings->fetch_max_bytes, 1 << 20);
    set_default(&settings->fetch_response_max_bytes, 10 << 20);
    set_default(&settings->fetch_backoff_ms, 1000);
    set_default(&settings->socket_timeout_ms, 30000);
}

void replicas_set_fetchers(struct replica_manager *manager, int32_t count, int32_t window_bytes)
{
    ASSERT(count > 0 && window_bytes > 0);
    manager->config.replication.fetcher_count = count;
    manager->config.replication.fetch_response_max_bytes = window_bytes;
}
