/* The table of the reasons for which self-healing moves replicas. */
#include "broker/controller/healing/healing_internal.h"

/* A broker with less than this fraction of the mean number of replicas counts as new. It need not
 * be empty, because topics may have been created since it joined. */
enum { NEW_BROKER_DIVISOR = 4 };

static enum cause find_absence(const struct healing *healing UNUSED,
                               const struct healing_broker *broker)
{
    return broker->replica_count > 0 ? broker->absence : CAUSE_NONE;
}

static enum cause find_rack_violation(const struct healing *healing,
                                      const struct healing_broker *broker UNUSED)
{
    return healing->has_rack_violation ? CAUSE_PLACEMENT : CAUSE_NONE;
}

static enum cause find_full_disk(const struct healing *healing,
                                 const struct healing_broker *broker UNUSED)
{
    return healing->has_full_disk ? CAUSE_PLACEMENT : CAUSE_NONE;
}

/* A broker counts as new if it has under a quarter of the mean number of replicas. */
static enum cause find_new_broker(const struct healing *healing,
                                  const struct healing_broker *broker)
{
    bool is_new = (int64_t)broker->replica_count * NEW_BROKER_DIVISOR < healing->mean_replica_count;
    return is_new && broker->is_usable ? CAUSE_PLACEMENT : CAUSE_NONE;
}

static enum cause find_missing_replica(const struct healing *healing,
                                       const struct healing_broker *broker UNUSED)
{
    return healing->has_missing_replica ? CAUSE_PLACEMENT : CAUSE_NONE;
}

static const struct trigger triggers[HEALING_TRIGGER_COUNT] = {
    [HEALING_REBUILD] = {.placement = PLACEMENT_VACATE,
                         .rule = "to replace a lost replica",
                         .find_cause = find_absence},
    [HEALING_DRAIN] = {.placement = PLACEMENT_VACATE, .rule = "to empty the broker"},
    [HEALING_RACK] = {.placement = PLACEMENT_RACKS,
                      .rule = "to spread the partition over the racks",
                      .find_cause = find_rack_violation,
                      .reason = "some partitions are not spread over the racks",
                      .awaits_stable_brokers = true},
    [HEALING_DISK] = {.placement = PLACEMENT_DISKS,
                      .rule = "to free disk space",
                      .find_cause = find_full_disk,
                      .reason = "a disk has exceeded self.healing.disk.threshold.percent",
                      .settle_ms = 90000},
    [HEALING_FILL] = {.placement = PLACEMENT_FILL,
                      .rule = "to give the broker its share",
                      .find_cause = find_new_broker,
                      .reason = "the broker has less than its share of the replicas",
                      .awaits_stable_brokers = true},
    [HEALING_REBALANCE] = {.placement = PLACEMENT_BYTES, .rule = "to even out the brokers' data"},
    [HEALING_GROW] = {.placement = PLACEMENT_REPLICATION_FACTOR,
                      .rule = "to reach the default replication factor",
                      .find_cause = find_missing_replica,
                      .reason = "some topics got too few replicas when there were fewer brokers"},
};

const struct trigger *trigger_of(enum healing_trigger trigger)
{
    ASSERT(trigger < HEALING_TRIGGER_COUNT);
    return &triggers[trigger];
}

bool trigger_vacates(enum healing_trigger trigger)
{
    return trigger_of(trigger)->placement == PLACEMENT_VACATE;
}

bool trigger_balances(enum healing_trigger trigger)
{
    return trigger == HEALING_FILL || trigger == HEALING_REBALANCE;
}
