/* Tests the comparison of a topic with its copy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "console/features/mirror/copy/comparison.h"
#include "tests/support/test_main.h"

enum { NONE = -1 };

/* Returns the kind of the most severe finding. */
static int find_worst(const struct mirror_comparison_facts *facts, struct arena *arena)
{
    struct mirror_findings findings = mirror_compare(facts, arena);
    return findings.count > 0 ? (int)findings.items->kind : NONE;
}

static void only_records_that_the_source_keeps_are_missing(UNUSED void **state)
{
    static const struct {
        struct mirror_start_facts starts; /* The copy ends at 100. */
        int64_t retention_bytes;
        bool is_chosen;
        bool is_missing;
    } cases[] = {
        {{0, 0, -1}, INT64_MAX, false, false},
        {{0, 50, -1}, INT64_MAX, false, false}, /* The copy keeps more. */
        {{50, 50, -1}, INT64_MAX, false, false},
        {{100, INT64_MAX, -1}, INT64_MAX, false, false}, /* All of the source has expired. */
        {{50, 49, -1}, INT64_MAX, false, true},
        {{50, 49, -1}, INT64_MAX, true, false},
        {{50, 0, 1000}, 1000, false, false},
        {{50, 0, 999}, 1000, false, true},
        {{50, 0, -1}, 1000, false, false},
        {{100, 0, -1}, 1000, false, true}, /* No limit on the size leaves nothing, */
        {{100, 0, -1}, 0, false, false},   /* except this one. */
    };
    LOCAL_ARENA(arena);
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct mirror_settings_comparison settings = {.keeps_less_by_choice = c->is_chosen,
                                                      .source_retention_bytes = c->retention_bytes};
        struct mirror_partition_facts partition = {.starts = c->starts, .copied_end = 100};
        struct mirror_comparison_facts facts = {"t", {&partition, 1}, &settings, {0}};
        if (find_worst(&facts, &arena) != (c->is_missing ? MIRROR_FINDING_RECORDS_MISSING : NONE)) {
            fail_msg("case %d", (int)(c - cases));
        }
    }
}

static void a_group_is_judged_by_its_cause_and_its_age(UNUSED void **state)
{
    enum { NOTICE = MIRROR_FINDING_NOTICE, MISSING = MIRROR_FINDING_OFFSETS_MISSING };
    static const struct {
        enum mirror_group_state state;
        enum hold_cause cause;
        bool has_copy;
        int32_t topic_count;
        int64_t age_ms;
        int64_t offsets_age_ms;
        int worst;
    } cases[] = {
        {MIRROR_GROUP_COPIED, HOLD_LAG, true, 1, 45000, 45000, NONE},
        {MIRROR_GROUP_COPIED, HOLD_LAG, true, 1, 0, 300001, MISSING},
        {MIRROR_GROUP_MOVED, HOLD_LAG, true, 1, 9000000, 0, MIRROR_FINDING_DIFFERENCE},
        {MIRROR_GROUP_FAILING, HOLD_LAG, true, 1, 89999, 0, NONE},
        {MIRROR_GROUP_FAILING, HOLD_LAG, true, 1, 90000, 0, MISSING},
        {MIRROR_GROUP_FAILING, HOLD_LAG, false, 1, 29999, 0, NONE},
        {MIRROR_GROUP_FAILING, HOLD_LAG, false, 1, 30000, 0, MISSING},
        {MIRROR_GROUP_DENIED, HOLD_LAG, false, 0, 9000000, 0, NOTICE},
        {MIRROR_GROUP_DENIED, HOLD_LAG, true, 1, 30000, 0, MISSING},
        {MIRROR_GROUP_HELD, HOLD_LAG, true, 1, 59999, 0, NONE},
        {MIRROR_GROUP_HELD, HOLD_LAG, true, 1, 60000, 0, NOTICE},
        {MIRROR_GROUP_HELD, HOLD_LAG, true, 1, 300001, 0, MISSING},
        {MIRROR_GROUP_HELD, HOLD_LAG, false, 1, 60000, 0, MISSING},
        {MIRROR_GROUP_HELD, HOLD_STOPPED, true, 1, 30000, 0, MISSING},
        /* The first copy of a new mirror may take days, but that of one more topic may not. */
        {MIRROR_GROUP_HELD, HOLD_FIRST_COPY, false, 1, 9000000, -1, MIRROR_FINDING_OFFSETS_PENDING},
        {MIRROR_GROUP_HELD, HOLD_FIRST_COPY, true, 1, 300000, 0, NOTICE},
        {MIRROR_GROUP_HELD, HOLD_FIRST_COPY, true, 1, 300001, 0, MISSING},
    };
    LOCAL_ARENA(arena);
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct mirror_group_facts group = {.name = "g",
                                           .state = c->state,
                                           .has_copy = c->has_copy,
                                           .has_stored_copy = c->has_copy,
                                           .hold_cause = c->cause,
                                           .age_ms = c->age_ms,
                                           .topics = {(const char *[]){"t"}, c->topic_count},
                                           .text = "a cause"};
        struct mirror_partition_facts partition = {.offsets_age_ms = c->offsets_age_ms};
        struct mirror_comparison_facts facts = {"t", {&partition, 1}, NULL, {&group, 1}};
        if (find_worst(&facts, &arena) != c->worst) {
            fail_msg("case %d", (int)(c - cases));
        }
    }
}

static void findings_are_sorted_and_name_their_subjects(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct mirror_difference differences[] = {
        {"replicas", "3", "1", MIRROR_DIFFERENCE_FEWER_REPLICAS, true},
        {"retention.ms", "9", "5", MIRROR_DIFFERENCE_KEEPS_LESS, false}};
    struct mirror_settings_comparison settings = {
        {differences, 2}, .keeps_less = true, .source_retention_bytes = INT64_MAX};
    struct mirror_partition_facts partitions[] = {{.remaining = 7},
                                                  {.starts = {10, 4, -1}, .copied_end = 20}};
    struct mirror_group_facts group = {.name = "g",
                                       .state = MIRROR_GROUP_HELD,
                                       .age_ms = 30000,
                                       .holder_topic = "t",
                                       .holder_partition = 1,
                                       .hold_cause = HOLD_STOPPED,
                                       .text = "group g waits"};
    struct mirror_comparison_facts facts = {"t", {partitions, 2}, &settings, {&group, 1}};
    static const struct {
        int32_t partition;
        const char *text;
    } expected[] = {
        {1, "partition 1 lacks the offsets 4 to 9, which the source still has; "},
        {-1, "the copy removes records that the source keeps: retention.ms is 5 (source: 9); "},
        {1, "group g waits"},
        {0, "partition 0 has 7 offsets to copy"},
        {-1, "replicas is 1 by the mirror's options (source: 3)"},
        {-1, "retention.ms is 5 (source: 9)"}};
    struct mirror_findings findings = mirror_compare(&facts, &arena);
    assert_int_equal(findings.count, ARRAY_LENGTH(expected));
    for (int32_t i = 0; i < findings.count; i++) {
        assert_int_equal(findings.items[i].partition, expected[i].partition);
        assert_true(starts_with(findings.items[i].text, expected[i].text));
        assert_int_equal(mirror_finding_is_incident(&findings.items[i]), i < 3);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_records_that_the_source_keeps_are_missing),
        cmocka_unit_test(a_group_is_judged_by_its_cause_and_its_age),
        cmocka_unit_test(findings_are_sorted_and_name_their_subjects)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
