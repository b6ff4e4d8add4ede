/* FindCoordinator returns the leader of the key's partition of an internal topic, and creates that
 * topic on first use. Version 4 batches keys (KIP-699). */
#include "broker/api/handlers.h"
#include "broker/coordinator/share/share_coordinator.h"

enum { BATCHED_SINCE = 4, SHARE_SINCE = 6 };

struct coordinator_result {
    int16_t error;
    const char *message;
    int32_t node_id;
    const char *host;
    int32_t port;
};

/* Authorizes and validates a key, and gives a share partition's key its canonical form. */
static int16_t check_key(struct request *request, struct wire_str *key, int8_t key_type,
                         const char **message)
{
    if (key_type == COORDINATOR_GROUP || key_type == COORDINATOR_TRANSACTION) {
        *message = "not authorized: Describe is required on the group or transactional id";
        return api_authorize(request, ACL_DESCRIBE,
                             key_type == COORDINATOR_GROUP ? ACL_GROUP : ACL_TRANSACTIONAL_ID,
                             *key);
    }
    if (key_type != COORDINATOR_SHARE || request->header.api_version < SHARE_SINCE) {
        *message = "this version of FindCoordinator does not have that key type";
        return KAFKA_INVALID_REQUEST;
    }
    int16_t denied = api_authorize(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
    if (denied != KAFKA_NONE) {
        *message = "not authorized: ClusterAction is required on the cluster";
        return denied;
    }
    *key = share_coordinator_parse_key(&request->arena, *key);
    *message = "the key of a share partition must have the form GROUP:TOPIC_ID:PARTITION";
    return key->size >= 0 ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

static struct coordinator_result find(struct request *request, struct wire_str key, int8_t key_type)
{
    struct coordinator_result found = {KAFKA_COORDINATOR_NOT_AVAILABLE, NULL, -1, "", -1};
    const char *message;
    int16_t error = check_key(request, &key, key_type, &message);
    if (error != KAFKA_NONE) {
        found.error = error;
        found.message = message;
        return found;
    }
    const struct internal_topic *topic = &internal_topics[key_type];
    if (image_topic_by_name(request_image(request), topic->name) == NULL) {
        api_create_topic(request, topic->name);
        found.message = arena_printf(&request->arena, "%s is being created", topic->name);
        return found;
    }
    int32_t leader = internal_topic_coordinator(topic, request_image(request), key);
    const struct image_endpoint *endpoint = leader >= 0 ? api_endpoint(request, leader) : NULL;
    if (endpoint != NULL) {
        found =
            (struct coordinator_result){KAFKA_NONE, NULL, leader, endpoint->host, endpoint->port};
    }
    return found;
}

static bool find_next_key(struct request *request)
{
    const struct find_coordinator_request *body = request->body;
    struct find_coordinator_response *response = request->state;
    if (response->coordinators.count >= body->coordinator_keys.count) {
        request_respond(request, response);
        return false;
    }
    struct wire_str key = body->coordinator_keys.items[response->coordinators.count];
    struct coordinator_result found = find(request, key, body->key_type);
    __typeof__(&response->coordinators.items[0]) out = API_APPEND(request, response->coordinators);
    out->key = key;
    out->error_code = found.error;
    out->error_message = wire_str(found.message != NULL ? found.message : "");
    out->node_id = found.node_id;
    out->host = wire_str(found.host);
    out->port = found.port;
    return true;
}

void api_find_coordinator(struct request *request)
{
    const struct find_coordinator_request *body = request->body;
    struct find_coordinator_response *response = api_response(request);
    int8_t key_type = request->header.api_version >= 1 ? body->key_type : COORDINATOR_GROUP;
    if (request->header.api_version < BATCHED_SINCE) {
        struct coordinator_result found = find(request, body->key, key_type);
        response->error_code = found.error;
        response->error_message = wire_str(found.message != NULL ? found.message : "NONE");
        response->node_id = found.node_id;
        response->host = wire_str(found.host);
        response->port = found.port;
        request_respond(request, response);
    } else {
        request->state = response;
        request_run_in_slices(request, find_next_key);
    }
}
