/* Tests the filter language against "Filters" in common/docs/console.md. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/snapshot/fields/rows.h"
#include "console/core/term/filter.h"
#include "tests/support/test_main.h"

static const struct item {
    const char *name;
    int64_t size_bytes;
    int64_t idle_ms;
    int64_t rate_milli;
    const char *state;
    bool is_partial;
} items[] = {
    {"a.v2", 2000000000, 3600000, 500, "ok", false},
    {"b.v2.old", 1000, MODEL_NONE, 20000000, "stalled 79s", false},
    {"c", MODEL_UNKNOWN, MODEL_DENIED, MODEL_UNKNOWN, NULL, false},
    {"d e", 5000, 0, 0, "1,+12; eligible 3,4", true},
};

#define OWNER struct item
GETTER(get_size, value_sum(it->size_bytes, !it->is_partial))
/* clang-format off */
static struct field_table item_fields = TABLE(
    {MEMBER(name), COLUMN("name", TEXT, "name")},
    {DERIVED(get_size), COLUMN("size_bytes", BYTES, "size")},
    {MEMBER(idle_ms), COLUMN("idle_ms", DURATION, "idle")},
    {MEMBER(rate_milli), COLUMN("rate_milli", RECORD_RATE, "rec/s")},
    {MEMBER(is_partial), JSON("partial", FLAG, "True if the size is a lower bound")},
);
/* clang-format on */
DEFINE_CELL(state_value, struct item, cell_text(c, it->state))
DEFINE_CELL(disk_value, struct item, cell_size(c, it->size_bytes))

static struct table table;

static int load_table(UNUSED void **state)
{
    static const struct column columns[] = {{FIELD(item, "name"), 4, 0, TEXT_NAME, 0},
                                            {FIELD(item, "size_bytes"), 4, 0, TEXT_RIGHT, 0},
                                            {"on disk", 4, 0, TEXT_RIGHT, 0, .value = disk_value},
                                            {"state", 4, 0, TEXT_LEFT, 0, .value = state_value}};
    table_init(&table, columns, ARRAY_LENGTH(columns));
    table.fields = &item_fields;
    FOR_EACH(item, items, ARRAY_LENGTH(items)) {
        table_add(&table, (struct row){{item->name, 0}, item, NULL});
    }
    table_end(&table);
    return 0;
}

static int free_table(UNUSED void **state)
{
    table_free(&table);
    return 0;
}

static void test_terms_select_rows(UNUSED void **state)
{
    /* Each filter, and the initials of its rows. */
    static const char *const cases[][2] = {{"v2$", "a"},
                                           {"V2 !old", "a"},
                                           {"^stalled", "b"},
                                           {"'d e'", "d"},
                                           {"name=d", ""},
                                           {"name~^[bc]", "bc"},
                                           {"size>1GB", "a"},
                                           {"size_bytes<=1000", "b"},
                                           {"size>=5KB", "ad"},
                                           {"size<1GB", "b"},
                                           {"size=5000", ""},
                                           {"size!=1000", "ad"},
                                           {"!size>1GB", "b"},
                                           {"on_disk<1GB", "bd"},
                                           {"idle>59m size>0", "a"},
                                           {"idle<1h", "d"},
                                           {"idle=none", "b"},
                                           {"idle!=none", "ad"},
                                           {"idle!=0", "ab"},
                                           {"rec/s=0.5", "a"},
                                           {"rec/s>10k", "b"},
                                           {"partial=yes", "d"},
                                           {"state=stalled", "b"},
                                           {"state=stall", ""},
                                           {"state!=ok", "bd"},
                                           {"state=12", "d"},
                                           {"state=2", ""},
                                           {"state=4", ""},
                                           {"!state~x", "abd"}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        char *found = TEXT_FORMAT("%s: ", cases[i][0]);
        assert_int_equal(table_filter(&table, cases[i][0], NULL), ERR_NONE);
        FOR_EACH(index, table.shown, table.shown_count) {
            text_add(found, "%c", items[*index].name[0]);
        }
        assert_string_equal(found, TEXT_FORMAT("%s: %s", cases[i][0], cases[i][1]));
    }
    assert_int_equal(table.undecided_count, 1);
}

static void test_a_mistake_selects_nothing(UNUSED void **state)
{
    /* Each filter, its rest from the mistake on, and a part of the message. */
    static const char *const cases[][3] = {{"v2$ disk>1", "disk>1", "use on_disk"},
                                           {"idle>30 a", "30 a", "a duration"},
                                           {"on_disk>3d", "3d", "a size"},
                                           {"rec/s<inf", "inf", "a number"},
                                           {"size>", "", "missing"},
                                           {"size > 1", "> 1", "without a space"},
                                           {"state>1", "1", "text"},
                                           {"a 'b", "'b", "quote"},
                                           {"!(a", "(a", "regular expression"},
                                           {"a a a a a a a a a a a a a a a a b", "b", "16 terms"}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        assert_int_equal(table_filter(&table, cases[i][0], NULL), ERR_INVALID);
        table_end(&table);
        assert_int_equal(table.shown_count, 0);
        assert_string_equal(cases[i][0] + table.filter_error.offset, cases[i][1]);
        assert_non_null(strstr(table.filter_error.text, cases[i][2]));
    }
}

static void complete(const void *t, struct prompt_choices *choices)
{
    filter_complete(t, choices);
}

static void test_tab_completes_names_and_values(UNUSED void **state)
{
    static const char *const cases[][2] = {
        {"a !on", "a !on_disk"}, {"pa", "partial"}, {"state!=s", "state!=\"stalled 79s\""}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        struct prompt prompt = {0};
        prompt_open(&prompt, '/', cases[i][0], complete, &table);
        prompt_key(&prompt, KEY_CODE_TAB);
        assert_string_equal(prompt.text, cases[i][1]);
        prompt_free(&prompt);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_terms_select_rows),
        cmocka_unit_test(test_a_mistake_selects_nothing),
        cmocka_unit_test(test_tab_completes_names_and_values),
    };
    return cmocka_run_group_tests(tests, load_table, free_table);
}
