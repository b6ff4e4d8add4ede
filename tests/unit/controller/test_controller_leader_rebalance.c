/* Tests automatic preferred leader election (auto.leader.rebalance.enable), and the controller's
 * ranking of candidates. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { INTERVAL_MS = 60000, BROKERS = 3 };

struct cluster {
    struct fixture fixture;
    int64_t epochs[BROKERS + 1];
};

static void cluster_start(struct cluster *cluster, int64_t interval_ms)
{
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    /* Keep broker sessions from expiring, because these tests send no periodic heartbeats. */
    config.session_timeout_ms = 1000000000;
    config.leader_rebalance_interval_ms = interval_ms;
    fixture_start(&cluster->fixture, &config, true);
    for (int32_t id = 1; id <= BROKERS; id++) {
        cluster->epochs[id] = fixture_add_broker(&cluster->fixture, id, NULL);
    }
}

static void fence(struct cluster *cluster, int32_t id, bool fence)
{
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], fence, false, NULL), 0);
}

static int32_t leader(const struct cluster *cluster, const char *topic, int32_t partition)
{
    return fixture_partition(&cluster->fixture, topic, partition)->leader;
}

static void advance_time(struct cluster *cluster, int64_t ms)
{
    sim_run_for(cluster->fixture.sim, ms);
    fixture_commit(&cluster->fixture);
}

/* Sends AlterPartition as the leader to put every broker back in the ISR. */
static void expand_isr(struct cluster *cluster, int32_t partition)
{
    const struct image_partition *current = fixture_partition(&cluster->fixture, "a", partition);
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = current->leader;
    request.broker_epoch = cluster->epochs[current->leader];
    struct alter_partition_request_topic topic = {
        .topic_id =
            image_topic_by_name(controller_committed_image(cluster->fixture.controller), "a")->id};
    struct alter_partition_request_partition part;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, &part);
    part.partition_index = partition;
    part.leader_epoch = current->leader_epoch;
    part.partition_epoch = current->partition_epoch;
    __typeof__(part.new_isr_with_epochs.items[0]) members[BROKERS] = {{0}};
    for (int32_t i = 0; i < BROKERS; i++) {
        members[i].broker_id = i + 1;
        members[i].broker_epoch = cluster->epochs[i + 1];
    }
    part.new_isr_with_epochs.items = members;
    part.new_isr_with_epochs.count = BROKERS;
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, 56, 3, &request);
    assert_int_equal(call.response.alter_partition.topics.items[0].partitions.items[0].error_code,
                     0);
    fixture_call_free(&call);
}

static void preferred_replica_leads_again_once_in_sync(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    int32_t replicas[] = {1, 2, 3};
    fixture_create_topic_on(&cluster.fixture, "a", 2, replicas, BROKERS);
    fence(&cluster, 1, true);
    fence(&cluster, 1, false);
    assert_int_equal(leader(&cluster, "a", 0), 2);
    expand_isr(&cluster, 0); /* Broker 1 rejoins the ISR of partition 0 only. */
    advance_time(&cluster, INTERVAL_MS / 2);
    /* Broker 2 still leads, because the leader imbalance check has not run yet. */
    assert_int_equal(leader(&cluster, "a", 0), 2);
    advance_time(&cluster, INTERVAL_MS / 2);
    assert_int_equal(leader(&cluster, "a", 0), 1);
    assert_int_equal(leader(&cluster, "a", 1), 2);
    expand_isr(&cluster, 1);
    size_t before = cluster.fixture.count;
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 1), 1);
    assert_int_equal(cluster.fixture.count, before + 1);
    advance_time(&cluster, 3 * INTERVAL_MS);
    /* Once all leaders are the preferred ones, further imbalance checks write no metadata
     * records. */
    assert_int_equal(cluster.fixture.count, before + 1);
    fixture_stop(&cluster.fixture);
}

static void replica_on_hung_disk_is_not_elected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    int32_t replicas[] = {1, 2, 3};
    fixture_create_topic_on(&cluster.fixture, "a", 1, replicas, BROKERS);
    fixture_configure(&cluster.fixture, 2, "a", "min.insync.replicas", "3");
    fence(&cluster, 1, true);
    fence(&cluster, 1, false);
    expand_isr(&cluster, 0);
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = 1;
    request.broker_epoch = request.current_metadata_offset = cluster.epochs[1];
    request.is_metadata_hung = true;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, WIRE_BROKER_HEARTBEAT, 1, &request);
    fixture_call_free(&call);
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->isr.count, BROKERS);
    assert_int_equal(leader(&cluster, "a", 0), 2);
    fence(&cluster, 1, false); /* This heartbeat withdraws the report. */
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 0), 1);
    fixture_stop(&cluster.fixture);
}

static void disabled_rebalance_moves_no_leaders(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, 0);
    int32_t replicas[] = {1, 2, 3};
    fixture_create_topic_on(&cluster.fixture, "a", 1, replicas, BROKERS);
    fence(&cluster, 1, true);
    fence(&cluster, 1, false);
    expand_isr(&cluster, 0);
    advance_time(&cluster, 10 * INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 0), 2);
    fixture_stop(&cluster.fixture);
}

static void inactive_controller_moves_no_leaders(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    int32_t replicas[] = {1, 2, 3};
    fixture_create_topic_on(&cluster.fixture, "a", 1, replicas, BROKERS);
    fence(&cluster, 1, true);
    fence(&cluster, 1, false);
    expand_isr(&cluster, 0);
    controller_deactivate(cluster.fixture.controller);
    advance_time(&cluster, 10 * INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 0), 2);
    controller_activate(cluster.fixture.controller, ++cluster.fixture.epoch);
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 0), 1);
    fixture_stop(&cluster.fixture);
}

/* With 1500 imbalanced partitions, the controller moves 1000 leaders in one metadata batch and the
 * other 500 in a second batch shortly afterwards. */
static void large_rebalance_is_split_into_batches(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    int32_t order[] = {1, 2};
    fixture_create_topic_on(&cluster.fixture, "a", 1500, order, 2);
    struct alter_partition_reassignments_request request;
    wire_defaults(&wire_alter_partition_reassignments_request, &request);
    struct alter_partition_reassignments_request_topic topic = {.name = wire_str("a")};
    int32_t other[] = {2, 1};
    topic.partitions.count = 1500;
    topic.partitions.items = mem_array(1500, sizeof *topic.partitions.items);
    for (int32_t i = 0; i < 1500; i++) {
        topic.partitions.items[i].partition_index = i;
        topic.partitions.items[i].replicas.items = other;
        topic.partitions.items[i].replicas.count = 2;
    }
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(&cluster.fixture, &call, 45, 1, &request);
    fixture_commit(&cluster.fixture);
    fixture_call_free(&call);
    mem_free(topic.partitions.items);
    assert_int_equal(leader(&cluster, "a", 1499), 1);
    cluster.fixture.controller->config.slice_items = 500;
    size_t before = cluster.fixture.count;
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(cluster.fixture.batches[before].records, 1000);
    advance_time(&cluster, 20);
    assert_int_equal(cluster.fixture.batches[before + 1].records, 500);
    for (int32_t i = 0; i < 1500; i++) {
        assert_int_equal(leader(&cluster, "a", i), 2);
    }
    fixture_stop(&cluster.fixture);
}

static void set_maintenance(struct cluster *cluster, const char *id, bool is_set)
{
    struct controller *controller = cluster->fixture.controller;
    struct record_list records = {0};
    if (is_set) {
        stored_table_put_number(&records, STORED_MAINTENANCE, id, 1);
    } else {
        stored_table_delete(&records, STORED_MAINTENANCE, id);
    }
    assert_int_equal(controller_append(controller, &records, false), ERR_NONE);
    record_list_free(&records);
    fixture_commit(&cluster->fixture);
}

static void report_slow(struct cluster *cluster, int32_t reporter, int32_t id, bool wants_fence)
{
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = reporter;
    request.broker_epoch = request.current_metadata_offset = cluster->epochs[reporter];
    request.slow_followers.items = &id;
    request.slow_followers.count = 1;
    request.want_fence = wants_fence;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, WIRE_BROKER_HEARTBEAT, 1, &request);
    assert_int_equal(call.response.heartbeat.error_code, 0);
    fixture_call_free(&call);
}

static void evacuated_broker_leads_only_where_no_other_can(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    set_maintenance(&cluster, "2", true);
    assert_int_equal(fixture_create_topic(&cluster.fixture, "placed", 3, 3), 0);
    assert_int_equal(fixture_grow(&cluster.fixture, "placed", 6), 0);
    for (int32_t i = 0; i < 6; i++) {
        assert_int_not_equal(fixture_partition(&cluster.fixture, "placed", i)->replicas.ids[0], 2);
    }
    fixture_create_topic_on(&cluster.fixture, "a", 1, (int32_t[]){2, 1, 3}, 3);
    fixture_create_topic_on(&cluster.fixture, "pair", 1, (int32_t[]){1, 2}, 2);
    assert_int_equal(leader(&cluster, "a", 0), 1);
    fence(&cluster, 1, true);
    assert_int_equal(leader(&cluster, "a", 0), 3);
    assert_int_equal(leader(&cluster, "pair", 0), 2);
    advance_time(&cluster, INTERVAL_MS + 1);
    assert_int_equal(leader(&cluster, "a", 0), 3);
    set_maintenance(&cluster, "2", false);
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 0), 2);
    fixture_stop(&cluster.fixture);
}

static void slow_follower_stays_in_isr_but_is_elected_last(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    fixture_create_topic_on(&cluster.fixture, "a", 1, (int32_t[]){1, 2, 3}, 3);
    fixture_create_topic_on(&cluster.fixture, "pair", 1, (int32_t[]){1, 2}, 2);
    report_slow(&cluster, 1, 2, true);
    assert_int_equal(leader(&cluster, "a", 0), 3);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->isr.count, 2);
    assert_int_equal(leader(&cluster, "pair", 0), 2);
    fence(&cluster, 1, false);
    expand_isr(&cluster, 0);
    report_slow(&cluster, 3, 1, false);
    advance_time(&cluster, INTERVAL_MS + 1);
    assert_int_equal(leader(&cluster, "a", 0), 3);
    fence(&cluster, 3, false); /* Withdraws the report. */
    advance_time(&cluster, INTERVAL_MS);
    assert_int_equal(leader(&cluster, "a", 0), 1);
    fixture_stop(&cluster.fixture);
}

static void slow_follower_is_not_passed_over_for_silent_one(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    fixture_create_topic_on(&cluster.fixture, "a", 1, (int32_t[]){1, 2, 3}, 3);
    session_of(cluster.fixture.controller, 3)->evidence.connected = false;
    report_slow(&cluster, 1, 2, true);
    assert_int_equal(leader(&cluster, "a", 0), 2);
    fixture_stop(&cluster.fixture);
}

static void other_reports_count_only_if_leader_was_never_heard(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, INTERVAL_MS);
    struct controller *controller = cluster.fixture.controller;
    fixture_create_topic_on(&cluster.fixture, "a", 1, (int32_t[]){1, 2, 3}, 3);
    report_slow(&cluster, 3, 2, false);
    const struct image_partition *partition = fixture_partition(&cluster.fixture, "a", 0);
    assert_int_equal(election_rank(controller, partition, partition->isr, 2), LEADER_HEALTHY);
    session_of(controller, 1)->evidence.is_heard = false;
    assert_int_equal(election_rank(controller, partition, partition->isr, 2), LEADER_LAGGING);
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_reports_count_only_if_leader_was_never_heard),
        cmocka_unit_test(evacuated_broker_leads_only_where_no_other_can),
        cmocka_unit_test(slow_follower_stays_in_isr_but_is_elected_last),
        cmocka_unit_test(slow_follower_is_not_passed_over_for_silent_one),
        cmocka_unit_test(preferred_replica_leads_again_once_in_sync),
        cmocka_unit_test(replica_on_hung_disk_is_not_elected),
        cmocka_unit_test(disabled_rebalance_moves_no_leaders),
        cmocka_unit_test(inactive_controller_moves_no_leaders),
        cmocka_unit_test(large_rebalance_is_split_into_batches),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
