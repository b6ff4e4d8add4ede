/* Tests dynamic voters (KIP-853): adding, removing and replacing voters, reverted changes, and the
 * kraft.version upgrade. */
#include "tests/broker/quorum_fixture.h"

#include "broker/quorum/state/peer_table.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"

static struct cluster cluster;
static struct voter_change *request;

static void start_cluster(uint64_t seed, int voters, int others)
{
    cluster_init_dynamic(&cluster, seed, voters, others);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
}

static int16_t add_voter(int id)
{
    request = cluster_add_voter(cluster_leader(&cluster), &cluster.members[id - 1]);
    return cluster_await_change(&cluster, request, 10000);
}

static int16_t remove_voter(int id)
{
    request =
        cluster_remove_voter(cluster_leader(&cluster), id, cluster.members[id - 1].directory_id);
    return cluster_await_change(&cluster, request, 10000);
}

static bool all_agree(struct cluster *c)
{
    const struct member *leader = cluster_leader(c);
    for (int i = 0; leader != NULL && i < c->count; i++) {
        const struct member *member = &c->members[i];
        const struct quorum_voter_set *set = quorum_voters(leader->quorum);
        if (!member->up) {
            continue;
        }
        if (quorum_voters(member->quorum)->count != set->count ||
            quorum_kraft_version(member->quorum) != quorum_kraft_version(leader->quorum)) {
            return false;
        }
        for (int32_t k = 0; k < set->count; k++) {
            if (quorum_voters(member->quorum)->voters[k].id != set->voters[k].id) {
                return false;
            }
        }
    }
    return leader != NULL;
}

static void voters_are_added_and_removed(void **state)
{
    (void)state;
    start_cluster(1, 1, 3);
    assert_int_equal(quorum_kraft_version(cluster_leader(&cluster)->quorum), 1);
    assert_int_equal(add_voter(2), KAFKA_NONE);
    assert_int_equal(add_voter(3), KAFKA_NONE);
    assert_int_equal(add_voter(2), KAFKA_DUPLICATE_VOTER);
    assert_int_equal(cluster.committed_voters.count, 3);
    assert_true(cluster_run(&cluster, all_agree, 5000));
    /* The two added voters form a majority without the original one. */
    member_crash(&cluster.members[0], SIM_POWER);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(remove_voter(1), KAFKA_NONE);
    assert_int_equal(remove_voter(1), KAFKA_VOTER_NOT_FOUND);
    assert_int_equal(add_voter(4), KAFKA_NONE);
    member_start(&cluster.members[0]);
    cluster_expect_progress(&cluster, 20000);
    assert_true(cluster_run(&cluster, all_agree, 5000));
    assert_int_equal(quorum_role(cluster.members[0].quorum), QUORUM_FOLLOWER);
    assert_false(cluster_is_voter(cluster_leader(&cluster), &cluster.members[0]));
    assert_int_equal(cluster.committed_voters.count, 3);
    cluster_destroy(&cluster);
}

static bool someone_else_leads(struct cluster *c)
{
    const struct member *leader = cluster_leader(c);
    return leader != NULL && leader->id != c->members[0].id && c->members[0].active_epoch < 0;
}

static bool first_node_knows_the_leader(struct cluster *c)
{
    return quorum_leader(c->members[0].quorum) == cluster_leader(c)->id;
}

static void a_leader_that_removes_itself_resigns_after_the_commit(void **state)
{
    (void)state;
    start_cluster(2, 1, 2);
    assert_int_equal(add_voter(2), KAFKA_NONE);
    assert_int_equal(cluster_leader(&cluster)->id, 1);
    assert_int_equal(remove_voter(1), KAFKA_NONE);
    assert_true(cluster_run(&cluster, someone_else_leads, 10000));
    assert_int_equal(cluster_leader(&cluster)->id, 2); /* the only remaining voter */
    /* The removed node discovers the new leader without waiting for an election timeout. */
    assert_true(cluster_run(&cluster, first_node_knows_the_leader, 200));
    cluster_expect_progress(&cluster, 10000);
    /* The last voter cannot be removed. */
    assert_int_equal(remove_voter(2), KAFKA_VOTER_NOT_FOUND);
    cluster_destroy(&cluster);
}

static int32_t removed_id;

static bool another_leads(struct cluster *c)
{
    const struct member *leader = cluster_leader(c);
    return leader != NULL && leader->id != removed_id &&
           c->members[removed_id - 1].active_epoch < 0;
}

/* A Fetch response that arrives after the leader's EndQuorumEpoch must not delay the election. */
static void resignation_triggers_a_prompt_election(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        start_cluster(seed, 3, 0);
        removed_id = cluster_leader(&cluster)->id;
        /* Run for a second, so that every follower has a Fetch request waiting at the leader. */
        assert_false(cluster_run(&cluster, another_leads, 1000));
        assert_int_equal(remove_voter(removed_id), KAFKA_NONE);
        assert_true(cluster_run(&cluster, another_leads, 500));
        cluster_destroy(&cluster);
    }
}

static void invalid_add_voter_requests_are_rejected(void **state)
{
    (void)state;
    start_cluster(3, 1, 2);
    struct member *leader = cluster_leader(&cluster);
    /* Adding a voter that is not running times out. */
    member_crash(&cluster.members[1], SIM_KILL);
    assert_int_equal(add_voter(2), KAFKA_REQUEST_TIMED_OUT);
    member_start(&cluster.members[1]);
    cluster_expect_progress(&cluster, 10000);
    /* Adding a voter with the wrong directory ID times out, and a missing directory ID is an
     * invalid request. */
    cluster.members[1].directory_id = uuid_from_number(77);
    assert_int_equal(add_voter(2), KAFKA_REQUEST_TIMED_OUT);
    cluster.members[1].directory_id = uuid_zero();
    assert_int_equal(add_voter(2), KAFKA_INVALID_REQUEST);
    cluster.members[1].directory_id = cluster.members[1].quorum->config.directory_id;
    assert_int_equal(cluster.committed_voters.count, 1);
    /* The request goes to a node that is not the leader. */
    request = cluster_add_voter(&cluster.members[2], &cluster.members[1]);
    assert_int_equal(cluster_await_change(&cluster, request, 1000), KAFKA_NOT_LEADER_OR_FOLLOWER);
    /* A second, concurrent change is rejected. */
    request = cluster_add_voter(leader, &cluster.members[1]);
    struct voter_change *second = cluster_add_voter(leader, &cluster.members[2]);
    assert_int_equal(cluster_await_change(&cluster, second, 1000), KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(cluster_await_change(&cluster, request, 5000), KAFKA_NONE);
    cluster_destroy(&cluster);
}

/* The leader uses its monotonic clock to decide whether a new voter has fetched recently. */
static void wall_clock_jump_does_not_block_add_voter(void **state)
{
    (void)state;
    start_cluster(15, 1, 2);
    cluster_run(&cluster, NULL, 2100);
    sim_node_wall_offset(cluster_leader(&cluster)->node, INT64_C(2) * 60 * 60 * 1000);
    assert_int_equal(add_voter(2), KAFKA_NONE);
    cluster_destroy(&cluster);
}

/* The new voter is isolated just as it is added, so the change cannot commit. A second change is
 * rejected even after the first request has timed out. */
static void uncommitted_change_blocks_the_next(void **state)
{
    (void)state;
    start_cluster(4, 1, 2);
    struct member *leader = cluster_leader(&cluster);
    request = cluster_add_voter(leader, &cluster.members[1]);
    for (int i = 0; i < 100000 && quorum_voters(leader->quorum)->count == 1; i++) {
        cluster_run(&cluster, NULL, 1);
    }
    /* The new voter set takes effect as soon as it is appended, before it commits. */
    assert_int_equal(quorum_voters(leader->quorum)->count, 2);
    sim_isolate(cluster.members[1].node, true);
    int64_t high_watermark = quorum_high_watermark(leader->quorum);
    assert_int_equal(cluster_await_change(&cluster, request, 2900), KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(quorum_role(leader->quorum), QUORUM_LEADER);
    assert_int_equal(remove_voter(2), KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(quorum_high_watermark(leader->quorum), high_watermark);
    cluster_run(&cluster, NULL, 4000);
    /* The leader resigned because it had no majority. */
    assert_int_equal(quorum_role(leader->quorum) == QUORUM_LEADER, false);
    cluster_heal(&cluster);
    sim_isolate(cluster.members[1].node, false);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(cluster.committed_voters.count, 2);
    cluster_destroy(&cluster);
}

/* A partitioned leader adds a fourth voter. When it rejoins, it truncates that record and returns
 * to the previous voter set. */
static void truncation_reverts_the_voter_set(void **state)
{
    (void)state;
    start_cluster(5, 3, 1);
    struct member *old = cluster_leader(&cluster);
    for (int i = 0; i < 3; i++) {
        if (cluster.members[i].id != old->id) {
            sim_partition(old->node, cluster.members[i].node, true);
        }
    }
    request = cluster_add_voter(old, &cluster.members[3]);
    for (int i = 0; i < 2000 && quorum_voters(old->quorum)->count == 3; i++) {
        cluster_run(&cluster, NULL, 1);
    }
    assert_int_equal(quorum_voters(old->quorum)->count, 4);
    int16_t error = cluster_await_change(&cluster, request, 10000);
    assert_true(error == KAFKA_REQUEST_TIMED_OUT || error == KAFKA_NOT_LEADER_OR_FOLLOWER);
    cluster_run(&cluster, NULL, 10000);
    for (int i = 0; i < 3; i++) {
        if (cluster.members[i].id != old->id) {
            sim_partition(old->node, cluster.members[i].node, false);
        }
    }
    cluster_expect_progress(&cluster, 20000);
    assert_true(cluster_run(&cluster, all_agree, 5000));
    assert_int_equal(quorum_voters(old->quorum)->count, 3);
    assert_int_equal(cluster.committed_voters.count, 3);
    cluster_destroy(&cluster);
}

/* A voter with a wiped disk returns as an observer. It can be added once its old entry is
 * removed. */
static void a_lost_disk_is_replaced(void **state)
{
    (void)state;
    start_cluster(6, 3, 0);
    struct member *lost = &cluster.members[cluster_leader(&cluster)->id % 3];
    struct uuid before = lost->directory_id;
    member_crash(lost, SIM_POWER);
    member_wipe(lost);
    member_start(lost);
    cluster_expect_progress(&cluster, 20000);
    assert_false(cluster_is_voter(cluster_leader(&cluster), lost));
    assert_int_equal(add_voter(lost->id), KAFKA_DUPLICATE_VOTER);
    request = cluster_remove_voter(cluster_leader(&cluster), lost->id, before);
    assert_int_equal(cluster_await_change(&cluster, request, 10000), KAFKA_NONE);
    assert_int_equal(add_voter(lost->id), KAFKA_NONE);
    assert_true(cluster_is_voter(cluster_leader(&cluster), lost));
    cluster_expect_progress(&cluster, 20000);
    cluster_destroy(&cluster);
}

static bool has_four_voters(struct cluster *c)
{
    return c->committed_voters.count == 4 && all_agree(c);
}

static bool has_three_voters(struct cluster *c)
{
    return c->committed_voters.count == 3 && cluster_leader(c) != NULL && all_agree(c);
}

/* With auto-join (KIP-1186) a controller adds itself, first removing the entry for its wiped
 * disk. */
static void a_controller_joins_by_itself(void **state)
{
    (void)state;
    cluster_init_dynamic(&cluster, 7, 3, 1);
    cluster.settings = "controller.quorum.auto.join.enable=true";
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    assert_true(cluster_run(&cluster, has_four_voters, 20000));
    struct member *lost = &cluster.members[3];
    member_crash(lost, SIM_POWER);
    member_wipe(lost);
    member_start(lost);
    cluster_expect_progress(&cluster, 20000);
    assert_true(cluster_run(&cluster, has_three_voters, 30000));
    assert_true(cluster_run(&cluster, has_four_voters, 30000));
    assert_true(cluster_is_voter(cluster_leader(&cluster), lost));
    cluster_destroy(&cluster);
}

/* In 0.10.0, the second node removed the running voter before it exited. */
static void a_duplicate_does_not_replace_a_running_voter(void **state)
{
    (void)state;
    cluster_init_dynamic(&cluster, 7, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    struct member *voter = cluster_other_voter(&cluster, cluster_leader(&cluster), NULL);
    int64_t voters_offset = cluster.committed_voters.offset;
    struct one_broker *duplicate = nodes_add_host(cluster.nodes);
    nodes_configure(
        duplicate, voter->id, "controller",
        "cluster.id=" CLUSTER_ID "\ncontroller.quorum.auto.join.enable=true\n"
        "controller.quorum.bootstrap.servers=10.0.0.1:9093,10.0.0.2:9093,10.0.0.3:9093");
    nodes_start(duplicate);
    cluster_run(&cluster, NULL, 60000);
    assert_int_equal(cluster.committed_voters.offset, voters_offset);
    assert_int_equal(duplicate->broker->exit_code, BROKER_EXIT_REFUSED);

    member_crash(voter, SIM_POWER);
    nodes_kill(duplicate);
    nodes_start(duplicate);
    cluster_run(&cluster, NULL, 30000);
    assert_false(cluster_is_voter(cluster_leader(&cluster), voter));
    assert_int_equal(cluster.committed_voters.count, 3);
    cluster_destroy(&cluster);
}

/* A node that starts from a snapshot learns the voter set from it. */
static void snapshots_carry_the_voters(void **state)
{
    (void)state;
    cluster_init_dynamic(&cluster, 8, 1, 3);
    cluster.settings = TRIMMED;
    cluster.load = true;
    for (int i = 0; i < 3; i++) {
        member_start(&cluster.members[i]);
    }
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(add_voter(2), KAFKA_NONE);
    assert_int_equal(add_voter(3), KAFKA_NONE);
    cluster_run(&cluster, NULL, 10000);
    assert_true(log_start(quorum_log(cluster_leader(&cluster)->quorum)) >
                cluster.committed_voters.offset);
    member_start(&cluster.members[3]);
    cluster_run(&cluster, NULL, 5000);
    assert_true(cluster_run(&cluster, all_agree, 10000));
    for (int i = 0; i < 3; i++) { /* the voters restart from their local snapshots */
        member_crash(&cluster.members[i], SIM_POWER);
    }
    for (int i = 0; i < 3; i++) {
        member_start(&cluster.members[i]);
    }
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(quorum_voters(cluster_leader(&cluster)->quorum)->count, 3);
    assert_true(cluster_run(&cluster, all_agree, 10000));
    cluster_destroy(&cluster);
}

static void a_static_quorum_is_raised_to_version_1(void **state)
{
    (void)state;
    struct err_text text = {""};
    cluster_init(&cluster, 9, 3, 1);
    cluster.may_join = true;
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    struct member *leader = cluster_leader(&cluster);
    assert_int_equal(add_voter(4), KAFKA_UNSUPPORTED_VERSION);
    /* The upgrade fails until the voters have sent UpdateRaftVoter. */
    assert_int_equal(quorum_upgrade(leader->quorum, leader->active_epoch, 1, false, &text),
                     KAFKA_INVALID_UPDATE_VERSION);
    assert_int_equal(quorum_upgrade(leader->quorum, leader->active_epoch, 2, false, &text),
                     KAFKA_INVALID_UPDATE_VERSION);
    cluster_run(&cluster, NULL, 5000);
    leader = cluster_leader(&cluster);
    assert_int_equal(quorum_upgrade(leader->quorum, leader->active_epoch, 1, true, &text), 0);
    assert_int_equal(quorum_kraft_version(leader->quorum), 0);
    assert_int_equal(quorum_upgrade(leader->quorum, leader->active_epoch, 1, false, &text), 0);
    assert_int_equal(quorum_upgrade(leader->quorum, leader->active_epoch, 1, false, &text), 0);
    assert_int_equal(quorum_upgrade(leader->quorum, leader->active_epoch, 0, false, &text),
                     KAFKA_INVALID_UPDATE_VERSION);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(cluster.committed_voters.count, 3);
    assert_true(cluster_run(&cluster, all_agree, 5000));
    assert_int_equal(add_voter(4), KAFKA_NONE);
    /* The static voter configuration is now ignored, even after a restart. */
    for (int i = 0; i < cluster.count; i++) {
        member_crash(&cluster.members[i], SIM_POWER);
    }
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(quorum_voters(cluster_leader(&cluster)->quorum)->count, 4);
    cluster_destroy(&cluster);
}

/* A static quorum writes quorum-state and its log in the kraft.version 0 format. */
static void static_quorum_uses_version_0_formats(void **state)
{
    (void)state;
    cluster_init(&cluster, 10, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    cluster_run(&cluster, NULL, 6000);
    struct member *leader = cluster_leader(&cluster);
    struct bytes state_file = {0};
    struct bytes log_file = {0};
    assert_true(sim_disk_get(leader->node, STATE_FILE, &state_file));
    assert_true(sim_disk_get(leader->node, LOG_DIR "/00000000000000000000.log", &log_file));
    char expected[300];
    snprintf(expected, sizeof expected,
             "{\"clusterId\":\"\",\"leaderId\":%d,\"leaderEpoch\":%d,\"votedId\":%d,"
             "\"appliedOffset\":0,\"currentVoters\":[{\"voterId\":1},{\"voterId\":2},"
             "{\"voterId\":3}],\"data_version\":0,\"barnabasCopies\":[",
             leader->id, quorum_epoch(leader->quorum), leader->id);
    assert_true(state_file.size > strlen(expected));
    assert_memory_equal(state_file.data, expected, strlen(expected));
    /* Check the raw bytes of the log's first batch, which holds one LeaderChange record. That
     * record lists the voters that granted their vote, so it is 5 bytes longer if all three did.
     * Barnabas's tagged nonce adds 11 bytes to Kafka's record. */
    int extra = log_file.data[11] == 0x5E + 11 ? 11 : 16;
    uint8_t length = (uint8_t)(0x5E + extra);
    uint8_t size = (uint8_t)(0x58 + 2 * extra);
    uint8_t value = (uint8_t)(0x44 + 2 * extra);
    const uint8_t change[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, length};
    assert_memory_equal(log_file.data, change, sizeof change);
    const uint8_t key_and_value[] = {size,  0, 0, 0, 8, 0, 0, 0, 2 /* type: LeaderChange */,
                                     value, 0, 0};
    assert_memory_equal(log_file.data + 61, key_and_value, sizeof key_and_value);
    bytes_free(&state_file);
    bytes_free(&log_file);
    cluster_destroy(&cluster);
}

/* A leader must be able to shut down during an AddRaftVoter request, while it waits for the new
 * voter's ApiVersions response. The request then fails with NOT_LEADER_OR_FOLLOWER. */
static void pending_change_does_not_block_shutdown(void **state)
{
    (void)state;
    start_cluster(11, 1, 1);
    struct member *leader = cluster_leader(&cluster);
    sim_isolate(cluster.members[1].node, true);
    request = cluster_add_voter(leader, &cluster.members[1]);
    assert_true(request->in_flight);
    member_close(leader);
    assert_false(request->in_flight);
    assert_int_equal(request->error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    cluster_destroy(&cluster);
}

/* With one of three voters down, a live voter cannot be removed, but the offline voter can. */
static void removal_requires_a_live_majority(void **state)
{
    (void)state;
    start_cluster(12, 3, 0);
    cluster_run(&cluster, NULL, 2000);
    int leader = cluster_leader(&cluster)->id;
    int down = leader % 3 + 1;
    int up = 6 - leader - down;
    member_crash(&cluster.members[down - 1], SIM_POWER);
    cluster_expect_progress(&cluster, 20000);
    cluster_run(&cluster, NULL, 4000);
    assert_int_equal(cluster_leader(&cluster)->id, leader);
    assert_int_equal(remove_voter(up), KAFKA_REQUEST_TIMED_OUT);
    assert_int_equal(cluster.committed_voters.count, 3);
    assert_int_equal(remove_voter(down), KAFKA_NONE);
    /* The live follower can now be removed, because the leader alone is a majority of the remaining
     * voter set. */
    assert_int_equal(remove_voter(up), KAFKA_NONE);
    cluster_destroy(&cluster);
}

/* An observer starts with the current epoch but does not know the leader. Its first Fetch to a
 * bootstrap server succeeds instead of being redirected, so it must learn the leader from the
 * successful response. */
static void successful_fetch_reveals_the_leader(void **state)
{
    (void)state;
    static const char known[] =
        "{\"leaderId\":-1,\"leaderEpoch\":1,\"votedId\":-1,"
        "\"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":1}";
    cluster_init_dynamic(&cluster, 14, 1, 1);
    member_start(&cluster.members[0]);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(quorum_epoch(cluster.members[0].quorum), 1);
    sim_disk_mkdir(cluster.members[1].node, LOG_DIR);
    sim_disk_put(cluster.members[1].node, STATE_FILE, known, sizeof known - 1);
    member_start(&cluster.members[1]);
    cluster_expect_progress(&cluster, 20000);
    assert_int_equal(quorum_leader(cluster.members[1].quorum), 1);
    cluster_destroy(&cluster);
}

/* A single voter must not serve records until its leadership is fsynced, because a crash could make
 * it reuse the epoch. */
static void single_voter_serves_only_after_persisting_its_epoch(void **state)
{
    (void)state;
    start_cluster(13, 1, 1);
    struct member *voter = &cluster.members[0];
    struct member *other = &cluster.members[1];
    member_crash(voter, SIM_POWER);
    int64_t end_before = log_assigned_end(quorum_log(other->quorum));
    member_start(voter);
    while (voter->quorum == NULL || quorum_role(voter->quorum) != QUORUM_LEADER) {
        cluster_run(&cluster, NULL, 1);
        sim_disk_latency(voter->node, SIM_SYNC,
                         (struct sim_latency){.min_us = 900000, .max_us = 900001});
    }
    assert_false(quorum_leadership_is_durable(voter->quorum));
    for (int i = 0; i < 10000 && log_assigned_end(quorum_log(other->quorum)) == end_before; i++) {
        cluster_run(&cluster, NULL, 1);
    }
    assert_true(log_assigned_end(quorum_log(other->quorum)) > end_before);
    assert_true(quorum_leadership_is_durable(voter->quorum));
    cluster_destroy(&cluster);
}

static bool first_leads(struct cluster *c)
{
    return quorum_role(c->members[0].quorum) == QUORUM_LEADER;
}

/* A re-elected leader must not reuse follower offsets from its earlier epoch, because the followers
 * may have truncated their logs since. */
static void new_leader_resets_follower_progress(void **state)
{
    (void)state;
    start_cluster(31, 3, 0);
    for (int epochs = 0; epochs < 3; epochs++) {
        while (!cluster_run(&cluster, first_leads, 2000)) {
            struct member *leader = cluster_leader(&cluster);
            if (leader != NULL) {
                quorum_resign(leader->quorum, leader->active_epoch, "requested by the test");
            }
        }
        const struct quorum *quorum = cluster.members[0].quorum;
        FOR_EACH_VOTER(quorum, i) {
            assert_true(epochs == 0 || quorum->peers[i].progress.end_offset == -1);
        }
        cluster_expect_progress(&cluster, 10000);
        quorum_resign(cluster.members[0].quorum, quorum_epoch(quorum), "requested by the test");
    }
    cluster_destroy(&cluster);
}

static bool third_node_is_voter(struct cluster *c)
{
    return cluster_leader(c) != NULL && cluster_is_voter(cluster_leader(c), &c->members[2]);
}

/* From Kafka 4.3.1's ReconfigurableQuorumIntegrationTest.testNewVoterAutoRemovesAndAdds. */
static void test_new_quorum_replaces_a_voter_with_another_directory_id(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        cluster_init_dynamic(&cluster, seed, 3, 0);
        cluster.settings = "controller.quorum.auto.join.enable=true";
        member_wipe(&cluster.members[2]);
        cluster_start(&cluster);
        cluster_expect_progress(&cluster, 20000);
        assert_true(cluster_run(&cluster, third_node_is_voter, 30000));
        cluster_destroy(&cluster);
    }
}

#define MOVED "10.0.0.1:9193,10.0.0.2:9193,10.0.0.3:9193"

/* Stops a quorum of three, and starts it on other ports with these bootstrap servers. */
static void move_all_voters(uint64_t seed, const char *bootstrap_servers)
{
    start_cluster(seed, 3, 0);
    FOR_EACH_MUTABLE(member, cluster.members, 3) {
        member_close(member);
    }
    FOR_EACH_MUTABLE(member, cluster.members, 3) {
        cluster.settings =
            arena_printf(&cluster.arena,
                         "listeners=CONTROLLER://%s:9193\ncontroller.quorum.bootstrap.servers=%s",
                         member->server->host, bootstrap_servers);
        member_start(member);
    }
}

static bool stores_new_ports(struct cluster *c)
{
    const struct member *leader = cluster_leader(c);
    return leader != NULL &&
           ARRAY_ALL(voter, quorum_voters(leader->quorum)->voters, 3, voter->port == 9193);
}

static void test_all_voters_move_at_once(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 5; seed++) {
        move_all_voters(seed, MOVED);
        cluster_expect_progress(&cluster, 15000);
        assert_true(cluster_run(&cluster, stores_new_ports, 15000));
        cluster_destroy(&cluster);
    }
}

/* The fourth server may be a clone of a voter, which would then vote twice. */
static void test_no_voter_is_sought_among_too_many_servers(void **state)
{
    (void)state;
    move_all_voters(1, MOVED ",10.0.0.4:9193");
    assert_false(cluster_run(&cluster, cluster_has_leader, 30000));
    cluster_destroy(&cluster);
}

/* In 0.10.0, such a voter helped to elect a candidate that lacked the last committed records. */
static void a_voter_that_has_lost_only_its_log_does_not_vote(void **state)
{
    (void)state;
    start_cluster(1, 1, 2);
    assert_int_equal(add_voter(2), KAFKA_NONE);
    assert_int_equal(add_voter(3), KAFKA_NONE);
    assert_true(cluster_run(&cluster, all_agree, 5000));
    struct member *complete = &cluster.members[0];
    struct member *emptied = &cluster.members[1];
    struct member *outdated = &cluster.members[2];
    member_crash(outdated, SIM_KILL);
    cluster_expect_progress(&cluster, 20000);
    member_crash(complete, SIM_KILL);
    member_crash(emptied, SIM_KILL);
    sim_disk_remove(emptied->node, LOG_DIR);
    emptied->wiped = true;
    member_start(emptied);
    member_start(outdated);
    cluster_run(&cluster, NULL, 60000);
    assert_null(cluster_leader(&cluster));

    member_start(complete);
    cluster_expect_progress(&cluster, 20000);
    assert_true(cluster_run(&cluster, all_agree, 10000));
    member_crash(complete, SIM_KILL);
    cluster_expect_progress(&cluster, 20000);
    cluster_destroy(&cluster);
}

/* The node may have voted in an epoch that only the stopped voter knows. */
static void fetching_records_does_not_restore_a_lost_vote(void **state)
{
    (void)state;
    start_cluster(1, 1, 2);
    assert_int_equal(add_voter(2), KAFKA_NONE);
    assert_int_equal(add_voter(3), KAFKA_NONE);
    struct member *emptied = &cluster.members[1];
    member_crash(&cluster.members[2], SIM_KILL);
    member_crash(emptied, SIM_KILL);
    sim_disk_remove(emptied->node, LOG_DIR);
    emptied->wiped = true;
    for (int start = 0; start < 2; start++) {
        member_start(emptied);
        cluster_run(&cluster, NULL, 5000);
        assert_true(log_end(quorum_log(emptied->quorum)) > 0);
        assert_false(emptied->quorum->voting_enabled);
        member_crash(emptied, SIM_KILL);
    }
    cluster_destroy(&cluster);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_voters_move_at_once),
        cmocka_unit_test(test_no_voter_is_sought_among_too_many_servers),
        cmocka_unit_test(voters_are_added_and_removed),
        cmocka_unit_test(a_leader_that_removes_itself_resigns_after_the_commit),
        cmocka_unit_test(resignation_triggers_a_prompt_election),
        cmocka_unit_test(invalid_add_voter_requests_are_rejected),
        cmocka_unit_test(wall_clock_jump_does_not_block_add_voter),
        cmocka_unit_test(uncommitted_change_blocks_the_next),
        cmocka_unit_test(truncation_reverts_the_voter_set),
        cmocka_unit_test(a_lost_disk_is_replaced),
        cmocka_unit_test(a_controller_joins_by_itself),
        cmocka_unit_test(a_duplicate_does_not_replace_a_running_voter),
        cmocka_unit_test(a_voter_that_has_lost_only_its_log_does_not_vote),
        cmocka_unit_test(fetching_records_does_not_restore_a_lost_vote),
        cmocka_unit_test(snapshots_carry_the_voters),
        cmocka_unit_test(a_static_quorum_is_raised_to_version_1),
        cmocka_unit_test(static_quorum_uses_version_0_formats),
        cmocka_unit_test(pending_change_does_not_block_shutdown),
        cmocka_unit_test(single_voter_serves_only_after_persisting_its_epoch),
        cmocka_unit_test(successful_fetch_reveals_the_leader),
        cmocka_unit_test(removal_requires_a_live_majority),
        cmocka_unit_test(new_leader_resets_follower_progress),
        cmocka_unit_test(test_new_quorum_replaces_a_voter_with_another_directory_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
