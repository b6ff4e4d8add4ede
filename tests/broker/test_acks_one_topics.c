/* The topics that DescribeStatistics lists because they would refuse their acks=1 writes while one
 * replica is down. */
#include "broker/api/statistics/acks_one_topics.h"
#include "common/acl/acl.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/statistics.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

static struct three_brokers *cluster;
static struct arena arena;

static int start(void **state UNUSED)
{
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true", NULL};
    cluster = three_brokers_new_with(1, THREE_BROKERS, settings);
    brokers_create_topic(cluster, "clicks");
    brokers_set_min_isr(cluster, "clicks", "3");
    brokers_run(cluster, 1000);
    return 0;
}

static int stop(void **state UNUSED)
{
    three_brokers_free(cluster);
    arena_free(&arena);
    return 0;
}

static struct raw_conn *connect_to_leader(void)
{
    return raw_conn_new_as(brokers_get(cluster, brokers_leader(cluster, "clicks")), 9092, "alice");
}

static bool is_listed(void)
{
    struct raw_conn *conn = connect_to_leader();
    struct describe_statistics_request request = {.sections = STATISTICS_BROKER};
    const struct describe_statistics_response *response =
        raw_conn_call(conn, WIRE_DESCRIBE_STATISTICS, 0, &request, &arena);
    int32_t count = response->broker->acks_one_topics.count;
    assert_in_range(count, 0, 1);
    assert_true(count == 0 || wire_str_is(response->broker->acks_one_topics.items[0], "clicks"));
    raw_conn_free(conn);
    return count == 1;
}

static void write_record(int16_t acks)
{
    assert_int_equal(
        brokers_produce_acks(cluster, brokers_leader(cluster, "clicks"), "clicks", acks),
        KAFKA_NONE);
}

static void a_topic_is_listed_while_it_needs_every_replica(void **state UNUSED)
{
    write_record(-1);
    assert_false(is_listed());
    write_record(1);
    assert_true(is_listed());
    brokers_set_min_isr(cluster, "clicks", "2");
    brokers_run(cluster, 1000);
    assert_false(is_listed());
    brokers_set_min_isr(cluster, "clicks", "4");
    brokers_run(cluster, 1000);
    assert_true(is_listed());
}

static void a_recreated_topic_is_not_listed(void **state UNUSED)
{
    write_record(1);
    brokers_delete_topic(cluster, "clicks");
    brokers_create_topic(cluster, "clicks");
    brokers_set_min_isr(cluster, "clicks", "3");
    brokers_run(cluster, 1000);
    assert_false(is_listed());
}

static void a_topic_is_listed_for_an_hour_after_its_last_write(void **state UNUSED)
{
    write_record(1);
    brokers_run(cluster, 60000);
    write_record(1);
    brokers_run(cluster, ACKS_ONE_RECENT_MS - 30000);
    assert_true(is_listed());
    brokers_run(cluster, 30000);
    assert_false(is_listed());
}

static void the_client_needs_describe_on_the_topic(void **state UNUSED)
{
    write_record(1);
    struct create_acls_request_creation acl = {
        ACL_TOPIC,     wire_str("clicks"), ACL_LITERAL, wire_str("User:alice"),
        wire_str("*"), ACL_DESCRIBE,       ACL_DENY};
    struct raw_conn *conn = connect_to_leader();
    const struct create_acls_response *response =
        raw_conn_call(conn, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    assert_int_equal(response->results.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
    brokers_run(cluster, 1000);
    assert_false(is_listed());
}

TEST_MAIN()
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        CASE(a_topic_is_listed_while_it_needs_every_replica),
        CASE(a_recreated_topic_is_not_listed),
        CASE(a_topic_is_listed_for_an_hour_after_its_last_write),
        CASE(the_client_needs_describe_on_the_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
