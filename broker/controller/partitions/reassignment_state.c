/* The state transitions of a partition reassignment (KIP-455), expressed as edits to a
 * partition_change.
 *
 * Happy path: the assignment becomes the target replicas followed by the replicas to remove. The
 * new replicas catch up. The record that adds the last of them to the ISR also drops the old
 * replicas from the assignment and the ISR. A reassignment that adds no replicas completes
 * immediately if the remaining ones are in sync. A leader that is to be removed first hands over.
 *
 * No acknowledged record is lost, because the final ISR is a subset of an ISR. To keep it from
 * being too small, a reassignment that lowers the replication factor waits until all remaining
 * replicas are in sync (Kafka's PartitionReassignmentReplicas).
 *
 * If the target changes during a reassignment, adding replicas that are still in the target must
 * still catch up. The others are removed immediately unless their data may be needed. Kafka treats
 * both as original replicas, so it may complete before they catch up, and keeps them on
 * cancellation. */
#include "broker/controller/partitions/handover.h"

bool is_reassigning(const struct image_partition *partition)
{
    return partition->adding.count > 0 || partition->removing.count > 0;
}

int32_t reassign_target_count(const struct image_partition *partition)
{
    return ARRAY_SUM(int32_t, id, partition->replicas.ids, partition->replicas.count,
                     !ids_contain(partition->removing, *id));
}

/* Returns true if the reassignment must wait for the only ISR member. That replica may be damaged
 * or restored from a copy, and need records that only the replicas to be removed still have. It
 * sends AlterPartition once its log is complete. An Apache Kafka broker sends no such confirmation,
 * so the controller does not wait for one. */
static bool awaits_leader(const struct partition_change *change)
{
    if (change->isr.count != 1 || change->removing.count == 0 || change->is_from_leader) {
        return false;
    }
    const struct session *session = session_of(change->controller, change->isr.ids[0]);
    return session != NULL && !session->never_confirms_logs;
}

void reassign_complete(struct partition_change *change, int32_t leader)
{
    if (change->adding.count == 0 && change->removing.count == 0) {
        return;
    }
    struct image_ids isr = ids_without(change->arena, change->isr, change->removing);
    struct image_ids replicas = ids_without(change->arena, change->replicas, change->removing);
    if (replicas.count == 0 || !ids_contain_all(isr, change->adding) || awaits_leader(change)) {
        return;
    }
    if (change->adding.count < change->removing.count && !ids_contain_all(isr, replicas)) {
        return;
    }
    if (ids_contain(change->removing, leader) && handover_is_supported(change->controller)) {
        handover_request(change, HANDOVER_REASSIGNMENT);
        return;
    }
    /* The checks above guarantee that the new ISR contains the adding replicas or all remaining
     * replicas, so it cannot be empty. */
    ASSERT(isr.count > 0);
    change->isr = isr;
    change->replicas = replicas;
    change->adding.count = 0;
    change->removing.count = 0;
}

/* Returns true if the replicas in `excluded` can be removed without risking data loss: either none
 * of them is in the ISR, ELR or last known ELR, or all replicas in `others` are in the ISR. */
static bool can_remove_now(const struct image_partition *current, struct image_ids others,
                           struct image_ids excluded)
{
    bool needed = false;
    for (int32_t i = 0; i < excluded.count; i++) {
        int32_t id = excluded.ids[i];
        needed = needed || ids_contain(current->isr, id) || ids_contain(current->elr, id) ||
                 ids_contain(current->last_known_elr, id);
    }
    return !needed || ids_contain_all(current->isr, others);
}

void reassign_to(struct partition_change *change, struct image_ids target)
{
    const struct image_partition *current = change->partition;
    ASSERT(target.count > 0);
    struct image_ids original = ids_without(change->arena, current->replicas, current->adding);
    struct image_ids unwanted = ids_without(change->arena, current->adding, target);
    if (!can_remove_now(current, original, unwanted) ||
        (ids_contain(unwanted, current->leader) && handover_is_supported(change->controller))) {
        /* This request replaces a reassignment that is in progress. The replicas which that one
         * added may hold needed data, so keep them until the new reassignment completes. */
        unwanted.count = 0;
    }
    change->isr = ids_without(change->arena, current->isr, unwanted);
    change->adding = ids_without(change->arena, target, original);
    change->removing = ids_without(change->arena, current->replicas, target);
    change->removing = ids_without(change->arena, change->removing, unwanted);
    int32_t count = target.count + change->removing.count;
    int32_t *replicas = arena_array(change->arena, (size_t)count, sizeof *replicas);
    for (int32_t i = 0; i < count; i++) {
        replicas[i] = i < target.count ? target.ids[i] : change->removing.ids[i - target.count];
    }
    change->replicas = (struct image_ids){replicas, count};
    ASSERT(ids_contain_all(change->replicas, original));
}

bool reassign_revert(struct partition_change *change)
{
    const struct image_partition *current = change->partition;
    ASSERT(is_reassigning(current));
    change->replicas = ids_without(change->arena, current->replicas, current->adding);
    if (ids_contain(current->adding, current->leader) && change->replicas.count > 0 &&
        ids_contain_all(current->isr, change->replicas) &&
        handover_is_supported(change->controller)) {
        reassign_to(change, change->replicas); /* Only the leader's handover remains. */
        return true;
    }
    change->isr = ids_without(change->arena, current->isr, current->adding);
    change->adding.count = 0;
    change->removing.count = 0;
    if (change->isr.count > 0 || change->replicas.count == 0) {
        return change->isr.count > 0;
    }
    if (elr_enabled(change->controller->image)) {
        /* An original replica in the ELR has all acknowledged records. */
        return ids_without(change->arena, current->elr, current->adding).count > 0;
    }
    change->isr = (struct image_ids){change->replicas.ids, 1};
    change->recovery = IMAGE_RECOVERING;
    return false;
}
