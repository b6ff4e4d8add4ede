#include "broker/coordinator/group/group_positions.h"

#include "broker/coordinator/group/share/share_group.h"
#include "common/wire/activity.h"

static void add_share_partitions(const struct group *group, struct arena *arena,
                                 struct group_positions *out)
{
    const struct share_group *share = group->membership;
    struct topic_slice *slices = nullptr;
    int32_t count = share_list_partitions(&share->partitions, SHARE_INITIALIZED, arena, &slices);
    struct string_set subscribed = {};
    bool is_known = out->member_count > 0 && modern_group_list_subscriptions(group, &subscribed);
    FOR_EACH(slice, slices, count) {
        const struct image_topic *topic =
            image_topic_by_id(group->shard->service->image, &slice->topic_id);
        if (topic == nullptr ||
            (is_known && !string_set_contains(&subscribed, wire_str(topic->name)))) {
            continue;
        }
        FOR_EACH(partition, slice->partitions, slice->count) {
            *PUSH_ITEM(arena, out->partitions) = (struct read_position){
                .topic = topic, .partition = *partition, .offset = -1, .unmoved_ms = -1};
        }
    }
    string_set_free(&subscribed);
}

static void add_offsets(const struct group *group, const struct topic_offsets *offsets,
                        struct arena *arena, struct group_positions *out)
{
    const struct groups *groups = group->shard->service;
    const struct image_topic *topic = groups_find_topic(groups, wire_str(offsets->name));
    int64_t now_ms = env_timestamp_ms(groups->env);
    for (int32_t i = 0; topic != nullptr && i < offsets->count; i++) {
        const struct committed_offset *committed = offsets->partitions[i];
        const struct offset_value *value = &committed->value;
        if (committed->has_value && value->offset >= 0 && committed->partition >= 0 &&
            !value->is_mirrored &&
            (uuid_is_zero(&value->topic_id) || uuid_equal(&value->topic_id, &topic->id))) {
            *PUSH_ITEM(arena, out->partitions) = (struct read_position){
                .topic = topic,
                .partition = committed->partition,
                .commit_interval_ms = value->commit_interval_ms,
                .offset = activity_clamp(value->offset),
                .unmoved_ms = activity_clamp(now_ms - activity_clamp(committed->advanced_ms))};
        }
    }
}

static bool has_commit_since(const struct topic_offsets *offsets, int64_t since_ms)
{
    return ARRAY_ANY(offset, offsets->partitions, offsets->count,
                     (*offset)->has_value && (*offset)->value.commit_timestamp_ms >= since_ms);
}

static void add_committed_topics(const struct group *group, const struct group_positions_scan *scan,
                                 struct arena *arena, struct group_positions *out)
{
    const struct group_offsets *all = &group->offsets;
    struct string_set subscribed = {};
    bool is_known = out->member_count > 0 && group->type->list_subscriptions != nullptr &&
                    group->type->list_subscriptions(group, &subscribed);
    int64_t since_ms = env_timestamp_ms(group->shard->service->env) - ACTIVITY_DAY_MS;
    FOR_EACH(topic, all->topics, all->count) {
        out->offset_count += (*topic)->count;
        if (is_known ? string_set_contains(&subscribed, wire_str((*topic)->name))
                     : has_commit_since(*topic, since_ms)) {
            add_offsets(group, *topic, arena, out);
        }
    }
    string_set_free(&subscribed);
    /* A stall must not seem to end after a day. */
    if (!is_known && out->partitions.count == 0 &&
        (out->member_count > 0 || scan->is_followed(scan->ctx, group->id))) {
        FOR_EACH(topic, all->topics, all->count) {
            add_offsets(group, *topic, arena, out);
        }
    }
}

bool group_positions_next(struct groups *groups, struct group_positions_scan *scan,
                          struct arena *arena, struct group_positions *out)
{
    struct group *group = coordinator_listing_next(&groups->coordinator, &scan->listing);
    if (group == nullptr) {
        return false;
    }
    struct group_shard *shard = group->shard;
    pending_offsets_advance(&shard->pending_offsets, replica_high_watermark(shard->base.replica));
    int64_t run_began_ms = group->events.loaded_run_began_ms;
    *out = (struct group_positions){
        .group_id = group->id,
        .is_share_group = group->type == &share_protocol.type,
        .owner = memory_tenant_id(group->charge.owned.account),
        .generation = group->created_version,
        .member_count = group->type->summarize(group).member_count,
        .loaded_run_ms = run_began_ms != 0 ? env_now_ms(groups->env) - run_began_ms : 0,
        .rebalance_count = group->events.rebalance_count};
    if (out->is_share_group) {
        if (out->member_count > 0 || scan->is_followed(scan->ctx, group->id)) {
            add_share_partitions(group, arena, out);
        }
    } else if (!str_equal(group->id, MIRROR_REPORT_GROUP)) {
        add_committed_topics(group, scan, arena, out);
    }
    return true;
}
