/* Moves a consumer from its current assignment to its target, so that no partition ever has two
 * owners. The member first revokes what it must not keep, at its old epoch. It then enters the
 * assignment epoch, and receives each new partition once the previous owner has released it. */
#include "broker/coordinator/group/modern/modern_group.h"

void current_assignment_free(struct current_assignment *current)
{
    partition_set_free(&current->assigned);
    partition_set_free(&current->revoking);
}

/* Tests whether another member still holds the partition. */
static bool is_unreleased(const struct modern_member *member, struct partition_id id)
{
    return multiset_count(member->group->owned, &id, sizeof id) > 0 &&
           partition_set_find(&member->current.assigned, id) == NULL &&
           partition_set_find(&member->current.revoking, id) == NULL;
}

bool modern_member_is_blocked(const struct modern_member *member)
{
    return ARRAY_ANY(item, member->target.items, member->target.count,
                     is_unreleased(member, item->id));
}

/* Returns true if the member may still be consuming one of `partitions`. `owned` is NULL if the
 * heartbeat has no list of partitions, which means "unchanged" and not "none". Taking that for a
 * revocation would give the partitions to another member while this one still consumes them. */
static bool may_own_any(const struct partition_set *owned, const struct partition_set *partitions)
{
    return partitions->count > 0 && (owned == NULL || partition_set_overlap(partitions, owned) > 0);
}

/* Divides the assigned partitions into those that the member keeps and those that it must revoke.
 */
static void split_assigned(const struct modern_member *member, const struct partition_set *keep,
                           struct current_assignment *next)
{
    for (size_t i = 0; i < member->current.assigned.count; i++) {
        struct partition_entry entry = member->current.assigned.items[i];
        bool keeps = partition_set_find(keep, entry.id) != NULL &&
                     modern_member_subscribes_to(member, &entry.id.topic_id);
        partition_set_add(keeps ? &next->assigned : &next->revoking, entry.id, entry.epoch);
    }
}

/* During a revocation a newer target has to wait, but unsubscribed topics are withdrawn at once. */
static void extend_revocation(const struct modern_member *member, struct current_assignment *next)
{
    const struct partition_set *revoking = &member->current.revoking;
    split_assigned(member, &member->current.assigned, next);
    for (size_t i = 0; i < revoking->count; i++) {
        partition_set_add(&next->revoking, revoking->items[i].id, revoking->items[i].epoch);
    }
    partition_set_sort(&next->revoking);
}

static void enter_assignment_epoch(const struct modern_member *member,
                                   struct current_assignment *next)
{
    partition_set_free(&next->revoking);
    next->epoch = member->group->assignment_epoch;
    next->state = MEMBER_STABLE;
    for (size_t i = 0; i < member->target.count; i++) {
        struct partition_id id = member->target.items[i].id;
        if (partition_set_find(&member->current.assigned, id) != NULL ||
            !modern_member_subscribes_to(member, &id.topic_id)) {
            continue;
        }
        if (is_unreleased(member, id)) {
            next->state = MEMBER_AWAITING_RELEASE;
        } else {
            partition_set_add(&next->assigned, id, next->epoch);
        }
    }
    partition_set_sort(&next->assigned);
}

/* These rules hold for each step, even if the stored assignments of the members overlap. */
static void assert_step_is_safe(const struct modern_member *member,
                                const struct current_assignment *next)
{
    bool is_revoking = next->state == MEMBER_REVOKING;
    ASSERT(is_revoking == (next->revoking.count > 0));
    ASSERT(next->epoch == (is_revoking ? member->current.epoch : member->group->assignment_epoch));
    for (size_t i = 0; i < next->assigned.count; i++) {
        struct partition_id id = next->assigned.items[i].id;
        if (partition_set_find(&member->current.assigned, id) == NULL) {
            ASSERT(!is_revoking && partition_set_find(&member->target, id) != NULL);
            ASSERT(!is_unreleased(member, id));
        }
    }
}

enum kafka_error modern_member_store_current(struct modern_member *member,
                                             const struct current_assignment *next)
{
    /* Members can still hold partitions of an earlier subscription besides those of the target. */
    int64_t owned_count =
        member->group->owned_count + (int64_t)(next->assigned.count + next->revoking.count) -
        (int64_t)(member->current.assigned.count + member->current.revoking.count);
    if (owned_count > member->group->assignment_slots &&
        !modern_admit_partitions(member->group, owned_count)) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    struct modern_batch batch = modern_batch_of(member->group);
    modern_write_current(&batch, member->id, next);
    enum kafka_error error = modern_append(&batch);
    if (error == KAFKA_NONE && next->state == MEMBER_REVOKING) {
        modern_member_start_rebalance_timer(member);
    } else if (error == KAFKA_NONE) {
        coordinator_timer_cancel(&member->rebalance);
    }
    return error;
}

enum kafka_error modern_member_reconcile(struct modern_member *member,
                                         const struct partition_set *owned, bool *changed)
{
    const struct current_assignment *current = &member->current;
    bool still_revoking = may_own_any(owned, &current->revoking);
    bool reconciled =
        current->state == MEMBER_STABLE && current->epoch == member->group->assignment_epoch;
    *changed = false;
    if ((reconciled || still_revoking) && !member->subscription_changed) {
        return KAFKA_NONE;
    }
    struct current_assignment next = {
        .epoch = current->epoch, .previous_epoch = current->epoch, .state = MEMBER_REVOKING};
    if (still_revoking) {
        extend_revocation(member, &next);
    } else {
        split_assigned(member, &member->target, &next);
        if (!may_own_any(owned, &next.revoking)) {
            enter_assignment_epoch(member, &next);
        }
    }
    *changed = !partition_set_equal(&next.assigned, &current->assigned);
    bool progressed = *changed || next.epoch != current->epoch || next.state != current->state;
    /* As in Kafka, the previous epoch lapses while a member waits for partitions. */
    progressed |=
        next.state == MEMBER_AWAITING_RELEASE && next.previous_epoch != current->previous_epoch;
    enum kafka_error error = KAFKA_NONE;
    if (progressed) {
        assert_step_is_safe(member, &next);
        error = modern_member_store_current(member, &next);
    }
    member->subscription_changed &= error != KAFKA_NONE;
    current_assignment_free(&next);
    return error;
}
