/* Tests that brokers start, fail over and stop in slices, and that a slow failover neither times
 * out nor looks like a broken link. */
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_topics.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { PARTITIONS = 300, SLICE = 2, STEPS_MAX = 2000000 };

static struct three_brokers *cluster;
static struct broker *active;
static int32_t victim;
static struct uuid topic_id;

static int setup(void **state)
{
    (void)state;
    static const char *const settings[] = {"metadata.slice.max.items=2", NULL};
    struct arena arena = {0};
    cluster = three_brokers_new_with(1, THREE_BROKERS, settings);
    active = brokers_get(cluster, brokers_active_controller(cluster))->broker;
    victim = active->node_id % 3 + 1;
    struct create_topics_request_topic topic = {
        .name = wire_str("t"), .num_partitions = PARTITIONS, .replication_factor = 3};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 10000};
    struct raw_conn *conn = raw_conn_new(brokers_get(cluster, victim));
    (void)raw_conn_call(conn, WIRE_CREATE_TOPICS, 7, &request, &arena);
    raw_conn_free(conn);
    arena_free(&arena);
    brokers_run(cluster, 3000);
    topic_id = image_topic_by_name(active->image, "t")->id;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    three_brokers_free(cluster);
    return 0;
}

static int count_open_replicas(void)
{
    const struct broker *broker = brokers_get(cluster, victim)->broker;
    int count = 0;
    for (int32_t i = 0; i < PARTITIONS && broker != NULL && broker->replicas != NULL; i++) {
        const struct replica *replica = replicas_find(broker->replicas, &topic_id, i);
        count += replica != NULL && replica->state != REPLICA_CLOSING;
    }
    return count;
}

/* Returns the number of events that opened or closed replicas. */
static int await_open_replicas(int wanted)
{
    int turns = 0;
    for (int steps = 0, count = count_open_replicas(); count != wanted; steps++) {
        int previous = count;
        assert_true(steps < STEPS_MAX && sim_step(cluster->sim));
        count = count_open_replicas();
        turns += count != previous;
    }
    return turns;
}

static void test_replicas_open_and_close_in_slices(void **state)
{
    (void)state;
    brokers_kill(cluster, victim);
    brokers_start_async(cluster, victim);
    assert_in_range(await_open_replicas(PARTITIONS), PARTITIONS / SLICE / 2, PARTITIONS / SLICE);
    brokers_run(cluster, 10000);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(image_partition_of(active->image, &topic_id, i)->isr.count, 3);
    }
    broker_stop(brokers_get(cluster, victim)->broker);
    assert_in_range(await_open_replicas(0), PARTITIONS / SLICE / 2, PARTITIONS / SLICE);
    brokers_run(cluster, 5000);
    assert_true(brokers_get(cluster, victim)->stopped);
}

/* Lets the controller apply one batch every 100 ms, until it has fenced the victim. */
static void await_slow_fencing(void (*check)(void))
{
    int rounds = 0;
    for (; !image_broker(active->image, victim)->fenced; rounds++) {
        int64_t offset = image_offset(active->image);
        check();
        quorum_pause_delivery(active->quorum, true);
        brokers_run(cluster, 100);
        quorum_pause_delivery(active->quorum, false);
        for (int steps = 0; image_offset(active->image) == offset || active->publication != NULL;
             steps++) {
            assert_true(steps < STEPS_MAX && sim_step(cluster->sim));
        }
    }
    assert_in_range(rounds, 60, PARTITIONS);
}

static void check_no_link_is_lost(void)
{
    assert_false(active->replicas->contacts.must_review);
}

static void test_slow_fencing_is_no_broken_link(void **state)
{
    (void)state;
    brokers_kill(cluster, victim);
    await_slow_fencing(check_no_link_is_lost);
}

static void check_victim_waits(void)
{
    assert_false(brokers_get(cluster, victim)->stopped);
}

static void test_slow_controlled_shutdown_completes(void **state)
{
    (void)state;
    broker_stop(brokers_get(cluster, victim)->broker);
    await_slow_fencing(check_victim_waits);
    brokers_run(cluster, 1000);
    assert_true(brokers_get(cluster, victim)->stopped);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test_setup_teardown(test_replicas_open_and_close_in_slices, setup,
                                                  teardown)),
        cmocka_unit_test_setup_teardown(test_slow_fencing_is_no_broken_link, setup, teardown),
        SLOW_TEST(cmocka_unit_test_setup_teardown(test_slow_controlled_shutdown_completes, setup,
                                                  teardown)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
