#include "broker/controller/mixed_cluster.h"

#include "broker/controller/controller_internal.h"
#include "common/wire/kafka_error.h"

bool mixed_cluster_is_kafka_controller(const struct image *image, int32_t id)
{
    const struct image_controller *controller = image_controller(image, id);
    return controller != NULL &&
           release_level_is_kafka(controller->features, controller->feature_count);
}

int32_t mixed_cluster_find_kafka_node(const struct controller *controller)
{
    const struct image *image = controller->image;
    const struct controller_writer *quorum = &controller->writer;
    for (int32_t i = 0; quorum->voter_at != NULL && quorum->voter_at(quorum->ctx, i) >= 0; i++) {
        int32_t id = quorum->voter_at(quorum->ctx, i);
        /* A combined node registers its broker first, and that registration is checked below. */
        bool is_unknown = image_controller(image, id) == NULL && image_broker(image, id) == NULL;
        if (id != controller->config.node_id &&
            (is_unknown || mixed_cluster_is_kafka_controller(image, id))) {
            return id;
        }
    }
    return release_level_find_kafka_broker(image);
}

int32_t mixed_cluster_find_previous_node(const struct controller *controller)
{
    const struct controller_writer *quorum = &controller->writer;
    for (int32_t i = 0; quorum->voter_at != NULL && quorum->voter_at(quorum->ctx, i) >= 0; i++) {
        const struct image_controller *voter =
            image_controller(controller->image, quorum->voter_at(quorum->ctx, i));
        if (voter != NULL && voter->id != controller->config.node_id &&
            release_level_is_previous(voter->features, voter->feature_count)) {
            return voter->id;
        }
    }
    return release_level_find_previous_broker(controller->image);
}

enum kafka_error mixed_cluster_check_no_kafka_node(const struct controller *controller,
                                                   struct err_text *text)
{
    int32_t kafka_id = mixed_cluster_find_kafka_node(controller);
    if (kafka_id >= 0) {
        return ERR_FAIL(text, KAFKA_UNSUPPORTED_VERSION,
                        "node %" PRId32 " has not registered yet, or runs Apache Kafka; start, "
                        "upgrade or unregister it",
                        kafka_id);
    }
    return KAFKA_NONE;
}
