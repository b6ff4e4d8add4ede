/* Tests the clients from a broker's response to the screen and the recording, and the key sample.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/mem.h"
#include "common/wire/messages/describe_statistics.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/client_tracker.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/text/causes.h"
#include "console/features/partitions/screens.h"
#include "console/features/records/records.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

enum { MAX_CLIENTS = 1500, MIB = 1 << 20 };

/* A broker on which each client has constant rates and writes to orders-0. */
struct fake_broker {
    int64_t incarnation;
    int64_t unlisted_requests_per_s;
    int count;
    struct fake_client {
        const char *user;
        const char *client_id;
        int64_t requests_per_s;
        int64_t bytes_per_s;
        int64_t created_s;
        bool is_node;
    } clients[MAX_CLIENTS];
};

static struct client_tracker tracker;
static struct fake_broker brokers[2];
static struct arena arena;

static int setup(void **state)
{
    memset(brokers, 0, sizeof brokers);
    return start(state);
}

static int teardown(void **state)
{
    client_tracker_free(&tracker);
    arena_free(&arena);
    return stop(state);
}

static struct fake_client *add(int32_t broker, const char *user, const char *client_id,
                               int64_t requests_per_s, int64_t bytes_per_s)
{
    struct fake_broker *b = &brokers[broker - 1];
    b->clients[b->count] =
        (struct fake_client){user, client_id, requests_per_s, bytes_per_s, 0, false};
    return &b->clients[b->count++];
}

static void respond(int32_t broker, int64_t uptime_s)
{
    const struct fake_broker *b = &brokers[broker - 1];
    struct describe_statistics_response_client_section s = {
        .uptime_ms = 1000 * uptime_s,
        .total.requests = b->unlisted_requests_per_s * uptime_s,
        .clients = {arena_array(&arena, MAX_CLIENTS, sizeof *s.clients.items), b->count},
        .partitions = {arena_array(&arena, MAX_CLIENTS, sizeof *s.partitions.items), b->count}};
    for (int i = 0; i < b->count; i++) {
        const struct fake_client *c = &b->clients[i];
        int64_t age_s = uptime_s - c->created_s;
        s.clients.items[i] = (struct describe_statistics_response_client){
            .slot = i,
            .entry_id = 1 + i + c->created_s * MAX_CLIENTS,
            .created_ms = 1000 * c->created_s,
            .active_ms = s.uptime_ms,
            .user = wire_str(c->user),
            .host = wire_str("10.0.0.7"),
            .client_id = wire_str(c->client_id),
            .is_node = c->is_node,
            .connections = 1,
            .counters = {.requests = c->requests_per_s * age_s,
                         .bytes_in = c->bytes_per_s * age_s,
                         .records_in = c->requests_per_s * age_s}};
        s.partitions.items[i] = (struct describe_statistics_response_client_partition){
            .slot = i,
            .entry_id = s.clients.items[i].entry_id,
            .created_ms = 1000 * c->created_s,
            .active_ms = s.uptime_ms,
            .client_slot = i,
            .client_entry_id = s.clients.items[i].entry_id,
            .topic = wire_str("orders"),
            .bytes_in = c->bytes_per_s * age_s,
            .records_in = c->requests_per_s * age_s};
        s.total.requests += c->requests_per_s * age_s;
        s.total.bytes_in += c->bytes_per_s * age_s;
    }
    client_tracker_apply(
        &tracker, broker,
        &(struct describe_statistics_response){.incarnation = b->incarnation, .clients = &s},
        FIXTURE_NOW_MS);
}

/* Polls both brokers, and shows the result. */
static const struct model_clients *poll_at(int64_t uptime_s)
{
    struct model *draft = model_copy(model);
    for (int32_t id = 1; id <= 2; id++) {
        respond(id, uptime_s);
        model_find_broker(draft, id)->reports_statistics = true;
    }
    client_tracker_publish(&tracker, draft);
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
    return clients_of(ui.model);
}

static const struct model_clients *poll_twice(void)
{
    client_tracker_free(&tracker);
    poll_at(100);
    return poll_at(102);
}

static void test_rates_are_merged_across_brokers(void **state)
{
    (void)state;
    add(1, "bob", "small", 1, 100);
    add(1, "alice", "shop", 10, 1000);
    add(2, "alice", "shop", 20, 2000);
    brokers[0].unlisted_requests_per_s = 7;
    assert_false(model_known(poll_at(100)->items[0].rates.milli[CLIENT_REQUESTS]));
    for (int64_t s = 102; s < 120; s += 2) {
        const struct model_clients *all = poll_at(s);
        const struct model_client *shop = &all->items[0];
        assert_int_equal(all->count, 2);
        assert_string_equal(shop->client_id, "shop");
        assert_int_equal(shop->connections, 2);
        assert_int_equal(shop->rates.milli[CLIENT_REQUESTS], 30000);
        assert_int_equal(shop->partition_count, 1);
        assert_int_equal(shop->partitions[0].rates.milli[CLIENT_BYTES_IN], 3000000);
        assert_int_equal(all->omitted.milli[CLIENT_REQUESTS], 7000);
    }
    assert_int_equal(client_tracker_since_ms(&tracker, 1), 118000);
    keys(":clients\n");
    assert_true(shows("not listed"));
}

static void test_a_new_client_counts_in_full_and_a_restart_starts_over(void **state)
{
    (void)state;
    poll_at(100);
    add(1, "alice", "brief", 10, 0)->created_s = 101;
    assert_int_equal(poll_at(102)->items[0].rates.milli[CLIENT_REQUESTS], 5000);
    brokers[0].incarnation++;
    assert_int_equal(poll_at(200)->count, 0);
    assert_int_equal(client_tracker_since_ms(&tracker, 1), 0);
    poll_at(202);
    assert_int_equal(poll_at(204)->items[0].rates.milli[CLIENT_REQUESTS], 10000);
}

static int count_causes(enum model_reason_id reason, const char *part)
{
    static struct model_cause causes[MODEL_MAX_CAUSES];
    char text[TEXT_MAX];
    int count = 0;
    for (int i = model_causes(ui.model, causes); i-- > 0;) {
        count +=
            causes[i].reason == reason && strstr(model_cause_text(&causes[i], text), part) != NULL;
    }
    return count;
}

static void test_floods(void **state)
{
    (void)state;
    struct fake_client *crawler = add(1, "alice", "crawler", 5000, 0);
    add(1, "broker", "barnabasd", 50000, 0)->is_node = true;
    assert_int_equal(poll_twice()->flood_count, 0); /* It has the broker to itself. */
    struct fake_client *other = add(1, "bob", "shop", 100, 0);
    assert_string_equal(poll_twice()->floods[0].client_id, "crawler");
    assert_int_equal(clients_flooding(ui.model, 1)->percent, 98);
    assert_null(clients_flooding(ui.model, 2));
    assert_int_equal(ui.model->counted[MODEL_REASON_FLOODING], 1);
    assert_int_equal(
        count_causes(MODEL_REASON_FLOODING, "client crawler (alice at 10.0.0.7) floods"), 1);
    struct model *slow = model_copy(ui.model);
    broker_status_set(slow, model_find_broker(slow, 1))->slowness[SLOW_RESPONSES] =
        (struct slowness){.is_reported = true, .worst_ms = 2000};
    model_find_broker(slow, 1)->dir_count = 0; /* A full disk would be the more basic fault. */
    model_freeze(slow);
    ui_show(&ui, slow);
    model_unref(slow);
    assert_int_equal(count_causes(MODEL_REASON_SLOW_BROKER, "flooded by client crawler"), 1);
    other->requests_per_s = 4000;
    assert_int_equal(poll_twice()->flood_count, 0);
    other->requests_per_s = 1;
    crawler->requests_per_s = CLIENT_FLOOD_REQUESTS_PER_S - 1;
    assert_int_equal(poll_twice()->flood_count, 0);

    /* A tenant cannot avoid the verdict by dividing its load among client ids. */
    for (int i = 0; i < 30; i++) {
        add(1, "mallory", arena_printf(&arena, "id-%d", i), 1, MIB);
    }
    const struct client_flood *flood = poll_twice()->floods;
    assert_string_equal(flood->user, "mallory");
    assert_null(flood->client_id);
    assert_int_equal(flood->measure, CLIENT_BYTES_IN);
}

static void test_the_remedy_of_a_flood_is_safe_to_paste(void **state)
{
    (void)state;
    struct fake_client *crawler = add(1, "alice", "price crawler", 5000, 0);
    add(1, "bob", "shop", 100, 0);
    poll_twice();
    struct model_cause cause = {0};
    clients_describe_floods(ui.model, &cause);
    assert_string_equal(cause.remedy,
                        ": press = on it in Clients, or run: barnabas quota alter user=alice "
                        "client=price%20crawler request=LIMIT");
    crawler->client_id = "a'b\"";
    poll_twice();
    cause.remedy[0] = '\0';
    clients_describe_floods(ui.model, &cause);
    assert_non_null(strstr(cause.remedy, " client=a%27b%22 "));
    const char *truncated = memset(arena_alloc(&arena, 301), 'x', 300);
    const char *ids[] = {"a;b", "$(a)", "`a`", "a|b", "a&b", "a>b", "a\\b", "a?", truncated};
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        crawler->client_id = ids[i];
        poll_twice();
        cause.remedy[0] = '\0';
        clients_describe_floods(ui.model, &cause);
        assert_string_equal(cause.remedy, ": press = on it in Clients");
    }
}

static const struct model *round_trip(const struct model *m, struct bytes *encoded)
{
    const struct model *decoded = NULL;
    recording_encode(m, encoded);
    assert_int_equal(recording_decode(encoded->data, encoded->size, &decoded), ERR_NONE);
    return decoded;
}

static void test_snapshots_and_recordings_keep_the_busiest(void **state)
{
    (void)state;
    int64_t total_milli = 0;
    for (int i = 1; i <= MAX_CLIENTS; i++) {
        add(1, "secret-user", arena_printf(&arena, "secret-%d", i), i, i);
        total_milli += 1000 * (int64_t)i;
    }
    add(2, "secret-user", "secret-flood", 0, 30 * MIB);
    add(2, "secret-user", "secret-victim", 0, 1);
    assert_int_equal(poll_twice()->count, CLIENTS_MAX);
    struct bytes encoded = {0};
    const struct model *decoded = round_trip(ui.model, &encoded);
    const struct model_clients *all = clients_of(decoded);
    assert_int_equal(all->count, CLIENTS_RECORDED_MAX);
    assert_int_equal(all->count + all->omitted_count, MAX_CLIENTS + 2);
    assert_string_equal(all->items[1].key, clients_of(ui.model)->items[1].key);
    assert_string_equal(all->floods[0].client_id, "secret-flood");
    for (int i = 0; i < all->count; i++) {
        total_milli -= all->items[i].rates.milli[CLIENT_REQUESTS];
    }
    assert_int_equal(all->omitted.milli[CLIENT_REQUESTS], total_milli);
    const struct model_clients *few = clients_copy(&arena, all, 10, 2);
    assert_int_equal(few->items[1].partition_count, 1);
    assert_int_equal(few->items[2].partition_count, 0);
    assert_int_equal(client_unlisted_rates(&few->items[2]).milli[CLIENT_RECORDS_IN],
                     1000 * (MAX_CLIENTS - 1));
    model_unref(decoded);
    bytes_free(&encoded);

    const struct model *redacted = redact(ui.model, (uint8_t[REDACT_SALT_BYTES]){1});
    decoded = round_trip(redacted, &encoded);
    assert_true(client_is_flooding(decoded, &clients_of(decoded)->items[0]));
    for (const char *const *name = (const char *const[]){"secret", "10.0.0.7", "orders", NULL};
         *name != NULL; name++) {
        assert_null(memmem(encoded.data, encoded.size, *name, strlen(*name)));
    }
    model_unref(decoded);
    model_unref(redacted);
    bytes_free(&encoded);
}

static void test_the_quota_key_quotes_hostile_names(void **state)
{
    (void)state;
    add(1, "User:a b", "* produce=1\x1b[2J", 10, 1000);
    poll_twice();
    keys(":clients\n");
    assert_false(shows("\x1b"));
    keys("=");
    assert_string_equal(ui.prompt.text,
                        "quota alter user=User%3Aa%20b client=%2A%20produce=1%1B[2J produce=");
    keys("\x1b");

    char *name = memset(arena_alloc(&arena, 1001), 'x', 1000);
    brokers[0].clients[0].client_id = name;
    poll_twice();
    keys("=");
    assert_false(ui.prompt.open);
    assert_true(shows("too long"));
}

static void test_printed_list_with_misleading_ids(void **state)
{
    (void)state;
    char *long_id = memset(arena_alloc(&arena, 251), 'x', 250);
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    add(1, "alice", long_id, 30, 1000);
    add(1, "alice", "(other ids)", 20, 1000);
    add(1, "alice", NULL, 10, 1000);
    poll_twice();
    keys(":clients\n");
    table_print(&ui_view(&ui)->table, to);
    fclose(to);
    assert_non_null(strstr(text, long_id));
    assert_non_null(strstr(text, "\n\"(other ids)\"   app "));
    assert_non_null(strstr(text, "\n(other ids)     app "));
    free(text);
}

static void test_a_partition_shows_its_writers_keys_and_replicas(void **state)
{
    (void)state;
    add(1, "alice", "shop", 10, 1000);
    poll_twice();
    keys("4/^orders-0\ng\n");
    struct view *v = ui_view(&ui);
    assert_ptr_equal(v->ops, &view_partition);
    assert_true(shows("writer") && shows("shop") && shows("Replicas of orders-0"));
    struct key_sample sample = {0};
    for (int i = 0; i < 2 * KEY_SAMPLE_OFFSETS; i++) {
        const char *key = i % 10 == 9 ? "hot\x1b" : arena_printf(&arena, "cold-%d", i);
        key_sample_add(&sample, &(struct message){.key.raw = message_text_bytes(key),
                                                  .producer_id = 70 + i % 2});
    }
    struct key_summary *summary = v->state = mem_alloc(sizeof *summary);
    key_sample_finish(&sample, summary);
    assert_int_equal(summary->records, KEY_SAMPLE_OFFSETS);
    assert_int_equal(summary->keys.distinct, KEY_SAMPLE_OFFSETS * 9 / 10 + 1);
    assert_string_equal(summary->keys.top[0].label, "0x686f741b");
    assert_true(shows("10.0%"));

    /* Apache Kafka reports no clients. */
    ui_show(&ui, model);
    assert_true(shows("does not report its clients") && shows("producer 70"));
    keys(":clients\n");
    assert_true(shows("members of consumer groups"));
    assert_true(ui_view(&ui)->table.row_count > 0);
}

static int run(const char *name)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_rates_are_merged_across_brokers),
        TEST(test_a_new_client_counts_in_full_and_a_restart_starts_over),
        TEST(test_floods),
        TEST(test_the_remedy_of_a_flood_is_safe_to_paste),
        TEST(test_snapshots_and_recordings_keep_the_busiest),
        TEST(test_the_quota_key_quotes_hostile_names),
        TEST(test_printed_list_with_misleading_ids),
        TEST(test_a_partition_shows_its_writers_keys_and_replicas)};
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
