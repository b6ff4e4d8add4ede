/* The rule that enough replicas must remain, for the controller and for partition leaders. */
#pragma once

#include "broker/metadata/image.h"

/* Returns how many ISR members a partition needs to accept writes: min.insync.replicas, capped at
 * the number of replicas. A member that is only suspected of a failure may leave the ISR if this
 * many remain. Source: Kafka's Partition.effectiveMinIsr. */
static inline int32_t min_isr_required(int32_t min_insync_replicas, int32_t replica_count)
{
    return min_insync_replicas < replica_count ? min_insync_replicas : replica_count;
}

/* Returns the number of replicas at which the controller caps min.insync.replicas. Unlike Kafka, it
 * leaves out those that a reassignment is adding. A partition with one replica and a minimum of 2
 * would otherwise refuse writes from the start of the copy to its end. */
static inline int32_t min_isr_controller_cap(const struct image_partition *partition)
{
    return MAX(partition->replicas.count - partition->adding.count, 1);
}

/* Returns the number of replicas at which the leader caps min.insync.replicas.
 *
 * The controllers of Kafka and 0.13.0 count the adding replicas. Suppose that brokers 2 and 3 are
 * being added to broker 1, with a minimum of 2, and that broker 2 joins the ISR and leaves it again
 * at offset 10. Such a controller puts broker 2 into the ELR. If broker 1 then committed offset 10
 * alone, a clean election of broker 2 would lose it. So while there is an ELR, the leader counts
 * as they do. */
static inline int32_t min_isr_leader_cap(const struct image_partition *partition)
{
    return partition->elr.count > 0 ? partition->replicas.count : min_isr_controller_cap(partition);
}
