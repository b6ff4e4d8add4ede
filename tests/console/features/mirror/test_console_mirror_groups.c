/* Tests the decisions about groups' offsets in a mirror: when they are read, what they wait for,
 * and when a wait is reported. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "console/features/mirror/copy/groups/offset_set.h"
#include "console/features/mirror/copy/groups/sample_rules.h"
#include "console/features/mirror/copy/groups/write_scope.h"
#include "tests/support/test_main.h"

static void a_copy_that_is_always_behind_still_reaches_samples(UNUSED void **state)
{
    struct sample_progress progress = {.first_sample = 2};
    assert_false(sample_rules_holds(&progress, 1));
    assert_true(sample_rules_holds(&progress, 2));
    assert_true(sample_rules_take_end(&progress, 2, 100));
    assert_false(sample_rules_take_end(&progress, 3, 150));
    assert_int_equal(progress.target_end, 100);

    progress.reached_sample = progress.target_sample;
    assert_false(sample_rules_holds(&progress, 2));
    assert_true(sample_rules_holds(&progress, 3));
    assert_true(sample_rules_take_end(&progress, 4, 200));
    assert_true(sample_rules_holds(&progress, 3));
}

static void an_end_that_has_not_risen_serves_the_later_sample(UNUSED void **state)
{
    struct sample_progress progress = {.first_sample = 1};
    assert_true(sample_rules_take_end(&progress, 1, 100));
    assert_true(sample_rules_take_end(&progress, 2, 100));
    assert_true(sample_rules_take_end(&progress, 3, 90)); /* The copy would never reach 100. */
    assert_int_equal(progress.target_sample, 3);
    assert_int_equal(progress.target_end, 90);
}

static void only_idle_groups_that_cost_a_request_are_skipped(UNUSED void **state)
{
    const struct reading_facts idle = {.is_listed = true,
                                       .was_listed = true,
                                       .has_offsets = true,
                                       .is_settled = true,
                                       .asked_ms = SAMPLE_IDLE_MS - 1,
                                       .changed_ms = SAMPLE_BUSY_MS};
    struct reading_facts due[] = {idle, idle, idle, idle, idle, idle, idle};
    due[0].is_cheap = true;
    due[1].is_active = true;
    due[2].is_settled = false;
    due[3].asked_ms++;
    due[4].changed_ms--;
    due[5].is_listed = false;
    due[6].was_listed = false;
    assert_false(sample_rules_is_due(idle));
    FOR_EACH(facts, due, ARRAY_LENGTH(due)) {
        assert_true(sample_rules_is_due(*facts));
    }

    struct reading_facts unlisted = {
        .is_settled = true, .asked_ms = SAMPLE_IDLE_MS, .changed_ms = SAMPLE_BUSY_MS};
    assert_false(sample_rules_is_due(unlisted));
    unlisted.has_offsets = true;
    assert_true(sample_rules_is_due(unlisted));
    unlisted.has_offsets = false;
    unlisted.asked_ms = SAMPLE_UNLISTED_MS;
    assert_true(sample_rules_is_due(unlisted));
}

static void only_a_group_that_may_need_records_limits_a_trim(UNUSED void **state)
{
    const char *topic = "app-counts-repartition";
    assert_int_equal(sample_rules_trim_limit("app", topic, 60, true), 60);
    assert_int_equal(sample_rules_trim_limit("ap", topic, 60, true), INT64_MAX);
    assert_int_equal(sample_rules_trim_limit("debug", topic, 60, true), INT64_MAX);
    assert_int_equal(sample_rules_trim_limit("debug", topic, 60, false), 60);
    assert_int_equal(sample_rules_trim_limit("debug", topic, -1, false), -1);
}

static void offsets_are_equal_only_with_their_metadata(UNUSED void **state)
{
    char metadata[] = "a";
    struct group_offset offsets[] = {{7, 70, metadata}, {2, 20, ""}};
    struct offset_set read = {.sample = 1, .items = offsets, .count = 2};
    struct offset_set copy = {0};
    offset_set_sort(&read);
    assert_false(offset_set_contains_all(&copy, &read));
    offset_set_copy(&copy, &read);
    assert_true(offset_set_contains_all(&copy, &read));
    assert_int_equal(offset_set_find(&copy, 2)->offset, 20);
    assert_null(offset_set_find(&copy, 3));
    metadata[0] = 'b';
    assert_false(offset_set_contains_all(&copy, &read));
    read.count = 1;
    assert_true(offset_set_contains_all(&copy, &read));
    offset_set_clear(&copy);
}

/* Each ACL is "PRINCIPAL OPERATION NAME", and they are separated by commas. The operations are
 * r (read a group), d (describe it), w (write a topic), a (all on it), t (read it) and n (deny
 * writing it). A name that ends in "-" is a prefix. The groups app-g and b-g exist. */
static void update_scope(struct write_scope *scope, const char *text)
{
    LOCAL_ARENA(arena);
    struct acl acls[8];
    size_t count = 0;
    for (char *rest = text[0] != '\0' ? arena_strdup(&arena, text) : NULL; rest != NULL;) {
        const char *principal = strsep(&rest, " ");
        char kind = strsep(&rest, " ")[0];
        const char *name = strsep(&rest, ",");
        static const int8_t operations[] = {ACL_READ, ACL_DESCRIBE, ACL_WRITE,
                                            ACL_ALL,  ACL_READ,     ACL_WRITE};
        static const char kinds[] = "rdwatn";
        acls[count++] =
            (struct acl){.resource_type = kind == 'r' || kind == 'd' ? ACL_GROUP : ACL_TOPIC,
                         .pattern_type = ends_with(name, "-") ? ACL_PREFIXED : ACL_LITERAL,
                         .operation = operations[strchr(kinds, kind) - kinds],
                         .permission_type = kind == 'n' ? ACL_DENY : ACL_ALLOW,
                         .resource_name = name,
                         .principal = principal};
    }
    write_scope_update(scope, acls, count);
    write_scope_add_group(scope, "app-g");
    write_scope_add_group(scope, "b-g");
}

static bool may_write(const struct write_scope *scope)
{
    LOCAL_ARENA(arena);
    struct user_set readers = write_scope_find_readers(scope, "app-g", &arena);
    struct user_set writers = write_scope_find_writers(scope, "app-t", &arena);
    return write_scope_may_write(&readers, &writers);
}

#define OTHER_APPLICATION "User:b r b-g,User:b w app-t"

static void acls_tell_what_an_application_may_write(UNUSED void **state)
{
    static const struct {
        const char *acls;
        bool expected;
    } cases[] = {
        {"User:a r app-g," OTHER_APPLICATION, false},
        {"User:a r app-,User:b r b-,User:b w app-", false},
        {"User:a r app-g,User:a t app-t,User:a w other," OTHER_APPLICATION, false},
        {"User:a r app-g,User:b d app-g," OTHER_APPLICATION, false},
        {"User:a r app-g,User:a w app-t," OTHER_APPLICATION, true},
        {"User:a r app-g,User:a w app-," OTHER_APPLICATION, true},
        {"User:a r app-g,User:a a *," OTHER_APPLICATION, true},
        {"User:a r app-g,User:a w app-t,User:a n app-t," OTHER_APPLICATION, true},
        {"User:a r app-g,User:b r *," OTHER_APPLICATION, true},
        /* The application may produce as a user who has no group. */
        {"User:a r app-g,User:b w app-t", true},
        {"User:a r app-g,User:b r unused,User:b w app-t", true},
        {"User:a r app-g,User:c w app-t," OTHER_APPLICATION, true},
        {"User:a r app-g,User:c w *," OTHER_APPLICATION, true},
        /* It may produce as a super user, or to a topic that is open to all. */
        {"User:a r app-g", true},
        {"User:a r app-g,User:b r b-g,User:b t app-t", true},
        {"User:a r app-g,User:b r b-g,User:b w *", true},
        /* The ACLs do not tell whose group it is, or who the users are. */
        {"", true},
        {OTHER_APPLICATION, true},
        {"User:a r *," OTHER_APPLICATION, true},
        {"User:a d app-g," OTHER_APPLICATION, true},
        {"User:* r app-g," OTHER_APPLICATION, true},
        {"User:a r app-g,User:* r b-g,User:* w app-t", true},
        {"Group:a r app-g," OTHER_APPLICATION, true},
        {"User:a r app-g,RedpandaRole:b r b-g,RedpandaRole:b w app-t", true},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct write_scope *scope = write_scope_new();
        update_scope(scope, c->acls);
        if (may_write(scope) != c->expected) {
            fail_msg("wrong result for \"%s\"", c->acls);
        }
        write_scope_free(scope);
    }
}

static void a_revoked_right_still_counts(UNUSED void **state)
{
    static const char *const changes[][2] = {
        {"User:a r app-g,User:a w app-t", "User:a r app-g," OTHER_APPLICATION},
        {"User:a r app-g,User:c w app-t", "User:a r app-g," OTHER_APPLICATION},
        {"User:a r app-g," OTHER_APPLICATION, "User:a r app-g,User:b r b-g"},
        {"User:a r app-g," OTHER_APPLICATION, OTHER_APPLICATION},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(changes); i++) {
        struct write_scope *scope = write_scope_new();
        update_scope(scope, changes[i][0]);
        update_scope(scope, changes[i][1]);
        assert_true(may_write(scope));
        write_scope_free(scope);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_that_is_always_behind_still_reaches_samples),
        cmocka_unit_test(an_end_that_has_not_risen_serves_the_later_sample),
        cmocka_unit_test(only_idle_groups_that_cost_a_request_are_skipped),
        cmocka_unit_test(only_a_group_that_may_need_records_limits_a_trim),
        cmocka_unit_test(offsets_are_equal_only_with_their_metadata),
        cmocka_unit_test(acls_tell_what_an_application_may_write),
        cmocka_unit_test(a_revoked_right_still_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
