/* The life cycle of a tiered partition. */
#include "broker/tier/tier_internal.h"

struct tiered_partition *tiered_partition_attach(struct tier *tier, const char *topic,
                                                 const struct uuid *topic_id, int32_t partition,
                                                 struct log *log,
                                                 const struct tiered_replica_ops *ops,
                                                 void *replica)
{
    (void)topic;
    (void)topic_id;
    (void)partition;
    struct tiered_partition *tiered = mem_alloc(sizeof *tiered);
    *tiered = (struct tiered_partition){.tier = tier, .log = log, .ops = ops, .replica = replica};
    return tiered;
}

void tiered_partition_detach(struct tiered_partition *partition)
{
    mem_free(partition);
}

void tiered_partition_wake(struct tiered_partition *partition)
{
    (void)partition;
}

struct tiered_partition_status tiered_partition_status(const struct tiered_partition *partition)
{
    (void)partition;
    return (struct tiered_partition_status){.remote_end_offset = -1, .failure.since_ms = -1};
}
