/* Tests that a broker serves clients while it loads the logs that were idle at a crash, and that
 * the first request of every kind of client moves a log ahead of the others. */
#include "broker/log/lifecycle/load_progress.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_for_leader_epoch.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/share_fetch.h"
#include "common/wire/messages/write_txn_markers.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { PARTITIONS = 200 };

static struct three_brokers *cluster;
static struct raw_conn *conn;
static struct arena arena;

#define ITEMS(array, n)                                                                            \
    ((array).count = (n), (array).items = arena_array(&arena, (size_t)(n), sizeof *(array).items))

static struct produce_request *produce_to(int32_t partition)
{
    struct produce_request *request = new_produce_request(&arena, -1, 1);
    request->topic_data.items->name = wire_str("idle");
    request->topic_data.items->partition_data.items->index = partition;
    return request;
}

static int count_idle_logs(void)
{
    const struct broker *broker = brokers_get(cluster, 1)->broker;
    return log_dir_count_idle_loads(broker->dirs[0]) + log_dir_count_idle_loads(broker->dirs[1]);
}

/* Restarts the broker after a crash, with a disk that delays every load. */
static int setup(void **state)
{
    (void)state;
    static const char *const settings[] = {"metadata.slice.max.items=2", NULL};
    cluster = three_brokers_new_with(1, ONE_BROKER, settings);
    struct one_broker *server = brokers_get(cluster, 1);
    struct create_topics_request_topic topic = {
        .name = wire_str("idle"), .num_partitions = PARTITIONS, .replication_factor = 1};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 10000};
    conn = raw_conn_new(server);
    (void)raw_conn_call(conn, WIRE_CREATE_TOPICS, 7, &request, &arena);
    brokers_run(cluster, 1000);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        (void)raw_conn_call(conn, WIRE_PRODUCE, 9, produce_to(i), &arena);
    }
    raw_conn_free(conn);
    brokers_run(cluster, 11000);
    brokers_kill(cluster, 1);
    brokers_start_async(cluster, 1);
    sim_disk_hang(server->node, 1U << SIM_READ, "/idle-", 60000000);
    brokers_run(cluster, 2000);
    assert_true(server->ready);
    conn = raw_conn_new(server);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    raw_conn_free(conn);
    three_brokers_free(cluster);
    arena_free(&arena);
    return 0;
}

static int count_prioritized(int16_t key, int16_t version, const void *request)
{
    int before = count_idle_logs();
    (void)raw_conn_call(conn, key, version, request, &arena);
    return before - count_idle_logs();
}

static void test_producers(void **state)
{
    (void)state;
    assert_int_equal(count_prioritized(WIRE_PRODUCE, 9, produce_to(100)), 1);

    struct produce_request *request = produce_to(101);
    struct wire_records *records = &request->topic_data.items->partition_data.items->records;
    uint8_t *data = arena_dup(&arena, records->data, (size_t)records->size);
    struct batch batch;
    assert_int_equal(batch_parse(data, (size_t)records->size, &batch, NULL), ERR_NONE);
    batch.attributes = BATCH_TRANSACTIONAL;
    batch.producer_id = batch.base_sequence = batch.producer_epoch = 0;
    batch_write_header(data, &batch);
    records->data = data;
    request->transactional_id = wire_str("x");
    assert_int_equal(count_prioritized(WIRE_PRODUCE, 9, request), 1);
}

static void test_transaction_markers(void **state)
{
    (void)state;
    struct write_txn_markers_request_topic topic = {
        wire_str("idle"), {&(int32_t){100}, 1}, uuid_zero()};
    struct write_txn_markers_request_marker marker = {.topics = {&topic, 1}};
    struct write_txn_markers_request request = {.markers = {&marker, 1}};
    assert_int_equal(count_prioritized(WIRE_WRITE_TXN_MARKERS, 1, &request), 1);
}

static void test_consumer_that_validates_its_position(void **state)
{
    (void)state;
    struct offset_for_leader_epoch_request *request =
        request_new(WIRE_OFFSET_FOR_LEADER_EPOCH, &arena);
    ITEMS(request->topics, 1)->topic = wire_str("idle");
    ITEMS(request->topics.items->partitions, 1)->partition = 100;
    assert_int_equal(count_prioritized(WIRE_OFFSET_FOR_LEADER_EPOCH, 4, request), 1);
}

static void test_list_offsets_prioritizes_a_bounded_number(void **state)
{
    (void)state;
    struct list_offsets_request *request = request_new(WIRE_LIST_OFFSETS, &arena);
    request->replica_id = -1;
    ITEMS(request->topics, 1)->name = wire_str("idle");
    ITEMS(request->topics.items->partitions, PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        request->topics.items->partitions.items[i].partition_index = i;
    }
    assert_in_range(count_prioritized(WIRE_LIST_OFFSETS, 4, request), 1, PARTITIONS / 2);
}

static void test_share_consumer(void **state)
{
    (void)state;
    struct share_fetch_request *request = request_new(WIRE_SHARE_FETCH, &arena);
    request->group_id = wire_str("group");
    request->member_id = wire_str("AAAAAAAAAAAAAAAAAAAAAg");
    request->max_records = request->batch_size = 1;
    ITEMS(request->topics, 1)->topic_id =
        image_topic_by_name(brokers_get(cluster, 1)->broker->image, "idle")->id;
    ITEMS(request->topics.items->partitions, 1)->partition_index = 100;
    assert_int_equal(count_prioritized(WIRE_SHARE_FETCH, 1, request), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(test_producers),
        TEST(test_transaction_markers),
        TEST(test_consumer_that_validates_its_position),
        TEST(test_list_offsets_prioritizes_a_bounded_number),
        TEST(test_share_consumer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
