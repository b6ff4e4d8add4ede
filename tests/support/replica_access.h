/* Access to the replicas of a broker that only tests need. */
#pragma once

#include "broker/replica/replica_internal.h"

DEFINE_ORDER(compare_replica_names, struct replica *, strcmp((*a)->topic, (*b)->topic),
             (*a)->key.partition - (*b)->key.partition)

/* Calls `each` for every replica, sorted by topic name and partition. */
static inline void replicas_each(struct replica_manager *manager,
                                 void (*each)(void *ctx, struct replica *replica), void *ctx)
{
    size_t count = manager->count;
    AUTO_FREE struct replica **sorted = mem_array(count, sizeof(struct replica *));
    size_t n = 0;
    for (struct replica *replica = manager->first; replica != NULL; replica = replica->next) {
        sorted[n++] = replica;
    }
    qsort(sorted, n, sizeof(struct replica *), compare_replica_names);
    for (size_t i = 0; i < n; i++) {
        each(ctx, sorted[i]);
    }
}

/* Returns how often the replica was recreated empty because it was unreadable. Each time, it loses
 * its records and its high watermark. */
static inline int32_t replica_recreate_count(const struct replica *replica)
{
    return replica->recreate_count;
}
