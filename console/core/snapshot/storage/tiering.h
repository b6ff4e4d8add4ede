/* Tiered storage (KIP-405). The size of a replica covers only its local log, which may begin long
 * after the log start offset. Apache Kafka reveals the offsets at which the two parts meet; sizes
 * and failures come from DescribeStatistics. */
#pragma once

#include "console/core/snapshot/field_value.h"

/* IsInternal is false for this topic, but the remote records of all topics depend on it. */
#define TIERING_METADATA_TOPIC "__remote_log_metadata"

/* A failure that no success has followed yet. */
struct tiering_failure {
    int64_t since_ms ROW(1, FIELD_TIME); /* 0 if there is no failure. */
    const char *message ROW(2);          /* NULL if it is unknown. */
};

/* When a broker's new replicas skip the segments that are in remote storage (KIP-1023). */
enum tiering_skip {
    TIERING_SKIP_NEVER,
    /* Kafka's AbstractFetcherThread skips only if its first fetch, of offset 0, fails. */
    TIERING_SKIP_UNLESS_AT_ZERO,
    TIERING_SKIP_ALWAYS
};

/* The leader's view of a partition of a tiered topic. */
struct partition_tiering {
    int64_t local_start_offset ROW(1, MODEL_UNKNOWN);
    /* The offset after the last copied one, or MODEL_NONE. */
    int64_t remote_end_offset ROW(2, MODEL_UNKNOWN);
    int64_t high_watermark ROW(3, MODEL_UNKNOWN); /* When those offsets were listed. */
    int64_t remote_bytes ROW(4, MODEL_UNKNOWN);
    /* Of the segments that are not copied, with the active one. */
    int64_t local_only_bytes ROW(5, MODEL_UNKNOWN);
    int64_t copy_lag_bytes ROW(6, MODEL_UNKNOWN); /* The same without the active segment. */
    struct tiering_failure failure ROW(7);
};

/* Returns the partition's state, or a placeholder with unknown values. Never returns NULL. */
const struct partition_tiering *tiering_of(const struct model_partition *p);
/* Returns the partition's writable state, allocating it on first use. */
struct partition_tiering *tiering_set(struct model *draft, struct model_partition *p);
bool tiering_applies(const struct model_partition *p);
bool tiering_is_used(const struct model *m);

/* Returns the first offset of the leader's local log, whether or not the topic is tiered. */
int64_t tiering_local_start(const struct model_partition *p);
/* Estimates the size of `count` offsets from the leader's local log. May return MODEL_UNKNOWN. */
int64_t tiering_bytes_of_offsets(const struct model_partition *p, int64_t count);
/* Returns the bytes that a new replica on `broker` copies from the leader, or MODEL_UNKNOWN. That
 * is the leader's local log, or with follower.fetch.last.tiered.offset.enable (KIP-1023) the part
 * of it that is not in remote storage. Without DescribeStatistics, that part is an estimate. */
int64_t tiering_bytes_to_copy(const struct model *m, const struct model_partition *p,
                              int32_t broker);

/* Sums over a topic's partitions. They are MODEL_NONE unless the topic is tiered. */
struct tiering_totals {
    struct field_value remote_bytes;
    struct field_value copy_lag_bytes;
    int failing_count;
};

struct tiering_totals tiering_totals_of(const struct model_topic *t);

/* These are true once a failure has lasted for some seconds. */
bool tiering_partition_is_failing(const struct model_partition *p);
bool tiering_broker_is_failing(const struct model_broker *b);
