/* Expiry of committed offsets (KIP-211). */
#include "broker/coordinator/group/group_internal.h"
#include "common/wire/messages/offset_commit.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { NO_GENERATION = -1 };

static void test_expiry(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct fixture *f = group_fixture_new(6, &config);
    int16_t error = 0;
    char id[200];
    snprintf(id, sizeof id, "%s", join_as_only_member(f, (struct member_spec){.group = "busy"}));
    assert_int_equal(await_commit(commit(f, "busy", id, 1, "t", 5)), 0);
    assert_int_equal(await_commit(commit(f, "idle", "", NO_GENERATION, "t", 6)), 0);
    /* Run for 80 s in 5 s steps, which covers the 60 s offset retention and the next expiry
     * check. */
    for (int i = 0; i < 16; i++) {
        assert_int_equal(heartbeat(f, "busy", id, 1), 0);
        if (i < 12) {
            assert_int_equal(fetch_offset(f, "idle", "t", true, &error), 6);
        }
        fixture_run(f, 5000);
    }
    assert_int_equal(fetch_offset(f, "idle", "t", true, &error), -1);
    assert_string_equal(state_of(f, "idle"), "Dead");
    assert_int_equal(fetch_offset(f, "busy", "t", true, &error), 5);
    leave(f, "busy", id);
    fixture_run(f, 30000);
    /* Retention counts from the time when the group became empty. */
    assert_int_equal(fetch_offset(f, "busy", "t", true, &error), 5);
    fixture_run(f, 45000);
    assert_int_equal(fetch_offset(f, "busy", "t", true, &error), -1);
    reload_coordinator(f);
    assert_string_equal(state_of(f, "busy"), "Dead");
    fixture_free(f);
}

/* A coordinator change does not restart the retention period, which counts from the commit or from
 * when the last member left. */
static void test_expiry_after_moves(void **state)
{
    (void)state;
    char id[200];
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct fixture *f = group_fixture_new(26, &config);
    int16_t error = 0;
    assert_int_equal(await_commit(commit(f, "tool", "", NO_GENERATION, "t", 6)), 0);
    snprintf(id, sizeof id, "%s", join_as_only_member(f, (struct member_spec){.group = "g"}));
    assert_int_equal(await_commit(commit(f, "g", id, 1, "t", 5)), 0);
    leave(f, "g", id);
    fixture_run(f, 45000);
    reload_coordinator(f);
    assert_int_equal(fetch_offset(f, "tool", "t", true, &error), 6);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 5);
    fixture_run(f, 30000);
    assert_int_equal(fetch_offset(f, "tool", "t", true, &error), -1);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), -1);
    fixture_free(f);
}

/* An old offset does not expire while a new commit for it is in flight. */
static void test_no_expiry_under_commit(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 500;
    struct fixture *f = group_fixture_new(27, &config);
    int16_t error = 0;
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 6)), 0);
    fixture_run(f, 1000);
    struct test_call *a = commit(f, "g", "", NO_GENERATION, "t", 7);
    group_shard_start_expiry(group_shard_of(f->groups->coordinator.shards));
    assert_int_equal(await_commit(a), 0);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 7);
    fixture_free(f);
}

/* In an active group, the offsets of unsubscribed topics expire. */
static void test_expiry_in_active_group(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct fixture *f = group_fixture_new(23, &config);
    int16_t error = 0;
    char id[200];
    snprintf(id, sizeof id, "%s",
             join_as_only_member(f, (struct member_spec){.group = "g", .topic = "t"}));
    assert_int_equal(await_commit(commit(f, "g", id, 1, "t", 5)), 0);
    assert_int_equal(await_commit(commit(f, "g", id, 1, "u", 6)), 0);
    assert_int_equal(await_offset_delete(delete_offset(f, "g", "t")),
                     KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    for (int i = 0; i < 16; i++) {
        assert_int_equal(heartbeat(f, "g", id, 1), 0);
        assert_true(i >= 12 || fetch_offset(f, "g", "u", true, &error) == 6);
        fixture_run(f, 5000);
    }
    assert_int_equal(fetch_offset(f, "g", "u", true, &error), -1);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), 5);
    assert_string_equal(state_of(f, "g"), "Stable");
    fixture_free(f);
}

/* Up to version 4, OffsetCommit can set its own retention time. */
static void check_requested_retention(bool reload)
{
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct fixture *f = group_fixture_new(24, &config);
    int16_t error = 0;
    static const struct {
        const char *group;
        int64_t retention_ms;
    } cases[] = {{"short", 20000}, {"long", 200000}, {"default", -1}};
    for (size_t i = 0; i < 3; i++) {
        struct test_call *a = commit(f, cases[i].group, "", NO_GENERATION, "t", 5);
        assert_int_equal(await_commit(a), 0);
        a = call_new(f, WIRE_OFFSET_COMMIT, 2);
        struct offset_commit_request *r = request_of(a);
        r->group_id = wire_str(cases[i].group);
        r->generation_id_or_member_epoch = NO_GENERATION;
        r->retention_time_ms = cases[i].retention_ms;
        r->topics.count = 1;
        r->topics.items = arena_array(&a->arena, 1, sizeof *r->topics.items);
        r->topics.items[0].name = wire_str("t");
        r->topics.items[0].partitions.count = 1;
        r->topics.items[0].partitions.items =
            arena_array(&a->arena, 1, sizeof *r->topics.items[0].partitions.items);
        r->topics.items[0].partitions.items[0].committed_offset = 6;
        call_submit(a);
        assert_int_equal(await_commit(a), 0);
    }
    if (reload) {
        reload_coordinator(f); /* The requested expiry time must survive a coordinator reload. */
    }
    fixture_run(f, 40000);
    assert_int_equal(fetch_offset(f, "short", "t", true, &error), -1);
    assert_int_equal(fetch_offset(f, "long", "t", true, &error), 6);
    assert_int_equal(fetch_offset(f, "default", "t", true, &error), 6);
    fixture_run(f, 40000);
    assert_int_equal(fetch_offset(f, "long", "t", true, &error), 6);
    assert_int_equal(fetch_offset(f, "default", "t", true, &error), -1);
    fixture_run(f, 140000);
    assert_int_equal(fetch_offset(f, "long", "t", true, &error), -1);
    fixture_free(f);
}

static void test_requested_retention(void **state)
{
    (void)state;
    check_requested_retention(false);
    check_requested_retention(true);
}

/* An empty group without offsets, such as a console consumer's, is deleted at the next check. */
static void test_empty_group_without_offsets(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct fixture *f = group_fixture_new(25, &config);
    char id[200];
    snprintf(id, sizeof id, "%s", join_as_only_member(f, (struct member_spec){.group = "g"}));
    leave(f, "g", id);
    assert_string_equal(state_of(f, "g"), "Empty");
    fixture_run(f, 11000);
    assert_string_equal(state_of(f, "g"), "Dead");
    reload_coordinator(f);
    assert_string_equal(state_of(f, "g"), "Dead");
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_expiry),
        cmocka_unit_test(test_expiry_after_moves),
        cmocka_unit_test(test_no_expiry_under_commit),
        cmocka_unit_test(test_expiry_in_active_group),
        cmocka_unit_test(test_requested_retention),
        cmocka_unit_test(test_empty_group_without_offsets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
