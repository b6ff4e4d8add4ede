/* Tests a single-voter quorum: startup, commits, restarts, a crash at every file operation, and
 * disk failures. */
#include "tests/unit/quorum/node_fixture.h"

static void single_voter_leads_and_commits(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 1);
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    assert_int_equal(quorum_role(fixture.quorum), QUORUM_LEADER);
    assert_int_equal(quorum_epoch(fixture.quorum), 1);
    fixture_create_topic(&fixture);
    assert_true(fixture_until_created(&fixture, 5000));
    assert_false(uuid_is_zero(&fixture.acknowledged[0]));
    fixture_check(&fixture);
    assert_int_equal(quorum_high_watermark(fixture.quorum),
                     log_durable_end(quorum_log(fixture.quorum)));
    struct bytes content = {0};
    assert_true(
        sim_disk_get(fixture.node, "/data/meta/__cluster_metadata-0/quorum-state", &content));
    bytes_append(&content, "", 1);
    assert_memory_equal(
        content.data,
        "{\"clusterId\":\"\",\"leaderId\":1,\"leaderEpoch\":1,\"votedId\":1,"
        "\"appliedOffset\":0,\"currentVoters\":[{\"voterId\":1}],"
        "\"data_version\":0,",
        (size_t)(strstr((char *)content.data, "\"barnabasCopies\"") - (char *)content.data));
    bytes_free(&content);
    sim_node_crash(fixture.node, SIM_KILL);
    fixture_destroy(&fixture);
}

static void a_restart_replays_to_the_same_image(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 2);
    fixture.replay_chunk_bytes = 300; /* forces replay to use many reads */
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    for (int i = 0; i < 20; i++) {
        fixture_create_topic(&fixture);
        assert_true(fixture_until_created(&fixture, 5000));
    }
    int32_t epoch = quorum_epoch(fixture.quorum);
    for (int run = 0; run < 6; run++) {
        bool clean = run % 2 == 0;
        if (clean) {
            fixture_close(&fixture);
        } else {
            sim_node_crash(fixture.node, SIM_POWER);
            fixture_drop(&fixture);
            sim_node_restart(fixture.node);
        }
        fixture_open(&fixture);
        assert_true(fixture_until_active(&fixture, 5000));
        assert_int_equal(quorum_epoch(fixture.quorum), epoch + 1 + run);
        assert_int_equal(image_topic_count(fixture.image), 20);
        assert_false(image_broker(fixture.image, 1)->fenced);
        fixture_check(&fixture);
    }
    sim_node_crash(fixture.node, SIM_KILL);
    fixture_destroy(&fixture);
}

static void resigned_voter_leads_the_next_epoch(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 3);
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    int32_t epoch = quorum_epoch(fixture.quorum);
    fixture_create_topic(&fixture);
    quorum_resign(fixture.quorum, epoch, "requested by the test");
    fixture.active = false;
    assert_true(fixture_until_active(&fixture, 5000));
    /* The pending CreateTopics request was completed when the leader resigned. */
    assert_false(fixture.create.busy);
    assert_int_equal(quorum_epoch(fixture.quorum), epoch + 1);
    /* The topic's records were already appended, so they commit in the next epoch. */
    assert_non_null(image_topic_by_name(fixture.image, "t0"));
    quorum_resign(fixture.quorum, epoch, "stale resignation that must be ignored");
    assert_int_equal(quorum_role(fixture.quorum), QUORUM_LEADER);
    sim_node_crash(fixture.node, SIM_KILL);
    fixture_destroy(&fixture);
}

/* An epoch that appears in the log is never reused, even if quorum-state is lost. */
static void epoch_is_recovered_from_the_log(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 4);
    for (int32_t epoch = 1; epoch < 4; epoch++) {
        fixture_open(&fixture);
        assert_true(fixture_until_active(&fixture, 5000));
        assert_int_equal(quorum_epoch(fixture.quorum), epoch);
        fixture_close(&fixture);
        sim_disk_remove(fixture.node, "/data/meta/__cluster_metadata-0/quorum-state");
    }
    fixture_destroy(&fixture);
}

enum { TOPICS = 4 };

/* Creates TOPICS topics, stopping early if the node crashes. */
static void run_workload(struct node_fixture *fixture)
{
    if (!fixture_until_active(fixture, 10000)) {
        assert_false(sim_node_up(fixture->node));
        return;
    }
    for (int i = 0; i < TOPICS; i++) {
        fixture_create_topic(fixture);
        if (!fixture_until_created(fixture, 5000)) {
            assert_false(sim_node_up(fixture->node));
            return;
        }
    }
}

static void crash_after(uint64_t ops, enum sim_crash how, uint64_t seed)
{
    static struct node_fixture fixture;
    fixture_init(&fixture, seed);
    sim_node_crash_at_op(fixture.node, ops, how, NULL, NULL);
    fixture_open(&fixture);
    run_workload(&fixture);
    if (sim_node_up(fixture.node)) {
        sim_node_crash(fixture.node, how);
    }
    for (int run = 0; run < 2; run++) {
        fixture_drop(&fixture);
        sim_node_restart(fixture.node);
        /* Also crash during the first recovery. */
        sim_node_crash_at_op(fixture.node, run == 0 ? 1 + (ops * 7) % 60 : 0, how, NULL, NULL);
        fixture_open(&fixture);
        if (fixture_until_active(&fixture, 10000)) {
            fixture_check(&fixture);
        } else {
            assert_false(sim_node_up(fixture.node));
        }
        if (run == 0 && sim_node_up(fixture.node)) {
            sim_node_crash(fixture.node, how);
        }
    }
    fixture_create_topic(&fixture);
    assert_true(fixture_until_created(&fixture, 5000));
    fixture_check(&fixture);
    sim_node_crash(fixture.node, SIM_KILL);
    fixture_destroy(&fixture);
}

static uint64_t count_file_operations(void)
{
    static struct node_fixture fixture;
    fixture_init(&fixture, 4);
    fixture_open(&fixture);
    run_workload(&fixture);
    uint64_t ops = sim_disk_ops(fixture.node);
    sim_node_crash(fixture.node, SIM_KILL);
    fixture_destroy(&fixture);
    return ops;
}

static void nothing_acknowledged_is_lost_in_any_crash(void **state)
{
    (void)state;
    uint64_t ops = count_file_operations();
    assert_in_range(ops, 30, 2000);
    for (uint64_t k = 1; k <= ops; k++) {
        for (uint64_t seed = 0; seed < 3; seed++) {
            crash_after(k, seed == 0 ? SIM_KILL : SIM_POWER, 100 * k + seed);
        }
    }
    print_message("crashed three times at each of %u file operations\n", (unsigned)ops);
}

/* Only a file from a newer release is refused. A sole voter needs no forgotten vote. */
static void sole_voter_replaces_a_corrupt_state_file(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 5);
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    fixture_close(&fixture);
    static const char *const contents[] = {"",
                                           "{}",
                                           "not json",
                                           "{\"data_version\":7}",
                                           "{\"data_version\":0,\"leaderEpoch\":99999999999}",
                                           "{\"data_version\":0,\"leaderEpoch\":-4}"};
    for (size_t i = 0; i < sizeof contents / sizeof contents[0]; i++) {
        sim_disk_put(fixture.node, "/data/meta/__cluster_metadata-0/quorum-state", contents[i],
                     strlen(contents[i]));
        fixture_open(&fixture);
        bool unsupported = strchr(contents[i], '7') != NULL;
        assert_int_equal(fixture_until_active(&fixture, 5000), !unsupported);
        assert_true(fixture.opened && fixture.failed == unsupported);
        assert_true(!unsupported || fixture.last_error == ERR_UNSUPPORTED);
        fixture_close(&fixture);
    }
    static const char v1[] = "{\"leaderId\":1,\"leaderEpoch\":40,\"votedId\":1,"
                             "\"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":1}";
    sim_disk_put(fixture.node, "/data/meta/__cluster_metadata-0/quorum-state", v1, sizeof v1 - 1);
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    assert_int_equal(quorum_epoch(fixture.quorum), 41);
    fixture_close(&fixture);
    fixture_destroy(&fixture);
}

static void a_failing_disk_ends_leadership(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 6);
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    sim_disk_fail(fixture.node, 1U << SIM_SYNC, "__cluster_metadata", 1, ERR_IO, true);
    fixture_create_topic(&fixture);
    assert_true(fixture_until_created(&fixture, 5000));
    sim_run_for(fixture.sim, 100);
    assert_true(fixture.failed);
    assert_true(uuid_is_zero(&fixture.acknowledged[0]));
    assert_int_equal(fixture.active_epoch, -1);
    assert_int_equal(quorum_leader(fixture.quorum), -1);
    sim_node_crash(fixture.node, SIM_POWER);
    fixture_destroy(&fixture);
}

static void describe_quorum_matches_the_state(void **state)
{
    (void)state;
    static struct node_fixture fixture;
    fixture_init(&fixture, 8);
    fixture_open(&fixture);
    assert_true(fixture_until_active(&fixture, 5000));
    for (int16_t version = 0; version <= 2; version++) {
        struct arena arena = {0};
        struct describe_quorum_response response;
        quorum_describe(fixture.quorum, version, &response, &arena);
        __typeof__(response.topics.items[0].partitions.items) partition =
            response.topics.items[0].partitions.items;
        assert_int_equal(partition->error_code, 0);
        assert_int_equal(partition->leader_id, 1);
        assert_int_equal(partition->leader_epoch, 1);
        assert_int_equal(partition->high_watermark, quorum_high_watermark(fixture.quorum));
        assert_int_equal(partition->current_voters.count, 1);
        assert_int_equal(partition->current_voters.items[0].log_end_offset,
                         partition->high_watermark);
        assert_int_equal(response.nodes.count, version >= 2 ? 1 : 0);
        struct wire_out out = {0};
        assert_int_equal(wire_encode(&wire_describe_quorum_response, version, &response, &out),
                         ERR_NONE);
        wire_out_free(&out);
        arena_free(&arena);
    }
    fixture_close(&fixture);
    fixture_destroy(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(single_voter_leads_and_commits),
        cmocka_unit_test(a_restart_replays_to_the_same_image),
        cmocka_unit_test(resigned_voter_leads_the_next_epoch),
        cmocka_unit_test(epoch_is_recovered_from_the_log),
        cmocka_unit_test(nothing_acknowledged_is_lost_in_any_crash),
        cmocka_unit_test(sole_voter_replaces_a_corrupt_state_file),
        cmocka_unit_test(a_failing_disk_ends_leadership),
        cmocka_unit_test(describe_quorum_matches_the_state),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
