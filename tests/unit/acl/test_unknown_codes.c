/* A response's undefined codes become UNKNOWN, as in Kafka 4.4.0's ResourceType.fromCode, and a
 * request keeps them. This also compares the ranges in the schemas with the C enums. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/acl/acl.h"
#include "common/wire/adoption.h"
#include "common/wire/backup.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_acls.h"
#include "common/wire/messages/describe_backup.h"
#include "common/wire/reflection.h"
#include "tests/support/test_main.h"

/* Returns the field at a dotted path, and gives each empty array on the way one element. */
static int8_t *find_code(struct wire_value v, const char *path, struct arena *arena)
{
    for (char *rest = arena_strdup(arena, path); rest != NULL;) {
        v = wire_value_field(v, strsep(&rest, "."));
        assert_non_null(v.at);
        if (v.is_array) {
            wire_value_extend(v, wire_value_count(v) == 0, arena);
            v = wire_value_item(v, 0);
        }
    }
    return v.at;
}

static int round_trip(const struct wire_message *m, const char *path, int code)
{
    LOCAL_ARENA(arena);
    LOCAL_WIRE_OUT(out);
    struct wire_value v =
        wire_value_of(m, wire_message_max(m), arena_alloc(&arena, wire_message_size(m)));
    *find_code(v, path, &arena) = (int8_t)code;
    assert_int_equal(wire_encode(m, v.version, v.at, &out), ERR_NONE);
    struct wire_in in = wire_in_of(out.bytes.data, out.bytes.size);
    assert_int_equal(wire_decode(m, v.version, &in, v.at, &arena), ERR_NONE);
    return *find_code(v, path, &arena);
}

static void test_every_code(UNUSED void **state)
{
    static const struct {
        const struct wire_message *message;
        const char *path;
        int count;
    } enums[] = {
        {&wire_describe_acls_response, "resources.resource_type", ACL_RESOURCE_TYPES},
        {&wire_describe_acls_response, "resources.pattern_type", ACL_PATTERN_TYPES},
        {&wire_describe_acls_response, "resources.acls.operation", ACL_OPERATIONS},
        {&wire_describe_acls_response, "resources.acls.permission_type", ACL_PERMISSION_TYPES},
        {&wire_describe_backup_response, "acls.resource_type", ACL_RESOURCE_TYPES},
        {&wire_describe_backup_response, "acls.pattern_type", ACL_PATTERN_TYPES},
        {&wire_describe_backup_response, "acls.operation", ACL_OPERATIONS},
        {&wire_describe_backup_response, "acls.permission_type", ACL_PERMISSION_TYPES},
        {&wire_describe_backup_response, "default_access", BACKUP_ACCESS_DENIED + 1},
        {&wire_describe_backup_response, "clusters.default_access", BACKUP_ACCESS_DENIED + 1},
        {&wire_describe_backup_response, "topics.configs.origin", BACKUP_CONFIG_INHERITED + 1},
        {&wire_inspect_stray_response, "outcomes.outcome", ADOPTION_COMMITTED + 1},
    };
    for (int code = INT8_MIN; code <= INT8_MAX; code++) {
        FOR_EACH(e, enums, ARRAY_LENGTH(enums)) {
            assert_int_equal(round_trip(e->message, e->path, code),
                             code > 0 && code < e->count ? code : 0);
        }
        assert_int_equal(round_trip(&wire_create_acls_request, "creations.resource_type", code),
                         code);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_code)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
