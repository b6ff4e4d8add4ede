/* StreamsGroupDescribe (KIP-1071). */
#include "broker/coordinator/group/streams/streams_group.h"
#include "common/wire/acl_operations.h"

typedef struct streams_group_describe_response_group described_group;
typedef struct streams_group_describe_response_topic_info described_topic;

static described_group *entry_at(struct coordinator_call *call, int32_t index)
{
    return &((struct streams_group_describe_response *)call->response)->groups.items[index];
}

static struct wire_value entry_value(struct coordinator_call *call, int32_t index)
{
    struct wire_value response =
        wire_value_of(&wire_streams_group_describe_response, 1, call->response);
    return wire_value_item(wire_value_field(response, "groups"), index);
}

/* The items begin with a name. */
static void sort_by_name(void *items, int32_t count, size_t item_bytes)
{
    qsort(items, (size_t)count, item_bytes, topic_names_compare);
}

static void finish_topics(const struct topology *topology, described_topic *topics, int32_t count)
{
    sort_by_name(topics, count, sizeof *topics);
    for (int32_t i = 0; topology_is_ready(topology) && i < count; i++) {
        topics[i].partitions = topology_find_topic(topology, topics[i].name)->existing_partitions;
    }
}

static void describe_topology(struct coordinator_call *call, int32_t index,
                              struct topology *topology)
{
    wire_value_copy(wire_value_field(entry_value(call, index), "topology"),
                    wire_value_of(&wire_streams_group_topology_value, 0, &topology->record),
                    call->arena);
    struct streams_group_describe_response_topology *out = entry_at(call, index)->topology;
    FOR_EACH_MUTABLE(sub, out->subtopologies.items, out->subtopologies.count) {
        sort_by_name(sub->source_topics.items, sub->source_topics.count, sizeof(struct wire_str));
        sort_by_name(sub->repartition_sink_topics.items, sub->repartition_sink_topics.count,
                     sizeof(struct wire_str));
        finish_topics(topology, sub->state_changelog_topics.items,
                      sub->state_changelog_topics.count);
        finish_topics(topology, sub->repartition_source_topics.items,
                      sub->repartition_source_topics.count);
    }
}

static bool may_describe(struct coordinator_call *call, const struct modern_group *modern)
{
    const struct topology *topology = streams_group_of(modern)->topology;
    bool allowed = true;
    for (int32_t i = 0;
         allowed && call->authorize_topic != NULL && topology != NULL && i < topology->topic_count;
         i++) {
        allowed = call->authorize_topic(call, topology->topics[i].name) == KAFKA_NONE;
    }
    return allowed;
}

static void begin_group(struct coordinator_call *call, int32_t index,
                        const struct modern_group *modern)
{
    const struct streams_group_describe_request *request = call->request;
    const struct streams_group *group = streams_group_of(modern);
    described_group *out = entry_at(call, index);
    out->group_state = wire_str(modern->base->type->summarize(modern->base).state);
    out->group_epoch = modern->epoch;
    out->assignment_epoch = modern->assignment_epoch;
    out->assignor_name = wire_str("sticky");
    ITEMS_RESERVE_EXACT(call->arena, out->members, HASH_COUNT(modern->members));
    if (group->topology != NULL) {
        streams_topology_refresh(group->topology, modern->service);
        describe_topology(call, index, group->topology);
    }
    if (request->include_topology_description) {
        streams_description_describe(group, call->arena, out);
    }
}

static void describe_offsets(const struct modern_member *member, int kind, struct wire_value list,
                             struct arena *arena)
{
    const struct task_offsets *offsets = &streams_member_of(member)->offsets[kind];
    struct streams_group_describe_response_task_offset *items =
        arena_array(arena, offsets->count, sizeof *items);
    int32_t count = 0;
    for (size_t i = 0; i < offsets->count; i++) {
        struct task_offset offset = offsets->items[i];
        const struct subtopology *sub =
            task_subtopology(streams_group_of(member->group)->topology, offset.task);
        if (sub != NULL) {
            items[count++] = (struct streams_group_describe_response_task_offset){
                wire_str(wire_str_dup(arena, sub->spec->subtopology_id)), offset.task.partition,
                offset.offset};
        }
    }
    wire_value_set_items(list, items, count);
}

static bool add_member(struct coordinator_call *call, int32_t index,
                       const struct modern_member *member)
{
    const struct topology *topology = streams_group_of(member->group)->topology;
    described_group *group = entry_at(call, index);
    int32_t position = group->members.count++;
    struct wire_value out =
        wire_value_item(wire_value_field(entry_value(call, index), "members"), position);
    wire_value_copy(out,
                    wire_value_view(&wire_streams_group_member_metadata_value, 0, member->metadata),
                    call->arena);
    group->members.items[position].member_id = coordinator_call_str(call, member->id);
    group->members.items[position].member_epoch = member->current.epoch;
    tasks_write(topology, &member->current.assigned, wire_value_field(out, "assignment"), "",
                call->arena);
    tasks_write(topology, &member->target, wire_value_field(out, "target_assignment"), "",
                call->arena);
    describe_offsets(member, OFFSETS_REACHED, wire_value_field(out, "task_offsets"), call->arena);
    describe_offsets(member, OFFSETS_END, wire_value_field(out, "task_end_offsets"), call->arena);
    return true;
}

static void end_group(struct coordinator_call *call, int32_t index, int16_t error,
                      struct wire_str message)
{
    const struct streams_group_describe_request *request = call->request;
    described_group *out = entry_at(call, index);
    if (error != KAFKA_NONE) {
        *out = (described_group){.error_code = error, .assignor_name = WIRE_STR_NULL};
    }
    out->group_id = request->group_ids.items[index];
    out->error_message = message;
    out->authorized_operations = kafka_operations(
        request->include_authorized_operations && error == KAFKA_NONE, KAFKA_GROUP_OPERATIONS);
}

void streams_group_describe(struct groups *service, struct coordinator_call *call)
{
    static const struct modern_describer describer = {.protocol = &streams_protocol,
                                                      .disabled_reason = streams_disabled_reason,
                                                      .may_describe = may_describe,
                                                      .begin_group = begin_group,
                                                      .add_member = add_member,
                                                      .end_group = end_group};
    const struct streams_group_describe_request *request = call->request;
    struct streams_group_describe_response *response = call->response;
    wire_defaults(&wire_streams_group_describe_response, response);
    ALLOC_ITEMS(call->arena, response->groups, request->group_ids.count);
    modern_describe(service, call, &describer, request->group_ids.items, request->group_ids.count);
}
