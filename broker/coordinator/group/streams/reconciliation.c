/* Moves a member of a streams group towards its target. Two rules hold at all times: a task has at
 * most one active copy, and a process has at most one owner of a task, because its members share a
 * state directory.
 *
 * As in KIP-848, the member first revokes what it must not keep, and then receives each new task
 * once no other member is in the way. A task whose role changes stays with the member throughout,
 * so that its state stores remain open. Source: Kafka 4.4.0's streams.CurrentAssignmentBuilder. */
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/tasks.h"

/* The index of owned tasks has an entry for each active task, and one for each process and task. */
struct process_task {
    uint8_t bytes[TASK_INDEX_KEY_BYTES];
};

static struct process_task process_task_of(const struct modern_member *member,
                                           struct partition_id task)
{
    struct process_task key;
    task = task_as(task, ROLE_ACTIVE);
    memcpy(key.bytes, &task, sizeof task);
    wire_store_be(key.bytes + sizeof task, streams_member_of(member)->process_hash, 8);
    return key;
}

void streams_index_task(struct modern_member *member, struct partition_id task, int delta)
{
    struct process_task key = process_task_of(member, task);
    multiset_adjust(&member->group->owned, &key, sizeof key, delta);
    if (task_role(task) == ROLE_ACTIVE) {
        multiset_adjust(&member->group->owned, &task, sizeof task, delta);
    }
}

static bool is_unreleased(const struct modern_member *member, struct partition_id task)
{
    const struct current_assignment *own = &member->current;
    const struct multiset *owned = member->group->owned;
    struct process_task key = process_task_of(member, task);
    if (multiset_count(owned, &key, sizeof key) >
        tasks_count_copies(&own->assigned, task) + tasks_count_copies(&own->revoking, task)) {
        return true;
    }
    /* As in Kafka, a member gets an active task that it has just revoked one heartbeat later. */
    return task_role(task) == ROLE_ACTIVE && multiset_count(owned, &task, sizeof task) >
                                                 (partition_set_find(&own->assigned, task) != NULL);
}

/* A member that reports nothing still owns what it was given. One that has yet to apply a change of
 * a task's role reports the old role, so that role counts if the whole task is being revoked. */
static bool is_still_revoking(const struct current_assignment *assignment,
                              const struct partition_set *owned)
{
    for (size_t i = 0; i < assignment->revoking.count; i++) {
        struct partition_id task = assignment->revoking.items[i].id;
        if (owned == NULL || partition_set_find(owned, task) != NULL ||
            (tasks_count_copies(owned, task) > 0 &&
             tasks_count_copies(&assignment->assigned, task) == 0)) {
            return true;
        }
    }
    return false;
}

/* Divides the assigned tasks into those that the member keeps for now, and those that it revokes.
 */
static void split_assigned(const struct modern_member *member, struct current_assignment *next)
{
    for (size_t i = 0; i < member->current.assigned.count; i++) {
        struct partition_entry entry = member->current.assigned.items[i];
        bool is_active = task_role(entry.id) == ROLE_ACTIVE;
        bool keeps = is_active ? partition_set_find(&member->target, entry.id) != NULL
                               : tasks_count_copies(&member->target, entry.id) > 0;
        partition_set_add(keeps ? &next->assigned : &next->revoking, entry.id, entry.epoch);
        struct partition_id standby = task_as(entry.id, ROLE_STANDBY);
        if (is_active && !keeps && partition_set_find(&member->target, standby) != NULL &&
            !is_unreleased(member, standby)) {
            partition_set_add(&next->assigned, standby, 0);
        }
    }
    partition_set_sort(&next->assigned);
}

/* Turns what the member keeps into its target, as far as the tasks are free. */
static void enter_assignment_epoch(const struct modern_member *member,
                                   struct current_assignment *next)
{
    struct partition_set kept = next->assigned;
    partition_set_free(&next->revoking);
    next->assigned = (struct partition_set){0};
    next->epoch = member->group->assignment_epoch;
    next->state = MEMBER_STABLE;
    for (size_t i = 0; i < member->target.count; i++) {
        struct partition_id task = member->target.items[i].id;
        const struct partition_entry *entry = partition_set_find(&kept, task);
        if (entry != NULL || !is_unreleased(member, task)) {
            partition_set_add(&next->assigned, task, entry != NULL ? entry->epoch : next->epoch);
            continue;
        }
        next->state = MEMBER_AWAITING_RELEASE;
        for (enum task_role role = ROLE_STANDBY; role < ROLE_COUNT; role++) {
            if (partition_set_find(&kept, task_as(task, role)) != NULL) {
                partition_set_add(&next->assigned, task_as(task, role), 0);
            }
        }
    }
    partition_set_sort(&next->assigned);
    partition_set_free(&kept);
}

/* These rules hold for each step, even if the stored assignments of the members overlap. */
static void assert_step_is_safe(const struct modern_member *member,
                                const struct current_assignment *next)
{
    ASSERT((next->state == MEMBER_REVOKING) == (next->revoking.count > 0));
    for (size_t i = 0; i < next->assigned.count; i++) {
        struct partition_id task = next->assigned.items[i].id;
        if (partition_set_find(&member->current.assigned, task) == NULL) {
            ASSERT(partition_set_find(&member->target, task) != NULL);
            ASSERT(next->state != MEMBER_REVOKING || task_role(task) != ROLE_ACTIVE);
        }
    }
}

enum kafka_error streams_member_reconcile(struct modern_member *member,
                                          const struct partition_set *owned, bool *changed)
{
    const struct current_assignment *current = &member->current;
    *changed = false;
    if ((current->state == MEMBER_STABLE && current->epoch == member->group->assignment_epoch) ||
        is_still_revoking(current, owned)) {
        return KAFKA_NONE;
    }
    /* A second revocation gets a new epoch, which acknowledges the first. */
    struct current_assignment next = {.epoch = current->epoch + (current->state == MEMBER_REVOKING),
                                      .previous_epoch = current->epoch,
                                      .state = MEMBER_REVOKING};
    split_assigned(member, &next);
    if (!is_still_revoking(&next, owned)) {
        enter_assignment_epoch(member, &next);
    }
    assert_step_is_safe(member, &next);
    *changed = !partition_set_equal(&next.assigned, &current->assigned);
    bool progressed = *changed || next.epoch != current->epoch || next.state != current->state ||
                      next.previous_epoch != current->previous_epoch;
    enum kafka_error error = progressed ? modern_member_store_current(member, &next) : KAFKA_NONE;
    current_assignment_free(&next);
    return error;
}
