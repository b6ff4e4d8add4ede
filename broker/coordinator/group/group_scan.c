#include "broker/coordinator/group/group_scan.h"

#include "broker/coordinator/group/group_internal.h"

static struct group_shard *active_shard(struct groups *groups, int32_t partition)
{
    enum kafka_error error;
    struct coordinator_shard *base = coordinator_shard_at(&groups->coordinator, partition, &error);
    return base != NULL ? group_shard_of(base) : NULL;
}

static enum group_scan_step next_offset(struct group *group, struct group_scan *scan)
{
    struct wire_str name = {(const char *)scan->topic_name.data, (int32_t)scan->topic_name.size};
    const struct committed_offset *offset = offsets_after(&group->offsets, &name, scan->partition);
    if (offset == NULL) {
        shard_scan_next(&group->shard->scan);
        return GROUP_SCAN_SKIPPED;
    }
    scan->topic_name.size = 0;
    bytes_append(&scan->topic_name, name.data, (size_t)name.size);
    scan->topic = groups_find_topic(group->shard->service, name);
    scan->partition = offset->partition;
    scan->offset = offset->value.offset;
    scan->is_mirrored = offset->value.is_mirrored &&
                        mirror_reports_has_topic(&group->shard->service->mirrors, name);
    const struct uuid *id = &offset->value.topic_id;
    bool is_current = scan->topic != NULL && (uuid_is_zero(id) || uuid_equal(id, &scan->topic->id));
    return is_current && offset->has_value && scan->offset >= 0 && scan->partition >= 0
               ? GROUP_SCAN_OFFSET
               : GROUP_SCAN_SKIPPED;
}

enum group_scan_step group_scan_next(struct groups *groups, struct group_scan *scan)
{
    struct group_shard *shard = active_shard(groups, scan->next_shard - 1);
    if (shard == NULL || shard->scan.current == NULL) {
        if (scan->next_shard >= groups->coordinator.partition_count) {
            return GROUP_SCAN_END;
        }
        shard = active_shard(groups, scan->next_shard++);
        if (shard != NULL) {
            pending_offsets_advance(&shard->pending_offsets,
                                    replica_high_watermark(shard->base.replica));
            shard_scan_begin(&shard->base, &shard->scan);
        }
        return GROUP_SCAN_SKIPPED;
    }
    struct group *group = shard->scan.current;
    if (shard->scan.partly_visited) {
        return next_offset(group, scan);
    }
    struct group_summary summary = group->type->summarize(group);
    shard->scan.partly_visited = true;
    scan->group_id = group->id;
    scan->type = group->type->name;
    scan->state = summary.state;
    scan->member_count = summary.member_count;
    scan->rebalance_count = group->events.rebalance_count;
    scan->offsets_partition = shard->base.partition;
    scan->topic_name.size = 0;
    return GROUP_SCAN_GROUP;
}

int64_t group_scan_refused_writes(const struct groups *groups)
{
    return groups->refused_write_count;
}
