/* Tests how a leader handles follower fetches. Broker 1 is real and leads partition r-0. The test
 * sends the requests of its follower, broker 2. */
#include "broker/api/fetch/fetch_session.h"
#include "broker/controller/controller.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

enum { WAIT_MS = 20000 };

static const char *const two_listeners[] = {
    "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "log.acks.one.early.response=true",
    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
    "controller.listener.names=CONTROLLER",
    "broker.session.timeout.ms=600000",
    "broker.rack=a",
    "leader.replication.throttled.rate=1000",
    NULL};
static const char *const *const without_selector = two_listeners + 1;

struct fixture {
    struct one_broker *server;
    struct raw_conn *controller; /* Heartbeat connection of broker 2, kept open to avoid fencing. */
    struct raw_conn *producer;
    struct raw_conn *follower;
    struct raw_conn *consumer;
    struct arena arena;
    struct uuid topic_id;
    int64_t epoch; /* Broker epoch of broker 2. */
    int32_t produced;
};

static int64_t register_second(struct fixture *p, struct raw_conn *controller)
{
    struct broker_registration_request *r = request_new(WIRE_BROKER_REGISTRATION, &p->arena);
    __typeof__(r->listeners.items) listener = arena_array(&p->arena, 1, sizeof *r->listeners.items);
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    r->broker_id = 2;
    r->cluster_id = wire_str(broker_cluster_id(p->server->broker));
    r->incarnation_id = uuid_from_number((uint64_t)sim_now_us(p->server->sim));
    listener->name = wire_str("PLAINTEXT");
    listener->host = wire_str("10.0.0.2");
    listener->port = 9092;
    r->rack = wire_str("b");
    r->listeners.items = listener;
    r->listeners.count = 1;
    r->features.items = arena_array(&p->arena, count, sizeof *r->features.items);
    r->features.count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        r->features.items[i].name = wire_str(features[i].name);
        r->features.items[i].min_supported_version = kafka_min_level(features[i].min);
        r->features.items[i].max_supported_version = features[i].max;
    }
    r->log_dirs.count = 1;
    r->log_dirs.items = arena_array(&p->arena, 1, sizeof *r->log_dirs.items);
    r->log_dirs.items[0] = uuid_from_number(7777);
    const struct broker_registration_response *out =
        raw_conn_call(controller, WIRE_BROKER_REGISTRATION, 4, r, &p->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    struct broker_heartbeat_request *h = request_new(WIRE_BROKER_HEARTBEAT, &p->arena);
    h->broker_id = 2;
    h->broker_epoch = out->broker_epoch;
    h->current_metadata_offset = INT32_MAX;
    const struct broker_heartbeat_response *beat =
        raw_conn_call(controller, WIRE_BROKER_HEARTBEAT, 1, h, &p->arena);
    assert_int_equal(beat->error_code, KAFKA_NONE);
    return out->broker_epoch;
}

static void create_topic(struct fixture *p, const char *throttled)
{
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &p->arena);
    static int32_t both[] = {1, 2};
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&p->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("r");
    r->topics.items[0].num_partitions = -1;
    r->topics.items[0].replication_factor = -1;
    r->topics.items[0].assignments.count = 1;
    r->topics.items[0].assignments.items =
        arena_array(&p->arena, 1, sizeof *r->topics.items[0].assignments.items);
    r->topics.items[0].assignments.items[0].broker_ids.items = both;
    r->topics.items[0].assignments.items[0].broker_ids.count = 2;
    r->topics.items[0].configs.count = 2;
    r->topics.items[0].configs.items =
        arena_array(&p->arena, 2, sizeof *r->topics.items[0].configs.items);
    r->topics.items[0].configs.items[0].name = wire_str("leader.replication.throttled.replicas");
    r->topics.items[0].configs.items[0].value = wire_str(throttled);
    r->topics.items[0].configs.items[1].name = wire_str("retention.ms");
    /* Disable retention, because the test records have old timestamps. */
    r->topics.items[0].configs.items[1].value = wire_str("-1");
    const struct create_topics_response *out =
        raw_conn_call(p->producer, WIRE_CREATE_TOPICS, 7, r, &p->arena);
    assert_int_equal(out->topics.items[0].error_code, KAFKA_NONE);
    p->topic_id = out->topics.items[0].topic_id;
}

static struct fixture *fixture_with(uint64_t seed, const char *const *settings,
                                    const char *throttled)
{
    struct fixture *p = mem_zalloc(sizeof *p);
    p->server = one_broker_new(seed, settings);
    p->controller = raw_conn_new_at(p->server, 9093);
    p->producer = raw_conn_new(p->server);
    p->follower = raw_conn_new(p->server);
    p->consumer = raw_conn_new(p->server);
    p->epoch = register_second(p, p->controller);
    one_broker_run(p->server, 200);
    create_topic(p, throttled);
    one_broker_run(p->server, 500);
    return p;
}

static struct fixture *fixture_new(uint64_t seed)
{
    return fixture_with(seed, two_listeners, "");
}

static void fixture_free(struct fixture *p)
{
    raw_conn_free(p->controller);
    raw_conn_free(p->producer);
    raw_conn_free(p->follower);
    raw_conn_free(p->consumer);
    one_broker_free(p->server);
    arena_free(&p->arena);
    mem_free(p);
}

/* Sends one record with acks=all without waiting for the response. */
static void produce(struct fixture *p)
{
    struct produce_request *r = new_produce_request(&p->arena, -1, 100);
    r->topic_data.items[0].name = wire_str("r");
    r->timeout_ms = 60000;
    p->produced = raw_conn_send(p->producer, WIRE_PRODUCE, 9, r);
    one_broker_run(p->server, 100);
}

static bool acknowledged(struct fixture *p)
{
    if (p->producer->received == p->producer->consumed) {
        return false;
    }
    const struct produce_response *out =
        raw_conn_receive(p->producer, WIRE_PRODUCE, 9, p->produced, &p->arena);
    assert_int_equal(out->responses.items[0].partition_responses.items[0].error_code, KAFKA_NONE);
    return true;
}

static struct fetch_request *fetch_as(struct fixture *p, int32_t id, int64_t epoch, int64_t offset)
{
    struct fetch_request *r = new_fetch_request(&p->arena, offset, WAIT_MS, 1);
    r->topics.items[0].topic = wire_str("");
    r->topics.items[0].topic_id = p->topic_id;
    r->replica_state.replica_id = id;
    r->replica_state.replica_epoch = epoch;
    return r;
}

static const struct fetch_response_partition *
follower_fetch(struct fixture *p, const struct fetch_request *r, int16_t version)
{
    const struct fetch_response *out =
        raw_conn_call(p->follower, WIRE_FETCH, version, r, &p->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    return &out->responses.items[0].partitions.items[0];
}

static bool is_waiting(const struct raw_conn *c)
{
    return c->received == c->consumed;
}

static void test_fetch_advances_high_watermark(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(1);
    produce(p);
    assert_false(acknowledged(p));
    /* The follower receives records above the high watermark; a consumer does not. */
    const struct fetch_response_partition *part =
        follower_fetch(p, fetch_as(p, 2, p->epoch, 0), 15);
    assert_int_equal(part->error_code, KAFKA_NONE);
    assert_true(part->records.size > 100);
    assert_int_equal(part->high_watermark, 0);
    assert_int_equal(part->log_start_offset, 0);
    struct fetch_request *consumer = fetch_as(p, -1, -1, 0);
    consumer->max_wait_ms = 100;
    const struct fetch_response *seen =
        raw_conn_call(p->consumer, WIRE_FETCH, 15, consumer, &p->arena);
    assert_int_equal(seen->responses.items[0].partitions.items[0].records.size, 0);
    assert_false(acknowledged(p));
    /* The follower's next fetch acknowledges the record and then waits for more. */
    int32_t id = raw_conn_send(p->follower, WIRE_FETCH, 15, fetch_as(p, 2, p->epoch, 1));
    one_broker_run(p->server, 1000);
    assert_true(acknowledged(p));
    assert_true(is_waiting(p->follower));
    produce(p);
    assert_false(is_waiting(p->follower));
    const struct fetch_response *more =
        raw_conn_receive(p->follower, WIRE_FETCH, 15, id, &p->arena);
    assert_true(more->responses.items[0].partitions.items[0].records.size > 100);
    assert_int_equal(more->responses.items[0].partitions.items[0].high_watermark, 1);
    assert_false(acknowledged(p)); /* Sending a record to the follower does not commit it. */
    fixture_free(p);
}

/* A Fetch v18 request with an outdated high watermark completes immediately (KIP-1166). */
static void test_high_watermark_propagation(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(2);
    produce(p);
    follower_fetch(p, fetch_as(p, 2, p->epoch, 0), 18);
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 1);
    r->topics.items[0].partitions.items[0].high_watermark = 0;
    int64_t start_us = sim_now_us(p->server->sim);
    const struct fetch_response_partition *part = follower_fetch(p, r, 18);
    assert_true(sim_now_us(p->server->sim) - start_us < 1000000);
    assert_int_equal(part->high_watermark, 1);
    assert_int_equal(part->records.size, 0);
    r->topics.items[0].partitions.items[0].high_watermark = 1;
    raw_conn_send(p->follower, WIRE_FETCH, 18, r);
    one_broker_run(p->server, 1000);
    /* With the current high watermark, the fetch waits. It is still waiting when fixture_free kills
     * the broker. */
    assert_true(is_waiting(p->follower));
    fixture_free(p);
}

/* Without a replica selector, the new high watermark waits briefly for records to travel with. */
static void test_high_watermark_lingers(void **state)
{
    (void)state;
    struct fixture *p = fixture_with(2, without_selector, "");
    produce(p);
    follower_fetch(p, fetch_as(p, 2, p->epoch, 0), 18);
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 1);
    r->topics.items[0].partitions.items[0].high_watermark = 0;
    int32_t id = raw_conn_send(p->follower, WIRE_FETCH, 18, r);
    one_broker_run(p->server, 3);
    assert_true(acknowledged(p));
    assert_true(is_waiting(p->follower));
    one_broker_run(p->server, 10);
    assert_false(is_waiting(p->follower));
    const struct fetch_response *out = raw_conn_receive(p->follower, WIRE_FETCH, 18, id, &p->arena);
    assert_int_equal(out->responses.items[0].partitions.items[0].high_watermark, 1);
    fixture_free(p);
}

/* Only a fetch from an assigned replica with its current broker epoch can advance the high
 * watermark (CVE-2018-1288, KIP-903). */
static void test_invalid_replica_is_rejected(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(3);
    produce(p);
    follower_fetch(p, fetch_as(p, 2, p->epoch, 0), 15);
    const struct {
        int32_t id;
        int64_t epoch;
        int16_t error;
    } rows[] = {{7, -1, KAFKA_UNKNOWN_LEADER_EPOCH},
                {7, 5, KAFKA_UNKNOWN_LEADER_EPOCH},
                {1, -1, KAFKA_UNKNOWN_LEADER_EPOCH}, /* A fetch with the leader's own broker id. */
                {2, p->epoch + 1, KAFKA_UNKNOWN_LEADER_EPOCH},
                {2, p->epoch - 1, KAFKA_NOT_LEADER_OR_FOLLOWER}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int64_t start_us = sim_now_us(p->server->sim);
        const struct fetch_response_partition *part =
            follower_fetch(p, fetch_as(p, rows[i].id, rows[i].epoch, 1), 15);
        assert_int_equal(part->error_code, rows[i].error);
        assert_int_equal(part->high_watermark, -1);
        assert_int_equal(part->records.size, 0);
        assert_true(sim_now_us(p->server->sim) - start_us < 1000000);
        one_broker_run(p->server, 200);
        assert_false(acknowledged(p));
    }
    /* A follower fetch for topic "t" is rejected, because broker 2 is not one of its replicas. */
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 0);
    r->topics.items[0].topic_id = p->server->topic_id;
    assert_int_equal(follower_fetch(p, r, 15)->error_code, KAFKA_UNKNOWN_LEADER_EPOCH);
    /* A fetch offset beyond the log end offset acknowledges nothing. */
    assert_int_equal(follower_fetch(p, fetch_as(p, 2, p->epoch, 9), 15)->error_code,
                     KAFKA_OFFSET_OUT_OF_RANGE);
    one_broker_run(p->server, 200);
    assert_false(acknowledged(p));
    /* Before version 15, the replica id is a top-level field and there is no broker epoch. */
    r = fetch_as(p, -1, -1, 1);
    r->replica_id = 2;
    r->max_wait_ms = 100;
    assert_int_equal(follower_fetch(p, r, 14)->error_code, KAFKA_NONE);
    assert_true(acknowledged(p));
    fixture_free(p);
}

/* Deleting the topic completes a follower's delayed fetch immediately. */
static void test_deletion_completes_delayed_fetch(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(4);
    int32_t id = raw_conn_send(p->follower, WIRE_FETCH, 15, fetch_as(p, 2, p->epoch, 0));
    one_broker_run(p->server, 300);
    assert_true(is_waiting(p->follower));
    struct delete_topics_request *r = request_new(WIRE_DELETE_TOPICS, &p->arena);
    struct wire_str name = wire_str("r");
    r->timeout_ms = 5000;
    r->topic_names.items = &name;
    r->topic_names.count = 1;
    raw_conn_call(p->producer, WIRE_DELETE_TOPICS, 5, r, &p->arena);
    one_broker_run(p->server, 300);
    assert_false(is_waiting(p->follower));
    const struct fetch_response *out = raw_conn_receive(p->follower, WIRE_FETCH, 15, id, &p->arena);
    assert_int_equal(out->responses.items[0].partitions.items[0].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    fixture_free(p);
}

/* ListOffsets returns the high watermark to consumers, and the log end offset to followers and to
 * debugging clients (replica id -2). */
static void test_latest_offset_by_replica_id(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(5);
    produce(p); /* The record is not replicated, so the high watermark stays at 0. */
    static const struct {
        int32_t replica_id;
        int64_t end;
    } rows[] = {{-1, 0}, {-2, 1}, {2, 1}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct list_offsets_request *r = request_new(WIRE_LIST_OFFSETS, &p->arena);
        r->replica_id = rows[i].replica_id;
        r->topics.count = 1;
        r->topics.items = arena_array(&p->arena, 1, sizeof *r->topics.items);
        r->topics.items[0].name = wire_str("r");
        r->topics.items[0].partitions.count = 1;
        r->topics.items[0].partitions.items =
            arena_array(&p->arena, 1, sizeof *r->topics.items[0].partitions.items);
        r->topics.items[0].partitions.items[0].current_leader_epoch = -1;
        r->topics.items[0].partitions.items[0].timestamp = -1;
        const struct list_offsets_response *out =
            raw_conn_call(p->follower, WIRE_LIST_OFFSETS, 9, r, &p->arena);
        assert_int_equal(out->topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
        assert_int_equal(out->topics.items[0].partitions.items[0].offset, rows[i].end);
    }
    fixture_free(p);
}

/* NOT_LEADER_OR_FOLLOWER responses include the current leader and its endpoint (KIP-951). */
static void test_leader_hint(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(6);
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &p->arena);
    static int32_t second[] = {2};
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&p->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("elsewhere");
    r->topics.items[0].num_partitions = -1;
    r->topics.items[0].replication_factor = -1;
    r->topics.items[0].assignments.count = 2;
    r->topics.items[0].assignments.items =
        arena_array(&p->arena, 2, sizeof *r->topics.items[0].assignments.items);
    for (int32_t i = 0; i < 2; i++) {
        r->topics.items[0].assignments.items[i].partition_index = i;
        r->topics.items[0].assignments.items[i].broker_ids.items = second;
        r->topics.items[0].assignments.items[i].broker_ids.count = 1;
    }
    const struct create_topics_response *created =
        raw_conn_call(p->producer, WIRE_CREATE_TOPICS, 7, r, &p->arena);
    assert_int_equal(created->topics.items[0].error_code, KAFKA_NONE);
    one_broker_run(p->server, 300);
    struct fetch_request *f = fetch_as(p, -1, -1, 0);
    f->topics.items[0].topic_id = created->topics.items[0].topic_id;
    f->topics.items[0].partitions.items =
        arena_array(&p->arena, 2, sizeof *f->topics.items[0].partitions.items);
    f->topics.items[0].partitions.count = 2;
    for (int32_t i = 0; i < 2; i++) {
        wire_struct_defaults(&wire_struct_fetch_request_partition,
                             &f->topics.items[0].partitions.items[i]);
        f->topics.items[0].partitions.items[i].partition = i;
    }
    const struct fetch_response *got = raw_conn_call(p->consumer, WIRE_FETCH, 16, f, &p->arena);
    for (int32_t i = 0; i < 2; i++) {
        const struct fetch_response_partition *part = &got->responses.items[0].partitions.items[i];
        assert_int_equal(part->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(part->current_leader.leader_id, 2);
        assert_int_equal(part->current_leader.leader_epoch, 0);
    }
    assert_int_equal(got->node_endpoints.count, 1);
    assert_int_equal(got->node_endpoints.items[0].node_id, 2);
    assert_true(wire_str_is(got->node_endpoints.items[0].host, "10.0.0.2"));
    assert_int_equal(got->node_endpoints.items[0].port, 9092);
    struct produce_request *w = new_produce_request(&p->arena, -1, 10);
    w->topic_data.items[0].name = wire_str("elsewhere");
    const struct produce_response *put = raw_conn_call(p->producer, WIRE_PRODUCE, 10, w, &p->arena);
    assert_int_equal(put->responses.items[0].partition_responses.items[0].error_code,
                     KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(put->responses.items[0].partition_responses.items[0].current_leader.leader_id,
                     2);
    assert_int_equal(put->node_endpoints.count, 1);
    assert_int_equal(put->node_endpoints.items[0].port, 9092);
    /* Other errors carry no leader hint. */
    f = fetch_as(p, -1, -1, 9);
    got = raw_conn_call(p->consumer, WIRE_FETCH, 16, f, &p->arena);
    assert_int_equal(got->responses.items[0].partitions.items[0].error_code,
                     KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(got->responses.items[0].partitions.items[0].current_leader.leader_id, -1);
    assert_int_equal(got->node_endpoints.count, 0);
    fixture_free(p);
}

/* A lagging follower returns OFFSET_NOT_AVAILABLE for an offset that it has not reached.
 * OFFSET_OUT_OF_RANGE would make the consumer reset its position. */
static void test_fetch_from_lagging_follower(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(8);
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &p->arena);
    /* Make the fake broker 2 the leader. It serves no records, so the real broker 1 stays at offset
     * 0. */
    static int32_t both[] = {2, 1};
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&p->arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("behind");
    r->topics.items[0].num_partitions = -1;
    r->topics.items[0].replication_factor = -1;
    r->topics.items[0].assignments.count = 1;
    r->topics.items[0].assignments.items =
        arena_array(&p->arena, 1, sizeof *r->topics.items[0].assignments.items);
    r->topics.items[0].assignments.items[0].broker_ids.items = both;
    r->topics.items[0].assignments.items[0].broker_ids.count = 2;
    const struct create_topics_response *created =
        raw_conn_call(p->producer, WIRE_CREATE_TOPICS, 7, r, &p->arena);
    assert_int_equal(created->topics.items[0].error_code, KAFKA_NONE);
    one_broker_run(p->server, 300);
    static const struct {
        int64_t offset;
        int16_t error;
    } rows[] = {{5, KAFKA_OFFSET_NOT_AVAILABLE}, {0, KAFKA_NONE}, {-1, KAFKA_OFFSET_OUT_OF_RANGE}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fetch_request *f = fetch_as(p, -1, -1, rows[i].offset);
        f->max_wait_ms = 0;
        f->topics.items[0].topic_id = created->topics.items[0].topic_id;
        const struct fetch_response *got = raw_conn_call(p->consumer, WIRE_FETCH, 16, f, &p->arena);
        assert_int_equal(got->responses.items[0].partitions.items[0].error_code, rows[i].error);
    }
    fixture_free(p);
}

/* A consumer is redirected to the replica in its rack if that replica has the offset (KIP-392). */
static void test_preferred_read_replica(void **state)
{
    (void)state;
    static const struct {
        const char *rack;
        int16_t version;
        int64_t offset;
        int32_t sent_to;
    } rows[] = {{"b", 13, 0, 2},  {"b", 13, 1, 2}, {"b", 13, 2, -1}, {"a", 13, 0, -1},
                {"c", 13, 0, -1}, {"", 13, 0, -1}, {"b", 11, 0, 2},  {"b", 10, 0, -1}};
    struct fixture *p = fixture_new(7);
    produce(p);
    follower_fetch(p, fetch_as(p, 2, p->epoch, 0), 15);
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 1);
    r->max_wait_ms = 0;
    follower_fetch(p, r, 15);
    produce(p); /* The follower does not fetch this record. */
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        r = fetch_as(p, -1, -1, rows[i].offset);
        r->topics.items[0].topic = wire_str("r");
        r->rack_id = wire_str(rows[i].rack);
        r->max_wait_ms = rows[i].sent_to >= 0 ? WAIT_MS : 0;
        int64_t start_us = sim_now_us(p->server->sim);
        const struct fetch_response *out =
            raw_conn_call(p->consumer, WIRE_FETCH, rows[i].version, r, &p->arena);
        const struct fetch_response_partition *part = &out->responses.items[0].partitions.items[0];
        assert_true(sim_now_us(p->server->sim) - start_us < 1000000);
        assert_int_equal(part->error_code, KAFKA_NONE);
        assert_int_equal(part->preferred_read_replica, rows[i].sent_to);
        assert_int_equal(part->records.size > 0, rows[i].sent_to < 0 && rows[i].offset == 0);
        assert_int_equal(part->high_watermark, 1);
    }
    fixture_free(p);
}

/* A follower's fetch session reports changes of the high watermark and log start offset
 * immediately. A partition omitted from a request keeps its previous fetch offset. */
static void test_session_of_a_follower(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(8);
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 0);
    r->max_wait_ms = 0;
    r->session_epoch = 0;
    const struct fetch_response *out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    r->session_id = out->session_id;
    assert_true(r->session_id != 0);
    produce(p);
    struct fetch_request_partition *part = r->topics.items[0].partitions.items;
    /* Both fetches must return the same record, because the follower does not advance its fetch
     * offset. */
    r->topics.count = 0;
    for (r->session_epoch = 1; r->session_epoch < 3; r->session_epoch++) {
        out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
        assert_true(out->responses.items[0].partitions.items[0].records.size > 100);
        assert_int_equal(out->responses.items[0].partitions.items[0].high_watermark, 0);
    }
    assert_false(acknowledged(p));
    /* DeleteRecords cannot delete above the high watermark. */
    struct replica *replica = replicas_find(p->server->broker->replicas, &p->topic_id, 0);
    int64_t offset = 1;
    assert_int_equal(log_end(replica_log(replica)), 1);
    assert_int_equal(replica_delete_records(replica, &offset), KAFKA_OFFSET_OUT_OF_RANGE);
    /* The follower acknowledges the record and gets the new high watermark immediately, even though
     * Fetch v17 does not tell the leader which high watermark the follower has. */
    r->topics.count = 1;
    part->fetch_offset = 1;
    r->max_wait_ms = WAIT_MS;
    int64_t start_us = sim_now_us(p->server->sim);
    out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    assert_true(sim_now_us(p->server->sim) - start_us < 1000000);
    assert_int_equal(out->responses.items[0].partitions.items[0].high_watermark, 1);
    one_broker_run(p->server, 10);
    assert_true(acknowledged(p));
    /* The new log start offset after DeleteRecords is reported immediately. */
    r->topics.count = 0;
    r->session_epoch++;
    int32_t id = raw_conn_send(p->follower, WIRE_FETCH, 17, r);
    one_broker_run(p->server, 100);
    assert_int_equal(replica_delete_records(replica, &offset), KAFKA_NONE);
    one_broker_run(p->server, 100);
    assert_false(is_waiting(p->follower));
    out = raw_conn_receive(p->follower, WIRE_FETCH, 17, id, &p->arena);
    assert_int_equal(out->responses.items[0].partitions.items[0].log_start_offset, 1);
    /* Empty incremental fetches keep the follower in the ISR beyond replica.lag.time.max.ms. */
    r->max_wait_ms = 500;
    for (int i = 0; i < 100; i++) {
        r->session_epoch++;
        out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
        assert_int_equal(out->responses.count, 0);
    }
    produce(p);
    /* Wait past one ISR shrink check (every 15 s). The follower fetched recently enough to stay in
     * the ISR. */
    one_broker_run(p->server, 20000);
    assert_int_equal(replica_isr_count(replica), 2);
    one_broker_run(p->server, 40000); /* The follower has stopped fetching and leaves the ISR. */
    assert_int_equal(replica_isr_count(replica), 1);
    fixture_free(p);
}

/* Returns true if the 1000 bytes/s leader throttle delays a follower that lags by 25000 bytes. */
static bool is_throttled(uint64_t seed, const char *throttled, bool in_sync)
{
    struct fixture *p = fixture_with(seed, two_listeners, throttled);
    for (int i = 0; i < 5; i++) {
        struct produce_request *w = new_produce_request(&p->arena, 1, 5000);
        w->topic_data.items[0].name = wire_str("r");
        raw_conn_call(p->producer, WIRE_PRODUCE, 9, w, &p->arena);
    }
    const struct replica *replica = replicas_find(p->server->broker->replicas, &p->topic_id, 0);
    one_broker_run(p->server, in_sync ? 100 : 60000);
    assert_int_equal(replica_isr_count(replica), in_sync ? 2 : 1);
    int64_t at = 0;
    bool waited = false;
    for (int i = 0; i < 60 && at < 5; i++) {
        struct fetch_request *r = fetch_as(p, 2, p->epoch, at);
        r->max_wait_ms = 500;
        /* Fetch one batch at a time. */
        r->topics.items[0].partitions.items[0].partition_max_bytes = 100;
        const struct fetch_response_partition *part = follower_fetch(p, r, 15);
        assert_int_equal(part->error_code, KAFKA_NONE);
        waited = waited || part->records.size == 0;
        at += part->records.size > 0;
        assert_true(at == i + 1 || i >= 1); /* The first batch is never throttled. */
    }
    assert_int_equal(at, 5); /* The follower catches up despite the throttle. */
    fixture_free(p);
    return waited;
}

static void test_leader_throttle(void **state)
{
    (void)state;
    assert_true(is_throttled(9, "*", false));
    assert_true(is_throttled(10, "3:1,0:1", false));
    assert_false(is_throttled(11, "0:2,1:1", false));
    assert_false(is_throttled(12, "", false));
    assert_false(is_throttled(13, "*", true));
}

/* Opens a session at offset 0, and returns its next request. */
static struct fetch_request *open_session(struct fixture *p)
{
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 0);
    r->max_wait_ms = 0;
    r->session_epoch = 0;
    const struct fetch_response *out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    r->session_id = out->session_id;
    r->session_epoch = 1;
    return r;
}

static void test_superseded_fetch_loses_no_high_watermark(void **state)
{
    (void)state;
    struct fixture *p = fixture_with(2, without_selector, "");
    produce(p);
    struct fetch_request *r = open_session(p);
    r->topics.items[0].partitions.items[0].fetch_offset = 1;
    r->max_wait_ms = WAIT_MS;
    int32_t id = raw_conn_send(p->follower, WIRE_FETCH, 17, r);
    one_broker_run(p->server, 2);
    r->topics.count = 0;
    r->session_epoch++;
    const struct fetch_response *out = raw_conn_call(p->consumer, WIRE_FETCH, 17, r, &p->arena);
    assert_int_equal(out->responses.count, 1);
    assert_int_equal(out->responses.items[0].partitions.items[0].high_watermark, 1);
    out = raw_conn_receive(p->follower, WIRE_FETCH, 17, id, &p->arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    fixture_free(p);
}

/* In seed 102001492 of --tiering, the follower of an idle partition never learned the log start
 * offset, which kept it out of the ISR. */
static void test_offsets_are_repeated_after_a_divergence(void **state UNUSED)
{
    struct fixture *p = fixture_with(2, without_selector, "");
    produce(p);
    struct fetch_request *r = open_session(p);
    struct fetch_request_partition *requested = &r->topics.items[0].partitions.items[0];
    requested->fetch_offset = 1;
    requested->last_fetched_epoch = 0;
    assert_int_equal(follower_fetch(p, r, 17)->high_watermark, 1);
    r->session_epoch++;
    requested->fetch_offset = 5;
    assert_int_equal(follower_fetch(p, r, 17)->diverging_epoch.end_offset, 1);
    r->session_epoch++;
    requested->fetch_offset = 1;
    const struct fetch_response *out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    assert_int_equal(out->responses.count, 1);
    assert_int_equal(out->responses.items[0].partitions.items[0].log_start_offset, 0);
    fixture_free(p);
}

static void set_fenced(struct fixture *p, bool is_fenced)
{
    struct broker_heartbeat_request *h = request_new(WIRE_BROKER_HEARTBEAT, &p->arena);
    h->broker_id = 2;
    h->broker_epoch = p->epoch;
    h->current_metadata_offset = INT32_MAX;
    h->want_fence = is_fenced;
    raw_conn_call(p->controller, WIRE_BROKER_HEARTBEAT, 1, h, &p->arena);
    one_broker_run(p->server, 200);
}

static void test_fenced_follower_is_rechecked_once_unfenced(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(3);
    const struct broker *broker = p->server->broker;
    const struct replica *replica = replicas_find(broker->replicas, &p->topic_id, 0);
    set_fenced(p, true);
    struct fetch_request *r = open_session(p);
    r->topics.count = 0;
    r->max_wait_ms = 500;
    for (; r->session_epoch < 20; r->session_epoch++) {
        raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    }
    assert_in_range(fetch_sessions_check_count(broker->api.fetch_sessions), 1, 2);
    set_fenced(p, false);
    assert_int_equal(replica_isr_count(replica), 1);
    raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    assert_int_equal(replica_isr_count(replica), 2);
    fixture_free(p);
}

static void test_incremental_response_is_bounded_and_fair(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(4);
    int32_t slice = (int32_t)replicas_fetch_slice(p->server->broker->replicas);
    struct fetch_request *r = open_session(p);
    struct fetch_request_partition *parts =
        arena_array(&p->arena, (size_t)slice + 1, sizeof *parts);
    for (int32_t i = 0; i <= slice; i++) {
        parts[i].partition = i + 1; /* It does not exist, so the response reports an error. */
    }
    r->topics.items[0].partitions.items = parts;
    r->topics.items[0].partitions.count = slice + 1;
    const struct fetch_response *out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
    assert_int_equal(out->responses.items[0].partitions.count, slice);
    /* The failing partitions stay in the session, and must not displace the others for ever. */
    produce(p);
    r->topics.count = 0;
    bool has_records = false;
    for (r->session_epoch = 2; r->session_epoch <= 3; r->session_epoch++) {
        out = raw_conn_call(p->follower, WIRE_FETCH, 17, r, &p->arena);
        for (int32_t i = 0; i < out->responses.items[0].partitions.count; i++) {
            has_records |= out->responses.items[0].partitions.items[i].records.size > 0;
        }
    }
    assert_true(has_records);
    fixture_free(p);
}

/* A follower of version 0.9.0 cancels its full fetch for each new partition. */
static void test_cancelled_full_fetch_leaves_no_session(void **state)
{
    (void)state;
    struct fixture *p = fixture_new(5);
    struct raw_conn *conn = raw_conn_new(p->server);
    struct fetch_request *r = fetch_as(p, 2, p->epoch, 0);
    r->session_epoch = 0;
    raw_conn_send(conn, WIRE_FETCH, 17, r);
    one_broker_run(p->server, 100);
    assert_int_equal(fetch_sessions_count(p->server->broker->api.fetch_sessions), 1);
    raw_conn_free(conn);
    one_broker_run(p->server, 100);
    assert_int_equal(fetch_sessions_count(p->server->broker->api.fetch_sessions), 0);
    fixture_free(p);
}

/* A pipelined session of broker 2. */
struct pipeline {
    struct fixture *p;
    struct raw_conn *conn;
    struct fetch_request *request;
    int32_t oldest_id; /* The correlation id of the next response. */
};

static struct pipeline open_pipeline(struct fixture *p, struct raw_conn *conn, int64_t offset)
{
    struct fetch_request *r = fetch_as(p, 2, p->epoch, offset);
    r->session_epoch = 0;
    r->is_pipelined = true;
    r->max_wait_ms = 0;
    int32_t id = raw_conn_send(conn, WIRE_FETCH, 18, r);
    const struct fetch_response *out = raw_conn_receive(conn, WIRE_FETCH, 18, id, &p->arena);
    assert_int_equal(out->later_requests, 0);
    r->session_id = out->session_id;
    r->max_wait_ms = WAIT_MS;
    r->topics.items->partitions.items->is_replicating = true;
    return (struct pipeline){p, conn, r, id + 1};
}

/* Returns a session in which the record at offset 0 is in flight. */
static struct pipeline begin_pipeline(void)
{
    struct fixture *p = fixture_new(1);
    produce(p);
    return open_pipeline(p, p->follower, 0);
}

/* Sends `count` requests, of which the first lists the partition unless `offset` is -1. */
static void report(struct pipeline *s, int64_t offset, int count)
{
    s->request->topics.items->partitions.items->fetch_offset = offset;
    for (int i = 0; i < count; i++) {
        s->request->topics.count = i == 0 && offset >= 0;
        s->request->session_epoch++;
        raw_conn_send(s->conn, WIRE_FETCH, 18, s->request);
    }
    one_broker_run(s->p->server, 50);
}

static const struct fetch_response *next_response(struct pipeline *s)
{
    assert_false(is_waiting(s->conn));
    return raw_conn_receive(s->conn, WIRE_FETCH, 18, s->oldest_id++, &s->p->arena);
}

static const struct fetch_response_partition *next_entry(struct pipeline *s)
{
    const struct fetch_response *out = next_response(s);
    assert_int_equal(out->responses.count, 1);
    return out->responses.items->partitions.items;
}

static struct replica *leader_of(const struct fixture *p)
{
    return replicas_find(p->server->broker->replicas, &p->topic_id, 0);
}

static void test_only_durable_offsets_move_the_high_watermark(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    report(&s, 0, 4);
    for (int64_t offset = 1; offset <= 2; offset++) {
        produce(s.p);
        const struct fetch_response_partition *part = next_entry(&s);
        assert_int_equal(part->start_offset, offset);
        assert_int_equal(part->previous_epoch, replica_leader_epoch(leader_of(s.p)));
    }
    assert_int_equal(replica_high_watermark(leader_of(s.p)), 0);
    assert_true(is_waiting(s.p->producer));
    report(&s, 2, 1); /* Two earlier requests are still waiting. */
    assert_int_equal(replica_high_watermark(leader_of(s.p)), 2);
    assert_int_equal(next_response(&s)->later_requests, 2);
    fixture_free(s.p);
}

static void test_window_limits_the_records_in_flight(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    int64_t batch_bytes = log_bytes(replica_log(leader_of(s.p)));
    s.request->max_bytes = (int32_t)(4 * batch_bytes);
    for (int i = 0; i < 9; i++) {
        produce(s.p);
    }
    report(&s, 0, 4);
    assert_int_equal(next_entry(&s)->records.size, 2 * batch_bytes);
    /* Further passes neither send nor check the partition. */
    const struct fetch_sessions *sessions = s.p->server->broker->api.fetch_sessions;
    uint64_t checks = fetch_sessions_check_count(sessions);
    report(&s, -1, 4);
    assert_true(is_waiting(s.conn));
    assert_int_equal(fetch_sessions_check_count(sessions), checks);
    report(&s, 1, 1); /* This frees too little, but counts at once. */
    assert_int_equal(replica_high_watermark(leader_of(s.p)), 1);
    report(&s, 3, 1);
    assert_int_equal(next_entry(&s)->start_offset, 3);
    fixture_free(s.p);
}

static void test_error_is_sent_once_for_each_probe(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    s.request->topics.items->partitions.items->is_replicating = false;
    report(&s, 9, 4);
    assert_int_equal(next_entry(&s)->error_code, KAFKA_OFFSET_OUT_OF_RANGE);
    assert_true(is_waiting(s.conn));
    report(&s, 0, 1);
    assert_true(next_entry(&s)->records.size > 0);
    produce(s.p);
    assert_true(is_waiting(s.conn)); /* The follower has not accepted those records yet. */
    fixture_free(s.p);
}

static void test_too_many_waiting_requests_end_the_oldest(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    report(&s, 0, REPLICA_FETCHES_WAITING_MAX);
    assert_true(is_waiting(s.conn));
    report(&s, -1, 3);
    assert_int_equal(s.conn->received - s.conn->consumed, 3);
    fixture_free(s.p);
}

static void test_another_api_ends_the_waits(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    report(&s, 0, 5);
    raw_conn_send(s.conn, WIRE_LIST_OFFSETS, 5, request_new(WIRE_LIST_OFFSETS, &s.p->arena));
    report(&s, 1, 1);
    assert_true(acknowledged(s.p));
    for (int i = 0; i < 5; i++) {
        assert_int_equal(next_response(&s)->error_code, KAFKA_NONE);
    }
    fixture_free(s.p);
}

static void test_closed_connection_ends_a_pipelined_session(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    report(&s, 0, 3);
    s.conn = raw_conn_new(s.p->server);
    report(&s, -1, 3);
    raw_conn_free(s.conn);
    one_broker_run(s.p->server, 100);
    assert_int_equal(fetch_sessions_count(s.p->server->broker->api.fetch_sessions), 0);
    s.conn = s.p->follower;
    for (int i = 0; i < 3; i++) {
        assert_int_equal(next_response(&s)->error_code, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    }
    fixture_free(s.p);
}

static void test_new_session_answers_the_waiting_requests(void **state UNUSED)
{
    struct pipeline s = begin_pipeline();
    report(&s, 0, 3);
    s.request->session_epoch = -1; /* The next request is a full fetch. */
    report(&s, 0, 1);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(next_response(&s)->later_requests, -1);
    }
    assert_true(next_entry(&s)->records.size > 0);
    assert_int_equal(fetch_sessions_count(s.p->server->broker->api.fetch_sessions), 1);
    fixture_free(s.p);
}

/* Three responses are always in flight, for twice replica.lag.time.max.ms. The follower then keeps
 * sending requests, but stores nothing. */
static void test_follower_stays_in_the_isr_while_it_stores_records(void **state UNUSED)
{
    enum { SECONDS = 60 };
    struct pipeline s = begin_pipeline();
    for (int64_t i = 0; i < 2 * SECONDS; i++) {
        report(&s, i < 2 ? 0 : MIN(i - 2, SECONDS), 2);
        produce(s.p);
        one_broker_run(s.p->server, 850);
        assert_true(i > SECONDS || replica_isr_count(leader_of(s.p)) == 2);
    }
    assert_int_equal(replica_isr_count(leader_of(s.p)), 1);
    fixture_free(s.p);
}

/* The partition has moved to another fetcher, whose requests overtake those of the first. */
static void test_only_a_probe_lowers_the_followers_offset(void **state UNUSED)
{
    struct pipeline old = begin_pipeline();
    struct read_replica readers[2];
    struct pipeline moved = open_pipeline(old.p, old.p->consumer, 1);
    report(&old, 0, 1);
    assert_int_equal(replica_list_read_replicas(leader_of(old.p), 0, readers), 1);
    assert_int_equal(readers[0].end, 1);
    moved.request->topics.items->partitions.items->is_replicating = false;
    report(&moved, 0, 1);
    assert_int_equal(replica_list_read_replicas(leader_of(old.p), 0, readers), 1);
    assert_int_equal(readers[0].end, 0);
    fixture_free(old.p);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fetch_advances_high_watermark),
        cmocka_unit_test(test_high_watermark_propagation),
        cmocka_unit_test(test_high_watermark_lingers),
        cmocka_unit_test(test_invalid_replica_is_rejected),
        cmocka_unit_test(test_deletion_completes_delayed_fetch),
        cmocka_unit_test(test_latest_offset_by_replica_id),
        cmocka_unit_test(test_leader_hint),
        cmocka_unit_test(test_fetch_from_lagging_follower),
        cmocka_unit_test(test_preferred_read_replica),
        cmocka_unit_test(test_session_of_a_follower),
        cmocka_unit_test(test_leader_throttle),
        cmocka_unit_test(test_superseded_fetch_loses_no_high_watermark),
        cmocka_unit_test(test_offsets_are_repeated_after_a_divergence),
        cmocka_unit_test(test_fenced_follower_is_rechecked_once_unfenced),
        cmocka_unit_test(test_incremental_response_is_bounded_and_fair),
        cmocka_unit_test(test_cancelled_full_fetch_leaves_no_session),
        cmocka_unit_test(test_only_durable_offsets_move_the_high_watermark),
        cmocka_unit_test(test_window_limits_the_records_in_flight),
        cmocka_unit_test(test_error_is_sent_once_for_each_probe),
        cmocka_unit_test(test_too_many_waiting_requests_end_the_oldest),
        cmocka_unit_test(test_another_api_ends_the_waits),
        cmocka_unit_test(test_closed_connection_ends_a_pipelined_session),
        cmocka_unit_test(test_new_session_answers_the_waiting_requests),
        cmocka_unit_test(test_follower_stays_in_the_isr_while_it_stores_records),
        cmocka_unit_test(test_only_a_probe_lowers_the_followers_offset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
