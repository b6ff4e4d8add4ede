/* DescribeCluster (KIP-700, KIP-919, KIP-1073) lists the brokers on a broker listener, and the
 * controllers on a controller listener. */
#include "broker/api/handlers.h"
#include "broker/config/broker_config.h"
#include "broker/config/endpoints.h"
#include "broker/quorum/quorum.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"

enum { CONTROLLERS_MAX = 64 };

struct fill {
    struct request *request;
    struct describe_cluster_response *response;
    bool include_fenced;
};

static void add(struct fill *fill, int32_t id, const struct image_endpoint *endpoint,
                const char *rack, bool fenced)
{
    int32_t n = fill->response->brokers.count++;
    fill->response->brokers.items[n].broker_id = id;
    fill->response->brokers.items[n].host = wire_str(endpoint->host);
    fill->response->brokers.items[n].port = endpoint->port;
    fill->response->brokers.items[n].rack = wire_str(rack);
    fill->response->brokers.items[n].is_fenced = fenced;
}

/* Handles DescribeCluster on a controller that has no cluster id yet. The response is an error, but
 * it includes this node's id and its configured voters. The controllers of a new cluster use these
 * to check that they all have the same voter list (see server/cluster_id.c). */
static void describe_unformatted(struct fill *fill)
{
    const struct voter_list *voters = &fill->request->api->settings->voters;
    struct describe_cluster_response *response = fill->response;
    response->error_code = KAFKA_BROKER_NOT_AVAILABLE;
    response->error_message =
        wire_str("this node is waiting for the cluster id from the quorum voters; retry later");
    response->controller_id = fill->request->api->broker_id;
    API_RESERVE(fill->request, response->brokers, voters->count);
    FOR_EACH(voter, voters->items, voters->count) {
        struct image_endpoint endpoint = {.host = voter->host, .port = voter->port};
        add(fill, voter->id, &endpoint, NULL, false);
    }
}

static void add_console_rights(const struct request *request,
                               struct describe_cluster_response *response)
{
    const struct describe_cluster_request *body = request->body;
    if (body->include_cluster_authorized_operations &&
        wire_str_is(request->header.client_id, "barnabas")) {
        response->describes_all = api_is_allowed_on_all(request, ACL_DESCRIBE, ACL_TOPIC) &&
                                  api_is_allowed_on_all(request, ACL_DESCRIBE, ACL_GROUP);
        response->reads_nothing = !api_is_allowed_on_any(request, ACL_READ, ACL_TOPIC);
    }
}

void api_describe_cluster(struct request *request)
{
    const struct describe_cluster_request *body = request->body;
    const struct image *image = request->api->image;
    struct describe_cluster_response *response = api_response(request);
    struct fill fill = {request, response,
                        request->header.api_version >= 2 && body->include_fenced_brokers};
    int8_t requested_type =
        request->header.api_version >= 1 ? body->endpoint_type : ENDPOINT_BROKERS;
    int8_t listener_type =
        request->context.listener == API_CONTROLLER ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS;
    if (requested_type != listener_type) {
        bool is_known =
            requested_type == ENDPOINT_BROKERS || requested_type == ENDPOINT_CONTROLLERS;
        response->error_code = request->header.api_version == 0 ? KAFKA_INVALID_REQUEST
                               : is_known                       ? KAFKA_MISMATCHED_ENDPOINT_TYPE
                                                                : KAFKA_UNSUPPORTED_ENDPOINT_TYPE;
        request_respond(request, response);
        return;
    }
    response->endpoint_type = listener_type;
    response->cluster_id = wire_str(request->api->cluster_id);
    response->cluster_authorized_operations = api_authorized_operations(
        request, body->include_cluster_authorized_operations, ACL_CLUSTER, ACL_CLUSTER_NAME);
    add_console_rights(request, response);
    if (request->api->cluster_id[0] == '\0') {
        describe_unformatted(&fill);
    } else if (listener_type == ENDPOINT_BROKERS) {
        API_RESERVE(request, response->brokers, image_broker_count(image));
        FOR_EACH_BROKER(broker, image) {
            const struct image_endpoint *endpoint =
                image_broker_endpoint(broker, request->context.listener_name);
            if (endpoint != NULL && (!broker->fenced || fill.include_fenced)) {
                add(&fill, broker->id, endpoint, broker->rack, broker->fenced);
            }
        }
        if (response->brokers.count > 0) {
            uint64_t pick = env_random(request->api->env) % (uint64_t)response->brokers.count;
            response->controller_id = response->brokers.items[pick].broker_id;
        }
    } else {
        API_RESERVE(request, response->brokers, CONTROLLERS_MAX);
        FOR_EACH_CONTROLLER(controller, image) {
            if (response->brokers.count == CONTROLLERS_MAX) {
                break;
            }
            FOR_EACH(endpoint, controller->endpoints, controller->endpoint_count) {
                if (strcasecmp(endpoint->listener, request->context.listener_name) == 0) {
                    add(&fill, controller->id, endpoint, NULL, false);
                    break;
                }
            }
        }
        response->controller_id =
            request->api->quorum != NULL ? quorum_leader(request->api->quorum) : -1;
    }
    request_respond(request, response);
}
