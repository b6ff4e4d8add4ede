/* Tests which table columns are shown and how wide they are. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/term/table.h"

#include "console/core/term/column_layout.h"
#include "tests/support/test_main.h"

static const struct column columns[] = {
    {"name", 8, 0, TEXT_LEFT, 0, .value = NULL},
    {"size", 4, 0, TEXT_RIGHT, 5, .value = NULL},
    {"why", 6, 12, TEXT_LEFT, 0, .value = NULL},
};

/* Lays out a three-column table on a screen that is `cells` characters wide, given the content
 * width of each column. */
static struct table laid_out(int name, int size, int note, int cells)
{
    struct table t;
    table_init(&t, columns, 3);
    t.content[0].full.cells = t.content[0].compact.cells = name;
    t.content[1].full.cells = t.content[1].compact.cells = size;
    t.content[2].full.cells = t.content[2].compact.cells = note;
    layout_columns(&t, cells);
    return t;
}

static void expect(struct table t, int name, int size, int note)
{
    assert_int_equal(t.widths[0], name);
    assert_int_equal(t.widths[1], size);
    assert_int_equal(t.widths[2], note);
}

static void test_spare_width_avoids_truncation(void **state)
{
    (void)state;
    expect(laid_out(10, 4, 30, 48), 10, 4, 30);
    expect(laid_out(10, 4, 30, 47), 10, 4, 29);
    expect(laid_out(10, 4, 30, 100), 10, 4, 30);
}

static void test_wide_column_does_not_squeeze_others(void **state)
{
    (void)state;
    expect(laid_out(20, 4, 90, 44), 20, 4, 16);
    expect(laid_out(20, 4, 90, 40), 20, 4, 12);
}

/* The size column is hidden, and all of its width goes to the other columns. */
static void test_hidden_column_width_is_redistributed(void **state)
{
    (void)state;
    expect(laid_out(20, 4, 90, 39), 20, 0, 17);
    expect(laid_out(20, 4, 12, 34), 20, 0, 12);
    expect(laid_out(20, 4, 12, 33), 19, 0, 12);
    expect(laid_out(20, 4, 12, 16), 8, 0, 6);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spare_width_avoids_truncation),
        cmocka_unit_test(test_wide_column_does_not_squeeze_others),
        cmocka_unit_test(test_hidden_column_width_is_redistributed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
