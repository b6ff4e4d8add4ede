/* APIs that are advertised only to return an error. Clients report these errors clearly, whereas
 * some retry silently forever if the API is missing. */
#include "broker/api/handlers.h"

/* Rejects group.protocol=consumer (KIP-848), as Kafka does when group.version is 0. */
void api_consumer_group_heartbeat(struct request *request)
{
    struct consumer_group_heartbeat_response *response = api_response(request);
    response->error_code = KAFKA_UNSUPPORTED_VERSION;
    response->error_message = wire_str("this version of Barnabas supports only the classic group "
                                       "protocol: set group.protocol=classic");
    request_respond(request, response);
}
