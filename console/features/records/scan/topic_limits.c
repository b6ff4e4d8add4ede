#include "console/features/records/scan/topic_limits.h"

#include "console/base/text_format.h"
#include "console/client/admin/configs.h"

static int64_t config_limit(const struct admin_resource *topic, const char *name)
{
    int64_t limit = strtoll(text_or(admin_config_value(topic, name), "-1"), NULL, 10);
    return limit < 0 ? INT64_MAX : limit;
}

enum kafka_error topic_limits_read(const struct admin_configs *configs, struct topic_limits *out)
{
    const struct admin_resource *topic = configs->items;
    const char *policy = text_or(admin_config_value(topic, "cleanup.policy"), "");
    out->is_compacted = strstr(policy, "compact") != NULL;
    out->retention_ms =
        strstr(policy, "delete") != NULL ? config_limit(topic, "retention.ms") : INT64_MAX;
    out->retention_bytes =
        strstr(policy, "delete") != NULL ? config_limit(topic, "retention.bytes") : INT64_MAX;
    out->before_max_ms = config_limit(topic, "message.timestamp.before.max.ms");
    out->after_max_ms = config_limit(topic, "message.timestamp.after.max.ms");
    /* Before KIP-937, one setting limited both directions. Until 4.0 it is their default. */
    int64_t difference_ms = config_limit(topic, "message.timestamp.difference.max.ms");
    out->before_max_ms = out->before_max_ms == INT64_MAX ? difference_ms : out->before_max_ms;
    out->after_max_ms = out->after_max_ms == INT64_MAX ? difference_ms : out->after_max_ms;
    out->max_message_bytes = config_limit(topic, "max.message.bytes");
    out->uses_append_time =
        str_equal(admin_config_value(topic, "message.timestamp.type"), "LogAppendTime");
    return admin_entry_at(&configs->result, 0).code;
}
