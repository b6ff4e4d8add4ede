/* Fuzzes the handlers of AlterSelfHealing and DescribeSelfHealing, and the loop that acts on what
 * they store, in a simulated cluster of three brokers.
 *
 * The input is a series of steps: a control byte, and the bodies of the two requests. The byte's
 * low two bits name a node to kill or to start, and the others a delay. */
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_links.h"
#include "common/wire/messages/describe_self_healing.h"
#include "tests/broker/node_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { BROKERS = 3, STEPS_MAX = 16, DELAY_UNIT_MS = 100 };

static struct nodes *start_cluster(void)
{
    struct nodes *nodes = nodes_new(1, "0@10.0.0.1:9093");
    for (int32_t id = 0; id < BROKERS; id++) {
        ASSERT(nodes_await(nodes_add(nodes, id, id == 0 ? "broker,controller" : "broker",
                                     "self.healing.rebuild.delay.ms=2000\n")));
    }
    return nodes;
}

/* Returns false at the end of the input. */
static bool run_step(struct nodes *nodes, struct raw_conn *conn, struct wire_in *in,
                     struct arena *arena)
{
    uint8_t control = (uint8_t)wire_get_i8(in);
    struct alter_self_healing_request alter;
    struct describe_self_healing_request describe;
    if (wire_decode(&wire_alter_self_healing_request, 0, in, &alter, arena) != ERR_NONE ||
        wire_decode(&wire_describe_self_healing_request, 0, in, &describe, arena) != ERR_NONE) {
        return false;
    }
    if (control % 4 > 0 && control % 4 < BROKERS) {
        struct one_broker *node = &nodes->items[control % 4];
        (node->broker != NULL ? nodes_kill : nodes_start)(node);
    }
    const struct alter_self_healing_response *altered =
        raw_conn_call(conn, WIRE_ALTER_SELF_HEALING, 0, &alter, arena);
    ASSERT(altered->error_code != KAFKA_UNKNOWN_SERVER_ERROR);
    ASSERT((altered->error_code != KAFKA_NONE) == (altered->error_message.size > 0));
    sim_run_for(nodes->sim, (int64_t)(control / 4) * DELAY_UNIT_MS);
    const struct describe_self_healing_response *report =
        raw_conn_call(conn, WIRE_DESCRIBE_SELF_HEALING, 0, &describe, arena);
    ASSERT(report->error_code == KAFKA_NONE);
    ASSERT(report->moves.count == 0 || report->moves.count <= describe.max_moves);
    struct describe_links_request which = {
        .is_probe = control & 4, .includes_working = control & 8, .max_age_ms = describe.max_moves};
    const struct describe_links_response *links =
        raw_conn_call(conn, WIRE_DESCRIBE_LINKS, 0, &which, arena);
    ASSERT(links->error_code == KAFKA_NONE && links->links.count < (which.is_probe ? 1 : BROKERS));
    return true;
}

static struct nodes *nodes;
static struct raw_conn *conn;

void fuzz_set_up(void)
{
    LOCAL_ARENA(arena);
    nodes = start_cluster();
    conn = raw_conn_new(&nodes->items[0]);
    struct create_topics_request_topic topic = {
        .name = wire_str("t"), .num_partitions = 3, .replication_factor = 2};
    raw_conn_call(conn, WIRE_CREATE_TOPICS, 7,
                  &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 5000},
                  &arena);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(data, size);
    for (int i = 0; i < STEPS_MAX && run_step(nodes, conn, &in, &arena); i++) {
    }
    ASSERT(image_partition_count(nodes->items[0].broker->image) == 3);
}

void fuzz_tear_down(void)
{
    raw_conn_free(conn);
    nodes_free(nodes);
}
