/* Builds each module's configuration from the broker settings and topic overrides. */
#include "broker/config/cordoned_dirs.h"
#include "broker/config/disk_threads.h"
#include "broker/config/memory_plan.h"
#include "broker/config/resource_config.h"
#include "broker/config/sasl_config.h"
#include "broker/config/tiered_topic_config.h"
#include "broker/env/offload.h"
#include "broker/log/scrub/scrubber.h"
#include "broker/memory/budget.h"
#include "broker/metrics/failure_table.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/mirror.h"

struct override {
    const struct image_configs *configs; /* NULL if the resource has none. */
};

static const char *override_of(void *ctx, const char *name)
{
    return image_configs_value(((const struct override *)ctx)->configs, name);
}

/* Limits a topic's own max.message.bytes. No request can carry a larger batch, but recompression
 * could produce one. The operator's message.max.bytes always applies in full, except that a Fetch
 * response must also hold its other fields. */
static int32_t limit_batch_bytes(const struct broker *broker, int32_t topic_bytes)
{
    enum { BATCH_BYTES_MAX = 1900 << 20 };
    int32_t request_bytes = settings_int(broker->settings->values, "socket.request.max.bytes");
    int32_t default_bytes = settings_int(broker->settings->values, "message.max.bytes");
    int32_t limit = MIN(MAX(request_bytes, default_bytes), BATCH_BYTES_MAX);
    return MIN(topic_bytes, limit);
}

/* As in Kafka, remote.storage.enable has no effect on compacted and internal topics. A topic that
 * only inherits compaction stays tiered, or a change of the default would drop its remote records.
 */
static void set_tiering(const char *name, bool has_own_policy, struct log_config *log)
{
    bool is_internal =
        internal_topic_by_name(name) != NULL || strcmp(name, REMOTE_LOG_METADATA_TOPIC) == 0;
    log->tiered = log->remote_storage_enable && !(log->compacted && has_own_policy) && !is_internal;
    log->frees_space = strcmp(name, REMOTE_LOG_METADATA_TOPIC) == 0; /* An upload needs a record. */
    log->compacted = log->compacted && !log->tiered;
    log->backup_target_ms = is_internal ? -1 : log->backup_target_ms;
    if (log->local_retention_ms == -2) {
        log->local_retention_ms = log->retention_ms;
    }
    if (log->local_retention_bytes == -2) {
        log->local_retention_bytes = MAX(log->retention_bytes, -1);
    }
    log->copy_lag_ms = log->copy_lag_ms < 0 ? log->local_retention_ms : log->copy_lag_ms;
    log->copy_lag_bytes =
        log->copy_lag_bytes < 0 ? log->local_retention_bytes : log->copy_lag_bytes;
}

void module_config_topic(void *ctx, const char *topic, const struct uuid *hosted_id,
                         struct replica_settings *out)
{
    struct broker *broker = ctx;
    struct override from = {image_configs(broker->image, IMAGE_RESOURCE_TOPIC, topic)};
    struct topic_settings settings = topic_settings_resolve(broker->settings, override_of, &from);
    out->leader_throttled = override_of(&from, "leader.replication.throttled.replicas");
    out->follower_throttled = override_of(&from, "follower.replication.throttled.replicas");
    out->is_mirror = override_of(&from, MIRROR_SOURCE_SETTING) != NULL;
    out->log = log_config_of(&settings);
    out->log.delays_compaction =
        out->is_mirror &&
        settings_bool(broker->settings->values, "internal.mirror.compaction.delay.enable");
    set_tiering(topic, override_of(&from, "cleanup.policy") != NULL, &out->log);
    out->log.max_message_bytes = limit_batch_bytes(broker, settings.max_message_bytes);
    /* Kafka creates this topic without the override (internal_topics.c). */
    if (strcmp(topic, REMOTE_LOG_METADATA_TOPIC) == 0 &&
        (override_of(&from, "flush.messages") == NULL || settings.flush_messages == 1)) {
        out->log.flush_messages = 1;
    } else if (hosted_id != NULL) {
        out->log.flush_messages =
            durability_flush_messages(broker, hosted_id, settings.flush_messages);
    }
    if (internal_topic_by_name(topic) != NULL) {
        out->log.early_roll_min_bytes =
            settings_long(broker->settings->values, "log.cleaner.coordinator.min.bytes");
    }
    out->log.checkpoint_bytes =
        settings_int(broker->settings->values, "internal.log.checkpoint.bytes");
    out->log.set_aside_retention_ms =
        settings_long(broker->settings->values, "log.set.aside.retention.ms");
    out->log.producer_id_expiration_ms =
        settings_int(broker->settings->values, "producer.id.expiration.ms");
}

int64_t module_config_hold_limit_ms(void *ctx)
{
    static const char key[] = "deleted.topic.retention.ms";
    const struct settings *values = ((struct broker *)ctx)->settings->values;
    return settings_has_value(values, key) ? settings_long(values, key) : INT64_MAX;
}

void module_config_throttle_rates(void *ctx, struct throttle_rates *rates)
{
    const struct broker *broker = ctx;
    const struct settings *values = broker->settings->values;
    rates->leader = settings_long(values, "leader.replication.throttled.rate");
    rates->follower = settings_long(values, "follower.replication.throttled.rate");
    rates->self_healing = settings_long(values, "self.healing.max.bytes.per.second");
    rates->dir_move = settings_long(values, "replica.alter.log.dirs.io.max.bytes.per.second");
}

bool module_config_dir_is_cordoned(void *ctx, const struct log_dir *dir)
{
    const struct broker *broker = ctx;
    return cordoned_dirs_contain(broker->settings, log_dir_path(dir));
}

static struct log_cleaner_config cleaner_settings(const struct broker *broker,
                                                  const struct disk_threads *threads)
{
    const struct settings *values = broker->settings->values;
    return (struct log_cleaner_config){
        .enabled = settings_bool(values, "log.cleaner.enable"),
        .threads = threads->cleaners,
        .dedupe_buffer_bytes = threads->cleaner_map_bytes,
        .io_max_bytes_per_second = settings_double(values, "log.cleaner.io.max.bytes.per.second"),
        .backoff_ms = settings_long(values, "log.cleaner.backoff.ms"),
        .replica_timeout_ms = settings_long(values, "log.cleaner.replica.timeout.ms"),
    };
}

void module_config_apply_memory(const struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    struct memory_limits limits = {
        .budget_bytes = memory_plan_value(broker->settings, PLANNED_CLIENTS),
        .share_bytes = settings_long(values, "client.memory.max.bytes.per.principal"),
        .request_bytes = settings_long(values, "queued.max.request.bytes")};
    memory_budget_configure(broker->env, limits);
    memory_budget_observe(broker->env, failure_table_add_refusal);
}

void module_config_apply_log_dir(const struct broker *broker, struct log_dir *dir)
{
    struct env *env = broker->env;
    const char *path = log_dir_path(dir);
    struct disk_threads threads =
        disk_threads_plan(broker->settings, env_usable_cores(env), env_segment_files_max(env));
    env_disk_set_threads(env, ENV_WORKER_APPEND, path, threads.writers);
    env_disk_set_threads(env, ENV_WORKER_COMMIT, path, threads.syncers);
    env_disk_set_threads(env, ENV_WORKER_CACHED_READ, path, threads.cached_readers);
    env_disk_set_threads(env, ENV_WORKER_READ, path, threads.disk_readers);
    env_disk_set_threads(env, ENV_WORKER_BULK, path, threads.bulk);
    struct log_cleaner_config cleaner = cleaner_settings(broker, &threads);
    log_dir_configure_cleaner(dir, &cleaner);
    if (broker->phase == BROKER_RUNNING) {
        const struct settings *values = broker->settings->values;
        struct log_scrub_config scrubber = {
            .bytes_per_second = settings_long(values, "log.scrubber.io.max.bytes.per.second"),
            .pause_ms = settings_long(values, "log.scrubber.backoff.ms")};
        log_dir_configure_scrubber(dir, &scrubber);
    }
}

int32_t module_config_positive(const struct settings *values, const char *name)
{
    int32_t value = settings_int(values, name);
    return value > 0 ? value : 1;
}

/* An operator who has chosen how long a broker may lag or be silent keeps that time. */
static int32_t contact_timeout_ms(const struct settings *values)
{
    static const char name[] = "replica.contact.timeout.ms";
    static const char lag[] = "replica.lag.time.max.ms";
    static const char *const silences[] = {"broker.session.timeout.ms",
                                           "broker.unresponsive.timeout.ms"};
    int64_t timeout_ms = settings_int(values, name);
    if (settings_is_set(values, name)) {
        return (int32_t)timeout_ms;
    }
    if (settings_is_set(values, lag) && settings_long(values, lag) > timeout_ms) {
        timeout_ms = settings_long(values, lag);
    }
    for (size_t i = 0; i < ARRAY_LENGTH(silences); i++) {
        if (settings_is_set(values, silences[i]) &&
            settings_int(values, silences[i]) > timeout_ms) {
            timeout_ms = settings_int(values, silences[i]);
        }
    }
    return timeout_ms < INT32_MAX ? (int32_t)timeout_ms : INT32_MAX;
}

struct replication_settings module_config_replication(const struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    return (struct replication_settings){
        .lag_time_max_ms = settings_long(values, "replica.lag.time.max.ms"),
        .fetch_wait_max_ms = module_config_positive(values, "replica.fetch.wait.max.ms"),
        .fetch_min_bytes = module_config_positive(values, "replica.fetch.min.bytes"),
        .fetch_max_bytes = module_config_positive(values, "replica.fetch.max.bytes"),
        .fetch_response_max_bytes =
            (int32_t)MAX(memory_plan_value(broker->settings, PLANNED_REPLICA_FETCH), 1),
        .fetcher_count = memory_plan_replica_fetchers(broker->settings),
        .fetches_in_flight_max = settings_int(values, "replica.fetch.max.in.flight"),
        .fetch_backoff_ms = module_config_positive(values, "replica.fetch.backoff.ms"),
        .fetch_slice_items = settings_int(values, "metadata.slice.max.items"),
        .socket_timeout_ms = settings_int(values, "replica.socket.timeout.ms"),
        .leader_recovery_timeout_ms = settings_int(values, "leader.recovery.timeout.ms"),
        .slice_items = settings_int(values, "metadata.slice.max.items"),
        .contact_timeout_ms = contact_timeout_ms(values),
        .is_socket_timeout_fixed = settings_is_set(values, "replica.socket.timeout.ms"),
    };
}

struct share_coordinator_config module_config_share_coordinator(const struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    return (struct share_coordinator_config){
        .updates_per_snapshot =
            settings_int(values, "share.coordinator.snapshot.update.records.per.snapshot"),
        .cold_snapshot_ms =
            settings_int(values, "share.coordinator.cold.partition.snapshot.interval.ms"),
        .prune_interval_ms =
            settings_int(values, "share.coordinator.state.topic.prune.interval.ms"),
        .write_timeout_ms = settings_int(values, "share.coordinator.write.timeout.ms"),
        .codec = (enum batch_codec)settings_int(values,
                                                "share.coordinator.state.topic.compression.codec"),
        .load_buffer_bytes = (int32_t)memory_plan_value(broker->settings, PLANNED_SHARE_LOAD)};
}

struct transactions_config module_config_transactions(struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    return (struct transactions_config){
        .max_timeout_ms = settings_int(values, "transaction.max.timeout.ms"),
        .timeout_check_ms =
            settings_int(values, "transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        .id_expiration_ms = settings_int(values, "transactional.id.expiration.ms"),
        .expiry_check_ms =
            settings_int(values, "transaction.remove.expired.transaction.cleanup.interval.ms"),
        .load_buffer_bytes = (int32_t)memory_plan_value(broker->settings, PLANNED_TRANSACTION_LOAD),
        .add_backoff_ms = settings_int(values, "add.partitions.to.txn.retry.backoff.ms"),
        .add_retry_max_ms = settings_int(values, "add.partitions.to.txn.retry.backoff.max.ms"),
        .replicas = broker->replicas,
        .batcher = broker->batcher,
        .topic_creator = broker->topic_creator,
        .group_coordinator = groups_coordinator(broker->groups),
        .next_producer_id = producer_ids_next,
        .wait_producer_ids = producer_ids_wait,
        .ctx = broker,
    };
}

static struct group_timing group_timing_of(void *ctx, enum heartbeat_protocol protocol,
                                           const char *group_id)
{
    const struct broker *broker = ctx;
    struct override from = {image_configs(broker->image, IMAGE_RESOURCE_GROUP, group_id)};
    return group_timing_resolve(broker->settings, protocol, override_of, &from);
}

static struct streams_group_settings streams_settings_of(void *ctx, const char *group_id,
                                                         struct arena *arena)
{
    const struct broker *broker = ctx;
    struct override from = {image_configs(broker->image, IMAGE_RESOURCE_GROUP, group_id)};
    return streams_group_settings_resolve(broker->settings, override_of, &from, arena);
}

static bool is_protocol_enabled(const struct settings *values, const char *name)
{
    struct setting_list protocols = settings_list(values, "group.coordinator.rebalance.protocols");
    return ARRAY_ANY(protocol, protocols.items, protocols.count, strcmp(*protocol, name) == 0);
}

static struct consumer_groups_config consumer_groups_config(struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    const char *policy = settings_string(values, "group.consumer.migration.policy");
    bool bidirectional = strcasecmp(policy, "bidirectional") == 0;
    struct consumer_groups_config config = {
        .enabled = is_protocol_enabled(values, "consumer"),
        .allows_upgrade = bidirectional || strcasecmp(policy, "upgrade") == 0,
        .allows_downgrade = bidirectional || strcasecmp(policy, "downgrade") == 0,
        .max_size = settings_int(values, "group.consumer.max.size"),
        .regex_refresh_interval_ms =
            settings_int(values, "group.consumer.regex.refresh.interval.ms")};
    struct setting_list assignors = settings_list(values, "group.consumer.assignors");
    for (size_t i = 0; i < assignors.count && i < CONSUMER_ASSIGNORS_MAX; i++) {
        config.assignors[i] = group_assignor_name(HEARTBEAT_PROTOCOL_CONSUMER, assignors.items[i]);
    }
    return config;
}

struct groups_config module_config_groups(struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    struct groups_config config = {0};
    config.min_session_timeout_ms = settings_int(values, "group.min.session.timeout.ms");
    config.max_session_timeout_ms = settings_int(values, "group.max.session.timeout.ms");
    config.initial_rebalance_delay_ms = settings_int(values, "group.initial.rebalance.delay.ms");
    config.max_size = settings_int(values, "group.max.size");
    config.offset_metadata_max_bytes = settings_int(values, "offset.metadata.max.bytes");
    config.offsets_retention_ms =
        INT64_C(60000) * settings_int(values, "offsets.retention.minutes");
    config.offsets_check_interval_ms = settings_long(values, "offsets.retention.check.interval.ms");
    config.commit_timeout_ms = settings_int(values, "offsets.commit.timeout.ms");
    config.load_buffer_bytes = (int32_t)memory_plan_value(broker->settings, PLANNED_GROUP_LOAD);
    config.linger_ms = settings_int(values, "group.coordinator.append.linger.ms");
    config.codec = (enum batch_codec)settings_int(values, "offsets.topic.compression.codec");
    config.inline_cost_max = settings_int(values, "group.consumer.assignor.inline.max.cost");
    config.batcher = broker->batcher;
    config.consumer = consumer_groups_config(broker);
    config.share = (struct share_groups_config){
        .max_size = settings_int(values, "group.share.max.size"),
        .change_timeout_ms = settings_int(values, "group.share.initialize.retry.interval.ms"),
        .persister = broker->persister};
    config.streams = (struct streams_groups_config){
        .enabled = is_protocol_enabled(values, "streams"),
        .keeps_descriptions =
            settings_string(values, "group.streams.topology.description.plugin.class") != NULL,
        .max_size = settings_int(values, "group.streams.max.size"),
        .settings_of = streams_settings_of};
    config.timing_of = group_timing_of;
    config.ctx = broker;
    return config;
}

static enum kafka_error check_config(void *ctx, enum image_resource type, const char *name,
                                     const char *key, const char *value, struct err_text *text)
{
    const struct broker *broker = ctx;
    if (value == NULL) {
        return KAFKA_NONE;
    }
    if (type == IMAGE_RESOURCE_BROKER) {
        enum setting_layer layer = name[0] == '\0' ? SETTING_LAYER_CLUSTER : SETTING_LAYER_BROKER;
        return broker_settings_override_check(broker->settings, key, layer, value, text) == ERR_NONE
                   ? KAFKA_NONE
                   : KAFKA_INVALID_REQUEST;
    }
    const struct resource_config *resource = resource_config_of((int)type);
    enum err error = resource->check(broker->settings, key, value, text);
    if (error != ERR_NONE) {
        return type == IMAGE_RESOURCE_CLIENT_METRICS && error != ERR_INVALID ? KAFKA_INVALID_REQUEST
                                                                             : KAFKA_INVALID_CONFIG;
    }
    if (settings_table_find(resource->table(broker->settings), key)->effect == EFFECT_IGNORED) {
        env_info(broker->env, "settings: %s %s: %s is ignored by Barnabas", resource->noun, name,
                 key);
    }
    return KAFKA_NONE;
}

static enum kafka_error check_combination(void *ctx, const struct image *image,
                                          enum image_resource type, const char *name,
                                          struct err_text *text)
{
    const struct broker *broker = ctx;
    const struct resource_config *resource = resource_config_of((int)type);
    struct override from = {image_configs(image, type, name)};
    bool valid =
        resource == NULL || resource->check_combination == NULL ||
        resource->check_combination(broker->settings, override_of, &from, text) == ERR_NONE;
    if (valid && type == IMAGE_RESOURCE_TOPIC &&
        image_topic_by_name(controller_image(broker->controller), name) != NULL) {
        struct override old = {image_configs(controller_image(broker->controller), type, name)};
        struct topic_settings before = topic_settings_resolve(broker->settings, override_of, &old);
        struct topic_settings after = topic_settings_resolve(broker->settings, override_of, &from);
        valid = tiered_topic_config_check_change(&before, &after, text) == ERR_NONE;
    }
    return valid ? KAFKA_NONE : KAFKA_INVALID_CONFIG;
}

static bool is_list(void *ctx, enum image_resource type, const char *key)
{
    const struct broker *broker = ctx;
    const struct resource_config *resource = resource_config_of((int)type);
    const struct setting_def *def =
        settings_table_resolve(resource != NULL ? resource->table(broker->settings)
                                                : settings_table_of(broker->settings->values),
                               key);
    return def != NULL && def->type == SETTING_LIST;
}

static const char *default_value(void *ctx, enum image_resource type, const char *key)
{
    const struct broker *broker = ctx;
    const struct resource_config *resource = resource_config_of((int)type);
    struct setting_info info;
    if (resource != NULL) {
        return resource->default_value(broker->settings, key);
    }
    return settings_info_of(broker->settings->values, key, &info) ? info.effective_text : NULL;
}

static bool topic_default_at(void *ctx, size_t index, struct controller_topic_default *out)
{
    const struct broker *broker = ctx;
    struct config_view view;
    if (!topic_config_default_at(broker->settings, index, &view)) {
        return false;
    }
    *out = (struct controller_topic_default){view.name, view.value, (int8_t)view.source};
    return true;
}

struct controller_config module_config_controller(struct broker *broker)
{
    const struct settings *values = broker->settings->values;
    struct controller_config config = controller_config_default();
    config.node_id = broker->node_id;
    config.incarnation_id = broker->registration.incarnation_id;
    snprintf(config.cluster_id, sizeof config.cluster_id, "%s", broker->cluster_id);
    config.num_partitions = settings_int(values, "num.partitions");
    config.configured = configured_replication_of(values);
    config.min_insync_replicas = settings_int(values, "min.insync.replicas");
    config.session_timeout_ms = settings_int(values, "broker.session.timeout.ms");
    config.unresponsive_timeout_ms = failure_detector_timeout_ms(values);
    config.slice_items = settings_int(values, "metadata.slice.max.items");
    config.has_authorizer = broker_settings_has_authorizer(broker->settings);
    config.delete_topic_enable = settings_bool(values, "delete.topic.enable");
    int64_t balance_s = settings_long(values, "leader.imbalance.check.interval.seconds");
    bool balances = settings_bool(values, "auto.leader.rebalance.enable");
    config.leader_rebalance_interval_ms = !balances                      ? 0
                                          : balance_s < INT64_MAX / 1000 ? 1000 * balance_s
                                                                         : INT64_MAX / 2;
    config.tokens = (struct controller_token_config){
        .secret_key = sasl_token_secret_key(broker->settings),
        .expiry_time_ms = settings_long(values, "delegation.token.expiry.time.ms"),
        .max_lifetime_ms = settings_long(values, "delegation.token.max.lifetime.ms"),
        .expiry_check_interval_ms =
            settings_long(values, "delegation.token.expiry.check.interval.ms"),
        .max_per_principal = settings_int(values, "delegation.token.max.per.principal")};
    config.settings = broker->settings;
    config.config_hooks = (struct controller_config_hooks){.check = check_config,
                                                           .check_combination = check_combination,
                                                           .is_list = is_list,
                                                           .default_value = default_value,
                                                           .topic_default_at = topic_default_at,
                                                           .ctx = broker};
    return config;
}
