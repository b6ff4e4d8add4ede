/* The table of feature levels. tests/interop/compare_release compares its rows with Kafka's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/wire/features.h"
#include "tests/support/test_main.h"

/* A skipped level would be supported, and would claim to change no records. */
static void test_every_level_has_a_row(void **state)
{
    (void)state;
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    FOR_EACH(feature, features, count) {
        for (int level = MAX(feature->min, 1); level <= feature->max; level++) {
            const struct feature_level *row = &feature->levels[level];
            assert_non_null(feature_metadata_version_name(row->default_from));
            assert_true(row->needs <= row->default_from);
            assert_true(feature->levels[level - 1].default_from <= row->default_from);
        }
    }
    assert_null(feature_metadata_version_name(-1));
    assert_null(feature_metadata_version_name(features[0].min - 1));
    assert_null(feature_metadata_version_name(features[0].max + 1));
}

/* Source: ShareVersion in Kafka 4.4.0. */
static void test_default_levels(void **state)
{
    (void)state;
    struct feature share = feature_find(wire_str("share.version"));
    assert_int_equal(feature_default_level(&share, METADATA_VERSION_4_1_IV1), 0);
    assert_int_equal(feature_default_level(&share, METADATA_VERSION_4_2_IV0), 1);
    assert_int_equal(feature_default_level(&share, METADATA_VERSION_4_3_IV0), 1);
    assert_int_equal(feature_default_level(&share, METADATA_VERSION_4_4_IV0), 2);
    assert_int_equal(feature_find(wire_str("share")).max, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_level_has_a_row),
        cmocka_unit_test(test_default_levels),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
