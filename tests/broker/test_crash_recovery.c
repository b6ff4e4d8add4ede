/* Tests leader eligibility and availability when brokers restart after a crash. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { RECORDS = 10, MANY_BYTES = 3 << 20, SLOW_US = 100000 };

static void cut_power(struct three_brokers *t, int32_t id)
{
    struct one_broker *b = brokers_get(t, id);
    sim_node_crash(b->node, SIM_POWER_CUT);
    broker_free(b->broker);
    b->broker = NULL;
}

/* All brokers lose power and the leader stays down. Another replica is elected and has every
 * acknowledged record. */
static void test_power_loss_with_leader_down(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_set_min_isr(t, "t", "2");
    brokers_await_isr(t, 1, "t", 3);
    brokers_produce(t, "t", RECORDS);
    int32_t first = brokers_leader(t, "t");
    for (int32_t id = 1; id <= 3; id++) {
        cut_power(t, id);
    }
    int32_t others[2] = {first % 3 + 1, (first + 1) % 3 + 1};
    brokers_start_async(t, others[0]);
    brokers_start(t, others[1]);
    /* Wait until the old leader is fenced, and until the new one has stopped waiting for its log.
     */
    brokers_run(t, 25000);
    int32_t leader = brokers_partition(t, others[0], "t")->leader;
    assert_true(leader > 0 && leader != first);
    assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS);
    three_brokers_free(t);
}

/* Grows the first segment to MANY_BYTES, so that log recovery has a lot to scan. */
static void fill(struct three_brokers *t, const char *topic)
{
    char path[128];
    struct bytes one = {0};
    struct bytes many = {0};
    struct batch batch;
    struct sim_node *node = brokers_get(t, 1)->node;
    assert_true(brokers_segment(t, 1, topic, path, sizeof path));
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

/* A partition that is slow to recover does not delay other partitions. */
static void test_slow_recovery_does_not_block_others(void **state)
{
    (void)state;
    struct sim_latency slow = {.min_us = SLOW_US, .max_us = SLOW_US};
    struct sim_latency fast = {.min_us = 10, .max_us = 100};
    struct three_brokers *t = three_brokers_new(2, ONE_BROKER);
    brokers_create_topic(t, "large");
    brokers_create_topic(t, "small");
    brokers_produce(t, "large", 1);
    brokers_produce(t, "small", RECORDS);
    brokers_kill(t, 1);
    fill(t, "large");
    sim_disk_latency(brokers_get(t, 1)->node, SIM_READ, slow);
    brokers_start(t, 1);
    brokers_await_leader(t, 1, "small", true);
    assert_int_equal(brokers_produce_at(t, 1, "small"), KAFKA_NONE);
    assert_int_equal(brokers_read(t, 1, "small", 0), RECORDS + 1);
    assert_null(replica_log(brokers_replica(t, 1, "large")));
    assert_int_equal(brokers_produce_at(t, 1, "large"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    sim_disk_latency(brokers_get(t, 1)->node, SIM_READ, fast);
    brokers_run(t, 2000);
    assert_int_equal(brokers_produce_at(t, 1, "large"), KAFKA_NONE);
    assert_true(log_bytes(replica_log(brokers_replica(t, 1, "large"))) > MANY_BYTES);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_power_loss_with_leader_down),
        cmocka_unit_test(test_slow_recovery_does_not_block_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
