/* Tests the drawn screens and their response to keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/change_journal/change_journal.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/links.h"
#include "console/core/term/screen.h"
#include "console/core/text/causes.h"
#include "console/features/brokers/screens.h"
#include "console/features/groups/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/topics/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void test_progress_names_the_topic(void **state)
{
    (void)state;
    static const int32_t ids[] = {1, 2, 3, 4};
    struct action_row rows[3];
    for (int i = 0; i < 3; i++) {
        rows[i] = (struct action_row){
            .topic = i < 2 ? "prod.eu-west-1.payments.billing.invoice-created.v2"
                           : "prod.eu-west-1.payments.billing.refund-issued.v2",
            .partition = i,
            .before = 1,
            .after = 2,
            .size_bytes = 123456789,
            .replicas = {ids, 3},
            .to_replicas = {ids + 1, 3}};
    }
    ui_show(&ui, model);
    keys(":barnabas broker drain 1\n");
    ui.action.plan.rows = rows;
    ui.action.plan.row_count = 3;
    ui.action.batch.to = 2;
    ui.action.state = ACTION_VERIFYING;
    assert_true(screen_columns(screen) < 80 || shows("invoice-created.v2-1"));
}

static void offer_resume(void)
{
    struct change_entry *record = change_entry_new();
    snprintf(record->id, sizeof record->id, "20261123-065131-00");
    record->title = "Evacuate the leaders of broker 1";
    record->user = record->author = "anna";
    record->reversible = true;
    static struct action_row rows[] = {{.topic = "orders", .after = 1},
                                       {.topic = "orders", .partition = 1, .after = 9}};
    record->phases = 1u << ACTION_PHASE_LEADERS;
    record->rows = rows;
    record->row_count = 2;
    action_offer_resume(&ui.action, record, model);
}

static void test_golden(void **state)
{
    (void)state;
    ui_set_poll_error(&ui, "127.0.0.1:9092: connection refused");
    check("connecting");
    snprintf(ui.poll_error, sizeof ui.poll_error, "%0100d: is TLS right?", 0);
    assert_true(shows("right?")); /* A long error is wrapped, not truncated. */
    ui_set_poll_error(&ui, "127.0.0.1:9092: connection refused");
    snprintf(ui.context_names, sizeof ui.context_names, "prod, test");
    check("connecting-with-contexts");
    ui_set_poll_error(&ui, "");
    ui_show(&ui, model);
    check("overview");
    keys("2");
    check("brokers");
    keys("3");
    check("topics");
    keys("2gje"); /* Preview an election for all partitions that prefer broker 2 as leader. */
    check("elect-many");
    keys("n");
    keys("2gaevac\n");
    check("evacuate");
    keys("n");
    offer_resume();
    check("interrupted-change");
    keys("n3");
    keys("4");
    check("partitions");
    /* Preview an election for orders-1, whose preferred leader is alive and in the ISR. */
    keys("je");
    check("elect");
    keys("n");
    check("elect-declined");
    keys("ke"); /* Try an election for orders-2, whose preferred leader is down. */
    assert_true(shows("cannot elect preferred leaders: the preferred leader is down"));
    keys(":partition elect orders-2\n");
    check("elect-impossible");
    keys("n");
    keys("gjm"); /* The prompt is prefilled with the current replicas. */
    check("reassign-prompt");
    keys("\177\177\1771,3\n");
    check("reassign");
    keys("n:configs\n");
    check("configs");
    keys("3gd");
    check("configs-of-a-topic");
    keys("!");
    check("configs-set");
    keys("2gjd");
    check("configs-of-a-broker");
    keys(":log-dirs\n");
    check("log-dirs");
    keys("9\t");
    check("reassignments");
    keys("5");
    check("groups");
    keys("g\n");
    check("group");
    keys("oearliest\n"); /* The reset is impossible because the group has members. */
    check("reset-impossible");
    keys("n");
    keys("9");
    check("quorum");
    keys("?");
    check("help");
    keys("?4g:to");
    check("command");
    assert_int_equal(mismatches, 0);
}

static void test_request_rate_is_shown(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->request_rate_milli = 7500;
    model_freeze(m);
    ui_show(&ui, model);
    keys("ainterval\n");
    assert_false(shows("requests/s"));
    ui_show(&ui, m);
    assert_true(shows("console sends 7.5 requests/s") || screen_columns(screen) < 80);
    model_unref(m);
}

static void test_the_newest_rate_is_shown(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->spark_count = MODEL_SPARK_POINTS;
    m->spark[MODEL_SPARK_POINTS - 1] = 1000;
    m->spark_ms[MODEL_SPARK_POINTS - 1] = FIXTURE_NOW_MS;
    model_freeze(m);
    ui_show(&ui, m);
    keys("f");
    assert_true(shows(text_is_utf8() ? "  \u28b8" : "     #") || screen_rows(screen) < 24);
    model_unref(m);
}

static void test_a_sort_mark_leaves_the_title_whole(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4");
    const struct table *t = &ui_view(&ui)->table;
    /* shows() draws the screen, which computes the column widths that the loop below reads. */
    assert_true(shows("follower lag"));
    for (int c = 0; c < t->column_count; c++) {
        if (t->widths[c] > 0) { /* Sorting skips hidden columns. */
            char title[TEXT_MAX];
            keys(">");
            assert_int_equal(t->sort_column, c);
            snprintf(title, sizeof title, "%s%s", t->columns[c].title,
                     glyph(t->sort_descending ? GLYPH_DOWN : GLYPH_UP));
            assert_true(shows(title));
        }
    }
    keys(">");
    assert_int_equal(t->sort_column, -1);
}

static void test_amounts_are_sorted_from_the_largest(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4");
    assert_true(shows("follower lag"));
    const struct table *t = &ui_view(&ui)->table;
    keys(">>"); /* The partition number is an identifier, so it sorts ascending. */
    assert_false(t->sort_descending);
    assert_int_equal(t->rows[t->shown[0]].id.number, 0);
    while (strcmp(t->columns[t->sort_column].title, "follower lag") != 0) {
        keys(">");
    }
    assert_true(t->sort_descending);
    /* Partition 1 has the largest lag (60), so it comes first. */
    assert_int_equal(t->rows[t->shown[0]].id.number, 1);
    /* Partition 2 has an unknown lag, so it comes last. */
    assert_int_equal(t->rows[t->shown[3]].id.number, 2);
}

/* However small the window, the cursor reaches every problem and shows the end of its remedy. */
static void test_advice_is_not_truncated(void **state)
{
    (void)state;
    struct model_cause causes[MODEL_MAX_CAUSES];
    int count = model_causes(model, causes);
    assert_true(count > 2);
    ui_show(&ui, model);
    for (int i = 0; i < count; i++) {
        assert_true(shows(causes[i].what));
        assert_true(causes[i].cause_distance > 0 || shows(strrchr(causes[i].remedy, ' ')));
        keys("j");
    }
}

/* After only one poll, as in a shell, the events screen has nothing to compare, so it must not
 * claim that nothing has changed. */
static void test_events_need_two_snapshots(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    ui_show(&ui, model);
    keys("7");
    assert_true(shows("no events yet; use barnabas cluster replay last"));
    m->first_ms = m->taken_ms - 2000;
    model_freeze(m);
    ui_show(&ui, m);
    assert_true(shows("nothing has changed since"));
    model_unref(m);
}

static void test_too_small(void **state)
{
    (void)state;
    ui_show(&ui, model);
    check("small");
    assert_int_equal(mismatches, 0);
    assert_true(shows("The minimum size is 60x15"));
    /* Pretend that the confirmation dialog was displayed before the window became too small. */
    keys("4je");
    ui.panel.drawn = true;
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    assert_true(shows("The minimum size is 60x15"));
    keys("y");
    assert_int_equal(ui.action.state, ACTION_CLOSED);
}

/* During playback, every view shows the recorded cluster snapshot and actions are rejected. */
static void test_playback(void **state)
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
    ui_show_recorded(&ui, old, 12, 1800);
    check("playback");
    assert_true(shows("Esc go live"));
    ui_show(&ui, model); /* A new live cluster snapshot does not end playback. */
    assert_ptr_equal(ui_view(&ui)->model, old);
    keys("5g\n");
    assert_ptr_equal(ui_view(&ui)->model, old);
    keys("4gje");
    assert_false(action_panel_is_open(&ui.panel, &ui.action));
    assert_true(shows("in playback"));
    keys("]");
    assert_int_equal(ui.step, 1);
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_ptr_equal(ui_view(&ui)->model, model);
    assert_ptr_equal(ui_view(&ui)->ops, &view_partitions);
    keys("gje");
    assert_true(action_panel_is_open(&ui.panel, &ui.action));
    assert_int_equal(mismatches, 0);
    model_unref(old);
}

static void test_bell_rings_when_health_degrades(void **state)
{
    (void)state;
    struct model *healthy = model_copy(model);
    for (int i = 0; i < healthy->topics[1].partition_count; i++) {
        struct model_partition *p = &healthy->topics[1].partitions[i];
        p->leader = p->replicas[0].broker;
        for (int k = 0; k < p->replica_count; k++) {
            p->replicas[k].in_sync = true;
        }
    }
    healthy->brokers[2].alive = true;
    for (int i = 0; i < healthy->broker_count; i++) {
        healthy->brokers[i].dir_count = 0;
    }
    model_freeze(healthy);
    assert_int_equal(model_evaluate_health(healthy), MODEL_HEALTH_OK);
    /* The first poll must not ring the terminal bell, even if the cluster is unhealthy. */
    ui_show(&ui, model);
    assert_false(ui.bell);
    ui_show(&ui, healthy);
    assert_false(ui.bell);
    ui_show(&ui, model);
    assert_true(ui.bell);
    ui.bell = false;
    ui_show(&ui, model); /* The bell must not ring again while the health stays the same. */
    assert_false(ui.bell);
    model_unref(healthy);
}

/* When no broker responds, no screen may present the last healthy state as current. */
static void test_unreachable_cluster_is_not_shown_healthy(void **state)
{
    (void)state;
    struct model *unreachable = model_copy(model);
    unreachable->unreachable_ms = unreachable->taken_ms + 31000;
    unreachable->unreachable_error = "127.0.0.1:9092: connection refused";
    model_freeze(unreachable);
    ui_show(&ui, model);
    assert_true(shows("\ncritical")); /* The fixture has an offline partition. */
    ui_show(&ui, unreachable);
    check("unreachable");
    assert_true(shows("incomplete"));
    assert_false(shows(" up ") || shows(" disk full ") || shows("controller 1"));
    keys("4je");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    free(dump());
    keys("y");
    /* The console rechecks the metadata before it sends a confirmed election. While the cluster is
     * unreachable, the election must stay in that checking state. */
    ui_show(&ui, unreachable);
    assert_int_equal(ui.action.state, ACTION_CHECKING);
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    keys("2");
    check("unreachable-brokers");
    assert_false(shows(" up ") || shows(" disk full "));
    assert_false(shows("yes"));
    assert_int_equal(mismatches, 0);
    model_unref(unreachable);
}

static void test_cursor_stays_on_its_object(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4g");
    const struct row *row = table_selected(&ui_view(&ui)->table);
    assert_string_equal(row->id.name, "orders");
    assert_int_equal(row->id.number, 2);
    keys("<"); /* Sort by the last column, state, with the worst first. */
    row = table_selected(&ui_view(&ui)->table);
    assert_int_equal(row->id.number, 2);
    assert_int_equal(ui_view(&ui)->table.selected, 0);
    /* Show a new cluster snapshot with an extra topic that sorts before the selected one. */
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
    assert_ptr_equal(ui_view(&ui)->ops, &view_topics);
    assert_string_equal(ui_view(&ui)->table.filter, "ORD");
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_int_equal(ui_view(&ui)->table.shown_count, 3);
    keys("/!ORD\n");
    assert_int_equal(ui_view(&ui)->table.shown_count, 2);
    keys("/");
    ui_key(&ui, KEY_CTRL('u'), 24);
    keys("[");
    assert_true(shows("invalid regular expression") && shows("(the filter is invalid)"));
    keys("\n");
    assert_true(shows("filter, at character 1: "));
    keys("/!ORD\ni");
    assert_false(shows("__consumer_offsets"));
    keys(":partitions audit\n:nonsense\n");
    assert_true(shows("unknown command nonsense"));
    keys(":refresh 5\n");
    assert_int_equal(ui.interval_ms, 5000);
    keys("!");
    assert_true(shows("problems only") || screen_columns(screen) < 80);
}

static void test_overview_opens_affected_objects(void **state)
{
    (void)state;
    ui_show(&ui, model);
    struct model_cause causes[MODEL_MAX_CAUSES];
    int count = model_causes(model, causes);
    /* Pressing Enter on a health problem must list the objects that have it, or open its group. */
    for (int i = 0; i < count; i++) {
        keys("\n");
        if (causes[i].group != NULL) {
            assert_ptr_equal(ui_view(&ui)->ops, &view_group);
            assert_string_equal(ui_view(&ui)->scope.group, "workers");
        } else if (causes[i].reason == MODEL_REASON_DISK_FULL) {
            assert_ptr_equal(ui_view(&ui)->ops, &view_log_dirs);
        } else {
            assert_int_equal(ui_view(&ui)->scope.reason, causes[i].reason);
            assert_int_equal(ui_view(&ui)->table.row_count, model->counted[causes[i].reason]);
        }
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

/* The dialog that offers to resume an interrupted change accepts a choice only once it is on
 * screen. A key typed before that dismisses it. */
static void test_interrupted_change_is_offered(void **state)
{
    (void)state;
    setenv("XDG_STATE_HOME", "/nonexistent", 1);
    ui.journal = change_journal_new();
    ui_show(&ui, model);
    offer_resume();
    keys("c");
    assert_true(shows("postponed; use :change continue|undo|forget") && shows("20261123"));
    offer_resume();
    assert_true(shows("r: finish   u: undo   c: forget"));
    keys("c");
    assert_true(shows("20261123-065131-00 is not in the change journal"));
    offer_resume();
    free(dump());
    keys("r");
    assert_true(shows("20261123-065131-00 is not in the change journal"));
    keys(":broker return-leaders 2\n");
    assert_string_equal(ui.action.plan.title, "Restore an even share of leaders to broker 2");
    keys("n");
    change_journal_free(ui.journal);
    keys(":broker evacuate x\n4:broker evacuate\n");
    assert_true(shows("broker evacuate needs BROKER"));
}

static void test_a_read_only_console_changes_nothing(void **state)
{
    (void)state;
    ui.read_only = true;
    ui_show(&ui, model);
    assert_true(shows("read-only"));
    static const char *const tries[] = {"4je",
                                        "2gaevac\n",
                                        "4gj:partition reassign 1,3\n",
                                        ":change undo last\n",
                                        ":change continue x\n",
                                        ":broker evacuate 1\n",
                                        "1e",
                                        "3e",
                                        "5g:group reset latest\n"};
    for (size_t i = 0; i < sizeof tries / sizeof *tries; i++) {
        keys(tries[i]);
        assert_int_equal(ui.action.state, ACTION_CLOSED);
        assert_true(shows("this console is read-only"));
        keys("g");
    }
}

/* Typing `e` (elect) and `y` (confirm) at once must not start an election, because the user has not
 * seen the preview. */
static void test_undrawn_preview_cannot_be_confirmed(void **state)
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
    keys("q"); /* While the dialog is open, q cancels it instead of quitting. */
    assert_false(ui.quit);
    assert_true(shows("nothing was changed"));
    keys("5e");
    assert_true(shows("e does not apply here; press a"));
}

/* If all planned partition changes fit in the dialog, all must be shown, even if the list was
 * scrolled while the window was smaller. */
static void test_all_changes_are_shown_if_they_fit(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2gaevac\n");
    ui.panel.row_top = 1;
    assert_true(shows("orders-0 "));
    assert_true(shows("  __consumer_off"));
}

static void test_oversized_preview_cannot_be_confirmed(void **state)
{
    (void)state;
    /* The name is static because the UI keeps a pointer to it until teardown. */
    static char name[ACTION_TOPIC_BYTES];
    memset(name, 'x', sizeof name - 1);
    name[sizeof name - 1] = '\0';
    struct model *m = model_copy(model);
    model_find_topic(m, "orders")->name = name;
    model_find_partition(m, name, 1)->replicas[2].in_sync = true;
    model_sort(m);
    model_freeze(m);
    ui_show(&ui, m);
    keys("4/part=1\ne");
    assert_int_equal(ui.action.state, ACTION_PREVIEW);
    bool fits = screen_rows(screen) >= 24;
    /* Pretend that the confirmation dialog was displayed before the window became too small. */
    ui.panel.drawn = true;
    assert_true(shows("y: elect") == fits);
    assert_true(shows("Enlarge the window, or press Esc.") == !fits);
    assert_true(ui.panel.drawn == fits);
    keys("y");
    assert_int_equal(ui.action.state, fits ? ACTION_CHECKING : ACTION_CLOSED);
    model_unref(m);
}

static void test_background_result_appears_in_message_line(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("4je");
    assert_true(shows("y: elect"));
    keys("y");
    /* After the user confirms, the console waits for newer metadata before it sends ElectLeaders.
     * Deliver that metadata. */
    ui_show(&ui, model);
    assert_int_equal(ui.action.state, ACTION_READY);
    action_sent(&ui.action);
    ui_key(&ui, KEY_CODE_ESCAPE, 24);
    assert_false(shows("nothing was changed"));
    keys("e");
    assert_true(shows("still running: Elect the preferred leader of orders-1"));
    ui_deliver_response(&ui, &(struct action_response){.why = ""});
    /* A key pressed right after the election completes must not clear its result message. */
    keys("j");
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

static void test_a_large_link_matrix_follows_the_cursor(void **state)
{
    (void)state;
    enum { NODES = 200 };
    struct model *m = model_copy(model);
    m->link_report_count = NODES;
    m->link_reports = fields_new(&m->arena, &link_report_fields, NODES);
    for (int from = 0; from < NODES; from++) {
        struct model_link *links = fields_new(&m->arena, &link_fields, NODES);
        m->link_reports[from] = (struct link_report){
            .node = from, .state = LINKS_READ, .working = links, .working_count = NODES};
        for (int to = 0; to < NODES; to++) {
            links[to] = (struct model_link){
                .from = from, .to = to, .is_controller = true, .state = LINK_OK, .address = "h:1"};
        }
    }
    model_freeze(m);
    ui_show(&ui, m);
    keys(":links\n");
    assert_true(shows("ctl 0") && !shows("ctl 199"));
    keys("G");
    assert_true(shows("ctl 199") && !shows("ctl 0"));
    model_unref(m);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_progress_names_the_topic, start, stop),
        cmocka_unit_test_setup_teardown(test_golden, start, stop),
        cmocka_unit_test_setup_teardown(test_a_large_link_matrix_follows_the_cursor, start, stop),
        cmocka_unit_test_setup_teardown(test_request_rate_is_shown, start, stop),
        cmocka_unit_test_setup_teardown(test_the_newest_rate_is_shown, start, stop),
        cmocka_unit_test_setup_teardown(test_a_sort_mark_leaves_the_title_whole, start, stop),
        cmocka_unit_test_setup_teardown(test_amounts_are_sorted_from_the_largest, start, stop),
        cmocka_unit_test_setup_teardown(test_advice_is_not_truncated, start, stop),
        cmocka_unit_test_setup_teardown(test_events_need_two_snapshots, start, stop),
        cmocka_unit_test_setup_teardown(test_playback, start, stop),
        cmocka_unit_test_setup_teardown(test_bell_rings_when_health_degrades, start, stop),
        cmocka_unit_test_setup_teardown(test_unreachable_cluster_is_not_shown_healthy, start, stop),
        cmocka_unit_test_setup_teardown(test_cursor_stays_on_its_object, start, stop),
        cmocka_unit_test_setup_teardown(test_filter_and_back, start, stop),
        cmocka_unit_test_setup_teardown(test_overview_opens_affected_objects, start, stop),
        cmocka_unit_test_setup_teardown(test_interrupted_change_is_offered, start, stop),
        cmocka_unit_test_setup_teardown(test_a_read_only_console_changes_nothing, start, stop),
        cmocka_unit_test_setup_teardown(test_undrawn_preview_cannot_be_confirmed, start, stop),
        cmocka_unit_test_setup_teardown(test_all_changes_are_shown_if_they_fit, start, stop),
        cmocka_unit_test_setup_teardown(test_oversized_preview_cannot_be_confirmed, start, stop),
        cmocka_unit_test_setup_teardown(test_background_result_appears_in_message_line, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_no_hostile_name_reaches_the_screen, start, stop),
    };
    const struct CMUnitTest small[] = {
        cmocka_unit_test_setup_teardown(test_too_small, start, stop),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? cmocka_run_group_tests_name(name, small, NULL, NULL)
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
