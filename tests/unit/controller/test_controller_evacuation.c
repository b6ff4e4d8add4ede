/* The controller's loop of evacuations, with the rows written directly and scripted leaders. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/release_level.h"
#include "broker/metadata/stored_tables.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { BROKERS = 4, PARTITIONS = 60, SLICE_ITEMS = 8 };

static struct fixture fixture;
static struct fixture_call call;
static int64_t epochs[BROKERS + 2];

static const struct image_topic *topic(const char *name)
{
    return image_topic_by_name(controller_image(fixture.controller), name);
}

static void exchange(int16_t api_key, int16_t version, const void *request)
{
    fixture_call_free(&call);
    fixture_exchange(&fixture, &call, api_key, version, request);
}

static void add_broker(int32_t id, int16_t level)
{
    WIRE_MESSAGE(broker_registration_request, request);
    __typeof__(*request.listeners.items) listener = {
        .name = wire_str("PLAINTEXT"), .host = wire_str("h"), .port = 9092};
    __typeof__(*request.features.items) features[] = {
        {wire_str("metadata.version"), 0, METADATA_VERSION_MAX},
        {wire_str("eligible.leader.replicas.version"), 0, 1},
        {wire_str(BARNABAS_FEATURE), 0, level}};
    struct uuid dir = uuid_from_number(900 + (uint64_t)id);
    request.broker_id = id;
    request.cluster_id = wire_str("cluster");
    request.incarnation_id = uuid_from_number(1);
    request.listeners = (__typeof__(request.listeners)){&listener, 1};
    request.features = (__typeof__(request.features)){features, 3};
    request.log_dirs = (__typeof__(request.log_dirs)){&dir, 1};
    exchange(WIRE_BROKER_REGISTRATION, 4, &request);
    epochs[id] = call.response.registration.broker_epoch;
    assert_int_equal(fixture_heartbeat(&fixture, id, epochs[id], false, false, NULL), 0);
}

/* Broker 1 leads all partitions of "led", which have the replicas 1,2,3. */
static int setup(UNUSED void **state)
{
    struct controller_config config = controller_config_default();
    config.node_id = 100;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    config.session_timeout_ms = 1000000000;
    config.leader_rebalance_interval_ms = 0;
    fixture_start(&fixture, &config, true);
    for (int32_t id = 1; id <= BROKERS; id++) {
        add_broker(id, BARNABAS_LEVEL_LATEST);
    }
    fixture_create_topic_on(&fixture, "led", PARTITIONS, (int32_t[]){1, 2, 3}, 3);
    return 0;
}

static int teardown(UNUSED void **state)
{
    fixture_stop(&fixture);
    fixture_call_free(&call);
    call = (struct fixture_call){0};
    return 0;
}

static void store(enum stored_table table, int32_t id, int64_t number)
{
    struct record_list records = {0};
    stored_table_put_number(&records, table, stored_key_of_broker(id).text, number);
    assert_int_equal(controller_append(fixture.controller, &records, false), ERR_NONE);
    record_list_free(&records);
    evacuation_wake(fixture.controller);
    fixture_commit(&fixture);
}

static void run_for(int64_t ms)
{
    for (int64_t elapsed_ms = 0; elapsed_ms < ms; elapsed_ms += 10) {
        sim_run_for(fixture.sim, 10);
        fixture_commit(&fixture);
    }
}

static int count_requests(enum handover_cause cause)
{
    return ARRAY_SUM(int, p, topic("led")->partitions, PARTITIONS, (*p)->handover == cause);
}

static int count_leaders(int32_t id)
{
    return ARRAY_SUM(int, p, topic("led")->partitions, PARTITIONS, (*p)->leader == id);
}

static void answer_all(enum handover_outcome outcome)
{
    for (int32_t i = 0; i < PARTITIONS; i++) {
        const struct image_partition *p = topic("led")->partitions[i];
        struct alter_partition_request_partition partition = {.partition_index = i,
                                                              .leader_epoch = p->leader_epoch,
                                                              .partition_epoch = p->partition_epoch,
                                                              .new_isr = {(int32_t[]){1, 2, 3}, 3},
                                                              .handover_outcome = (int8_t)outcome};
        struct alter_partition_request_topic named = {.topic_id = topic("led")->id,
                                                      .partitions = {&partition, 1}};
        struct alter_partition_request request = {
            .broker_id = p->leader, .broker_epoch = epochs[p->leader], .topics = {&named, 1}};
        fixture_call_free(&call);
        fixture_submit(&fixture, &call, WIRE_ALTER_PARTITION, 2, &request);
        fixture_commit(&fixture);
        assert_int_equal(call.done, 1);
    }
}

static size_t count_rows(void)
{
    return stored_table_count(controller_image(fixture.controller), STORED_EVACUATIONS);
}

static void test_leaders_leave_in_slices_evenly_and_return(UNUSED void **state)
{
    fixture.controller->config.slice_items = SLICE_ITEMS;
    size_t first_batch = fixture.count;
    store(STORED_EVACUATIONS, 1, EVACUATION_LEADERS_ONLY);
    run_for(300);
    assert_int_equal(count_requests(HANDOVER_EVACUATION), PARTITIONS);
    for (size_t i = first_batch; i < fixture.count; i++) {
        assert_in_range(fixture.batches[i].records, 1, SLICE_ITEMS);
    }
    answer_all(HANDOVER_READY);
    assert_int_equal(count_leaders(2), PARTITIONS / 2);
    assert_int_equal(count_leaders(3), PARTITIONS / 2);
    store(STORED_EVACUATIONS, 1, EVACUATION_RETURNING);
    run_for(2000);
    assert_int_equal(count_requests(HANDOVER_PREFERRED), PARTITIONS);
    assert_int_equal(count_rows(), 1);
    answer_all(HANDOVER_READY);
    run_for(2000);
    assert_int_equal(count_leaders(1), PARTITIONS);
    assert_int_equal(count_rows(), 0);
    assert_false(env_timer_armed(&fixture.controller->evacuations.timer));
}

static void test_a_failed_handover_is_repeated_after_a_pause(UNUSED void **state)
{
    store(STORED_EVACUATIONS, 1, EVACUATION_LEADERS_ONLY);
    run_for(100);
    answer_all(HANDOVER_SLOW_LEADER);
    run_for(4000);
    assert_int_equal(count_requests(HANDOVER_NONE), PARTITIONS);
    run_for(2000);
    assert_int_equal(count_requests(HANDOVER_EVACUATION), PARTITIONS);
}

static void test_a_late_answer_moves_no_leader(UNUSED void **state)
{
    store(STORED_EVACUATIONS, 1, EVACUATION_LEADERS_ONLY);
    run_for(100);
    store(STORED_EVACUATIONS, 1, EVACUATION_RETURNING);
    run_for(2000);
    assert_int_equal(count_rows(), 0);
    assert_int_equal(count_requests(HANDOVER_EVACUATION), PARTITIONS);
    answer_all(HANDOVER_READY);
    assert_int_equal(count_requests(HANDOVER_NONE), PARTITIONS);
    assert_int_equal(count_leaders(1), PARTITIONS);
}

static void test_marks_of_release_0_12_move_no_leader(UNUSED void **state)
{
    store(STORED_MAINTENANCE, 1, 1);
    /* A controller of that release has ended this broker's maintenance, and left its row. */
    store(STORED_EVACUATIONS, 2, EVACUATION_MAINTENANCE);
    run_for(2000);
    assert_int_equal(count_requests(HANDOVER_NONE), PARTITIONS);
    assert_int_equal(count_rows(), 0);
}

static void test_a_kafka_broker_stops_the_requests(UNUSED void **state)
{
    add_broker(BROKERS + 1, 0);
    store(STORED_EVACUATIONS, 1, EVACUATION_LEADERS_ONLY);
    run_for(2000);
    assert_int_equal(count_requests(HANDOVER_NONE), PARTITIONS);
}

static void test_the_row_of_an_unregistered_broker_is_deleted(UNUSED void **state)
{
    store(STORED_EVACUATIONS, BROKERS + 1, EVACUATION_LEADERS_ONLY);
    store(STORED_EVACUATIONS, 4, EVACUATION_LEADERS_ONLY);
    run_for(2000);
    assert_int_equal(count_rows(), 1);
    assert_int_equal(evacuations_state_of(controller_image(fixture.controller), 4),
                     EVACUATION_LEADERS_ONLY);
}

static void test_new_topics_prefer_evacuated_brokers_but_are_led_by_others(UNUSED void **state)
{
    int totals[BROKERS + 1] = {0};
    store(STORED_EVACUATIONS, 1, EVACUATION_LEADERS_ONLY);
    store(STORED_EVACUATIONS, 2, EVACUATION_LEADERS_ONLY);
    for (int round = 0; round < 360; round++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", round);
        int32_t count = 1 + round % 24;
        int16_t factor = (int16_t)(2 + round / 24 % 3);
        assert_int_equal(fixture_create_topic(&fixture, name, count, factor), 0);
        int preferred[BROKERS + 1] = {0};
        FOR_EACH(p, topic(name)->partitions, count) {
            assert_in_range((*p)->leader, 3, 4);
            preferred[(*p)->replicas.ids[0]]++;
            totals[(*p)->replicas.ids[0]]++;
        }
        for (int32_t id = 1; id <= BROKERS; id++) {
            assert_in_range(preferred[id], count / BROKERS, (count + BROKERS - 1) / BROKERS);
        }
    }
    assert_in_range(totals[1], totals[3] - 10, totals[3] + 10);
    assert_int_equal(fixture_create_topic(&fixture, "single", 8, 1), 0);
    FOR_EACH(p, topic("single")->partitions, 8) {
        assert_in_range((*p)->replicas.ids[0], 3, 4);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(test_leaders_leave_in_slices_evenly_and_return),
        TEST(test_a_failed_handover_is_repeated_after_a_pause),
        TEST(test_a_late_answer_moves_no_leader),
        TEST(test_marks_of_release_0_12_move_no_leader),
        TEST(test_a_kafka_broker_stops_the_requests),
        TEST(test_the_row_of_an_unregistered_broker_is_deleted),
        TEST(test_new_topics_prefer_evacuated_brokers_but_are_led_by_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
