/* Private declarations of the tier module. */
#ifndef BROKER_TIER_TIER_INTERNAL_H
#define BROKER_TIER_TIER_INTERNAL_H

#include "broker/config/broker_config.h"
#include "broker/tier/tier.h"

struct tiered_partition {
    struct tier *tier;
    /* The replica's log. NULL once the replica is detached; the struct remains while the partition
     * has work in progress. */
    struct log *log;
    const struct tiered_replica_ops *ops;
    void *replica;
    struct remote_log *remote; /* Has the topic's name and id, and the partition. */
};

struct tier {
    struct env *env;
    struct tier_config config;
    struct object_store *store;
    struct remote_metadata *metadata;
    struct list tasks; /* All unfinished jobs, as struct env_task. */
};

/* Every task in tier->tasks calls this from its `finished` callback, so that tier_stop() can end.
 */
void tier_task_ended(struct tier *tier);

#endif
