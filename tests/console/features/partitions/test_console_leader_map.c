/* Tests the leader map on hand-built clusters, in every locale and window size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/links.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/partitions/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

/* Each broker follows each other broker on two partitions. */
static struct model *new_cluster(int brokers)
{
    struct model *m = model_new();
    m->taken_ms = FIXTURE_NOW_MS;
    m->cluster_id = "map";
    m->quorum.leader = 1;
    FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
        *part = (struct model_part){MODEL_READ, .read_ms = FIXTURE_NOW_MS};
    }
    struct model_broker *b = model_set_brokers(m, brokers);
    for (int i = 0; i < brokers; i++) {
        b[i].id = i + 1;
        b[i].host = "localhost";
        b[i].alive = true;
    }
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "orders";
    struct model_partition *p = model_set_partitions(m, t, brokers * (brokers - 1));
    for (int i = 0; i < t->partition_count; i++) {
        struct model_replica *r = model_set_replicas(m, &p[i], 3);
        p[i].partition = i;
        p[i].leader = i % brokers + 1;
        p[i].rate_milli = p[i].bytes_in_per_s = 1024;
        for (int j = 0; j < 3; j++) {
            r[j].broker = (i + (j == 0 ? 0 : 1 + (i / brokers + j) % (brokers - 1))) % brokers + 1;
            r[j].in_sync = true;
            r[j].end_offset = 5000;
            r[j].sampled_ms = FIXTURE_NOW_MS;
        }
    }
    return m;
}

static struct model_replica *find_replica(struct model *m, int32_t leader, int32_t follower)
{
    const struct model_partition *p =
        ARRAY_FIND(it, m->topics->partitions, m->topics->partition_count,
                   it->leader == leader && model_find_replica(it, follower) != NULL);
    return model_find_replica(p, follower);
}

static void make_slow(struct model *m, int32_t leader, int32_t follower, int64_t lag_ms)
{
    struct model_replica *r = find_replica(m, leader, follower);
    r->is_slow = true;
    r->end_offset -= 3812;
    model_set_replica_progress(m, r)->lag_ms = lag_ms;
}

static void show(struct model *m)
{
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    keys("6");
}

static void expect_cursor(int key, const char *name)
{
    free(dump());
    if (key != 0) {
        ui_key(&ui, key, screen_rows(screen));
    }
    assert_string_equal(table_selected(&ui_view(&ui)->table)->id.name, name);
}

static void test_a_slow_link_is_one_cell(UNUSED void **state)
{
    struct model *m = new_cluster(5);
    make_slow(m, 3, 4, 17000);
    show(m);
    assert_true(shows("17s!") && shows("Broker 4 lags behind leader 3"));
    check("leaders");
    keys("!");
    assert_int_equal(ui_view(&ui)->table.shown_count, 1);
    keys("\n");
    assert_int_equal(ui_view(&ui)->table.row_count, 2);
    FOR_EACH(row, ui_view(&ui)->table.rows, 2) {
        const struct model_partition *p = row->item;
        assert_true(p->leader == 3 && model_find_replica(p, 4) != NULL);
    }
    keys("-m");
    assert_int_equal(ui.action.plan.change_count, 2);
    FOR_EACH(row, ui.action.plan.rows, 2) {
        assert_true(row->before == 3 && row->after != 4);
    }
    keys("\033L");
    assert_string_equal(ui.action.plan.title, "Evacuate the leaders of broker 3");
    keys("\033=");
    assert_non_null(strstr(ui.action.plan.title, "traffic"));
}

static void test_the_cursor_starts_on_the_worst_cell_and_stays(UNUSED void **state)
{
    for (int64_t lag_ms = 9000; lag_ms > 0; lag_ms -= 7000) {
        struct model *m = new_cluster(5);
        make_slow(m, 1, 5, 5000);
        make_slow(m, 3, 4, lag_ms);
        show(m);
        expect_cursor(0, "leader 3, follower 4");
    }
    expect_cursor(KEY_CODE_LEFT, "leader 3, follower 2");
    expect_cursor(KEY_CODE_UP, "leader 1, follower 2");
    expect_cursor(KEY_CODE_LEFT, "leader 1");
    expect_cursor(KEY_CODE_LEFT, "leader 1");
    expect_cursor('G', "leader 5");
    expect_cursor(KEY_CODE_RIGHT, "leader 5, follower 1");
    view_stack_push(&ui, &(struct view_target){&view_leaders, .broker = 3});
    expect_cursor(0, "leader 3, follower 4");
    view_stack_push(&ui, &(struct view_target){&view_leaders, .broker = 2});
    expect_cursor(0, "leader 2");
}

static void test_unknown_lag_and_copying_are_no_problems(UNUSED void **state)
{
    struct model *m = new_cluster(3);
    find_replica(m, 1, 2)->end_offset = MODEL_UNKNOWN;
    find_replica(m, 2, 1)->in_sync = false;
    find_replica(m, 2, 1)->adding = true;
    show(m);
    assert_true(shows("Broker 1 copies new replicas"));
    keys("/leader=1 follower=2\n");
    assert_true(shows("Broker 2 follows leader 1"));
    keys("\033!");
    assert_true(shows("(no problems)"));
}

static void test_idle_topics_are_counted(UNUSED void **state)
{
    struct model *m = new_cluster(4);
    show(m);
    m->topics->is_idle = true; /* Freezing a hand-built snapshot clears this flag. */
    view_reload(ui_view(&ui));
    FOR_EACH(row, ui_view(&ui)->table.rows, 16) {
        const struct pair_totals *t = row->item;
        assert_int_equal(t->partitions, t->pair.follower == MODEL_NO_BROKER ? 3 : 2);
        assert_true(t->bytes_in.number == 0 && t->lag_ms.number == 0);
    }
    keys("\n");
    assert_int_equal(ui_view(&ui)->table.row_count, 3);
}

static void test_the_problems_of_100_brokers_are_on_the_first_page(UNUSED void **state)
{
    static struct model_link cut = {
        71, 55, .is_broken = true, .state = LINK_REFUSED, .address = "h:1", .message = "refused"};
    struct model *m = new_cluster(100);
    for (int32_t leader = 1; leader < 60; leader++) {
        make_slow(m, leader, 64, 3000);
    }
    make_slow(m, 93, 87, 17000);
    find_replica(m, 77, 99)->in_sync = false;
    m->topics->partitions[80].bytes_in_per_s = 400 << 10;
    m->broken_links_digest = 1;
    m->link_report_count = 1;
    m->link_reports = fields_new(&m->arena, &link_report_fields, 1);
    *m->link_reports = (struct link_report){71, LINKS_READ, .problems = &cut, .problem_count = 1};
    show(m);
    expect_cursor(0, "leader 55, follower 71");
    assert_true(shows("cut!"));
    if (screen_columns(screen) >= 80) {
        assert_true(shows("17s!") && shows(" 3s!") && shows("1 out!") && shows("498"));
        check("leaders-100");
    }
    expect_cursor('G', "leader 100, follower 71");
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_idle_topics_are_counted, start, stop),
        cmocka_unit_test_setup_teardown(test_a_slow_link_is_one_cell, start, stop),
        cmocka_unit_test_setup_teardown(test_the_cursor_starts_on_the_worst_cell_and_stays, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_unknown_lag_and_copying_are_no_problems, start, stop),
        cmocka_unit_test_setup_teardown(test_the_problems_of_100_brokers_are_on_the_first_page,
                                        start, stop),
    };
    return screen_rows(screen) < UI_MIN_ROWS ? 0
                                             : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
