/* Tests what the brokers, groups and help screens show at 80x24 and 160x45. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/health/group_judge.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/lag_history.h"
#include "console/features/brokers/screens.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void show_draft(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
}

/* Returns the cell of the selected row in a column, which must be on the screen. */
static struct cell shown_cell(const char *title)
{
    const struct table *t = &ui_view(&ui)->table;
    struct cell cell = {0};
    assert_true(shows(title));
    for (int c = 0; c < t->column_count; c++) {
        if (strcmp(t->columns[c].title, title) == 0 && t->widths[c] > 0) {
            table_get_cell(t, c, table_selected(t), &cell);
        }
    }
    return cell;
}

static void test_brokers_have_a_rack_and_a_replica_count(void **state)
{
    (void)state;
    struct model *draft = model_copy(model);
    draft->brokers[0].rack = "eu-west-1a";
    draft->brokers[0].host = "kafka-1.kafka-headless.production.svc.cluster.local";
    show_draft(draft);
    keys("2");
    assert_true(shows(" eu-west-1a "));
    assert_true(shown_cell("replicas").number > 0);
}

static void test_a_dead_broker_is_down_and_has_no_restart_verdict(void **state)
{
    (void)state;
    for (int is_fenced = 0; is_fenced <= 1; is_fenced++) {
        struct model *draft = model_copy(model);
        draft->brokers[2].fenced = is_fenced;
        show_draft(draft);
        keys("2G");
        assert_string_equal(shown_cell("state").text, "down");
        assert_string_equal(shown_cell("restart?").text, "-");
        assert_false(shows("fenced"));
    }
}

static void test_a_group_opens_at_its_stalled_partition(void **state)
{
    (void)state;
    struct model *draft = model_copy(model);
    struct model_group *g = model_find_group(draft, "workers");
    model_freeze(draft);
    g->in_outage = false;
    g->progress = g->offsets[2].progress = MODEL_STALLED;
    group_judge_all(draft);
    ui_show(&ui, draft);
    model_unref(draft);
    keys("5g\n");
    assert_int_equal(shown_cell("part").number, 2);
    assert_true(shows("is stalled: orders-2 at offset 5"));
}

static void test_a_classic_rebalance_names_the_reported_member(UNUSED void **state)
{
    struct model *draft = model_copy(model);
    struct model_group *g = model_find_group(draft, "workers");
    model_freeze(draft);
    g->diagnosis = NULL;
    g->state = "PreparingRebalance";
    g->activity = arena_array(&draft->arena, 1, sizeof *g->activity);
    g->activity->is_reported = g->members[0].is_awaited = true;
    ui_show(&ui, draft);
    keys(":group workers\n");
    assert_true(shows(TEXT_FORMAT("rebalance waits for %s@", g->members[0].client_id)));
    model_unref(draft);
}

static void test_groups_have_a_lag_history_with_gaps_for_stale_lags(void **state)
{
    (void)state;
    struct model *draft = model_copy(model);
    struct model_group *g = model_find_group(draft, "workers");
    draft->spark_count = MODEL_SPARK_POINTS;
    for (int i = 0; i <= MODEL_SPARK_POINTS; i++) {
        g->offsets_read_ms = draft->taken_ms - (i == 2 ? 3600000 : 0);
        g->backlog = i;
        lag_history_append(draft);
    }
    assert_int_equal(g->lag_history->count, MODEL_SPARK_POINTS);
    assert_int_equal(g->lag_history->lags[0], 1);
    assert_int_equal(g->lag_history->lags[1], MODEL_UNKNOWN);
    show_draft(draft);
    keys("5g");
    assert_true(shows("Lag of workers"));
}

static void test_the_number_of_lag_histories_is_bounded(void **state)
{
    (void)state;
    struct model *draft = model_copy(model);
    struct model_group lagging = *model_find_group(draft, "workers");
    struct model_group *groups = model_set_groups(draft, LAG_HISTORY_MAX_GROUPS + 2);
    for (int i = 1; i < draft->group_count; i++) {
        groups[i] = lagging;
    }
    lag_history_append(draft);
    assert_null(groups[0].lag_history);
    assert_non_null(groups[LAG_HISTORY_MAX_GROUPS].lag_history);
    assert_null(groups[LAG_HISTORY_MAX_GROUPS + 1].lag_history);
    model_unref(draft);
}

static void test_the_help_is_short_and_leads_to_every_entry(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2?");
    assert_in_range(ui_view(&ui)->table.row_count, 15, 25);
    assert_true(shows("a menu"));
    keys("/unregister\n");
    assert_true(shows(":broker unregister"));
    keys("\033Gkkk\n");
    assert_true(shows("help: Short forms"));
    assert_true(shows("topic list"));
    keys("?");
    assert_ptr_equal(ui_view(&ui)->ops, &view_brokers);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_brokers_have_a_rack_and_a_replica_count, start, stop),
        cmocka_unit_test_setup_teardown(test_a_dead_broker_is_down_and_has_no_restart_verdict,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_a_group_opens_at_its_stalled_partition, start, stop),
        cmocka_unit_test_setup_teardown(test_a_classic_rebalance_names_the_reported_member, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_groups_have_a_lag_history_with_gaps_for_stale_lags,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_the_number_of_lag_histories_is_bounded, start, stop),
        cmocka_unit_test_setup_teardown(test_the_help_is_short_and_leads_to_every_entry, start,
                                        stop),
    };
    int failed = 0;
    for (int is_wide = 0; is_wide <= 1; is_wide++) {
        screen = screen_open_headless(THEME_MONO, is_wide ? 45 : 24, is_wide ? 160 : 80);
        failed += cmocka_run_group_tests(tests, NULL, NULL);
        screen_close(screen);
    }
    return failed;
}
