#include "broker/coordinator/group/offset_reset.h"

#include "broker/coordinator/group/held_offsets.h"
#include "broker/coordinator/group/subscriptions.h"
#include "broker/coordinator/group/withdrawal.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/env/audit.h"
#include "broker/metadata/release_level.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/reset_step.h"

static void fail(struct coordinator_call *call, enum kafka_error error)
{
    struct reset_offsets_response *response = call->response;
    *response = (struct reset_offsets_response){
        .error_code = error, .error_message = WIRE_STR_NULL, .state = RESET_STATE_RUNNING};
}

static void report(struct coordinator_call *call, enum reset_state state, const char *reason)
{
    struct reset_offsets_response *response = call->response;
    response->state = (int8_t)state;
    response->error_message = wire_str(reason);
}

static enum kafka_error check_topics(const struct groups *service, struct coordinator_call *call)
{
    const struct reset_offsets_request *request = call->request;
    FOR_EACH_ITEM(in, request->topics) {
        if (call->authorize_topic != NULL) {
            RETURN_IF_ERROR(call->authorize_topic(call, in->name));
        }
        const struct image_topic *topic = groups_find_topic(service, in->name);
        if (topic == NULL || !uuid_equal(&topic->id, &in->topic_id)) {
            return KAFKA_UNKNOWN_TOPIC_ID;
        }
        FOR_EACH_ITEM(partition, in->partitions) {
            if (partition->partition_index < 0 ||
                partition->partition_index >= topic->partition_count) {
                return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            }
            if (partition->offset < 0) {
                return KAFKA_INVALID_REQUEST;
            }
        }
    }
    return KAFKA_NONE;
}

/* Returns a replica of the group's shard that runs Apache Kafka or 0.13.0, or -1. If it took over,
 * it would load the assignment without the withdrawn topics, and never hand them out again. */
static int32_t find_foreign_replica(const struct group *group)
{
    const struct groups *service = group->shard->service;
    const struct image_topic *topic =
        groups_find_topic(service, wire_str(group->shard->base.coordinator->machine->topic));
    int32_t index = group->shard->base.partition;
    if (topic == NULL || index >= topic->partition_count || topic->partitions[index] == NULL) {
        return -1;
    }
    FOR_EACH(id, topic->partitions[index]->replicas.ids, topic->partitions[index]->replicas.count) {
        const struct image_broker *broker = image_broker(service->image, *id);
        if (broker != NULL &&
            (release_level_is_kafka(broker->features, broker->feature_count) ||
             release_level_is_previous(broker->features, broker->feature_count))) {
            return *id;
        }
    }
    return -1;
}

/* Returns why the group's consumers must stop for a reset, or NULL. */
static const char *find_obstacle(const struct group *group, bool is_empty, struct arena *arena)
{
    if (outside_commit_may_recur(&group->outside_commit, is_empty,
                                 env_now_ms(group->shard->service->env))) {
        return "a client that is not a member commits the group's offsets, and would overwrite the "
               "new ones; it counts until it disconnects, or for a minute after its last commit";
    }
    if (is_empty) {
        return NULL;
    }
    if (!withdrawal_can_pause(group)) {
        return withdrawal_is_possible(group) && withdrawal_needs_removal(group)
                   ? "the group is a running Kafka Streams application, whose state would not "
                     "match the new offsets"
                   : "the group's members are not consumers that the coordinator can pause";
    }
    int32_t foreign_id = find_foreign_replica(group);
    return foreign_id < 0 ? NULL
                          : arena_printf(arena,
                                         "broker %d runs Apache Kafka or 0.13.0, and could not end "
                                         "a pause if it became the group's coordinator",
                                         (int)foreign_id);
}

static struct string_set topics_of(const struct reset_offsets_request *request)
{
    struct string_set names = {};
    FOR_EACH_ITEM(topic, request->topics) {
        string_set_add(&names, topic->name);
    }
    return names;
}

/* Begins or prolongs the pause. The subscription is where a withdrawal is stored, so a topic gets
 * one even if no member subscribes to it. */
static enum kafka_error pause_group(struct group *group, struct coordinator_call *call)
{
    bool was_held = withdrawal_is_held(group);
    struct string_set names = topics_of(call->request);
    enum kafka_error error = subscriptions_require(group, &names);
    if (error == KAFKA_NONE) {
        error = withdrawal_hold(group, &names, RESET_PAUSE_MS);
    }
    string_set_free(&names);
    if (!was_held && withdrawal_is_held(group)) {
        struct audit_batch audit = {};
        audit_about_group(&audit, group->id);
        audit_add(&audit, coordinator_requester(call), "paused group %s to reset its offsets",
                  group->id);
        audit_write(group->shard->service->env, &audit, true);
    }
    return error;
}

static void judge_members(const struct group *group, struct coordinator_call *call)
{
    const struct reset_offsets_request *request = call->request;
    const char *awaited = NULL;
    bool covers_all = ARRAY_ALL(topic, request->topics.items, request->topics.count,
                                withdrawal_covers(group, topic->name));
    if (!covers_all || !withdrawal_is_paused(group, &awaited)) {
        report(call, RESET_STATE_RUNNING,
               awaited != NULL
                   ? arena_printf(call->arena, "member %.255s has not given up its partitions",
                                  awaited)
                   : "the members have not all given up their partitions");
    }
}

/* Lists the group's offsets, and reports one that may still change or is not the expected one. */
static void judge_offsets(const struct groups *service, const struct group *group,
                          struct coordinator_call *call)
{
    const struct reset_offsets_request *request = call->request;
    struct reset_offsets_response *response = call->response;
    bool stores = request->step == RESET_STEP_STORE && !request->validate_only;
    FOR_EACH_ITEM(in, request->topics) {
        const struct image_topic *topic = groups_find_topic(service, in->name);
        FOR_EACH_ITEM(partition, in->partitions) {
            const struct committed_offset *stored =
                group != NULL ? offsets_find(&group->offsets, in->name, partition->partition_index)
                              : NULL;
            int64_t offset = held_offsets_latest_of(stored, topic);
            *PUSH_ITEM(call->arena, response->offsets) = offset;
            if (response->state != RESET_STATE_READY) {
                continue;
            }
            if (stored != NULL && offset_awaits_transaction(stored)) {
                report(call, RESET_STATE_RUNNING,
                       arena_printf(call->arena, "an open transaction has a commit for %s-%d",
                                    topic->name, (int)partition->partition_index));
            } else if (stores && offset != partition->expected_offset) {
                report(call, RESET_STATE_RUNNING, "an offset has just changed");
            }
        }
    }
}

/* Pauses the group if that is requested, and reports whether its consumers allow a reset now. */
static enum kafka_error prepare_group(struct group *group, struct coordinator_call *call)
{
    const struct reset_offsets_request *request = call->request;
    const struct committer tool = {wire_str(""), WIRE_STR_NULL, .generation = -1};
    if (group->type->check_commit(group, &tool) == KAFKA_GROUP_ID_NOT_FOUND) {
        return KAFKA_GROUP_ID_NOT_FOUND; /* A share group has no committed offsets. */
    }
    group_finish_load(group);
    bool is_empty = group->type->summarize(group).empty;
    const char *obstacle = find_obstacle(group, is_empty, call->arena);
    if (request->step == RESET_STEP_RESUME && !request->validate_only) {
        withdrawal_resume(group);
    }
    if (obstacle != NULL) {
        report(call, RESET_STATE_MUST_STOP, obstacle);
    } else if (!is_empty) {
        if (request->step == RESET_STEP_PAUSE && !request->validate_only) {
            RETURN_IF_ERROR(pause_group(group, call));
        }
        judge_members(group, call);
    }
    return KAFKA_NONE;
}

/* The fence precedes the offsets in the log, so no coordinator loads the offsets without it. */
static enum kafka_error end_pause(struct group *group, const struct coordinator_call *call)
{
    struct string_set names = topics_of(call->request);
    enum kafka_error error = withdrawal_fence_members(group, &names);
    string_set_free(&names);
    withdrawal_resume(group);
    return error;
}

static void store_offsets(struct groups *service, struct group *group,
                          struct coordinator_call *call)
{
    enum kafka_error error = group != NULL ? end_pause(group, call) : KAFKA_NONE;
    if (error != KAFKA_NONE) {
        fail(call, error);
        coordinator_call_done(call);
        return;
    }
    const struct reset_offsets_request *request = call->request;
    const struct reset_offsets_response *response = call->response;
    const int64_t *old = response->offsets.items;
    const char *group_id = wire_str_dup(call->arena, request->group_id);
    const char *requester = coordinator_requester(call);
    struct audit_batch audit = {};
    audit_about_group(&audit, group_id);
    FOR_EACH_ITEM(topic, request->topics) {
        LOCAL_BYTES(list);
        FOR_EACH_ITEM(partition, topic->partitions) {
            bytes_printf(&list, "%s%d to %" PRId64 " (was %" PRId64 ")", list.size > 0 ? ", " : "",
                         (int)partition->partition_index, partition->offset, *old++);
        }
        if (list.size > 0) {
            audit_add(&audit, requester,
                      "reset the offsets of group %s in topic %.*s: partition %s", group_id,
                      (int)topic->name.size, topic->name.data, (const char *)list.data);
        }
    }
    group_commit_reset(service, call, &audit, fail);
}

void offset_reset_handle(struct groups *service, struct coordinator_call *call)
{
    const struct reset_offsets_request *request = call->request;
    const struct reset_offsets_response *response = call->response;
    enum kafka_error error = KAFKA_INVALID_REQUEST;
    bool is_valid = request->step >= 0 && request->step < RESET_STEP_COUNT &&
                    (request->topics.count > 0 || request->validate_only);
    struct group_shard *shard =
        is_valid ? groups_find_shard(service, request->group_id, &error) : NULL;
    struct group *group = group_find(shard, request->group_id);
    if (error == KAFKA_NONE) {
        error = check_topics(service, call);
    }
    if (error == KAFKA_NONE && group != NULL) {
        error = prepare_group(group, call);
    }
    if (error != KAFKA_NONE || shard == NULL) {
        fail(call, error);
        coordinator_call_done(call);
        return;
    }
    judge_offsets(service, group, call);
    if (request->step == RESET_STEP_STORE && !request->validate_only &&
        response->state == RESET_STATE_READY) {
        store_offsets(service, group, call);
    } else {
        coordinator_respond(call, &shard->base, fail);
    }
}
