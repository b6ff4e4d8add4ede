/* Tests which restore points a description keeps, and what a restore reads from them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/backup/format/backup_history.h"
#include "broker/backup/format/backup_points.h"
#include "broker/tier/format/remote_objects.h"
#include "tests/support/test_main.h"
#include "tests/unit/tier_format/memory_store.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, reset, reset)

enum { RECORDS = 10, STEP_MS = 150000, WEEK_MS = 604800000 };

static const struct remote_storage_config CONFIG = {.key_prefix = "p/"};
static const struct remote_call CALL = {{.store = &memory_store.store}, &CONFIG};
static struct backup_location orders;
static struct backup_cursor cursor;
static struct backup_history_policy policy;
static struct backup_partition stored;
static struct backup_problems problems;
static struct arena stored_arena;
static struct arena arena;
static struct err_text text;

/* A log with a segment for every RECORDS offsets. */
struct log_state {
    int64_t start;
    int64_t end;
    int copy; /* Another number gives the segments other ids. */
    int32_t epoch;
    int64_t epoch_start;
    bool is_compacted;
    bool has_loss;
    bool lacks_target;
    const char *retention;
};

static int reset(void **state UNUSED)
{
    memory_store_reset();
    arena_free(&arena);
    arena_free(&stored_arena);
    orders = (struct backup_location){"p/", "c", uuid_from_number(7), 0};
    policy = (struct backup_history_policy){.history_ms = WEEK_MS, .expiry_ms = WEEK_MS};
    cursor = (struct backup_cursor){0};
    stored = (struct backup_partition){0};
    return 0;
}

static struct uuid id_of(int copy, int64_t offset)
{
    struct uuid id;
    memcpy(id.bytes, (int64_t[]){copy, offset}, sizeof id.bytes);
    return id;
}

/* Writes a point as a leader does. Returns its time, which is also its metadata offset. */
static int64_t write_point(struct log_state log)
{
    LOCAL_ARENA(scratch);
    struct backup_partition_epoch epoch = {.leader_epoch = log.epoch, .offset = log.epoch_start};
    struct backup_partition_config config = {.name = wire_str("retention.ms"),
                                             .value = wire_str(log.retention)};
    policy.replaced_ms = policy.expiry_ms += STEP_MS;
    if (log.has_loss) {
        cursor = (struct backup_cursor){.epoch = cursor.epoch + 1};
    }
    struct backup_partition next = {.time_ms = policy.expiry_ms,
                                    .metadata_offset = policy.expiry_ms,
                                    .topic = wire_str("orders"),
                                    .partition_count = 1,
                                    .configs = {&config, log.retention != NULL},
                                    .leader_epoch = (int32_t)cursor.epoch,
                                    .log_start_offset = log.start,
                                    .end_offset = log.end,
                                    .mapped_offset = log.is_compacted ? log.end : 0,
                                    .has_target = !log.lacks_target};
    ITEMS_RESERVE(&scratch, next.segments, log.end / RECORDS);
    for (int64_t at = log.start / RECORDS * RECORDS; at < log.end; at += RECORDS) {
        next.segments.items[next.segments.count++] = (struct backup_partition_segment){
            id_of(log.copy, at), at, at + RECORDS - 1, at + RECORDS, .epochs = {&epoch, 1}};
    }
    const struct backup_partition *archive =
        backup_history_advance(&stored, log.has_loss, &policy, &next, &scratch);
    if (archive != NULL) {
        assert_int_equal(backup_write_archive(&CALL, &orders, archive, &text), ERR_NONE);
    }
    assert_int_equal(backup_write(&CALL, &orders, &cursor, &next, &text), ERR_NONE);
    assert_int_equal(backup_delete_archives(&CALL, &orders, &stored, &next, false, &text),
                     ERR_NONE);
    struct arena copy = {0};
    backup_copy_description(&next, &copy);
    arena_free(&stored_arena);
    stored_arena = copy;
    stored = next;
    assert_false(backup_history_is_due(&stored, &policy));
    return policy.expiry_ms;
}

#define WRITE(first, ...) write_point((struct log_state){.start = (first), .end = __VA_ARGS__})

static bool keeps(int copy, int64_t offset)
{
    struct uuid id = id_of(copy, offset);
    return backup_history_find(backup_history_segments(&stored, &arena), &id) != NULL;
}

static enum err read_point(int64_t at_ms, int64_t from_offset, struct backup_partition *point)
{
    problems = (struct backup_problems){0};
    return backup_read_point(&CALL, &orders, (struct backup_selection){at_ms, from_offset}, point,
                             &problems, &arena, &text);
}

/* Also checks that the point has no gap, and that its segments are kept. */
static struct backup_partition expect_point(int64_t at_ms, int64_t from_offset, int64_t start,
                                            int64_t end)
{
    struct backup_partition point;
    assert_int_equal(read_point(at_ms, from_offset, &point), ERR_NONE);
    assert_int_equal(problems.count, 0);
    assert_int_equal(point.log_start_offset, start);
    assert_int_equal(point.end_offset, end);
    struct needed_segments kept = backup_history_segments(&stored, &arena);
    FOR_EACH_ITEM(segment, point.segments) {
        assert_true(segment->start_offset <= start && segment->valid_end > start);
        assert_non_null(backup_history_find(kept, &segment->id));
        start = segment->valid_end;
    }
    assert_int_equal(start, end);
    return point;
}

static void a_time_selects_the_records_and_settings_of_then(void **state UNUSED)
{
    int64_t first = WRITE(0, 10, .retention = "-1");
    int64_t second = WRITE(0, 30, .retention = "-1");
    int64_t third = WRITE(15, 30, .retention = "1");
    WRITE(50, 50, .retention = "1");
    assert_true(wire_str_is(expect_point(second - 1, -1, 0, 10).configs.items->value, "-1"));
    expect_point(second, -1, 0, 30);
    assert_true(wire_str_is(expect_point(third, -1, 15, 30).configs.items->value, "1"));
    expect_point(third, 3, 3, 30);
    expect_point(0, 3, 50, 50); /* The offsets 30 to 49 were never backed up. */
    assert_int_equal(read_point(first - 1, -1, &(struct backup_partition){0}), ERR_NOT_FOUND);
}

static void the_history_counts_from_the_replacement_of_a_point(void **state UNUSED)
{
    int64_t first = WRITE(0, 10);
    policy.expiry_ms += 3LL * WEEK_MS;
    assert_false(backup_history_is_due(&stored, &policy));
    WRITE(10, 10);
    policy.expiry_ms += WEEK_MS - 2 * STEP_MS;
    WRITE(10, 10);
    expect_point(first, -1, 0, 10);
    policy.expiry_ms += STEP_MS + WEEK_MS / 8;
    assert_true(backup_history_is_due(&stored, &policy));
    WRITE(10, 10);
    assert_false(keeps(0, 0));
}

static void a_rolling_log_keeps_at_most_nine_eighths_of_the_history(void **state UNUSED)
{
    enum { STEPS = 160 };
    policy.history_ms = STEPS * STEP_MS;
    int64_t i = 0;
    for (; i < 2 * STEPS; i++) {
        int64_t now_ms = WRITE(i * RECORDS, (i + 3) * RECORDS);
        if (i >= STEPS) {
            expect_point(now_ms - policy.history_ms, -1, (i - STEPS) * RECORDS,
                         (i - STEPS + 3) * RECORDS);
            assert_false(keeps(0, (i - STEPS - STEPS / 8 - 2) * RECORDS));
        }
    }
    expect_point(0, (i - STEPS) * RECORDS, (i - STEPS) * RECORDS, (i + 2) * RECORDS);
    assert_in_range(memory_store.count, 8, 11);
}

static void another_copy_of_uncompacted_records_serves_all_points(void **state UNUSED)
{
    int64_t first = WRITE(0, 10);
    WRITE(5, 20, .copy = 1);
    expect_point(first, -1, 0, 10);
    assert_false(keeps(0, 0));
}

static void another_copy_inherits_the_epochs_of_deleted_records(void **state UNUSED)
{
    int64_t first = WRITE(0, 10, .epoch = 3);
    for (int i = 0; i < 2; i++) {
        WRITE(5, 10, .copy = 1, .epoch = 3, .epoch_start = 5);
        const struct backup_partition_segment *copy = expect_point(first, -1, 0, 10).segments.items;
        assert_int_equal(copy->epochs.count, 1);
        assert_int_equal(copy->epochs.items->leader_epoch, 3);
        assert_int_equal(copy->epochs.items->offset, 0);
    }
}

static void the_point_before_a_loss_stays_until_a_later_purge(void **state UNUSED)
{
    policy.history_ms = 0;
    int64_t before = WRITE(0, 30);
    policy.purge_offset = before + 1;
    policy.purge_before_ms = INT64_MAX;
    WRITE(0, 10, .has_loss = true);
    expect_point(0, -1, 0, 30);
    policy.expiry_ms += 100LL * WEEK_MS;
    int64_t last = WRITE(10, 20, .copy = 1, .epoch = 1);
    expect_point(0, 0, 10, 20);
    expect_point(before, -1, 0, 30);
    policy.purge_offset = last + 1;
    assert_true(backup_history_is_due(&stored, &policy));
    WRITE(10, 20, .copy = 1, .epoch = 1);
    assert_false(keeps(0, 20));
    assert_null(memory_store_match("*archive*"));
}

static void a_slow_clock_does_not_hide_the_point_before_a_loss(void **state UNUSED)
{
    int64_t before = WRITE(0, 30);
    policy.expiry_ms -= 2 * (int64_t)STEP_MS;
    WRITE(0, 10, .has_loss = true);
    expect_point(before, -1, 0, 30);
}

static void a_running_restore_keeps_every_point(void **state UNUSED)
{
    int64_t first = WRITE(0, 10);
    WRITE(10, 20);
    policy.expiry_ms += 2LL * WEEK_MS;
    policy.is_being_restored = true;
    WRITE(20, 30);
    expect_point(first, -1, 0, 10);
}

static void a_topic_without_a_target_adds_no_points(void **state UNUSED)
{
    int64_t first = WRITE(0, 10);
    WRITE(10, 20, .lacks_target = true);
    WRITE(20, 30, .lacks_target = true);
    WRITE(0, 0, .lacks_target = true, .has_loss = true);
    expect_point(first, -1, 0, 10);
    assert_false(keeps(0, 10));
}

/* The bound is that of backup_history.c, for a compaction after every upload. */
static void compacted_copies_are_thinned_out(void **state UNUSED)
{
    int64_t uncompacted = WRITE(0, 10);
    for (int copy = 1; copy < 2 * (WEEK_MS / STEP_MS); copy++) {
        int64_t now_ms = WRITE(0, 10, .copy = copy, .is_compacted = true);
        int64_t age_ms = MIN((int64_t)STEP_MS << copy % 13, WEEK_MS);
        assert_in_range(stored.archives.count, 1, 30);
        assert_true(now_ms - uncompacted > WEEK_MS || keeps(0, 0));
        if (copy % 7 == 0 && now_ms - age_ms >= uncompacted) {
            assert_true(expect_point(now_ms - age_ms, -1, 0, 10).time_ms >=
                        now_ms - 2 * age_ms - STEP_MS);
        }
        arena_free(&arena);
    }
    assert_false(keeps(0, 0));
}

static void thinning_keeps_the_records_that_retention_has_removed(void **state UNUSED)
{
    for (int i = 0; i < 12; i++) {
        WRITE(i * RECORDS, (i + 2) * RECORDS, .copy = i, .is_compacted = true);
    }
    for (int i = 0; i < 12; i++) {
        assert_true(keeps(i, i * RECORDS) || keeps(i - 1, i * RECORDS));
    }
}

static void archives_are_found_without_the_description(void **state UNUSED)
{
    int64_t before = WRITE(0, 30);
    WRITE(0, 0, .has_loss = true);
    assert_int_equal(
        object_store_delete(&CALL.objects, memory_store_match("*/0/0000*")->key, &text), ERR_NONE);
    assert_int_equal(read_point(0, -1, &(struct backup_partition){0}), ERR_CORRUPT);
    assert_int_equal(problems.count, 1);
    assert_int_equal(backup_read_history(&CALL, &orders, &stored, &problems, &arena, &text),
                     ERR_NONE);
    policy.history_ms = 0;
    WRITE(0, 10, .copy = 1, .epoch = 1);
    expect_point(before, -1, 0, 30);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(a_time_selects_the_records_and_settings_of_then),
        TEST(the_history_counts_from_the_replacement_of_a_point),
        TEST(a_rolling_log_keeps_at_most_nine_eighths_of_the_history),
        TEST(another_copy_of_uncompacted_records_serves_all_points),
        TEST(another_copy_inherits_the_epochs_of_deleted_records),
        TEST(the_point_before_a_loss_stays_until_a_later_purge),
        TEST(a_slow_clock_does_not_hide_the_point_before_a_loss),
        TEST(a_running_restore_keeps_every_point),
        TEST(a_topic_without_a_target_adds_no_points),
        SLOW_TEST(TEST(compacted_copies_are_thinned_out)),
        TEST(thinning_keeps_the_records_that_retention_has_removed),
        TEST(archives_are_found_without_the_description),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
