/* Tests changes to many partitions, which are appended in slices. As in Kafka's
 * ReplicationControlManager, the record that fences or registers a broker comes last. */
#include "broker/controller/controller_internal.h"
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { SLICE = 4, PARTITIONS = 600 };

/* Broker 1 has two log directories. It leads the topic "led", and follows broker 2 in "followed".
 */
static struct fixture fixture;
static struct fixture_call call;
static int64_t epochs[4];
static struct uuid dirs[2];
static struct arena arena;

#define NEW_REQUEST(name)                                                                          \
    struct name##_request *request = arena_alloc(&arena, sizeof *request);                         \
    wire_defaults(&wire_##name##_request, request)
#define ITEMS(array, n)                                                                            \
    ((array).count = (n), (array).items = arena_array(&arena, (size_t)(n), sizeof *(array).items))

static const struct image *image(void)
{
    return controller_image(fixture.controller);
}

static const struct image_topic *topic(const char *name)
{
    return image_topic_by_name(image(), name);
}

static int count_with_broker_1(const char *name)
{
    int count = 0;
    for (int32_t i = 0; i < topic(name)->partition_count; i++) {
        const struct image_partition *partition = topic(name)->partitions[i];
        count += ids_contain(partition->isr, 1) || ids_contain(partition->elr, 1);
    }
    return count;
}

static void settle(void)
{
    size_t first = fixture.count;
    do {
        fixture_commit(&fixture);
    } while (fixture.committed < fixture.count || controller_is_busy(fixture.controller) ||
             !list_empty(&fixture.controller->failovers.queue) ||
             !list_empty(&fixture.controller->client_tasks));
    fixture_run_pending(&fixture);
    for (size_t i = first; i < fixture.count; i++) {
        assert_in_range(fixture.batches[i].records, 1, fixture.controller->config.slice_items + 1);
    }
}

static void submit(int16_t api_key, int16_t version, const void *request)
{
    assert_false(call.call.submitted);
    fixture_call_free(&call);
    fixture_submit(&fixture, &call, api_key, version, request);
}

static void create(const char *name, int32_t count, int32_t *replicas, int32_t factor)
{
    fixture.controller->config.slice_items = 0;
    fixture_create_topic_on(&fixture, name, count, replicas, factor);
    fixture.controller->config.slice_items = SLICE;
}

static int setup(void **state)
{
    (void)state;
    fixture_start(&fixture, NULL, true);
    dirs[0] = uuid_from_number(901);
    dirs[1] = uuid_from_number(902);
    assert_int_equal(fixture_register_dirs(&fixture, 1, 1, dirs, 2, &epochs[1]), 0);
    assert_int_equal(fixture_heartbeat(&fixture, 1, epochs[1], false, false, NULL), 0);
    epochs[2] = fixture_add_broker(&fixture, 2, NULL);
    epochs[3] = fixture_add_broker(&fixture, 3, NULL);
    create("followed", PARTITIONS, (int32_t[]){2, 1, 3}, 3);
    create("led", PARTITIONS, (int32_t[]){1, 2, 3}, 3);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_stop(&fixture);
    fixture_call_free(&call);
    call = (struct fixture_call){0};
    arena_free(&arena);
    return 0;
}

static void crash(void)
{
    controller_broker_disconnected(fixture.controller, 1, epochs[1]);
    assert_true(controller_broker_died(fixture.controller, 1, epochs[1], INT64_MAX, "test"));
}

static struct broker_heartbeat_request *heartbeat_of(int32_t id)
{
    NEW_REQUEST(broker_heartbeat);
    request->broker_id = id;
    request->broker_epoch = epochs[id];
    request->current_metadata_offset = fixture.next_offset - 1;
    return request;
}

/* Broker 2 proposes the full ISR for the first `count` partitions. */
static void expand_isrs(const char *name, int32_t count)
{
    static int32_t isr[] = {1, 2, 3};
    NEW_REQUEST(alter_partition);
    request->broker_id = 2;
    request->broker_epoch = epochs[2];
    ITEMS(request->topics, 1)->topic_id = topic(name)->id;
    ITEMS(request->topics.items->partitions, count);
    for (int32_t i = 0; i < count; i++) {
        request->topics.items->partitions.items[i] = (struct alter_partition_request_partition){
            .partition_index = i,
            .leader_epoch = topic(name)->partitions[i]->leader_epoch,
            .partition_epoch = topic(name)->partitions[i]->partition_epoch,
            .new_isr = {isr, 3}};
    }
    submit(WIRE_ALTER_PARTITION, 2, request);
}

static void assign_to_first_dir(int32_t first, int32_t count)
{
    NEW_REQUEST(assign_replicas_to_dirs);
    request->broker_id = 1;
    request->broker_epoch = epochs[1];
    ITEMS(request->directories, 1)->id = dirs[0];
    ITEMS(request->directories.items->topics, 1)->topic_id = topic("led")->id;
    ITEMS(request->directories.items->topics.items->partitions, count);
    for (int32_t i = 0; i < count; i++) {
        request->directories.items->topics.items->partitions.items[i].partition_index = first + i;
    }
    submit(WIRE_ASSIGN_REPLICAS_TO_DIRS, 0, request);
    settle();
}

static void register_again(bool is_clean)
{
    NEW_REQUEST(broker_registration);
    request->broker_id = 1;
    request->cluster_id = wire_str("cluster");
    request->incarnation_id = uuid_from_number(2);
    ITEMS(request->listeners, 1)->name = wire_str("PLAINTEXT");
    request->listeners.items->host = wire_str("h");
    request->listeners.items->port = 9092;
    ITEMS(request->features, 2)->name = wire_str("metadata.version");
    request->features.items[0].max_supported_version = METADATA_VERSION_MAX;
    request->features.items[1].name = wire_str("eligible.leader.replicas.version");
    request->features.items[1].max_supported_version = 1;
    request->log_dirs.items = dirs;
    request->log_dirs.count = 2;
    request->previous_broker_epoch = is_clean ? epochs[1] : -1;
    submit(WIRE_BROKER_REGISTRATION, 4, request);
}

static void replace_controller(void)
{
    controller_deactivate(fixture.controller);
    fixture_commit(&fixture);
    controller_activate(fixture.controller, ++fixture.epoch);
}

static void test_leaders_move_first_in_a_linear_number_of_turns(void **state)
{
    (void)state;
    int64_t start = fixture.next_offset;
    int turns = 0;
    crash();
    while (!image_broker(image(), 1)->fenced) {
        assert_true(count_with_broker_1("led") == 0 ||
                    count_with_broker_1("followed") == PARTITIONS);
        controller_committed(fixture.controller, image(), fixture.next_offset - 1);
        struct env_post *resume = &fixture.controller->failovers.resume;
        resume->run(resume);
        turns++;
    }
    assert_int_equal(count_with_broker_1("led") + count_with_broker_1("followed"), 0);
    assert_int_equal(fixture.next_offset - start, 2 * PARTITIONS + 1);
    assert_in_range(turns, 2 * PARTITIONS / SLICE - 1, 2 * PARTITIONS / SLICE * 11 / 10);
}

static void test_heartbeats_continue_while_a_failover_waits_for_commits(void **state)
{
    (void)state;
    crash();
    sim_run_for(fixture.sim, 100);
    assert_in_range(fixture.count - fixture.committed, 2, 10);
    submit(WIRE_BROKER_HEARTBEAT, 1, heartbeat_of(2));
    fixture_run_pending(&fixture);
    assert_int_equal(call.done, 1);
}

static void test_broker_cannot_rejoin_an_isr_while_it_is_being_fenced(void **state)
{
    (void)state;
    crash();
    sim_run_for(fixture.sim, 100);
    expand_isrs("led", 1);
    settle();
    assert_int_equal(call.response.alter_partition.topics.items->partitions.items->error_code,
                     KAFKA_INELIGIBLE_REPLICA);
    assert_int_equal(count_with_broker_1("led"), 0);
}

static void test_new_topic_waits_for_fencing(void **state)
{
    (void)state;
    crash();
    while (count_with_broker_1("followed") == PARTITIONS) {
        fixture_commit(&fixture);
    }
    struct create_topics_request_topic wanted = {
        .name = wire_str("new"), .num_partitions = 3, .replication_factor = 3};
    struct create_topics_request request = {.topics = {&wanted, 1}};
    submit(WIRE_CREATE_TOPICS, 7, &request);
    settle();
    assert_int_equal(count_with_broker_1("new"), 0);
}

static void test_unclean_registration_survives_a_controller_failover(void **state)
{
    (void)state;
    fixture_configure(&fixture, IMAGE_RESOURCE_TOPIC, "led", "min.insync.replicas", "3");
    crash();
    register_again(false);
    while (count_with_broker_1("led") > PARTITIONS / 2) {
        fixture_commit(&fixture);
    }
    replace_controller();
    assert_int_equal(call.call.error_code, KAFKA_NOT_CONTROLLER);
    assert_int_equal(image_broker(image(), 1)->epoch, epochs[1]);
    register_again(false);
    settle();
    assert_int_equal(call.response.registration.broker_epoch, fixture.next_offset - 1);
    assert_int_equal(count_with_broker_1("led") + count_with_broker_1("followed"), 0);
}

static void test_unclean_registration_during_another_failover(void **state)
{
    (void)state;
    controller_broker_disconnected(fixture.controller, 2, epochs[2]);
    assert_true(controller_broker_died(fixture.controller, 2, epochs[2], INT64_MAX, "test"));
    crash();
    register_again(false);
    settle();
    assert_int_equal(call.response.registration.broker_epoch, fixture.next_offset - 1);
    assert_int_equal(count_with_broker_1("led") + count_with_broker_1("followed"), 0);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(topic("followed")->partitions[i]->leader, 3);
        assert_int_equal(topic("led")->partitions[i]->leader, 3);
    }
}

static void fail_on_line(void *ctx, const struct logger_record *record)
{
    (void)ctx;
    fail_msg("%s", record->message);
}

static void test_clean_restart_causes_no_warning(void **state)
{
    (void)state;
    create("alone", PARTITIONS, (int32_t[]){1}, 1);
    replace_controller();
    settle();
    *(struct logger *)(uintptr_t)env_logger(fixture.env) =
        (struct logger){.level = LOGGER_WARN, .sink = fail_on_line, .ctx = NULL};
    register_again(true);
    settle();
    assert_int_equal(topic("alone")->partitions[PARTITIONS - 1]->leader, -1);
}

static void test_broker_that_returns_midway_leads_again(void **state)
{
    (void)state;
    create("alone", PARTITIONS, (int32_t[]){1}, 1);
    crash();
    submit(WIRE_BROKER_HEARTBEAT, 1, heartbeat_of(1));
    sim_run_for(fixture.sim, 100);
    assert_int_equal(call.done, 0);
    settle();
    assert_int_equal(call.done, 1);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(topic("alone")->partitions[i]->leader, 1);
        assert_int_equal(topic("alone")->partitions[i]->leader_epoch, 2);
    }
}

static void test_controlled_shutdown_gets_responses_and_survives_a_failover(void **state)
{
    (void)state;
    struct broker_heartbeat_response response = {0};
    for (int round = 0; !response.should_shut_down; round++) {
        assert_in_range(round, 0, PARTITIONS);
        if (round == 2) {
            assert_true(image_leads_any(image(), 1));
            replace_controller();
        }
        for (int32_t id = 3; id >= 1; id--) {
            assert_int_equal(fixture_heartbeat(&fixture, id, epochs[id], false, id == 1, &response),
                             0);
        }
    }
    assert_int_equal(count_with_broker_1("led") + count_with_broker_1("followed"), 0);
}

static void test_directory_failure_includes_a_late_assignment(void **state)
{
    (void)state;
    assign_to_first_dir(1, PARTITIONS - 1);
    struct broker_heartbeat_request *request = heartbeat_of(1);
    *ITEMS(request->offline_log_dirs, 1) = dirs[0];
    submit(WIRE_BROKER_HEARTBEAT, 1, request);
    fixture_commit(&fixture);
    sim_run_for(fixture.sim, 100);
    assert_int_equal(image_broker(image(), 1)->log_dir_count, 2);
    assign_to_first_dir(0, 1);
    assert_int_equal(image_broker(image(), 1)->log_dir_count, 1);
    assert_int_equal(count_with_broker_1("led"), 0);
    assert_int_equal(count_with_broker_1("followed"), PARTITIONS);
}

static void test_isr_changes_and_elections_have_no_size_limit(void **state)
{
    (void)state;
    static const char *const names[] = {"a", "b", "led"};
    create("a", 10000, (int32_t[]){1, 2, 3}, 3);
    create("b", 10000, (int32_t[]){1, 2, 3}, 3);
    fixture.controller->config.slice_items = 500;
    crash();
    submit(WIRE_BROKER_HEARTBEAT, 1, heartbeat_of(1));
    settle();
    for (int i = 0; i < 3; i++) {
        expand_isrs(names[i], topic(names[i])->partition_count);
        assert_int_equal(count_with_broker_1(names[i]), 500);
        settle();
        assert_int_equal(call.response.alter_partition.topics.items->partitions.count,
                         count_with_broker_1(names[i]));
    }
    int64_t start = fixture.next_offset;
    struct elect_leaders_request request = {.topic_partitions = {NULL, -1}};
    submit(WIRE_ELECT_LEADERS, 2, &request);
    settle();
    assert_int_equal(call.response.elect_leaders.replica_election_results.count, 3);
    assert_int_equal(fixture.next_offset - start, 20000 + PARTITIONS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(test_leaders_move_first_in_a_linear_number_of_turns),
        TEST(test_heartbeats_continue_while_a_failover_waits_for_commits),
        TEST(test_broker_cannot_rejoin_an_isr_while_it_is_being_fenced),
        TEST(test_new_topic_waits_for_fencing),
        TEST(test_unclean_registration_survives_a_controller_failover),
        SLOW_TEST(TEST(test_unclean_registration_during_another_failover)),
        SLOW_TEST(TEST(test_clean_restart_causes_no_warning)),
        SLOW_TEST(TEST(test_broker_that_returns_midway_leads_again)),
        TEST(test_controlled_shutdown_gets_responses_and_survives_a_failover),
        TEST(test_directory_failure_includes_a_late_assignment),
        SLOW_TEST(TEST(test_isr_changes_and_elections_have_no_size_limit)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
