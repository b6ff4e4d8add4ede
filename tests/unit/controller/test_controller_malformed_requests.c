/* Tests malformed and oversized requests, and failures to append to the metadata log. */
#include "common/base/utf8.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/update_features.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/elr_fixture.h"
#include "tests/unit/metadata/record_builders.h"

enum { UPDATE_FEATURES = 57, INCREMENTAL = 44 };

static int16_t accept_topic_configs(void *ctx, const struct image *image, enum image_resource type,
                                    const char *topic, struct err_text *text)
{
    (void)type;
    (void)ctx;
    (void)text;
    assert_non_null(image_topic_by_name(image, topic));
    return 0;
}

/* A resource name that contains a NUL character must be rejected. For example, "a<NUL>b" must not
 * be treated as topic "a". */
static void resource_name_with_nul_is_rejected(void **state)
{
    (void)state;
    static const struct {
        int8_t type;
        struct wire_str name;
    } cases[] = {{TOPIC_RESOURCE, {"a" UTF8_INTERNAL_NUL "b", 4}},
                 {BROKER_RESOURCE, {"1" UTF8_INTERNAL_NUL, 3}},
                 {BROKER_RESOURCE, {UTF8_INTERNAL_NUL, 2}}};
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    config.config_hooks.check_combination = accept_topic_configs;
    struct fixture fixture;
    fixture_start(&fixture, &config, true);
    fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    size_t before = fixture.count;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct incremental_alter_configs_request request;
        wire_defaults(&wire_incremental_alter_configs_request, &request);
        __typeof__(request.resources.items[0]) resource = {.resource_type = cases[i].type,
                                                           .resource_name = cases[i].name};
        __typeof__(resource.configs.items[0]) one = {.name = wire_str("retention.ms"),
                                                     .value = wire_str("7")};
        resource.configs.items = &one;
        resource.configs.count = 1;
        request.resources.items = &resource;
        request.resources.count = 1;
        struct fixture_call call;
        fixture_exchange(&fixture, &call, INCREMENTAL, 1, &request);
        assert_int_equal(call.response.configs.responses.items[0].error_code,
                         cases[i].type == TOPIC_RESOURCE ? KAFKA_INVALID_TOPIC_EXCEPTION
                                                         : KAFKA_INVALID_REQUEST);
        fixture_call_free(&call);
    }
    assert_int_equal(fixture.count, before);
    fixture_stop(&fixture);
}

static void invalid_feature_name_is_rejected(void **state)
{
    (void)state;
    static const struct wire_str names[] = {{"", 0}, {UTF8_INTERNAL_NUL "x", 3}};
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct update_features_request request;
        wire_defaults(&wire_update_features_request, &request);
        struct update_features_request_feature_update one;
        wire_struct_defaults(&wire_struct_update_features_request_feature_update, &one);
        one.feature = names[i];
        one.max_version_level = 1;
        request.feature_updates.items = &one;
        request.feature_updates.count = 1;
        struct fixture_call call;
        fixture_exchange(&fixture, &call, UPDATE_FEATURES, 1, &request);
        assert_int_equal(call.response.features.error_code, KAFKA_INVALID_UPDATE_VERSION);
        fixture_call_free(&call);
    }
    fixture_stop(&fixture);
}

/* Fencing succeeds even with a small batch size limit, because its records are split across
 * batches. */
static void fencing_is_split_to_fit_the_batch_limit(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "1");
    fixture_create_topic_on(&cluster.fixture, "b", 50, (int32_t[]){2, 1, 3}, 3);
    cluster.fixture.batch_bytes_max = 200;
    fence(&cluster, 2);
    for (int32_t i = 0; i < 50; i++) {
        assert_int_equal(fixture_partition(&cluster.fixture, "b", i)->leader, 1);
    }
    assert_int_equal(cluster.fixture.resigned, 0);
    fixture_stop(&cluster.fixture);
}

/* A record that exceeds the batch size limit is rejected, and the controller does not resign. */
static void oversized_registration_is_rejected(void **state)
{
    (void)state;
    static char rack[1000];
    memset(rack, 'r', sizeof rack - 1);
    struct cluster cluster;
    cluster_start(&cluster, "1");
    cluster.fixture.batch_bytes_max = 500;
    int64_t epoch = -1;
    controller_broker_disconnected(cluster.fixture.controller, 1, cluster.epochs[1]);
    assert_int_equal(fixture_register(&cluster.fixture, 1, rack, 1, &epoch),
                     KAFKA_POLICY_VIOLATION);
    assert_int_equal(cluster.fixture.resigned, 0);
    unfence(&cluster, 1); /* The previous registration is still valid. */
    fixture_stop(&cluster.fixture);
}

static void registration_without_features_is_invalid(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    struct uuid dir = uuid_from_number(5001);
    struct broker_registration_request request = {
        .broker_id = 1, .cluster_id = wire_str("cluster"), .log_dirs = {&dir, 1}};
    __typeof__(request.listeners.items[0]) listener = {wire_str("PLAINTEXT"), wire_str("h"), 9092,
                                                       0};
    request.listeners.items = &listener;
    request.listeners.count = 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, WIRE_BROKER_REGISTRATION, 4, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.response.registration.error_code, KAFKA_INVALID_REGISTRATION);
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

/* A registration or heartbeat with more than 1000 log directories is rejected, because checking
 * them for duplicates takes quadratic time. */
static void log_directory_count_is_limited(void **state)
{
    (void)state;
    enum { MANY = 1001 };
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    struct uuid *dirs = mem_array(MANY, sizeof *dirs);
    for (uint64_t i = 0; i < MANY; i++) {
        dirs[i] = uuid_from_number(100000 + i);
    }
    assert_int_equal(fixture_register_dirs(&fixture, 1, 1, dirs, MANY, NULL),
                     KAFKA_INVALID_REGISTRATION);
    int64_t epoch = -1;
    assert_int_equal(fixture_register_dirs(&fixture, 1, 1, dirs, MANY - 1, &epoch), 0);
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = 1;
    request.broker_epoch = epoch;
    request.offline_log_dirs.items = dirs;
    for (int32_t count = MANY - 1; count <= MANY; count++) {
        struct fixture_call call;
        request.offline_log_dirs.count = count;
        fixture_exchange(&fixture, &call, WIRE_BROKER_HEARTBEAT, 1, &request);
        assert_int_equal(call.response.heartbeat.error_code,
                         count == MANY ? KAFKA_INVALID_REQUEST : 0);
        fixture_call_free(&call);
    }
    mem_free(dirs);
    fixture_stop(&fixture);
}

/* Records before metadata.version 3.7-IV2 have no directory fields, but brokers may still send log
 * directories. */
static void old_metadata_version_omits_directories(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, false);
    struct record_list records = {0};
    put_feature(&records, "metadata.version", 14);
    fixture_preload(&fixture, &records);
    controller_activate(fixture.controller, fixture.epoch);
    int64_t epoch = -1;
    assert_int_equal(
        fixture_register_release(&fixture, 1, &(struct broker_release){3, 1, 19, false}, &epoch),
        0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, epoch, false, false, NULL), 0);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    assert_int_equal(fixture_partition(&fixture, "a", 0)->leader, 1);
    fixture_stop(&fixture);
}

/* Requests that arrive after the controller has resigned, but before it is deactivated, must fail
 * with NOT_CONTROLLER. */
static void resigned_controller_rejects_requests(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "1");
    controller_broker_disconnected(cluster.fixture.controller, 1, cluster.epochs[1]);
    cluster.fixture.fail_appends = true;
    assert_int_equal(fixture_register(&cluster.fixture, 1, NULL, 1, NULL), KAFKA_NOT_CONTROLLER);
    assert_int_equal(cluster.fixture.resigned, 1);
    assert_int_equal(fixture_heartbeat(&cluster.fixture, 1, cluster.epochs[1], false, false, NULL),
                     KAFKA_NOT_CONTROLLER);
    assert_false(
        controller_broker_died(cluster.fixture.controller, 1, cluster.epochs[1], 0, "gone"));
    fixture_stop(&cluster.fixture);
}

static void failed_bootstrap_resigns_and_rejects_requests(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, false);
    fixture.fail_appends = true;
    controller_activate(fixture.controller, fixture.epoch);
    assert_int_equal(fixture.resigned, 1);
    assert_int_equal(fixture_register(&fixture, 1, NULL, 1, NULL), KAFKA_NOT_CONTROLLER);
    controller_deactivate(fixture.controller);
    fixture_stop(&fixture);
}

/* The decoder rejects such a string in every version, so this request is submitted directly. */
static void test_record_that_cannot_be_encoded(void **state)
{
    (void)state;
    static char name[INT16_MAX + 2];
    memset(name, 'g', sizeof name - 1);
    struct fixture fixture;
    struct fixture_call call;
    fixture_start(&fixture, NULL, true);
    size_t batches = fixture.count;
    struct incremental_alter_configs_request_config config = {wire_str("key"), 0, wire_str("1")};
    struct incremental_alter_configs_request_resource resources[] = {
        {IMAGE_RESOURCE_GROUP, wire_str("g"), {&config, 1}},
        {IMAGE_RESOURCE_GROUP, wire_str(name), {&config, 1}}};
    fixture_submit(&fixture, &call, WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
                   &(struct incremental_alter_configs_request){.resources = {resources, 2}});
    fixture_commit(&fixture);
    assert_int_equal(call.call.error_code, KAFKA_UNKNOWN_SERVER_ERROR);
    assert_int_equal(fixture.count, batches);
    fixture_configure(&fixture, IMAGE_RESOURCE_GROUP, "g", "key", "1");
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(resource_name_with_nul_is_rejected),
        cmocka_unit_test(invalid_feature_name_is_rejected),
        cmocka_unit_test(fencing_is_split_to_fit_the_batch_limit),
        cmocka_unit_test(oversized_registration_is_rejected),
        cmocka_unit_test(log_directory_count_is_limited),
        cmocka_unit_test(registration_without_features_is_invalid),
        cmocka_unit_test(old_metadata_version_omits_directories),
        cmocka_unit_test(resigned_controller_rejects_requests),
        cmocka_unit_test(failed_bootstrap_resigns_and_rejects_requests),
        cmocka_unit_test(test_record_that_cannot_be_encoded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
