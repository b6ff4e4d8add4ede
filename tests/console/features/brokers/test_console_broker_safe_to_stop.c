/* Tests the assessment of whether a broker is safe to stop, and how the views present unresponsive
 * brokers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/health/blocked_writes.h"
#include "console/core/health/voters.h"
#include "console/core/model/derive.h"
#include "console/core/prediction/outage.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/term/screen.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

static void test_impact_of_stopping_a_broker(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    model_freeze(draft);
    assert_int_equal(model_find_broker(draft, 1)->stop.unwritable, 0);
    assert_int_equal(model_find_broker(draft, 2)->stop.unwritable, 1);
    assert_int_equal(model_find_broker(draft, 3)->stop.unwritable, 1);
    assert_int_equal(model_find_broker(draft, 2)->stop.offline, 0);
    assert_int_equal(model_find_broker(draft, 2)->stop.unknown, 0);

    struct model *worse = model_copy(draft);
    model_unref(draft);
    /* Remove broker 2 from the ISR. */
    model_find_topic(worse, "orders")->partitions[1].replicas[0].in_sync = false;
    model_freeze(worse);
    assert_int_equal(model_find_broker(worse, 3)->stop.offline, 1);
    assert_int_equal(model_find_broker(worse, 3)->stop.unwritable, 0);

    struct model *unknown = model_copy(worse);
    model_unref(worse);
    model_find_topic(unknown, "orders")->min_insync = MODEL_UNKNOWN;
    model_freeze(unknown);
    assert_true(model_find_broker(unknown, 1)->stop.unknown > 0);
    model_unref(unknown);
}

static void test_hidden_partitions_make_a_restart_uncertain(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    struct model_broker *b = model_find_broker(draft, 1);
    struct model_dir dir = {.replicas = b->replicas};
    b->dirs = &dir;
    b->dir_count = 1;
    draft->security.restricted = true;
    assert_int_equal(outage_judge_broker(draft, b).safety, OUTAGE_SAFE);
    dir.replicas++;
    assert_int_equal(outage_judge_broker(draft, b).safety, OUTAGE_UNKNOWN);
    model_unref(draft);
    model_unref(m);
}

/* One of three voters may stop only while the other two are alive. */
static void test_impact_of_stopping_a_voter(void **state)
{
    (void)state;
    const struct model *three = fixture_model();
    assert_int_equal(model_count_voters(three).all, 3);
    for (int id = 1; id <= 3; id++) {
        assert_false(model_find_broker(three, id)->stop.loses_quorum);
    }
    struct model *two = model_copy(three);
    model_unref(three);
    two->quorum.nodes[2].last_fetch_ms = FIXTURE_NOW_MS - 10001;
    model_freeze(two);
    assert_true(model_find_broker(two, 1)->stop.loses_quorum);
    assert_true(model_find_broker(two, 2)->stop.loses_quorum);
    /* Voter 3 is already unresponsive, so stopping it changes nothing. */
    assert_false(model_find_broker(two, 3)->stop.loses_quorum);
    /* With dedicated controllers (ids above 100), stopping a broker does not affect the quorum. */
    struct model *dedicated = model_copy(two);
    model_unref(two);
    for (int i = 0; i < 3; i++) {
        dedicated->quorum.nodes[i].node += 100;
    }
    dedicated->quorum.leader += 100;
    model_freeze(dedicated);
    assert_false(model_find_broker(dedicated, 2)->stop.loses_quorum);
    model_unref(dedicated);
}

/* Without a quorum, dead brokers stay in the ISR. They must not count as available replicas. */
static void test_unresponsive_brokers_do_not_count(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    assert_int_equal(model_find_broker(draft, 1)->stop.offline, 0);
    model_find_broker(draft, 2)->unresponsive_since_ms = FIXTURE_NOW_MS - 1000;
    model_find_broker(draft, 3)->unresponsive_since_ms = FIXTURE_NOW_MS - 1000;
    model_freeze(draft);
    assert_true(model_find_broker(draft, 1)->stop.offline > 0);
    assert_true(model_find_broker(draft, 1)->stop.loses_quorum);
    /* Voter 2 has fetched recently, so it may be the one that still gives voter 1 a majority. */
    assert_true(model_find_broker(draft, 2)->stop.loses_quorum);
    model_unref(draft);
}

static void test_whether_a_broker_may_be_restarted(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->brokers[0].alive = false;
    m->brokers[0].fenced = true;
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("2");
    /* The fenced node may be dead although it fetched recently, so the other voters must stay up.
     */
    assert_true(shows("no: quorum"));
    assert_false(shows("  yes")); /* A broker that is down has no verdict. */
    ui_show(&ui, model);
    assert_true(shows("no: 1 at min"));
}

static void test_what_if_for_marked_brokers_or_a_rack(void **state)
{
    (void)state;
    ui_show(&ui, model);
    keys("2jawhat\n");
    assert_true(shows("Not safe if node 2 fails"));
    assert_true(shows("under-min-isr"));
    keys("2g  awhat\n");
    assert_true(shows("Not safe if nodes 1,2 fail"));
    keys(":cluster what-if --rack a\n");
    assert_true(shows("if node 1 fails"));
    keys(":cluster what-if --rack c\n");
    assert_true(shows("the racks are a, b"));
}

static void test_unresponsive_broker_is_not_up(void **state)
{
    (void)state;
    if (screen_columns(screen) < 80) {
        return;
    }
    struct model *m = model_copy(model);
    m->brokers[0].unresponsive_since_ms = m->taken_ms - 12000;
    m->brokers[1].unresponsive_since_ms = m->taken_ms - 12000;
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("2");
    assert_true(shows("no answer "));
    assert_false(shows("  up ") || shows(" disk full "));
    assert_true(shows("no reply for 12s"));
    assert_false(shows("  yes"));
    keys("1");
    assert_true(shows("not responding"));
}

static void test_unresponsive_leader_is_not_ok(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->brokers[0].unresponsive_since_ms = m->taken_ms - 12000;
    model_freeze(m);
    ui_show(&ui, model);
    keys("4/offsets\n");
    assert_true(shows(" ok") || screen_columns(screen) < 80);
    ui_show(&ui, m);
    model_unref(m);
    assert_true(shows("leader silent") || screen_columns(screen) < 80);
    keys("!");
    /* The problems-only filter (!) must show the partition whose leader is unresponsive. */
    assert_true(shows(" 1 of "));
}

static void test_partitions_on_full_disks_are_not_ok(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    FOR_EACH_MUTABLE(b, m->brokers, m->broker_count) {
        b->reports_statistics = true;
        broker_status_set(m, b)->reported_blocked_dirs = UINT64_MAX;
    }
    blocked_writes_update(m);
    m->taken_ms += BLOCKED_HANDOVER_MS;
    blocked_writes_update(m);
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("4/offsets\n");
    assert_true(shows("unwritable") || screen_columns(screen) < 80);
    keys("!");
    assert_false(shows(" 0 of "));
    keys("3");
    assert_true(shows("unwritable") || screen_columns(screen) < 80);
}

static void test_unresponsive_coordinator_makes_group_stale(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    struct model_group *g = &m->groups[1];
    assert_string_equal(g->group, "workers");
    g->progress = MODEL_KEEPS_UP;
    g->member_count = 0; /* The offline partition would block its members. */
    for (int i = 0; i < g->offset_count; i++) {
        g->offsets[i].member = -1;
        g->offsets[i].commit_ms = m->taken_ms; /* Without commits, the group would be idle. */
        g->offsets[i].commit_interval_ms = 5000;
    }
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
    assert_true(shows("40 (53s ago)"));
    assert_false(shows(" ok\n"));
    keys("G\n");
    assert_true(shows("data is 53s old"));
    model_unref(later);
    model_unref(m);
}

/* Before ListGroups has returned, the groups screen must say so rather than suggest that there are
 * no groups. */
static void test_unread_list_is_not_shown_empty(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    m->group_count = 0;
    m->parts[MODEL_GROUPS] = (struct model_part){.state = MODEL_UNREAD};
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("5");
    assert_true(shows("(not loaded yet)"));
    assert_false(shows("(nothing to show)"));
}

/* The problem filter must not hide a cluster whose health is unknown. */
static void test_unknown_health_is_a_problem(void **state)
{
    (void)state;
    struct view_context x = {.name = "prod", .health = MODEL_HEALTH_UNKNOWN, .age_ms = 1000};
    struct row row = {.item = &x};
    assert_true(view_contexts.has_problem(&row));
    x.health = MODEL_HEALTH_OK;
    assert_false(view_contexts.has_problem(&row));
    x.unreachable = true;
    assert_true(view_contexts.has_problem(&row));
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hidden_partitions_make_a_restart_uncertain),
        cmocka_unit_test(test_impact_of_stopping_a_broker),
        cmocka_unit_test(test_impact_of_stopping_a_voter),
        cmocka_unit_test(test_unresponsive_brokers_do_not_count),
        cmocka_unit_test_setup_teardown(test_whether_a_broker_may_be_restarted, start, stop),
        cmocka_unit_test_setup_teardown(test_what_if_for_marked_brokers_or_a_rack, start, stop),
        cmocka_unit_test_setup_teardown(test_unresponsive_broker_is_not_up, start, stop),
        cmocka_unit_test_setup_teardown(test_unresponsive_leader_is_not_ok, start, stop),
        cmocka_unit_test_setup_teardown(test_partitions_on_full_disks_are_not_ok, start, stop),
        cmocka_unit_test_setup_teardown(test_unresponsive_coordinator_makes_group_stale, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_unread_list_is_not_shown_empty, start, stop),
        cmocka_unit_test(test_unknown_health_is_a_problem),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? 0
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
