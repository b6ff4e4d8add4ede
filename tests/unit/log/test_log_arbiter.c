/* Checks the arbiter's table of conflicts against the rules that keep a log's files consistent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"

static const enum log_access segment_changes[] = {ACCESS_INDEX, ACCESS_SNAPSHOT, ACCESS_REMOVE,
                                                  ACCESS_PATCH, ACCESS_REWRITE,  ACCESS_SWAP};

/* Asks an idle, open log on which `held` is the only claim. */
static bool admits(enum log_access held, enum log_access wanted, const struct segment *segment)
{
    struct log_activity activity = {.arbiter.granted = 1U << held};
    list_init(&activity.tasks);
    return arbiter_admits(&(struct log){.state = LOG_OPEN, .activity = &activity}, wanted, segment);
}

static void segment_has_one_writer(UNUSED void **state)
{
    const struct segment other = {0};
    FOR_EACH(held, segment_changes, ARRAY_LENGTH(segment_changes)) {
        const struct segment claimed = {.access = *held};
        FOR_EACH(wanted, segment_changes, ARRAY_LENGTH(segment_changes)) {
            assert_false(admits(*held, *wanted, &claimed));
            assert_true(admits(*held, *wanted, &other));
        }
        assert_false(admits(*held, ACCESS_SCAN, &claimed));
        assert_true(admits(*held, ACCESS_READ, &other));
        assert_false(admits(*held, ACCESS_TRUNCATE, NULL));
        assert_false(admits(ACCESS_TRUNCATE, *held, &other));
        assert_false(admits(ACCESS_SWITCH, *held, &other));
    }
}

static void clients_wait_only_while_batches_change_place(UNUSED void **state)
{
    for (enum log_access held = ACCESS_EPOCHS; held < ACCESS_KINDS; held++) {
        assert_true(admits(ACCESS_NONE, held, NULL));
        assert_int_equal(admits(held, ACCESS_APPEND, NULL), held != ACCESS_SWITCH);
        assert_int_equal(admits(held, ACCESS_READ, NULL),
                         held != ACCESS_SWITCH && held != ACCESS_REWRITE && held != ACCESS_SWAP);
    }
}

static void writers_of_the_same_file_exclude_each_other(UNUSED void **state)
{
    static const struct {
        enum log_access a, b;
    } pairs[] = {{ACCESS_EPOCHS, ACCESS_EPOCHS},  {ACCESS_EPOCHS, ACCESS_TRUNCATE},
                 {ACCESS_START, ACCESS_START},    {ACCESS_START, ACCESS_REMOVE},
                 {ACCESS_START, ACCESS_TRUNCATE}, {ACCESS_COMPACT, ACCESS_COMPACT},
                 {ACCESS_MOVE, ACCESS_MOVE},      {ACCESS_SWITCH, ACCESS_TRUNCATE}};
    FOR_EACH(pair, pairs, ARRAY_LENGTH(pairs)) {
        assert_false(admits(pair->a, pair->b, NULL));
        assert_false(admits(pair->b, pair->a, NULL));
    }
}

static void failed_log_deletes_nothing_but_can_close(UNUSED void **state)
{
    struct log_activity activity = {0};
    const struct log log = {.state = LOG_OPEN, .failed = true, .activity = &activity};
    list_init(&activity.tasks);
    assert_false(arbiter_admits(&log, ACCESS_REMOVE, NULL));
    assert_false(arbiter_admits(&log, ACCESS_COMPACT, NULL));
    assert_true(arbiter_admits(&log, ACCESS_CLOSE, NULL));
    activity.writer.busy = true;
    assert_false(arbiter_admits(&log, ACCESS_CLOSE, NULL));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(segment_has_one_writer),
        cmocka_unit_test(clients_wait_only_while_batches_change_place),
        cmocka_unit_test(writers_of_the_same_file_exclude_each_other),
        cmocka_unit_test(failed_log_deletes_nothing_but_can_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
