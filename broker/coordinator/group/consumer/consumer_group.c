/* The consumer group type: lookups, its state, and the rules that it sets for committed offsets. */
#include "broker/coordinator/group/consumer/consumer_group.h"

struct consumer_group *consumer_group_find(struct group_shard *shard, struct wire_str id)
{
    struct group *base = group_find(shard, id);
    return base != NULL && base->type == &consumer_group_type ? base->membership : NULL;
}

struct consumer_member *consumer_member_find(const struct consumer_group *group, struct wire_str id)
{
    struct consumer_member *member = NULL;
    if (group != NULL && id.size > 0) {
        HASH_FIND(hh, group->members, id.data, (unsigned)id.size, member);
    }
    return member;
}

struct consumer_member *consumer_member_find_static(const struct consumer_group *group,
                                                    struct wire_str instance_id)
{
    struct consumer_member *member = NULL;
    if (group != NULL && instance_id.size >= 0) {
        HASH_FIND(hh_instance, group->static_members, instance_id.data, (unsigned)instance_id.size,
                  member);
    }
    return member;
}

int16_t consumer_member_identify(const struct consumer_group *group, struct wire_str member_id,
                                 struct wire_str instance_id, struct consumer_member **member)
{
    *member = instance_id.size >= 0 ? consumer_member_find_static(group, instance_id)
                                    : consumer_member_find(group, member_id);
    if (*member == NULL) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    return wire_str_is(member_id, (*member)->id) ? KAFKA_NONE : KAFKA_FENCED_INSTANCE_ID;
}

bool consumer_group_is_stable(const struct consumer_group *group)
{
    for (const struct consumer_member *m = group->members; m != NULL; m = m->hh.next) {
        if (m->current.state != MEMBER_STABLE || m->current.epoch != group->epoch) {
            return false;
        }
    }
    return true;
}

struct consumer_timing consumer_group_timing(const struct consumer_group *group)
{
    const struct consumer_groups_config *config = &group->service->config.consumer;
    return config->timing_of(config->ctx, group->base->id);
}

const char *consumer_protocol_disabled_reason(const struct groups *service)
{
    if (!service->config.consumer.enabled) {
        return "the consumer group protocol is disabled: add 'consumer' to the broker's "
               "group.coordinator.rebalance.protocols, or set group.protocol=classic";
    }
    if (service->image == NULL || image_feature_level(service->image, "group.version") < 1) {
        return "the consumer group protocol is disabled: run 'barnabas cluster upgrade-feature "
               "group.version=1', or set group.protocol=classic";
    }
    return NULL;
}

static struct group_summary summarize(const struct group *base)
{
    const struct consumer_group *group = base->membership;
    const char *state = group->members == NULL                   ? "Empty"
                        : group->epoch > group->assignment_epoch ? "Assigning"
                        : consumer_group_is_stable(group)        ? "Stable"
                                                                 : "Reconciling";
    return (struct group_summary){.state = state,
                                  .protocol_type = "consumer",
                                  .member_count = (int32_t)HASH_COUNT(group->members),
                                  .empty = group->members == NULL};
}

static int16_t wrong_epoch_error(const struct consumer_member *member)
{
    return consumer_member_is_classic(member) ? KAFKA_ILLEGAL_GENERATION : KAFKA_STALE_MEMBER_EPOCH;
}

static int16_t check_commit(struct group *base, const struct committer *committer)
{
    const struct consumer_group *group = base->membership;
    const struct consumer_member *member = consumer_member_find(group, committer->member_id);
    if (member == NULL) {
        /* Admin clients and transactional producers older than KIP-447 do not name a member. */
        bool is_admin = committer->generation < 0 && group->members == NULL;
        bool is_old_producer = committer->transactional && committer->generation == -1 &&
                               committer->member_id.size <= 0 && committer->instance_id.size < 0;
        return is_admin || is_old_producer ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (!committer->transactional && committer->api_version < 9 &&
        !consumer_member_is_classic(member)) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    return committer->generation > member->current.epoch ? wrong_epoch_error(member) : KAFKA_NONE;
}

/* A commit can race with a heartbeat that raises the member epoch. An older epoch is therefore
 * valid for a partition that the member has held ever since (KIP-1251). */
static int16_t check_commit_partition(struct group *base, const struct committer *committer,
                                      const struct uuid *topic_id, int32_t partition)
{
    const struct consumer_member *member =
        consumer_member_find(base->membership, committer->member_id);
    if (member == NULL || committer->generation == member->current.epoch) {
        return KAFKA_NONE;
    }
    struct partition_id id = {*topic_id, partition};
    const struct partition_entry *entry = partition_set_find(&member->current.assigned, id);
    entry = entry != NULL ? entry : partition_set_find(&member->current.revoking, id);
    bool held_since = entry != NULL && entry->epoch <= committer->generation;
    return held_since ? KAFKA_NONE : wrong_epoch_error(member);
}

static int16_t check_fetch(struct group *base, struct wire_str member_id, int32_t member_epoch)
{
    const struct consumer_member *member = consumer_member_find(base->membership, member_id);
    if (member == NULL) {
        return member_id.size < 0 && member_epoch < 0 ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
    }
    return member_epoch == member->current.epoch ? KAFKA_NONE : wrong_epoch_error(member);
}

static bool list_subscriptions(const struct group *base, struct string_set *topics)
{
    const struct consumer_group *group = base->membership;
    for (const struct multiset *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        string_set_add(topics, wire_str(topic->key));
    }
    return true;
}

static void start_timers(struct group *base)
{
    struct consumer_group *group = base->membership;
    for (struct consumer_member *m = group->members; m != NULL; m = m->hh.next) {
        consumer_member_renew_session(m);
        if (m->current.revoking.count > 0) {
            consumer_member_start_rebalance_timer(m);
        }
    }
}

const struct group_type consumer_group_type = {.name = "consumer",
                                               .summarize = summarize,
                                               .check_commit = check_commit,
                                               .add_tombstones = consumer_write_group_tombstones,
                                               .check_commit_partition = check_commit_partition,
                                               .check_fetch = check_fetch,
                                               .list_subscriptions = list_subscriptions,
                                               .loaded = start_timers,
                                               .free = consumer_group_free};
