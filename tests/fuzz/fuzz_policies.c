/* Fuzzes AlterPolicies, DescribePolicies and the enforcement of rules on a simulated broker. The
 * totals that requests have adjusted must equal those of a preview, which counts all topics.
 *
 * The input is a series of steps: a byte that selects an API, and the body of a request. */
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_policies.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { STEPS_MAX = 16 };

static void compare_totals(struct raw_conn *conn, struct arena *arena)
{
    const struct describe_policies_response *listed = raw_conn_call(
        conn, WIRE_DESCRIBE_POLICIES, 0, &(struct describe_policies_request){0}, arena);
    ASSERT(listed->error_code == KAFKA_NONE);
    FOR_EACH_ITEM(rule, listed->rules) {
        struct alter_policies_request_rule same = {rule->prefix, rule->name, rule->value};
        struct alter_policies_request request = {.rules = {&same, 1}, .include_previews = true};
        const struct alter_policies_response *counted =
            raw_conn_call(conn, WIRE_ALTER_POLICIES, 0, &request, arena);
        ASSERT(counted->previews.count == 1 && counted->previews.items->used == rule->used);
    }
}

/* Thousands of partitions would only slow the fuzzer down. */
static void limit_partitions(struct create_topics_request *request)
{
    FOR_EACH_MUTABLE(topic, request->topics.items, request->topics.count) {
        topic->num_partitions %= 8;
    }
}

/* Other configs could make the broker unreachable. */
static void address_topics(struct incremental_alter_configs_request *request)
{
    FOR_EACH_MUTABLE(resource, request->resources.items, request->resources.count) {
        resource->resource_type = IMAGE_RESOURCE_TOPIC;
    }
}

static struct one_broker *broker;
static struct raw_conn *conn;

void fuzz_set_up(void)
{
    broker = one_broker_new(1, NULL);
    conn = raw_conn_new(broker);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    static const int16_t apis[][2] = {{WIRE_ALTER_POLICIES, 0},
                                      {WIRE_CREATE_TOPICS, 5},
                                      {WIRE_INCREMENTAL_ALTER_CONFIGS, 1},
                                      {WIRE_DELETE_TOPICS, 5}};
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(data, size);
    for (int i = 0; i < STEPS_MAX; i++) {
        const int16_t *api = apis[(uint8_t)wire_get_i8(&in) % ARRAY_LENGTH(apis)];
        void *request = request_new(api[0], &arena);
        if (wire_decode(wire_api_of(api[0])->request, api[1], &in, request, &arena) != ERR_NONE) {
            break;
        }
        if (api[0] == WIRE_CREATE_TOPICS) {
            limit_partitions(request);
        } else if (api[0] == WIRE_INCREMENTAL_ALTER_CONFIGS) {
            address_topics(request);
        }
        raw_conn_call(conn, api[0], api[1], request, &arena);
        compare_totals(conn, &arena);
    }
}

void fuzz_tear_down(void)
{
    raw_conn_free(conn);
    one_broker_free(broker);
}
