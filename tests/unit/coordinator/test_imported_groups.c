/* Share and streams groups whose members were still running when Kafka stopped.
 * tests/interop/migration.py checks that Kafka 4.4.0 loads what is written for empty groups. */
#include "broker/coordinator/group/group_internal.h"
#include "tests/unit/coordinator/request_helpers.h"

/* Kafka has three records for a group, and three for each of its members. */
enum { TOMBSTONES = 3 + 3 };

static int64_t end_offset(struct fixture *f)
{
    return log_assigned_end(replica_log(f->groups->coordinator.shards->replica));
}

/* Loads group "g", in which member "a" was updated and member "b" has left. The values are never
 * decoded, so each record repeats its key as its value. */
static struct fixture *load_group(int16_t group_type, int16_t member_type)
{
    struct fixture *f = group_fixture_new(1, NULL);
    struct coordinator_batch batch = coordinator_batch_of(f->groups->coordinator.shards);
    const struct wire_message *schema = &wire_consumer_group_member_metadata_key;
    for (int i = 0; i < 4; i++) {
        struct consumer_group_member_metadata_key key = {wire_str("g"),
                                                         wire_str(i < 2 ? "a" : "b")};
        coordinator_batch_add(&batch, member_type, schema, &key, schema, 0, i < 3 ? &key : NULL);
    }
    struct consumer_group_metadata_key key = {wire_str("g")};
    schema = &wire_consumer_group_metadata_key;
    coordinator_batch_add(&batch, group_type, schema, &key, schema, 0, &key);
    assert_int_equal(coordinator_append(&batch), KAFKA_NONE);
    fixture_run(f, 100);
    reload_coordinator(f);
    group_shard_start_expiry(group_shard_of(f->groups->coordinator.shards));
    fixture_run(f, 1);
    assert_string_equal(state_of(f, "g"), "Empty");
    return f;
}

static int16_t begin_join(struct fixture *f)
{
    struct test_call *call = join(f, (struct member_spec){.group = "g"});
    int16_t error = await_join(call)->error_code;
    call_free(call);
    return error;
}

static void test_share_group_is_reserved_until_deleted(void **state)
{
    struct fixture *f = load_group(RECORD_SHARE_GROUP, RECORD_SHARE_MEMBER);
    int64_t before = end_offset(f);
    (void)state;
    assert_int_equal(begin_join(f), KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    assert_int_not_equal(await_commit(commit(f, "g", "", -1, "t", 5)), KAFKA_NONE);
    assert_int_equal(await_group_delete(delete_group(f, "g")), KAFKA_NONE);
    assert_int_equal(end_offset(f), before + TOMBSTONES);
    reload_coordinator(f);
    assert_int_equal(begin_join(f), KAFKA_MEMBER_ID_REQUIRED);
    fixture_free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_share_group_is_reserved_until_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
