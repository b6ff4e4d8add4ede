/* The counts of a share partition's deliveries, in DescribeStatistics and in the metrics.
 *
 * Source: common/docs/share-groups.md, "Failing workers". */
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/statistics.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/support/test_main.h"

struct reader {
    struct share_fixture *f;
    const char *user; /* NULL for the anonymous user. */
    struct wire_bytes cursor;
    bool was_reset;
    struct describe_statistics_response_delivery entry; /* Without its strings. */
};

/* Returns the nonzero totals of the only entry, or "" if the response has none. */
static const char *read_totals(struct reader *r)
{
    struct arena *arena = &r->f->txn->arena;
    struct one_broker *b = brokers_get(r->f->cluster, 1);
    struct raw_conn *c = r->user != NULL ? raw_conn_new_as(b, 9092, r->user) : raw_conn_new(b);
    const struct describe_statistics_response *out = raw_conn_call(
        c, WIRE_DESCRIBE_STATISTICS, 0,
        &(struct describe_statistics_request){STATISTICS_DELIVERIES, .cursor = r->cursor}, arena);
    const char *text = "";
    assert_true(out->error_code == KAFKA_NONE && out->deliveries.count <= 1);
    r->cursor = (struct wire_bytes){arena_dup(arena, out->cursor.data, (size_t)out->cursor.size),
                                    out->cursor.size};
    r->was_reset = out->reset_sections == STATISTICS_DELIVERIES;
    FOR_EACH_ITEM(entry, out->deliveries) {
        assert_true(wire_str_is(entry->group_id, "g") && wire_str_is(entry->topic, "t"));
        r->entry = *entry;
        for (enum delivery_event e = 0; e < DELIVERY_EVENTS; e++) {
            int64_t total = entry->events.items[e].total;
            text = total == 0 ? text
                              : arena_printf(arena, "%s%s%d %s", text, text[0] != '\0' ? ", " : "",
                                             (int)total, delivery_event_name(e));
        }
    }
    raw_conn_free(c);
    return text;
}

static void ignore_post(UNUSED struct env_post *post)
{
}

static bool has_series(struct share_fixture *f, const char *line)
{
    struct samples samples = {0};
    struct env_post done;
    LOCAL_BYTES(text);
    env_post_init(&done, ignore_post);
    scrape_start(brokers_get(f->cluster, 1)->broker, &samples, &done);
    brokers_run(f->cluster, 1000);
    samples_render(&samples, &(struct samples_cursor){0}, &text, SIZE_MAX);
    bytes_append(&text, "", 1);
    arena_free(&samples.arena);
    return strstr((const char *)text.data, line) != NULL;
}

static struct share_fixture *fixture_with(const char *const *settings)
{
    return share_fixture_new_on(txn_fixture_new_on(three_brokers_new_with(1, 1, settings)));
}

static void test_every_end_of_a_delivery_is_counted(UNUSED void **state)
{
    struct share_fixture *f = fixture_with((const char *[]){"metrics.listener=:9404", NULL});
    struct share_consumer *a = consumer_new(f, "a");
    struct reader r = {.f = f};
    set_group_config(f, "share.delivery.count.limit", "2");
    EXPECT(read_totals(&r), "");
    assert_true(r.was_reset);
    produce_batch(f, "t", 5, 10);
    EXPECT(fetch(a), "0-4x1");
    EXPECT(acknowledge(a, "0-3:1322"), "");
    EXPECT(read_totals(&r), "5 delivered, 1 accepted, 1 rejected, 2 released");
    assert_true(r.entry.oldest_offset == 2 && r.entry.oldest_lock == DELIVERY_UNLOCKED);
    assert_true(r.entry.acquired_count == 1 && r.entry.discarded_offset == -1);
    EXPECT(read_totals(&r), "");

    brokers_run(f->cluster, 31000);
    EXPECT(read_totals(&r), "5 delivered, 1 accepted, 1 rejected, 2 released, 1 expired");
    EXPECT(fetch(a), "2-4x2");
    EXPECT(acknowledge(a, "2-2:2"), "");
    disconnect(a);
    brokers_run(f->cluster, 60000);
    assert_int_equal(leader_statistics(f)->partitions, 0);
    EXPECT(read_totals(&r), "8 delivered, 3 redelivered, 1 accepted, 1 rejected, 3 released, "
                            "1 expired, 2 abandoned, 3 discarded");
    assert_true(r.entry.discarded_offset == 4 && r.entry.oldest_offset == -1);
    assert_true(r.entry.delivery_count_limit == 2 && r.entry.lock_duration_ms == 30000);
    assert_int_equal(r.entry.events.items[DELIVERY_DISCARDED].recent, 3);
    assert_in_range(r.entry.events.items[DELIVERY_DISCARDED].last_age_ms, 59000, 61000);

    /* The share partition has been freed, but the counts go on. */
    produce_batch(f, "t", 1, 10);
    EXPECT(fetch(consumer_new(f, "b")), "5-5x1");
    assert_true(
        has_series(f, "barnabas_share_group_records_total{group=\"g\",event=\"delivered\"} 9\n"));
    assert_true(has_series(f, "barnabas_share_group_oldest_unfinished_seconds{group=\"g\"} 1"));
    share_fixture_free(f);
}

static void test_the_oldest_record_keeps_its_age(UNUSED void **state)
{
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *a = consumer_new(f, "a");
    struct reader r = {.f = f};
    produce_batch(f, "t", 2, 10);
    EXPECT(fetch(a), "0-1x1");
    brokers_run(f->cluster, 20000);
    EXPECT(acknowledge(a, "0-0:1"), "");
    (void)read_totals(&r);
    assert_true(r.entry.oldest_offset == 1 && r.entry.oldest_lock == DELIVERY_LOCKED);
    a->request.is_renew_ack = true;
    EXPECT(acknowledge(a, "1-1:4"), "");
    a->request.is_renew_ack = false;
    EXPECT(read_totals(&r), "2 delivered, 1 accepted");
    assert_int_equal(r.entry.oldest_lock, DELIVERY_RENEWED);
    brokers_run(f->cluster, 31000);
    EXPECT(fetch(a), "1-1x2");
    (void)read_totals(&r);
    assert_true(r.entry.oldest_delivery_count == 2 && r.entry.oldest_lock == DELIVERY_LOCKED);
    assert_in_range(r.entry.oldest_age_ms, 51000, 53000);
    share_fixture_free(f);
}

static void allow(struct share_fixture *f, const char *principal, int8_t type, const char *name)
{
    struct create_acls_request_creation acl = {
        type,          wire_str(name), ACL_LITERAL, wire_str(principal),
        wire_str("*"), ACL_DESCRIBE,   ACL_ALLOW};
    const struct create_acls_response *out =
        call_leader(f->txn, "t", WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}});
    assert_int_equal(out->results.items->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 200);
}

static void test_a_reader_needs_the_group_and_the_topic(UNUSED void **state)
{
    struct share_fixture *f = fixture_with((const char *[]){
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS", NULL});
    struct reader alice = {f, .user = "alice"};
    struct reader bob = {f, .user = "bob"};
    produce_batch(f, "t", 2, 10);
    EXPECT(fetch(consumer_new(f, "a")), "0-1x1");
    allow(f, "User:alice", ACL_GROUP, "g");
    allow(f, "User:bob", ACL_TOPIC, "t");
    EXPECT(read_totals(&alice), "");
    EXPECT(read_totals(&bob), "");
    allow(f, "User:alice", ACL_TOPIC, "t");
    EXPECT(read_totals(&alice), "2 delivered");
    assert_true(alice.was_reset);
    share_fixture_free(f);
}

static void test_closed_entries_are_bounded(UNUSED void **state)
{
    struct delivery_table table;
    char id[1001];
    delivery_table_init(&table);
    struct delivery_entry *open =
        delivery_table_open(&table, "open", &(struct share_partition_key){0}, 1);
    for (int i = 0; i < 10000; i++) {
        snprintf(id, sizeof id, "%01000d", i);
        struct delivery_entry *entry = delivery_table_open(&table, id, &open->key, 1);
        delivery_table_count(&table, entry, DELIVERY_STARTED, 1, 1);
        delivery_table_close(&table, entry, 1);
    }
    assert_in_range(HASH_COUNT(table.groups), 1000, DELIVERY_KEPT_BYTES / sizeof id);
    delivery_table_expire(&table, 1 + DELIVERY_KEPT_MS);
    assert_int_equal(HASH_COUNT(table.groups), 1);
    delivery_table_close(&table, open, 1 + DELIVERY_KEPT_MS);
    assert_null(table.groups);
    delivery_table_free(&table);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_end_of_a_delivery_is_counted),
        cmocka_unit_test(test_the_oldest_record_keeps_its_age),
        cmocka_unit_test(test_a_reader_needs_the_group_and_the_topic),
        cmocka_unit_test(test_closed_entries_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
