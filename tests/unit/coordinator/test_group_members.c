/* Membership, leader choice and rebalances of classic groups. */
#include "broker/coordinator/group/group_internal.h"
#include "broker/metadata/internal_topics.h"
#include "common/base/mem.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/sync_group.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { ID_MAX = 200 };

static void copy_id(char *to, struct wire_str id)
{
    snprintf(to, ID_MAX, "%.*s", id.size, id.data);
}

/* Forms a stable group with member IDs `a` (the leader) and `b`. Returns the generation. */
static int32_t form_stable_group(struct fixture *f, const char *group, char *a, char *b)
{
    struct test_call *one = join_fully(f, (struct member_spec){.group = group});
    copy_id(a, await_join(one)->member_id);
    struct test_call *two =
        join_fully(f, (struct member_spec){.group = group, .metadata = "other"});
    assert_false(two->done); /* The join waits for the first member to rejoin. */
    assert_int_equal(heartbeat(f, group, a, 1), KAFKA_REBALANCE_IN_PROGRESS);
    struct test_call *again = join(f, (struct member_spec){.group = group, .member = a});
    copy_id(b, await_join(two)->member_id);
    struct join_group_response *lead = await_join(again);
    assert_int_equal(lead->error_code, 0);
    assert_true(wire_str_is(lead->leader, a));
    assert_true(wire_str_is(await_join(two)->leader, a));
    assert_int_equal(lead->members.count, 2);
    assert_int_equal(await_join(two)->members.count, 0);
    assert_int_equal(lead->members.items[1].metadata.size, 5);
    int32_t generation = lead->generation_id;
    char plan[500];
    snprintf(plan, sizeof plan, "%s=for-a %s=for-b", a, b);
    struct test_call *follower = sync_group(f, group, b, generation, NULL);
    assert_false(follower->done);
    struct test_call *leader = sync_group(f, group, a, generation, plan);
    assert_false(leader->done); /* SyncGroup waits for the assignment to be written. */
    call_wait(follower);
    call_wait(leader);
    const struct sync_group_response *part = follower->call.response;
    assert_int_equal(part->error_code, 0);
    assert_memory_equal(part->assignment.data, "for-b", 5);
    assert_string_equal(state_of(f, group), "Stable");
    call_free(one);
    call_free(two);
    call_free(again);
    call_free(follower);
    call_free(leader);
    return generation;
}

static void test_two_members(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(1, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    assert_int_equal(form_stable_group(f, "g", a, b), 2);
    assert_int_equal(heartbeat(f, "g", a, 2), 0);
    assert_int_equal(heartbeat(f, "g", a, 1), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(heartbeat(f, "g", "unknown-member", 2), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(heartbeat(f, "nogroup", a, 2), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(leave(f, "g", "unknown-member"), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(leave(f, "g", a), 0);
    assert_int_equal(heartbeat(f, "g", b, 2), KAFKA_REBALANCE_IN_PROGRESS);
    struct test_call *rest = join(f, (struct member_spec){.group = "g", .member = b});
    assert_int_equal(await_join(rest)->generation_id, 3);
    assert_true(wire_str_is(await_join(rest)->leader, b));
    call_free(rest);
    assert_int_equal(leave(f, "g", b), 0);
    assert_string_equal(state_of(f, "g"), "Empty");
    fixture_free(f);
}

static void test_initial_delay(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.initial_rebalance_delay_ms = 3000;
    struct fixture *f = group_fixture_new(2, &config);
    struct test_call *one = join(f, (struct member_spec){.group = "g", .version = 3});
    fixture_run(f, 2900);
    assert_false(one->done);
    struct test_call *two = join(f, (struct member_spec){.group = "g", .version = 3});
    fixture_run(f, 2900); /* The second join extends the initial delay. */
    assert_false(one->done);
    fixture_run(f, 200);
    assert_true(one->done && two->done);
    assert_int_equal(await_join(one)->generation_id, 1);
    assert_int_equal(await_join(one)->members.count, 2);
    call_free(one);
    call_free(two);
    /* The initial delay is capped by the rebalance timeout. */
    one = join(f, (struct member_spec){.group = "h", .version = 3, .rebalance_ms = 500});
    fixture_run(f, 510);
    assert_true(one->done);
    call_free(one);
    fixture_free(f);
}

static void test_session_ends(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(3, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b);
    for (int i = 0; i < 4; i++) {
        fixture_run(f, 3000);
        int16_t expected = i < 3 ? 0 : KAFKA_REBALANCE_IN_PROGRESS;
        assert_int_equal(heartbeat(f, "g", b, generation), expected);
    }
    assert_int_equal(heartbeat(f, "g", a, generation), KAFKA_UNKNOWN_MEMBER_ID);
    fixture_free(f);
}

/* A member that does not rejoin is removed when the rebalance timeout expires. */
static void test_does_not_rejoin(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(4, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b);
    struct test_call *third = join_fully(f, (struct member_spec){.group = "g"});
    struct test_call *again =
        join(f, (struct member_spec){.group = "g", .member = b, .metadata = "x"});
    for (int i = 0; i < 6; i++) {
        fixture_run(f, 3000);
        assert_false(third->done);
        assert_int_equal(heartbeat(f, "g", a, generation), KAFKA_REBALANCE_IN_PROGRESS);
    }
    fixture_run(f, 3000);
    assert_int_equal(await_join(again)->generation_id, generation + 1);
    assert_true(wire_str_is(await_join(third)->leader, b));
    assert_int_equal(await_join(again)->members.count, 2);
    assert_int_equal(heartbeat(f, "g", a, generation + 1), KAFKA_UNKNOWN_MEMBER_ID);
    call_free(third);
    call_free(again);
    fixture_free(f);
}

/* Source: GroupMetadataManager.onLoaded and acceptJoiningMember of Kafka 4.3.1. */
static void test_lowered_max_size(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(5, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b);
    f->groups->config.max_size = 1;
    reload_coordinator(f);
    assert_int_equal(heartbeat(f, "g", a, generation), KAFKA_REBALANCE_IN_PROGRESS);
    struct test_call *first = join(f, (struct member_spec){.group = "g", .member = b});
    struct test_call *last = join(f, (struct member_spec){.group = "g", .member = a});
    assert_int_equal(await_join(last)->error_code, KAFKA_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(await_join(first)->generation_id, generation + 1);
    assert_int_equal(await_join(first)->members.count, 1);
    call_free(first);
    call_free(last);
    fixture_free(f);
}

static void test_rejected_requests(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.max_size = 1;
    struct fixture *f = group_fixture_new(5, &config);
    struct test_call *a = join(f, (struct member_spec){.group = ""});
    assert_int_equal(await_join(a)->error_code, KAFKA_INVALID_GROUP_ID);
    call_free(a);
    a = join(f, (struct member_spec){.group = "g", .session_ms = 10});
    assert_int_equal(await_join(a)->error_code, KAFKA_INVALID_SESSION_TIMEOUT);
    call_free(a);
    a = join(f, (struct member_spec){.group = "g", .member = "made-up"});
    assert_int_equal(await_join(a)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
    call_free(a);
    a = call_new(f, WIRE_JOIN_GROUP, 3);
    struct join_group_request *many = (void *)(uintptr_t)a->call.request;
    many->group_id = wire_str("g");
    many->session_timeout_ms = 10000;
    many->protocol_type = wire_str("consumer");
    many->protocols.count = 100000;
    many->protocols.items = arena_array(&a->arena, 100000, sizeof *many->protocols.items);
    call_submit(a);
    assert_int_equal(await_join(a)->error_code, KAFKA_INVALID_REQUEST);
    call_free(a);
    struct test_call *one = join(f, (struct member_spec){.group = "g", .version = 3});
    assert_int_equal(await_join(one)->error_code, 0);
    char id[ID_MAX];
    copy_id(id, await_join(one)->member_id);
    a = call_new(f, WIRE_SYNC_GROUP, 3);
    struct sync_group_request *plan = (void *)(uintptr_t)a->call.request;
    plan->group_id = wire_str("g");
    plan->member_id = wire_str(id);
    plan->generation_id = 1;
    plan->assignments.count = 100000;
    plan->assignments.items = arena_array(&a->arena, 100000, sizeof *plan->assignments.items);
    call_submit(a);
    assert_true(a->done);
    assert_int_equal(((struct sync_group_response *)a->call.response)->error_code,
                     KAFKA_INVALID_REQUEST);
    call_free(a);
    a = join(f, (struct member_spec){.group = "g", .protocol = "roundrobin", .member = id});
    assert_int_equal(await_join(a)->error_code, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    call_free(a);
    /* Kafka 4.4.0 checks the group's size before the protocol. */
    a = join(f, (struct member_spec){.group = "g", .version = 3, .protocol = "roundrobin"});
    assert_int_equal(await_join(a)->error_code, KAFKA_GROUP_MAX_SIZE_REACHED);
    call_free(a);
    call_free(one);
    fixture_free(f);
}

/* A client id may have the maximum length; the member id derived from it must still encode. */
static void test_maximum_length_names(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(6, NULL);
    char *name = mem_zalloc(32768);
    memset(name, 'n', 32767);
    struct test_call *one = join_fully(f, (struct member_spec){.group = name, .client_id = name});
    assert_int_equal(await_join(one)->error_code, 0);
    assert_true(await_join(one)->member_id.size < 2000);
    char id[ID_MAX * 10];
    snprintf(id, sizeof id, "%.*s", await_join(one)->member_id.size,
             await_join(one)->member_id.data);
    struct test_call *leader = sync_group(f, name, id, 1, NULL);
    call_wait(leader); /* This writes a record with the long client ID and group ID. */
    assert_int_equal(((struct sync_group_response *)leader->call.response)->error_code, 0);
    call_free(leader);
    call_free(one);
    name[5] = 'x';
    /* Put a two-byte UTF-8 character across the 1024-byte limit at which an error message truncates
     * the group ID. The character must not be split. */
    memcpy(name + 1023, "\xc3\xa9", 2);
    struct test_call *describe = call_new(f, WIRE_DESCRIBE_GROUPS, 6);
    struct wire_str twice[] = {wire_str(name), wire_str("g"), wire_str("g")};
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.items = twice;
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.count = 3;
    call_submit(describe); /* The error message with the long group ID must be encodable. */
    assert_true(describe->done);
    const struct describe_groups_response *described = describe->call.response;
    assert_int_equal(described->groups.items[0].error_message.size,
                     1023 + strlen("Group  not found."));
    call_free(describe);
    mem_free(name);
    fixture_free(f);
}

/* During PreparingRebalance, DescribeGroups still shows the previous assignments. */
static void test_described_in_rebalance(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(18, NULL);
    struct test_call *one = join(f, (struct member_spec){.group = "g", .version = 3});
    char id[ID_MAX];
    copy_id(id, await_join(one)->member_id);
    char plan[ID_MAX + 10];
    snprintf(plan, sizeof plan, "%s=all", id);
    struct test_call *sync = sync_group(f, "g", id, 1, plan);
    call_wait(sync);
    struct test_call *two = join(f, (struct member_spec){.group = "g", .version = 3});
    struct test_call *describe = call_new(f, WIRE_DESCRIBE_GROUPS, 5);
    struct wire_str group = wire_str("g");
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.items = &group;
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.count = 1;
    call_submit(describe);
    const struct describe_groups_response *described = describe->call.response;
    assert_true(wire_str_is(described->groups.items[0].group_state, "PreparingRebalance"));
    assert_int_equal(described->groups.items[0].members.items[0].member_assignment.size, 3);
    assert_int_equal(described->groups.items[0].members.items[0].member_metadata.size, 0);
    assert_int_equal(described->groups.items[0].members.items[1].member_assignment.size, 0);
    call_free(describe);
    call_free(two);
    call_free(sync);
    call_free(one);
    fixture_free(f);
}

/* A group is removed if its only client obtained a member ID but then timed out or left without
 * joining. */
static void test_pending(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(7, NULL);
    struct test_call *a = join(f, (struct member_spec){.group = "g"});
    assert_int_equal(await_join(a)->error_code, KAFKA_MEMBER_ID_REQUIRED);
    call_free(a);
    assert_string_equal(state_of(f, "g"), "Empty");
    fixture_run(f, 11000);
    assert_string_equal(state_of(f, "g"), "Dead");
    a = join(f, (struct member_spec){.group = "g"});
    char id[ID_MAX];
    copy_id(id, await_join(a)->member_id);
    call_free(a);
    assert_int_equal(leave(f, "g", id), 0);
    assert_string_equal(state_of(f, "g"), "Dead");
    fixture_free(f);
}

static void test_static_members(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(8, NULL);
    struct test_call *one = join(f, (struct member_spec){.group = "g", .instance = "i1"});
    char a[ID_MAX];
    copy_id(a, await_join(one)->member_id);
    call_free(one);
    char plan[400];
    snprintf(plan, sizeof plan, "%s=mine", a);
    struct test_call *leader = sync_group(f, "g", a, 1, plan);
    call_wait(leader);
    call_free(leader);
    /* A restarted static member gets a new ID without a rebalance, even if its metadata changed. */
    one = join(f, (struct member_spec){.group = "g", .instance = "i1", .metadata = "epoch -1"});
    char again[ID_MAX];
    copy_id(again, await_join(one)->member_id);
    assert_string_not_equal(a, again);
    assert_int_equal(await_join(one)->generation_id, 1);
    assert_true(await_join(one)->skip_assignment);
    assert_int_equal(await_join(one)->members.count, 1);
    assert_true(wire_str_is(await_join(one)->leader, again));
    call_free(one);
    assert_string_equal(state_of(f, "g"), "Stable");
    leader = sync_group(f, "g", again, 1, NULL);
    assert_memory_equal(((struct sync_group_response *)leader->call.response)->assignment.data,
                        "mine", 4);
    call_free(leader);
    /* Before v9 there is no SkipAssignment, so the response names the old member ID as leader. */
    one = join(f, (struct member_spec){.group = "g", .instance = "i1", .version = 7});
    assert_true(wire_str_is(await_join(one)->leader, again));
    assert_int_equal(await_join(one)->members.count, 0);
    char third[ID_MAX];
    copy_id(third, await_join(one)->member_id);
    call_free(one);
    /* The previous member ID is fenced. */
    one = join(f, (struct member_spec){.group = "g", .member = again, .instance = "i1"});
    assert_int_equal(await_join(one)->error_code, KAFKA_FENCED_INSTANCE_ID);
    call_free(one);
    fixture_free(f);
}

/* A static leader that misses a rebalance stays in the group but loses the leadership. */
static void test_static_leader_away(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(9, NULL);
    struct test_call *one =
        join(f, (struct member_spec){.group = "g", .instance = "i1", .session_ms = 100000});
    char a[ID_MAX];
    copy_id(a, await_join(one)->member_id);
    struct test_call *two = join_fully(f, (struct member_spec){.group = "g"});
    fixture_run(f, 21000);
    assert_int_equal(await_join(two)->error_code, 0);
    assert_false(wire_str_is(await_join(two)->leader, a));
    assert_int_equal(await_join(two)->members.count, 2);
    call_free(one);
    call_free(two);
    fixture_free(f);
}

/* A rebalance with only absent static members and no rebalance timeout must not busy-loop. It ends
 * when the last session expires. */
static void test_all_members_absent(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(17, NULL);
    struct member_spec away = {.group = "g", .instance = "i1"};
    struct test_call *one = join(f, away);
    char a[ID_MAX];
    copy_id(a, await_join(one)->member_id);
    call_free(one);
    struct test_call *leader = sync_group(f, "g", a, 1, NULL);
    call_wait(leader);
    call_free(leader);
    away.rebalance_ms = -1;
    one = join(f, away);
    assert_int_equal(await_join(one)->error_code, 0);
    call_free(one);
    struct test_call *two = join(f, (struct member_spec){.group = "g"});
    char b[ID_MAX];
    copy_id(b, await_join(two)->member_id);
    call_free(two);
    two = join(f, (struct member_spec){.group = "g", .member = b, .rebalance_ms = 500});
    assert_int_equal(leave(f, "g", b), 0);
    call_free(two);
    int64_t start_us = sim_now_us(f->sim);
    for (int i = 0; i < 1000 && strcmp(state_of(f, "g"), "Empty") != 0; i++) {
        assert_true(sim_step(f->sim));
    }
    assert_string_equal(state_of(f, "g"), "Empty");
    assert_true(sim_now_us(f->sim) - start_us < INT64_C(60000000));
    fixture_free(f);
}

static void test_leader_dies_in_sync(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(10, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b);
    struct test_call *one =
        join(f, (struct member_spec){.group = "g", .member = a, .metadata = "new"});
    struct test_call *two =
        join(f, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(await_join(one)->generation_id, generation + 1);
    struct test_call *follower = sync_group(f, "g", b, generation + 1, NULL);
    /* The leader's session expires. The waiting follower gets REBALANCE_IN_PROGRESS and stays in
     * the group, although it sent no heartbeat. */
    fixture_run(f, 9000);
    assert_false(follower->done);
    fixture_run(f, 1100);
    assert_true(follower->done);
    assert_int_equal(((struct sync_group_response *)follower->call.response)->error_code,
                     KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(heartbeat(f, "g", b, generation + 1), KAFKA_REBALANCE_IN_PROGRESS);
    call_free(one);
    call_free(two);
    call_free(follower);
    fixture_free(f);
}

/* A member's session does not expire while its SyncGroup waits for a slow leader. */
static void test_slow_leader(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(16, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b) + 1;
    struct test_call *one =
        join(f, (struct member_spec){.group = "g", .member = a, .metadata = "new"});
    struct test_call *two =
        join(f, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(await_join(one)->generation_id, generation);
    struct test_call *follower = sync_group(f, "g", b, generation, NULL);
    for (int i = 0; i < 3; i++) {
        fixture_run(f, 6000);
        assert_int_equal(heartbeat(f, "g", a, generation), 0);
    }
    assert_false(follower->done);
    struct test_call *leader = sync_group(f, "g", a, generation, NULL);
    call_wait(leader);
    assert_int_equal(((struct sync_group_response *)follower->call.response)->error_code, 0);
    assert_int_equal(heartbeat(f, "g", b, generation), 0);
    call_free(one);
    call_free(two);
    call_free(follower);
    call_free(leader);
    fixture_free(f);
}

/* A member that sends heartbeats but no SyncGroup is removed. */
static void test_pending_sync(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(11, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b) + 1;
    struct test_call *one =
        join(f, (struct member_spec){.group = "g", .member = a, .metadata = "new"});
    struct test_call *two =
        join(f, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(await_join(one)->generation_id, generation);
    struct test_call *leader = sync_group(f, "g", a, generation, NULL);
    call_wait(leader);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(heartbeat(f, "g", a, generation), 0);
        assert_int_equal(heartbeat(f, "g", b, generation), 0);
        fixture_run(f, 6500);
    }
    fixture_run(f, 2000);
    assert_int_equal(heartbeat(f, "g", b, generation), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(heartbeat(f, "g", a, generation), KAFKA_REBALANCE_IN_PROGRESS);
    call_free(one);
    call_free(two);
    call_free(leader);
    fixture_free(f);
}

/* A member that disconnects while its request is delayed stays in the group. */
static void test_cancelled(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(12, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b);
    struct test_call *again =
        join(f, (struct member_spec){.group = "g", .member = a, .metadata = "n"});
    assert_false(again->done);
    call_free(again);
    struct test_call *two =
        join(f, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(await_join(two)->generation_id, generation + 1);
    again = join(f, (struct member_spec){.group = "g", .member = a, .metadata = "n"});
    /* The retried JoinGroup gets the response that the member missed, without another rebalance. */
    assert_int_equal(await_join(again)->generation_id, generation + 1);
    struct test_call *leader = sync_group(f, "g", a, generation + 1, NULL);
    call_free(leader);
    fixture_run(f, 100);
    assert_string_equal(state_of(f, "g"), "Stable");
    call_free(again);
    call_free(two);
    fixture_free(f);
}

/* If the assignment write times out, SyncGroup fails and the group rebalances. */
static void test_sync_not_stored(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(13, NULL);
    struct test_call *one = join(f, (struct member_spec){.group = "g", .version = 3});
    char a[ID_MAX];
    copy_id(a, await_join(one)->member_id);
    sim_disk_latency(f->node, SIM_SYNC, (struct sim_latency){.min_us = 6000000, .max_us = 6000000});
    struct test_call *leader = sync_group(f, "g", a, 1, NULL);
    fixture_run(f, 5100);
    assert_true(leader->done);
    assert_int_equal(((struct sync_group_response *)leader->call.response)->error_code,
                     KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_string_equal(state_of(f, "g"), "PreparingRebalance");
    call_free(leader);
    call_free(one);
    fixture_free(f);
}

static void test_coordinator_move(void **state)
{
    (void)state;
    struct fixture *f = group_fixture_new(14, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(f, "g", a, b);
    struct test_call *waits =
        join(f, (struct member_spec){.group = "g", .member = a, .metadata = "n"});
    struct record_list list = {0};
    put_leader(&list, topic_id_of(f, "__consumer_offsets"), 0, 2);
    fixture_apply(f, &list);
    assert_int_equal(await_join(waits)->error_code, KAFKA_NOT_COORDINATOR);
    call_free(waits);
    assert_int_equal(heartbeat(f, "g", a, generation), KAFKA_NOT_COORDINATOR);
    reload_coordinator(f);
    /* The reload restores the generation, members and assignments. */
    assert_int_equal(heartbeat(f, "g", a, generation), 0);
    assert_int_equal(heartbeat(f, "g", b, generation), 0);
    struct test_call *sync = sync_group(f, "g", b, generation, NULL);
    assert_memory_equal(((struct sync_group_response *)sync->call.response)->assignment.data,
                        "for-b", 5);
    call_free(sync);
    /* Members restored from the log must also expire after their 10 s session timeout. */
    fixture_run(f, 11000);
    assert_int_equal(heartbeat(f, "g", b, generation), KAFKA_UNKNOWN_MEMBER_ID);
    fixture_free(f);
}

/* Checks the mapping from group ID to __consumer_offsets partition. The expected values come from
 * Utils.abs(id.hashCode()) in Kafka 4.3.1 on Java 17. */
static void test_partition_for(void **state)
{
    (void)state;
    static const struct {
        const char *id;
        int32_t of_50;
        int32_t of_7;
    } rows[] = {{"", 0, 0},
                {"g", 3, 5},
                {"group", 47, 3},
                {"console-consumer-12345", 6, 6},
                {"my-application", 7, 0},
                {"orders", 31, 2},
                {"zzzzzzzzzz", 36, 2},
                {"gr\xc3\xbcn", 49, 4},
                {"\xe6\x97\xa5\xe6\x9c\xac\xe8\xaa\x9e", 43, 5},
                {"\xf0\x9f\x98\x80smile", 41, 6},
                {"\xc3\xa9t\xc3\xa9-\xf0\x9f\x90\xb1", 39, 5},
                /* The Java hash code of this ID is Integer.MIN_VALUE. */
                {"polygenelubricants", 0, 0}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(coordinator_partition_for(wire_str(rows[i].id), 50), rows[i].of_50);
        assert_int_equal(coordinator_partition_for(wire_str(rows[i].id), 7), rows[i].of_7);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_two_members),
        cmocka_unit_test(test_initial_delay),
        cmocka_unit_test(test_session_ends),
        cmocka_unit_test(test_does_not_rejoin),
        cmocka_unit_test(test_lowered_max_size),
        cmocka_unit_test(test_rejected_requests),
        cmocka_unit_test(test_maximum_length_names),
        cmocka_unit_test(test_described_in_rebalance),
        cmocka_unit_test(test_pending),
        cmocka_unit_test(test_static_members),
        cmocka_unit_test(test_static_leader_away),
        cmocka_unit_test(test_all_members_absent),
        cmocka_unit_test(test_leader_dies_in_sync),
        cmocka_unit_test(test_slow_leader),
        cmocka_unit_test(test_pending_sync),
        cmocka_unit_test(test_cancelled),
        cmocka_unit_test(test_sync_not_stored),
        cmocka_unit_test(test_coordinator_move),
        cmocka_unit_test(test_partition_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
