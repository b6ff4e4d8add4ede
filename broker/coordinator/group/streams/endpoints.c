/* The metadata for interactive queries: which partitions' state each application.server has. A
 * heartbeat gets the whole list if its endpoint information epoch is not the group's. */
#include "broker/coordinator/group/streams/streams_group.h"

typedef struct streams_group_heartbeat_response_topic_partition topic_partitions;

struct partition_list {
    topic_partitions *items;
    int32_t count;
    size_t capacity;
};

void streams_endpoints_changed(struct streams_group *group)
{
    group->endpoint_epoch = group->endpoint_epoch < INT32_MAX ? group->endpoint_epoch + 1 : 1;
}

/* An input may have fewer partitions than its subtopology has tasks, or none if it is missing. */
static void add_partitions(struct partition_list *list, const struct modern_member *member,
                           enum task_role role, struct arena *arena)
{
    struct task_slice *slices;
    int32_t slice_count = tasks_by_subtopology(streams_group_of(member->group)->topology,
                                               &member->current.assigned, role, arena, &slices);
    for (const struct task_slice *slice = slices; slice < slices + slice_count; slice++) {
        for (int32_t i = 0; i < slice->subtopology->input_count; i++) {
            const struct topology_topic *input = slice->subtopology->inputs[i];
            int32_t count = 0;
            while (count < slice->tasks.count &&
                   slice->tasks.partitions[count] < input->existing_partitions) {
                count++;
            }
            if (count > 0) {
                *PUSH_ITEM(arena, *list, list->capacity) = (topic_partitions){
                    wire_str(wire_str_dup(arena, input->name)), {slice->tasks.partitions, count}};
            }
        }
    }
}

void streams_endpoints_describe(const struct streams_group *group, struct arena *arena,
                                struct streams_group_heartbeat_response *response)
{
    size_t capacity = 0;
    response->partitions_by_user_endpoint.count = 0;
    for (const struct modern_member *m = group->modern.members; m != NULL; m = m->hh.next) {
        const streams_metadata *metadata = m->metadata;
        if (metadata->user_endpoint == NULL) {
            continue;
        }
        struct partition_list active = {0};
        struct partition_list standby = {0};
        add_partitions(&active, m, ROLE_ACTIVE, arena);
        add_partitions(&standby, m, ROLE_STANDBY, arena);
        add_partitions(&standby, m, ROLE_WARMUP, arena);
        *PUSH_ITEM(arena, response->partitions_by_user_endpoint, capacity) =
            (struct streams_group_heartbeat_response_endpoint_to_partitions){
                {wire_str(wire_str_dup(arena, metadata->user_endpoint->host)),
                 metadata->user_endpoint->port},
                {active.items, active.count},
                {standby.items, standby.count}};
    }
}
