/* Keeps leadership away from brokers that their followers cannot reach. Apache Kafka has no
 * equivalent.
 *
 * Happy path: each heartbeat lists the brokers that do not respond to its sender
 * (broker/replica/peer_contact.c). A leader that no longer hears from enough followers asks for a
 * move in AlterPartition. If the followers' reports confirm that, the controller elects an ISR
 * member that min.insync.replicas members can reach. The automatic leader rebalance skips a broker
 * that an ISR member cannot reach.
 *
 * Failure modes: a follower that has stopped reports nothing, so leadership stays. It also stays if
 * no member would do better. Reports are not stored in the metadata log; a newly active controller
 * has them after one round of heartbeats. */
#include "broker/controller/controller_internal.h"

bool reachability_is_disputed(struct controller *controller,
                              const struct image_partition *partition, int32_t leader)
{
    for (int32_t i = 0; i < partition->isr.count; i++) {
        if (session_reports_unreachable(controller, partition->isr.ids[i], leader)) {
            return true;
        }
    }
    return false;
}

/* Returns the healthy ISR members that can fetch from `leader`, which is the first of them. */
static struct image_ids members_reaching(const struct partition_change *change, int32_t leader)
{
    struct image_ids isr = change->partition->isr;
    int32_t *ids = arena_array(change->arena, (size_t)isr.count + 1, sizeof *ids);
    int32_t count = 0;
    ids[count++] = leader;
    for (int32_t i = 0; i < isr.count; i++) {
        if (isr.ids[i] != leader && partition_change_is_healthy(change, isr.ids[i]) &&
            !session_reports_unreachable(change->controller, isr.ids[i], leader)) {
            ids[count++] = isr.ids[i];
        }
    }
    return (struct image_ids){ids, count};
}

bool reachability_choose_leader(struct partition_change *change)
{
    const struct image_partition *partition = change->partition;
    struct image_ids old_leader = {&partition->leader, 1};
    int32_t min_isr =
        change->min_isr < partition->replicas.count ? change->min_isr : partition->replicas.count;
    if (members_reaching(change, partition->leader).count >= min_isr) {
        return false;
    }
    int32_t best_count = 0;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (id == partition->leader || !partition_change_may_elect(change, id)) {
            continue;
        }
        struct image_ids members = members_reaching(change, id);
        struct image_ids others = ids_without(change->arena, members, old_leader);
        if (members.count >= min_isr && others.count > best_count) {
            best_count = others.count;
            change->successor = id;
            /* The old leader's link may be broken in both directions. It stays only if the ISR
             * needs it, and otherwise rejoins by fetching. */
            change->isr = others.count >= min_isr ? others : members;
        }
    }
    return best_count > 0;
}
