/* Tests voters with an old copy of their disk, and a new cluster, which must survive the loss of
 * its first leader. tests/scenarios/quorum has the scenarios of a wiped voter. */
#include "broker/quorum/state/divergence_check.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/vote.h"
#include "tests/broker/quorum_fixture.h"
#include "tests/support/test_main.h"

static struct cluster cluster;

struct disk_copy {
    char paths[32][128];
    struct bytes contents[32];
    int count;
};

static void copy_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct disk_copy *copy = ctx;
    assert_in_range(copy->count, 0, 31);
    snprintf(copy->paths[copy->count], sizeof copy->paths[0], "%s", path);
    if (size > 0) {
        bytes_append(&copy->contents[copy->count], data, size);
    }
    copy->count++;
}

static void restore_copy(struct member *member, struct disk_copy *copy)
{
    for (int i = 0; i < copy->count; i++) {
        sim_disk_put(member->node, copy->paths[i], copy->contents[i].data, copy->contents[i].size);
        bytes_free(&copy->contents[i]);
    }
}

/* As above, but B's disk is restored from a copy that is as new as C's log, so neither knows that B
 * has lost records. B and C wait for A, though not for ever. */
static void restored_voter_does_not_elect_a_lagging_node(void **state)
{
    (void)state;
    cluster_init(&cluster, 60, 3, 0);
    cluster.settings = "leader.recovery.timeout.ms=20000";
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = cluster_leader(&cluster);
    struct member *behind = cluster_other_voter(&cluster, leader, NULL);
    struct member *restored = cluster_other_voter(&cluster, leader, behind);
    struct disk_copy copy = {0};
    sim_disk_walk(restored->node, "/data", copy_file, &copy);
    member_crash(behind, SIM_KILL);
    cluster_expect_progress(&cluster, 10000);
    member_crash(restored, SIM_POWER);
    member_crash(leader, SIM_POWER);
    restore_copy(restored, &copy);
    member_start(restored);
    member_start(behind);
    assert_false(cluster_run(&cluster, cluster_has_leader, 6000));
    member_start(leader);
    cluster_expect_progress(&cluster, 20000);
    for (int i = 0; i < 3; i++) {
        member_crash(&cluster.members[i], SIM_KILL);
    }
    member_start(restored);
    member_start(behind);
    cluster_expect_progress(&cluster, 20000);
    cluster_destroy(&cluster);
}

enum { HAD_OTHER_DISK = 1, MEETS_LEADER = 2, OLD_COPY_VARIANTS = 4 };

/* Lets the voter fetch past `offset`, but not up to the leader's high watermark. */
static void catch_up_partly(struct member *member, int64_t offset)
{
    member_start(member);
    for (int ms = 0; member->quorum == NULL || quorum_role(member->quorum) != QUORUM_FOLLOWER ||
                     log_durable_end(quorum_log(member->quorum)) <= offset;
         ms++) {
        assert_in_range(ms, 0, 10000);
        cluster_run(&cluster, NULL, 1);
    }
    assert_true(log_assigned_end(quorum_log(member->quorum)) < cluster.committed_end);
    member_crash(member, SIM_POWER);
}

/* A and B commit records that C lacks, and B returns with a disk that is older than C's log. B and
 * C wait for A without a limit. With both variants, this is `sim --servers 3 --seed 4` of
 * cef90e221. */
static void voters_recognize_an_old_copy(void **state)
{
    (void)state;
    for (unsigned variant = 0; variant < OLD_COPY_VARIANTS; variant++) {
        cluster_init(&cluster, 70 + variant, 3, 0);
        cluster.settings = "controller.quorum.fetch.max.bytes=100";
        cluster_start(&cluster);
        cluster_expect_progress(&cluster, 10000);
        struct member *leader = cluster_leader(&cluster);
        struct member *behind = cluster_other_voter(&cluster, leader, NULL);
        struct member *restored = cluster_other_voter(&cluster, leader, behind);
        struct disk_copy copy = {0};
        sim_disk_walk(restored->node, "/data", copy_file, &copy);
        if (variant & HAD_OTHER_DISK) {
            member_crash(restored, SIM_POWER);
            member_wipe(restored);
            cluster_expect_progress(&cluster, 10000);
            member_start(restored);
        }
        cluster_run(&cluster, NULL, variant & HAD_OTHER_DISK ? 2000 : 61000);
        cluster_expect_progress(&cluster, 10000);
        cluster_run(&cluster, NULL, 1000);
        member_crash(behind, SIM_POWER);
        int64_t behind_end = cluster.committed_end;
        for (int i = 0; i < 20; i++) {
            cluster_expect_progress(&cluster, 10000);
        }
        member_crash(restored, SIM_POWER);
        restore_copy(restored, &copy);
        if (variant & MEETS_LEADER) {
            catch_up_partly(restored, behind_end);
        }
        member_crash(leader, SIM_POWER);
        member_start(restored);
        member_start(behind);
        assert_false(cluster_run(&cluster, cluster_has_leader, 60000));
        member_start(leader);
        cluster_expect_progress(&cluster, 20000);
        cluster_run(&cluster, NULL, 5000);
        member_crash(leader, SIM_KILL);
        cluster_expect_progress(&cluster, 20000); /* This election needs B's vote. */
        cluster_destroy(&cluster);
    }
}

/* The disks of a cluster are rarely copied at the same moment. */
static void all_voters_elect_the_newest_copy(void **state)
{
    (void)state;
    cluster_init(&cluster, 80, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct disk_copy copies[2] = {0};
    for (int i = 0; i < 2; i++) {
        sim_disk_walk(cluster.members[i].node, "/data", copy_file, &copies[i]);
    }
    cluster_run(&cluster, NULL, 61000);
    cluster_expect_progress(&cluster, 10000);
    cluster_run(&cluster, NULL, 1000);
    for (int i = 0; i < 3; i++) {
        member_crash(&cluster.members[i], SIM_POWER);
    }
    for (int i = 0; i < 2; i++) {
        restore_copy(&cluster.members[i], &copies[i]);
    }
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    assert_ptr_equal(cluster_leader(&cluster), &cluster.members[2]);
    cluster_destroy(&cluster);
}

/* Apache Kafka sends no commit mark, and its pre-vote must count while another voter is down. */
static void a_voter_without_a_mark_is_no_old_copy(void **state UNUSED)
{
    cluster_init(&cluster, 81, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    cluster_run(&cluster, NULL, 1000);
    struct quorum *quorum = cluster_leader(&cluster)->quorum;
    assert_true(quorum->old_copy.replicated_end > 0);
    struct quorum_peer peer = {.api_key = WIRE_VOTE};
    WIRE_MESSAGE(vote_response, response);
    assert_true(divergence_check_response(quorum, quorum_committed_mark(quorum), &peer, &response));
    assert_false(peer.is_old_copy);
    cluster_destroy(&cluster);
}

static struct member *find_leader(void)
{
    struct member *leader = NULL;
    for (int i = 0; i < cluster.count; i++) {
        struct member *member = &cluster.members[i];
        if (member->quorum != NULL && quorum_role(member->quorum) == QUORUM_LEADER) {
            leader = member;
        }
    }
    return leader;
}

static bool has_leader(struct cluster *all)
{
    (void)all;
    return find_leader() != NULL;
}

/* The first leader may crash immediately and permanently. By then the other voters must be able to
 * vote. */
static void a_new_cluster_outlives_its_first_leader(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        cluster_init(&cluster, 100 + seed, seed % 4 == 3 ? 5 : 3, 0);
        for (int i = 0; i < cluster.count; i++) {
            member_start(&cluster.members[i]);
            cluster_run(&cluster, NULL, seed % 2 == 0 ? 0 : 300);
        }
        assert_true(cluster_run(&cluster, has_leader, 5000));
        cluster_run(&cluster, NULL, (int64_t)(seed % 5) * 5);
        member_crash(find_leader(), SIM_KILL);
        if (!cluster_run(&cluster, cluster_has_leader, 10000)) {
            fail_msg("seed %d: no leader was elected", (int)seed);
        }
        cluster_destroy(&cluster);
    }
}

static bool two_may_vote(struct cluster *all)
{
    int can_vote = 0;
    for (int i = 0; i < all->count; i++) {
        can_vote += sim_disk_exists(all->members[i].node, STATE_FILE);
    }
    return can_vote == 2;
}

/* In a new cluster, a voter may vote only once it has a quorum-state file. One voter is isolated
 * before it has written that file. The other two must still elect a leader. */
static void new_cluster_tolerates_an_isolated_voter(void **state)
{
    (void)state;
    int scenario_hits = 0;
    for (uint64_t seed = 300; seed < 310; seed++) {
        cluster_init(&cluster, seed, 3, 0);
        cluster_start(&cluster);
        while (!two_may_vote(&cluster) && !cluster_all_can_vote(&cluster)) {
            cluster_run(&cluster, two_may_vote, 1);
        }
        for (int i = 0; i < 3 && !cluster_all_can_vote(&cluster) && find_leader() == NULL; i++) {
            struct member *member = &cluster.members[i];
            if (!sim_disk_exists(member->node, STATE_FILE)) {
                sim_isolate(member->node, true);
                scenario_hits++;
            }
        }
        assert_true(cluster_run(&cluster, cluster_has_leader, 5000));
        cluster_heal(&cluster);
        cluster_expect_progress(&cluster, 10000);
        cluster_destroy(&cluster);
    }
    assert_true(scenario_hits > 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restored_voter_does_not_elect_a_lagging_node),
        cmocka_unit_test(voters_recognize_an_old_copy),
        cmocka_unit_test(all_voters_elect_the_newest_copy),
        cmocka_unit_test(a_voter_without_a_mark_is_no_old_copy),
        SLOW_TEST(cmocka_unit_test(a_new_cluster_outlives_its_first_leader)),
        cmocka_unit_test(new_cluster_tolerates_an_isolated_voter),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
