#include "broker/server/tiered_topics.h"

#include <string.h>
#include <strings.h>

#include "broker/server/server_internal.h"

#define TIERED_CONFIG "remote.storage.enable"

/* Kafka's ConfigDef ignores the case of a boolean and the white space around it. */
static bool is_true(struct wire_str value)
{
    while (value.size > 0 && (unsigned char)value.data[0] <= ' ') {
        value.data++;
        value.size--;
    }
    while (value.size > 0 && (unsigned char)value.data[value.size - 1] <= ' ') {
        value.size--;
    }
    return value.size == 4 && strncasecmp(value.data, "true", 4) == 0;
}

static bool is_tiered(const struct image_configs *configs)
{
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        if (strcmp(configs->items[i].key, TIERED_CONFIG) == 0) {
            return configs->type == IMAGE_RESOURCE_TOPIC &&
                   is_true(wire_str(configs->items[i].value));
        }
    }
    return false;
}

/* Counts a tiered topic, and also lists it if the request has an array of resources. */
static bool add_if_tiered(void *ctx, const struct image_configs *configs)
{
    struct describe_configs_request *request = ctx;
    if (!is_tiered(configs)) {
        return true;
    }
    if (request->resources.items != NULL) {
        request->resources.items[request->resources.count] =
            (struct describe_configs_request_resource){.resource_type = IMAGE_RESOURCE_TOPIC,
                                                       .resource_name = wire_str(configs->name)};
    }
    request->resources.count++;
    return true;
}

struct describe_configs_request
tiered_topics_request(const struct broker *broker, const struct image *image, struct arena *arena)
{
    struct describe_configs_request request = {0};
    if ((broker->settings->roles & BROKER_ROLE_BROKER) &&
        !settings_bool(broker->settings->values, "remote.log.storage.system.enable")) {
        image_each_configs(image, add_if_tiered, &request);
    }
    if (request.resources.count == 0) {
        return request;
    }
    request.resources.items =
        arena_array(arena, (size_t)request.resources.count, sizeof *request.resources.items);
    request.resources.count = 0;
    image_each_configs(image, add_if_tiered, &request);
    struct wire_str *key = arena_alloc(arena, sizeof *key);
    *key = wire_str(TIERED_CONFIG);
    for (int32_t i = 0; i < request.resources.count; i++) {
        request.resources.items[i].configuration_keys.items = key;
        request.resources.items[i].configuration_keys.count = 1;
    }
    return request;
}

bool tiered_topics_are_gone(const struct describe_configs_request *request,
                            const struct describe_configs_response *response)
{
    bool gone = response->results.count == request->resources.count;
    for (int32_t i = 0; gone && i < response->results.count; i++) {
        const struct describe_configs_response_result *result = &response->results.items[i];
        gone = result->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION ||
               (result->error_code == KAFKA_NONE && result->configs.count == 1 &&
                !is_true(result->configs.items[0].value));
    }
    return gone;
}

bool tiered_topics_in_delta(const struct image *image, const struct image_delta *delta)
{
    for (size_t i = 0; i < delta->configs_count; i++) {
        if (is_tiered(image_configs(image, delta->configs[i]->type, delta->configs[i]->name))) {
            return true;
        }
    }
    return false;
}

bool tiered_topics_require_none(struct broker *broker, const struct image *image,
                                const char *source)
{
    struct arena arena = {0};
    struct describe_configs_request tiered = tiered_topics_request(broker, image, &arena);
    int32_t count = tiered.resources.count;
    if (count > 0) {
        server_fail(broker, BROKER_EXIT_REFUSED,
                    "%s has the tiered topic %s%s (" TIERED_CONFIG
                    "=true), but tiered storage is not enabled on this broker. Set "
                    "remote.log.storage.system.enable=true and the cluster's rsm.config.* "
                    "settings. To stop using tiered storage, first set " TIERED_CONFIG
                    "=false and remote.log.delete.on.disable=true on each tiered topic, which "
                    "deletes its remote records",
                    source, tiered.resources.items[0].resource_name.data,
                    count > 1 ? arena_printf(&arena, " and %d more", count - 1) : "");
    }
    arena_free(&arena);
    return count == 0;
}
