/* The default replication factor and minimum ISR, and the growth of topics with their cluster, on
 * simulated nodes. Node 0 is a dedicated controller, and the brokers have ids from 1. Apache Kafka
 * 4.4.0 gives a topic one replica and a minimum of one, and never adds replicas by itself. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/release_level.h"
#include "broker/metadata/replication_defaults.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/partition_change_record.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/unregister_broker.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

enum { DEFAULT = -1, SET = 0, DELETE = 1, SETTLE_MS = 20000 };

#define OFFSETS      "__consumer_offsets"
#define TRANSACTIONS "__transaction_state"

static struct nodes *nodes;
static struct arena arena;

static struct one_broker *node(int32_t id)
{
    return &nodes->items[id];
}

static const struct image *image(void)
{
    return node(0)->broker->image;
}

static const struct image_topic *topic_of(const char *name)
{
    const struct image_topic *topic = image_topic_by_name(image(), name);
    assert_non_null(topic);
    return topic;
}

static const struct image_partition *partition(void)
{
    return topic_of("t")->partitions[0];
}

static void run(int64_t for_ms)
{
    sim_run_for(nodes->sim, for_ms);
}

#define AWAIT(condition)                                                                           \
    for (int waited_ms = 0; !(condition); waited_ms += 100) {                                      \
        assert_true(waited_ms < 120000);                                                           \
        run(100);                                                                                  \
    }

/* The response stays valid until the next call. */
static const void *call_at(int32_t id, int16_t key, int16_t version, const void *request)
{
    static struct raw_conn *conn;
    if (conn != NULL) {
        raw_conn_free(conn);
    }
    conn = request != NULL ? raw_conn_new(node(id)) : NULL;
    const void *response = conn != NULL ? raw_conn_call(conn, key, version, request, &arena) : NULL;
    run(50);
    return response;
}

static const void *call(int16_t key, int16_t version, const void *request)
{
    return call_at(1, key, version, request);
}

static void add_brokers(int count, const char *settings)
{
    for (int i = 0; i < count; i++) {
        assert_true(nodes_await(nodes_add(nodes, nodes->count, "broker", settings)));
    }
}

static void start(int broker_count, const char *controller_settings, const char *broker_settings)
{
    nodes = nodes_new(1, "0@10.0.0.1:9093");
    nodes_add(nodes, 0, "controller", controller_settings);
    add_brokers(broker_count, broker_settings);
    run(500);
}

static int stop(void **state)
{
    (void)state;
    call_at(0, 0, 0, NULL);
    nodes_free(nodes);
    arena_free(&arena);
    return 0;
}

static void restart_with(int32_t id, const char *settings)
{
    nodes_kill(node(id));
    nodes_configure(
        node(id), id, id == 0 ? "controller" : "broker",
        arena_printf(&arena, "controller.quorum.voters=%s\n%s", nodes->voters, settings));
    nodes_start(node(id));
    assert_true(nodes_await(node(id)));
    run(1000);
}

static void kill_broker(int32_t id)
{
    nodes_kill(node(id));
    AWAIT(image_broker(image(), id)->fenced);
    run(500);
}

/* `min_isr` is NULL for none. */
static const struct create_topics_response_topic *try_create(const char *name, int16_t factor,
                                                             const char *min_isr)
{
    struct create_topics_request_config config = {wire_str(MIN_ISR_CONFIG), wire_str(min_isr)};
    struct create_topics_request_topic topic = {.name = wire_str(name),
                                                .num_partitions = 2,
                                                .replication_factor = factor,
                                                .configs = {&config, min_isr != NULL}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 5000};
    const struct create_topics_response *response = call(WIRE_CREATE_TOPICS, 7, &request);
    return response->topics.items;
}

static void create(const char *name, int16_t factor, const char *min_isr)
{
    assert_int_equal(try_create(name, factor, min_isr)->error_code, KAFKA_NONE);
}

static void create_internal_topics(void)
{
    for (int8_t type = 0; type < 2; type++) {
        struct find_coordinator_request request = {.key = wire_str("key"), .key_type = type};
        call(WIRE_FIND_COORDINATOR, 2, &request);
    }
    run(500);
}

static enum kafka_error try_min_isr(enum image_resource type, const char *name, const char *value)
{
    struct incremental_alter_configs_request_config config = {
        wire_str(MIN_ISR_CONFIG), value != NULL ? SET : DELETE, wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        (int8_t)type, wire_str(name), {&config, 1}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    const struct incremental_alter_configs_response *response =
        call(WIRE_INCREMENTAL_ALTER_CONFIGS, 1, &request);
    return response->responses.items[0].error_code;
}

static void alter_min_isr(enum image_resource type, const char *name, const char *value)
{
    assert_int_equal(try_min_isr(type, name, value), KAFKA_NONE);
}

static void replace_configs(enum image_resource type, const char *name,
                            struct alter_configs_request_config *configs, int32_t count)
{
    struct alter_configs_request_resource resource = {
        (int8_t)type, wire_str(name), {configs, count}};
    struct alter_configs_request request = {.resources = {&resource, 1}};
    const struct alter_configs_response *response = call(WIRE_ALTER_CONFIGS, 2, &request);
    assert_int_equal(response->responses.items[0].error_code, KAFKA_NONE);
}

/* `digits` has one for each broker. */
static void reassign(const char *name, int32_t index, const char *digits)
{
    int32_t ids[TEST_NODES_MAX];
    struct alter_partition_reassignments_request_partition entry = {index, {ids, 0}};
    for (; *digits != '\0'; digits++) {
        ids[entry.replicas.count++] = *digits - '0';
    }
    struct alter_partition_reassignments_request_topic topic = {wire_str(name), {&entry, 1}};
    struct alter_partition_reassignments_request request = {
        .timeout_ms = 5000, .allow_replication_factor_change = true, .topics = {&topic, 1}};
    const struct alter_partition_reassignments_response *response =
        call(WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, &request);
    assert_int_equal(response->responses.items[0].partitions.items[0].error_code, KAFKA_NONE);
}

static void add_policy(const char *prefix, const char *name, const char *value)
{
    struct alter_policies_request_rule rule = {wire_str(prefix), wire_str(name), wire_str(value)};
    const struct alter_policies_response *response =
        call(WIRE_ALTER_POLICIES, 0, &(struct alter_policies_request){.rules = {&rule, 1}});
    assert_int_equal(response->error_code, KAFKA_NONE);
}

static enum kafka_error alter_healing(enum healing_operation operation)
{
    struct alter_self_healing_request request = {.operation = (int8_t)operation,
                                                 .trigger = HEALING_GROW};
    const struct alter_self_healing_response *response = call(WIRE_ALTER_SELF_HEALING, 0, &request);
    return response->error_code;
}

static bool is_growth_listed(void)
{
    const struct describe_self_healing_response *response =
        call(WIRE_DESCRIBE_SELF_HEALING, 0, &(struct describe_self_healing_request){0});
    return ARRAY_ANY(goal, response->goals.items, response->goals.count,
                     goal->trigger == HEALING_GROW);
}

static const struct describe_configs_response_config *describe(enum image_resource type,
                                                               const char *name, const char *key)
{
    struct wire_str wanted = wire_str(key);
    struct describe_configs_request_resource resource = {
        (int8_t)type, wire_str(name), {&wanted, 1}};
    struct describe_configs_request request = {.resources = {&resource, 1}};
    const struct describe_configs_response *response = call(WIRE_DESCRIBE_CONFIGS, 4, &request);
    assert_int_equal(response->results.items[0].configs.count, 1);
    return response->results.items[0].configs.items;
}

static int min_isr_of(const char *name)
{
    return describe(IMAGE_RESOURCE_TOPIC, name, MIN_ISR_CONFIG)->value.data[0] - '0';
}

static int source_of_min_isr(const char *name)
{
    return describe(IMAGE_RESOURCE_TOPIC, name, MIN_ISR_CONFIG)->config_source;
}

/* Returns true if every partition has this many replicas, all in sync. */
static bool has_replicas(const char *name, int32_t count)
{
    const struct image_topic *topic = topic_of(name);
    return ARRAY_ALL(it, topic->partitions, topic->partition_count,
                     (*it)->replicas.count == count && (*it)->isr.count == count);
}

static void expect(const char *name, int32_t replicas, int min_isr)
{
    if (!has_replicas(name, replicas) || min_isr_of(name) != min_isr) {
        fail_msg("topic %s has the replicas %s and a minimum of %d; expected %d and %d", name,
                 ids_text(topic_of(name)->partitions[0]->replicas).text, min_isr_of(name), replicas,
                 min_isr);
    }
}

static enum kafka_error produce(int16_t acks)
{
    const struct produce_response *response =
        call_at(partition()->leader, WIRE_PRODUCE, 9, new_produce_request(&arena, acks, 2000));
    return response->responses.items[0].partition_responses.items[0].error_code;
}

static void expect_writes(void)
{
    assert_int_equal(produce(1), KAFKA_NONE);
    assert_int_equal(produce(-1), KAFKA_NONE);
}

static void append(struct record_list *records)
{
    assert_int_equal(controller_append(node(0)->broker->controller, records, true), ERR_NONE);
    record_list_free(records);
    run(500);
}

/* Leaves the topic as 0.13.0 would have created it. */
static void make_old(const char *name, const char *min_isr)
{
    struct record_list records = {0};
    stored_table_delete(&records, STORED_REPLICATION_DEFAULTS, UUID_TEXT(&topic_of(name)->id));
    add_config_record(&records, IMAGE_RESOURCE_TOPIC, wire_str(name), wire_str(MIN_ISR_CONFIG),
                      wire_str(min_isr));
    append(&records);
}

static void a_new_topic_has_three_replicas_and_a_stored_minimum_of_two(void **state)
{
    (void)state;
    start(4, NULL, NULL);
    const struct create_topics_response_topic *result = try_create("t", DEFAULT, NULL);
    assert_int_equal(result->replication_factor, 3);
    assert_true(ARRAY_ANY(config, result->configs.items, result->configs.count,
                          wire_str_is(config->name, MIN_ISR_CONFIG) &&
                              wire_str_is(config->value, "2") &&
                              config->config_source == CONFIG_SOURCE_DEFAULT));
    assert_string_equal(image_config_value(image(), IMAGE_RESOURCE_TOPIC, "t", MIN_ISR_CONFIG),
                        "2");
    assert_int_equal(source_of_min_isr("t"), CONFIG_SOURCE_DEFAULT);
    create("four", 4, NULL);
    create("two", 2, NULL);
    create("own", 3, "1");
    create_internal_topics();
    run(SETTLE_MS);
    expect("t", 3, 2);
    expect("four", 4, 2);
    expect("two", 2, 1);
    expect("own", 3, 1);
    expect(OFFSETS, 3, 2);
    expect(TRANSACTIONS, 3, 2);
}

static void topics_grow_with_the_cluster_and_refuse_no_write(void **state)
{
    (void)state;
    const char *slow = "self.healing.max.bytes.per.second=20000\nreplica.fetch.max.bytes=5000";
    start(1, slow, slow);
    create("t", DEFAULT, NULL);
    create("chosen", 1, NULL);
    create_internal_topics();
    for (int i = 0; i < 20; i++) {
        expect_writes();
    }
    for (int count = 1; count <= 3; count++) {
        int min_isr = count == 3 ? 2 : 1;
        AWAIT((expect_writes(), run(500), has_replicas("t", count) && min_isr_of("t") == min_isr));
        run(SETTLE_MS);
        expect("t", count, min_isr);
        expect(OFFSETS, count, min_isr);
        expect(TRANSACTIONS, count, min_isr);
        assert_false(is_growth_listed());
        const struct describe_configs_response_config *factor =
            describe(IMAGE_RESOURCE_BROKER, "1", "default.replication.factor");
        assert_int_equal(factor->value.data[0] - '0', count);
        nodes_add(nodes, nodes->count, "broker", slow);
    }
    run(SETTLE_MS);
    expect("t", 3, 2);
    expect("chosen", 1, 1);
}

static void the_minimum_rises_only_when_three_replicas_are_in_sync(void **state)
{
    (void)state;
    start(1, NULL, NULL);
    create("t", 1, NULL);
    add_brokers(2, NULL);
    reassign("t", 0, "123");
    AWAIT(partition()->isr.count == 3);
    run(SETTLE_MS);
    assert_int_equal(min_isr_of("t"), 1); /* Partition 1 still has one replica. */
    reassign("t", 1, "12");
    AWAIT(topic_of("t")->partitions[1]->isr.count == 2);
    kill_broker(2);
    reassign("t", 1, "123");
    run(SETTLE_MS);
    assert_int_equal(topic_of("t")->partitions[1]->adding.count, 0);
    assert_int_equal(min_isr_of("t"), 1);
    nodes_start(node(2));
    AWAIT(min_isr_of("t") == 2);
    kill_broker(2);
    kill_broker(3);
    run(SETTLE_MS);
    assert_int_equal(min_isr_of("t"), 2);
    assert_int_equal(produce(-1), KAFKA_NOT_ENOUGH_REPLICAS);
}

/* Leaves partition 0 on broker 1, with a minimum of two, and brokers 2 and 3 being added. Broker 2
 * is in the ISR, and broker 3 is down. */
static void start_stuck_reassignment(void)
{
    start(1, NULL, NULL);
    create("t", 1, "2");
    add_brokers(2, NULL);
    kill_broker(2);
    kill_broker(3);
    reassign("t", 0, "123");
    expect_writes();
    nodes_start(node(2));
    AWAIT(partition()->isr.count == 2);
}

static void replicas_that_are_being_added_do_not_count_for_the_minimum(void **state)
{
    (void)state;
    start_stuck_reassignment();
    kill_broker(2);
    /* Broker 1 commits alone, so broker 2 must not be eligible. */
    assert_int_equal(partition()->elr.count, 0);
    expect_writes();
    nodes_start(node(2));
    nodes_start(node(3));
    AWAIT(partition()->adding.count == 0);
    kill_broker(2);
    kill_broker(3);
    assert_int_equal(partition()->elr.count, 1);
    assert_int_equal(produce(-1), KAFKA_NOT_ENOUGH_REPLICAS);
}

static void a_leader_commits_nothing_beside_the_elr_of_an_older_controller(void **state)
{
    (void)state;
    start_stuck_reassignment();
    kill_broker(2);
    struct record_list records = {0};
    WIRE_MESSAGE(partition_change_record, record);
    record.topic_id = topic_of("t")->id;
    record.partition_id = 0;
    record.eligible_leader_replicas.items = (int32_t[]){2};
    record.eligible_leader_replicas.count = 1;
    record_list_add(&records, RECORD_PARTITION_CHANGE, PARTITION_VERSION_ELR, &record);
    append(&records);
    assert_int_equal(produce(-1), KAFKA_NOT_ENOUGH_REPLICAS);
}

static void a_cluster_default_replaces_the_minimum_and_clears_the_elr(void **state)
{
    (void)state;
    start(3, NULL, NULL);
    create("t", DEFAULT, NULL);
    create("own", DEFAULT, "2");
    kill_broker(2);
    kill_broker(3);
    assert_int_equal(partition()->elr.count, 1);
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", "1"); /* The controller has stored the same value. */
    AWAIT(min_isr_of("t") == 1);
    assert_int_equal(partition()->elr.count, 0);
    expect_writes();
    create("later", DEFAULT, NULL);
    assert_int_equal(min_isr_of("later"), 1);
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", "3");
    assert_int_equal(min_isr_of("t"), 3);
    assert_int_equal(min_isr_of("own"), 2);
}

static void deleting_the_cluster_minimum_restores_the_default(void **state)
{
    (void)state;
    start(3, NULL, NULL);
    assert_int_equal(try_min_isr(IMAGE_RESOURCE_BROKER, "", NULL), KAFKA_INVALID_CONFIG);
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", "3");
    create("t", DEFAULT, NULL);
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", NULL);
    AWAIT(min_isr_of("t") == 2);
    expect_writes();
}

static void deleting_the_cluster_minimum_keeps_the_one_in_the_files(void **state)
{
    (void)state;
    start(3, "min.insync.replicas=2", NULL);
    create("t", DEFAULT, NULL);
    assert_int_equal(try_min_isr(IMAGE_RESOURCE_BROKER, "", NULL), KAFKA_INVALID_CONFIG);
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", "3");
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", NULL);
    run(SETTLE_MS);
    expect("t", 3, 2);
}

static void repeating_the_stored_cluster_minimum_is_no_choice(void **state)
{
    (void)state;
    start(3, NULL, NULL);
    create("t", DEFAULT, NULL);
    struct alter_configs_request_config configs[] = {
        {wire_str("log.retention.ms"), wire_str("86400000")},
        {wire_str(MIN_ISR_CONFIG), wire_str("1")}};
    replace_configs(IMAGE_RESOURCE_BROKER, "", configs, 2);
    run(SETTLE_MS);
    expect("t", 3, 2);
}

static void a_static_minimum_stands_on_any_node_and_when_set_later(void **state)
{
    (void)state;
    start(3, NULL, "min.insync.replicas=1");
    create("t", DEFAULT, NULL);
    create("old", DEFAULT, NULL);
    make_old("old", NULL);
    restart_with(0, "");
    run(SETTLE_MS);
    expect("t", 3, 1);
    restart_with(2, "min.insync.replicas=3");
    run(SETTLE_MS);
    expect("t", 3, 3);
    expect("old", 3, 1);
    for (int32_t id = 1; id <= 3; id++) {
        restart_with(id, "");
    }
    run(SETTLE_MS);
    expect("t", 3, 2);
    restart_with(0, "min.insync.replicas=1");
    run(SETTLE_MS);
    expect("t", 3, 1);
}

static void deleting_the_minimum_of_a_topic_restores_the_default(void **state)
{
    (void)state;
    start(3, NULL, NULL);
    create("t", DEFAULT, NULL);
    alter_min_isr(IMAGE_RESOURCE_TOPIC, "t", NULL);
    expect("t", 3, 2);
    struct alter_configs_request_config other = {wire_str("retention.ms"), wire_str("86400000")};
    replace_configs(IMAGE_RESOURCE_TOPIC, "t", &other, 1);
    expect("t", 3, 2);
    alter_min_isr(IMAGE_RESOURCE_TOPIC, "t", "1");
    run(SETTLE_MS);
    expect("t", 3, 1);
    alter_min_isr(IMAGE_RESOURCE_TOPIC, "t", NULL);
    expect("t", 3, 2);
    assert_int_equal(source_of_min_isr("t"), CONFIG_SOURCE_DEFAULT);
    alter_min_isr(IMAGE_RESOURCE_TOPIC, "t", "2");
    assert_int_equal(source_of_min_isr("t"), CONFIG_SOURCE_TOPIC);
    alter_min_isr(IMAGE_RESOURCE_BROKER, "", "1");
    run(SETTLE_MS);
    expect("t", 3, 2);
}

static void factors_that_only_brokers_have_set_stand(void **state)
{
    (void)state;
    const char *settings = "default.replication.factor=2\noffsets.topic.replication.factor=1";
    start(1, NULL, NULL);
    create("t", DEFAULT, NULL);
    create_internal_topics();
    restart_with(1, settings);
    assert_int_equal(try_create("refused", DEFAULT, NULL)->error_code,
                     KAFKA_INVALID_REPLICATION_FACTOR);
    add_brokers(2, NULL);
    restart_with(0, "");
    run(2 * SETTLE_MS);
    create("later", DEFAULT, NULL);
    expect("t", 2, 1);
    expect("later", 2, 1);
    expect(OFFSETS, 1, 1);
    expect(TRANSACTIONS, 3, 2);
    restart_with(1, "offsets.topic.replication.factor=3");
    AWAIT(has_replicas(OFFSETS, 3) && min_isr_of(OFFSETS) == 2);
    expect("later", 2, 1);
}

static void a_factor_from_a_reassignment_stands(void **state)
{
    (void)state;
    start(3, NULL, NULL);
    create("t", DEFAULT, NULL);
    create_internal_topics();
    for (int32_t i = 0; i < 2; i++) {
        reassign("t", i, "12");
        reassign(OFFSETS, i, "1");
    }
    run(2 * SETTLE_MS);
    expect("t", 2, 1);
    expect(OFFSETS, 1, 1);
}

static void the_factor_of_a_growth_in_progress_can_be_chosen(void **state)
{
    (void)state;
    start(1, NULL, NULL);
    create("t", DEFAULT, NULL);
    add_brokers(1, NULL);
    sim_path_set(node(2)->node, node(1)->node,
                 (struct sim_path){.delay_min_us = 500'000, .delay_max_us = 500'000});
    AWAIT(partition()->adding.count == 1);
    reassign("t", 0, "12");
    AWAIT(has_replicas("t", 2));
    add_brokers(1, NULL);
    run(2 * SETTLE_MS);
    expect("t", 2, 1);
}

static void an_upgrade_grows_only_the_internal_topics(void **state)
{
    (void)state;
    start(1, NULL, NULL);
    create("t", DEFAULT, NULL);
    create_internal_topics();
    make_old("t", NULL);
    make_old(OFFSETS, NULL);
    make_old(TRANSACTIONS, "2");
    struct register_broker_record_feature level = {wire_str(BARNABAS_FEATURE), 0,
                                                   BARNABAS_LEVEL_0_13};
    struct record_list records = {0};
    record_list_add(&records, RECORD_REGISTER_BROKER, 0,
                    &(struct register_broker_record){.broker_id = 9,
                                                     .features = {&level, 1},
                                                     .fenced = true,
                                                     .cordoned_log_dirs = {NULL, -1}});
    append(&records);
    add_brokers(2, NULL);
    create("three", 3, NULL);
    make_old("three", NULL);
    run(SETTLE_MS);
    expect(OFFSETS, 1, 1);
    assert_int_equal(alter_healing(HEALING_START), KAFKA_UNSUPPORTED_VERSION);
    call(WIRE_UNREGISTER_BROKER, 0, &(struct unregister_broker_request){.broker_id = 9});
    run(2 * SETTLE_MS);
    expect(OFFSETS, 3, 2);
    expect(TRANSACTIONS, 3, 2);
    expect("t", 1, 1);
    assert_int_equal(min_isr_of("three"), 1);
}

static void added_partitions_grow_too_and_a_pause_applies(void **state)
{
    (void)state;
    start(1, NULL, NULL);
    create("t", DEFAULT, NULL);
    assert_int_equal(alter_healing(HEALING_PAUSE), KAFKA_NONE);
    add_brokers(2, NULL);
    struct create_partitions_request_topic more = {wire_str("t"), 5, .assignments = {NULL, -1}};
    call(WIRE_CREATE_PARTITIONS, 3,
         &(struct create_partitions_request){.topics = {&more, 1}, .timeout_ms = 5000});
    run(SETTLE_MS);
    assert_int_equal(topic_of("t")->partition_count, 5);
    expect("t", 1, 1);
    assert_true(is_growth_listed());
    restart_with(0, "");
    assert_int_equal(alter_healing(HEALING_RESUME), KAFKA_NONE);
    AWAIT(has_replicas("t", 3) && min_isr_of("t") == 2);
}

static void the_defaults_stay_within_policies(void **state)
{
    (void)state;
    start(1, NULL, NULL);
    add_policy("small", "replication.factor", "..2");
    add_policy("loose", MIN_ISR_CONFIG, "..1");
    add_policy("safe", MIN_ISR_CONFIG, "2..");
    create("small-grown", DEFAULT, NULL);
    create("loose-grown", DEFAULT, NULL);
    add_brokers(2, NULL);
    create("small", DEFAULT, NULL);
    create("loose", DEFAULT, NULL);
    create("safe", DEFAULT, NULL);
    run(2 * SETTLE_MS);
    expect("small-grown", 2, 1);
    expect("small", 2, 1);
    expect("loose-grown", 3, 1);
    expect("loose", 3, 1);
    expect("safe", 3, 2);
}

static void an_undeleted_topic_grows_and_a_purged_one_leaves_no_row(void **state)
{
    (void)state;
    start(1, NULL, NULL);
    create("t", DEFAULT, NULL);
    expect_writes();
    struct alter_deleted_topic_request undelete = {.topic_id = topic_of("t")->id};
    struct wire_str name = wire_str("t");
    struct delete_topics_request deletion = {.topic_names = {&name, 1}, .timeout_ms = 5000};
    call(WIRE_DELETE_TOPICS, 5, &deletion);
    add_brokers(2, NULL);
    run(SETTLE_MS);
    call(WIRE_ALTER_DELETED_TOPIC, 0, &undelete);
    AWAIT(has_replicas("t", 3) && min_isr_of("t") == 2);
    call(WIRE_DELETE_TOPICS, 5, &deletion);
    undelete.purge = true;
    call(WIRE_ALTER_DELETED_TOPIC, 0, &undelete);
    AWAIT(stored_table_count(image(), STORED_REPLICATION_DEFAULTS) == 0);
}

#define CASE(name) cmocka_unit_test_teardown(name, stop)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        CASE(a_new_topic_has_three_replicas_and_a_stored_minimum_of_two),
        CASE(topics_grow_with_the_cluster_and_refuse_no_write),
        CASE(the_minimum_rises_only_when_three_replicas_are_in_sync),
        CASE(replicas_that_are_being_added_do_not_count_for_the_minimum),
        CASE(a_leader_commits_nothing_beside_the_elr_of_an_older_controller),
        CASE(a_cluster_default_replaces_the_minimum_and_clears_the_elr),
        CASE(deleting_the_cluster_minimum_restores_the_default),
        CASE(deleting_the_cluster_minimum_keeps_the_one_in_the_files),
        CASE(repeating_the_stored_cluster_minimum_is_no_choice),
        CASE(a_static_minimum_stands_on_any_node_and_when_set_later),
        CASE(deleting_the_minimum_of_a_topic_restores_the_default),
        CASE(factors_that_only_brokers_have_set_stand),
        CASE(a_factor_from_a_reassignment_stands),
        CASE(the_factor_of_a_growth_in_progress_can_be_chosen),
        CASE(an_upgrade_grows_only_the_internal_topics),
        CASE(added_partitions_grow_too_and_a_pause_applies),
        CASE(the_defaults_stay_within_policies),
        CASE(an_undeleted_topic_grows_and_a_purged_one_leaves_no_row),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
