/* Tests the tab bar, the overview's panels, the detail panes, the leader picker and the prompt. */
#include <regex.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/views/view.h"
#include "console/features/overview/screens.h"
#include "console/features/partitions/replicas.h"
#include "console/features/partitions/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void press(int key)
{
    ui_key(&ui, key, screen_rows(screen));
}

/* Shows and releases a modified copy of the fixture's snapshot. */
static void show(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
}

static void assert_line(const char *pattern)
{
    regex_t regex;
    char *text = dump();
    assert_int_equal(regcomp(&regex, pattern, REG_EXTENDED | REG_NEWLINE | REG_NOSUB), 0);
    if (regexec(&regex, text, 0, NULL, 0) != 0) {
        fail_msg("no line matches %s:\n%s", pattern, text);
    }
    regfree(&regex);
    free(text);
}

static void test_tab_bar_reaches_every_screen(void **state)
{
    (void)state;
    char visited[TEXT_MAX] = " ";
    ui_show(&ui, model);
    assert_line("^ 1 Overview  +2 Brokers  +3 Topics  +4 Partitions  +5 Groups");
    assert_line(" 6 Leaders  +7 Events  +8 Clients  +9 Cluster  +0 Security");
    do {
        text_add(visited, "%s ", ui_view(&ui)->ops->name);
        keys("\t");
    } while (ui_view(&ui)->ops != &view_overview);
    FOR_EACH_VIEW(ops) {
        bool is_visited = strstr(visited, TEXT_FORMAT(" %s ", ops->name)) != NULL;
        if (ops->is_kept || command_list_contains("self-healing backups changes", ops->name)) {
            /* The fixture has no Connect cluster. */
            assert_int_equal(is_visited, !str_equal(ops->name, "connectors"));
        }
    }
    keys("9\t\t");
    press(KEY_CODE_BACKTAB);
    assert_ptr_equal(ui_view(&ui)->ops, &view_reassignments);
    assert_line("Quorum \\[Moves\\] Healing");
}

static void test_overview_has_no_empty_panel(void **state)
{
    (void)state;
    ui_show(&ui, model);
    assert_line("critical +broker 3 is down: 1 partition offline");
    assert_line("broker 1 +disk full .* (99|100)%");
    keys("/workers\n"); /* In a small window, the other problems would displace the last panels. */
    assert_line("Data flow");
    assert_line("orders .* workers +>=40");
    assert_false(shows("Records/s") || shows("writer"));
    assert_int_equal(shows("Nothing has changed"), screen_rows(screen) > VIEW_BOXED_ROWS);
}

static void test_status_line_names_cause_and_age(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    ui_show(&ui, model);
    keys("4");
    assert_line("^critical . broker 3 is down .* data 1s old");
    m->parts[MODEL_LOG_DIRS].read_ms -= 20000;
    show(m);
    assert_line("data 1s old \\(sizes, configs 21s\\)");
}

static void test_log_dirs_of_a_dead_broker_are_stale(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->brokers[0].alive = false;
    show(m);
    keys(":log-dirs\n");
    assert_line("^ +1 .*/a .* stale$");
}

static void test_screens_keep_cursor_and_filter(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2j12aevac\n");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 2");
    keys("n");
    keys("3/ord\n-----3");
    assert_line("1 of 3 rows.*filter /ord");
    /* The partitions of one topic are a separate view from the list of all partitions. */
    keys("\n/nothing\n4");
    assert_line("4 of 4 rows");
}

static void test_a_pattern_limits_only_its_own_list_of_topics(UNUSED void **state)
{
    ui_show(&ui, model);
    keys(":topic list ord*\n");
    assert_line("1 of 1 rows");
    keys("3");
    assert_line("3 of 3 rows");
    keys(":topic list ord*\n");
    assert_line("1 of 1 rows");
}

static void assert_lag(const struct model *m, const char *expected)
{
    struct cell c = {0};
    replicas_summarize_lag(m, model_find_partition(m, "orders", 0), &c);
    assert_string_equal(c.text, expected);
}

static void test_follower_lag_is_in_words(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    struct model_replica *r = model_find_partition(m, "orders", 0)->replicas;
    r[2].end_offset = MODEL_UNKNOWN;
    assert_lag(m, "broker 3 down");
    m->brokers[2].alive = true;
    assert_lag(m, glyph(GLYPH_MISSING));
    r[2].end_offset = 100;
    assert_lag(m, "0");
    r[2].sampled_ms = FIXTURE_NOW_MS - 12000;
    assert_lag(m, "0 (12s ago)");
    r[1].end_offset = 70;
    assert_lag(m, "30 on broker 2");
    r[1].in_sync = r[2].in_sync = false;
    assert_lag(m, "2 followers behind");
    model_unref(m);
    keys("?/12s\n");
    assert_line("12s ago.*the console last read");
}

static void test_pane_has_a_row_per_replica(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4j");
    assert_line(screen_columns(screen) > 80 ? "^orders +1 +3 \\(preferred 2\\)" : "^orders +1 +3 ");
    assert_line("Replicas of orders-1 .* 2 of 3 in sync, min ISR 2");
    assert_line(" 2 .*follower +yes +150 +0 .*caught up +14.6 KiB");
    assert_line(" 3 .*leader +yes +150 +broker down");
    assert_line(" 1 .*follower +no +90 +60 .*read 9s ago");
    keys("adetail\n");
    assert_false(shows("Replicas of"));
}

static void test_leader_picker(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4jjLj\n"); /* The cursor skips the leader, and broker 3, which is down. */
    assert_line("Make broker 2 the leader of orders-0");
    press(KEY_CODE_ESCAPE);
    struct model *m = model_copy(model);
    m->brokers[2].alive = true;
    show(m);
    keys("L");
    assert_line("Choose the new leader of orders-0");
    assert_line("\\[3\\] +3 .*follower");
    keys("3");
    assert_line("Make broker 3 the leader of orders-0");
    keys("y");
    assert_int_equal(ui.action.state, ACTION_CHECKING);
}

static void test_leader_picker_keeps_its_partition(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4jjL");
    struct model *m = model_copy(model);
    model_find_topic(m, "orders")->name = "others";
    show(m);
    keys("\n");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    assert_false(ui.picker != NULL);
}

static void test_topics_show_consumer_lag(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    ui_show(&ui, model);
    keys("3");
    assert_line("consumer lag");
    assert_line("^orders .* >=40 ");
    model_find_group(m, "audit")->offsets_state = MODEL_READ;
    model_find_group(m, "workers")->offset_count = 1;
    struct model *emptied = model_copy(m);
    show(m);
    assert_line("^orders .* >=40 "); /* The other partitions have no commit. */
    const struct model_topic *orders = model_find_topic(emptied, "orders");
    for (int i = 1; i < orders->partition_count; i++) {
        orders->partitions[i].high_watermark = 0;
    }
    show(emptied);
    assert_line("^orders .* 40 ");
    assert_line("^__consu.* none ");
}

static void test_prompt_editing_and_history(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys(":refresh 5\n:topics\n/ord\n:topics\n:draft");
    press(KEY_CODE_UP);
    assert_line("^:topics$");
    press(KEY_CODE_DOWN);
    assert_line("^:draft$");
    press(KEY_CODE_UP);
    press(KEY_CODE_UP); /* This skips the filter and the repeated command. */
    press(KEY_CODE_LEFT);
    keys("1");
    assert_line("^:refresh 15$");
    keys("\n/");
    assert_int_equal(ui.interval_ms, 15000);
    press(KEY_CODE_UP);
    press(KEY_CODE_HOME);
    press(text_is_utf8() ? 0x20ac : 'x');
    press(KEY_CODE_LEFT);
    press(KEY_CODE_DELETE);
    press(KEY_CODE_RIGHT);
    press(KEY_CTRL('k'));
    assert_string_equal(ui_view(&ui)->table.filter, "o");
}

static void test_completion_follows_the_argument(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"1:group reset \t", "group reset audit"},
        {"1:group reset audit \t \t", "group reset audit earliest orders"},
        {"5Go\t \t", "group reset audit earliest orders"},
        {"5:group reset \t \t", "group reset earliest orders"},
        {"5:group reset w\t l\t", "group reset workers latest"},
        {"1:partition elect --to \t \t\t", "partition elect --to orders 2"},
        {"1:partition move-leader orders-\t", "partition move-leader orders-0"},
        {"4:partition elect --to \t", "partition elect --to 1"},
        {"1:topic del\t o\t", "topic delete orders"},
        {"1:topic delete ev\t", "topic delete ev"}, /* This name has control characters. */
    };
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        keys(cases[i][0]);
        assert_string_equal(ui.prompt.text, cases[i][1]);
        press(KEY_CODE_ESCAPE);
    }
    keys("5o");
    assert_line("^group reset GROUP TO");
    assert_line("^ earliest");
    assert_line("^ latest");
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_tab_bar_reaches_every_screen, start, stop),
        cmocka_unit_test_setup_teardown(test_overview_has_no_empty_panel, start, stop),
        cmocka_unit_test_setup_teardown(test_status_line_names_cause_and_age, start, stop),
        cmocka_unit_test_setup_teardown(test_log_dirs_of_a_dead_broker_are_stale, start, stop),
        cmocka_unit_test_setup_teardown(test_screens_keep_cursor_and_filter, start, stop),
        cmocka_unit_test_setup_teardown(test_a_pattern_limits_only_its_own_list_of_topics, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_follower_lag_is_in_words, start, stop),
        cmocka_unit_test_setup_teardown(test_pane_has_a_row_per_replica, start, stop),
        cmocka_unit_test_setup_teardown(test_leader_picker, start, stop),
        cmocka_unit_test_setup_teardown(test_leader_picker_keeps_its_partition, start, stop),
        cmocka_unit_test_setup_teardown(test_topics_show_consumer_lag, start, stop),
        cmocka_unit_test_setup_teardown(test_prompt_editing_and_history, start, stop),
        cmocka_unit_test_setup_teardown(test_completion_follows_the_argument, start, stop),
    };
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
