/* Tests incremental fetch sessions (KIP-227): session epochs, response contents, the work per
 * request, and cache eviction. */
#include "broker/api/fetch/fetch_session.h"
#include "broker/memory/budget.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

enum { MANY = 1000 };

static const char *const two_slots[] = {"max.incremental.fetch.session.cache.slots=2", NULL};

struct fixture {
    struct one_broker *server;
    struct raw_conn *conn;
    struct raw_conn *other;
    struct arena arena;
    struct uuid many_id; /* Id of a topic with MANY partitions. */
};

static struct fixture *fixture_new(uint64_t seed, const char *const *settings)
{
    struct fixture *s = mem_zalloc(sizeof *s);
    s->server = one_broker_new(seed, settings);
    s->conn = raw_conn_new(s->server);
    s->other = raw_conn_new(s->server);
    return s;
}

static void fixture_free(struct fixture *s)
{
    raw_conn_free(s->conn);
    raw_conn_free(s->other);
    one_broker_free(s->server);
    arena_free(&s->arena);
    mem_free(s);
}

static void create_large_topic(struct fixture *s)
{
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &s->arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&s->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("many");
    r->topics.items[0].num_partitions = MANY;
    r->topics.items[0].replication_factor = 1;
    const struct create_topics_response *out =
        raw_conn_call(s->other, WIRE_CREATE_TOPICS, 7, r, &s->arena);
    assert_int_equal(out->topics.items[0].error_code, KAFKA_NONE);
    s->many_id = out->topics.items[0].topic_id;
    one_broker_run(s->server, 3000);
}

static void produce(struct fixture *s, const char *topic, int32_t partition)
{
    struct produce_request *r = new_produce_request(&s->arena, -1, 100);
    r->topic_data.items[0].name = wire_str(topic);
    r->topic_data.items[0].partition_data.items[0].index = partition;
    const struct produce_response *out = raw_conn_call(s->other, WIRE_PRODUCE, 9, r, &s->arena);
    assert_int_equal(out->responses.items[0].partition_responses.items[0].error_code, KAFKA_NONE);
}

/* Builds a Fetch request at `offset` for `count` consecutive partitions, starting at `first`. */
static struct fetch_request *build_fetch(struct fixture *s, const struct uuid *topic_id,
                                         int32_t first, int32_t count, int64_t offset)
{
    struct fetch_request *r = new_fetch_request(&s->arena, offset, 0, 1);
    r->topics.count = count > 0;
    r->topics.items[0].topic = wire_str("");
    r->topics.items[0].topic_id = *topic_id;
    r->topics.items[0].partitions.count = count;
    r->topics.items[0].partitions.items =
        arena_array(&s->arena, (size_t)count, sizeof *r->topics.items[0].partitions.items);
    for (int32_t i = 0; i < count; i++) {
        struct fetch_request_partition *p = &r->topics.items[0].partitions.items[i];
        wire_struct_defaults(&wire_struct_fetch_request_partition, p);
        p->partition = first + i;
        p->fetch_offset = offset;
        p->partition_max_bytes = 1 << 20;
    }
    return r;
}

static const struct fetch_response *session_fetch(struct fixture *s, struct fetch_request *r,
                                                  int32_t id, int32_t epoch)
{
    r->session_id = id;
    r->session_epoch = epoch;
    return raw_conn_call(s->conn, WIRE_FETCH, 13, r, &s->arena);
}

static const struct fetch_response *incremental_fetch(struct fixture *s, int32_t id, int32_t epoch)
{
    return session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 0, 0), id, epoch);
}

static int32_t open_session(struct fixture *s)
{
    const struct fetch_response *r =
        session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 0), 0, 0);
    assert_int_equal(r->error_code, KAFKA_NONE);
    assert_int_equal(r->responses.count, 1);
    return r->session_id;
}

static const struct fetch_response_partition *only_partition(const struct fetch_response *r)
{
    assert_int_equal(r->error_code, KAFKA_NONE);
    assert_int_equal(r->responses.count, 1);
    assert_int_equal(r->responses.items[0].partitions.count, 1);
    return &r->responses.items[0].partitions.items[0];
}

static void test_only_changes_are_returned(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(61, NULL);
    int32_t id = open_session(s);
    assert_true(id > 0);
    assert_int_equal(incremental_fetch(s, id, 1)->responses.count, 0);
    produce(s, "t", 0);
    /* The record is returned until the consumer advances its fetch offset. */
    for (int32_t epoch = 2; epoch < 4; epoch++) {
        const struct fetch_response *r = incremental_fetch(s, id, epoch);
        assert_int_equal(r->session_id, id);
        assert_true(only_partition(r)->records.size > 100);
        assert_int_equal(only_partition(r)->high_watermark, 1);
        assert_true(uuid_equal(&r->responses.items[0].topic_id, &s->server->topic_id));
    }
    assert_int_equal(
        session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 1), id, 4)->responses.count, 0);
    assert_int_equal(incremental_fetch(s, id, 5)->responses.count, 0);
    /* A partition with an error is included in every response. */
    struct uuid unknown_id = uuid_from_number(99);
    const struct fetch_response *r = session_fetch(s, build_fetch(s, &unknown_id, 0, 1, 0), id, 6);
    assert_int_equal(only_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_ID);
    r = incremental_fetch(s, id, 7);
    assert_int_equal(only_partition(r)->error_code, KAFKA_UNKNOWN_TOPIC_ID);
    /* A partition listed in forgotten_topics_data no longer appears in responses. */
    struct fetch_request *f = build_fetch(s, &s->server->topic_id, 0, 0, 0);
    int32_t zero = 0;
    f->forgotten_topics_data.count = 1;
    f->forgotten_topics_data.items =
        arena_array(&s->arena, 1, sizeof *f->forgotten_topics_data.items);
    f->forgotten_topics_data.items[0].topic_id = unknown_id;
    f->forgotten_topics_data.items[0].partitions.items = &zero;
    f->forgotten_topics_data.items[0].partitions.count = 1;
    assert_int_equal(session_fetch(s, f, id, 8)->responses.count, 0);
    /* Removing the last partition closes the session. */
    f->forgotten_topics_data.items[0].topic_id = s->server->topic_id;
    r = session_fetch(s, f, id, 9);
    assert_int_equal(r->error_code, KAFKA_NONE);
    assert_int_equal(r->session_id, 0);
    assert_int_equal(incremental_fetch(s, id, 10)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    fixture_free(s);
}

/* A fetch session normally omits unchanged partitions. If a Fetch v18 request carries an outdated
 * high watermark, the broker must send the current one anyway. */
static void test_stale_high_watermark_is_resent(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(66, NULL);
    int32_t id = open_session(s);
    produce(s, "t", 0);
    assert_int_equal(only_partition(incremental_fetch(s, id, 1))->high_watermark, 1);
    struct fetch_request *f = build_fetch(s, &s->server->topic_id, 0, 1, 1);
    f->session_id = id;
    f->session_epoch = 2;
    /* A request with the current high watermark must get an empty response. */
    f->topics.items[0].partitions.items[0].high_watermark = 1;
    const struct fetch_response *r = raw_conn_call(s->conn, WIRE_FETCH, 18, f, &s->arena);
    assert_int_equal(r->responses.count, 0);
    f->session_epoch = 3;
    f->topics.items[0].partitions.items[0].high_watermark = 0;
    r = raw_conn_call(s->conn, WIRE_FETCH, 18, f, &s->arena);
    assert_int_equal(only_partition(r)->high_watermark, 1);
    /* The high watermark is resent only once. */
    assert_int_equal(incremental_fetch(s, id, 4)->responses.count, 0);
    fixture_free(s);
}

static void test_session_errors(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(62, NULL);
    int32_t id = open_session(s);
    assert_int_equal(incremental_fetch(s, id + 1, 1)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(incremental_fetch(s, id, 2)->error_code, KAFKA_INVALID_FETCH_SESSION_EPOCH);
    struct fetch_request *f = new_fetch_request(&s->arena, 0, 0, 1);
    f->session_id = id;
    f->session_epoch = 1;
    const struct fetch_response *r = raw_conn_call(s->conn, WIRE_FETCH, 12, f, &s->arena);
    assert_int_equal(r->error_code, KAFKA_FETCH_SESSION_TOPIC_ID_ERROR);
    /* Session epoch 1 must still be valid, because rejected requests do not advance the epoch. */
    assert_int_equal(incremental_fetch(s, id, 1)->error_code, KAFKA_NONE);
    /* A new Fetch request in a session makes the session's waiting request fail with
     * INVALID_FETCH_SESSION_EPOCH. */
    f = build_fetch(s, &s->server->topic_id, 0, 0, 0);
    f->max_wait_ms = 20000;
    f->session_id = id;
    f->session_epoch = 2;
    int32_t delayed = raw_conn_send(s->other, WIRE_FETCH, 13, f);
    one_broker_run(s->server, 100);
    assert_int_equal(s->other->received, s->other->consumed);
    assert_int_equal(incremental_fetch(s, id, 3)->error_code, KAFKA_NONE);
    r = raw_conn_receive(s->other, WIRE_FETCH, 13, delayed, &s->arena);
    assert_int_equal(r->error_code, KAFKA_INVALID_FETCH_SESSION_EPOCH);
    /* Epoch 0 replaces the session. Epoch -1 closes it without creating a new one. */
    r = session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 0), id, 0);
    assert_true(r->session_id != 0 && r->session_id != id);
    assert_int_equal(incremental_fetch(s, id, 4)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    id = r->session_id;
    r = session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 0), id, -1);
    assert_int_equal(r->session_id, 0);
    assert_int_equal(r->responses.count, 1);
    assert_int_equal(incremental_fetch(s, id, 1)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(fetch_sessions_count(s->server->broker->api.fetch_sessions), 0);
    fixture_free(s);
}

/* A consumer closes its session, on another connection, while a fetch is delayed. Both requests
 * complete immediately and without an error. */
static void test_close_with_delayed_fetch(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(69, NULL);
    struct fetch_request *f = build_fetch(s, &s->server->topic_id, 0, 0, 0);
    f->max_wait_ms = 20000;
    f->session_id = open_session(s);
    f->session_epoch = 1;
    int32_t delayed = raw_conn_send(s->conn, WIRE_FETCH, 13, f);
    f->session_epoch = -1;
    one_broker_run(s->server, 100);
    struct raw_conn *other = raw_conn_new(s->server);
    int32_t last = raw_conn_send(other, WIRE_FETCH, 13, f);
    one_broker_run(s->server, 100);
    assert_int_equal(s->conn->received, s->conn->consumed + 1);
    assert_int_equal(other->received, 1);
    const struct fetch_response *r = raw_conn_receive(s->conn, WIRE_FETCH, 13, delayed, &s->arena);
    assert_int_equal(r->error_code, KAFKA_NONE);
    r = raw_conn_receive(other, WIRE_FETCH, 13, last, &s->arena);
    raw_conn_free(other);
    assert_int_equal(r->error_code, KAFKA_NONE);
    assert_int_equal(r->session_id, 0);
    fixture_free(s);
}

/* A session survives a disconnect, and the next fetch returns the changes since then. */
static void test_dropped_connection(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(63, NULL);
    int32_t id = open_session(s);
    struct fetch_request *f = build_fetch(s, &s->server->topic_id, 0, 0, 0);
    f->max_wait_ms = 20000;
    f->session_id = id;
    f->session_epoch = 1;
    raw_conn_send(s->conn, WIRE_FETCH, 13, f);
    one_broker_run(s->server, 100);
    raw_conn_free(s->conn);
    one_broker_run(s->server, 100);
    produce(s, "t", 0);
    s->conn = raw_conn_new(s->server);
    assert_true(only_partition(incremental_fetch(s, id, 2))->records.size > 100);
    fixture_free(s);
}

/* An incremental fetch examines only the partitions that changed. */
static void test_idle_partitions_are_skipped(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(64, NULL);
    create_large_topic(s);
    const struct fetch_sessions *all = s->server->broker->api.fetch_sessions;
    const struct fetch_response *r =
        session_fetch(s, build_fetch(s, &s->many_id, 0, MANY, 0), 0, 0);
    assert_int_equal(r->responses.items[0].partitions.count, MANY);
    int32_t id = r->session_id;
    int32_t epoch = 1;
    uint64_t before = fetch_sessions_check_count(all);
    assert_int_equal(before, MANY);
    for (int i = 0; i < 50; i++) {
        assert_int_equal(incremental_fetch(s, id, epoch++)->responses.count, 0);
    }
    assert_int_equal(fetch_sessions_check_count(all), before);
    for (int32_t i = 0; i < 3; i++) {
        produce(s, "many", 10 * i);
    }
    r = incremental_fetch(s, id, epoch++);
    assert_int_equal(r->responses.count, 1);
    assert_int_equal(r->responses.items[0].partitions.count, 3);
    assert_int_equal(fetch_sessions_check_count(all), before + 3);
    fixture_free(s);
}

/* When retention advances the log start offset of an idle partition, the session reports it. */
static void test_log_start_offset_is_reported(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(66, NULL);
    produce(s, "t", 0); /* The record's timestamp is already past retention. */
    int32_t id = session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 1), 0, 0)->session_id;
    assert_int_equal(incremental_fetch(s, id, 1)->responses.count, 0);
    one_broker_run(s->server, 65000);
    assert_int_equal(only_partition(incremental_fetch(s, id, 2))->log_start_offset, 1);
    assert_int_equal(incremental_fetch(s, id, 3)->responses.count, 0);
    fixture_free(s);
}

/* When the cache is full, a new session can evict only a session that has been idle for two
 * minutes, or a smaller one that is more than two minutes old. */
static void test_eviction(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(65, two_slots);
    create_large_topic(s);
    int32_t first = open_session(s);
    int32_t second = open_session(s);
    assert_true(first != 0 && second != 0);
    assert_int_equal(open_session(s), 0);
    assert_int_equal(session_fetch(s, build_fetch(s, &s->many_id, 0, 5, 0), 0, 0)->session_id, 0);
    one_broker_run(s->server, 100000);
    assert_int_equal(incremental_fetch(s, first, 1)->error_code, KAFKA_NONE);
    assert_int_equal(incremental_fetch(s, second, 1)->error_code, KAFKA_NONE);
    /* After this wait, both fetch sessions are over two minutes old but recently used, so only a
     * larger session can evict one. */
    one_broker_run(s->server, 30000);
    /* A new session of the same size cannot evict a cached one, so none is created (session id
     * 0). */
    assert_int_equal(open_session(s), 0);
    int32_t larger = session_fetch(s, build_fetch(s, &s->many_id, 0, 5, 0), 0, 0)->session_id;
    assert_true(larger != 0);
    assert_int_equal(incremental_fetch(s, first, 2)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(incremental_fetch(s, second, 2)->error_code, KAFKA_NONE);
    one_broker_run(s->server, 110000);
    assert_int_equal(incremental_fetch(s, second, 3)->error_code, KAFKA_NONE);
    one_broker_run(s->server, 20000);
    assert_true(open_session(s) != 0);
    assert_int_equal(incremental_fetch(s, larger, 1)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(fetch_sessions_count(s->server->broker->api.fetch_sessions), 2);
    fixture_free(s);
}

static void test_abandoned_follower_sessions_expire(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(67, NULL);
    const struct fetch_sessions *all = s->server->broker->api.fetch_sessions;
    int32_t consumers = open_session(s);
    for (int32_t lost = 0; lost < 3; lost++) {
        struct fetch_request *r = build_fetch(s, &s->server->topic_id, 0, 1, 0);
        r->replica_id = 1;
        assert_true(session_fetch(s, r, 0, 0)->session_id != 0);
    }
    one_broker_run(s->server, 25000);
    assert_int_equal(incremental_fetch(s, consumers, 1)->error_code, KAFKA_NONE);
    assert_int_equal(fetch_sessions_count(all), 4);
    one_broker_run(s->server, 15000);
    assert_int_equal(incremental_fetch(s, consumers, 2)->error_code, KAFKA_NONE);
    assert_int_equal(fetch_sessions_count(all), 1);
    fixture_free(s);
}

static void become(struct fixture *s, const char *user)
{
    raw_conn_free(s->conn);
    s->conn = raw_conn_new_as(s->server, 9092, user);
}

static void test_a_principal_cannot_take_or_evict_the_slots_of_others(void **state)
{
    (void)state;
    struct fixture *s =
        fixture_new(68, (const char *[]){"max.incremental.fetch.session.cache.slots=4", NULL});
    create_large_topic(s);
    become(s, "alice");
    int32_t alices[3];
    for (int i = 0; i < 3; i++) {
        alices[i] = session_fetch(s, build_fetch(s, &s->many_id, 0, 5, 0), 0, 0)->session_id;
        assert_true(alices[i] != 0);
    }
    assert_int_equal(open_session(s), 0);
    become(s, "bob");
    int32_t bobs = open_session(s);
    assert_true(bobs != 0);
    one_broker_run(s->server, 100000);
    assert_int_equal(incremental_fetch(s, bobs, 1)->error_code, KAFKA_NONE);
    become(s, "alice");
    for (int i = 0; i < 3; i++) {
        assert_int_equal(incremental_fetch(s, alices[i], 1)->error_code, KAFKA_NONE);
    }
    one_broker_run(s->server, 30000);
    /* Bob's session is the smallest, but Alice's larger one replaces one of her own. */
    assert_true(session_fetch(s, build_fetch(s, &s->many_id, 0, 9, 0), 0, 0)->session_id != 0);
    become(s, "bob");
    assert_int_equal(incremental_fetch(s, bobs, 2)->error_code, KAFKA_NONE);
    fixture_free(s);
}

static void test_sessions_are_limited_in_bytes(void **state)
{
    (void)state;
    /* Sessions get about 480 KB of this share, and one partition takes about 700 bytes. */
    struct fixture *s =
        fixture_new(69, (const char *[]){"client.memory.max.bytes.per.principal=2200000", NULL});
    const struct env *env = sim_node_env(s->server->node);
    create_large_topic(s);
    int32_t id = session_fetch(s, build_fetch(s, &s->many_id, 0, 500, 0), 0, 0)->session_id;
    assert_true(id != 0);
    const struct fetch_response *out =
        session_fetch(s, build_fetch(s, &s->many_id, 0, 500, 0), 0, 0);
    assert_int_equal(out->session_id, 0);
    assert_int_equal(out->responses.items[0].partitions.count, 500);
    assert_int_equal(session_fetch(s, build_fetch(s, &s->many_id, 0, 500, 0), id, 1)->error_code,
                     KAFKA_NONE);
    assert_int_equal(session_fetch(s, build_fetch(s, &s->many_id, 0, MANY, 0), id, 2)->error_code,
                     KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(memory_budget_usage(env, MEMORY_FETCH_SESSIONS).bytes, 0);
    assert_true(session_fetch(s, build_fetch(s, &s->many_id, 0, 500, 0), 0, 0)->session_id != 0);
    become(s, "bob");
    assert_true(session_fetch(s, build_fetch(s, &s->many_id, 0, 500, 0), 0, 0)->session_id != 0);
    one_broker_run(s->server, 135000);
    assert_int_equal(memory_budget_usage(env, MEMORY_FETCH_SESSIONS).bytes, 0);
    fixture_free(s);
}

static void test_a_session_that_shrinks_is_charged_for_its_hash_table(void **state)
{
    (void)state;
    enum { PARTITIONS = 5000 };
    struct fixture *s = fixture_new(72, NULL);
    const struct uuid unknown = uuid_from_number(77);
    int32_t id = session_fetch(s, build_fetch(s, &unknown, 0, 1, 0), 0, 0)->session_id;
    struct fetch_request *r = build_fetch(s, &unknown, 1, PARTITIONS, 0);
    int32_t *indexes = arena_array(&s->arena, PARTITIONS, sizeof *indexes);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        indexes[i] = i + 1;
    }
    r->forgotten_topics_data.items =
        &(struct fetch_request_forgotten_topic){wire_str(""), unknown, {indexes, PARTITIONS}};
    r->forgotten_topics_data.count = 1;
    assert_int_equal(session_fetch(s, r, id, 1)->session_id, id);
    /* uthash keeps its chains shorter than ten items, in buckets of 16 bytes. */
    assert_true(memory_budget_usage(sim_node_env(s->server->node), MEMORY_FETCH_SESSIONS).bytes >
                PARTITIONS / 10 * 16);
    fixture_free(s);
}

/* Kafka's default is 1,000 sessions. */
static void test_only_memory_limits_sessions_by_default(void **state)
{
    (void)state;
    struct fixture *s =
        fixture_new(71, (const char *[]){"client.memory.max.bytes.per.principal=24000000", NULL});
    int count = 0;
    while (open_session(s) != 0) {
        assert_true(++count < 10000);
        if (count % 1000 == 0) { /* A raw_conn holds a limited number of responses. */
            raw_conn_free(s->conn);
            s->conn = raw_conn_new(s->server);
        }
    }
    assert_true(count > 2000);
    one_broker_run(s->server, 135000);
    assert_true(fetch_sessions_count(s->server->broker->api.fetch_sessions) <= count / 2);
    assert_true(open_session(s) != 0);
    fixture_free(s);
}

/* The first request of each version checks its partitions, and the second finds them idle. */
static void test_idle_partitions_without_a_session_are_encoded_alike(void **state)
{
    (void)state;
    enum { PARTITIONS = 4 };
    struct fixture *s = fixture_new(73, NULL);
    create_large_topic(s);
    struct fetch_request *r = build_fetch(s, &s->many_id, 300, PARTITIONS, 0);
    r->topics.items->topic = wire_str("many");
    FOR_EACH_MUTABLE(p, r->topics.items->partitions.items, PARTITIONS) {
        for (; p->fetch_offset < p->partition - 300; p->fetch_offset++) {
            produce(s, "many", p->partition);
        }
    }
    struct delete_records_request_partition partition = {302, 1};
    struct delete_records_request_topic topic = {wire_str("many"), {&partition, 1}};
    raw_conn_call(s->other, WIRE_DELETE_RECORDS, 2,
                  &(struct delete_records_request){{&topic, 1}, 30000}, &s->arena);
    one_broker_run(s->server, 1000);
    const struct fetch_sessions *sessions = s->server->broker->api.fetch_sessions;
    for (int16_t version = 4; version <= wire_message_max(&wire_fetch_request); version++) {
        struct wire_out out[2] = {0};
        uint64_t checks = fetch_sessions_check_count(sessions);
        r->isolation_level = (int8_t)(version % 2);
        for (int i = 0; i < 2; i++) {
            const void *response = raw_conn_call(s->conn, WIRE_FETCH, version, r, &s->arena);
            assert_int_equal(wire_encode(&wire_fetch_response, version, response, &out[i]),
                             ERR_NONE);
        }
        assert_int_equal(fetch_sessions_check_count(sessions), checks + PARTITIONS);
        assert_int_equal(out[0].bytes.size, out[1].bytes.size);
        assert_memory_equal(out[0].bytes.data, out[1].bytes.data, out[0].bytes.size);
        wire_out_free(&out[0]);
        wire_out_free(&out[1]);
    }
    fixture_free(s);
}

static void test_denied_partitions_are_not_cached(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(
        70, (const char *[]){
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users=User:ANONYMOUS", NULL});
    const struct uuid unknown = uuid_from_random(1, 2);
    assert_true(open_session(s) != 0);
    become(s, "mallory");
    const struct fetch_response *out =
        session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 0), 0, 0);
    assert_int_equal(out->session_id, 0);
    assert_int_equal(only_partition(out)->error_code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(session_fetch(s, build_fetch(s, &unknown, 0, 1, 0), 0, 0)->session_id, 0);
    int32_t empty =
        session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 0, 0), 0, 0)->session_id;
    assert_int_equal(
        session_fetch(s, build_fetch(s, &s->server->topic_id, 0, 1, 0), empty, 1)->error_code,
        KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    assert_int_equal(fetch_sessions_count(s->server->broker->api.fetch_sessions), 1);
    fixture_free(s);
}

/* Kafka 4.4.0 returns this error, and not UNKNOWN_TOPIC_ID as without a session. */
static void test_deleted_topic(void **state)
{
    (void)state;
    struct fixture *s = fixture_new(61, NULL);
    int32_t id = open_session(s);
    struct wire_str name = wire_str("t");
    struct delete_topics_request deletion = {.topic_names = {&name, 1}, .timeout_ms = 30000};
    raw_conn_call(s->other, WIRE_DELETE_TOPICS, 5, &deletion, &s->arena);
    one_broker_run(s->server, 1000);
    for (int32_t epoch = 1; epoch < 3; epoch++) {
        assert_int_equal(only_partition(incremental_fetch(s, id, epoch))->error_code,
                         KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    }
    fixture_free(s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_changes_are_returned),
        cmocka_unit_test(test_stale_high_watermark_is_resent),
        cmocka_unit_test(test_session_errors),
        cmocka_unit_test(test_deleted_topic),
        cmocka_unit_test(test_close_with_delayed_fetch),
        cmocka_unit_test(test_dropped_connection),
        cmocka_unit_test(test_idle_partitions_are_skipped),
        cmocka_unit_test(test_log_start_offset_is_reported),
        cmocka_unit_test(test_eviction),
        cmocka_unit_test(test_abandoned_follower_sessions_expire),
        cmocka_unit_test(test_a_principal_cannot_take_or_evict_the_slots_of_others),
        cmocka_unit_test(test_sessions_are_limited_in_bytes),
        cmocka_unit_test(test_a_session_that_shrinks_is_charged_for_its_hash_table),
        cmocka_unit_test(test_only_memory_limits_sessions_by_default),
        cmocka_unit_test(test_idle_partitions_without_a_session_are_encoded_alike),
        cmocka_unit_test(test_denied_partitions_are_not_cached),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
