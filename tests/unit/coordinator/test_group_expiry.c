/* Expiry of committed offsets (KIP-211). */
#include "broker/coordinator/group_internal.h"
#include "tests/unit/coordinator/requests.h"

enum { NOBODY = -1 };

static void test_expiry(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct world *w = house_new(6, &config);
    int16_t error = 0;
    char id[200];
    snprintf(id, sizeof id, "%s", member_of(w, (struct member_spec){.group = "busy"}));
    assert_int_equal(commit_error_of(commit(w, "busy", id, 1, "t", 5)), 0);
    assert_int_equal(commit_error_of(commit(w, "idle", "", NOBODY, "t", 6)), 0);
    for (int i = 0; i < 16; i++) { /* 80 s covers the retention and one more expiry check. */
        assert_int_equal(heartbeat(w, "busy", id, 1), 0);
        if (i < 12) {
            assert_int_equal(fetch_offset(w, "idle", "t", true, &error), 6);
        }
        world_run(w, 5000);
    }
    assert_int_equal(fetch_offset(w, "idle", "t", true, &error), -1);
    assert_string_equal(state_of(w, "idle"), "Dead");
    assert_int_equal(fetch_offset(w, "busy", "t", true, &error), 5);
    leave(w, "busy", id);
    world_run(w, 30000);
    /* Retention counts from the time when the group became empty. */
    assert_int_equal(fetch_offset(w, "busy", "t", true, &error), 5);
    world_run(w, 45000);
    assert_int_equal(fetch_offset(w, "busy", "t", true, &error), -1);
    house_move(w);
    assert_string_equal(state_of(w, "busy"), "Dead");
    world_free(w);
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
    struct world *w = house_new(26, &config);
    int16_t error = 0;
    assert_int_equal(commit_error_of(commit(w, "tool", "", NOBODY, "t", 6)), 0);
    snprintf(id, sizeof id, "%s", member_of(w, (struct member_spec){.group = "g"}));
    assert_int_equal(commit_error_of(commit(w, "g", id, 1, "t", 5)), 0);
    leave(w, "g", id);
    world_run(w, 45000);
    house_move(w);
    assert_int_equal(fetch_offset(w, "tool", "t", true, &error), 6);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), 5);
    world_run(w, 30000);
    assert_int_equal(fetch_offset(w, "tool", "t", true, &error), -1);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), -1);
    world_free(w);
}

/* An old offset does not expire while a new commit for it is in flight. */
static void test_no_expiry_under_commit(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 500;
    struct world *w = house_new(27, &config);
    int16_t error = 0;
    assert_int_equal(commit_error_of(commit(w, "g", "", NOBODY, "t", 6)), 0);
    world_run(w, 1000);
    struct ask *a = commit(w, "g", "", NOBODY, "t", 7);
    groups_expire(w->groups);
    assert_int_equal(commit_error_of(a), 0);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), 7);
    world_free(w);
}

/* In an active group, the offsets of unsubscribed topics expire. */
static void test_expiry_in_active_group(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct world *w = house_new(23, &config);
    int16_t error = 0;
    char id[200];
    snprintf(id, sizeof id, "%s", member_of(w, (struct member_spec){.group = "g", .topic = "t"}));
    assert_int_equal(commit_error_of(commit(w, "g", id, 1, "t", 5)), 0);
    assert_int_equal(commit_error_of(commit(w, "g", id, 1, "u", 6)), 0);
    assert_int_equal(offset_deleted(delete_offset(w, "g", "t")), KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    for (int i = 0; i < 16; i++) {
        assert_int_equal(heartbeat(w, "g", id, 1), 0);
        assert_true(i >= 12 || fetch_offset(w, "g", "u", true, &error) == 6);
        world_run(w, 5000);
    }
    assert_int_equal(fetch_offset(w, "g", "u", true, &error), -1);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), 5);
    assert_string_equal(state_of(w, "g"), "Stable");
    world_free(w);
}

/* Up to version 4, OffsetCommit can set its own retention time. */
static void check_requested_retention(bool reload)
{
    struct groups_config config = quick_config();
    config.offsets_retention_ms = 60000;
    config.offsets_check_interval_ms = 10000;
    struct world *w = house_new(24, &config);
    int16_t error = 0;
    static const struct {
        const char *group;
        int64_t retention_ms;
    } cases[] = {{"short", 20000}, {"long", 200000}, {"default", -1}};
    for (size_t i = 0; i < 3; i++) {
        struct ask *a = commit(w, cases[i].group, "", NOBODY, "t", 5);
        assert_int_equal(commit_error_of(a), 0);
        a = ask_new(w, WIRE_OFFSET_COMMIT, 2);
        struct offset_commit_request *r = request_of(a);
        r->group_id = wire_str(cases[i].group);
        r->generation_id_or_member_epoch = NOBODY;
        r->retention_time_ms = cases[i].retention_ms;
        r->topics.count = 1;
        r->topics.items = arena_array(&a->arena, 1, sizeof *r->topics.items);
        r->topics.items[0].name = wire_str("t");
        r->topics.items[0].partitions.count = 1;
        r->topics.items[0].partitions.items =
            arena_array(&a->arena, 1, sizeof *r->topics.items[0].partitions.items);
        r->topics.items[0].partitions.items[0].committed_offset = 6;
        ask_submit(a);
        assert_int_equal(commit_error_of(a), 0);
    }
    if (reload) {
        house_move(w); /* The expiry time survives a reload. */
    }
    world_run(w, 40000);
    assert_int_equal(fetch_offset(w, "short", "t", true, &error), -1);
    assert_int_equal(fetch_offset(w, "long", "t", true, &error), 6);
    assert_int_equal(fetch_offset(w, "default", "t", true, &error), 6);
    world_run(w, 40000);
    assert_int_equal(fetch_offset(w, "long", "t", true, &error), 6);
    assert_int_equal(fetch_offset(w, "default", "t", true, &error), -1);
    world_run(w, 140000);
    assert_int_equal(fetch_offset(w, "long", "t", true, &error), -1);
    world_free(w);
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
    struct world *w = house_new(25, &config);
    char id[200];
    snprintf(id, sizeof id, "%s", member_of(w, (struct member_spec){.group = "g"}));
    leave(w, "g", id);
    assert_string_equal(state_of(w, "g"), "Empty");
    world_run(w, 11000);
    assert_string_equal(state_of(w, "g"), "Dead");
    house_move(w);
    assert_string_equal(state_of(w, "g"), "Dead");
    world_free(w);
}

int main(void)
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
