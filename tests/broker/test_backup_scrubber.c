/* A leader's periodic checks of its backup. */
#include "broker/backup/backup_internal.h"
#include "broker/replica/replica_internal.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

enum { TARGET_MS = 4000, STEP_MS = 100, COMPLETE_MS = 5 * TARGET_MS };

#define FIRST_SEGMENT "/00000000000000000000-"

static struct arena arena;
static struct three_brokers *t;

static struct tiered_partition *backup(void)
{
    return brokers_replica(t, 1, "t")->remote;
}

static struct backup_health health(void)
{
    return backup_health(backup());
}

static void await_state(enum backup_check_state state, int64_t limit_ms)
{
    for (; limit_ms > 0 && health().state != state; limit_ms -= STEP_MS) {
        brokers_run(t, STEP_MS);
    }
    assert_int_equal(health().state, state);
}

static void add_points(int count)
{
    for (int i = 0; i < count; i++) {
        brokers_produce(t, "t", 1);
        brokers_run(t, TARGET_MS);
    }
}

static int start_cluster(void **state UNUSED)
{
    t = tiered_brokers_new(1, ONE_BROKER,
                           (const char *[]){"remote.backup.target.min.ms=1",
                                            "remote.backup.interval.ms=3600000",
                                            "remote.log.scrubber.interval.ms=0",
                                            "log.retention.check.interval.ms=500", NULL});
    brokers_create_topic(t, "t");
    brokers_set_topic_config(t, "t", "remote.backup.history.ms", "400000");
    brokers_set_topic_config(t, "t", "remote.backup.target.ms", "4000");
    add_points(3);
    assert_int_equal(health().state, BACKUP_STATE_PASSED);
    return 0;
}

static int end_cluster(void **state UNUSED)
{
    three_brokers_free(t);
    arena_free(&arena);
    return 0;
}

static const char *find_key(const char *part, const char *suffix)
{
    const char *key = tiered_find_object(t, part, suffix);
    assert_non_null(key);
    return arena_strdup(&arena, key);
}

static void remove_objects(const char *part)
{
    do {
        sim_store_remove(t->sim, find_key(part, ""));
    } while (tiered_find_object(t, part, "") != NULL);
}

static const char *description_folder(void)
{
    struct backup_location location = description_locate(backup()->tier, backup()->key);
    return backup_folder(&location, BACKUP_OF_DESCRIPTION, &arena);
}

/* Release 0.10.0 still said "ok" after more than three targets. */
static void an_emptied_store_is_reported_and_filled_again(void **state UNUSED)
{
    size_t count = tiered_object_count(t);
    for (int round = 0; round < 2; round++) {
        remove_objects("");
        await_state(BACKUP_STATE_DAMAGED, TARGET_MS + 5 * STEP_MS);
        await_state(BACKUP_STATE_PASSED, COMPLETE_MS);
        assert_int_equal(tiered_object_count(t), count);
        assert_non_null(tiered_find_object(t, description_folder(), ""));
    }
}

static void a_lost_or_damaged_description_is_written_again(void **state UNUSED)
{
    int32_t points = backup()->backup->description->content.points.count;
    const char *key = find_key(description_folder(), "");
    sim_store_peek(t->sim, key)->data[20] ^= 1;
    await_state(BACKUP_STATE_DAMAGED, COMPLETE_MS);
    assert_non_null(strstr(health().message, key));
    await_state(BACKUP_STATE_PASSED, TARGET_MS);
    assert_null(sim_store_peek(t->sim, key));
    remove_objects(description_folder());
    await_state(BACKUP_STATE_DAMAGED, TARGET_MS + 5 * STEP_MS);
    await_state(BACKUP_STATE_PASSED, TARGET_MS);
    assert_true(points > 0 && backup()->backup->description->content.points.count == points);
}

/* Returns the time before which the points would have to be purged. */
static int64_t lose_and_put_back(const char *key, bool truncates)
{
    LOCAL_BYTES(saved);
    struct bytes *object = sim_store_peek(t->sim, key);
    bytes_append(&saved, object->data, object->size);
    if (truncates) {
        object->size--;
    } else {
        sim_store_remove(t->sim, key);
    }
    await_state(BACKUP_STATE_DAMAGED, 2 * COMPLETE_MS);
    brokers_run(t, 2 * TARGET_MS);
    struct backup_health found = health();
    assert_int_equal(found.state, BACKUP_STATE_DAMAGED);
    assert_non_null(strstr(found.message, key));
    sim_store_put(t->sim, key, saved.data, saved.size);
    await_state(BACKUP_STATE_PASSED, 2 * TARGET_MS);
    return found.purge_before_ms;
}

static void damage_to_the_history_lasts_until_the_object_returns(void **state UNUSED)
{
    const struct backup_partition *content = &backup()->backup->description->content;
    brokers_set_topic_config(t, "t", "retention.bytes", "1");
    brokers_run(t, 40000);
    assert_true(content->log_start_offset > 0 && content->archives.count == 0);
    int64_t before_ms = lose_and_put_back(find_key(FIRST_SEGMENT, ".indexes"), false);
    assert_in_range(before_ms, content->points.items[0].time_ms + 1, content->time_ms);
    add_points(14);
    assert_true(content->archived_segments.count > 0);
    before_ms = content->archives.items[0].time_ms + 1;
    for (int truncates = 0; truncates < 2; truncates++) {
        assert_int_equal(lose_and_put_back(find_key(FIRST_SEGMENT, ".log"), truncates), before_ms);
        assert_int_equal(lose_and_put_back(find_key("/archive-", ""), truncates), before_ms);
    }
}

static void a_store_that_fails_or_hangs_does_not_pass(void **state UNUSED)
{
    tiered_set_outage(t, true);
    await_state(BACKUP_STATE_OVERDUE, 2 * TARGET_MS);
    tiered_set_outage(t, false);
    await_state(BACKUP_STATE_PASSED, TARGET_MS);
    sim_store_set_fault(t->sim,
                        (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .hangs = true});
    await_state(BACKUP_STATE_OVERDUE, 70000);
    tiered_set_outage(t, false);
    await_state(BACKUP_STATE_PASSED, TARGET_MS);
}

static void unknown_objects_are_counted_and_kept(void **state UNUSED)
{
    char *key = arena_strdup(&arena, find_key(FIRST_SEGMENT, ".log"));
    char *id = strstr(key, FIRST_SEGMENT) + strlen(FIRST_SEGMENT);
    *id = *id == 'A' ? 'B' : 'A';
    sim_store_put(t->sim, key, "x", 1);
    assert_int_equal(health().unknown_objects, 0);
    add_points(5);
    assert_int_equal(health().unknown_objects, 1);
    assert_int_equal(health().state, BACKUP_STATE_PASSED);
    assert_non_null(sim_store_peek(t->sim, key));
}

static void an_idle_partition_costs_three_reads_per_target(void **state UNUSED)
{
    struct sim_store_totals before = sim_store_totals(t->sim);
    int64_t first_token = tiered_lease_sequence(t);
    brokers_run(t, 20 * TARGET_MS);
    struct sim_store_totals after = sim_store_totals(t->sim);
    uint64_t renewals = (uint64_t)(tiered_lease_sequence(t) - first_token);
    uint64_t count = 0;
    for (int op = 0; op < SIM_STORE_OPS; op++) {
        count += after.calls[op] - before.calls[op];
    }
    assert_in_range(count - 3 * renewals, 20, 60);
    assert_int_equal(after.calls[SIM_STORE_PUT], before.calls[SIM_STORE_PUT] + renewals);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start_cluster, end_cluster)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(an_emptied_store_is_reported_and_filled_again),
        TEST(a_lost_or_damaged_description_is_written_again),
        TEST(damage_to_the_history_lasts_until_the_object_returns),
        TEST(a_store_that_fails_or_hangs_does_not_pass),
        TEST(unknown_objects_are_counted_and_kept),
        TEST(an_idle_partition_costs_three_reads_per_target),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
