/* Tests hung disks in the cases that `sim --hung-disk` does not reach. */
#include "broker/log/dir/dir_statistics.h"
#include "broker/server/hung_disks.h"
#include "broker/server/self_check.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { SECOND_MS = 1000, TIMEOUT_MS = 5000 };

static void hang(struct one_broker *b, const char *path_part, int64_t for_ms)
{
    sim_disk_hang(b->node, SIM_ANY_OP, path_part, for_ms * 1000);
}

/* Sends a record to `topic` without waiting for the response, and disconnects. */
static void produce_and_leave(struct one_broker *b, const char *topic, size_t size)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(b);
    struct produce_request *request = new_produce_request(&arena, 1, size);
    request->topic_data.items[0].name = wire_str(topic);
    raw_conn_send(c, WIRE_PRODUCE, 9, request);
    one_broker_run(b, 200);
    raw_conn_free(c);
    arena_free(&arena);
}

static void test_sole_replica_keeps_leading_with_bounded_memory(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, NULL);
    produce_and_leave(b, "t", 1);
    hang(b, NULL, 60 * SECOND_MS);
    produce_and_leave(b, "t", 1);
    one_broker_run(b, TIMEOUT_MS - SECOND_MS);
    assert_false(hung_disks_has_dir(b->broker, 0));
    one_broker_run(b, 2 * SECOND_MS);
    assert_true(hung_disks_has_dir(b->broker, 0));
    for (int i = 0; i < 24; i++) {
        produce_and_leave(b, "t", 1000000);
    }
    assert_in_range(log_dir_unwritten_bytes(b->broker->dirs[0]), 16 << 20, 17 << 20);
    assert_false(image_broker(b->broker->image, b->broker->node_id)->fenced);
    one_broker_run(b, 60 * SECOND_MS);
    assert_false(hung_disks_has_dir(b->broker, 0));
    assert_int_equal(log_dir_unwritten_bytes(b->broker->dirs[0]), 0);
    assert_int_equal(image_partition_of(b->broker->image, &b->topic_id, 0)->leader_epoch, 0);
    one_broker_free(b);
}

/* A journal checkpoint's long sync delays no record. */
static void test_stall_without_blocked_records_is_no_hang(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(2, NULL);
    hang(b, "replication-offset-checkpoint", 60 * SECOND_MS);
    for (int i = 0; i < 100; i++) {
        produce_and_leave(b, "t", 1);
        assert_false(hung_disks_has_dir(b->broker, 0));
    }
    assert_true(hung_disks_stall_ms(b->broker, 0) > 2 * TIMEOUT_MS);
    one_broker_free(b);
}

static struct disk_counters device;

static struct disk_counters read_busy_device(UNUSED uint64_t volume_id)
{
    device.requests += 32;
    device.bytes += 8 << 20;
    device.busy_ms += DISK_SAMPLE_MS;
    return device;
}

static struct process_facts inspect_nothing(UNUSED void *ctx)
{
    return (struct process_facts){0};
}

static void test_long_sync_of_a_working_device_is_no_hang(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(3, (const char *[]){"log.journal.bytes=0", NULL});
    self_check_start(b->broker, inspect_nothing, read_busy_device);
    produce_and_leave(b, "t", 1);
    sim_disk_hang(b->node, 1U << SIM_SYNC, NULL, INT64_C(60000000));
    produce_and_leave(b, "t", 1);
    one_broker_run(b, 5 * TIMEOUT_MS);
    assert_false(hung_disks_has_dir(b->broker, 0));
    one_broker_run(b, 2 * TIMEOUT_MS);
    assert_true(hung_disks_has_dir(b->broker, 0));
    one_broker_free(b);
}

/* Each job takes longer than the timeout, but none of its operations does. */
static void test_slow_operations_are_no_hang(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(6, NULL);
    for (enum sim_op op = 0; op < SIM_OPS; op++) {
        sim_disk_latency(b->node, op, (struct sim_latency){.min_us = 1500000, .max_us = 2000000});
    }
    for (int i = 0; i < 200; i++) {
        produce_and_leave(b, "t", 1);
        /* A sync also waits for the result of one that overlaps it. */
        assert_in_range(hung_disks_stall_ms(b->broker, 0), 0, 4 * SECOND_MS);
        assert_false(hung_disks_has_dir(b->broker, 0));
    }
    one_broker_free(b);
}

static void test_pause_of_the_process_is_no_hang(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(3, NULL);
    hang(b, NULL, 62 * SECOND_MS);
    produce_and_leave(b, "t", 1);
    one_broker_run(b, SECOND_MS);
    sim_node_stall(b->node, 60 * SECOND_MS * INT64_C(1000));
    for (int i = 0; i < 700; i++) {
        one_broker_run(b, 100);
        assert_in_range(hung_disks_stall_ms(b->broker, 0), 0, TIMEOUT_MS / 2);
    }
    one_broker_free(b);
}

static void test_shutdown_abandons_a_hung_disk(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(4, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    int32_t id = brokers_leader(t, "t");
    struct one_broker *b = brokers_get(t, id);
    hang(b, NULL, 3600 * SECOND_MS);
    produce_and_leave(b, "t", 1);
    brokers_stop(t, id);
    assert_int_equal(b->code, BROKER_EXIT_FAILED);
    brokers_start(t, id);
    brokers_await_isr(t, id, "t", 3);
    assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), 3);
    three_brokers_free(t);
}

/* Returns the seconds from the end of a follower's hang until it is back in the ISR. */
static int hang_follower(struct three_brokers *t, int32_t leader, int32_t follower)
{
    hang(brokers_get(t, follower), "/t-0/", 12 * SECOND_MS);
    produce_and_leave(brokers_get(t, leader), "t", 1);
    brokers_run(t, 12 * SECOND_MS);
    int seconds = 0;
    for (; brokers_partition(t, leader, "t")->isr.count < 3; seconds++) {
        assert_in_range(seconds, 0, 100);
        brokers_run(t, SECOND_MS);
    }
    return seconds;
}

static void test_rejoin_delay_doubles_with_each_recurrence(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(5, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_respond_early(t, "t"); /* A follower that holds up writes also has a probation. */
    brokers_produce(t, "t", 1);
    int32_t leader = brokers_leader(t, "t");
    assert_in_range(hang_follower(t, leader, leader % 3 + 1), 5, 8);
    assert_in_range(hang_follower(t, leader, leader % 3 + 1), 10, 13);
    brokers_run(t, 400 * SECOND_MS);
    assert_in_range(hang_follower(t, leader, leader % 3 + 1), 5, 8);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sole_replica_keeps_leading_with_bounded_memory),
        cmocka_unit_test(test_stall_without_blocked_records_is_no_hang),
        cmocka_unit_test(test_long_sync_of_a_working_device_is_no_hang),
        cmocka_unit_test(test_slow_operations_are_no_hang),
        cmocka_unit_test(test_pause_of_the_process_is_no_hang),
        cmocka_unit_test(test_shutdown_abandons_a_hung_disk),
        SLOW_TEST(cmocka_unit_test(test_rejoin_delay_doubles_with_each_recurrence)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
