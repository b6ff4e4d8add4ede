/* Tests UpdateFeatures and UnregisterBroker. */
#include "broker/controller/controller_internal.h"
#include "common/acl/acl.h"
#include "common/wire/messages/controller_registration.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/messages/unregister_controller.h"
#include "common/wire/messages/update_features.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"
#include "tests/unit/metadata/record_builders.h"

enum { UPDATE = 57, UNREGISTER = 64, UP = 1, DOWN = 2, UNSAFE = 3, V0_DOWNGRADE = 0 };

static int16_t level(const struct fixture *fixture, const char *name)
{
    return image_feature_level(controller_committed_image(fixture->controller), name);
}

struct request_params {
    const char *name; /* the feature name; NULL means metadata.version */
    int16_t to;
    int8_t type; /* the upgrade type; V0_DOWNGRADE sends version 0 with AllowDowngrade */
    bool validate_only;
    bool twice;
};

static int16_t update(struct fixture *fixture, const struct request_params *params)
{
    int16_t version = params->type == V0_DOWNGRADE ? 0 : params->twice ? 2 : 1;
    struct update_features_request request;
    wire_defaults(&wire_update_features_request, &request);
    struct update_features_request_feature_update one[2];
    wire_struct_defaults(&wire_struct_update_features_request_feature_update, &one[0]);
    one[0].feature = wire_str(params->name == NULL ? "metadata.version" : params->name);
    one[0].max_version_level = params->to;
    one[0].allow_downgrade = params->type == V0_DOWNGRADE;
    one[0].upgrade_type = params->type == V0_DOWNGRADE ? UP : params->type;
    one[1] = one[0];
    request.feature_updates.items = one;
    request.feature_updates.count = params->twice ? 2 : 1;
    request.validate_only = params->validate_only;
    struct fixture_call call;
    fixture_exchange(fixture, &call, UPDATE, version, &request);
    const struct update_features_response *response = &call.response.features;
    assert_int_equal(response->error_message.size > 0, response->error_code != 0);
    assert_int_equal(response->results.count, version <= 1 && response->error_code == 0);
    int16_t error = response->error_code;
    fixture_call_free(&call);
    return error;
}

#define UPDATE_FEATURE(fixture, ...) update(fixture, &(struct request_params){__VA_ARGS__})

static void upgrades_and_lossless_downgrades_succeed(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start_at(&fixture, 20);
    fixture_add_broker(&fixture, 1, NULL); /* The broker supports every metadata.version. */
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 29, .type = UP, .validate_only = true), 0);
    assert_int_equal(level(&fixture, "metadata.version"), 20);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 29, .type = UP), 0);
    assert_int_equal(level(&fixture, "metadata.version"), 29);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 25, .type = UP), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 25, .type = DOWN), 0);
    assert_int_equal(level(&fixture, "metadata.version"), 25);
    /* Version 0 of the request uses the AllowDowngrade flag. */
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 23, .type = V0_DOWNGRADE), 0);
    assert_int_equal(level(&fixture, "metadata.version"), 23);
    /* Level 23 changed the record format, so a downgrade below it is rejected. */
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 22, .type = DOWN),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 22, .type = UNSAFE),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 24, .type = DOWN),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 30, .type = UP), 0);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 29, .type = DOWN),
                     KAFKA_INVALID_UPDATE_VERSION);
    size_t before = fixture.count;
    /* Requesting the current level writes no record. */
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 30, .type = UP), 0);
    assert_int_equal(fixture.count, before);
    assert_int_equal(level(&fixture, "metadata.version"), 30);
    fixture_stop(&fixture);
}

static int16_t create_cidr_acl(struct fixture *fixture)
{
    struct create_acls_request_creation acl = {
        ACL_TOPIC, wire_str("t"), ACL_LITERAL, wire_str("User:a"), wire_str("10.0.0.0/8"),
        ACL_READ,  ACL_ALLOW};
    struct fixture_call call;
    fixture_exchange(fixture, &call, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}});
    int16_t error = ((struct create_acls_response *)&call.response)->results.items[0].error_code;
    fixture_call_free(&call);
    return error;
}

static int16_t unregister_controller(struct fixture *fixture, int32_t id)
{
    struct fixture_call call;
    fixture_exchange(fixture, &call, WIRE_UNREGISTER_CONTROLLER, 0,
                     &(struct unregister_controller_request){id});
    int16_t error = ((struct unregister_controller_response *)&call.response)->error_code;
    fixture_call_free(&call);
    return error;
}

/* Source: Kafka 4.4.0's MetadataVersion, AclControlManager and ClusterControlManager. */
static void levels_32_and_33_enable_their_features(void **state)
{
    (void)state;
    struct fixture fixture;
    struct fixture_call call;
    fixture_start_at(&fixture, 30);
    fixture.controller->config.has_authorizer = true;
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 31, .type = UP), 0);
    assert_int_equal(create_cidr_acl(&fixture), KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 30, .type = DOWN), 0);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 32, .type = UP), 0);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 31, .type = DOWN),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(create_cidr_acl(&fixture), 0);
    assert_int_equal(unregister_controller(&fixture, 77), KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 33, .type = UP), 0);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 32, .type = UNSAFE),
                     KAFKA_INVALID_UPDATE_VERSION);
    fixture_exchange(&fixture, &call, WIRE_CONTROLLER_REGISTRATION, 0,
                     &(struct controller_registration_request){.controller_id = 77});
    fixture_call_free(&call);
    assert_int_equal(unregister_controller(&fixture, 77), 0);
    assert_int_equal(unregister_controller(&fixture, 77), KAFKA_CONTROLLER_ID_NOT_REGISTERED);
    assert_int_equal(unregister_controller(&fixture, fixture.controller->config.node_id),
                     KAFKA_INVALID_REQUEST);
    fixture_stop(&fixture);
}

static void unsupported_levels_are_rejected(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start_at(&fixture, 20);
    struct record_list records = {0};
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = METADATA_VERSION_MAX + 1, .type = UP),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 16, .type = DOWN),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 0, .type = DOWN), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = -1, .type = UP), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 21, .type = 9), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .name = "group.version", .to = 1, .type = UP),
                     KAFKA_INVALID_UPDATE_VERSION);
    /* A misspelled feature name is rejected with the same error as in Kafka 4.4.0. */
    assert_int_equal(UPDATE_FEATURE(&fixture, .name = "gruop.version", .to = 0, .type = DOWN),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 21, .type = UP, .twice = true),
                     KAFKA_INVALID_REQUEST);
    /* Neither of the duplicate updates was applied. */
    assert_int_equal(level(&fixture, "metadata.version"), 20);
    controller_deactivate(fixture.controller);
    /* Register a broker that advertises no supported metadata.version range, which must block the
     * upgrade. */
    put_broker(&records, 7, fixture.next_offset);
    fixture_preload(&fixture, &records);
    controller_activate(fixture.controller, ++fixture.epoch);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 21, .type = UP), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(level(&fixture, "metadata.version"), 20);
    fixture_stop(&fixture);
}

/* A new controller must abort a metadata transaction (KIP-868) that its predecessor left open. If
 * that transaction held the cluster's bootstrap records, the new controller must write them
 * again. */
static void open_transaction_is_aborted_on_activation(void **state)
{
    (void)state;
    for (int bootstrapped = 0; bootstrapped < 2; bootstrapped++) {
        struct fixture fixture;
        fixture_start(&fixture, NULL, false);
        struct record_list records = {0};
        if (bootstrapped) {
            put_feature(&records, "metadata.version", 25);
        }
        put_mark(&records, RECORD_BEGIN_TRANSACTION);
        put_feature(&records, "metadata.version", 20);
        fixture_preload(&fixture, &records);
        assert_true(image_in_transaction(controller_committed_image(fixture.controller)));
        controller_activate(fixture.controller, ++fixture.epoch);
        fixture_commit(&fixture);
        assert_false(image_in_transaction(controller_committed_image(fixture.controller)));
        assert_int_equal(level(&fixture, "metadata.version"),
                         bootstrapped ? 25 : METADATA_VERSION_MAX);
        fixture_add_broker(&fixture, 1, NULL);
        assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
        fixture_stop(&fixture);
    }
}

/* Any voter can become the active controller, so each must have registered support for the new
 * level. */
static void unregistered_voter_blocks_upgrade(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start_at(&fixture, 20);
    fixture.voter = 101;
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 21, .type = UP), KAFKA_INVALID_UPDATE_VERSION);
    struct controller_registration_request request;
    wire_defaults(&wire_controller_registration_request, &request);
    __typeof__(request.features.items[0]) range = {wire_str("metadata.version"), 17, 21};
    request.controller_id = 101;
    request.features.items = &range;
    request.features.count = 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, WIRE_CONTROLLER_REGISTRATION, 0, &request);
    fixture_commit(&fixture);
    assert_int_equal(call.done, 1);
    fixture_call_free(&call);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 22, .type = UP), KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(UPDATE_FEATURE(&fixture, .to = 21, .type = UP), 0);
    assert_int_equal(level(&fixture, "metadata.version"), 21);
    fixture_stop(&fixture);
}

static int16_t unregister(struct fixture *fixture, int32_t id)
{
    struct unregister_broker_request request = {.broker_id = id};
    struct fixture_call call;
    fixture_exchange(fixture, &call, UNREGISTER, 0, &request);
    int16_t error = call.response.unregistered.error_code;
    assert_int_equal(call.response.unregistered.error_message.size > 0, error != 0);
    fixture_call_free(&call);
    return error;
}

static void unregister_broker_removes_it_from_isrs(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t epochs[4];
    for (int32_t id = 1; id <= 3; id++) {
        epochs[id] = fixture_add_broker(&fixture, id, NULL);
    }
    int32_t replicas[] = {1, 2, 3};
    int32_t alone[] = {1};
    fixture_create_topic_on(&fixture, "a", 1, replicas, 3);
    fixture_create_topic_on(&fixture, "b", 1, alone, 1);
    assert_int_equal(unregister(&fixture, 9), KAFKA_BROKER_ID_NOT_REGISTERED);
    assert_int_equal(unregister(&fixture, 1), 0);
    assert_null(image_broker(controller_committed_image(fixture.controller), 1));
    assert_int_equal(fixture_partition(&fixture, "a", 0)->leader, 2);
    assert_int_equal(fixture_partition(&fixture, "a", 0)->isr.count, 2);
    assert_int_equal(fixture_partition(&fixture, "a", 0)->replicas.count, 3);
    assert_int_equal(fixture_partition(&fixture, "b", 0)->leader, -1);
    assert_int_equal(fixture_heartbeat(&fixture, 1, epochs[1], false, false, NULL),
                     KAFKA_BROKER_ID_NOT_REGISTERED);
    assert_int_equal(unregister(&fixture, 1), KAFKA_BROKER_ID_NOT_REGISTERED);
    /* Let all broker sessions expire. The controller must cope with the leftover session of the
     * unregistered broker. */
    sim_run_for(fixture.sim, 20000);
    fixture_commit(&fixture);
    fixture_add_broker(&fixture, 1, NULL); /* An unregistered broker can register again. */
    assert_int_equal(fixture_partition(&fixture, "b", 0)->leader, 1);
    fixture_stop(&fixture);
}

static int16_t fail_after_validation(void *ctx, int32_t epoch, int16_t to, bool validate_only,
                                     struct err_text *reason)
{
    (void)ctx;
    err_set(reason, "cannot write level %d in epoch %d", to, epoch);
    return validate_only ? KAFKA_NONE : KAFKA_NOT_CONTROLLER;
}

static void failed_kraft_upgrade_is_reported(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start_at(&fixture, 30);
    fixture.controller->writer.upgrade_kraft = fail_after_validation;
    assert_int_equal(UPDATE_FEATURE(&fixture, .name = "kraft.version", .to = 1, .type = UP),
                     KAFKA_NOT_CONTROLLER);
    fixture_stop(&fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(upgrades_and_lossless_downgrades_succeed),
        cmocka_unit_test(levels_32_and_33_enable_their_features),
        cmocka_unit_test(unsupported_levels_are_rejected),
        cmocka_unit_test(open_transaction_is_aborted_on_activation),
        cmocka_unit_test(unregistered_voter_blocks_upgrade),
        cmocka_unit_test(failed_kraft_upgrade_is_reported),
        cmocka_unit_test(unregister_broker_removes_it_from_isrs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
