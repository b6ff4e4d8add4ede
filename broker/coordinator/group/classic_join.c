/* JoinGroup and the join phase of a classic rebalance.
 *
 * Happy path: a new group waits group.initial.rebalance.delay.ms for more members. When all have
 * joined, the coordinator bumps the generation, selects a protocol and sends the subscriptions to
 * the group leader. A new, changed or departed member starts another rebalance, and dynamic members
 * that miss the longest rebalance timeout are removed.
 *
 * Failure modes: an unknown member, an incompatible protocol, a full group or a fenced static
 * member gives an error response. A member that disconnects while waiting stays in the group until
 * its session expires.
 *
 * Source: Kafka's GroupMetadataManager; KIP-345, KIP-394. */
#include "broker/coordinator/group/classic_join.h"

#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_leave.h"
#include "broker/coordinator/group/classic_member.h"
#include "broker/coordinator/group/classic_records.h"
#include "broker/coordinator/group/classic_sync.h"
#include "broker/coordinator/group/classic_withdrawal.h"
#include "broker/coordinator/group/consumer/classic_adapter.h"
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/coordinator/group/subscriptions.h"
#include "common/base/utf8.h"
#include "common/wire/messages/join_group.h"

enum { PROTOCOLS_MAX = 64, ALL_ABSENT_MIN_MS = 1000 };
/* The group's record holds only the selected protocol. Kafka Connect's workers offer three. */
enum { FULL_SIZE_PROTOCOLS_MAX = 4 };

static void set_text(char **slot, const char *text)
{
    char *copy = text != NULL ? mem_strdup(text) : NULL;
    mem_free(*slot);
    *slot = copy;
}

/* Source: the valid previous states in Kafka's ClassicGroupState. */
static bool is_valid_transition(enum group_state from, enum group_state to)
{
    switch (to) {
    case GROUP_PREPARING_REBALANCE:
        return from == GROUP_EMPTY || from == GROUP_COMPLETING_REBALANCE || from == GROUP_STABLE;
    case GROUP_EMPTY:
    case GROUP_COMPLETING_REBALANCE:
        return from == GROUP_PREPARING_REBALANCE;
    case GROUP_STABLE:
        return from == GROUP_COMPLETING_REBALANCE;
    default:
        return false;
    }
}

void group_set_state(struct classic_group *group, enum group_state state)
{
    ASSERT(is_valid_transition(group->state, state));
    ASSERT(state == GROUP_PREPARING_REBALANCE ||
           (state == GROUP_EMPTY) == (group->member_count == 0));
    ASSERT(!group->storing_assignment && !group->delaying_first_join);
    group->state = state;
    group->state_since_ms = env_now_ms(group->shard->service->env);
    group->state_timestamp_ms = env_retention_start_ms(group->shard->service->env);
    classic_group_recharge(group);
}

void group_fill_join_error(struct coordinator_call *call, enum kafka_error error,
                           const char *member_id)
{
    struct join_group_response *response = call->response;
    wire_defaults(&wire_join_group_response, response);
    response->error_code = error;
    response->protocol_name = call->api_version >= 7 ? WIRE_STR_NULL : wire_str("");
    response->member_id = coordinator_call_str(call, member_id);
}

static void reject_join(struct coordinator_call *call, enum kafka_error error)
{
    const struct join_group_request *request = call->request;
    group_fill_join_error(call, error, wire_str_dup(call->arena, request->member_id));
    coordinator_call_done(call);
}

static void fill_members(const struct classic_group *group, struct coordinator_call *call,
                         struct join_group_response *response)
{
    ITEMS_NEW_EXACT(call->arena, response->members, group->member_count);
    int32_t i = 0;
    LIST_FOREACH_ENTRY(other, &group->members, const struct member, node) {
        const struct member_protocol *chosen = member_protocol(other, group->protocol_name);
        ASSERT(chosen != NULL);
        response->members.items[i].member_id = coordinator_call_str(call, other->id);
        response->members.items[i].group_instance_id =
            coordinator_call_str(call, other->instance_id);
        response->members.items[i].metadata.data =
            arena_dup(call->arena, chosen->metadata, (size_t)chosen->metadata_size);
        response->members.items[i].metadata.size = chosen->metadata_size;
        i++;
    }
    ASSERT(i == group->member_count);
}

static void fill_join(const struct member *member, struct coordinator_call *call)
{
    const struct classic_group *group = member->group;
    struct join_group_response *response = call->response;
    wire_defaults(&wire_join_group_response, response);
    ASSERT(group->state == GROUP_COMPLETING_REBALANCE || group->state == GROUP_STABLE);
    ASSERT(group->leader_id != NULL && group->protocol_name != NULL);
    response->generation_id = group->generation;
    response->protocol_type = coordinator_call_str(call, group->protocol_type);
    response->protocol_name = coordinator_call_str(call, group->protocol_name);
    response->leader = coordinator_call_str(call, group->leader_id);
    response->member_id = coordinator_call_str(call, member->id);
    if (strcmp(member->id, group->leader_id) == 0) {
        fill_members(group, call, response);
    }
}

void group_respond_join(struct member *member, enum kafka_error error)
{
    struct coordinator_call *call = member->join;
    if (call == NULL) {
        return;
    }
    if (error != KAFKA_NONE) {
        group_fill_join_error(call, error, error == KAFKA_UNKNOWN_MEMBER_ID ? "" : member->id);
    } else {
        fill_join(member, call);
    }
    classic_group_complete_call(member->group, call);
}

static bool on_rebalance_timer(struct coordinator_timer *timer);
static void complete_join(struct classic_group *group);

static int32_t longest_rebalance_ms(const struct classic_group *group)
{
    int32_t longest = 0;
    LIST_FOREACH_ENTRY(member, &group->members, const struct member, node) {
        longest = MAX(longest, member->rebalance_timeout_ms);
    }
    return longest;
}

static void arm_rebalance(struct classic_group *group, int64_t delay_ms)
{
    group->rebalance.fire = on_rebalance_timer;
    coordinator_timer_after(&group->shard->base, &group->rebalance, delay_ms);
}

void group_rebalance(struct classic_group *group, const char *reason)
{
    struct groups *service = group->shard->service;
    if (group->state == GROUP_PREPARING_REBALANCE) {
        group_try_complete_join(group);
        return;
    }
    bool was_empty = group->state == GROUP_EMPTY;
    group->storing_assignment = false;
    LIST_FOREACH_ENTRY(member, &group->members, struct member, node) {
        if (group->state == GROUP_COMPLETING_REBALANCE) {
            /* Discard the interrupted rebalance's assignment, which may not have reached
             * __consumer_offsets. */
            member_set_assignment(member, NULL, 0);
        }
        group_respond_sync(member, KAFKA_REBALANCE_IN_PROGRESS);
    }
    env_info(service->env, "group %s: preparing to rebalance generation %d: %s", group->id,
             group->generation, reason);
    group->base->events.rebalance_count++;
    group_set_state(group, GROUP_PREPARING_REBALANCE);
    if (was_empty && service->config.initial_rebalance_delay_ms > 0) {
        group->delaying_first_join = true;
        group->joined_during_delay = false;
        int32_t longest_ms = longest_rebalance_ms(group);
        int32_t delay_ms = service->config.initial_rebalance_delay_ms;
        group->first_join_deadline_ms = env_now_ms(service->env) + longest_ms;
        arm_rebalance(group, delay_ms < longest_ms ? delay_ms : longest_ms);
        return;
    }
    if (was_empty) {
        /* The group was empty, so complete the join phase now. Do not wait for clients that
         * received MEMBER_ID_REQUIRED and have not rejoined yet. */
        complete_join(group);
        return;
    }
    arm_rebalance(group, longest_rebalance_ms(group));
    group_try_complete_join(group);
}

static bool all_members_joined(const struct classic_group *group)
{
    ASSERT(group->joining_count >= 0 && group->joining_count <= group->member_count);
    return group->joining_count == group->member_count && group->pending_members == NULL;
}

/* Keeps the current leader if it has rejoined, and otherwise picks the oldest member that has. An
 * absent static member cannot lead, as it would send no assignment. Returns NULL if no member has
 * rejoined. */
static const struct member *choose_leader(const struct classic_group *group)
{
    const struct member *first = NULL;
    LIST_FOREACH_ENTRY(member, &group->members, const struct member, node) {
        if (!member->joining) {
            continue;
        }
        if (group->leader_id != NULL && strcmp(member->id, group->leader_id) == 0) {
            return member;
        }
        first = first == NULL ? member : first;
    }
    return first;
}

static void remove_absent_members(struct classic_group *group)
{
    LIST_FOREACH_ENTRY(member, &group->members, struct member, node) {
        if (!member->joining && member->instance_id == NULL) {
            env_info(
                group->shard->service->env,
                "group %s: removing member %s, which did not rejoin within the rebalance timeout",
                group->id, member->id);
            member_add_trigger(member, TRIGGER_REBALANCE_EXPIRED, WIRE_STR_NULL);
            group_respond_join(member, KAFKA_UNKNOWN_MEMBER_ID);
            member_free(member);
        }
    }
}

static void on_metadata_stored(struct group_write *write, enum kafka_error error)
{
    if (error != KAFKA_NONE) {
        env_warn(write->shard->service->env,
                 "group %s: cannot write the group metadata to __consumer_offsets: %s",
                 write->group_id, kafka_error_name(error));
    }
}

void group_store_empty(struct classic_group *group)
{
    ASSERT(group->state == GROUP_EMPTY);
    group_store_state(group, on_metadata_stored, NULL);
}

static void complete_join(struct classic_group *group)
{
    struct groups *service = group->shard->service;
    ASSERT(group->state == GROUP_PREPARING_REBALANCE);
    group->delaying_first_join = false;
    coordinator_timer_cancel(&group->rebalance);
    remove_absent_members(group);
    const struct member *leader = choose_leader(group);
    if (leader == NULL && group->member_count > 0) {
        /* The group has only static members and none has rejoined, so wait for another rebalance
         * timeout. The wait has a minimum, so that a very short timeout cannot cause a busy
         * loop. */
        int32_t longest_ms = longest_rebalance_ms(group);
        arm_rebalance(group, longest_ms > ALL_ABSENT_MIN_MS ? longest_ms : ALL_ABSENT_MIN_MS);
        return;
    }
    group->generation++;
    if (group->member_count == 0) {
        set_text(&group->leader_id, NULL);
        set_text(&group->protocol_name, NULL);
        group_set_state(group, GROUP_EMPTY);
        subscriptions_end_run(group->base);
        group_store_empty(group);
        return;
    }
    ASSERT(leader != NULL && leader->joining);
    set_text(&group->leader_id, leader->id);
    set_text(&group->protocol_name, group_choose_protocol(group));
    group_set_state(group, GROUP_COMPLETING_REBALANCE);
    env_info(service->env, "group %s: formed generation %d (members: %d, protocol: %s)", group->id,
             group->generation, group->member_count, group->protocol_name);
    LIST_FOREACH_ENTRY(member, &group->members, struct member, node) {
        ASSERT(member->joining || member->instance_id != NULL);
        ASSERT(member->sync == NULL);
        group->joining_count -= member->joining;
        member->joining = false;
        member->synced = false;
        member->is_new = false;
        member_renew_session(member);
        group_respond_join(member, KAFKA_NONE);
    }
    /* Start the timeout within which the members must send SyncGroup. */
    arm_rebalance(group, longest_rebalance_ms(group));
}

void group_try_complete_join(struct classic_group *group)
{
    if (group->state == GROUP_PREPARING_REBALANCE && !group->delaying_first_join &&
        all_members_joined(group)) {
        complete_join(group);
    }
}

/* Removes the members that did not send SyncGroup, and rebalances without them. */
static void expire_pending_syncs(struct classic_group *group)
{
    bool removed = false;
    LIST_FOREACH_ENTRY(member, &group->members, struct member, node) {
        if (!member->synced) {
            member_add_trigger(member, TRIGGER_REBALANCE_EXPIRED, WIRE_STR_NULL);
            group_respond_join(member, KAFKA_UNKNOWN_MEMBER_ID);
            member_free(member);
            removed = true;
        }
    }
    if (removed) {
        group_rebalance(group, "a member did not send SyncGroup within the rebalance timeout");
    }
}

static bool on_rebalance_timer(struct coordinator_timer *timer)
{
    struct classic_group *group = CONTAINER_OF(timer, struct classic_group, rebalance);
    struct groups *service = group->shard->service;
    ASSERT(!group->storing_assignment || group->state == GROUP_COMPLETING_REBALANCE);
    ASSERT(!group->delaying_first_join || group->state == GROUP_PREPARING_REBALANCE);
    if (group->storing_assignment) {
        /* Do not expire members while the assignment is being written. */
        arm_rebalance(group, service->config.commit_timeout_ms);
        return true;
    }
    if (group->state == GROUP_COMPLETING_REBALANCE || group->state == GROUP_STABLE) {
        expire_pending_syncs(group);
        return true;
    }
    if (group->state != GROUP_PREPARING_REBALANCE) {
        return true;
    }
    int64_t left_ms = group->first_join_deadline_ms - env_now_ms(service->env);
    if (group->delaying_first_join && group->joined_during_delay && left_ms > 0) {
        group->joined_during_delay = false;
        int64_t delay_ms = service->config.initial_rebalance_delay_ms;
        arm_rebalance(group, delay_ms < left_ms ? delay_ms : left_ms);
        return true;
    }
    complete_join(group);
    return true;
}

static void update_member(struct member *member, struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    member->unconfirmed = false;
    member->session_timeout_ms = request->session_timeout_ms;
    member->rebalance_timeout_ms =
        call->api_version >= 1 ? request->rebalance_timeout_ms : request->session_timeout_ms;
    mem_free(member->client_id);
    member->client_id = coordinator_strdup(call->client_id);
    set_text(&member->client_host, arena_printf(call->arena, "/%s", call->client_host));
    member->client_port = call->client_port;
    member_set_protocols(member, request);
    classic_withdrawal_note_request(member, call);
}

/* Adds the member to the rebalance and delays its JoinGroup response. */
static void join_and_wait(struct member *member, struct coordinator_call *call,
                          enum rebalance_trigger_kind kind, const char *reason)
{
    const struct join_group_request *request = call->request;
    struct classic_group *group = member->group;
    update_member(member, call);
    if (kind == TRIGGER_JOINED || group->state != GROUP_PREPARING_REBALANCE) {
        member_add_trigger(member, kind, request->reason);
    }
    /* If the member already has a JoinGroup request waiting, fail that one. */
    group_respond_join(member, KAFKA_UNKNOWN_MEMBER_ID);
    group->joining_count += !member->joining;
    member->joining = true;
    coordinator_call_delay(call, &member->join);
    if (member->is_new) {
        /* As in Kafka, a new member has five minutes to complete its first rebalance, whatever its
         * session timeout. */
        coordinator_timer_after(&group->shard->base, &member->session, 300000);
    } else {
        member_renew_session(member);
    }
    if (group->delaying_first_join) {
        group->joined_during_delay = true;
    }
    group_rebalance(group, arena_printf(call->arena, "%s (%s)%s", reason, member->id,
                                        group_events_format_reason(call->arena, request->reason)));
}

static char *new_member_id(struct groups *service, struct coordinator_call *call,
                           const char *instance_id)
{
    struct uuid id = env_random_uuid(service->env);
    const uint8_t *b = id.bytes;
    const char *prefix = instance_id != NULL        ? instance_id
                         : call->client_id.size > 0 ? wire_str_dup(call->arena, call->client_id)
                                                    : "";
    return arena_printf(call->arena,
                        "%.*s-%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x",
                        (int)utf8_prefix_size(prefix, strlen(prefix), MEMBER_ID_PREFIX_MAX_BYTES),
                        prefix, b[0], b[1], b[2], b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10],
                        b[11], b[12], b[13], b[14], b[15]);
}

static void add_member(struct classic_group *group, struct coordinator_call *call,
                       const char *member_id, const char *instance_id)
{
    const struct join_group_request *request = call->request;
    ASSERT(group->state != GROUP_EMPTY || group->member_count == 0);
    if (group->member_count == 0) {
        set_text(&group->protocol_type, wire_str_dup(call->arena, request->protocol_type));
    }
    struct member *member = member_add(group, member_id, instance_id);
    member->joined_ms = env_now_ms(group->shard->service->env);
    member->connected_ms = call->connected_ms;
    join_and_wait(member, call, TRIGGER_JOINED, "a member joined");
}

/* Sends the JoinGroup response to a restarted static member, now that the write of its new member
 * ID to __consumer_offsets has finished. With an earlier response, a coordinator failover could
 * lose the ID and fence the member. If the member has since joined a rebalance, that rebalance
 * sends the response instead. */
static void on_static_stored(struct group_write *write, enum kafka_error error)
{
    struct classic_group *group = classic_group_find(write->shard, wire_str(write->group_id));
    struct member *member = group != NULL ? member_find(group, wire_str(write->extra)) : NULL;
    if (member == NULL || member->join == NULL || member->joining) {
        return;
    }
    if (error != KAFKA_NONE) {
        group_respond_join(member, error);
    } else {
        coordinator_call_done(member->join);
    }
}

/* Gives a restarted static member a new member ID and fences the old one (KIP-345). */
static void replace_static(struct classic_group *group, struct member *member,
                           struct coordinator_call *call, const char *new_id)
{
    ASSERT(member->group == group && member->instance_id != NULL);
    group_respond_join(member, KAFKA_FENCED_INSTANCE_ID);
    group_respond_sync(member, KAFKA_FENCED_INSTANCE_ID);
    bool was_leader = group->leader_id != NULL && strcmp(group->leader_id, member->id) == 0;
    struct wire_str old_leader = coordinator_call_str(call, group->leader_id);
    member_rename(member, new_id);
    member->joined_ms = env_now_ms(group->shard->service->env);
    member->connected_ms = call->connected_ms;
    if (was_leader) {
        set_text(&group->leader_id, new_id);
    }
    update_member(member, call);
    if (group->state != GROUP_STABLE ||
        strcmp(group_choose_protocol(group), group->protocol_name) != 0) {
        join_and_wait(member, call, TRIGGER_JOINED, "a static member rejoined");
        return;
    }
    member_renew_session(member);
    coordinator_call_delay(call, &member->join);
    /* The restarted static member keeps its assignment. If it is the group leader, the response
     * must stop it from computing a new assignment (KIP-814). */
    struct join_group_response *response = call->response;
    fill_join(member, call);
    response->skip_assignment = was_leader && call->api_version >= 9;
    if (call->api_version < 9) {
        response->leader = old_leader;
        response->members.count = 0;
    }
    group_store_state(group, on_static_stored, mem_strdup(new_id));
}

static void join_new(struct groups *service, struct classic_group *group,
                     struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    char *instance_id = wire_str_dup(call->arena, request->group_instance_id);
    char *member_id = new_member_id(service, call, instance_id);
    if (instance_id != NULL) {
        struct member *old = member_find_instance(group, request->group_instance_id);
        if (old != NULL) {
            replace_static(group, old, call, member_id);
        } else {
            add_member(group, call, member_id, instance_id);
        }
        return;
    }
    /* From v4, a new member must rejoin with the member ID that it is given here (KIP-394). */
    if (call->api_version >= 4) {
        pending_add(group, member_id, request->session_timeout_ms);
        group_fill_join_error(call, KAFKA_MEMBER_ID_REQUIRED, member_id);
        coordinator_call_done(call);
        return;
    }
    add_member(group, call, member_id, NULL);
}

static void join_known(struct classic_group *group, struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    struct pending_member *pending = pending_find(group, request->member_id);
    if (pending != NULL && request->group_instance_id.size < 0) {
        char *id = wire_str_dup(call->arena, request->member_id);
        pending_free(pending);
        add_member(group, call, id, NULL);
        return;
    }
    struct member *member = NULL;
    enum kafka_error error = group_check_member(
        group, request->member_id, request->group_instance_id, group->generation, &member);
    if (error != KAFKA_NONE) {
        reject_join(call, error);
        return;
    }
    bool is_leader = group->leader_id != NULL && strcmp(group->leader_id, member->id) == 0;
    bool unchanged = member_protocols_equal(member, request);
    if ((group->state == GROUP_COMPLETING_REBALANCE && unchanged) ||
        (group->state == GROUP_STABLE && unchanged && !is_leader)) {
        update_member(member, call);
        member_renew_session(member);
        group_respond_join(member, KAFKA_UNKNOWN_MEMBER_ID);
        coordinator_call_delay(call, &member->join);
        group_respond_join(member, KAFKA_NONE); /* Resend the response that the member missed. */
        return;
    }
    join_and_wait(member, call, TRIGGER_REJOINED,
                  is_leader ? "the leader rejoined" : "a member rejoined");
}

static enum kafka_error check_join(struct groups *service, const struct join_group_request *request)
{
    if (request->group_id.size <= 0) {
        return KAFKA_INVALID_GROUP_ID;
    }
    /* Limit the number of protocols per member, to bound the cost of protocol selection. */
    if (request->protocols.count > PROTOCOLS_MAX) {
        return KAFKA_INVALID_REQUEST;
    }
    if (request->session_timeout_ms < service->config.min_session_timeout_ms ||
        request->session_timeout_ms > service->config.max_session_timeout_ms) {
        return KAFKA_INVALID_SESSION_TIMEOUT;
    }
    return KAFKA_NONE;
}

/* No rebalance could complete with metadata that the group's record cannot hold. */
static enum kafka_error check_metadata_size(struct group_shard *shard,
                                            const struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    int64_t limit = (int64_t)coordinator_max_uncompressed_bytes(&shard->base);
    int64_t total = 0;
    bool fits = true;
    FOR_EACH_ITEM(protocol, request->protocols) {
        int64_t size = (int64_t)protocol->name.size + protocol->metadata.size;
        total += size;
        fits = fits && size <= limit && total <= FULL_SIZE_PROTOCOLS_MAX * limit;
    }
    if (!fits) {
        group_events_refuse(
            &shard->base, group_find(shard, request->group_id), request->group_id,
            (struct refused_write){WRITE_MEMBERSHIP, KAFKA_MESSAGE_TOO_LARGE, .bytes = total});
    }
    return fits ? KAFKA_NONE : KAFKA_MESSAGE_TOO_LARGE;
}

/* Returns true if a group that is larger than a lowered limit has no place left for the member. */
static bool is_surplus(const struct member *member)
{
    const struct classic_group *group = member->group;
    int32_t places = group->shard->service->config.max_size;
    return group->member_count > places && group->state == GROUP_PREPARING_REBALANCE &&
           !member->joining && group->joining_count >= places;
}

/* As in Kafka, a pending member ID reserves no place. Their number has the same limit, however. */
static bool is_full(struct classic_group *group, const struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    const struct member *member = member_find(group, request->member_id);
    int32_t max_size = group->shard->service->config.max_size;
    bool needs_id = call->api_version >= 4 && request->member_id.size <= 0 &&
                    request->group_instance_id.size < 0;
    return (member != NULL ? is_surplus(member) : group->member_count >= max_size) ||
           (needs_id && HASH_COUNT(group->pending_members) >= (unsigned)max_size);
}

/* Returns an error that the client retries if it has no memory left. `group` may be NULL. */
static enum kafka_error admit_member(struct group_shard *shard, struct classic_group *group,
                                     const struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    struct member *member = NULL;
    if (group != NULL) {
        member = request->group_instance_id.size >= 0
                     ? member_find_instance(group, request->group_instance_id)
                     : member_find(group, request->member_id);
        if (member == NULL && request->member_id.size > 0 &&
            pending_find(group, request->member_id) == NULL) {
            return KAFKA_NONE; /* The request fails with UNKNOWN_MEMBER_ID. */
        }
    }
    if (group_admit(shard, request->group_id, call->account, MEMORY_MEMBERS,
                    member_join_bytes(group, member, call),
                    member != NULL ? ADMIT_GROWTH : ADMIT_NEW)) {
        return KAFKA_NONE;
    }
    return member != NULL ? KAFKA_COORDINATOR_NOT_AVAILABLE : GROUP_NO_MEMORY_FOR_MEMBER;
}

/* Creates a classic group in place of an empty group of another type, or of none. */
static enum kafka_error create_group(struct group_shard *shard, const struct coordinator_call *call,
                                     struct classic_group **group)
{
    const struct join_group_request *request = call->request;
    struct group *pinned = group_pin(group_find(shard, request->group_id));
    enum kafka_error error = KAFKA_NONE;
    if (pinned != NULL && pinned->type != &simple_group_type) {
        bool yields = pinned->type->yields_to_classic && pinned->type->summarize(pinned).empty;
        struct coordinator_batch batch = coordinator_batch_of(&shard->base);
        if (yields) { /* An empty group changes its type under any migration policy. */
            pinned->type->add_tombstones(pinned, &batch);
        }
        error = yields ? coordinator_append(&batch) : KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    if (error == KAFKA_NONE) {
        *group = classic_group_create(shard, request->group_id);
        coordinator_charge_adopt(&(*group)->base->charge, &shard->base, call->account);
        coordinator_charge_adopt(&(*group)->base->membership_charge, &shard->base, call->account);
    }
    group_unpin(pinned);
    return error;
}

/* Rejects a JoinGroup request from a new member. A member ID already issued to the client
 * is revoked, so that no rebalance waits for it. */
static void reject_new_member(struct classic_group *group, struct coordinator_call *call,
                              enum kafka_error error)
{
    const struct join_group_request *request = call->request;
    struct pending_member *pending = group != NULL ? pending_find(group, request->member_id) : NULL;
    if (pending != NULL) {
        pending_free(pending);
        group_try_complete_join(group);
        classic_group_free_if_unused(group);
    }
    group_fill_join_error(call, error, "");
    coordinator_call_done(call);
}

void group_join(struct groups *service, struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    enum kafka_error error = check_join(service, request);
    struct group_shard *shard =
        error == KAFKA_NONE ? groups_find_shard(service, request->group_id, &error) : NULL;
    if (shard == NULL || (error = check_metadata_size(shard, call)) != KAFKA_NONE) {
        reject_join(call, error);
        return;
    }
    struct modern_group *consumers = consumer_group_find(shard, request->group_id);
    if (consumers != NULL && consumers->members != NULL) {
        consumer_group_classic_join(consumers, call);
        return;
    }
    struct classic_group *group = classic_group_find(shard, request->group_id);
    bool unknown = request->member_id.size <= 0;
    if (group == NULL && !unknown) {
        reject_join(call, KAFKA_UNKNOWN_MEMBER_ID);
        return;
    }
    if (group != NULL && is_full(group, call)) {
        struct member *surplus = member_find(group, request->member_id);
        if (surplus != NULL) {
            member_add_trigger(surplus, TRIGGER_LEFT, WIRE_STR_NULL);
            group_remove_member(group, surplus, "a member exceeded group.max.size");
        }
        reject_new_member(group, call, KAFKA_GROUP_MAX_SIZE_REACHED);
        return;
    }
    if (request->protocol_type.size <= 0 || request->protocols.count <= 0 ||
        (group != NULL && !group_supports_protocols(group, request))) {
        reject_join(call, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }
    error = admit_member(shard, group, call);
    if (error == KAFKA_NONE && group == NULL) {
        error = create_group(shard, call, &group);
    }
    if (error == GROUP_NO_MEMORY_FOR_MEMBER) {
        reject_new_member(group, call, error);
    } else if (error != KAFKA_NONE) {
        reject_join(call, error);
    } else if (unknown) {
        join_new(service, group, call);
    } else {
        join_known(group, call);
    }
}
