/* Coordinators and share partitions refuse reads for as long as their broker is cut off from the
 * other nodes. Apache Kafka 4.4.0 answers them from its outdated state. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/list_transactions.h"
#include "common/wire/messages/read_share_group_state_summary.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/support/test_main.h"

/* By then, the broker serves the records of its partitions again. */
enum { AFTER_REDIRECTS_MS = 15000 };

static struct share_fixture *f;
static struct raw_conn *conn;

static int start(void **state UNUSED)
{
    f = share_fixture_new(THREE_BROKERS);
    conn = NULL;
    return 0;
}

static int stop(void **state UNUSED)
{
    raw_conn_free(conn);
    share_fixture_free(f);
    return 0;
}

static void *call(int16_t key, int16_t version, const void *request)
{
    return raw_conn_call(conn, key, version, request, &f->txn->arena);
}

/* Isolates the leader of the topic's partition, and connects to it. */
static void isolate_leader(const char *topic)
{
    int32_t leader = brokers_leader(f->cluster, topic);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        if (id != leader) {
            sim_partition(brokers_get(f->cluster, leader)->node, brokers_get(f->cluster, id)->node,
                          true);
        }
    }
    brokers_run(f->cluster, AFTER_REDIRECTS_MS);
    assert_int_equal(replica_check(brokers_replica(f->cluster, leader, topic), -1, true),
                     KAFKA_NONE);
    conn = raw_conn_new(brokers_get(f->cluster, leader));
}

/* tests/scenarios/coordinator/isolated-coordinator.txt covers OffsetFetch. */
static void the_group_coordinator_refuses_reads(void **state UNUSED)
{
    isolate_leader("__consumer_offsets");
    struct describe_groups_request describe = {.groups = {&(struct wire_str){"g", 1}, 1}};
    const struct describe_groups_response *described = call(WIRE_DESCRIBE_GROUPS, 5, &describe);
    assert_int_equal(described->groups.items->error_code, KAFKA_NOT_COORDINATOR);
    const struct list_groups_response *listed =
        call(WIRE_LIST_GROUPS, 4, request_new(WIRE_LIST_GROUPS, &f->txn->arena));
    assert_int_equal(listed->error_code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
}

static void the_transaction_coordinator_refuses_reads(void **state UNUSED)
{
    isolate_leader("__transaction_state");
    struct describe_transactions_request describe = {{&(struct wire_str){"x", 1}, 1}};
    const struct describe_transactions_response *described =
        call(WIRE_DESCRIBE_TRANSACTIONS, 0, &describe);
    assert_int_equal(described->transaction_states.items->error_code, KAFKA_NOT_COORDINATOR);
    const struct list_transactions_response *listed =
        call(WIRE_LIST_TRANSACTIONS, 0, request_new(WIRE_LIST_TRANSACTIONS, &f->txn->arena));
    assert_int_equal(listed->error_code, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
}

static void the_share_coordinator_refuses_reads(void **state UNUSED)
{
    isolate_leader(STATE_TOPIC);
    struct read_share_group_state_summary_request_partition partition = {0};
    struct read_share_group_state_summary_request_topic topic = {f->topic_id, {&partition, 1}};
    const struct read_share_group_state_summary_response *summary =
        call(WIRE_READ_SHARE_GROUP_STATE_SUMMARY, 1,
             &(struct read_share_group_state_summary_request){wire_str("g"), {&topic, 1}});
    assert_int_equal(summary->results.items->partitions.items->error_code, KAFKA_NOT_COORDINATOR);
}

static void a_share_partition_delivers_no_records(void **state UNUSED)
{
    produce_batch(f, "t", 1, 1);
    produce_batch(f, "t", 1, 1);
    struct share_consumer *consumer = consumer_new(f, "a");
    consumer->request.max_records = 1;
    EXPECT(fetch(consumer), "0-0x1");
    isolate_leader("t");
    EXPECT(fetch(consumer), "NOT_LEADER_OR_FOLLOWER");
}

TEST_MAIN()
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        CASE(the_group_coordinator_refuses_reads),
        CASE(the_transaction_coordinator_refuses_reads),
        CASE(the_share_coordinator_refuses_reads),
        CASE(a_share_partition_delivers_no_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
