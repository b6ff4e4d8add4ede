#include "broker/coordinator/group/streams/streams_withdrawal.h"

#include "broker/coordinator/group/modern/modern_group.h"

/* A static member that has left keeps its tasks, but has no positions. */
static bool may_have_positions(const struct modern_member *member)
{
    return member->current.epoch != EPOCH_STATIC_LEAVE &&
           member->current.assigned.count + member->current.revoking.count > 0;
}

static bool is_released(const struct group *base)
{
    const struct modern_group *group = base->membership;
    HASH_FOREACH(member, group->members) {
        if (may_have_positions(member)) {
            return false;
        }
    }
    return true;
}

static bool needs_removal(const struct group *base UNUSED)
{
    return true;
}

/* The members rejoin the group, and all their tasks continue from the last commit. */
static enum kafka_error remove_members(struct group *base)
{
    struct modern_group *group = base->membership;
    struct modern_member_set leaving = {};
    HASH_FOREACH(member, group->members) {
        if (may_have_positions(member)) {
            modern_member_set_add(&leaving, member);
        }
    }
    enum kafka_error error = modern_group_remove_members(
        group, &leaving, TRIGGER_TOPICS_CHANGED, "must fetch its offsets again", WIRE_STR_NULL);
    modern_member_set_free(&leaving);
    return error;
}

const struct withdrawal_protocol streams_withdrawal_protocol = {
    .is_released = is_released, .needs_removal = needs_removal, .remove_members = remove_members};
