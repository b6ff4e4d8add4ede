/* Converts a group between the classic and consumer types. One batch deletes the old membership and
 * writes the new one. The generation and the group epoch continue each other. */
#include "broker/coordinator/group/consumer/migration.h"

#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_leave.h"
#include "broker/coordinator/group/classic_member.h"
#include "broker/coordinator/group/classic_records.h"
#include "broker/coordinator/group/consumer/embedded_protocol.h"
#include "common/wire/messages/group_metadata_value.h"

struct converted_member {
    const char *id;
    member_metadata metadata;
    struct partition_set reported; /* What the member owned when it last joined. */
    struct current_assignment current;
};

struct upgrade {
    const struct classic_group *group;
    struct arena arena;
    struct converted_member *members;
    int32_t count;
    struct multiset *owned;
    struct multiset *topics;
};

/* Returns false if the member's subscription or assignment has no equivalent in a consumer group.
 */
static bool convert_member(struct upgrade *u, const struct member *from)
{
    classic_metadata *classic = arena_alloc(&u->arena, sizeof *classic);
    classic->session_timeout_ms = from->session_timeout_ms;
    ALLOC_ITEMS(&u->arena, classic->supported_protocols, from->protocol_count);
    struct wire_bytes subscription = {0};
    for (int32_t i = 0; i < from->protocol_count; i++) {
        struct wire_str name = wire_str(from->protocols[i].name);
        struct wire_bytes bytes = {from->protocols[i].metadata, from->protocols[i].metadata_size};
        classic->supported_protocols.items[i].name = name;
        classic->supported_protocols.items[i].metadata = bytes;
        if (i == 0 || wire_str_equal(name, wire_str(u->group->protocol_name))) {
            subscription = bytes;
        }
    }
    struct converted_member *to = &u->members[u->count++];
    to->id = from->id;
    to->metadata = (member_metadata){.instance_id = wire_str(from->instance_id),
                                     .rack_id = WIRE_STR_NULL,
                                     .client_id = wire_str(from->client_id),
                                     .client_host = wire_str(from->client_host),
                                     .rebalance_timeout_ms = from->rebalance_timeout_ms,
                                     .server_assignor = WIRE_STR_NULL,
                                     .classic_member_metadata = classic};
    to->current.epoch = to->current.previous_epoch = u->group->generation;
    const struct groups *service = u->group->shard->service;
    struct wire_bytes assignment = {from->assignment, from->assignment_size};
    bool valid = embedded_subscription_decode(service, subscription, &u->arena, &to->metadata,
                                              &to->reported) &&
                 embedded_assignment_decode(service, assignment, &u->arena, &to->current.assigned);
    for (size_t i = 0; valid && i < to->current.assigned.count; i++) {
        struct partition_entry *entry = &to->current.assigned.items[i];
        entry->epoch = to->current.epoch;
        valid = multiset_adjust(&u->owned, &entry->id, sizeof entry->id, 1);
    }
    return valid;
}

/* During a cooperative rebalance (KIP-429), a member still consumes partitions that are in no
 * assignment. They must not be given to another member before it has rejoined. */
static void reserve_reported(struct upgrade *u, struct converted_member *member)
{
    for (size_t i = 0; i < member->reported.count; i++) {
        struct partition_id id = member->reported.items[i].id;
        if (multiset_adjust(&u->owned, &id, sizeof id, 1)) {
            partition_set_add(&member->current.revoking, id, member->current.epoch);
            member->current.state = MEMBER_REVOKING;
        }
    }
}

/* Returns the memory of a converted member, with the topics that no earlier member has. */
static int64_t converted_bytes(struct upgrade *u, const struct converted_member *member)
{
    int64_t bytes = modern_member_bytes(&consumer_protocol, member->id, &member->metadata);
    FOR_EACH_ITEM(name, member->metadata.subscribed_topic_names) {
        if (multiset_adjust(&u->topics, name->data, (size_t)name->size, 1)) {
            bytes += multiset_entry_bytes((size_t)name->size);
        }
    }
    return bytes;
}

/* Adds the memory of the converted group to *bytes. */
static bool write_converted(const struct classic_group *group, struct modern_batch *batch,
                            int64_t *bytes)
{
    struct upgrade u = {.group = group};
    u.members = arena_array(&u.arena, (size_t)group->member_count, sizeof *u.members);
    bool valid = true;
    LIST_FOREACH(node, &group->members) {
        valid = valid && convert_member(&u, CONTAINER_OF(node, struct member, node));
    }
    /* Unless the caller replaces it, the hash of 0 leads to a new assignment. */
    int32_t epoch = group->generation > EPOCH_INITIAL ? group->generation : EPOCH_INITIAL;
    modern_write_epoch(batch, epoch, 0);
    modern_write_assignment_epoch(batch, epoch, 0);
    FOR_EACH_MUTABLE(member, u.members, u.count) {
        if (valid) {
            reserve_reported(&u, member);
            *bytes += converted_bytes(&u, member);
            modern_write_member(batch, member->id, &member->metadata, &member->current.assigned,
                                &member->current);
        }
        current_assignment_free(&member->current);
        partition_set_free(&member->reported);
    }
    *bytes += modern_partitions_bytes(&consumer_protocol, HASH_COUNT(u.owned));
    multiset_free(&u.owned);
    multiset_free(&u.topics);
    arena_free(&u.arena);
    return valid;
}

/* Returns NULL, or the reason why the group cannot be converted. */
static const char *write_upgrade(const struct classic_group *group, struct modern_batch *batch,
                                 int64_t *bytes)
{
    const struct consumer_groups_config *config = &group->shard->service->config.consumer;
    if (!config->allows_upgrade) {
        return "the group has classic members, and group.consumer.migration.policy does not allow "
               "an online upgrade; stop those members first";
    }
    if (!wire_str_is(wire_str(group->protocol_type), "consumer")) {
        return "the group's members are not consumers; use another group.id";
    }
    if (group->member_count > config->max_size) {
        return "the classic group has more members than group.consumer.max.size allows";
    }
    if (!write_converted(group, batch, bytes)) {
        return "the classic group cannot be upgraded online, because its assignments have user "
               "data, overlap or are malformed; switch its members to a standard assignor, or stop "
               "them first";
    }
    return NULL;
}

/* A group that was loaded during the rebalance after a downgrade is stable only in name. It still
 * has the member from add_departed_member(), which has no assignment. */
static bool has_complete_assignment(const struct classic_group *group)
{
    return group->state == GROUP_STABLE && LIST_FIND(member, &group->members, const struct member,
                                                     node, member->assignment_size <= 0) == NULL;
}

enum kafka_error consumer_group_upgrade(struct group_shard *shard, struct wire_str group_id,
                                        struct memory_account *account, const char **message)
{
    const struct classic_group *classic = classic_group_find(shard, group_id);
    if (classic == NULL) {
        const struct group *other = group_find(shard, group_id);
        if (other != NULL && other->type != &simple_group_type) {
            *message = "the group uses another protocol; delete it, or use another group.id";
            return KAFKA_GROUP_ID_NOT_FOUND;
        }
        return KAFKA_NONE;
    }
    bool was_stable = has_complete_assignment(classic);
    struct modern_batch batch = modern_batch_for(&consumer_protocol, shard, group_id, NULL);
    group_add_metadata_tombstone(classic->base, &batch.records);
    int64_t bytes = -classic->member_bytes;
    *message = classic->member_count > 0 ? write_upgrade(classic, &batch, &bytes) : NULL;
    if (*message != NULL ||
        !group_admit(shard, group_id, account, MEMORY_MEMBERS, bytes, ADMIT_NEW)) {
        coordinator_batch_discard(&batch.records);
        return *message != NULL ? KAFKA_GROUP_ID_NOT_FOUND : GROUP_NO_MEMORY_FOR_MEMBER;
    }
    batch.records.account = classic->base->membership_charge.owned.account;
    enum kafka_error error = modern_append(&batch);
    struct modern_group *group = consumer_group_find(shard, group_id);
    if (group == NULL) {
        return error;
    }
    env_info(shard->service->env, "group %s: upgraded to the consumer protocol at epoch %d",
             group->base->id, group->epoch);
    modern_group_start_timers(group->base);
    /* A stable group's assignment is complete, so a static member can take its place unnoticed. */
    return was_stable ? modern_group_check_topics(group, true) : KAFKA_NONE;
}

/* Returns the first assignor of `leader` that all classic members support, or a null string. */
static struct wire_str choose_protocol(const struct modern_member *leader)
{
    const classic_metadata *classic = consumer_metadata(leader)->classic_member_metadata;
    FOR_EACH_ITEM(protocol, classic->supported_protocols) {
        if (embedded_protocol_is_shared(leader->group, protocol->name)) {
            return protocol->name;
        }
    }
    return WIRE_STR_NULL;
}

/* Returns false if the remaining members cannot form a classic group. */
static bool fill_classic_members(const struct modern_group *group,
                                 const struct modern_member_set *leaving, struct arena *arena,
                                 struct group_metadata_value *value)
{
    int64_t non_classic =
        (int64_t)HASH_COUNT(group->members) - consumer_group_of(group)->classic_member_count;
    for (size_t i = 0; i < leaving->count; i++) {
        non_classic -= !leaving->members[i]->profile.is_classic;
    }
    if (non_classic > 0 ||
        (int64_t)(HASH_COUNT(group->members) - leaving->count) > group->service->config.max_size) {
        return false;
    }
    ITEMS_RESERVE(arena, value->members, HASH_COUNT(group->members));
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        if (string_set_contains(&leaving->ids, wire_str(m->id))) {
            continue;
        }
        if (value->members.count == 0) {
            value->leader = wire_str(m->id);
            value->protocol = choose_protocol(m);
        }
        if (value->protocol.size < 0) {
            return false;
        }
        const struct wire_bytes *subscription = embedded_subscription_for(m, value->protocol);
        ASSERT(subscription != NULL);
        value->members.items[value->members.count++] = (struct group_metadata_value_member){
            .member_id = wire_str(m->id),
            .group_instance_id = m->profile.instance_id,
            .client_id = consumer_metadata(m)->client_id,
            .client_host = consumer_metadata(m)->client_host,
            .rebalance_timeout = consumer_metadata(m)->rebalance_timeout_ms,
            .session_timeout = consumer_metadata(m)->classic_member_metadata->session_timeout_ms,
            .subscription = *subscription,
            .assignment = embedded_assignment_encode(m, arena)};
    }
    return value->members.count > 0;
}

/* A classic group's record cannot say that a rebalance is due. As after any departure, the member
 * stays in the record until the rebalance completes, so a new coordinator would expire it and
 * rebalance too. Otherwise a failover could leave its partitions without an owner. */
static void add_departed_member(struct group_metadata_value *value, const char *id)
{
    struct group_metadata_value_member departed = value->members.items[0];
    departed.member_id = wire_str(id);
    departed.group_instance_id = WIRE_STR_NULL;
    departed.client_id = departed.client_host = wire_str("");
    departed.assignment.size = 0;
    value->members.items[value->members.count++] = departed;
}

static void start_classic_group(struct classic_group *group, const char *departed_id)
{
    env_info(group->shard->service->env,
             "group %s: downgraded to the classic protocol at generation %d", group->id,
             group->generation);
    LIST_FOREACH(node, &group->members) {
        CONTAINER_OF(node, struct member, node)->unconfirmed = false;
    }
    classic_group_type.loaded(group->base);
    struct member *departed = member_find(group, wire_str(departed_id));
    if (departed != NULL) {
        group_remove_member(group, departed, "the last member of the consumer protocol left");
    }
}

bool consumer_group_try_downgrade(struct modern_group *group,
                                  const struct modern_member_set *leaving, const char *departed_id)
{
    struct group_shard *shard = group->base->shard;
    LOCAL_ARENA(arena);
    struct group_metadata_value value = {.protocol_type = wire_str("consumer"),
                                         .generation = group->epoch,
                                         .current_state_timestamp =
                                             env_retention_start_ms(shard->service->env)};
    bool converted = false;
    if (shard->service->config.consumer.allows_downgrade &&
        fill_classic_members(group, leaving, &arena, &value)) {
        struct wire_str id = wire_str(arena_strdup(&arena, group->base->id));
        struct modern_batch batch = modern_batch_of(group);
        if (departed_id != NULL) {
            add_departed_member(&value, departed_id);
        }
        modern_group_add_tombstones(group->base, &batch.records);
        classic_record_add(&batch.records, id, &value);
        struct group *pinned = group_pin(group->base);
        converted = modern_append(&batch) == KAFKA_NONE;
        group_unpin(pinned);
        struct classic_group *classic = classic_group_find(shard, id);
        if (classic != NULL) {
            start_classic_group(classic, departed_id);
        }
    }
    return converted;
}
