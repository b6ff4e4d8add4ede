/* Estimates the memory that topics take on each node. Every node keeps the metadata of all topics,
 * and a broker also keeps its replicas. All results are in bytes. Threading is as in image.h. */
#pragma once

#include "broker/metadata/image.h"

/* A node registers its capacity, in MiB, as the highest level of this private feature. Controllers
 * of every release, and Kafka's, store a registration's features, so it survives any failover. */
#define TOPIC_MEMORY_FEATURE "barnabas.topic.memory"

/* The metadata of one topic, partition or topic config. A NULL `value` costs nothing. */
int64_t topic_memory_of_topic(const char *name);
int64_t topic_memory_of_partition(int32_t replica_count);
int64_t topic_memory_of_config(const char *value);
/* A replica on its broker. */
int64_t topic_memory_of_replica(const char *topic);
/* A held deleted topic with `part_count` stored parts, on a node with `replica_count` of its
 * replicas. */
int64_t topic_memory_of_held(int32_t name_bytes, int32_t part_count, int32_t replica_count);

/* Returns the sum of the live topics for a node, without a scan. */
int64_t topic_memory_used(const struct image *image, int32_t node_id);
/* Returns the capacity in a registration, or 0 if it has none, as for Kafka. */
int64_t topic_memory_capacity(const struct image_feature_range *features, int32_t count);

/* The appliers of records keep the sums with this. `before` or `after` may be NULL. */
void topic_memory_update(struct image *image, const char *topic,
                         const struct image_partition *before, const struct image_partition *after);
