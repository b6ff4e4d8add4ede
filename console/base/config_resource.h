/* The kinds of resources that have configs, as in Kafka's ConfigResource.Type. */
#pragma once

enum config_resource {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_LOGGERS = 8,
    CONFIG_RESOURCE_SUBSCRIPTION = 16, /* To client metrics (KIP-714). */
    CONFIG_RESOURCE_GROUP = 32
};
