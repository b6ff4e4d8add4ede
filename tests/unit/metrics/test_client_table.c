/* The bounds of the client table, and that the heaviest clients survive them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/metrics/client_table.h"
#include "common/base/assert.h"
#include "tests/support/test_main.h"

static struct client_table *table;
static int64_t now_ms;
static int64_t sent_bytes;

static int setup(void **state)
{
    (void)state;
    table = client_table_new();
    now_ms = 1000;
    sent_bytes = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    assert_int_equal(client_table_total(table).bytes_in, sent_bytes);
    client_table_free(table);
    return 0;
}

/* Produces to one partition over a connection of its own. */
static void produce(const char *user, const char *client_id, int32_t partition, int64_t bytes)
{
    static const struct uuid topic = {{1, 2, 3}};
    struct client_binding connection = {0};
    client_bind(table, &connection, user, "10.0.0.7", wire_str(client_id), now_ms);
    client_count_request(&connection.ref, bytes, false, now_ms);
    client_count_transfer(&connection.ref, &topic, partition,
                          (struct client_transfer){.bytes_in = bytes, .records_in = 1}, now_ms);
    client_unbind(&connection, now_ms);
    sent_bytes += bytes;
}

static const char *numbered(int number)
{
    static char name[32];
    snprintf(name, sizeof name, "name-%d", number);
    return name;
}

static int count_entries(const struct heavy_hitters *entries)
{
    int count = 0;
    for (uint32_t position = 0; heavy_hitters_next(entries, &position) != NULL;) {
        count++;
    }
    return count;
}

/* A NULL client id selects the user's shared entry. */
static const struct client_entry *find(const char *user, const char *client_id)
{
    uint32_t position = 0;
    for (const struct client_entry *c;
         (c = (const void *)heavy_hitters_next(&table->clients, &position)) != NULL;) {
        if (strcmp(c->user, user) == 0 && c->is_shared == (client_id == NULL) &&
            (c->is_shared || strcmp(c->client_id, client_id) == 0)) {
            return c;
        }
    }
    return NULL;
}

static const struct client_entry *get(const char *user, const char *client_id)
{
    const struct client_entry *c = find(user, client_id);
    ASSERT(c != NULL);
    return c;
}

static int64_t partition_bytes(const struct client_entry *client, int32_t partition)
{
    uint32_t position = 0;
    for (const struct client_partition *p;
         (p = (const void *)heavy_hitters_next(&table->partitions, &position)) != NULL;) {
        if (p->client_entry_id == client->base.id && p->partition == partition) {
            return p->counters.bytes_in;
        }
    }
    return 0;
}

static void test_invented_ids_hide_neither_others_nor_their_tenant(void **state)
{
    (void)state;
    enum { IDS = 20000, BYTES = 100000 };
    produce("alice", "early", 0, 10);
    for (int i = 0; i < IDS; i++, now_ms++) {
        produce("mallory", numbered(i), i, BYTES);
    }
    produce("bob", "late", 0, 10);
    assert_in_range(count_entries(&table->clients), 100, CLIENT_TABLE_CLIENTS / 2 + 3);
    assert_int_equal(partition_bytes(get("alice", "early"), 0), 10);
    assert_int_equal(partition_bytes(get("bob", "late"), 0), 10);
    assert_true(get("mallory", NULL)->counters.bytes_in > (int64_t)IDS * BYTES * 9 / 10);
    assert_int_equal(client_table_total(table).connections_opened, IDS + 2);
}

/* The heavy clients come last, when the table is full, and never keep a connection. */
static void test_heavy_clients_enter_a_full_table(void **state)
{
    (void)state;
    enum { LIGHT = 3 * CLIENT_TABLE_CLIENTS, HEAVY = 200, ROUNDS = 50, BYTES = 50000 };
    for (int i = 0; i < LIGHT; i++) {
        produce(numbered(i), "light", 0, 100);
    }
    for (int round = 0; round < ROUNDS; round++, now_ms += 100) {
        for (int i = 0; i < HEAVY; i++) {
            produce(numbered(i), "heavy", 0, BYTES);
            produce(numbered((round * HEAVY + i) % LIGHT), "light", 0, 100);
        }
    }
    assert_int_equal(count_entries(&table->clients), CLIENT_TABLE_CLIENTS);
    for (int i = 0; i < HEAVY; i++) {
        const struct client_entry *c = get(numbered(i), "heavy");
        assert_in_range(c->counters.bytes_in, BYTES * ROUNDS * 2 / 3, BYTES * ROUNDS);
    }
}

static void test_many_partitions_do_not_hide_a_hot_one(void **state)
{
    (void)state;
    enum { PARTITIONS = 3 * CLIENT_TABLE_PARTITIONS, HOT = PARTITIONS };
    for (int i = 0; i < 2 * PARTITIONS; i++) {
        produce("mirror", "m", i % PARTITIONS, 1000);
        if (i >= PARTITIONS && i % 100 == 0) {
            produce("mirror", "m", HOT, 1000);
        }
    }
    produce("alice", "a", 0, 10);
    assert_in_range(count_entries(&table->partitions), 100, CLIENT_TABLE_PARTITIONS / 2 + 1);
    assert_true(partition_bytes(get("mirror", "m"), HOT) > 1000 * (PARTITIONS / 100) * 9 / 10);
    assert_int_equal(partition_bytes(get("alice", "a"), 0), 10);
}

static void test_a_replaced_entry_is_not_charged(void **state)
{
    (void)state;
    struct client_binding idle = {0};
    client_bind(table, &idle, "alice", "10.0.0.7", wire_str("idle"), now_ms);
    struct client_ref delayed = idle.ref;
    now_ms += 100 * HEAVY_HITTER_HALF_LIFE_MS;
    for (int i = 0; i < 3 * CLIENT_TABLE_CLIENTS; i++) {
        produce(numbered(i), "new", 0, 100);
    }
    assert_null(find("alice", "idle"));
    client_count_response(&delayed, 77, now_ms);
    client_unbind(&idle, now_ms);
    assert_int_equal(delayed.entry->counters.bytes_out, 0);
    assert_int_equal(delayed.entry->connections, 0);
    assert_int_equal(client_table_total(table).bytes_out, 77);
}

static void test_long_names_are_truncated_between_characters(void **state)
{
    (void)state;
    char name[2 * CLIENT_NAME_BYTES + 1] = "";
    for (int i = 0; i < 2 * CLIENT_NAME_BYTES; i += 2) {
        memcpy(name + i, "\xc3\xa9", 2);
    }
    produce("alice", name, 0, 10);
    name[CLIENT_NAME_BYTES - 2] = '\0';
    assert_true(get("alice", name)->is_truncated);
}

/* Fetches ten records, and returns the client's entry for the partition. */
static const struct client_partition *fetch(int64_t connection, int64_t offset, int64_t after_ms)
{
    static const struct uuid topic = {{1, 2, 3}};
    struct client_binding binding = {0};
    now_ms += after_ms;
    client_bind(table, &binding, "alice", "10.0.0.7", wire_str("rdkafka"), now_ms);
    client_count_transfer(&binding.ref, &topic, 0,
                          (struct client_transfer){.bytes_out = 100,
                                                   .next_offset = offset + 10,
                                                   .fetch_offset = offset,
                                                   .connected_ms = connection},
                          now_ms);
    client_unbind(&binding, now_ms);
    return (const struct client_partition *)heavy_hitters_next(&table->partitions, &(uint32_t){0});
}

static void test_a_fetch_of_earlier_records_is_a_jump(UNUSED void **state)
{
    assert_int_equal(fetch(1, 990, 0)->jump.from_offset, 0);
    assert_int_equal(fetch(1, 1000, 1000)->jump.from_offset, 0);
    const struct fetch_jump *jump = &fetch(1, 0, 1000)->jump;
    int64_t jumped_ms = now_ms;
    assert_true(jump->from_offset == 1010 && jump->to_offset == 0 && !jump->is_new_connection);
    /* A consumer that pauses a partition fetches some records twice. That is the same jump. */
    fetch(1, 10, 1000);
    fetch(1, 15, 300000);
    assert_true(jump->first_ms == jumped_ms && jump->last_ms == now_ms && jump->to_offset == 15);
    /* It is remembered after the consumer has caught up, until the next one. */
    fetch(1, 2000, 1000);
    assert_int_equal(jump->first_ms, jumped_ms);
    fetch(2, 500, 300000);
    assert_true(jump->first_ms == now_ms && jump->is_new_connection);
}

static void test_two_consumers_with_one_name_make_no_lasting_jump(UNUSED void **state)
{
    for (int i = 0; i < 5; i++) {
        assert_int_equal(fetch(1, 1000 + 10 * i, 1000)->jump.from_offset, 0);
        const struct fetch_jump *jump = &fetch(2, 10 * i, 1000)->jump;
        assert_true(jump->first_ms == now_ms && jump->is_new_connection);
    }
}

TEST_MAIN()
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_invented_ids_hide_neither_others_nor_their_tenant),
                                       TEST(test_heavy_clients_enter_a_full_table),
                                       TEST(test_many_partitions_do_not_hide_a_hot_one),
                                       TEST(test_a_replaced_entry_is_not_charged),
                                       TEST(test_a_fetch_of_earlier_records_is_a_jump),
                                       TEST(test_two_consumers_with_one_name_make_no_lasting_jump),
                                       TEST(test_long_names_are_truncated_between_characters)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
