/* Tests the overview with long names and more problems than its health panel can show. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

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
        assert_true(shows(strrchr(causes[selected].remedy, ' ')));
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

static void test_hot_partition_and_top_client_open_their_views(void **state)
{
    (void)state;
    struct model *m = model_copy(model);
    struct client_partition written = {
        .topic = "orders", .partition = 1, .rates.milli[CLIENT_RECORDS_IN] = 45000};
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
    show(m);
    keys("/'^ *(hot|top)'\n");
    assert_true(shows("orders-1") && shows("90 rec/s") && shows("crawler"));
    assert_true(shows("50% from crawler") || screen_columns(screen) < 120);
    keys("\n");
    assert_int_equal(ui_view(&ui)->id, VIEW_PARTITION);
    assert_string_equal(ui_view(&ui)->scope.topic, "orders");
    assert_int_equal(ui_view(&ui)->scope.partition, 1);
    keys("1j\n");
    assert_int_equal(ui_view(&ui)->id, VIEW_CLIENT);
    assert_true(shows("crawler"));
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

/* Returns the number of columns from the middle of `label` to the newest value. */
static int columns_before_now(const char *label)
{
    char *text = dump();
    char *at = strstr(text, label);
    assert_non_null(at);
    char *now = strstr(at, " now");
    assert_non_null(now);
    now[strlen(" now")] = '\0';
    int columns = text_cells(at + strlen(label) / 2) - 1;
    free(text);
    return columns;
}

static void show_history(int spacing_ms)
{
    struct model *m = model_copy(model);
    m->spark_count = MODEL_SPARK_POINTS;
    for (int i = 0; i < MODEL_SPARK_POINTS; i++) {
        m->spark[i] = 1000;
        m->spark_ms[i] = FIXTURE_NOW_MS - (int64_t)(MODEL_SPARK_POINTS - 1 - i) * spacing_ms;
    }
    show(m);
}

static void test_the_time_axis_follows_the_samples(void **state)
{
    (void)state;
    show_history(2000);
    assert_int_equal(columns_before_now("-30s"), 15);
    show_history(5000);
    assert_int_equal(columns_before_now("-1m"), 12);
}

static int run(const char *name)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_problems_stay_while_notices_scroll, start, stop),
        cmocka_unit_test_setup_teardown(test_a_notice_takes_one_row_and_keeps_the_end_of_its_name,
                                        start, stop),
        cmocka_unit_test_setup_teardown(test_hot_partition_and_top_client_open_their_views, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_a_title_loses_the_shared_prefix_of_its_name, start,
                                        stop),
        cmocka_unit_test_setup_teardown(test_counts_in_sentences_have_separators, start, stop),
        cmocka_unit_test_setup_teardown(test_the_time_axis_follows_the_samples, start, stop),
    };
    return screen_columns(screen) < 80 ? 0 : cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    return screen_fixture_run(run);
}
