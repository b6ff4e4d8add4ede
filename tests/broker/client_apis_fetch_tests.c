/* Tests Fetch, ListOffsets and connection handling on a single broker. */
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"

static const struct fetch_response_partition *first_partition(const struct fetch_response *r)
{
    return &r->responses.items[0].partitions.items[0];
}

static void produce(struct raw_conn *c, size_t size, int64_t expected)
{
    struct arena arena = {0};
    const struct produce_response *r =
        raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, size), &arena);
    assert_int_equal(r->responses.items[0].partition_responses.items[0].error_code, 0);
    assert_int_equal(r->responses.items[0].partition_responses.items[0].base_offset, expected);
    assert_int_equal(r->responses.items[0].partition_responses.items[0].error_message.size, -1);
    assert_int_equal(r->responses.items[0].partition_responses.items[0].log_append_time_ms, -1);
    arena_free(&arena);
}

static void remove_topic(struct raw_conn *c)
{
    struct arena arena = {0};
    struct delete_topics_request *r = request_new(WIRE_DELETE_TOPICS, &arena);
    struct wire_str name = wire_str("t");
    r->timeout_ms = 5000;
    r->topic_names.items = &name;
    r->topic_names.count = 1;
    raw_conn_call(c, WIRE_DELETE_TOPICS, 5, r, &arena);
    arena_free(&arena);
}

void test_fetch_waits(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(21, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct raw_conn *other = raw_conn_new(b);
    struct arena arena = {0};
    /* Without new records, the fetch returns empty after max_wait_ms. */
    int64_t start_us = sim_now_us(b->sim);
    int32_t id = raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 700, 1));
    const struct fetch_response *r = raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
    int64_t took_ms = (sim_now_us(b->sim) - start_us) / 1000;
    assert_true(took_ms >= 699 && took_ms < 850);
    assert_int_equal(first_partition(r)->error_code, 0);
    assert_int_equal(first_partition(r)->records.size, 0);
    assert_int_equal(first_partition(r)->preferred_read_replica, -1);
    /* A fetch with max_bytes=0 also waits for max_wait_ms. */
    struct fetch_request *f = new_fetch_request(&arena, 0, 700, 1);
    f->max_bytes = 0;
    start_us = sim_now_us(b->sim);
    raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_true(sim_now_us(b->sim) - start_us >= 699000);
    /* An append completes the fetch only once min_bytes are available. */
    id = raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 20000, 300));
    produce(other, 10, 0);
    one_broker_run(b, 1000);
    assert_int_equal(c->received, c->consumed);
    produce(other, 300, 1);
    one_broker_run(b, 100);
    assert_int_equal(c->received, c->consumed + 1);
    r = raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
    assert_int_equal(first_partition(r)->high_watermark, 2);
    assert_true(first_partition(r)->records.size > 300);
    /* Deleting the topic completes the delayed fetch with an error. */
    id = raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 2, 20000, 1));
    one_broker_run(b, 100);
    remove_topic(other);
    one_broker_run(b, 500);
    assert_int_equal(c->received, c->consumed + 1);
    r = raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
    assert_int_equal(first_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    arena_free(&arena);
    raw_conn_free(c);
    raw_conn_free(other);
    one_broker_free(b);
}

/* A fetch returns the first batch in full and then honours the size limits (KIP-74). The test
 * writes 1200 batches, so that some fall outside the log's cache of the last 1024 batch
 * positions. */
void test_fetch_limits(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(22, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    for (int i = 0; i < 1200; i++) {
        produce(c, 2000, i);
    }
    static const int64_t offsets[] = {0, 600, 1199};
    for (size_t i = 0; i < 3; i++) {
        struct fetch_request *f = new_fetch_request(&arena, offsets[i], 1000, 1);
        f->max_bytes = 10;
        const struct fetch_response *r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
        struct batch batch;
        assert_int_equal(batch_parse(first_partition(r)->records.data,
                                     (size_t)first_partition(r)->records.size, &batch, NULL),
                         ERR_NONE);
        assert_int_equal(batch.base_offset, offsets[i]);
        assert_int_equal(batch.size, first_partition(r)->records.size);
        f = new_fetch_request(&arena, offsets[i], 1000, 1);
        f->topics.items[0].partitions.items[0].partition_max_bytes = 5000;
        r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
        assert_true(first_partition(r)->records.size <= 5000);
        assert_true(first_partition(r)->records.size > (i < 2 ? 4000 : 2000));
    }
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static int64_t measure_wait_ms(struct raw_conn *c, int64_t offset, int32_t min_bytes,
                               int32_t partition_max, int32_t max_bytes)
{
    struct arena arena = {0};
    struct fetch_request *f = new_fetch_request(&arena, offset, 20000, min_bytes);
    f->topics.items[0].partitions.items[0].partition_max_bytes = partition_max;
    f->max_bytes = max_bytes;
    int64_t start_us = sim_now_us(c->server->sim);
    const struct fetch_response *r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_true(first_partition(r)->records.size > 0);
    arena_free(&arena);
    return (sim_now_us(c->server->sim) - start_us) / 1000;
}

/* A fetch does not wait for min_bytes if a size limit cut the response short or if the consumer is
 * reading an older segment. */
void test_fetch_limit_overrides_min_bytes(void **state)
{
    (void)state;
    static const char *const small_segments[] = {"log.segment.bytes=1048576", NULL};
    struct one_broker *b = one_broker_new(26, small_segments);
    struct raw_conn *c = raw_conn_new(b);
    for (int i = 0; i < 12; i++) {
        produce(c, 100000, i);
    }
    enum { LIMIT = 250000, LOTS = 50 << 20, WAITED = 19000, AT_ONCE = 1000 };
    assert_true(measure_wait_ms(c, 0, LIMIT, LIMIT, LOTS) < AT_ONCE);
    assert_true(measure_wait_ms(c, 0, LIMIT, LOTS, LIMIT) < AT_ONCE);
    assert_true(measure_wait_ms(c, 0, 2 * LIMIT, LOTS, LIMIT) < AT_ONCE);
    assert_true(measure_wait_ms(c, 0, 2 * LIMIT, LIMIT, LOTS) < AT_ONCE);
    /* At the log end, the fetch does wait for min_bytes. */
    assert_true(measure_wait_ms(c, 11, 2 * LIMIT, LIMIT, LOTS) > WAITED);
    raw_conn_free(c);
    one_broker_free(b);
}

static struct fetch_request *build_two_topic_fetch(struct arena *arena, const char *first,
                                                   const char *second, int32_t max_wait_ms)
{
    struct fetch_request *f = new_fetch_request(arena, 0, max_wait_ms, 1);
    f->topics.count = 2;
    f->topics.items = arena_array(arena, 2, sizeof *f->topics.items);
    f->topics.items[0] = new_fetch_request(arena, 0, max_wait_ms, 1)->topics.items[0];
    f->topics.items[1] = new_fetch_request(arena, 0, max_wait_ms, 1)->topics.items[0];
    f->topics.items[0].topic = wire_str(first);
    f->topics.items[1].topic = wire_str(second);
    return f;
}

/* Opens a fetch session and sends its first incremental request. Returns the correlation id. */
static int32_t send_session_fetch(struct raw_conn *c, const struct fetch_request *like)
{
    struct arena arena = {0};
    struct fetch_request f = *like;
    f.session_epoch = 0;
    f.max_wait_ms = 100;
    const struct fetch_response *r = raw_conn_call(c, WIRE_FETCH, 12, &f, &arena);
    assert_true(r->session_id > 0);
    f.session_id = r->session_id;
    f.session_epoch = 1;
    f.topics.count = 0;
    f.max_wait_ms = like->max_wait_ms;
    arena_free(&arena);
    return raw_conn_send(c, WIRE_FETCH, 12, &f);
}

/* An unknown topic must not complete a fetch early for the other topics. Some clients keep fetching
 * a deleted topic and would spin. */
void test_fetch_with_unknown_topic(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(28, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct raw_conn *other = raw_conn_new(b);
    struct raw_conn *session = raw_conn_new(b);
    struct arena arena = {0};
    raw_conn_create_topic(other, "u", NULL);
    int64_t start_us = sim_now_us(b->sim);
    const struct fetch_response *r = raw_conn_call(
        c, WIRE_FETCH, 12, build_two_topic_fetch(&arena, "u", "nowhere", 5000), &arena);
    assert_true(sim_now_us(b->sim) - start_us >= 4990000);
    assert_int_equal(r->responses.items[0].partitions.items[0].error_code, KAFKA_NONE);
    assert_int_equal(r->responses.items[1].partitions.items[0].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    /* A record in the existing topic completes the fetch immediately. */
    int32_t id =
        raw_conn_send(c, WIRE_FETCH, 12, build_two_topic_fetch(&arena, "t", "nowhere", 20000));
    one_broker_run(b, 100);
    assert_int_equal(c->received, c->consumed);
    produce(other, 10, 0);
    one_broker_run(b, 100);
    assert_int_equal(c->received, c->consumed + 1);
    raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
    /* A fetch also completes if a topic is deleted during the wait, or if all topics are
     * unknown. */
    struct fetch_request *f = build_two_topic_fetch(&arena, "t", "u", 20000);
    f->topics.items[0].partitions.items[0].fetch_offset = 1;
    id = raw_conn_send(c, WIRE_FETCH, 12, f);
    int32_t session_id = send_session_fetch(session, f);
    one_broker_run(b, 100);
    remove_topic(other);
    one_broker_run(b, 500);
    assert_int_equal(c->received, c->consumed + 1);
    r = raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
    assert_int_equal(first_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(session->received, session->consumed + 1);
    r = raw_conn_receive(session, WIRE_FETCH, 12, session_id, &arena);
    assert_int_equal(first_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    f = build_two_topic_fetch(&arena, "t", "nowhere", 20000);
    f->session_epoch = 0;
    id = raw_conn_send(c, WIRE_FETCH, 12, f);
    one_broker_run(b, 100);
    assert_int_equal(c->received, c->consumed + 1);
    r = raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
    /* The first response of the fetch session reported the unknown topics. The next fetch has
     * nothing new to report, so it must wait for max_wait_ms. */
    f->session_id = r->session_id;
    f->session_epoch = 1;
    f->topics.count = 0;
    f->max_wait_ms = 5000;
    start_us = sim_now_us(b->sim);
    r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_true(sim_now_us(b->sim) - start_us >= 4990000);
    assert_int_equal(r->responses.count, 2);
    arena_free(&arena);
    raw_conn_free(c);
    raw_conn_free(session);
    raw_conn_free(other);
    one_broker_free(b);
}

/* A fetch does not miss an append to, or the deletion of, one partition while it waits for a slow
 * disk read of another. */
void test_fetch_slow_read(void **state)
{
    (void)state;
    for (int deleted = 0; deleted < 2; deleted++) {
        struct one_broker *b = one_broker_new(25, NULL);
        struct raw_conn *c = raw_conn_new(b);
        struct raw_conn *other = raw_conn_new(b);
        struct arena arena = {0};
        struct metadata_request *m = request_new(WIRE_METADATA, &arena);
        m->topics.count = 1;
        m->topics.items = arena_array(&arena, 1, sizeof *m->topics.items);
        m->topics.items[0].name = wire_str("big");
        raw_conn_call(c, WIRE_METADATA, 9, m, &arena);
        one_broker_run(b, 500);
        for (int i = 0; i < 1200; i++) {
            struct produce_request *p = new_produce_request(&arena, -1, 1000);
            p->topic_data.items[0].name = wire_str("big");
            raw_conn_call(c, WIRE_PRODUCE, 9, p, &arena);
        }
        struct fetch_request *f = new_fetch_request(&arena, 0, 20000, 1 << 20);
        struct fetch_request *second = new_fetch_request(&arena, 0, 0, 0);
        f->topics.count = 2;
        f->topics.items = arena_array(&arena, 2, sizeof *f->topics.items);
        f->topics.items[0] = new_fetch_request(&arena, 0, 0, 0)->topics.items[0];
        f->topics.items[1] = second->topics.items[0];
        f->topics.items[1].topic = wire_str("big");
        f->topics.items[1].partitions.items[0].partition_max_bytes = 3000;
        f->max_bytes = 2 << 20;
        sim_disk_latency(b->node, SIM_READ,
                         (struct sim_latency){.min_us = 300000, .max_us = 300000});
        int64_t start_us = sim_now_us(b->sim);
        int32_t id = raw_conn_send(c, WIRE_FETCH, 12, f);
        one_broker_run(b, 200);
        if (deleted) {
            remove_topic(other);
        } else {
            produce(other, (1 << 20) - 200, 0);
        }
        assert_int_equal(c->received, c->consumed);
        const struct fetch_response *r = raw_conn_receive(c, WIRE_FETCH, 12, id, &arena);
        assert_true(sim_now_us(b->sim) - start_us < 15000000);
        if (deleted) {
            assert_int_equal(first_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        } else {
            assert_true(first_partition(r)->records.size > 1000000);
        }
        arena_free(&arena);
        raw_conn_free(c);
        raw_conn_free(other);
        one_broker_free(b);
    }
}

void test_fetch_errors(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(23, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    const struct fetch_response *r =
        raw_conn_call(c, WIRE_FETCH, 12, new_fetch_request(&arena, 5, 20000, 1), &arena);
    assert_int_equal(first_partition(r)->error_code, KAFKA_OFFSET_OUT_OF_RANGE);
    struct fetch_request *f = new_fetch_request(&arena, 0, 20000, 1);
    f->topics.items[0].topic = wire_str("");
    f->topics.items[0].topic_id = uuid_from_number(4);
    r = raw_conn_call(c, WIRE_FETCH, 13, f, &arena);
    assert_int_equal(first_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_ID);
    f = new_fetch_request(&arena, 0, 20000, 1);
    f->topics.items[0].partitions.items[0].current_leader_epoch = 7;
    r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_int_equal(first_partition(r)->error_code, KAFKA_UNKNOWN_LEADER_EPOCH);
    f = new_fetch_request(&arena, 0, 20000, 1);
    f->replica_id = 3;
    r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_true(r->error_code != 0 || r->responses.count == 0 ||
                first_partition(r)->error_code != 0);
    f = new_fetch_request(&arena, 0, 0, 1);
    f->session_id = 5;
    f->session_epoch = 3;
    r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_int_equal(r->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    f->session_epoch = -1; /* Epoch -1 closes any session and fetches without one. */
    r = raw_conn_call(c, WIRE_FETCH, 12, f, &arena);
    assert_int_equal(r->error_code, 0);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static struct list_offsets_request *build_list_offsets(struct arena *arena, int64_t timestamp)
{
    struct list_offsets_request *r = request_new(WIRE_LIST_OFFSETS, arena);
    r->replica_id = -1;
    r->topics.count = 1;
    r->topics.items = arena_array(arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].current_leader_epoch = -1;
    r->topics.items[0].partitions.items[0].timestamp = timestamp;
    return r;
}

/* The limit on entries is the setting plus eight for each of the cluster's two partitions. */
void test_oversized_array(void **state)
{
    (void)state;
    enum { LIMIT = 100 + 2 * 8 };
    struct one_broker *b = one_broker_new(28, (const char *[]){"max.request.entries=100", NULL});
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(b);
    struct metadata_request *r = request_new(WIRE_METADATA, &arena);
    r->topics.count = LIMIT;
    r->topics.items = arena_array(&arena, LIMIT + 1, sizeof *r->topics.items);
    raw_conn_call(c, WIRE_METADATA, 1, r, &arena);
    r->topics.count++;
    raw_conn_send(c, WIRE_METADATA, 1, r);
    one_broker_run(b, 1000);
    assert_int_equal(c->received, 1);
    assert_true(c->closed);
    raw_conn_free(c);
    c = raw_conn_new(b);
    raw_conn_call(c, WIRE_API_VERSIONS, 3, request_new(WIRE_API_VERSIONS, &arena), &arena);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* An idle connection is closed. A connection with a delayed request is not idle. */
void test_idle_connections(void **state)
{
    (void)state;
    static const char *const soon[] = {"connections.max.idle.ms=5000", NULL};
    struct one_broker *b = one_broker_new(27, soon);
    struct raw_conn *idle = raw_conn_new(b);
    struct raw_conn *waits = raw_conn_new(b);
    struct raw_conn *busy = raw_conn_new(b);
    struct arena arena = {0};
    int32_t id = raw_conn_send(waits, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 12000, 1));
    for (int i = 0; i < 5; i++) {
        one_broker_run(b, 2000);
        raw_conn_call(busy, WIRE_API_VERSIONS, 0, request_new(WIRE_API_VERSIONS, &arena), &arena);
        assert_int_equal(idle->closed, i >= 2);
    }
    const struct fetch_response *r = raw_conn_receive(waits, WIRE_FETCH, 12, id, &arena);
    assert_int_equal(first_partition(r)->error_code, 0);
    assert_false(busy->closed || waits->closed);
    one_broker_run(b, 6000);
    assert_true(busy->closed && waits->closed);
    arena_free(&arena);
    raw_conn_free(idle);
    raw_conn_free(waits);
    raw_conn_free(busy);
    one_broker_free(b);
}

/* The broker survives clients that disconnect at any point while their requests are delayed. */
void test_disconnect_with_delayed_requests(void **state)
{
    (void)state;
    for (uint64_t seed = 30; seed < 50; seed++) {
        struct one_broker *b = one_broker_new(seed, NULL);
        struct arena arena = {0};
        struct raw_conn *c = raw_conn_new(b);
        produce(c, 100, 0);
        raw_conn_send(c, WIRE_LIST_OFFSETS, 7, build_list_offsets(&arena, 1));
        raw_conn_send(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 50));
        raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 9000, 100000));
        struct join_group_request *j = request_new(WIRE_JOIN_GROUP, &arena);
        j->group_id = wire_str("g");
        j->session_timeout_ms = 10000;
        j->rebalance_timeout_ms = 5000;
        j->protocol_type = wire_str("consumer");
        j->protocols.count = 1;
        j->protocols.items = arena_array(&arena, 1, sizeof *j->protocols.items);
        j->protocols.items[0].name = wire_str("range");
        raw_conn_send(c, WIRE_JOIN_GROUP, 3, j);
        raw_conn_send(c, WIRE_JOIN_GROUP, 3, j);
        sim_run_until(b->sim, NULL, NULL, 2000, 4 * (seed - 30));
        raw_conn_free(c);
        one_broker_run(b, 12000);
        c = raw_conn_new(b);
        raw_conn_call(c, WIRE_API_VERSIONS, 3, request_new(WIRE_API_VERSIONS, &arena), &arena);
        if (seed % 2 == 0) { /* Also crash the broker while the requests are pending. */
            raw_conn_send(c, WIRE_LIST_OFFSETS, 7, build_list_offsets(&arena, 1));
            raw_conn_send(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 50));
            raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 9000, 100000));
            raw_conn_send(c, WIRE_JOIN_GROUP, 3, j);
            sim_run_until(b->sim, NULL, NULL, 2000, 3 * (seed - 30));
            sim_node_crash(b->node, SIM_KILL);
            b->stopped = true;
        }
        arena_free(&arena);
        raw_conn_free(c);
        one_broker_free(b);
    }
}

void test_list_offsets(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(24, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    produce(c, 10, 0);
    produce(c, 10, 1);
    static const struct {
        int64_t time;
        int64_t offset;
        int16_t since; /* The first ListOffsets version that accepts this value of `time`. */
        int64_t timestamp;
    } rows[] = {{-1, 2, 1, -1},  {-2, 0, 1, -1},     {-3, 0, 7, 1000}, {-4, 0, 8, -1},
                {-5, -1, 9, -1}, {-6, -1, 11, -1},   {-7, -1, 12, -1}, {-99, -1, 12, -1},
                {0, 0, 1, 1000}, {1000, 0, 1, 1000}, {1001, -1, 1, -1}};
    for (size_t i = 0; i < 2 * 11 * sizeof rows / sizeof rows[0]; i++) {
        int64_t time = rows[i / 22].time;
        int16_t version = (int16_t)(1 + i % 11);
        bool known = version >= rows[i / 22].since;
        struct list_offsets_request *r = build_list_offsets(&arena, time);
        r->replica_id = i % 22 < 11 ? -2 : -1;
        const struct list_offsets_response *out =
            raw_conn_call(c, WIRE_LIST_OFFSETS, version, r, &arena);
        const struct list_offsets_response_partition *p = &out->topics.items[0].partitions.items[0];
        assert_int_equal(p->error_code, known ? 0 : KAFKA_UNSUPPORTED_VERSION);
        assert_int_equal(p->offset, known ? rows[i / 22].offset : -1);
        assert_int_equal(p->timestamp, known ? rows[i / 22].timestamp : -1);
        assert_true(p->offset >= 0 || p->leader_epoch == -1);
    }
    /* A duplicate partition is rejected, as in Apache Kafka. Otherwise one request could queue
     * unlimited lookups on a partition. */
    struct list_offsets_request *twice = build_list_offsets(&arena, 1000);
    struct list_offsets_request_partition same[2] = {twice->topics.items[0].partitions.items[0],
                                                     twice->topics.items[0].partitions.items[0]};
    twice->topics.items[0].partitions.items = same;
    twice->topics.items[0].partitions.count = 2;
    const struct list_offsets_response *out = raw_conn_call(c, WIRE_LIST_OFFSETS, 7, twice, &arena);
    assert_int_equal(out->topics.items[0].partitions.count, 1);
    assert_int_equal(out->topics.items[0].partitions.items[0].error_code, KAFKA_INVALID_REQUEST);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}
