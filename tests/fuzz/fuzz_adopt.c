/* Fuzzes ListAdoptable, InspectStray and AdoptTopic on a simulated broker that has one stray.
 *
 * The input alternates between the bodies of the last two. A zero topic id selects the stray's.
 * The same bytes also serve as the end of the history file, and as the history's requests. */
#include "broker/history/file.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/acknowledge_losses.h"
#include "common/wire/messages/adopt_topic.h"
#include "common/wire/messages/describe_history.h"
#include "common/wire/messages/inspect_stray.h"
#include "tests/broker/node_fixture.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { STEPS_MAX = 8 };

/* Returns false at the end of the input. */
static bool run_step(struct raw_conn *conn, struct uuid id, struct wire_in *in)
{
    LOCAL_ARENA(arena);
    struct inspect_stray_request inspect;
    struct adopt_topic_request adopt;
    if (wire_decode(&wire_inspect_stray_request, 0, in, &inspect, &arena) != ERR_NONE ||
        wire_decode(&wire_adopt_topic_request, 0, in, &adopt, &arena) != ERR_NONE) {
        return false;
    }
    inspect.topic_id = uuid_is_zero(&inspect.topic_id) ? id : inspect.topic_id;
    adopt.topic_id = uuid_is_zero(&adopt.topic_id) ? id : adopt.topic_id;
    raw_conn_call(conn, WIRE_LIST_ADOPTABLE, 0, request_new(WIRE_LIST_ADOPTABLE, &arena), &arena);
    const struct inspect_stray_response *inspected =
        raw_conn_call(conn, WIRE_INSPECT_STRAY, 0, &inspect, &arena);
    ASSERT(inspected->error_code != KAFKA_NONE || inspected->end_offset == 1);
    const struct adopt_topic_response *adopted =
        raw_conn_call(conn, WIRE_ADOPT_TOPIC, 0, &adopt, &arena);
    ASSERT(adopted->error_code != KAFKA_UNKNOWN_SERVER_ERROR);
    ASSERT((adopted->error_code != KAFKA_NONE) == (adopted->error_message.size > 0));
    one_broker_run(conn->server, 500);
    return true;
}

static void call_history(struct raw_conn *conn, struct wire_in in)
{
    LOCAL_ARENA(arena);
    struct describe_history_request describe;
    struct acknowledge_losses_request acknowledge;
    if (wire_decode(&wire_describe_history_request, 0, &in, &describe, &arena) != ERR_NONE ||
        wire_decode(&wire_acknowledge_losses_request, 0, &in, &acknowledge, &arena) != ERR_NONE) {
        return;
    }
    const struct describe_history_response *page =
        raw_conn_call(conn, WIRE_DESCRIBE_HISTORY, 0, &describe, &arena);
    ASSERT(describe.max_events <= 0 || page->events.count <= describe.max_events);
    acknowledge.incarnation ^= page->incarnation;
    const struct acknowledge_losses_response *result =
        raw_conn_call(conn, WIRE_ACKNOWLEDGE_LOSSES, 0, &acknowledge, &arena);
    ASSERT(result->unacknowledged_losses >= 0);
}

static struct three_brokers *cluster;
static struct one_broker *broker;
static struct uuid id;

void fuzz_set_up(void)
{
    cluster = three_brokers_new(1, ONE_BROKER);
    broker = brokers_get(cluster, 1);
    id = brokers_create_topic(cluster, "t");
    brokers_produce(cluster, "t", 1);
    brokers_kill(cluster, 1);
    sim_disk_remove(broker->node, "/data/a/__cluster_metadata-0");
    nodes_format(broker, &(struct broker_format_options){.ignores_formatted = true,
                                                         .keeps_partitions = true});
}

void fuzz_run(const uint8_t *data, size_t size)
{
    LOCAL_BYTES(history);
    (void)sim_disk_get(broker->node, "/data/a/" HISTORY_FILE, &history);
    bytes_append(&history, data, size);
    sim_disk_put(broker->node, "/data/a/" HISTORY_FILE, history.data, history.size);
    brokers_start(cluster, 1);
    struct raw_conn *conn = raw_conn_new(broker);
    struct wire_in in = wire_in_of(data, size);
    for (int i = 0; i < STEPS_MAX && run_step(conn, id, &in); i++) {
    }
    call_history(conn, wire_in_of(data, size));
    raw_conn_free(conn);
}

void fuzz_tear_down(void)
{
    three_brokers_free(cluster);
}
