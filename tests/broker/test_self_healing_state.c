/* The stored tables, settings, disk reports, cordons and throttle that self-healing relies on, with
 * brokers 1 to 3 and a dedicated controller. The tests write the rows themselves. They first
 * register a broker without self-healing, so that the controller makes no decisions of its own. */
#include "broker/config/self_healing_config.h"
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/controller_internal.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/owned_moves.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/partition_change_record.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/messages/unregister_broker_record.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"
#include "tests/unit/metadata/record_builders.h"

enum { BROKERS = 3, CONTROLLER = 4, OLD_BROKER = 9, HEARTBEAT_MS = 500 };
enum { RATE = 20000, RECORD_BYTES = 930, BATCH_BYTES = 1000 };

static struct nodes *nodes;
static struct arena arena;
static struct record_list records;

#define AWAIT(condition, within_ms)                                                                \
    for (int64_t waited_ms = 0; !(condition); waited_ms++, sim_run_for(nodes->sim, 1))             \
    assert_in_range(waited_ms, 0, within_ms)

static struct broker *node(int32_t id)
{
    return nodes->items[id - 1].broker;
}

static struct controller *controller(void)
{
    return node(CONTROLLER)->controller;
}

static const struct image *image(void)
{
    return node(CONTROLLER)->image;
}

static int64_t now_ms(void)
{
    return env_now_ms(node(CONTROLLER)->env);
}

static const struct image_topic *topic(void)
{
    return image_topic_by_name(image(), "t");
}

static void commit(void)
{
    tasks_finish(controller());
    assert_int_equal(controller_append(controller(), &records, true), ERR_NONE);
    record_list_truncate(&records, 0);
    AWAIT(image_offset(image()) == image_offset(controller_image(controller())), 1000);
}

static void *call(int32_t id, int16_t key, int16_t version, const void *request)
{
    struct raw_conn *c = raw_conn_new(&nodes->items[id - 1]);
    raw_conn_send(c, key, version, request);
    AWAIT(c->received > 0, 10000);
    void *response = raw_conn_receive(c, key, version, c->next_id - 1, &arena);
    env_close(sim_node_env(nodes->client), c->conn, false);
    c->closed = true; /* Closing it in raw_conn_free() would take time. */
    raw_conn_free(c);
    return response;
}

static int16_t set_config(const char *broker, const char *key, const char *value)
{
    struct incremental_alter_configs_request_config config = {wire_str(key), 0, wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        IMAGE_RESOURCE_BROKER, wire_str(broker), {&config, 1}};
    const struct incremental_alter_configs_response *response =
        call(1, WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
             &(struct incremental_alter_configs_request){{&resource, 1}, false});
    return response->responses.items[0].error_code;
}

static int16_t create(struct create_topics_request_topic wanted)
{
    const struct create_topics_response *response =
        call(1, WIRE_CREATE_TOPICS, 7, &(struct create_topics_request){{&wanted, 1}, 5000, false});
    return response->topics.items[0].error_code;
}

/* Creates topic "t", whose partitions alternate between brokers 1 to `broker_count`. */
static int16_t create_on(int32_t count, int32_t broker_count)
{
    static int32_t ids[] = {1, 2, 3};
    struct create_topics_request_assignment *items =
        arena_array(&arena, (size_t)count, sizeof *items);
    for (int32_t i = 0; i < count; i++) {
        items[i] = (struct create_topics_request_assignment){i, {&ids[i % broker_count], 1}};
    }
    int16_t error = create((struct create_topics_request_topic){.name = wire_str("t"),
                                                                .num_partitions = -1,
                                                                .replication_factor = -1,
                                                                .assignments = {items, count}});
    sim_run_for(nodes->sim, 2000);
    return error;
}

/* Returns the latency of a record with acks=all, in milliseconds. */
static int64_t produce(int32_t index, size_t bytes)
{
    int64_t start_ms = now_ms();
    struct produce_request *request = new_produce_request(&arena, -1, bytes);
    request->topic_data.items[0].partition_data.items[0].index = index;
    const struct produce_response *response =
        call(topic()->partitions[index]->leader, WIRE_PRODUCE, 9, request);
    assert_int_equal(response->responses.items[0].partition_responses.items[0].error_code,
                     KAFKA_NONE);
    return now_ms() - start_ms;
}

static void fill_topic(int32_t count, int32_t broker_count, int32_t bytes_each)
{
    assert_int_equal(create_on(count, broker_count), KAFKA_NONE);
    for (int32_t i = 0; i < count * (bytes_each / BATCH_BYTES); i++) {
        produce(i % count, RECORD_BYTES);
    }
}

/* Adds the row of a move that gives the partition a second replica. */
static void put_move(int32_t index, int32_t to, int64_t rate)
{
    struct owned_move move = {.topic_id = topic()->id,
                              .partition = index,
                              .trigger = HEALING_REBALANCE,
                              .broker_id = -1,
                              .bytes_per_second = rate,
                              .target = {topic()->partitions[index]->leader, to},
                              .target_count = 2};
    owned_move_put(&records, &move);
}

static void put_reassignment(int32_t index, int32_t to)
{
    const struct image_partition *partition = topic()->partitions[index];
    int32_t replicas[] = {partition->leader, to};
    struct uuid dirs[] = {partition->directories[0], image_broker(image(), to)->log_dirs[0]};
    struct partition_change_record record;
    wire_defaults(&wire_partition_change_record, &record);
    record.topic_id = topic()->id;
    record.partition_id = index;
    record.replicas.items = replicas;
    record.directories.items = dirs;
    record.replicas.count = record.directories.count = 2;
    record.adding_replicas.items = &replicas[1];
    record.adding_replicas.count = 1;
    record_list_add(&records, RECORD_PARTITION_CHANGE, 2, &record);
}

static void start_move(int32_t index, int32_t to, int64_t rate)
{
    put_move(index, to, rate);
    put_reassignment(index, to);
    commit();
}

static int32_t count_moving(void)
{
    int32_t count = 0;
    for (int32_t i = 0; i < topic()->partition_count; i++) {
        count += topic()->partitions[i]->adding.count;
    }
    return count;
}

/* Asserts that the moves end after `expected_ms`, within 3 %. */
static void assert_duration(int64_t start_ms, int64_t expected_ms)
{
    AWAIT(count_moving() == 0, 2 * expected_ms);
    assert_in_range(now_ms() - start_ms, expected_ms * 97 / 100, expected_ms * 103 / 100);
}

/* Returns what the controller would find with that image, if it were node `own_id`. */
static int32_t find_kafka_node(struct image *in, int32_t own_id)
{
    return mixed_cluster_find_kafka_node(&(struct controller){
        .image = in, .writer = controller()->writer, .config.node_id = own_id});
}

static int set_up(void **state)
{
    (void)state;
    nodes = nodes_new(1, "4@10.0.0.4:9093");
    for (int32_t id = 1; id <= CONTROLLER; id++) {
        nodes_add(nodes, id, id == CONTROLLER ? "controller" : "broker",
                  "broker.heartbeat.interval.ms=500\nlog.retention.ms=-1\n"
                  "self.healing.max.bytes.per.second=20000");
    }
    for (int32_t id = 1; id <= BROKERS; id++) {
        assert_true(nodes_await(&nodes->items[id - 1]));
    }
    AWAIT(find_kafka_node(controller()->image, 1) == -1, 5000);
    put_broker(&records, OLD_BROKER, 1);
    commit();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    nodes_free(nodes);
    arena_free(&arena);
    record_list_free(&records);
    return 0;
}

static void test_mixed_cluster(void **state)
{
    (void)state;
    nodes_kill(&nodes->items[CONTROLLER - 1]);
    nodes_start(&nodes->items[CONTROLLER - 1]);
    sim_run_for(nodes->sim, 5000);
    assert_true(image_broker(image(), OLD_BROKER)->fenced);
    assert_int_equal(find_kafka_node(controller()->image, CONTROLLER), OLD_BROKER);

    struct image *empty = image_new();
    assert_int_equal(find_kafka_node(empty, 1), CONTROLLER);
    assert_int_equal(find_kafka_node(empty, CONTROLLER), -1);
    image_free(empty);
}

static void test_private_feature_is_not_advertised(void **state)
{
    (void)state;
    struct api_versions_request *request = request_new(WIRE_API_VERSIONS, &arena);
    request->client_software_name = wire_str("barnabas");
    request->client_software_version = wire_str("1");
    const struct api_versions_response *response = call(1, WIRE_API_VERSIONS, 4, request);
    assert_true(response->supported_features.count > 0);
    for (int32_t i = 0; i < response->supported_features.count; i++) {
        assert_false(wire_str_is(response->supported_features.items[i].name, BARNABAS_FEATURE));
    }
}

static enum err load_record(void *to, const void *record, size_t size_bytes)
{
    struct err_text text;
    return image_apply_record(to, NULL, record, size_bytes, image_offset(to) + 1, 1, 0, &text);
}

static void test_rows_are_not_configs(void **state)
{
    (void)state;
    struct image *before = image_clone(image());
    stored_table_put_text(&records, STORED_CLUSTER, "log.retention.ms", "x");
    stored_table_put_text(&records, STORED_CLUSTER, "", "");
    stored_table_delete(&records, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER);
    commit();
    assert_int_equal(image_configs_count(image()), image_configs_count(before));
    assert_non_null(stored_table_find(before, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER));
    assert_int_equal(stored_table_room(image(), STORED_CLUSTER) + 1,
                     stored_table_room(before, STORED_CLUSTER));
    image_free(before);

    assert_int_equal(set_config("-1000", "log.retention.ms", "2"), KAFKA_INVALID_REQUEST);
    struct alter_configs_request_resource emptied = {.resource_type = IMAGE_RESOURCE_BROKER,
                                                     .resource_name = wire_str("-1000")};
    const struct alter_configs_response *altered =
        call(1, WIRE_ALTER_CONFIGS, 2, &(struct alter_configs_request){{&emptied, 1}, false});
    assert_int_equal(altered->responses.items[0].error_code, KAFKA_INVALID_REQUEST);
    struct describe_configs_request_resource read = {
        IMAGE_RESOURCE_BROKER, wire_str("-1000"), {NULL, -1}};
    const struct describe_configs_response *described = call(
        1, WIRE_DESCRIBE_CONFIGS, 4, &(struct describe_configs_request){.resources = {&read, 1}});
    assert_int_equal(described->results.items[0].error_code, KAFKA_INVALID_REQUEST);

    struct image *snapshot = image_new();
    assert_int_equal(image_write(image(), load_record, snapshot), ERR_NONE);
    assert_non_null(stored_table_find(snapshot, STORED_CLUSTER, ""));
    assert_string_equal(stored_table_find(snapshot, STORED_CLUSTER, "log.retention.ms")->text, "x");
    assert_null(stored_table_find(snapshot, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER));
    image_free(snapshot);
}

/* Registers a new broker whose private feature has `level`, or that lacks it if `level` is 0. */
static int16_t register_with_level(int32_t id, int16_t level, bool is_kafka)
{
    struct broker_registration_request *request = request_new(WIRE_BROKER_REGISTRATION, &arena);
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    __auto_type out = ITEMS_NEW(&arena, request->features, count + (level > 0));
    FOR_EACH(in, features, count) {
        *out++ = (__typeof__(*out)){wire_str(in->name),
                                    is_kafka ? kafka_min_level(in->min) : in->min, in->max};
    }
    if (level > 0) {
        *out = (__typeof__(*out)){wire_str(BARNABAS_FEATURE), 0, level};
    }
    request->broker_id = id;
    request->cluster_id = wire_str(controller()->config.cluster_id);
    request->incarnation_id = uuid_from_number(1000 + (uint64_t)id);
    *ITEMS_NEW(&arena, request->log_dirs, 1) = uuid_from_number(2000 + (uint64_t)id);
    ITEMS_NEW(&arena, request->listeners, 1)->name = wire_str("PLAINTEXT");
    struct raw_conn *c = raw_conn_new_at(&nodes->items[CONTROLLER - 1], 9093);
    const struct broker_registration_response *response =
        raw_conn_call(c, WIRE_BROKER_REGISTRATION, 4, request, &arena);
    raw_conn_free(c);
    return response->error_code;
}

static void test_obsolete_releases_cannot_register(void **state)
{
    (void)state;
    assert_int_equal(register_with_level(10, 0, false), KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(register_with_level(11, BARNABAS_LEVEL_OLDEST - 1, false),
                     KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(register_with_level(12, BARNABAS_LEVEL_OLDEST, false), KAFKA_NONE);
    assert_int_equal(register_with_level(13, 0, true), KAFKA_NONE);
}

static void test_settings(void **state)
{
    (void)state;
    const struct broker_settings *settings = node(CONTROLLER)->settings;
    struct self_healing_config config = self_healing_config_resolve(settings, true);
    assert_int_equal(config.modes[HEALING_REBUILD], HEALING_MODE_AUTO);
    assert_true(config.modes[HEALING_RACK] == HEALING_MODE_PROPOSE &&
                config.modes[HEALING_DISK] == HEALING_MODE_PROPOSE &&
                config.modes[HEALING_FILL] == HEALING_MODE_PROPOSE);
    assert_int_equal(self_healing_config_resolve(settings, false).modes[HEALING_REBUILD],
                     HEALING_MODE_PROPOSE);
    assert_int_equal(set_config("", "self.healing.rebuild.mode", "on"), KAFKA_INVALID_REQUEST);
    assert_int_equal(set_config("", "self.healing.rebuild.mode", ""), KAFKA_INVALID_REQUEST);
    assert_int_equal(set_config("1", "self.healing.rebuild.mode", "off"), KAFKA_INVALID_REQUEST);
    assert_int_equal(set_config("", "self.healing.max.bytes.per.second", "0"),
                     KAFKA_INVALID_REQUEST);
    assert_int_equal(set_config("", "self.healing.rebuild.mode", "off"), KAFKA_NONE);
    assert_int_equal(self_healing_config_resolve(settings, true).modes[HEALING_REBUILD],
                     HEALING_MODE_OFF);
}

static void test_sizes_are_collected_in_slices(void **state)
{
    (void)state;
    enum { COUNT = DISK_USAGE_LIST_MAX + 10 };
    struct disk_usage *usage = &controller()->disk_usage;
    struct replica_sizes sizes;
    fill_topic(COUNT, 1, 0);
    produce(COUNT - 1, RECORD_BYTES);
    for (int round = 0; round < 2; round++) {
        assert_false(disk_usage_take_sizes(usage, image(), &sizes));
        disk_usage_collect_sizes(usage);
        AWAIT(disk_usage_take_sizes(usage, image(), &sizes), HEARTBEAT_MS + 100);
        replica_sizes_sort(&sizes);
        assert_int_equal(sizes.count, COUNT);
        assert_int_equal(replica_sizes_find(&sizes, &topic()->id, COUNT - 1), BATCH_BYTES);
        assert_int_equal(replica_sizes_find(&sizes, &topic()->id, 0), 0);
        assert_int_equal(replica_sizes_find(&sizes, &topic()->id, COUNT), -1);
        replica_sizes_free(&sizes);
    }
}

static void test_heartbeats_report_space_and_progress(void **state)
{
    (void)state;
    fill_topic(1, 1, 4 * RATE);
    start_move(0, 2, 0);
    sim_run_for(nodes->sim, 2000);
    struct image_broker broker = *image_broker(image(), 2);
    const struct broker_usage *usage = disk_usage_of(&controller()->disk_usage, &broker);
    assert_in_range(replica_sizes_find(&usage->moving, &topic()->id, 0), RATE, 3 * RATE);
    assert_int_equal(usage->dir_count, 1);
    assert_in_range(usage->dirs[0].account.free_bytes, 1,
                    usage->dirs[0].account.total_bytes - RATE);
    broker.epoch++;
    assert_null(disk_usage_of(&controller()->disk_usage, &broker));
}

static void test_drained_broker_gets_no_replicas(void **state)
{
    (void)state;
    nodes_kill(&nodes->items[2]); /* Without heartbeats, only the row excludes it. */
    stored_table_put_text(&records, STORED_DRAINS, "3", "");
    commit();
    assert_int_equal(create_on(3, 3), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    struct create_topics_request_topic wanted = {
        .name = wire_str("t"), .num_partitions = 6, .replication_factor = 4};
    assert_int_equal(create(wanted), KAFKA_INVALID_REPLICATION_FACTOR);
    wanted.replication_factor = 3;
    assert_int_equal(create(wanted), KAFKA_NONE);
    for (int32_t i = 0; i < topic()->partition_count; i++) {
        assert_false(ids_contain(topic()->partitions[i]->replicas, 3));
    }
    struct alter_partition_reassignments_request_partition partition = {0,
                                                                        {(int32_t[]){1, 2, 3}, 3}};
    struct alter_partition_reassignments_request_topic moved = {wire_str("t"), {&partition, 1}};
    const struct alter_partition_reassignments_response *response = call(
        1, WIRE_ALTER_PARTITION_REASSIGNMENTS, 1,
        &(struct alter_partition_reassignments_request){.timeout_ms = 5000, .topics = {&moved, 1}});
    assert_int_equal(response->responses.items[0].partitions.items[0].error_code,
                     KAFKA_INVALID_REPLICA_ASSIGNMENT);
}

static bool is_described_as_cordoned(int32_t id)
{
    const struct describe_log_dirs_response *response =
        call(id, WIRE_DESCRIBE_LOG_DIRS, 5, request_new(WIRE_DESCRIBE_LOG_DIRS, &arena));
    return response->results.items[0].is_cordoned;
}

static void test_cancelled_drain_keeps_operators_cordon(void **state)
{
    (void)state;
    assert_int_equal(set_config("1", "cordoned.log.dirs", "*"), KAFKA_NONE);
    stored_table_put_text(&records, STORED_DRAINS, "1", "");
    stored_table_put_text(&records, STORED_DRAINS, "2", "");
    commit();
    sim_run_for(nodes->sim, HEARTBEAT_MS + 100);
    assert_true(is_described_as_cordoned(2));
    for (int32_t id = 1; id <= 2; id++) {
        stored_table_delete(&records, STORED_DRAINS, id == 1 ? "1" : "2");
        cordons_lift_drain(image(), &controller()->disk_usage, id, &records);
        commit();
        assert_int_equal(cordons_exclude_broker(image(), image_broker(image(), id)), id == 1);
        sim_run_for(nodes->sim, HEARTBEAT_MS + 100);
        assert_int_equal(is_described_as_cordoned(id), id == 1);
    }
}

static void test_rate_into_a_broker(void **state)
{
    (void)state;
    fill_topic(2, 2, 5 * RATE);
    start_move(0, 3, 0);
    start_move(1, 3, 0);
    assert_duration(now_ms(), 10000);
}

static void test_rate_out_of_a_broker(void **state)
{
    (void)state;
    fill_topic(2, 1, 5 * RATE);
    start_move(0, 2, 0);
    start_move(1, 3, 0);
    int64_t start_ms = now_ms();
    sim_run_for(nodes->sim, 8000);
    assert_int_equal(count_moving(), 2); /* The followers share the rate. */
    assert_duration(start_ms, 10000);
}

static void test_rate_of_many_small_moves(void **state)
{
    (void)state;
    fill_topic(100, 2, RATE / 10);
    int64_t start_ms = now_ms();
    for (int32_t i = 0; i < 100; i++) {
        AWAIT(count_moving() < 4, 2000);
        start_move(i, 3, 0);
    }
    assert_duration(start_ms, 10000);
}

static void test_different_rates_do_not_add_up(void **state)
{
    (void)state;
    fill_topic(2, 2, 5 * RATE);
    start_move(0, 3, 0);
    start_move(1, 3, RATE * 3 / 4);
    assert_duration(now_ms(), 10000);
}

static void test_changed_rate_applies_to_running_moves(void **state)
{
    (void)state;
    fill_topic(2, 1, RATE);
    assert_int_equal(set_config("", "self.healing.max.bytes.per.second", "1"), KAFKA_NONE);
    start_move(0, 2, 0);
    start_move(1, 2, 2);
    sim_run_for(nodes->sim, 5000);
    assert_int_equal(count_moving(), 2);
    assert_int_equal(set_config("", "self.healing.max.bytes.per.second", "1000000"), KAFKA_NONE);
    AWAIT(count_moving() == 1, 1000);
    put_move(1, 2, INT64_MAX);
    commit();
    AWAIT(count_moving() == 0, 1000);
}

/* Partition 1 has the row of a move that an operator has redirected. */
static void test_other_followers_are_not_delayed(void **state)
{
    (void)state;
    fill_topic(2, 1, RATE);
    start_move(0, 2, 1);
    sim_run_for(nodes->sim, 1000);
    put_move(1, 3, 1);
    put_reassignment(1, 2);
    commit();
    AWAIT(count_moving() == 1, 200);
    for (int i = 0; i < 50; i++) {
        assert_in_range(produce(i % 2, RECORD_BYTES), 0, 50);
    }
}

/* Partition 0 catches up while large batches of partition 1 exhaust both brokers' rates. The
 * controller's slow disk prolongs the time in which the follower is about to join the ISR. */
static void test_producers_do_not_wait_for_a_move(void **state)
{
    (void)state;
    fill_topic(2, 1, RATE);
    for (int i = 0; i < 100; i++) {
        produce(1, RATE / 4);
    }
    start_move(0, 2, 0);
    start_move(1, 2, 0);
    sim_disk_latency(nodes->items[CONTROLLER - 1].node, SIM_SYNC,
                     (struct sim_latency){.min_us = 900000, .max_us = 900000});
    for (int i = 0; topic()->partitions[0]->adding.count > 0; i++) {
        assert_in_range(i, 0, 300);
        assert_in_range(produce(0, 1), 0, 50);
        sim_run_for(nodes->sim, 50);
    }
    assert_int_equal(count_moving(), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(test_mixed_cluster),
        TEST(test_private_feature_is_not_advertised),
        TEST(test_rows_are_not_configs),
        TEST(test_obsolete_releases_cannot_register),
        TEST(test_settings),
        TEST(test_sizes_are_collected_in_slices),
        TEST(test_heartbeats_report_space_and_progress),
        TEST(test_drained_broker_gets_no_replicas),
        TEST(test_cancelled_drain_keeps_operators_cordon),
        TEST(test_rate_into_a_broker),
        TEST(test_rate_out_of_a_broker),
        SLOW_TEST(TEST(test_rate_of_many_small_moves)),
        TEST(test_different_rates_do_not_add_up),
        TEST(test_changed_rate_applies_to_running_moves),
        TEST(test_other_followers_are_not_delayed),
        TEST(test_producers_do_not_wait_for_a_move),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
