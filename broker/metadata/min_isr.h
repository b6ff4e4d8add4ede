/* The rule that enough replicas must remain, for the controller and for partition leaders. */
#pragma once

#include "common/base/prelude.h"

/* Returns how many ISR members a partition needs to accept acks=all writes: min.insync.replicas,
 * capped at the number of replicas. A member that is only suspected of a failure may leave the ISR
 * if this many remain. Source: Kafka's Partition.effectiveMinIsr. */
static inline int32_t min_isr_required(int32_t min_insync_replicas, int32_t replica_count)
{
    return min_insync_replicas < replica_count ? min_insync_replicas : replica_count;
}
