/* ShareGroupHeartbeat (KIP-932), with which a member joins, receives its assignment and leaves. A
 * null field means that its value has not changed. The response waits until the state that it
 * reflects is committed. */
#include "broker/coordinator/group/share/share_group.h"
#include "common/base/utf8.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "common/wire/messages/share_group_member_metadata_value.h"

enum { MEMBER_ID_LENGTH_MAX = 36 };

static const char *find_malformed_field(const struct share_group_heartbeat_request *r)
{
    if (modern_field_is_blank(r->member_id) || modern_field_is_blank(r->group_id) ||
        modern_field_is_blank(r->rack_id)) {
        return "the member id, the group id and the rack id must not be empty";
    }
    if (utf8_utf16_length(r->member_id.data, (size_t)r->member_id.size) > MEMBER_ID_LENGTH_MAX) {
        return "the member id must not be longer than 36 characters";
    }
    if (r->member_epoch == EPOCH_JOIN && r->subscribed_topic_names.count <= 0) {
        return "a joining member must subscribe to at least one topic";
    }
    return r->member_epoch < EPOCH_LEAVE ? "the member epoch must be at least -1" : NULL;
}

static enum kafka_error check_join(struct modern_heartbeat *h)
{
    const struct group *base = group_find(h->shard, h->group_id);
    if (base != NULL && base->type != &share_protocol.type) {
        return modern_heartbeat_reject(
            h, KAFKA_GROUP_ID_NOT_FOUND,
            "the group is not a share group; delete it, or use another group.id");
    }
    if (base != NULL && share_change_excludes_members(base->membership)) {
        return modern_heartbeat_reject(h, KAFKA_COORDINATOR_LOAD_IN_PROGRESS,
                                       "the group's offsets are being reset or deleted; retry");
    }
    return KAFKA_NONE;
}

static enum kafka_error store_member(struct modern_heartbeat *h)
{
    const struct share_group_heartbeat_request *r = h->call->request;
    const struct share_group_member_metadata_value *stored =
        h->member != NULL ? h->member->metadata : share_protocol.blank_metadata;
    struct share_group_member_metadata_value m = {
        modern_field_updated(stored->rack_id, r->rack_id), modern_client_id(h->call),
        modern_client_host(h->call), stored->subscribed_topic_names};
    if (r->subscribed_topic_names.count >= 0) {
        m.subscribed_topic_names.count = r->subscribed_topic_names.count;
        m.subscribed_topic_names.items = modern_heartbeat_names(
            h->call, r->subscribed_topic_names.items, &m.subscribed_topic_names.count);
    }
    struct member_update update = {
        .member_id = wire_str_dup(h->call->arena, r->member_id), .metadata = &m, .call = h->call};
    struct modern_batch batch =
        modern_batch_for(&share_protocol, h->shard, h->group_id, h->call->account);
    return modern_member_store(&batch, &update, &h->member);
}

/* Members share partitions, so a member takes its target at once, without a revocation. */
static enum kafka_error take_target(struct modern_member *member, bool *changed)
{
    const struct current_assignment *current = &member->current;
    struct current_assignment next = {.epoch = member->group->assignment_epoch,
                                      .previous_epoch = current->epoch};
    bool is_new_epoch = next.epoch != current->epoch;
    /* Until the next assignment, the target can still have a topic that was deleted. */
    bool is_outdated = next.epoch < member->group->epoch;
    if (!is_new_epoch && !is_outdated && !member->subscription_changed) {
        return KAFKA_NONE;
    }
    if (!is_new_epoch) {
        next.previous_epoch = current->previous_epoch;
    }
    for (size_t i = 0; i < member->target.count; i++) {
        if (modern_member_subscribes_to(member, &member->target.items[i].id.topic_id)) {
            partition_set_add(&next.assigned, member->target.items[i].id, 0);
        }
    }
    *changed = !partition_set_equal(&next.assigned, &current->assigned);
    enum kafka_error error =
        is_new_epoch || *changed ? modern_member_store_current(member, &next) : KAFKA_NONE;
    member->subscription_changed &= error != KAFKA_NONE;
    current_assignment_free(&next);
    return error;
}

static enum kafka_error advance(struct modern_heartbeat *h)
{
    const struct share_group_heartbeat_request *r = h->call->request;
    struct share_group_heartbeat_response *response = h->call->response;
    struct modern_group *group = h->member->group;
    bool changed = false;
    RETURN_IF_ERROR(share_group_check_targets(group));
    RETURN_IF_ERROR(modern_group_update_target(group, h->call->client));
    RETURN_IF_ERROR(take_target(h->member, &changed));
    /* The member must still get its assignment. Failures that retrying cannot cure are logged. */
    (void)share_group_initialize_partitions(group, h->call->account);
    response->member_epoch = h->member->current.epoch;
    response->heartbeat_interval_ms = modern_heartbeat_interval_ms(group);
    /* A member sends its subscription when it joins, and when it may have missed a response. */
    if (changed || r->subscribed_topic_names.count >= 0) {
        response->assignment = arena_alloc(h->call->arena, sizeof *response->assignment);
        PARTITION_SET_WRITE(&h->member->current.assigned, h->call->arena,
                            response->assignment->topic_partitions);
    }
    return KAFKA_NONE;
}

static enum kafka_error execute(struct modern_heartbeat *h)
{
    struct share_group_heartbeat_response *response = h->call->response;
    if (h->member_epoch == EPOCH_JOIN) {
        RETURN_IF_ERROR(check_join(h));
    }
    RETURN_IF_ERROR(modern_heartbeat_identify(h));
    response->member_id = h->member_id;
    if (h->member_epoch == EPOCH_LEAVE) {
        response->member_epoch = EPOCH_LEAVE;
        return modern_heartbeat_leave(h);
    }
    RETURN_IF_ERROR(store_member(h));
    return advance(h);
}

void share_group_heartbeat(struct groups *service, struct coordinator_call *call)
{
    const struct share_group_heartbeat_request *request = call->request;
    /* The member owns nothing, so its previous epoch is always accepted. */
    const struct partition_set owned = {0};
    struct modern_heartbeat h = {.protocol = &share_protocol,
                                 .call = call,
                                 .max_size = service->config.share.max_size,
                                 .group_id = request->group_id,
                                 .member_id = request->member_id,
                                 .instance_id = WIRE_STR_NULL,
                                 .member_epoch = request->member_epoch,
                                 .owned = &owned,
                                 .message = share_protocol_disabled_reason(service)};
    enum kafka_error error = KAFKA_UNSUPPORTED_VERSION;
    if (h.message == NULL) {
        h.message = find_malformed_field(request);
        error = KAFKA_INVALID_REQUEST;
    }
    h.shard = h.message == NULL ? groups_find_shard(service, request->group_id, &error) : NULL;
    if (h.shard != NULL) {
        error = execute(&h);
    }
    modern_heartbeat_respond(&h, error);
}
