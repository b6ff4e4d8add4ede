/* Tests how principals share the room for committed offsets in the cluster's description. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/backup/saved_groups.h"
#include "tests/support/test_main.h"

enum { ALICE = 1, BOB = 2, LIMIT_BYTES = 100000 };

static void save_groups(struct saved_groups *groups, int64_t owner, int count)
{
    static const char metadata[800];
    LOCAL_ARENA(arena);
    struct backup_cluster_offset offset = {.metadata = {metadata, sizeof metadata}};
    for (int i = 0; i < count; i++) {
        struct saved_group *group =
            saved_groups_get(groups, wire_str(arena_printf(&arena, "%d-%d", (int)owner, i)), owner);
        if (group != NULL) {
            groups->cursor = owner == ALICE ? group : groups->cursor;
            saved_groups_set(groups, group, &offset, 1);
        }
        assert_true(groups->bytes <= LIMIT_BYTES);
    }
}

static int count_saved(const struct saved_groups *groups, int64_t owner)
{
    int count = 0;
    HASH_FOREACH(group, groups->by_id) {
        count += group->owner->id == owner && group->offset_count > 0;
    }
    return count;
}

static void one_principal_cannot_crowd_out_another(void **state)
{
    (void)state;
    struct saved_groups groups = {.max_bytes = LIMIT_BYTES};
    save_groups(&groups, ALICE, 90);
    assert_false(groups.has_overflowed);
    save_groups(&groups, ALICE, 500);
    assert_true(groups.has_overflowed);
    save_groups(&groups, BOB, 40);
    assert_int_equal(groups.cursor->owner->id, BOB);
    save_groups(&groups, ALICE, 500);
    assert_int_equal(count_saved(&groups, BOB), 40);
    save_groups(&groups, BOB, 500);
    assert_in_range(count_saved(&groups, ALICE), 45, 55);
    assert_in_range(count_saved(&groups, BOB), 45, 55);
    saved_groups_free(&groups);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_principal_cannot_crowd_out_another)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
