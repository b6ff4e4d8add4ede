#include "broker/coordinator/group/consumer/consumer_withdrawal.h"

#include "broker/coordinator/group/withdrawal.h"

/* A deleted topic counts too, because the member knows it by a name that may be withdrawn. */
static bool has_withdrawn(const struct modern_group *group, const struct partition_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        if (!partition_set_starts_topic(set, i)) {
            continue;
        }
        const struct image_topic *topic =
            image_topic_by_id(group->service->image, &set->items[i].id.topic_id);
        if (topic == NULL || withdrawal_covers(group->base, wire_str(topic->name))) {
            return true;
        }
    }
    return false;
}

bool consumer_withdrawal_awaits(const struct modern_member *member)
{
    return member->group->base->withdrawal != NULL &&
           (has_withdrawn(member->group, &member->current.assigned) ||
            has_withdrawn(member->group, &member->current.revoking));
}

static void begin(struct group *base)
{
    struct modern_group *group = base->membership;
    HASH_FOREACH(member, group->members) {
        member->subscription_changed = true;
    }
}

/* A static member that has left has no positions. A classic member learns its assignment only from
 * SyncGroup, for which its rebalance timer waits. */
static const struct modern_member *find_awaited(const struct modern_group *group, int32_t min_epoch)
{
    HASH_FOREACH(member, group->members) {
        bool awaits_sync = member->profile.is_classic && member->rebalance.shard != NULL;
        if (member->current.epoch != EPOCH_STATIC_LEAVE &&
            (awaits_sync || member->current.epoch < min_epoch ||
             consumer_withdrawal_awaits(member))) {
            return member;
        }
    }
    return NULL;
}

static bool is_released(const struct group *base)
{
    enum { MEMBERS_PER_MS = 50 };
    const struct modern_group *group = base->membership;
    int64_t now_ms = env_now_ms(group->service->env);
    if (now_ms < base->withdrawal->next_check_ms) {
        return false;
    }
    base->withdrawal->next_check_ms = now_ms + HASH_COUNT(group->members) / MEMBERS_PER_MS;
    return find_awaited(group, INT32_MIN) == NULL;
}

static enum kafka_error reassign(struct group *base)
{
    const struct modern_group *group = base->membership;
    struct modern_batch batch = modern_batch_of(group);
    modern_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    return modern_append(&batch);
}

/* A member revokes within its epoch, so a delayed commit of that epoch would still be valid. The
 * next epoch fences it. */
static enum kafka_error begin_paused_epoch(struct group *base)
{
    if (base->withdrawal->paused_epoch == 0) {
        RETURN_IF_ERROR(reassign(base));
        base->withdrawal->paused_epoch = ((const struct modern_group *)base->membership)->epoch;
    }
    return KAFKA_NONE;
}

static bool is_paused(const struct group *base, const char **awaited)
{
    const struct modern_member *member =
        find_awaited(base->membership, base->withdrawal->paused_epoch);
    *awaited = member != NULL ? member->id : NULL;
    return member == NULL && base->withdrawal->paused_epoch > 0;
}

const struct withdrawal_protocol consumer_withdrawal_protocol = {.begin = begin,
                                                                 .is_released = is_released,
                                                                 .reassign = reassign,
                                                                 .pause = begin_paused_epoch,
                                                                 .is_paused = is_paused};
