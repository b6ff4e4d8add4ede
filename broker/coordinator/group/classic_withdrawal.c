#include "broker/coordinator/group/classic_withdrawal.h"

#include "broker/coordinator/group/consumer/embedded_protocol.h"
#include "broker/coordinator/group/recreated_topics.h"
#include "broker/coordinator/group/subscriptions.h"
#include "broker/coordinator/group/withdrawal.h"

bool classic_withdrawal_is_supported(const struct group *base)
{
    const struct classic_group *group = base->membership;
    return str_equal(group->protocol_type, "consumer");
}

/* Kafka Streams lists its tasks in the user data of an assignment, and stops if the partitions do
 * not match them. */
bool classic_withdrawal_needs_removal(const struct group *base)
{
    const struct classic_group *group = base->membership;
    return str_equal(group->protocol_name, "stream");
}

/* Most clients keep their positions when they get a new member ID. Kafka Streams does not, so a
 * member that was never sent an assignment has none. A reset has not happened yet while it holds
 * the withdrawal, so even a recent member may have positions from before it. */
static bool may_have_positions(const struct member *member)
{
    const struct group *base = member->group->base;
    bool was_loaded = member->joined_ms == 0;
    if (!was_loaded && member->connected_ms > base->withdrawal->cause_ms &&
        !withdrawal_is_held(base)) {
        return false;
    }
    return classic_withdrawal_needs_removal(base)
               ? was_loaded || member->synced_connected_ms != 0
               : member->released_serial != base->withdrawal->serial;
}

static const struct member *find_member_with_positions(const struct classic_group *group)
{
    return LIST_FIND(member, &group->members, const struct member, node,
                     may_have_positions(member));
}

static bool have_all_released(const struct classic_group *group)
{
    return find_member_with_positions(group) == NULL;
}

/* The withdrawal ends only at the leader's SyncGroup. If it ended in a stable group, and the
 * coordinator failed before the next rebalance, its successor would load an assignment without the
 * partitions, and no reason to change it. */
bool classic_withdrawal_is_released(const struct group *base)
{
    const struct classic_group *group = base->membership;
    return (group->state == GROUP_COMPLETING_REBALANCE || classic_withdrawal_needs_removal(base)) &&
           have_all_released(group);
}

/* The coordinator cannot remove partitions from an assignment in another format. */
bool classic_withdrawal_can_pause(const struct group *base)
{
    const struct classic_group *group = base->membership;
    LIST_FOREACH_ENTRY(member, &group->members, const struct member, node) {
        LOCAL_ARENA(arena);
        struct embedded_assignment decoded;
        struct wire_bytes assignment = {member->assignment, member->assignment_size};
        if (assignment.size > 0 && !embedded_assignment_read(assignment, &arena, &decoded)) {
            return false;
        }
    }
    return true;
}

/* A heartbeat in the first generation without the topics is not enough. A cooperative member
 * receives generation 6, heartbeats from another thread, and only then commits what it revokes. It
 * joins generation 7 after that commit. */
bool classic_withdrawal_is_paused(const struct group *base, const char **awaited)
{
    const struct classic_group *group = base->membership;
    if (group->state == GROUP_PREPARING_REBALANCE) {
        const struct member *absent =
            LIST_FIND(member, &group->members, const struct member, node, !member->joining);
        *awaited = absent != NULL ? absent->id : NULL;
    } else if (group->state == GROUP_STABLE) { /* Only a heartbeat begins the rebalance. */
        const struct member *owner = find_member_with_positions(group);
        *awaited = owner != NULL ? owner->id : NULL;
    }
    return group->state == GROUP_STABLE && group->paused_serial == base->withdrawal->serial;
}

void classic_withdrawal_note_assignment(struct classic_group *group)
{
    const struct withdrawal *withdrawal = group->base->withdrawal;
    group->withdrawn_serial = withdrawal != NULL ? withdrawal->serial : 0;
    group->paused_serial =
        withdrawal_is_held(group->base) && have_all_released(group) ? group->withdrawn_serial : 0;
}

struct wire_bytes classic_withdrawal_filter(struct classic_group *group,
                                            struct wire_bytes assignment, struct arena *arena)
{
    struct embedded_assignment decoded;
    if (group->base->subscriptions.entries == NULL ||
        !embedded_assignment_read(assignment, arena, &decoded)) {
        return assignment;
    }
    auto topics = &decoded.value.assigned_partitions;
    int32_t kept = 0;
    FOR_EACH_ITEM(topic, *topics) {
        subscriptions_note_assigned(group->base, topic->topic, topic->partitions.items,
                                    topic->partitions.count);
        if (withdrawal_covers(group->base, topic->topic)) {
            continue;
        }
        topics->items[kept++] = *topic;
        if (topic->partitions.count > 0) {
            recreated_topics_note_assigned(group->base, topic->topic);
        }
    }
    if (group->base->withdrawal == NULL || classic_withdrawal_needs_removal(group->base)) {
        return assignment;
    }
    topics->count = kept;
    return embedded_assignment_write(&decoded, arena);
}

void classic_withdrawal_note_sync(struct member *member, const struct coordinator_call *call)
{
    member->synced_serial = member->group->withdrawn_serial;
    member->synced_connected_ms = call->connected_ms;
}

/* A member that missed the SyncGroup response would rejoin with its positions. It would do so on a
 * new connection, because a response is lost only with its connection. */
void classic_withdrawal_note_request(struct member *member, const struct coordinator_call *call)
{
    if (call->api_key == WIRE_HEARTBEAT || call->connected_ms == member->synced_connected_ms) {
        member->released_serial = member->synced_serial;
    }
}

bool classic_withdrawal_needs_rebalance(const struct classic_group *group)
{
    const struct withdrawal *withdrawal = group->base->withdrawal;
    if (withdrawal == NULL || classic_withdrawal_needs_removal(group->base) ||
        (withdrawal_is_held(group->base) && group->paused_serial == withdrawal->serial)) {
        return false;
    }
    return group->withdrawn_serial != withdrawal->serial || have_all_released(group);
}
