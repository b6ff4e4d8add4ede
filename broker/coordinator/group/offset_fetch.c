/* OffsetFetch, for one group up to version 7 and for several from version 8 (KIP-709). As in Kafka,
 * the member ID and epoch (KIP-848) are not checked for classic groups, and an unknown group gives
 * offset -1 without an error. The response is always immediate. */
#include "broker/coordinator/group/group_internal.h"

/* A requested topic, in a form that is independent of the API version. */
struct requested_topic {
    struct wire_str name;
    struct uuid topic_id;
    const int32_t *partitions;
    int32_t count;
};

struct fetched_offset {
    int32_t partition;
    int64_t offset;
    int32_t leader_epoch;
    struct wire_str metadata;
    int16_t error;
};

/* Returns the group's committed offset for one partition. `serial` identifies the OffsetFetch
 * request. If the request repeats the partition, only the first result includes the metadata
 * string, to keep the response small. */
static struct fetched_offset lookup_offset(struct group *group, const char *topic,
                                           int32_t partition, bool require_stable, uint64_t serial,
                                           struct arena *arena)
{
    struct fetched_offset found = {partition, -1, -1, wire_str(""), KAFKA_NONE};
    struct committed_offset *offset =
        group != NULL ? offsets_find(&group->offsets, wire_str(topic), partition) : NULL;
    if (offset == NULL) {
        return found;
    }
    if (require_stable && offset->pending != NULL) {
        found.error = KAFKA_UNSTABLE_OFFSET_COMMIT;
        return found;
    }
    const struct image_topic *current = groups_find_topic(group->shard->service, wire_str(topic));
    if (current != NULL && !uuid_is_zero(&offset->value.topic_id) &&
        !uuid_equal(&offset->value.topic_id, &current->id)) {
        return found; /* The offset belongs to an earlier topic with the same name. */
    }
    found.offset = offset->value.offset;
    found.leader_epoch = offset->value.leader_epoch;
    if (offset->value.metadata != NULL && !mark_visited(&offset->visited_by, serial)) {
        found.metadata = wire_str(arena_strdup(arena, offset->value.metadata));
    }
    return found;
}

/* Lists the topics and partitions for which the group has offsets, in sorted order. */
static int32_t list_all_topics(struct groups *service, struct group *group, struct arena *arena,
                               struct requested_topic **out)
{
    int32_t total = group != NULL ? group->offsets.count : 0;
    struct requested_topic *topics = arena_array(arena, (size_t)total, sizeof *topics);
    int32_t count = 0;
    for (int32_t i = 0; i < total; i++) {
        const struct topic_offsets *stored = group->offsets.topics[i];
        int32_t *partitions = arena_array(arena, (size_t)stored->count, sizeof *partitions);
        struct requested_topic topic = {.name = wire_str(arena_strdup(arena, stored->name)),
                                        .partitions = partitions};
        for (int32_t j = 0; j < stored->count; j++) {
            if (stored->partitions[j]->has_value) {
                partitions[topic.count++] = stored->partitions[j]->partition;
            }
        }
        const struct image_topic *known = groups_find_topic(service, topic.name);
        topic.topic_id = known != NULL ? known->id : uuid_zero();
        if (topic.count > 0) {
            topics[count++] = topic;
        }
    }
    *out = topics;
    return count;
}

static void fetch_before_v8(struct groups *service, struct coordinator_call *call, uint64_t serial)
{
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response *response = call->response;
    int16_t error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard(service, request->group_id, &error);
    struct group *group = group_find(shard, request->group_id);
    response->error_code = error;
    struct requested_topic *topics = NULL;
    int32_t count = request->topics.count;
    if (count < 0) {
        count = list_all_topics(service, group, call->arena, &topics);
    } else {
        topics = arena_array(call->arena, (size_t)count, sizeof *topics);
        for (int32_t i = 0; i < count; i++) {
            topics[i].name = request->topics.items[i].name;
            topics[i].partitions = request->topics.items[i].partition_indexes.items;
            topics[i].count = request->topics.items[i].partition_indexes.count;
        }
    }
    if (error != KAFKA_NONE && call->api_version >= 2) {
        count = 0; /* From version 2, a group error is reported only at the top level. */
    }
    response->topics.count = count;
    response->topics.items =
        arena_array(call->arena, (size_t)count, sizeof *response->topics.items);
    for (int32_t i = 0; i < count; i++) {
        __typeof__(&response->topics.items[0]) topic = &response->topics.items[i];
        const char *name = wire_str_dup(call->arena, topics[i].name);
        topic->name = topics[i].name;
        topic->partitions.count = topics[i].count > 0 ? topics[i].count : 0;
        topic->partitions.items = arena_array(call->arena, (size_t)topic->partitions.count,
                                              sizeof *topic->partitions.items);
        for (int32_t j = 0; j < topic->partitions.count; j++) {
            struct fetched_offset found = lookup_offset(
                group, name, topics[i].partitions[j], request->require_stable, serial, call->arena);
            topic->partitions.items[j].partition_index = found.partition;
            topic->partitions.items[j].committed_offset = found.offset;
            topic->partitions.items[j].committed_leader_epoch = found.leader_epoch;
            topic->partitions.items[j].metadata = found.metadata;
            topic->partitions.items[j].error_code = error != KAFKA_NONE ? error : found.error;
        }
    }
}

/* Lists the topics requested for one group, resolving topic IDs to names. */
static int32_t list_requested_topics(struct groups *service, struct coordinator_call *call,
                                     int32_t index, struct group *group,
                                     struct requested_topic **out)
{
    const struct offset_fetch_request *request = call->request;
    __typeof__(&request->groups.items[0]) requested = &request->groups.items[index];
    if (requested->topics.count < 0) {
        return list_all_topics(service, group, call->arena, out);
    }
    struct requested_topic *topics =
        arena_array(call->arena, (size_t)requested->topics.count, sizeof *topics);
    for (int32_t i = 0; i < requested->topics.count; i++) {
        topics[i].name = requested->topics.items[i].name;
        topics[i].topic_id = requested->topics.items[i].topic_id;
        topics[i].partitions = requested->topics.items[i].partition_indexes.items;
        topics[i].count = requested->topics.items[i].partition_indexes.count;
        if (call->api_version >= 10) {
            const struct image_topic *known =
                service->image != NULL ? image_topic_by_id(service->image, &topics[i].topic_id)
                                       : NULL;
            topics[i].name = known != NULL ? wire_str(known->name) : WIRE_STR_NULL;
        }
    }
    *out = topics;
    return requested->topics.count;
}

static void fetch_one_group(struct groups *service, struct coordinator_call *call, uint64_t serial,
                            int32_t index)
{
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response *response = call->response;
    __typeof__(&request->groups.items[0]) requested = &request->groups.items[index];
    __typeof__(&response->groups.items[0]) out = &response->groups.items[index];
    int16_t error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard(service, requested->group_id, &error);
    struct group *group = group_find(shard, requested->group_id);
    if (group != NULL && requested->topics.count < 0 && mark_visited(&group->visited_by, serial)) {
        error = KAFKA_INVALID_REQUEST;
    } else if (group != NULL && group->type->check_fetch != NULL) {
        error = group->type->check_fetch(group, requested->member_id, requested->member_epoch);
    }
    out->group_id = requested->group_id;
    out->error_code = error;
    struct requested_topic *topics = NULL;
    int32_t count =
        error == KAFKA_NONE ? list_requested_topics(service, call, index, group, &topics) : 0;
    out->topics.count = count;
    out->topics.items = arena_array(call->arena, (size_t)count, sizeof *out->topics.items);
    for (int32_t i = 0; i < count; i++) {
        __typeof__(&out->topics.items[0]) topic = &out->topics.items[i];
        const char *name = wire_str_dup(call->arena, topics[i].name);
        topic->name = topics[i].name;
        topic->topic_id = topics[i].topic_id;
        topic->partitions.count = topics[i].count > 0 ? topics[i].count : 0;
        topic->partitions.items = arena_array(call->arena, (size_t)topic->partitions.count,
                                              sizeof *topic->partitions.items);
        for (int32_t j = 0; j < topic->partitions.count; j++) {
            struct fetched_offset found = {topics[i].partitions[j], -1, -1, wire_str(""),
                                           KAFKA_UNKNOWN_TOPIC_ID};
            if (name != NULL) {
                found = lookup_offset(group, name, topics[i].partitions[j], request->require_stable,
                                      serial, call->arena);
            }
            topic->partitions.items[j].partition_index = found.partition;
            topic->partitions.items[j].committed_offset = found.offset;
            topic->partitions.items[j].committed_leader_epoch = found.leader_epoch;
            topic->partitions.items[j].metadata = found.metadata;
            topic->partitions.items[j].error_code = found.error;
        }
    }
}

void group_offset_fetch(struct groups *service, struct coordinator_call *call)
{
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response *response = call->response;
    wire_defaults(&wire_offset_fetch_response, response);
    uint64_t serial = ++service->last_serial;
    if (call->api_version < 8) {
        fetch_before_v8(service, call, serial);
    } else {
        int32_t count = request->groups.count > 0 ? request->groups.count : 0;
        response->groups.count = count;
        response->groups.items =
            arena_array(call->arena, (size_t)count, sizeof *response->groups.items);
        for (int32_t i = 0; i < count; i++) {
            fetch_one_group(service, call, serial, i);
        }
    }
    coordinator_call_done(call);
}
