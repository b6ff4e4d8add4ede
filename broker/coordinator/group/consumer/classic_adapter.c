#include "broker/coordinator/group/consumer/classic_adapter.h"

#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_join.h"
#include "broker/coordinator/group/classic_sync.h"
#include "broker/coordinator/group/consumer/consumer_withdrawal.h"
#include "broker/coordinator/group/consumer/embedded_protocol.h"
#include "broker/coordinator/group/consumer/migration.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/sync_group.h"

static enum kafka_error check_join(const struct modern_group *group,
                                   const struct join_group_request *request,
                                   struct modern_member **member)
{
    const struct consumer_groups_config *config = &group->service->config.consumer;
    bool shared = ARRAY_ANY(protocol, request->protocols.items, request->protocols.count,
                            embedded_protocol_is_shared(group, protocol->name));
    if (!shared || !wire_str_is(request->protocol_type, "consumer") ||
        (!config->allows_upgrade && !config->allows_downgrade)) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    enum kafka_error error =
        modern_member_identify(group, request->member_id, request->group_instance_id, member);
    if (*member == NULL && (int64_t)HASH_COUNT(group->members) >= config->max_size) {
        return KAFKA_GROUP_MAX_SIZE_REACHED;
    }
    /* Only a static member that names its member ID has to be known. */
    return request->group_instance_id.size >= 0 && request->member_id.size > 0 ? error : KAFKA_NONE;
}

static member_metadata metadata_of(const struct modern_member *member,
                                   struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    classic_metadata *classic = arena_alloc(call->arena, sizeof *classic);
    classic->session_timeout_ms = request->session_timeout_ms;
    ALLOC_ITEMS(call->arena, classic->supported_protocols, request->protocols.count);
    for (int32_t i = 0; i < request->protocols.count; i++) {
        classic->supported_protocols.items[i].name = request->protocols.items[i].name;
        classic->supported_protocols.items[i].metadata = request->protocols.items[i].metadata;
    }
    member_metadata metadata = consumer_metadata_for(member, call);
    metadata.classic_member_metadata = classic;
    metadata.rebalance_timeout_ms =
        call->api_version >= 1 ? request->rebalance_timeout_ms : request->session_timeout_ms;
    if (request->group_instance_id.size >= 0) {
        metadata.instance_id = request->group_instance_id;
    }
    return metadata;
}

/* Converts the group if a static member has replaced the last member of the consumer protocol. */
static void downgrade_after_replacement(struct modern_group *group, struct coordinator_call *call,
                                        const char *replaced_id)
{
    const struct join_group_request *request = call->request;
    struct join_group_response *response = call->response;
    struct group_shard *shard = group->base->shard;
    const struct modern_member_set no_members = {0};
    consumer_group_try_downgrade(group, &no_members,
                                 modern_group_is_stable(group) ? NULL : replaced_id);
    const struct classic_group *classic = classic_group_find(shard, request->group_id);
    if (classic != NULL) {
        response->generation_id = classic->generation;
        response->protocol_name = coordinator_call_str(call, classic->protocol_name);
    }
}

static enum kafka_error join(struct modern_group *group, struct coordinator_call *call,
                             struct modern_member *member, const char *id)
{
    const struct join_group_request *request = call->request;
    const char *replaced_id = member != NULL && strcmp(member->id, id) != 0
                                  ? arena_strdup(call->arena, member->id)
                                  : NULL;
    member_metadata metadata = metadata_of(member, call);
    struct partition_set owned = {0};
    if (!embedded_subscription_decode(group->service, request->protocols.items[0].metadata,
                                      call->arena, &metadata, &owned)) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    enum kafka_error error =
        consumer_member_store(group->base->shard, request->group_id, call, id, &metadata, &member);
    if (error == KAFKA_NONE) {
        error = modern_group_update_target(group, call->client);
    }
    if (error == KAFKA_NONE) {
        bool changed;
        error = modern_member_reconcile(member, &owned, &changed);
    }
    partition_set_free(&owned);
    RETURN_IF_ERROR(error);
    modern_member_start_rebalance_timer(member);
    struct join_group_response *response = call->response;
    response->member_id = wire_str(id);
    response->generation_id = member->current.epoch;
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocols.items[0].name;
    if (replaced_id != NULL) {
        downgrade_after_replacement(group, call, replaced_id);
    }
    return KAFKA_NONE;
}

static void fail_join(struct coordinator_call *call, enum kafka_error error)
{
    group_fill_join_error(call, error, "");
}

void consumer_group_classic_join(struct modern_group *group, struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    struct coordinator_shard *shard = &group->base->shard->base;
    struct modern_member *member = NULL;
    const char *id = consumer_member_id_for(group->service, call, request->member_id);
    enum kafka_error error = check_join(group, request, &member);
    if (error == KAFKA_NONE) {
        bool needs_id = call->api_version >= 4 && request->member_id.size <= 0 &&
                        request->group_instance_id.size < 0;
        error = needs_id ? KAFKA_MEMBER_ID_REQUIRED : join(group, call, member, id);
    }
    if (error != KAFKA_NONE) {
        group_fill_join_error(call, error, error == KAFKA_MEMBER_ID_REQUIRED ? id : "");
    }
    coordinator_respond(call, shard, fail_join);
}

static enum kafka_error check_member(const struct modern_group *group, struct wire_str member_id,
                                     struct wire_str instance_id, int32_t generation,
                                     struct modern_member **member)
{
    RETURN_IF_ERROR(modern_member_identify(group, member_id, instance_id, member));
    if (!(*member)->profile.is_classic) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    return generation == (*member)->current.epoch ? KAFKA_NONE : KAFKA_ILLEGAL_GENERATION;
}

static enum kafka_error request_rejoin(struct modern_member *member)
{
    if (member->rebalance.shard == NULL) {
        modern_member_start_rebalance_timer(member);
    }
    return KAFKA_REBALANCE_IN_PROGRESS;
}

static enum kafka_error sync_member(struct modern_member *member, struct coordinator_call *call)
{
    const struct sync_group_request *request = call->request;
    struct sync_group_response *response = call->response;
    /* A member that joined before an upgrade may name any protocol that it supports. */
    if ((request->protocol_type.size >= 0 && !wire_str_is(request->protocol_type, "consumer")) ||
        (request->protocol_name.size >= 0 &&
         embedded_subscription_for(member, request->protocol_name) == NULL)) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    if (member->current.epoch < member->group->assignment_epoch &&
        member->current.state != MEMBER_REVOKING) {
        return request_rejoin(member);
    }
    coordinator_timer_cancel(&member->rebalance);
    modern_member_renew_session(member);
    response->protocol_type = request->protocol_type;
    response->protocol_name = request->protocol_name;
    response->assignment = embedded_assignment_encode(member, call->arena);
    return KAFKA_NONE;
}

void consumer_group_classic_sync(struct modern_group *group, struct coordinator_call *call)
{
    const struct sync_group_request *request = call->request;
    struct modern_member *member;
    enum kafka_error error = check_member(group, request->member_id, request->group_instance_id,
                                          request->generation_id, &member);
    if (error == KAFKA_NONE) {
        error = sync_member(member, call);
    }
    if (error != KAFKA_NONE) {
        group_fill_sync_error(call, error);
    }
    coordinator_respond(call, &group->base->shard->base, group_fill_sync_error);
}

static enum kafka_error heartbeat(struct modern_member *member, struct coordinator_call *call)
{
    struct modern_group *group = member->group;
    modern_member_renew_session(member);
    if (consumer_group_of(group)->classic_member_count == (int32_t)HASH_COUNT(group->members)) {
        /* No ConsumerGroupHeartbeat is going to compute the next assignment. */
        RETURN_IF_ERROR(modern_group_check_topics(group, false));
        RETURN_IF_ERROR(modern_group_update_target(group, call->client));
    }
    enum reconciliation_state state = member->current.state;
    bool can_progress = member->current.epoch < group->assignment_epoch ||
                        state == MEMBER_REVOKING || consumer_withdrawal_awaits(member) ||
                        (state == MEMBER_AWAITING_RELEASE && !modern_member_is_blocked(member));
    return can_progress ? request_rejoin(member) : KAFKA_NONE;
}

void consumer_group_classic_heartbeat(struct modern_group *group, struct coordinator_call *call)
{
    const struct heartbeat_request *request = call->request;
    struct heartbeat_response *response = call->response;
    struct modern_member *member;
    enum kafka_error error = check_member(group, request->member_id, request->group_instance_id,
                                          request->generation_id, &member);
    response->error_code = error != KAFKA_NONE ? error : heartbeat(member, call);
    coordinator_call_await(call, &group->base->shard->base, &response->error_code);
    coordinator_call_done(call);
}

/* An administrator can remove a member of either protocol, and a static one by its instance ID. */
static enum kafka_error select_leaving(const struct modern_group *group, struct wire_str member_id,
                                       struct wire_str instance_id,
                                       struct modern_member_set *leaving)
{
    struct modern_member *member;
    enum kafka_error error = modern_member_identify(group, member_id, instance_id, &member);
    if (member == NULL || (error != KAFKA_NONE && member_id.size > 0)) {
        return error;
    }
    modern_member_set_add(leaving, member);
    return KAFKA_NONE;
}

void consumer_group_classic_leave(struct modern_group *group, struct coordinator_call *call)
{
    const struct leave_group_request *request = call->request;
    struct leave_group_response *response = call->response;
    struct coordinator_shard *shard = &group->base->shard->base;
    struct modern_member_set leaving = {0};
    if (call->api_version <= 2) {
        response->error_code = select_leaving(group, request->member_id, WIRE_STR_NULL, &leaving);
    }
    ALLOC_ITEMS(call->arena, response->members, request->members.count);
    for (int32_t i = 0; i < response->members.count; i++) {
        struct leave_group_response_member *out = &response->members.items[i];
        out->member_id = request->members.items[i].member_id;
        out->group_instance_id = request->members.items[i].group_instance_id;
        out->error_code = select_leaving(group, out->member_id, out->group_instance_id, &leaving);
    }
    if (response->error_code == KAFKA_NONE) {
        /* Clients give all members of a request the same reason. */
        struct wire_str reason =
            request->members.count > 0 ? request->members.items[0].reason : WIRE_STR_NULL;
        response->error_code = modern_group_remove_members(
            group, &leaving, TRIGGER_LEFT, "was named in a LeaveGroup request", reason);
    }
    modern_member_set_free(&leaving);
    coordinator_call_await(call, shard, &response->error_code);
    coordinator_call_done(call);
}
