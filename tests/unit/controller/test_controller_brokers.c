/* Tests broker registration, fencing, leader failover and controlled shutdown. */
#include "tests/unit/controller/rig.h"

#include "tests/unit/metadata/records.h"

static const struct image *image_of(const struct rig *rig)
{
    return controller_committed_image(rig->controller);
}

static const struct image_partition *partition_of(const struct rig *rig, const char *topic)
{
    return image_topic_by_name(image_of(rig), topic)->partitions[0];
}

static void a_broker_epoch_is_the_offset_of_its_record(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t expected = rig.next_offset;
    int64_t epoch = -1;
    assert_int_equal(rig_register(&rig, 1, "r", 7001, &epoch), 0);
    assert_int_equal(epoch, expected);
    const struct image_broker *broker = image_broker(image_of(&rig), 1);
    assert_int_equal(broker->epoch, expected);
    assert_true(broker->fenced);
    assert_int_equal(broker->log_dir_count, 1);
    /* Registering the same incarnation again keeps the broker epoch. */
    int64_t again = -1;
    assert_int_equal(rig_register(&rig, 1, "r", 7001, &again), 0);
    assert_int_equal(again, epoch);
    assert_int_equal(rig_heartbeat(&rig, 1, epoch, false, false, NULL), 0);
    assert_false(image_broker(image_of(&rig), 1)->fenced);
    assert_int_equal(rig_heartbeat(&rig, 1, epoch + 1, false, false, NULL),
                     KAFKA_STALE_BROKER_EPOCH);
    assert_int_equal(rig_heartbeat(&rig, 2, epoch, false, false, NULL),
                     KAFKA_BROKER_ID_NOT_REGISTERED);
    rig_stop(&rig);
}

static void a_broker_that_lags_stays_fenced(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t epoch = -1;
    rig_register(&rig, 1, NULL, 7001, &epoch);
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = 1;
    request.broker_epoch = epoch;
    request.current_metadata_offset = epoch - 1;
    struct rig_call call;
    rig_submit(&rig, &call, 63, 1, &request);
    rig_commit(&rig);
    assert_true(call.response.heartbeat.is_fenced);
    assert_false(call.response.heartbeat.is_caught_up);
    rig_call_free(&call);
    rig_stop(&rig);
}

static void a_second_life_waits_for_the_end_of_the_first(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t first = rig_broker(&rig, 1, NULL);
    assert_int_equal(rig_create(&rig, "a", 1, 1), 0);
    int64_t second = -1;
    assert_int_equal(rig_register(&rig, 1, NULL, 9999, &second),
                     KAFKA_DUPLICATE_BROKER_REGISTRATION);
    /* A disconnect for another broker epoch has no effect. */
    controller_broker_unheard(rig.controller, 1, first - 1);
    assert_int_equal(rig_register(&rig, 1, NULL, 9999, &second),
                     KAFKA_DUPLICATE_BROKER_REGISTRATION);
    sim_run_for(rig.sim, 9000);
    rig_commit(&rig);
    assert_true(image_broker(image_of(&rig), 1)->fenced);
    assert_int_equal(partition_of(&rig, "a")->leader, -1);
    assert_int_equal(partition_of(&rig, "a")->isr.count, 0);
    /* The last ISR member moves to the ELR. */
    assert_int_equal(partition_of(&rig, "a")->elr.ids[0], 1);
    assert_int_equal(partition_of(&rig, "a")->leader_epoch, 1);
    assert_int_equal(rig_register(&rig, 1, NULL, 9999, &second), 0);
    assert_true(second > first);
    assert_int_equal(rig_heartbeat(&rig, 1, second, false, false, NULL), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, 1);
    assert_int_equal(partition_of(&rig, "a")->leader_epoch, 2);
    rig_stop(&rig);
}

/* The old incarnation's heartbeat connection has either closed or was to a previous controller. */
static void one_in_its_former_place_need_not_wait(void **state)
{
    (void)state;
    for (int failover = 0; failover < 2; failover++) {
        struct rig rig;
        rig_start(&rig, NULL, true);
        int64_t first = rig_broker(&rig, 1, NULL);
        assert_int_equal(rig_create(&rig, "a", 1, 1), 0);
        if (failover) {
            controller_deactivate(rig.controller);
            rig.epoch = 2;
            controller_activate(rig.controller, 2);
        } else {
            controller_broker_unheard(rig.controller, 1, first);
        }
        /* A broker with a different log directory could be another machine, so it must wait. */
        struct uuid other = uuid_from_number(6001);
        int64_t second = -1;
        assert_int_equal(rig_register_in(&rig, 1, 9999, &other, 1, &second),
                         KAFKA_DUPLICATE_BROKER_REGISTRATION);
        int32_t led_in = partition_of(&rig, "a")->leader_epoch;
        assert_int_equal(rig_register(&rig, 1, NULL, 9999, &second), 0);
        assert_true(second > first);
        assert_true(image_broker(image_of(&rig), 1)->fenced);
        assert_int_equal(partition_of(&rig, "a")->leader, -1);
        assert_int_equal(rig_heartbeat(&rig, 1, second, false, false, NULL), 0);
        assert_int_equal(partition_of(&rig, "a")->leader_epoch, led_in + 2);
        /* A delayed registration from an older incarnation does not evict the current one. */
        assert_int_equal(rig_register(&rig, 1, NULL, 9998, &first),
                         KAFKA_DUPLICATE_BROKER_REGISTRATION);
        /* The current incarnation is also protected after it reconnects. */
        controller_broker_unheard(rig.controller, 1, second);
        assert_int_equal(rig_heartbeat(&rig, 1, second, false, false, NULL), 0);
        assert_int_equal(rig_register(&rig, 1, NULL, 9998, &first),
                         KAFKA_DUPLICATE_BROKER_REGISTRATION);
        rig_stop(&rig);
    }
}

static void one_that_listens_elsewhere_waits(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t first = rig_broker(&rig, 1, NULL);
    controller_broker_unheard(rig.controller, 1, first);
    static const struct {
        const char *name;
        const char *host;
        uint16_t port;
        int32_t count;
    } places[] = {{"PLAINTEXT", "h", 9093, 1},
                  {"PLAINTEXT", "i", 9092, 1},
                  {"OTHER", "h", 9092, 1},
                  {"PLAINTEXT", "h", 9092, 2},
                  {"PLAINTEXT", "h", 9092, 1}};
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        struct broker_registration_request request;
        wire_defaults(&wire_broker_registration_request, &request);
        request.broker_id = 1;
        request.cluster_id = wire_str("cluster");
        request.incarnation_id = uuid_from_number(9999);
        __typeof__(request.listeners.items[0]) listeners[] = {
            {wire_str(places[i].name), wire_str(places[i].host), places[i].port, 0},
            {wire_str("MORE"), wire_str("h"), 9099, 0}};
        request.listeners.items = listeners;
        request.listeners.count = places[i].count;
        __typeof__(request.features.items[0]) features[] = {
            {wire_str("metadata.version"), 17, 30},
            {wire_str("eligible.leader.replicas.version"), 0, 1}};
        request.features.items = features;
        request.features.count = 2;
        struct uuid dirs[] = {uuid_from_number(6001), uuid_from_number(5001)};
        request.log_dirs.items = dirs;
        request.log_dirs.count = 2;
        struct rig_call call;
        rig_submit(&rig, &call, 62, 4, &request);
        rig_commit(&rig);
        assert_int_equal(call.response.registration.error_code,
                         i < 4 ? KAFKA_DUPLICATE_BROKER_REGISTRATION : 0);
        rig_call_free(&call);
    }
    rig_stop(&rig);
}

static void the_controllers_own_broker_need_not_wait(void **state)
{
    (void)state;
    struct rig rig;
    struct controller_config config = controller_config_default();
    config.node_id = 1;
    config.incarnation_id = uuid_from_number(9999);
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    rig_start(&rig, &config, true);
    rig_broker(&rig, 1, NULL);
    rig_create(&rig, "a", 1, 1);
    int32_t leader_epoch = partition_of(&rig, "a")->leader_epoch;
    int64_t epoch = -1;
    /* Another process with the same broker id is still rejected. */
    assert_int_equal(rig_register(&rig, 1, NULL, 9998, &epoch),
                     KAFKA_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(rig_register(&rig, 1, NULL, 9999, &epoch), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, -1);
    assert_int_equal(epoch, image_broker(image_of(&rig), 1)->epoch);
    /* The registration record follows the partition change. */
    assert_int_equal(epoch, rig.next_offset - 1);
    assert_int_equal(rig_heartbeat(&rig, 1, epoch, false, false, NULL), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, 1);
    assert_int_equal(partition_of(&rig, "a")->leader_epoch, leader_epoch + 2);
    rig_stop(&rig);
}

static void a_controlled_stop_moves_leaders_first(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    int64_t two = rig_broker(&rig, 2, NULL);
    assert_int_equal(rig_create(&rig, "a", 4, 2), 0);
    struct broker_heartbeat_response answer;
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_false(answer.should_shut_down);
    const struct image_topic *topic = image_topic_by_name(image_of(&rig), "a");
    for (int32_t p = 0; p < 4; p++) {
        assert_int_equal(topic->partitions[p]->leader, 2);
        assert_int_equal(topic->partitions[p]->isr.count, 1);
    }
    assert_true(image_broker(image_of(&rig), 1)->in_controlled_shutdown);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    /* Broker 2 has not yet caught up with the leader changes. */
    assert_false(answer.should_shut_down);
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_true(answer.should_shut_down);
    assert_true(image_broker(image_of(&rig), 1)->fenced);
    rig_stop(&rig);
}

static void unclean_election_happens_where_it_is_allowed(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    int64_t two = rig_broker(&rig, 2, NULL);
    assert_int_equal(rig_create(&rig, "a", 1, 2), 0);
    assert_int_equal(rig_create(&rig, "b", 1, 2), 0);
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
    struct rig_call call;
    rig_submit(&rig, &call, 44, 1, &request);
    rig_commit(&rig);
    rig_call_free(&call);
    /* Broker 2 is fenced, then broker 1. Only broker 2, which is out of sync, returns. */
    assert_int_equal(rig_heartbeat(&rig, 2, two, true, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 1, one, true, false, NULL), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, -1);
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, -1);
    assert_int_equal(partition_of(&rig, "a")->isr.ids[0], 1);
    assert_int_equal(partition_of(&rig, "b")->leader, 2);
    assert_int_equal(partition_of(&rig, "b")->isr.count, 1);
    assert_int_equal(partition_of(&rig, "b")->isr.ids[0], 2);
    assert_int_equal(partition_of(&rig, "b")->recovery, IMAGE_RECOVERING);
    rig_stop(&rig);
}

/* Fencing and unfencing are not subject to the per-request record limit. */
static void a_broker_with_very_many_partitions_goes_and_comes_back(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    static const char *const names[] = {"a", "b", "c"};
    for (int i = 0; i < 3; i++) {
        assert_int_equal(rig_create(&rig, names[i], 7000, 1), 0);
    }
    assert_int_equal(rig_heartbeat(&rig, 1, one, true, false, NULL), 0);
    assert_true(image_broker(image_of(&rig), 1)->fenced);
    assert_int_equal(rig_partition(&rig, "c", 6999)->leader, -1);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, false, NULL), 0);
    assert_false(image_broker(image_of(&rig), 1)->fenced);
    assert_int_equal(rig_partition(&rig, "a", 0)->leader, 1);
    assert_int_equal(rig_partition(&rig, "c", 6999)->leader, 1);
    for (size_t i = 0; i < rig.count; i++) {
        assert_true(rig.batches[i].records <= 10000);
    }
    rig_stop(&rig);
}

/* A restarted broker must never lead a partition in the same leader epoch as before. The partition
 * changes precede its registration record. */
static void no_leader_keeps_its_epoch_across_a_restart(void **state)
{
    (void)state;
    struct controller_config config = controller_config_default();
    config.node_id = 1;
    /* The controller's own broker can register without waiting for its old session to expire. */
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
        struct rig rig;
        rig_start(&rig, &config, true);
        int64_t one = rig_broker(&rig, 1, NULL);
        rig_broker(&rig, 2, NULL);
        int32_t replicas[] = {cases[i].replicas[0], cases[i].replicas[1]};
        rig_create_on(&rig, "a", 1, replicas, cases[i].count);
        int32_t led_in = partition_of(&rig, "a")->leader_epoch;
        assert_int_equal(partition_of(&rig, "a")->leader, 1);
        if (cases[i].fenced_before) {
            assert_int_equal(rig_heartbeat(&rig, 1, one, true, false, NULL), 0);
        }
        int64_t again = -1;
        assert_int_equal(rig_register(&rig, 1, NULL, 9999, &again), 0);
        assert_int_equal(again, rig.next_offset - 1);
        assert_int_equal(partition_of(&rig, "a")->leader, cases[i].leader);
        assert_true(partition_of(&rig, "a")->leader_epoch > led_in);
        assert_int_equal(partition_of(&rig, "a")->isr.count, cases[i].count - 1);
        assert_int_equal(partition_of(&rig, "a")->elr.count, 2 - cases[i].count);
        assert_int_equal(rig_heartbeat(&rig, 1, again, false, false, NULL), 0);
        assert_int_equal(partition_of(&rig, "a")->leader, cases[i].count == 2 ? 2 : 1);
        rig_stop(&rig);
    }
}

static void a_stop_waits_for_nobody_when_nobody_can_take_over(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    int64_t two = rig_broker(&rig, 2, NULL);
    int32_t replicas[] = {1};
    rig_create_on(&rig, "a", 1, replicas, 1);
    struct broker_heartbeat_response answer;
    /* Broker 2 leads no partitions, so it may shut down immediately. */
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, true, &answer), 0);
    assert_true(answer.should_shut_down);
    assert_true(answer.is_fenced);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_false(answer.should_shut_down);
    assert_int_equal(partition_of(&rig, "a")->leader, -1);
    assert_int_equal(partition_of(&rig, "a")->elr.count, 1);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_true(answer.should_shut_down);
    /* The broker is now fenced, and a repeated shutdown request is granted too. */
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_true(answer.should_shut_down);
    rig_stop(&rig);
}

/* A large change spans several batches, and the controller can fail between them. */
static void what_an_earlier_controller_left_half_done_is_finished(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    int64_t two = rig_broker(&rig, 2, NULL);
    int32_t replicas[] = {1, 2};
    rig_create_on(&rig, "a", 1, replicas, 2);
    rig_create_on(&rig, "b", 1, replicas, 2);
    controller_deactivate(rig.controller);
    struct record_list records = {0};
    put_leader(&records, image_topic_by_name(image_of(&rig), "b")->id, 0, -1);
    struct broker_registration_change_record stops;
    wire_defaults(&wire_broker_registration_change_record, &stops);
    stops.broker_id = 1;
    stops.broker_epoch = one;
    stops.in_controlled_shutdown = 1;
    record_list_add(&records, RECORD_BROKER_REGISTRATION_CHANGE, 1, &stops);
    rig_inherit(&rig, &records);
    rig.epoch = 2;
    controller_activate(rig.controller, 2);
    rig_commit(&rig);
    /* Broker 1 is in controlled shutdown, so it is not elected. */
    assert_int_equal(partition_of(&rig, "b")->leader, 2);
    assert_int_equal(partition_of(&rig, "a")->leader, 1);
    struct broker_heartbeat_response answer;
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, 2);
    assert_int_equal(partition_of(&rig, "a")->isr.count, 1);
    /* Broker 1 was still a leader when this heartbeat arrived. */
    assert_false(answer.should_shut_down);
    assert_int_equal(rig_heartbeat(&rig, 1, one, false, true, &answer), 0);
    assert_true(answer.should_shut_down);
    rig_stop(&rig);
}

static void unclean_election_may_be_allowed_afterwards(void **state)
{
    (void)state;
    struct rig rig;
    rig_start(&rig, NULL, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    rig_broker(&rig, 2, NULL);
    int32_t replicas[] = {1, 2};
    rig_create_on(&rig, "a", 1, replicas, 2);
    rig_create_on(&rig, "b", 1, replicas, 2);
    int64_t two = image_broker(image_of(&rig), 2)->epoch;
    assert_int_equal(rig_heartbeat(&rig, 2, two, true, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 1, one, true, false, NULL), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, -1);
    rig_configure(&rig, 2, "a", "unclean.leader.election.enable", "TRUE");
    assert_int_equal(partition_of(&rig, "a")->leader, 2);
    assert_int_equal(partition_of(&rig, "a")->recovery, IMAGE_RECOVERING);
    assert_int_equal(partition_of(&rig, "b")->leader, -1);
    rig_stop(&rig);
}

static const char *always_true(void *ctx, enum image_resource type, const char *key)
{
    (void)ctx;
    return type == IMAGE_RESOURCE_TOPIC && strcmp(key, "unclean.leader.election.enable") == 0
               ? "true"
               : NULL;
}

static void unclean_election_may_be_the_brokers_own_setting(void **state)
{
    (void)state;
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    config.settings.default_value = always_true;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    struct rig rig;
    rig_start(&rig, &config, true);
    int64_t one = rig_broker(&rig, 1, NULL);
    rig_broker(&rig, 2, NULL);
    int32_t alone[] = {1, 2};
    rig_create_on(&rig, "a", 1, alone, 2);
    rig_create_on(&rig, "b", 1, alone, 2);
    rig_configure(&rig, 2, "b", "unclean.leader.election.enable", "false");
    int64_t two = image_broker(image_of(&rig), 2)->epoch;
    assert_int_equal(rig_heartbeat(&rig, 2, two, true, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 2, two, false, false, NULL), 0);
    assert_int_equal(rig_heartbeat(&rig, 1, one, true, false, NULL), 0);
    assert_int_equal(partition_of(&rig, "a")->leader, 2);
    assert_int_equal(partition_of(&rig, "b")->leader, -1);
    rig_stop(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_broker_epoch_is_the_offset_of_its_record),
        cmocka_unit_test(a_broker_that_lags_stays_fenced),
        cmocka_unit_test(a_second_life_waits_for_the_end_of_the_first),
        cmocka_unit_test(one_in_its_former_place_need_not_wait),
        cmocka_unit_test(one_that_listens_elsewhere_waits),
        cmocka_unit_test(the_controllers_own_broker_need_not_wait),
        cmocka_unit_test(a_controlled_stop_moves_leaders_first),
        cmocka_unit_test(unclean_election_happens_where_it_is_allowed),
        cmocka_unit_test(a_broker_with_very_many_partitions_goes_and_comes_back),
        cmocka_unit_test(no_leader_keeps_its_epoch_across_a_restart),
        cmocka_unit_test(a_stop_waits_for_nobody_when_nobody_can_take_over),
        cmocka_unit_test(what_an_earlier_controller_left_half_done_is_finished),
        cmocka_unit_test(unclean_election_may_be_allowed_afterwards),
        cmocka_unit_test(unclean_election_may_be_the_brokers_own_setting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
