/* Asks a partition's leader to hand over, and acts on its answer. Apache Kafka elects at once.
 *
 * Happy path: a PartitionChangeRecord carries the cause in a private tag, and later records repeat
 * it. The leader pauses, lets the whole ISR catch up, and answers with AlterPartition
 * (replica/leader/handover.c). The usual election then runs, and any candidate has every record.
 *
 * Failure modes:
 * - The leader aborts. A preferred election fails, a reassignment or an evacuation asks again, and
 *   a shutdown goes on with an ordinary election. Every answer leads to a record, whose partition
 *   epoch fences other copies of the request.
 * - The leader is silent. ElectLeaders and a shutdown have time limits, and a reassignment waits.
 * - The leader fails. Any change of leader ends the handover.
 * - The controller fails. Its successor needs nothing but the metadata. */
#include "broker/controller/partitions/handover.h"

#include "broker/controller/mixed_cluster.h"

/* These stay well within the broker's own limit (server/broker_lifecycle.c). */
enum { SHUTDOWN_WAIT_MS = 5000, SHUTDOWN_PARTITIONS_PER_MS = 10 };

static const struct {
    int precedence; /* A cause replaces one with a lower value. */
    const char *reason;
} causes[HANDOVER_CAUSES] = {[HANDOVER_EVACUATION] = {1, "handover for an evacuation"},
                             [HANDOVER_REASSIGNMENT] = {2, "handover for a reassignment"},
                             [HANDOVER_PREFERRED] = {3, "handover to the preferred leader"},
                             [HANDOVER_SHUTDOWN] = {4, "handover for a controlled shutdown"}};

bool handover_is_supported(const struct controller *controller)
{
    return mixed_cluster_find_kafka_node(controller) < 0;
}

void handover_request(struct partition_change *change, enum handover_cause cause)
{
    if (causes[cause].precedence > causes[change->handover].precedence) {
        change->handover = cause;
    }
}

bool handover_to_preferred(struct partition_change *change)
{
    const struct image_partition *partition = change->partition;
    int32_t preferred = partition->replicas.ids[0];
    if (partition->leader == NO_BROKER || partition->leader == preferred ||
        !ids_contain(partition->isr, preferred) || !election_may_lead(change, preferred) ||
        !election_has_directory(change, preferred) || !handover_is_supported(change->controller)) {
        change->election = ELECT_PREFERRED;
        return false;
    }
    handover_request(change, HANDOVER_PREFERRED);
    return true;
}

bool handover_delays_shutdown(struct controller *controller,
                              const struct image_partition *partition)
{
    const struct session *session = session_of(controller, partition->leader);
    int64_t wait_ms = SHUTDOWN_WAIT_MS + (int64_t)image_partition_count(controller->image) /
                                             SHUTDOWN_PARTITIONS_PER_MS;
    unsigned faults = session_replica_faults(controller, partition, partition->leader, NO_BROKER);
    return session != NULL && env_now_ms(controller->env) - session->shutdown_since_ms < wait_ms &&
           (faults & ~(unsigned)(FAULT_INACTIVE | FAULT_SILENT)) == 0 && partition->isr.count > 1 &&
           (partition->handover == HANDOVER_SHUTDOWN || handover_is_supported(controller));
}

const char *handover_explain(struct arena *arena, int32_t leader, enum handover_outcome outcome,
                             int32_t follower_id)
{
    switch (outcome) {
    case HANDOVER_READY:
    case HANDOVER_NO_SUCCESSOR:
        return "the successor has left the ISR or was replaced; try again when it is in sync";
    case HANDOVER_SLOW_SUCCESSOR:
        return arena_printf(arena,
                            "broker %" PRId32 " is too far behind broker %" PRId32
                            " to take over; wait until it has caught up, or choose another leader",
                            follower_id, leader);
    case HANDOVER_SLOW_FOLLOWER:
        return arena_printf(arena,
                            "broker %" PRId32 " is too far behind broker %" PRId32
                            ", and min.insync.replicas needs it; wait until it has caught up",
                            follower_id, leader);
    case HANDOVER_BELOW_MIN_ISR:
        return "writes are waiting, and the ISR is below min.insync.replicas; start the missing "
               "brokers";
    case HANDOVER_SLOW_LEADER:
        return arena_printf(arena,
                            "the disk of broker %" PRId32
                            " has not completed its writes; try again, or force the election",
                            leader);
    case HANDOVER_SILENT_CONTROLLER:
        return arena_printf(arena,
                            "broker %" PRId32 " has not heard from the controller in time; check "
                            "the network between them, and try again",
                            leader);
    default:
        return arena_printf(arena,
                            "broker %" PRId32 " has not answered the request to hand over; check "
                            "that it serves the partition, or force the election",
                            leader);
    }
}

static void notify_waits(const struct partition_change *change, enum handover_outcome outcome,
                         int32_t follower_id)
{
    struct handover_key key = {change->topic->id, change->partition->partition};
    LIST_FOREACH_ENTRY(waits, &change->controller->handover_waits, struct handover_waits, node) {
        struct handover_wait *wait = HASH_GET(waits->by_partition, &key, sizeof key);
        if (wait != NULL && wait->outcome == HANDOVER_UNDECIDED) {
            waits->progress_ms = env_now_ms(change->controller->env);
            wait->outcome = outcome;
            wait->follower_id = follower_id;
            election_retry_now(change->controller);
        }
    }
}

/* Reads the evacuations again, because they may have changed since the handover was requested.
 * Suppose that broker 1 is evacuated, and the evacuation ends before broker 1 answers. It still
 * leads, so its return is complete, and nothing would hand the partition back if broker 2 now took
 * over. */
static void choose_leader(struct partition_change *change)
{
    if (change->partition->handover == HANDOVER_PREFERRED && !election_avoids_preferred(change)) {
        change->election = ELECT_PREFERRED;
    } else if (change->partition->handover == HANDOVER_EVACUATION) {
        change->successor = election_choose_successor(change);
        if (change->successor != NO_BROKER) {
            session_of(change->controller, change->successor)->inherited_count++;
        }
    }
}

void handover_apply_outcome(struct partition_change *change, enum handover_outcome outcome,
                            int32_t follower_id)
{
    struct controller *controller = change->controller;
    const struct image_partition *partition = change->partition;
    ASSERT(outcome != HANDOVER_UNDECIDED && partition->handover != HANDOVER_NONE);
    change->handover = HANDOVER_NONE;
    change->outcome = outcome;
    change->reason = causes[partition->handover].reason;
    if (outcome != HANDOVER_READY) {
        bool warns = outcome != HANDOVER_NO_SUCCESSOR &&
                     logger_limit_is_first(&controller->handover_warning,
                                           env_now_ms(controller->env), 60000);
        logger_partition(env_logger(controller->env), warns ? LOGGER_WARN : LOGGER_INFO,
                         change->topic->name, partition->partition,
                         "controller: %s-%" PRId32 ": the %s failed: %s", change->topic->name,
                         partition->partition, change->reason,
                         handover_explain(change->arena, partition->leader, outcome, follower_id));
        change->reason = "the handover failed";
    } else {
        choose_leader(change);
    }
    controller->evacuations.has_failed_handover |= outcome != HANDOVER_READY;
    notify_waits(change, outcome, follower_id);
}
