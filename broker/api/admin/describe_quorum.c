/* DescribeQuorum (KIP-595) for __cluster_metadata-0. Only the quorum leader knows the progress of
 * the other replicas, so a broker forwards the request to it. */
#include "broker/api/handlers.h"
#include "broker/quorum/quorum.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_quorum.h"

void api_describe_quorum(struct request *request)
{
    const struct describe_quorum_request *body = request->body;
    struct describe_quorum_response *response = api_response(request);
    bool known = body->topics.count == 1 &&
                 wire_str_is(body->topics.items[0].topic_name, "__cluster_metadata") &&
                 body->topics.items[0].partitions.count == 1 &&
                 body->topics.items[0].partitions.items[0].partition_index == 0;
    int32_t leader = quorum_leader(request->api->quorum);
    bool leader_is_remote = leader >= 0 && leader != request->api->broker_id;
    if (request->envelope != NULL ||
        (known && request->context.listener == API_BROKER && leader_is_remote)) {
        api_controller_call(request);
        return;
    }
    if (known) {
        quorum_describe(request->api->quorum, request->header.api_version, response,
                        &request->arena);
    } else {
        API_ARRAY(request, response->topics, body->topics.count);
        for (int32_t i = 0; i < body->topics.count; i++) {
            response->topics.items[i].topic_name = body->topics.items[i].topic_name;
            FOR_EACH_ITEM(requested, body->topics.items[i].partitions) {
                __auto_type out = API_APPEND(request, response->topics.items[i].partitions);
                out->partition_index = requested->partition_index;
                out->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
                out->error_message = WIRE_STR_NULL;
            }
        }
    }
    request_respond(request, response);
}
