/* Whole screens, and what the keys do on them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/actions/journal_entry.h"
#include "console/term/screen.h"
#include "console/model/text.h"
#include "tests/unit/console/drawing.h"
#include "tests/unit/console/fixture.h"

/* What the driver does: nothing was written down. */
static void look_up(void)
{
    assert_int_equal(ui.ask, UI_ASK_EVACUATE);
    assert_int_equal(ui.ask_broker, 1);
    ui.ask = UI_ASK_NOTHING;
    ui_evacuate(&ui, ui.ask_broker);
}

static void offer(void)
{
    struct action_record *record = record_new();
    snprintf(record->id, sizeof record->id, "20261123-065131-00");
    record->title = "Evacuate the leaders of broker 1";
    record->user = "anna";
    record->reversible = true;
    record->row_count = 120;
    action_offer(&ui.action, record);
}

static void test_golden(void **state)
{
    (void)state;
    ui_set_trouble(&ui, "127.0.0.1:9092: connection refused");
    check("waiting");
    snprintf(ui.trouble, sizeof ui.trouble, "%0100d: is TLS right?", 0);
    assert_true(shows("right?")); /* however long it is */
    ui_set_trouble(&ui, "127.0.0.1:9092: connection refused");
    snprintf(ui.named, sizeof ui.named, "prod, test");
    check("waiting-named");
    ui_set_trouble(&ui, "");
    ui_show(&ui, model);
    check("overview");
    keys("2");
    check("brokers");
    keys("3");
    check("topics");
    keys("2gje"); /* of all that broker 2 is to lead */
    check("elect-many");
    keys("n");
    keys("2gE");
    look_up();
    check("evacuate");
    keys("n");
    offer();
    check("cut-off");
    keys("n3");
    keys("4");
    check("partitions");
    keys("je"); /* orders-1: its preferred leader is alive and in the ISR */
    check("elect");
    keys("n");
    check("elect-declined");
    keys("je"); /* orders-2 is offline, and its preferred leader is down */
    check("elect-impossible");
    keys("n");
    keys("gjm"); /* what there is, to be edited */
    check("reassign-prompt");
    keys("\177\177\1771,3\n");
    check("reassign");
    keys("n9");
    check("configs");
    keys("3gjd");
    check("configs-of-a-topic");
    keys("!");
    check("configs-set");
    keys("2gjd");
    check("configs-of-a-broker");
    keys(":log-dirs\n");
    check("log-dirs");
    keys("8");
    check("reassignments");
    keys("5");
    check("groups");
    keys("G\n");
    check("group");
    keys("oearliest\n"); /* it has members */
    check("reset-impossible");
    keys("n");
    keys("6");
    check("quorum");
    keys("?");
    check("help");
    keys("?4:to");
    check("command");
    assert_int_equal(mismatches, 0);
}

static void test_its_own_rate_is_shown(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->asked_milli = 7500;
    model_freeze(m);
    ui_show(&ui, model);
    assert_false(shows("requests/s"));
    ui_show(&ui, m);
    assert_true(shows("7.5 requests/s") || screen_columns(screen) < 80);
    model_unref(m);
}

static void test_the_newest_rate_is_shown(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->spark_count = MODEL_SPARK_POINTS;
    m->spark[MODEL_SPARK_POINTS - 1] = 1000;
    model_freeze(m);
    ui_show(&ui, m);
    keys("1G");
    assert_true(shows(text_is_utf8() ? "\u2588" : "@"));
    /* However long it has grown, it takes no column's place. */
    assert_true((shows("severity") && shows("since")) || screen_columns(screen) < 80);
    model_unref(m);
}

static void test_a_sort_mark_leaves_the_title_whole(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4");
    const struct table *t = &ui_view(&ui)->table;
    assert_true(shows("follower lag")); /* which lays it out */
    for (int c = 0; c < t->column_count; c++) {
        if (t->widths[c] > 0) { /* by the others nothing is sorted */
            char title[TEXT_MAX];
            keys("s");
            assert_int_equal(t->sort_column, c);
            snprintf(title, sizeof title, "%s%s", t->columns[c].title,
                     glyph(t->sort_descending ? GLYPH_DOWN : GLYPH_UP));
            assert_true(shows(title));
        }
    }
    keys("s");
    assert_int_equal(t->sort_column, -1);
}

static void test_amounts_are_sorted_from_the_largest(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4");
    assert_true(shows("follower lag"));
    const struct table *t = &ui_view(&ui)->table;
    keys("ss"); /* part: a name */
    assert_false(t->sort_descending);
    assert_int_equal(t->rows[t->shown[0]].id.number, 0);
    while (strcmp(t->columns[t->sort_column].title, "follower lag") != 0) {
        keys("s");
    }
    assert_true(t->sort_descending);
    assert_int_equal(t->rows[t->shown[0]].id.number, 1); /* 60 behind */
    assert_int_equal(t->rows[t->shown[3]].id.number, 2); /* nobody knows */
}

/* In a window of 80, whatever the first answers lacked: columns keep the width that they needed. */
static void test_what_to_do_is_read_whole(void **state)
{
    (void)state;
    if (screen_columns(screen) < 80) {
        return;
    }
    struct model *m = model_copy(model);
    m->parts[MODEL_CONFIGS].state = MODEL_UNREAD;
    m->parts[MODEL_CONFIGS].error = NULL;
    m->unanswered_ms = m->taken_ms + 1000;
    m->brokers[2].fenced = true;
    m->topics[1].min_insync = 3;
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("1");
    assert_true(shows("settings not read yet"));
    assert_true(shows("partitions under min ISR"));
    assert_true(shows("bring their followers back"));
    assert_true(shows("start them, or see their logs"));
    assert_true(shows("start one; check the network"));
    keys("/settings\n");
    assert_true(shows("unknown  settings not read yet")); /* above the table, too */
}

/* --once looks but once: that nothing has changed would be no news. */
static void test_one_look_sees_no_change(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    ui_show(&ui, model);
    keys("7");
    assert_true(shows("changes are seen from the second look on"));
    m->first_ms = m->taken_ms - 2000;
    model_freeze(m);
    ui_show(&ui, m);
    assert_true(shows("nothing has changed since"));
    model_unref(m);
}

static void test_a_notice_is_no_cause_of_the_verdict(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("1");
    assert_true(shows("critical every broker of their ISR is down"));
    keys("jjjjjj");
    assert_true(shows("notice   they moved when a broker was down"));
    assert_false(shows("critical every"));
}

static void test_too_small(void **state)
{
    (void)state;
    ui_show(&ui, model);
    check("small");
    assert_int_equal(mismatches, 0);
    assert_true(shows("barnabas needs 60x15"));
    keys("4je"); /* what it asks was read, and then the window was made small */
    ui.action.drawn = true;
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_true(shows("barnabas needs 60x15"));
    keys("y");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
}

/* Another time on every screen, and actions are disabled in a recording. */
static void test_the_past(void **state)
{
    (void)state;
    struct model *old = model_copy(model);
    old->taken_ms -= 180000;
    old->topics[1].partitions[0].leader = 2;
    model_freeze(old);
    ui_show(&ui, model);
    keys("4");
    keys("]");
    assert_int_equal(ui.step, 0);
    keys("[");
    assert_int_equal(ui.step, -1);
    ui.step = 0;
    ui_show_past(&ui, old, 12, 1800);
    check("past");
    assert_true(shows("Esc to now"));
    ui_show(&ui, model); /* what comes in meanwhile does not push it away */
    assert_ptr_equal(ui_view(&ui)->model, old);
    keys("5G\n");
    assert_ptr_equal(ui_view(&ui)->model, old);
    keys("4gje");
    assert_false(action_is_open(&ui.action));
    assert_true(shows("disabled during playback"));
    keys("]");
    assert_int_equal(ui.step, 1);
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_ptr_equal(ui_view(&ui)->model, model);
    assert_int_equal(ui_view(&ui)->id, VIEW_PARTITIONS);
    keys("gje");
    assert_true(action_is_open(&ui.action));
    assert_int_equal(mismatches, 0);
    model_unref(old);
}

static void test_the_bell_rings_when_it_gets_worse(void **state)
{
    (void)state;
    struct model *well = model_copy(model);
    for (int i = 0; i < well->topics[1].partition_count; i++) {
        struct model_partition *p = &well->topics[1].partitions[i];
        p->leader = p->replicas[0].broker;
        for (int k = 0; k < p->replica_count; k++) {
            p->replicas[k].in_sync = true;
        }
    }
    well->brokers[2].alive = true;
    for (int i = 0; i < well->broker_count; i++) {
        well->brokers[i].dir_count = 0;
    }
    model_freeze(well);
    assert_int_equal(model_judge(well), MODEL_VERDICT_OK);
    ui_show(&ui, model); /* how it was found is no news */
    assert_false(ui.bell);
    ui_show(&ui, well);
    assert_false(ui.bell);
    ui_show(&ui, model);
    assert_true(ui.bell);
    ui.bell = false;
    ui_show(&ui, model); /* as bad as before */
    assert_false(ui.bell);
    model_unref(well);
}

/* All brokers are dead: no screen shows the last good news as if it were new. */
static void test_nothing_is_well_when_nobody_answers(void **state)
{
    (void)state;
    struct model *silent = model_copy(model);
    silent->unanswered_ms = silent->taken_ms + 31000;
    silent->unanswered = "127.0.0.1:9092: connection refused";
    model_freeze(silent);
    ui_show(&ui, model);
    assert_true(shows("verdict  critical")); /* of an offline partition */
    ui_show(&ui, silent);
    check("silent");
    keys("4je");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    free(dump());
    keys("y");
    ui_show(&ui, silent); /* which proves nothing */
    assert_int_equal(ui.action.state, ACTION_CHECKING);
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    keys("2");
    check("silent-brokers");
    assert_false(shows(" up "));
    assert_false(shows("yes"));
    assert_int_equal(mismatches, 0);
    model_unref(silent);
}

static void test_cursor_stays_on_its_object(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4jj");
    const struct row *row = table_selected(&ui_view(&ui)->table);
    assert_string_equal(row->id.name, "orders");
    assert_int_equal(row->id.number, 2);
    keys("<"); /* by state, the last column; the worst first */
    row = table_selected(&ui_view(&ui)->table);
    assert_int_equal(row->id.number, 2);
    assert_int_equal(ui_view(&ui)->table.selected, 0);
    /* A new snapshot with a topic before it. */
    struct model *more = model_copy(model);
    struct model_topic *t = model_set_topics(more, 2);
    t[0].name = "aaa";
    model_set_replicas(more, &model_set_partitions(more, &t[0], 1)[0], 1)->broker = 1;
    t[1].name = "orders";
    struct model_partition *p = model_set_partitions(more, &t[1], 3);
    for (int i = 0; i < 3; i++) {
        p[i].partition = i;
        model_set_replicas(more, &p[i], 1)->broker = 1;
    }
    model_sort(more);
    model_freeze(more);
    ui_show(&ui, more);
    row = table_selected(&ui_view(&ui)->table);
    assert_string_equal(row->id.name, "orders");
    assert_int_equal(row->id.number, 2);
    model_unref(more);
}

static void test_filter_and_back(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("3/ORD");
    assert_int_equal(ui_view(&ui)->table.shown_count, 1);
    keys("\n");
    assert_true(shows("1 of 3 rows"));
    keys("\n");
    assert_string_equal(ui_view(&ui)->scope.topic, "orders");
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_int_equal(ui_view(&ui)->id, VIEW_TOPICS);
    assert_string_equal(ui_view(&ui)->table.filter, "ORD");
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_int_equal(ui_view(&ui)->table.shown_count, 3);
    keys("/!ORD\n");
    assert_int_equal(ui_view(&ui)->table.shown_count, 2);
    keys("/");
    ui_key(&ui, KEY_CTRL('u'), 24);
    keys("[\n");
    assert_true(shows("filter [: "));
    keys("i");
    assert_false(shows("__consumer_offsets"));
    keys(":partitions audit\n:nonsense\n");
    assert_true(shows("no command nonsense"));
    keys(":interval 5\n");
    assert_int_equal(ui.interval_ms, 5000);
    keys("!");
    assert_true(shows("only what is wrong"));
}

static void test_overview_opens_what_is_behind(void **state)
{
    (void)state;
    ui_show(&ui, model);
    struct model_reason reasons[MODEL_MAX_REASONS];
    int count = model_reasons(model, reasons);
    keys("\n");
    assert_int_equal(ui_view(&ui)->id, VIEW_PARTITIONS);
    assert_true(shows("offline partitions"));
    keys("-");
    for (int i = 0; i < count; i++) { /* exactly what each of them counts */
        keys("\n");
        assert_int_equal(ui_view(&ui)->scope.reason, reasons[i].id);
        assert_int_equal(ui_view(&ui)->table.row_count, reasons[i].count);
        keys("-j");
    }
    for (int i = 0; i < 100; i++) {
        keys("12345");
    }
    assert_int_equal(ui.depth, UI_MAX_DEPTH);
    for (int i = 0; i < 100; i++) {
        keys("-");
    }
    assert_int_equal(ui.depth, 1);
    keys("q");
    assert_true(ui.quit);
}

/* Only once it has been on the screen; and later is another day. */
static void test_what_was_cut_off_is_offered(void **state)
{
    (void)state;
    ui_show(&ui, model);
    offer();
    keys("c");
    assert_int_equal(ui.ask, UI_ASK_NOTHING);
    assert_true(shows("postponed; use :resume, :undo or :forget 20261123"));
    offer();
    assert_true(shows("r: resume   b: undo   c: forget"));
    keys("c");
    assert_int_equal(ui.ask, UI_ASK_FORGET);
    assert_string_equal(ui.ask_id, "20261123-065131-00");
    ui.ask = UI_ASK_NOTHING;
    offer();
    free(dump());
    keys("r"); /* on another cluster than this */
    assert_true(shows("20261123-065131-00 was run on another cluster"));
    keys(":undo 20261123-065131-00\n");
    assert_int_equal(ui.ask, UI_ASK_UNDO);
    keys(":restore 2\n");
    assert_int_equal(ui.ask, UI_ASK_RESTORE);
    assert_int_equal(ui.ask_broker, 2);
    ui.ask = UI_ASK_NOTHING;
    keys(":evacuate x\n4E");
    assert_int_equal(ui.ask, UI_ASK_NOTHING);
    assert_true(shows("select a broker in the brokers view (2)"));
}

static void test_a_read_only_console_changes_nothing(void **state)
{
    (void)state;
    ui.read_only = true;
    ui_show(&ui, model);
    assert_true(shows("read-only"));
    static const char *const tries[] = {"4je",          "2gE",         "4gj:reassign 1,3\n",
                                        ":undo last\n", ":resume x\n", ":evacuate 1\n",
                                        "1e",           "3e",          "5G:reset-offsets latest\n"};
    for (size_t i = 0; i < sizeof tries / sizeof *tries; i++) {
        keys(tries[i]);
        assert_int_equal(ui.action.state, ACTION_CLOSED);
        assert_int_equal(ui.ask, UI_ASK_NOTHING);
        assert_true(shows("this console is read-only; actions are disabled"));
        keys("g");
    }
}

/* Pasted or typed ahead, `e` and `y` do nothing: the question has not been on the screen. */
static void test_only_a_question_that_was_seen_is_agreed_to(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4jey");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
    assert_true(shows("nothing was changed"));
    keys("e");
    assert_true(shows("y: elect"));
    ui.refresh = false;
    ui.now_ms = FIXTURE_NOW_MS + 1;
    keys("y");
    assert_int_equal(ui.action.state, ACTION_CHECKING);
    assert_true(ui.refresh);
    keys("q"); /* while it is open, no key means anything else */
    assert_false(ui.quit);
    assert_true(shows("nothing was changed"));
    keys("5e");
    assert_true(shows("to elect, select a row in overview (1), brokers (2)"));
}

/* Scrolled down in a window that was smaller. */
static void test_all_changes_are_shown_where_there_is_room(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2gE");
    look_up();
    ui.action.row_top = 1;
    assert_true(shows("orders-0  leader 1 -> 2"));
    assert_true(shows("offsets-0  leader 1 -> 2"));
}

static void test_what_does_not_fit_is_not_agreed_to(void **state)
{
    (void)state;
    static char name[ACTION_TOPIC_BYTES]; /* the screen keeps the model */
    memset(name, 'x', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    struct model *m = model_copy(model);
    model_find_topic(m, "orders")->name = name;
    model_find_partition(m, name, 1)->replicas[2].in_sync = true;
    model_sort(m);
    model_freeze(m);
    ui_show(&ui, m);
    keys("4gje");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    bool fits = screen_rows(screen) >= 24;
    ui.action.drawn = true; /* before the window was made so small */
    assert_true(shows("y: elect") == fits);
    assert_true(shows("Enlarge it, or Esc.") == !fits);
    assert_true(ui.action.drawn == fits);
    keys("y");
    assert_int_equal(ui.action.state, fits ? ACTION_CHECKING : ACTION_CLOSED);
    model_unref(m);
}

static void test_an_answer_after_one_went_on_is_said_in_the_message_line(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4je");
    assert_true(shows("y: elect"));
    keys("y");
    ui_show(&ui, model); /* times are 0 here: it counts as newer */
    assert_int_equal(ui.action.state, ACTION_READY);
    action_sent(&ui.action);
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_false(shows("nothing was changed"));
    keys("e");
    assert_true(shows("still running: Elect the preferred leader of orders-1"));
    ui_answered(&ui, &(struct action_answer){.why = ""});
    keys("j"); /* pressed before it could be read */
    assert_true(shows("Elected: broker 2 leads orders-1."));
    assert_true(ui.refresh);
    ui.now_ms += 10000;
    keys("j");
    assert_false(shows("Elected: broker 2"));
}

static void test_no_hostile_name_reaches_the_screen(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("3");
    char *text = dump();
    assert_null(strchr(text, 27));
    assert_non_null(strstr(text, "evil?[2Jname?"));
    free(text);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_golden, start, stop),
        cmocka_unit_test_setup_teardown(test_its_own_rate_is_shown, start, stop),
        cmocka_unit_test_setup_teardown(test_the_newest_rate_is_shown, start, stop),
        cmocka_unit_test_setup_teardown(test_a_sort_mark_leaves_the_title_whole, start, stop),
        cmocka_unit_test_setup_teardown(test_amounts_are_sorted_from_the_largest, start, stop),
        cmocka_unit_test_setup_teardown(test_what_to_do_is_read_whole, start, stop),
        cmocka_unit_test_setup_teardown(test_one_look_sees_no_change, start, stop),
        cmocka_unit_test_setup_teardown(test_a_notice_is_no_cause_of_the_verdict, start, stop),
        cmocka_unit_test_setup_teardown(test_the_past, start, stop),
        cmocka_unit_test_setup_teardown(test_the_bell_rings_when_it_gets_worse, start, stop),
        cmocka_unit_test_setup_teardown(test_nothing_is_well_when_nobody_answers, start, stop),
        cmocka_unit_test_setup_teardown(test_cursor_stays_on_its_object, start, stop),
        cmocka_unit_test_setup_teardown(test_filter_and_back, start, stop),
        cmocka_unit_test_setup_teardown(test_overview_opens_what_is_behind, start, stop),
        cmocka_unit_test_setup_teardown(test_what_was_cut_off_is_offered, start, stop),
        cmocka_unit_test_setup_teardown(test_a_read_only_console_changes_nothing, start, stop),
        cmocka_unit_test_setup_teardown(test_only_a_question_that_was_seen_is_agreed_to, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_all_changes_are_shown_where_there_is_room, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_what_does_not_fit_is_not_agreed_to, start, stop),
        cmocka_unit_test_setup_teardown(
            test_an_answer_after_one_went_on_is_said_in_the_message_line, start, stop),
        cmocka_unit_test_setup_teardown(test_no_hostile_name_reaches_the_screen, start, stop),
    };
    const struct CMUnitTest small[] = {
        cmocka_unit_test_setup_teardown(test_too_small, start, stop),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? cmocka_run_group_tests_name(name, small, NULL, NULL)
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

int main(void)
{
    return drawing_run(run);
}
