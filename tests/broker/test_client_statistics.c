/* The clients section of DescribeStatistics, as describe_statistics.msg defines it. */
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "common/wire/statistics.h"
#include "broker/metrics/failure_table.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

static struct one_broker *server;
static struct raw_conn *admin;
static struct arena arena;

static int setup(void **state)
{
    const char *settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:alice", "quota.window.num=1", "log.retention.ms=-1", NULL};
    (void)state;
    server = one_broker_new(1, settings);
    admin = raw_conn_new(server);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    raw_conn_free(admin);
    one_broker_free(server);
    arena_free(&arena);
    return 0;
}

static const struct describe_statistics_response *call(struct raw_conn *c, int64_t since_ms)
{
    struct describe_statistics_request request = {.sections = STATISTICS_CLIENTS,
                                                  .clients_since_ms = since_ms};
    return raw_conn_call(c, WIRE_DESCRIBE_STATISTICS, 0, &request, &arena);
}

static const struct describe_statistics_response_client *
find(const struct describe_statistics_response_client_section *section, const char *user,
     const char *client_id)
{
    for (int32_t i = 0; i < section->clients.count; i++) {
        const struct describe_statistics_response_client *c = &section->clients.items[i];
        if (wire_str_is(c->user, user) &&
            (client_id == NULL ? c->client_id.size < 0 : wire_str_is(c->client_id, client_id))) {
            return c;
        }
    }
    return NULL;
}

static const struct describe_statistics_response_client *
get(const struct describe_statistics_response_client_section *section, const char *user,
    const char *client_id)
{
    const struct describe_statistics_response_client *c = find(section, user, client_id);
    ASSERT(c != NULL);
    return c;
}

static struct raw_conn *connect_as(const char *user, const char *client_id)
{
    struct raw_conn *c = raw_conn_new_as(server, 9092, user);
    c->client_id = client_id;
    return c;
}

/* Returns the size of the batch. */
static int32_t produce(struct raw_conn *c, size_t size)
{
    struct produce_request *request = new_produce_request(&arena, 1, size);
    raw_conn_call(c, WIRE_PRODUCE, 9, request, &arena);
    return request->topic_data.items[0].partition_data.items[0].records.size;
}

static void allow_describe(const char *principal, int8_t type, const char *name)
{
    struct create_acls_request_creation acl = {
        type,          wire_str(name), ACL_LITERAL, wire_str(principal),
        wire_str("*"), ACL_DESCRIBE,   ACL_ALLOW};
    raw_conn_call(admin, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}}, &arena);
    one_broker_run(server, 500);
}

static void test_traffic_by_client_and_partition(void **state)
{
    (void)state;
    struct raw_conn *writer = connect_as("alice", "shop");
    struct raw_conn *reader = connect_as("alice", "billing");
    struct api_versions_request *hello = request_new(WIRE_API_VERSIONS, &arena);
    hello->client_software_name = wire_str("librdkafka");
    hello->client_software_version = wire_str("2.3.0");
    raw_conn_call(writer, WIRE_API_VERSIONS, 3, hello, &arena);
    int64_t bytes = produce(writer, 1000);
    bytes += produce(writer, 3000);
    raw_conn_call(reader, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 100, 1), &arena);

    const struct describe_statistics_response_client_section *all = call(admin, 0)->clients;
    const struct describe_statistics_response_client *shop = get(all, "alice", "shop");
    const struct describe_statistics_response_client *billing = get(all, "alice", "billing");
    assert_true(wire_str_is(shop->host, sim_node_host(server->client)));
    assert_true(wire_str_is(shop->software_name, "librdkafka"));
    assert_true(wire_str_is(shop->software_version, "2.3.0"));
    assert_false(shop->is_node);
    assert_int_equal(shop->connections, 1);
    assert_int_equal(shop->counters.requests, 3);
    assert_int_equal(shop->counters.records_in, 2);
    assert_int_equal(shop->counters.errors, 0);
    assert_in_range(shop->counters.bytes_in, bytes + 1, bytes + 200);
    assert_int_equal(billing->counters.records_out, 2);
    assert_in_range(billing->counters.bytes_out, bytes + 1, bytes + 200);
    assert_int_equal(all->partitions.count, 2);
    for (int i = 0; i < 2; i++) {
        const struct describe_statistics_response_client_partition *p = &all->partitions.items[i];
        bool writes = p->client_entry_id == shop->entry_id;
        assert_int_equal(p->client_slot, writes ? shop->slot : billing->slot);
        assert_true(wire_str_is(p->topic, "t"));
        assert_int_equal(p->bytes_in, writes ? bytes : 0);
        assert_int_equal(p->bytes_out, writes ? 0 : bytes);
        assert_int_equal(p->records_in + p->records_out, 2);
    }

    /* Only what has changed is reported again, and a closed connection is a change. */
    one_broker_run(server, 100);
    int64_t since_ms = call(admin, 0)->clients->uptime_ms;
    raw_conn_free(writer);
    one_broker_run(server, 100);
    all = call(admin, since_ms)->clients;
    assert_int_equal(get(all, "alice", "shop")->connections, 0);
    assert_null(find(all, "alice", "billing"));
    assert_int_equal(all->partitions.count, 0);
    raw_conn_free(reader);
}

static void test_errors_and_throttling(void **state)
{
    (void)state;
    struct raw_conn *c = connect_as("mallory", "m");
    produce(c, 10);
    const struct describe_statistics_response_client *m =
        get(call(admin, 0)->clients, "mallory", "m");
    assert_int_equal(m->last_error, KAFKA_TOPIC_AUTHORIZATION_FAILED);
    assert_int_equal(m->last_error_api_key, WIRE_PRODUCE);
    assert_int_equal(m->counters.records_in, 0);
    raw_conn_call(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 0, 1), &arena);
    raw_conn_call(c, WIRE_DESCRIBE_ACLS, 3, request_new(WIRE_DESCRIBE_ACLS, &arena), &arena);
    const struct describe_statistics_response_client_section *all = call(admin, 0)->clients;
    m = get(all, "mallory", "m");
    assert_int_equal(m->counters.errors, 3);
    assert_int_equal(m->last_error, KAFKA_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(m->last_error_api_key, WIRE_DESCRIBE_ACLS);
    assert_int_equal(all->partitions.count, 0);
    raw_conn_free(c);

    struct alter_client_quotas_request_entity entity = {wire_str("user"), wire_str("alice")};
    struct alter_client_quotas_request_op op = {wire_str("producer_byte_rate"), 10000, false};
    struct alter_client_quotas_request_entry entry = {{&entity, 1}, {&op, 1}};
    raw_conn_call(admin, WIRE_ALTER_CLIENT_QUOTAS, 1,
                  &(struct alter_client_quotas_request){.entries = {&entry, 1}}, &arena);
    one_broker_run(server, 2000);
    c = connect_as("alice", "a");
    struct produce_response *response =
        raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, 1, 30000), &arena);
    assert_true(response->throttle_time_ms > 1000);
    assert_in_range(get(call(admin, 0)->clients, "alice", "a")->counters.throttle_ms,
                    response->throttle_time_ms, 2100);
    raw_conn_free(c);
}

static void test_authorization(void **state)
{
    (void)state;
    struct raw_conn *bob = connect_as("bob", "console");
    produce(admin, 10);
    allow_describe("User:carol", ACL_TOPIC, "t");
    struct raw_conn *carol = connect_as("carol", "console");
    assert_null(call(carol, 0)->clients);
    assert_int_equal(call(carol, 0)->denied_sections, STATISTICS_CLIENTS);
    allow_describe("User:bob", ACL_CLUSTER, "kafka-cluster");
    assert_non_null(find(call(bob, 0)->clients, "ANONYMOUS", "test"));
    assert_int_equal(call(bob, 0)->clients->partitions.count, 0);
    allow_describe("User:bob", ACL_TOPIC, "t");
    assert_int_equal(call(bob, 0)->clients->partitions.count, 1);

    /* A replica id does not make a client a node. */
    struct fetch_request *fetch = new_fetch_request(&arena, 0, 0, 1);
    fetch->replica_id = 2;
    raw_conn_call(bob, WIRE_FETCH, 12, fetch, &arena);
    assert_false(get(call(admin, 0)->clients, "bob", "console")->is_node);
    raw_conn_free(bob);
    raw_conn_free(carol);
}

static void test_invented_ids_are_bounded_and_still_counted(void **state)
{
    (void)state;
    enum { CONNECTIONS = 30, IDS = 100 };
    for (int i = 0; i < CONNECTIONS; i++) {
        struct raw_conn *c = connect_as("alice", "brief");
        produce(c, 10);
        for (int k = 0; k < IDS; k++) {
            c->client_id = arena_printf(&arena, "id-%d-%d", i, k);
            raw_conn_call(c, WIRE_API_VERSIONS, 0, request_new(WIRE_API_VERSIONS, &arena), &arena);
        }
        raw_conn_free(c);
    }
    one_broker_run(server, 100);
    const struct describe_statistics_response_client_section *all = call(admin, 0)->clients;
    assert_in_range(all->clients.count, 100, CLIENT_TABLE_CLIENTS / 2 + 3);
    assert_int_equal(get(all, "alice", "brief")->counters.records_in, CONNECTIONS);
    assert_true(get(all, "alice", NULL)->counters.requests > IDS);
    assert_int_equal(get(all, "alice", NULL)->connections, 0);
    assert_true(all->total.requests > CONNECTIONS * IDS);
}

static void test_followers_are_nodes(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "orders");
    brokers_produce(t, "orders", 5);
    struct raw_conn *c = raw_conn_new(brokers_get(t, brokers_leader(t, "orders")));
    const struct describe_statistics_response_client_section *all = call(c, 0)->clients;
    int64_t replicated = 0;
    for (int32_t i = 0; i < all->clients.count; i++) {
        const struct describe_statistics_response_client *client = &all->clients.items[i];
        assert_int_equal(client->is_node, !wire_str_is(client->client_id, "test"));
        replicated += client->counters.records_out;
    }
    assert_int_equal(replicated, 2 * 5);
    assert_int_equal(all->partitions.count, 1);
    raw_conn_free(c);
    three_brokers_free(t);
    arena_free(&arena);
}

/* Returns the first failure of a client id that `reader` sees, or NULL. */
static const struct describe_statistics_response_client_failure *
find_failure(struct raw_conn *reader, const char *client_id)
{
    struct describe_statistics_request request = {.sections = STATISTICS_BROKER};
    const struct describe_statistics_response *response =
        raw_conn_call(reader, WIRE_DESCRIBE_STATISTICS, 0, &request, &arena);
    FOR_EACH_ITEM(failure, response->broker->client_failures) {
        if (wire_str_is(failure->client_id, client_id)) {
            return failure;
        }
    }
    return NULL;
}

static const struct describe_statistics_response_client_failure *
get_failure(struct raw_conn *reader, const char *client_id)
{
    const struct describe_statistics_response_client_failure *failure =
        find_failure(reader, client_id);
    ASSERT(failure != NULL);
    return failure;
}

static void test_failure_states_and_access(void **state)
{
    (void)state;
    struct raw_conn *bob = connect_as("bob", "shop");
    allow_describe("User:bob", ACL_CLUSTER, "kafka-cluster");
    for (int seconds = 0; seconds <= 16; seconds += 4) {
        produce(bob, 10);
        assert_int_equal(get_failure(admin, "shop")->state, seconds < 5 ? CLIENT_FAILURE_BRIEF
                                                            : seconds < 15
                                                                ? CLIENT_FAILURE_REPEATED
                                                                : CLIENT_FAILURE_CONTINUOUS);
        one_broker_run(server, 4000);
    }
    assert_int_equal(get_failure(admin, "shop")->kind, CLIENT_FAILURE_DENIED);
    assert_int_equal(get_failure(admin, "shop")->count, 5);
    assert_true(wire_str_is(get_failure(admin, "shop")->object, "t"));
    assert_int_equal(get_failure(bob, "shop")->object.size, 0);
    one_broker_run(server, 7000);
    assert_int_equal(get_failure(admin, "shop")->state, CLIENT_FAILURE_REPEATED);
    produce(bob, 10);
    assert_int_equal(get_failure(admin, "shop")->state, CLIENT_FAILURE_REPEATED);
    one_broker_run(server, 46000);
    assert_int_equal(get_failure(admin, "shop")->state, CLIENT_FAILURE_ENDED);
    produce(bob, 10);
    one_broker_run(server, 44000);
    assert_int_equal(get_failure(admin, "shop")->state, CLIENT_FAILURE_REPEATED);
    one_broker_run(server, 560000);
    assert_null(find_failure(admin, "shop"));
    raw_conn_free(bob);
}

static void fail_login(const char *user, const char *host, const char *client_id)
{
    failure_table_add(sim_node_env(server->node),
                      &(struct client_failure){.kind = CLIENT_FAILURE_LOGIN,
                                               .user = user,
                                               .host = host,
                                               .client_id = wire_str(client_id)});
}

static void test_noisy_clients_displace_no_failure(void **state)
{
    (void)state;
    fail_login("alice", "10.0.0.7", "earlier");
    for (int i = 0; i < 300; i++) {
        const char *name = arena_printf(&arena, "%d", i);
        fail_login("mallory", name, name);
        fail_login(NULL, name, name);
        one_broker_run(server, 1000);
    }
    fail_login("bob", "10.0.0.8", "later");
    assert_int_equal(get_failure(admin, "earlier")->count, 1);
    assert_int_equal(get_failure(admin, "later")->count, 1);
    /* A client that changes its id for each attempt is still reported. */
    assert_true(get_failure(admin, "299")->is_shared);
    assert_int_equal(get_failure(admin, "299")->state, CLIENT_FAILURE_CONTINUOUS);
}

TEST_MAIN()
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {TEST(test_traffic_by_client_and_partition),
                                       TEST(test_failure_states_and_access),
                                       TEST(test_noisy_clients_displace_no_failure),
                                       TEST(test_errors_and_throttling),
                                       TEST(test_authorization),
                                       TEST(test_invented_ids_are_bounded_and_still_counted),
                                       cmocka_unit_test(test_followers_are_nodes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
