/* Tests broker registration, fencing, leader failover and controlled shutdown. */
#include "tests/unit/controller/fixture.h"

#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/broker_registration_change_record.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/support/test_main.h"
#include "tests/unit/metadata/record_builders.h"

static const struct image *image_of(const struct fixture *fixture)
{
    return controller_committed_image(fixture->controller);
}

static const struct image_partition *partition_of(const struct fixture *fixture, const char *topic)
{
    return image_topic_by_name(image_of(fixture), topic)->partitions[0];
}

static void a_broker_epoch_is_the_offset_of_its_record(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t expected = fixture.next_offset;
    int64_t epoch = -1;
    assert_int_equal(fixture_register(&fixture, 1, "r", 7001, &epoch), 0);
    assert_int_equal(epoch, expected);
    const struct image_broker *broker = image_broker(image_of(&fixture), 1);
    assert_int_equal(broker->epoch, expected);
    assert_true(broker->fenced);
    assert_int_equal(broker->log_dir_count, 1);
    /* Registering the same incarnation again keeps the broker epoch. */
    int64_t again = -1;
    assert_int_equal(fixture_register(&fixture, 1, "r", 7001, &again), 0);
    assert_int_equal(again, epoch);
    assert_int_equal(fixture_heartbeat(&fixture, 1, epoch, false, false, NULL), 0);
    assert_false(image_broker(image_of(&fixture), 1)->fenced);
    assert_int_equal(fixture_heartbeat(&fixture, 1, epoch + 1, false, false, NULL),
                     KAFKA_STALE_BROKER_EPOCH);
    assert_int_equal(fixture_heartbeat(&fixture, 2, epoch, false, false, NULL),
                     KAFKA_BROKER_ID_NOT_REGISTERED);
    fixture_stop(&fixture);
}

static void a_broker_that_lags_stays_fenced(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t epoch = -1;
    fixture_register(&fixture, 1, NULL, 7001, &epoch);
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = 1;
    request.broker_epoch = epoch;
    request.current_metadata_offset = epoch - 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 63, 1, &request);
    fixture_commit(&fixture);
    assert_true(call.response.heartbeat.is_fenced);
    assert_false(call.response.heartbeat.is_caught_up);
    fixture_call_free(&call);
    fixture_stop(&fixture);
}

static void new_incarnation_waits_for_old_session_to_expire(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t first = fixture_add_broker(&fixture, 1, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
    int64_t second = -1;
    assert_int_equal(fixture_register(&fixture, 1, NULL, 9999, &second),
                     KAFKA_DUPLICATE_BROKER_REGISTRATION);
    /* A disconnect for another broker epoch has no effect. */
    controller_broker_disconnected(fixture.controller, 1, first - 1);
    assert_int_equal(fixture_register(&fixture, 1, NULL, 9999, &second),
                     KAFKA_DUPLICATE_BROKER_REGISTRATION);
    sim_run_for(fixture.sim, 9000);
    fixture_commit(&fixture);
    assert_true(image_broker(image_of(&fixture), 1)->fenced);
    assert_int_equal(partition_of(&fixture, "a")->leader, -1);
    assert_int_equal(partition_of(&fixture, "a")->isr.count, 0);
    /* The last ISR member moves to the ELR. */
    assert_int_equal(partition_of(&fixture, "a")->elr.ids[0], 1);
    assert_int_equal(partition_of(&fixture, "a")->leader_epoch, 1);
    assert_int_equal(fixture_register(&fixture, 1, NULL, 9999, &second), 0);
    assert_true(second > first);
    assert_int_equal(fixture_heartbeat(&fixture, 1, second, false, false, NULL), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, 1);
    assert_int_equal(partition_of(&fixture, "a")->leader_epoch, 2);
    fixture_stop(&fixture);
}

/* A restarted broker with the same listeners and log directory can register before its old session
 * expires. This is tested both after its old heartbeat connection closed and after a controller
 * failover. */
static void restart_with_same_listeners_and_directory_does_not_wait(void **state)
{
    (void)state;
    for (int failover = 0; failover < 2; failover++) {
        struct fixture fixture;
        fixture_start(&fixture, NULL, true);
        int64_t first = fixture_add_broker(&fixture, 1, NULL);
        assert_int_equal(fixture_create_topic(&fixture, "a", 1, 1), 0);
        if (failover) {
            controller_deactivate(fixture.controller);
            fixture.epoch = 2;
            controller_activate(fixture.controller, 2);
        } else {
            controller_broker_disconnected(fixture.controller, 1, first);
        }
        /* A registration with a different log directory could come from another machine, so it is
         * rejected while the old session is valid. */
        struct uuid other = uuid_from_number(6001);
        int64_t second = -1;
        assert_int_equal(fixture_register_dirs(&fixture, 1, 9999, &other, 1, &second),
                         KAFKA_DUPLICATE_BROKER_REGISTRATION);
        int32_t old_leader_epoch = partition_of(&fixture, "a")->leader_epoch;
        assert_int_equal(fixture_register(&fixture, 1, NULL, 9999, &second), 0);
        assert_true(second > first);
        assert_true(image_broker(image_of(&fixture), 1)->fenced);
        assert_int_equal(partition_of(&fixture, "a")->leader, -1);
        assert_int_equal(fixture_heartbeat(&fixture, 1, second, false, false, NULL), 0);
        assert_int_equal(partition_of(&fixture, "a")->leader_epoch, old_leader_epoch + 2);
        /* A delayed registration from an older incarnation does not evict the current one. */
        assert_int_equal(fixture_register(&fixture, 1, NULL, 9998, &first),
                         KAFKA_DUPLICATE_BROKER_REGISTRATION);
        /* The stale registration is also rejected after the current incarnation disconnects and
         * resumes its heartbeats. */
        controller_broker_disconnected(fixture.controller, 1, second);
        assert_int_equal(fixture_heartbeat(&fixture, 1, second, false, false, NULL), 0);
        assert_int_equal(fixture_register(&fixture, 1, NULL, 9998, &first),
                         KAFKA_DUPLICATE_BROKER_REGISTRATION);
        fixture_stop(&fixture);
    }
}

static void restart_with_different_listeners_waits(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t first = fixture_add_broker(&fixture, 1, NULL);
    controller_broker_disconnected(fixture.controller, 1, first);
    static const struct {
        const char *name;
        const char *host;
        uint16_t port;
        int32_t count;
    } endpoints[] = {{"PLAINTEXT", "h", 9093, 1},
                     {"PLAINTEXT", "i", 9092, 1},
                     {"OTHER", "h", 9092, 1},
                     {"PLAINTEXT", "h", 9092, 2},
                     {"PLAINTEXT", "h", 9092, 1}};
    for (size_t i = 0; i < sizeof endpoints / sizeof endpoints[0]; i++) {
        struct broker_registration_request request;
        wire_defaults(&wire_broker_registration_request, &request);
        request.broker_id = 1;
        request.cluster_id = wire_str("cluster");
        request.incarnation_id = uuid_from_number(9999);
        __typeof__(request.listeners.items[0]) listeners[] = {
            {wire_str(endpoints[i].name), wire_str(endpoints[i].host), endpoints[i].port, 0},
            {wire_str("MORE"), wire_str("h"), 9099, 0}};
        request.listeners.items = listeners;
        request.listeners.count = endpoints[i].count;
        __typeof__(request.features.items[0]) features[] = {
            {wire_str("metadata.version"), 7, METADATA_VERSION_MAX},
            {wire_str("eligible.leader.replicas.version"), 0, 1}};
        request.features.items = features;
        request.features.count = 2;
        struct uuid dirs[] = {uuid_from_number(6001), uuid_from_number(5001)};
        request.log_dirs.items = dirs;
        request.log_dirs.count = 2;
        struct fixture_call call;
        fixture_submit(&fixture, &call, 62, 4, &request);
        fixture_commit(&fixture);
        assert_int_equal(call.response.registration.error_code,
                         i < 4 ? KAFKA_DUPLICATE_BROKER_REGISTRATION : 0);
        fixture_call_free(&call);
    }
    fixture_stop(&fixture);
}

static void the_controllers_own_broker_need_not_wait(void **state)
{
    (void)state;
    struct fixture fixture;
    struct controller_config config = controller_config_default();
    config.node_id = 1;
    config.incarnation_id = uuid_from_number(9999);
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    fixture_start(&fixture, &config, true);
    fixture_add_broker(&fixture, 1, NULL);
    fixture_create_topic(&fixture, "a", 1, 1);
    int32_t leader_epoch = partition_of(&fixture, "a")->leader_epoch;
    int64_t epoch = -1;
    /* Another process with the same broker id is still rejected. */
    assert_int_equal(fixture_register(&fixture, 1, NULL, 9998, &epoch),
                     KAFKA_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(fixture_register(&fixture, 1, NULL, 9999, &epoch), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, -1);
    assert_int_equal(epoch, image_broker(image_of(&fixture), 1)->epoch);
    /* The broker epoch is the offset of the registration record, which must be written last, after
     * the partition change. */
    assert_int_equal(epoch, fixture.next_offset - 1);
    assert_int_equal(fixture_heartbeat(&fixture, 1, epoch, false, false, NULL), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, 1);
    assert_int_equal(partition_of(&fixture, "a")->leader_epoch, leader_epoch + 2);
    fixture_stop(&fixture);
}

static void controlled_shutdown_moves_leaders_first(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    int64_t two = fixture_add_broker(&fixture, 2, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 4, 2), 0);
    struct broker_heartbeat_response response;
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_false(response.should_shut_down);
    const struct image_topic *topic = image_topic_by_name(image_of(&fixture), "a");
    for (int32_t p = 0; p < 4; p++) {
        assert_int_equal(topic->partitions[p]->leader, 2);
        assert_int_equal(topic->partitions[p]->isr.count, 1);
    }
    assert_true(image_broker(image_of(&fixture), 1)->in_controlled_shutdown);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    /* Broker 1 may not shut down yet, because broker 2 has not caught up with the leader
     * changes. */
    assert_false(response.should_shut_down);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_true(response.should_shut_down);
    assert_true(image_broker(image_of(&fixture), 1)->fenced);
    fixture_stop(&fixture);
}

static void unclean_election_happens_where_it_is_allowed(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    int64_t two = fixture_add_broker(&fixture, 2, NULL);
    assert_int_equal(fixture_create_topic(&fixture, "a", 1, 2), 0);
    assert_int_equal(fixture_create_topic(&fixture, "b", 1, 2), 0);
    struct incremental_alter_configs_request request;
    wire_defaults(&wire_incremental_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resource = {.resource_type = 2,
                                                       .resource_name = wire_str("b")};
    __typeof__(resource.configs.items[0]) setting = {
        .name = wire_str("unclean.leader.election.enable"), .value = wire_str("true")};
    resource.configs.items = &setting;
    resource.configs.count = 1;
    request.resources.items = &resource;
    request.resources.count = 1;
    struct fixture_call call;
    fixture_submit(&fixture, &call, 44, 1, &request);
    fixture_commit(&fixture);
    fixture_call_free(&call);
    /* Broker 2 is fenced, then broker 1. Only broker 2, which is out of sync, returns. */
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, true, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, true, false, NULL), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, -1);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, -1);
    assert_int_equal(partition_of(&fixture, "a")->isr.ids[0], 1);
    assert_int_equal(partition_of(&fixture, "b")->leader, 2);
    assert_int_equal(partition_of(&fixture, "b")->isr.count, 1);
    assert_int_equal(partition_of(&fixture, "b")->isr.ids[0], 2);
    assert_int_equal(partition_of(&fixture, "b")->recovery, IMAGE_RECOVERING);
    fixture_stop(&fixture);
}

/* Fencing and unfencing are not subject to the per-request record limit. */
static void fencing_and_unfencing_can_span_batches(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    static const char *const names[] = {"a", "b", "c"};
    for (int i = 0; i < 3; i++) {
        assert_int_equal(fixture_create_topic(&fixture, names[i], 7000, 1), 0);
    }
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, true, false, NULL), 0);
    assert_true(image_broker(image_of(&fixture), 1)->fenced);
    assert_int_equal(fixture_partition(&fixture, "c", 6999)->leader, -1);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, false, NULL), 0);
    assert_false(image_broker(image_of(&fixture), 1)->fenced);
    assert_int_equal(fixture_partition(&fixture, "a", 0)->leader, 1);
    assert_int_equal(fixture_partition(&fixture, "c", 6999)->leader, 1);
    for (size_t i = 0; i < fixture.count; i++) {
        assert_true(fixture.batches[i].records <= 10000);
    }
    fixture_stop(&fixture);
}

/* A restarted broker must never lead a partition in the same leader epoch as before the restart.
 * The controller therefore writes the leader changes before the broker's new registration
 * record. */
static void no_leader_keeps_its_epoch_across_a_restart(void **state)
{
    (void)state;
    struct controller_config config = controller_config_default();
    config.node_id = 1;
    /* Give the controller the incarnation id of the restarted broker, as in a combined node. That
     * broker can then register without waiting for its old session to expire. */
    config.incarnation_id = uuid_from_number(9999);
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    static const struct {
        int32_t replicas[2];
        int32_t count;
        bool fenced_before;
        int32_t leader; /* the expected leader while broker 1 is fenced */
    } cases[] = {
        {{1, 2}, 2, false, 2}, {{1, 2}, 2, true, 2}, {{1, 2}, 1, false, -1}, {{1, 2}, 1, true, -1}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct fixture fixture;
        fixture_start(&fixture, &config, true);
        int64_t one = fixture_add_broker(&fixture, 1, NULL);
        fixture_add_broker(&fixture, 2, NULL);
        int32_t replicas[] = {cases[i].replicas[0], cases[i].replicas[1]};
        fixture_create_topic_on(&fixture, "a", 1, replicas, cases[i].count);
        int32_t old_leader_epoch = partition_of(&fixture, "a")->leader_epoch;
        assert_int_equal(partition_of(&fixture, "a")->leader, 1);
        if (cases[i].fenced_before) {
            assert_int_equal(fixture_heartbeat(&fixture, 1, one, true, false, NULL), 0);
        }
        int64_t again = -1;
        assert_int_equal(fixture_register(&fixture, 1, NULL, 9999, &again), 0);
        assert_int_equal(again, fixture.next_offset - 1);
        assert_int_equal(partition_of(&fixture, "a")->leader, cases[i].leader);
        assert_true(partition_of(&fixture, "a")->leader_epoch > old_leader_epoch);
        assert_int_equal(partition_of(&fixture, "a")->isr.count, cases[i].count - 1);
        assert_int_equal(partition_of(&fixture, "a")->elr.count, 2 - cases[i].count);
        assert_int_equal(fixture_heartbeat(&fixture, 1, again, false, false, NULL), 0);
        assert_int_equal(partition_of(&fixture, "a")->leader, cases[i].count == 2 ? 2 : 1);
        fixture_stop(&fixture);
    }
}

static void controlled_shutdown_completes_without_a_successor(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    int64_t two = fixture_add_broker(&fixture, 2, NULL);
    int32_t replicas[] = {1};
    fixture_create_topic_on(&fixture, "a", 1, replicas, 1);
    struct broker_heartbeat_response response;
    /* Broker 2 leads no partitions, so it may shut down immediately. */
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, true, &response), 0);
    assert_true(response.should_shut_down);
    assert_true(response.is_fenced);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_false(response.should_shut_down);
    assert_int_equal(partition_of(&fixture, "a")->leader, -1);
    assert_int_equal(partition_of(&fixture, "a")->elr.count, 1);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_true(response.should_shut_down);
    /* The broker is now fenced, and a repeated shutdown request is granted too. */
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_true(response.should_shut_down);
    fixture_stop(&fixture);
}

/* The leader changes for one broker can span several metadata batches. If the controller fails
 * between them, the next controller must write the remaining changes. */
static void new_controller_finishes_interrupted_leader_changes(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    int64_t two = fixture_add_broker(&fixture, 2, NULL);
    int32_t replicas[] = {1, 2};
    fixture_create_topic_on(&fixture, "a", 1, replicas, 2);
    fixture_create_topic_on(&fixture, "b", 1, replicas, 2);
    controller_deactivate(fixture.controller);
    struct record_list records = {0};
    put_leader(&records, image_topic_by_name(image_of(&fixture), "b")->id, 0, -1);
    struct broker_registration_change_record stops;
    wire_defaults(&wire_broker_registration_change_record, &stops);
    stops.broker_id = 1;
    stops.broker_epoch = one;
    stops.in_controlled_shutdown = 1;
    record_list_add(&records, RECORD_BROKER_REGISTRATION_CHANGE, 1, &stops);
    fixture_preload(&fixture, &records);
    fixture.epoch = 2;
    controller_activate(fixture.controller, 2);
    fixture_commit(&fixture);
    /* Broker 1 is in controlled shutdown, so it is not elected. */
    assert_int_equal(partition_of(&fixture, "b")->leader, 2);
    assert_int_equal(partition_of(&fixture, "a")->leader, 1);
    struct broker_heartbeat_response response;
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, 2);
    assert_int_equal(partition_of(&fixture, "a")->isr.count, 1);
    /* Broker 1 may not shut down yet, because it still led a partition when this heartbeat
     * arrived. Broker 2 must then learn that it leads. */
    assert_false(response.should_shut_down);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_false(response.should_shut_down);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, false, true, &response), 0);
    assert_true(response.should_shut_down);
    fixture_stop(&fixture);
}

static void enabling_unclean_election_elects_a_leader(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_start(&fixture, NULL, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    fixture_add_broker(&fixture, 2, NULL);
    int32_t replicas[] = {1, 2};
    fixture_create_topic_on(&fixture, "a", 1, replicas, 2);
    fixture_create_topic_on(&fixture, "b", 1, replicas, 2);
    int64_t two = image_broker(image_of(&fixture), 2)->epoch;
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, true, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, true, false, NULL), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, -1);
    fixture_configure(&fixture, 2, "a", "unclean.leader.election.enable", "TRUE");
    assert_int_equal(partition_of(&fixture, "a")->leader, 2);
    assert_int_equal(partition_of(&fixture, "a")->recovery, IMAGE_RECOVERING);
    assert_int_equal(partition_of(&fixture, "b")->leader, -1);
    fixture_stop(&fixture);
}

static const char *always_true(void *ctx, enum image_resource type, const char *key)
{
    (void)ctx;
    return type == IMAGE_RESOURCE_TOPIC && strcmp(key, "unclean.leader.election.enable") == 0
               ? "true"
               : NULL;
}

static void unclean_election_follows_the_static_default(void **state)
{
    (void)state;
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    config.config_hooks.default_value = always_true;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    struct fixture fixture;
    fixture_start(&fixture, &config, true);
    int64_t one = fixture_add_broker(&fixture, 1, NULL);
    fixture_add_broker(&fixture, 2, NULL);
    int32_t alone[] = {1, 2};
    fixture_create_topic_on(&fixture, "a", 1, alone, 2);
    fixture_create_topic_on(&fixture, "b", 1, alone, 2);
    fixture_configure(&fixture, 2, "b", "unclean.leader.election.enable", "false");
    int64_t two = image_broker(image_of(&fixture), 2)->epoch;
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, true, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 2, two, false, false, NULL), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, one, true, false, NULL), 0);
    assert_int_equal(partition_of(&fixture, "a")->leader, 2);
    assert_int_equal(partition_of(&fixture, "b")->leader, -1);
    fixture_stop(&fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_broker_epoch_is_the_offset_of_its_record),
        cmocka_unit_test(a_broker_that_lags_stays_fenced),
        cmocka_unit_test(new_incarnation_waits_for_old_session_to_expire),
        cmocka_unit_test(restart_with_same_listeners_and_directory_does_not_wait),
        cmocka_unit_test(restart_with_different_listeners_waits),
        cmocka_unit_test(the_controllers_own_broker_need_not_wait),
        cmocka_unit_test(controlled_shutdown_moves_leaders_first),
        cmocka_unit_test(unclean_election_happens_where_it_is_allowed),
        SLOW_TEST(cmocka_unit_test(fencing_and_unfencing_can_span_batches)),
        cmocka_unit_test(no_leader_keeps_its_epoch_across_a_restart),
        cmocka_unit_test(controlled_shutdown_completes_without_a_successor),
        cmocka_unit_test(new_controller_finishes_interrupted_leader_changes),
        cmocka_unit_test(enabling_unclean_election_elects_a_leader),
        cmocka_unit_test(unclean_election_follows_the_static_default),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
