#include "broker/controller/mixed_cluster.h"

#include "broker/metadata/stored_tables.h"

static bool supports(const struct image_feature_range *features, int32_t count, int16_t level)
{
    return release_level_of(features, count) >= level;
}

bool mixed_cluster_is_older_controller(const struct image *image, int32_t id, int16_t level)
{
    const struct image_controller *controller = image_controller(image, id);
    return controller != NULL && !supports(controller->features, controller->feature_count, level);
}

int32_t mixed_cluster_find_node(const struct image *image, const struct controller_writer *quorum,
                                int32_t own_id, int16_t level)
{
    for (int32_t i = 0; quorum->voter_at != NULL && quorum->voter_at(quorum->ctx, i) >= 0; i++) {
        int32_t id = quorum->voter_at(quorum->ctx, i);
        const struct image_controller *voter = image_controller(image, id);
        /* A combined node registers its broker first, and that registration is checked below. */
        bool is_supported = voter != NULL ? supports(voter->features, voter->feature_count, level)
                                          : image_broker(image, id) != NULL;
        if (id != own_id && !is_supported) {
            return id;
        }
    }
    FOR_EACH_BROKER(broker, image) {
        if (!supports(broker->features, broker->feature_count, level)) {
            return broker->id;
        }
    }
    return -1;
}

enum kafka_error mixed_cluster_check_converted(const struct image *image, struct err_text *text)
{
    bool is_new_cluster = stored_table_has(image, STORED_CLUSTER, STORED_KEY_BACKUP_HISTORY);
    if (is_new_cluster || stored_table_format(image) == STORED_FORMAT_VERSIONED) {
        return KAFKA_NONE;
    }
    return ERR_FAIL(text, KAFKA_UNSUPPORTED_VERSION,
                    "the cluster can still go back to release 0.10.0, which could not serve this "
                    "topic; wait for metadata.upgrade.delay.ms, or set it to 0 with `barnabas "
                    "cluster alter-config`");
}
