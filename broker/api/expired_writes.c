#include "broker/api/expired_writes.h"

#include "broker/api/handlers.h"
#include "broker/api/request_metrics.h"

enum { MINUTE_MS = 60000, DAY_MS = 86400000 };

void expired_writes_count(const struct request *request, const struct uuid *topic_id,
                          int64_t age_ms)
{
    const struct image_topic *topic = image_topic_by_id(request->api->image, topic_id);
    const struct client_entry *client =
        client_is_listed(&request->counted_as) ? request->counted_as.entry : nullptr;
    if (topic == nullptr ||
        (client != nullptr && !client->is_shared && str_equal(client->software.name, "barnabas"))) {
        return;
    }
    /* In seconds, today's time is less than a thousandth of what it is in milliseconds. */
    int64_t now_ms = env_timestamp_ms(request->api->env);
    bool is_in_seconds = llabs((now_ms - age_ms) - now_ms / 1000) <= DAY_MS / 1000;
    bool counts_days = age_ms >= INT64_C(2) * DAY_MS;
    struct err_text detail;
    if (is_in_seconds) {
        err_set(&detail, "the timestamps are in seconds, not in milliseconds");
    } else {
        err_set(&detail, "the timestamps are %lld %s old",
                (long long)(age_ms / (counts_days ? DAY_MS : MINUTE_MS)),
                counts_days ? "days" : "minutes");
    }
    request_metrics_failure(request, (struct client_failure){.kind = CLIENT_FAILURE_EXPIRED_WRITE,
                                                             .resource_type = ACL_TOPIC,
                                                             .object = wire_str(topic->name),
                                                             .error = "retention.ms",
                                                             .detail = detail.text});
}
