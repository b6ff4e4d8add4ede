#include "console/features/records/scan/topic_limits.h"

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

struct describe_configs_request *topic_limits_request(struct arena *arena, const char *topic)
{
    struct describe_configs_request *body = arena_alloc(arena, sizeof *body);
    *ITEMS_NEW(arena, body->resources, 1) = (struct describe_configs_request_resource){
        CONFIG_RESOURCE_TOPIC, wire_str(topic), {NULL, -1}};
    return body;
}

static char *config_value(const struct describe_configs_response_result *topic, const char *name,
                          char out[TEXT_MAX])
{
    out[0] = '\0';
    for (int32_t i = 0; topic != NULL && i < topic->configs.count; i++) {
        const struct describe_configs_response_config *c = &topic->configs.items[i];
        if (wire_str_is(c->name, name) && c->value.size > 0) {
            text_add(out, "%.*s", (int)c->value.size, c->value.data);
        }
    }
    return out;
}

static int64_t config_limit(const struct describe_configs_response_result *topic, const char *name)
{
    char text[TEXT_MAX];
    int64_t limit = strtoll(config_value(topic, name, text), NULL, 10);
    return text[0] == '\0' || limit < 0 ? INT64_MAX : limit;
}

enum kafka_error topic_limits_read(const struct describe_configs_response *response,
                                   struct topic_limits *out)
{
    char text[TEXT_MAX];
    const struct describe_configs_response_result *topic =
        response != NULL && response->results.count == 1 ? response->results.items : NULL;
    config_value(topic, "cleanup.policy", text);
    out->is_compacted = strstr(text, "compact") != NULL;
    out->retention_ms =
        strstr(text, "delete") != NULL ? config_limit(topic, "retention.ms") : INT64_MAX;
    out->retention_bytes =
        strstr(text, "delete") != NULL ? config_limit(topic, "retention.bytes") : INT64_MAX;
    out->before_max_ms = config_limit(topic, "message.timestamp.before.max.ms");
    out->after_max_ms = config_limit(topic, "message.timestamp.after.max.ms");
    /* Before KIP-937, one setting limited both directions. Until 4.0 it is their default. */
    int64_t difference_ms = config_limit(topic, "message.timestamp.difference.max.ms");
    out->before_max_ms = out->before_max_ms == INT64_MAX ? difference_ms : out->before_max_ms;
    out->after_max_ms = out->after_max_ms == INT64_MAX ? difference_ms : out->after_max_ms;
    out->max_message_bytes = config_limit(topic, "max.message.bytes");
    out->uses_append_time =
        strcmp(config_value(topic, "message.timestamp.type", text), "LogAppendTime") == 0;
    return topic != NULL ? topic->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
}
