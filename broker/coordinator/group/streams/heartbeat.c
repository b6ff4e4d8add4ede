/* StreamsGroupHeartbeat (KIP-1071), with which a member joins, reports its tasks, receives its
 * assignment and leaves. A null field means that its value has not changed. The API layer has
 * checked the topology's topic names, and creates missing internal topics afterwards.
 *
 * Every response waits until the state that it reflects is committed. Otherwise a new coordinator
 * could give the same task to another member. */
#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/tasks.h"
#include "common/wire/messages/streams_group_heartbeat.h"
#include "common/wire/messages/streams_group_member_metadata_value.h"
#include "common/wire/messages/streams_group_topology_value.h"

typedef struct streams_group_heartbeat_request heartbeat_request;

struct heartbeat {
    struct modern_heartbeat base;
    struct groups *service;
    struct arena *arena;
    const heartbeat_request *request;
    struct streams_group_heartbeat_response *response;
    struct streams_group *group;    /* NULL until a new group is stored. */
    struct topology *sent_topology; /* NULL unless the member joins. */
    struct streams_group_settings settings;
    struct task_offsets offsets[OFFSET_KIND_COUNT];
};

static enum kafka_error reject(struct heartbeat *h, enum kafka_error error, const char *message)
{
    return modern_heartbeat_reject(&h->base, error, message);
}

static struct wire_value request_value(const struct heartbeat *h)
{
    return wire_value_view(&wire_streams_group_heartbeat_request, 0, h->request);
}

static const char *find_malformed_field(const heartbeat_request *r)
{
    for (int32_t i = 0; r->topology != NULL && i < r->topology->subtopologies.count; i++) {
        if (r->topology->subtopologies.items[i].source_topic_regex.count > 0) {
            return "the streams protocol does not support source topic patterns; name the topics, "
                   "or set group.protocol=classic";
        }
    }
    if (modern_field_is_blank(r->member_id) || modern_field_is_blank(r->group_id) ||
        modern_field_is_blank(r->instance_id) || modern_field_is_blank(r->rack_id)) {
        return "the member id, the group id, the instance id and the rack id must not be empty";
    }
    if (r->member_epoch < (r->instance_id.size >= 0 ? EPOCH_STATIC_LEAVE : EPOCH_LEAVE)) {
        return "the member epoch must be at least -1, or -2 for a static member";
    }
    if ((r->active_tasks.count < 0) != (r->standby_tasks.count < 0) ||
        (r->active_tasks.count < 0) != (r->warmup_tasks.count < 0)) {
        return "a member must send all three lists of tasks, or none";
    }
    if (r->member_epoch != EPOCH_JOIN) {
        return r->topology != NULL ? "only a joining member may send a topology" : NULL;
    }
    if (r->topology == NULL || r->rebalance_timeout_ms == -1 || r->active_tasks.count != 0 ||
        r->standby_tasks.count != 0 || r->warmup_tasks.count != 0) {
        return "a joining member must send a topology, a rebalance timeout and empty lists of "
               "tasks";
    }
    return NULL;
}

static enum kafka_error read_request(struct heartbeat *h)
{
    const heartbeat_request *r = h->request;
    const char *problem = streams_disabled_reason(h->service);
    if (problem != NULL) {
        return reject(h, KAFKA_UNSUPPORTED_VERSION, problem);
    }
    problem = find_malformed_field(r);
    if (problem != NULL) {
        return reject(h, KAFKA_INVALID_REQUEST, problem);
    }
    if (r->topology == NULL) {
        return KAFKA_NONE;
    }
    LOCAL_ARENA(scratch);
    struct streams_group_topology_value record = {0};
    wire_value_copy(wire_value_of(&wire_streams_group_topology_value, 0, &record),
                    wire_value_field(request_value(h), "topology"), &scratch);
    h->sent_topology = topology_new(&record);
    problem = h->sent_topology != NULL ? h->sent_topology->defect
                                       : "the topology has a string that is too long to store";
    return problem != NULL
               ? reject(h, KAFKA_STREAMS_INVALID_TOPOLOGY, arena_strdup(h->arena, problem))
               : KAFKA_NONE;
}

/* Returns the group's topology, or the one that this heartbeat is about to store. */
static struct topology *topology_of(const struct heartbeat *h)
{
    return h->group != NULL && h->group->topology != NULL ? h->group->topology : h->sent_topology;
}

static enum kafka_error check_topology(struct heartbeat *h)
{
    struct topology *topology = topology_of(h);
    const struct topology *sent = h->sent_topology;
    if (topology == NULL) {
        return reject(h, KAFKA_FENCED_MEMBER_EPOCH,
                      "the group's topology record is missing; the member must rejoin");
    }
    if (sent != NULL && sent->record.epoch >= topology->record.epoch &&
        !topology_equal(sent, topology)) {
        return reject(h, KAFKA_INVALID_REQUEST,
                      "Topology updates are not supported yet. Use another application.id, or stop "
                      "all members and delete the group, which also deletes its offsets.");
    }
    if (topology->defect != NULL) { /* Kafka stores such a topology while a source is missing. */
        return reject(h, KAFKA_STREAMS_INVALID_TOPOLOGY, arena_strdup(h->arena, topology->defect));
    }
    streams_topology_refresh(topology, h->service);
    const struct partition_set *owned = h->base.owned;
    const struct modern_member *member = h->base.member;
    for (size_t i = 0; topology_is_ready(topology) && owned != NULL && i < owned->count; i++) {
        /* A member still has its tasks when their source is recreated with fewer partitions. */
        struct partition_id task = owned->items[i].id;
        if (task_find(topology, task) == NULL &&
            tasks_count_copies(&member->current.assigned, task) == 0 &&
            tasks_count_copies(&member->current.revoking, task) == 0) {
            return reject(h, KAFKA_INVALID_REQUEST,
                          "the member reports a task that the topology does not have");
        }
    }
    return KAFKA_NONE;
}

/* An empty classic group is converted, and keeps its offsets. */
static enum kafka_error claim_group_id(struct heartbeat *h, struct modern_batch *batch)
{
    const struct group *other = group_find(h->base.shard, h->request->group_id);
    if (other == NULL || h->group != NULL || other->type == &simple_group_type) {
        return KAFKA_NONE;
    }
    if (other->type != &classic_group_type || !other->type->summarize(other).empty) {
        return reject(h, KAFKA_GROUP_ID_NOT_FOUND,
                      arena_printf(h->arena,
                                   "Group %.255s is not a streams group. %s, or use another "
                                   "application.id.",
                                   strlen(other->id) <= 255 ? other->id : "",
                                   other->type == &classic_group_type
                                       ? "Stop its classic members first"
                                       : "Delete it"));
    }
    other->type->add_tombstones(other, &batch->records);
    return KAFKA_NONE;
}

static streams_metadata updated_metadata(const struct heartbeat *h, const streams_metadata *old)
{
    const heartbeat_request *r = h->request;
    streams_metadata m = *old;
    m.instance_id = modern_field_updated(m.instance_id, r->instance_id);
    m.rack_id = modern_field_updated(m.rack_id, r->rack_id);
    m.process_id = modern_field_updated(m.process_id, r->process_id);
    m.client_id = modern_client_id(h->base.call);
    m.client_host = modern_client_host(h->base.call);
    if (r->rebalance_timeout_ms != -1) {
        m.rebalance_timeout_ms = r->rebalance_timeout_ms;
    }
    if (r->topology != NULL) {
        m.topology_epoch = r->topology->epoch;
    }
    struct wire_value to = wire_value_of(&wire_streams_group_member_metadata_value, 0, &m);
    if (r->user_endpoint != NULL || r->member_epoch == EPOCH_JOIN) {
        wire_value_copy(wire_value_field(to, "user_endpoint"),
                        wire_value_field(request_value(h), "user_endpoint"), h->arena);
    }
    if (r->client_tags.count >= 0) {
        wire_value_copy(wire_value_field(to, "client_tags"),
                        wire_value_field(request_value(h), "client_tags"), h->arena);
    }
    return m;
}

static bool has_same_endpoint(const streams_metadata *a, const streams_metadata *b)
{
    return a->user_endpoint == NULL || b->user_endpoint == NULL
               ? a->user_endpoint == b->user_endpoint
               : a->user_endpoint->port == b->user_endpoint->port &&
                     wire_str_equal(a->user_endpoint->host, b->user_endpoint->host);
}

/* A static member that restarts elsewhere keeps its tasks, unless one of these fields differs. */
static bool has_same_placement(const streams_metadata *a, const streams_metadata *b)
{
    bool same = a->topology_epoch == b->topology_epoch && wire_str_equal(a->rack_id, b->rack_id) &&
                wire_str_equal(a->process_id, b->process_id) &&
                a->client_tags.count == b->client_tags.count;
    for (int32_t i = 0;
         same && a->client_tags.items != b->client_tags.items && i < a->client_tags.count; i++) {
        same = wire_str_equal(a->client_tags.items[i].key, b->client_tags.items[i].key) &&
               wire_str_equal(a->client_tags.items[i].value, b->client_tags.items[i].value);
    }
    return same;
}

static struct assignment_inputs present_inputs(const struct heartbeat *h)
{
    const struct topology *topology = topology_of(h);
    struct assignment_inputs inputs = {topology_is_ready(topology) ? topology->record.epoch : -1,
                                       h->settings.num_standby_replicas, NULL};
    LOCAL_BYTES(tags);
    for (size_t i = 0; i < h->settings.rack_aware_tags.count; i++) {
        const char *tag = h->settings.rack_aware_tags.items[i];
        bytes_append(&tags, tag, strlen(tag));
        bytes_append(&tags, i + 1 < h->settings.rack_aware_tags.count ? "," : "", 1);
    }
    inputs.rack_tags = tags.size > 0 ? arena_dup(h->arena, tags.data, tags.size) : NULL;
    return inputs;
}

static bool has_same_inputs(const struct streams_group *group, const struct topology *topology,
                            const struct assignment_inputs *inputs)
{
    return group != NULL && group->modern.metadata_hash == topology->metadata_hash &&
           group->inputs.validated_topology_epoch == inputs->validated_topology_epoch &&
           group->inputs.standby_count == inputs->standby_count &&
           wire_str_equal(wire_str(group->inputs.rack_tags), wire_str(inputs->rack_tags));
}

/* Stores the topology, the member and the inputs of the assignment, as far as they have changed. */
static enum kafka_error store_member(struct heartbeat *h, bool *endpoint_changed)
{
    const struct modern_member *member = h->base.member;
    const struct topology *topology = topology_of(h);
    const streams_metadata *old =
        member != NULL ? member->metadata : streams_protocol.blank_metadata;
    streams_metadata metadata = updated_metadata(h, old);
    bool has_moved = member == NULL || !has_same_placement(old, &metadata);
    *endpoint_changed = !has_same_endpoint(old, &metadata);
    struct member_update update = {.member_id = wire_str_dup(h->arena, h->request->member_id),
                                   .metadata = &metadata,
                                   .call = h->base.call,
                                   .change = has_moved || *endpoint_changed ? MEMBER_CHANGED
                                                                            : MEMBER_UNCHANGED};
    struct modern_batch batch = modern_batch_for(&streams_protocol, h->base.shard,
                                                 h->request->group_id, h->base.call->account);
    RETURN_IF_ERROR(claim_group_id(h, &batch));
    if (topology == h->sent_topology) {
        modern_write_record(&batch, streams_protocol.own_record, WIRE_STR_NULL, &topology->record);
        update.extra_bytes = topology_bytes(topology);
    }
    struct assignment_inputs inputs = present_inputs(h);
    if (has_moved || (*endpoint_changed && metadata.instance_id.size < 0) ||
        !has_same_inputs(h->group, topology, &inputs)) {
        int32_t epoch = (h->group != NULL ? h->group->modern.epoch : EPOCH_INITIAL) + 1;
        modern_write_record(
            &batch, streams_protocol.epoch_record, WIRE_STR_NULL,
            streams_epoch_value(h->group, epoch, topology->metadata_hash, &inputs, h->arena));
    }
    struct group *pinned = group_pin(group_find(h->base.shard, h->request->group_id));
    enum kafka_error error = modern_member_store(&batch, &update, &h->base.member);
    group_unpin(pinned);
    if (error == KAFKA_NONE) {
        h->group = streams_group_of(h->base.member->group);
        streams_topology_refresh(topology_of(h), h->service);
    }
    return error;
}

/* If the topics have changed since the last heartbeat, the next one raises the epoch and assigns.
 */
static bool on_initial_delay_over(struct coordinator_timer *timer)
{
    struct streams_group *group = CONTAINER_OF(timer, struct streams_group, initial_delay);
    if (group->modern.members != NULL && group->topology != NULL &&
        group->topology->metadata_hash == group->modern.metadata_hash) {
        (void)modern_group_update_target(&group->modern, NULL); /* A heartbeat retries a failure. */
    }
    return true;
}

static void forget_shutdown_request(struct streams_group *group)
{
    streams_group_set_string(group, &group->shutdown_requester, NULL);
    modern_group_recharge(&group->modern);
}

static void start_group(struct heartbeat *h)
{
    struct streams_group *group = h->group;
    forget_shutdown_request(group);
    if (h->settings.initial_rebalance_delay_ms > 0 && group->initial_delay.shard == NULL) {
        group->initial_delay.fire = on_initial_delay_over;
        coordinator_timer_after(&h->base.shard->base, &group->initial_delay,
                                h->settings.initial_rebalance_delay_ms);
    }
}

static void note_shutdown_request(struct heartbeat *h)
{
    struct streams_group *group = h->group;
    if (h->request->shutdown_application && group != NULL && group->shutdown_requester == NULL) {
        const char *id = h->request->member_id.size <= 255
                             ? wire_str_dup(h->arena, h->request->member_id)
                             : "with a long id";
        env_info(h->service->env, "group %s: member %s requested the shutdown of the application",
                 group->modern.base->id, id);
        streams_group_set_string(group, &group->shutdown_requester, id);
        modern_group_recharge(&group->modern);
    }
}

static void add_status(struct heartbeat *h, enum streams_status status, const char *detail)
{
    *PUSH_ITEM(h->arena, h->response->status) = (struct streams_group_heartbeat_response_status){
        (int8_t)status, coordinator_call_str(h->base.call, detail)};
}

/* As in Kafka 4.4.0, streams.rack.aware.assignment.tags only makes the coordinator report members
 * that lack a tag. The assignor ignores the tags. */
static void add_missing_tags(struct heartbeat *h, const streams_metadata *metadata)
{
    enum { SHOWN_MAX_BYTES = 1024 };
    struct string_set keys = {0};
    const char *missing = NULL;
    for (int32_t i = 0; i < metadata->client_tags.count; i++) {
        string_set_add(&keys, metadata->client_tags.items[i].key);
    }
    for (size_t i = 0; i < h->settings.rack_aware_tags.count; i++) {
        const char *tag = h->settings.rack_aware_tags.items[i];
        if (!string_set_contains(&keys, wire_str(tag))) {
            const char *shown = strlen(tag) < SHOWN_MAX_BYTES ? tag : "...";
            missing = missing == NULL ? shown
                      : strlen(missing) < SHOWN_MAX_BYTES
                          ? arena_printf(h->arena, "%s, %s", missing, shown)
                          : missing;
        }
    }
    string_set_free(&keys);
    if (missing != NULL) {
        add_status(h, STREAMS_MISSING_CLIENT_TAGS,
                   arena_printf(h->arena,
                                "Missing required client tags for rack-aware standby assignment: "
                                "[%s]. Set client.tag.NAME for each of them.",
                                missing));
    }
}

static void add_statuses(struct heartbeat *h)
{
    const struct streams_group *group = h->group;
    const struct topology *topology = topology_of(h);
    const streams_metadata *metadata = h->base.member->metadata;
    if (metadata->topology_epoch < topology->record.epoch) {
        add_status(h, STREAMS_STALE_TOPOLOGY,
                   arena_printf(h->arena, "The member has topology epoch %d, and the group has %d.",
                                metadata->topology_epoch, topology->record.epoch));
    } else if (h->base.call->api_version >= 1) {
        h->response->topology_description_required = streams_description_request(h->group);
    }
    if (group->initial_delay.shard != NULL) {
        add_status(h, STREAMS_ASSIGNMENT_DELAYED,
                   "The assignment waits for more members (streams.initial.rebalance.delay.ms).");
    } else if (group->modern.assignment_epoch < group->modern.epoch) {
        add_status(h, STREAMS_ASSIGNMENT_DELAYED,
                   "The next assignment is not available yet (streams.assignment.interval.ms).");
    }
    if (!topology_is_ready(topology)) {
        add_status(h, topology->status, topology->status_detail);
    }
    if (group->shutdown_requester != NULL) {
        add_status(h, STREAMS_SHUTDOWN_APPLICATION,
                   arena_printf(h->arena,
                                "Member %s failed, and requested the shutdown of the application.",
                                group->shutdown_requester));
    }
    if (h->base.call->api_version >= 1 && h->settings.rack_aware_tags.count > 0) {
        add_missing_tags(h, metadata);
    }
}

static void fill_response(struct heartbeat *h, bool tasks_changed)
{
    struct streams_group_heartbeat_response *response = h->response;
    const struct modern_member *member = h->base.member;
    bool is_joining = h->request->member_epoch == EPOCH_JOIN;
    response->member_epoch = member->current.epoch;
    response->heartbeat_interval_ms = modern_heartbeat_interval_ms(member->group);
    response->task_offset_interval_ms = h->settings.task_offset_interval_ms;
    response->acceptable_recovery_lag = h->settings.acceptable_recovery_lag;
    /* A member that reports other tasks may have missed a response. Kafka does not repeat it. */
    if (is_joining || tasks_changed ||
        (h->base.owned != NULL && !partition_set_equal(h->base.owned, &member->current.assigned))) {
        tasks_write(topology_of(h), &member->current.assigned,
                    wire_value_of(&wire_streams_group_heartbeat_response, 0, response), "",
                    h->arena);
    }
    response->endpoint_information_epoch = h->group->endpoint_epoch;
    if (h->request->endpoint_information_epoch != h->group->endpoint_epoch ||
        (is_joining && h->request->user_endpoint != NULL)) {
        streams_endpoints_describe(h->group, h->base.call);
    }
    add_statuses(h);
}

static enum kafka_error advance(struct heartbeat *h)
{
    const heartbeat_request *r = h->request;
    bool is_new = h->group == NULL;
    bool was_empty = is_new || h->group->modern.members == NULL;
    bool replaces_only_member = h->base.member != NULL &&
                                HASH_COUNT(h->group->modern.members) == 1 &&
                                !wire_str_is(r->member_id, h->base.member->id);
    bool endpoint_changed = false;
    enum kafka_error error = store_member(h, &endpoint_changed);
    RETURN_IF_ERROR(error);
    struct modern_member *member = h->base.member;
    if (was_empty) {
        start_group(h);
    }
    if (r->task_offsets.count >= 0) {
        task_offsets_store(member, OFFSETS_REACHED, h->offsets[OFFSETS_REACHED]);
    }
    if (r->task_end_offsets.count >= 0) {
        task_offsets_store(member, OFFSETS_END, h->offsets[OFFSETS_END]);
    }
    note_shutdown_request(h);
    if (h->group->initial_delay.shard == NULL) {
        error = modern_group_update_target(member->group, h->base.call->client);
    }
    bool tasks_changed = false;
    if (error == KAFKA_NONE) {
        error = streams_member_reconcile(member, h->base.owned, &tasks_changed);
    }
    task_offsets_note_restore(member);
    bool has_endpoint = ((const streams_metadata *)member->metadata)->user_endpoint != NULL;
    if (!is_new && (endpoint_changed || (tasks_changed && has_endpoint))) {
        streams_endpoints_changed(h->group);
    }
    if (error == KAFKA_NONE) {
        fill_response(h, tasks_changed);
    }
    if (replaces_only_member) { /* For Kafka, the group is empty for a moment. */
        forget_shutdown_request(h->group);
    }
    return error;
}

static enum kafka_error execute(struct heartbeat *h)
{
    const heartbeat_request *r = h->request;
    const struct groups_config *config = &h->service->config;
    h->group = streams_group_find(h->base.shard, r->group_id);
    h->response->member_id = r->member_id;
    h->response->member_epoch = r->member_epoch;
    enum kafka_error error = modern_heartbeat_identify(&h->base);
    if (r->member_epoch < 0) {
        note_shutdown_request(h); /* The session of a failing member may already have expired. */
        RETURN_IF_ERROR(error);
        return modern_heartbeat_leave(&h->base);
    }
    RETURN_IF_ERROR(error);
    RETURN_IF_ERROR(check_topology(h));
    if (!task_offsets_read(r->task_offsets.items, r->task_offsets.count, h->arena,
                           &h->offsets[OFFSETS_REACHED]) ||
        !task_offsets_read(r->task_end_offsets.items, r->task_end_offsets.count, h->arena,
                           &h->offsets[OFFSETS_END])) {
        return reject(h, KAFKA_INVALID_REQUEST, "the task offsets list a task more than once");
    }
    h->settings =
        config->streams.settings_of(config->ctx, wire_str_dup(h->arena, r->group_id), h->arena);
    return advance(h);
}

void streams_group_heartbeat(struct groups *service, struct coordinator_call *call)
{
    const heartbeat_request *r = call->request;
    struct heartbeat h = {.base = {.protocol = &streams_protocol,
                                   .call = call,
                                   .max_size = service->config.streams.max_size,
                                   .group_id = r->group_id,
                                   .member_id = r->member_id,
                                   .instance_id = r->instance_id,
                                   .member_epoch = r->member_epoch},
                          .service = service,
                          .arena = call->arena,
                          .request = r,
                          .response = call->response};
    enum kafka_error error = read_request(&h);
    if (error == KAFKA_NONE) {
        h.base.shard = groups_find_shard(service, r->group_id, &error);
    }
    if (h.base.shard != NULL) {
        struct partition_set owned = tasks_read(request_value(&h), "", 0);
        h.base.owned = r->active_tasks.count >= 0 ? &owned : NULL;
        error = execute(&h);
        partition_set_free(&owned);
    }
    topology_free(h.sent_topology);
    modern_heartbeat_respond(&h.base, error);
}
