/* The authorization rules in api_table.c that need code. Source: Kafka 4.4.0's KafkaApis and
 * ControllerApis. */
#include "broker/api/handlers.h"
#include "common/base/config.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_producers.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/mirror.h"
#include "common/wire/reflection.h"

enum { CONFIG_DELETE = 1 };

static enum kafka_error authorize_config(struct request *request, enum acl_operation operation,
                                         int8_t type, struct wire_str name)
{
    if (type == IMAGE_RESOURCE_TOPIC || type == CONFIG_RESOURCE_GROUP) {
        return api_authorize(request, operation,
                             type == IMAGE_RESOURCE_TOPIC ? ACL_TOPIC : ACL_GROUP, name);
    }
    return api_authorize(request, operation, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

/* The brokers write a group's dead letters with their own rights. Without this check, which Kafka
 * lacks, a tenant could send records to another tenant's dead-letter topic. */
static enum kafka_error authorize_dead_letters(struct request *request, int8_t type,
                                               struct wire_str key, struct wire_str topic)
{
    if (type != CONFIG_RESOURCE_GROUP || !wire_str_is(key, "errors.deadletterqueue.topic.name")) {
        return KAFKA_NONE;
    }
    /* The name is parsed as the setting's users parse it, which trims it. */
    static const struct setting_def NAME = {.name = "", .type = SETTING_STRING, .unit = ""};
    struct setting_value value;
    if (topic.size > 0 &&
        setting_parse(&NAME, wire_str_dup(&request->arena, topic), &value, NULL) == ERR_NONE) {
        topic = wire_str(arena_strdup(&request->arena, value.string));
        setting_value_free(&value);
    }
    return topic.size <= 0 || api_is_allowed(request, ACL_ALTER_CONFIGS, ACL_TOPIC, topic)
               ? KAFKA_NONE
               : api_authorize(request, ACL_WRITE, ACL_TOPIC, topic);
}

enum kafka_error access_describe_config(struct request *request, void *element)
{
    const struct describe_configs_request_resource *resource = element;
    return authorize_config(request, ACL_DESCRIBE_CONFIGS, resource->resource_type,
                            resource->resource_name);
}

enum kafka_error access_replace_config(struct request *request, void *element)
{
    const struct alter_configs_request_resource *resource = element;
    enum kafka_error error = authorize_config(request, ACL_ALTER_CONFIGS, resource->resource_type,
                                              resource->resource_name);
    for (int32_t i = 0; i < resource->configs.count && error == KAFKA_NONE; i++) {
        const struct alter_configs_request_config *config = &resource->configs.items[i];
        error =
            authorize_dead_letters(request, resource->resource_type, config->name, config->value);
    }
    return error;
}

enum kafka_error access_alter_config(struct request *request, void *element)
{
    const struct incremental_alter_configs_request_resource *resource = element;
    bool is_controller_logger = resource->resource_type == API_BROKER_LOGGER &&
                                request->context.listener == API_CONTROLLER &&
                                request->envelope == NULL;
    enum kafka_error error =
        authorize_config(request, is_controller_logger ? ACL_CLUSTER_ACTION : ACL_ALTER_CONFIGS,
                         resource->resource_type, resource->resource_name);
    for (int32_t i = 0; i < resource->configs.count && error == KAFKA_NONE; i++) {
        const struct incremental_alter_configs_request_config *config = &resource->configs.items[i];
        if (config->config_operation != CONFIG_DELETE) {
            error = authorize_dead_letters(request, resource->resource_type, config->name,
                                           config->value);
        }
    }
    return error;
}

/* Kafka requires Read, although the response has no records. A user who monitors the cluster must
 * be able to find a hanging transaction without access to its records. */
enum kafka_error access_describe_producers(struct request *request, void *element)
{
    const struct describe_producers_request_topic *topic = element;
    bool monitors = api_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME) &&
                    api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic->name) &&
                    !api_is_denied(request, ACL_READ, ACL_TOPIC, topic->name);
    return monitors ? KAFKA_NONE : api_authorize(request, ACL_READ, ACL_TOPIC, topic->name);
}

bool access_creates_mirror(const struct request *request UNUSED, const void *element)
{
    const struct create_topics_request_topic *topic = element;
    return ARRAY_ANY(config, topic->configs.items, topic->configs.count,
                     wire_str_is(config->name, MIRROR_SOURCE_SETTING));
}

bool access_alters_mirror(const struct request *request UNUSED, const void *element)
{
    const struct incremental_alter_configs_request_resource *resource = element;
    return resource->resource_type == IMAGE_RESOURCE_TOPIC &&
           ARRAY_ANY(config, resource->configs.items, resource->configs.count,
                     wire_str_is(config->name, MIRROR_SOURCE_SETTING));
}

bool access_commits_as_mirror(const struct request *request, const void *element UNUSED)
{
    return ((const struct offset_commit_request *)request->body)->mirror != NULL;
}

bool access_resets_as_mirror(const struct request *request UNUSED, const void *element)
{
    const struct alter_share_group_offsets_request_topic *topic = element;
    return topic->mirrored_partitions.count > 0;
}

/* A client that may describe a topic learns that it does not exist, even without Delete. */
enum kafka_error access_delete_topic_name(struct request *request, void *element)
{
    struct wire_str name = *(struct wire_str *)element;
    enum kafka_error error = api_authorize(request, ACL_DELETE, ACL_TOPIC, name);
    if (error == KAFKA_NONE) {
        return api_authorize(request, ACL_DESCRIBE, ACL_TOPIC, name);
    }
    bool is_known_absent = api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, name) &&
                           api_topic(request->api->image, name, NULL) == NULL;
    return is_known_absent ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : error;
}

enum kafka_error access_delete_topic(struct request *request, void *element)
{
    struct delete_topics_request_topic *requested = element;
    if (requested->name.size >= 0) {
        /* The controller rejects an element that has both a name and an id. */
        return access_delete_topic_name(request, &requested->name);
    }
    const struct image_topic *topic = image_topic_by_id(request->api->image, &requested->topic_id);
    if (topic == NULL) {
        return KAFKA_UNKNOWN_TOPIC_ID;
    }
    struct wire_str name = wire_str(arena_strdup(&request->arena, topic->name));
    enum kafka_error error = api_authorize(request, ACL_DELETE, ACL_TOPIC, name);
    if (error != KAFKA_NONE && api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, name)) {
        requested->name = name; /* The error result repeats this name. */
    }
    return error;
}

/* Only a client with DescribeConfigs receives the configuration of a new topic (KIP-525). */
void access_hide_topic_configs(struct request *request, void *message)
{
    struct create_topics_response *response = message;
    FOR_EACH_MUTABLE(topic, response->topics.items, response->topics.count) {
        if (topic->error_code == KAFKA_NONE &&
            !api_is_allowed(request, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, topic->name)) {
            topic->topic_config_error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
            topic->num_partitions = -1;
            topic->replication_factor = -1;
            topic->configs.count = 0;
        }
    }
}

/* A client that may undelete and purge every topic also sees all of them. */
void access_hide_deleted_topics(struct request *request, void *message)
{
    struct list_deleted_topics_response *response = message;
    if (api_is_allowed(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return;
    }
    int32_t count = 0;
    FOR_EACH_MUTABLE(topic, response->topics.items, response->topics.count) {
        if (api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
            topic->borrowers = topic->source = wire_str("");
            response->topics.items[count++] = *topic;
        }
    }
    response->topics.count = count;
}

/* This serves the Describe API of every group type. */
void access_group_operations(struct request *request, void *message)
{
    const struct wire_message *schema = wire_api_of(request->header.api_key)->response;
    struct wire_value groups =
        wire_value_field(wire_value_of(schema, wire_message_max(schema), message), "groups");
    for (int32_t i = 0; i < wire_value_count(groups); i++) {
        struct wire_value group = wire_value_item(groups, i);
        int32_t *operations = wire_value_field(group, "authorized_operations").at;
        *operations =
            api_authorized_operations(request, *operations != INT32_MIN, ACL_GROUP,
                                      wire_value_name(wire_value_field(group, "group_id")));
    }
}
