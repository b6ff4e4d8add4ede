/* ConsumerGroupHeartbeat (KIP-848), with which a member joins, reports its partitions, receives its
 * assignment and leaves. A null field means that its value has not changed.
 *
 * Every response waits until the state that it reflects is committed. Otherwise a new coordinator
 * could give the same partition to another member. */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/coordinator/group/consumer/migration.h"
#include "common/wire/messages/consumer_group_heartbeat.h"

enum { DISABLED_WARNING_INTERVAL_MS = 60000 };

struct heartbeat {
    struct modern_heartbeat base;
    struct groups *service;
    const struct consumer_group_heartbeat_request *request;
    struct consumer_group_heartbeat_response *response;
    bool waits; /* The heartbeat runs again once its regular expression is resolved. */
};

static const char *find_malformed_field(const struct consumer_group_heartbeat_request *r,
                                        int16_t version)
{
    /* In version 0 the coordinator chooses a new member's ID (KIP-1082). */
    bool needs_id = version >= 1 || r->member_epoch > 0 || r->member_epoch == EPOCH_LEAVE;
    if (needs_id && modern_field_is_blank(r->member_id)) {
        return "the member id must not be empty";
    }
    if (modern_field_is_blank(r->group_id) || modern_field_is_blank(r->instance_id) ||
        modern_field_is_blank(r->rack_id)) {
        return "the group id, the instance id and the rack id must not be empty";
    }
    if (r->member_epoch < (r->instance_id.size >= 0 ? EPOCH_STATIC_LEAVE : EPOCH_LEAVE)) {
        return "the member epoch must be at least -1, or -2 for a static member";
    }
    bool subscribes = r->subscribed_topic_names.count >= 0 || r->subscribed_topic_regex.size >= 0;
    if (r->member_epoch == EPOCH_JOIN &&
        (!subscribes || r->rebalance_timeout_ms == -1 || r->topic_partitions.count != 0)) {
        return "a joining member must send a subscription, a rebalance timeout and an empty list "
               "of partitions";
    }
    return NULL;
}

static enum kafka_error check_request(struct heartbeat *h)
{
    h->base.message = consumer_protocol_disabled_reason(h->service);
    if (h->base.message != NULL) {
        /* librdkafka reports only "API version not supported", without the message. */
        struct env *env = h->service->env;
        if (logger_limit_is_first(&h->service->disabled_warning, env_now_ms(env),
                                  DISABLED_WARNING_INTERVAL_MS)) {
            env_warn(env, "group %.*s: rejected a consumer at %s because %s",
                     h->request->group_id.size, h->request->group_id.data,
                     h->base.call->client_host, h->base.message);
        }
        return KAFKA_UNSUPPORTED_VERSION;
    }
    h->base.message = find_malformed_field(h->request, h->base.call->api_version);
    if (h->base.message != NULL) {
        return KAFKA_INVALID_REQUEST;
    }
    const char *const *assignors = h->service->config.consumer.assignors;
    const char *message = "the assignor is not available; set group.remote.assignor to one of:";
    for (; *assignors != NULL; assignors++) {
        if (h->request->server_assignor.size < 0 ||
            wire_str_is(h->request->server_assignor, *assignors)) {
            return KAFKA_NONE;
        }
        message = arena_printf(h->base.call->arena, "%s %s", message, *assignors);
    }
    return modern_heartbeat_reject(&h->base, KAFKA_UNSUPPORTED_ASSIGNOR, message);
}

static enum kafka_error store_member(struct heartbeat *h)
{
    const struct consumer_group_heartbeat_request *r = h->request;
    member_metadata m = consumer_metadata_for(h->base.member, h->base.call);
    m.instance_id = modern_field_updated(m.instance_id, r->instance_id);
    m.rack_id = modern_field_updated(m.rack_id, r->rack_id);
    m.server_assignor = modern_field_updated(m.server_assignor, r->server_assignor);
    m.subscribed_topic_regex =
        modern_field_updated(m.subscribed_topic_regex, r->subscribed_topic_regex);
    if (r->rebalance_timeout_ms != -1) {
        m.rebalance_timeout_ms = r->rebalance_timeout_ms;
    }
    int32_t count = r->subscribed_topic_names.count;
    if (count >= 0) {
        m.subscribed_topic_names.items =
            modern_heartbeat_names(h->base.call, r->subscribed_topic_names.items, &count);
        m.subscribed_topic_names.count = count;
    }
    const char *id = consumer_member_id_for(h->service, h->base.call, r->member_id);
    h->response->member_id = wire_str(id);
    return consumer_member_store(h->base.shard, r->group_id, h->base.call, id, &m, &h->base.member);
}

static void fill_response(struct heartbeat *h, bool assignment_changed)
{
    const struct consumer_group_heartbeat_request *r = h->request;
    struct consumer_group_heartbeat_response *response = h->response;
    response->member_epoch = h->base.member->current.epoch;
    response->heartbeat_interval_ms = modern_heartbeat_interval_ms(h->base.member->group);
    /* A member sends all fields when it joins, and when it may have missed a response. */
    bool is_full = r->rebalance_timeout_ms != -1 && h->base.owned != NULL &&
                   (r->subscribed_topic_names.count >= 0 || r->subscribed_topic_regex.size >= 0);
    if (assignment_changed || is_full) {
        response->assignment = arena_alloc(h->base.call->arena, sizeof *response->assignment);
        PARTITION_SET_WRITE(&h->base.member->current.assigned, h->base.call->arena,
                            response->assignment->topic_partitions);
    }
}

static enum kafka_error advance(struct heartbeat *h)
{
    struct modern_member *member = h->base.member;
    bool changed = false;
    /* As in Kafka, the matches of a regular expression arrive with the next heartbeat. A member
     * that has partitions cannot wait, because it would have to revoke them all in between. */
    if (member->target.count > 0 && member->subscription_changed) {
        RETURN_IF_ERROR(consumer_regex_store(member, h->base.call));
    }
    RETURN_IF_ERROR(modern_group_update_target(member->group, h->base.call->client));
    RETURN_IF_ERROR(modern_member_reconcile(member, h->base.owned, &changed));
    fill_response(h, changed);
    return consumer_regex_store(member, h->base.call);
}

static enum kafka_error prepare_regex(struct heartbeat *h)
{
    struct wire_str pattern = modern_field_updated(
        h->base.member != NULL ? consumer_metadata(h->base.member)->subscribed_topic_regex
                               : WIRE_STR_NULL,
        h->request->subscribed_topic_regex);
    enum kafka_error error = consumer_regex_prepare(h->base.shard, h->base.call, h->base.member,
                                                    pattern, &h->waits, &h->base.message);
    if (h->waits && h->base.member != NULL && h->request->member_epoch != EPOCH_JOIN) {
        modern_member_renew_session(h->base.member);
    }
    return error;
}

static enum kafka_error upgrade_group(struct heartbeat *h,
                                      const struct consumer_group_heartbeat_request *r)
{
    RETURN_IF_ERROR(consumer_group_upgrade(h->base.shard, r->group_id, h->base.call->account,
                                           &h->base.message));
    return modern_heartbeat_identify(&h->base);
}

static enum kafka_error execute(struct heartbeat *h)
{
    const struct consumer_group_heartbeat_request *r = h->request;
    RETURN_IF_ERROR(modern_heartbeat_identify(&h->base));
    if (r->member_epoch < 0) {
        h->response->member_id = r->member_id;
        h->response->member_epoch = r->member_epoch;
        return modern_heartbeat_leave(&h->base);
    }
    enum kafka_error error = prepare_regex(h);
    if (h->waits) {
        return KAFKA_NONE;
    }
    bool is_new = consumer_group_find(h->base.shard, r->group_id) == NULL;
    struct group *pinned = is_new ? group_pin(group_find(h->base.shard, r->group_id)) : NULL;
    if (error == KAFKA_NONE && is_new) {
        error = upgrade_group(h, r);
    }
    if (error == KAFKA_NONE) {
        error = store_member(h);
    }
    group_unpin(pinned);
    RETURN_IF_ERROR(error);
    return advance(h);
}

void consumer_group_heartbeat(struct groups *service, struct coordinator_call *call)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    struct heartbeat h = {.base = {.protocol = &consumer_protocol,
                                   .call = call,
                                   .max_size = service->config.consumer.max_size,
                                   .group_id = request->group_id,
                                   .member_id = request->member_id,
                                   .instance_id = request->instance_id,
                                   .member_epoch = request->member_epoch},
                          .service = service,
                          .request = request,
                          .response = call->response};
    enum kafka_error error = check_request(&h);
    if (error == KAFKA_NONE) {
        h.base.shard = groups_find_shard(service, h.request->group_id, &error);
    }
    if (h.base.shard != NULL) {
        struct partition_set owned = {0};
        PARTITION_SET_READ(&owned, h.request->topic_partitions);
        h.base.owned = h.request->topic_partitions.count >= 0 ? &owned : NULL;
        error = execute(&h);
        partition_set_free(&owned);
    }
    if (h.waits) {
        return;
    }
    consumer_regex_finish(call);
    modern_heartbeat_respond(&h.base, error);
}
