/* Other changes of a partition meet the handovers of a controlled shutdown. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/release_level.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { PARTITIONS = 600 };

static struct fixture fixture;
static struct fixture_call call;
static int64_t epochs[4];
static struct uuid dirs[4][2];

static const struct image_topic *topic(void)
{
    return image_topic_by_name(controller_image(fixture.controller), "led");
}

static void exchange(int16_t api_key, int16_t version, const void *request)
{
    fixture_call_free(&call);
    fixture_submit(&fixture, &call, api_key, version, request);
    for (int round = 0; call.done == 0; round++) {
        assert_in_range(round, 0, PARTITIONS);
        fixture_commit(&fixture);
    }
}

static void add_broker(int32_t id)
{
    WIRE_MESSAGE(broker_registration_request, request);
    __typeof__(*request.listeners.items) listener = {
        .name = wire_str("PLAINTEXT"), .host = wire_str("h"), .port = 9092};
    __typeof__(*request.features.items) features[] = {
        {wire_str("metadata.version"), 0, METADATA_VERSION_MAX},
        {wire_str("eligible.leader.replicas.version"), 0, 1},
        {wire_str(BARNABAS_FEATURE), 0, BARNABAS_LEVEL_LATEST}};
    dirs[id][0] = uuid_from_number(900 + (uint64_t)id);
    dirs[id][1] = uuid_from_number(910 + (uint64_t)id);
    request.broker_id = id;
    request.cluster_id = wire_str("cluster");
    request.incarnation_id = uuid_from_number(1);
    request.listeners = (__typeof__(request.listeners)){&listener, 1};
    request.features = (__typeof__(request.features)){features, 3};
    request.log_dirs = (__typeof__(request.log_dirs)){dirs[id], 2};
    exchange(WIRE_BROKER_REGISTRATION, 4, &request);
    epochs[id] = call.response.registration.broker_epoch;
    assert_int_equal(fixture_heartbeat(&fixture, id, epochs[id], false, false, NULL), 0);
}

/* Broker 1 has begun its shutdown, and only its first partitions have been asked to hand over. */
static int setup(void **state)
{
    (void)state;
    fixture_start(&fixture, NULL, true);
    for (int32_t id = 1; id <= 3; id++) {
        add_broker(id);
    }
    fixture_create_topic_on(&fixture, "led", PARTITIONS, (int32_t[]){1, 2, 3}, 3);
    fixture_configure(&fixture, IMAGE_RESOURCE_TOPIC, "led", "min.insync.replicas", "2");
    fixture.controller->config.slice_items = 2;
    assert_int_equal(fixture_heartbeat(&fixture, 1, epochs[1], false, true, NULL), 0);
    assert_int_equal(topic()->partitions[0]->handover, HANDOVER_SHUTDOWN);
    assert_int_equal(topic()->partitions[PARTITIONS - 1]->handover, HANDOVER_NONE);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_stop(&fixture);
    fixture_call_free(&call);
    call = (struct fixture_call){0};
    return 0;
}

static void test_directory_assignment_keeps_the_request(void **state)
{
    (void)state;
    struct assign_replicas_to_dirs_request_partition partition = {0};
    struct assign_replicas_to_dirs_request_topic named = {topic()->id, {&partition, 1}};
    struct assign_replicas_to_dirs_request_directory directory = {dirs[2][1], {&named, 1}};
    struct assign_replicas_to_dirs_request request = {2, epochs[2], {&directory, 1}};
    exchange(WIRE_ASSIGN_REPLICAS_TO_DIRS, 0, &request);
    assert_true(uuid_equal(&topic()->partitions[0]->directories[1], &dirs[2][1]));
    assert_int_equal(topic()->partitions[0]->handover, HANDOVER_SHUTDOWN);
}

static void test_change_between_slices_keeps_the_leader(void **state)
{
    (void)state;
    struct alter_partition_reassignments_request_partition partition = {
        .partition_index = PARTITIONS - 1, .replicas = {(int32_t[]){1, 3, 2}, 3}};
    struct alter_partition_reassignments_request_topic named = {.name = wire_str("led"),
                                                                .partitions = {&partition, 1}};
    struct alter_partition_reassignments_request request = {.topics = {&named, 1}};
    exchange(WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, &request);
    assert_int_equal(topic()->partitions[PARTITIONS - 1]->replicas.ids[1], 3);
    assert_int_equal(topic()->partitions[PARTITIONS - 1]->leader, 1);
}

static void test_commit_without_a_successor_is_not_confirmed(void **state)
{
    (void)state;
    controller_broker_disconnected(fixture.controller, 2, epochs[2]);
    controller_broker_disconnected(fixture.controller, 3, epochs[3]);
    struct alter_partition_request_partition partition = {
        .partition_epoch = topic()->partitions[0]->partition_epoch,
        .new_isr = {(int32_t[]){1, 2, 3}, 3},
        .handover_outcome = HANDOVER_READY};
    struct alter_partition_request_topic named = {.topic_id = topic()->id,
                                                  .partitions = {&partition, 1}};
    struct alter_partition_request request = {
        .broker_id = 1, .broker_epoch = epochs[1], .topics = {&named, 1}};
    exchange(WIRE_ALTER_PARTITION, 2, &request);
    assert_int_equal(topic()->partitions[0]->leader, NO_BROKER);
    assert_int_equal(call.response.alter_partition.topics.items->partitions.items->error_code,
                     KAFKA_FENCED_LEADER_EPOCH);
}

static void request_shutdown(int32_t id)
{
    WIRE_MESSAGE(broker_heartbeat_request, request);
    request.broker_id = id;
    request.broker_epoch = epochs[id];
    request.want_shut_down = true;
    exchange(WIRE_BROKER_HEARTBEAT, 1, &request);
}

/* Seed 94101981 of c4eacb6a3: the end of a handover elects an ELR member whose fencing has already
 * passed the partition. */
static void test_broker_elected_during_its_fencing_is_removed(void **state)
{
    (void)state;
    request_shutdown(3);
    request_shutdown(2);
    for (int round = 0; topic()->partitions[0]->isr.count > 1; round++) {
        assert_in_range(round, 0, 2 * PARTITIONS);
        fixture_commit(&fixture);
    }
    assert_false(image_broker(controller_image(fixture.controller), 2)->fenced);
    struct alter_partition_request_partition partition = {
        .partition_epoch = topic()->partitions[0]->partition_epoch,
        .new_isr = {(int32_t[]){1}, 1},
        .handover_outcome = HANDOVER_NO_SUCCESSOR};
    struct alter_partition_request_topic named = {.topic_id = topic()->id,
                                                  .partitions = {&partition, 1}};
    struct alter_partition_request request = {
        .broker_id = 1, .broker_epoch = epochs[1], .topics = {&named, 1}};
    exchange(WIRE_ALTER_PARTITION, 2, &request);
    for (int round = 0; !image_broker(controller_image(fixture.controller), 2)->fenced; round++) {
        assert_in_range(round, 0, 2 * PARTITIONS);
        fixture_commit(&fixture);
    }
    assert_int_equal(topic()->partitions[0]->leader, NO_BROKER);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(test_directory_assignment_keeps_the_request),
        TEST(test_change_between_slices_keeps_the_leader),
        TEST(test_commit_without_a_successor_is_not_confirmed),
        TEST(test_broker_elected_during_its_fencing_is_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
