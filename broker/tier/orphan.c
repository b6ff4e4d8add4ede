/* Recognizes orphans: the partitions of a topic that was deleted or is no longer tiered, whose
 * remote segments are all obsolete.
 *
 * Happy path: the last leader sees its replica removed, and deletes the segments.
 *
 * Failure modes: that broker may be down, so the leader of the metadata partition also acts, unless
 * lost metadata could explain why the topic is missing.
 *
 * Source: KIP-405, KIP-950. */
#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/remote_data.h"
#include "broker/metadata/restores.h"
#include "broker/tier/tier_internal.h"

enum { RECOVERY_WARNING_INTERVAL_MS = 3600000 };

bool tier_config_equals(const struct tier *tier, const char *name, const char *text, bool wanted)
{
    const struct setting_def *def = settings_table_find(tier->config.settings->topic_table, name);
    struct setting_value value;
    return setting_parse(def, text != NULL ? text : "false", &value, NULL) == ERR_NONE &&
           value.flag == wanted;
}

bool tier_stores_topic(const struct tier *tier, const struct image_configs *configs)
{
    const char *name = "remote.storage.enable";
    return remote_data_target_ms(configs, tier->default_target_ms) > 0 ||
           !tier_config_equals(tier, name, image_configs_value(configs, name), false);
}

bool tier_is_orphan_in(const struct tier *tier, const struct image *image,
                       const struct uuid *topic_id)
{
    const struct image_topic *topic = image_topic_by_id(image, topic_id);
    if (topic == NULL) {
        return !remote_data_is_kept(image, topic_id) && !restores_is_reading(image, topic_id);
    }
    const char *name = "remote.log.delete.on.disable";
    const struct image_configs *configs = image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name);
    return !tier_stores_topic(tier, configs) &&
           tier_config_equals(tier, name, image_configs_value(configs, name), true) &&
           !restores_is_reading(image, topic_id);
}

bool tier_is_orphan(const struct tier *tier, const struct remote_log *log)
{
    return tier_is_orphan_in(tier, tier->config.image, &log->topic_id);
}

bool tier_owns_orphan(const struct tiered_partition *partition)
{
    struct tier *tier = partition->tier;
    const struct remote_log *remote = partition->remote;
    if (partition->log != NULL || remote->segment_count == 0 || !remote_log_is_loaded(remote) ||
        !(partition->was_leader || remote_log_leads_metadata(remote)) ||
        !tier_is_orphan(tier, remote)) {
        return false;
    }
    /* Controllers that were formatted again have lost the metadata topic together with this one. */
    if (tier_mode_saw_removal(partition->mode) ||
        held_topic_was_purged(tier->config.image, &remote->topic_id) ||
        (remote_log_is_complete(remote) && !tier->config.was_quorum_recovered(tier->config.ctx))) {
        return true;
    }
    if (logger_limit_is_first(&tier->recovery_warning, env_now_ms(tier->env),
                              RECOVERY_WARNING_INTERVAL_MS)) {
        tier_log_line(
            partition, LOGGER_WARN,
            "topic id %s has %zu remote segments, but no tiered topic has that id. They "
            "are kept, because the metadata quorum was once recovered or " REMOTE_LOG_METADATA_TOPIC
            " has lost records. If the topic was deleted, run `barnabas topic purge --unheld` with "
            "its id",
            UUID_TEXT(&remote->topic_id), remote->segment_count);
    }
    return false;
}
