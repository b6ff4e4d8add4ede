/* Tests enabling and disabling eligible leader replicas (KIP-966), and the feature's restrictions
 * on min.insync.replicas. */
#include "tests/unit/controller/eligible.h"
#include "tests/unit/metadata/records.h"

enum { ALTER_CONFIGS = 33, UPDATE = 57, UP = 1, DOWN = 2 };
#define ELR "eligible.leader.replicas.version"

static int16_t update(struct rig *rig, const char *name, int16_t to, int8_t type)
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
    struct rig_call call;
    rig_exchange(rig, &call, UPDATE, 1, &request);
    int16_t error = call.response.features.error_code;
    rig_call_free(&call);
    return error;
}

static void a_brokers_own_minimum_is_not_allowed(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(configure(&house.rig, OF_BROKER, "1", "2"), KAFKA_INVALID_CONFIG);
    assert_int_equal(configure(&house.rig, OF_BROKER, "", NULL), KAFKA_INVALID_CONFIG);
    assert_int_equal(configure(&house.rig, OF_BROKER, "", "2"), 0);
    /* AlterConfigs cannot delete the cluster-wide value by omitting it. */
    struct alter_configs_request request;
    wire_defaults(&wire_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resource = {.resource_type = OF_BROKER,
                                                       .resource_name = wire_str("")};
    request.resources.items = &resource;
    request.resources.count = 1;
    struct rig_call call;
    rig_exchange(&house.rig, &call, ALTER_CONFIGS, 1, &request);
    assert_int_equal(call.response.whole_configs.responses.items[0].error_code,
                     KAFKA_INVALID_CONFIG);
    rig_call_free(&call);
    /* Lowering min.insync.replicas through AlterConfigs also clears the ELR. */
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    IS(&house, 1, "1", "3", "");
    resource.resource_type = OF_TOPIC;
    resource.resource_name = wire_str("a");
    __typeof__(resource.configs.items[0]) config = {wire_str(MIN_ISR), wire_str("1")};
    resource.configs.items = &config;
    resource.configs.count = 1;
    rig_exchange(&house.rig, &call, ALTER_CONFIGS, 1, &request);
    assert_int_equal(call.response.whole_configs.responses.items[0].error_code, 0);
    rig_call_free(&call);
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
}

static const char *value(const struct rig *rig, const char *name)
{
    return image_config_value(controller_committed_image(rig->controller), IMAGE_RESOURCE_BROKER,
                              name, MIN_ISR);
}

static void an_older_cluster_has_it_when_it_is_asked_for(void **state)
{
    (void)state;
    struct house house = {.lives = 0};
    rig_start_at(&house.rig, 22);
    for (int32_t id = 1; id <= 3; id++) {
        house.epochs[id] = rig_broker(&house.rig, id, NULL);
    }
    rig_create_on(&house.rig, "a", 1, (int32_t[]){1, 2, 3}, 3);
    assert_int_equal(configure(&house.rig, OF_TOPIC, "a", "2"), 0);
    assert_int_equal(configure(&house.rig, OF_BROKER, "2", "3"), 0);
    fence(&house, 1);
    fence(&house, 3);
    fence(&house, 2);
    IS(&house, -1, "2", "", ""); /* Without ELR, the last member stays in the ISR. */
    restart(&house, 2, false);
    unfence(&house, 2);
    IS(&house, 2, "2", "", "");
    assert_int_equal(update(&house.rig, ELR, 1, UP), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(update(&house.rig, "metadata.version", 23, UP), 0);
    assert_null(value(&house.rig, ""));
    assert_int_equal(update(&house.rig, ELR, 1, UP), 0);
    assert_string_equal(value(&house.rig, ""), "1");
    assert_null(value(&house.rig, "2"));
    fence(&house, 2);
    IS(&house, -1, "", "2", "2");
    unfence(&house, 2);
    unfence(&house, 1);
    assert_int_equal(alter(&house, (int32_t[]){2, 1, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){2, 0}), 0);
    IS(&house, 2, "2", "1", "");
    /* After the feature is disabled, the next partition change clears the ELR. */
    assert_int_equal(update(&house.rig, ELR, 0, DOWN), 0);
    IS(&house, 2, "2", "1", "");
    assert_int_equal(configure(&house.rig, OF_TOPIC, "a", "1"), 0);
    IS(&house, 2, "2", "", "");
    fence(&house, 2);
    IS(&house, -1, "2", "", "");
    rig_stop(&house.rig);
}

/* With the feature disabled, an unclean restart does not remove a broker from a leftover ELR, so
 * the ELR cannot be trusted. */
static void without_the_feature_nobody_leads_as_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    IS(&house, 1, "1", "3", "");
    assert_int_equal(update(&house.rig, ELR, 0, DOWN), 0);
    restart(&house, 3, false);
    unfence(&house, 3);
    fence(&house, 1);
    IS(&house, -1, "1", "", "");
    unfence(&house, 1);
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
}

static void a_partition_that_had_no_leader_before_is_not_lost(void **state)
{
    (void)state;
    struct house house = {.lives = 0};
    rig_start_at(&house.rig, 30);
    for (int32_t id = 1; id <= 3; id++) {
        house.epochs[id] = rig_broker(&house.rig, id, NULL);
    }
    rig_create_on(&house.rig, "a", 1, (int32_t[]){1, 2, 3}, 3);
    fence(&house, 2);
    fence(&house, 3);
    fence(&house, 1);
    IS(&house, -1, "1", "", "");
    assert_int_equal(update(&house.rig, ELR, 1, UP), 0);
    restart(&house, 1, false);
    IS(&house, -1, "", "", "1");
    unfence(&house, 1);
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
}

static void a_broker_without_the_feature_is_refused(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    const struct rig_make older = {4, 17, 30, false};
    assert_int_equal(rig_register_make(&rig, 1, &older, NULL), KAFKA_UNSUPPORTED_VERSION);
    rig_stop(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_brokers_own_minimum_is_not_allowed),
        cmocka_unit_test(an_older_cluster_has_it_when_it_is_asked_for),
        cmocka_unit_test(without_the_feature_nobody_leads_as_eligible),
        cmocka_unit_test(a_partition_that_had_no_leader_before_is_not_lost),
        cmocka_unit_test(a_broker_without_the_feature_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
