/* Tests elections when no in-sync replica is left. Source: KIP-966, whose unclean recovery elects
 * the log with the highest last epoch and then the highest end offset. */
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/elect_leaders.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/elr_fixture.h"

typedef struct broker_heartbeat_request_log_position position;
#define LOG(epoch, end)                                                                            \
    {                                                                                              \
        .last_epoch = (epoch), .end_offset = (end)                                                 \
    }
enum { NO_REPORTS = -2 /* as the end offset: the broker is Apache Kafka */ };

static void run_for(struct cluster *cluster, int64_t ms)
{
    sim_run_for(cluster->fixture.sim, ms);
    fixture_commit(&cluster->fixture);
}

/* Sends a heartbeat, and then reports `log` for the wanted partitions unless it is NULL. Returns
 * their number. */
static int32_t report(struct cluster *cluster, int32_t id, const position *log)
{
    struct broker_heartbeat_request request;
    struct fixture_call first;
    struct fixture_call second;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = id;
    request.broker_epoch = cluster->epochs[id];
    request.current_metadata_offset = cluster->fixture.next_offset - 1;
    request.reports_log_positions = log == NULL || log->end_offset != NO_REPORTS;
    fixture_exchange(&cluster->fixture, &first, WIRE_BROKER_HEARTBEAT, 1, &request);
    int32_t count = first.response.heartbeat.wanted_positions.count;
    request.log_positions.items = arena_array(&first.arena, (size_t)count + 1, sizeof(position));
    for (int32_t i = 0; log != NULL && i < count; i++) {
        const struct broker_heartbeat_response_wanted_position *wanted =
            &first.response.heartbeat.wanted_positions.items[i];
        position *out = &request.log_positions.items[request.log_positions.count++];
        *out = *log;
        out->topic_id = wanted->topic_id;
        out->partition = wanted->partition;
        out->leader_epoch += wanted->leader_epoch;
    }
    fixture_exchange(&cluster->fixture, &second, WIRE_BROKER_HEARTBEAT, 1, &request);
    fixture_call_free(&first);
    fixture_call_free(&second);
    run_for(cluster, 1);
    return count;
}

/* Broker 3 is the last ISR member, and stays down. */
static void take_offline(struct cluster *cluster, const char *unclean)
{
    for (int32_t id = 1; id <= 3; id++) {
        fence(cluster, id);
    }
    ASSERT_PARTITION(cluster, -1, "", "3", "3");
    fixture_configure(&cluster->fixture, BROKER_RESOURCE, "", "unclean.leader.election.enable",
                      unclean);
}

static void fail_over(struct cluster *cluster)
{
    controller_deactivate(cluster->fixture.controller);
    controller_activate(cluster->fixture.controller, ++cluster->fixture.epoch);
    fixture_commit(&cluster->fixture);
}

static void test_most_complete_log_wins(void **state)
{
    (void)state;
    static const struct {
        position worse;
        position better;
    } rows[] = {
        {LOG(0, 100), LOG(0, 200)},
        {LOG(0, 200), LOG(1, 150)},
        {LOG(-1, 0), LOG(0, 1)},
        {LOG(-1, -1), LOG(-1, 0)},
        {LOG(0, 100), LOG(-1, 200)}, /* emptied by retention */
        {LOG(1, 150), {.end_offset = 200, .high_watermark = 200}},
        {{.end_offset = 200, .readable_offsets = 190},
         {.end_offset = 200, .readable_offsets = 200}},
        {{.end_offset = 100, .readable_offsets = 100}, {.end_offset = 200, .readable_offsets = 50}},
        {LOG(-1, 0), LOG(0, NO_REPORTS)},
    };
    for (size_t i = 0; i < 2 * (sizeof rows / sizeof rows[0]); i++) {
        struct cluster cluster;
        int32_t winner = 1 + (int32_t)(i % 2);
        cluster_start(&cluster, "1");
        take_offline(&cluster, "true");
        report(&cluster, 3 - winner, &rows[i / 2].worse);
        run_for(&cluster, 1000);
        report(&cluster, winner, &rows[i / 2].better);
        run_for(&cluster, 6000);
        assert_int_equal(partition_state(&cluster)->leader, winner);
        fixture_stop(&cluster.fixture);
    }
}

/* Broker 2 keeps reporting `second` for this long. */
static void keep_reporting(struct cluster *cluster, const position *second, int seconds)
{
    for (int i = 0; i < seconds; i += 2) {
        report(cluster, 1, &(position)LOG(0, 100));
        report(cluster, 2, second);
        run_for(cluster, 2000);
    }
}

static void test_wait_for_report_is_bounded(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "1");
    take_offline(&cluster, "true");
    keep_reporting(&cluster, &(position){.leader_epoch = -1, .end_offset = 500}, 290);
    assert_int_equal(partition_state(&cluster)->leader, -1);
    keep_reporting(&cluster, NULL, 20);
    assert_int_equal(partition_state(&cluster)->leader, 1);
    fixture_stop(&cluster.fixture);
}

static void test_request_waits_for_current_positions(void **state)
{
    (void)state;
    struct cluster cluster;
    struct fixture_call call;
    struct elect_leaders_request request = {
        .election_type = 1, .timeout_ms = 60000, .topic_partitions.count = -1};
    cluster_start(&cluster, "1");
    take_offline(&cluster, "false");
    keep_reporting(&cluster, &(position)LOG(0, 50), 10);
    assert_int_equal(partition_state(&cluster)->leader, -1);

    /* The position of broker 2's previous process no longer counts. */
    restart(&cluster, 2, true);
    assert_int_equal(report(&cluster, 2, NULL), 1);
    fixture_submit(&cluster.fixture, &call, WIRE_ELECT_LEADERS, 2, &request);
    keep_reporting(&cluster, NULL, 6);
    assert_int_equal(call.done, 1);
    assert_int_equal(call.response.elect_leaders.replica_election_results.items[0]
                         .partition_result.items[0]
                         .error_code,
                     KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    fixture_call_free(&call);

    fixture_submit(&cluster.fixture, &call, WIRE_ELECT_LEADERS, 2, &request);
    fail_over(&cluster);
    assert_int_equal(call.response.elect_leaders.error_code, KAFKA_NOT_CONTROLLER);
    fixture_call_free(&call);

    fixture_submit(&cluster.fixture, &call, WIRE_ELECT_LEADERS, 2, &request);
    keep_reporting(&cluster, &(position)LOG(0, 200), 6);
    assert_int_equal(call.done, 1);
    assert_int_equal(partition_state(&cluster)->leader, 2);
    fixture_call_free(&call);
    fixture_stop(&cluster.fixture);
}

static void test_last_leader_with_lost_writes_does_not_win(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "1");
    take_offline(&cluster, "true");
    restart(&cluster, 3, false);
    report(&cluster, 3, &(position)LOG(0, 150));
    keep_reporting(&cluster, &(position)LOG(0, 200), 2);
    assert_int_equal(partition_state(&cluster)->leader, 2);
    fixture_stop(&cluster.fixture);
}

static void test_many_partitions_take_several_heartbeats(void **state)
{
    (void)state;
    enum { PARTITIONS = 5100 };
    struct cluster cluster;
    cluster_start(&cluster, "1");
    fixture_create_topic_on(&cluster.fixture, "b", PARTITIONS, (int32_t[]){1, 2, 3}, 3);
    take_offline(&cluster, "true");
    assert_int_equal(report(&cluster, 1, NULL), 5000);
    keep_reporting(&cluster, &(position)LOG(0, 200), 6);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(fixture_partition(&cluster.fixture, "b", i)->leader, 2);
    }
    fixture_stop(&cluster.fixture);
}

static void test_brokers_that_expire_together_stay_eligible(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "1");
    for (int32_t id = 1; id <= 3; id++) {
        unfence(&cluster, id);
        run_for(&cluster, 900);
    }
    run_for(&cluster, 9000);
    ASSERT_PARTITION(&cluster, -1, "", "1 2 3", "1");
    restart(&cluster, 3, false);
    unfence(&cluster, 3);
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    restart(&cluster, 2, true);
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    fixture_stop(&cluster.fixture);
}

static void test_silent_broker_leads_only_after_a_heartbeat(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "1");
    fail_over(&cluster);
    restart(&cluster, 2, true);
    fail_over(&cluster);
    run_for(&cluster, 1000);
    ASSERT_PARTITION(&cluster, -1, "", "1 2 3", "1");
    report(&cluster, 3, NULL);
    ASSERT_PARTITION(&cluster, 3, "3", "", "");
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_most_complete_log_wins),
        cmocka_unit_test(test_wait_for_report_is_bounded),
        cmocka_unit_test(test_request_waits_for_current_positions),
        cmocka_unit_test(test_last_leader_with_lost_writes_does_not_win),
        SLOW_TEST(cmocka_unit_test(test_many_partitions_take_several_heartbeats)),
        cmocka_unit_test(test_brokers_that_expire_together_stay_eligible),
        cmocka_unit_test(test_silent_broker_leads_only_after_a_heartbeat)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
