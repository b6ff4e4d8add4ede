/* Tests enabling and disabling eligible leader replicas (KIP-966), and the feature's restrictions
 * on min.insync.replicas. */
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/update_features.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/elr_fixture.h"
#include "tests/unit/metadata/record_builders.h"

enum { ALTER_CONFIGS = 33, UPDATE = 57, UP = 1, DOWN = 2 };
#define ELR "eligible.leader.replicas.version"

static int16_t update(struct fixture *fixture, const char *name, int16_t to, int8_t type)
{
    struct update_features_request request;
    wire_defaults(&wire_update_features_request, &request);
    struct update_features_request_feature_update one;
    wire_struct_defaults(&wire_struct_update_features_request_feature_update, &one);
    one.feature = wire_str(name);
    one.max_version_level = to;
    one.upgrade_type = type;
    request.feature_updates.items = &one;
    request.feature_updates.count = 1;
    struct fixture_call call;
    fixture_exchange(fixture, &call, UPDATE, 1, &request);
    int16_t error = call.response.features.error_code;
    fixture_call_free(&call);
    return error;
}

static void per_broker_min_isr_is_rejected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(configure(&cluster.fixture, BROKER_RESOURCE, "1", "2"), KAFKA_INVALID_CONFIG);
    assert_int_equal(configure(&cluster.fixture, BROKER_RESOURCE, "", NULL), KAFKA_INVALID_CONFIG);
    assert_int_equal(configure(&cluster.fixture, BROKER_RESOURCE, "", "2"), 0);
    /* AlterConfigs cannot delete the cluster-wide value by omitting it. */
    struct alter_configs_request request;
    wire_defaults(&wire_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resource = {.resource_type = BROKER_RESOURCE,
                                                       .resource_name = wire_str("")};
    request.resources.items = &resource;
    request.resources.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, ALTER_CONFIGS, 1, &request);
    assert_int_equal(call.response.legacy_configs.responses.items[0].error_code,
                     KAFKA_INVALID_CONFIG);
    fixture_call_free(&call);
    /* Lowering min.insync.replicas through AlterConfigs also clears the ELR. */
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    resource.resource_type = TOPIC_RESOURCE;
    resource.resource_name = wire_str("a");
    __typeof__(resource.configs.items[0]) config = {wire_str(MIN_ISR), wire_str("1")};
    resource.configs.items = &config;
    resource.configs.count = 1;
    fixture_exchange(&cluster.fixture, &call, ALTER_CONFIGS, 1, &request);
    assert_int_equal(call.response.legacy_configs.responses.items[0].error_code, 0);
    fixture_call_free(&call);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
}

static const char *value(const struct fixture *fixture, const char *name)
{
    return image_config_value(controller_committed_image(fixture->controller),
                              IMAGE_RESOURCE_BROKER, name, MIN_ISR);
}

static void elr_can_be_enabled_and_disabled_in_an_older_cluster(void **state)
{
    (void)state;
    struct cluster cluster = {.restart_count = 0};
    fixture_start_at(&cluster.fixture, 22);
    for (int32_t id = 1; id <= 3; id++) {
        cluster.epochs[id] = fixture_add_broker(&cluster.fixture, id, NULL);
    }
    fixture_create_topic_on(&cluster.fixture, "a", 1, (int32_t[]){1, 2, 3}, 3);
    assert_int_equal(configure(&cluster.fixture, TOPIC_RESOURCE, "a", "2"), 0);
    assert_int_equal(configure(&cluster.fixture, BROKER_RESOURCE, "2", "3"), 0);
    fence(&cluster, 1);
    fence(&cluster, 3);
    fence(&cluster, 2);
    /* Without ELR, the last member stays in the ISR. */
    ASSERT_PARTITION(&cluster, -1, "2", "", "");
    restart(&cluster, 2, false);
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    assert_int_equal(update(&cluster.fixture, ELR, 1, UP), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(update(&cluster.fixture, "metadata.version", 23, UP), 0);
    assert_null(value(&cluster.fixture, ""));
    assert_int_equal(update(&cluster.fixture, ELR, 1, UP), 0);
    assert_string_equal(value(&cluster.fixture, ""), "1");
    assert_null(value(&cluster.fixture, "2"));
    fence(&cluster, 2);
    ASSERT_PARTITION(&cluster, -1, "", "2", "2");
    unfence(&cluster, 2);
    unfence(&cluster, 1);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){2, 1, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){2, 0}), 0);
    ASSERT_PARTITION(&cluster, 2, "2", "1", "");
    /* After the feature is disabled, the next partition change clears the ELR. */
    assert_int_equal(update(&cluster.fixture, ELR, 0, DOWN), 0);
    ASSERT_PARTITION(&cluster, 2, "2", "1", "");
    assert_int_equal(configure(&cluster.fixture, TOPIC_RESOURCE, "a", "1"), 0);
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    fence(&cluster, 2);
    ASSERT_PARTITION(&cluster, -1, "2", "", "");
    fixture_stop(&cluster.fixture);
}

/* After the ELR feature is disabled, a partition may still have ELR members. They must not be
 * elected, because the controller no longer removes them after an unclean restart. */
static void leftover_elr_is_ignored_when_disabled(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    assert_int_equal(update(&cluster.fixture, ELR, 0, DOWN), 0);
    restart(&cluster, 3, false);
    unfence(&cluster, 3);
    fence(&cluster, 1);
    ASSERT_PARTITION(&cluster, -1, "1", "", "");
    unfence(&cluster, 1);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
}

static void partition_offline_before_enabling_elr_recovers(void **state)
{
    (void)state;
    struct cluster cluster = {.restart_count = 0};
    fixture_start_at(&cluster.fixture, 30);
    for (int32_t id = 1; id <= 3; id++) {
        cluster.epochs[id] = fixture_add_broker(&cluster.fixture, id, NULL);
    }
    fixture_create_topic_on(&cluster.fixture, "a", 1, (int32_t[]){1, 2, 3}, 3);
    fence(&cluster, 2);
    fence(&cluster, 3);
    fence(&cluster, 1);
    ASSERT_PARTITION(&cluster, -1, "1", "", "");
    assert_int_equal(update(&cluster.fixture, ELR, 1, UP), 0);
    restart(&cluster, 1, false);
    ASSERT_PARTITION(&cluster, -1, "", "", "1");
    unfence(&cluster, 1);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
}

static void broker_without_elr_support_is_rejected(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    const struct broker_release older = {4, 7, 30, false};
    assert_int_equal(fixture_register_release(&fixture, 1, &older, NULL),
                     KAFKA_UNSUPPORTED_VERSION);
    fixture_stop(&fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(per_broker_min_isr_is_rejected),
        cmocka_unit_test(elr_can_be_enabled_and_disabled_in_an_older_cluster),
        cmocka_unit_test(leftover_elr_is_ignored_when_disabled),
        cmocka_unit_test(partition_offline_before_enabling_elr_recovers),
        cmocka_unit_test(broker_without_elr_support_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
