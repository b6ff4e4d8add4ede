/* Fuzzes Relay on a simulated node, which relays to its own controller listener. The input is the
 * embedded request. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/relay.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/fuzz/forked_runs.h"

static struct one_broker *broker;
static struct raw_conn *conn;

void fuzz_set_up(void)
{
    static const char *const settings[] = {
        "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
        "controller.listener.names=CONTROLLER", "controller.quorum.voters=1@10.0.0.1:9093", NULL};
    broker = one_broker_new(1, settings);
    conn = raw_conn_new(broker);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    struct relay_request request = {
        .node_id = 1, .timeout_ms = 5000, .request_data = {data, (int32_t)size}};
    const struct relay_response *response = raw_conn_call(conn, WIRE_RELAY, 0, &request, &arena);
    ASSERT(response->error_code == KAFKA_NONE
               ? response->response_data.size > 0
               : response->error_code == KAFKA_INVALID_REQUEST ||
                     response->error_code == KAFKA_UNSUPPORTED_VERSION);
}

void fuzz_tear_down(void)
{
    raw_conn_free(conn);
    one_broker_free(broker);
}
