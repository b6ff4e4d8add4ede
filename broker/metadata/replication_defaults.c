#include "broker/metadata/replication_defaults.h"

#include "common/wire/messages/stored_values.h"

bool replication_defaults_find(const struct image *image, const struct image_topic *topic,
                               struct replication_defaults *out)
{
    LOCAL_ARENA(arena);
    struct stored_replication_defaults value;
    *out = (struct replication_defaults){0};
    if (!stored_row_read(
            stored_table_find(image, STORED_REPLICATION_DEFAULTS, UUID_TEXT(&topic->id)), &arena,
            &value)) {
        return false;
    }
    const char *config =
        image_config_value(image, IMAGE_RESOURCE_TOPIC, topic->name, MIN_ISR_CONFIG);
    out->replication_factor = value.replication_factor;
    if (config != NULL && strtol(config, NULL, 10) == value.min_insync_replicas) {
        out->min_isr = value.min_insync_replicas;
    }
    return true;
}

bool replication_defaults_put(const struct image *image, const struct uuid *topic_id,
                              struct replication_defaults defaults, struct record_list *records)
{
    ASSERT(defaults.replication_factor >= 0 && defaults.replication_factor <= INT16_MAX);
    struct stored_replication_defaults value = {.replication_factor =
                                                    (int16_t)defaults.replication_factor,
                                                .min_insync_replicas = defaults.min_isr};
    const char *key = UUID_TEXT(topic_id);
    /* Any of the earlier records may add a row too. */
    if (!stored_table_has(image, STORED_REPLICATION_DEFAULTS, key) &&
        stored_table_room(image, STORED_REPLICATION_DEFAULTS) <= records->count) {
        return false;
    }
    if (!stored_table_holds(image, STORED_REPLICATION_DEFAULTS, key, &value)) {
        stored_table_put(records, STORED_REPLICATION_DEFAULTS, key, &value);
    }
    return true;
}

/* Every controller, including Kafka's, stores a minimum of 1 when eligible leader replicas are
 * enabled, and Barnabas enables them in a new cluster. Any other value comes from an operator. */
bool replication_defaults_is_cluster_min_isr_chosen(const struct image *image)
{
    const char *value = image_config_value(image, IMAGE_RESOURCE_BROKER, "", MIN_ISR_CONFIG);
    long min_isr = value != NULL ? strtol(value, NULL, 10) : 0;
    if (min_isr != 1) {
        return min_isr > 1;
    }
    return stored_table_has(image, STORED_CLUSTER, STORED_KEY_MIN_ISR_CHOSEN) ||
           (image_feature_level(image, "eligible.leader.replicas.version") <= 0 &&
            !stored_table_has(image, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER));
}
