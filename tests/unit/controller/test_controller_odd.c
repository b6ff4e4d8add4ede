/* Tests malformed and oversized requests, and failures to append to the metadata log. */
#include "tests/unit/controller/eligible.h"
#include "tests/unit/metadata/records.h"
#include "common/base/utf8.h"

enum { UPDATE_FEATURES = 57, INCREMENTAL = 44 };

static int16_t settings_go_together(void *ctx, const struct image *image, const char *topic,
                                    struct err_text *text)
{
    (void)ctx;
    (void)text;
    assert_non_null(image_topic_by_name(image, topic));
    return 0;
}

/* A name that contains U+0000 must not match the resource named by its prefix. */
static void a_resource_name_with_a_nul_is_no_resources(void **state)
{
    (void)state;
    static const struct {
        int8_t type;
        struct wire_str name;
    } asked[] = {{OF_TOPIC, {"a" UTF8_INTERNAL_NUL "b", 4}},
                 {OF_BROKER, {"1" UTF8_INTERNAL_NUL, 3}},
                 {OF_BROKER, {UTF8_INTERNAL_NUL, 2}}};
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    config.settings.check_topic = settings_go_together;
    struct rig rig;
    rig_start(&rig, &config, true);
    rig_broker(&rig, 1, NULL);
    assert_int_equal(rig_create(&rig, "a", 1, 1), 0);
    size_t before = rig.count;
    for (size_t i = 0; i < sizeof asked / sizeof asked[0]; i++) {
        struct incremental_alter_configs_request request;
        wire_defaults(&wire_incremental_alter_configs_request, &request);
        __typeof__(request.resources.items[0]) resource = {.resource_type = asked[i].type,
                                                           .resource_name = asked[i].name};
        __typeof__(resource.configs.items[0]) one = {.name = wire_str("retention.ms"),
                                                     .value = wire_str("7")};
        resource.configs.items = &one;
        resource.configs.count = 1;
        request.resources.items = &resource;
        request.resources.count = 1;
        struct rig_call call;
        rig_exchange(&rig, &call, INCREMENTAL, 1, &request);
        assert_int_equal(call.response.configs.responses.items[0].error_code,
                         asked[i].type == OF_TOPIC ? KAFKA_INVALID_TOPIC_EXCEPTION
                                                   : KAFKA_INVALID_REQUEST);
        rig_call_free(&call);
    }
    assert_int_equal(rig.count, before);
    rig_stop(&rig);
}

static void a_feature_without_a_name_is_none(void **state)
{
    (void)state;
    static const struct wire_str names[] = {{"", 0}, {UTF8_INTERNAL_NUL "x", 3}};
    struct rig rig;
    rig_start(&rig, NULL, true);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct update_features_request request;
        wire_defaults(&wire_update_features_request, &request);
        struct update_features_request_feature_update one;
        wire_struct_defaults(&wire_struct_update_features_request_feature_update, &one);
        one.feature = names[i];
        one.max_version_level = 1;
        request.feature_updates.items = &one;
        request.feature_updates.count = 1;
        struct rig_call call;
        rig_exchange(&rig, &call, UPDATE_FEATURES, 1, &request);
        assert_int_equal(call.response.features.error_code, KAFKA_INVALID_UPDATE_VERSION);
        rig_call_free(&call);
    }
    rig_stop(&rig);
}

/* Fencing succeeds even with a small batch size limit, because its records are split across
 * batches. */
static void a_death_is_written_in_as_many_batches_as_it_takes(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "1");
    rig_create_on(&house.rig, "b", 50, (int32_t[]){2, 1, 3}, 3);
    house.rig.batch_bytes_max = 200;
    fence(&house, 2);
    for (int32_t i = 0; i < 50; i++) {
        assert_int_equal(rig_partition(&house.rig, "b", i)->leader, 1);
    }
    assert_int_equal(house.rig.resigned, 0);
    rig_stop(&house.rig);
}

/* A record that exceeds the batch size limit is rejected, and the controller does not resign. */
static void a_registration_that_no_log_takes_is_refused(void **state)
{
    (void)state;
    static char rack[1000];
    memset(rack, 'r', sizeof rack - 1);
    struct house house;
    house_start(&house, "1");
    house.rig.batch_bytes_max = 500;
    int64_t epoch = -1;
    controller_broker_unheard(house.rig.controller, 1, house.epochs[1]);
    assert_int_equal(rig_register(&house.rig, 1, rack, 1, &epoch), KAFKA_POLICY_VIOLATION);
    assert_int_equal(house.rig.resigned, 0);
    unfence(&house, 1); /* The previous registration is still valid. */
    rig_stop(&house.rig);
}

/* The number of log directories is limited because the duplicate check is quadratic. */
static void a_broker_has_only_so_many_directories(void **state)
{
    (void)state;
    enum { MANY = 1001 };
    struct rig rig;
    rig_start(&rig, NULL, true);
    struct uuid *dirs = mem_array(MANY, sizeof *dirs);
    for (uint64_t i = 0; i < MANY; i++) {
        dirs[i] = uuid_from_number(100000 + i);
    }
    assert_int_equal(rig_register_in(&rig, 1, 1, dirs, MANY, NULL), KAFKA_INVALID_REGISTRATION);
    int64_t epoch = -1;
    assert_int_equal(rig_register_in(&rig, 1, 1, dirs, MANY - 1, &epoch), 0);
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = 1;
    request.broker_epoch = epoch;
    request.offline_log_dirs.items = dirs;
    for (int32_t count = MANY - 1; count <= MANY; count++) {
        struct rig_call call;
        request.offline_log_dirs.count = count;
        rig_exchange(&rig, &call, WIRE_BROKER_HEARTBEAT, 1, &request);
        assert_int_equal(call.response.heartbeat.error_code,
                         count == MANY ? KAFKA_INVALID_REQUEST : 0);
        rig_call_free(&call);
    }
    mem_free(dirs);
    rig_stop(&rig);
}

/* Records before metadata.version 3.7-IV2 have no directory fields, but brokers may still send log
 * directories. */
static void older_metadata_is_told_no_directories(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, false);
    struct record_list records = {0};
    put_feature(&records, "metadata.version", 14);
    rig_inherit(&rig, &records);
    controller_activate(rig.controller, rig.epoch);
    int64_t epoch = -1;
    assert_int_equal(rig_register_make(&rig, 1, &(struct rig_make){3, 1, 19, false}, &epoch), 0);
    assert_int_equal(rig_heartbeat(&rig, 1, epoch, false, false, NULL), 0);
    assert_int_equal(rig_create(&rig, "a", 1, 1), 0);
    assert_int_equal(rig_partition(&rig, "a", 0)->leader, 1);
    rig_stop(&rig);
}

/* Requests can still arrive after the controller has resigned and before it is deactivated. */
static void who_has_given_up_decides_nothing_more(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "1");
    controller_broker_unheard(house.rig.controller, 1, house.epochs[1]);
    house.rig.refuse_appends = true;
    assert_int_equal(rig_register(&house.rig, 1, NULL, 1, NULL), KAFKA_NOT_CONTROLLER);
    assert_int_equal(house.rig.resigned, 1);
    assert_int_equal(rig_heartbeat(&house.rig, 1, house.epochs[1], false, false, NULL),
                     KAFKA_NOT_CONTROLLER);
    assert_false(controller_broker_died(house.rig.controller, 1, house.epochs[1], 0, "gone"));
    rig_stop(&house.rig);
}

static void nor_does_who_could_not_begin(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, false);
    rig.refuse_appends = true;
    controller_activate(rig.controller, rig.epoch);
    assert_int_equal(rig.resigned, 1);
    assert_int_equal(rig_register(&rig, 1, NULL, 1, NULL), KAFKA_NOT_CONTROLLER);
    controller_deactivate(rig.controller);
    rig_stop(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_resource_name_with_a_nul_is_no_resources),
        cmocka_unit_test(a_feature_without_a_name_is_none),
        cmocka_unit_test(a_death_is_written_in_as_many_batches_as_it_takes),
        cmocka_unit_test(a_registration_that_no_log_takes_is_refused),
        cmocka_unit_test(a_broker_has_only_so_many_directories),
        cmocka_unit_test(older_metadata_is_told_no_directories),
        cmocka_unit_test(who_has_given_up_decides_nothing_more),
        cmocka_unit_test(nor_does_who_could_not_begin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
