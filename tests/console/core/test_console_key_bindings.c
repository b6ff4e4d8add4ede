/* Tests how keys and commands change the UI's state, without drawing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/app/command_table.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/ui/ui.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/groups/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/quorum/screens.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/record_view.h"
#include "console/features/settings/screens.h"
#include "console/features/topics/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/reset_query_fixture.h"
#include "tests/support/test_main.h"

enum { ROWS = 24 };

static struct ui ui;
static const struct model *model;

static void keys(const char *text)
{
    for (; *text != '\0'; text++) {
        ui_key(&ui, *text, ROWS);
        skip_coordinator_query(&ui.action, ui.model);
    }
}

static int start(void **state)
{
    (void)state;
    model = fixture_model();
    ui_init(&ui, command_table(), "127.0.0.1:9092", 2000);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    ui_free(&ui);
    model_unref(model);
    return 0;
}

/* A table row that the user has marked with Space stays marked through sorting and filtering, until
 * the row disappears. */
static void test_marked_rows(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g ");
    const struct table *t = &ui_view(&ui)->table;
    assert_int_equal(t->selected, 1);
    assert_true(row_selection_has(&t->marks, "orders", 2));
    keys("jamark\n"); /* Move down (j) and extend the marked range to orders-1 and orders-0. */
    assert_int_equal(row_selection_count(&t->marks), 3);
    keys("c");
    assert_string_equal(ui.copy, "orders-0\norders-1\norders-2");
    keys(">>>"); /* Sort by leader. */
    assert_true(row_selection_has(&t->marks, "orders", 0));
    keys("!"); /* Show only problem partitions (!). The rows that this hides must stay marked. */
    assert_true(t->shown_count < t->row_count);
    assert_int_equal(row_selection_count(&t->marks), 3);
    keys("!e");
    assert_string_equal(ui.action.plan.title, "Elect the preferred leaders of the marked rows");
    /* Only two of the three marked partitions need an election; orders-0 already has its preferred
     * leader. */
    assert_int_equal(ui.action.plan.row_count, 2);
    keys("n");
    struct model *fewer = model_copy(model);
    fewer->topics[1].partition_count = 1;
    model_freeze(fewer);
    ui_show(&ui, fewer);
    assert_int_equal(row_selection_count(&t->marks), 1);
    keys("U");
    assert_int_equal(row_selection_count(&t->marks), 0);
    keys("gc");
    assert_non_null(strstr(ui.copy, "orders-0"));
    model_unref(fewer);
}

/* An action that takes one target must be rejected if several table rows are marked. Falling back
 * to the row under the cursor would affect a row that the user did not mark. */
static void test_single_row_actions_reject_multiple_marks(void **state)
{
    (void)state;
    static const char *const tries[] = {"5Ug  :group reset latest\n", "4Ug  t", "1Ug  e"};
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof tries / sizeof *tries; i++) {
        keys(tries[i]);
        assert_false(ui.prompt.open);
        assert_int_equal(ui.action.state, ACTION_CLOSED);
        assert_non_null(strstr(ui.message, "unmark"));
    }
}

static void test_single_mark_overrides_cursor(void **state)
{
    (void)state;
    ui_show(&ui, model);
    /* Space marks topic orders and moves the cursor down. Ctrl+D (delete) must still target
     * orders. */
    keys("3g \004");
    assert_string_equal(ui.action.plan.title, "Delete topic orders");
    ui_key(&ui, KEY_CODE_ESCAPE, ROWS);
    keys("2g aevac\n");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 1");
    keys("n");
    keys("4gjj m\n");
    assert_string_equal(ui.action.plan.title, "Reassign the replicas of orders-0");
    keys("n");
}

static void test_bulk_actions_use_marked_rows(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        const char *marked;
        int rows;
    } elections[] = {{"3g j e", "orders, __consumer_offsets", 2},
                     {"2Ug  e", "broker 1, broker 2", 1},
                     {"4Ugj  e", "orders-0, orders-1", 1}};
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof elections / sizeof *elections; i++) {
        keys(elections[i].keys);
        assert_string_equal(ui.action.plan.details[1].text, elections[i].marked);
        assert_int_equal(ui.action.plan.row_count, elections[i].rows);
        keys("n");
    }
    keys("5g\ng  :group reset earliest\n");
    assert_int_equal(ui.action.plan.row_count, 2); /* Two of the three partitions are marked. */
    assert_string_equal(ui.action.plan.rows[1].topic, "orders");
    assert_int_equal(ui.action.plan.rows[1].partition, 1);
    keys("n3Ugdg  \n");
    assert_string_equal(ui.prompt.text,
                        "topic alter orders cleanup.policy=compact retention.ms=1h");
}

/* Gives the UI a new poll result in which `topic` is renamed to `name`. */
static void rename_topic(const char *topic, const char *name)
{
    struct model *next = model_copy(model);
    struct model_topic *t = model_find_topic(next, topic);
    t->name = name;
    t->internal = false;
    model_sort(next);
    model_freeze(next);
    ui_show(&ui, next);
    model_unref(next);
}

/* A command applies to the partition that was selected when the user began typing, even if a
 * refresh changes the table meanwhile. */
static void test_command_keeps_its_row_while_typing(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4:partition reassign 1,3,2");
    rename_topic("__consumer_offsets", "first");
    keys("\n");
    assert_string_equal(ui.action.plan.title, "Reassign the replicas of orders-2");
    keys("n:partition reassign 1,3");
    rename_topic("orders", "others");
    keys("\n");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    assert_non_null(strstr(ui.message, "reassign needs TOPIC[-PARTITION]"));
    /* Starting the reassign command again (m) targets the partition that is now selected. */
    keys("m\n");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    keys("n");
}

/* A screen that the user has navigated away from must release its cluster snapshot, which can take
 * megabytes. */
static void test_covered_screens_keep_no_snapshot(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4gj 5");
    /* The test, the UI and the visible screen each hold one reference. */
    assert_int_equal(model->refs, 3);
    struct model *next = model_copy(model);
    model_freeze(next);
    ui_show(&ui, next);
    assert_int_equal(model->refs, 1);
    keys("-");
    const struct table *t = &ui_view(&ui)->table;
    assert_ptr_equal(ui_view(&ui)->ops, &view_partitions);
    assert_string_equal(table_selected(t)->id.name, "orders");
    assert_int_equal(table_selected(t)->id.number, 0);
    /* Partition orders-1 must still be marked after the user returns to this screen. */
    assert_true(row_selection_has(&t->marks, "orders", 1));
    model_unref(next);
}

static void test_next_match_after_clearing_filter(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("3n");
    assert_int_equal(ui_view(&ui)->table.selected, 0);
    keys("/ord\n");
    ui_key(&ui, KEY_CODE_ESCAPE, ROWS);
    keys("gn");
    assert_string_equal(table_selected(&ui_view(&ui)->table)->id.name, "orders");
    keys("gN");
    assert_string_equal(table_selected(&ui_view(&ui)->table)->id.name, "orders");
}

static void test_another_filter_begins_empty(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("3/ord\n/");
    const struct table *t = &ui_view(&ui)->table;
    assert_string_equal(ui.prompt.text, "");
    assert_string_equal(t->filter, "ord"); /* The old filter applies until the user types. */
    keys("_");
    assert_string_equal(t->filter, "_");
    ui_key(&ui, KEY_CODE_ESCAPE, ROWS);
    assert_string_equal(t->filter, "ord");
    keys("/\n");
    assert_int_equal(t->shown_count, t->row_count);
}

/* These keys prefill the prompt with a command but do not run it. */
static void test_keys_that_begin_a_command(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        const char *text;
    } cases[] = {{"3+", "topic create "},
                 {"5g=", "group alter workers "},
                 {":configs\n=", "cluster alter "},
                 {"4w", "write partitions.txt"},
                 {"3/orders\nd\n", "topic alter orders cleanup.policy=compact"}};
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        keys(cases[i].keys);
        assert_true(ui.prompt.open);
        assert_int_equal(strncmp(ui.prompt.text, cases[i].text, strlen(cases[i].text)), 0);
        ui_key(&ui, KEY_CODE_ESCAPE, ROWS);
    }

    keys(":write here.txt\n");
    assert_string_equal(ui.write_to, "here.txt");
    keys("ainterval\nx");
    assert_int_equal(ui.interval_ms, 2000);
    keys("ainterval\n3");
    assert_int_equal(ui.interval_ms, 5000);
    assert_ptr_equal(ui_view(&ui)->ops, &view_configs);
}

/* An open confirmation dialog keeps its partition when the table behind it changes. If the
 * partition disappears, no request is sent. */
static void test_preview_keeps_its_target(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4gje");
    assert_string_equal(ui.action.plan.title, "Elect the preferred leader of orders-1");
    struct model *more = model_copy(model);
    struct model_topic *t = model_set_topics(more, model->topic_count + 1);
    t[0] = (struct model_topic){.name = "aaa"};
    model_set_replicas(more, &model_set_partitions(more, &t[0], 1)[0], 1)->broker = 1;
    for (int i = 0; i < model->topic_count; i++) {
        t[i + 1] = (struct model_topic){.name = model->topics[i].name};
    }
    model_sort(more);
    model_freeze(more);
    ui_show(&ui, more); /* Now orders has no partitions, and a new topic sorts before it. */
    assert_string_equal(ui.action.plan.title, "Elect the preferred leader of orders-1");
    action_panel_mark_drawn(&ui.panel, &ui.action, true, 0);
    ui.now_ms = FIXTURE_NOW_MS;
    keys("y");
    ui_show(&ui, more);
    assert_int_not_equal(ui.action.state, ACTION_READY);
    assert_int_not_equal(ui.action.state, ACTION_CHECKING);
    assert_int_equal(ui.action.sent_count, 0);
    model_unref(more);
}

static bool help_lists(const void *item)
{
    const struct table *t = &ui_view(&ui)->table;
    for (size_t i = 0; i < t->shown_count; i++) {
        if (t->rows[t->shown[i]].item == item) {
            return true;
        }
    }
    return false;
}

/* The help is complete whichever view it is opened from. */
static void test_the_help_has_every_key_and_command(void **state)
{
    (void)state;
    int count = 0;
    const struct key_binding *bindings = keys_table(&count);
    ui_show(&ui, model);
    for (int view = '1'; view <= '9'; view++) {
        ui_key(&ui, view, ROWS);
        keys("?/.\n");
        assert_ptr_equal(ui_view(&ui)->ops, &view_help);
        for (int i = 0; i < count; i++) {
            assert_true(help_lists(&bindings[i]));
        }
        for (const struct command *c = command_table()->commands; c->name != NULL; c++) {
            assert_int_equal(help_lists(c), command_is_available(c, COMMAND_AT_PROMPT) &&
                                                command_form_option(c) == NULL);
        }
        keys("?");
    }
}

static void test_list_and_describe_commands_open_their_views(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        const struct view_ops *view;
    } cases[] = {{":topic list\n", &view_topics},
                 {":topic describe --config orders\n", &view_configs},
                 {":broker describe 1\n", &view_partitions},
                 {":quorum describe\n", &view_quorum},
                 {":group describe audit\n", &view_group},
                 {":topic consume orders --from=2h --key 7\n", &view_messages}};
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        keys(cases[i].keys);
        assert_ptr_equal(ui_view(&ui)->ops, cases[i].view);
    }
    assert_int_equal(record_view_list(ui_view(&ui))->query.from.kind, POSITION_TIME);
    assert_int_equal(record_view_list(ui_view(&ui))->query.term_count, 1);
}

static void test_open_by_name(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("1:group audit\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_group);
    assert_string_equal(ui_view(&ui)->scope.group, "audit");
    keys("1:topic orders\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_partition);
    assert_string_equal(ui_view(&ui)->scope.topic, "orders");
    keys("1:broker 2\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_partitions);
    assert_int_equal(ui_view(&ui)->scope.broker, 2);
}

static void test_cancel_from_reassignments_view(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    model_find_partition(m, "orders", 1)->replicas[1].adding = true;
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("9\tgx");
    assert_string_equal(ui.action.plan.title, "Cancel the reassignment of orders-1");
}

/* A command at the `:` prompt acts on the target given as its argument, or by default on the
 * selected table row. */
static void test_explicit_and_default_command_targets(void **state)
{
    (void)state;
    static const struct {
        const char *keys;
        const char *title;
    } cases[] = {
        {"1:topic create new -p 3 -r 1 --config retention.ms=1d\n", "Create topic new"},
        {"1:partition elect\n", "Elect the preferred leaders"},
        {"1:partition elect orders\n", "Elect the preferred leaders of topic orders"},
        {"4g:partition elect orders:1\n", "Elect the preferred leader of orders-1"},
        {"4Ug  :partition elect\n", "Elect the preferred leaders of the marked rows"},
        {"U1:partition elect orders:0 --to 2\n", "Make broker 2 the leader of orders-0"},
        {"4gj:partition elect --to 1\n", "Make broker 1 the leader of orders-1"},
        {"4g:partition elect orders:1 --to 1\n", "Make broker 1 the leader of orders-1"},
        {"1:partition reassign orders:1 1,2,3\n", "Reassign the replicas of orders-1"},
        {"1:partition elect --unclean orders:1\n", "Preparing the change"},
        {"1:group reset audit latest\n", "Reset the offsets of group audit"},
        {"5g:group reset audit latest orders\n", "Reset the offsets of group audit"},
        {"5G:group reset latest orders\n", "Reset the offsets of group audit"},
    };
    ui_show(&ui, model);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        keys(cases[i].keys);
        assert_string_equal(ui.action.plan.title, cases[i].title);
        keys("n");
    }
    keys("2g:broker evacuate\n");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 1");
    keys("n");
    static const char *const invalid[][2] = {
        {"1:partition elect --to 2\n", "partition elect --to needs TOPIC[-PARTITION]"},
        {"1:group reset latest\n", "group reset needs GROUP"},
        {"1:partition elect orders:0 --to\n", "usage: partition elect TOPIC[-PARTITION] --to"},
        {"1:topic delete\n", "usage: topic delete TOPIC"},
        {"1:messages orders:99\n", "unknown topic or partition orders:99"},
        {"1:topic nosuch\n", "topic nosuch: not found"},
        {"1:topic lst\n", "unknown command topic lst; did you mean \"topic list\"?"},
        {"1:topic describe nosuch\n", "topic nosuch: not found"},
        {"1:topic list a b\n", "usage: topic list [PATTERN]"},
        {"1:topic delete orders --dry-run\n", "--dry-run works only in a shell"},
        {"1:topic create t -b far:1\n", "--bootstrap-server works only in a shell"},
        {"1:topic consume orders --committed\n", "--committed works only in a shell"},
        {"1:broker 77\n", "broker 77: not found"},
        {"1:group delete\n", "usage: group delete GROUP"},
        {"1:cluster check\n", "run this command in a shell"},
        {"1:interval 5\n", "unknown command interval; did you mean \"refresh\"?"},
        {"1:nonsense\n", "unknown command nonsense"}};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        keys(invalid[i][0]);
        ui.message[strlen(invalid[i][1])] = 0;
        assert_string_equal(ui.message, invalid[i][1]);
    }
    keys("1:topic consume --from 1 --limit 100 orders:0\n");
    assert_non_null(record_view_list(ui_view(&ui)));
    assert_true(starts_with(ui.message, "--limit applies only in a shell"));
}

static void test_copying_the_kafka_command(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys(":topic delete orders\nc");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_non_null(strstr(ui.copy, " --delete --topic orders"));
}

/* Typing ':' in a confirmation dialog must close it and open the command prompt. Otherwise the
 * letters of the command would be taken as shortcut keys. */
static void test_prompt_key_closes_preview(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2gL");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    keys(":broker return-leaders 2");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    assert_string_equal(ui.prompt.text, "broker return-leaders 2");
    ui_key(&ui, KEY_CODE_ESCAPE, ROWS);
    keys("e/eye");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    assert_string_equal(ui.prompt.text, "eye");
}

static void test_every_completion_is_a_command(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys(":\033");
    int count = ui.prompt.choices.count;
    int kept_count = 0;
    FOR_EACH_VIEW(ops) {
        kept_count += ops->is_kept;
    }
    assert_true(count > kept_count);
    for (int i = 0; i < count; i++) {
        keys(":");
        for (int tab = 0; tab <= i; tab++) {
            keys("\t");
        }
        keys("\n");
        assert_null(strstr(ui.message, "unknown command"));
        ui_key(&ui, KEY_CODE_ESCAPE, ROWS);
    }
}

/* A very long group id must not be truncated, because the command could then act on a different
 * group. */
static void test_long_group_id_is_not_truncated(void **state)
{
    (void)state;
    static char id[2000];
    memset(id, 'a', sizeof id - 1);
    struct model *renamed = model_copy(model);
    renamed->groups[0].group = id;
    model_freeze(renamed);
    ui_show(&ui, renamed);
    keys("5/aaaa\ng:group reset latest\n");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    keys("o");
    assert_non_null(strstr(ui.message, "the command would be too long"));
    model_unref(renamed);

    struct marks marks = {0};
    row_selection_set(&marks, id, 0, true);
    assert_true(row_selection_has(&marks, id, 0));
    assert_false(row_selection_has(&marks, id + 1, 0));
    row_selection_clear(&marks);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_marked_rows, start, stop),
        cmocka_unit_test_setup_teardown(test_long_group_id_is_not_truncated, start, stop),
        cmocka_unit_test_setup_teardown(test_single_row_actions_reject_multiple_marks, start, stop),
        cmocka_unit_test_setup_teardown(test_single_mark_overrides_cursor, start, stop),
        cmocka_unit_test_setup_teardown(test_command_keeps_its_row_while_typing, start, stop),
        cmocka_unit_test_setup_teardown(test_bulk_actions_use_marked_rows, start, stop),
        cmocka_unit_test_setup_teardown(test_covered_screens_keep_no_snapshot, start, stop),
        cmocka_unit_test_setup_teardown(test_next_match_after_clearing_filter, start, stop),
        cmocka_unit_test_setup_teardown(test_another_filter_begins_empty, start, stop),
        cmocka_unit_test_setup_teardown(test_keys_that_begin_a_command, start, stop),
        cmocka_unit_test_setup_teardown(test_preview_keeps_its_target, start, stop),
        cmocka_unit_test_setup_teardown(test_the_help_has_every_key_and_command, start, stop),
        cmocka_unit_test_setup_teardown(test_explicit_and_default_command_targets, start, stop),
        cmocka_unit_test_setup_teardown(test_open_by_name, start, stop),
        cmocka_unit_test_setup_teardown(test_list_and_describe_commands_open_their_views, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_cancel_from_reassignments_view, start, stop),
        cmocka_unit_test_setup_teardown(test_copying_the_kafka_command, start, stop),
        cmocka_unit_test_setup_teardown(test_prompt_key_closes_preview, start, stop),
        cmocka_unit_test_setup_teardown(test_every_completion_is_a_command, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
