/* The group coordinator's state machine: routes requests and records to their handlers. */
#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_join.h"
#include "broker/coordinator/group/classic_leave.h"
#include "broker/coordinator/group/classic_sync.h"
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/coordinator/group/group_statistics.h"
#include "broker/coordinator/group/offset_reset.h"
#include "broker/coordinator/group/share/share_group.h"
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/restore_offsets.h"

const struct group_type *const all_group_types[] = {&classic_group_type, &consumer_protocol.type,
                                                    &share_protocol.type, &streams_protocol.type,
                                                    NULL};

static bool on_expiry(struct coordinator_timer *timer)
{
    struct group_shard *shard = CONTAINER_OF(timer, struct group_shard, expiry);
    group_shard_start_expiry(shard);
    coordinator_timer_after(&shard->base, timer, shard->service->config.offsets_check_interval_ms);
    return true;
}

static struct coordinator_shard *create_shard(void *ctx)
{
    struct group_shard *shard = MEM_NEW(struct group_shard, .service = ctx);
    shard->expiry.fire = on_expiry;
    list_init(&shard->pending_offsets.replicating);
    list_init(&shard->pending_offsets.lingering);
    return &shard->base;
}

static bool replay_subscription(struct group_shard *shard, struct coordinator_record *record)
{
    struct group_subscription_key key;
    struct group_subscription_value value;
    if (!coordinator_record_key(record, &wire_group_subscription_key, &key) ||
        key.topic.size <= 0 ||
        (!record->tombstone &&
         !coordinator_record_value(record, &wire_group_subscription_value, &value))) {
        return false;
    }
    struct group *group =
        record->tombstone ? group_find(shard, key.group) : group_get_or_create(shard, key.group);
    if (group != NULL) {
        subscription_store_apply(group, key.topic, record->tombstone ? NULL : &value);
    }
    return true;
}

static bool replay(struct coordinator_shard *base, struct coordinator_record *record)
{
    if (record->type == RECORD_OFFSET_COMMIT || record->type == RECORD_LEGACY_OFFSET_COMMIT) {
        return offset_record_replay(group_shard_of(base), record);
    }
    if (record->type == RECORD_SUBSCRIPTION) {
        return replay_subscription(group_shard_of(base), record);
    }
    bool is_valid = true;
    for (const struct group_type *const *type = all_group_types; *type != NULL; type++) {
        is_valid &= (*type)->replay(*type, group_shard_of(base), record);
    }
    return is_valid;
}

static void replay_marker(struct coordinator_shard *base, int64_t producer_id, bool committed,
                          int64_t log_offset)
{
    struct pending_offsets *pending = &group_shard_of(base)->pending_offsets;
    pending_offsets_end_txn(pending, producer_id, committed, log_offset);
    if (base->state == SHARD_LOADING) {
        pending_offsets_advance(pending, INT64_MAX);
    }
}

static void on_shared_batch_ended(struct coordinator_shard *base, int64_t last_offset)
{
    struct pending_offsets *pending = &group_shard_of(base)->pending_offsets;
    if (last_offset >= 0) {
        pending_offsets_end_linger(pending, last_offset);
        return;
    }
    struct group_offsets *offsets;
    while ((offsets = pending_offsets_discard_lingering(pending)) != NULL) {
        struct group *group = CONTAINER_OF(offsets, struct group, offsets);
        if (group->events.refused.error == KAFKA_NONE) {
            group_events_note_failed_append(base, group, wire_str(group->id), WRITE_COMMIT);
        }
    }
}

static void on_loaded(struct coordinator_shard *base)
{
    struct group_shard *shard = group_shard_of(base);
    shard->loaded_at = shard->service->changes.table.clock;
    shard->loaded_ms = env_now_ms(shard->service->env);
    groups_invalidate_changes(shard->service);
    group_shard_start_cleanup(shard);
    coordinator_timer_after(base, &shard->expiry, shard->service->config.offsets_check_interval_ms);
}

static void on_unloading(struct coordinator_shard *base)
{
    groups_invalidate_changes(group_shard_of(base)->service);
}

static void *first_group(struct coordinator_shard *base)
{
    return group_shard_of(base)->groups;
}

static void free_group(void *item, enum kafka_error error)
{
    enum { OFFSETS_PER_CALL = 256 };
    struct group *group = item;
    offsets_remove_last(&group->offsets, OFFSETS_PER_CALL);
    if (group->offsets.count == 0) {
        group_free(group, error);
    }
}

static void destroy_shard(struct coordinator_shard *base)
{
    struct group_shard *shard = group_shard_of(base);
    group_shard_free_sweeps(shard);
    pending_offsets_free(&shard->pending_offsets);
    mem_free(shard);
}

static const struct coordinator_machine machine = {.topic = "__consumer_offsets",
                                                   .first_item = first_group,
                                                   .handle_offset = offsetof(struct group, hh),
                                                   .create = create_shard,
                                                   .replay = replay,
                                                   .replay_marker = replay_marker,
                                                   .shared_batch_ended = on_shared_batch_ended,
                                                   .loaded = on_loaded,
                                                   .unloading = on_unloading,
                                                   .free_item = free_group,
                                                   .destroy = destroy_shard};

struct groups *groups_new(struct env *env, const struct groups_config *config)
{
    struct groups *groups =
        MEM_NEW(struct groups, .env = env, .config = *config, .topics_version = 1);
    groups->creation_version = 1;
    group_changes_init(&groups->changes, env);
    groups->patterns = pattern_matcher_of(env);
    groups->coordinator = (struct coordinator){.env = env,
                                               .machine = &machine,
                                               .ctx = groups,
                                               .batcher = config->batcher,
                                               .commit_timeout_ms = config->commit_timeout_ms,
                                               .codec = config->codec,
                                               .linger_ms = config->linger_ms,
                                               .load_buffer_bytes = config->load_buffer_bytes};
    return groups;
}

void groups_free(struct groups *groups)
{
    coordinator_close(&groups->coordinator);
    ASSERT(groups->resolutions == NULL);
    group_changes_free(&groups->changes);
    pmap_clear(&groups->mirrors.topics);
    mem_free(groups);
}

struct coordinator *groups_coordinator(struct groups *groups)
{
    return &groups->coordinator;
}

void groups_set_image(struct groups *groups, const struct image *image,
                      const struct image_delta *delta)
{
    const struct image_topic *topic = image_topic_by_name(image, machine.topic);
    groups->image = image;
    mirror_reports_apply(groups, delta);
    groups->coordinator.partition_count = topic != NULL ? topic->partition_count : 0;
    groups->topics_version += delta->topic_count > 0;
    groups->rename_version +=
        delta->released_topics && stored_table_count(image, STORED_FORMER_NAMES) > 0;
    bool has_new_topic = ARRAY_ANY(changed, delta->topics, delta->topic_count, (*changed)->created);
    if (has_new_topic) {
        groups->creation_version++;
        groups->last_creation_ms = env_now_ms(groups->env);
    }
    if (has_new_topic || delta->entry_count > 0) { /* The entries include the ACLs. */
        groups->visible_topics_offset = image_offset(image);
    }
}

static void restore_offsets(struct groups *groups, struct coordinator_call *call)
{
    if (((const struct restore_offsets_request *)call->request)->is_share_group) {
        share_group_restore_offsets(groups, call);
    } else {
        group_restore_offsets(groups, call);
    }
}

void groups_submit(struct groups *groups, struct coordinator_call *call)
{
    static const struct {
        int16_t key;
        void (*handle)(struct groups *groups, struct coordinator_call *call);
    } table[] = {
        {WIRE_JOIN_GROUP, group_join},
        {WIRE_SYNC_GROUP, group_sync},
        {WIRE_HEARTBEAT, group_heartbeat},
        {WIRE_LEAVE_GROUP, group_leave},
        {WIRE_CONSUMER_GROUP_HEARTBEAT, consumer_group_heartbeat},
        {WIRE_CONSUMER_GROUP_DESCRIBE, consumer_group_describe},
        {WIRE_SHARE_GROUP_HEARTBEAT, share_group_heartbeat},
        {WIRE_SHARE_GROUP_DESCRIBE, share_group_describe},
        {WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, share_group_describe_offsets},
        {WIRE_ALTER_SHARE_GROUP_OFFSETS, share_group_alter_offsets},
        {WIRE_DELETE_SHARE_GROUP_OFFSETS, share_group_delete_offsets},
        {WIRE_STREAMS_GROUP_HEARTBEAT, streams_group_heartbeat},
        {WIRE_STREAMS_GROUP_DESCRIBE, streams_group_describe},
        {WIRE_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, streams_group_update_description},
        {WIRE_OFFSET_COMMIT, group_offset_commit},
        {WIRE_TXN_OFFSET_COMMIT, group_txn_offset_commit},
        {WIRE_RESTORE_OFFSETS, restore_offsets},
        {WIRE_RESET_OFFSETS, offset_reset_handle},
        {WIRE_OFFSET_FETCH, group_offset_fetch},
        {WIRE_OFFSET_DELETE, group_offset_delete},
        {WIRE_LIST_GROUPS, group_list},
        {WIRE_DESCRIBE_GROUPS, group_describe},
        {WIRE_DELETE_GROUPS, group_delete},
    };
    ASSERT(call->done != NULL && call->arena != NULL);
    for (size_t i = 0; i < ARRAY_LENGTH(table); i++) {
        if (table[i].key == call->api_key) {
            table[i].handle(groups, call);
            return;
        }
    }
    UNREACHABLE("the group coordinator does not handle this API key");
}
