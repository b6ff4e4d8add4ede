/* Tests the order of pipelined requests. Apache Kafka 4.4.0 handles a connection's requests one at
 * a time (SocketServer), so each request sees what the responses before it report. */
#include "broker/connections/client_connection.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/allocate_producer_ids.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

enum { STALL_MS = 2000 };

struct fixture {
    struct one_broker *broker;
    struct raw_conn *conn;
    struct raw_conn *other;
    struct arena arena;
};

static int set_up(void **state)
{
    static const char *const settings[] = {
        "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
        "controller.listener.names=CONTROLLER", "log.retention.ms=-1", NULL};
    static struct fixture f;
    f = (struct fixture){.broker = one_broker_new(1, settings)};
    f.conn = raw_conn_new(f.broker);
    f.other = raw_conn_new(f.broker);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    raw_conn_free(f->conn);
    raw_conn_free(f->other);
    arena_free(&f->arena);
    one_broker_free(f->broker);
    return 0;
}

static int32_t send_sample(struct fixture *f, int16_t key, int16_t version)
{
    void *request = request_new(key, &f->arena);
    request_fill(f->broker, key, version, request, &f->arena);
    return raw_conn_send(f->conn, key, version, request);
}

static int32_t send_produce(struct fixture *f, int16_t acks)
{
    return raw_conn_send(f->conn, WIRE_PRODUCE, 9, new_produce_request(&f->arena, acks, 5));
}

static int32_t send_fetch(struct fixture *f, int64_t offset, int32_t max_wait_ms)
{
    return raw_conn_send(f->conn, WIRE_FETCH, 12,
                         new_fetch_request(&f->arena, offset, max_wait_ms, 1));
}

static int32_t send_list_latest(struct fixture *f)
{
    struct list_offsets_request_partition partition = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_topic topic = {wire_str("t"), {&partition, 1}};
    struct list_offsets_request request = {.replica_id = -1, .topics = {&topic, 1}};
    return raw_conn_send(f->conn, WIRE_LIST_OFFSETS, 7, &request);
}

static int64_t receive_latest(struct fixture *f, int32_t id)
{
    const struct list_offsets_response *response =
        raw_conn_receive(f->conn, WIRE_LIST_OFFSETS, 7, id, &f->arena);
    return response->topics.items[0].partitions.items[0].offset;
}

static int64_t receive_high_watermark(struct fixture *f, int32_t id)
{
    const struct fetch_response *response =
        raw_conn_receive(f->conn, WIRE_FETCH, 12, id, &f->arena);
    return response->responses.items[0].partitions.items[0].high_watermark;
}

/* Returns the number of requests that the broker has started and not yet answered. */
static int started_count(const struct fixture *f)
{
    int count = 0;
    LIST_FOREACH(node, &f->broker->broker->sockets.conns) {
        const struct conn *conn = CONTAINER_OF(node, struct conn, node);
        count += conn->request_count - (conn->deferred != NULL);
    }
    return count;
}

static void stall_disk(struct fixture *f)
{
    sim_disk_stall(f->broker->node, (int64_t)STALL_MS * 1000);
}

static void list_offsets_sees_the_record_that_ended_a_fetch(void **state)
{
    struct fixture *f = *state;
    int32_t fetch = send_fetch(f, 0, 30000);
    int32_t list = send_list_latest(f);
    one_broker_run(f->broker, 1000);
    raw_conn_call(f->other, WIRE_PRODUCE, 9, new_produce_request(&f->arena, 1, 5), &f->arena);
    assert_int_equal(receive_high_watermark(f, fetch), 1);
    assert_int_equal(receive_latest(f, list), 1);
}

static void a_fetch_does_not_see_a_later_produce(void **state)
{
    struct fixture *f = *state;
    int32_t fetch = send_fetch(f, 0, 3000);
    int32_t produce = send_produce(f, 1);
    assert_int_equal(receive_high_watermark(f, fetch), 0);
    raw_conn_receive(f->conn, WIRE_PRODUCE, 9, produce, &f->arena);
}

static void reads_see_an_earlier_produce_with_any_acks(void **state)
{
    struct fixture *f = *state;
    for (int16_t acks = -1; acks <= 1; acks++) {
        stall_disk(f);
        int32_t produce = send_produce(f, acks);
        int32_t list = send_list_latest(f);
        if (acks != 0) {
            raw_conn_receive(f->conn, WIRE_PRODUCE, 9, produce, &f->arena);
        }
        assert_int_equal(receive_latest(f, list), acks + 2);
    }
}

static void max_wait_begins_when_a_fetch_starts(void **state)
{
    struct fixture *f = *state;
    send_fetch(f, 0, 1000);
    send_fetch(f, 0, 1000);
    one_broker_run(f->broker, 1500);
    assert_int_equal(f->conn->received, 1);
    one_broker_run(f->broker, 1000);
    assert_int_equal(f->conn->received, 2);
}

/* Retries a commit until the group coordinator has loaded. */
static void await_coordinator(struct fixture *f)
{
    for (int attempt = 0; attempt < 100; attempt++) {
        const struct offset_commit_response *response = raw_conn_receive(
            f->conn, WIRE_OFFSET_COMMIT, 8, send_sample(f, WIRE_OFFSET_COMMIT, 8), &f->arena);
        if (response->topics.items[0].partitions.items[0].error_code == KAFKA_NONE) {
            return;
        }
        one_broker_run(f->broker, 100);
    }
    fail_msg("the group coordinator did not load");
}

static void commits_share_a_sync_and_offset_fetch_sees_the_last(void **state)
{
    struct fixture *f = *state;
    await_coordinator(f);
    stall_disk(f);
    struct offset_commit_request *commit = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    request_fill(f->broker, WIRE_OFFSET_COMMIT, 8, commit, &f->arena);
    int32_t first = 0;
    for (int i = 0; i < 10; i++) {
        commit->topics.items[0].partitions.items[0].committed_offset = 100 + i;
        first = raw_conn_send(f->conn, WIRE_OFFSET_COMMIT, 8, commit) - i;
    }
    int32_t fetch = send_sample(f, WIRE_OFFSET_FETCH, 7);
    one_broker_run(f->broker, STALL_MS / 2);
    assert_int_equal(started_count(f), 10);
    for (int i = 0; i < 10; i++) {
        raw_conn_receive(f->conn, WIRE_OFFSET_COMMIT, 8, first + i, &f->arena);
    }
    const struct offset_fetch_response *response =
        raw_conn_receive(f->conn, WIRE_OFFSET_FETCH, 7, fetch, &f->arena);
    assert_int_equal(response->topics.items[0].partitions.items[0].committed_offset, 109);
}

/* The earlier request is a waiting Fetch or a Produce, and the later one is any other API. */
static void every_client_api_waits_for_an_earlier_request(void **state)
{
    struct fixture *f = *state;
    int count = 0;
    const struct api_row *rows = api_table(&count);
    for (int i = 0; i < 2 * count; i++) {
        const struct api_row *row = &rows[i / 2];
        bool behind_produce = i % 2 == 1;
        if (!(row->listeners & API_BROKER) || (behind_produce && row->key == WIRE_PRODUCE)) {
            continue;
        }
        if (behind_produce) {
            stall_disk(f);
            send_produce(f, -1);
        } else {
            struct fetch_request *fetch = new_fetch_request(&f->arena, 0, STALL_MS, INT32_MAX);
            raw_conn_send(f->conn, WIRE_FETCH, 12, fetch);
        }
        raw_conn_send(f->conn, row->key, wire_message_max(wire_api_of(row->key)->request),
                      request_new(row->key, &f->arena));
        one_broker_run(f->broker, STALL_MS / 2);
        if (f->conn->received != 0 || started_count(f) != 1) {
            fail_msg("API %d did not wait behind %s", row->key,
                     behind_produce ? "Produce" : "Fetch");
        }
        one_broker_run(f->broker, STALL_MS);
        assert_true(f->conn->received > 0);
        raw_conn_free(f->conn);
        f->conn = raw_conn_new(f->broker);
    }
}

static void produce_requests_share_a_sync_up_to_a_limit(void **state)
{
    enum { SENT = 1100, LIMIT = 1024 };
    struct fixture *f = *state;
    stall_disk(f);
    int32_t first = 0;
    for (int i = 0; i < SENT; i++) {
        first = send_produce(f, -1) - i;
    }
    one_broker_run(f->broker, STALL_MS / 2);
    assert_int_equal(started_count(f), LIMIT);
    for (int i = 0; i < SENT; i++) {
        const struct produce_response *response =
            raw_conn_receive(f->conn, WIRE_PRODUCE, 9, first + i, &f->arena);
        assert_int_equal(response->responses.items[0].partition_responses.items[0].base_offset, i);
    }
}

static void a_failed_request_closes_the_connection_after_earlier_responses(void **state)
{
    struct fixture *f = *state;
    for (int is_malformed = 0; is_malformed < 2; is_malformed++) {
        stall_disk(f);
        int32_t id = send_produce(f, -1);
        if (is_malformed) {
            struct buf *frame = buf_copy("\0\0\0\3\0\0\0", 7); /* A truncated Produce header. */
            env_send(sim_node_env(f->broker->client), f->conn->conn,
                     &(struct env_send_part){.bytes = {frame, frame->data, frame->size}}, 1);
        } else {
            struct produce_request *unknown = new_produce_request(&f->arena, 0, 5);
            unknown->topic_data.items[0].name = wire_str("unknown");
            raw_conn_send(f->conn, WIRE_PRODUCE, 9, unknown);
        }
        send_produce(f, -1);
        raw_conn_receive(f->conn, WIRE_PRODUCE, 9, id, &f->arena);
        one_broker_run(f->broker, 1000);
        assert_true(f->conn->closed);
        raw_conn_free(f->conn);
        f->conn = raw_conn_new(f->broker);
        assert_int_equal(receive_latest(f, send_list_latest(f)), is_malformed + 1);
    }
}

static void a_heartbeat_does_not_wait_for_a_commit(void **state)
{
    struct fixture *f = *state;
    raw_conn_free(f->conn);
    f->conn = raw_conn_new_at(f->broker, 9093);
    struct allocate_producer_ids_request allocate = {
        .broker_id = 1, .broker_epoch = image_broker(f->broker->broker->image, 1)->epoch};
    stall_disk(f);
    raw_conn_send(f->conn, WIRE_ALLOCATE_PRODUCER_IDS, 0, &allocate);
    raw_conn_send(f->conn, WIRE_BROKER_HEARTBEAT, 0, request_new(WIRE_BROKER_HEARTBEAT, &f->arena));
    one_broker_run(f->broker, STALL_MS / 2);
    assert_int_equal(f->conn->received, 0);
    assert_int_equal(started_count(f), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(list_offsets_sees_the_record_that_ended_a_fetch),
        TEST(a_fetch_does_not_see_a_later_produce),
        TEST(reads_see_an_earlier_produce_with_any_acks),
        TEST(max_wait_begins_when_a_fetch_starts),
        TEST(commits_share_a_sync_and_offset_fetch_sees_the_last),
        TEST(every_client_api_waits_for_an_earlier_request),
        TEST(produce_requests_share_a_sync_up_to_a_limit),
        TEST(a_failed_request_closes_the_connection_after_earlier_responses),
        TEST(a_heartbeat_does_not_wait_for_a_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
