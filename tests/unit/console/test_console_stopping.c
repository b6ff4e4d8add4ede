/* Whether a broker may be stopped: what follows from the model, and what its screen says. And what
 * the others say of one that does not answer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/term/screen.h"
#include "tests/unit/console/drawing.h"
#include "tests/unit/console/fixture.h"

static void test_what_stopping_a_broker_would_do(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    model_freeze(draft);
    assert_int_equal(model_find_broker(draft, 1)->stop_under_min_isr, 0);
    assert_int_equal(model_find_broker(draft, 2)->stop_under_min_isr, 1);
    assert_int_equal(model_find_broker(draft, 3)->stop_under_min_isr, 1);
    assert_int_equal(model_find_broker(draft, 2)->stop_offline, 0);
    assert_true(model_find_broker(draft, 2)->stop_known);

    struct model *worse = model_copy(draft);
    model_unref(draft);
    model_find_topic(worse, "orders")->partitions[1].replicas[0].in_sync = false; /* 2 */
    model_freeze(worse);
    assert_int_equal(model_find_broker(worse, 3)->stop_offline, 1);
    assert_int_equal(model_find_broker(worse, 3)->stop_under_min_isr, 0);

    struct model *unknown = model_copy(worse);
    model_unref(worse);
    model_find_topic(unknown, "orders")->min_insync = MODEL_UNKNOWN;
    model_freeze(unknown);
    assert_false(model_find_broker(unknown, 1)->stop_known);
    model_unref(unknown);
}

/* One of three may go, where the others are heard. */
static void test_what_stopping_a_voter_would_do(void **state)
{
    (void)state;
    const struct model *three = fixture_model();
    assert_int_equal(model_count_voters(three).all, 3);
    for (int id = 1; id <= 3; id++) {
        assert_false(model_find_broker(three, id)->stop_no_quorum);
    }
    struct model *two = model_copy(three);
    model_unref(three);
    two->quorum.nodes[2].last_fetch_ms = FIXTURE_NOW_MS - 10001;
    model_freeze(two);
    assert_true(model_find_broker(two, 1)->stop_no_quorum);
    assert_true(model_find_broker(two, 2)->stop_no_quorum);
    assert_false(model_find_broker(two, 3)->stop_no_quorum); /* it is no help as it is */
    struct model *elsewhere = model_copy(two);               /* its controllers are no brokers */
    model_unref(two);
    for (int i = 0; i < 3; i++) {
        elsewhere->quorum.nodes[i].node += 100;
    }
    elsewhere->quorum.leader += 100;
    model_freeze(elsewhere);
    assert_false(model_find_broker(elsewhere, 2)->stop_no_quorum);
    model_unref(elsewhere);
}

/* The cluster has not noticed, as it does not without a quorum. */
static void test_who_does_not_answer_is_no_help(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    assert_int_equal(model_find_broker(draft, 1)->stop_offline, 0);
    model_find_broker(draft, 2)->silent_ms = FIXTURE_NOW_MS - 1000;
    model_find_broker(draft, 3)->silent_ms = FIXTURE_NOW_MS - 1000;
    model_freeze(draft);
    assert_true(model_find_broker(draft, 1)->stop_offline > 0);
    assert_true(model_find_broker(draft, 1)->stop_no_quorum);
    assert_false(model_find_broker(draft, 2)->stop_no_quorum);
    model_unref(draft);
}

static void test_whether_a_broker_may_be_restarted(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->brokers[0].alive = false;
    m->brokers[0].fenced = true; /* and harms nobody by being started again */
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("2");
    assert_true(shows("no: 1 at min")); /* 1 is no minimum: it counts */
    assert_true(shows("  yes"));
}

static void test_a_broker_that_does_not_answer_is_not_up(void **state)
{
    (void)state;
    if (screen_columns(screen) < 80) {
        return;
    }
    struct model *m = model_copy(model);
    m->brokers[0].silent_ms = m->taken_ms - 12000;
    m->brokers[1].silent_ms = m->taken_ms - 12000;
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("2");
    assert_true(shows("no answer "));
    assert_false(shows("  up"));
    assert_true(shows("silent 12s"));
    assert_false(shows("  yes"));
    keys("1");
    assert_true(shows("brokers 1, 2 silent"));
}

static void test_a_leader_that_does_not_answer_is_not_ok(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->brokers[0].silent_ms = m->taken_ms - 12000;
    model_freeze(m);
    ui_show(&ui, model);
    keys("4/offsets\n");
    assert_true(shows(" ok") || screen_columns(screen) < 80);
    ui_show(&ui, m);
    model_unref(m);
    assert_true(shows("leader silent") || screen_columns(screen) < 80);
    keys("!");
    assert_true(shows(" 1 of ")); /* it is something wrong */
}

static void test_a_group_whose_coordinator_is_silent_is_old(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    struct model_group *g = &m->groups[1];
    assert_string_equal(g->group, "workers");
    g->progress = MODEL_KEEPS_UP;
    g->offsets_read_ms = m->taken_ms;
    model_freeze(m);
    ui_show(&ui, m);
    keys("5");
    assert_true(shows(" ok"));
    assert_false(shows("@"));
    struct model *later = model_copy(m);
    later->taken_ms += 53000;
    model_freeze(later);
    ui_show(&ui, later);
    assert_true(shows("40@53s"));
    assert_false(shows(" ok\n"));
    keys("G\n");
    assert_true(shows("this is how it was 53s ago"));
    model_unref(later);
    model_unref(m);
}

/* The first snapshot tells of brokers and topics alone. */
static void test_what_was_not_read_is_not_nothing(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->group_count = 0;
    m->parts[MODEL_GROUPS] = (struct model_part){.state = MODEL_UNREAD};
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("5");
    assert_true(shows("(not read yet)"));
    assert_false(shows("(nothing to show)"));
}

/* Nobody looks there again for what is left out with all that is well. */
static void test_a_cluster_that_cannot_be_judged_is_not_well(void **state)
{
    (void)state;
    struct view_context x = {.name = "prod", .verdict = MODEL_VERDICT_UNKNOWN, .age_ms = 1000};
    struct row row = {.item = &x};
    assert_true(view_contexts.wrong(&row));
    x.verdict = MODEL_VERDICT_OK;
    assert_false(view_contexts.wrong(&row));
    x.silent = true;
    assert_true(view_contexts.wrong(&row));
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_stopping_a_broker_would_do),
        cmocka_unit_test(test_what_stopping_a_voter_would_do),
        cmocka_unit_test(test_who_does_not_answer_is_no_help),
        cmocka_unit_test_setup_teardown(test_whether_a_broker_may_be_restarted, start, stop),
        cmocka_unit_test_setup_teardown(test_a_broker_that_does_not_answer_is_not_up, start, stop),
        cmocka_unit_test_setup_teardown(test_a_leader_that_does_not_answer_is_not_ok, start, stop),
        cmocka_unit_test_setup_teardown(test_a_group_whose_coordinator_is_silent_is_old, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_what_was_not_read_is_not_nothing, start, stop),
        cmocka_unit_test(test_a_cluster_that_cannot_be_judged_is_not_well),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? 0
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

int main(void)
{
    return drawing_run(run);
}
