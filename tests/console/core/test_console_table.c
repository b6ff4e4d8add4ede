/* Tests how a table shortens names, shows numbers, filters partitions and adapts its columns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/snapshot/model.h"
#include "console/core/term/column_layout.h"
#include "console/core/term/name_set.h"
#include "console/core/term/table.h"
#include "tests/console/driver/headless_screen.h"
#include "tests/support/test_main.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* In the C locale, the ellipsis is '~'. */
static void expect_names(const char *const names[], size_t count, int cells,
                         const char *const expected[])
{
    struct name_set set = {0};
    char out[TEXT_MAX];
    char padded[TEXT_MAX];
    for (size_t i = 0; i < count; i++) {
        name_set_add(&set, names[i]);
    }
    name_set_finish(&set);
    for (size_t i = 0; i < count; i++) {
        assert_string_equal(name_set_fit(&set, names[i], cells, out),
                            text_fit(expected[i], cells, TEXT_LEFT, padded));
    }
    name_set_free(&set);
}

static void test_names_lose_their_shared_prefix_first(void **state)
{
    (void)state;
    static const char *const names[] = {"prod.eu-west-1.shop.cart-viewed.v2",
                                        "prod.eu-west-1.shop.order-placed.v2",
                                        "prod.eu-west-1.audit.login.v2", "__consumer_offsets"};
    expect_names(names, 4, 30,
                 (const char *[]){"~shop.cart-viewed.v2", "~shop.order-placed.v2",
                                  "~audit.login.v2", "__consumer_offsets"});
    expect_names(names, 4, 18,
                 (const char *[]){"~cart-viewed.v2", "~order-placed.v2", "~audit.login.v2",
                                  "__consumer_offsets"});
}

static void test_a_word_stays_if_it_tells_names_apart(void **state)
{
    (void)state;
    static const char *const names[] = {"prod.eu.commerce.orders.v2", "prod.eu.commerce.refunds.v2",
                                        "prod.us.commerce.orders.v2"};
    expect_names(names, 3, 16, (const char *[]){"~eu~orders.v2", "~refunds.v2", "~us~orders.v2"});
}

static void test_a_name_outside_the_majority_is_shortened_too(void **state)
{
    (void)state;
    static const char *const names[] = {"prod.eu.search.filter-applied.v2",
                                        "prod.eu.search.synonym-added.v2",
                                        "prod.eu.invoices.invoice-sent.v2"};
    expect_names(
        names, 3, 32,
        (const char *[]){"~filter-applied.v2", "~synonym-added.v2", "~invoices.invoice-sent.v2"});
    expect_names(names, 3, 20,
                 (const char *[]){"~filter-applied.v2", "~synonym-added.v2", "~invoice-sent.v2"});
}

static void test_a_name_with_a_distinct_start_is_cut_at_its_end(void **state)
{
    (void)state;
    expect_names((const char *[]){"legacy-warehouse-export", "invoice-renderer-of-shard-12"}, 2, 22,
                 (const char *[]){"legacy-warehouse-expo~", "invoice-re~of-shard-12"});
}

static void test_the_names_of_one_topic_keep_their_end(void **state)
{
    (void)state;
    expect_names((const char *[]){"prod.eu-west-1.shop.cart-viewed.v2"}, 1, 18,
                 (const char *[]){"~cart-viewed.v2"});
    expect_names((const char *[]){"prod.shop.cart-viewed.v2:0-1"}, 1, 20,
                 (const char *[]){"~cart-viewed.v2:0-1"});
    expect_names((const char *[]){"prod.shop.cart-viewed.v2-0", "prod.shop.cart-viewed.v2-1"}, 2,
                 20, (const char *[]){"~cart-viewed.v2-0", "~cart-viewed.v2-1"});
}

static void test_a_hierarchy_is_cut_at_its_separators(UNUSED void **state)
{
    expect_names((const char *[]){"prod.card.authorization-requested.v1",
                                  "prod.card.authorization-completed.v1"},
                 2, 24, (const char *[]){"~requested.v1", "~completed.v1"});
    expect_names((const char *[]){"prod.fulfilment.order-processor", "prod.ledger.writer"}, 2, 25,
                 (const char *[]){"~order-processor", "~ledger.writer"});
    expect_names((const char *[]){"prod.fulfilment.order-processor", "prod.tax.order-processor"}, 2,
                 25, (const char *[]){"~fulfilment~processor", "~tax.order-processor"});
}

static void assert_distinguishable(char names[][TEXT_MAX], size_t count, int least_cells)
{
    struct name_set set = {0};
    char(*out)[TEXT_MAX] = calloc(count, TEXT_MAX);
    for (size_t i = 0; i < count; i++) {
        name_set_add(&set, names[i]);
    }
    name_set_finish(&set);
    for (int cells = 0; cells < 70; cells++) {
        for (size_t i = 0; i < count; i++) {
            assert_int_equal(text_cells(name_set_fit(&set, names[i], cells, out[i])), cells);
            for (size_t k = 0; k < i && cells >= least_cells; k++) {
                assert_string_not_equal(out[i], out[k]);
            }
        }
    }
    name_set_free(&set);
    free(out);
}

static void test_shortened_names_stay_distinguishable(void **state)
{
    (void)state;
    /* Each pair surrounds a number, which is all that tells the names apart. */
    static const char *const forms[][2] = {
        {"prod.eu-central-1.commerce.checkout.order-placed.v", ""},
        {"prod.region-", ".commerce.checkout.order-placed.v2"},
        {"", "-payments-reconciliation-service-consumer-group"},
        {"PaymentsReconciliationServiceShard", "ConsumerGroupOfProduction"},
        {"connect-jdbc-sink-warehouse-", "-offsets-and-status-changelog"},
        {"/var/lib/barnabas/disk", "/kafka-logs/current/data"},
    };
    static char names[12][TEXT_MAX];
    for (size_t form = 0; form < COUNT(forms); form++) {
        for (size_t i = 0; i < COUNT(names); i++) {
            snprintf(names[i], TEXT_MAX, "%s%zu%s", forms[form][0], i, forms[form][1]);
        }
        assert_distinguishable(names, COUNT(names), 16);
    }
}

static void test_numbers_have_separators(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"999", "999"},
                                           {">=152769", ">=152,769"},
                                           {"up to 1000", "up to 1,000"},
                                           {"1500 on broker 1001", "1,500 on broker 1001"},
                                           {"broker 1001 down", "broker 1001 down"},
                                           {"2026-12-18 14:30:05", "2026-12-18 14:30:05"}};
    char text[TEXT_MAX];
    for (size_t i = 0; i < COUNT(cases); i++) {
        snprintf(text, sizeof text, "%s", cases[i][0]);
        assert_string_equal(text_group_digits(text), cases[i][1]);
    }
    assert_string_equal(text_count(INT64_MAX, text), "9,223,372,036,854,775,807");
    assert_string_equal(text_count(MODEL_UNKNOWN, text), glyph(GLYPH_MISSING));
    memset(text, '1', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    assert_null(strchr(text_group_digits(text), ','));
}

static int64_t lag;
static struct table table;
static struct screen *screen;

static void name_value(const struct row *row, struct cell *c)
{
    cell_text(c, row->id.name);
}

static void partition_value(const struct row *row, struct cell *c)
{
    cell_id(c, row->id.number);
}

static void lag_value(const struct row *row, struct cell *c)
{
    cell_number(c, row->id.number == 3 ? lag : 0);
    c->style = c->number > 0 ? STYLE_WARNING : STYLE_NORMAL;
}

static void meter_value(const struct row *row, struct cell *c)
{
    cell_meter(c, row->id.number, 40);
}

static int start(void **state)
{
    static const struct column columns[] = {{"topic", 8, 0, TEXT_NAME, 0, .value = name_value},
                                            {"part", 4, 0, TEXT_RIGHT, 0, .value = partition_value},
                                            {"lag", 3, 0, TEXT_RIGHT, 0, .value = lag_value},
                                            {"", 5, 30, TEXT_LEFT, 0, .value = meter_value}};
    static const char *const topics[] = {"prod.eu-west-1.shop.orders", "prod.eu-west-1.shop.carts"};
    (void)state;
    lag = 0;
    screen = screen_open_headless(THEME_COLOR, 10, 80);
    table_init(&table, columns, (int)COUNT(columns));
    for (int i = 0; i < 80; i++) {
        table_add(&table, (struct row){{topics[i / 40], i % 40}, NULL, NULL});
    }
    table_end(&table);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    table_free(&table);
    screen_close(screen);
    return 0;
}

/* Draws the table `columns` wide, and looks for `what` in its text and style codes. */
static bool draws(int columns, const char *what)
{
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    screen_begin(screen);
    table_draw_in(&table, screen, (struct area){0, 0, 10, columns}, TABLE_TITLES | TABLE_CURSOR);
    screen_dump_styles(screen, to);
    fclose(to);
    bool found = strstr(text, what) != NULL;
    free(text);
    return found;
}

static size_t count_matches(const char *filter)
{
    assert_int_equal(table_filter(&table, filter, NULL), ERR_NONE);
    return table.shown_count;
}

static void test_names_get_space_before_meters(void **state)
{
    (void)state;
    assert_true(draws(44, "prod.eu-west-1.shop.orders"));
    assert_int_equal(table.widths[3], 5);
    assert_true(draws(40, "\n~orders "));
    assert_true(draws(19, "\n~orders "));
    assert_int_equal(table.widths[3], 0);
}

static void test_separators_are_only_on_screen(void **state)
{
    (void)state;
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    lag = 152769;
    assert_true(draws(80, " 152,769 "));
    assert_int_equal(count_matches("152769"), 2);
    assert_int_equal(count_matches("152,769"), 2);
    table_print(&table, to);
    fclose(to);
    assert_non_null(strstr(text, " 152769\n"));
    free(text);
}

static void test_filter_names_one_partition(void **state)
{
    (void)state;
    assert_int_equal(count_matches("prod.eu-west-1.shop.orders-3"), 1);
    assert_int_equal(table_selected(&table)->id.number, 3);
    assert_int_equal(count_matches("ORDERS:30"), 1);
    assert_int_equal(count_matches("[N-P]RD\\SRS:30"), 1);
    assert_int_equal(count_matches("orders-3|carts-4"), 2);
    assert_int_equal(count_matches("!orders-3"), 79);
    assert_int_equal(count_matches("orders-"), 40);
    assert_int_equal(count_matches("orders-40"), 0);
    assert_int_equal(count_matches("west-1"), 80);
}

static void test_columns_shrink_after_a_delay(void **state)
{
    (void)state;
    /* A value that keeps returning moves no column. */
    for (int i = 0; i <= 20; i++, table.now_ms += 2000) {
        lag = i % 4 == 0 ? 1000000 : 0;
        assert_true(draws(80, "lag"));
        assert_int_equal(table.widths[2], 9);
    }
    lag = 0;
    table.now_ms += LAYOUT_RETAIN_MS;
    assert_true(draws(80, "lag"));
    assert_int_equal(table.widths[2], 3);
}

static void test_selected_row_keeps_its_severity(void **state)
{
    (void)state;
    lag = 100;
    assert_true(draws(80, " www"));
    table_select(&table, 3);
    assert_true(draws(80, "#WWW#"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_lose_their_shared_prefix_first),
        cmocka_unit_test(test_a_word_stays_if_it_tells_names_apart),
        cmocka_unit_test(test_a_name_outside_the_majority_is_shortened_too),
        cmocka_unit_test(test_a_name_with_a_distinct_start_is_cut_at_its_end),
        cmocka_unit_test(test_the_names_of_one_topic_keep_their_end),
        cmocka_unit_test(test_shortened_names_stay_distinguishable),
        cmocka_unit_test(test_a_hierarchy_is_cut_at_its_separators),
        cmocka_unit_test(test_numbers_have_separators),
        cmocka_unit_test_setup_teardown(test_names_get_space_before_meters, start, stop),
        cmocka_unit_test_setup_teardown(test_separators_are_only_on_screen, start, stop),
        cmocka_unit_test_setup_teardown(test_filter_names_one_partition, start, stop),
        cmocka_unit_test_setup_teardown(test_columns_shrink_after_a_delay, start, stop),
        cmocka_unit_test_setup_teardown(test_selected_row_keeps_its_severity, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
