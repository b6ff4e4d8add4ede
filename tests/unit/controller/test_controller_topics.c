/* Tests creating, growing and deleting topics, changing configs, and allocating producer ids. */
#include "common/wire/messages/allocate_producer_ids.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

static const struct image *image_of(const struct fixture *fixture)
{
    return controller_committed_image(fixture->controller);
}

static void a_new_cluster_gets_its_bootstrap_records(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    assert_int_equal(fixture.count, 1);
    assert_int_equal(fixture.batches[0].records, 8);
    assert_int_equal(image_feature_level(image_of(&fixture), "metadata.version"),
                     METADATA_VERSION_MAX);
    assert_int_equal(image_feature_level(image_of(&fixture), "eligible.leader.replicas.version"),
                     1);
    assert_string_equal(
        image_config_value(image_of(&fixture), IMAGE_RESOURCE_BROKER, "", "min.insync.replicas"),
        "1");
    assert_false(image_in_transaction(image_of(&fixture)));
    controller_deactivate(fixture.controller);
    fixture.epoch = 2;
    controller_activate(fixture.controller, 2);
    assert_int_equal(fixture.count, 1); /* A later activation does not bootstrap again. */
    fixture_stop(&fixture);
}

static void response_waits_for_commit(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    __typeof__(request.topics.items[0]) topic = {
        .name = wire_str("orders"), .num_partitions = 3, .replication_factor = 1};
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 19, 7, &request);
    fixture_run_pending(&fixture);
    assert_int_equal(call.done, 0);
    assert_non_null(image_topic_by_name(controller_image(fixture.controller), "orders"));
    assert_null(image_topic_by_name(image_of(&fixture), "orders"));
    /* A second request for the same topic writes no records. Its response must still wait until the
     * topic's creation is committed. */
    struct fixture_call again;
    fixture_submit(&fixture, &again, 19, 7, &request);
    fixture_run_pending(&fixture);
    assert_int_equal(again.done, 0);
    fixture_commit(&fixture);
    assert_int_equal(call.done, 1);
    assert_int_equal(again.done, 1);
    assert_int_equal(call.response.create_topics.topics.items[0].error_code, 0);
    assert_int_equal(call.response.create_topics.topics.items[0].num_partitions, 3);
    assert_int_equal(again.response.create_topics.topics.items[0].error_code,
                     KAFKA_TOPIC_ALREADY_EXISTS);
    const struct image_topic *created = image_topic_by_name(image_of(&fixture), "orders");
    assert_true(uuid_equal(&created->id, &call.response.create_topics.topics.items[0].topic_id));
    assert_int_equal(created->partitions[2]->leader, 1);
    assert_int_equal(created->partitions[2]->leader_epoch, 0);
    struct uuid dir = uuid_from_number(5001);
    assert_true(uuid_equal(&created->partitions[2]->directories[0], &dir));
    fixture_call_free(&call);
    fixture_call_free(&again);
    fixture_stop(&fixture);
}

static void deactivation_reverts_uncommitted_records(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    __typeof__(request.topics.items[0]) topic = {
        .name = wire_str("ghost"), .num_partitions = 1, .replication_factor = 1};
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 19, 7, &request);
    controller_deactivate(fixture.controller);
    assert_null(image_topic_by_name(controller_image(fixture.controller), "ghost"));
    fixture_run_pending(&fixture);
    assert_int_equal(call.done, 1);
    assert_int_equal(call.response.create_topics.topics.items[0].error_code, KAFKA_NOT_CONTROLLER);
    fixture_call_free(&call);
    fixture_submit(&fixture, &call, 19, 7, &request);
    fixture_run_pending(&fixture);
    assert_int_equal(call.response.create_topics.topics.items[0].error_code, KAFKA_NOT_CONTROLLER);
    fixture_call_free(&call);
    /* The topic is created after all if the next quorum leader commits the records that were
     * already appended. */
    fixture_commit(&fixture);
    assert_non_null(image_topic_by_name(image_of(&fixture), "ghost"));
    fixture.epoch = 2;
    controller_activate(fixture.controller, 2);
    assert_int_equal(fixture_create_topic(&fixture, "ghost", 1, 1), KAFKA_TOPIC_ALREADY_EXISTS);
    fixture_stop(&fixture);
}

static void a_failed_append_gives_up_leadership(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    fixture.fail_appends = true;
    assert_int_equal(fixture_create_topic(&fixture, "x", 1, 1), KAFKA_NOT_CONTROLLER);
    assert_int_equal(fixture.resigned, 1);
    fixture_stop(&fixture);
}

static void invalid_topics_are_rejected(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    assert_int_equal(fixture_create_topic(&fixture, "early", 1, 1),
                     KAFKA_INVALID_REPLICATION_FACTOR);
    fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "", 1, 1), KAFKA_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(fixture_create_topic(&fixture, ".", 1, 1), KAFKA_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(fixture_create_topic(&fixture, "..", 1, 1), KAFKA_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(fixture_create_topic(&fixture, "a b", 1, 1), KAFKA_INVALID_TOPIC_EXCEPTION);
    char longest[251];
    memset(longest, 'x', 250);
    longest[250] = '\0';
    assert_int_equal(fixture_create_topic(&fixture, longest, 1, 1), KAFKA_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(fixture_create_topic(&fixture, longest + 1, 1, 1), 0);
    assert_int_equal(fixture_create_topic(&fixture, "__cluster_metadata", 1, 1),
                     KAFKA_INVALID_REQUEST);
    assert_int_equal(fixture_create_topic(&fixture, "a", 0, 1), KAFKA_INVALID_PARTITIONS);
    assert_int_equal(fixture_create_topic(&fixture, "a", -2, 1), KAFKA_INVALID_PARTITIONS);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 0), KAFKA_INVALID_REPLICATION_FACTOR);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 2), KAFKA_INVALID_REPLICATION_FACTOR);
    assert_int_equal(fixture_create_topic(&fixture, "a", 10001, 1), KAFKA_POLICY_VIOLATION);
    assert_int_equal(fixture_create_topic(&fixture, "a", -1, -1), 0);
    assert_int_equal(image_topic_by_name(image_of(&fixture), "a")->partition_count, 1);
    assert_int_equal(fixture_create_topic(&fixture, "a.b_c.d", 1, 1), 0);
    assert_int_equal(fixture_create_topic(&fixture, "a.b_c.d", 1, 1), KAFKA_TOPIC_ALREADY_EXISTS);
    assert_int_equal(fixture_create_topic(&fixture, "a_b.c_d", 1, 1),
                     KAFKA_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(fixture_create_topic(&fixture, "a_b.c_d2", 1, 1), 0);
    assert_int_equal(fixture_create_topic(&fixture, "a_b.cxd", 1, 1), 0);
    fixture_stop(&fixture);
}

static void manual_assignments_are_validated(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    for (int32_t id = 1; id <= 3; id++) {
        fixture_add_broker(&fixture, id, NULL);
    }
    static const struct {
        int32_t parts[2];
        int32_t ids[2][2];
        int32_t count[2];
        int16_t error;
    } cases[] = {
        {{0, 1}, {{3, 1}, {2, 3}}, {2, 2}, 0},
        {{0, 2}, {{3, 1}, {2, 3}}, {2, 2}, KAFKA_INVALID_REPLICA_ASSIGNMENT},
        {{0, 0}, {{3, 1}, {2, 3}}, {2, 2}, KAFKA_INVALID_REPLICA_ASSIGNMENT},
        {{0, 1}, {{3, 3}, {2, 3}}, {2, 2}, KAFKA_INVALID_REPLICA_ASSIGNMENT},
        {{0, 1}, {{3, 9}, {2, 3}}, {2, 2}, KAFKA_INVALID_REPLICA_ASSIGNMENT},
        {{0, 1}, {{3, 1}, {2, 3}}, {2, 1}, KAFKA_INVALID_REPLICA_ASSIGNMENT},
        {{0, 1}, {{3, 1}, {2, 3}}, {0, 0}, KAFKA_INVALID_REPLICA_ASSIGNMENT},
    };
    for (size_t c = 0; c < sizeof cases / sizeof cases[0]; c++) {
        struct create_topics_request request;
        wire_defaults(&wire_create_topics_request, &request);
        char name[8];
        snprintf(name, sizeof name, "t%zu", c);
        __typeof__(request.topics.items[0]) topic = {
            .name = wire_str(name), .num_partitions = -1, .replication_factor = -1};
        __typeof__(topic.assignments.items[0]) assignments[2];
        int32_t ids[2][2];
        memcpy(ids, cases[c].ids, sizeof ids);
        for (int i = 0; i < 2; i++) {
            assignments[i].partition_index = cases[c].parts[i];
            assignments[i].broker_ids.items = ids[i];
            assignments[i].broker_ids.count = cases[c].count[i];
        }
        topic.assignments.items = assignments;
        topic.assignments.count = 2;
        request.topics.items = &topic;
        request.topics.count = 1;
        struct fixture_call call;
        fixture_submit(&fixture, &call, 19, 7, &request);
        fixture_commit(&fixture);
        assert_int_equal(call.response.create_topics.topics.items[0].error_code, cases[c].error);
        const struct image_topic *created = image_topic_by_name(image_of(&fixture), name);
        assert_true((created != NULL) == (cases[c].error == 0));
        if (created != NULL) {
            assert_int_equal(created->partitions[0]->leader, 3);
            assert_int_equal(created->partitions[1]->leader, 2);
        }
        fixture_call_free(&call);
    }
    fixture_stop(&fixture);
}

static void validate_only_changes_nothing(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    static const struct {
        const char *name;
        int16_t error;
    } cases[] = {
        {"b.c", 0}, {"b_c", 0}, {"d", KAFKA_INVALID_REQUEST}, {"d", KAFKA_INVALID_REQUEST}};
    __typeof__(request.topics.items[0]) topics[4];
    for (int i = 0; i < 4; i++) {
        topics[i] = (__typeof__(topics[0])){
            .name = wire_str(cases[i].name), .num_partitions = 1, .replication_factor = 1};
    }
    request.topics.items = topics;
    request.topics.count = 4;
    request.validate_only = true;
    size_t before = fixture.count;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 19, 7, &request);
    fixture_commit(&fixture);
    assert_int_equal(fixture.count, before);
    /* As in Kafka 4.4.0, the duplicate topic "d" gets one result. */
    assert_int_equal(call.response.create_topics.topics.count, 3);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(call.response.create_topics.topics.items[i].error_code, cases[i].error);
    }
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

static void topics_are_deleted_by_name_and_by_id(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    assert_int_equal(fixture_create_topic(&fixture, "b", 1, 1), 0);
    assert_int_equal(fixture_create_topic(&fixture, "c", 1, 1), 0);
    struct uuid a = image_topic_by_name(image_of(&fixture), "a")->id;
    struct uuid c = image_topic_by_name(image_of(&fixture), "c")->id;
    struct delete_topics_request request;
    wire_defaults(&wire_delete_topics_request, &request);
    __typeof__(request.topics.items[0]) topics[] = {
        {.name = WIRE_STR_NULL, .topic_id = a},
        {.name = wire_str("b")},
        {.name = wire_str("none")},
        {.name = WIRE_STR_NULL, .topic_id = uuid_from_number(77)},
        {.name = wire_str("c")}, /* Topic "c" is listed twice, so it is not deleted. */
        {.name = WIRE_STR_NULL, .topic_id = c},
        {.name = wire_str("c"), .topic_id = c},
        {.name = WIRE_STR_NULL}};
    int32_t count = sizeof topics / sizeof topics[0];
    request.topics.items = topics;
    request.topics.count = count;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 20, 6, &request);
    fixture_commit(&fixture);
    static const int16_t errors[] = {0,
                                     0,
                                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                                     KAFKA_UNKNOWN_TOPIC_ID,
                                     KAFKA_INVALID_REQUEST,
                                     KAFKA_INVALID_REQUEST,
                                     KAFKA_INVALID_REQUEST};
    /* Kafka 4.4.0 returns one result for the repeated topic. */
    assert_int_equal(call.response.delete_topics.responses.count, count - 1);
    for (int32_t i = 0; i < count - 1; i++) {
        assert_int_equal(call.response.delete_topics.responses.items[i].error_code, errors[i]);
    }
    assert_true(wire_str_is(call.response.delete_topics.responses.items[0].name, "a"));
    assert_int_equal(image_topic_count(image_of(&fixture)), 1);
    assert_non_null(image_topic_by_name(image_of(&fixture), "c"));
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

static void partitions_are_added(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    fixture_add_broker(&fixture, 2, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 2, 2), 0);
    struct create_partitions_request request;
    wire_defaults(&wire_create_partitions_request, &request);
    __typeof__(request.topics.items[0]) topics[2] = {{.name = wire_str("a"), .count = 5},
                                                     {.name = wire_str("none"), .count = 5}};
    topics[0].assignments.count = -1;
    topics[1].assignments.count = -1;
    request.topics.items = topics;
    request.topics.count = 2;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 37, 3, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.create_partitions.results.items[0].error_code, 0);
    assert_int_equal(call.response.create_partitions.results.items[1].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(image_topic_by_name(image_of(&fixture), "a")->partition_count, 5);
    assert_int_equal(image_topic_by_name(image_of(&fixture), "a")->partitions[4]->replicas.count,
                     2);
    fixture_call_free(&call);
    fixture_submit(&fixture, &call, 37, 3, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.create_partitions.results.items[0].error_code,
                     KAFKA_INVALID_PARTITIONS);
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

static void configs_are_changed(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    struct incremental_alter_configs_request request;
    wire_defaults(&wire_incremental_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resources[2] = {
        {.resource_type = 2, .resource_name = wire_str("a")},
        {.resource_type = 2, .resource_name = wire_str("none")}};
    __typeof__(resources[0].configs.items[0]) configs[2] = {
        {.name = wire_str("retention.ms"), .value = wire_str("5")},
        {.name = wire_str("cleanup.policy"), .value = wire_str("x"), .config_operation = 2}};
    resources[0].configs.items = configs;
    resources[0].configs.count = 1;
    resources[1].configs = resources[0].configs;
    request.resources.items = resources;
    request.resources.count = 2;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 44, 1, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.configs.responses.items[0].error_code, 0);
    assert_int_equal(call.response.configs.responses.items[1].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_string_equal(
        image_config_value(image_of(&fixture), IMAGE_RESOURCE_TOPIC, "a", "retention.ms"), "5");
    fixture_call_free(&call);
    /* APPEND fails on a config that is not a list, so neither config of the resource changes. */
    configs[0].value = wire_str("6");
    resources[0].configs.count = 2;
    fixture_submit(&fixture, &call, 44, 1, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.configs.responses.items[0].error_code, KAFKA_INVALID_CONFIG);
    assert_string_equal(
        image_config_value(image_of(&fixture), IMAGE_RESOURCE_TOPIC, "a", "retention.ms"), "5");
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

/* Sets flush.ms on topics "a" and `second` in one request, and stores both error codes. */
static void set_two(struct fixture *fixture, const char *second, struct wire_str value,
                    int16_t errors[2])
{
    struct incremental_alter_configs_request request;
    wire_defaults(&wire_incremental_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resources[2] = {
        {.resource_type = 2, .resource_name = wire_str("a")},
        {.resource_type = 2, .resource_name = wire_str(second)}};
    __typeof__(resources[0].configs.items[0]) config = {.name = wire_str("flush.ms"),
                                                        .value = value};
    for (int i = 0; i < 2; i++) {
        resources[i].configs.items = &config;
        resources[i].configs.count = 1;
    }
    request.resources.items = resources;
    request.resources.count = 2;
    struct fixture_call call;
    fixture_submit(fixture, &call, 44, 1, &request);
    fixture_commit(fixture);
    for (int i = 0; i < 2; i++) {
        errors[i] = call.response.configs.responses.items[i].error_code;
    }
    fixture_call_free(&call);
}

static void duplicate_config_resource_is_rejected(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    int16_t errors[2];
    set_two(&fixture, "a", wire_str("5"), errors);
    assert_int_equal(errors[0], KAFKA_INVALID_REQUEST);
    assert_int_equal(errors[1], KAFKA_INVALID_REQUEST);
    assert_null(image_config_value(image_of(&fixture), IMAGE_RESOURCE_TOPIC, "a", "flush.ms"));
    fixture_stop(&fixture);
}

/* Neither an oversized value nor an oversized batch makes the controller resign. */
static void oversized_config_changes_are_rejected(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    assert_int_equal(fixture_create_topic(&fixture, "b", 1, 1), 0);
    char *value = mem_alloc(INT16_MAX + 1);
    memset(value, 'x', INT16_MAX + 1);
    int16_t errors[2];
    set_two(&fixture, "b", (struct wire_str){value, INT16_MAX + 1}, errors);
    assert_int_equal(errors[0], KAFKA_INVALID_CONFIG);
    fixture.batch_bytes_max = 2 * INT16_MAX;
    set_two(&fixture, "b", (struct wire_str){value, INT16_MAX}, errors);
    assert_int_equal(errors[0], KAFKA_POLICY_VIOLATION);
    assert_int_equal(errors[1], KAFKA_POLICY_VIOLATION);
    assert_int_equal(fixture.resigned, 0);
    assert_null(image_config_value(image_of(&fixture), IMAGE_RESOURCE_TOPIC, "a", "flush.ms"));
    set_two(&fixture, "none", (struct wire_str){value, INT16_MAX}, errors);
    assert_int_equal(errors[0], 0);
    mem_free(value);
    fixture_stop(&fixture);
}

static void empty_config_name_is_rejected_before_append(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    __typeof__(request.topics.items[0]) topic = {
        .name = wire_str("a"), .num_partitions = 1, .replication_factor = 1};
    __typeof__(topic.configs.items[0]) config = {.name = wire_str(""), .value = wire_str("v")};
    topic.configs.items = &config;
    topic.configs.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    size_t before = fixture.count;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 19, 7, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.create_topics.topics.items[0].error_code, KAFKA_INVALID_CONFIG);
    assert_int_equal(fixture.count, before);
    assert_int_equal(fixture.resigned, 0);
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

static void producer_id_blocks_are_unique(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t epoch = fixture_add_broker(&fixture, 1, NULL);
    struct allocate_producer_ids_request request = {.broker_id = 1, .broker_epoch = epoch};
    for (int i = 0; i < 3; i++) {
        struct fixture_call call;
        fixture_submit(&fixture, &call, 67, 0, &request);
        fixture_commit(&fixture);
        assert_int_equal(call.response.producer_ids.error_code, 0);
        assert_int_equal(call.response.producer_ids.producer_id_start, 1000 * i);
        assert_int_equal(call.response.producer_ids.producer_id_len, 1000);
        fixture_call_free(&call);
        controller_deactivate(fixture.controller);
        controller_activate(fixture.controller, ++fixture.epoch);
    }
    request.broker_epoch--;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 67, 0, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.producer_ids.error_code, KAFKA_STALE_BROKER_EPOCH);
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

static void cancelled_call_gets_no_callback(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    fixture_add_broker(&fixture, 1, NULL);
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    __typeof__(request.topics.items[0]) topic = {
        .name = wire_str("a"), .num_partitions = 1, .replication_factor = 1};
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 19, 7, &request);
    controller_cancel(fixture.controller, &call.call);
    fixture_commit(&fixture);
    assert_int_equal(call.done, 0);
    assert_non_null(image_topic_by_name(image_of(&fixture), "a"));
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_cluster_gets_its_bootstrap_records),
        cmocka_unit_test(response_waits_for_commit),
        cmocka_unit_test(deactivation_reverts_uncommitted_records),
        cmocka_unit_test(a_failed_append_gives_up_leadership),
        cmocka_unit_test(invalid_topics_are_rejected),
        cmocka_unit_test(manual_assignments_are_validated),
        cmocka_unit_test(validate_only_changes_nothing),
        cmocka_unit_test(topics_are_deleted_by_name_and_by_id),
        cmocka_unit_test(partitions_are_added),
        cmocka_unit_test(configs_are_changed),
        cmocka_unit_test(duplicate_config_resource_is_rejected),
        cmocka_unit_test(oversized_config_changes_are_rejected),
        cmocka_unit_test(empty_config_name_is_rejected_before_append),
        cmocka_unit_test(producer_id_blocks_are_unique),
        cmocka_unit_test(cancelled_call_gets_no_callback),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
