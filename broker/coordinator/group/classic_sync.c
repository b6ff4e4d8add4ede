/* SyncGroup and Heartbeat.
 *
 * Happy path: SyncGroup requests wait until the group leader's assignment is committed to the log.
 * The group then becomes Stable and each member receives its assignment.
 *
 * Failure modes: if the write fails, all waiting members get the error and the group rebalances. */
#include "broker/coordinator/group/classic_sync.h"

#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_join.h"
#include "broker/coordinator/group/classic_member.h"
#include "broker/coordinator/group/classic_records.h"
#include "broker/coordinator/group/classic_withdrawal.h"
#include "broker/coordinator/group/consumer/classic_adapter.h"
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/coordinator/group/recreated_topics.h"
#include "broker/coordinator/group/withdrawal.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/sync_group.h"

enum { EXTRA_ASSIGNMENTS_MAX = 1000 };

void group_fill_sync_error(struct coordinator_call *call, enum kafka_error error)
{
    struct sync_group_response *response = call->response;
    wire_defaults(&wire_sync_group_response, response);
    response->error_code = error;
}

static void reject_sync(struct coordinator_call *call, enum kafka_error error)
{
    group_fill_sync_error(call, error);
    coordinator_call_done(call);
}

void group_respond_sync(struct member *member, enum kafka_error error)
{
    struct classic_group *group = member->group;
    struct coordinator_call *call = member->sync;
    if (call == NULL) {
        return;
    }
    /* Restart the session timeout, because the member could not heartbeat while it waited for this
     * response. */
    member_renew_session(member);
    if (error != KAFKA_NONE) {
        group_fill_sync_error(call, error);
        classic_group_complete_call(group, call);
        return;
    }
    ASSERT(group->state == GROUP_STABLE && member->synced);
    struct sync_group_response *response = call->response;
    response->protocol_type = coordinator_call_str(call, group->protocol_type);
    response->protocol_name = coordinator_call_str(call, group->protocol_name);
    response->assignment.data =
        arena_dup(call->arena, member->assignment, (size_t)member->assignment_size);
    response->assignment.size = member->assignment_size;
    classic_withdrawal_note_sync(member, call);
    classic_group_complete_call(group, call);
}

static void fail_assignment(struct classic_group *group, enum kafka_error error)
{
    LIST_FOREACH(node, &group->members) {
        group_respond_sync(CONTAINER_OF(node, struct member, node), error);
    }
    group_events_add(group->base, (struct group_trigger){.kind = TRIGGER_OTHER});
    group_rebalance(group, "the assignment could not be stored");
}

static void on_assignment_stored(struct group_write *write, enum kafka_error error)
{
    struct group_shard *shard = write->shard;
    const int32_t *generation = write->extra;
    struct classic_group *group = classic_group_find(shard, wire_str(write->group_id));
    if (group == NULL || group->generation != *generation ||
        group->state != GROUP_COMPLETING_REBALANCE) {
        return; /* A newer rebalance has superseded this assignment. */
    }
    group->storing_assignment = false;
    if (error == KAFKA_NONE) {
        /* The rebalance timer keeps running for members that have not synced yet. */
        group_set_state(group, GROUP_STABLE);
        LIST_FOREACH(node, &group->members) {
            group_respond_sync(CONTAINER_OF(node, struct member, node), KAFKA_NONE);
        }
        return;
    }
    if (error != KAFKA_UNKNOWN_SERVER_ERROR) { /* An oversized record is already logged. */
        env_warn(shard->service->env,
                 "group %s: cannot write the assignment to __consumer_offsets: %s", group->id,
                 kafka_error_name(error));
    }
    fail_assignment(group, error);
}

static void store_assignment(struct classic_group *group, const struct sync_group_request *request)
{
    LIST_FOREACH(node, &group->members) {
        member_set_assignment(CONTAINER_OF(node, struct member, node), NULL, 0);
    }
    group->base->subscriptions.updated_version = 0;
    recreated_topics_update(group->base);
    classic_withdrawal_note_assignment(group);
    FOR_EACH_ITEM(assignment, request->assignments) {
        struct member *member = member_find(group, assignment->member_id);
        if (member != NULL) { /* The assignment may include members that have left. */
            LOCAL_ARENA(arena);
            struct wire_bytes kept =
                classic_withdrawal_filter(group, assignment->assignment, &arena);
            member_set_assignment(member, kept.data, kept.size);
        }
    }
    ASSERT(group->state == GROUP_COMPLETING_REBALANCE && !group->storing_assignment);
    group->storing_assignment = true;
    int32_t *generation = mem_dup(&group->generation, sizeof *generation);
    group_store_state(group, on_assignment_stored, generation);
}

static bool admit_assignment(struct classic_group *group, const struct coordinator_call *call)
{
    const struct sync_group_request *request = call->request;
    int64_t bytes = 0;
    for (int32_t i = 0; i < request->assignments.count; i++) {
        int32_t size = request->assignments.items[i].assignment.size;
        bytes += size > 0 ? size : 0;
    }
    if (bytes > (int64_t)coordinator_max_uncompressed_bytes(&group->shard->base)) {
        return true; /* The write fails at once, which discards the assignment. */
    }
    LIST_FOREACH(node, &group->members) {
        bytes -= CONTAINER_OF(node, struct member, node)->assignment_size;
    }
    return group_admit(group->shard, request->group_id, call->account, MEMORY_MEMBERS, bytes,
                       ADMIT_GROWTH);
}

static enum kafka_error check_sync(struct classic_group *group,
                                   const struct sync_group_request *request, struct member **member)
{
    RETURN_IF_ERROR(group_check_member(group, request->member_id, request->group_instance_id,
                                       request->generation_id, member));
    bool type_differs = request->protocol_type.size >= 0 && group->protocol_type != NULL &&
                        !wire_str_is(request->protocol_type, group->protocol_type);
    bool name_differs = request->protocol_name.size >= 0 && group->protocol_name != NULL &&
                        !wire_str_is(request->protocol_name, group->protocol_name);
    if (type_differs || name_differs) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    /* Reject a SyncGroup request with far more assignments than the group has members, to bound its
     * cost. The margin allows for members that have left since JoinGroup. */
    int64_t limit = 2 * (int64_t)group->member_count + EXTRA_ASSIGNMENTS_MAX;
    return request->assignments.count > limit ? KAFKA_INVALID_REQUEST : KAFKA_NONE;
}

void group_sync(struct groups *service, struct coordinator_call *call)
{
    const struct sync_group_request *request = call->request;
    if (call->api_version >= 5 &&
        (request->protocol_type.size < 0 || request->protocol_name.size < 0)) {
        /* From v5, SyncGroup must name both the protocol type and the protocol (KIP-559). */
        reject_sync(call, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }
    enum kafka_error error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard_strict(service, request->group_id, &error);
    if (shard == NULL) {
        /* While loading, Kafka returns REBALANCE_IN_PROGRESS so that the member rejoins. */
        reject_sync(call, error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS ? KAFKA_REBALANCE_IN_PROGRESS
                                                                      : error);
        return;
    }
    struct modern_group *consumers = consumer_group_find(shard, request->group_id);
    if (consumers != NULL) {
        consumer_group_classic_sync(consumers, call);
        return;
    }
    struct classic_group *group = classic_group_find(shard, request->group_id);
    struct member *member = NULL;
    error = group == NULL ? KAFKA_UNKNOWN_MEMBER_ID : check_sync(group, request, &member);
    if (error == KAFKA_NONE && group->state == GROUP_PREPARING_REBALANCE) {
        error = KAFKA_REBALANCE_IN_PROGRESS;
    }
    if (error == KAFKA_NONE && (group->state == GROUP_EMPTY || group->state == GROUP_DEAD)) {
        error = KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (error != KAFKA_NONE) {
        reject_sync(call, error);
        return;
    }
    member_renew_session(member);
    member->synced = true;
    /* If the member already has a SyncGroup request waiting, fail that one. */
    group_respond_sync(member, KAFKA_REBALANCE_IN_PROGRESS);
    coordinator_call_delay(call, &member->sync);
    if (group->state == GROUP_STABLE) {
        group_respond_sync(member, KAFKA_NONE);
        return;
    }
    ASSERT(group->state == GROUP_COMPLETING_REBALANCE && group->leader_id != NULL);
    if (strcmp(member->id, group->leader_id) != 0 || group->storing_assignment) {
        return;
    }
    if (admit_assignment(group, call)) {
        store_assignment(group, request);
    } else {
        fail_assignment(group, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
}

static void check_topics(struct member *member, const struct coordinator_call *call)
{
    struct classic_group *group = member->group;
    recreated_topics_update(group->base);
    classic_withdrawal_note_request(member, call);
    if (classic_withdrawal_needs_rebalance(group)) {
        group_events_add(group->base,
                         (struct group_trigger){.kind = group->base->withdrawal->is_for_reset
                                                            ? TRIGGER_OTHER
                                                            : TRIGGER_TOPICS_CHANGED});
        group_rebalance(group, "the members must fetch the offsets of a topic anew");
    }
}

void group_heartbeat(struct groups *service, struct coordinator_call *call)
{
    const struct heartbeat_request *request = call->request;
    struct heartbeat_response *response = call->response;
    enum kafka_error error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard_strict(service, request->group_id, &error);
    if (shard == NULL) {
        /* A loading coordinator cannot check the member yet, so the heartbeat succeeds. */
        response->error_code = error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS ? KAFKA_NONE : error;
        coordinator_call_done(call);
        return;
    }
    struct modern_group *consumers = consumer_group_find(shard, request->group_id);
    if (consumers != NULL) {
        consumer_group_classic_heartbeat(consumers, call);
        return;
    }
    struct classic_group *group = classic_group_find(shard, request->group_id);
    struct member *member = NULL;
    error = group == NULL
                ? KAFKA_UNKNOWN_MEMBER_ID
                : group_check_member(group, request->member_id, request->group_instance_id,
                                     request->generation_id, &member);
    if (error == KAFKA_NONE) {
        member_renew_session(member);
        if (group->state == GROUP_STABLE) {
            check_topics(member, call);
        }
        if (group->state == GROUP_PREPARING_REBALANCE) {
            error = KAFKA_REBALANCE_IN_PROGRESS;
        } else if (group->state != GROUP_STABLE && group->state != GROUP_COMPLETING_REBALANCE) {
            error = KAFKA_UNKNOWN_MEMBER_ID;
        }
    }
    response->error_code = error;
    coordinator_call_done(call);
}
