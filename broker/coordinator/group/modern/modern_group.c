/* Lookups in a group, and its state. */
#include "broker/coordinator/group/modern/modern_group.h"

struct modern_group *modern_group_find(const struct modern_protocol *protocol,
                                       struct group_shard *shard, struct wire_str id)
{
    struct group *base = group_find(shard, id);
    return base != NULL && base->type == &protocol->type ? base->membership : NULL;
}

struct modern_member *modern_member_find(const struct modern_group *group, struct wire_str id)
{
    return group != NULL && id.size > 0 ? HASH_GET(group->members, id.data, id.size) : NULL;
}

struct modern_member *modern_member_find_static(const struct modern_group *group,
                                                struct wire_str instance_id)
{
    struct modern_member *member = NULL;
    if (group != NULL && instance_id.size >= 0) {
        HASH_FIND(hh_instance, group->static_members, instance_id.data, (unsigned)instance_id.size,
                  member);
    }
    return member;
}

bool modern_member_lacks_metadata(const struct modern_member *member)
{
    return member != NULL && member->metadata == member->group->protocol->blank_metadata;
}

enum kafka_error modern_member_identify(const struct modern_group *group, struct wire_str member_id,
                                        struct wire_str instance_id, struct modern_member **member)
{
    *member = instance_id.size >= 0 ? modern_member_find_static(group, instance_id)
                                    : modern_member_find(group, member_id);
    /* A member whose own record was lost to damage is treated as unknown. That makes it rejoin,
     * which is the only time that it sends its subscription and instance ID again. */
    if (*member == NULL || modern_member_lacks_metadata(modern_member_find(group, member_id))) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    return wire_str_is(member_id, (*member)->id) ? KAFKA_NONE : KAFKA_FENCED_INSTANCE_ID;
}

bool modern_group_is_stable(const struct modern_group *group)
{
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        if (m->current.state != MEMBER_STABLE || m->current.epoch != group->epoch) {
            return false;
        }
    }
    return true;
}

bool modern_member_has_owned(const struct modern_member *member, struct partition_id id,
                             int32_t epoch)
{
    const struct partition_entry *entry = partition_set_find(&member->current.assigned, id);
    entry = entry != NULL ? entry : partition_set_find(&member->current.revoking, id);
    return entry != NULL && entry->epoch <= epoch;
}

int64_t modern_group_emptied_ms(const struct modern_group *group)
{
    return group->epoch > EPOCH_INITIAL ? group->epoch_timestamp_ms : 0;
}

struct group_summary modern_group_summarize(const struct group *base)
{
    const struct modern_group *group = base->membership;
    const char *state = group->members == NULL                   ? "Empty"
                        : group->epoch > group->assignment_epoch ? "Assigning"
                        : modern_group_is_stable(group)          ? "Stable"
                                                                 : "Reconciling";
    return (struct group_summary){.state = state,
                                  .protocol_type = base->type->name,
                                  .member_count = (int32_t)HASH_COUNT(group->members),
                                  .empty = group->members == NULL,
                                  .emptied_ms = modern_group_emptied_ms(group)};
}

enum kafka_error modern_wrong_epoch_error(const struct modern_member *member)
{
    return member->profile.is_classic ? KAFKA_ILLEGAL_GENERATION : KAFKA_STALE_MEMBER_EPOCH;
}

enum kafka_error modern_group_check_commit(struct group *base, const struct committer *committer)
{
    const struct modern_group *group = base->membership;
    const struct modern_member *member = modern_member_find(group, committer->member_id);
    if (member == NULL) {
        /* Admin clients and transactional producers older than KIP-447 do not name a member. */
        bool is_admin = committer->generation < 0 && group->members == NULL;
        bool is_old_producer = committer->transactional && committer->generation == -1 &&
                               committer->member_id.size <= 0 && committer->instance_id.size < 0;
        return is_admin || is_old_producer ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (!committer->transactional && committer->api_version < 9 && !member->profile.is_classic) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    return committer->generation > member->current.epoch ? modern_wrong_epoch_error(member)
                                                         : KAFKA_NONE;
}

enum kafka_error modern_group_check_fetch(struct group *base, struct wire_str member_id,
                                          int32_t member_epoch)
{
    const struct modern_member *member = modern_member_find(base->membership, member_id);
    if (member == NULL) {
        return member_id.size < 0 && member_epoch < 0 ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
    }
    return member_epoch == member->current.epoch ? KAFKA_NONE : modern_wrong_epoch_error(member);
}

bool modern_group_list_subscriptions(const struct group *base, struct string_set *topics)
{
    const struct modern_group *group = base->membership;
    for (const struct multiset *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        string_set_add(topics, wire_str(topic->key));
    }
    return true;
}

void modern_group_report_awaited(const struct group *base, struct activity_report *report)
{
    const struct modern_group *group = base->membership;
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        if (m->awaited_since_ms != 0) {
            group_events_report_awaited(report, m->id, m->awaited_since_ms);
        }
    }
}

void modern_group_start_timers(struct group *base)
{
    struct modern_group *group = base->membership;
    for (struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        modern_member_renew_session(m);
        if (m->current.revoking.count > 0) {
            modern_member_start_rebalance_timer(m);
        }
    }
}

/* Returns true if the member has reached a target whose record was in a skipped range. */
static bool has_lost_target(const struct modern_member *member)
{
    const struct current_assignment *current = &member->current;
    return current->epoch >= member->group->assignment_epoch &&
           partition_set_overlap(&current->assigned, &member->target) < current->assigned.count;
}

void modern_group_on_loaded(struct group *base)
{
    struct modern_group *group = base->membership;
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        if (has_lost_target(m)) {
            /* Some partitions may be in no target. The next heartbeat finds that the hash differs,
             * and raises the epoch. */
            group->metadata_hash = 0;
        }
    }
    modern_group_start_timers(base);
}

struct group_timing modern_group_timing(const struct modern_group *group)
{
    const struct groups_config *config = &group->service->config;
    return config->timing_of(config->ctx, group->protocol->heartbeat_protocol, group->base->id);
}
