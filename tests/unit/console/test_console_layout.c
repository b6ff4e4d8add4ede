/* Which columns of a table are shown, and how wide. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/term/layout.h"

static const struct column columns[] = {
    {"name", 8, 0, TEXT_LEFT, 0, NULL},
    {"size", 4, 0, TEXT_RIGHT, 5, NULL},
    {"why", 6, 12, TEXT_LEFT, 0, NULL},
};

/* The widths of a table whose widest texts are these. */
static struct table laid_out(int name, int size, int why, int cells)
{
    struct table t;
    table_init(&t, columns, 3);
    t.widest[0] = name;
    t.widest[1] = size;
    t.widest[2] = why;
    layout_columns(&t, cells);
    return t;
}

static void expect(struct table t, int name, int size, int why)
{
    assert_int_equal(t.widths[0], name);
    assert_int_equal(t.widths[1], size);
    assert_int_equal(t.widths[2], why);
}

static void test_nothing_is_cut_where_there_is_room(void **state)
{
    (void)state;
    expect(laid_out(10, 4, 30, 48), 10, 4, 30);
    expect(laid_out(10, 4, 30, 47), 10, 4, 29);
    expect(laid_out(10, 4, 30, 100), 10, 4, 30);
}

static void test_whoever_wants_much_leaves_the_others_theirs(void **state)
{
    (void)state;
    expect(laid_out(20, 4, 90, 44), 20, 4, 16);
    expect(laid_out(20, 4, 90, 40), 20, 4, 12);
}

/* The number goes, and what it took is shared out to the last cell. */
static void test_what_a_column_leaves_is_shared(void **state)
{
    (void)state;
    expect(laid_out(20, 4, 90, 39), 20, 0, 17);
    expect(laid_out(20, 4, 12, 34), 20, 0, 12);
    expect(laid_out(20, 4, 12, 33), 19, 0, 12);
    expect(laid_out(20, 4, 12, 16), 8, 0, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_is_cut_where_there_is_room),
        cmocka_unit_test(test_whoever_wants_much_leaves_the_others_theirs),
        cmocka_unit_test(test_what_a_column_leaves_is_shared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
