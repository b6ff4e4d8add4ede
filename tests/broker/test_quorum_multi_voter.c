/* Tests quorums of three and five voters: the first election, replication, leader failover and log
 * divergence. */
#include "common/wire/messages/describe_quorum.h"
#include "tests/broker/quorum_fixture.h"
#include "tests/support/test_main.h"

static struct cluster cluster;

static void a_new_cluster_elects_and_replicates(void **state)
{
    (void)state;
    for (int voters = 3; voters <= 5; voters += 2) {
        cluster_init(&cluster, 1, voters, 2);
        cluster_start(&cluster);
        cluster_run(&cluster, NULL, 2000); /* Candidates may compete at the start. */
        cluster_expect_progress(&cluster, 10000);
        int64_t elections = (int64_t)cluster.elections;
        for (int i = 0; i < 50; i++) {
            member_append(cluster_leader(&cluster), 1);
        }
        cluster_run(&cluster, NULL, 2000); /* The observers register as brokers. */
        cluster_expect_progress(&cluster, 2000);
        assert_int_equal(cluster.elections, elections);
        /* All nodes, including observers, agree on the leader, epoch and high watermark. */
        struct member *leader = cluster_leader(&cluster);
        for (int i = 0; i < cluster.count; i++) {
            assert_int_equal(quorum_leader(cluster.members[i].quorum), leader->id);
            assert_int_equal(quorum_epoch(cluster.members[i].quorum), leader->active_epoch);
            assert_int_equal(quorum_high_watermark(cluster.members[i].quorum),
                             cluster.committed_end);
        }
        /* An idle cluster keeps its leader. */
        cluster_run(&cluster, NULL, 15000);
        assert_int_equal(cluster.elections, elections);
        cluster_destroy(&cluster);
    }
}

typedef __typeof__(((struct describe_quorum_response *)0)->topics.items[0].partitions.items[0])
    described_partition;

/* Returns the leader's DescribeQuorum result, allocated from `arena`. */
static const described_partition *describe(struct arena *arena)
{
    struct describe_quorum_response *response = arena_alloc(arena, sizeof *response);
    struct member *leader = cluster_leader(&cluster);
    assert_non_null(leader);
    quorum_describe(leader->quorum, 2, response, arena);
    assert_int_equal(response->topics.items[0].partitions.items[0].error_code, 0);
    assert_int_equal(response->topics.items[0].partitions.items[0].error_message.size, 0);
    return response->topics.items[0].partitions.items;
}

static void describe_quorum_reports_replica_progress(void **state)
{
    (void)state;
    cluster_init_dynamic(&cluster, 5, 3, 2);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    cluster_run(&cluster, NULL, 2000);
    struct arena arena = {0};
    const described_partition *described = describe(&arena);
    int64_t end = log_end(quorum_log(cluster_leader(&cluster)->quorum));
    assert_int_equal(described->current_voters.count, 3);
    assert_int_equal(described->observers.count, 2);
    for (int i = 0; i < 5; i++) {
        const __typeof__(described->observers.items[0]) *replica =
            i < 3 ? &described->current_voters.items[i] : &described->observers.items[i - 3];
        assert_int_equal(replica->log_end_offset, end);
        assert_false(uuid_is_zero(&replica->replica_directory_id));
        /* Allow a follower's last-fetch timestamp to be up to a second old, because an idle Fetch
         * waits for 500 ms. The leader's own timestamp must be current. */
        int64_t late_ms = replica->replica_id == cluster_leader(&cluster)->id ? 0 : 1000;
        int64_t since_ms = env_wall_ms(cluster.members[0].env) - late_ms;
        assert_true(replica->last_fetch_timestamp >= since_ms);
        assert_true(replica->last_caught_up_timestamp >= since_ms);
    }
    assert_int_equal(
        described->observers.items[0].replica_id + described->observers.items[1].replica_id, 9);

    /* A crashed observer stays listed with its last offset for five minutes. */
    int64_t gone_ms = env_wall_ms(cluster.members[0].env);
    member_crash(&cluster.members[4], SIM_KILL);
    cluster_expect_progress(&cluster, 10000);
    cluster_run(&cluster, NULL, 290000);
    described = describe(&arena);
    assert_int_equal(described->observers.count, 2);
    int at = described->observers.items[0].replica_id == 5 ? 0 : 1;
    assert_int_equal(described->observers.items[at].log_end_offset, end);
    assert_true(described->observers.items[at].last_fetch_timestamp <= gone_ms);
    assert_true(described->observers.items[at].last_caught_up_timestamp <= gone_ms);
    assert_true(described->observers.items[1 - at].log_end_offset > end);
    cluster_run(&cluster, NULL, 11000);
    described = describe(&arena);
    assert_int_equal(described->observers.count, 1);
    assert_int_equal(described->observers.items[0].replica_id, 4);
    arena_free(&arena);
    cluster_destroy(&cluster);
}

static void a_dead_leader_is_replaced_and_comes_back(void **state)
{
    (void)state;
    for (uint64_t seed = 10; seed < 14; seed++) {
        cluster_init(&cluster, seed, 3, 0);
        cluster_start(&cluster);
        cluster_expect_progress(&cluster, 10000);
        struct member *leader = cluster_leader(&cluster);
        int64_t began_us = sim_now_us(cluster.sim);
        member_crash(leader, seed % 2 == 0 ? SIM_KILL : SIM_POWER);
        cluster_expect_progress(&cluster, 10000);
        int64_t took_ms = (sim_now_us(cluster.sim) - began_us) / 1000;
        /* Failover must be fast, because followers start an election as soon as the leader refuses
         * a connection. */
        assert_true(took_ms < 3000);
        member_start(leader);
        cluster_expect_progress(&cluster, 10000);
        assert_int_equal(quorum_role(leader->quorum), QUORUM_FOLLOWER);
        cluster_destroy(&cluster);
    }
}

/* After the leader dies, both followers may become candidates and split the vote. They must retry
 * without waiting for the election timeout. */
static void split_vote_is_retried_quickly(void **state)
{
    (void)state;
    int split = 0;
    for (uint64_t seed = 30; seed < 50; seed++) {
        cluster_init(&cluster, seed, 3, 0);
        cluster_start(&cluster);
        cluster_expect_progress(&cluster, 10000);
        struct member *leader = cluster_leader(&cluster);
        int32_t epoch = leader->active_epoch;
        int64_t began_us = sim_now_us(cluster.sim);
        member_crash(leader, SIM_KILL);
        assert_true(cluster_run(&cluster, cluster_has_leader, 10000));
        int64_t took_ms = (sim_now_us(cluster.sim) - began_us) / 1000;
        split += cluster_leader(&cluster)->active_epoch > epoch + 1;
        if (took_ms >= 1000) {
            fail_msg("seed %d: %d ms without a leader", (int)seed, (int)took_ms);
        }
        cluster_destroy(&cluster);
    }
    assert_true(split > 0);
}

static void clean_shutdown_hands_over_quickly(void **state)
{
    (void)state;
    cluster_init(&cluster, 21, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = cluster_leader(&cluster);
    int64_t began_us = sim_now_us(cluster.sim);
    member_close(leader);
    assert_true(cluster_run(&cluster, cluster_has_leader, 2000));
    assert_true(sim_now_us(cluster.sim) - began_us < 700000);
    member_start(leader);
    cluster_expect_progress(&cluster, 10000);
    cluster_destroy(&cluster);
}

static const struct member *watched;
static int64_t watched_offset;

static bool leader_resigned(struct cluster *all)
{
    (void)all;
    return watched->active_epoch < 0;
}

static void isolated_leader_resigns_and_isolated_follower_is_harmless(void **state)
{
    (void)state;
    cluster_init(&cluster, 31, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = cluster_leader(&cluster);
    struct member *lost = cluster_other_voter(&cluster, leader, NULL);
    sim_isolate(lost->node, true);
    cluster_run(&cluster, NULL, 20000);
    assert_ptr_equal(cluster_leader(&cluster), leader);
    int32_t epoch = leader->active_epoch;
    cluster_heal(&cluster);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(leader->active_epoch, epoch); /* pre-vote prevented an epoch bump */

    watched = leader;
    sim_isolate(leader->node, true);
    int64_t isolated_at_ms = env_now_ms(leader->env);
    /* The isolated leader cannot commit this batch. */
    int64_t offset = member_append(cluster_leader(&cluster), 1);
    cluster_run(&cluster, NULL, 1500);
    assert_true(cluster.committed_end <= offset);
    assert_true(cluster_run(&cluster, leader_resigned, 1700));
    assert_int_equal(quorum_leader(leader->quorum), -1);
    assert_true(cluster_run(&cluster, cluster_has_leader, 10000));
    const struct member *next = cluster_leader(&cluster);
    const struct member *third = cluster_other_voter(&cluster, leader, next);
    /* Compare durations, not timestamps, because each node has its own clock. */
    int64_t now_ms = env_now_ms(next->env);
    int64_t isolated_for_ms = env_now_ms(leader->env) - isolated_at_ms;
    assert_in_range(now_ms - quorum_last_response_ms(next->quorum, leader->id),
                    isolated_for_ms - 100, isolated_for_ms + 1000);
    assert_in_range(now_ms - quorum_last_response_ms(next->quorum, third->id), 0, 1000);
    assert_int_equal(quorum_last_response_ms(next->quorum, 9), -1);
    cluster_heal(&cluster);
    cluster_expect_progress(&cluster, 20000);
    assert_ptr_not_equal(cluster_leader(&cluster), leader);
    assert_int_equal(quorum_role(leader->quorum), QUORUM_FOLLOWER);
    cluster_destroy(&cluster);
}

/* Returns true if the watched node has truncated committed records. */
static bool truncated_committed_records(struct cluster *all)
{
    (void)all;
    return watched->quorum != NULL && quorum_log(watched->quorum) != NULL &&
           log_assigned_end(quorum_log(watched->quorum)) < watched_offset;
}

/* A restarted node truncates its log at the point of divergence. It must not truncate to its high
 * watermark, which is unknown after a restart. */
static void diverging_logs_are_truncated(void **state)
{
    (void)state;
    cluster_init(&cluster, 41, 5, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *first = cluster_leader(&cluster);
    int64_t offset = -1;
    for (int i = 0; i < cluster.count; i++) {
        if (&cluster.members[i] != first) {
            sim_partition(first->node, cluster.members[i].node, true);
        }
    }
    for (int i = 0; i < 20; i++) {
        offset = member_append(cluster_leader(&cluster), 1);
    }
    cluster_run(&cluster, NULL, 200); /* only the partitioned leader fsyncs these records */
    int64_t uncommitted_end = log_durable_end(quorum_log(first->quorum));
    assert_int_equal(uncommitted_end, offset + 1);
    watched_offset = cluster.committed_end;
    assert_true(watched_offset > 0 && watched_offset < uncommitted_end);
    member_crash(first, SIM_POWER);
    cluster_run(&cluster, cluster_has_leader, 20000);
    cluster_expect_progress(&cluster, 20000);
    cluster_heal(&cluster);
    member_start(first);
    watched = first;
    assert_false(cluster_run(&cluster, truncated_committed_records, 3000));
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(first->expected_offset, cluster.committed_end);
    cluster_destroy(&cluster);
}

static void new_cluster_waits_for_all_voters(void **state)
{
    (void)state;
    cluster_init(&cluster, 61, 3, 0);
    member_start(&cluster.members[0]);
    member_start(&cluster.members[1]);
    cluster_run(&cluster, NULL, 30000);
    assert_int_equal(cluster.committed_end, 0);
    assert_null(cluster_leader(&cluster));
    assert_false(cluster_all_can_vote(&cluster));
    member_start(&cluster.members[2]);
    cluster_expect_progress(&cluster, 5000);
    cluster_destroy(&cluster);
}

static void resigning_passes_leadership_on(void **state)
{
    (void)state;
    cluster_init(&cluster, 71, 3, 1);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    cluster_run(&cluster, NULL, 5000); /* In a new cluster, pre-votes must be unanimous. */
    for (int i = 0; i < 10; i++) {
        struct member *leader = cluster_leader(&cluster);
        int32_t epoch = leader->active_epoch;
        int64_t began_us = sim_now_us(cluster.sim);
        watched = leader;
        quorum_resign(leader->quorum, epoch, "requested by the test");
        cluster_run(&cluster, leader_resigned, 100);
        assert_true(cluster_run(&cluster, cluster_has_leader, 5000));
        assert_true(sim_now_us(cluster.sim) - began_us < 1000000);
        cluster_expect_progress(&cluster, 5000);
        assert_true(cluster_leader(&cluster)->active_epoch > epoch);
    }
    cluster_destroy(&cluster);
}

static bool has_watched_record(struct cluster *all)
{
    (void)all;
    return log_durable_end(quorum_log(watched->quorum)) > watched_offset;
}

static void set_partitioned(struct member *a, struct member *b, bool partitioned)
{
    if (a != b) {
        sim_partition(a->node, b->node, partitioned);
    }
}

/* Blocks all network traffic except between the members of `group`. */
static void connect_only(struct member **group, int count)
{
    for (int i = 0; i < cluster.count; i++) {
        for (int j = 0; j < cluster.count; j++) {
            bool inside_i = false;
            bool inside_j = false;
            for (int k = 0; k < count; k++) {
                inside_i = inside_i || group[k] == &cluster.members[i];
                inside_j = inside_j || group[k] == &cluster.members[j];
            }
            set_partitioned(&cluster.members[i], &cluster.members[j], !inside_i || !inside_j);
        }
    }
}

static void form_five(uint64_t seed, struct member *in_order[5])
{
    cluster_init(&cluster, seed, 5, 0);
    cluster.settings = "controller.quorum.fetch.max.bytes=1"; /* One batch per response. */
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    in_order[0] = cluster_leader(&cluster);
    for (int i = 0, at = 1; i < 5; i++) {
        if (&cluster.members[i] != in_order[0]) {
            in_order[at++] = &cluster.members[i];
        }
    }
}

static void set_latency(struct member *from, struct member *to, int64_t ms)
{
    sim_path_set(from->node, to->node,
                 (struct sim_path){.delay_min_us = ms * 1000, .delay_max_us = ms * 1000});
}

/* The scenario of figure 8 in the Raft paper: a record from an earlier epoch must not be committed
 * just because a majority has it, until a majority also has a record of the current epoch. */
static void an_earlier_epochs_entry_is_not_committed_by_counting(void **state)
{
    (void)state;
    struct member *s[5];
    form_five(101, s);
    connect_only((struct member *[]){s[0], s[1]}, 2);
    watched_offset = member_append(s[0], 1);
    watched = s[1];
    /* Wait until voter s[1] has the record. The other three followers cannot receive it. */
    assert_true(cluster_run(&cluster, has_watched_record, 1500));
    member_crash(s[0], SIM_KILL);
    member_crash(s[1], SIM_KILL);
    /* Let the other three voters elect a leader, then isolate it before it can replicate its
     * LeaderChange record. */
    connect_only((struct member *[]){s[2], s[3], s[4]}, 3);
    watched = NULL;
    for (int tries = 0; watched == NULL && tries < 60000; tries++) {
        cluster_run(&cluster, NULL, 1);
        for (int i = 2; i < 5; i++) {
            if (s[i]->quorum != NULL && quorum_role(s[i]->quorum) == QUORUM_LEADER) {
                watched = s[i];
            }
        }
    }
    assert_non_null(watched);
    struct member *third = &cluster.members[watched->id - 1];
    connect_only(NULL, 0);
    cluster_run(&cluster, NULL, 200);
    assert_true(log_durable_end(quorum_log(third->quorum)) >= watched_offset);
    member_crash(third, SIM_KILL);
    /* Restart the two voters that have the record, so that one of them is elected. The new
     * leader replicates that record to a majority, but its own LeaderChange record only to a
     * minority. */
    member_start(s[0]);
    member_start(s[1]);
    struct member *lagging = s[2] == third ? s[3] : s[2];
    connect_only((struct member *[]){s[0], s[1], lagging}, 3);
    watched = NULL;
    for (int tries = 0; watched == NULL && tries < 60000; tries++) {
        cluster_run(&cluster, NULL, 1);
        for (int i = 0; i < 2; i++) {
            if (s[i]->quorum != NULL && quorum_role(s[i]->quorum) == QUORUM_LEADER) {
                watched = s[i];
            }
        }
    }
    assert_non_null(watched);
    struct member *new_leader = &cluster.members[watched->id - 1];
    struct member *partner = new_leader == s[0] ? s[1] : s[0];
    set_latency(new_leader, lagging, 20);
    watched = lagging;
    assert_true(cluster_run(&cluster, has_watched_record, 2900));
    /* Run just long enough for the lagging follower to acknowledge the record, but not to
     * receive the LeaderChange record. */
    cluster_run(&cluster, NULL, 10);
    assert_true(quorum_high_watermark(new_leader->quorum) <= watched_offset);
    sim_isolate(new_leader->node, true);
    member_crash(new_leader, SIM_POWER_CUT);
    member_crash(partner, SIM_KILL);
    cluster_heal(&cluster);
    member_start(third);
    cluster_expect_progress(&cluster, 30000);
    member_start(new_leader);
    member_start(partner);
    cluster_expect_progress(&cluster, 30000);
    cluster_destroy(&cluster);
}

static bool observer_follows_leader(struct cluster *all)
{
    const struct member *leader = cluster_leader(all);
    return leader != NULL && quorum_follows(all->members[all->voters].quorum, leader->id);
}

static void observer_finds_successor_before_fetch_timeout(void **state)
{
    (void)state;
    cluster_init(&cluster, 72, 3, 1);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    cluster_run(&cluster, NULL, 5000);
    member_crash(cluster_leader(&cluster), SIM_KILL);
    assert_true(cluster_run(&cluster, observer_follows_leader, 600));
    cluster_destroy(&cluster);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_cluster_elects_and_replicates),
        SLOW_TEST(cmocka_unit_test(describe_quorum_reports_replica_progress)),
        cmocka_unit_test(a_dead_leader_is_replaced_and_comes_back),
        SLOW_TEST(cmocka_unit_test(split_vote_is_retried_quickly)),
        cmocka_unit_test(clean_shutdown_hands_over_quickly),
        cmocka_unit_test(isolated_leader_resigns_and_isolated_follower_is_harmless),
        cmocka_unit_test(diverging_logs_are_truncated),
        cmocka_unit_test(new_cluster_waits_for_all_voters),
        cmocka_unit_test(resigning_passes_leadership_on),
        cmocka_unit_test(an_earlier_epochs_entry_is_not_committed_by_counting),
        cmocka_unit_test(observer_finds_successor_before_fetch_timeout),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
