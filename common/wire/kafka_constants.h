/* The values that Kafka gives to some numeric fields of its requests. */
#pragma once

/* The special timestamps of ListOffsets. Source: Kafka's ListOffsetsRequest. */
enum {
    TIMESTAMP_LATEST = -1,
    TIMESTAMP_EARLIEST = -2,
    TIMESTAMP_MAX = -3,                    /* KIP-734 */
    TIMESTAMP_EARLIEST_LOCAL = -4,         /* KIP-405 */
    TIMESTAMP_LATEST_TIERED = -5,          /* KIP-1005 */
    TIMESTAMP_EARLIEST_PENDING_UPLOAD = -6 /* KIP-1023 */
};

/* The replica ids of clients. A follower answers the ListOffsets request of a debugging client. */
enum { REPLICA_ID_CONSUMER = -1, REPLICA_ID_DEBUGGING = -2 };

/* The endpoint types of DescribeCluster (KIP-919). */
enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2 };

/* The resource types of DescribeConfigs and of the requests that alter configs. */
enum config_resource {
    CONFIG_RESOURCE_TOPIC = 2,
    CONFIG_RESOURCE_BROKER = 4,
    CONFIG_RESOURCE_LOGGERS = 8,
    CONFIG_RESOURCE_SUBSCRIPTION = 16, /* To client metrics (KIP-714). */
    CONFIG_RESOURCE_GROUP = 32
};
