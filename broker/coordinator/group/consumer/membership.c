/* Adds, updates and removes the members of consumer groups. A change that calls for a new
 * assignment raises the group epoch in the same batch. */
#include "broker/coordinator/group/consumer/migration.h"
#include "common/base/assert.h"

member_metadata consumer_metadata_for(const struct consumer_member *member,
                                      struct coordinator_call *call)
{
    member_metadata metadata = {.instance_id = WIRE_STR_NULL,
                                .rack_id = WIRE_STR_NULL,
                                .subscribed_topic_regex = wire_str(""),
                                .server_assignor = WIRE_STR_NULL};
    if (member != NULL) {
        metadata = member->metadata;
    }
    metadata.client_id = call->client_id.size > 0 ? call->client_id : wire_str("");
    metadata.client_host = wire_str(arena_printf(call->arena, "/%s", call->client_host));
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

static bool has_same_topics(const member_metadata *a, const member_metadata *b)
{
    return topic_names_equal(a->subscribed_topic_names.items, a->subscribed_topic_names.count,
                             b->subscribed_topic_names.items, b->subscribed_topic_names.count);
}

/* Classic metadata always counts as changed, because it includes the member's last generation. */
static bool is_unchanged(const member_metadata *a, const member_metadata *b)
{
    return a->classic_member_metadata == b->classic_member_metadata &&
           a->rebalance_timeout_ms == b->rebalance_timeout_ms &&
           wire_str_equal(a->instance_id, b->instance_id) &&
           wire_str_equal(a->rack_id, b->rack_id) && wire_str_equal(a->client_id, b->client_id) &&
           wire_str_equal(a->client_host, b->client_host) &&
           wire_str_equal(a->subscribed_topic_regex, b->subscribed_topic_regex) &&
           wire_str_equal(a->server_assignor, b->server_assignor) && has_same_topics(a, b);
}

static bool needs_new_assignment(const struct consumer_group *group,
                                 const struct consumer_member *old, const member_metadata *metadata)
{
    const member_metadata *before = &old->metadata;
    struct wire_str pattern = metadata->subscribed_topic_regex;
    /* For a member without partitions, a new pattern matters only once it has been resolved. A job
     * in progress may be giving it partitions. */
    bool pattern_matters = pattern.size <= 0 || old->target.count > 0 || group->job != NULL ||
                           consumer_regex_find(group, pattern) != NULL;
    return !has_same_topics(before, metadata) ||
           (pattern_matters && !wire_str_equal(before->subscribed_topic_regex, pattern)) ||
           consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL) !=
               consumer_group_assignor(group, before->server_assignor, metadata->server_assignor);
}

/* Deletes a resolved regular expression with its last subscriber. `dropped` counts the
 * subscriptions that the batch ends. */
static void drop_pattern(struct consumer_batch *batch, const struct consumer_member *member,
                         struct multiset **dropped)
{
    struct wire_str pattern = member->metadata.subscribed_topic_regex;
    if (pattern.size <= 0) {
        return;
    }
    size_t size = (size_t)pattern.size;
    ASSERT(multiset_count(*dropped, pattern.data, size) <
           multiset_count(member->group->patterns, pattern.data, size));
    multiset_adjust(dropped, pattern.data, size, 1);
    if (multiset_count(*dropped, pattern.data, size) ==
        multiset_count(member->group->patterns, pattern.data, size)) {
        consumer_write_regex(batch, pattern, NULL);
    }
}

static void write_member(struct consumer_batch *batch, const struct consumer_member *old,
                         const char *member_id, const member_metadata *metadata)
{
    if (old->id != NULL && strcmp(old->id, member_id) != 0) {
        struct current_assignment current = old->current;
        current.epoch = current.previous_epoch = EPOCH_JOIN;
        consumer_write_member_tombstones(batch, old->id);
        consumer_write_metadata(batch, member_id, metadata);
        consumer_write_target(batch, member_id, &old->target);
        consumer_write_current(batch, member_id, &current);
    } else if (old->id == NULL || !is_unchanged(&old->metadata, metadata)) {
        consumer_write_metadata(batch, member_id, metadata);
    }
    if (!wire_str_equal(old->metadata.subscribed_topic_regex, metadata->subscribed_topic_regex)) {
        struct multiset *dropped = NULL;
        drop_pattern(batch, old, &dropped);
        multiset_free(&dropped);
    }
}

int16_t consumer_member_store(struct group_shard *shard, struct wire_str group_id,
                              struct memory_account *account, const char *member_id,
                              const member_metadata *metadata, struct consumer_member **member)
{
    /* Blank values stand in for a group or member that only the replay will create. */
    struct consumer_group blank_group = {.service = shard->service, .epoch = EPOCH_INITIAL};
    struct consumer_member blank_member = {.metadata.subscribed_topic_regex = wire_str("")};
    struct consumer_group *group = consumer_group_find(shard, group_id);
    ASSERT(*member == NULL || (*member)->group == group);
    group = group != NULL ? group : &blank_group;
    const struct consumer_member *old = *member != NULL ? *member : &blank_member;
    bool is_new = old->id == NULL || strcmp(old->id, member_id) != 0;
    int32_t plan_slot = old->plan_slot;
    bool raises_epoch = needs_new_assignment(group, old, metadata);

    int16_t error =
        is_new || !is_unchanged(&old->metadata, metadata)
            ? consumer_admit_member(shard, group_id, account, *member, member_id, metadata)
            : KAFKA_NONE;
    if (error != KAFKA_NONE) {
        return error;
    }
    struct consumer_batch batch = {coordinator_batch_of(&shard->base), group_id};
    batch.records.account = account;
    write_member(&batch, old, member_id, metadata);
    if (raises_epoch) {
        consumer_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    }
    error = consumer_append(&batch);
    if (error != KAFKA_NONE) {
        return error;
    }
    group = consumer_group_find(shard, group_id);
    *member = consumer_member_find(group, wire_str(member_id));
    if (*member == NULL) {
        return KAFKA_UNKNOWN_SERVER_ERROR; /* The runtime has logged that the replay failed. */
    }
    /* A replacement does not raise the epoch, so a job in progress must assign to the successor. */
    (*member)->plan_slot = plan_slot;
    if (is_new) {
        logger_info(env_logger(shard->service->env), "group %s: member %s joined at group epoch %d",
                    group->base->id, member_id, group->epoch);
    }
    coordinator_charge_adopt(&group->base->membership_charge, &shard->base, account);
    consumer_member_renew_session(*member);
    return consumer_group_check_topics(group, raises_epoch);
}

static int16_t remove_members(struct consumer_group *group,
                              const struct consumer_member_set *leaving)
{
    struct consumer_batch batch = consumer_batch_of(group);
    struct multiset *dropped = NULL;
    for (size_t i = 0; i < leaving->count; i++) {
        consumer_write_member_tombstones(&batch, leaving->members[i]->id);
        drop_pattern(&batch, leaving->members[i], &dropped);
    }
    multiset_free(&dropped);
    consumer_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    if (leaving->count == HASH_COUNT(group->members)) {
        /* The next member need not wait for the assignment interval. */
        consumer_write_assignment_epoch(&batch, group->epoch + 1, 0);
    }
    int16_t error = consumer_append(&batch);
    if (error == KAFKA_NONE) {
        (void)consumer_group_check_topics(group, true); /* The next heartbeat retries a failure. */
    }
    return error;
}

void consumer_member_set_add(struct consumer_member_set *set, const struct consumer_member *member)
{
    if (string_set_add(&set->ids, wire_str(member->id))) {
        set->members = mem_grow(set->members, set->count, &set->capacity,
                                sizeof(const struct consumer_member *));
        set->members[set->count++] = member;
    }
}

void consumer_member_set_free(struct consumer_member_set *set)
{
    string_set_free(&set->ids);
    mem_free(set->members);
}

int16_t consumer_group_remove_members(struct consumer_group *group,
                                      const struct consumer_member_set *leaving, const char *reason)
{
    const struct logger *logger = env_logger(group->service->env);
    struct arena arena = {0};
    const char *group_id = arena_strdup(&arena, group->base->id);
    const char **removed = arena_array(&arena, leaving->count, sizeof *removed);
    for (size_t i = 0; i < leaving->count; i++) {
        removed[i] = arena_strdup(&arena, leaving->members[i]->id);
    }
    /* The members must be removed even if the group is too large for a classic group's record. */
    bool done = leaving->count == 0 || consumer_group_try_downgrade(group, leaving, removed[0]);
    int16_t error = done ? KAFKA_NONE : remove_members(group, leaving);
    for (size_t i = 0; error == KAFKA_NONE && i < leaving->count; i++) {
        logger_info(logger, "group %s: removed member %s, which %s", group_id, removed[i], reason);
    }
    arena_free(&arena);
    return error;
}

int16_t consumer_member_remove(struct consumer_member *member, const char *reason)
{
    struct consumer_member_set leaving = {0};
    consumer_member_set_add(&leaving, member);
    int16_t error = consumer_group_remove_members(member->group, &leaving, reason);
    consumer_member_set_free(&leaving);
    return error;
}

static bool on_session_timeout(struct coordinator_timer *timer)
{
    struct consumer_member *member = CONTAINER_OF(timer, struct consumer_member, session);
    return consumer_member_remove(member, "sent no heartbeat within its session timeout") ==
           KAFKA_NONE;
}

void consumer_member_renew_session(struct consumer_member *member)
{
    const classic_metadata *classic = member->metadata.classic_member_metadata;
    int32_t timeout_ms = classic != NULL ? classic->session_timeout_ms
                                         : consumer_group_timing(member->group).session_timeout_ms;
    member->session.fire = on_session_timeout;
    coordinator_timer_after(&member->group->base->shard->base, &member->session,
                            timeout_ms > 0 ? timeout_ms : 0);
}

static bool on_rebalance_timeout(struct coordinator_timer *timer)
{
    struct consumer_member *member = CONTAINER_OF(timer, struct consumer_member, rebalance);
    const char *reason = consumer_member_is_classic(member)
                             ? "did not rejoin within its rebalance timeout"
                             : "did not revoke partitions within its rebalance timeout";
    return consumer_member_remove(member, reason) == KAFKA_NONE;
}

void consumer_member_start_rebalance_timer(struct consumer_member *member)
{
    int32_t timeout_ms = member->metadata.rebalance_timeout_ms;
    member->rebalance.fire = on_rebalance_timeout;
    coordinator_timer_after(&member->group->base->shard->base, &member->rebalance,
                            timeout_ms > 0 ? timeout_ms : 0);
}
