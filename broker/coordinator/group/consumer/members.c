/* The metadata of a consumer group's members. */
#include "broker/coordinator/group/consumer/embedded_protocol.h"

member_metadata consumer_metadata_for(const struct modern_member *member,
                                      struct coordinator_call *call)
{
    const member_metadata *stored =
        member != NULL ? member->metadata : consumer_protocol.blank_metadata;
    member_metadata metadata = *stored;
    metadata.client_id = modern_client_id(call);
    metadata.client_host = modern_client_host(call);
    metadata.classic_member_metadata = NULL;
    return metadata;
}

const char *consumer_member_id_for(struct groups *service, struct coordinator_call *call,
                                   struct wire_str requested)
{
    if (requested.size > 0) {
        return wire_str_dup(call->arena, requested);
    }
    struct uuid id = env_random_uuid(service->env);
    return uuid_format(&id, arena_alloc(call->arena, UUID_TEXT_BYTES));
}

struct member_profile consumer_profile_of(const void *metadata)
{
    const member_metadata *m = metadata;
    const classic_metadata *classic = m->classic_member_metadata;
    return (struct member_profile){
        .instance_id = m->instance_id,
        .rack_id = m->rack_id,
        .client_id = m->client_id,
        .client_host = m->client_host,
        .topics = {m->subscribed_topic_names.items, m->subscribed_topic_names.count},
        .rebalance_timeout_ms = m->rebalance_timeout_ms,
        .is_classic = classic != NULL,
        .classic_session_timeout_ms = classic != NULL ? classic->session_timeout_ms : 0};
}

void consumer_normalize_metadata(void *metadata)
{
    member_metadata *m = metadata;
    m->subscribed_topic_names.count =
        topic_names_sort(m->subscribed_topic_names.items, m->subscribed_topic_names.count);
    /* The other code relies on a classic member having at least one protocol. */
    if (m->classic_member_metadata != NULL &&
        m->classic_member_metadata->supported_protocols.count <= 0) {
        m->classic_member_metadata = NULL;
    }
}

struct metadata_size consumer_metadata_size(const void *metadata)
{
    const member_metadata *m = metadata;
    const classic_metadata *classic = m->classic_member_metadata;
    struct metadata_size size = {.record_bytes = (int64_t)m->server_assignor.size +
                                                 m->subscribed_topic_regex.size + 2};
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols.count; i++) {
        size.record_bytes += (int64_t)classic->supported_protocols.items[i].name.size +
                             classic->supported_protocols.items[i].metadata.size;
        size.array_bytes += (int64_t)sizeof *classic->supported_protocols.items;
    }
    return size;
}

void consumer_index_member(struct modern_member *member, int delta)
{
    struct consumer_group *group = consumer_group_of(member->group);
    const member_metadata *m = member->metadata;
    const classic_metadata *classic = m->classic_member_metadata;
    if (m->subscribed_topic_regex.size > 0) {
        modern_index_key(&group->base, &group->patterns, m->subscribed_topic_regex, delta);
    }
    if (m->server_assignor.size > 0) {
        modern_index_key(&group->base, &group->assignors, m->server_assignor, delta);
    }
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols.count; i++) {
        struct wire_str name = classic->supported_protocols.items[i].name;
        /* A name that the member repeats counts once. */
        if (embedded_subscription_for(member, name) ==
            &classic->supported_protocols.items[i].metadata) {
            modern_index_key(&group->base, &group->protocols, name, delta);
        }
    }
    group->classic_member_count += classic != NULL ? delta : 0;
    ASSERT(group->classic_member_count >= 0 &&
           (unsigned)group->classic_member_count <= HASH_COUNT(group->base.members));
}

/* Returns the memory that consumer_index_member would add. */
static int64_t index_bytes(const struct consumer_group *group, const member_metadata *metadata)
{
    const classic_metadata *classic = metadata->classic_member_metadata;
    int64_t bytes = modern_index_bytes(group->patterns,
                                       (struct name_list){&metadata->subscribed_topic_regex, 1});
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols.count; i++) {
        bytes += modern_index_bytes(
            group->protocols, (struct name_list){&classic->supported_protocols.items[i].name, 1});
    }
    return bytes;
}

/* Deletes a resolved regular expression with its last subscriber. `dropped` counts the
 * subscriptions that the batch ends. */
static void drop_pattern(struct modern_batch *batch, const struct modern_member *member,
                         struct multiset **dropped)
{
    struct wire_str pattern = consumer_metadata(member)->subscribed_topic_regex;
    if (pattern.size <= 0) {
        return;
    }
    size_t size = (size_t)pattern.size;
    ASSERT(multiset_count(*dropped, pattern.data, size) <
           multiset_count(consumer_group_of(member->group)->patterns, pattern.data, size));
    multiset_adjust(dropped, pattern.data, size, 1);
    if (multiset_count(*dropped, pattern.data, size) ==
        multiset_count(consumer_group_of(member->group)->patterns, pattern.data, size)) {
        modern_write_record(batch, consumer_protocol.own_record, pattern, NULL);
    }
}

void consumer_write_removal(struct modern_batch *batch, const struct modern_member_set *leaving)
{
    struct multiset *dropped = NULL;
    for (size_t i = 0; i < leaving->count; i++) {
        drop_pattern(batch, leaving->members[i], &dropped);
    }
    multiset_free(&dropped);
}

/* Compares the fields outside the profile. `old` is NULL for a new member. */
static enum member_change compare(const struct modern_group *group, const struct modern_member *old,
                                  const member_metadata *after)
{
    const member_metadata *before = old != NULL ? old->metadata : consumer_protocol.blank_metadata;
    struct wire_str pattern = after->subscribed_topic_regex;
    bool pattern_changed = !wire_str_equal(before->subscribed_topic_regex, pattern);
    /* For a member without partitions, a new pattern matters only once it has been resolved. A job
     * in progress may be giving it partitions. */
    bool pattern_matters = pattern.size <= 0 || (old != NULL && old->target.count > 0) ||
                           group->job != NULL || consumer_regex_find(group, pattern) != NULL;
    if ((pattern_changed && pattern_matters) ||
        consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL) !=
            consumer_group_assignor(group, before->server_assignor, after->server_assignor)) {
        return MEMBER_NEEDS_ASSIGNMENT;
    }
    /* Classic metadata always counts as changed, because it includes the last generation. */
    bool is_equal = !pattern_changed &&
                    before->classic_member_metadata == after->classic_member_metadata &&
                    wire_str_equal(before->server_assignor, after->server_assignor);
    return is_equal ? MEMBER_UNCHANGED : MEMBER_CHANGED;
}

enum kafka_error consumer_member_store(struct group_shard *shard, struct wire_str group_id,
                                       const struct coordinator_call *call, const char *member_id,
                                       const member_metadata *metadata,
                                       struct modern_member **member)
{
    /* Blank values stand in for a group that only the replay will create. */
    struct consumer_group blank = {.base.service = shard->service};
    blank.base.base = &(struct group){.membership = &blank};
    const struct modern_group *group = consumer_group_find(shard, group_id);
    group = group != NULL ? group : &blank.base;
    struct member_update update = {member_id, metadata, compare(group, *member, metadata),
                                   index_bytes(consumer_group_of(group), metadata), call};
    struct modern_batch batch =
        modern_batch_for(&consumer_protocol, shard, group_id, call->account);
    if (*member != NULL && !wire_str_equal(consumer_metadata(*member)->subscribed_topic_regex,
                                           metadata->subscribed_topic_regex)) {
        struct multiset *dropped = NULL;
        drop_pattern(&batch, *member, &dropped);
        multiset_free(&dropped);
    }
    return modern_member_store(&batch, &update, member);
}
