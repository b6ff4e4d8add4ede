/* Checks the field tables, and that the JSON reference describes every view's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "tests/support/test_main.h"

static void expect_unique_keys(const struct field_table *t, const struct field *outer)
{
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        assert_true(f->key == NULL || field_find(t, f->key) == f);
        if (field_json_key(f, outer) != NULL && f->unit >= UNIT_LIST) {
            expect_unique_keys(f->of, f);
        }
    }
}

static void test_keys_are_unique(UNUSED void **state)
{
    FEATURES_EACH(sections, json_sections) {
        for (const struct json_section *s = sections; s->heading != NULL; s++) {
            if (s->view != NULL || s->section != NULL || s->fields != NULL) {
                assert_non_null(json_reference_fields_of(s));
                expect_unique_keys(json_reference_fields_of(s), NULL);
            }
        }
    }
}

static bool contains_table(const struct field_table *t, const struct field *outer,
                           const struct field_table *wanted)
{
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        if (field_json_key(f, outer) != NULL && f->unit >= UNIT_LIST &&
            contains_table(f->of, f, wanted)) {
            return true;
        }
    }
    return t == wanted;
}

static bool is_described(const struct field_table *wanted)
{
    FEATURES_EACH(sections, json_sections) {
        for (const struct json_section *s = sections; s->heading != NULL; s++) {
            const struct field_table *t = json_reference_fields_of(s);
            if (t != NULL && contains_table(t, NULL, wanted)) {
                return true;
            }
        }
    }
    return false;
}

static void test_the_reference_describes_every_view(UNUSED void **state)
{
    FOR_EACH_VIEW(ops) {
        if (ops->fields != NULL && !is_described(ops->fields)) {
            fail_msg("add the view %s to the json_sections of its feature", ops->name);
        }
    }
}

/* A column names its field by a string, which the compiler cannot check. */
static void test_every_column_has_a_source(void **state)
{
    (void)state;
    FOR_EACH_VIEW(ops) {
        for (int i = 0; i < ops->column_count; i++) {
            struct column column = column_bind(ops->columns[i]);
            assert_true(column.field != NULL || column.value != NULL);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_keys_are_unique),
        cmocka_unit_test(test_the_reference_describes_every_view),
        cmocka_unit_test(test_every_column_has_a_source),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
