#include "console/features/settings/config_lookup.h"

#include "console/base/config_value.h"
#include "console/core/engine/action_ops.h"
#include "console/core/text/command.h"

bool config_lookup_is_barnabasd_only(const char *key)
{
    return command_list_contains(
        "client.memory.max.bytes client.memory.max.bytes.per.principal "
        "log.scrubber.backoff.ms log.scrubber.io.max.bytes.per.second "
        "network.threads.min.load.percent remote.log.reader.cache.bytes "
        "deleted.topic.retention.ms remote.backup.interval.ms "
        "remote.backup.history.ms remote.backup.target.ms "
        "log.acks.one.early.response metrics.detail remote.log.scrubber.interval.ms "
        "remote.log.scrubber.read.max.bytes.per.day "
        "remote.backup.election.timeout.ms "
        "self.healing.disk.mode self.healing.disk.threshold.percent "
        "self.healing.fill.mode self.healing.grow.mode self.healing.max.bytes.per.second "
        "self.healing.max.failed.brokers self.healing.rack.mode "
        "self.healing.max.moves.per.broker self.healing.rebuild.mode "
        "self.healing.rebuild.delay.ms clock.confirmed.time.ms clock.trust.delay.ms",
        key);
}

/* barnabasd lists a backup target if the topic or the cluster has one. */
static const struct model_setting no_backup = {
    .name = "remote.backup.target.ms", .value = "-1", .source = "default"};

static const struct model_setting *find_topic_setting(const struct model_settings *s,
                                                      const char *key)
{
    static const struct model_setting unlisted[] = {
        {.name = "acks.one.early.response", .source = "default"},
        {.name = "deleted.topic.retention.ms", .source = "default"},
        {.name = "remote.backup.history.ms", .source = "default"},
        {.name = "remote.backup.target.ms", .source = "default"}};
    const struct model_setting *now = model_find_setting(s, key);
    const struct model_setting *erases = model_find_setting(s, "remote.log.delete.on.disable");
    /* A Kafka broker omits an inherited target, so the controller must still protect the backup. */
    if (now == NULL && str_equal(key, no_backup.name) && erases != NULL &&
        config_value_equal(erases->value, "false")) {
        return &no_backup;
    }
    return now != NULL
               ? now
               : ARRAY_FIND(one, unlisted, ARRAY_LENGTH(unlisted), strcmp(one->name, key) == 0);
}

const struct model_setting *config_lookup_find(enum config_resource type,
                                               const struct model_settings *s, const char *key)
{
    static const char prefix[] = "listener.name.";
    static const struct model_setting unset = {.source = "default"};
    static const struct model_setting unset_secret = {.source = "default", .sensitive = true};
    const struct model_setting *now =
        type == CONFIG_RESOURCE_TOPIC ? find_topic_setting(s, key) : model_find_setting(s, key);
    if (now != NULL || type != CONFIG_RESOURCE_BROKER) {
        return now;
    }
    if (str_equal(key, no_backup.name)) {
        return &no_backup;
    }
    if (starts_with(key, prefix) && strchr(key + strlen(prefix), '.') != NULL) {
        const struct model_setting *base =
            model_find_setting(s, strchr(key + strlen(prefix), '.') + 1);
        return base == NULL || base->sensitive ? &unset_secret : &unset;
    }
    bool is_throttle =
        command_list_contains("leader.replication.throttled.rate "
                              "follower.replication.throttled.rate " DIR_MOVE_THROTTLE_CONFIG,
                              key);
    return is_throttle || config_lookup_is_barnabasd_only(key) ? &unset : NULL;
}

/* Without log.retention.ms, a broker uses log.retention.minutes, and then log.retention.hours. */
const char *config_lookup_in_force(const struct model_settings *s, const char *key,
                                   const char *value, char out[TEXT_MAX])
{
    const struct model_setting *next = model_find_setting(s, "log.retention.minutes");
    next =
        next != NULL && next->value != NULL ? next : model_find_setting(s, "log.retention.hours");
    if (value != NULL || !str_equal(key, "log.retention.ms") || next == NULL ||
        next->value == NULL) {
        return value;
    }
    return text_number(config_value_scale(next->name, config_value_number(next->value)), out);
}

bool config_lookup_default(struct arena *arena, const struct model_settings *broker,
                           const char *key, struct model_setting *out)
{
    const struct model_setting *now = config_lookup_find(CONFIG_RESOURCE_BROKER, broker, key);
    if (now == NULL) {
        return false;
    }
    *out = *now;
    out->name = key;
    out->set = now->cluster_value != NULL;
    out->fallback = arena_strdup_or_null(
        arena, config_lookup_in_force(broker, key, now->fallback, TEXT_BUFFER));
    if (str_equal(now->source, "broker")) { /* Its own override hides the shared values. */
        out->value = text_or(now->cluster_value, out->fallback);
        out->fallback = out->source = NULL;
    }
    out->value =
        arena_strdup_or_null(arena, config_lookup_in_force(broker, key, out->value, TEXT_BUFFER));
    return true;
}
