/* ConsumerGroupHeartbeat (KIP-848), with which a member joins, reports its partitions, receives its
 * assignment and leaves. A null field means that its value has not changed.
 *
 * Every response waits until the state that it reflects is committed. Otherwise a new coordinator
 * could give the same partition to another member. */
#include "broker/coordinator/group/consumer/migration.h"

enum { DISABLED_WARNING_INTERVAL_MS = 60000, JOB_POLL_INTERVAL_MS = 500 };

struct heartbeat {
    struct groups *service;
    struct group_shard *shard;
    struct coordinator_call *call;
    const struct consumer_group_heartbeat_request *request;
    struct consumer_group_heartbeat_response *response;
    const struct partition_set *owned; /* NULL if the request does not list partitions. */
    struct consumer_member *member;
    const char *message; /* Explains the error, or is NULL. */
    bool waits;          /* The heartbeat runs again once its regular expression is resolved. */
};

static int16_t reject(struct heartbeat *h, int16_t error, const char *message)
{
    h->message = message;
    return error;
}

static bool is_blank(struct wire_str text)
{
    int32_t i = 0;
    while (i < text.size && (unsigned char)text.data[i] <= ' ') {
        i++;
    }
    return i == text.size;
}

static const char *find_malformed_field(const struct consumer_group_heartbeat_request *r,
                                        int16_t version)
{
    /* In version 0 the coordinator chooses a new member's ID (KIP-1082). */
    bool needs_id = version >= 1 || r->member_epoch > 0 || r->member_epoch == EPOCH_LEAVE;
    if (needs_id && is_blank(r->member_id)) {
        return "the member id must not be empty";
    }
    if (is_blank(r->group_id) || is_blank(r->instance_id) || is_blank(r->rack_id)) {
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

static int16_t check_request(struct heartbeat *h)
{
    h->message = consumer_protocol_disabled_reason(h->service);
    if (h->message != NULL) {
        /* librdkafka reports only "API version not supported", without the message. */
        struct env *env = h->service->env;
        if (logger_limit_is_first(&h->service->disabled_warning, env_now_ms(env),
                                  DISABLED_WARNING_INTERVAL_MS)) {
            logger_warn(env_logger(env), "group %.*s: rejected a consumer at %s because %s",
                        h->request->group_id.size, h->request->group_id.data, h->call->client_host,
                        h->message);
        }
        return KAFKA_UNSUPPORTED_VERSION;
    }
    h->message = find_malformed_field(h->request, h->call->api_version);
    if (h->message != NULL) {
        return KAFKA_INVALID_REQUEST;
    }
    const char *const *assignors = h->service->config.consumer.assignors;
    const char *message = "the assignor is not available; set group.remote.assignor to one of:";
    for (; *assignors != NULL; assignors++) {
        if (h->request->server_assignor.size < 0 ||
            wire_str_is(h->request->server_assignor, *assignors)) {
            return KAFKA_NONE;
        }
        message = arena_printf(h->call->arena, "%s %s", message, *assignors);
    }
    return reject(h, KAFKA_UNSUPPORTED_ASSIGNOR, message);
}

/* Sets h->member to the member that the sender continues or replaces, or to NULL for a new one. */
static int16_t admit(struct heartbeat *h, const struct consumer_group *group)
{
    struct consumer_member *same_id = consumer_member_find(group, h->request->member_id);
    struct consumer_member *same_instance =
        consumer_member_find_static(group, h->request->instance_id);
    h->member = same_instance != NULL ? same_instance : same_id;
    if (h->member == NULL && group != NULL &&
        (int64_t)HASH_COUNT(group->members) >= h->service->config.consumer.max_size) {
        return reject(h, KAFKA_GROUP_MAX_SIZE_REACHED,
                      "the group has reached the broker's group.consumer.max.size");
    }
    if (same_instance == NULL || same_instance == same_id) {
        return KAFKA_NONE;
    }
    /* A classic static member does not announce that it leaves. */
    if (same_instance->current.epoch != EPOCH_STATIC_LEAVE &&
        !consumer_member_is_classic(same_instance)) {
        return reject(h, KAFKA_UNRELEASED_INSTANCE_ID,
                      "another member has this group.instance.id; stop it, or wait until its "
                      "session expires");
    }
    return same_id == NULL
               ? KAFKA_NONE
               : reject(h, KAFKA_INVALID_REQUEST,
                        "the member id and the instance id belong to different members");
}

static int16_t identify(struct heartbeat *h, const struct consumer_group *group)
{
    if (group == NULL) {
        return reject(h, KAFKA_GROUP_ID_NOT_FOUND,
                      "the group does not exist, or does not use the consumer protocol");
    }
    int16_t error =
        consumer_member_identify(group, h->request->member_id, h->request->instance_id, &h->member);
    if (error != KAFKA_NONE) {
        return reject(h, error,
                      error == KAFKA_UNKNOWN_MEMBER_ID
                          ? "the member is not in the group, and must rejoin"
                          : "another member has taken over this group.instance.id");
    }
    const struct current_assignment *current = &h->member->current;
    int32_t epoch = h->request->member_epoch;
    bool missed_response = epoch < current->epoch && epoch == current->previous_epoch &&
                           h->owned != NULL &&
                           partition_set_overlap(h->owned, &current->assigned) == h->owned->count;
    if (epoch < 0 || epoch == current->epoch || missed_response) {
        return KAFKA_NONE;
    }
    return reject(
        h, KAFKA_FENCED_MEMBER_EPOCH,
        arena_printf(h->call->arena,
                     "the member is at epoch %d, not %d; it must give up its partitions and rejoin",
                     current->epoch, epoch));
}

/* A static member's partitions stay reserved until its session expires. Its successor has another
 * member ID, so their assignment epochs no longer fence anything. */
static int16_t leave_temporarily(struct consumer_member *member)
{
    struct current_assignment next = {.epoch = EPOCH_STATIC_LEAVE,
                                      .previous_epoch = member->current.previous_epoch,
                                      .state = member->current.state};
    for (size_t i = 0; i < member->current.assigned.count; i++) {
        partition_set_add(&next.assigned, member->current.assigned.items[i].id, 0);
    }
    struct consumer_batch batch = consumer_batch_of(member->group);
    consumer_write_current(&batch, member->id, &next);
    current_assignment_free(&next);
    int16_t error = consumer_append(&batch);
    if (error == KAFKA_NONE) {
        coordinator_timer_cancel(&member->rebalance);
    }
    return error;
}

static struct wire_str updated(struct wire_str stored, struct wire_str sent)
{
    return sent.size >= 0 ? sent : stored;
}

static int16_t store_member(struct heartbeat *h)
{
    const struct consumer_group_heartbeat_request *r = h->request;
    member_metadata m = consumer_metadata_for(h->member, h->call);
    m.instance_id = updated(m.instance_id, r->instance_id);
    m.rack_id = updated(m.rack_id, r->rack_id);
    m.server_assignor = updated(m.server_assignor, r->server_assignor);
    m.subscribed_topic_regex = updated(m.subscribed_topic_regex, r->subscribed_topic_regex);
    if (r->rebalance_timeout_ms != -1) {
        m.rebalance_timeout_ms = r->rebalance_timeout_ms;
    }
    int32_t count = r->subscribed_topic_names.count;
    if (count >= 0) {
        struct wire_str *names = arena_dup(h->call->arena, r->subscribed_topic_names.items,
                                           (size_t)count * sizeof *names);
        m.subscribed_topic_names.items = names;
        m.subscribed_topic_names.count = topic_names_sort(names, count);
    }
    const char *id = consumer_member_id_for(h->service, h->call, r->member_id);
    h->response->member_id = wire_str(id);
    return consumer_member_store(h->shard, r->group_id, h->call->account, id, &m, &h->member);
}

static void fill_response(struct heartbeat *h, bool assignment_changed)
{
    const struct consumer_group_heartbeat_request *r = h->request;
    struct consumer_group_heartbeat_response *response = h->response;
    response->member_epoch = h->member->current.epoch;
    response->heartbeat_interval_ms = consumer_group_timing(h->member->group).heartbeat_interval_ms;
    const struct consumer_group *group = h->member->group;
    if (group->job != NULL && group->assignment_epoch < group->epoch &&
        response->heartbeat_interval_ms > JOB_POLL_INTERVAL_MS) {
        response->heartbeat_interval_ms = JOB_POLL_INTERVAL_MS; /* A new target is imminent. */
    }
    /* A member sends all fields when it joins, and when it may have missed a response. */
    bool is_full = r->rebalance_timeout_ms != -1 && h->owned != NULL &&
                   (r->subscribed_topic_names.count >= 0 || r->subscribed_topic_regex.size >= 0);
    if (assignment_changed || is_full) {
        response->assignment = arena_alloc(h->call->arena, sizeof *response->assignment);
        PARTITION_SET_WRITE(&h->member->current.assigned, h->call->arena,
                            response->assignment->topic_partitions);
    }
}

static int16_t advance(struct heartbeat *h)
{
    struct consumer_member *member = h->member;
    bool changed = false;
    int16_t error = KAFKA_NONE;
    /* As in Kafka, the matches of a regular expression arrive with the next heartbeat. A member
     * that has partitions cannot wait, because it would have to revoke them all in between. */
    if (member->target.count > 0 && member->subscription_changed) {
        error = consumer_regex_store(member, h->call);
    }
    if (error == KAFKA_NONE) {
        error = consumer_group_update_target(member->group, h->call);
    }
    if (error == KAFKA_NONE) {
        error = consumer_member_reconcile(member, h->owned, &changed);
    }
    if (error == KAFKA_NONE) {
        fill_response(h, changed);
        error = consumer_regex_store(member, h->call);
    }
    return error;
}

static int16_t prepare_regex(struct heartbeat *h)
{
    struct wire_str pattern =
        updated(h->member != NULL ? h->member->metadata.subscribed_topic_regex : WIRE_STR_NULL,
                h->request->subscribed_topic_regex);
    int16_t error =
        consumer_regex_prepare(h->shard, h->call, h->member, pattern, &h->waits, &h->message);
    if (h->waits && h->member != NULL && h->request->member_epoch != EPOCH_JOIN) {
        consumer_member_renew_session(h->member);
    }
    return error;
}

static int16_t execute(struct heartbeat *h)
{
    const struct consumer_group_heartbeat_request *r = h->request;
    struct consumer_group *group = consumer_group_find(h->shard, r->group_id);
    int16_t error = r->member_epoch == EPOCH_JOIN ? admit(h, group) : identify(h, group);
    if (error != KAFKA_NONE) {
        return error;
    }
    if (r->member_epoch < 0) {
        h->response->member_id = r->member_id;
        h->response->member_epoch = r->member_epoch;
        return r->member_epoch == EPOCH_LEAVE ? consumer_member_remove(h->member, "left the group")
                                              : leave_temporarily(h->member);
    }
    error = prepare_regex(h);
    if (h->waits) {
        return KAFKA_NONE;
    }
    struct group *pinned = group == NULL ? group_pin(group_find(h->shard, r->group_id)) : NULL;
    if (error == KAFKA_NONE && group == NULL) {
        error = consumer_group_upgrade(h->shard, r->group_id, h->call->account, &h->message);
        if (error == KAFKA_NONE) {
            error = admit(h, consumer_group_find(h->shard, r->group_id));
        }
    }
    if (error == KAFKA_NONE) {
        error = store_member(h);
    }
    group_unpin(pinned);
    if (error == GROUP_NO_MEMORY_FOR_MEMBER && h->message == NULL) {
        h->message =
            "the broker has no memory left for this client's groups; delete unused groups, "
            "or raise client.memory.max.bytes.per.principal or client.memory.max.bytes";
    }
    return error == KAFKA_NONE ? advance(h) : error;
}

static void fail(struct coordinator_call *call, int16_t error)
{
    struct consumer_group_heartbeat_response *response = call->response;
    wire_defaults(&wire_consumer_group_heartbeat_response, response);
    response->error_code = error;
}

void consumer_group_heartbeat(struct groups *service, struct coordinator_call *call)
{
    struct heartbeat h = {
        .service = service, .call = call, .request = call->request, .response = call->response};
    wire_defaults(&wire_consumer_group_heartbeat_response, h.response);
    int16_t error = check_request(&h);
    if (error == KAFKA_NONE) {
        h.shard = groups_find_shard(service, h.request->group_id, &error);
    }
    if (h.shard != NULL) {
        struct partition_set owned = {0};
        PARTITION_SET_READ(&owned, h.request->topic_partitions);
        h.owned = h.request->topic_partitions.count >= 0 ? &owned : NULL;
        error = execute(&h);
        partition_set_free(&owned);
    }
    if (h.waits) {
        return;
    }
    consumer_regex_finish(call);
    if (error != KAFKA_NONE) {
        fail(call, error);
        h.response->error_message = wire_str(h.message);
    }
    if (h.shard != NULL) {
        coordinator_respond(call, &h.shard->base, fail);
    } else {
        coordinator_call_done(call);
    }
}
