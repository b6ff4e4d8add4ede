/* StreamsGroupTopologyDescriptionUpdate: a member uploads the graph of its processors, which
 * StreamsGroupDescribe then shows. This stands in for Kafka's InMemoryTopologyDescriptionPlugin.
 *
 * The description is kept only in memory. Unlike Kafka, a new coordinator asks for it again. */
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/topology.h"
#include "common/wire/messages/streams_group_describe.h"
#include "common/wire/messages/streams_group_topology_description_update.h"

typedef struct streams_group_topology_description_update_request update_request;
typedef struct streams_group_topology_description_update_response update_response;
#define UPDATE_SCHEMA (&wire_streams_group_topology_description_update_request)

enum { DESCRIPTION_MAX_BYTES = 1 << 20, FIRST_RETRY_MS = 30000, RETRY_DOUBLINGS_MAX = 7 };
enum { NODE_SOURCE = 1, NODE_PROCESSOR = 2, NODE_SINK = 3 };
enum { DESCRIPTION_NOT_STORED = 1, DESCRIPTION_AVAILABLE = 3 };

bool streams_description_request(struct streams_group *group)
{
    const struct groups *service = group->modern.service;
    int64_t now_ms = env_now_ms(service->env);
    if (!service->config.streams.keeps_descriptions || group->description != NULL ||
        (group->description_requests > 0 && now_ms < group->next_description_request_ms)) {
        return false;
    }
    group->next_description_request_ms = now_ms + (FIRST_RETRY_MS << group->description_requests);
    group->description_requests += group->description_requests < RETRY_DOUBLINGS_MAX;
    return true;
}

void streams_description_describe(const struct streams_group *group, struct arena *arena,
                                  struct streams_group_describe_response_group *out)
{
    out->topology_description_status = DESCRIPTION_NOT_STORED;
    if (group->description == NULL) {
        return;
    }
    LOCAL_ARENA(scratch);
    update_request stored;
    struct wire_in in = wire_in_of(group->description, group->description_size);
    enum err error = wire_decode(UPDATE_SCHEMA, 0, &in, &stored, &scratch);
    ASSERT(error == ERR_NONE);
    struct streams_group_describe_response response = {.groups = {out, 1}};
    struct wire_value groups = wire_value_field(
        wire_value_of(&wire_streams_group_describe_response, 1, &response), "groups");
    wire_value_copy(
        wire_value_field(wire_value_item(groups, 0), "topology_description"),
        wire_value_field(wire_value_of(UPDATE_SCHEMA, 0, &stored), "topology_description"), arena);
    out->topology_description_status = DESCRIPTION_AVAILABLE;
}

void streams_description_free(struct streams_group *group)
{
    if (group->description != NULL) {
        group->modern.stored_bytes -= memory_block_bytes(group->description_size);
        MEM_FREE_AND_NULL(group->description);
    }
}

static bool has_valid_nodes(const update_request *request)
{
    const struct streams_group_topology_description_update_request_topology_description *graph =
        &request->topology_description;
    bool valid = true;
    for (int32_t s = 0; s < graph->subtopologies.count; s++) {
        for (int32_t n = 0; n < graph->subtopologies.items[s].nodes.count; n++) {
            int8_t type = graph->subtopologies.items[s].nodes.items[n].node_type;
            valid &= type >= NODE_SOURCE && type <= NODE_SINK;
        }
    }
    for (int32_t i = 0; i < graph->global_stores.count; i++) {
        valid &= graph->global_stores.items[i].source.node_type == NODE_SOURCE &&
                 graph->global_stores.items[i].processor.node_type == NODE_PROCESSOR;
    }
    return valid;
}

static enum kafka_error reject(struct coordinator_call *call, enum kafka_error error,
                               const char *message)
{
    ((update_response *)call->response)->error_message = wire_str(message);
    return error;
}

static enum kafka_error store(struct streams_group *group, struct coordinator_call *call)
{
    struct wire_out out = {0};
    bool fits = wire_encode(UPDATE_SCHEMA, 0, call->request, &out) == ERR_NONE &&
                out.bytes.size <= DESCRIPTION_MAX_BYTES;
    int64_t bytes = memory_block_bytes(out.bytes.size);
    fits = fits && group_admit(group->modern.base->shard, wire_str(group->modern.base->id),
                               call->account, MEMORY_MEMBERS, bytes, ADMIT_NEW);
    if (fits) {
        streams_description_free(group);
        group->description = mem_dup(out.bytes.data, out.bytes.size);
        group->description_size = out.bytes.size;
        group->modern.stored_bytes += bytes;
        modern_group_recharge(&group->modern);
    }
    wire_out_free(&out);
    return fits ? KAFKA_NONE
                : reject(call, KAFKA_STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED,
                         "the description exceeds 1 MiB or the memory that is left for this "
                         "client (client.memory.max.bytes.per.principal)");
}

static enum kafka_error update(struct groups *service, struct coordinator_call *call)
{
    const update_request *request = call->request;
    const char *disabled = streams_disabled_reason(service);
    if (disabled != NULL || !service->config.streams.keeps_descriptions) {
        return reject(call, KAFKA_UNSUPPORTED_VERSION,
                      disabled != NULL ? disabled
                                       : "the broker keeps no topology descriptions; set "
                                         "group.streams.topology.description.plugin.class");
    }
    if (modern_field_is_blank(request->group_id) || modern_field_is_blank(request->member_id)) {
        return reject(call, KAFKA_INVALID_REQUEST,
                      "the group id and the member id must not be empty");
    }
    enum kafka_error error;
    struct group_shard *shard = groups_find_shard(service, request->group_id, &error);
    if (shard == NULL) {
        return error;
    }
    struct streams_group *group = streams_group_find(shard, request->group_id);
    if (group == NULL) {
        ((update_response *)call->response)->error_message =
            group_not_found_message(call, shard, request->group_id, "streams");
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    if (modern_member_find(&group->modern, request->member_id) == NULL) {
        return reject(call, KAFKA_UNKNOWN_MEMBER_ID, "the member is not in the group");
    }
    if (group->topology == NULL || request->topology_epoch != group->topology->record.epoch) {
        return reject(call, KAFKA_INVALID_REQUEST, "the topology epoch is not that of the group");
    }
    if (!has_valid_nodes(request)) {
        return reject(call, KAFKA_INVALID_REQUEST,
                      "each node must be a source, a processor or a sink, and each global store "
                      "must have a source and a processor");
    }
    return store(group, call);
}

void streams_group_update_description(struct groups *service, struct coordinator_call *call)
{
    update_response *response = call->response;
    response->error_code = update(service, call);
    coordinator_call_done(call);
}
