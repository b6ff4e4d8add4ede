/* Tests the cases in which a broken link between brokers keeps Kafka's timeouts. The simulator's
 * --link-faults covers the others. */
#include "broker/replica/replica_internal.h"
#include "broker/security/authorizer.h"
#include "broker/server/server_internal.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

enum { BROKER_PORT = 9092 };

struct fixture {
    struct three_brokers *cluster;
    struct one_broker *leader;
    struct one_broker *follower;
    int32_t leader_id;
    int32_t follower_id;
};

/* Leaves the follower stopped, with `setting` added unless it is NULL. */
static struct fixture begin(const char *setting)
{
    struct fixture f = {.cluster = three_brokers_new(1, THREE_BROKERS)};
    brokers_create_topic(f.cluster, "t");
    brokers_respond_early(f.cluster, "t"); /* No write waits, so only the links decide. */
    brokers_produce(f.cluster, "t", 3);
    f.leader_id = brokers_leader(f.cluster, "t");
    f.follower_id = f.leader_id % THREE_BROKERS + 1;
    f.leader = brokers_get(f.cluster, f.leader_id);
    f.follower = brokers_get(f.cluster, f.follower_id);
    brokers_run(f.cluster, 1000);
    brokers_stop(f.cluster, f.follower_id);
    if (setting != NULL) {
        struct err_text text = {""};
        assert_int_equal(broker_settings_set(f.follower->settings, setting, &text), ERR_NONE);
    }
    brokers_start_async(f.cluster, f.follower_id);
    return f;
}

static void await_follower(struct fixture *f)
{
    brokers_await_isr(f->cluster, f->leader_id, "t", THREE_BROKERS);
    brokers_run(f->cluster, 1000);
}

/* Checks that a follower that cannot reach the leader stays in the ISR for about `expected_ms`. */
static void check_removal(struct fixture *f, int64_t expected_ms, int64_t tolerance_ms)
{
    await_follower(f);
    sim_net_timeouts(f->cluster->sim, 600000, 10000);
    sim_block_port(f->follower->node, f->leader->node, BROKER_PORT);
    int64_t start_us = sim_now_us(f->cluster->sim);
    assert_int_equal(brokers_produce_acks(f->cluster, f->leader_id, "t", 1), 0);
    brokers_await_isr(f->cluster, f->leader_id, "t", 2);
    assert_in_range((sim_now_us(f->cluster->sim) - start_us) / 1000, expected_ms - 1000,
                    expected_ms + tolerance_ms);
    three_brokers_free(f->cluster);
}

static void test_default_timeout(void **state)
{
    (void)state;
    struct fixture f = begin(NULL);
    check_removal(&f, 3000, 1000);
}

static void test_configured_lag_time_is_honoured(void **state)
{
    (void)state;
    struct fixture f = begin("replica.lag.time.max.ms=12000");
    check_removal(&f, 12000, 1000);
}

static bool has_replica_manager(void *ctx)
{
    return ((const struct one_broker *)ctx)->broker->replicas != NULL;
}

/* The follower has sent probes before, and returns as a broker that sends none. */
static void test_follower_without_probes_gets_lag_time(void **state)
{
    (void)state;
    struct fixture f = begin(NULL);
    assert_true(sim_run_until(f.cluster->sim, has_replica_manager, f.follower, 60000, 0));
    f.follower->broker->replicas->config.replication.contact_timeout_ms = 0;
    check_removal(&f, 30000, 16000);
}

static void test_configured_socket_timeout_is_honoured(void **state)
{
    (void)state;
    struct fixture f = begin("replica.socket.timeout.ms=9000");
    await_follower(&f);
    sim_strand(f.follower->node, f.leader->node, BROKER_PORT, SIM_NEITHER_NOTICES);
    assert_int_equal(brokers_produce_acks(f.cluster, f.leader_id, "t", 1), 0);
    const struct replica *leader = brokers_replica(f.cluster, f.leader_id, "t");
    brokers_run(f.cluster, 8000);
    assert_int_equal(replica_high_watermark(leader), 3);
    brokers_run(f.cluster, 2000);
    assert_int_equal(replica_high_watermark(leader), 4);
    assert_int_equal(replica_isr_count(leader), THREE_BROKERS);
    three_brokers_free(f.cluster);
}

/* A batch above the limit of a response moves the partition to the catch-up fetcher. */
static void test_half_open_connection_of_a_partition_with_large_batches(void **state)
{
    (void)state;
    struct fixture f = begin("replica.fetch.response.max.bytes=10");
    await_follower(&f);
    brokers_produce(f.cluster, "t", 1);
    brokers_run(f.cluster, 1000);
    sim_strand(f.follower->node, f.leader->node, BROKER_PORT, SIM_NEITHER_NOTICES);
    assert_int_equal(brokers_produce_acks(f.cluster, f.leader_id, "t", 1), 0);
    brokers_run(f.cluster, 2200);
    assert_int_equal(replica_high_watermark(brokers_replica(f.cluster, f.leader_id, "t")), 5);
    three_brokers_free(f.cluster);
}

/* The follower has no other partition to fetch, so only its probes show that it is running. */
static void check_slow_sync(struct fixture *f)
{
    enum { SYNC_US = 4500000 };
    await_follower(f);
    const struct replica *leader = brokers_replica(f->cluster, f->leader_id, "t");
    int32_t partition_epoch = leader->partition_epoch;
    sim_disk_latency(f->follower->node, SIM_SYNC,
                     (struct sim_latency){.min_us = SYNC_US, .max_us = SYNC_US});
    assert_int_equal(brokers_produce_acks(f->cluster, f->leader_id, "t", 1), 0);
    brokers_run(f->cluster, SYNC_US / 1000 - 200);
    assert_int_equal(replica_high_watermark(leader), 3);
    assert_int_equal(leader->partition_epoch, partition_epoch);
    three_brokers_free(f->cluster);
}

static void test_syncing_follower_stays_in_sync(void **state)
{
    (void)state;
    struct fixture f = begin(NULL);
    check_slow_sync(&f);
}

/* For a while, the leader has an authorizer without any ACLs. The follower sends a probe once its
 * fetches have backed off. */
static void test_probes_continue_after_denial(void **state)
{
    (void)state;
    struct fixture f = begin(NULL);
    await_follower(&f);
    static const char setting[] =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    assert_int_equal(broker_settings_set(f.leader->settings, setting, NULL), ERR_NONE);
    struct api_context *api = &f.leader->broker->api;
    api->authorizer = authorizer_new(f.leader->settings);
    assert_non_null(api->authorizer);
    brokers_run(f.cluster, 6000);
    authorizer_free(api->authorizer);
    api->authorizer = NULL;
    brokers_run(f.cluster, 5000);
    check_slow_sync(&f);
}

/* The simulated TCP window limits the transfer to about 600 KB/s. */
static void test_follower_with_large_response_stays_in_sync(void **state)
{
    (void)state;
    struct fixture f = begin(NULL);
    await_follower(&f);
    brokers_set_topic_config(f.cluster, "t", "max.message.bytes", "5000000");
    brokers_run(f.cluster, 1000);
    const struct replica *leader = brokers_replica(f.cluster, f.leader_id, "t");
    int32_t partition_epoch = leader->partition_epoch;
    sim_path_set(f.leader->node, f.follower->node,
                 (struct sim_path){.delay_min_us = 400000, .delay_max_us = 400000});
    assert_int_equal(brokers_produce_bytes(f.cluster, f.leader_id, "t", 4000000), 0);
    brokers_run(f.cluster, 5000);
    assert_int_equal(replica_high_watermark(leader), 3);
    brokers_run(f.cluster, 3000);
    assert_int_equal(replica_high_watermark(leader), 4);
    assert_int_equal(leader->partition_epoch, partition_epoch);
    three_brokers_free(f.cluster);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_default_timeout),
        cmocka_unit_test(test_half_open_connection_of_a_partition_with_large_batches),
        SLOW_TEST(cmocka_unit_test(test_follower_with_large_response_stays_in_sync)),
        cmocka_unit_test(test_syncing_follower_stays_in_sync),
        cmocka_unit_test(test_probes_continue_after_denial),
        cmocka_unit_test(test_configured_lag_time_is_honoured),
        cmocka_unit_test(test_follower_without_probes_gets_lag_time),
        cmocka_unit_test(test_configured_socket_timeout_is_honoured),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
