/* Counts the round trips and the device requests that an acknowledgement waits for in sequence.
 *
 * Either each round trip between brokers or each sync takes WAIT_MS of virtual time, and everything
 * else takes almost none. A latency divided by WAIT_MS is therefore a count. tests/bench/cloud
 * measures the same on real sockets and file systems. */
#include "common/wire/messages/create_topics.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { WAIT_MS = 50, WARM_UP_WAITS = 10, MEASURED_WAITS = 40, NEGLIGIBLE_US = 10 };
enum { LEADER = 1, PRODUCE_VERSION = 9, PRODUCERS_MAX = 24 };
enum { SMALL_BYTES = 100, LARGE_BYTES = 200000 };

enum slow_part { SLOW_NETWORK, SLOW_DISKS };

struct producer {
    struct raw_conn *conn;
    bool is_waiting;
    int32_t correlation_id;
    int64_t send_us; /* the time of the request in flight, or else of the next one */
};

/* Producers of one topic. Each sends a record to every partition with acks=all, waits for the
 * response, and pauses. */
struct load {
    const char *topic;
    int32_t partitions;
    size_t record_bytes;
    int producer_count;
    int64_t pause_ms;
    int64_t jitter_ms; /* the most that is added to a pause at random */

    struct produce_request *request;
    struct producer producers[PRODUCERS_MAX];
    int acknowledged;
    int64_t total_latency_us;
};

static void set_delay(struct sim_node *a, struct sim_node *b, int64_t one_way_us)
{
    struct sim_path path = {.delay_min_us = one_way_us, .delay_max_us = one_way_us};
    sim_path_set(a, b, path);
    sim_path_set(b, a, path);
}

static void set_latencies(struct three_brokers *t, enum slow_part slow)
{
    for (int32_t id = 1; id <= t->count; id++) {
        struct sim_node *node = brokers_get(t, id)->node;
        sim_worker_threads(node, 8);
        set_delay(node, t->client, NEGLIGIBLE_US);
        for (int32_t peer = 1; peer < id; peer++) {
            set_delay(node, brokers_get(t, peer)->node,
                      slow == SLOW_NETWORK ? WAIT_MS * 1000 / 2 : NEGLIGIBLE_US);
        }
        for (enum sim_op op = 0; op < SIM_OPS; op++) {
            bool is_sync = op == SIM_SYNC || op == SIM_SYNC_DIR || op == SIM_SYNC_ALL;
            int64_t us = slow == SLOW_DISKS && is_sync ? WAIT_MS * 1000 : NEGLIGIBLE_US;
            sim_disk_latency(node, op, (struct sim_latency){.min_us = us, .max_us = us});
        }
    }
}

static void create_topic(struct three_brokers *t, const struct load *load, struct arena *arena)
{
    int32_t replicas[] = {LEADER, 2, 3};
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, arena);
    struct create_topics_request_topic *topic = ITEMS_NEW(arena, request->topics, 1);
    topic->name = wire_str(load->topic);
    topic->num_partitions = -1;
    topic->replication_factor = -1;
    ITEMS_NEW(arena, topic->assignments, load->partitions);
    for (int32_t i = 0; i < load->partitions; i++) {
        topic->assignments.items[i].partition_index = i;
        topic->assignments.items[i].broker_ids.items = replicas;
        topic->assignments.items[i].broker_ids.count = THREE_BROKERS;
    }
    const struct create_topics_response *response =
        raw_conn_call(load->producers[0].conn, WIRE_CREATE_TOPICS, 7, request, arena);
    assert_int_equal(response->topics.items->error_code, KAFKA_NONE);
    brokers_run(t, 1000);
}

/* Also produces once, so that the partitions' files exist. */
static void prepare_load(struct three_brokers *t, struct load *load, struct arena *arena)
{
    assert_in_range(load->producer_count, 1, PRODUCERS_MAX);
    FOR_EACH_MUTABLE(producer, load->producers, load->producer_count) {
        producer->conn = raw_conn_new(brokers_get(t, LEADER));
    }
    create_topic(t, load, arena);
    load->request = new_produce_request(arena, -1, load->record_bytes);
    struct produce_request_topic *topic = load->request->topic_data.items;
    struct wire_records records = topic->partition_data.items->records;
    topic->name = wire_str(load->topic);
    ITEMS_NEW(arena, topic->partition_data, load->partitions);
    for (int32_t i = 0; i < load->partitions; i++) {
        topic->partition_data.items[i].index = i;
        topic->partition_data.items[i].records = records;
    }
    raw_conn_call(load->producers[0].conn, WIRE_PRODUCE, PRODUCE_VERSION, load->request, arena);
    brokers_run(t, 2000);
}

static void poll_producer(struct sim *sim, struct load *load, struct producer *producer)
{
    struct raw_conn *conn = producer->conn;
    int64_t now_us = sim_now_us(sim);
    if (conn->received > conn->consumed) {
        LOCAL_ARENA(arena);
        const struct produce_response *response =
            raw_conn_receive(conn, WIRE_PRODUCE, PRODUCE_VERSION, producer->correlation_id, &arena);
        FOR_EACH_ITEM(partition, response->responses.items->partition_responses) {
            assert_int_equal(partition->error_code, KAFKA_NONE);
        }
        load->acknowledged++;
        load->total_latency_us += now_us - producer->send_us;
        int64_t jitter_ms = (int64_t)rng_below(sim_rng(sim), (uint64_t)load->jitter_ms + 1);
        producer->send_us = now_us + (load->pause_ms + jitter_ms) * 1000;
        producer->is_waiting = false;
    }
    if (!producer->is_waiting && now_us >= producer->send_us) {
        producer->correlation_id =
            raw_conn_send(conn, WIRE_PRODUCE, PRODUCE_VERSION, load->request);
        producer->send_us = now_us;
        producer->is_waiting = true;
    }
}

static void run_loads(struct three_brokers *t, struct load *loads, int count, int waits)
{
    FOR_EACH_MUTABLE(load, loads, count) {
        load->acknowledged = 0;
        load->total_latency_us = 0;
    }
    for (int ms = 0; ms < waits * WAIT_MS; ms++) {
        FOR_EACH_MUTABLE(load, loads, count) {
            FOR_EACH_MUTABLE(producer, load->producers, load->producer_count) {
                poll_producer(t->sim, load, producer);
            }
        }
        brokers_run(t, 1);
    }
}

/* Runs the loads together on a new cluster. `setting` may be NULL. Every acknowledgement needs all
 * three replicas, and a broker's partitions share one log directory. */
static void measure(enum slow_part slow, const char *setting, struct load *loads, int count)
{
    LOCAL_ARENA(arena);
    const char *settings[] = {"min.insync.replicas=3", "log.dirs=/data/a",
                              "log.journal.bytes=4194304", setting, NULL};
    struct three_brokers *t = three_brokers_new_with(1, THREE_BROKERS, settings);
    FOR_EACH_MUTABLE(load, loads, count) {
        prepare_load(t, load, &arena);
    }
    set_latencies(t, slow);
    brokers_run(t, 3000); /* The followers measure the new round trip. */
    run_loads(t, loads, count, WARM_UP_WAITS);
    run_loads(t, loads, count, MEASURED_WAITS);
    FOR_EACH(load, loads, count) {
        assert_true(load->acknowledged > 0);
        FOR_EACH(producer, load->producers, load->producer_count) {
            raw_conn_free(producer->conn);
        }
    }
    three_brokers_free(t);
}

static double mean_waits(const struct load *load)
{
    return (double)load->total_latency_us / load->acknowledged / (WAIT_MS * 1000);
}

/* Less than one wait would mean that records are acknowledged before they are safe. */
static void assert_waits_at_most(const struct load *load, double limit)
{
    print_message("topic %s: %.2f waits per acknowledgement, of at most %.2f\n", load->topic,
                  mean_waits(load), limit);
    assert_true(mean_waits(load) >= 1 && mean_waits(load) <= limit);
}

static struct load lone_small_records(int64_t pause_ms)
{
    return (struct load){.topic = "small",
                         .partitions = 1,
                         .record_bytes = SMALL_BYTES,
                         .producer_count = 1,
                         .pause_ms = pause_ms};
}

/* The records arrive at random times, whatever is in flight. */
static struct load steady_small_records(void)
{
    return (struct load){.topic = "small",
                         .partitions = 1,
                         .record_bytes = SMALL_BYTES,
                         .producer_count = 20,
                         .jitter_ms = 2 * WAIT_MS};
}

static struct load large_batches(int32_t partitions)
{
    return (struct load){.topic = "large",
                         .partitions = partitions,
                         .record_bytes = LARGE_BYTES,
                         .producer_count = 1};
}

static void test_lone_record_takes_one_round_trip(void **state)
{
    (void)state;
    struct load load = lone_small_records(0);
    measure(SLOW_NETWORK, NULL, &load, 1);
    assert_waits_at_most(&load, 1.1);
}

/* During the pause, the leader sends the new high watermark. Apache Kafka 4.4.0 was measured
 * at 1.08 round trips after 10 ms. */
static void test_record_after_a_pause_takes_one_round_trip(void **state)
{
    (void)state;
    const int64_t pauses_ms[] = {6, 10, WAIT_MS / 2, 3 * WAIT_MS};
    FOR_EACH(pause_ms, pauses_ms, ARRAY_LENGTH(pauses_ms)) {
        struct load load = lone_small_records(*pause_ms);
        measure(SLOW_NETWORK, NULL, &load, 1);
        assert_waits_at_most(&load, 1.1);
    }
}

/* With one Fetch in flight, a record would first wait half a round trip for that Fetch. */
static void test_steady_records_take_about_one_round_trip(void **state)
{
    (void)state;
    struct load load = steady_small_records();
    measure(SLOW_NETWORK, NULL, &load, 1);
    assert_waits_at_most(&load, 1.25);
}

/* A Fetch response has room for one batch, so each acknowledgement stands for one response. */
static void test_partition_gets_several_responses_per_round_trip(void **state)
{
    (void)state;
    struct load load = {
        .topic = "full", .partitions = 1, .record_bytes = 3000, .producer_count = PRODUCERS_MAX};
    measure(SLOW_NETWORK, "replica.fetch.max.bytes=4096", &load, 1);
    assert_in_range(load.acknowledged, 3 * MEASURED_WAITS, PRODUCERS_MAX * MEASURED_WAITS);
}

/* The syncs of the leader and the followers overlap. */
static void test_lone_record_takes_one_device_wait(void **state)
{
    (void)state;
    struct load load = lone_small_records(0);
    measure(SLOW_DISKS, NULL, &load, 1);
    assert_waits_at_most(&load, 1.1);
}

/* A record waits for the commit in progress and for its own, but not for the other topic's. */
static void test_small_records_do_not_wait_for_large_batches(void **state)
{
    (void)state;
    struct load loads[] = {steady_small_records(), large_batches(3)};
    measure(SLOW_DISKS, NULL, loads, ARRAY_LENGTH(loads));
    assert_waits_at_most(&loads[0], 2.1);
}

static void test_three_partitions_sync_as_fast_as_one(void **state)
{
    (void)state;
    struct load one = large_batches(1);
    struct load three = large_batches(3);
    measure(SLOW_DISKS, NULL, &one, 1);
    measure(SLOW_DISKS, NULL, &three, 1);
    assert_waits_at_most(&one, 2.1); /* the segment, and then the commit point */
    assert_waits_at_most(&three, mean_waits(&one) + 0.5);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lone_record_takes_one_round_trip),
        SLOW_TEST(cmocka_unit_test(test_record_after_a_pause_takes_one_round_trip)),
        cmocka_unit_test(test_steady_records_take_about_one_round_trip),
        SLOW_TEST(cmocka_unit_test(test_partition_gets_several_responses_per_round_trip)),
        cmocka_unit_test(test_lone_record_takes_one_device_wait),
        SLOW_TEST(cmocka_unit_test(test_small_records_do_not_wait_for_large_batches)),
        SLOW_TEST(cmocka_unit_test(test_three_partitions_sync_as_fast_as_one)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
