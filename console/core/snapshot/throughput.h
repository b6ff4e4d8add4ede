/* Produce rates of topics, brokers and the cluster, without replication traffic.
 *
 * The Kafka protocol reports no rates. The record rate is the growth of the logs, so it
 * includes transaction markers and aborted records. The byte rate is an estimate, and should be
 * shown as one: the record rate times the stored (compressed) bytes per offset. A leader that has
 * DescribeStatistics counts the bytes instead. */
#pragma once

#include "console/core/snapshot/field_value.h"

struct model_partition;
struct model_topic;

struct model_throughput {
    struct field_value rate_milli; /* Thousandths of a record per second. */
    struct field_value bytes_in;   /* Per second, from producers. */
    struct field_value bytes_out;  /* Per second, to consumers. Apache Kafka does not report it. */
};

struct model_throughput model_partition_throughput(const struct model_partition *p);
struct model_throughput model_topic_throughput(const struct model_topic *t);
/* Sums the partitions that `broker` leads, or all partitions for MODEL_NO_BROKER. This visits every
 * partition, so call it when a view loads and not for every cell. */
struct model_throughput model_broker_throughput(const struct model *m, int32_t broker);
