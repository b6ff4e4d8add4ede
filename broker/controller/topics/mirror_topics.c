#include "broker/controller/topics/mirror_topics.h"

#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/internal_topics.h"
#include "common/wire/mirror.h"

static enum kafka_error check_new_topic(const struct controller *controller, const char *topic,
                                        const char *value, struct err_text *text)
{
    if (!mirror_source_parse(value, &(struct mirror_source){0})) {
        return ERR_FAIL(text, KAFKA_INVALID_CONFIG,
                        MIRROR_SOURCE_SETTING " must be CLUSTER_ID/TOPIC_ID; let `barnabas mirror "
                                              "run` create the topic");
    }
    /* Kafka does not list __remote_log_metadata as internal, but the brokers must write to it. */
    if (internal_topic_by_name(topic) != NULL || strcmp(topic, REMOTE_LOG_METADATA_TOPIC) == 0) {
        return ERR_FAIL(text, KAFKA_INVALID_CONFIG, "the internal topic %s cannot be mirrored",
                        topic);
    }
    int32_t kafka_id = mixed_cluster_find_kafka_node(controller);
    if (kafka_id >= 0) {
        return ERR_FAIL(text, KAFKA_INVALID_CONFIG,
                        "a mirror topic needs Barnabas on every node, but node %d runs Apache "
                        "Kafka; upgrade that node, or unregister it if it is gone",
                        kafka_id);
    }
    return KAFKA_NONE;
}

enum kafka_error mirror_topics_check_config(const struct controller *controller, const char *topic,
                                            const char *key, const char *value,
                                            struct err_text *text)
{
    if (value == NULL || strcmp(key, MIRROR_SOURCE_SETTING) != 0) {
        return KAFKA_NONE;
    }
    if (image_topic_by_name(controller->image, topic) == NULL) {
        return check_new_topic(controller, topic, value, text);
    }
    /* If a promoted topic could be marked again, a mirror would put the source's offsets from 200
     * on behind the 100 to 199 that applications have written since the promotion. */
    if (!str_equal(value,
                   image_config_value(controller->image, IMAGE_RESOURCE_TOPIC, topic, key))) {
        return ERR_FAIL(text, MIRROR_ERROR_WRONG_KIND,
                        "topic %s is not a mirror topic of that source, and " MIRROR_SOURCE_SETTING
                        " can be set only when a topic is created",
                        topic);
    }
    return KAFKA_NONE;
}

enum kafka_error mirror_topics_check_new_partitions(const struct image *image, const char *topic,
                                                    bool is_from_mirror, struct err_text *text)
{
    bool is_mirror =
        image_config_value(image, IMAGE_RESOURCE_TOPIC, topic, MIRROR_SOURCE_SETTING) != NULL;
    if (is_mirror && !is_from_mirror) {
        return ERR_FAIL(text, MIRROR_ERROR_WRONG_KIND,
                        "%s is a mirror topic; add the partitions on its source, or promote it "
                        "first with `barnabas mirror promote`",
                        topic);
    }
    if (!is_mirror && is_from_mirror) {
        return ERR_FAIL(text, MIRROR_ERROR_WRONG_KIND, "%s is not a mirror topic", topic);
    }
    return KAFKA_NONE;
}
