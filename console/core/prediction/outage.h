/* Predicts what the sudden loss of some nodes would do to the partitions and the metadata quorum.
 * The `restart?` column, `broker check`, `cluster what-if` and `cluster restart` all use it.
 *
 * A broker that does not respond to the console counts as lost already, although it may still be in
 * the ISR. If several nodes could take over a role, the one with the worst links is assumed.
 * Source: KIP-966; Kafka's PartitionChangeBuilder and Partition.effectiveMinIsr. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* The data from which a prediction is made, with one bit per enum model_part_id. */
enum { OUTAGE_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_QUORUM };

#define OUTAGE_FENCING_TEXT "the next controller may fence a running broker"

/* The loss of some brokers or controllers. It borrows the snapshot and the node ids. */
struct outage {
    const struct model *model;
    const int32_t *nodes;
    int node_count;
    int voters_left;   /* The dependable voters among the other nodes. */
    bool loses_quorum; /* Then no leader can be elected, and no ISR can shrink. */
    bool has_unresponsive_brokers;
    /* The broken link that loses the quorum or, if that remains, keeps a broker from a possible
     * next controller. Otherwise NULL. */
    const struct model_link *controller_link;
};

/* From best to worst. Each effect makes writes fail or loses records. */
enum outage_effect {
    OUTAGE_NONE,
    OUTAGE_UNDER_MIN_ISR,
    OUTAGE_WRITES_TIME_OUT,  /* A lost replica stays in the ISR, because the quorum is lost. */
    OUTAGE_UNCLEAN_ELECTION, /* An out-of-sync replica becomes the leader. */
    OUTAGE_OFFLINE,
    OUTAGE_EFFECT_COUNT
};

struct outage_partition {
    /* OUTAGE_NONE also if the partition has a fault to which the outage adds nothing. */
    enum outage_effect effect;
    int in_sync_left;
    const struct model_link *link; /* A broken link that lowers in_sync_left, or NULL. */
    int64_t min_isr; /* min(min.insync.replicas, replicas); test it with model_known(). */
    bool is_known;   /* False if the effect depends on a min.insync.replicas that is unknown. */
    bool is_certain; /* Too few replicas stay in sync even if the unresponsive ones are running. */
};

/* Whether the nodes can stop now without making partitions or the quorum unavailable. */
struct outage_verdict {
    enum { OUTAGE_SAFE, OUTAGE_UNKNOWN, OUTAGE_UNSAFE } safety;
    int64_t read_ms;    /* When the oldest input to the conclusion was read, or 0. */
    char brief[48];     /* For a table cell: "yes" or "no: 3 at min ISR", with the age if stale. */
    char why[TEXT_MAX]; /* The reason in full. It may contain unsanitized text from the cluster. */
};

struct outage outage_of(const struct model *m, const int32_t *nodes, int count);
bool outage_includes(const struct outage *o, int32_t node);
/* Returns true if the broker responds now and is not one of the lost nodes. */
bool outage_spares(const struct outage *o, int32_t broker);

struct outage_partition outage_predict(const struct outage *o, const struct model_partition *p);
/* Appends " while node 1 cannot reach ..." if a broken link may contribute to `impact`. */
void outage_add_link_cause(const struct outage *o, const struct model_impact *impact,
                           char out[TEXT_MAX]);
/* Adds one partition's prediction to the totals. */
void outage_count(struct model_impact *impact, struct outage_partition predicted);
/* Returns the totals of all partitions. */
struct model_impact outage_impact(const struct outage *o);
/* Computes model_broker.stop for every broker. Called by model_derive(). */
void outage_derive(struct model *draft);

/* Returns why the outage may have effects that `impact` lacks, or NULL. */
const char *outage_find_doubt(const struct outage *o, const struct model_impact *impact);
struct outage_verdict outage_judge(const struct outage *o, const struct model_impact *impact);
/* Judges the loss of one broker from the totals in the snapshot. The other nodes that have a
 * planned outage or are in maintenance count as down. */
struct outage_verdict outage_judge_broker(const struct model *m, const struct model_broker *b);
/* Returns true, and appends the reason, if a broker or controller would not rejoin after a restart.
 */
bool outage_prevents_rejoin(const struct model *m, int32_t node, char why[TEXT_MAX]);

/* Returns what to append to a safe verdict if a node runs Apache Kafka, or "". */
const char *outage_link_remark(const struct model *m);

/* Returns a name for screens and JSON, such as "offline" or "under-min-isr". */
const char *outage_effect_name(enum outage_effect effect);
