/* Tests how soon, and when not, a cluster replaces a silent node. Nodes 1 to 3 are voters, all five
 * are brokers, and each leads one partition of topic "t", which has three replicas. */
#include "broker/controller/controller_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/update_features.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

enum { VOTERS = 3, NODES = 5, TARGET_MS = 3000, SESSION_MS = 9000, HEARTBEAT_MS = 2000 };

static struct one_broker *node(struct nodes *t, int32_t id)
{
    return &t->items[id - 1];
}

static void create_topic_with(struct nodes *t, const char *name, int16_t replicas, bool has_min_isr)
{
    struct arena arena = {0};
    struct create_topics_request_config min_isr = {.name = wire_str("min.insync.replicas"),
                                                   .value = wire_str("2")};
    struct create_topics_request_topic topic = {
        .name = wire_str(name),
        .num_partitions = NODES,
        .replication_factor = replicas,
        .configs = {.items = &min_isr, .count = has_min_isr}};
    struct create_topics_request request = {.topics = {.items = &topic, .count = 1},
                                            .timeout_ms = 5000};
    struct raw_conn *conn = raw_conn_new(node(t, 1));
    const struct create_topics_response *response =
        raw_conn_call(conn, WIRE_CREATE_TOPICS, 7, &request, &arena);
    assert_int_equal(response->topics.items[0].error_code, KAFKA_NONE);
    raw_conn_free(conn);
    arena_free(&arena);
}

static void create_topic(struct nodes *t, const char *name, int16_t replicas)
{
    create_topic_with(t, name, replicas, true);
}

/* Each setting is NULL or "KEY=VALUE". */
static struct nodes *cluster_with(uint64_t seed, const char *on_voters, const char *on_others)
{
    struct nodes *t = nodes_new(seed, "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093");
    for (int32_t id = 1; id <= NODES; id++) {
        nodes_add(t, id, id <= VOTERS ? "broker,controller" : "broker",
                  id <= VOTERS ? on_voters : on_others);
    }
    for (int32_t id = 1; id <= NODES; id++) {
        assert_true(nodes_await(node(t, id)));
    }
    create_topic(t, "t", 3);
    sim_run_for(t->sim, 1000 + (int64_t)rng_below(sim_rng(t->sim), 2000));
    return t;
}

static int32_t controller_id(struct nodes *t)
{
    return quorum_leader(node(t, 1)->broker->quorum);
}

static const struct image_partition *partition_at(struct nodes *t, int32_t via_id,
                                                  const char *topic, int32_t index)
{
    const struct image *image = node(t, via_id)->broker->image;
    return image_partition_of(image, &image_topic_by_name(image, topic)->id, index);
}

/* Counts the ISRs that contain broker `id` according to node `via_id`. */
static int isr_count(struct nodes *t, int32_t via_id, const char *topic, int32_t id)
{
    int count = 0;
    for (int32_t index = 0; index < NODES; index++) {
        count += ids_contain(partition_at(t, via_id, topic, index)->isr, id);
    }
    return count;
}

static void assert_replaced(struct nodes *t, int32_t id, bool is_replaced)
{
    for (int32_t via_id = 1; via_id <= NODES; via_id++) {
        if (via_id != id) {
            assert_int_equal(isr_count(t, via_id, "t", id) == 0, is_replaced);
        }
    }
}

/* Every partition of "t" must acknowledge a record within 200 ms. */
static void assert_writable(struct nodes *t, int32_t via_id)
{
    struct arena arena = {0};
    for (int32_t index = 0; index < NODES; index++) {
        struct raw_conn *conn = raw_conn_new(node(t, partition_at(t, via_id, "t", index)->leader));
        struct produce_request *request = new_produce_request(&arena, -1, 100);
        request->timeout_ms = 200;
        request->topic_data.items[0].partition_data.items[0].index = index;
        const struct produce_response *response =
            raw_conn_call(conn, WIRE_PRODUCE, 9, request, &arena);
        assert_int_equal(response->responses.items[0].partition_responses.items[0].error_code,
                         KAFKA_NONE);
        raw_conn_free(conn);
    }
    arena_free(&arena);
}

/* Returns a sum that grows with every change of a partition's or the quorum's leader or an ISR. */
static int64_t change_count(struct nodes *t)
{
    int64_t count = quorum_epoch(node(t, 1)->broker->quorum);
    for (int32_t index = 0; index < NODES; index++) {
        count += partition_at(t, 1, "t", index)->partition_epoch;
    }
    return count;
}

static void freeze(struct nodes *t, int32_t id, int64_t for_ms)
{
    sim_node_stall(node(t, id)->node, for_ms * 1000);
}

/* Many seeds, because split votes and slow leader discovery depend on the timing. */
static void test_silent_node_is_replaced_in_time(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 32; seed++) {
        struct nodes *t = cluster_with(seed, NULL, NULL);
        int32_t id = seed % 8 == 0 ? NODES : controller_id(t);
        id = seed % 8 == 1 ? id % VOTERS + 1 : id;
        assert_writable(t, 1);
        if (seed % 3 == 0) {
            sim_isolate(node(t, id)->node, true);
        } else {
            freeze(t, id, 60000);
        }
        sim_run_for(t->sim, 1500);
        assert_replaced(t, id, false);
        sim_run_for(t->sim, TARGET_MS - 1500 - 200);
        assert_replaced(t, id, true);
        assert_writable(t, id % NODES + 1);
        assert_false(image_broker(node(t, id % NODES + 1)->broker->image, id)->fenced);
        nodes_free(t);
    }
}

static void test_minimum_isr_waits_for_session(void **state)
{
    (void)state;
    struct nodes *t = cluster_with(1, NULL, NULL);
    create_topic(t, "pair", 2);
    sim_run_for(t->sim, 1000);
    freeze(t, NODES, 60000);
    sim_run_for(t->sim, SESSION_MS - HEARTBEAT_MS - 100);
    assert_replaced(t, NODES, true);
    assert_int_not_equal(isr_count(t, 1, "pair", NODES), 0);
    sim_run_for(t->sim, HEARTBEAT_MS + 500);
    assert_int_equal(isr_count(t, 1, "pair", NODES), 0);
    nodes_free(t);
}

/* Leaves the metadata as in a cluster that was upgraded from Kafka 3. */
static void remove_cluster_min_isr(struct nodes *t)
{
    enum { SAFE_DOWNGRADE = 2, OPERATION_DELETE = 1 };
    struct arena arena = {0};
    struct raw_conn *conn = raw_conn_new(node(t, 1));
    struct update_features_request_feature_update update = {
        .feature = wire_str("eligible.leader.replicas.version"), .upgrade_type = SAFE_DOWNGRADE};
    struct update_features_request downgrade = {.timeout_ms = 5000,
                                                .feature_updates = {.items = &update, .count = 1}};
    (void)raw_conn_call(conn, WIRE_UPDATE_FEATURES, 2, &downgrade, &arena);
    struct incremental_alter_configs_request_config config = {
        .name = wire_str("min.insync.replicas"), .config_operation = OPERATION_DELETE};
    struct incremental_alter_configs_request_resource cluster = {
        .resource_type = IMAGE_RESOURCE_BROKER,
        .resource_name = wire_str(""),
        .configs = {.items = &config, .count = 1}};
    struct incremental_alter_configs_request alter = {.resources = {.items = &cluster, .count = 1}};
    (void)raw_conn_call(conn, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, &alter, &arena);
    sim_run_for(t->sim, 1000);
    assert_null(image_config_value(node(t, 1)->broker->image, IMAGE_RESOURCE_BROKER, "",
                                   "min.insync.replicas"));
    raw_conn_free(conn);
    arena_free(&arena);
}

static void test_minimum_isr_in_brokers_files_is_kept(void **state)
{
    (void)state;
    struct nodes *t = cluster_with(1, NULL, "min.insync.replicas=2");
    remove_cluster_min_isr(t);
    create_topic_with(t, "pair", 2, false);
    sim_run_for(t->sim, HEARTBEAT_MS);
    freeze(t, NODES, 60000);
    sim_run_for(t->sim, SESSION_MS - HEARTBEAT_MS - 100);
    assert_replaced(t, NODES, true);
    /* Brokers 1 to 3 have the default of 1, and may shrink the ISRs of their own partitions. */
    bool keeps_leadership = false;
    for (int32_t index = 0; index < NODES; index++) {
        keeps_leadership = keeps_leadership || partition_at(t, 1, "pair", index)->leader == NODES;
    }
    assert_true(keeps_leadership);
    nodes_free(t);
}

static bool leads_any(struct nodes *t, int32_t via_id, int32_t id)
{
    return image_leads_any(node(t, via_id)->broker->image, id);
}

static void test_explicit_session_timeout_is_honoured(void **state)
{
    (void)state;
    static const char setting[] = "broker.session.timeout.ms=9000";
    for (int on_voters = 0; on_voters < 2; on_voters++) {
        struct nodes *t = cluster_with(2, on_voters ? setting : NULL, on_voters ? NULL : setting);
        freeze(t, NODES, 60000);
        sim_run_for(t->sim, SESSION_MS - HEARTBEAT_MS - 100);
        assert_true(leads_any(t, 1, NODES));
        sim_run_for(t->sim, HEARTBEAT_MS + 500);
        assert_replaced(t, NODES, true);
        nodes_free(t);
    }
}

static void test_longer_unresponsive_timeout_applies(void **state)
{
    (void)state;
    struct nodes *t = cluster_with(3, NULL, "broker.unresponsive.timeout.ms=5000");
    freeze(t, NODES, 60000);
    sim_run_for(t->sim, 4700);
    assert_true(leads_any(t, 1, NODES));
    sim_run_for(t->sim, 800);
    assert_replaced(t, NODES, true);
    nodes_free(t);
}

static void test_late_node_gets_longer_timeout(void **state)
{
    (void)state;
    for (int is_controller = 0; is_controller < 2; is_controller++) {
        struct nodes *t = cluster_with(4, NULL, NULL);
        int32_t id = is_controller ? controller_id(t) : NODES;
        int64_t before = change_count(t);
        freeze(t, id, 1400);
        sim_run_for(t->sim, 5000);
        freeze(t, id, 2500);
        sim_run_for(t->sim, 5000);
        assert_int_equal(change_count(t), before);
        nodes_free(t);
    }
}

/* The voter that was away is needed for the next election. */
static void test_outage_does_not_lengthen_timeouts(void **state)
{
    (void)state;
    for (int is_frozen = 0; is_frozen < 2; is_frozen++) {
        struct nodes *t = cluster_with(9, NULL, NULL);
        int32_t id = controller_id(t);
        int32_t voter = id % VOTERS + 1;
        if (is_frozen) {
            freeze(t, voter, 15000);
        } else {
            sim_isolate(node(t, voter)->node, true);
        }
        sim_run_for(t->sim, 15000);
        sim_isolate(node(t, voter)->node, false);
        sim_run_for(t->sim, 45000);
        assert_int_equal(controller_id(t), id);
        assert_replaced(t, voter, false);
        freeze(t, id, 60000);
        sim_run_for(t->sim, TARGET_MS);
        assert_replaced(t, id, true);
        nodes_free(t);
    }
}

static void test_pause_of_all_nodes_changes_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        struct nodes *t = cluster_with(seed, NULL, NULL);
        int64_t before = change_count(t);
        for (int32_t id = 1; id <= NODES; id++) {
            freeze(t, id, 12000 + (int64_t)rng_below(sim_rng(t->sim), 500));
        }
        sim_run_for(t->sim, 25000);
        assert_int_equal(change_count(t), before);
        nodes_free(t);
    }
}

/* The session timer is not moved by heartbeats, so it may be due before the detector's timer. */
static void test_stall_is_discounted_before_any_timer_fires(void **state)
{
    (void)state;
    struct nodes *t = nodes_new(5, "1@10.0.0.1:9093");
    for (int32_t id = 1; id <= NODES; id++) {
        assert_true(nodes_await(nodes_add(t, id, id == 1 ? "controller" : "broker", NULL)));
    }
    const struct broker *active = node(t, 1)->broker;
    sim_run_for(t->sim, 15000); /* The start appends records. */
    int64_t before = image_offset(active->image);
    for (int round = 0; round < 4; round++) {
        sim_run_for(t->sim,
                    active->controller->session_timer.node.key - env_now_ms(active->env) - 1);
        freeze(t, 1, SESSION_MS + 1000);
        sim_run_for(t->sim, 2 * SESSION_MS);
        assert_int_equal(image_offset(active->image), before);
    }
    nodes_free(t);
}

static void test_isolated_controller_replaces_no_broker(void **state)
{
    (void)state;
    struct nodes *t = nodes_new(5, "1@10.0.0.1:9093");
    for (int32_t id = 1; id <= NODES; id++) {
        assert_true(nodes_await(nodes_add(t, id, id == 1 ? "broker,controller" : "broker", NULL)));
    }
    create_topic(t, "t", 3);
    sim_run_for(t->sim, 1000);
    sim_isolate(node(t, 1)->node, true);
    sim_run_for(t->sim, 2800);
    /* Broker 1 may shrink the ISRs of its own partitions. */
    for (int32_t index = 0; index < NODES; index++) {
        const struct image_partition *partition = partition_at(t, 1, "t", index);
        assert_true(partition->replicas.ids[0] == 1 || partition->isr.count == 3);
    }
    sim_isolate(node(t, 1)->node, false);
    sim_run_for(t->sim, 10000);
    for (int32_t id = 2; id <= NODES; id++) {
        assert_true(leads_any(t, 1, id));
    }
    nodes_free(t);
}

/* The commit of the second topic takes longer than the fetch timeout and a session. */
static void test_slow_metadata_sync_changes_nothing(void **state)
{
    (void)state;
    struct nodes *t = cluster_with(6, NULL, NULL);
    int64_t before = change_count(t);
    struct arena arena = {0};
    struct create_topics_request_topic topic = {
        .name = wire_str("slow"), .num_partitions = 1, .replication_factor = 1};
    struct create_topics_request request = {.topics = {.items = &topic, .count = 1},
                                            .timeout_ms = 30000};
    for (int32_t id = 1; id <= VOTERS; id++) {
        int64_t sync_us = id == controller_id(t) ? 1000 : 4500000;
        sim_disk_latency(node(t, id)->node, SIM_SYNC,
                         (struct sim_latency){.min_us = sync_us, .max_us = sync_us});
    }
    struct raw_conn *conn = raw_conn_new(node(t, NODES));
    raw_conn_send(conn, WIRE_CREATE_TOPICS, 7, &request);
    sim_run_for(t->sim, 4000);
    assert_null(image_topic_by_name(node(t, NODES)->broker->image, "slow"));
    for (int32_t id = 1; id <= NODES; id++) {
        const struct broker *broker = node(t, id)->broker;
        assert_in_range(env_now_ms(broker->env) - broker->registration.heartbeat_ms, 0,
                        HEARTBEAT_MS + 100);
        assert_true(id > VOTERS || quorum_role(broker->quorum) >= QUORUM_LEADER);
    }
    sim_run_for(t->sim, 10000);
    assert_int_equal(change_count(t), before);
    raw_conn_free(conn);
    arena_free(&arena);
    nodes_free(t);
}

static void test_slow_network_changes_nothing(void **state)
{
    (void)state;
    struct nodes *t = cluster_with(7, NULL, NULL);
    int64_t before = change_count(t);
    for (int from = 0; from < NODES * NODES; from++) {
        sim_path_set(t->items[from / NODES].node, t->items[from % NODES].node,
                     (struct sim_path){.delay_min_us = 50000, .delay_max_us = 450000});
    }
    sim_run_for(t->sim, 60000);
    assert_int_equal(change_count(t), before);
    nodes_free(t);
}

/* A replaced leader must turn its producers away about when its successor starts to serve them. */
static void test_isolated_leader_follows_short_timeout(void **state)
{
    (void)state;
    for (int is_controller = 0; is_controller < 2; is_controller++) {
        struct nodes *t = cluster_with(8, NULL, NULL);
        int32_t id = is_controller ? controller_id(t) : NODES;
        int32_t index = 0;
        while (partition_at(t, id, "t", index)->leader != id) {
            index++;
        }
        struct broker *broker = node(t, id)->broker;
        struct uuid topic_id = image_topic_by_name(broker->image, "t")->id;
        sim_isolate(node(t, id)->node, true);
        sim_run_for(t->sim, 1000);
        assert_false(replicas_should_redirect(broker->replicas, &topic_id, index));
        sim_run_for(t->sim, TARGET_MS - 1000 + 100);
        assert_true(replicas_should_redirect(broker->replicas, &topic_id, index));
        nodes_free(t);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_silent_node_is_replaced_in_time)),
        cmocka_unit_test(test_minimum_isr_waits_for_session),
        cmocka_unit_test(test_minimum_isr_in_brokers_files_is_kept),
        cmocka_unit_test(test_explicit_session_timeout_is_honoured),
        cmocka_unit_test(test_longer_unresponsive_timeout_applies),
        cmocka_unit_test(test_late_node_gets_longer_timeout),
        SLOW_TEST(cmocka_unit_test(test_outage_does_not_lengthen_timeouts)),
        SLOW_TEST(cmocka_unit_test(test_pause_of_all_nodes_changes_nothing)),
        SLOW_TEST(cmocka_unit_test(test_stall_is_discounted_before_any_timer_fires)),
        cmocka_unit_test(test_isolated_controller_replaces_no_broker),
        cmocka_unit_test(test_slow_metadata_sync_changes_nothing),
        SLOW_TEST(cmocka_unit_test(test_slow_network_changes_nothing)),
        cmocka_unit_test(test_isolated_leader_follows_short_timeout),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
