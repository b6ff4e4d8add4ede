/* Fuzzes Relay on a simulated node, which relays to its own controller listener. The input is the
 * embedded request. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/relay.h"
#include "tests/broker/single_broker_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const settings[] = {
        "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
        "controller.listener.names=CONTROLLER", "controller.quorum.voters=1@10.0.0.1:9093", NULL};
    LOCAL_ARENA(arena);
    struct one_broker *broker = one_broker_new(1, settings);
    struct raw_conn *conn = raw_conn_new(broker);
    struct relay_request request = {
        .node_id = 1, .timeout_ms = 5000, .request_data = {data, (int32_t)size}};
    const struct relay_response *response = raw_conn_call(conn, WIRE_RELAY, 0, &request, &arena);
    ASSERT(response->error_code == KAFKA_NONE
               ? response->response_data.size > 0
               : response->error_code == KAFKA_INVALID_REQUEST ||
                     response->error_code == KAFKA_UNSUPPORTED_VERSION);
    raw_conn_free(conn);
    one_broker_free(broker);
    return 0;
}
