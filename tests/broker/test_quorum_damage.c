/* Tests the repair of damaged metadata logs, snapshots and quorum-state files. */
#include "broker/quorum/format/snapshot.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/quorum_fixture.h"
#include "tests/support/test_main.h"

#define COMMIT_POINTS "/data/.barnabas-commits"

/* Recovery would overwrite recent damage with the journal's copy. */
#define NO_JOURNAL "log.journal.bytes=0\n"
#define SNAPSHOTS                                                                                  \
    NO_JOURNAL "metadata.log.max.record.bytes.between.snapshots=1000\ncontroller.quorum.fetch."    \
               "snapshot.max.bytes=200\n"

/* The position of one byte in each field that is checked differently: base offset, length, leader
 * epoch, magic, CRC and records. */
static const int64_t batch_bytes[] = {7, 11, 15, 16, 18, 70};
enum { FIELDS = sizeof batch_bytes / sizeof batch_bytes[0], IN_EPOCH = 15, IN_RECORDS = 70 };
enum { RECHECK_MS = 35000 };

static struct cluster cluster;

/* Commits `count` batches, and returns the last offset of the middle one. */
static int64_t commit_batches(int count)
{
    int64_t middle = -1;
    for (int i = 0; i < count; i++) {
        cluster_expect_progress(&cluster, 20000);
        middle = i == count / 2 ? cluster.committed_end - 1 : middle;
    }
    return middle;
}

/* Starts the voters, but not the observers. */
static void start(uint64_t seed, int voters, int observers, bool dynamic, bool trimmed)
{
    (dynamic ? cluster_init_dynamic : cluster_init)(&cluster, seed, voters, observers);
    cluster.settings = trimmed ? SNAPSHOTS "metadata.max.retention.bytes=1" : NO_JOURNAL;
    for (int i = 0; i < voters; i++) {
        member_start(&cluster.members[i]);
    }
}

struct search {
    int64_t offset;
    char path[128];
    int64_t at;
    int damaged_files;
};

static void search_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct search *search = ctx;
    const char *suffix = strrchr(path, '.');
    bool is_log = suffix != NULL && strcmp(suffix, ".log") == 0;
    if (!is_log && (suffix == NULL || strcmp(suffix, ".checkpoint") != 0)) {
        return;
    }
    struct batch batch;
    size_t at = 0;
    for (; batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
           batch_crc_ok(data + at, &batch);
         at += batch.size) {
        if (is_log && batch.base_offset <= search->offset &&
            search->offset < batch_next_offset(&batch)) {
            snprintf(search->path, sizeof search->path, "%s", path);
            search->at = (int64_t)at;
        }
    }
    search->damaged_files += at < size;
}

static struct search search_files(const struct member *member, int64_t offset)
{
    struct search search = {.offset = offset};
    sim_disk_walk(member->node, LOG_DIR, search_file, &search);
    return search;
}

static void damage_batch(struct member *member, int64_t offset, int64_t byte)
{
    struct search search = search_files(member, offset);
    assert_true(sim_disk_flip(member->node, search.path, search.at + byte, 4));
}

static struct snapshot_path damage_newest_snapshot(struct member *member, int64_t byte)
{
    struct snapshot_path path;
    snapshot_path(member->quorum, quorum_snapshot_newest(member->quorum)->id, false, &path);
    assert_true(sim_disk_flip(member->node, path.path, byte, 4));
    return path;
}

static void expect_repaired_and_destroy(void)
{
    commit_batches(2);
    cluster_run(&cluster, NULL, 1000);
    for (int i = 0; i < cluster.count; i++) {
        const struct member *member = &cluster.members[i];
        if (member->up) {
            assert_int_equal(log_damage_count(quorum_log(member->quorum)), 0);
            assert_int_equal(search_files(member, -1).damaged_files, 0);
        }
    }
    cluster_destroy(&cluster);
}

static struct member *follower(void)
{
    return cluster_other_voter(&cluster, cluster_leader(&cluster), NULL);
}

static void stopped_replica_copies_a_damaged_batch(void **state)
{
    (void)state;
    for (int i = 0; i < 4 * FIELDS; i++) {
        start(100 + (uint64_t)i, 3, 1, i % 2 == 1, false);
        member_start(&cluster.members[3]);
        int64_t middle = commit_batches(8);
        struct member *member = i % 3 == 0 ? &cluster.members[3] : follower();
        int64_t last = cluster.committed_end - 1;
        member_close(member);
        damage_batch(member, i % 4 < 2 ? middle : last, batch_bytes[i / 4]);
        member_start(member);
        expect_repaired_and_destroy();
    }
}

/* No voter can be elected before it has been repaired by one that does not lead. */
static void voters_with_different_damage_repair_each_other(void **state)
{
    (void)state;
    for (int i = 0; i < 2 * FIELDS; i++) {
        start(200 + (uint64_t)i, 3, 0, i % 2 == 1, false);
        int64_t offsets[3] = {0, commit_batches(4), commit_batches(4)};
        cluster_run(&cluster, NULL, 6000);
        for (int k = 0; k < 3; k++) {
            member_crash(&cluster.members[k], SIM_POWER);
            damage_batch(&cluster.members[k], offsets[k], batch_bytes[i / 2]);
        }
        cluster_start(&cluster);
        expect_repaired_and_destroy();
    }
}

/* No checkpoint covers the last batches yet. A raised offset or epoch would win an election. */
static void flipped_header_of_the_last_batch_is_restored(void **state)
{
    (void)state;
    static const int64_t bytes[] = {6 /* base offset */, 15 /* epoch */, 26 /* last offset */};
    for (size_t i = 0; i < 2 * (sizeof bytes / sizeof bytes[0]); i++) {
        start(250, 3, 0, false, false);
        commit_batches(2);
        struct member *member = follower();
        int32_t epoch = quorum_epoch(member->quorum);
        int64_t end = cluster.committed_end;
        member_crash(member, SIM_KILL);
        damage_batch(member, end - 1, bytes[i / 2]);
        if (i % 2 == 1) { /* A commit point confirms the epoch too, but it may be lost. */
            assert_true(sim_disk_exists(member->node, COMMIT_POINTS));
            sim_disk_remove(member->node, COMMIT_POINTS);
        }
        commit_batches(2);
        sim_isolate(member->node, true);
        member_start(member);
        cluster_run(&cluster, NULL, 500);
        assert_int_equal(quorum_last_epoch(member->quorum), epoch);
        assert_int_equal(log_end(quorum_log(member->quorum)), end);
        sim_isolate(member->node, false);
        expect_repaired_and_destroy();
    }
}

/* A and B commit records that C lacks. B's copy is damaged while A is down. */
static void damaged_voter_does_not_elect_a_node_without_its_records(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        start(300 + seed, 3, 0, seed % 2 == 1, false);
        commit_batches(2);
        struct member *behind = follower();
        member_crash(behind, SIM_KILL);
        commit_batches(1);
        struct member *leader = cluster_leader(&cluster);
        struct member *damaged = cluster_other_voter(&cluster, leader, behind);
        int64_t offset = cluster.committed_end - 1;
        commit_batches(seed < 2 ? 0 : 3);
        member_close(damaged);
        member_crash(leader, SIM_POWER);
        damage_batch(damaged, offset, IN_RECORDS);
        member_start(damaged);
        member_start(behind);
        uint32_t elections = cluster.elections;
        cluster_run(&cluster, NULL, 15000);
        assert_int_equal(cluster.elections, elections);
        member_start(leader);
        expect_repaired_and_destroy();
    }
}

/* B's damaged batch is the last of its epoch, and C, the only other voter, has no later batch that
 * could confirm its copy. In the second run, C has another batch at that offset. */
static void unconfirmed_copy_is_compared_with_the_damaged_batch(void **state)
{
    (void)state;
    for (int diverged = 0; diverged < 2; diverged++) {
        start(330, 3, 0, false, false);
        commit_batches(2);
        struct member *old = cluster_leader(&cluster);
        int64_t offset = cluster.committed_end - 1;
        if (diverged) {
            sim_isolate(old->node, true);
            member_append(old, 1);
            cluster_run(&cluster, NULL, 100);
            offset++;
        }
        member_crash(old, SIM_KILL);
        commit_batches(1);
        struct member *damaged = cluster_leader(&cluster);
        struct member *other = cluster_other_voter(&cluster, damaged, old);
        member_crash(other, SIM_KILL);
        member_crash(damaged, SIM_KILL);
        /* Nothing may tell recovery the epoch of the batch. */
        damage_batch(damaged, offset, IN_EPOCH);
        damage_batch(damaged, offset, IN_RECORDS);
        sim_disk_remove(damaged->node, LOG_DIR "/leader-epoch-checkpoint");
        sim_disk_remove(damaged->node, LOG_DIR "/leader-epoch-checkpoint.tmp");
        sim_isolate(old->node, false);
        member_start(damaged);
        member_start(old);
        assert_int_equal(cluster_run(&cluster, cluster_has_leader, 15000), !diverged);
        member_start(other);
        expect_repaired_and_destroy();
    }
}

/* The damaged batch removes one voter of three. The node needs that to count its majority. */
static void repaired_batch_restores_its_voter_set(void **state)
{
    (void)state;
    start(350, 3, 0, true, false);
    commit_batches(2);
    struct member *leader = cluster_leader(&cluster);
    struct member *removed = follower();
    struct member *damaged = cluster_other_voter(&cluster, leader, removed);
    struct voter_change *change = cluster_remove_voter(leader, removed->id, removed->directory_id);
    assert_int_equal(cluster_await_change(&cluster, change, 5000), KAFKA_NONE);
    commit_batches(2);
    member_close(damaged);
    damage_batch(damaged, cluster.committed_voters.offset, IN_RECORDS);
    member_start(damaged);
    commit_batches(1);
    assert_int_equal(quorum_voters(damaged->quorum)->count, 2);
    expect_repaired_and_destroy();
}

static void leader_keeps_leading_when_a_fetch_finds_damage(void **state)
{
    (void)state;
    for (int i = 0; i < 2 * (FIELDS + 1); i++) {
        bool snapshot = i / 2 == FIELDS;
        start(400 + (uint64_t)i, i % 2 == 0 ? 1 : 3, 1, false, snapshot);
        int64_t middle = commit_batches(20);
        struct member *leader = cluster_leader(&cluster);
        uint32_t elections = cluster.elections;
        cluster_run(&cluster, NULL, 6000);
        if (snapshot) {
            damage_newest_snapshot(leader, 200);
        } else {
            damage_batch(leader, middle, batch_bytes[i / 2]);
        }
        member_start(&cluster.members[cluster.voters]);
        assert_true(cluster_run(&cluster, cluster_is_caught_up, 5000));
        assert_int_equal(cluster.elections, elections);
        expect_repaired_and_destroy();
    }
}

static void leader_repairs_damage_with_the_reserved_space(void **state UNUSED)
{
    enum { DISK_BYTES = 1 << 30 };
    start(440, 1, 1, false, false);
    int64_t middle = commit_batches(20);
    struct member *leader = cluster_leader(&cluster);
    cluster_run(&cluster, NULL, 6000);
    sim_disk_limit(leader->node, DISK_BYTES);
    sim_disk_fill(leader->node, log_reserved_bytes(DISK_BYTES) / 2);
    damage_batch(leader, middle, IN_RECORDS);
    member_start(&cluster.members[cluster.voters]);
    assert_true(cluster_run(&cluster, cluster_is_caught_up, 5000));
    expect_repaired_and_destroy();
}

/* The only other running voter needs the batch, which the leader has not delivered yet. */
static void leader_serves_a_damaged_uncommitted_batch_from_memory(void **state)
{
    (void)state;
    start(450, 3, 0, false, false);
    commit_batches(2);
    struct member *leader = cluster_leader(&cluster);
    member_crash(follower(), SIM_KILL);
    uint32_t elections = cluster.elections;
    sim_isolate(leader->node, true);
    member_append(leader, 1);
    cluster_run(&cluster, NULL, 100);
    int64_t offset = member_append(cluster_leader(&cluster), 1);
    cluster_run(&cluster, NULL, 100);
    damage_batch(leader, offset, IN_RECORDS);
    log_check_segment(quorum_log(leader->quorum), offset);
    cluster_run(&cluster, NULL, 100);
    assert_int_equal(log_damage_count(quorum_log(leader->quorum)), 1);
    sim_isolate(leader->node, false);
    commit_batches(1);
    assert_int_equal(cluster.elections, elections);
    expect_repaired_and_destroy();
}

/* With trimmed logs, the damaged snapshot is the node's only one. */
static void stopped_voter_replaces_a_damaged_snapshot(void **state)
{
    (void)state;
    for (int i = 0; i < 8; i++) {
        start(500 + (uint64_t)i, 3, 0, i % 2 == 1, true);
        for (int k = 0; i % 4 >= 2 && k < 3; k++) {
            member_crash(&cluster.members[k], SIM_KILL);
            cluster.settings = SNAPSHOTS;
            member_start(&cluster.members[k]);
        }
        commit_batches(20);
        struct member *member = follower();
        cluster_run(&cluster, NULL, 500);
        damage_newest_snapshot(member, i < 4 ? IN_RECORDS : 400);
        member_crash(member, SIM_KILL);
        member_start(member);
        expect_repaired_and_destroy();
    }
}

/* The third voter is gone, and the second is behind and has no snapshot. */
static void lost_snapshot_is_replaced_without_a_leader(void **state)
{
    (void)state;
    start(550, 3, 0, false, true);
    commit_batches(3);
    struct member *damaged = cluster_leader(&cluster);
    struct member *behind = follower();
    struct member *gone = cluster_other_voter(&cluster, damaged, behind);
    member_crash(behind, SIM_KILL);
    cluster.settings = NO_JOURNAL;
    member_start(behind);
    while (log_start(quorum_log(damaged->quorum)) == 0) {
        commit_batches(1);
    }
    int64_t start_offset = log_start(quorum_log(damaged->quorum));
    member_crash(behind, SIM_KILL);
    commit_batches(1);
    member_crash(gone, SIM_KILL);
    cluster_run(&cluster, NULL, 65000); /* checkpoints the log start offset */
    assert_int_equal(quorum_snapshot_newest(damaged->quorum)->id.end_offset, start_offset);
    damage_newest_snapshot(damaged, 200);
    member_crash(damaged, SIM_KILL);
    member_start(damaged);
    member_start(behind);
    expect_repaired_and_destroy();
}

static void running_node_finds_latent_damage(void **state)
{
    (void)state;
    for (int i = 0; i < FIELDS; i++) {
        start(600 + (uint64_t)i, 1, 0, i % 2 == 1, true);
        commit_batches(20);
        struct member *member = &cluster.members[0];
        struct bytes before = {0};
        struct bytes after = {0};
        cluster_run(&cluster, NULL, 500);
        assert_true(sim_disk_get(member->node, STATE_FILE, &before));
        assert_true(sim_disk_flip(member->node, STATE_FILE, 9 * batch_bytes[i] % 150, 1));
        damage_newest_snapshot(member, batch_bytes[i]);
        cluster_run(&cluster, NULL, RECHECK_MS);
        assert_int_equal(search_files(member, -1).damaged_files, 0);
        assert_true(sim_disk_get(member->node, STATE_FILE, &after));
        assert_int_equal(after.size, before.size);
        assert_memory_equal(after.data, before.data, before.size);
        bytes_free(&before);
        bytes_free(&after);
        member_crash(member, SIM_POWER);
        member_start(member);
        expect_repaired_and_destroy();
    }
}

static void sole_voter_without_a_copy_names_the_file_and_the_remedy(void **state)
{
    (void)state;
    for (int trimmed = 0; trimmed < 2; trimmed++) {
        start(700, 1, 0, false, trimmed);
        int64_t middle = commit_batches(30);
        struct member *member = &cluster.members[0];
        struct snapshot_path path = {LOG_DIR "/00000000000000000000.log"};
        cluster_run(&cluster, NULL, 65000);
        if (trimmed) {
            path = damage_newest_snapshot(member, 200);
        } else {
            damage_batch(member, middle, IN_RECORDS);
        }
        member_crash(member, SIM_KILL);
        member->may_fail = true;
        member_start(member);
        cluster_run(&cluster, NULL, 2000);
        assert_non_null(member->failure);
        assert_non_null(strstr(member->failure, path.path));
        assert_non_null(strstr(member->failure, "repair.md"));
        assert_int_equal(search_files(member, -1).damaged_files, 1);
        cluster_destroy(&cluster);
    }
}

static void no_flipped_bit_changes_the_stored_vote(void **state)
{
    (void)state;
    start(800, 3, 0, true, false);
    commit_batches(1);
    struct member *member = cluster_leader(&cluster);
    struct quorum_election stored = member->quorum->state_file.durable;
    for (int i = 0; i < 3; i++) {
        member_crash(&cluster.members[i], SIM_KILL);
    }
    for (int64_t at = 0; sim_disk_flip(member->node, STATE_FILE, at, (uint8_t)(1 << at % 3));
         at++) {
        member_start(member);
        cluster_run(&cluster, NULL, 300);
        const struct quorum_election *found = &member->quorum->election;
        assert_true(member->quorum != NULL && member->quorum->voting_enabled);
        assert_int_equal(found->epoch, stored.epoch);
        assert_int_equal(found->voted_id, stored.voted_id);
        assert_true(uuid_equal(&found->voted_directory_id, &stored.voted_directory_id));
        member_crash(member, SIM_KILL);
    }
    cluster_destroy(&cluster);
}

/* Both other voters reject the node's pre-votes: one is ahead, and one has lost its disk. */
static void voter_with_an_unreadable_state_learns_epochs_over_slow_links(void **state)
{
    (void)state;
    start(950, 3, 0, false, false);
    commit_batches(2);
    struct member *damaged = follower();
    member_crash(damaged, SIM_KILL);
    commit_batches(2);
    struct member *ahead = cluster_leader(&cluster);
    struct member *wiped = cluster_other_voter(&cluster, ahead, damaged);
    member_crash(ahead, SIM_KILL);
    member_crash(wiped, SIM_KILL);
    member_wipe(wiped);
    sim_disk_put(damaged->node, STATE_FILE, "\0\0\0\0", 4);
    struct sim_path path = sim_path_of(ahead->node, damaged->node);
    path.delay_min_us = path.delay_max_us = 200000;
    sim_path_set(ahead->node, damaged->node, path);
    member_start(damaged);
    member_start(wiped);
    cluster_run(&cluster, NULL, 5000);
    member_start(ahead);
    assert_true(cluster_run(&cluster, cluster_has_leader, 30000));
    cluster_destroy(&cluster);
}

/* The missing voter might be a candidate that has received the forgotten vote. */
static void voter_with_an_unreadable_state_waits_for_all_epochs(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        start(900 + seed, 3, 0, seed % 2 == 1, false);
        commit_batches(2);
        for (int i = 0; i < 3; i++) {
            member_crash(&cluster.members[i], SIM_KILL);
        }
        for (int i = 0; i < (seed < 2 ? 1 : 3); i++) {
            sim_disk_put(cluster.members[i].node, STATE_FILE, "\0\0\0\0", 4);
        }
        member_start(&cluster.members[0]);
        member_start(&cluster.members[1]);
        assert_false(cluster_run(&cluster, cluster_has_leader, 15000));
        member_start(&cluster.members[2]);
        commit_batches(1);
        member_crash(cluster_leader(&cluster), SIM_KILL);
        expect_repaired_and_destroy();
    }
}

static struct member *elected_member(struct cluster *c)
{
    FOR_EACH_MUTABLE(member, c->members, c->count) {
        if (member->up && member->quorum != NULL && member->quorum->role == QUORUM_LEADER) {
            return member;
        }
    }
    return NULL;
}

static bool has_elected_member(struct cluster *c)
{
    return elected_member(c) != NULL;
}

static struct member *await_election(void)
{
    assert_true(cluster_run(&cluster, has_elected_member, 30000));
    struct member *member = elected_member(&cluster);
    ASSERT(member != NULL);
    return member;
}

/* The only two voters that know an epoch lose their state before either has stored its records. */
static void epoch_that_all_voters_have_forgotten_is_not_reused(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        start(960 + seed, 3, 0, false, false);
        commit_batches(2);
        struct member *absent = cluster_leader(&cluster);
        member_crash(absent, SIM_KILL);
        struct member *elected = await_election();
        struct member *voter = cluster_other_voter(&cluster, absent, elected);
        int32_t forgotten_epoch = elected->quorum->election.epoch;
        member_crash(elected, SIM_POWER);
        member_crash(voter, SIM_POWER);
        sim_disk_put(voter->node, STATE_FILE, "\0\0\0\0", 4);
        if (seed % 2 == 0) {
            member_wipe(elected);
        } else {
            sim_disk_put(elected->node, STATE_FILE, "\0\0\0\0", 4);
        }
        cluster_start(&cluster);
        assert_true(await_election()->quorum->election.epoch > forgotten_epoch);
        expect_repaired_and_destroy();
    }
}

/* Only a voter skips epochs, and the other voters follow it. */
static void node_with_an_unreadable_state_rejoins_a_running_quorum(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        bool is_observer = i >= 2;
        start(970 + (uint64_t)i, 3, 1, i % 2 == 1, false);
        member_start(&cluster.members[3]);
        commit_batches(2);
        int32_t epoch = cluster_leader(&cluster)->active_epoch;
        struct member *member = is_observer ? &cluster.members[3] : follower();
        member_crash(member, SIM_KILL);
        sim_disk_put(member->node, STATE_FILE, "\0\0\0\0", 4);
        member_start(member);
        cluster_run(&cluster, NULL, 10000);
        assert_true(member->quorum->voting_enabled);
        assert_int_equal(member->quorum->election.epoch == epoch, is_observer);
        expect_repaired_and_destroy();
    }
}

/* A restart during a repair leaves the same state. */
static void segment_with_damage_below_the_log_start_is_deleted(void **state)
{
    (void)state;
    start(460, 3, 0, false, true);
    struct member *member = &cluster.members[0];
    struct log *log = NULL;
    do {
        commit_batches(5);
        log = quorum_log(member->quorum);
    } while (log_start(log) == 0);
    damage_batch(member, log_start(log) - 1, IN_RECORDS);
    log_check_segment(log, log_start(log));
    expect_repaired_and_destroy();
}

/* Only the damaged voter can be elected, and its source keeps following the dead leader. */
static void slow_repair_outlasts_news_of_a_dead_leader(void **state)
{
    (void)state;
    start(560, 3, 0, false, true);
    commit_batches(1);
    struct member *gone = cluster_leader(&cluster);
    struct member *behind = follower();
    struct member *damaged = cluster_other_voter(&cluster, gone, behind);
    cluster.settings = NO_JOURNAL "controller.quorum.fetch.snapshot.max.bytes=20\n";
    member_close(damaged);
    member_start(damaged);
    int64_t offset = commit_batches(3);
    commit_batches(30);
    assert_true(log_start(quorum_log(behind->quorum)) > offset);
    member_close(behind);
    commit_batches(1);
    member_close(damaged);
    member_crash(gone, SIM_KILL);
    damage_batch(damaged, offset, IN_RECORDS);
    member_start(damaged);
    member_start(behind);
    sim_disk_latency(damaged->node, SIM_WRITE, (struct sim_latency){400000, 400000, 0, 0});
    cluster_run(&cluster, NULL, 5000);
    assert_true(damaged->quorum->repair.has_gap);
    cluster_run(&cluster, NULL, 90000); /* The snapshot takes 400 ms for each 20 bytes. */
    assert_false(damaged->quorum->repair.has_gap);
    sim_disk_latency(damaged->node, SIM_WRITE, (struct sim_latency){100, 100, 0, 0});
    expect_repaired_and_destroy();
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(stopped_replica_copies_a_damaged_batch)),
        SLOW_TEST(cmocka_unit_test(voters_with_different_damage_repair_each_other)),
        cmocka_unit_test(flipped_header_of_the_last_batch_is_restored),
        SLOW_TEST(cmocka_unit_test(damaged_voter_does_not_elect_a_node_without_its_records)),
        cmocka_unit_test(unconfirmed_copy_is_compared_with_the_damaged_batch),
        cmocka_unit_test(repaired_batch_restores_its_voter_set),
        SLOW_TEST(cmocka_unit_test(leader_keeps_leading_when_a_fetch_finds_damage)),
        cmocka_unit_test(leader_repairs_damage_with_the_reserved_space),
        cmocka_unit_test(leader_serves_a_damaged_uncommitted_batch_from_memory),
        SLOW_TEST(cmocka_unit_test(stopped_voter_replaces_a_damaged_snapshot)),
        cmocka_unit_test(lost_snapshot_is_replaced_without_a_leader),
        cmocka_unit_test(running_node_finds_latent_damage),
        cmocka_unit_test(sole_voter_without_a_copy_names_the_file_and_the_remedy),
        SLOW_TEST(cmocka_unit_test(no_flipped_bit_changes_the_stored_vote)),
        cmocka_unit_test(voter_with_an_unreadable_state_learns_epochs_over_slow_links),
        cmocka_unit_test(voter_with_an_unreadable_state_waits_for_all_epochs),
        cmocka_unit_test(epoch_that_all_voters_have_forgotten_is_not_reused),
        cmocka_unit_test(node_with_an_unreadable_state_rejoins_a_running_quorum),
        cmocka_unit_test(segment_with_damage_below_the_log_start_is_deleted),
        cmocka_unit_test(slow_repair_outlasts_news_of_a_dead_leader),
    };
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
