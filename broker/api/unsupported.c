/* APIs that are in the table only to be refused: clients know what to make of these errors, and not
 * of an API that is missing. Some then try for ever and say nothing to their application. */
#include "broker/api/handlers.h"

/* SaslHandshake, from a client whose security.protocol is SASL_PLAINTEXT: no listener here has any
 * mechanism. Apache Kafka answers the same on a listener without. */
void api_sasl_handshake(struct request *request)
{
    struct sasl_handshake_response *response = api_response(request);
    response->error_code = KAFKA_ILLEGAL_SASL_STATE;
    request_respond(request, response);
}

/* DescribeAcls: MirrorMaker copies them every ten minutes, unless it is told that there can be none
 * as it is by a broker of Apache Kafka without an authorizer. */
void api_describe_acls(struct request *request)
{
    struct describe_acls_response *response = api_response(request);
    response->error_code = KAFKA_SECURITY_DISABLED;
    response->error_message = wire_str("this version of Barnabas has no ACLs");
    request_respond(request, response);
}

/* ConsumerGroupHeartbeat (KIP-848), from a consumer whose group.protocol is consumer: as Apache
 * Kafka refuses it at group.version 0. */
void api_consumer_group_heartbeat(struct request *request)
{
    struct consumer_group_heartbeat_response *response = api_response(request);
    response->error_code = KAFKA_UNSUPPORTED_VERSION;
    response->error_message =
        wire_str("this version of Barnabas has the classic group protocol only: set "
                 "group.protocol=classic");
    request_respond(request, response);
}
