/* Tests the overview with long names and more problems than its health panel can show. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/series.h"
#include "console/core/health/group_judge.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_diagnosis.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/text/causes.h"
#include "console/core/views/short_names.h"
#include "console/features/overview/overview_internal.h"
#include "console/features/partitions/screens.h"
#include "console/features/records/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

enum { GROUPS = 8 };

static void show(struct model *draft)
{
    model_freeze(draft);
    ui_show(&ui, draft);
    model_unref(draft);
}

static int count_in_screen(const char *word)
{
    int count = 0;
    char *text = dump();
    for (const char *at = text; (at = strstr(at, word)) != NULL; at++) {
        count++;
    }
    free(text);
    return count;
}

static struct model *with_stalled_groups(void)
{
    struct model *m = model_copy(model);
    struct model_group workers = *model_find_group(m, "workers");
    workers.offsets_read_ms = workers.members_read_ms = FIXTURE_NOW_MS;
    workers.diagnosis = NULL; /* The copies must not share one. */
    workers.offset_count = 1; /* The fixture's outage would explain a stall on the others. */
    workers.progress = workers.offsets[0].progress = MODEL_STALLED;
    struct model_group *groups = model_set_groups(m, GROUPS);
    for (int i = 0; i < GROUPS; i++) {
        groups[i] = workers;
        groups[i].group =
            arena_printf(&m->arena, "prod.eu-central-1.commerce.checkout.service-%d", i);
    }
    return m;
}

static void test_problems_stay_while_notices_scroll(void **state)
{
    (void)state;
    struct model_cause causes[MODEL_MAX_CAUSES];
    show(with_stalled_groups());
    int count = model_causes(ui.model, causes);
    int notices = 0;
    for (int i = 0; i < count; i++) {
        notices += causes[i].severity == MODEL_HEALTH_OK;
    }
    assert_true(notices >= GROUPS && notices < count);
    for (int selected = 0; selected < count; selected++) {
        char note[TEXT_MAX] = "";
        for (int i = 0; i < count - notices; i++) {
            assert_true(shows(causes[i].what));
        }
        assert_true(causes[selected].cause_distance > 0 ||
                    shows(strrchr(causes[selected].remedy, ' ')));
        int omitted = notices - count_in_screen(" notice  ");
        text_add(note, " %d notice%s not shown", omitted, omitted == 1 ? "" : "s");
        assert_true(omitted == 0 ? !shows("not shown") : shows(note));
        keys("j");
    }
}

static void test_a_notice_takes_one_row_and_keeps_the_end_of_its_name(void **state)
{
    (void)state;
    show(with_stalled_groups());
    keys("/service\n");
    assert_true(shows("service-0 is stalled: "));
    assert_true(shows("service-2 is stalled: "));
    assert_true(shows("1 critical")); /* The filter hides it. */
}

static void test_only_a_hot_partition_has_a_line(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    struct client_partition written = {
        .topic = "orders", .partition = 1, .rates.milli[CLIENT_RECORDS_IN] = 85000};
    struct model_client clients[] = {{.user = "node",
                                      .host = "h",
                                      .client_id = "fetcher",
                                      .kind = CLIENT_NODE,
                                      .rates.milli[CLIENT_BYTES_OUT] = 9000000},
                                     {.user = "alice",
                                      .host = "h",
                                      .client_id = "crawler",
                                      .rates.milli[CLIENT_BYTES_IN] = 2048000,
                                      .partitions = &written,
                                      .partition_count = 1}};
    clients_name(&m->arena, &clients[0]);
    clients_name(&m->arena, &clients[1]);
    m->clients =
        clients_copy(&m->arena, &(struct model_clients){.items = clients, .count = 2}, 2, 1);
    model_find_partition(m, "__consumer_offsets", 0)->rate_milli = 900000;
    model_find_partition(m, "orders", 0)->rate_milli = 10000;
    model_find_partition(m, "orders", 1)->rate_milli = 90000;
    model_find_topic(m, "orders")->partition_count = 2; /* The others are not all online. */
    show(m);
    keys("/'is hot'\n");
    assert_true(shows("orders-1 is hot: 90% of its topic"));
    assert_true(shows("from crawler"));
    keys("\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_partition);
    assert_string_equal(ui_view(&ui)->scope.topic, "orders");
    assert_int_equal(ui_view(&ui)->scope.partition, 1);
    m = model_copy(ui.model);
    model_find_partition(m, "orders", 0)->rate_milli = 40000;
    show(m);
    keys("1");
    assert_false(shows("orders-1 is hot"));
}

static void test_the_remedy_key_shows_the_records_of_a_stuck_group(UNUSED void **state)
{
    show(with_stalled_groups());
    keys("/service-3\n");
    assert_true(shows("* records"));
    keys("*");
    assert_ptr_equal(ui_view(&ui)->ops, &view_messages);
    keys("1/controller\nG*");
    assert_true(shows("the row is not a problem"));
}

static void test_the_records_of_one_stalled_partition_point_to_the_others(UNUSED void **state)
{
    struct model *m = with_stalled_groups();
    m->group_count = 1;
    m->groups->group = "shipping";
    show(model_copy(m));
    keys("/shipping\n*");
    assert_true(shows("Group shipping is at"));
    assert_false(shows("other stalled"));
    m->groups->offset_count = 2;
    m->groups->offsets[1].progress = MODEL_STALLED;
    show(m);
    assert_true(shows("The bad record may be in 1 other stalled partition: see :group shipping"));
    keys(":group shipping\n");
    assert_string_equal(ui_view(&ui)->ops->name, "group");
}

static void test_the_cursor_passes_the_handover_where_it_is_drawn(UNUSED void **state)
{
    static struct shared_object audit = {ACL_GROUP, .group = "audit"};
    static struct shared_entry note = {.id = "1",
                                       .kind = SHARED_NOTE,
                                       .author = {"User:ann", "h", "ann", FIXTURE_NOW_MS},
                                       .editor = {"User:ann", "h", "ann", FIXTURE_NOW_MS},
                                       .summary = "text",
                                       .objects = &audit,
                                       .object_count = 1};
    struct model_cause causes[MODEL_MAX_CAUSES];
    struct model *m = with_stalled_groups();
    m->shared = arena_alloc(&m->arena, sizeof *m->shared);
    *m->shared = (struct shared_entries){
        .is_read = true, .principal = "User:bob", .items = &note, .count = 1};
    show(m);
    int count = model_causes(ui.model, causes);
    keys("g");
    FOR_EACH(c, causes, count) {
        keys(c->severity != MODEL_HEALTH_OK ? "j" : "");
    }
    keys("\n");
    assert_string_equal(ui_view(&ui)->ops->name, "handover");
}

static void test_a_muted_group_is_not_told_to_be_muted(UNUSED void **state)
{
    struct model_group g = {.group = "legacy", .progress = MODEL_STOPPED};
    struct group_diagnosis idle = group_diagnosis_new(GROUP_CAUSE_IDLE);
    struct group_explanation text;
    g.diagnosis = &idle;
    for (int muted = 0; muted < 2; muted++) {
        g.muted = muted;
        group_diagnosis_explain(&g, &text);
        assert_int_equal(strstr(text.remedy, "group mute") == NULL, muted);
    }
}

static void test_counts_in_sentences_have_separators(void **state)
{
    (void)state;
    struct model *m = with_stalled_groups();
    struct model_cause cause;
    m->groups[0].in_outage = false;
    m->groups[0].offsets[0].lag = 152769;
    m->groups[0].offsets[0].committed = 1000;
    m->groups[0].offsets[0].member = -1;
    group_judge_all(m);
    assert_true(model_group_cause(&m->groups[0], &cause));
    assert_string_equal(cause.symptoms, "orders-0 at offset 1000, lag 152,769");
    model_find_partition(m, "orders", 0)->rate_milli = 1234000;
    show(m);
    keys("4/^orders-0\ng\n");
    assert_true(shows("1,234 records/s"));
}

static void test_a_title_loses_the_shared_prefix_of_its_name(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"Replicas of prod.eu-central-1.commerce.order-placed.v2-1", "Replicas of ",
         "order-placed.v2-1"},
        {"Group prod.eu-central-1.commerce.checkout.service-3, problems only", "Group ",
         "service-3, problems only"},
        {"Transaction prod.eu-central-1.commerce.checkout.payments", "Transaction ",
         "checkout.payments"}};
    struct model *m = with_stalled_groups();
    model_find_topic(m, "orders")->name = "prod.eu-central-1.commerce.order-placed.v2";
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char title[TEXT_MAX];
        char expected[TEXT_MAX] = "";
        text_add(expected, "%s%s%s", cases[i][1], glyph(GLYPH_ELLIPSIS), cases[i][2]);
        assert_string_equal(short_names_title(m, cases[i][0], 34, title), expected);
        assert_string_equal(short_names_title(m, cases[i][0], 80, title), cases[i][0]);
    }
    model_unref(m);
}

enum { MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS };

/* Three hours of steady traffic, with ten seconds of high latency and a crash an hour ago. */
static struct model *with_series(bool is_barnabas)
{
    struct model *m = model_copy(model);
    struct series *s = arena_alloc(&m->arena, sizeof *s);
    series_init(s, FIXTURE_NOW_MS - 3 * HOUR_MS);
    series_record(s, FIXTURE_NOW_MS - HOUR_MS - 10000, (int64_t[SERIES_KINDS]){450000, 5000});
    series_record(s, FIXTURE_NOW_MS - HOUR_MS, (int64_t[SERIES_KINDS]){450000, 4000000});
    series_record(s, FIXTURE_NOW_MS, (int64_t[SERIES_KINDS]){450000, 5000});
    m->series = s;
    m->brokers[0].reports_statistics = is_barnabas;
    m->events = arena_alloc(&m->arena, sizeof *m->events);
    m->events[0] = (struct model_event){FIXTURE_NOW_MS - HOUR_MS, MODEL_HEALTH_WARNING,
                                        .object = "broker 2", .what = "crashed; 9 leaders moved"};
    m->event_count = 1;
    return m;
}

static void test_the_chart_shows_the_latency_of_an_hour_ago(UNUSED void **state)
{
    show(with_series(true));
    keys("/quorum\n"); /* It hides the fixture's problems, which leave no room for the strip. */
    assert_true(shows("Records/s  450") && shows("  5.0 ms") && shows("f enlarge") &&
                shows("< > 15 min"));
    assert_false(shows(" broker 2 crashed "));
    keys("ff");
    assert_true(shows("Produce latency, p99  5.0 ms") && !shows("4.0 s"));
    keys("<");
    assert_true(shows("5.0 s")); /* The top of the axis. */
    assert_true(shows("peak 4.0 s, ") && shows(" broker 2 crashed "));
    keys("<<<");
    assert_true(shows("< > 24 h") && shows("4.0 s"));
    keys(">>>>");
    assert_false(shows("press <"));
    keys(">");
    assert_true(shows("press <"));
    keys("\033\033"); /* The first clears the filter. */
    assert_false(overview_state(ui_view(&ui))->is_enlarged);
}

static void test_problems_do_not_displace_a_chosen_chart(UNUSED void **state)
{
    struct model *m = with_stalled_groups();
    m->spark_count = 1;
    show(m);
    assert_true(shows("service-4 is stalled"));
    keys("ff");
    assert_true(shows("Bytes/s in") && shows("broker 3 is down"));
}

static void test_the_chart_offers_only_what_the_cluster_supplies(UNUSED void **state)
{
    show(with_series(false));
    for (int i = 0; i <= SERIES_KINDS; i++) {
        assert_false(shows("atency") || shows("Bytes/s out"));
        keys("f");
    }
}

static void test_the_chart_says_whose_past_it_lacks(UNUSED void **state)
{
    struct model *m = with_series(true);
    struct series *s = arena_dup(&m->arena, m->series, sizeof *s);
    struct history_source sources[] = {{1, .series_from_ms = 1},
                                       {2, .series_from_ms = FIXTURE_NOW_MS - 10 * MINUTE_MS},
                                       {3, .series_from_ms = 1}};
    s->started_ms = FIXTURE_NOW_MS;
    m->series = s;
    m->history_sources = arena_dup(&m->arena, sources, sizeof sources);
    m->history_source_count = ARRAY_LENGTH(sources);
    show(m);
    keys("f");
    assert_true(shows("lacks broker 2 before -10m"));
    keys(">");
    assert_false(shows("lacks"));
}

static void test_a_young_chart_spans_only_the_time_that_it_has(UNUSED void **state)
{
    struct model *m = with_series(true);
    struct series *s = arena_alloc(&m->arena, sizeof *s);
    series_init(s, FIXTURE_NOW_MS - 25000);
    series_record(s, FIXTURE_NOW_MS, (int64_t[SERIES_KINDS]){450000, 5000});
    m->series = s;
    show(m);
    keys("f");
    assert_true(shows("< > 20 s"));
    keys("<");
    assert_true(shows("< > 1 min"));
}

static void test_recent_events_fold_repetitions(UNUSED void **state)
{
    enum { REBALANCES = 40 };
    struct model *m = model_copy(model);
    m->events = arena_array(&m->arena, REBALANCES + 1, sizeof *m->events);
    m->events[REBALANCES] = (struct model_event){FIXTURE_NOW_MS - 5 * MINUTE_MS, MODEL_HEALTH_OK,
                                                 .object = "orders-1", .what = "leader 1 -> 2"};
    for (int i = 0; i < REBALANCES; i++) { /* The newest is first. */
        m->events[i] = (struct model_event){
            FIXTURE_NOW_MS - MINUTE_MS - i, MODEL_HEALTH_OK, .object = "group workers",
            .what = i % 2 ? "Empty -> PreparingRebalance" : "Stable -> Empty"};
    }
    m->event_count = REBALANCES + 1;
    show(m);
    keys("/quorum\n");
    assert_true(shows("+39 similar") && shows("leader 1 -> 2") && !shows("PreparingRebalance"));
    ui_view(&ui)->scope.events.from_ms = FIXTURE_NOW_MS - 2 * MINUTE_MS;
    view_reload(ui_view(&ui));
    assert_false(shows("leader 1 -> 2"));
}

static const char *selected_name(void)
{
    return table_selected(&ui_view(&ui)->table)->id.name;
}

static void test_the_cursor_goes_to_a_new_problem(UNUSED void **state)
{
    struct model *m = with_stalled_groups();
    m->group_count = 1;
    show(m);
    keys("G");
    const char *last = TEXT_FORMAT("%s", selected_name());
    show(model_copy(ui.model));
    assert_string_equal(selected_name(), last);
    keys("a"); /* The menu acts on the selected row. */
    m = with_stalled_groups();
    m->group_count = 2;
    show(m);
    assert_string_equal(selected_name(), last);
    keys("\033");
    show(model_copy(ui.model));
    assert_non_null(strstr(selected_name(), "service-1"));
    keys("*");
    assert_true(shows("the selected row has just changed"));
    m = with_stalled_groups();
    m->group_count = 1;
    show(m);
    assert_string_equal(selected_name(), "broker 3 is down");
    keys("g"); /* A notice does not take the cursor from a critical problem. */
    show(with_stalled_groups());
    assert_string_equal(selected_name(), "broker 3 is down");
}

enum { FLOW_TOPICS = 40 };

/* Topic N has one writer of N + 1 records a second. The group "late" is far behind in the quietest.
 */
static struct model *with_flows(void)
{
    struct model *m = model_copy(model);
    const struct model_topic *orders = model_find_topic(model, "orders");
    struct model_topic *topics = model_set_topics(m, FLOW_TOPICS);
    struct model_client clients[FLOW_TOPICS + 1];
    struct client_partition written[FLOW_TOPICS];
    for (int i = 0; i < FLOW_TOPICS; i++) {
        topics[i] = *orders;
        topics[i].name = arena_printf(&m->arena, "events-%02d", i);
        topics[i].partitions = arena_dup(&m->arena, orders->partitions, sizeof *orders->partitions);
        topics[i].partition_count = 1;
        topics[i].partitions->topic = &topics[i];
        topics[i].partitions->rate_milli = (i + 1) * 1000;
        written[i] = (struct client_partition){topics[i].name,
                                               .rates.milli[CLIENT_RECORDS_IN] = (i + 1) * 1000};
        clients[i] = (struct model_client){.user = "u",
                                           .host = "a",
                                           .client_id = arena_printf(&m->arena, "app-%02d", i),
                                           .partitions = &written[i],
                                           .partition_count = 1};
    }
    clients[FLOW_TOPICS] = clients[FLOW_TOPICS - 1];
    clients[FLOW_TOPICS].host = "b";
    FOR_EACH_MUTABLE(c, clients, FLOW_TOPICS + 1) {
        clients_name(&m->arena, c);
    }
    m->clients =
        clients_copy(&m->arena, &(struct model_clients){.items = clients, .count = FLOW_TOPICS + 1},
                     CLIENTS_MAX, CLIENTS_MAX);
    struct model_group late = *model_find_group(m, "workers");
    late.group = "late";
    late.offset_count = 1;
    late.offsets[0].topic = "events-00";
    late.offsets[0].lag_ms = HOUR_MS;
    *model_set_groups(m, 1) = late;
    return m;
}

static void test_flows_show_the_busiest_writer_and_the_furthest_reader(UNUSED void **state)
{
    show(with_flows());
    keys("/'topic events'\n");
    assert_int_equal(count_in_screen("app-39"), 1); /* Its two hosts are one application. */
    assert_true(shows("late") && shows("~60m") && shows("of 40 active topics"));
    assert_false(shows("events-01"));
    keys("g\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_partition);
    assert_string_equal(ui_view(&ui)->scope.topic, "events-39");
    keys("\033");
    for (int i = FLOW_TOPICS - 2; i > 10; i--) {
        keys("j");
        assert_true(shows(TEXT_FORMAT("events-%02d", i)));
    }
}

static void test_a_status_and_a_remedy_come_before_bars(UNUSED void **state)
{
    struct model *m = with_stalled_groups();
    m->brokers[2].alive = true;
    m->brokers[2].fenced = false;
    FOR_EACH_MUTABLE(b, m->brokers, m->broker_count) {
        b->dir_count = 0;
    }
    FOR_EACH_PARTITION(p, m) {
        struct model_partition *repaired = model_find_partition(m, p->topic->name, p->partition);
        repaired->leader = p->replicas[0].broker;
        FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
            r->in_sync = true;
            r->offline = false;
        }
    }
    m->quorum.node_count = 0;
    show(m);
    struct model_cause causes[MODEL_MAX_CAUSES];
    assert_true(model_causes(ui.model, causes) > 1);
    assert_int_equal(causes[0].severity, MODEL_HEALTH_OK);
    assert_true(shows(strrchr(causes[0].remedy, ' ')));
    assert_true(shows(text_is_utf8() ? "\u2192 " : "-> "));
    show(with_flows());
    keys("/'topic events'\n");
    assert_true(shows(" status"));
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_problems_stay_while_notices_scroll, start, stop),
        cmocka_unit_test_setup_teardown(test_a_notice_takes_one_row_and_keeps_the_end_of_its_name,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_a_status_and_a_remedy_come_before_bars, start, stop),
        cmocka_unit_test_setup_teardown(test_only_a_hot_partition_has_a_line, start, stop),
        cmocka_unit_test_setup_teardown(test_a_title_loses_the_shared_prefix_of_its_name, start,
                                        stop),
        cmocka_unit_test_setup_teardown(
            test_the_records_of_one_stalled_partition_point_to_the_others, start, stop),
        cmocka_unit_test_setup_teardown(test_the_cursor_passes_the_handover_where_it_is_drawn,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_a_muted_group_is_not_told_to_be_muted, start, stop),
        cmocka_unit_test_setup_teardown(test_counts_in_sentences_have_separators, start, stop),
        cmocka_unit_test_setup_teardown(test_the_remedy_key_shows_the_records_of_a_stuck_group,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_the_chart_shows_the_latency_of_an_hour_ago, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_the_chart_offers_only_what_the_cluster_supplies, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_problems_do_not_displace_a_chosen_chart, start, stop),
        cmocka_unit_test_setup_teardown(test_the_chart_says_whose_past_it_lacks, start, stop),
        cmocka_unit_test_setup_teardown(test_a_young_chart_spans_only_the_time_that_it_has, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_recent_events_fold_repetitions, start, stop),
        cmocka_unit_test_setup_teardown(test_the_cursor_goes_to_a_new_problem, start, stop),
        cmocka_unit_test_setup_teardown(test_flows_show_the_busiest_writer_and_the_furthest_reader,
                                        start, stop),
    };
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
