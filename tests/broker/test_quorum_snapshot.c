/* Tests writing, retaining, downloading, installing and validating metadata snapshots (KIP-630). */
#include "broker/quorum/format/snapshot.h"
#include "common/wire/messages/fetch_snapshot.h"
#include "tests/broker/quorum_fixture.h"
#include "tests/support/test_main.h"

#define SNAPSHOT_BYTES "metadata.log.max.record.bytes.between.snapshots="

static struct cluster cluster;

static void start_voters(void)
{
    for (int i = 0; i < cluster.voters; i++) {
        member_start(&cluster.members[i]);
    }
}

static int64_t wanted_start;

static bool all_trimmed(struct cluster *all)
{
    for (int i = 0; i < all->voters; i++) {
        const struct member *member = &all->members[i];
        if (member->quorum == NULL || quorum_log(member->quorum) == NULL ||
            log_start(quorum_log(member->quorum)) < wanted_start) {
            return false;
        }
    }
    return true;
}

/* Runs three voters until their log start offsets reach `start`. The observers are not started. */
static void build_trimmed(uint64_t seed, int observers, int64_t start)
{
    cluster_init(&cluster, seed, 3, observers);
    cluster.load = true;
    cluster.settings = TRIMMED "controller.quorum.fetch.snapshot.max.bytes=90";
    start_voters();
    wanted_start = start;
    assert_true(cluster_run(&cluster, all_trimmed, 60000));
}

struct files {
    size_t whole;
    size_t parts;
    size_t segments;
    struct quorum_snapshot_id newest;
    size_t newest_size;
};

static void count_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct files *files = ctx;
    struct quorum_snapshot_id id;
    bool part = false;
    const char *name = strrchr(path, '/') + 1;
    (void)data;
    if (snapshot_name_parse(name, &id, &part)) {
        files->parts += part;
        files->whole += !part;
        if (!part && id.end_offset > files->newest.end_offset) {
            files->newest = id;
            files->newest_size = size;
        }
    }
    files->segments += strlen(name) == 24 && strcmp(name + 20, ".log") == 0;
}

static struct files files_of(const struct member *member)
{
    struct files files = {0};
    sim_disk_walk(member->node, LOG_DIR, count_file, &files);
    return files;
}

static void file_names_follow_the_kafka_format(void **state)
{
    (void)state;
    struct quorum_snapshot_id id;
    bool part = false;
    assert_true(snapshot_name_parse("00000000000000000042-0000000007.checkpoint", &id, &part));
    assert_int_equal(id.end_offset, 42);
    assert_int_equal(id.epoch, 7);
    assert_false(part);
    assert_true(snapshot_name_parse("00000000000000000042-0000000007.checkpoint.part", &id, &part));
    assert_true(part);
    static const char *const others[] = {
        "00000000000000000042.checkpoint",
        "00000000000000000042-0000000007.checkpoint.deleted",
        "0000000000000000004x-0000000007.checkpoint",
        "00000000000000000042-9999999999.checkpoint",
        "99999999999999999999-0000000001.checkpoint",
        "00000000000000000042_0000000007.checkpoint",
        "00000000000000000042-0000000007.checkpoint.parts",
        "bootstrap.checkpoint",
        "",
        ".part",
    };
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_false(snapshot_name_parse(others[i], &id, &part));
    }
}

static void retention_advances_the_log_start(void **state)
{
    (void)state;
    build_trimmed(3, 0, 100);
    cluster.load = false;
    cluster_run(&cluster, NULL, 3000);
    for (int i = 0; i < 3; i++) {
        struct files files = files_of(&cluster.members[i]);
        assert_in_range(files.whole, 1, 3);
        assert_in_range(files.segments, 1, 6); /* old segments have been deleted */
        struct quorum *quorum = cluster.members[i].quorum;
        assert_non_null(quorum_snapshot_find(quorum, quorum_snapshot_oldest(quorum)->id));
        assert_int_equal(quorum_snapshot_oldest(quorum)->id.end_offset,
                         log_start(quorum_log(quorum)));
        assert_int_equal(quorum_snapshot_newest(quorum)->size_bytes, files.newest_size);
    }
    cluster_destroy(&cluster);
}

static void unlimited_retention_deletes_nothing(void **state)
{
    (void)state;
    cluster_init(&cluster, 4, 3, 0);
    cluster.load = true;
    cluster.settings = SNAPSHOT_BYTES "800";
    start_voters();
    cluster_run(&cluster, NULL, 8000);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(log_start(quorum_log(cluster.members[i].quorum)), 0);
        assert_true(files_of(&cluster.members[i]).whole > 5);
    }
    cluster.load = false;
    cluster.settings = SNAPSHOT_BYTES "800\nmetadata.max.retention.ms=1000";
    member_close(&cluster.members[0]);
    member_start(&cluster.members[0]);
    cluster_run(&cluster, NULL, 70000);
    assert_true(log_start(quorum_log(cluster.members[0].quorum)) > 0);
    assert_in_range(files_of(&cluster.members[0]).whole, 1, 12);
    cluster_destroy(&cluster);
}

static void startup_loads_the_newest_snapshot(void **state)
{
    (void)state;
    static const enum sim_crash kinds[] = {SIM_KILL, SIM_POWER, SIM_POWER_CUT};
    static const char leftover[] = LOG_DIR "/00000000000000000007-0000000001.checkpoint.part";
    build_trimmed(5, 0, 50);
    for (int run = 0; run < 9; run++) {
        struct member *member = &cluster.members[run % 3];
        if (run < 3) {
            member_close(member);
        } else {
            member_crash(member, kinds[run % 3]);
        }
        sim_disk_put(member->node, leftover, "x", 1);
        member_start(member);
        cluster_expect_progress(&cluster, 20000);
        /* Startup must delete the leftover ".part" file. Check for it by name, because the node may
         * already be writing a new ".part" file. */
        assert_false(sim_disk_exists(member->node, leftover));
    }
    cluster_destroy(&cluster);
}

static void interval_triggers_a_snapshot(void **state)
{
    (void)state;
    cluster_init(&cluster, 14, 3, 0);
    cluster.settings = "metadata.log.max.snapshot.interval.ms=5000";
    start_voters();
    cluster_expect_progress(&cluster, 5000);
    cluster_run(&cluster, NULL, 4000);
    assert_int_equal(files_of(&cluster.members[0]).whole, 0);
    cluster_run(&cluster, NULL, 12000);
    size_t written = files_of(&cluster.members[0]).whole;
    assert_in_range(written, 1, 2);
    cluster_run(&cluster, NULL, 30000);
    /* No snapshot is written without new records. */
    assert_int_equal(files_of(&cluster.members[0]).whole, written);
    cluster_destroy(&cluster);
}

/* Restarts each of three voters cleanly and returns how many wrote a snapshot at shutdown. */
static size_t count_shutdown_snapshots(const char *settings)
{
    size_t whole = 0;
    cluster_init(&cluster, 16, 3, 0);
    cluster.settings = settings;
    cluster.load = true;
    start_voters();
    cluster_expect_progress(&cluster, 5000);
    for (int i = 0; i < 3; i++) {
        struct member *member = &cluster.members[i];
        cluster_run(&cluster, NULL, 2000);
        assert_int_equal(files_of(member).whole, 0);
        int64_t known = member->expected_offset;
        member_close(member);
        struct files files = files_of(member);
        whole += files.whole;
        assert_true(files.whole == 0 || files.newest.end_offset >= known);
        member_start(member);
        cluster_expect_progress(&cluster, 20000);
    }
    cluster_destroy(&cluster);
    return whole;
}

static void shutdown_writes_a_snapshot_above_the_threshold(void **state)
{
    (void)state;
    assert_int_equal(count_shutdown_snapshots(SNAPSHOT_BYTES "1048576"), 0);
    assert_in_range(count_shutdown_snapshots(SNAPSHOT_BYTES "20000"), 2, 3);
}

static void full_disk_postpones_snapshots(void **state)
{
    (void)state;
    cluster_init(&cluster, 6, 3, 0);
    cluster.load = true;
    cluster.settings = SNAPSHOT_BYTES "800";
    for (int i = 0; i < 3; i++) {
        sim_disk_fail(cluster.members[i].node, 1U << SIM_WRITE, ".checkpoint.part", 1, ERR_NO_SPACE,
                      true);
    }
    start_voters();
    cluster_run(&cluster, NULL, 4000);
    cluster_expect_progress(&cluster, 5000); /* replication continues without snapshots */
    for (int i = 0; i < 3; i++) {
        assert_true(sim_disk_failed(cluster.members[i].node) > 0);
        assert_int_equal(files_of(&cluster.members[i]).whole, 0);
        assert_int_equal(files_of(&cluster.members[i]).parts, 0);
        sim_disk_heal(cluster.members[i].node);
    }
    cluster.load = false;
    /* A failed snapshot is retried after a minute, so run for two minutes. */
    cluster_run(&cluster, NULL, 121000);
    for (int i = 0; i < 3; i++) {
        assert_true(files_of(&cluster.members[i]).whole > 0);
    }
    cluster_destroy(&cluster);
}

static void path_of(char path[128], struct quorum_snapshot_id id)
{
    snprintf(path, 128, LOG_DIR "/%020lld-%010d.checkpoint", (long long)id.end_offset, id.epoch);
}

static bool observer_is_caught_up(struct cluster *all)
{
    const struct member *member = &all->members[3];
    return member->up && member->quorum != NULL && member->expected_offset > wanted_start &&
           member->expected_offset >= all->committed_end - 3;
}

static void late_observer_downloads_a_snapshot(void **state)
{
    (void)state;
    build_trimmed(7, 1, 100);
    member_start(&cluster.members[3]);
    assert_true(cluster_run(&cluster, observer_is_caught_up, 20000));
    assert_true(log_start(quorum_log(cluster.members[3].quorum)) >= wanted_start);
    cluster_destroy(&cluster);
}

static bool observer_is_down_or_caught_up(struct cluster *all)
{
    return !all->members[3].up || observer_is_caught_up(all);
}

/* Crashes the observer at successive file operations while it catches up, and again after its
 * restart. */
static void download_recovers_from_crashes(void **state)
{
    (void)state;
    static const enum sim_crash kinds[] = {SIM_KILL, SIM_POWER};
    uint64_t k = 1;
    for (bool crashed = true; crashed; k += 3) {
        build_trimmed(8, 1, 20);
        struct member *late = &cluster.members[3];
        member_start(late);
        member_crash_at_op(late, k, kinds[k % 2]);
        assert_true(cluster_run(&cluster, observer_is_down_or_caught_up, 20000));
        crashed = !late->up;
        if (crashed) {
            member_start(late);
            member_crash_at_op(late, 1 + k * 7 % 50, kinds[(k + 1) % 2]);
            assert_true(cluster_run(&cluster, observer_is_down_or_caught_up, 20000));
            if (!late->up) {
                member_start(late);
            }
            sim_node_crash_at_op(late->node, 0, SIM_KILL, NULL, NULL);
            assert_true(cluster_run(&cluster, observer_is_caught_up, 20000));
        }
        cluster_destroy(&cluster);
    }
    print_message("crashed at a sample of the first %llu file operations\n", (unsigned long long)k);
    assert_true(k > 30);
}

static void full_disk_postpones_the_download(void **state)
{
    (void)state;
    build_trimmed(13, 1, 30);
    struct member *late = &cluster.members[3];
    sim_disk_fail(late->node, 1U << SIM_WRITE, ".checkpoint.part", 3, ERR_NO_SPACE, true);
    member_start(late);
    cluster_run(&cluster, NULL, 5000);
    /* The failed download is retried at most about once per second. */
    assert_in_range(sim_disk_failed(late->node), 1, 6);
    assert_int_equal(late->expected_offset, 0);
    assert_int_equal(files_of(late).parts, 0);
    sim_disk_heal(late->node);
    assert_true(cluster_run(&cluster, observer_is_caught_up, 20000));
    cluster_destroy(&cluster);
}

static void wiped_voter_downloads_a_snapshot(void **state)
{
    (void)state;
    build_trimmed(9, 0, 50);
    struct member *wiped = cluster_leader(&cluster);
    member_crash(wiped, SIM_POWER);
    member_wipe(wiped);
    member_start(wiped);
    assert_true(
        cluster_run(&cluster, cluster_all_can_vote, 30000)); /* The wiped node can vote again. */
    assert_true(log_start(quorum_log(wiped->quorum)) >= wanted_start);
    cluster_destroy(&cluster);
}

static struct member *fetcher;

static bool is_fetching(struct cluster *all)
{
    (void)all;
    return fetcher->quorum != NULL && fetcher->quorum->download.active;
}

static bool has_fetched(struct cluster *all)
{
    return fetcher->quorum != NULL && fetcher->expected_offset >= all->committed_end;
}

/* FetchSnapshot requests must count toward the leader's check-quorum majority. One follower is down
 * and the other is slowly downloading a snapshot, and the leader must not resign. */
static void download_counts_for_check_quorum(void **state)
{
    (void)state;
    build_trimmed(15, 0, 60);
    struct member *leader = cluster_leader(&cluster);
    struct member *third = &cluster.members[(leader->id + 1) % 3];
    fetcher = &cluster.members[leader->id % 3];
    member_crash(fetcher, SIM_KILL);
    cluster_run(&cluster, NULL, 8000);
    cluster.load = false;
    cluster_run(&cluster, NULL, 2000);
    assert_ptr_equal(cluster_leader(&cluster), leader);
    int32_t epoch = quorum_epoch(leader->quorum);
    struct sim_path slow = {.delay_min_us = 40000, .delay_max_us = 50000};
    sim_path_set(leader->node, fetcher->node, slow);
    sim_path_set(fetcher->node, leader->node, slow);
    member_start(fetcher);
    assert_true(cluster_run(&cluster, is_fetching, 5000));
    int64_t begun_us = sim_now_us(cluster.sim);
    member_crash(third, SIM_KILL);
    assert_true(cluster_run(&cluster, has_fetched, 60000));
    /* The download outlasted the leader's check-quorum timeout. */
    assert_true(sim_now_us(cluster.sim) - begun_us > 3500000);
    assert_int_equal(quorum_epoch(leader->quorum), epoch);
    assert_int_equal(quorum_role(leader->quorum), QUORUM_LEADER);
    cluster_destroy(&cluster);
}

static bool responded;

static void call_done(struct api_call *call)
{
    (void)call;
    responded = true;
}

static bool has_responded(struct cluster *all)
{
    (void)all;
    return responded;
}

struct fetch_params {
    struct member *target;
    int32_t epoch;
    struct quorum_snapshot_id id;
    int64_t position;
    int32_t max_bytes;
    const char *cluster_id;
};

/* Sends FetchSnapshot and appends the returned bytes to `chunk`, unless that is NULL. */
static struct fetch_snapshot_response_partition fetch(struct fetch_params params,
                                                      struct bytes *chunk)
{
    static struct fetch_snapshot_response response;
    struct arena arena = {0};
    struct fetch_snapshot_request_partition partition;
    wire_struct_defaults(&wire_struct_fetch_snapshot_request_partition, &partition);
    partition.current_leader_epoch = params.epoch;
    partition.snapshot_id.end_offset = params.id.end_offset;
    partition.snapshot_id.epoch = params.id.epoch;
    partition.position = params.position;
    struct fetch_snapshot_request_topic topic = {.name = wire_str(QUORUM_TOPIC)};
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    struct fetch_snapshot_request request;
    wire_defaults(&wire_fetch_snapshot_request, &request);
    request.cluster_id = wire_str(params.cluster_id);
    request.max_bytes = params.max_bytes;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct api_call call = {.api_key = 59,
                            .version = 1,
                            .request = &request,
                            .response = &response,
                            .arena = &arena,
                            .done = call_done};
    responded = false;
    quorum_submit(params.target->quorum, &call);
    assert_false(responded); /* the response is never synchronous */
    assert_true(cluster_run(&cluster, has_responded, 1000));
    struct fetch_snapshot_response_partition found = {.error_code = response.error_code};
    if (response.error_code == 0) {
        found = response.topics.items[0].partitions.items[0];
        if (chunk != NULL && found.unaligned_records.size > 0) {
            bytes_append(chunk, found.unaligned_records.data, (size_t)found.unaligned_records.size);
        }
    }
    buf_unref(call.records);
    arena_free(&arena);
    return found;
}

static void fetch_snapshot_requests_are_validated(void **state)
{
    (void)state;
    build_trimmed(10, 0, 50);
    cluster.load = false;
    cluster_run(&cluster, NULL, 3000);
    struct member *leader = cluster_leader(&cluster);
    struct member *other = &cluster.members[leader->id % 3];
    int32_t epoch = quorum_epoch(leader->quorum);
    struct quorum_snapshot newest = *quorum_snapshot_newest(leader->quorum);
    struct fetch_params params = {leader, epoch, newest.id, 0, 100, CLUSTER_ID};
    struct bytes whole = {0};
    while (params.position < newest.size_bytes) {
        struct fetch_snapshot_response_partition chunk = fetch(params, &whole);
        assert_int_equal(chunk.error_code, 0);
        assert_int_equal(chunk.size, newest.size_bytes);
        assert_int_equal(chunk.position, params.position);
        assert_int_equal(chunk.current_leader.leader_id, leader->id);
        assert_int_equal(chunk.snapshot_id.end_offset, newest.id.end_offset);
        params.position = (int64_t)whole.size;
    }
    char path[128];
    path_of(path, newest.id);
    struct bytes file = {0};
    assert_true(sim_disk_get(leader->node, path, &file));
    assert_int_equal(file.size, whole.size);
    assert_memory_equal(file.data, whole.data, file.size);
    bytes_free(&file);
    bytes_free(&whole);

    assert_int_equal(fetch(params, NULL).error_code, 99); /* POSITION_OUT_OF_RANGE */
    params.position = -1;
    assert_int_equal(fetch(params, NULL).error_code, 99);
    params.position = 0;
    params.epoch = epoch - 1;
    assert_int_equal(fetch(params, NULL).error_code, 74); /* FENCED_LEADER_EPOCH */
    params.epoch = epoch + 1;
    assert_int_equal(fetch(params, NULL).error_code, 75); /* UNKNOWN_LEADER_EPOCH */
    params.epoch = epoch;
    params.id.epoch++;
    assert_int_equal(fetch(params, NULL).error_code, 98); /* SNAPSHOT_NOT_FOUND */
    params.id = newest.id;
    params.cluster_id = "another";
    assert_int_equal(fetch(params, NULL).error_code, 104); /* INCONSISTENT_CLUSTER_ID */
    params.cluster_id = CLUSTER_ID;
    params.target = other;
    struct fetch_snapshot_response_partition rejected = fetch(params, NULL);
    assert_int_equal(rejected.error_code, 6); /* NOT_LEADER_OR_FOLLOWER */
    assert_int_equal(rejected.current_leader.leader_id, leader->id);
    params.target = leader;
    sim_disk_remove(leader->node, path); /* delete the file without the leader's knowledge */
    assert_int_equal(fetch(params, NULL).error_code, 98);
    cluster_destroy(&cluster);
}

/* The download outlasts the first expiry of its pin, at which the leader checks the retention. */
static void retention_resumes_when_a_long_download_ends(void **state)
{
    (void)state;
    build_trimmed(11, 0, 50);
    cluster.load = false;
    cluster_run(&cluster, NULL, 3000);
    struct member *leader = cluster_leader(&cluster);
    struct quorum *quorum = leader->quorum;
    int64_t pin_ms = quorum->config.fetch_timeout_ms;
    struct quorum_snapshot_id id = quorum_snapshot_newest(quorum)->id;
    struct fetch_params params = {leader, quorum_epoch(quorum), id, 0, 10, CLUSTER_ID};
    assert_int_equal(fetch(params, NULL).error_code, 0);
    for (int i = 0; i < 20; i++) {
        member_append(leader, 1);
    }
    for (int i = 0; i < 3; i++) {
        cluster_run(&cluster, NULL, pin_ms / 2);
        assert_true(quorum_snapshot_newest(quorum)->id.end_offset > id.end_offset);
        assert_int_equal(fetch(params, NULL).error_code, 0);
    }
    assert_int_equal(log_start(quorum_log(quorum)), id.end_offset);
    cluster_run(&cluster, NULL, pin_ms + 1);
    assert_int_equal(log_start(quorum_log(quorum)), quorum_snapshot_newest(quorum)->id.end_offset);
    cluster_destroy(&cluster);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(file_names_follow_the_kafka_format),
        cmocka_unit_test(retention_advances_the_log_start),
        cmocka_unit_test(unlimited_retention_deletes_nothing),
        cmocka_unit_test(startup_loads_the_newest_snapshot),
        cmocka_unit_test(interval_triggers_a_snapshot),
        cmocka_unit_test(shutdown_writes_a_snapshot_above_the_threshold),
        cmocka_unit_test(full_disk_postpones_snapshots),
        cmocka_unit_test(late_observer_downloads_a_snapshot),
        SLOW_TEST(cmocka_unit_test(download_recovers_from_crashes)),
        cmocka_unit_test(wiped_voter_downloads_a_snapshot),
        cmocka_unit_test(full_disk_postpones_the_download),
        cmocka_unit_test(download_counts_for_check_quorum),
        cmocka_unit_test(fetch_snapshot_requests_are_validated),
        cmocka_unit_test(retention_resumes_when_a_long_download_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
