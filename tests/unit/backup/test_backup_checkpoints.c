/* Tests the choice and the thinning of the cluster's checkpoints. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/backup/format/backup_checkpoints.h"
#include "broker/tier/format/remote_objects.h"
#include "tests/support/test_main.h"
#include "tests/unit/tier_format/memory_store.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, reset, reset)

enum { STEP_MS = 480000, EPOCH = 5, ABSENT = -2 };

static const struct remote_storage_config CONFIG = {.key_prefix = ""};
static const struct remote_call CALL = {{.store = &memory_store.store}, &CONFIG};
static const struct backup_location CLUSTER = {.key_prefix = "", .cluster_id = "c"};
static struct backup_checkpoints all;
static struct backup_cluster newest;
static struct backup_checkpoint_search search;
static struct arena arena;
static struct err_text text;

static int reset(void **state)
{
    (void)state;
    memory_store_reset();
    arena_free(&arena);
    mem_free(all.items);
    all = (struct backup_checkpoints){0};
    return 0;
}

static void add(int64_t id, int64_t end_offset)
{
    newest = (struct backup_cluster){
        .time_ms = id * STEP_MS, .checkpoint_id = id, .changed_ms = id * STEP_MS};
    if (end_offset != ABSENT) {
        *ITEMS_NEW(&arena, newest.topics, 1) = (struct backup_cluster_topic){
            .name = wire_str("t"), .topic_id = uuid_from_number(7), .partition_count = 1};
        *ITEMS_NEW(&arena, newest.ranges, 1) = (struct backup_cluster_range){
            .topic_id = uuid_from_number(7), .end_offset = end_offset, .leader_epoch = EPOCH};
    }
    assert_int_equal(backup_add_checkpoint(&CALL, &CLUSTER, &all, &newest, &text), ERR_NONE);
}

static struct backup_partition point_at(int64_t end_offset)
{
    return (struct backup_partition){.time_ms = 5 * STEP_MS,
                                     .partition_count = 1,
                                     .leader_epoch = EPOCH,
                                     .end_offset = end_offset};
}

static int64_t choose(struct backup_partition point, int64_t at_ms)
{
    static backup_cut cut;
    cut = backup_cut_of(&(struct backup_location){.topic_id = uuid_from_number(7)}, &point, &arena);
    search = (struct backup_checkpoint_search){INT64_MAX, at_ms, &cut, .cut_count = 1};
    assert_int_equal(backup_find_checkpoint(&CALL, &CLUSTER, &newest, &search, &arena, &text),
                     ERR_NONE);
    return search.found.checkpoint_id;
}

static void add_life_of_topic(void)
{
    static const int64_t ends[] = {ABSENT, 10, 20, -1, 30, ABSENT};
    for (size_t i = 0; i < ARRAY_LENGTH(ends); i++) {
        add((int64_t)i + 1, ends[i]);
    }
}

static void the_newest_reached_checkpoint_is_chosen(void **state)
{
    (void)state;
    add_life_of_topic();
    assert_int_equal(choose(point_at(30), 0), 5);
    assert_int_equal(choose(point_at(29), 0), 3);
    assert_int_equal(choose(point_at(9), 0), 1);
    assert_int_equal(choose(point_at(30), 3 * STEP_MS - 1), 2);
    assert_int_equal(choose(point_at(30), 1), BACKUP_NO_CHECKPOINT);
    memory_store_match("*03-*")->content.data[20] ^= 1;
    assert_int_equal(choose(point_at(29), 0), 2);
    assert_non_null(strstr(search.problem.text, memory_store_match("*03-*")->key));
}

static void an_unknown_outcome_lowers_the_cut(void **state)
{
    (void)state;
    add_life_of_topic();
    struct backup_partition point = point_at(30);
    ITEMS_NEW(&arena, point.open_transactions, 1)->first_offset = 19;
    assert_int_equal(choose(point, 0), 2);
    point.open_transactions.items->outcome = BACKUP_OUTCOME_COMMIT;
    assert_int_equal(choose(point, 0), 5);
}

static void a_diverged_log_does_not_count(void **state)
{
    (void)state;
    add_life_of_topic();
    struct backup_partition point = point_at(99);
    point.leader_epoch = EPOCH - 1;
    assert_int_equal(choose(point, 0), 1);
    point.leader_epoch = 99;
    ITEMS_NEW(&arena, point.segments, 1)->valid_end = 99;
    ITEMS_NEW(&arena, point.segments.items->epochs, 40);
    for (int i = 0; i < 40; i++) {
        point.segments.items->epochs.items[i] =
            (struct backup_partition_epoch){.leader_epoch = EPOCH + 1 + i, .offset = 20 + i};
    }
    assert_int_equal(choose(point, 0), 3);
}

static void a_week_is_thinned_in_proportion_to_age(void **state)
{
    (void)state;
    enum { WEEK = 1260, LAST = 3 * WEEK };
    for (int64_t id = 1; id <= LAST; id++) {
        add(id, id);
        assert_int_equal(
            backup_prune_checkpoints(&CALL, &CLUSTER, &all, (id - WEEK) * STEP_MS, &text),
            ERR_NONE);
        assert_true(memory_store.count <= BACKUP_CHECKPOINTS_MAX);
    }
    for (int64_t age = 0; age <= WEEK; age++) {
        assert_in_range(LAST - choose(point_at(LAST - age), 0), age, age + age / 4);
    }
    assert_int_equal(backup_prune_checkpoints(&CALL, &CLUSTER, &all, INT64_MAX, &text), ERR_NONE);
    assert_int_equal(memory_store.count, 1);
    assert_int_equal(all.items->id, LAST);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(the_newest_reached_checkpoint_is_chosen),
        TEST(an_unknown_outcome_lowers_the_cut),
        TEST(a_diverged_log_does_not_count),
        SLOW_TEST(TEST(a_week_is_thinned_in_proportion_to_age)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
