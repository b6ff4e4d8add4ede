/* Tests when an event loop counts as full, and how its time is divided among clients and topics. */
#include "broker/metrics/counters.h"
#include "broker/metrics/loop_profile.h"
#include "broker/server/self_check.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/fetch.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { SECOND_US = 1000000, PERIOD_US = LOOP_SAMPLE_MS * 1000 };

static void test_verdicts(UNUSED void **state)
{
    static const struct {
        const char *name;
        bool is_full;
        struct phase {
            int seconds, cpu_percent, wait_percent;
        } phases[4];
    } cases[] = {
        {"idle", false, {{600, 1, 0}}},
        {"many small syncs", false, {{600, 63, 16}}},
        {"too short", false, {{25, 100, 0}}},
        {"a burst", false, {{60, 20, 0}, {20, 100, 0}, {5, 20, 0}}},
        {"repeated bursts", false, {{20, 100, 0}, {10, 10, 0}, {20, 100, 0}}},
        {"an overloaded host", false, {{600, 25, 75}}},
        {"full", true, {{30, 85, 0}}},
        {"full on a shared core", true, {{30, 50, 45}}},
        {"a short dip", true, {{30, 95, 0}, {5, 50, 0}, {5, 95, 0}}},
        {"a little relief", true, {{30, 95, 0}, {600, 72, 0}}},
        {"relief", false, {{600, 95, 0}, {10, 65, 0}}},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct loop_monitor monitor = {0};
        /* The work of the start precedes the first sample. */
        struct loop_times sample = {100 * SECOND_US, 99 * SECOND_US, 0};
        loop_monitor_add(&monitor, sample);
        FOR_EACH(phase, c->phases, ARRAY_LENGTH(c->phases)) {
            for (int ms = 0; ms < phase->seconds * 1000; ms += LOOP_SAMPLE_MS) {
                bool was_profiled = monitor.may_be_full;
                sample.elapsed_us += PERIOD_US;
                sample.cpu_us += PERIOD_US / 100 * phase->cpu_percent;
                sample.core_wait_us += PERIOD_US / 100 * phase->wait_percent;
                loop_monitor_add(&monitor, sample);
                assert_true(was_profiled || !monitor.is_full);
            }
        }
        if (monitor.is_full != c->is_full) {
            fail_msg("wrong verdict for \"%s\"", c->name);
        }
    }
}

static struct client_table *clients;
static struct loop_profile *profile;
static struct loop_shares shares;

static int begin_profile(UNUSED void **state)
{
    clients = client_table_new();
    profile = loop_profile_new(1);
    return 0;
}

static int end_profile(UNUSED void **state)
{
    loop_profile_free(profile);
    client_table_free(clients);
    return 0;
}

/* Equal requests. Each character of `topics` stands for a partition of the topic with that id. */
struct load {
    const char *client_id; /* NULL for a follower. */
    int16_t api_key;
    int count;
    int turns_us;
    const char *topics;
    int bytes;
    const char *host;
    const char *user;
};

static void add_load(struct load load)
{
    struct client_binding binding = {0};
    client_bind(clients, &binding, load.user != NULL ? load.user : "alice",
                load.host != NULL ? load.host : "10.0.0.1", wire_str(load.client_id), 0);
    for (int i = 0; i < load.count; i++) {
        struct loop_request request = {binding.ref, load.api_key, load.client_id == NULL,
                                       load.turns_us, .bytes = load.bytes};
        for (const char *topic = load.topics; *topic != '\0'; topic++) {
            loop_profile_offer_topic(profile, &request.topic, &(struct uuid){{(uint8_t)*topic}});
        }
        loop_profile_add_request(profile, &request);
    }
}
#define LOAD(...) add_load((struct load){.client_id = __VA_ARGS__})

/* Divides one second of a full loop, and lists the shares. */
static const char *divide(void)
{
    static const char *const kinds[] = {"topic ",  "",       "ids like ", "followers",
                                        "copying", "logins", "other"};
    static char text[512];
    int at = 0;
    loop_profile_divide(profile, (struct loop_times){SECOND_US, SECOND_US, 0}, 0, &shares);
    FOR_EACH(s, shares.items, shares.count) {
        at += snprintf(text + at, sizeof text - (size_t)at, "%s%s%s%s %d", at > 0 ? ", " : "",
                       kinds[s->kind], s->client_id, (const char *)s->topic_id.bytes, s->percent);
    }
    return text;
}

/* The producer's own turns take less than the Metadata requests, and `bulk` has 40 times its bytes.
 */
static void test_producers_pay_for_their_replication(UNUSED void **state)
{
    LOAD("tiny", WIRE_PRODUCE, 5000, 30, "aaaaaaaaaa", .bytes = 1000);
    LOAD("bulk", WIRE_PRODUCE, 200, 50, "b", .bytes = 1000000);
    LOAD("lister", WIRE_METADATA, 100, 2400, "", .bytes = 1000);
    LOAD(NULL, WIRE_FETCH, 2000, 200, "aaa", .bytes = 1000);
    LOAD(NULL, WIRE_FETCH, 2000, 100, "", .bytes = 100); /* Acknowledgements. */
    assert_string_equal(divide(), "tiny 75, topic a 75, lister 24");
    assert_int_equal(shares.items[0].per_second, 50000);
    assert_int_equal(shares.items[0].mean_bytes, 100);
}

static void test_producers_do_not_pay_for_commits(UNUSED void **state)
{
    LOAD("light", WIRE_PRODUCE, 10, 20, "a", .bytes = 100);
    LOAD("committer", WIRE_OFFSET_COMMIT, 20000, 30, "", .bytes = 100);
    LOAD(NULL, WIRE_FETCH, 4000, 100, "o", .bytes = 1000);
    assert_string_equal(divide(), "committer 60, topic o 40, followers 40");
}

static void test_a_request_is_divided_by_its_partitions(UNUSED void **state)
{
    LOAD("poller", WIRE_FETCH, 100000, 10, "aaaaaabbbc", .bytes = 0);
    assert_string_equal(divide(), "poller 100, topic a 60, topic b 30, topic c 10");
}

static void test_light_clients_are_added_up(UNUSED void **state)
{
    for (int i = 0; i < 300; i++) {
        char name[32];
        snprintf(name, sizeof name, "n%d", i);
        LOAD(name, WIRE_METADATA, i == 7 ? 21 : 20, 100, "", .bytes = 0);
        LOAD("fleet", WIRE_FETCH, 10, 133, "", .host = name);
    }
    assert_string_equal(divide(), "ids like n7 60, fleet 40");
    assert_int_equal(shares.items[0].client_count, 300);
    assert_int_equal(shares.items[1].client_count, 300);
}

/* On a secured cluster, each application has a user of its own. */
static void test_light_users_are_added_up(UNUSED void **state)
{
    for (int i = 0; i < 30; i++) {
        char name[32];
        snprintf(name, sizeof name, "n%d", i);
        LOAD(name, WIRE_METADATA, i == 7 ? 201 : 200, 100, "", .user = name);
        LOAD(name, WIRE_FETCH, i == 3 ? 101 : 100, 133, "", .user = name);
    }
    assert_string_equal(divide(), "ids like n7 60, ids like n3 40");
    assert_int_equal(shares.items[0].client_count, 30);
    assert_string_equal(shares.items[0].user, "");
}

/* TLS handshakes, for example, run between the turns. */
static void test_a_bystander_is_not_blamed(UNUSED void **state)
{
    LOAD("light", WIRE_PRODUCE, 500, 10, "a", .bytes = 100);
    assert_string_equal(divide(), "other 97");
}

static void test_a_follower_names_its_topics(UNUSED void **state)
{
    for (int i = 0; i < 50000; i++) {
        loop_profile_add_copy(profile, &(struct uuid){{i % 4 == 0 ? 'b' : 'a'}}, 200);
    }
    assert_string_equal(divide(), "copying 100, topic a 75, topic b 25");
}

/* The simulator has no CPU clock, and counts each turn as 50 microseconds. */
static struct env *clock_env;
static int cpu_percent;

static struct process_facts inspect(UNUSED void *ctx)
{
    return (struct process_facts){.loop_cpu_us = env_now_ms(clock_env) * 10 * cpu_percent};
}

static struct disk_counters read_disk(UNUSED uint64_t volume_id)
{
    return (struct disk_counters){0};
}

static const struct describe_statistics_response_condition *
ask(struct one_broker *b, const char *user, struct arena *arena)
{
    struct raw_conn *c = raw_conn_new_as(b, 9092, user);
    struct describe_statistics_request request = {.sections = STATISTICS_BROKER};
    const struct describe_statistics_response *r =
        raw_conn_call(c, WIRE_DESCRIBE_STATISTICS, 0, &request, arena);
    raw_conn_free(c);
    return ARRAY_FIND(found, r->broker->conditions.items, r->broker->conditions.count,
                      wire_str_is(found->key, "event_loop_full"));
}

/* Returns the shares of the running profile, if the loop had been busy for `busy_us`. */
static const struct loop_share *find_share(struct one_broker *b, enum loop_share_kind kind,
                                           int64_t busy_us)
{
    loop_profile_divide(b->broker->env->counters->loop_profile,
                        (struct loop_times){PERIOD_US, busy_us, 0}, 0, &shares);
    return ARRAY_FIND(share, shares.items, shares.count, share->kind == kind);
}

static void start_check(struct one_broker *b)
{
    clock_env = b->broker->env;
    cpu_percent = 95;
    self_check_start(b->broker, inspect, read_disk);
}

static void test_replication_is_measured(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    struct uuid id = brokers_create_topic(t, "t");
    int32_t leader_id = brokers_leader(t, "t");
    struct one_broker *leader = brokers_get(t, leader_id);
    struct one_broker *follower = brokers_get(t, leader_id % 3 + 1);
    start_check(leader);
    self_check_start(follower->broker, inspect, read_disk);
    brokers_run(t, 2 * LOOP_SAMPLE_MS + 100);
    brokers_produce(t, "t", 50);
    /* A request's own turn takes 50, and the turns for two followers at least twice as much. */
    const struct loop_share *producer = find_share(leader, LOOP_SHARE_CLIENT, 50 * 1000);
    assert_true(producer != NULL && producer->api_key == WIRE_PRODUCE);
    assert_in_range(producer->percent, 25, 100);
    assert_null(find_share(leader, LOOP_SHARE_FOLLOWERS, 50 * 1000));
    assert_memory_equal(&find_share(leader, LOOP_SHARE_TOPIC, 50 * 1000)->topic_id, &id, sizeof id);
    assert_non_null(find_share(follower, LOOP_SHARE_COPYING, 20 * 1000));
    assert_memory_equal(&find_share(follower, LOOP_SHARE_TOPIC, 20 * 1000)->topic_id, &id,
                        sizeof id);
    three_brokers_free(t);
}

static void test_the_report(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct one_broker *b = one_broker_new(
        1, (const char *[]){
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "super.users=User:ANONYMOUS;User:alice", NULL});
    struct raw_conn *c = raw_conn_new_as(b, 9092, "alice");
    struct create_acls_request_creation acl = {ACL_CLUSTER,   wire_str("kafka-cluster"),
                                               ACL_LITERAL,   wire_str("User:bob"),
                                               wire_str("*"), ACL_DESCRIBE,
                                               ACL_ALLOW};
    raw_conn_call(c, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    start_check(b);
    int64_t full_ms = env_now_ms(clock_env) + LOOP_ENTER_SAMPLES * LOOP_SAMPLE_MS;
    assert_null(clock_env->counters->loop_profile);
    one_broker_run(b, (LOOP_ENTER_SAMPLES - 1) * LOOP_SAMPLE_MS + 100);
    assert_null(ask(b, "alice", &arena));
    struct raw_conn *pollers[50];
    FOR_EACH_MUTABLE(poller, pollers, ARRAY_LENGTH(pollers)) {
        *poller = raw_conn_new_as(b, 9092, "alice");
        (*poller)->client_id = "poller";
    }
    FOR_EACH(poller, pollers, ARRAY_LENGTH(pollers)) {
        for (int i = 0; i < 100; i++) {
            raw_conn_send(*poller, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 0, 0));
        }
    }
    assert_true(env_now_ms(clock_env) < full_ms);
    one_broker_run(b, (int)(full_ms - env_now_ms(clock_env)) + 100);

    const struct describe_statistics_response_condition *full = ask(b, "alice", &arena);
    assert_true(full != NULL && wire_str_is(full->detail, "95% busy"));
    assert_int_equal(full->shares.count, 3);
    const struct describe_statistics_response_loop_share *s = full->shares.items;
    assert_int_equal(s[0].kind, LOOP_SHARE_OTHER);
    assert_true(wire_str_is(s[1].name, "poller") && wire_str_is(s[1].user, "alice"));
    assert_true(s[1].api_key == WIRE_FETCH && s[1].per_second == 1000);
    assert_true(s[2].kind == LOOP_SHARE_TOPIC && wire_str_is(s[2].name, "t"));
    assert_int_equal(ask(b, "bob", &arena)->shares.count, 2); /* He may not describe the topic. */

    cpu_percent = 0;
    one_broker_run(b, 2 * LOOP_SAMPLE_MS);
    assert_null(ask(b, "alice", &arena));
    assert_null(clock_env->counters->loop_profile);
    FOR_EACH(poller, pollers, ARRAY_LENGTH(pollers)) {
        raw_conn_free(*poller);
    }
    raw_conn_free(c);
    one_broker_free(b);
}

TEST_MAIN()
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin_profile, end_profile)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_verdicts),
        TEST(test_producers_pay_for_their_replication),
        TEST(test_producers_do_not_pay_for_commits),
        TEST(test_a_request_is_divided_by_its_partitions),
        TEST(test_light_clients_are_added_up),
        TEST(test_light_users_are_added_up),
        TEST(test_a_bystander_is_not_blamed),
        TEST(test_a_follower_names_its_topics),
        cmocka_unit_test(test_replication_is_measured),
        cmocka_unit_test(test_the_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
