/* The settings that decide whether a topic accepts a copied record, and how long it keeps it. */
#pragma once

#include "common/wire/messages/describe_configs.h"

/* Each limit is INT64_MAX if there is none or it is unknown. */
struct topic_limits {
    int64_t retention_ms;
    int64_t before_max_ms;
    int64_t after_max_ms;
    int64_t max_message_bytes;
    int64_t retention_bytes;
    bool is_compacted;
    bool uses_append_time;
};

/* Returns a DescribeConfigs request, allocated in `arena`. It borrows `topic`. */
struct describe_configs_request *topic_limits_request(struct arena *arena, const char *topic);
/* Reads the response to that request, which may be NULL. Always fills in `out`, and returns the
 * topic's error code, or UNKNOWN_SERVER_ERROR if the response lacks the topic. */
enum kafka_error topic_limits_read(const struct describe_configs_response *response,
                                   struct topic_limits *out);
