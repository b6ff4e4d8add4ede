/* Tests the mouse, the sort picker, the title and tab bars, and the display commands. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/features/brokers/screens.h"
#include "console/features/changes/screens.h"
#include "console/features/clients/screens.h"
#include "console/features/groups/screens.h"
#include "console/features/healing/screens.h"
#include "console/features/overview/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/quorum/screens.h"
#include "console/features/security/screens.h"
#include "console/features/settings/screens.h"
#include "console/features/topics/screens.h"
#include "console/features/transactions/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void press(int key)
{
    ui_key(&ui, key, screen_rows(screen));
}

/* Draws a frame, and returns a click on the first occurrence of `what`. */
static struct mouse_event find(const char *what)
{
    struct mouse_event event = {MOUSE_CLICK, 0, 0};
    char *text = dump();
    const char *found = strstr(text, what);
    assert_non_null(found);
    for (const char *c = text; c < found; c++) {
        event.row += *c == '\n';
        event.column = *c == '\n' ? 0 : event.column + 1;
    }
    free(text);
    return event;
}

static void click(const char *what)
{
    ui.now_ms += 1000;
    ui_mouse(&ui, screen, find(what));
}

static void turn_wheel(enum mouse_action action)
{
    ui_mouse(&ui, screen, (struct mouse_event){action, 8, 8});
}

static const char *sorted_by(void)
{
    const struct table *t = &ui_view(&ui)->table;
    return t->sort_column < 0 ? "" : t->columns[t->sort_column].title;
}

static void test_every_tab_has_a_name_and_responds_to_a_click(void **state)
{
    (void)state;
    static const struct {
        const char *label;
        const struct view_ops *view;
        int row;
    } tabs[] = {{"Brokers", &view_brokers, 2},
                {"Topics", &view_topics, 2},
                {"Partitions", &view_partitions, 2},
                {"Groups", &view_groups, 2},
                {"Events", &view_events, 3},
                {"Clients", &view_clients, 3},
                {"Cluster", &view_quorum, 3},
                {"Moves", &view_reassignments, 4},
                {"Settings", &view_configs, 4},
                {"Disks", &view_log_dirs, 4},
                {"Transactions", &view_transactions, 4},
                {"Healing", &view_healing, 4},
                {"Changes", &view_changes, 4},
                {"Security", &view_users, 3},
                {"Limits", &view_limits, 4}};
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof tabs / sizeof *tabs; i++) {
        assert_int_equal(find(tabs[i].label).row, tabs[i].row);
        click(tabs[i].label);
        assert_ptr_equal(ui_view(&ui)->ops, tabs[i].view);
    }
}

static void test_a_click_selects_and_a_second_one_opens(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("5");
    click("audit");
    assert_string_equal(table_selected(&ui_view(&ui)->table)->id.name, "audit");
    click("workers");
    assert_string_equal(table_selected(&ui_view(&ui)->table)->id.name, "workers");
    click("workers");
    assert_ptr_equal(ui_view(&ui)->ops, &view_group);
    /* The second half of a double click must not open a row of the new view. */
    ui.now_ms += 100;
    ui_mouse(&ui, screen, find("\norders"));
    ui_mouse(&ui, screen, find("orders  "));
    assert_ptr_equal(ui_view(&ui)->ops, &view_group);
}

static void test_a_click_on_an_outdated_frame_is_ignored(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4");
    struct mouse_event event = find("state");
    keys("9");
    ui_mouse(&ui, screen, event);
    assert_string_equal(sorted_by(), "");
}

static void test_a_click_on_a_title_sorts(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4");
    click("follower lag");
    assert_string_equal(sorted_by(), "follower lag");
    assert_true(ui_view(&ui)->table.sort_descending);
    click("follower lag");
    assert_false(ui_view(&ui)->table.sort_descending);
    keys("?");
    click("what it does");
    assert_string_equal(sorted_by(), "");
}

static void test_the_wheel_scrolls(void **state)
{
    (void)state;
    keys("?/.\n");
    assert_true(shows("Common commands"));
    const struct table *t = &ui_view(&ui)->table;
    for (int i = 0; i < 4; i++) {
        turn_wheel(MOUSE_WHEEL_DOWN);
    }
    assert_false(shows("Common commands"));
    assert_int_equal(t->top, 12);
    for (int i = 0; i < 5; i++) {
        turn_wheel(MOUSE_WHEEL_UP);
    }
    assert_true(shows("Common commands"));
    assert_int_equal(t->selected, 0);
}

static void use_mouse_everywhere(void)
{
    for (int row = 0; row < screen_rows(screen); row++) {
        free(dump());
        for (int column = 0; column < screen_columns(screen); column++) {
            ui.now_ms += 1000;
            ui_mouse(&ui, screen, (struct mouse_event){MOUSE_CLICK, row, column});
        }
        turn_wheel(row % 2 == 0 ? MOUSE_WHEEL_UP : MOUSE_WHEEL_DOWN);
    }
}

static void test_the_mouse_cannot_confirm_or_redirect_a_change(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4gje");
    assert_true(ui.action.plan.possible);
    use_mouse_everywhere();
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    keys("nm");
    use_mouse_everywhere();
    keys("\n");
    assert_string_equal(ui.action.plan.title, "Reassign the replicas of orders-1");
}

static void test_sort_picker(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4s");
    assert_true(shows("f follower lag"));
    keys("f");
    assert_string_equal(sorted_by(), "follower lag");
    assert_false(shows("Sort by"));
    keys("sf");
    assert_false(ui_view(&ui)->table.sort_descending);
    keys("sk\033");
    assert_string_equal(sorted_by(), "follower lag");
    keys("sk\n");
    assert_string_equal(sorted_by(), "ISR");
    /* A column that did not fit appears when the rows are sorted by it. */
    assert_false(shows("log start"));
    keys("s");
    click("log start");
    ui.message[0] = '\0';
    assert_true(shows("log startv"));
    keys("s-");
    assert_string_equal(sorted_by(), "");
    keys(":sort follower lag\n");
    assert_string_equal(sorted_by(), "follower lag");
    keys(":sort height\n");
    assert_true(shows("no column is titled \"height\""));
}

static void test_critical_changes_the_title_bar(void **state)
{
    (void)state;
    assert_false(shows("CRITICAL"));
    ui_show(&ui, model);
    assert_int_equal(find("!!! CRITICAL !!!").row, 0);
    ui.context = "a-context-whose-name-is-long-enough-to-take-most-of-the-line";
    ui.read_only = true;
    keys(":topic __consumer_offsets\n!i");
    assert_int_equal(find("!!! CRITICAL !!!").row, 0);
    assert_int_equal(find("read-only").row, 0);
}

static void test_long_name_leaves_space_for_the_cause(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2");
    snprintf(ui.worst_cause, sizeof ui.worst_cause, "%0200d-0 has damaged records", 7);
    assert_int_equal(find("7-0 has damaged records").row, 1);
}

static void test_ctrl_u_keeps_the_command(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4jjm");
    press(KEY_CTRL('u'));
    keys("3,1");
    assert_string_equal(ui.prompt.text, "partition reassign orders-0 3,1");
    press(KEY_CTRL('u'));
    press(KEY_CTRL('u'));
    assert_string_equal(ui.prompt.text, "");
    keys("topics orders");
    press(KEY_CTRL('u'));
    assert_string_equal(ui.prompt.text, "");
}

static void test_display_commands(void **state)
{
    (void)state;
    keys(":theme col\t\n");
    assert_int_equal(ui.display.theme, THEME_COLOR_BLIND);
    keys(":theme pink\n");
    assert_true(shows("unknown theme \"pink\"; choose auto, dark, light or colour-blind"));
    assert_int_equal(ui.display.theme, THEME_COLOR_BLIND);
    keys(":mouse off\n");
    assert_true(ui.display.no_mouse);
    keys(":mouse maybe\n");
    assert_true(shows("usage: mouse on|off"));
    keys(":mouse on\n");
    assert_false(ui.display.no_mouse);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_every_tab_has_a_name_and_responds_to_a_click, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_a_click_selects_and_a_second_one_opens, start, stop),
        cmocka_unit_test_setup_teardown(test_a_click_on_an_outdated_frame_is_ignored, start, stop),
        cmocka_unit_test_setup_teardown(test_a_click_on_a_title_sorts, start, stop),
        cmocka_unit_test_setup_teardown(test_the_wheel_scrolls, start, stop),
        cmocka_unit_test_setup_teardown(test_the_mouse_cannot_confirm_or_redirect_a_change, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_sort_picker, start, stop),
        cmocka_unit_test_setup_teardown(test_critical_changes_the_title_bar, start, stop),
        cmocka_unit_test_setup_teardown(test_long_name_leaves_space_for_the_cause, start, stop),
        cmocka_unit_test_setup_teardown(test_ctrl_u_keeps_the_command, start, stop),
        cmocka_unit_test_setup_teardown(test_display_commands, start, stop),
    };
    screen = screen_open_headless(THEME_MONO, 24, 80);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    screen_close(screen);
    return failed;
}
