/* Tests that a partitioned or paused leader redirects its clients, and that a new leader reports no
 * end offset before its high watermark has caught up. The broker session timeout is 3 s. */
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { SESSION_MS = 3000 };

struct fixture {
    struct three_brokers *cluster;
    int32_t leader;
    int32_t other;
    struct raw_conn *conn; /* Client connection to the leader. */
    struct arena arena;
};

static struct fixture *fixture_with(uint64_t seed, int records)
{
    struct fixture *s = mem_zalloc(sizeof *s);
    s->cluster = three_brokers_new(seed, THREE_BROKERS);
    brokers_create_topic(s->cluster, "t");
    brokers_produce(s->cluster, "t", records);
    s->leader = brokers_leader(s->cluster, "t");
    s->other = s->leader % THREE_BROKERS + 1;
    s->conn = raw_conn_new(brokers_get(s->cluster, s->leader));
    return s;
}

static struct fixture *fixture_new(uint64_t seed)
{
    return fixture_with(seed, 3);
}

static void fixture_free(struct fixture *s)
{
    raw_conn_free(s->conn);
    three_brokers_free(s->cluster);
    arena_free(&s->arena);
    mem_free(s);
}

static void isolate_leader(struct fixture *s, bool isolated)
{
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        if (id != s->leader) {
            sim_partition(brokers_get(s->cluster, s->leader)->node,
                          brokers_get(s->cluster, id)->node, isolated);
        }
    }
}

/* Checks that the broker closed the connection, then reconnects. */
static void reconnect(struct fixture *s)
{
    brokers_run(s->cluster, 50);
    assert_true(s->conn->closed);
    raw_conn_free(s->conn);
    s->conn = raw_conn_new(brokers_get(s->cluster, s->leader));
}

static int32_t send_produce(struct fixture *s, int16_t acks)
{
    struct produce_request *r = new_produce_request(&s->arena, acks, 100);
    r->timeout_ms = 30000;
    return raw_conn_send(s->conn, WIRE_PRODUCE, 9, r);
}

static int16_t receive_produce(struct fixture *s, int32_t id)
{
    const struct produce_response *out = raw_conn_receive(s->conn, WIRE_PRODUCE, 9, id, &s->arena);
    return out->responses.items[0].partition_responses.items[0].error_code;
}

static int32_t send_fetch(struct fixture *s, int64_t offset)
{
    return raw_conn_send(s->conn, WIRE_FETCH, 12, new_fetch_request(&s->arena, offset, 500, 1));
}

static int16_t receive_fetch(struct fixture *s, int32_t id)
{
    const struct fetch_response *out = raw_conn_receive(s->conn, WIRE_FETCH, 12, id, &s->arena);
    return out->responses.items[0].partitions.items[0].error_code;
}

static int32_t send_list(struct fixture *s, int64_t time)
{
    struct list_offsets_request *r = request_new(WIRE_LIST_OFFSETS, &s->arena);
    r->replica_id = -1;
    r->topics.count = 1;
    r->topics.items = arena_array(&s->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&s->arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].timestamp = time;
    r->topics.items[0].partitions.items[0].current_leader_epoch = -1;
    return raw_conn_send(s->conn, WIRE_LIST_OFFSETS, 7, r);
}

static int16_t receive_list(struct fixture *s, int32_t id)
{
    const struct list_offsets_response *out =
        raw_conn_receive(s->conn, WIRE_LIST_OFFSETS, 7, id, &s->arena);
    return out->topics.items[0].partitions.items[0].error_code;
}

/* Returns the leader of "t" according to the isolated broker's Metadata response. */
static int32_t reported_leader(struct fixture *s)
{
    struct metadata_request *r = request_new(WIRE_METADATA, &s->arena);
    r->topics.count = -1;
    const struct metadata_response *out = raw_conn_call(s->conn, WIRE_METADATA, 9, r, &s->arena);
    return out->topics.items[0].partitions.items[0].leader_id;
}

/* A leader that is partitioned from the other brokers fails pending Produce requests and reports no
 * leader in Metadata, so that clients look elsewhere. After a while, it serves reads again, but
 * redirects each client that tries to write. */
static void test_isolated_leader_redirects_clients(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(1);
    isolate_leader(s, true);
    int64_t cut_us = sim_now_us(s->cluster->sim);
    int32_t id = send_produce(s, -1);
    assert_int_equal(receive_produce(s, id), KAFKA_NOT_LEADER_OR_FOLLOWER);
    int64_t took_ms = (sim_now_us(s->cluster->sim) - cut_us) / 1000;
    assert_in_range(took_ms, SESSION_MS / 2, 3 * SESSION_MS);
    reconnect(s);
    assert_int_equal(reported_leader(s), -1);
    reconnect(s);
    assert_int_equal(receive_fetch(s, send_fetch(s, 3)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(receive_list(s, send_list(s, -1)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    brokers_run(s->cluster, 3 * SESSION_MS);
    assert_int_not_equal(brokers_partition(s->cluster, s->other, "t")->leader, s->leader);
    assert_int_equal(reported_leader(s), s->leader);
    assert_int_equal(receive_fetch(s, send_fetch(s, 3)), KAFKA_NONE);
    assert_int_equal(receive_list(s, send_list(s, -1)), KAFKA_NONE);
    const struct log *log = replica_log(brokers_replica(s->cluster, s->leader, "t"));
    for (int16_t acks = -1; acks <= 1; acks++) {
        id = send_produce(s, acks);
        if (acks != 0) {
            assert_int_equal(receive_produce(s, id), KAFKA_NOT_LEADER_OR_FOLLOWER);
        }
        reconnect(s);
        assert_int_equal(reported_leader(s), -1);
        reconnect(s);
        assert_int_equal(receive_fetch(s, send_fetch(s, 0)), KAFKA_NONE);
        brokers_run(s->cluster, 3 * SESSION_MS);
        assert_int_equal(reported_leader(s), s->leader);
    }
    assert_int_equal(log_assigned_end(log), 4);
    isolate_leader(s, false);
    brokers_await_isr(s->cluster, s->other, "t", THREE_BROKERS);
    assert_int_not_equal(brokers_leader(s->cluster, "t"), s->leader);
    fixture_free(s);
}

/* Produces one idempotent record to broker `id` and returns the error code. */
static int16_t produce_idempotent(struct fixture *s, int32_t id, int32_t sequence)
{
    struct raw_conn *c = raw_conn_new(brokers_get(s->cluster, id));
    struct produce_request *r = new_produce_request(&s->arena, -1, 1);
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    builder.producer_id = 5;
    builder.producer_epoch = 0;
    builder.base_sequence = sequence;
    batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){(const uint8_t *)"v", 1}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct wire_records *records = &r->topic_data.items[0].partition_data.items[0].records;
    records->data = arena_dup(&s->arena, bytes.data, bytes.size);
    records->size = (int32_t)bytes.size;
    bytes_free(&bytes);
    batch_builder_free(&builder);
    const struct produce_response *out = raw_conn_call(c, WIRE_PRODUCE, 9, r, &s->arena);
    raw_conn_free(c);
    return out->responses.items[0].partition_responses.items[0].error_code;
}

/* Stale metadata sends a producer back to the old leader after it wrote to the new one. The
 * sequence gap must yield NOT_LEADER_OR_FOLLOWER, not the fatal OUT_OF_ORDER_SEQUENCE_NUMBER. */
static void test_sequence_gap_is_retriable(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(2);
    assert_int_equal(produce_idempotent(s, s->leader, 0), KAFKA_NONE);
    isolate_leader(s, true);
    brokers_run(s->cluster, 4 * SESSION_MS);
    int32_t next = brokers_partition(s->cluster, s->other, "t")->leader;
    assert_int_not_equal(next, s->leader);
    assert_int_equal(produce_idempotent(s, next, 1), KAFKA_NONE);
    assert_int_equal(produce_idempotent(s, s->leader, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produce_idempotent(s, next, 2), KAFKA_NONE);
    fixture_free(s);
}

/* A leader that was replaced while its process was paused rejects the requests that queued up. */
static void test_paused_leader_rejects_requests(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed < 20; seed++) {
        struct fixture *s = fixture_new(seed);
        struct raw_conn *conns[] = {s->conn, raw_conn_new(brokers_get(s->cluster, s->leader)),
                                    raw_conn_new(brokers_get(s->cluster, s->leader))};
        sim_node_stall(brokers_get(s->cluster, s->leader)->node, 3 * SESSION_MS * 1000);
        brokers_run(s->cluster, 2 * SESSION_MS);
        assert_int_not_equal(brokers_partition(s->cluster, s->other, "t")->leader, s->leader);
        int32_t ids[3];
        for (int i = 0; i < 3; i++) {
            s->conn = conns[i];
            ids[i] = i < 2 ? send_produce(s, i == 0 ? 1 : -1) : send_list(s, -1);
        }
        for (int i = 0; i < 3; i++) {
            s->conn = conns[i];
            assert_int_equal(i < 2 ? receive_produce(s, ids[i]) : receive_list(s, ids[i]),
                             KAFKA_NOT_LEADER_OR_FOLLOWER);
        }
        brokers_await_isr(s->cluster, s->other, "t", THREE_BROKERS);
        raw_conn_free(conns[0]);
        raw_conn_free(conns[1]);
        fixture_free(s);
    }
}

static struct one_broker *node_of(struct fixture *s, int32_t id)
{
    return brokers_get(s->cluster, id);
}

static bool leads(struct fixture *s, int32_t id)
{
    return id != s->leader &&
           replica_check(brokers_replica(s->cluster, id, "t"), -1, true) == KAFKA_NONE;
}

/* Runs until follower `id` has `records` records, then blocks its traffic to the leader. */
static void silence_once_written(struct fixture *s, int32_t id, int64_t records)
{
    while (log_end(replica_log(brokers_replica(s->cluster, id, "t"))) < records) {
        assert_true(sim_step(s->cluster->sim));
    }
    sim_block(node_of(s, id)->node, node_of(s, s->leader)->node, true);
}

/* The new leader has the last record, but its high watermark does not cover it yet. ListOffsets
 * must return OFFSET_NOT_AVAILABLE instead of a stale result (KIP-207). */
static void check_offset_not_available(uint64_t seed, bool only)
{
    struct fixture *s = fixture_with(seed, 0);
    int32_t third = 6 - s->leader - s->other;
    struct raw_conn *conns[] = {s->conn, raw_conn_new(node_of(s, s->other)),
                                raw_conn_new(node_of(s, third))};
    if (!only) {
        assert_int_equal(receive_produce(s, send_produce(s, -1)), KAFKA_NONE);
        brokers_run(s->cluster, 2000);
    }
    send_produce(s, 1);
    silence_once_written(s, s->other, only ? 1 : 2);
    silence_once_written(s, third, only ? 1 : 2);
    brokers_kill(s->cluster, s->leader);
    /* Slow down replication, so that the ListOffsets requests reach the new leader before its high
     * watermark advances. */
    struct sim_path slow = {.delay_min_us = 50000, .delay_max_us = 50000};
    sim_path_set(node_of(s, s->other)->node, node_of(s, third)->node, slow);
    sim_path_set(node_of(s, third)->node, node_of(s, s->other)->node, slow);
    while (!leads(s, s->other) && !leads(s, third)) {
        assert_true(sim_step(s->cluster->sim));
    }
    int32_t next = leads(s, s->other) ? s->other : third;
    s->conn = conns[next == third ? 2 : 1];
    int32_t ids[] = {send_list(s, -1), send_list(s, -3), send_list(s, 1000), send_list(s, -2)};
    assert_int_equal(receive_list(s, ids[0]), KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(receive_list(s, ids[1]), KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(receive_list(s, ids[2]), only ? KAFKA_OFFSET_NOT_AVAILABLE : KAFKA_NONE);
    assert_int_equal(receive_list(s, ids[3]), KAFKA_NONE);
    brokers_run(s->cluster, 2000);
    assert_int_equal(receive_list(s, send_list(s, 1000)), KAFKA_NONE);
    raw_conn_free(conns[0]);
    raw_conn_free(conns[next == third ? 1 : 2]);
    fixture_free(s);
}

static void test_offset_not_available(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        check_offset_not_available(seed, true);
        check_offset_not_available(seed, false);
    }
}

/* Sends a Fetch request for topic "u", of which the isolated broker is a follower, in fetch session
 * `id` (0 opens a new session). Returns the correlation id. */
static int32_t send_session_fetch(struct fixture *s, int32_t id, int32_t epoch)
{
    struct fetch_request *r = new_fetch_request(&s->arena, 0, epoch > 0 ? 60000 : 0, 1);
    r->topics.items[0].topic = wire_str("u");
    r->session_id = id;
    r->session_epoch = epoch;
    return raw_conn_send(s->conn, WIRE_FETCH, 12, r);
}

/* The broker must not crash if it closes a connection while handling a request from that
 * connection.
 *
 * A leader that is partitioned from the cluster disconnects a client after sending it Metadata. The
 * test queues a Metadata request behind a delayed Fetch, which a Fetch on another connection then
 * ends. */
static void test_connection_closes_inside_handler(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(3);
    struct metadata_request *request = request_new(WIRE_METADATA, &s->arena);
    request->topics.count = -1;
    brokers_create_topic(s->cluster, "u");
    assert_int_not_equal(brokers_leader(s->cluster, "u"), s->leader);
    const struct fetch_response *begun =
        raw_conn_receive(s->conn, WIRE_FETCH, 12, send_session_fetch(s, 0, 0), &s->arena);
    assert_int_not_equal(begun->session_id, 0);
    isolate_leader(s, true);
    struct raw_conn *first = s->conn;
    s->conn = raw_conn_new(brokers_get(s->cluster, s->leader));
    assert_int_equal(receive_produce(s, send_produce(s, -1)), KAFKA_NOT_LEADER_OR_FOLLOWER);
    raw_conn_free(s->conn);
    s->conn = first;
    int32_t delayed = send_session_fetch(s, begun->session_id, 1);
    int32_t metadata_id = raw_conn_send(s->conn, WIRE_METADATA, 9, request);
    brokers_run(s->cluster, 50);
    assert_int_equal(s->conn->received, s->conn->consumed);
    s->conn = raw_conn_new(brokers_get(s->cluster, s->leader));
    send_session_fetch(s, begun->session_id, 2);
    brokers_run(s->cluster, 50);
    raw_conn_free(s->conn);
    s->conn = first;
    const struct fetch_response *ended =
        raw_conn_receive(s->conn, WIRE_FETCH, 12, delayed, &s->arena);
    assert_int_equal(ended->error_code, KAFKA_INVALID_FETCH_SESSION_EPOCH);
    raw_conn_receive(s->conn, WIRE_METADATA, 9, metadata_id, &s->arena);
    brokers_run(s->cluster, 50);
    assert_true(s->conn->closed);
    fixture_free(s);
}

/* librdkafka 2.0.2 can send a batch to a new leader before it retries the previous one. */
static void test_new_leader_expects_retries(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(2);
    assert_int_equal(produce_idempotent(s, s->leader, 0), KAFKA_NONE);
    brokers_stop(s->cluster, s->leader);
    brokers_run(s->cluster, 500);
    int32_t next = brokers_leader(s->cluster, "t");
    assert_int_equal(produce_idempotent(s, next, 2), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produce_idempotent(s, next, 1), KAFKA_NONE);
    assert_int_equal(produce_idempotent(s, next, 2), KAFKA_NONE);
    brokers_run(s->cluster, 3000);
    assert_int_equal(produce_idempotent(s, next, 4), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    fixture_free(s);
}

/* Kafka 4.4.0 accepts the batch. aiokafka 0.15.0 fails every send after an error here. */
static void test_refusal_does_not_outlive_its_topic(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(2);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        assert_true(id == s->leader ||
                    produce_idempotent(s, id, 0) == KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    assert_int_equal(produce_idempotent(s, s->leader, 0), KAFKA_NONE);
    do {
        brokers_delete_topic(s->cluster, "t");
        brokers_create_topic(s->cluster, "t");
    } while (brokers_leader(s->cluster, "t") == s->leader);
    assert_int_equal(produce_idempotent(s, brokers_leader(s->cluster, "t"), 1), KAFKA_NONE);
    fixture_free(s);
}

static void an_unconfirmed_leader_does_not_reset_an_old_consumer(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(1);
    int32_t successor = brokers_partition(s->cluster, s->leader, "t")->replicas.ids[1];
    struct sim_node *follower = brokers_get(s->cluster, 1 + 2 + 3 - s->leader - successor)->node;
    struct one_broker *broker = brokers_get(s->cluster, successor);
    sim_block_port(follower, broker->node, 9092);
    brokers_stop(s->cluster, s->leader);
    raw_conn_free(s->conn);
    s->conn = raw_conn_new(broker);
    assert_int_equal(replica_check(brokers_replica(s->cluster, successor, "t"), -1, true),
                     KAFKA_NONE);
    for (int is_confirmed = 0; is_confirmed < 2; is_confirmed++) {
        const struct fetch_response *out =
            raw_conn_call(s->conn, WIRE_FETCH, 8, new_fetch_request(&s->arena, 9, 0, 0), &s->arena);
        assert_int_equal(out->responses.items->partitions.items->error_code,
                         is_confirmed ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NOT_LEADER_OR_FOLLOWER);
        sim_block_port(follower, broker->node, 0);
        brokers_run(s->cluster, 10000);
    }
    fixture_free(s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_isolated_leader_redirects_clients),
        cmocka_unit_test(test_sequence_gap_is_retriable),
        SLOW_TEST(cmocka_unit_test(test_paused_leader_rejects_requests)),
        SLOW_TEST(cmocka_unit_test(test_offset_not_available)),
        cmocka_unit_test(test_connection_closes_inside_handler),
        cmocka_unit_test(test_new_leader_expects_retries),
        cmocka_unit_test(test_refusal_does_not_outlive_its_topic),
        cmocka_unit_test(an_unconfirmed_leader_does_not_reset_an_old_consumer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
