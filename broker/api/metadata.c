/* Metadata returns the brokers and topics in the committed image, with the endpoints of the
 * request's listener.
 *
 * ControllerId is a random live broker, because any broker forwards admin requests (KIP-590). A
 * missing topic is created if both the client and the broker allow it. As in Kafka, the result is
 * UNKNOWN_TOPIC_OR_PARTITION until the topic exists. */

#include "broker/api/handlers.h"
#include "broker/api/metadata_cache.h"
#include "broker/api/request_metrics.h"
#include "broker/api/throttling.h"
#include "broker/config/broker_config.h"
#include "broker/metrics/client_table.h"
#include "broker/rpc/topic_creator.h"
#include "common/base/config.h"
#include "common/base/uninitialized.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/topic_name.h"

/* Listing more partitions rarely fits in one turn. With three replicas, these take 420 kB. */
enum { ONE_TURN_PARTITIONS_MAX = 10000 };

struct fill {
    struct request *request;
    struct metadata_response *response;
    /* The topic of the response's last entry, until all of its partitions are described. */
    const struct image_topic *topic;
    struct wire_encoded_array *blocks; /* The partitions of that entry. */
    uint64_t cache_generation;         /* The generation that has the brokers of request_image(). */
    bool borrows_blocks;               /* The response is encoded or discarded in this turn. */
    struct topic_cursor all_topics;
    int32_t next_requested;
    int32_t creations_left;
    struct api_seen *ids;
    struct api_seen *unknown_names;
};

/* Removes the brokers without an endpoint from `ids`, and returns how many remain. */
static int32_t keep_reachable(const struct request *request, int32_t *ids, int32_t count)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        if (api_endpoint(request, ids[i]) != NULL) {
            ids[kept++] = ids[i];
        }
    }
    return kept;
}

static bool is_redirected(const struct request *request, const struct uuid *topic_id,
                          const struct image_partition *partition)
{
    return partition->leader == request->api->broker_id &&
           redirect_applies(request, topic_id, partition->partition);
}

/* The result is cached, so the cache's key or may_use_cache() must cover every input. */
static void fill_partition(struct request *request, struct metadata_response_partition *out,
                           const struct uuid *topic_id, const struct image_partition *partition)
{
    *out = (struct metadata_response_partition){.partition_index = partition->partition,
                                                .leader_id = partition->leader,
                                                .leader_epoch = partition->leader_epoch};
    bool redirect = is_redirected(request, topic_id, partition);
    /* If this broker's leadership information may be stale, disconnect the client so that it
     * fetches metadata from another broker. */
    request->close_after_response = request->close_after_response || redirect;
    if (partition->leader < 0 || redirect) {
        out->error_code = KAFKA_LEADER_NOT_AVAILABLE;
        out->leader_id = -1;
    } else if (api_endpoint(request, partition->leader) == NULL) {
        out->error_code = request->header.api_version >= 6 ? KAFKA_LISTENER_NOT_FOUND
                                                           : KAFKA_LEADER_NOT_AVAILABLE;
        out->leader_id = -1;
    }
    API_COPY_IDS(request, out->replica_nodes, partition->replicas);
    API_COPY_IDS(request, out->isr_nodes, partition->isr);
    /* A client of version 0 expects every replica to be among the response's brokers. */
    if (request->header.api_version == 0) {
        out->replica_nodes.count =
            keep_reachable(request, out->replica_nodes.items, out->replica_nodes.count);
        out->isr_nodes.count = keep_reachable(request, out->isr_nodes.items, out->isr_nodes.count);
        if (out->error_code == KAFKA_NONE && out->replica_nodes.count < partition->replicas.count) {
            out->error_code = KAFKA_REPLICA_NOT_AVAILABLE;
        }
    }
    out->offline_replicas.count =
        api_offline_replicas(request, partition, &out->offline_replicas.items);
}

static int32_t topic_operations(const struct request *request, struct wire_str name)
{
    const struct metadata_request *body = request->body;
    return api_authorized_operations(request, body->include_topic_authorized_operations, ACL_TOPIC,
                                     name);
}

static void begin_topic(struct fill *fill, const struct image_topic *topic)
{
    struct metadata_response_topic *out = API_APPEND(fill->request, fill->response->topics);
    out->name = wire_str(topic->name);
    out->topic_id = topic->id;
    out->is_internal = api_topic_internal(topic->name);
    out->topic_authorized_operations = topic_operations(fill->request, out->name);
    struct arena *arena = &fill->request->arena;
    size_t block_count = (size_t)howmany(topic->partition_count, METADATA_BLOCK_PARTITIONS);
    fill->blocks = arena_alloc(arena, sizeof *fill->blocks);
    fill->blocks->parts = arena_array(arena, block_count, sizeof(struct wire_encoded_items *));
    out->partitions.items = (void *)fill->blocks;
    out->partitions.count = WIRE_ARRAY_IS_ENCODED;
    fill->topic = block_count > 0 ? topic : NULL;
}

/* Returns true if the request describes these partitions as the committed image does. */
static bool may_use_cache(const struct fill *fill, int32_t first, int32_t count)
{
    const struct api_context *api = fill->request->api;
    const struct image_topic *topic = fill->topic;
    /* A large request has an earlier image, which shares the topics that have not changed. */
    if (fill->cache_generation != metadata_cache_generation(api->metadata_cache) ||
        (request_image(fill->request) != api->image &&
         image_topic_by_id(api->image, &topic->id) != topic)) {
        return false;
    }
    return !replicas_may_redirect(api->replicas) ||
           !ARRAY_ANY(partition, topic->partitions + first, count,
                      is_redirected(fill->request, &topic->id, *partition));
}

static const struct wire_encoded_items *encode_block(const struct fill *fill, int32_t first,
                                                     int32_t count)
{
    struct request *request = fill->request;
    UNINITIALIZED struct metadata_response_partition items[METADATA_BLOCK_PARTITIONS];
    for (int32_t i = 0; i < count; i++) {
        fill_partition(request, &items[i], &fill->topic->id, fill->topic->partitions[first + i]);
    }
    return wire_encode_items(&wire_metadata_response, request->encode_version,
                             &wire_struct_metadata_response_partition, items, count,
                             &request->arena);
}

/* A request that may wait gets a copy, so that a slow client keeps no memory of the cache alive. */
static const struct wire_encoded_items *get_cached_block(const struct fill *fill, int32_t first,
                                                         int32_t count)
{
    struct request *request = fill->request;
    struct metadata_cache *cache = request->api->metadata_cache;
    struct metadata_cache_key key = {{fill->topic->id, first / METADATA_BLOCK_PARTITIONS},
                                     request->encode_version,
                                     request->context.listener_name};
    int64_t now_ms = env_now_ms(request->api->env);
    const struct wire_encoded_items *block = metadata_cache_get(cache, &key, now_ms);
    if (block != NULL) {
        return fill->borrows_blocks ? block
                                    : arena_dup(&request->arena, block, block->object_bytes);
    }
    block = encode_block(fill, first, count);
    metadata_cache_put(cache, &key, block, now_ms);
    return block;
}

static void add_partitions(struct fill *fill)
{
    int32_t first = fill->blocks->part_count * METADATA_BLOCK_PARTITIONS;
    int32_t count = MIN(fill->topic->partition_count - first, METADATA_BLOCK_PARTITIONS);
    fill->blocks->parts[fill->blocks->part_count++] = may_use_cache(fill, first, count)
                                                          ? get_cached_block(fill, first, count)
                                                          : encode_block(fill, first, count);
    if (first + count == fill->topic->partition_count) {
        fill->topic = NULL;
    }
}

/* Returns false if no topic is left. */
static bool add_next_topic(struct fill *fill)
{
    const struct image_topic *topic = topic_cursor_next(&fill->all_topics, fill->request);
    if (topic != NULL &&
        api_is_allowed(fill->request, ACL_DESCRIBE, ACL_TOPIC, wire_str(topic->name))) {
        begin_topic(fill, topic);
    }
    return topic != NULL;
}

/* Describes a topic name that is not in the image, and starts its creation if `*creations`,
 * the number of topics that the request may still create, is positive. */
static void fill_unknown(struct request *request, struct metadata_response_topic *out,
                         const struct metadata_request_topic *requested, int32_t *creations)
{
    out->name = requested->name;
    out->topic_authorized_operations = topic_operations(request, out->name);
    if (!topic_name_valid(requested->name, NULL)) {
        out->error_code = KAFKA_INVALID_TOPIC_EXCEPTION;
        return;
    }
    char *name = wire_str_dup(&request->arena, requested->name);
    out->is_internal = api_topic_internal(name);
    out->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    int32_t partitions = settings_int(request->api->settings->values, "num.partitions");
    if (*creations > 0 && api_admit_change(request) == KAFKA_NONE &&
        throttling_admit_mutation(request, partitions)) {
        --*creations;
        api_create_topic(request, name);
    }
    /* A producer sends no Produce request for such a topic. Tools do not ask for its creation. */
    const struct metadata_request *body = request->body;
    if (body->allow_auto_topic_creation && !request->api->auto_create_topics) {
        request_metrics_failure(
            request, (struct client_failure){.kind = CLIENT_FAILURE_REJECTED_WRITE,
                                             .resource_type = ACL_TOPIC,
                                             .object = out->name,
                                             .error = kafka_error_name(out->error_code),
                                             .detail = "auto.create.topics.enable is false"});
    }
}

/* Returns true if the topic is requested by id. In that case the Java client sends an empty topic
 * name, whereas other clients send a null name. */
static bool is_by_id(const struct metadata_request_topic *topic)
{
    return topic->name.size < 0 || !uuid_is_zero(&topic->topic_id);
}

/* Versions 10 and 11 have a topic id field, but lookups by id begin with version 12. */
static bool has_unsupported_id(const struct request *request)
{
    const struct metadata_request *body = request->body;
    return request->header.api_version < 12 &&
           ARRAY_ANY(topic, body->topics.items, body->topics.count, is_by_id(topic));
}

static void fill_error(struct metadata_response_topic *out, struct wire_str name,
                       const struct uuid *id, enum kafka_error error)
{
    out->name = name;
    out->topic_id = *id;
    out->topic_authorized_operations = INT32_MIN;
    out->error_code = error;
}

static void reject_request(struct request *request, struct metadata_response *response)
{
    const struct metadata_request *body = request->body;
    API_ARRAY(request, response->topics, body->topics.count);
    for (int32_t i = 0; i < body->topics.count; i++) {
        const struct metadata_request_topic *topic = &body->topics.items[i];
        fill_error(&response->topics.items[i], topic->name.size < 0 ? wire_str("") : topic->name,
                   &topic->topic_id, KAFKA_INVALID_REQUEST);
    }
    request_respond(request, response);
}

/* Authorizes the description of a topic, and its creation if `creates` is set. */
static enum kafka_error authorize_topic(struct request *request, struct wire_str name, bool creates)
{
    enum kafka_error error = api_authorize(request, ACL_DESCRIBE, ACL_TOPIC, name);
    if (error == KAFKA_NONE && creates &&
        !api_is_allowed(request, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        return api_authorize(request, ACL_CREATE, ACL_TOPIC, name);
    }
    return error;
}

/* Returns how many topics one request may create, within the partition limit of CreateTopics. A
 * client repeats its request while topics are unknown, which creates the next ones. */
static int32_t max_creations(const struct request *request)
{
    int32_t partitions = settings_int(request->api->settings->values, "num.partitions");
    int32_t topics = AUTO_CREATE_PARTITIONS_MAX / partitions;
    return topics < 1 ? 1 : topics < AUTO_CREATE_TOPICS_MAX ? topics : AUTO_CREATE_TOPICS_MAX;
}

/* Describes each requested topic once, however often the request names it. Returns false if no
 * topic is left. */
static bool add_next_requested_topic(struct fill *fill)
{
    struct request *request = fill->request;
    const struct metadata_request *body = request->body;
    if (fill->next_requested == body->topics.count) {
        return false;
    }
    bool may_create = request->api->auto_create_topics &&
                      (request->header.api_version < 4 || body->allow_auto_topic_creation);
    if (may_create && fill->next_requested == 0) {
        fill->creations_left = max_creations(request);
    }
    const struct metadata_request_topic *requested = &body->topics.items[fill->next_requested++];
    bool by_id = is_by_id(requested);
    const struct image_topic *topic = api_topic(
        request_image(request), by_id ? WIRE_STR_NULL : requested->name, &requested->topic_id);
    struct wire_str name = topic != NULL ? wire_str(topic->name) : requested->name;
    enum kafka_error error = topic == NULL && by_id
                                 ? KAFKA_UNKNOWN_TOPIC_ID
                                 : authorize_topic(request, name, topic == NULL && may_create);
    topic = error == KAFKA_NONE ? topic : NULL;
    const struct uuid *id = topic != NULL ? &topic->id : &requested->topic_id;
    bool is_repeated = topic != NULL || by_id
                           ? api_seen_key(request, &fill->ids, id, sizeof *id)
                           : api_seen_key(request, &fill->unknown_names, requested->name.data,
                                          (size_t)requested->name.size);
    if (is_repeated) {
        return true;
    }
    if (topic != NULL) {
        begin_topic(fill, topic);
    } else if (error != KAFKA_NONE) {
        fill_error(API_APPEND(request, fill->response->topics), by_id ? WIRE_STR_NULL : name, id,
                   error);
    } else {
        fill_unknown(request, API_APPEND(request, fill->response->topics), requested,
                     &fill->creations_left);
    }
    return true;
}

static void free_state(struct request *request)
{
    struct fill *fill = request->state;
    api_seen_free(&fill->ids);
    api_seen_free(&fill->unknown_names);
}

static bool lists_all_topics(const struct request *request)
{
    const struct metadata_request *body = request->body;
    return body->topics.count < 0 || (request->header.api_version == 0 && body->topics.count == 0);
}

static bool step(struct request *request)
{
    struct fill *fill = request->state;
    bool all = lists_all_topics(request);
    if (fill->topic == NULL && !(all ? add_next_topic(fill) : add_next_requested_topic(fill))) {
        free_state(request);
        request_respond(request, fill->response);
        return false;
    }
    if (fill->topic != NULL) {
        add_partitions(fill);
    }
    return true;
}

/* Responds without copies of the cached blocks, and so without a memory slot or a worker. Returns
 * false if the turn does not suffice. A listing has no side effects, so it can then begin again. */
static bool list_in_one_turn(struct request *request)
{
    if (!lists_all_topics(request) || request->image != NULL ||
        image_partition_count(request->api->image) > ONE_TURN_PARTITIONS_MAX) {
        return false;
    }
    struct fill *fill = request->state;
    const struct fill initial_fill = *fill;
    const struct metadata_response initial_response = *fill->response;
    fill->borrows_blocks = true;
    while (step(request)) {
        if (scheduler_turn_is_over(request->api->env) ||
            scheduler_needs_memory_slot(&request->turn, request->arena.used_bytes)) {
            *fill = initial_fill;
            *fill->response = initial_response;
            return false;
        }
    }
    return true;
}

static void list_brokers(const struct request *request, struct metadata_response *response,
                         bool are_fenced)
{
    FOR_EACH_BROKER(broker, request_image(request)) {
        const struct image_endpoint *endpoint =
            image_broker_endpoint(broker, request->context.listener_name);
        if (endpoint == NULL || broker->fenced != are_fenced) {
            continue;
        }
        int32_t n = response->brokers.count++;
        response->brokers.items[n].node_id = broker->id;
        response->brokers.items[n].host = wire_str(endpoint->host);
        response->brokers.items[n].port = endpoint->port;
        response->brokers.items[n].rack = wire_str(broker->rack);
    }
}

/* Since 2.10, librdkafka keeps only the brokers of its latest response, and it needs their
 * addresses to reconnect after a stop of the whole cluster. Other clients take a listed broker for
 * a live one. */
static bool needs_broker_addresses(const struct client_software *software)
{
    return software != NULL && (strstr(software->name, "rdkafka") != NULL ||
                                starts_with(software->name, "confluent-kafka"));
}

void api_metadata(struct request *request)
{
    const struct metadata_request *body = request->body;
    const struct image *image = request_image(request);
    struct metadata_response *response = api_response(request);
    if (has_unsupported_id(request)) {
        reject_request(request, response);
        return;
    }
    struct fill *fill = arena_alloc(&request->arena, sizeof *fill);
    fill->request = request;
    fill->response = response;
    ASSERT(image == request->api->image);
    fill->cache_generation = metadata_cache_generation(request->api->metadata_cache);
    API_RESERVE(request, response->brokers, image_broker_count(image));
    list_brokers(request, response, false);
    response->cluster_id = wire_str(request->api->cluster_id);
    response->cluster_authorized_operations = api_authorized_operations(
        request, body->include_cluster_authorized_operations, ACL_CLUSTER, ACL_CLUSTER_NAME);
    response->controller_id = -1;
    if (response->brokers.count > 0) {
        uint64_t pick = env_random(request->api->env) % (uint64_t)response->brokers.count;
        response->controller_id = response->brokers.items[pick].node_id;
    } else if (needs_broker_addresses(request->context.software)) {
        list_brokers(request, response, true);
    }
    request->state = fill;
    request->cancel = free_state;
    if (!list_in_one_turn(request)) {
        request_run_in_slices(request, step);
    }
}
