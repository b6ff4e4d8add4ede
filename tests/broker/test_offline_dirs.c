/* Tests a broker with two log directories when one fails, stays broken across restarts, and is
 * repaired. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/metadata.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { RECORDS = 10, ANY_OP = SIM_ANY_OP };
static const char second_dir[] = "/data/b";

/* Returns the error code that DescribeLogDirs reports for `path`. */
static int16_t describe_dir_error(struct three_brokers *t, int32_t id, const char *path)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, id));
    struct describe_log_dirs_request *r = request_new(WIRE_DESCRIBE_LOG_DIRS, &arena);
    r->topics.count = -1;
    struct describe_log_dirs_response *out = raw_conn_call(c, WIRE_DESCRIBE_LOG_DIRS, 4, r, &arena);
    int16_t error = -1;
    assert_int_equal(out->results.count, 2);
    for (int32_t i = 0; i < 2; i++) {
        if (wire_str_is(out->results.items[i].log_dir, path)) {
            error = out->results.items[i].error_code;
        }
    }
    raw_conn_free(c);
    arena_free(&arena);
    return error;
}

/* A single broker keeps serving its healthy directory and does not recreate offline partitions. */
static void test_healthy_directory_keeps_serving(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    brokers_create_topic(t, "b");
    brokers_create_topic(t, "a");
    assert_true(brokers_in_second_dir(t, 1, "b"));
    assert_false(brokers_in_second_dir(t, 1, "a"));
    brokers_produce(t, "b", RECORDS);
    brokers_produce(t, "a", RECORDS);
    brokers_fail_second_dir(t, 1, 1U << SIM_WRITE);
    assert_int_equal(brokers_produce_at(t, 1, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_await_leader(t, 1, "b", false);
    /* Run the checks after the log directory fails, and again after each of two restarts. */
    for (int run = 0; run < 3; run++) {
        assert_true(brokers_metadata(t, 1, "b", 1).offline);
        assert_int_equal(brokers_metadata(t, 1, "b", 1).leader, -1);
        assert_false(brokers_metadata(t, 1, "a", 1).offline);
        assert_int_equal(brokers_read(t, 1, "a", 0), RECORDS + run);
        brokers_produce(t, "a", 1);
        assert_int_equal(brokers_read(t, 1, "b", 0), -KAFKA_KAFKA_STORAGE_ERROR);
        assert_int_equal(describe_dir_error(t, 1, second_dir), KAFKA_KAFKA_STORAGE_ERROR);
        assert_int_equal(describe_dir_error(t, 1, "/data/a"), KAFKA_NONE);
        char name[] = "new0";
        name[3] = (char)('0' + run);
        brokers_create_topic(t, name);
        assert_false(brokers_in_second_dir(t, 1, name));
        brokers_produce(t, name, 1);
        if (run < 2) {
            brokers_stop(t, 1);
            /* An offline directory does not make the shutdown fail. */
            assert_int_equal(brokers_get(t, 1)->code, BROKER_EXIT_OK);
            brokers_fail_second_dir(t, 1, ANY_OP);
            brokers_start(t, 1);
            assert_true(brokers_get(t, 1)->ready);
            brokers_run(t, 2000);
        }
    }
    brokers_stop(t, 1);
    sim_disk_heal(brokers_get(t, 1)->node);
    brokers_start(t, 1);
    brokers_await_leader(t, 1, "b", true);
    assert_int_equal(brokers_read(t, 1, "b", 0), RECORDS);
    brokers_produce(t, "b", 1);
    assert_int_equal(describe_dir_error(t, 1, second_dir), KAFKA_NONE);
    assert_false(brokers_metadata(t, 1, "b", 1).offline);
    assert_int_equal(brokers_stray_files(t, 1, "b"), 0);
    three_brokers_free(t);
}

/* With three brokers, leadership moves and the ISR shrinks until the directory is repaired. */
static void test_leadership_moves(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", RECORDS);
    int32_t leader = brokers_leader(t, "b");
    int32_t other = leader == 1 ? 2 : 1;
    assert_true(brokers_in_second_dir(t, leader, "b"));
    brokers_fail_second_dir(t, leader, 1U << SIM_SYNC);
    int64_t broken_us = sim_now_us(t->sim);
    (void)brokers_produce_at(t, leader, "b");
    brokers_await_isr(t, other, "b", 2);
    /* The controller learns of the failure within a second. */
    assert_in_range(sim_now_us(t->sim) - broken_us, 0, 1000000);
    struct partition_view seen = brokers_metadata(t, leader, "b", leader);
    assert_true(seen.leader != leader && seen.leader > 0);
    assert_true(seen.offline);
    int32_t led_by = seen.leader;
    assert_int_equal(brokers_produce_at(t, led_by, "b"), KAFKA_NONE);
    brokers_kill(t, leader);
    brokers_fail_second_dir(t, leader, ANY_OP);
    brokers_start(t, leader);
    brokers_run(t, 10000);
    seen = brokers_metadata(t, other, "b", leader);
    assert_int_equal(seen.isr, 2);
    assert_true(seen.offline);
    assert_int_equal(brokers_produce_at(t, leader, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_kill(t, leader);
    sim_disk_heal(brokers_get(t, leader)->node);
    brokers_start(t, leader);
    brokers_await_isr(t, other, "b", 3);
    assert_false(brokers_metadata(t, other, "b", leader).offline);
    assert_true(brokers_in_second_dir(t, leader, "b"));
    three_brokers_free(t);
}

/* Checks that an unclean election recreates topic "b", empty, in the first log directory. */
static void check_recreated_by_election(struct three_brokers *t)
{
    assert_int_equal(brokers_elect_unclean(t, 1, "b"), KAFKA_NONE);
    brokers_await_leader(t, 1, "b", true);
    brokers_run(t, 1000);
    assert_false(brokers_in_second_dir(t, 1, "b"));
    brokers_produce(t, "b", 2);
    assert_int_equal(brokers_read(t, 1, "b", 0), 2);
}

/* An unclean election recreates an offline partition, empty, in the healthy directory. */
static void test_recreate_in_healthy_directory(void **state)
{
    (void)state;
    for (int restarted = 0; restarted < 2; restarted++) {
        struct three_brokers *t = three_brokers_new(4, ONE_BROKER);
        brokers_create_topic(t, "b");
        brokers_produce(t, "b", RECORDS);
        assert_true(brokers_in_second_dir(t, 1, "b"));
        brokers_fail_second_dir(t, 1, 1U << SIM_WRITE);
        (void)brokers_produce_at(t, 1, "b");
        brokers_await_leader(t, 1, "b", false);
        if (restarted) {
            brokers_stop(t, 1);
            brokers_fail_second_dir(t, 1, ANY_OP);
            brokers_start(t, 1);
            brokers_run(t, 2000);
        }
        assert_int_equal(brokers_elect_unclean(t, 1, "b"), KAFKA_NONE);
        brokers_await_leader(t, 1, "b", true);
        brokers_run(t, 1000);
        assert_false(brokers_in_second_dir(t, 1, "b"));
        assert_int_equal(brokers_read(t, 1, "b", 0), 0);
        brokers_produce(t, "b", 2);
        assert_int_equal(brokers_read(t, 1, "b", 0), 2);
        assert_false(brokers_metadata(t, 1, "b", 1).offline);
        /* Repair the failed directory and restart. The old replica in it must be renamed to
         * -stray. */
        brokers_stop(t, 1);
        sim_disk_heal(brokers_get(t, 1)->node);
        brokers_start(t, 1);
        brokers_await_leader(t, 1, "b", true);
        assert_int_equal(brokers_read(t, 1, "b", 0), 2);
        assert_true(brokers_stray_files(t, 1, "b") > 0);
        three_brokers_free(t);
    }
}

/* An unclean election recreates an offline partition in the healthy log directory. If that
 * directory still holds the files of a deleted topic with the same name, the broker must remove
 * them first. */
static void test_recreate_waits_for_deletion(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(4, ONE_BROKER);
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_create_topic(t, "other");
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", RECORDS);
    assert_false(brokers_in_second_dir(t, 1, "b"));
    brokers_set_topic_config(t, "b", "deleted.topic.retention.ms", "0");
    sim_disk_fail(node, 1U << SIM_RENAME | 1U << SIM_UNLINK, "/data/a/b-0", 1, ERR_NO_SPACE, true);
    brokers_delete_topic(t, "b");
    brokers_create_topic(t, "b");
    assert_true(brokers_in_second_dir(t, 1, "b"));
    brokers_produce(t, "b", 1);
    brokers_fail_second_dir(t, 1, 1U << SIM_WRITE);
    (void)brokers_produce_at(t, 1, "b");
    brokers_await_leader(t, 1, "b", false);
    assert_int_equal(brokers_elect_unclean(t, 1, "b"), KAFKA_NONE);
    brokers_run(t, 1000);
    sim_disk_heal(node);
    brokers_run(t, 5000);
    assert_false(brokers_in_second_dir(t, 1, "b"));
    assert_int_equal(brokers_read(t, 1, "b", 0), 0);
    brokers_produce(t, "b", 2);
    three_brokers_free(t);
}

/* An unclean election also recreates a partition whose directory failed during log recovery. */
static void test_recreate_after_failed_recovery(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(5, ONE_BROKER);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", RECORDS);
    assert_true(brokers_in_second_dir(t, 1, "b"));
    brokers_kill(t, 1);
    sim_disk_fail(brokers_get(t, 1)->node, 1U << SIM_SYNC | 1U << SIM_WRITE, "/data/b/b-0", 1,
                  ERR_IO, true);
    brokers_start(t, 1);
    brokers_await_leader(t, 1, "b", false);
    assert_int_equal(describe_dir_error(t, 1, second_dir), KAFKA_KAFKA_STORAGE_ERROR);
    check_recreated_by_election(t);
    three_brokers_free(t);
}

/* A replica is found corrupt, at startup or by a fetch, and then its directory fails. An unclean
 * election must still recreate it. */
static void check_corrupt_offline_replica(bool crashes)
{
    struct three_brokers *t = three_brokers_new(6, ONE_BROKER);
    char path[128];
    brokers_create_topic(t, "b");
    brokers_create_topic(t, "a");
    brokers_create_topic(t, "c");
    const char *beside = brokers_in_second_dir(t, 1, "a") ? "a" : "c";
    assert_true(brokers_in_second_dir(t, 1, "b") && brokers_in_second_dir(t, 1, beside));
    brokers_produce(t, "b", RECORDS);
    brokers_run(t, 6000); /* Wait until the recovery point is checkpointed past the records. */
    assert_true(brokers_segment(t, 1, "b", path, sizeof path));
    (crashes ? brokers_kill : brokers_stop)(t, 1);
    brokers_empty_partition(t, 1, path);
    brokers_start(t, 1);
    brokers_await_leader(t, 1, "b", false);
    brokers_await_leader(t, 1, beside, true);
    brokers_fail_second_dir(t, 1, 1U << SIM_WRITE | 1U << SIM_RENAME);
    (void)brokers_produce_at(t, 1, beside);
    brokers_await_leader(t, 1, beside, false);
    check_recreated_by_election(t);
    three_brokers_free(t);
}

static void test_recreate_corrupt_offline_replica(void **state)
{
    (void)state;
    check_corrupt_offline_replica(true);
    check_corrupt_offline_replica(false);
}

/* Startup fails if the metadata log's directory is broken or another process has locked a
 * directory. */
static void test_fatal_directory_errors(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
    brokers_stop(t, 1);
    sim_disk_fail(brokers_get(t, 1)->node, ANY_OP, "/data/a", 1, ERR_IO, true);
    brokers_start(t, 1);
    assert_true(brokers_get(t, 1)->stopped);
    brokers_kill(t, 1);
    sim_disk_heal(brokers_get(t, 1)->node);
    sim_disk_fail(brokers_get(t, 1)->node, 1U << SIM_LOCK, second_dir, 1, ERR_IN_USE, true);
    brokers_start(t, 1);
    assert_true(brokers_get(t, 1)->stopped);
    brokers_kill(t, 1);
    sim_disk_heal(brokers_get(t, 1)->node);
    brokers_start(t, 1);
    assert_true(brokers_get(t, 1)->ready);
    three_brokers_free(t);
}

/* Version 0 has no list of offline replicas. */
static void test_metadata_v0_omits_stopped_broker(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_stop(t, 3);
    brokers_run(t, 15000);
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 1));
    struct metadata_request *request = request_new(WIRE_METADATA, &arena);
    ITEMS_NEW(&arena, request->topics, 1);
    request->topics.items[0].name = wire_str("t");
    for (int16_t version = 0; version <= 1; version++) {
        const struct metadata_response *response =
            raw_conn_call(c, WIRE_METADATA, version, request, &arena);
        const struct metadata_response_partition *part = response->topics.items[0].partitions.items;
        assert_int_equal(part->error_code, version == 0 ? KAFKA_REPLICA_NOT_AVAILABLE : KAFKA_NONE);
        assert_int_equal(part->replica_nodes.count, version == 0 ? 2 : 3);
        assert_in_range(part->leader_id, 1, 2);
    }
    raw_conn_free(c);
    arena_free(&arena);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_healthy_directory_keeps_serving),
        cmocka_unit_test(test_leadership_moves),
        cmocka_unit_test(test_recreate_in_healthy_directory),
        cmocka_unit_test(test_recreate_waits_for_deletion),
        cmocka_unit_test(test_recreate_after_failed_recovery),
        cmocka_unit_test(test_recreate_corrupt_offline_replica),
        cmocka_unit_test(test_fatal_directory_errors),
        cmocka_unit_test(test_metadata_v0_omits_stopped_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
