/* The metadata for interactive queries: which partitions' state each application.server has. A
 * heartbeat gets the whole list if its endpoint information epoch is not the group's.
 *
 * A large list is encoded on a worker, once for each epoch, and arrives with a later heartbeat. It
 * is charged to the principal that first asked for it, and is withheld while that has no memory. */
#include "broker/coordinator/group/streams/endpoints.h"

#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/tasks.h"
#include "broker/env/client_job.h"
#include "common/wire/messages/streams_group_heartbeat.h"

enum { INLINE_LIST_MAX_BYTES = 128 << 10, ENTRY_OVERHEAD_BYTES = 8 };

typedef struct streams_group_heartbeat_response_topic_partition topic_partitions;

struct partition_list {
    topic_partitions *items;
    int32_t count;
};

struct endpoint_tasks {
    struct streams_group_heartbeat_response_endpoint endpoint;
    struct partition_set tasks;
};

/* A copy of everything that the list depends on and that can change. */
struct endpoint_snapshot {
    struct topology *topology;
    int32_t *partition_counts; /* One for each of the topology's topics. */
    struct endpoint_tasks *items;
    int32_t count;
};

struct endpoints_job {
    struct client_job base;
    struct encoded_endpoints *result; /* Only for `done`. */
    struct arena arena;
    struct endpoint_snapshot snapshot;
    struct buf *response;
    size_t tail_at;
};

void streams_endpoints_free(struct streams_group *group)
{
    if (group->endpoints.job != NULL) {
        client_job_cancel(group->endpoints.job);
    }
    slice_unref(group->endpoints.tail);
    memory_charge_release(&group->endpoints.charge);
    group->endpoints = (struct encoded_endpoints){0};
}

void streams_endpoints_changed(struct streams_group *group)
{
    streams_endpoints_free(group);
    group->endpoint_epoch = group->endpoint_epoch < INT32_MAX ? group->endpoint_epoch + 1 : 1;
}

/* An input may have fewer partitions than its subtopology has tasks, or none if it is missing. */
static void add_partitions(struct partition_list *list, const struct endpoint_snapshot *snapshot,
                           const struct partition_set *tasks, enum task_role role,
                           struct arena *arena)
{
    struct task_slice *slices;
    int32_t slice_count = tasks_by_subtopology(snapshot->topology, tasks, role, arena, &slices);
    for (const struct task_slice *slice = slices; slice < slices + slice_count; slice++) {
        for (int32_t i = 0; i < slice->subtopology->input_count; i++) {
            const struct topology_topic *input = slice->subtopology->inputs[i];
            int32_t count = 0;
            while (count < slice->tasks.count &&
                   slice->tasks.partitions[count] <
                       snapshot->partition_counts[input - snapshot->topology->topics]) {
                count++;
            }
            if (count > 0) {
                *PUSH_ITEM(arena, *list) = (topic_partitions){
                    wire_str(wire_str_dup(arena, input->name)), {slice->tasks.partitions, count}};
            }
        }
    }
}

static void list_endpoints(const struct endpoint_snapshot *snapshot, struct arena *arena,
                           struct streams_group_heartbeat_response *response)
{
    ALLOC_ITEMS(arena, response->partitions_by_user_endpoint, snapshot->count);
    FOR_EACH_ITEM(member, *snapshot) {
        struct partition_list active = {0};
        struct partition_list standby = {0};
        add_partitions(&active, snapshot, &member->tasks, ROLE_ACTIVE, arena);
        add_partitions(&standby, snapshot, &member->tasks, ROLE_STANDBY, arena);
        add_partitions(&standby, snapshot, &member->tasks, ROLE_WARMUP, arena);
        response->partitions_by_user_endpoint.items[member - snapshot->items] =
            (struct streams_group_heartbeat_response_endpoint_to_partitions){
                member->endpoint, {active.items, active.count}, {standby.items, standby.count}};
    }
}

static struct endpoint_snapshot snapshot_endpoints(const struct streams_group *group,
                                                   struct arena *arena)
{
    struct endpoint_snapshot snapshot = {.topology = group->topology};
    snapshot.partition_counts =
        arena_array(arena, (size_t)group->topology->topic_count, sizeof(int32_t));
    for (int32_t i = 0; i < group->topology->topic_count; i++) {
        snapshot.partition_counts[i] = group->topology->topics[i].existing_partitions;
    }
    for (const struct modern_member *m = group->modern.members; m != NULL; m = m->hh.next) {
        const streams_metadata *metadata = m->metadata;
        struct partition_set tasks = m->current.assigned;
        if (metadata->user_endpoint != NULL) {
            tasks.items = arena_dup(arena, tasks.items, tasks.count * sizeof *tasks.items);
            *PUSH_ITEM(arena, snapshot) = (struct endpoint_tasks){
                {wire_str(wire_str_dup(arena, metadata->user_endpoint->host)),
                 metadata->user_endpoint->port},
                tasks};
        }
    }
    return snapshot;
}

/* Adds up an upper bound of the list's size, but no further than the limit. */
static bool has_large_list(const struct streams_group *group)
{
    int64_t left = INLINE_LIST_MAX_BYTES;
    for (const struct modern_member *m = group->modern.members; m != NULL; m = m->hh.next) {
        const streams_metadata *metadata = m->metadata;
        if (metadata->user_endpoint == NULL) {
            continue;
        }
        left -= ENTRY_OVERHEAD_BYTES * (1 + (int64_t)m->current.assigned.count) +
                metadata->user_endpoint->host.size;
        for (size_t i = 0; i < m->current.assigned.count && left >= 0; i++) {
            const struct subtopology *sub =
                task_subtopology(group->topology, m->current.assigned.items[i].id);
            for (int32_t k = 0; sub != NULL && k < sub->input_count; k++) {
                left -= ENTRY_OVERHEAD_BYTES + sub->inputs[k]->name.size;
            }
        }
    }
    return left < 0;
}

/* The list is the last field, and is the same in all versions. */
static void encode_endpoints(void *ctx)
{
    const struct wire_message *schema = &wire_streams_group_heartbeat_response;
    struct endpoints_job *job = ctx;
    struct streams_group_heartbeat_response response;
    struct wire_out out = {0};
    wire_defaults(schema, &response);
    enum err error = wire_encode(schema, 0, &response, &out);
    job->tail_at = out.bytes.size - ENDPOINTS_NULL_TAIL_BYTES;
    out.bytes.size = 0;
    list_endpoints(&job->snapshot, &job->arena, &response);
    if (error == ERR_NONE) {
        error = wire_encode(schema, 0, &response, &out);
    }
    ASSERT(error == ERR_NONE); /* Every string has already been encoded in a record. */
    arena_free(&job->arena);
    job->response = buf_copy(out.bytes.data, out.bytes.size);
    wire_out_free(&out);
}

static void keep_endpoints(void *ctx)
{
    struct endpoints_job *job = ctx;
    struct encoded_endpoints *result = job->result;
    result->job = NULL;
    result->needed_bytes = (int64_t)job->response->capacity;
    if (memory_admit(result->charge.account, MEMORY_MEMBERS, result->needed_bytes)) {
        memory_charge_add(&result->charge, result->needed_bytes);
        result->tail = slice_of(job->response, job->tail_at, job->response->size - job->tail_at);
    }
}

static void release_endpoints_job(void *ctx)
{
    struct endpoints_job *job = ctx;
    topology_free(job->snapshot.topology);
    arena_free(&job->arena);
    buf_unref(job->response);
}

void streams_endpoints_describe(struct streams_group *group, struct coordinator_call *call)
{
    static const struct client_job_ops ops = {"streams endpoints", encode_endpoints, keep_endpoints,
                                              release_endpoints_job};
    struct streams_group_heartbeat_response *response = call->response;
    struct encoded_endpoints *encoded = &group->endpoints;
    if (!has_large_list(group)) {
        struct endpoint_snapshot snapshot = snapshot_endpoints(group, call->arena);
        list_endpoints(&snapshot, call->arena, response);
        return;
    }
    response->endpoint_information_epoch = ENDPOINT_EPOCH_PENDING;
    if (encoded->job == NULL && encoded->tail.owner == NULL &&
        memory_admit(call->account, MEMORY_MEMBERS, encoded->needed_bytes)) {
        struct endpoints_job *job = client_job_new(sizeof *job, &ops);
        job->result = encoded;
        job->snapshot = snapshot_endpoints(group, &job->arena);
        group->topology->extra_refs++;
        encoded->job = &job->base;
        memory_charge_set(&encoded->charge, call->account, MEMORY_MEMBERS, 0);
        client_job_submit(group->modern.service->env, call->client, &job->base, NULL);
    }
}

const struct slice *groups_encoded_endpoints(struct groups *service, struct wire_str group_id,
                                             int32_t *epoch)
{
    enum kafka_error error;
    const struct streams_group *group =
        streams_group_find(groups_find_shard(service, group_id, &error), group_id);
    if (group == NULL || group->endpoints.tail.owner == NULL) {
        return NULL;
    }
    *epoch = group->endpoint_epoch;
    return &group->endpoints.tail;
}
