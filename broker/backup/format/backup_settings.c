/* Saves inherited settings, and turns them into overrides where the restoring cluster differs.
 *
 * Happy path: a description has the inherited values that are not built in, so every other setting
 * had its built-in default.
 *
 * Failure modes: if no intact description has the inherited settings, a topic gets the restoring
 * cluster's defaults, and the count of expired records protects it. */
#include "broker/backup/format/backup_settings.h"

#include "broker/config/broker_config.h"

#define FIND_CONFIG(array, key)                                                                    \
    ARRAY_FIND(entry, (array).items, (array).count, wire_str_is(entry->name, key))

struct backup_settings backup_settings_copy(const struct broker_settings *bs, struct arena *arena)
{
    struct backup_settings copy = {topic_defaults_copy(bs, arena), BACKUP_ACCESS_UNCHECKED};
    if (broker_settings_has_authorizer(bs)) {
        bool allows = settings_bool(bs->values, "allow.everyone.if.no.acl.found");
        copy.default_access = allows ? BACKUP_ACCESS_ALLOWED : BACKUP_ACCESS_DENIED;
    }
    return copy;
}

/* One setting is always saved, because an empty list means that the settings are unknown. */
static bool is_saved(const struct topic_default *setting)
{
    return !str_equal(setting->value, setting->built_in) ||
           strcmp(setting->name, "retention.ms") == 0;
}

void backup_settings_save_cluster(const struct backup_settings *local, struct backup_cluster *out,
                                  struct arena *arena)
{
    out->default_access = (int8_t)local->default_access;
    ITEMS_RESERVE(arena, out->topic_defaults, local->defaults.count);
    FOR_EACH_ITEM(setting, local->defaults) {
        if (is_saved(setting)) {
            out->topic_defaults.items[out->topic_defaults.count++] =
                (struct backup_cluster_topic_default){wire_str(setting->name),
                                                      wire_str(setting->value)};
        }
    }
}

void backup_settings_save_partition(const struct backup_settings *local,
                                    struct backup_partition *out, struct arena *arena)
{
    __typeof__(out->configs) all = {0};
    ITEMS_RESERVE(arena, all, out->configs.count + local->defaults.count);
    FOR_EACH_ITEM(own, out->configs) {
        all.items[all.count++] =
            (struct backup_partition_config){own->name, own->value, BACKUP_CONFIG_OWN};
    }
    FOR_EACH_ITEM(setting, local->defaults) {
        if (is_saved(setting) && FIND_CONFIG(out->configs, setting->name) == NULL) {
            all.items[all.count++] = (struct backup_partition_config){
                wire_str(setting->name), wire_str(setting->value), BACKUP_CONFIG_INHERITED};
        }
    }
    out->configs = all;
}

/* Returns null if the topic inherited no value, or if the backup does not tell. */
static struct wire_str find_inherited(const struct backup_cluster *cluster,
                                      const struct describe_backup_response_topic *topic,
                                      const struct topic_default *setting)
{
    const struct describe_backup_response_config *config =
        FIND_CONFIG(topic->configs, setting->name);
    if (config != NULL) {
        return config->origin == BACKUP_CONFIG_INHERITED ? config->value : WIRE_STR_NULL;
    }
    if (topic->configs.count > 0 && topic->configs.items[0].origin != BACKUP_CONFIG_UNMARKED) {
        return wire_str(setting->built_in);
    }
    const struct backup_cluster_topic_default *saved =
        FIND_CONFIG(cluster->topic_defaults, setting->name);
    if (saved != NULL) {
        return saved->value;
    }
    return cluster->topic_defaults.count > 0 ? wire_str(setting->built_in) : WIRE_STR_NULL;
}

/* Returns the defaults that will apply to the topic. This broker may not have seen them yet. */
static struct topic_defaults predict_defaults(struct topic_defaults current,
                                              const struct backup_cluster *cluster,
                                              bool with_defaults, struct arena *arena)
{
    struct topic_defaults future = {0};
    ITEMS_RESERVE(arena, future, current.count);
    FOR_EACH_ITEM(setting, current) {
        const struct backup_cluster_dynamic_default *saved =
            FIND_CONFIG(cluster->dynamic_defaults, setting->broker_name);
        struct topic_default *out = &future.items[future.count++];
        *out = *setting;
        if (with_defaults && saved != NULL && !setting->is_dynamic) {
            out->value = wire_str_dup(arena, saved->value);
        }
    }
    return future;
}

static bool needs_override(const struct topic_default *setting, struct wire_str inherited)
{
    /* A cluster that backs up its topics by default must not silently omit the restored ones. */
    if (strcmp(setting->name, "remote.backup.target.ms") == 0 && wire_str_is(inherited, "-1")) {
        return false;
    }
    return inherited.size >= 0 &&
           (setting->value == NULL || !wire_str_is(inherited, setting->value));
}

static const char *find_effective(const struct restored_settings *plan,
                                  struct topic_defaults defaults, const char *name,
                                  struct arena *arena)
{
    const struct restored_config *own = FIND_CONFIG(plan->overrides, name);
    if (own != NULL) {
        return wire_str_dup(arena, own->value);
    }
    const struct topic_default *setting =
        ARRAY_FIND(one, defaults.items, defaults.count, strcmp(one->name, name) == 0);
    return setting != NULL ? setting->value : "";
}

/* The controller refuses malformed values, so their result does not matter. */
static void resolve_plan(struct restored_settings *plan, struct topic_defaults defaults,
                         bool was_tiered, struct arena *arena)
{
    const char *policy = find_effective(plan, defaults, "cleanup.policy", arena);
    const char *time = find_effective(plan, defaults, "retention.ms", arena);
    const char *size = find_effective(plan, defaults, "retention.bytes", arena);
    const char *tiered = find_effective(plan, defaults, "remote.storage.enable", arena);
    const char *disabled = find_effective(plan, defaults, "remote.log.copy.disable", arena);
    bool deletes = strstr(policy, "delete") != NULL;
    plan->retention_ms = deletes ? strtoll(time, NULL, 10) : -1;
    plan->retention_bytes = deletes ? strtoll(size, NULL, 10) : -1;
    plan->transfer = BACKUP_TRANSFER_DOWNLOAD;
    if (was_tiered && strcasestr(tiered, "true") != NULL) {
        plan->transfer = strcasestr(disabled, "true") != NULL ? BACKUP_TRANSFER_BORROW
                                                              : BACKUP_TRANSFER_TAKE_OVER;
    }
}

struct restored_settings backup_settings_plan(const struct backup_settings *local,
                                              const struct backup_cluster *cluster,
                                              const struct describe_backup_response_topic *topic,
                                              const struct describe_backup_request *request,
                                              struct arena *arena)
{
    struct restored_settings plan = {0};
    struct topic_defaults defaults =
        predict_defaults(local->defaults, cluster, request->with_defaults, arena);
    struct restored_config *next = ITEMS_RESERVE(
        arena, plan.overrides, request->configs.count + topic->configs.count + defaults.count);
    FOR_EACH_ITEM(config, request->configs) {
        if (config->value.size >= 0) {
            *next++ = (struct restored_config){.name = config->name, .value = config->value};
        }
    }
    FOR_EACH_ITEM(config, topic->configs) {
        const char *name = wire_str_dup(arena, config->name);
        /* Replication throttles name the source's brokers. */
        if (config->origin != BACKUP_CONFIG_INHERITED &&
            strstr(name, ".throttled.replicas") == NULL &&
            FIND_CONFIG(request->configs, name) == NULL) {
            *next++ = (struct restored_config){.name = config->name, .value = config->value};
        }
    }
    FOR_EACH_ITEM(setting, defaults) {
        struct wire_str inherited = find_inherited(cluster, topic, setting);
        if (needs_override(setting, inherited) &&
            FIND_CONFIG(request->configs, setting->name) == NULL) {
            *next++ = (struct restored_config){wire_str(setting->name), inherited, true,
                                               wire_str(setting->value)};
        }
    }
    plan.overrides.count = (int32_t)(next - plan.overrides.items);
    resolve_plan(&plan, defaults, topic->is_tiered, arena);
    return plan;
}

void backup_settings_count_expired(const struct restored_settings *settings,
                                   const struct backup_partition *description, int64_t now_ms,
                                   struct describe_backup_response_partition *out)
{
    int64_t later_bytes = ARRAY_SUM(int64_t, segment, description->segments.items,
                                    description->segments.count, segment->size_bytes);
    out->expired_offset_count = 0;
    out->expired_bytes = 0;
    FOR_EACH_ITEM(segment, description->segments) {
        later_bytes -= segment->size_bytes;
        bool exceeds_size =
            settings->retention_bytes >= 0 && later_bytes >= settings->retention_bytes;
        bool exceeds_age = settings->retention_ms >= 0 &&
                           segment->max_timestamp_ms < now_ms - settings->retention_ms;
        if (!exceeds_size && !exceeds_age) {
            break;
        }
        out->expired_offset_count = MAX(segment->valid_end - description->log_start_offset, 0);
        out->expired_bytes += segment->size_bytes;
    }
}
