/* Helpers shared by the request handlers. */
#include "broker/api/handlers.h"
#include "broker/rpc/topic_creator.h"
#include "common/wire/kafka_error.h"

void *api_response(struct request *request)
{
    const struct wire_message *message = wire_api_of(request->header.api_key)->response;
    void *response = arena_alloc(&request->arena, wire_message_size(message));
    wire_defaults(message, response);
    return response;
}

const struct image_topic *api_topic(const struct image *image, struct wire_str name,
                                    const struct uuid *id)
{
    if (name.size > 0) {
        return image_topic_by_text(image, name.data, (size_t)name.size);
    }
    return id != NULL && !uuid_is_zero(id) ? image_topic_by_id(image, id) : NULL;
}

struct replica *api_replica(struct request *request, const struct image_topic *topic, bool by_id,
                            int32_t partition, enum kafka_error *error)
{
    *error = KAFKA_NONE;
    if (topic == NULL) {
        *error = by_id ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        return NULL;
    }
    if (partition < 0 || partition >= topic->partition_count) {
        *error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        return NULL;
    }
    struct replica *replica = replicas_find(request->api->replicas, &topic->id, partition);
    if (replica == NULL) {
        *error = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return replica;
}

bool api_is_this_node(const struct request *request, struct wire_str name)
{
    char id[16];
    snprintf(id, sizeof id, "%d", request->api->broker_id);
    return wire_str_is(name, id);
}

static const struct image_endpoint *live_endpoint(const struct request *request,
                                                  const struct image_broker *broker)
{
    if (broker == NULL || broker->fenced) {
        return NULL;
    }
    return image_broker_endpoint(broker, request->context.listener_name);
}

const struct image_endpoint *api_endpoint(const struct request *request, int32_t broker_id)
{
    return live_endpoint(request, image_broker(request_image(request), broker_id));
}

int32_t api_offline_replicas(struct request *request, const struct image_partition *partition,
                             int32_t **ids)
{
    int32_t count = 0;
    *ids = arena_array(&request->arena, (size_t)partition->replicas.count, sizeof **ids);
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        const struct image_broker *broker = image_broker(request_image(request), id);
        if (live_endpoint(request, broker) == NULL ||
            !image_has_directory(broker, &partition->directories[i])) {
            (*ids)[count++] = id;
        }
    }
    return count;
}

struct api_seen {
    UT_hash_handle hh;
};

bool api_seen(struct request *request, struct api_seen **set, const void *what)
{
    return api_seen_key(request, set, arena_dup(&request->arena, &what, sizeof what), sizeof what);
}

bool api_seen_key(struct request *request, struct api_seen **set, const void *key, size_t size)
{
    key = size > 0 ? key : "";
    struct api_seen *seen = HASH_GET(*set, key, size);
    if (seen != NULL) {
        return true;
    }
    seen = arena_alloc(&request->arena, sizeof *seen);
    HASH_ADD_KEYPTR(hh, *set, key, size, seen);
    return false;
}

void api_seen_free(struct api_seen **set)
{
    HASH_CLEAR(hh, *set);
}

void api_create_topic(struct request *request, const char *name)
{
    struct topic_creation creation = {.name = name, .requester = api_requester(request)};
    topic_creator_create(request->api->topic_creator, &creation);
}
