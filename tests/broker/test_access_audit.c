/* Tests the audit of logins, denials, reads and writes. The levels are those of
 * kafka.authorizer.logger in Apache Kafka 4.4.0: denials at INFO, allowed operations at DEBUG, and
 * neither at WARN. The lines are those of audit.md. */
#include "broker/env/audit.h"
#include "broker/history/node_history.h"
#include "broker/security/access_audit.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_history.h"
#include "common/wire/messages/describe_set_aside.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/purge_set_aside.h"
#include "common/wire/messages/read_set_aside.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/support/test_main.h"

#define AUTHORIZER  "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
#define SUPER_USERS "super.users=User:ANONYMOUS;User:ann"
#define WHOLE_AUDIT "kafka.authorizer.logger=debug"

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS, BROKER_LOGGER = 8, SET = 0, DELETE = 1 };

static struct arena arena;
static struct bytes lines;

static void keep_line(UNUSED void *ctx, const struct logger_record *record)
{
    bytes_printf(&lines, "%s %s\n", logger_level_name(record->level), record->message);
}

static struct one_broker *capture(struct one_broker *b)
{
    b->broker->env->logger->sink = keep_line;
    b->broker->env->logger->level = LOGGER_INFO;
    lines.size = 0;
    bytes_printf(&lines, "%s", "");
    return b;
}

static int count_in(const char *all, const char *text)
{
    int count = 0;
    for (const char *at = all; (at = strstr(at, text)) != NULL; at++) {
        count++;
    }
    return count;
}

static void expect_in(const char *all, const char *text, int expected)
{
    if (count_in(all, text) != expected) {
        fprintf(stderr, "%.6000s\n", all);
        fail_msg("\"%s\" occurs %d times instead of %d", text, count_in(all, text), expected);
    }
}

static void expect(const char *text, int expected)
{
    expect_in((const char *)lines.data, text, expected);
}

/* A node that does nothing else passes hours quickly. */
static struct one_broker *quiet_broker_new(uint64_t seed, const char *setting)
{
    return capture(one_broker_new(
        seed, (const char *[]){AUTHORIZER, SUPER_USERS, "metadata.max.idle.interval.ms=0",
                               "connections.max.idle.ms=86400000", setting, NULL}));
}

static struct describe_history_response *describe(struct one_broker *b, const char *caller,
                                                  const char *principal)
{
    struct raw_conn *c = raw_conn_new_as(b, 9092, caller);
    struct describe_history_response *response =
        raw_conn_call(c, WIRE_DESCRIBE_HISTORY, 0,
                      &(struct describe_history_request){.principal = wire_str(principal)}, &arena);
    raw_conn_free(c);
    return response;
}

/* Returns the lines "KIND PRINCIPAL TEXT xCOUNT" of the newest page. */
static const char *events_of(struct one_broker *b, const char *principal)
{
    LOCAL_BYTES(text);
    bytes_printf(&text, "%s", "");
    const struct describe_history_response *page = describe(b, "ann", principal);
    FOR_EACH_ITEM(event, page->events) {
        bytes_printf(&text, "%s %s %s x%" PRId64 "\n", history_kind_info(event->kind)->name,
                     wire_str_dup(&arena, event->principal), wire_str_dup(&arena, event->text),
                     event->count);
    }
    return arena_strdup(&arena, (const char *)text.data);
}

static void write_record(struct raw_conn *c)
{
    raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 10), &arena);
}

static void read_records(struct raw_conn *c)
{
    raw_conn_call(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 0, 1), &arena);
}

static enum kafka_error alter_level(struct raw_conn *c, int8_t operation, const char *level)
{
    struct incremental_alter_configs_request_config config = {wire_str(ACCESS_AUDIT_LOGGER),
                                                              operation, wire_str(level)};
    struct incremental_alter_configs_request_resource resource = {
        BROKER_LOGGER, wire_str("1"), {&config, 1}};
    struct incremental_alter_configs_response *response = raw_conn_call(
        c, WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
        &(struct incremental_alter_configs_request){.resources = {&resource, 1}}, &arena);
    return response->responses.items[0].error_code;
}

static void test_levels_of_the_logger(UNUSED void **state)
{
    static const struct {
        const char *level; /* NULL deletes it, which leaves the default. */
        bool has_denials;
        bool has_uses;
    } cases[] = {{"WARN", false, false}, {"INFO", true, false},   {"DEBUG", true, true},
                 {"TRACE", true, true},  {"FATAL", false, false}, {NULL, true, false}};
    struct one_broker *b = quiet_broker_new(1, NULL);
    struct raw_conn *allowed = raw_conn_new_as(b, 9092, "ann");
    struct raw_conn *denied = raw_conn_new_as(b, 9092, "bob");
    FOR_EACH(test, cases, ARRAY_LENGTH(cases)) {
        access_audit_flush(b->broker->api.access_audit);
        capture(b);
        assert_int_equal(alter_level(allowed, test->level != NULL ? SET : DELETE, test->level),
                         KAFKA_NONE);
        expect("User:ann at 10.0.0.2 changed the level of kafka.authorizer.logger", 1);
        for (int i = 0; i < 3; i++) {
            write_record(allowed);
            read_records(allowed);
            read_records(denied);
        }
        expect("INFO audit: User:ann at 10.0.0.2 wrote to topic t\n", test->has_uses);
        expect("INFO audit: User:ann at 10.0.0.2 read topic t\n", test->has_uses);
        expect(
            "WARN audit: User:bob at 10.0.0.2 was denied Read on Topic:t (Fetch request): no ACL "
            "allows it\n",
            test->has_denials);
        expect("User:bob", test->has_denials);
        const struct describe_history_response *reach = describe(b, "ann", "User:ann");
        assert_int_equal(reach->logins_from_ms > 0, test->has_denials);
        assert_int_equal(reach->topic_uses_from_ms > 0, test->has_uses);
    }
    assert_int_equal(alter_level(allowed, SET, "OFF"), KAFKA_INVALID_CONFIG);
    /* A reload ends a client's level although the file has not changed. */
    assert_int_equal(alter_level(allowed, SET, "DEBUG"), KAFKA_NONE);
    broker_reload_audit_level(b->broker);
    broker_reload_audit_level(b->broker);
    expect("reloaded kafka.authorizer.logger, which is now INFO", 1);
    raw_conn_free(allowed);
    raw_conn_free(denied);
    one_broker_free(b);
}

static void test_open_connections_appear_each_hour(UNUSED void **state)
{
    enum { HOURS = 4 };
    struct one_broker *b = quiet_broker_new(2, WHOLE_AUDIT);
    struct raw_conn *sessionless = raw_conn_new_as(b, 9092, "ann");
    struct raw_conn *with_session = raw_conn_new(b);
    struct fetch_request *next = new_fetch_request(&arena, 0, 0, 1);
    next->session_epoch = 0;
    for (int i = 0; i < 2 * HOURS; i++) {
        write_record(sessionless);
        raw_conn_call(sessionless, WIRE_FETCH, 12, new_fetch_request(&arena, i, 0, 1), &arena);
        const struct fetch_response *response =
            raw_conn_call(with_session, WIRE_FETCH, 12, next, &arena);
        assert_true(response->session_id != 0 && response->responses.count == 1);
        next->session_id = response->session_id;
        next->session_epoch++;
        next->topics.count = 0; /* The session has the partition. */
        expect("User:ann at 10.0.0.2 wrote to topic t\n", i / 2 + 1);
        expect("User:ann at 10.0.0.2 read topic t\n", i / 2 + 1);
        expect("User:ANONYMOUS at 10.0.0.2 read topic t\n", i / 2 + 1);
        one_broker_run(b, HOUR_MS / 2 + 1000);
    }
    raw_conn_free(sessionless);
    raw_conn_free(with_session);
    one_broker_free(b);
}

static void test_share_consumers_and_followers(UNUSED void **state)
{
    struct share_fixture *f = share_fixture_new(THREE_BROKERS);
    struct one_broker *leader = capture(brokers_get(f->cluster, brokers_leader(f->cluster, "t")));
    access_audit_set_level(leader->broker->api.access_audit, LOGGER_DEBUG);
    produce_batch(f, "t", 10, 1);
    expect("read topic", 0);
    expect("fetched as a replica", 2);
    EXPECT(fetch(consumer_new(f, "a")), "0-9x1");
    expect("read topic t\n", 1);
    share_fixture_free(f);
}

static void test_a_user_with_cluster_action_reads_by_name(UNUSED void **state)
{
    struct one_broker *b = capture(one_broker_new(
        8, (const char *[]){"listeners=PLAINTEXT://10.0.0.1:9092,USERS://10.0.0.1:9094",
                            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,"
                            "CONTROLLER:PLAINTEXT,USERS:PLAINTEXT",
                            WHOLE_AUDIT, NULL}));
    struct raw_conn *ann = raw_conn_new_as(b, 9092, "ann");
    struct raw_conn *bob = raw_conn_new_as(b, 9094, "bob");
    struct fetch_request *repair = new_fetch_request(&arena, 0, 0, 1);
    struct fetch_request *follower = new_fetch_request(&arena, 0, 0, 1);
    repair->repair = true;
    follower->replica_id = 2;
    write_record(ann);
    raw_conn_call(ann, WIRE_FETCH, 12, repair, &arena);
    raw_conn_call(bob, WIRE_FETCH, 12, follower, &arena);
    expect("User:ann at 10.0.0.2 read topic t\n", 1);
    expect("User:bob at 10.0.0.2 read topic t\n", 1);
    raw_conn_free(ann);
    raw_conn_free(bob);
    one_broker_free(b);
}

static void test_set_aside_data(UNUSED void **state)
{
    struct one_broker *b = quiet_broker_new(9, WHOLE_AUDIT);
    struct raw_conn *c = raw_conn_new_as(b, 9092, "ann");
    struct wire_str topic = wire_str("t");
    write_record(c);
    raw_conn_call(c, WIRE_DELETE_TOPICS, 5,
                  &(struct delete_topics_request){.topic_names = {&topic, 1}, .timeout_ms = 5000},
                  &arena);
    one_broker_run(b, 5000);
    const struct describe_set_aside_response *listed =
        raw_conn_call(c, WIRE_DESCRIBE_SET_ASIDE, 0,
                      &(struct describe_set_aside_request){.topic = topic}, &arena);
    assert_int_equal(listed->items.count, 1);
    struct purge_set_aside_request_item item = {listed->items.items->log_dir,
                                                listed->items.items->name};
    for (int i = 0; i < 2; i++) {
        raw_conn_call(c, WIRE_READ_SET_ASIDE, 0,
                      &(struct read_set_aside_request){topic, item.log_dir, item.name, 0, 0},
                      &arena);
    }
    raw_conn_call(c, WIRE_PURGE_SET_ASIDE, 0,
                  &(struct purge_set_aside_request){.items = {&item, 1}}, &arena);
    const char *events = events_of(b, "User:ann");
    expect_in(events, "read set-aside data of topic t x1\n", 1);
    expect_in(events, "requested the erasure of 1 set-aside item x1\n", 1);
    raw_conn_free(c);
    one_broker_free(b);
}

static void log_in(struct one_broker *b, const char *user, const char *password)
{
    LOCAL_ARENA(scratch);
    LOCAL_BYTES(message);
    bytes_printf(&message, "%c%s%c%s", 0, user, 0, password);
    struct raw_conn *c = raw_conn_new_at(b, 9094);
    raw_conn_call(c, WIRE_SASL_HANDSHAKE, 1, &(struct sasl_handshake_request){wire_str("PLAIN")},
                  &scratch);
    raw_conn_call(c, WIRE_SASL_AUTHENTICATE, 1,
                  &(struct sasl_authenticate_request){{message.data, (int32_t)message.size}},
                  &scratch);
    raw_conn_free(c);
}

static void check_short_connections(int count)
{
    struct one_broker *b = capture(one_broker_new(
        3, (const char *[]){
               "listeners=PLAINTEXT://10.0.0.1:9092,LOGIN://10.0.0.1:9094",
               "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,"
               "LOGIN:SASL_PLAINTEXT",
               "sasl.enabled.mechanisms=PLAIN",
               "listener.name.login.plain.sasl.jaas.config=org.apache.kafka.common.security.plain."
               "PlainLoginModule required user_ann=secret;",
               "connection.failed.authentication.delay.ms=0", WHOLE_AUDIT, NULL}));
    for (int i = 0; i < count; i++) {
        log_in(b, "ann", "secret");
        if (i % 10 == 0) {
            log_in(b, "ann", "guess");
            log_in(b, arena_printf(&arena, "typo%d", i), "guess");
        }
    }
    access_audit_flush(b->broker->api.access_audit);
    expect("INFO audit: User:ann at 10.0.0.2 logged in on listener LOGIN with PLAIN\n", 1);
    expect(arena_printf(&arena, "with PLAIN (%d more times in the last 60 minutes)\n", count - 1),
           1);
    assert_true(count_in((char *)lines.data,
                         "WARN audit: User:ann at 10.0.0.2 failed to log in on listener LOGIN with "
                         "PLAIN: wrong password\n") > 0);
    assert_true(count_in((char *)lines.data, "an unknown user at 10.0.0.2 failed to log in") > 0);
    expect("typo", 0); /* It may be a misplaced password. */
    assert_in_range(count_in((char *)lines.data, "\n"), 8, 100);
    one_broker_free(b);
}

static void test_short_connections_are_folded(UNUSED void **state)
{
    check_short_connections(200);
}

static void test_25000_short_connections_add_at_most_100_lines(UNUSED void **state)
{
    check_short_connections(25000);
}

static void add_event(struct one_broker *b, enum history_kind kind, const char *principal,
                      const char *host, int number)
{
    LOCAL_ARENA(scratch);
    (void)access_audit_add(b->broker->api.access_audit,
                           &(struct access_event){kind, principal, host,
                                                  arena_printf(&scratch, "did %0200d", number),
                                                  HISTORY_OBJECT_NONE, NULL});
}

static void test_a_flood_displaces_only_itself(UNUSED void **state)
{
    enum { FLOOD = 6000 };
    struct one_broker *b = quiet_broker_new(4, WHOLE_AUDIT);
    struct access_audit *audit = b->broker->api.access_audit;
    add_event(b, HISTORY_READ_TOPIC, "User:early", "10.0.0.7", 0);
    for (int hour = 0; hour < 4; hour++) {
        capture(b);
        for (int i = 0; i < FLOOD; i++) {
            char host[32];
            snprintf(host, sizeof host, "10.1.%d.%d", i / 256, i % 256);
            add_event(b, HISTORY_READ_TOPIC, "User:noisy", "10.0.0.8", hour * FLOOD + i);
            add_event(b, HISTORY_DENIAL, "User:noisy", "10.0.0.8", i);
            add_event(b, HISTORY_LOGIN_FAILED, "User:late", host, 0);
        }
        add_event(b, HISTORY_READ_TOPIC, "User:late", "10.0.0.9", 0);
        add_event(b, HISTORY_DENIAL, "User:late", "10.0.0.9", 1);
        expect("User:late at 10.0.0.9 did", 2);
        expect("WARN audit: User:noisy had too many different reads", 1);
        int reads = count_in((char *)lines.data, "INFO audit: User:noisy at");
        int failures = count_in((char *)lines.data, "User:late at 10.1.");
        access_audit_flush(audit);
        expect(arena_printf(&arena, "User:noisy had %d reads without a line", FLOOD - reads), 1);
        expect(arena_printf(&arena, "User:noisy had %d denials without a line", FLOOD - 256), 1);
        expect(
            arena_printf(&arena, "further clients had %d failed logins without", FLOOD - failures),
            1);
    }
    expect_in(events_of(b, "User:early"), "read User:early", 1);
    expect_in(events_of(b, ""), "created topic t", 1);
    expect_in(events_of(b, ""), " did ", 0);
    const struct describe_history_response *reach = describe(b, "ann", "*");
    assert_int_equal(reach->dropped_until_ms, 0);
    assert_true(reach->topic_uses_from_ms > reach->begins_ms + 100);
    assert_true(describe(b, "ann", "User:noisy")->topic_uses_from_ms > reach->begins_ms + 100);
    assert_true(describe(b, "ann", "User:early")->topic_uses_from_ms <= reach->begins_ms);
    assert_true(describe(b, "ann", "User:late")->logins_from_ms <= reach->begins_ms);
    one_broker_free(b);
}

/* A client could otherwise exceed its limit first, and then act unseen in a complete history. */
static void test_events_without_a_line_shorten_the_history(UNUSED void **state)
{
    struct three_brokers *t =
        three_brokers_new_with(7, ONE_BROKER, (const char *[]){WHOLE_AUDIT, NULL});
    struct one_broker *b = capture(brokers_get(t, 1));
    brokers_run(t, 5000);
    const struct describe_history_response *before = describe(b, "ann", "*");
    for (int i = 0; i < 257; i++) {
        add_event(b, HISTORY_DENIAL, "User:noisy", "10.0.0.8", i);
    }
    brokers_run(t, 1000);
    for (int start = 0; start < 3; start++) {
        assert_true(describe(b, "ann", "User:noisy")->logins_from_ms >= before->now_ms);
        assert_true(describe(b, "ann", "*")->logins_from_ms >= before->now_ms);
        assert_int_equal(describe(b, "ann", "User:ann")->logins_from_ms, before->logins_from_ms);
        brokers_cycle_power(t);
    }
    three_brokers_free(t);
}

static void test_gaps_of_too_many_principals_apply_to_all(UNUSED void **state)
{
    struct principal_gaps gaps = {0};
    for (int i = 1; i <= PRINCIPAL_GAPS_MAX + 2; i++) {
        const char *subject = arena_printf(&arena, "User:u%d at 10.0.0.7", i);
        principal_gaps_add(&gaps, principal_gaps_hash(wire_str(subject)), i);
    }
    assert_int_equal(principal_gaps_until_ms(&gaps, wire_str("User:u1")), 2);
    assert_int_equal(principal_gaps_until_ms(&gaps, wire_str("User:u9")), 9);
    assert_int_equal(principal_gaps_until_ms(&gaps, wire_str("User:other")), 2);
    assert_int_equal(principal_gaps_until_ms(&gaps, wire_str("*")), PRINCIPAL_GAPS_MAX + 2);
}

static void test_history_keeps_the_first_and_the_last_of_a_day(UNUSED void **state)
{
    struct three_brokers *t =
        three_brokers_new_with(5, ONE_BROKER, (const char *[]){WHOLE_AUDIT, NULL});
    struct one_broker *b = brokers_get(t, 1);
    for (int i = 0; i < 10; i++) {
        add_event(b, HISTORY_READ_TOPIC, "User:O=University at Buffalo NY", "10.0.0.7", 0);
        add_event(b, HISTORY_READ_TOPIC, "User:ann2", "10.0.0.7", 0);
        access_audit_flush(b->broker->api.access_audit);
        brokers_run(t, 300);
    }
    int64_t from_ms = describe(b, "ann", "*")->topic_uses_from_ms;
    brokers_cycle_power(t);
    const char *events = events_of(b, "User:O=University at Buffalo NY");
    expect_in(events, "read User:O=University at Buffalo NY at 10.0.0.7 did", 2);
    expect_in(events, " x1\n", 1);
    expect_in(events, " x9\n", 1);
    expect_in(events_of(b, "User:ann"), "\n", 0);
    assert_int_equal(describe(b, "ann", "*")->topic_uses_from_ms, from_ms);
    three_brokers_free(t);
}

static void test_events_of_a_user_need_describe_configs(UNUSED void **state)
{
    struct one_broker *b = quiet_broker_new(6, WHOLE_AUDIT);
    struct raw_conn *c = raw_conn_new_as(b, 9092, "ann");
    read_records(c);
    struct create_acls_request_creation acl = {
        ACL_CLUSTER,   ACL_CLUSTER_NAME, ACL_LITERAL, wire_str("User:bob"),
        wire_str("*"), ACL_DESCRIBE,     ACL_ALLOW};
    raw_conn_call(c, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    assert_int_equal(describe(b, "bob", "")->error_code, KAFKA_NONE);
    assert_int_equal(describe(b, "bob", "User:ann")->error_code,
                     KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    acl.operation = ACL_DESCRIBE_CONFIGS;
    raw_conn_call(c, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    assert_int_equal(describe(b, "bob", "User:ann")->events.count, 3);
    raw_conn_free(c);
    one_broker_free(b);
}

/* The ids differ only in bits that do not select the cache's set. A use that stayed due would cost
 * each request the formatting of its event. */
static void test_topics_that_share_a_cache_set_stay_cached(UNUSED void **state)
{
    struct one_broker *b = quiet_broker_new(1, WHOLE_AUDIT);
    struct access_audit *audit = access_audit_new(b->broker->env, 1 << 20);
    access_audit_set_level(audit, LOGGER_DEBUG);
    struct access_use use = {.client = access_audit_new_client(audit), .kind = HISTORY_READ_TOPIC};
    struct access_event event = {
        .kind = use.kind, .principal = "User:ann", .host = "10.0.0.1", .text = "read a topic"};
    for (int round = 0; round < 2; round++) {
        for (uint8_t topic = 1; topic <= 8; topic++) {
            memcpy(&use.topic_id, &topic, sizeof topic);
            assert_int_equal(access_audit_is_due(audit, &use), round == 0);
            if (round == 0) {
                access_audit_add_use(audit, &use, &event);
            }
        }
    }
    access_audit_free(audit);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_levels_of_the_logger),
        cmocka_unit_test(test_share_consumers_and_followers),
        cmocka_unit_test(test_a_user_with_cluster_action_reads_by_name),
        cmocka_unit_test(test_set_aside_data),
        cmocka_unit_test(test_topics_that_share_a_cache_set_stay_cached),
        cmocka_unit_test(test_short_connections_are_folded),
        cmocka_unit_test(test_history_keeps_the_first_and_the_last_of_a_day),
        cmocka_unit_test(test_events_of_a_user_need_describe_configs),
        cmocka_unit_test(test_a_flood_displaces_only_itself),
        cmocka_unit_test(test_events_without_a_line_shorten_the_history),
        cmocka_unit_test(test_gaps_of_too_many_principals_apply_to_all),
        SLOW_TEST(cmocka_unit_test(test_open_connections_appear_each_hour)),
        SLOW_TEST(cmocka_unit_test(test_25000_short_connections_add_at_most_100_lines)),
    };
    int failures = cmocka_run_group_tests(tests, NULL, NULL);
    bytes_free(&lines);
    arena_free(&arena);
    return failures;
}
