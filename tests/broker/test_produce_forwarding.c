/* Batches with acks=0 that reach a former leader. Apache Kafka 4.4.0 and Barnabas 0.13.0 drop them.
 * A record's number is the size of its value. A paused connection plays a client that never reads,
 * as kafka-go and Sarama do. */
#include "broker/api/produce_forwarding.h"
#include "broker/connections/client_connection.h"
#include "broker/memory/budget.h"
#include "broker/metrics/counters.h"
#include "broker/security/authorizer.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/record_iterator.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { VERSION = 9, CLIENT_PORT = 9092, CONTROLLER_PORT = 9093 };

/* `old` leads the topics t and u. `next` is t's preferred replica, and `third` the controller. */
struct move {
    struct three_brokers *t;
    struct arena arena;
    int32_t old;
    int32_t next;
    int32_t third;
    struct raw_conn *admin;
    struct raw_conn *writer;
    int sent;
};

static struct one_broker *server(const struct move *m, int32_t id)
{
    return brokers_get(m->t, id);
}

static int64_t total(const struct move *m, int32_t id, enum metric metric)
{
    return server(m, id)->broker->env->counters->totals[metric];
}

static int32_t leader(const struct move *m, const char *topic)
{
    return brokers_partition(m->t, m->third, topic)->leader;
}

static void begin_election(struct move *m, const char *topic, bool is_forced)
{
    struct elect_leaders_request_topic_partition entry = {wire_str(topic), {&(int32_t){0}, 1}};
    raw_conn_send(m->admin, WIRE_ELECT_LEADERS, 2,
                  &(struct elect_leaders_request){.topic_partitions = {&entry, 1},
                                                  .timeout_ms = 1000,
                                                  .skips_handover = is_forced});
}

static void prefer(struct move *m, const char *topic, int32_t id)
{
    brokers_reassign(m->t, topic, (int32_t[]){id, id % 3 + 1, (id + 1) % 3 + 1}, 3);
}

static void move_to(struct move *m, const char *topic, int32_t id)
{
    prefer(m, topic, id);
    begin_election(m, topic, false);
    brokers_run(m->t, 300);
    assert_int_equal(leader(m, topic), id);
}

static void set_reading(const struct raw_conn *conn, bool is_reading)
{
    env_conn_pause(sim_node_env(conn->server->client), conn->conn, !is_reading);
}

static void connect_writer(struct move *m, int32_t id, bool is_reading)
{
    if (m->writer != NULL) {
        raw_conn_free(m->writer);
    }
    m->writer = raw_conn_new(server(m, id));
    set_reading(m->writer, is_reading);
}

/* Each setting is NULL or KEY=VALUE. */
static struct move start_with(const char *setting, const char *other_setting)
{
    const char *const settings[] = {"broker.session.timeout.ms=30000",
                                    "replica.lag.time.max.ms=30000", setting, other_setting, NULL};
    struct move m = {.t = three_brokers_new_with(1, THREE_BROKERS, settings)};
    m.third = brokers_active_controller(m.t);
    m.old = m.third % 3 + 1;
    m.next = m.old % 3 + 1;
    m.admin = raw_conn_new(server(&m, m.third));
    brokers_create_topic(m.t, "t");
    brokers_create_topic(m.t, "u");
    move_to(&m, "t", m.old);
    move_to(&m, "u", m.old);
    prefer(&m, "t", m.next);
    brokers_run(m.t, PRODUCE_FORWARDING_MS);
    connect_writer(&m, m.old, false);
    return m;
}

static struct move start(void)
{
    return start_with(NULL, NULL);
}

static void finish(struct move *m)
{
    raw_conn_free(m->admin);
    raw_conn_free(m->writer);
    three_brokers_free(m->t);
    arena_free(&m->arena);
}

static struct produce_request *request_for(struct move *m, const char *topic, int16_t acks,
                                           int number)
{
    struct produce_request *request = new_produce_request(&m->arena, acks, (size_t)number);
    request->topic_data.items->name = wire_str(topic);
    return request;
}

static void write_records(struct move *m, int count, int64_t interval_ms)
{
    for (int i = 0; i < count; i++) {
        raw_conn_send(m->writer, WIRE_PRODUCE, VERSION, request_for(m, "t", 0, m->sent++));
        brokers_run(m->t, interval_ms);
    }
}

/* Expects the numbers from 0 to count - 1, each once and in order. */
static void expect_stored(struct move *m, const char *topic, int count)
{
    brokers_run(m->t, 2000);
    struct raw_conn *conn = raw_conn_new(server(m, leader(m, topic)));
    struct fetch_request *fetch = new_fetch_request(&m->arena, 0, 0, 0);
    fetch->topics.items->topic = wire_str(topic);
    const struct fetch_response *response = raw_conn_call(conn, WIRE_FETCH, 12, fetch, &m->arena);
    struct wire_records records = response->responses.items->partitions.items->records;
    int number = 0;
    struct batch batch;
    for (int32_t at = 0; at < records.size; at += (int32_t)batch.size) {
        struct record_iterator iterator;
        struct record record;
        assert_int_equal(batch_parse(records.data + at, (size_t)(records.size - at), &batch, NULL),
                         ERR_NONE);
        assert_int_equal(
            record_iterator_init(&iterator, records.data + at, batch.size, 1 << 20, NULL),
            ERR_NONE);
        while (record_iterator_next(&iterator, &record)) {
            assert_int_equal(record.value.size, number++);
        }
        record_iterator_free(&iterator);
    }
    assert_int_equal(number, count);
    raw_conn_free(conn);
}

static void delay_link(const struct move *m, int32_t from, int32_t to, int64_t delay_ms)
{
    sim_path_set(
        server(m, from)->node, server(m, to)->node,
        (struct sim_path){.delay_min_us = delay_ms * 1000, .delay_max_us = delay_ms * 1000});
}

static bool is_paused(void *ctx)
{
    const struct move *m = ctx;
    return replica_is_paused(brokers_replica(m->t, m->old, "t"));
}

static bool has_stopped(void *ctx)
{
    return ((const struct one_broker *)ctx)->stopped;
}

/* Returns true unless the old leader has closed its end of the writer's connection. */
static bool is_still_read(const struct move *m)
{
    const struct conn *conn = LIST_FIND(each, &server(m, m->old)->broker->sockets.conns,
                                        const struct conn, node, each->redirect.has_written);
    return conn != NULL;
}

/* The slow link makes the pause long enough to defer batches, and makes each request carry many. */
static void test_every_planned_change_keeps_all_records(void **state UNUSED)
{
    enum change { ELECTION, FORCED_ELECTION, REMOVAL, SHUTDOWN, CHANGES };
    for (int change = ELECTION; change < CHANGES; change++) {
        struct move m = start();
        if (change == FORCED_ELECTION) { /* It would lose the records that are not replicated. */
            begin_election(&m, "t", true);
            brokers_run(m.t, 300);
        }
        delay_link(&m, m.old, m.next, 30);
        write_records(&m, 20, 5);
        if (change == ELECTION) {
            begin_election(&m, "t", false);
        } else if (change == REMOVAL) {
            brokers_reassign(m.t, "t", (int32_t[]){m.third, m.next}, 2);
        } else if (change == SHUTDOWN) {
            broker_stop(server(&m, m.old)->broker);
        }
        write_records(&m, 300, 5);
        assert_int_not_equal(leader(&m, "t"), m.old);
        assert_true(change != REMOVAL || brokers_replica(m.t, m.old, "t") == NULL);
        expect_stored(&m, "t", m.sent);
        assert_in_range(total(&m, m.old, METRIC_FORWARDED_BATCHES), 200, m.sent);
        assert_int_equal(total(&m, m.old, METRIC_FORWARDED_BATCHES_DROPPED), 0);
        finish(&m);
    }
}

static void test_a_reading_client_is_told_after_its_batch_is_stored(void **state UNUSED)
{
    struct move m = start();
    move_to(&m, "t", m.next);
    delay_link(&m, m.old, m.next, 30);
    for (int connection = 0; connection < 3; connection++) {
        connect_writer(&m, m.old, true);
        write_records(&m, 1, 20);
        assert_false(m.writer->closed);
        brokers_run(m.t, 500);
        assert_true(m.writer->closed);
    }
    expect_stored(&m, "t", 3);
    finish(&m);
}

static void test_batches_outlive_their_connection(void **state UNUSED)
{
    struct move m = start();
    move_to(&m, "t", m.next);
    delay_link(&m, m.old, m.next, 200);
    write_records(&m, 10, 1);
    connect_writer(&m, m.old, false);
    write_records(&m, 10, 1);
    expect_stored(&m, "t", 20);
    finish(&m);
}

static void test_forwarding_ends_after_ten_seconds(void **state UNUSED)
{
    struct move m = start();
    move_to(&m, "t", m.next);
    write_records(&m, 10, 900);
    assert_true(is_still_read(&m));
    brokers_run(m.t, 1000);
    assert_false(is_still_read(&m)); /* The client has ignored the half-close. */
    connect_writer(&m, m.old, true);
    write_records(&m, 1, 100);
    assert_true(m.writer->closed);
    expect_stored(&m, "t", 10);
    finish(&m);
}

static void test_a_follower_that_has_not_led_forwards_nothing(void **state UNUSED)
{
    struct move m = start();
    move_to(&m, "t", m.next);
    connect_writer(&m, m.third, true);
    write_records(&m, 1, 100);
    assert_true(m.writer->closed);
    expect_stored(&m, "t", 0);
    finish(&m);
}

/* A reset would lose the batches for u that are on their way. */
static void test_a_recreated_topic_is_forwarded_for_ten_seconds(void **state UNUSED)
{
    struct move m = start();
    brokers_delete_topic(m.t, "t");
    brokers_create_topic(m.t, "t");
    int32_t follower = leader(&m, "t") % 3 + 1;
    connect_writer(&m, follower, false);
    write_records(&m, 7, 1000);
    brokers_run(m.t, 3500);
    connect_writer(&m, follower, true);
    write_records(&m, 1, 100);
    assert_true(m.writer->closed);
    expect_stored(&m, "t", 7);
    finish(&m);
}

static void test_a_connection_goes_on_with_its_other_partitions(void **state UNUSED)
{
    struct move m = start();
    begin_election(&m, "t", false);
    for (int number = 0; number < 150; number++) {
        struct produce_request *request = request_for(&m, "u", 0, number);
        struct produce_request_topic both[] = {*request_for(&m, "t", 0, number)->topic_data.items,
                                               *request->topic_data.items};
        if (number < 60) {
            request->topic_data.items = both;
            request->topic_data.count = 2;
        }
        raw_conn_send(m.writer, WIRE_PRODUCE, VERSION, request);
        brokers_run(m.t, 100);
    }
    expect_stored(&m, "t", 60);
    expect_stored(&m, "u", 150);
    finish(&m);
}

/* The client retries a request without a response, so that request must not have been appended. */
static void test_a_request_is_answered_or_not_executed(void **state UNUSED)
{
    struct move m = start();
    move_to(&m, "t", m.next);
    delay_link(&m, m.old, m.third, 100);
    write_records(&m, 1, 0);
    int32_t id = raw_conn_send(m.writer, WIRE_PRODUCE, VERSION, request_for(&m, "u", -1, 0));
    brokers_run(m.t, 1000);
    raw_conn_send(m.writer, WIRE_PRODUCE, VERSION, request_for(&m, "u", -1, 1));
    write_records(&m, 1, 100);
    set_reading(m.writer, true);
    const struct produce_response *response =
        raw_conn_receive(m.writer, WIRE_PRODUCE, VERSION, id, &m.arena);
    assert_int_equal(response->responses.items->partition_responses.items->error_code, KAFKA_NONE);
    expect_stored(&m, "u", 1);
    expect_stored(&m, "t", 2);
    assert_true(m.writer->closed);
    assert_int_equal(m.writer->received, 1);
    finish(&m);
}

static void test_two_moves_in_quick_succession(void **state UNUSED)
{
    for (int returns = 0; returns <= 1; returns++) {
        struct move m = start();
        int32_t last = returns ? m.old : m.third;
        delay_link(&m, m.old, m.next, 30);
        begin_election(&m, "t", false);
        write_records(&m, 100, 3);
        assert_int_equal(leader(&m, "t"), m.next);
        prefer(&m, "t", last);
        begin_election(&m, "t", false);
        write_records(&m, 300, 3);
        assert_int_equal(leader(&m, "t"), last);
        expect_stored(&m, "t", m.sent);
        assert_int_equal(total(&m, m.next, METRIC_FORWARDED_BATCHES), 0); /* Only one hop. */
        finish(&m);
    }
}

/* The second writer has read the controller's metadata, and goes to the new leader directly. */
static void test_the_new_leader_learns_late_of_its_election(void **state UNUSED)
{
    for (int is_direct = 0; is_direct <= 1; is_direct++) {
        struct move m = start();
        delay_link(&m, m.old, m.third, 30);
        begin_election(&m, "t", false);
        assert_true(sim_run_until(m.t->sim, is_paused, &m, 1000, 0));
        brokers_run(m.t, 10);
        sim_block_port(server(&m, m.next)->node, server(&m, m.third)->node, CONTROLLER_PORT);
        connect_writer(&m, is_direct ? m.next : m.old, false);
        write_records(&m, 100, 10);
        assert_int_equal(leader(&m, "t"), m.next);
        assert_int_equal(brokers_partition(m.t, m.next, "t")->leader, m.old);
        sim_block_port(server(&m, m.next)->node, server(&m, m.third)->node, 0);
        write_records(&m, 100, 10);
        expect_stored(&m, "t", m.sent);
        finish(&m);
    }
}

static void test_a_lost_response_causes_no_duplicate(void **state UNUSED)
{
    struct move m = start();
    move_to(&m, "t", m.next);
    write_records(&m, 1, 100);
    delay_link(&m, m.next, m.old, 200);
    write_records(&m, 1, 100);
    sim_reset(server(&m, m.old)->node, server(&m, m.next)->node);
    write_records(&m, 1, 100);
    expect_stored(&m, "t", 3);
    assert_int_equal(total(&m, m.old, METRIC_FORWARDED_BATCHES), 2);
    assert_int_equal(total(&m, m.old, METRIC_FORWARDED_BATCHES_DROPPED), 1);
    finish(&m);
}

static void test_a_rejected_batch_does_not_stop_the_others(void **state UNUSED)
{
    struct move m = start();
    brokers_set_topic_config(m.t, "t", "max.message.bytes", "1000");
    move_to(&m, "t", m.next);
    write_records(&m, 5, 0);
    raw_conn_send(m.writer, WIRE_PRODUCE, VERSION, request_for(&m, "t", 0, 2000));
    write_records(&m, 5, 0);
    expect_stored(&m, "t", 10);
    assert_int_equal(total(&m, m.old, METRIC_FORWARDED_BATCHES_DROPPED), 1);
    finish(&m);
}

/* acks=1 would be refused here, and acks=0 is not. */
static void test_forwarded_batches_need_no_minimum_isr(void **state UNUSED)
{
    struct move m = start();
    brokers_set_min_isr(m.t, "t", "3");
    write_records(&m, 1, 10);
    broker_stop(server(&m, m.old)->broker);
    write_records(&m, 100, 10);
    const struct replica *replica = brokers_replica(m.t, leader(&m, "t"), "t");
    assert_int_equal(brokers_partition(m.t, m.third, "t")->isr.count, 2);
    assert_int_equal(log_end(replica_log(replica)), m.sent);
    finish(&m);
}

static void test_an_unreachable_leader_takes_bounded_memory_and_time(void **state UNUSED)
{
    enum { QUEUED_MAX_BYTES = 1 << 20, BATCH_BYTES = 50000, BATCHES = 100 };
    struct move m = start_with("queued.max.request.bytes=1048576", NULL);
    const struct env *env = server(&m, m.old)->broker->env;
    move_to(&m, "t", m.next);
    sim_block_port(server(&m, m.old)->node, server(&m, m.next)->node, CLIENT_PORT);
    struct raw_conn *reader = raw_conn_new(server(&m, m.old));
    raw_conn_send(reader, WIRE_PRODUCE, VERSION, request_for(&m, "t", 0, 0));
    for (int i = 0; i < BATCHES; i++) {
        raw_conn_send(m.writer, WIRE_PRODUCE, VERSION, request_for(&m, "t", 0, BATCH_BYTES));
    }
    brokers_run(m.t, 1500);
    assert_true(reader->closed); /* It is told although its batch is still queued. */
    brokers_run(m.t, 5000);
    assert_in_range(memory_budget_usage(env, MEMORY_PRODUCE_REQUESTS).bytes, BATCH_BYTES,
                    QUEUED_MAX_BYTES);
    brokers_run(m.t, 3 * PRODUCE_FORWARDING_MS);
    assert_int_equal(memory_budget_usage(env, MEMORY_PRODUCE_REQUESTS).bytes, 0);
    assert_in_range(total(&m, m.old, METRIC_FORWARDED_BATCHES_DROPPED), 2,
                    QUEUED_MAX_BYTES / BATCH_BYTES);
    raw_conn_free(reader);
    finish(&m);
}

/* Returns the duration of a shutdown. For `writing_ms`, a record arrives every 500 ms. */
static int64_t shutdown_ms(int64_t writing_ms)
{
    struct move m = start();
    struct one_broker *old = server(&m, m.old);
    write_records(&m, writing_ms > 0, 10);
    int64_t start_ms = sim_now_us(m.t->sim) / 1000;
    broker_stop(old->broker);
    while (!sim_run_until(m.t->sim, has_stopped, old, 500, 0)) {
        if (sim_now_us(m.t->sim) / 1000 - start_ms < writing_ms) {
            connect_writer(&m, m.old, true);
            write_records(&m, 1, 0);
        }
    }
    int64_t duration_ms = sim_now_us(m.t->sim) / 1000 - start_ms;
    expect_stored(&m, "t", m.sent);
    finish(&m);
    return duration_ms;
}

static void test_a_shutdown_waits_only_while_writes_arrive(void **state UNUSED)
{
    assert_in_range(shutdown_ms(0), 0, 1000);
    assert_in_range(shutdown_ms(3400), 4000, 5000);
    assert_in_range(shutdown_ms(9900), PRODUCE_FORWARDING_MS, PRODUCE_FORWARDING_MS + 500);
}

static void test_a_shutdown_forwards_without_a_controller(void **state UNUSED)
{
    struct move m = start();
    write_records(&m, 1, 10);
    broker_stop(server(&m, m.old)->broker);
    write_records(&m, 5, 100);
    brokers_kill(m.t, m.third);
    sim_block_port(server(&m, m.old)->node, server(&m, m.next)->node, CONTROLLER_PORT);
    write_records(&m, 70, 100);
    assert_false(server(&m, m.old)->stopped);
    assert_true(sim_run_until(m.t->sim, has_stopped, server(&m, m.old), 2000, 0));
    assert_int_equal(log_end(replica_log(brokers_replica(m.t, m.next, "t"))), m.sent);
    finish(&m);
}

/* A producer that writes rarely may miss the whole restart. */
static void test_a_restarted_broker_forwards(void **state UNUSED)
{
    struct move m = start();
    brokers_stop(m.t, m.old);
    brokers_start(m.t, m.old);
    connect_writer(&m, m.old, false);
    write_records(&m, 5, 100);
    expect_stored(&m, "t", 5);
    brokers_run(m.t, PRODUCE_FORWARDING_MS);
    connect_writer(&m, m.old, false);
    write_records(&m, 1, 100);
    expect_stored(&m, "t", 5);
    finish(&m);
}

static void allow(struct move *m, const char *user, int8_t type, const char *name, int8_t operation)
{
    struct create_acls_request_creation acl = {
        type, wire_str(name), ACL_LITERAL, wire_str(user), wire_str("*"), operation, ACL_ALLOW};
    struct raw_conn *conn = raw_conn_new(server(m, m->third));
    const struct create_acls_response *response = raw_conn_call(
        conn, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &m->arena);
    assert_int_equal(response->results.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
}

/* Returns the error code of the response, or 0 if there is none. */
static int16_t write_as(struct move *m, const char *user, int32_t id, int number, bool is_forwarded)
{
    struct raw_conn *conn = raw_conn_new_as(server(m, id), CLIENT_PORT, user);
    struct produce_request *request = request_for(m, "t", is_forwarded ? 1 : 0, number);
    request->is_forwarded = is_forwarded;
    int32_t request_id = raw_conn_send(conn, WIRE_PRODUCE, VERSION, request);
    brokers_run(m->t, 100);
    const struct produce_response *response =
        is_forwarded ? raw_conn_receive(conn, WIRE_PRODUCE, VERSION, request_id, &m->arena) : NULL;
    int16_t error =
        response != NULL ? response->responses.items->partition_responses.items->error_code : 0;
    raw_conn_free(conn);
    return error;
}

static void test_the_rights_of_the_client_apply(void **state UNUSED)
{
    struct move m =
        start_with("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                   "super.users=User:ANONYMOUS");
    allow(&m, "User:alice", ACL_TOPIC, "t", ACL_WRITE);
    allow(&m, "User:node", ACL_CLUSTER, "kafka-cluster", ACL_CLUSTER_ACTION);
    move_to(&m, "t", m.next);
    (void)write_as(&m, "bob", m.old, 7, false);
    (void)write_as(&m, "alice", m.old, 0, false);
    assert_int_equal(write_as(&m, "alice", m.next, 7, true), KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(write_as(&m, "node", m.old, 7, true), KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(write_as(&m, "node", m.next, 1, true), KAFKA_NONE);
    expect_stored(&m, "t", 2);
    finish(&m);
}

static void set_byte_rate(struct move *m, const char *client_id, double rate)
{
    struct alter_client_quotas_request_entity entity = {wire_str("client-id"), wire_str(client_id)};
    struct alter_client_quotas_request_op op = {wire_str("producer_byte_rate"), rate, false};
    struct alter_client_quotas_request_entry entry = {{&entity, 1}, {&op, 1}};
    raw_conn_send(m->admin, WIRE_ALTER_CLIENT_QUOTAS, 1,
                  &(struct alter_client_quotas_request){.entries = {&entry, 1}});
}

static void test_the_quota_of_the_client_applies(void **state UNUSED)
{
    enum { BATCH_BYTES = 10000 };
    struct move m = start();
    set_byte_rate(&m, "test", BATCH_BYTES);
    set_byte_rate(&m, "barnabasd", 1); /* The client id of the brokers. */
    move_to(&m, "t", m.next);
    for (int i = 0; i < 40; i++) {
        raw_conn_send(m.writer, WIRE_PRODUCE, VERSION, request_for(&m, "t", 0, BATCH_BYTES));
    }
    brokers_run(m.t, 2000);
    int64_t before = total(&m, m.old, METRIC_FORWARDED_BATCHES);
    brokers_run(m.t, 5000);
    assert_in_range(total(&m, m.old, METRIC_FORWARDED_BATCHES) - before, 4, 6);
    finish(&m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_planned_change_keeps_all_records),
        cmocka_unit_test(test_a_reading_client_is_told_after_its_batch_is_stored),
        cmocka_unit_test(test_batches_outlive_their_connection),
        cmocka_unit_test(test_forwarding_ends_after_ten_seconds),
        cmocka_unit_test(test_a_follower_that_has_not_led_forwards_nothing),
        cmocka_unit_test(test_a_recreated_topic_is_forwarded_for_ten_seconds),
        cmocka_unit_test(test_a_connection_goes_on_with_its_other_partitions),
        cmocka_unit_test(test_a_request_is_answered_or_not_executed),
        cmocka_unit_test(test_two_moves_in_quick_succession),
        cmocka_unit_test(test_the_new_leader_learns_late_of_its_election),
        cmocka_unit_test(test_a_lost_response_causes_no_duplicate),
        cmocka_unit_test(test_a_rejected_batch_does_not_stop_the_others),
        cmocka_unit_test(test_forwarded_batches_need_no_minimum_isr),
        cmocka_unit_test(test_an_unreachable_leader_takes_bounded_memory_and_time),
        cmocka_unit_test(test_a_shutdown_waits_only_while_writes_arrive),
        cmocka_unit_test(test_a_shutdown_forwards_without_a_controller),
        cmocka_unit_test(test_a_restarted_broker_forwards),
        cmocka_unit_test(test_the_rights_of_the_client_apply),
        cmocka_unit_test(test_the_quota_of_the_client_applies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
