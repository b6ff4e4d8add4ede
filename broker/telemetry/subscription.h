/* Combines the client metrics subscriptions that apply to one client (KIP-714; Kafka's
 * ClientMetricsManager). The result depends only on the image and the client, so every broker
 * computes the same one. The functions may run on a worker, with a clone of the image. */
#pragma once

#include "broker/config/subscription_config.h"

struct image;
struct uuid;

struct telemetry_subscription {
    int32_t id; /* Changes with the metrics and the interval. */
    int32_t interval_ms;
    struct setting_list metrics; /* Sorted and distinct; only "*" if any subscription has that. */
};

bool telemetry_subscriptions_exist(const struct image *image);
/* The metrics are allocated from `arena`. */
struct telemetry_subscription telemetry_subscription_of(const struct image *image,
                                                        const struct uuid *instance_id,
                                                        const char *const client[CLIENT_SELECTORS],
                                                        struct arena *arena);
