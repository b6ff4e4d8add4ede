/* Very large groups and requests must not block the event loop. */
#include "common/base/mem.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/sync_group.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

/* Joins with 32 protocols unique to this member, followed by 32 that all members share. */
static struct test_call *join_many(struct fixture *f, int number)
{
    enum { OWN = 32, SHARED = 32 };
    struct test_call *a = call_new(f, WIRE_JOIN_GROUP, 3);
    struct join_group_request *r = (void *)(uintptr_t)a->call.request;
    r->group_id = wire_str("g");
    r->session_timeout_ms = r->rebalance_timeout_ms = 10000;
    r->protocol_type = wire_str("consumer");
    r->protocols.count = OWN + SHARED;
    r->protocols.items = arena_array(&a->arena, OWN + SHARED, sizeof *r->protocols.items);
    for (int i = 0; i < OWN + SHARED; i++) {
        r->protocols.items[i].name =
            wire_str(arena_printf(&a->arena, "%d-%d", i < OWN ? number : -1, i));
    }
    call_submit(a);
    return a;
}

/* Protocol selection among thousands of members. A quadratic algorithm would time out. */
static void test_many_protocols(void **state)
{
    (void)state;
    enum { MEMBERS = 8000 };
    struct groups_config config = quick_config();
    config.initial_rebalance_delay_ms = 3000;
    struct fixture *f = group_fixture_new(18, &config);
    struct test_call **calls = mem_array(MEMBERS, sizeof *calls);
    for (int i = 0; i < MEMBERS; i++) {
        calls[i] = join_many(f, i);
    }
    const struct join_group_response *response = await_join(calls[0]);
    assert_int_equal(response->error_code, 0);
    assert_int_equal(response->members.count, MEMBERS);
    assert_true(wire_str_is(response->protocol_name, "-1-32"));
    for (int i = 0; i < MEMBERS; i++) {
        call_free(calls[i]);
    }
    mem_free(calls);
    fixture_free(f);
}

/* The leader of a 100,000-member group sends SyncGroup with two assignments per member. The test
 * would time out if the coordinator searched for members linearly. */
static void test_many_assignments(void **state)
{
    (void)state;
    enum { MEMBERS = 100000, NAMED = 2 * MEMBERS };
    struct groups_config config = quick_config();
    config.initial_rebalance_delay_ms = 3000;
    config.max_size = MEMBERS;
    struct fixture *f = group_fixture_new(21, &config);
    struct test_call **calls = mem_array(MEMBERS, sizeof *calls);
    for (int i = 0; i < MEMBERS; i++) {
        calls[i] = join(f, (struct member_spec){.group = "g", .version = 3});
    }
    const struct join_group_response *response = await_join(calls[0]);
    assert_int_equal(response->members.count, MEMBERS);
    struct test_call *sync = call_new(f, WIRE_SYNC_GROUP, 3);
    struct sync_group_request *r = (void *)(uintptr_t)sync->call.request;
    r->group_id = wire_str("g");
    r->member_id = response->member_id;
    r->generation_id = 1;
    r->assignments.count = NAMED;
    r->assignments.items = arena_array(&sync->arena, NAMED, sizeof *r->assignments.items);
    for (int i = 0; i < NAMED; i++) {
        r->assignments.items[i].member_id = response->members.items[i % MEMBERS].member_id;
    }
    call_submit(sync);
    for (int i = 0; i < MEMBERS; i++) {
        call_free(calls[i]);
    }
    call_free(sync);
    mem_free(calls);
    fixture_free(f);
}

/* A LeaveGroup request that lists far more members than the group has is rejected. */
static void test_many_leave(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(19, NULL);
    struct test_call *one = join(f, (struct member_spec){.group = "g", .version = 3});
    assert_int_equal(await_join(one)->error_code, 0);
    struct test_call *a = call_new(f, WIRE_LEAVE_GROUP, 5);
    struct leave_group_request *all = (void *)(uintptr_t)a->call.request;
    all->group_id = wire_str("g");
    all->members.count = 100000;
    all->members.items = arena_array(&a->arena, 100000, sizeof *all->members.items);
    call_submit(a);
    assert_int_equal(((struct leave_group_response *)a->call.response)->error_code,
                     KAFKA_INVALID_REQUEST);
    call_free(a);
    call_free(one);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_many_protocols)),
        SLOW_TEST(cmocka_unit_test(test_many_assignments)),
        cmocka_unit_test(test_many_leave),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
