/* Tests the overview with long names and more problems than its health panel can show. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "common/base/series.h"
#include "console/model/snapshot/timeline.h"
#include "console/model/derive.h"
#include "console/model/health/group_judge.h"
#include "console/model/snapshot/draft.h"
#include "console/model/text/causes.h"
#include "console/model/snapshot/clients.h"
#include "tests/support/test_main.h"
#include "tests/unit/console/cluster_snapshot_fixture.h"
#include "tests/unit/console/screen_fixture.h"
#include "console/ui/views/short_names.h"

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
    assert_int_equal(ui_view(&ui)->id, VIEW_PARTITION);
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
    assert_int_equal(ui_view(&ui)->id, VIEW_MESSAGES);
    keys("1/controller\nG*");
    assert_true(shows("the row is not a problem"));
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

static void test_two_keys_show_the_latency_of_an_hour_ago(UNUSED void **state)
{
    show(with_series(true));
    assert_true(shows("Records/s  450") && shows("f latency") && shows("< > 15 min"));
    assert_false(shows(" broker 2 crashed "));
    keys("f");
    assert_true(shows("Produce latency, p99  5.0 ms") && !shows("4.0 s"));
    keys("<");
    assert_int_equal(count_in_screen("4.0 s"), 2); /* The peak, and the top of the axis. */
    assert_true(shows("peak 4.0 s, ") && shows(" broker 2 crashed "));
    keys("<<<");
    assert_true(shows("< > 24 h") && shows("4.0 s"));
    keys(">>>>");
    assert_false(shows("press <"));
    keys(">");
    assert_true(shows("press <"));
}

static void test_problems_do_not_displace_a_chosen_chart(UNUSED void **state)
{
    struct model *m = with_stalled_groups();
    m->spark_count = 1;
    show(m);
    assert_true(shows("service-4 is stalled"));
    keys("f");
    assert_true(shows("Bytes/s in") && shows("broker 3 is down"));
}

static void test_the_chart_offers_only_what_the_cluster_supplies(UNUSED void **state)
{
    show(with_series(false));
    for (int i = 0; i < SERIES_KINDS; i++) {
        assert_false(shows("latency") || shows("Bytes/s out"));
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
    assert_true(shows("lacks broker 2 before -10m"));
    keys(">");
    assert_false(shows("lacks"));
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_problems_stay_while_notices_scroll, start, stop),
        cmocka_unit_test_setup_teardown(test_a_notice_takes_one_row_and_keeps_the_end_of_its_name,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_only_a_hot_partition_has_a_line, start, stop),
        cmocka_unit_test_setup_teardown(test_a_title_loses_the_shared_prefix_of_its_name, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_counts_in_sentences_have_separators, start, stop),
        cmocka_unit_test_setup_teardown(test_the_remedy_key_shows_the_records_of_a_stuck_group,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_two_keys_show_the_latency_of_an_hour_ago, start, stop),
        cmocka_unit_test_setup_teardown(test_the_chart_offers_only_what_the_cluster_supplies, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_problems_do_not_displace_a_chosen_chart, start, stop),
        cmocka_unit_test_setup_teardown(test_the_chart_says_whose_past_it_lacks, start, stop),
    };
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
