/* Tests the default order of a list, the cursor while that order changes, and sparklines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/snapshot/draft.h"
#include "console/features/partitions/screens.h"
#include "console/features/topics/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

enum { TOPICS = 200, OFFLINE = -100, UNDER_REPLICATED = -101, DELETED = -102 };

/* Topic t000 has the rate, or the fault, in rates[0], and so on. */
static struct model *new_draft(int64_t elapsed_ms, const int64_t rates[TOPICS])
{
    struct model *draft = model_copy(model);
    struct model_topic *t = model_set_topics(draft, TOPICS);
    draft->taken_ms += elapsed_ms;
    draft->group_count = 0;
    for (int i = 0; i < TOPICS; i++) {
        if (rates[i] == DELETED) {
            draft->topic_count--;
            continue;
        }
        t->name = arena_printf(&draft->arena, "t%03d", i);
        struct model_partition *p = model_set_partitions(draft, t++, 1);
        struct model_replica *r = model_set_replicas(draft, p, 2);
        r[0].broker = 1;
        r[1].broker = 2;
        r[0].in_sync = true;
        r[1].in_sync = rates[i] != UNDER_REPLICATED;
        p->leader = rates[i] == OFFLINE ? MODEL_NO_BROKER : 1;
        p->rate_milli = p->high_watermark = MAX(rates[i], 0);
        p->sampled_ms = draft->taken_ms;
    }
    model_derive(draft);
    return draft;
}

static void show_draft(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
    free(dump());
}
#define REFRESH(elapsed_ms, ...) show_draft(new_draft(elapsed_ms, (int64_t[TOPICS]){__VA_ARGS__}))

static void expect_first(const struct view *v, const char *expected)
{
    char names[TEXT_MAX] = "";
    for (size_t i = 0; strlen(names) < strlen(expected); i++) {
        text_add(names, "%s%s", i > 0 ? " " : "", v->table.rows[v->table.shown[i]].id.name);
    }
    assert_string_equal(names, expected);
}

static const char *selected_name(void)
{
    return table_selected(&ui_view(&ui)->table)->id.name;
}

static void test_only_the_screen_ranks_by_severity_traffic_and_name(UNUSED void **state)
{
    REFRESH(0, 0, 5, 9, UNDER_REPLICATED, OFFLINE, 5);
    const char *tabs[] = {"3", "4"};
    FOR_EACH(key, tabs, 2) {
        keys(*key);
        expect_first(ui_view(&ui), "t004 t003 t002 t001 t005 t000 t006");
        assert_true(shows("2 problems, then busiest"));
        keys("st");
        expect_first(ui_view(&ui), "t000 t001");
        keys("s-");
        expect_first(ui_view(&ui), "t004 t003");
    }
    struct view *printed = view_new(&VIEW_TARGET(&view_topics));
    view_show(printed, ui.model);
    expect_first(printed, "t000 t001 t002");
    assert_false(ARRAY_ANY(c, printed->table.columns, printed->table.column_count, c->is_graph));
    view_free(printed);
}

static void test_only_a_large_or_lasting_change_moves_a_row(UNUSED void **state)
{
    keys("3");
    REFRESH(0, 0);
    REFRESH(2000, 0, 100, 110, 120);
    expect_first(ui_view(&ui), "t003 t002 t001 t000");
    REFRESH(4000, DELETED, 190, 70, 0);
    expect_first(ui_view(&ui), "t003 t002 t001 t004");
    REFRESH(6000, 0, 210, 70, 0);
    expect_first(ui_view(&ui), "t001 t003 t002 t000");
    REFRESH(2000 + ROW_ORDER_RETAIN_MS, 0, 110, 200, 0);
    expect_first(ui_view(&ui), "t001 t002 t000 t003");
    keys("s-");
    expect_first(ui_view(&ui), "t002 t001");
}

static void test_a_pane_keeps_its_order_between_frames(UNUSED void **state)
{
    for (int i = 0; i < 2; i++) {
        REFRESH(2000 * i, 100 + 20 * i, 110);
        struct view *pane = view_new_pane(ui_view(&ui), &VIEW_TARGET(&view_partitions));
        expect_first(pane, "t001 t000");
        view_free(pane);
    }
}

static void test_the_cursor_stays_on_its_row_and_line(UNUSED void **state)
{
    REFRESH(0, 0);
    keys("3");
    free(dump());
    REFRESH(2000, [150] = OFFLINE);
    assert_string_equal(selected_name(), "t000");
    assert_true(shows("\nt150"));
    struct table *t = &ui_view(&ui)->table;
    table_select(t, 100);
    free(dump());
    keys("kkk");
    size_t line = t->selected - t->top;
    REFRESH(4000, [150] = OFFLINE, OFFLINE);
    assert_string_equal(selected_name(), "t096");
    assert_int_equal(t->selected - t->top, line);
    assert_true(shows("2 problems first"));
}

static void test_a_key_is_refused_just_after_the_cursor_has_jumped(UNUSED void **state)
{
    REFRESH(0, [150] = OFFLINE);
    keys("3");
    free(dump());
    REFRESH(2000, 0);
    assert_string_equal(selected_name(), "t000");
    const struct view *list = ui_view(&ui);
    ui.now_ms = list->table.now_ms + 100;
    ui_key(&ui, KEY_CODE_ENTER, 24);
    ui_key(&ui, 't', 24);
    assert_ptr_equal(ui_view(&ui), list);
    ui.now_ms += 1000;
    ui_key(&ui, KEY_CODE_ENTER, 24);
    assert_string_equal(ui_view(&ui)->scope.topic, "t000");
}

static void add_sample(struct sparkline *s, struct sparkline_clock *clock, int64_t value)
{
    sparkline_tick(clock);
    sparkline_add(s, clock, value);
}

static void test_a_sparkline_has_gaps_and_ends_with_the_traffic(UNUSED void **state)
{
    struct sparkline_clock clock = {0};
    struct sparkline s = {0};
    char text[TEXT_MAX] = "";
    const int64_t values[] = {0, 1, MODEL_UNKNOWN, INT64_MAX / 2, INT64_MAX};
    FOR_EACH(value, values, 5) {
        add_sample(&s, &clock, *value);
    }
    sparkline_format(&s, 0, text);
    assert_string_equal(text, text_is_utf8() ? "   \u2581\u2582 \u2584\u2587" : "   _. -#");
    for (int i = 0; i < SPARKLINE_POINTS * SPARKLINE_MAX_SAMPLES * 2; i++) {
        add_sample(&s, &clock, 0);
    }
    text[0] = '\0';
    sparkline_format(&s, 0, text);
    assert_string_equal(text, "");
}

static void test_a_sparkline_grows_to_cover_all_its_samples(UNUSED void **state)
{
    struct sparkline_clock clock = {0};
    struct sparkline s = {0};
    for (int i = 0; i < SPARKLINE_POINTS * SPARKLINE_MAX_SAMPLES; i++) {
        add_sample(&s, &clock, i < SPARKLINE_MAX_SAMPLES ? 6000 : i % 2 * 2000);
    }
    char text[TEXT_MAX] = "";
    sparkline_format(&s, 0, text);
    assert_string_equal(text, text_is_utf8() ? "\u2587\u2582\u2582\u2582\u2582\u2582\u2582\u2582"
                                             : "#.......");
}

static void test_a_large_backlog_climbs_when_it_grows(UNUSED void **state)
{
    struct sparkline_clock clock = {0};
    struct sparkline s = {0};
    for (int i = 0; i < SPARKLINE_POINTS; i++) {
        add_sample(&s, &clock, 1000000 + i / 4 * 100000);
    }
    char text[TEXT_MAX] = "";
    sparkline_format(&s, 3000, text);
    assert_string_equal(text, text_is_utf8() ? "\u2584\u2584\u2584\u2584\u2587\u2587\u2587\u2587"
                                             : "----####");
}

static void test_busy_rows_get_a_sparkline_with_their_first_rate(UNUSED void **state)
{
    struct trends *trends = trends_new();
    keys("3");
    for (int i = 0; i < 2; i++) {
        assert_false(shows("trend"));
        struct model *draft = new_draft(2000 * i, (int64_t[TOPICS]){[7] = 100 * i});
        trends_update(trends, draft);
        show_draft(draft);
        trends_keep_snapshot(trends, ui.model);
    }
    trends_free(trends);
    assert_true(shows("trend"));
    const struct model_topic *t = ui.model->topics;
    assert_int_equal(sparkline_format(&t[6].recent_rates, 0, TEXT_FORMAT(" ")), 0);
    assert_int_equal(sparkline_format(&t[7].partitions->recent_rates, 0, TEXT_FORMAT(" ")), 100);
    assert_memory_equal(&model_find_broker(ui.model, 1)->recent_rates, &t[7].recent_rates,
                        sizeof(struct sparkline));
}

static void test_a_half_typed_filter_does_not_choose_the_row(UNUSED void **state)
{
    REFRESH(0, 0);
    keys("3j/t15|t\n");
    assert_string_equal(selected_name(), "t000");
    keys("\033jj/t00\n");
    assert_string_equal(selected_name(), "t002");
}

static void test_long_names_leave_room_for_the_ranked_and_filtered_columns(UNUSED void **state)
{
    struct model *draft = new_draft(0, (int64_t[TOPICS]){5000});
    FOR_EACH_MUTABLE(t, draft->topics, TOPICS) {
        t->name =
            arena_printf(&draft->arena, "%s.commerce.checkout.order-placed.%s", t->name, t->name);
    }
    show_draft(draft);
    keys("4");
    assert_true(shows(" rec/s ") && shows(" state") && !shows(" LSO "));
    keys("/lso>0\n");
    assert_true(shows(" LSO ") && shows("The filter omits 200 rows whose value is unknown."));
}

static void test_an_idle_filter_counts_the_empty_topics(UNUSED void **state)
{
    struct model *draft = new_draft(0, (int64_t[TOPICS]){5000});
    FOR_EACH(t, draft->topics, TOPICS) {
        t->partitions->log_start_offset = 0;
    }
    show_draft(draft);
    keys("3/idle>30d t00\n");
    assert_true(shows("The filter omits 9 rows with no value for idle; idle=none selects those."));
    keys("\033/idle<30d\n");
    assert_false(shows("omits"));
}

static void test_hidden_groups_may_be_readers(UNUSED void **state)
{
    REFRESH(0, 0);
    keys("3/readers=0\n");
    assert_int_equal(ui_view(&ui)->table.shown_count, TOPICS);
    struct model *draft = new_draft(0, (int64_t[TOPICS]){0});
    draft->parts[MODEL_LOG_DIRS].state = MODEL_UNAUTHORIZED;
    show_draft(draft);
    assert_int_equal(ui_view(&ui)->table.undecided_count, TOPICS);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_hidden_groups_may_be_readers, start, stop),
        cmocka_unit_test_setup_teardown(test_a_half_typed_filter_does_not_choose_the_row, start,
                                        stop),
        cmocka_unit_test_setup_teardown(
            test_long_names_leave_room_for_the_ranked_and_filtered_columns, start, stop),
        cmocka_unit_test_setup_teardown(test_an_idle_filter_counts_the_empty_topics, start, stop),
        cmocka_unit_test_setup_teardown(test_a_pane_keeps_its_order_between_frames, start, stop),
        cmocka_unit_test_setup_teardown(test_only_the_screen_ranks_by_severity_traffic_and_name,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_only_a_large_or_lasting_change_moves_a_row, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_the_cursor_stays_on_its_row_and_line, start, stop),
        cmocka_unit_test_setup_teardown(test_a_key_is_refused_just_after_the_cursor_has_jumped,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_a_sparkline_has_gaps_and_ends_with_the_traffic, start,
                                        stop),
        cmocka_unit_test(test_a_large_backlog_climbs_when_it_grows),
        cmocka_unit_test(test_a_sparkline_grows_to_cover_all_its_samples),
        cmocka_unit_test_setup_teardown(test_busy_rows_get_a_sparkline_with_their_first_rate, start,
                                        stop),
    };
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
