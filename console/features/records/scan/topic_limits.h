/* The settings that decide whether a topic accepts a copied record, and how long it keeps it. */
#pragma once

#include "console/client/admin/configs.h"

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

/* Reads the result of admin_describe_resource(). Always fills in `out`, and returns the error. */
enum kafka_error topic_limits_read(const struct admin_configs *configs, struct topic_limits *out);
