/* Gathers from the committed metadata what still needs a topic's objects: the settings of its
 * backup history, an operator's purge, and the restores that read them. */
#include "broker/backup/backup_internal.h"
#include "common/wire/messages/stored_values.h"

int64_t references_backup_history_ms(const struct tier *tier, const struct image_configs *configs)
{
    const struct settings *values = tier->config.settings->values;
    const char *name = "remote.backup.history.ms";
    return remote_data_backup_history_ms(
        tier->config.image, configs,
        settings_has_value(values, name) ? settings_long(values, name) : -1);
}

/* A line that is only missing from this broker's file must not shorten the backup history. */
static void keep_file_history(const struct tiered_partition *partition,
                              struct backup_history_policy *policy)
{
    const struct tier *tier = partition->tier;
    const char *name = "remote.backup.history.ms";
    struct setting_info info;
    bool is_found = settings_info_of(tier->config.settings->values, name, &info);
    ASSERT(is_found);
    policy->file_history_ms =
        info.text != NULL
            ? strtoll(info.text, NULL, 10)
            : MIN(partition->backup->description->content.file_history_ms, INT64_MAX / 4);
    if (info.effective_text == NULL &&
        image_config_value(tier->config.image, IMAGE_RESOURCE_TOPIC,
                           tiered_partition_topic(partition), name) == NULL) {
        policy->history_ms = MAX(policy->history_ms, policy->file_history_ms);
    }
}

struct retention_limits references_retention_limits(const struct tiered_partition *partition)
{
    const struct log_config *config = log_configuration(partition->log);
    return (struct retention_limits){
        .ms =
            config->cleanup_delete && config->retention_ms >= 0 ? config->retention_ms : INT64_MAX,
        .bytes = config->cleanup_delete && config->retention_bytes >= 0 ? config->retention_bytes
                                                                        : INT64_MAX,
        .is_uncompacted = !config->compacted};
}

struct backup_history_policy
references_backup_history_policy(const struct tiered_partition *partition)
{
    const struct tier *tier = partition->tier;
    const struct image *image = tier->config.image;
    const struct uuid *id = &partition->key.topic_id;
    LOCAL_ARENA(arena);
    struct stored_purge purge = {0}; /* An unreadable row erases nothing. */
    if (stored_table_count(image, STORED_BACKUP_PURGES) > 0) {
        (void)stored_row_read(stored_table_find(image, STORED_BACKUP_PURGES, UUID_TEXT(id)), &arena,
                              &purge);
    }
    struct backup_history_policy policy = {
        .history_ms = references_backup_history_ms(
            tier, image_configs(image, IMAGE_RESOURCE_TOPIC, tiered_partition_topic(partition))),
        .limits = references_retention_limits(partition),
        .expiry_ms = env_expiry_ms(tier->env),
        .replaced_ms = env_retention_start_ms(tier->env),
        .purge_offset = purge.metadata_offset <= image_offset(image) ? purge.metadata_offset : 0,
        .purge_before_ms = purge.before_ms,
        .is_being_restored =
            restores_is_source(&tier->restore_sources, id) && restores_is_reading(image, id)};
    for (int32_t i = 0;
         policy.purge_offset > 0 && i < MIN(purge.earlier.count, BACKUP_EARLIER_PURGES_MAX); i++) {
        policy.earlier_purges[i] = purge.earlier.items[i];
    }
    keep_file_history(partition, &policy);
    backup_history_delay_reduction(&partition->backup->description->content, &policy);
    return policy;
}
