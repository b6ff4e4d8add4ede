/* Replication rules, tested one at a time on brokers 1 to 3 with a dedicated controller. Topic "t"
 * has two partitions, both led by broker 1 at first, and min.insync.replicas=2. */
#include "broker/metrics/counters.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

enum { BROKERS = 3, CONTROLLER = 4, PARTITIONS = 2, SESSION_MS = 3000, LAG_MS = 1000 };
enum { FETCH_WAIT_MS = 500, NO_RESPONSE = -2 };

static struct nodes *nodes;
static struct arena arena;

static struct one_broker *server(int32_t id)
{
    return &nodes->items[id - 1];
}

static void run(int64_t for_ms)
{
    sim_run_for(nodes->sim, for_ms);
}

/* Runs in steps of a millisecond until the condition holds, and fails after `within_ms`. */
#define AWAIT(condition, within_ms)                                                                \
    for (int64_t waited_ms = 0; !(condition); waited_ms++, run(1))                                 \
    assert_in_range(waited_ms, 0, within_ms)

static const struct image_partition *partition_of(const char *topic, int32_t index)
{
    return image_topic_by_name(server(CONTROLLER)->broker->image, topic)->partitions[index];
}

static int32_t isr_count(int32_t index)
{
    return partition_of("t", index)->isr.count;
}

/* Returns NULL while the broker is down or has not opened the replica. */
static struct replica *replica_of(int32_t id, const char *topic, int32_t index)
{
    const struct broker *broker = server(id)->broker;
    const struct image_topic *found =
        broker != NULL ? image_topic_by_name(broker->image, topic) : NULL;
    struct replica *replica =
        found != NULL ? replicas_find(broker->replicas, &found->id, index) : NULL;
    return replica != NULL && replica_log(replica) != NULL ? replica : NULL;
}

static struct replica *replica_at(int32_t id)
{
    return replica_of(id, "t", 0);
}

static int64_t end_at(int32_t id)
{
    return replica_at(id) != NULL ? log_durable_end(replica_log(replica_at(id))) : -1;
}

/* Returns true if all replicas of "t" are in sync, and have committed the leader's whole log. */
static bool has_converged(void)
{
    for (int32_t index = 0; index < PARTITIONS; index++) {
        if (isr_count(index) < BROKERS) {
            return false;
        }
        struct replica *leader = replica_of(partition_of("t", index)->leader, "t", index);
        for (int32_t id = 1; id <= BROKERS; id++) {
            struct replica *replica = replica_of(id, "t", index);
            if (leader == NULL || replica == NULL ||
                replica_high_watermark(replica) != log_assigned_end(replica_log(leader)) ||
                replica_lag(replica) != 0) {
                return false;
            }
        }
    }
    return true;
}

static void *call(int32_t id, int16_t key, int16_t version, const void *request)
{
    struct raw_conn *c = raw_conn_new(server(id));
    void *response = raw_conn_call(c, key, version, request, &arena);
    env_close(sim_node_env(nodes->client), c->conn, false);
    c->closed = true; /* Closing it in raw_conn_free() would take time. */
    raw_conn_free(c);
    return response;
}

static void create_topic(const char *name, int32_t partitions, const char *key, const char *value)
{
    int32_t brokers[] = {1, 2, 3};
    struct create_topics_request_assignment assignments[] = {{0, {brokers, BROKERS}},
                                                             {1, {brokers, BROKERS}}};
    struct create_topics_request_config config = {wire_str(key), wire_str(value)};
    struct create_topics_request_topic topic = {.name = wire_str(name),
                                                .num_partitions = -1,
                                                .replication_factor = -1,
                                                .assignments = {assignments, partitions},
                                                .configs = {&config, 1}};
    const struct create_topics_response *response =
        call(1, WIRE_CREATE_TOPICS, 7, &(struct create_topics_request){{&topic, 1}, 5000, false});
    assert_int_equal(response->topics.items[0].error_code, KAFKA_NONE);
    for (int32_t id = 1; id <= BROKERS; id++) {
        AWAIT(replica_of(id, name, partitions - 1) != NULL, 1000);
    }
}

static void elect_preferred_leader(void)
{
    struct elect_leaders_request *request = request_new(WIRE_ELECT_LEADERS, &arena);
    request->topic_partitions.count = -1;
    call(1, WIRE_ELECT_LEADERS, 2, request);
    AWAIT(replica_check(replica_at(1), -1, true) == KAFKA_NONE, 1000);
}

/* Sends a record with acks=all to the leader, on a connection of its own. */
static struct raw_conn *send_record(const char *topic, int32_t index, size_t bytes)
{
    struct raw_conn *c = raw_conn_new(server(partition_of(topic, index)->leader));
    struct produce_request *request = new_produce_request(&arena, -1, bytes);
    request->timeout_ms = 60000;
    request->topic_data.items[0].name = wire_str(topic);
    request->topic_data.items[0].partition_data.items[0].index = index;
    raw_conn_send(c, WIRE_PRODUCE, 9, request);
    return c;
}

/* Returns the error code, or NO_RESPONSE. Frees the connection. */
static int16_t await_ack(struct raw_conn *c, int64_t within_ms)
{
    int16_t error = NO_RESPONSE;
    for (int64_t ms = 0; ms < within_ms && c->received == 0; ms++) {
        run(1);
    }
    if (c->received > 0) {
        const struct produce_response *response =
            raw_conn_receive(c, WIRE_PRODUCE, 9, c->next_id - 1, &arena);
        error = response->responses.items[0].partition_responses.items[0].error_code;
    }
    env_close(sim_node_env(nodes->client), c->conn, false);
    c->closed = true;
    raw_conn_free(c);
    return error;
}

static int16_t produce_within(int32_t index, int64_t within_ms)
{
    return await_ack(send_record("t", index, 100), within_ms);
}

static void produce(int32_t index, int count, size_t bytes)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(await_ack(send_record("t", index, bytes), 10000), KAFKA_NONE);
    }
}

static void crash(int32_t id, enum sim_crash how)
{
    sim_node_crash(server(id)->node, how);
    broker_free(server(id)->broker);
    server(id)->broker = NULL;
}

static void slow_syncs(int32_t id, int64_t ms)
{
    struct sim_latency latency = {.min_us = ms * 1000, .max_us = ms * 1000};
    sim_disk_latency(server(id)->node, SIM_SYNC, latency);
}

static int64_t total(int32_t id, enum metric counter)
{
    return server(id)->broker->env->counters->totals[counter];
}

static int set_up(void **state)
{
    (void)state;
    nodes = nodes_new(1, "4@10.0.0.4:9093");
    for (int32_t id = 1; id <= CONTROLLER; id++) {
        nodes_add(nodes, id, id == CONTROLLER ? "controller" : "broker",
                  "broker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\n"
                  "replica.lag.time.max.ms=1000\nreplica.fetch.max.bytes=3000\n"
                  "log.retention.ms=-1\nauto.leader.rebalance.enable=false");
    }
    for (int32_t id = 1; id <= BROKERS; id++) {
        assert_true(nodes_await(server(id)));
    }
    run(100);
    create_topic("t", PARTITIONS, "min.insync.replicas", "2");
    /* The first records take extra syncs, which would distort the measured latencies. */
    produce(0, 1, 100);
    produce(1, 1, 100);
    AWAIT(has_converged(), 1000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    nodes_free(nodes);
    arena_free(&arena);
    return 0;
}

static struct replica_fetch fetch_of(int32_t id, struct replica *leader)
{
    struct log *log = replica_log(leader);
    return (struct replica_fetch){.replica_id = id,
                                  .broker_epoch = server(id)->broker->registration.broker_epoch,
                                  .current_leader_epoch = replica_leader_epoch(leader),
                                  .fetch_offset = log_end(log),
                                  .last_fetched_epoch = log_last_epoch(log),
                                  .known_high_watermark = INT64_MAX};
}

static int16_t fetch_error(struct replica *leader, struct replica_fetch *fetch)
{
    assert_false(replica_follower_fetch(leader, fetch));
    return fetch->error;
}

static void test_fetch_validation(void **state)
{
    (void)state;
    crash(1, SIM_KILL);
    AWAIT(partition_of("t", 0)->leader == 2, 2 * SESSION_MS);
    run(100);
    produce(0, 1, 100);
    struct replica *leader = replica_at(2);
    const struct replica_fetch valid = fetch_of(3, leader);
    struct replica_fetch fetch = valid;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_NONE);
    assert_int_equal(fetch.high_watermark, 2);
    assert_false(fetch.offsets_changed);

    fetch = valid;
    fetch.fetch_offset = 0;
    fetch.last_fetched_epoch = -1;
    assert_true(replica_follower_fetch(leader, &fetch));
    assert_int_equal(fetch.limit_offset, 2);

    fetch = valid;
    fetch.current_leader_epoch--;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_FENCED_LEADER_EPOCH);
    fetch.current_leader_epoch += 2;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_UNKNOWN_LEADER_EPOCH);

    fetch = valid;
    fetch.replica_id = 7;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_UNKNOWN_LEADER_EPOCH);

    fetch = valid;
    fetch.broker_epoch--;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_NOT_LEADER_OR_FOLLOWER);

    fetch = valid;
    fetch.fetch_offset++;
    fetch.last_fetched_epoch = -1;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_OFFSET_OUT_OF_RANGE);

    fetch = valid;
    fetch.last_fetched_epoch += 5; /* The leader has never seen this epoch. */
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_OFFSET_OUT_OF_RANGE);

    /* A follower whose whole log is from epoch 0 diverges where the leader's epoch starts. */
    fetch = valid;
    fetch.last_fetched_epoch = 0;
    assert_int_equal(fetch_error(leader, &fetch), KAFKA_NONE);
    assert_int_equal(fetch.diverging_epoch, 0);
    assert_int_equal(fetch.diverging_end_offset, 1);
}

/* The leader must apply an ISR shrink only when it arrives in the metadata log, not on the
 * AlterPartition response. Otherwise the leader could miss an earlier metadata record that raises
 * min.insync.replicas. */
static void test_isr_shrink_waits_for_metadata(void **state)
{
    (void)state;
    quorum_pause_delivery(server(1)->broker->quorum, true);
    sim_partition(server(1)->node, server(2)->node, true);
    struct raw_conn *producer = send_record("t", 0, 100);
    AWAIT(isr_count(0) == 2, 2 * LAG_MS);
    run(500);
    assert_int_equal(replica_isr_count(replica_at(1)), 3);
    assert_int_equal(producer->received, 0);
    quorum_pause_delivery(server(1)->broker->quorum, false);
    assert_int_equal(await_ack(producer, 100), KAFKA_NONE);
    assert_int_equal(replica_isr_count(replica_at(1)), 2);
}

static void test_high_watermark_propagates_when_idle(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++) {
        run(37);
        produce(0, 1, 100);
        AWAIT(has_converged(), FETCH_WAIT_MS / 10);
    }
}

/* Broker 3 keeps fetching after it has lost the controller. */
static void test_fenced_follower_is_not_proposed(void **state)
{
    (void)state;
    sim_partition(server(3)->node, server(CONTROLLER)->node, true);
    AWAIT(image_broker(server(1)->broker->image, 3)->fenced, 2 * SESSION_MS);
    int64_t requests =
        counters_of_request(server(CONTROLLER)->broker->env->counters, WIRE_ALTER_PARTITION)
            ->by_version[3];
    produce(0, 10, 100);
    run(LAG_MS);
    assert_int_equal(end_at(3), end_at(1));
    assert_int_equal(isr_count(0), 2);
    assert_int_equal(
        counters_of_request(server(CONTROLLER)->broker->env->counters, WIRE_ALTER_PARTITION)
            ->by_version[3],
        requests);
    sim_partition(server(3)->node, server(CONTROLLER)->node, false);
    AWAIT(has_converged(), 30000);
}

/* The controller may have added a proposed follower, so the high watermark must wait for it. */
static void test_acks_wait_for_maximal_isr(void **state)
{
    (void)state;
    sim_partition(server(1)->node, server(3)->node, true);
    produce(0, 1, 100);
    assert_int_equal(isr_count(0), 2);
    sim_partition(server(1)->node, server(CONTROLLER)->node, true);
    struct replica_fetch fetch = fetch_of(3, replica_at(1));
    replica_follower_fetch(replica_at(1), &fetch);
    assert_int_equal(produce_within(0, 3 * LAG_MS / 2), NO_RESPONSE);
    assert_int_equal(isr_count(0), 2);
    assert_int_equal(end_at(2), end_at(1));
}

static void test_stalled_follower_leaves_and_returns(void **state)
{
    (void)state;
    sim_node_stall(server(3)->node, INT64_C(1800) * LAG_MS);
    produce(0, 1, 100);
    assert_int_equal(total(1, METRIC_ISR_SHRINKS) > 0, true);
    /* The follower must catch up while the producer keeps writing. */
    for (int i = 0; isr_count(0) < BROKERS; i++) {
        assert_in_range(i, 0, 1000);
        produce(0, 1, 100);
    }
    AWAIT(has_converged(), 5000);
}

/* The leader's and the followers' syncs of 60 ms would take 120 ms in sequence. */
static void test_syncs_overlap(void **state)
{
    (void)state;
    run(1000); /* Until the journals exist, a commit needs two syncs. */

    for (int32_t id = 1; id <= BROKERS; id++) {
        slow_syncs(id, 60);
    }
    for (int i = 0; i < 5; i++) {
        assert_int_equal(produce_within(0, 95), KAFKA_NONE);
        run(300);
    }
}

static void test_unsynced_topics_do_not_wait_for_syncs(void **state)
{
    (void)state;
    create_topic("unsynced", 1, "flush.messages", "1000000");
    assert_int_equal(await_ack(send_record("unsynced", 0, 100), 1000), KAFKA_NONE);
    run(1000);
    slow_syncs(2, 200);
    slow_syncs(3, 200);
    for (int i = 0; i < 5; i++) {
        struct raw_conn *synced = send_record("t", 0, 100);
        run(20);
        assert_int_equal(await_ack(send_record("unsynced", 0, 100), 40), KAFKA_NONE);
        assert_int_equal(synced->received, 0);
        assert_int_equal(await_ack(synced, 1000), KAFKA_NONE);
    }
}

/* DeleteRecords completes once every live replica has advanced its log start offset. */
static void test_delete_records_waits_for_live_replicas(void **state)
{
    (void)state;
    produce(0, 9, 100);
    AWAIT(has_converged(), 1000);
    struct replica *leader = replica_at(1);
    int64_t offset = 11;
    assert_int_equal(replica_delete_records(leader, &offset), KAFKA_OFFSET_OUT_OF_RANGE);
    offset = 5;
    assert_int_equal(replica_delete_records(replica_at(3), &offset), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(replica_delete_records(leader, &offset), KAFKA_NONE);
    assert_int_equal(replica_low_watermark(leader), 0);
    /* The deletion wakes the followers' delayed fetches. */
    AWAIT(log_start(replica_log(replica_at(3))) == 5, FETCH_WAIT_MS / 5);
    AWAIT(replica_low_watermark(leader) == 5, FETCH_WAIT_MS + 100);
    /* The low watermark waits for a crashed follower until that follower is fenced. */
    crash(3, SIM_POWER_CUT);
    produce(0, 5, 100);
    offset = REPLICA_HIGH_WATERMARK;
    assert_int_equal(replica_delete_records(leader, &offset), KAFKA_NONE);
    assert_int_equal(offset, 15);
    AWAIT(replica_low_watermark(leader) == 15, 2 * SESSION_MS);
    assert_true(image_broker(server(1)->broker->image, 3)->fenced);
    /* The follower's log now ends before the leader's starts. */
    nodes_start(server(3));
    AWAIT(has_converged(), 10000);
    assert_int_equal(log_start(replica_log(replica_at(3))), 15);
}

/* Broker 1 keeps an uncommitted record, whose offset the next leader fills and then deletes. No
 * leader epoch shows the conflict, so broker 1 could serve its record if it were elected. */
static void test_log_below_leader_start_is_deleted_before_isr(void **state)
{
    (void)state;
    sim_partition(server(1)->node, server(2)->node, true);
    sim_partition(server(1)->node, server(3)->node, true);
    assert_int_equal(produce_within(0, 100), NO_RESPONSE);
    assert_int_equal(end_at(1), 2);
    crash(1, SIM_POWER_CUT);
    AWAIT(partition_of("t", 0)->leader == 2, 2 * SESSION_MS);
    run(100);
    produce(0, 1, 100);
    int64_t offset = 2;
    assert_int_equal(replica_delete_records(replica_at(2), &offset), KAFKA_NONE);

    sim_partition(server(1)->node, server(3)->node, false);
    nodes_start(server(1));
    AWAIT(!image_broker(server(2)->broker->image, 1)->fenced, 10000);
    struct replica_fetch fetch = fetch_of(1, replica_at(2));
    fetch.last_fetched_epoch = 0;
    assert_int_equal(fetch_error(replica_at(2), &fetch), KAFKA_NONE);
    run(200);
    assert_int_equal(isr_count(0), 2);

    sim_partition(server(1)->node, server(2)->node, false);
    AWAIT(isr_count(0) == BROKERS, 30000);
    assert_int_equal(log_start(replica_log(replica_at(1))), 2);
}

/* When a follower starts replicating another partition from the same leader, it resends its Fetch
 * request instead of waiting for the pending one to return. */
static void test_new_partition_restarts_fetch(void **state)
{
    (void)state;
    for (int i = 0; i < 5; i++) {
        const char *name = arena_printf(&arena, "new-%d", i);
        run(FETCH_WAIT_MS + 30);
        create_topic(name, 1, "min.insync.replicas", "3");
        run(20);
        assert_int_equal(await_ack(send_record(name, 0, 100), FETCH_WAIT_MS / 4), KAFKA_NONE);
    }
}

/* A leader loses power, and leads again long before its followers' old fetches time out. */
static void test_dead_fetch_is_not_waited_for(void **state)
{
    (void)state;
    crash(1, SIM_POWER_CUT);
    nodes_start(server(1));
    assert_true(nodes_await(server(1)));
    AWAIT(has_converged(), 2000);
    elect_preferred_leader();
    assert_int_equal(produce_within(0, FETCH_WAIT_MS / 2), KAFKA_NONE);
}

/* A broker that has missed records reports its lag, and rejoins the ISR under load. */
static void test_returning_broker_catches_up(void **state)
{
    (void)state;
    static const enum sim_crash kinds[] = {SIM_KILL, SIM_POWER, SIM_POWER_CUT};
    for (int i = 0; i < 3; i++) {
        crash(3, kinds[i]);
        produce(0, 40, 2000);
        assert_int_equal(isr_count(0), 2);
        nodes_start(server(3));
        AWAIT(replica_at(3) != NULL && replica_lag(replica_at(3)) > 0, 2 * SESSION_MS);
        assert_true(end_at(3) + replica_lag(replica_at(3)) <= end_at(1));
        for (int k = 0; isr_count(0) < BROKERS; k++) {
            assert_in_range(k, 0, 1000);
            produce(0, 1, 100);
        }
        AWAIT(has_converged(), 1000);
    }
}

/* Broker 3 restarts far behind on partition 1 and up to date on partition 0. The catch-up must not
 * delay the producers of partition 0, on a slow network or disk. */
static void check_latency_during_catch_up(int64_t bytes_per_ms, int64_t sync_ms, int64_t within_ms)
{
    crash(3, SIM_POWER);
    produce(1, sync_ms > 0 ? 600 : 200, 2900);
    nodes_start(server(3));
    AWAIT(replica_at(3) != NULL, 2 * SESSION_MS);
    sim_path_set(
        server(1)->node, server(3)->node,
        (struct sim_path){.delay_min_us = 100, .delay_max_us = 100, .bytes_per_ms = bytes_per_ms});
    slow_syncs(3, sync_ms);
    /* The window holds ten responses, as with the defaults, and not the whole backlog. */
    replicas_set_fetchers(server(3)->broker->replicas, 1, 30000);
    AWAIT(isr_count(0) == BROKERS, 5000);
    run(500);
    produce(0, 1, 100); /* A log's first commit after a start takes an extra sync. */
    for (int i = 0; i < 10; i++) {
        assert_int_equal(produce_within(0, within_ms), KAFKA_NONE);
    }
    assert_int_equal(isr_count(1), BROKERS - 1);
    AWAIT(has_converged(), 60000);
}

/* At 20 bytes/ms, a catch-up response of 3000 bytes takes 150 ms. */
static void test_catch_up_on_a_slow_network(void **state)
{
    (void)state;
    check_latency_during_catch_up(20, 0, 100);
}

static void test_catch_up_on_a_slow_disk(void **state)
{
    (void)state;
    check_latency_during_catch_up(0, 30, 70);
}

static void set_config(int8_t type, const char *name, const char *key, const char *value)
{
    struct incremental_alter_configs_request_config config = {wire_str(key), 0, wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        type, wire_str(name), {&config, 1}};
    const struct incremental_alter_configs_response *response =
        call(1, WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
             &(struct incremental_alter_configs_request){{&resource, 1}, false});
    assert_int_equal(response->responses.items[0].error_code, KAFKA_NONE);
}

/* Broker 3 restarts 40 kB behind with a quota of 2 kB/s, which ends when it is in sync. */
static void test_follower_throttle(void **state)
{
    (void)state;
    set_config(IMAGE_RESOURCE_TOPIC, "t", "follower.replication.throttled.replicas", "*");
    set_config(IMAGE_RESOURCE_BROKER, "3", "follower.replication.throttled.rate", "2000");
    crash(3, SIM_POWER);
    produce(0, 40, 1000);
    nodes_start(server(3));
    assert_true(nodes_await(server(3)));
    run(3000);
    assert_int_equal(isr_count(0), 2);
    AWAIT(has_converged(), 60000);
    run(100);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(await_ack(send_record("t", 0, 1000), 200), KAFKA_NONE);
    }
    assert_int_equal(isr_count(0), BROKERS);
    /* The quota is exceeded, but KIP-73 never delays an ISR member, also under a new leader. */
    crash(1, SIM_POWER);
    AWAIT(replica_check(replica_at(2), -1, true) == KAFKA_NONE, 2 * SESSION_MS);
    assert_int_equal(produce_within(0, 500), KAFKA_NONE);
    assert_int_equal(isr_count(0), BROKERS - 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(test_fetch_validation),
        TEST(test_isr_shrink_waits_for_metadata),
        TEST(test_high_watermark_propagates_when_idle),
        TEST(test_fenced_follower_is_not_proposed),
        TEST(test_acks_wait_for_maximal_isr),
        TEST(test_stalled_follower_leaves_and_returns),
        TEST(test_syncs_overlap),
        TEST(test_unsynced_topics_do_not_wait_for_syncs),
        TEST(test_delete_records_waits_for_live_replicas),
        TEST(test_log_below_leader_start_is_deleted_before_isr),
        TEST(test_new_partition_restarts_fetch),
        TEST(test_dead_fetch_is_not_waited_for),
        TEST(test_returning_broker_catches_up),
        TEST(test_catch_up_on_a_slow_network),
        TEST(test_catch_up_on_a_slow_disk),
        TEST(test_follower_throttle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
