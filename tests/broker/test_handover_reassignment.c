/* Handovers that meet the removal of a replica. */
#include "broker/replica/replica.h"
#include "common/wire/messages/elect_leaders.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

static bool is_paused(void *replica)
{
    return replica_is_paused(replica);
}

static void test_pending_write_is_appended_in_the_new_epoch(void **state)
{
    (void)state;
    LOCAL_ARENA(arena);
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    (void)brokers_create_topic(t, "t");
    int32_t leader = brokers_leader(t, "t");
    int32_t successor = leader % 3 + 1;
    int32_t third = successor % 3 + 1;
    brokers_reassign(t, "t", (int32_t[]){successor, leader, third}, 3);
    struct sim_path distant = {.delay_min_us = 100000, .delay_max_us = 100000};
    sim_path_set(brokers_get(t, leader)->node, brokers_get(t, successor)->node, distant);
    brokers_run(t, 1000);

    struct raw_conn *admin = raw_conn_new(brokers_get(t, third));
    struct raw_conn *writer = raw_conn_new(brokers_get(t, leader));
    struct replica *replica = brokers_replica(t, leader, "t");
    struct elect_leaders_request election = {.topic_partitions = {NULL, -1}, .timeout_ms = 30000};
    struct produce_request *write = new_produce_request(&arena, 1, 10);
    int32_t first_id = raw_conn_send(writer, WIRE_PRODUCE, 12, write);
    (void)raw_conn_send(admin, WIRE_ELECT_LEADERS, 2, &election);
    for (int i = 0; !sim_run_until(t->sim, is_paused, replica, 10, 0); i++) {
        assert_in_range(i, 0, 100);
        (void)raw_conn_send(writer, WIRE_PRODUCE, 12, write);
    }
    sim_disk_hang(brokers_get(t, successor)->node, SIM_ANY_OP, "/t-0/", 5000000);
    int32_t held_id = raw_conn_send(writer, WIRE_PRODUCE, 12, write);
    brokers_run(t, 50);
    assert_true(is_paused(replica));
    brokers_reassign(t, "t", (int32_t[]){leader, successor}, 2);
    for (int32_t id = first_id; id <= held_id; id++) {
        const struct produce_response *response =
            raw_conn_receive(writer, WIRE_PRODUCE, 12, id, &arena);
        assert_int_equal(response->responses.items->partition_responses.items->error_code, 0);
    }
    assert_int_equal(log_epoch_at(replica_log(replica), held_id - first_id), 1);
    raw_conn_free(admin);
    raw_conn_free(writer);
    three_brokers_free(t);
}

static void test_removed_leader_does_not_count_towards_min_isr(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new_with(
        1, THREE_BROKERS, (const char *const[]){"replica.lag.time.max.ms=30000", NULL});
    (void)brokers_create_topic(t, "t");
    brokers_respond_early(t, "t");
    brokers_set_min_isr(t, "t", "2");
    brokers_produce(t, "t", 1);
    int32_t leader = brokers_leader(t, "t");
    int32_t successor = leader % 3 + 1;
    int32_t slow = successor % 3 + 1;
    sim_disk_hang(brokers_get(t, slow)->node, SIM_ANY_OP, "/t-0/", 2500000);
    assert_int_equal(brokers_produce_acks(t, leader, "t", 1), 0);
    brokers_reassign(t, "t", (int32_t[]){successor, slow}, 2);
    brokers_run(t, 1800);
    assert_int_equal(brokers_partition(t, leader, "t")->isr.count, 3);
    brokers_run(t, 10000);
    assert_int_equal(brokers_partition(t, leader, "t")->replicas.count, 2);
    three_brokers_free(t);
}

/* The old leader dies before its handover, and the third replica cannot write. No follower will
 * join the ISR, so only the new leader's confirmation can end the move. */
static void test_move_ends_when_the_new_replica_leads_alone(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    (void)brokers_create_topic(t, "t");
    int32_t added = brokers_active_controller(t);
    int32_t removed = added % 3 + 1;
    int32_t stalled = removed % 3 + 1;
    brokers_reassign(t, "t", &removed, 1);
    brokers_run(t, 3000);
    brokers_reassign(t, "t", (int32_t[]){removed, stalled}, 2);
    brokers_run(t, 3000);
    sim_disk_hang(brokers_get(t, stalled)->node, SIM_ANY_OP, "/t-0/", 600000000);
    assert_int_equal(brokers_produce_acks(t, removed, "t", 1), 0);
    brokers_await_isr(t, added, "t", 1);
    struct sim_path distant = {.delay_min_us = 100000, .delay_max_us = 100000};
    sim_path_set(brokers_get(t, removed)->node, brokers_get(t, added)->node, distant);
    brokers_reassign(t, "t", (int32_t[]){added, stalled}, 2);
    for (int ms = 0; brokers_partition(t, added, "t")->isr.count < 2; ms++) {
        assert_in_range(ms, 0, 10000);
        brokers_run(t, 1);
    }
    brokers_kill(t, removed);
    brokers_run(t, 20000);
    const struct image_partition *partition = brokers_partition(t, added, "t");
    assert_int_equal(partition->leader, added);
    assert_int_equal(partition->isr.count, 1);
    assert_int_equal(partition->replicas.count, 2);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pending_write_is_appended_in_the_new_epoch),
        cmocka_unit_test(test_removed_leader_does_not_count_towards_min_isr),
        cmocka_unit_test(test_move_ends_when_the_new_replica_leads_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
