/* The groups of a shard, and the type of those that have no membership. */
#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/withdrawal.h"
#include "common/wire/messages/group_metadata_key.h"

static struct group_summary summarize_simple(const struct group *group UNUSED)
{
    return (struct group_summary){.state = "Empty", .protocol_type = "", .empty = true};
}

static enum kafka_error check_simple_commit(struct group *group UNUSED,
                                            const struct committer *committer)
{
    return committer->generation < 0 ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
}

void group_add_metadata_tombstone(const struct group *group, struct coordinator_batch *batch)
{
    struct group_metadata_key key = {.group = wire_str(group->id)};
    coordinator_batch_add(batch, RECORD_GROUP_METADATA, &wire_group_metadata_key, &key, NULL, 0,
                          NULL);
}

const struct group_type simple_group_type = {.name = "classic",
                                             .summarize = summarize_simple,
                                             .check_commit = check_simple_commit,
                                             .add_tombstones = group_add_metadata_tombstone};

struct group_shard *groups_find_shard(struct groups *service, struct wire_str group_id,
                                      enum kafka_error *error)
{
    *error = KAFKA_INVALID_GROUP_ID;
    struct coordinator_shard *base =
        group_id.size >= 0 ? coordinator_shard_for(&service->coordinator, group_id, error) : NULL;
    if (base == NULL) {
        return NULL;
    }
    struct group_shard *shard = group_shard_of(base);
    const struct group *group = shard->removal_count > 0 ? group_find(shard, group_id) : NULL;
    if (group != NULL && group->removal != NULL) {
        *error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        return NULL;
    }
    pending_offsets_advance(&shard->pending_offsets, replica_high_watermark(base->replica));
    return shard;
}

struct group_shard *groups_find_shard_strict(struct groups *service, struct wire_str group_id,
                                             enum kafka_error *error)
{
    return groups_find_shard(service, group_id.size > 0 ? group_id : WIRE_STR_NULL, error);
}

struct group *group_find(struct group_shard *shard, struct wire_str id)
{
    if (shard == NULL) {
        return NULL;
    }
    struct group *group = shard->last_found;
    if (group == NULL || !wire_str_equal(wire_str(group->id), id)) {
        HASH_FIND(hh, shard->groups, id.data, (unsigned)id.size, group);
        shard->last_found = group;
    }
    ASSERT(group == NULL || group->shard == shard);
    return group;
}

static int64_t group_bytes(size_t id_size)
{
    return coordinator_item_bytes(sizeof(struct group)) + memory_block_bytes(id_size + 1) +
           CHANGE_SLOT_BYTES;
}

bool group_admit(struct group_shard *shard, struct wire_str id, struct memory_account *account,
                 enum memory_use use, int64_t bytes, enum admission admission)
{
    struct group *group = group_find(shard, id);
    if (group == NULL) {
        return memory_admit(account, MEMORY_GROUPS, bytes + group_bytes((size_t)id.size));
    }
    struct coordinator_charge *charge =
        use == MEMORY_OFFSETS ? &group->offsets.charge : &group->membership_charge;
    if (!coordinator_admit(charge, &shard->base, account, bytes, admission)) {
        return false;
    }
    coordinator_charge_adopt(&group->charge, &shard->base, account);
    return true;
}

struct group *group_get_or_create(struct group_shard *shard, struct wire_str id)
{
    struct group *group = group_find(shard, id);
    if (group == NULL) {
        group = mem_zalloc(sizeof *group);
        group->id = coordinator_strdup(id);
        group->shard = shard;
        group->type = &simple_group_type;
        group->is_loading = shard->base.state == SHARD_LOADING;
        list_init(&group->events.triggers);
        HASH_ADD_KEYPTR(hh, shard->groups, group->id, (unsigned)id.size, group);
        coordinator_charge_init(&group->charge, &shard->base, MEMORY_GROUPS);
        coordinator_charge_init(&group->membership_charge, &shard->base, MEMORY_MEMBERS);
        coordinator_charge_init(&group->offsets.charge, &shard->base, MEMORY_OFFSETS);
        coordinator_charge_add(&group->charge, group_bytes((size_t)id.size));
        group_mark_created(group);
    } else if (shard->base.state == SHARD_LOADING) {
        coordinator_charge_adopt(&group->charge, &shard->base, shard->base.replay_account);
        coordinator_charge_adopt(&group->membership_charge, &shard->base,
                                 shard->base.replay_account);
        coordinator_charge_adopt(&group->offsets.charge, &shard->base, shard->base.replay_account);
    }
    return group;
}

void group_finish_load(struct group *group)
{
    ASSERT(group->shard->base.state == SHARD_ACTIVE);
    bool was_loading = group->is_loading;
    group->is_loading = false;
    if (was_loading && !group->type->summarize(group).empty) {
        subscription_store_finish_load(group);
    }
    if (was_loading && group->type->loaded != NULL) {
        group->type->loaded(group);
    }
}

void group_set_membership(struct group *group, const struct group_type *type, void *membership)
{
    if (group->type->free != NULL) {
        group->type->free(group, KAFKA_REBALANCE_IN_PROGRESS);
    }
    ASSERT(type != &simple_group_type || membership == NULL);
    withdrawal_free(group);
    group->subscriptions.updated_version = 0;
    group->type = type;
    group->membership = membership;
    group->was_dropped = false;
    group_mark_membership_changed(group);
}

void group_drop_membership(struct group *group)
{
    group_set_membership(group, &simple_group_type, NULL);
    group->was_dropped = group->offsets.count == 0 && group->subscriptions.entries == NULL;
    if (group->was_dropped && group->pin_count == 0) {
        group_free(group, KAFKA_NONE);
    }
}

struct group *group_pin(struct group *group)
{
    if (group != NULL) {
        group->pin_count++;
    }
    return group;
}

void group_unpin(struct group *group)
{
    if (group != NULL && --group->pin_count == 0 && group->was_dropped) {
        group_drop_membership(group);
    }
}

void group_free(struct group *group, enum kafka_error error)
{
    if (group->type->free != NULL) {
        group->type->free(group, error);
    }
    ASSERT(group->pin_count == 0);
    group_removal_end(group);
    withdrawal_free(group);
    outside_commit_free(&group->outside_commit);
    subscription_store_free(group);
    offsets_free(&group->offsets);
    group_events_free(group);
    group_mark_freed(group);
    coordinator_charge_end(&group->membership_charge);
    coordinator_charge_add(&group->charge, -group_bytes(group->hh.keylen));
    coordinator_charge_end(&group->charge);
    shard_scans_skip(&group->shard->base, group);
    HASH_DEL(group->shard->groups, group);
    group->shard->last_found = NULL;
    mem_free(group->id);
    mem_free(group);
}
