/* Controllers that start without their disks, or from old copies, keep their cluster id and use
 * epochs again. Apache Kafka 4.4.0 nodes then truncate their metadata or append the diverged
 * records (seen with a sole controller that was restored from a backup). Barnabas nodes must refuse
 * those controllers, and must rejoin their own quorum when it returns. */
#include "broker/server/server_internal.h"
#include "tests/broker/quorum_fixture.h"
#include "tests/support/test_main.h"

static struct cluster cluster;

struct disk_copy {
    char paths[64][128];
    struct bytes contents[64];
    int count;
};

static void copy_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct disk_copy *copy = ctx;
    assert_in_range(copy->count, 0, ARRAY_LENGTH(copy->paths) - 1);
    snprintf(copy->paths[copy->count], sizeof copy->paths[0], "%s", path);
    if (size > 0) {
        bytes_append(&copy->contents[copy->count], data, size);
    }
    copy->count++;
}

static void save_disk(struct member *member, struct disk_copy *copy)
{
    *copy = (struct disk_copy){0};
    sim_disk_walk(member->node, "/data", copy_file, copy);
}

/* Restarts the member from the copy, which is then freed, or from an empty disk. */
static void replace_disk(struct member *member, struct disk_copy *copy)
{
    if (member->up) {
        member_crash(member, SIM_POWER);
    }
    member_wipe(member);
    if (copy != NULL) {
        sim_disk_mkdir(member->node, "/data");
        sim_disk_mkdir(member->node, LOG_DIR);
    }
    for (int i = 0; copy != NULL && i < copy->count; i++) {
        sim_disk_put(member->node, copy->paths[i], copy->contents[i].data, copy->contents[i].size);
        bytes_free(&copy->contents[i]);
    }
    member_start(member);
}

static void append_changes(int count)
{
    assert_true(cluster_run(&cluster, cluster_has_leader, 20000));
    for (int i = 0; i < count; i++) {
        (void)member_append(cluster_leader(&cluster), 1);
        cluster_run(&cluster, NULL, 20);
    }
}

static void expect_refusal(struct member *member, int64_t end_offset)
{
    cluster_run(&cluster, NULL, 5000);
    assert_null(member->failure);
    assert_true(quorum_refuses_peers(member->quorum));
    assert_int_equal(quorum_next_offset(member->quorum), end_offset);
}

enum { IS_RESTORED = 1, IS_LONGER = 2, IS_TRIMMED = 4, WAS_STOPPED = 8, VARIANTS = 16 };

static void check_sole_controller(int variant)
{
    struct disk_copy old;
    struct disk_copy real;
    cluster_init(&cluster, 65 + (uint64_t)variant, 1, 1);
    cluster.settings = variant & IS_TRIMMED ? TRIMMED : NULL;
    cluster.has_diverged = true;
    struct member *voter = &cluster.members[0];
    struct member *broker = &cluster.members[1];
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    if (variant & IS_RESTORED) { /* Both logs then have an epoch 2 at the same offset. */
        member_crash(voter, SIM_POWER);
        save_disk(voter, &old);
        member_start(voter);
    }
    append_changes(20);
    cluster_expect_progress(&cluster, 10000);
    member_crash(voter, SIM_POWER);
    cluster_run(&cluster, NULL, 100);
    save_disk(voter, &real);
    int64_t end_offset = quorum_next_offset(broker->quorum);
    if (variant & WAS_STOPPED) { /* No checkpoint has recorded the high watermark yet. */
        member_crash(broker, SIM_POWER);
    }

    sim_isolate(broker->node, true);
    replace_disk(voter, variant & IS_RESTORED ? &old : NULL);
    append_changes(variant & IS_LONGER ? 60 : 0);
    cluster_heal(&cluster);
    for (int starts = 0; starts < 2; starts++) {
        if (!broker->up) {
            member_start(broker);
        }
        expect_refusal(broker, end_offset);
        if (variant & WAS_STOPPED) {
            assert_true(broker->server->broker->registration.phase < REGISTRATION_ACCEPTED);
        }
        if (starts == 0) {
            member_crash(broker, SIM_KILL);
        }
    }

    replace_disk(voter, &real);
    cluster.committed_end = 0;
    cluster_expect_progress(&cluster, 20000);
    assert_false(quorum_refuses_peers(broker->quorum));
    cluster_destroy(&cluster);
}

static void a_broker_refuses_a_diverged_log_and_rejoins_its_own(void **state)
{
    (void)state;
    for (int variant = 0; variant < VARIANTS; variant++) {
        check_sole_controller(variant);
    }
}

/* The broker must not take the batch that identifies its log from the other controller. */
static void a_damaged_first_batch_is_not_copied_from_a_diverged_log(void **state)
{
    (void)state;
    for (int is_trimmed = 0; is_trimmed < 2; is_trimmed++) {
        struct disk_copy real;
        cluster_init(&cluster, 85, 1, 1);
        cluster.has_diverged = true;
        struct member *voter = &cluster.members[0];
        struct member *broker = &cluster.members[1];
        cluster_start(&cluster);
        cluster_expect_progress(&cluster, 10000);
        cluster_run(&cluster, NULL, 100);
        member_crash(voter, SIM_POWER);
        member_crash(broker, SIM_POWER);
        save_disk(voter, &real);
        assert_true(sim_disk_flip(broker->node, LOG_DIR "/00000000000000000000.log", 84, 0x11));

        cluster.settings = is_trimmed ? TRIMMED : NULL;
        replace_disk(voter, NULL);
        append_changes(60);
        member_start(broker);
        cluster_run(&cluster, NULL, 5000);
        assert_true(quorum_refuses_peers(broker->quorum));

        replace_disk(voter, &real);
        cluster.committed_end = 0;
        cluster_expect_progress(&cluster, 20000);
        cluster_destroy(&cluster);
    }
}

/* All voters boot without their disks, and an operator mounts the disks one node at a time. */
static void voters_return_to_their_disks_one_by_one(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        static struct disk_copy real[3];
        cluster_init(&cluster, 90 + seed, 3, 0);
        cluster.settings = seed & 1 ? TRIMMED : NULL;
        cluster.has_diverged = true;
        cluster_start(&cluster);
        append_changes(20);
        cluster_expect_progress(&cluster, 10000);
        const char *real_group = arena_printf(&cluster.arena, "g%u", cluster.change_count - 1);
        int64_t end_offset = quorum_next_offset(cluster.members[0].quorum);
        for (int i = 0; i < 3; i++) {
            member_crash(&cluster.members[i], SIM_POWER);
            save_disk(&cluster.members[i], &real[i]);
        }
        for (int i = 0; i < 3; i++) {
            replace_disk(&cluster.members[i], NULL);
        }
        for (int elections = 0; elections < 3; elections++) {
            append_changes(seed & 2 ? 20 : 1);
            struct member *leader = cluster_leader(&cluster);
            member_crash(leader, SIM_KILL);
            member_start(leader);
        }
        append_changes(1);
        replace_disk(&cluster.members[0], &real[0]);
        expect_refusal(&cluster.members[0], end_offset);

        /* Two real voters are a quorum, although the third has a higher epoch. */
        replace_disk(&cluster.members[1], &real[1]);
        cluster_run(&cluster, NULL, 15000);
        struct member *leader = cluster_leader(&cluster);
        assert_true(leader != NULL && leader->id != 3);
        int32_t epoch = leader->active_epoch;
        cluster_run(&cluster, NULL, 15000);
        assert_int_equal(leader->active_epoch, epoch);
        assert_true(quorum_refuses_peers(cluster.members[2].quorum));

        replace_disk(&cluster.members[2], &real[2]);
        cluster.committed_end = 0;
        cluster_expect_progress(&cluster, 20000);
        for (int i = 0; i < 3; i++) {
            assert_non_null(image_configs(cluster.members[i].server->broker->image,
                                          IMAGE_RESOURCE_GROUP, real_group));
        }
        cluster_destroy(&cluster);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(a_broker_refuses_a_diverged_log_and_rejoins_its_own)),
        cmocka_unit_test(a_damaged_first_batch_is_not_copied_from_a_diverged_log),
        SLOW_TEST(cmocka_unit_test(voters_return_to_their_disks_one_by_one)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
