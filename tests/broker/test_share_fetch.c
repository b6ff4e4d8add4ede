/* ShareFetch and ShareAcknowledge (KIP-932). Unless a comment names a difference, the expected
 * results were observed on Apache Kafka 4.4.0, or follow the SharePartition of Kafka 4.3.1. */
#include "broker/log/log_internal.h"
#include "broker/memory/budget.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/share_acknowledge.h"
#include "common/wire/messages/share_fetch.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/support/test_main.h"

static void test_start_offset_trails_by_one_write(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    produce_batch(f, "t", 10, 10);
    EXPECT(fetch(a), "0-9x1");
    assert_int_equal(a->response->acquisition_lock_timeout_ms, 30000);
    assert_int_equal(stored_state(f)[0], '-');
    EXPECT(acknowledge(a, "5-6:1"), "");
    EXPECT(stored_state(f), "0+2");
    EXPECT(acknowledge(a, "5-6:1"), "INVALID_RECORD_STATE");
    EXPECT(acknowledge(a, "0-4:1"), "");
    EXPECT(stored_state(f), "0+7");
    EXPECT(acknowledge(a, "0-4:1"), "");
    EXPECT(acknowledge(a, "7-9:103"), "");
    EXPECT(stored_state(f), "7+3");
    EXPECT(fetch(a), "");
    assert_int_equal(leader_statistics(f)->acknowledged[SHARE_ACK_ACCEPT], 8);
    share_fixture_free(f);
}

static void test_invalid_acknowledgements_change_nothing(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    produce_batch(f, "t", 5, 10);
    EXPECT(fetch(a), "0-4x1");
    produce_batch(f, "t", 5, 10);
    EXPECT(fetch(b), "5-9x1");
    static const char *const malformed[] = {"3-2:1", "2-3:1 0-1:1", "0-4:",        "0-4:11",
                                            "0-4:5", "0-4:4",       "0-1:1 9-10:1"};
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
        EXPECT(acknowledge(a, malformed[i]), "INVALID_REQUEST");
    }
    EXPECT(acknowledge(a, "0-5:1"), "INVALID_RECORD_STATE");
    EXPECT(acknowledge(a, "0-2:1 2-4:1"), "INVALID_RECORD_STATE");
    send_fetch(a, "0-4:12121");
    EXPECT(receive_fetch(a), "1-1x2 3-3x2");
    share_fixture_free(f);
}

static void test_delivery_limit(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    struct share_consumer *c = consumer_new(f, "c");
    produce_batch(f, "t", 20, 10);
    EXPECT(fetch(a), "0-19x1");
    EXPECT(fetch(b), "");
    a->request.share_session_epoch = SHARE_EPOCH_CLOSE;
    EXPECT(fetch(a), "");
    EXPECT(fetch(b), "0-19x2");
    EXPECT(fetch(c), "");
    disconnect(b);
    EXPECT(fetch(c), "0-19x3");
    brokers_run(f->cluster, 30100);
    assert_int_equal(leader_statistics(f)->expired_locks, 20);
    EXPECT(acknowledge(c, "0-19:1"), "INVALID_RECORD_STATE");
    EXPECT(fetch(c), "0-9x4");
    send_fetch(c, "0-9:2");
    EXPECT(receive_fetch(c), "0-0x5");
    send_fetch(c, "0-0:2");
    EXPECT(receive_fetch(c), "1-1x5");
    share_fixture_free(f);
}

static void test_acquire_modes_and_limits(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    set_group_config(f, "share.partition.max.record.locks", "100");
    for (int i = 0; i < 13; i++) {
        produce_batch(f, "t", 10, 10);
    }
    a->request.max_records = 5;
    EXPECT(fetch(a), "0-9x1");
    a->request.share_acquire_mode = 1;
    EXPECT(fetch(a), "10-14x1");
    a->request.share_acquire_mode = 0;
    a->request.max_records = 500;
    a->request.max_bytes = 1;
    EXPECT(fetch(a), "15-19x1");
    a->request.max_bytes = INT32_MAX;
    a->request.batch_size = 25;
    EXPECT(fetch(a), "20-49x1 50-79x1 80-99x1");
    EXPECT(acknowledge(a, "1-99:1"), "");
    EXPECT(fetch(a), "");
    send_fetch(a, "0-0:1");
    EXPECT(receive_fetch(a), "100-129x1");
    share_fixture_free(f);
}

static void test_renewal(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    produce_batch(f, "t", 2, 10);
    EXPECT(fetch(a), "0-1x1");
    brokers_run(f->cluster, 20000);
    a->request.is_renew_ack = true;
    EXPECT(fetch(a), "INVALID_REQUEST");
    EXPECT(acknowledge(a, "0-0:4"), "");
    set_group_config(f, "share.renew.acknowledge.enable", "false");
    EXPECT(acknowledge(a, "1-1:4"), "INVALID_RECORD_STATE");
    a->request.is_renew_ack = false;
    brokers_run(f->cluster, 20000);
    EXPECT(fetch(a), "1-1x2");
    EXPECT(acknowledge(a, "0-1:1"), "");
    share_fixture_free(f);
}

static void test_sessions(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *again = consumer_new(f, "a");
    produce_batch(f, "t", 2, 10);
    EXPECT(acknowledge(a, "0-0:1"), "INVALID_REQUEST");
    EXPECT(fetch(a), "0-1x1");
    a->request.share_session_epoch++;
    EXPECT(fetch(a), "INVALID_SHARE_SESSION_EPOCH");
    a->request.share_session_epoch--;
    send_fetch(a, "");
    brokers_run(f->cluster, 100);
    EXPECT(fetch(again), "");
    EXPECT(receive_fetch(a), "INVALID_SHARE_SESSION_EPOCH");
    disconnect(a);
    struct share_acknowledge_request_acknowledgement_batch batch = {0, 0, {&(int8_t){1}, 1}};
    struct share_acknowledge_request_partition partition = {0, {&batch, 1}};
    struct share_acknowledge_request_topic topic = {f->topic_id, {&partition, 1}};
    struct share_acknowledge_request r = {wire_str("g"), wire_str("a"), 1, false, {&topic, 1}};
    const struct share_acknowledge_response *out =
        raw_conn_call(again->conn, WIRE_SHARE_ACKNOWLEDGE, 2, &r, &f->txn->arena);
    assert_int_equal(out->responses.items->partitions.items->error_code, KAFKA_NONE);
    EXPECT(stored_state(f), "0+1");
    disconnect(again);
    a = consumer_new(f, "a");
    a->request.share_session_epoch = 2;
    EXPECT(fetch(a), "SHARE_SESSION_NOT_FOUND");
    const struct env *env = brokers_get(f->cluster, 1)->broker->env;
    assert_int_equal(memory_budget_usage(env, MEMORY_SHARE_SESSIONS).bytes, 0);
    assert_int_equal(memory_budget_usage(env, MEMORY_SHARE_PARTITIONS).bytes, 0);
    a->request.share_session_epoch = 0;
    EXPECT(fetch(a), "1-1x2");
    assert_true(memory_budget_usage(env, MEMORY_SHARE_PARTITIONS).bytes > 0);
    set_share_version(f, 0);
    EXPECT(fetch(a), "UNSUPPORTED_VERSION");
    assert_int_equal(leader_statistics(f)->sessions + leader_statistics(f)->partitions, 0);
    share_fixture_free(f);
}

static void test_session_limit(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    assert_int_equal(settings_override(brokers_get(f->cluster, 1)->settings->values,
                                       "group.share.max.share.sessions", SETTING_LAYER_BROKER, "1",
                                       NULL),
                     ERR_NONE);
    EXPECT(fetch(a), "");
    send_fetch(b, "");
    brokers_run(f->cluster, 400);
    assert_false(has_response(b));
    EXPECT(receive_fetch(b), "SHARE_SESSION_LIMIT_REACHED");
    disconnect(a);
    EXPECT(fetch(b), "");
    share_fixture_free(f);
}

static void test_session_reserve(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    assert_int_equal(settings_override(brokers_get(f->cluster, 1)->settings->values,
                                       "group.share.max.share.sessions", SETTING_LAYER_BROKER, "8",
                                       NULL),
                     ERR_NONE);
    disconnect(b);
    b->conn = raw_conn_new_as(brokers_get(f->cluster, 1), 9092, "bob");
    for (int i = 0; i <= 8; i++) {
        a->request.member_id = wire_str(arena_printf(&f->txn->arena, "a%d", i));
        a->request.share_session_epoch = SHARE_EPOCH_OPEN;
        EXPECT(fetch(a), i < 8 ? "" : "SHARE_SESSION_LIMIT_REACHED");
    }
    EXPECT(fetch(b), "");
    b->request.member_id = wire_str("c");
    b->request.share_session_epoch = SHARE_EPOCH_OPEN;
    EXPECT(fetch(b), "SHARE_SESSION_LIMIT_REACHED");
    share_fixture_free(f);
}

static void test_session_size_is_limited(void **state)
{
    (void)state;
    enum { COUNT = 17000 };
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_fetch_request_topic topic = {
        f->topic_id, {arena_array(&f->txn->arena, COUNT, sizeof *topic.partitions.items), COUNT}};
    a->request.topics.items = &topic;
    a->request.topics.count = 1;
    for (int i = 0; i < 3; i++) {
        for (int k = 0; k < COUNT; k++) {
            topic.partitions.items[k].partition_index = i * COUNT + k;
        }
        EXPECT(acknowledge(a, ""), i < 2 ? "" : "SHARE_SESSION_LIMIT_REACHED");
    }
    share_fixture_free(f);
}

/* Each repetition would cost a pass over the partition's ranges, all in one turn. */
static void test_request_acknowledges_a_partition_once(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    int8_t accept = SHARE_ACK_ACCEPT;
    struct share_fetch_request_acknowledgement_batch batches[] = {{0, 0, {&accept, 1}},
                                                                  {1, 1, {&accept, 1}}};
    struct share_fetch_request_partition partitions[] = {
        {.acknowledgement_batches = {&batches[0], 1}},
        {.acknowledgement_batches = {&batches[1], 1}}};
    struct share_fetch_request_topic topic = {f->topic_id, {partitions, 2}};
    produce_batch(f, "t", 2, 10);
    EXPECT(fetch(a), "0-1x1");
    a->request.topics.items = &topic;
    a->request.topics.count = 1;
    EXPECT(acknowledge(a, ""), "INVALID_REQUEST");
    EXPECT(stored_state(f), "0+1");
    a->request.topics.count = 0;
    EXPECT(acknowledge(a, "1-1:1"), "");
    share_fixture_free(f);
}

static void test_ranges_need_memory(void **state)
{
    (void)state;
    enum { COUNT = 4000 };
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    char alternating[COUNT + 8] = "0-3999:";
    for (size_t i = strlen(alternating); i < sizeof alternating - 1; i++) {
        alternating[i] = i % 2 ? '1' : '2';
    }
    produce_batch(f, "t", COUNT, 1);
    EXPECT(fetch(a), "0-3999x1");
    set_config(f, IMAGE_RESOURCE_BROKER, "", "client.memory.max.bytes.per.principal", "200000");
    EXPECT(acknowledge(a, alternating), "UNKNOWN_SERVER_ERROR");
    EXPECT(acknowledge(a, "0-3999:1"), "");
    share_fixture_free(f);
}

static void test_long_poll(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    a->request.max_wait_ms = 10000;
    a->request.min_bytes = 1000;
    send_fetch(a, "");
    produce_batch(f, "t", 1, 600);
    brokers_run(f->cluster, 1000);
    assert_false(has_response(a));
    produce_batch(f, "t", 1, 600);
    brokers_run(f->cluster, 100);
    assert_true(has_response(a));
    EXPECT(receive_fetch(a), "0-1x1");
    produce_batch(f, "t", 1, 600);
    EXPECT(fetch(a), "2-2x1");
    share_fixture_free(f);
}

/* A waiting request is not told of every append, but must still respond to the one that completes
 * min_bytes, however the appends are spread over its partitions. */
static void test_min_bytes_adds_up_over_partitions(void **state)
{
    (void)state;
    enum { TOPICS = 3, BATCHES = 24 };
    static const char *const names[TOPICS] = {"t", "u", "v"};
    static const char *const orders[] = {"0", "012", "1111112", "0120000000000000", "21"};
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_fetch_request_partition partition = {0};
    struct share_fetch_request_topic topics[TOPICS] = {{f->topic_id, {&partition, 1}}};
    for (int i = 1; i < TOPICS; i++) {
        topics[i] = topics[0];
        topics[i].topic_id = brokers_create_topic(f->cluster, names[i]);
        initialize_state(f, &topics[i].topic_id, 1, -1);
    }
    produce_batch(f, "t", 1, 10);
    EXPECT(fetch(a), "0-0x1");
    a->request.min_bytes = BATCHES * a->response->responses.items->partitions.items->records.size;
    a->request.max_wait_ms = 10000;
    a->request.topics.items = topics;
    a->request.topics.count = TOPICS;
    FOR_EACH(order, orders, ARRAY_LENGTH(orders)) {
        send_fetch(a, "");
        for (size_t i = 0; i < BATCHES; i++) {
            assert_false(has_response(a));
            produce_batch(f, names[(*order)[i % strlen(*order)] - '0'], 1, 10);
            brokers_run(f->cluster, 20);
        }
        assert_true(has_response(a));
        receive_fetch(a);
    }
    share_fixture_free(f);
}

/* The records that another member has taken no longer count towards min_bytes. */
static void test_min_bytes_after_another_member(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    a->request.max_wait_ms = 10000;
    a->request.min_bytes = 1000;
    send_fetch(a, "");
    produce_batch(f, "t", 1, 600);
    brokers_run(f->cluster, 100);
    EXPECT(fetch(b), "0-0x1");
    produce_batch(f, "t", 1, 600);
    brokers_run(f->cluster, 100);
    assert_false(has_response(a));
    EXPECT(acknowledge(b, "0-0:2"), "");
    brokers_run(f->cluster, 100);
    assert_true(has_response(a));
    EXPECT(receive_fetch(a), "0-0x2 1-1x1");
    share_fixture_free(f);
}

static void test_members_take_turns(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    for (int i = 0; i < SHARE_CONSUMERS_MAX; i++) {
        struct share_consumer *c = consumer_new(f, arena_printf(&f->txn->arena, "m%d", i));
        c->request.max_wait_ms = 20000;
        c->request.min_bytes =
            i == 0 ? 100000 : 1; /* The first member must not block the others. */
        send_fetch(c, "");
        brokers_run(f->cluster, 100);
    }
    for (int i = 0; i < 7; i++) {
        struct share_consumer *c = &f->consumers[1 + i % (SHARE_CONSUMERS_MAX - 1)];
        produce_batch(f, "t", 1, 10);
        assert_true(has_response(c));
        EXPECT(receive_fetch(c), arena_printf(&f->txn->arena, "%d-%dx1", i, i));
        send_fetch(c, "");
    }
    share_fixture_free(f);
}

static void test_partitions_take_turns(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_fetch_request_partition partition = {0};
    struct share_fetch_request_topic topics[] = {
        {f->topic_id, {&partition, 1}}, {brokers_create_topic(f->cluster, "u"), {&partition, 1}}};
    initialize_state(f, &topics[1].topic_id, 1, -1);
    a->request.topics.items = topics;
    a->request.topics.count = 2;
    a->request.max_records = 1;
    EXPECT(fetch(a), "");
    for (int i = 0; i < 2; i++) {
        produce_batch(f, "t", 1, 10);
        produce_batch(f, "u", 5, 10);
    }
    a->request.topics.count = 0;
    EXPECT(fetch(a), "0-0x1");
    EXPECT(fetch(a), "0-4x1");
    struct share_fetch_request_forgotten_topic forgotten = {f->topic_id, {&(int32_t){0}, 1}};
    a->request.forgotten_topics_data.items = &forgotten;
    a->request.forgotten_topics_data.count = 1;
    EXPECT(fetch(a), "5-9x1");
    EXPECT(acknowledge(a, "0-0:1"), "");
    brokers_delete_topic(f->cluster, "u");
    EXPECT(fetch(a), "UNKNOWN_TOPIC_ID");
    share_fixture_free(f);
}

static void test_backlog_and_quota(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    for (int i = 0; i < 12; i++) {
        produce_batch(f, "t", 5, 10000);
    }
    a->request.max_records = 10;
    for (int i = 0; i < 40; i += 10) {
        EXPECT(fetch(a), arena_printf(&f->txn->arena, "%d-%dx1", i, i + 9));
    }
    struct alter_client_quotas_request_entity entity = {wire_str("client-id"), wire_str("test")};
    struct alter_client_quotas_request_op op = {wire_str("consumer_byte_rate"), 1000, false};
    struct alter_client_quotas_request_entry entry = {{&entity, 1}, {&op, 1}};
    call_leader(f->txn, "t", WIRE_ALTER_CLIENT_QUOTAS, 1,
                &(struct alter_client_quotas_request){{&entry, 1}, false});
    EXPECT(fetch(a), "40-44x1");
    assert_true(a->response->throttle_time_ms > 0);
    /* Kafka acquires records for a client that is over its quota, but does not send them. */
    EXPECT(fetch(consumer_new(f, "b")), "");
    share_fixture_free(f);
}

/* Kafka forgets a start offset that no acknowledgement has stored, and then skips records. */
static void test_latest_is_not_forgotten(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    set_group_config(f, "share.auto.offset.reset", "latest");
    produce_batch(f, "t", 3, 10);
    EXPECT(fetch(a), "");
    assert_int_equal(stored_state(f)[0], '-');
    disconnect(a);
    produce_batch(f, "t", 3, 10);
    a = consumer_new(f, "a");
    EXPECT(fetch(a), "3-5x1");
    disconnect(a);
    initialize_state(f, &f->topic_id, 2, -1);
    a = consumer_new(f, "a");
    EXPECT(fetch(a), "");
    produce_batch(f, "t", 3, 10);
    EXPECT(fetch(a), "6-8x1");
    brokers_kill(f->cluster, 1);
    brokers_start(f->cluster, 1);
    a = consumer_new(f, "a");
    a->request.max_wait_ms = 10000;
    EXPECT(fetch(a), "6-8x1");
    share_fixture_free(f);
}

static void test_latest_of_an_idle_partition_survives_a_crash(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    set_group_config(f, "share.auto.offset.reset", "latest");
    produce_batch(f, "t", 3, 10);
    EXPECT(fetch(consumer_new(f, "a")), "");
    brokers_run(f->cluster, 61000);
    brokers_kill(f->cluster, 1);
    brokers_start(f->cluster, 1);
    brokers_run(f->cluster, 2000);
    produce_batch(f, "t", 3, 10);
    EXPECT(fetch(consumer_new(f, "a")), "3-5x1");
    share_fixture_free(f);
}

static void count_truncation_warnings(void *ctx, const struct logger_record *record)
{
    *(int *)ctx += strstr(record->message, "up to offset 5, but its log ends at 2") != NULL;
}

/* An unclean election leaves this state. As in Kafka, the records that take the offsets of the lost
 * ones are skipped until the group is reset. */
static void test_start_offset_beyond_the_log_end(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    int warnings = 0;
    *sim_node_env(brokers_get(f->cluster, 1)->node)->logger =
        (struct logger){.level = LOGGER_WARN, .sink = count_truncation_warnings, .ctx = &warnings};
    produce_batch(f, "t", 2, 10);
    initialize_state(f, &f->topic_id, 2, 5);
    EXPECT(fetch(a), "");
    assert_int_equal(warnings, 1);
    produce_batch(f, "t", 5, 10);
    EXPECT(fetch(a), "5-6x1");
    disconnect(a);
    initialize_state(f, &f->topic_id, 3, 2);
    EXPECT(fetch(consumer_new(f, "a")), "2-6x1");
    share_fixture_free(f);
}

static void test_by_duration_and_log_start(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    set_group_config(f, "share.auto.offset.reset", "by_duration:PT10S");
    produce_batch(f, "t", 3, 10);
    brokers_run(f->cluster, 11000);
    produce_batch(f, "t", 3, 10);
    EXPECT(fetch(a), "3-5x1");
    EXPECT(acknowledge(a, "3-4:2"), "");
    produce_batch(f, "t", 10, 10);
    const char *before = stored_state(f);
    delete_records(f, 12);
    EXPECT(stored_state(f), before);
    EXPECT(fetch(a), "12-15x1"); /* Kafka first sends an empty response. */
    EXPECT(acknowledge(a, "5-5:2"), "");
    EXPECT(fetch(a), "");
    EXPECT(stored_state(f), "12+0");
    share_fixture_free(f);
}

static void test_read_committed(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    assert_int_equal(produce(f->txn, 12, 0, 0), KAFKA_NONE);
    EXPECT(fetch(a), "0-0x1");
    set_group_config(f, "share.isolation.level", "read_committed");
    EXPECT(acknowledge(a, "0-0:2"), "");
    produce_batch(f, "t", 1, 10);
    EXPECT(fetch(a), "");
    assert_int_equal(end_txn(f->txn, 5, 0, ABORT), KAFKA_NONE);
    brokers_run(f->cluster, 500);
    assert_int_equal(produce(f->txn, 12, 1, 0), KAFKA_NONE);
    assert_int_equal(end_txn(f->txn, 5, 1, COMMIT), KAFKA_NONE);
    brokers_run(f->cluster, 500);
    assert_int_equal(produce(f->txn, 12, 2, 0), KAFKA_NONE);
    assert_int_equal(end_txn(f->txn, 5, 2, ABORT), KAFKA_NONE);
    brokers_run(f->cluster, 500);
    EXPECT(fetch(a), "1-4x1 6-6x1");
    share_fixture_free(f);
}

/* Some waits of the log, such as that for rebuilt transactions, end without any notification. */
static void test_idle_partition_is_read_again_after_its_log_was_busy(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    produce_batch(f, "t", 2, 10);
    brokers_run(f->cluster, 60000);
    struct segment *segment = replica_log(brokers_replica(f->cluster, 1, "t"))->segments[0];
    enum log_access access = segment->access;
    segment->access = ACCESS_REWRITE;
    EXPECT(fetch(a), "");
    EXPECT(fetch(a), "");
    segment->access = access;
    brokers_run(f->cluster, 1000);
    EXPECT(fetch(a), "0-1x1");
    share_fixture_free(f);
}

static void test_compacted_topic(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    brokers_set_topic_config(f->cluster, "t", "cleanup.policy", "compact");
    brokers_set_topic_config(f->cluster, "t", "segment.ms", "1000");
    produce_batch(f, "t", 2, 10);
    EXPECT(fetch(a), "0-1x1");
    EXPECT(acknowledge(a, "0-1:2"), "");
    produce_batch(f, "t", 2, 10);
    produce_batch(f, "t", 2, 10);
    brokers_run(f->cluster, 2000);
    produce_batch(f, "t", 1, 10);
    brokers_run(f->cluster, 20000);
    a->request.max_records = 1;
    EXPECT(fetch(a), "4-5x1");
    EXPECT(acknowledge(a, "4-5:01"), "");
    EXPECT(stored_state(f), "4+2");
    share_fixture_free(f);
}

/* In Kafka, the old state stays in use until a write is fenced or the last session has ended. */
static void test_reset_reaches_a_loaded_partition(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    produce_batch(f, "t", 10, 10);
    EXPECT(fetch(a), "0-9x1");
    EXPECT(acknowledge(a, "0-9:1"), "");
    initialize_state(f, &f->topic_id, 2, 4);
    EXPECT(fetch(b), "4-9x1");
    initialize_state(f, &f->topic_id, 3, 8);
    EXPECT(acknowledge(b, "4-9:1"), "NOT_LEADER_OR_FOLLOWER");
    EXPECT(fetch(b), "8-9x1");
    a = consumer_new(f, "a");
    a->request.group_id = wire_str("uninitialized");
    EXPECT(fetch(a), "UNKNOWN_SERVER_ERROR");
    share_fixture_free(f);
}

static void test_coordinator_failure(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(THREE_BROKERS);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    produce_batch(f, "t", 4, 10);
    EXPECT(fetch(a), "0-3x1");
    int32_t coordinator = brokers_leader(f->cluster, STATE_TOPIC);
    sim_node_stall(brokers_get(f->cluster, coordinator)->node, 1000000);
    a->request.max_wait_ms = b->request.max_wait_ms = 0;
    send_fetch(a, "0-1:12");
    EXPECT(fetch(b), "");
    brokers_run(f->cluster, 300);
    assert_false(has_response(a));
    brokers_kill(f->cluster, coordinator);
    EXPECT(receive_fetch(a), "1-1x2");
    EXPECT(acknowledge(a, "1-3:1"), "");
    EXPECT(stored_state(f), "1+3");
    share_fixture_free(f);
}

static void test_leader_change(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(THREE_BROKERS);
    struct share_consumer *a = consumer_new(f, "a");
    int32_t old_leader = brokers_leader(f->cluster, "t");
    produce_batch(f, "t", 4, 10);
    EXPECT(fetch(a), "0-3x1");
    send_fetch(a, "1-3:123");
    EXPECT(receive_fetch(a), "2-2x2");
    brokers_kill(f->cluster, old_leader);
    brokers_run(f->cluster, 6000);
    a = consumer_new(f, "a");
    a->request.share_session_epoch = 2;
    EXPECT(fetch(a), "SHARE_SESSION_NOT_FOUND");
    a->request.share_session_epoch = 0;
    EXPECT(fetch(a), "0-0x1 2-2x2");
    brokers_start(f->cluster, old_leader);
    brokers_await_isr(f->cluster, old_leader, "t", 3);
    a->request.max_wait_ms = 20000;
    send_fetch(a, "");
    struct elect_leaders_request *election = request_new(WIRE_ELECT_LEADERS, &f->txn->arena);
    election->topic_partitions.count = -1;
    call_leader(f->txn, "t", WIRE_ELECT_LEADERS, 2, election);
    brokers_run(f->cluster, 1000);
    assert_true(has_response(a));
    EXPECT(receive_fetch(a), "NOT_LEADER_OR_FOLLOWER");
    assert_int_equal(a->response->responses.items->partitions.items->current_leader.leader_id,
                     old_leader);
    assert_int_equal(a->response->node_endpoints.items->node_id, old_leader);
    EXPECT(acknowledge(a, "0-0:1"), "NOT_LEADER_OR_FOLLOWER");
    share_fixture_free(f);
}

/* Kafka has no read that outlasts its request. */
static void test_error_of_an_abandoned_read_expires(void **state)
{
    (void)state;
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct sim_node *node = brokers_get(f->cluster, 1)->node;
    struct share_consumer *a = consumer_new(f, "a");
    struct share_consumer *b = consumer_new(f, "b");
    EXPECT(fetch(a), "");
    EXPECT(fetch(b), "");
    produce_batch(f, "t", 10, 10);
    brokers_run(f->cluster, 10000);
    sim_disk_hang(node, 1U << SIM_READ, "/t-0/", 500000);
    sim_disk_fail(node, 1U << SIM_READ, "/t-0/", 1, ERR_ACCESS, true);
    send_fetch(a, "");
    brokers_run(f->cluster, 100);
    disconnect(a);
    brokers_run(f->cluster, 5000);
    assert_true(sim_disk_failed(node) > 0);
    sim_disk_heal(node);
    EXPECT(fetch(b), "0-9x1");
    share_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_error_of_an_abandoned_read_expires),
        cmocka_unit_test(test_start_offset_trails_by_one_write),
        cmocka_unit_test(test_invalid_acknowledgements_change_nothing),
        cmocka_unit_test(test_delivery_limit),
        cmocka_unit_test(test_acquire_modes_and_limits),
        cmocka_unit_test(test_renewal),
        cmocka_unit_test(test_sessions),
        cmocka_unit_test(test_session_limit),
        cmocka_unit_test(test_session_reserve),
        cmocka_unit_test(test_session_size_is_limited),
        cmocka_unit_test(test_request_acknowledges_a_partition_once),
        cmocka_unit_test(test_ranges_need_memory),
        cmocka_unit_test(test_long_poll),
        cmocka_unit_test(test_min_bytes_adds_up_over_partitions),
        cmocka_unit_test(test_min_bytes_after_another_member),
        cmocka_unit_test(test_members_take_turns),
        cmocka_unit_test(test_partitions_take_turns),
        cmocka_unit_test(test_backlog_and_quota),
        cmocka_unit_test(test_latest_is_not_forgotten),
        cmocka_unit_test(test_latest_of_an_idle_partition_survives_a_crash),
        cmocka_unit_test(test_start_offset_beyond_the_log_end),
        cmocka_unit_test(test_by_duration_and_log_start),
        cmocka_unit_test(test_read_committed),
        cmocka_unit_test(test_idle_partition_is_read_again_after_its_log_was_busy),
        cmocka_unit_test(test_compacted_topic),
        cmocka_unit_test(test_reset_reaches_a_loaded_partition),
        cmocka_unit_test(test_coordinator_failure),
        cmocka_unit_test(test_leader_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
