/* Keeps leadership away from brokers that their followers cannot reach. Apache Kafka has no
 * equivalent.
 *
 * Happy path: each heartbeat lists the brokers that do not respond to its sender
 * (broker/replica/partition/peer_contact.c). A leader that no longer hears from enough followers
 * asks for a move in AlterPartition. If the followers' reports confirm that, the controller elects
 * an ISR member that min.insync.replicas members can reach. The automatic leader rebalance skips a
 * broker that an ISR member cannot reach.
 *
 * Failure modes: a follower that has stopped reports nothing, so leadership stays. It also stays if
 * no member would do better. */
#include "broker/controller/controller_internal.h"

bool reachability_choose_leader(struct partition_change *change)
{
    const struct image_partition *partition = change->partition;
    struct image_ids old_leader = {&partition->leader, 1};
    struct image_ids current = partition_change_healthy_isr(change, partition->leader);
    if (partition_change_isr_suffices(change, current)) {
        return false;
    }
    int32_t best_count = 0;
    enum leader_rank best_rank = LEADER_INELIGIBLE;
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (id == partition->leader || !partition_change_may_elect(change, id)) {
            continue;
        }
        struct image_ids members = partition_change_healthy_isr(change, id);
        struct image_ids others = ids_without(change->arena, members, old_leader);
        /* Rank the candidate among the followers that can reach it, because the others leave the
         * ISR in this change. Between equal ranks, the candidate that keeps more followers wins. */
        enum leader_rank rank = election_rank(change->controller, partition, members, id);
        if (partition_change_isr_suffices(change, members) &&
            (rank != best_rank ? rank < best_rank : others.count > best_count)) {
            best_rank = rank;
            best_count = others.count;
            change->successor = id;
            /* The old leader's link may be broken in both directions. It stays only if the ISR
             * needs it, and otherwise rejoins by fetching. */
            change->isr = partition_change_isr_suffices(change, others) ? others : members;
        }
    }
    return best_count > 0;
}
