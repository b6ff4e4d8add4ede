/* Dead-letter topics (KIP-1191). The records, and the responses for a misconfigured topic, are
 * those observed on Apache Kafka 4.4.0. */
#include "broker/memory/budget.h"
#include "broker/replica/replica.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/share_fetch.h"
#include "common/wire/record_iterator.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/support/test_main.h"

#define TOPIC "dlq.t"

static struct share_fixture *fixture_with_topic(int brokers)
{
    struct share_fixture *f = share_fixture_new(brokers);
    create_topic_elsewhere(f, TOPIC);
    set_config(f, IMAGE_RESOURCE_TOPIC, TOPIC, "errors.deadletterqueue.group.enable", "true");
    set_group_config(f, "errors.deadletterqueue.topic.name", TOPIC);
    return f;
}

static const char *describe(struct arena *arena, struct record *record)
{
    static const char *const names[] = {"topic", "partition",      "offset",
                                        "group", "delivery.count", "message"};
    const char *text = arena_printf(arena, "%d %d", record->key.size, record->value.size);
    struct record_header header;
    assert_int_equal(record->header_count, 6);
    for (int i = 0; i < 6 && record_next_header(record, &header); i++) {
        assert_true(wire_str_is(header.key, arena_printf(arena, "__dlq.errors.%s", names[i])));
        text = arena_printf(arena, "%s %.*s", text, header.value.size, header.value.data);
    }
    return text;
}

/* Returns a line for each dead letter, with the sizes of its key and value, and its headers. */
static const char *dead_letters(struct share_fixture *f)
{
    struct arena *arena = &f->txn->arena;
    struct fetch_request *r = new_fetch_request(arena, 0, 0, 0);
    r->topics.items->topic = wire_str(TOPIC);
    brokers_run(f->cluster, 2000);
    const struct fetch_response *out = call_leader(f->txn, TOPIC, WIRE_FETCH, 12, r);
    struct wire_records records = out->responses.items->partitions.items->records;
    struct record_iterator iterator;
    struct record record;
    const char *text = "";
    for (size_t at = 0; at < (size_t)records.size; at += iterator.batch.size) {
        assert_int_equal(record_iterator_init(&iterator, records.data + at,
                                              (size_t)records.size - at, 1 << 20, NULL),
                         ERR_NONE);
        assert_int_equal(iterator.batch.producer_id, -1);
        while (record_iterator_next(&iterator, &record)) {
            text = arena_printf(arena, "%s%s\n", text, describe(arena, &record));
        }
        record_iterator_free(&iterator);
    }
    return text;
}

static void test_rejected_and_exhausted_records(void **state)
{
    (void)state;
    struct share_fixture *f = fixture_with_topic(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    set_group_config(f, "share.delivery.count.limit", "2");
    produce_batch(f, "t", 4, 10);
    EXPECT(fetch(a), "0-3x1");
    send_fetch(a, "0-3:1302");
    EXPECT(receive_fetch(a), "3-3x2");
    disconnect(a);
    EXPECT(dead_letters(f), "-1 -1 t 0 1 g 1 Offset rejected by client.\n"
                            "-1 -1 t 0 3 g 2 Offset delivery count exceeded the threshold.\n");
    assert_int_equal(leader_statistics(f)->dead_letters_written, 2);
    assert_int_equal(leader_statistics(f)->partitions, 0);
    set_share_version(f, 1);
    a = consumer_new(f, "a");
    produce_batch(f, "t", 1, 10);
    EXPECT(fetch(a), "4-4x1");
    EXPECT(acknowledge(a, "4-4:3"), "");
    EXPECT(stored_state(f), "4+1");
    assert_int_equal(leader_statistics(f)->dead_letters_written, 2);
    share_fixture_free(f);
}

/* Kafka reads the setting through LogConfig, and ConfigDef.parseType trims a boolean. */
static void test_whitespace_around_the_topic_setting(void **state)
{
    (void)state;
    struct share_fixture *f = fixture_with_topic(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    set_config(f, IMAGE_RESOURCE_TOPIC, TOPIC, "errors.deadletterqueue.group.enable", " true");
    produce_batch(f, "t", 1, 10);
    EXPECT(fetch(a), "0-0x1");
    EXPECT(acknowledge(a, "0-0:3"), "");
    EXPECT(dead_letters(f), "-1 -1 t 0 0 g 1 Offset rejected by client.\n");
    share_fixture_free(f);
}

static void test_copies(void **state)
{
    (void)state;
    struct share_fixture *f = fixture_with_topic(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    set_group_config(f, "errors.deadletterqueue.copy.record.enable", "true");
    set_config(f, IMAGE_RESOURCE_TOPIC, TOPIC, "max.message.bytes", "2000");
    set_config(f, IMAGE_RESOURCE_TOPIC, "t", "compression.type", "zstd");
    produce_batch(f, "t", 4, 1000);
    produce_batch(f, "t", 1, 3000);
    EXPECT(fetch(a), "0-4x1");
    delete_records(f, 1);
    EXPECT(acknowledge(a, "0-4:33133"), "");
    EXPECT(dead_letters(f), "-1 -1 t 0 0 g 1 Offset rejected by client.\n"
                            "3 1000 t 0 1 g 1 Offset rejected by client.\n"
                            "3 1000 t 0 3 g 1 Offset rejected by client.\n"
                            "-1 -1 t 0 4 g 1 Offset rejected by client.\n");
    share_fixture_free(f);
}

static void test_misconfigured_topics_and_creation(void **state)
{
    (void)state;
    static const char *const names[] = {TOPIC, "dlq.closed", "unprefixed"};
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    brokers_create_topic(f->cluster, names[1]);
    brokers_create_topic(f->cluster, names[2]);
    set_config(f, IMAGE_RESOURCE_TOPIC, names[2], "errors.deadletterqueue.group.enable", "true");
    produce_batch(f, "t", 4, 10);
    EXPECT(fetch(a), "0-3x1");
    for (int i = 0; i < 3; i++) {
        set_group_config(f, "errors.deadletterqueue.topic.name", names[i]);
        EXPECT(acknowledge(a, arena_printf(&f->txn->arena, "%d-%d:3", i, i)), "");
        EXPECT(stored_state(f), arena_printf(&f->txn->arena, "%d+1", i));
        assert_int_equal(leader_statistics(f)->dead_letters_dropped, i + 1);
    }
    set_config(f, IMAGE_RESOURCE_BROKER, "", "errors.deadletterqueue.auto.create.topics.enable",
               "true");
    set_group_config(f, "errors.deadletterqueue.topic.name", TOPIC);
    EXPECT(acknowledge(a, "3-3:3"), "");
    EXPECT(dead_letters(f), "-1 -1 t 0 3 g 1 Offset rejected by client.\n");
    share_fixture_free(f);
}

/* Kafka gives up after five attempts, and archives the record without a dead letter. */
static void test_outage_and_crash_lose_nothing(void **state)
{
    (void)state;
    struct share_fixture *f = fixture_with_topic(THREE_BROKERS);
    struct share_consumer *a = consumer_new(f, "a");
    int32_t leader = brokers_leader(f->cluster, "t");
    produce_batch(f, "t", 2, 10);
    EXPECT(fetch(a), "0-1x1");
    brokers_set_min_isr(f->cluster, TOPIC, "3");
    int32_t stopped = leader % 3 + 1;
    brokers_stop(f->cluster, stopped);
    EXPECT(acknowledge(a, "0-1:31"), "");
    brokers_run(f->cluster, 5000);
    assert_int_equal(leader_statistics(f)->dead_letters_written, 0);
    brokers_kill(f->cluster, leader);
    brokers_start_async(f->cluster, stopped);
    brokers_start(f->cluster, leader);
    brokers_await_isr(f->cluster, leader, TOPIC, 3);
    brokers_run(f->cluster, 2000);
    EXPECT(fetch(consumer_new(f, "a")), "");
    EXPECT(dead_letters(f), "-1 -1 t 0 0 g 1 Offset rejected by client.\n");
    EXPECT(stored_state(f), "0+2");
    share_fixture_free(f);
}

struct backlog {
    struct replica *replica;
    int64_t largest; /* The most dead letters that were appended but not committed. */
};

static bool measure_backlog(void *ctx)
{
    struct backlog *backlog = ctx;
    int64_t count =
        log_assigned_end(replica_log(backlog->replica)) - replica_high_watermark(backlog->replica);
    backlog->largest = count > backlog->largest ? count : backlog->largest;
    return false;
}

static bool is_limit_reached(void *env)
{
    return memory_limit_refusals(env, LIMIT_DEAD_LETTERS) > 0;
}

/* Each batch in progress takes megabytes that are charged to no client. */
static void test_partitions_wait_for_their_turn(void **state)
{
    (void)state;
    enum { COUNT = 24 };
    struct share_fixture *f = fixture_with_topic(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct share_fetch_request_acknowledgement_batch batch = {0, 0, {&(int8_t){3}, 1}};
    struct share_fetch_request_partition partition = {.acknowledgement_batches = {&batch, 0}};
    struct share_fetch_request_topic topics[COUNT];
    set_config(f, IMAGE_RESOURCE_TOPIC, TOPIC, "flush.messages", "1");
    for (int i = 0; i < COUNT; i++) {
        const char *name = arena_printf(&f->txn->arena, "u%d", i);
        topics[i] = (struct share_fetch_request_topic){brokers_create_topic(f->cluster, name),
                                                       {&partition, 1}};
        initialize_state(f, &topics[i].topic_id, 1, -1);
        produce_batch(f, name, 1, 10);
    }
    /* The last partition is charged to another principal, which therefore does not wait. */
    struct share_consumer *b = consumer_new(f, "b");
    disconnect(b);
    b->conn = raw_conn_new_as(brokers_get(f->cluster, 1), 9092, "bob");
    b->request.topics.items = &topics[COUNT - 1];
    b->request.topics.count = 1;
    EXPECT(fetch(b), "0-0x1");
    a->request.topics.items = topics;
    a->request.topics.count = COUNT - 1;
    while (fetch(a)[0] != '\0') {
    }
    partition.acknowledgement_batches.count = 1;
    send_fetch(a, "");
    sim_run_until(f->cluster->sim, is_limit_reached, sim_node_env(brokers_get(f->cluster, 1)->node),
                  2000, 0);
    send_fetch(b, "");
    struct backlog backlog = {brokers_replica(f->cluster, 1, TOPIC), 0};
    sim_run_until(f->cluster->sim, measure_backlog, &backlog, 2000, 0);
    assert_int_equal(leader_statistics(f)->dead_letters_written, COUNT);
    assert_int_equal(backlog.largest, 16 + 1);
    share_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rejected_and_exhausted_records),
        cmocka_unit_test(test_whitespace_around_the_topic_setting),
        cmocka_unit_test(test_copies),
        cmocka_unit_test(test_misconfigured_topics_and_creation),
        cmocka_unit_test(test_outage_and_crash_lose_nothing),
        cmocka_unit_test(test_partitions_wait_for_their_turn),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
