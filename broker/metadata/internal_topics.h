/* The table of Kafka's internal topics, which hold the state of the coordinators. */
#pragma once

#include "common/wire/wire.h"

struct image;

/* The values are the key types of FindCoordinator. */
enum coordinator_type { COORDINATOR_GROUP, COORDINATOR_TRANSACTION, COORDINATOR_SHARE };
enum { INTERNAL_TOPIC_COUNT = 3, INTERNAL_TOPIC_CONFIGS_MAX = 7 };

/* A topic config with which the topic is created: a fixed value, that of a broker setting, or else
 * the safe value of common/wire/state_topic.h. */
struct internal_topic_config {
    const char *name;
    const char *value;
    const char *setting;
};

struct internal_topic {
    enum coordinator_type type;
    const char *name;
    const char *keys;     /* What is mapped to its partitions, for messages: "groups". */
    const char *contents; /* What is lost with it, for messages: "committed offsets". */
    const char *partitions_setting;
    const char *replication_factor_setting;
    struct internal_topic_config
        configs[INTERNAL_TOPIC_CONFIGS_MAX]; /* Unused ones have no name. */
};

/* Indexed by enum coordinator_type. */
extern const struct internal_topic internal_topics[INTERNAL_TOPIC_COUNT];

/* The topic for the metadata of remote segments (KIP-405). It is created like an internal topic,
 * but it has no coordinator, and clients see an ordinary topic, as in Kafka. */
#define REMOTE_LOG_METADATA_TOPIC "__remote_log_metadata"
extern const struct internal_topic remote_log_metadata_topic;

/* The topics that brokers create for themselves: the internal ones, and then the one above. */
enum { BROKER_TOPIC_COUNT = INTERNAL_TOPIC_COUNT + 1 };
const struct internal_topic *broker_topic_at(int index);
/* Returns -1 for any other topic. */
int broker_topic_index_of(const char *name);

/* Returns NULL if the topic is not internal. */
const struct internal_topic *internal_topic_by_name(const char *name);
/* Returns the partition that stores a key, computed as in Kafka: Utils.abs(key.hashCode()) % count.
 * `count` must be positive. */
int32_t coordinator_partition_for(struct wire_str key, int32_t count);
/* Returns the broker that coordinates a key, or -1 if the topic or the leader is missing. */
int32_t internal_topic_coordinator(const struct internal_topic *topic, const struct image *image,
                                   struct wire_str key);
