/* Reads how far each replica's log reaches in partitions that have no leader. It uses only Kafka's
 * APIs, and transfers no records. */
#pragma once

#include "console/core/engine/action_query.h"

/* Offsets and epochs are -1 if they are unknown. */
struct replica_log {
    int32_t broker;
    bool is_live;
    enum kafka_error error; /* Why a live broker did not report the end offset, as a Kafka code. */
    int64_t end_offset;
    int64_t high_watermark;
    int32_t last_epoch; /* Of the last record. Reading it takes the Read right on the topic. */
    int64_t last_epoch_offset; /* The first offset of that epoch. */
    int32_t search_from;       /* The epochs that remain to be tested, inclusive. */
    int32_t search_to;
};

struct partition_logs {
    const char *topic;
    int32_t partition;
    int64_t leader_epoch;
    struct replica_log *logs; /* In assignment order. */
    int count;
};

/* Returns the unread logs of `p`, allocated in q->arena. */
struct partition_logs replica_logs_of(struct action_query *q, const struct model *m,
                                      const struct model_partition *p);
/* Sends the requests that fill in the logs. `partitions` must be in q->arena. */
void replica_logs_read(struct action_query *q, const struct model *m,
                       struct partition_logs *partitions, int count);

/* Returns the log on `broker`, or NULL. */
struct replica_log *replica_logs_find(const struct partition_logs *p, int64_t broker);
/* Returns true if `a` is more complete than `b`, by the rule of barnabasd's controller (KIP-966).
 */
bool replica_logs_is_better(const struct partition_logs *p, const struct replica_log *a,
                            const struct replica_log *b);
/* Returns the most offsets that a live replica discards if `leader` is elected. It is a lower bound
 * if the logs diverged more than one epoch ago. */
int64_t replica_logs_count_discarded(const struct partition_logs *p,
                                     const struct replica_log *leader);
