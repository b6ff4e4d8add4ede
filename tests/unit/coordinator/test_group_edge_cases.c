/* Edge cases of Kafka's classic group protocol, one rule per test. */
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/sync_group.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { ID_MAX = 200 };

/* Joins and syncs as the only member. Stores the member ID in `id` and returns the generation. */
static int32_t join_alone(struct fixture *f, struct member_spec spec, char *id)
{
    struct test_call *a = join(f, spec);
    assert_int_equal(await_join(a)->error_code, 0);
    int32_t generation = await_join(a)->generation_id;
    snprintf(id, ID_MAX, "%.*s", await_join(a)->member_id.size, await_join(a)->member_id.data);
    call_free(a);
    a = sync_group(f, spec.group, id, generation, NULL);
    call_wait(a);
    call_free(a);
    return generation;
}

/* A JoinGroup from the leader always starts a rebalance, since topic metadata may have changed. */
static void test_leader_rejoins(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(1, NULL);
    char id[ID_MAX];
    char same[ID_MAX];
    struct member_spec spec = {.group = "g", .version = 3};
    assert_int_equal(join_alone(f, spec, id), 1);
    spec.member = id;
    assert_int_equal(join_alone(f, spec, same), 2);
    assert_string_equal(same, id);
    fixture_free(f);
}

/* KIP-559: SyncGroup v5 must name the group's protocol type and protocol. */
static void test_sync_names_the_protocol(void **state)
{
    (void)state;
    static const struct {
        const char *type;
        const char *name;
        int16_t error;
    } cases[] = {{"consumer", "range", 0},
                 {"consumer", NULL, KAFKA_INCONSISTENT_GROUP_PROTOCOL},
                 {"consumer", "roundrobin", KAFKA_INCONSISTENT_GROUP_PROTOCOL},
                 {"connect", "range", KAFKA_INCONSISTENT_GROUP_PROTOCOL}};
    struct fixture *f = group_fixture_new(2, NULL);
    char id[ID_MAX];
    assert_int_equal(join_alone(f, (struct member_spec){.group = "g", .version = 3}, id), 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct test_call *a = call_new(f, WIRE_SYNC_GROUP, 5);
        struct sync_group_request *r = request_of(a);
        r->group_id = wire_str("g");
        r->member_id = wire_str(id);
        r->generation_id = 1;
        r->protocol_type = wire_str(cases[i].type);
        r->protocol_name = wire_str(cases[i].name);
        call_submit(a);
        call_wait(a);
        const struct sync_group_response *out = a->call.response;
        assert_int_equal(out->error_code, cases[i].error);
        call_free(a);
    }
    fixture_free(f);
}

/* LeaveGroup with an outdated member ID cannot remove a static member (KIP-345). */
static void test_leave_with_fenced_member_id(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(3, NULL);
    char id[ID_MAX];
    const struct member_spec spec = {.group = "g", .instance = "i"};
    assert_int_equal(join_alone(f, spec, id), 1);
    for (int i = 0; i < 2; i++) {
        struct test_call *a = call_new(f, WIRE_LEAVE_GROUP, 5);
        struct leave_group_request *r = request_of(a);
        struct leave_group_request_member self = {.member_id = wire_str(i == 0 ? "old" : id),
                                                  .group_instance_id = wire_str("i")};
        r->group_id = wire_str("g");
        r->members.items = &self;
        r->members.count = 1;
        call_submit(a);
        call_wait(a);
        const struct leave_group_response *out = a->call.response;
        assert_int_equal(out->members.items[0].error_code, i == 0 ? KAFKA_FENCED_INSTANCE_ID : 0);
        assert_string_equal(state_of(f, "g"), i == 0 ? "Stable" : "Empty");
        call_free(a);
    }
    fixture_free(f);
}

/* The coordinator reloads a static member from the log, and the member then sends a heartbeat.
 * After that, a JoinGroup with the same group.instance.id but another member ID must get
 * FENCED_INSTANCE_ID. */
static void test_fencing_after_reload(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(4, NULL);
    char id[ID_MAX];
    struct member_spec spec = {.group = "g", .instance = "i"};
    assert_int_equal(join_alone(f, spec, id), 1);
    reload_coordinator(f);
    assert_int_equal(heartbeat(f, "g", id, 1), 0);
    spec.member = "old";
    struct test_call *a = join(f, spec);
    assert_int_equal(await_join(a)->error_code, KAFKA_FENCED_INSTANCE_ID);
    call_free(a);
    fixture_free(f);
}

/* An assignment is discarded if a new rebalance starts while it is being written. */
static void test_superseded_assignment(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(5, NULL);
    char id[ID_MAX];
    char plan[ID_MAX + 8];
    struct member_spec spec = {.group = "g", .version = 3};
    struct test_call *a = join(f, spec);
    snprintf(id, ID_MAX, "%.*s", await_join(a)->member_id.size, await_join(a)->member_id.data);
    call_free(a);
    snprintf(plan, sizeof plan, "%s=old", id);
    struct test_call *old = sync_group(f, "g", id, 1, plan);
    assert_false(old->done);
    spec.member = id;
    spec.metadata = "changed";
    a = join(f, spec);
    assert_int_equal(await_join(a)->generation_id, 2);
    call_free(a);
    fixture_run(f, 1000);
    assert_string_equal(state_of(f, "g"), "CompletingRebalance");
    assert_int_equal(((const struct sync_group_response *)old->call.response)->error_code,
                     KAFKA_REBALANCE_IN_PROGRESS);
    call_free(old);
    fixture_free(f);
}

/* If a member sends a second JoinGroup request while its first is waiting, the first one fails. */
static void test_joins_twice(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(6, NULL);
    char id[ID_MAX];
    struct member_spec spec = {.group = "g", .version = 3};
    assert_int_equal(join_alone(f, spec, id), 1);
    /* A second member joins; its response waits for the first member to rejoin. */
    struct test_call *other = join(f, spec);
    spec.member = id;
    struct test_call *pending = join(f, (struct member_spec){.group = "g"});
    assert_int_equal(await_join(pending)->error_code, KAFKA_MEMBER_ID_REQUIRED);
    struct test_call *first = join(f, spec);
    /* The rebalance still waits for the client that was given a member ID but has not joined. */
    assert_false(first->done || other->done);
    struct test_call *again = join(f, spec);
    assert_true(first->done);
    assert_int_equal(await_join(first)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
    /* Wait until the unused member ID expires, which completes the rebalance. */
    fixture_run(f, 11000);
    assert_int_equal(await_join(again)->generation_id, 2);
    assert_int_equal(await_join(other)->generation_id, 2);
    call_free(other);
    call_free(pending);
    call_free(first);
    call_free(again);
    fixture_free(f);
}

/* A rebalance completes when the last missing member leaves. An empty group is still Empty after a
 * reload. */
static void test_last_members_leave(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(7, NULL);
    char id[ID_MAX];
    struct member_spec spec = {.group = "g", .version = 3};
    assert_int_equal(join_alone(f, spec, id), 1);
    struct test_call *other = join(f, spec);
    assert_false(other->done);
    assert_int_equal(leave(f, "g", id), 0);
    assert_true(other->done);
    assert_int_equal(await_join(other)->generation_id, 2);
    snprintf(id, ID_MAX, "%.*s", await_join(other)->member_id.size,
             await_join(other)->member_id.data);
    call_free(other);
    struct test_call *sync = sync_group(f, "g", id, 2, NULL);
    call_wait(sync);
    call_free(sync);
    assert_int_equal(leave(f, "g", id), 0);
    fixture_run(f, 100);
    reload_coordinator(f);
    assert_string_equal(state_of(f, "g"), "Empty");
    fixture_free(f);
}

/* A static member that rejoins without the group's selected protocol causes a rebalance. */
static void test_static_member_drops_protocol(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(8, NULL);
    for (int32_t left = 2; left > 0; left--) {
        struct test_call *a = call_new(f, WIRE_JOIN_GROUP, 9);
        struct join_group_request *r = request_of(a);
        struct join_group_request_protocol protocols[2] = {{.name = wire_str("roundrobin")},
                                                           {.name = wire_str("range")}};
        r->group_id = wire_str("g");
        r->group_instance_id = wire_str("i");
        r->session_timeout_ms = r->rebalance_timeout_ms = 10000;
        r->protocol_type = wire_str("consumer");
        r->protocols.items = &protocols[2 - left];
        r->protocols.count = left;
        call_submit(a);
        assert_int_equal(await_join(a)->error_code, 0);
        assert_int_equal(await_join(a)->generation_id, 3 - left);
        assert_true(wire_str_is(await_join(a)->protocol_name, left == 2 ? "roundrobin" : "range"));
        struct test_call *sync =
            sync_group(f, "g",
                       arena_printf(&a->arena, "%.*s", await_join(a)->member_id.size,
                                    await_join(a)->member_id.data),
                       3 - left, NULL);
        call_wait(sync);
        call_free(sync);
        call_free(a);
    }
    fixture_free(f);
}

/* A commit counts as a heartbeat, and its metadata may be exactly offset.metadata.max.bytes long
 * (Kafka's OffsetMetadataManager.commitOffset). */
static void test_commits(void **state)
{
    (void)state;
    for (int32_t limit = 3; limit <= 4; limit++) {
        struct groups_config config = quick_config();
        /* The test commits 4 bytes of metadata, so a limit of 3 rejects it and a limit of 4 accepts
         * it. */
        config.offset_metadata_max_bytes = limit;
        struct fixture *f = group_fixture_new(9, &config);
        char id[ID_MAX];
        assert_int_equal(join_alone(f, (struct member_spec){.group = "g", .version = 3}, id), 1);
        for (int i = 0; i < 4; i++) {
            assert_int_equal(await_commit(commit(f, "g", id, 1, "t", i)),
                             limit == 3 ? KAFKA_OFFSET_METADATA_TOO_LARGE : 0);
            fixture_run(f, 6000);
        }
        assert_int_equal(heartbeat(f, "g", id, 1), 0);
        fixture_free(f);
    }
}

/* A group's first rebalance does not wait for a client that has only obtained a member ID. Kafka
 * 4.4.0 behaves the same way. */
static void test_first_rebalance_ignores_pending_members(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(1, NULL);
    struct test_call *pending = join(f, (struct member_spec){.group = "g"});
    assert_int_equal(await_join(pending)->error_code, KAFKA_MEMBER_ID_REQUIRED);
    struct test_call *first = join(f, (struct member_spec){.group = "g", .version = 3});
    assert_true(first->done);
    assert_int_equal(await_join(first)->generation_id, 1);
    call_free(first);
    call_free(pending);
    fixture_free(f);
}

/* As in Kafka 4.4.0, an empty group ID is valid for OffsetCommit but not for Heartbeat or
 * OffsetDelete. */
static void test_empty_group_id(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(1, NULL);
    assert_int_equal(await_commit(commit(f, "", "", -1, "t", 1)), KAFKA_NONE);
    assert_int_equal(heartbeat(f, "", "member", 1), KAFKA_INVALID_GROUP_ID);
    assert_int_equal(await_offset_delete(delete_offset(f, "", "t")), KAFKA_INVALID_GROUP_ID);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_leader_rejoins),
        cmocka_unit_test(test_sync_names_the_protocol),
        cmocka_unit_test(test_leave_with_fenced_member_id),
        cmocka_unit_test(test_fencing_after_reload),
        cmocka_unit_test(test_superseded_assignment),
        cmocka_unit_test(test_joins_twice),
        cmocka_unit_test(test_last_members_leave),
        cmocka_unit_test(test_static_member_drops_protocol),
        cmocka_unit_test(test_commits),
        cmocka_unit_test(test_first_rebalance_ignores_pending_members),
        cmocka_unit_test(test_empty_group_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
