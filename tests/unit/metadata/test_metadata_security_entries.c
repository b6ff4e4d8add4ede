/* Tests the storage of ACLs, SCRAM credentials and client quotas in the metadata image. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/metadata/record_serde.h"
#include "broker/metadata/security_entries.h"
#include "common/wire/messages/access_control_entry_record.h"
#include "common/wire/messages/client_quota_record.h"
#include "common/wire/messages/remove_access_control_entry_record.h"
#include "common/wire/messages/remove_user_scram_credential_record.h"
#include "common/wire/messages/user_scram_credential_record.h"
#include "tests/support/metadata_inspect.h"
#include "tests/support/test_main.h"

static struct image_delta delta;

static enum err apply_framed(void *image, const void *record, size_t size)
{
    return image_apply_record(image, &delta, record, size, 0, 0, 0, NULL);
}

static enum err apply(struct image *image, enum record_key key, const void *record)
{
    struct record_list list = {0};
    record_list_add(&list, key, 0, record);
    enum err error = apply_framed(image, list.out.bytes.data, list.out.bytes.size);
    record_list_free(&list);
    return error;
}

static enum err set_quota(struct image *image, const char *type, const char *name, double value)
{
    struct client_quota_record_entity entity = {wire_str(type), wire_str(name)};
    struct client_quota_record record = {.entity = {.items = &entity, .count = 1},
                                         .key = wire_str("rate"),
                                         .value = value,
                                         .remove = value < 0};
    return apply(image, RECORD_CLIENT_QUOTA, &record);
}

static int user_quota(const struct image *image, const char *name)
{
    const struct image_quota *quota =
        image_quota(image, &(struct image_quota_entity){{true}, {name}}, "rate");
    return quota == NULL ? -1 : (int)quota->value;
}

static void quota_entities_are_distinct(void **state)
{
    (void)state;
    struct image *image = image_new();
    set_quota(image, "user", NULL, 1);
    set_quota(image, "user", "", 2);
    set_quota(image, "client-id", "a", 3);
    assert_int_equal(set_quota(image, "rack", "a", 4), ERR_UNSUPPORTED);
    assert_int_equal(user_quota(image, NULL), 1);
    assert_int_equal(user_quota(image, ""), 2);
    assert_int_equal(user_quota(image, "a"), -1);
    set_quota(image, "user", NULL, -1);
    assert_int_equal(user_quota(image, NULL), -1);
    assert_int_equal(image_entry_count(image, IMAGE_QUOTA), 2);
    image_free(image);
    image_delta_clear(&delta);
}

static void assert_three_changes(void)
{
    assert_int_equal(delta.entry_count, 3);
    assert_int_equal((int)delta.entries[0].before->quota.value, 1);
    assert_int_equal((int)delta.entries[0].after->quota.value, 2);
    assert_string_equal(delta.entries[1].before->acl.principal, "User:alice");
    assert_null(delta.entries[1].after);
    assert_int_equal(delta.entries[2].before->scram.mechanism, 1);
    assert_null(delta.entries[2].after);
    image_delta_clear(&delta);
}

static void snapshots_and_deltas_cover_all_kinds(void **state)
{
    (void)state;
    struct image *image = image_new();
    struct uuid id = uuid_from_number(7);
    set_quota(image, "user", "alice", 1);
    apply(image, RECORD_ACCESS_CONTROL_ENTRY,
          &(struct access_control_entry_record){.id = id, .principal = wire_str("User:alice")});
    for (int8_t mechanism = 1; mechanism <= 2; mechanism++) {
        apply(image, RECORD_USER_SCRAM_CREDENTIAL,
              &(struct user_scram_credential_record){.name = wire_str("alice"),
                                                     .mechanism = mechanism});
    }
    struct image *clone = image_clone(image);
    struct image *loaded = image_new();
    assert_int_equal(image_write(image, apply_framed, loaded), ERR_NONE);
    image_delta_clear(&delta);

    set_quota(image, "user", "alice", 2);
    apply(image, RECORD_REMOVE_ACCESS_CONTROL_ENTRY,
          &(struct remove_access_control_entry_record){id});
    apply(image, RECORD_REMOVE_USER_SCRAM_CREDENTIAL,
          &(struct remove_user_scram_credential_record){wire_str("alice"), 1});
    assert_three_changes();
    assert_null(image_acl(image, &id));
    assert_non_null(image_acl(clone, &id));
    assert_null(image_scram(image, "alice", 1));
    assert_non_null(image_scram(image, "alice", 2));
    assert_true(image_equal(clone, loaded));
    assert_false(image_equal(image, loaded));

    image_delta_between(&delta, loaded, image);
    image_free(loaded);
    image_free(clone);
    image_free(image);
    assert_three_changes();
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quota_entities_are_distinct),
        cmocka_unit_test(snapshots_and_deltas_cover_all_kinds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
