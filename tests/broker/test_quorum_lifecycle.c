/* Tests a single-voter quorum: startup, commits, restarts, a crash at every file operation, and
 * disk failures. */
#include "common/wire/messages/describe_quorum.h"
#include "tests/broker/quorum_fixture.h"
#include "tests/support/test_main.h"

static struct cluster cluster;
static struct member *const voter = &cluster.members[0];

static void start(uint64_t seed)
{
    cluster_init(&cluster, seed, 1, 0);
    member_start(voter);
    cluster_expect_progress(&cluster, 5000);
}

static void each_restart_begins_the_next_epoch(void **state)
{
    (void)state;
    start(2);
    assert_int_equal(voter->high_watermark, voter->durable);
    for (int32_t epoch = 1; epoch <= 6; epoch++) {
        assert_int_equal(voter->active_epoch, epoch);
        for (int i = 0; i < 5; i++) {
            cluster_expect_progress(&cluster, 5000);
        }
        if (epoch % 2 == 0) {
            member_close(voter);
        } else {
            member_crash(voter, SIM_POWER);
        }
        /* An epoch that appears in the log is never reused, even if quorum-state is lost. */
        if (epoch > 3) {
            sim_disk_remove(voter->node, STATE_FILE);
        }
        member_start(voter);
        cluster_expect_progress(&cluster, 5000);
    }
    cluster_destroy(&cluster);
}

static void resigned_voter_leads_the_next_epoch(void **state)
{
    (void)state;
    start(3);
    int64_t offset = member_append(voter, 1);
    quorum_resign(voter->quorum, 1, "requested by the test");
    cluster_run(&cluster, NULL, 5000);
    assert_int_equal(voter->active_epoch, 2);
    /* The record was already appended, so it commits before the next epoch's LeaderChange. */
    assert_int_equal(cluster.committed_end, offset + 2);
    quorum_resign(voter->quorum, 1, "stale resignation that must be ignored");
    assert_int_equal(quorum_role(voter->quorum), QUORUM_LEADER);
    cluster_destroy(&cluster);
}

static bool has_crashed_or_loaded(struct cluster *all)
{
    return !voter->up || all->acknowledged_count >= 4;
}

static bool has_crashed_or_leads(struct cluster *all)
{
    return !voter->up || cluster_has_leader(all);
}

/* Returns false if the workload ends before the k-th file operation. */
static bool crash_at(uint64_t k, enum sim_crash how)
{
    cluster_init(&cluster, k, 1, 0);
    cluster.load = true;
    member_start(voter);
    member_crash_at_op(voter, k, how);
    assert_true(cluster_run(&cluster, has_crashed_or_loaded, 10000));
    bool has_crashed = !voter->up;
    if (has_crashed) {
        member_start(voter);
        member_crash_at_op(voter, 1 + k * 7 % 60, how); /* Also crash during the recovery. */
        assert_true(cluster_run(&cluster, has_crashed_or_leads, 10000));
        if (voter->up) {
            member_crash(voter, how);
        }
        member_start(voter);
        member_crash_at_op(voter, 0, how);
        cluster_expect_progress(&cluster, 10000);
    }
    cluster_destroy(&cluster);
    return has_crashed;
}

static void nothing_acknowledged_is_lost_in_any_crash(void **state)
{
    (void)state;
    uint64_t k = 1;
    while (crash_at(k, SIM_KILL) && crash_at(k, SIM_POWER)) {
        k++;
    }
    assert_in_range(k, 30, 2000);
}

static void restart_with_state(const char *content)
{
    member_close(voter);
    sim_disk_put(voter->node, STATE_FILE, content, strlen(content));
    member_start(voter);
    cluster_run(&cluster, NULL, 5000);
}

/* Only a file from a newer release is refused. A sole voter needs no forgotten vote. */
static void sole_voter_replaces_a_corrupt_state_file(void **state)
{
    (void)state;
    static const char *const contents[] = {"", "{}", "not json",
                                           "{\"data_version\":0,\"leaderEpoch\":99999999999}",
                                           "{\"data_version\":0,\"leaderEpoch\":-4}"};
    start(5);
    for (size_t i = 0; i < sizeof contents / sizeof contents[0]; i++) {
        restart_with_state(contents[i]);
        assert_true(cluster_has_leader(&cluster));
    }
    restart_with_state("{\"leaderId\":1,\"leaderEpoch\":40,\"votedId\":1,"
                       "\"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":1}");
    assert_int_equal(voter->active_epoch, 41);
    voter->may_fail = true;
    restart_with_state("{\"data_version\":7}");
    assert_true(voter->server->stopped);
    assert_int_equal(voter->server->code, BROKER_EXIT_REFUSED);
    cluster_destroy(&cluster);
}

static void a_failing_disk_ends_leadership(void **state)
{
    (void)state;
    start(6);
    voter->may_fail = true;
    sim_disk_fail(voter->node, 1U << SIM_SYNC | 1U << SIM_WRITE, "/data", 1, ERR_IO, true);
    member_append(voter, 1);
    cluster_run(&cluster, NULL, 1000);
    assert_non_null(voter->failure);
    assert_int_equal(cluster.acknowledged_count, 1);
    assert_int_equal(quorum_leader(voter->quorum), -1);
    cluster_destroy(&cluster);
}

static void describe_quorum_matches_the_state(void **state)
{
    (void)state;
    start(8);
    struct raw_conn *c = raw_conn_new_at(voter->server, 9093);
    struct describe_quorum_request_partition asked = {0};
    struct describe_quorum_request_topic topic = {wire_str(QUORUM_TOPIC), {&asked, 1}};
    for (int16_t version = 0; version <= 2; version++) {
        const struct describe_quorum_response *response =
            raw_conn_call(c, WIRE_DESCRIBE_QUORUM, version,
                          &(struct describe_quorum_request){{&topic, 1}}, &cluster.arena);
        const struct describe_quorum_response_partition *partition =
            response->topics.items[0].partitions.items;
        assert_int_equal(partition->error_code, 0);
        assert_int_equal(partition->leader_id, 1);
        assert_int_equal(partition->leader_epoch, 1);
        assert_int_equal(partition->high_watermark, voter->high_watermark);
        assert_int_equal(partition->current_voters.count, 1);
        assert_int_equal(partition->current_voters.items[0].log_end_offset,
                         partition->high_watermark);
        assert_int_equal(response->nodes.count, version >= 2 ? 1 : 0);
    }
    raw_conn_free(c);
    cluster_destroy(&cluster);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_restart_begins_the_next_epoch),
        cmocka_unit_test(resigned_voter_leads_the_next_epoch),
        SLOW_TEST(cmocka_unit_test(nothing_acknowledged_is_lost_in_any_crash)),
        cmocka_unit_test(sole_voter_replaces_a_corrupt_state_file),
        cmocka_unit_test(a_failing_disk_ends_leadership),
        cmocka_unit_test(describe_quorum_matches_the_state),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
