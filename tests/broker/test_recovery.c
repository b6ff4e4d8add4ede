/* Starting again after a crash: what is eligible to lead, and what is served meanwhile. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

enum { RECORDS = 10, MANY_BYTES = 3 << 20, SLOW_US = 100000 };

static void set_min_isr(struct trio *t, const char *topic, const char *value)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 1));
    struct incremental_alter_configs_request *r =
        request_new(WIRE_INCREMENTAL_ALTER_CONFIGS, &arena);
    r->resources.count = 1;
    r->resources.items = arena_array(&arena, 1, sizeof *r->resources.items);
    __typeof__(&r->resources.items[0]) resource = &r->resources.items[0];
    resource->resource_type = 2;
    resource->resource_name = wire_str(topic);
    resource->configs.count = 1;
    resource->configs.items = arena_array(&arena, 1, sizeof *resource->configs.items);
    resource->configs.items[0].name = wire_str("min.insync.replicas");
    resource->configs.items[0].value = wire_str(value);
    const struct incremental_alter_configs_response *out =
        line_ask(l, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, r, &arena);
    assert_int_equal(out->responses.items[0].error_code, 0);
    line_free(l);
    arena_free(&arena);
}

static void cut_power(struct trio *t, int32_t id)
{
    struct desk *d = trio_desk(t, id);
    sim_node_crash(d->node, SIM_POWER_CUT);
    broker_free(d->broker);
    d->broker = NULL;
}

/* All lose power at once, and who led does not come back: another has all that was acknowledged. */
static void the_leader_stays_away(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    trio_topic(t, "t");
    set_min_isr(t, "t", "2");
    trio_await_isr(t, 1, "t", 3);
    trio_produce(t, "t", RECORDS);
    int32_t first = trio_leader(t, "t");
    for (int32_t id = 1; id <= 3; id++) {
        cut_power(t, id);
    }
    int32_t others[2] = {first % 3 + 1, (first + 1) % 3 + 1};
    trio_begin(t, others[0]);
    trio_start(t, others[1]);
    trio_run(t, 10000); /* whoever is silent is fenced by then */
    int32_t leader = trio_partition(t, others[0], "t")->leader;
    assert_true(leader > 0 && leader != first);
    assert_int_equal(trio_read(t, leader, "t", 0), RECORDS);
    trio_free(t);
}

/* As if so much had been written since the last recovery point. */
static void fill(struct trio *t, const char *topic)
{
    char path[128];
    struct bytes one = {0};
    struct bytes many = {0};
    struct batch batch;
    struct sim_node *node = trio_desk(t, 1)->node;
    assert_true(trio_segment(t, 1, topic, path, sizeof path));
    assert_true(sim_disk_get(node, path, &one));
    assert_int_equal(batch_parse(one.data, one.size, &batch, NULL), ERR_NONE);
    assert_int_equal(batch_next_offset(&batch), 1);
    for (int64_t offset = 0; many.size < MANY_BYTES; offset++) {
        batch_set_base_offset(one.data, offset);
        bytes_append(&many, one.data, batch.size);
    }
    sim_disk_put(node, path, many.data, many.size);
    bytes_free(&one);
    bytes_free(&many);
}

/* A partition that takes long to recover holds up nobody but itself. */
static void much_to_recover(void **state)
{
    (void)state;
    struct sim_latency slow = {.min_us = SLOW_US, .max_us = SLOW_US};
    struct sim_latency fast = {.min_us = 10, .max_us = 100};
    struct trio *t = trio_new(2, TRIO_ONE);
    trio_topic(t, "large");
    trio_topic(t, "small");
    trio_produce(t, "large", 1);
    trio_produce(t, "small", RECORDS);
    trio_kill(t, 1);
    fill(t, "large");
    sim_disk_latency(trio_desk(t, 1)->node, SIM_READ, slow);
    trio_start(t, 1);
    trio_await_leader(t, 1, "small", true);
    assert_int_equal(trio_produce_at(t, 1, "small"), KAFKA_NONE);
    assert_int_equal(trio_read(t, 1, "small", 0), RECORDS + 1);
    assert_null(replica_log(trio_replica(t, 1, "large")));
    assert_int_equal(trio_produce_at(t, 1, "large"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    sim_disk_latency(trio_desk(t, 1)->node, SIM_READ, fast);
    trio_run(t, 2000);
    assert_int_equal(trio_produce_at(t, 1, "large"), KAFKA_NONE);
    assert_true(log_bytes(replica_log(trio_replica(t, 1, "large"))) > MANY_BYTES);
    trio_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leader_stays_away),
        cmocka_unit_test(much_to_recover),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
