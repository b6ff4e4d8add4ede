/* StreamsGroupDescribe (KIP-1071). */
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/tasks.h"
#include "common/wire/messages/streams_group_describe.h"
#include "common/wire/messages/streams_group_topology_value.h"

typedef struct streams_group_describe_response_group described_group;
typedef struct streams_group_describe_response_topic_info described_topic;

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

static void describe_topology(struct coordinator_call *call, struct wire_value entry,
                              struct topology *topology)
{
    wire_value_copy(wire_value_field(entry, "topology"),
                    wire_value_of(&wire_streams_group_topology_value, 0, &topology->record),
                    call->arena);
    struct streams_group_describe_response_topology *out = ((described_group *)entry.at)->topology;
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

static void fill_group(struct coordinator_call *call, struct wire_value entry,
                       const struct modern_group *modern)
{
    const struct streams_group_describe_request *request = call->request;
    const struct streams_group *group = streams_group_of(modern);
    described_group *out = entry.at;
    out->assignor_name = wire_str("sticky");
    if (group->topology != NULL) {
        streams_topology_refresh(group->topology, modern->service);
        describe_topology(call, entry, group->topology);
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

static bool fill_member(struct coordinator_call *call, struct wire_value out,
                        const struct modern_member *member)
{
    const struct topology *topology = streams_group_of(member->group)->topology;
    tasks_write(topology, &member->current.assigned, wire_value_field(out, "assignment"), "",
                call->arena);
    tasks_write(topology, &member->target, wire_value_field(out, "target_assignment"), "",
                call->arena);
    describe_offsets(member, OFFSETS_REACHED, wire_value_field(out, "task_offsets"), call->arena);
    describe_offsets(member, OFFSETS_END, wire_value_field(out, "task_end_offsets"), call->arena);
    return true;
}

void streams_group_describe(struct groups *service, struct coordinator_call *call)
{
    static const struct modern_describer describer = {
        .protocol = &streams_protocol,
        .disabled_reason = streams_disabled_reason,
        .may_describe = may_describe,
        .member_bytes = sizeof(struct streams_group_describe_response_member),
        .fill_group = fill_group,
        .fill_member = fill_member};
    modern_describe(service, call, &describer);
}
