/* Membership, leader choice and rebalances of classic groups. */
#include "common/base/mem.h"
#include "tests/unit/coordinator/requests.h"

enum { ID_MAX = 200 };

static void copy_id(char *to, struct wire_str id)
{
    snprintf(to, ID_MAX, "%.*s", id.size, id.data);
}

/* Forms a stable group with member IDs `a` (the leader) and `b`. Returns the generation. */
static int32_t form_stable_group(struct world *w, const char *group, char *a, char *b)
{
    struct ask *one = join_fully(w, (struct member_spec){.group = group});
    copy_id(a, joined(one)->member_id);
    struct ask *two = join_fully(w, (struct member_spec){.group = group, .metadata = "other"});
    assert_false(two->done); /* The join waits for the first member to rejoin. */
    assert_int_equal(heartbeat(w, group, a, 1), KAFKA_REBALANCE_IN_PROGRESS);
    struct ask *again = join(w, (struct member_spec){.group = group, .member = a});
    copy_id(b, joined(two)->member_id);
    struct join_group_response *lead = joined(again);
    assert_int_equal(lead->error_code, 0);
    assert_true(wire_str_is(lead->leader, a));
    assert_true(wire_str_is(joined(two)->leader, a));
    assert_int_equal(lead->members.count, 2);
    assert_int_equal(joined(two)->members.count, 0);
    assert_int_equal(lead->members.items[1].metadata.size, 5);
    int32_t generation = lead->generation_id;
    char plan[500];
    snprintf(plan, sizeof plan, "%s=for-a %s=for-b", a, b);
    struct ask *follower = sync_group(w, group, b, generation, NULL);
    assert_false(follower->done);
    struct ask *leader = sync_group(w, group, a, generation, plan);
    assert_false(leader->done); /* SyncGroup waits for the assignment to be written. */
    ask_wait(follower);
    ask_wait(leader);
    const struct sync_group_response *part = follower->call.response;
    assert_int_equal(part->error_code, 0);
    assert_memory_equal(part->assignment.data, "for-b", 5);
    assert_string_equal(state_of(w, group), "Stable");
    ask_free(one);
    ask_free(two);
    ask_free(again);
    ask_free(follower);
    ask_free(leader);
    return generation;
}

static void test_two_members(void **state)
{
    (void)state;
    struct world *w = house_new(1, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    assert_int_equal(form_stable_group(w, "g", a, b), 2);
    assert_int_equal(heartbeat(w, "g", a, 2), 0);
    assert_int_equal(heartbeat(w, "g", a, 1), KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(heartbeat(w, "g", "nobody", 2), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(heartbeat(w, "nogroup", a, 2), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(leave(w, "g", "nobody"), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(leave(w, "g", a), 0);
    assert_int_equal(heartbeat(w, "g", b, 2), KAFKA_REBALANCE_IN_PROGRESS);
    struct ask *rest = join(w, (struct member_spec){.group = "g", .member = b});
    assert_int_equal(joined(rest)->generation_id, 3);
    assert_true(wire_str_is(joined(rest)->leader, b));
    ask_free(rest);
    assert_int_equal(leave(w, "g", b), 0);
    assert_string_equal(state_of(w, "g"), "Empty");
    world_free(w);
}

static void test_initial_delay(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.initial_rebalance_delay_ms = 3000;
    struct world *w = house_new(2, &config);
    struct ask *one = join(w, (struct member_spec){.group = "g", .version = 3});
    world_run(w, 2900);
    assert_false(one->done);
    struct ask *two = join(w, (struct member_spec){.group = "g", .version = 3});
    world_run(w, 2900); /* The second join extends the initial delay. */
    assert_false(one->done);
    world_run(w, 200);
    assert_true(one->done && two->done);
    assert_int_equal(joined(one)->generation_id, 1);
    assert_int_equal(joined(one)->members.count, 2);
    ask_free(one);
    ask_free(two);
    /* The initial delay is capped by the rebalance timeout. */
    one = join(w, (struct member_spec){.group = "h", .version = 3, .rebalance_ms = 500});
    world_run(w, 510);
    assert_true(one->done);
    ask_free(one);
    world_free(w);
}

static void test_session_ends(void **state)
{
    (void)state;
    struct world *w = house_new(3, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b);
    for (int i = 0; i < 4; i++) {
        world_run(w, 3000);
        int16_t expected = i < 3 ? 0 : KAFKA_REBALANCE_IN_PROGRESS;
        assert_int_equal(heartbeat(w, "g", b, generation), expected);
    }
    assert_int_equal(heartbeat(w, "g", a, generation), KAFKA_UNKNOWN_MEMBER_ID);
    world_free(w);
}

/* A member that does not rejoin is removed when the rebalance timeout expires. */
static void test_does_not_rejoin(void **state)
{
    (void)state;
    struct world *w = house_new(4, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b);
    struct ask *third = join_fully(w, (struct member_spec){.group = "g"});
    struct ask *again = join(w, (struct member_spec){.group = "g", .member = b, .metadata = "x"});
    for (int i = 0; i < 6; i++) {
        world_run(w, 3000);
        assert_false(third->done);
        assert_int_equal(heartbeat(w, "g", a, generation), KAFKA_REBALANCE_IN_PROGRESS);
    }
    world_run(w, 3000);
    assert_int_equal(joined(again)->generation_id, generation + 1);
    assert_true(wire_str_is(joined(third)->leader, b));
    assert_int_equal(joined(again)->members.count, 2);
    assert_int_equal(heartbeat(w, "g", a, generation + 1), KAFKA_UNKNOWN_MEMBER_ID);
    ask_free(third);
    ask_free(again);
    world_free(w);
}

static void test_rejected_requests(void **state)
{
    (void)state;
    struct groups_config config = quick_config();
    config.max_size = 1;
    struct world *w = house_new(5, &config);
    struct ask *a = join(w, (struct member_spec){.group = ""});
    assert_int_equal(joined(a)->error_code, KAFKA_INVALID_GROUP_ID);
    ask_free(a);
    a = join(w, (struct member_spec){.group = "g", .session_ms = 10});
    assert_int_equal(joined(a)->error_code, KAFKA_INVALID_SESSION_TIMEOUT);
    ask_free(a);
    a = join(w, (struct member_spec){.group = "g", .member = "made-up"});
    assert_int_equal(joined(a)->error_code, KAFKA_UNKNOWN_MEMBER_ID);
    ask_free(a);
    a = ask_new(w, WIRE_JOIN_GROUP, 3);
    struct join_group_request *many = (void *)(uintptr_t)a->call.request;
    many->group_id = wire_str("g");
    many->session_timeout_ms = 10000;
    many->protocol_type = wire_str("consumer");
    many->protocols.count = 100000;
    many->protocols.items = arena_array(&a->arena, 100000, sizeof *many->protocols.items);
    ask_submit(a);
    assert_int_equal(joined(a)->error_code, KAFKA_INVALID_REQUEST);
    ask_free(a);
    struct ask *one = join(w, (struct member_spec){.group = "g", .version = 3});
    assert_int_equal(joined(one)->error_code, 0);
    char id[ID_MAX];
    copy_id(id, joined(one)->member_id);
    a = ask_new(w, WIRE_SYNC_GROUP, 3);
    struct sync_group_request *plan = (void *)(uintptr_t)a->call.request;
    plan->group_id = wire_str("g");
    plan->member_id = wire_str(id);
    plan->generation_id = 1;
    plan->assignments.count = 100000;
    plan->assignments.items = arena_array(&a->arena, 100000, sizeof *plan->assignments.items);
    ask_submit(a);
    assert_true(a->done);
    assert_int_equal(((struct sync_group_response *)a->call.response)->error_code,
                     KAFKA_INVALID_REQUEST);
    ask_free(a);
    a = join(w, (struct member_spec){.group = "g", .protocol = "roundrobin", .member = id});
    assert_int_equal(joined(a)->error_code, KAFKA_INCONSISTENT_GROUP_PROTOCOL);
    ask_free(a);
    /* Kafka 4.4.0 checks the group's size before the protocol. */
    a = join(w, (struct member_spec){.group = "g", .version = 3, .protocol = "roundrobin"});
    assert_int_equal(joined(a)->error_code, KAFKA_GROUP_MAX_SIZE_REACHED);
    ask_free(a);
    ask_free(one);
    world_free(w);
}

/* A client id may have the maximum length; the member id derived from it must still encode. */
static void test_maximum_length_names(void **state)
{
    (void)state;
    struct world *w = house_new(6, NULL);
    char *name = mem_zalloc(32768);
    memset(name, 'n', 32767);
    struct ask *one = join_fully(w, (struct member_spec){.group = name, .client_id = name});
    assert_int_equal(joined(one)->error_code, 0);
    assert_true(joined(one)->member_id.size < 2000);
    char id[ID_MAX * 10];
    snprintf(id, sizeof id, "%.*s", joined(one)->member_id.size, joined(one)->member_id.data);
    struct ask *leader = sync_group(w, name, id, 1, NULL);
    ask_wait(leader); /* This writes a record with the long client ID and group ID. */
    assert_int_equal(((struct sync_group_response *)leader->call.response)->error_code, 0);
    ask_free(leader);
    ask_free(one);
    name[5] = 'x';
    struct ask *describe = ask_new(w, WIRE_DESCRIBE_GROUPS, 6);
    struct wire_str twice[] = {wire_str(name), wire_str("g"), wire_str("g")};
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.items = twice;
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.count = 3;
    ask_submit(describe); /* The error message with the long group ID must be encodable. */
    assert_true(describe->done);
    ask_free(describe);
    mem_free(name);
    world_free(w);
}

/* During PreparingRebalance, DescribeGroups still shows the previous assignments. */
static void test_described_in_rebalance(void **state)
{
    (void)state;
    struct world *w = house_new(18, NULL);
    struct ask *one = join(w, (struct member_spec){.group = "g", .version = 3});
    char id[ID_MAX];
    copy_id(id, joined(one)->member_id);
    char plan[ID_MAX + 10];
    snprintf(plan, sizeof plan, "%s=all", id);
    struct ask *sync = sync_group(w, "g", id, 1, plan);
    ask_wait(sync);
    struct ask *two = join(w, (struct member_spec){.group = "g", .version = 3});
    struct ask *describe = ask_new(w, WIRE_DESCRIBE_GROUPS, 5);
    struct wire_str group = wire_str("g");
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.items = &group;
    ((struct describe_groups_request *)(uintptr_t)describe->call.request)->groups.count = 1;
    ask_submit(describe);
    const struct describe_groups_response *described = describe->call.response;
    assert_true(wire_str_is(described->groups.items[0].group_state, "PreparingRebalance"));
    assert_int_equal(described->groups.items[0].members.items[0].member_assignment.size, 3);
    assert_int_equal(described->groups.items[0].members.items[0].member_metadata.size, 0);
    assert_int_equal(described->groups.items[0].members.items[1].member_assignment.size, 0);
    ask_free(describe);
    ask_free(two);
    ask_free(sync);
    ask_free(one);
    world_free(w);
}

/* A group is removed when its only pending member expires or leaves. */
static void test_pending(void **state)
{
    (void)state;
    struct world *w = house_new(7, NULL);
    struct ask *a = join(w, (struct member_spec){.group = "g"});
    assert_int_equal(joined(a)->error_code, KAFKA_MEMBER_ID_REQUIRED);
    ask_free(a);
    assert_string_equal(state_of(w, "g"), "Empty");
    world_run(w, 11000);
    assert_string_equal(state_of(w, "g"), "Dead");
    a = join(w, (struct member_spec){.group = "g"});
    char id[ID_MAX];
    copy_id(id, joined(a)->member_id);
    ask_free(a);
    assert_int_equal(leave(w, "g", id), 0);
    assert_string_equal(state_of(w, "g"), "Dead");
    world_free(w);
}

static void test_static_members(void **state)
{
    (void)state;
    struct world *w = house_new(8, NULL);
    struct ask *one = join(w, (struct member_spec){.group = "g", .instance = "i1"});
    char a[ID_MAX];
    copy_id(a, joined(one)->member_id);
    ask_free(one);
    char plan[400];
    snprintf(plan, sizeof plan, "%s=mine", a);
    struct ask *leader = sync_group(w, "g", a, 1, plan);
    ask_wait(leader);
    ask_free(leader);
    /* A restarted static member gets a new ID without a rebalance, even if its metadata changed. */
    one = join(w, (struct member_spec){.group = "g", .instance = "i1", .metadata = "epoch -1"});
    char again[ID_MAX];
    copy_id(again, joined(one)->member_id);
    assert_string_not_equal(a, again);
    assert_int_equal(joined(one)->generation_id, 1);
    assert_true(joined(one)->skip_assignment);
    assert_int_equal(joined(one)->members.count, 1);
    assert_true(wire_str_is(joined(one)->leader, again));
    ask_free(one);
    assert_string_equal(state_of(w, "g"), "Stable");
    leader = sync_group(w, "g", again, 1, NULL);
    assert_memory_equal(((struct sync_group_response *)leader->call.response)->assignment.data,
                        "mine", 4);
    ask_free(leader);
    /* Before v9 there is no SkipAssignment, so the response names the old member ID as leader. */
    one = join(w, (struct member_spec){.group = "g", .instance = "i1", .version = 7});
    assert_true(wire_str_is(joined(one)->leader, again));
    assert_int_equal(joined(one)->members.count, 0);
    char third[ID_MAX];
    copy_id(third, joined(one)->member_id);
    ask_free(one);
    /* The previous member ID is fenced. */
    one = join(w, (struct member_spec){.group = "g", .member = again, .instance = "i1"});
    assert_int_equal(joined(one)->error_code, KAFKA_FENCED_INSTANCE_ID);
    ask_free(one);
    world_free(w);
}

/* A static leader that misses a rebalance stays in the group but loses the leadership. */
static void test_static_leader_away(void **state)
{
    (void)state;
    struct world *w = house_new(9, NULL);
    struct ask *one =
        join(w, (struct member_spec){.group = "g", .instance = "i1", .session_ms = 100000});
    char a[ID_MAX];
    copy_id(a, joined(one)->member_id);
    struct ask *two = join_fully(w, (struct member_spec){.group = "g"});
    world_run(w, 21000);
    assert_int_equal(joined(two)->error_code, 0);
    assert_false(wire_str_is(joined(two)->leader, a));
    assert_int_equal(joined(two)->members.count, 2);
    ask_free(one);
    ask_free(two);
    world_free(w);
}

/* A rebalance with only absent static members and no rebalance timeout must not busy-loop. It ends
 * when the last session expires. */
static void test_all_members_absent(void **state)
{
    (void)state;
    struct world *w = house_new(17, NULL);
    struct member_spec away = {.group = "g", .instance = "i1"};
    struct ask *one = join(w, away);
    char a[ID_MAX];
    copy_id(a, joined(one)->member_id);
    ask_free(one);
    struct ask *leader = sync_group(w, "g", a, 1, NULL);
    ask_wait(leader);
    ask_free(leader);
    away.rebalance_ms = -1;
    one = join(w, away);
    assert_int_equal(joined(one)->error_code, 0);
    ask_free(one);
    struct ask *two = join(w, (struct member_spec){.group = "g"});
    char b[ID_MAX];
    copy_id(b, joined(two)->member_id);
    ask_free(two);
    two = join(w, (struct member_spec){.group = "g", .member = b, .rebalance_ms = 500});
    assert_int_equal(leave(w, "g", b), 0);
    ask_free(two);
    int64_t start_us = sim_now_us(w->sim);
    for (int i = 0; i < 1000 && strcmp(state_of(w, "g"), "Empty") != 0; i++) {
        assert_true(sim_step(w->sim));
    }
    assert_string_equal(state_of(w, "g"), "Empty");
    assert_true(sim_now_us(w->sim) - start_us < INT64_C(60000000));
    world_free(w);
}

static void test_leader_dies_in_sync(void **state)
{
    (void)state;
    struct world *w = house_new(10, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b);
    struct ask *one = join(w, (struct member_spec){.group = "g", .member = a, .metadata = "new"});
    struct ask *two = join(w, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(joined(one)->generation_id, generation + 1);
    struct ask *follower = sync_group(w, "g", b, generation + 1, NULL);
    /* The leader's session expires. The waiting follower gets REBALANCE_IN_PROGRESS and stays in
     * the group, although it sent no heartbeat. */
    world_run(w, 9000);
    assert_false(follower->done);
    world_run(w, 1100);
    assert_true(follower->done);
    assert_int_equal(((struct sync_group_response *)follower->call.response)->error_code,
                     KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(heartbeat(w, "g", b, generation + 1), KAFKA_REBALANCE_IN_PROGRESS);
    ask_free(one);
    ask_free(two);
    ask_free(follower);
    world_free(w);
}

/* A member's session does not expire while its SyncGroup waits for a slow leader. */
static void test_slow_leader(void **state)
{
    (void)state;
    struct world *w = house_new(16, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b) + 1;
    struct ask *one = join(w, (struct member_spec){.group = "g", .member = a, .metadata = "new"});
    struct ask *two = join(w, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(joined(one)->generation_id, generation);
    struct ask *follower = sync_group(w, "g", b, generation, NULL);
    for (int i = 0; i < 3; i++) {
        world_run(w, 6000);
        assert_int_equal(heartbeat(w, "g", a, generation), 0);
    }
    assert_false(follower->done);
    struct ask *leader = sync_group(w, "g", a, generation, NULL);
    ask_wait(leader);
    assert_int_equal(((struct sync_group_response *)follower->call.response)->error_code, 0);
    assert_int_equal(heartbeat(w, "g", b, generation), 0);
    ask_free(one);
    ask_free(two);
    ask_free(follower);
    ask_free(leader);
    world_free(w);
}

/* A member that sends heartbeats but no SyncGroup is removed. */
static void test_pending_sync(void **state)
{
    (void)state;
    struct world *w = house_new(11, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b) + 1;
    struct ask *one = join(w, (struct member_spec){.group = "g", .member = a, .metadata = "new"});
    struct ask *two = join(w, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(joined(one)->generation_id, generation);
    struct ask *leader = sync_group(w, "g", a, generation, NULL);
    ask_wait(leader);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(heartbeat(w, "g", a, generation), 0);
        assert_int_equal(heartbeat(w, "g", b, generation), 0);
        world_run(w, 6500);
    }
    world_run(w, 2000);
    assert_int_equal(heartbeat(w, "g", b, generation), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(heartbeat(w, "g", a, generation), KAFKA_REBALANCE_IN_PROGRESS);
    ask_free(one);
    ask_free(two);
    ask_free(leader);
    world_free(w);
}

/* A member that disconnects while its request is delayed stays in the group. */
static void test_cancelled(void **state)
{
    (void)state;
    struct world *w = house_new(12, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b);
    struct ask *again = join(w, (struct member_spec){.group = "g", .member = a, .metadata = "n"});
    assert_false(again->done);
    ask_free(again);
    struct ask *two = join(w, (struct member_spec){.group = "g", .member = b, .metadata = "other"});
    assert_int_equal(joined(two)->generation_id, generation + 1);
    again = join(w, (struct member_spec){.group = "g", .member = a, .metadata = "n"});
    /* The retry gets the missed response, without another rebalance. */
    assert_int_equal(joined(again)->generation_id, generation + 1);
    struct ask *leader = sync_group(w, "g", a, generation + 1, NULL);
    ask_free(leader);
    world_run(w, 100);
    assert_string_equal(state_of(w, "g"), "Stable");
    ask_free(again);
    ask_free(two);
    world_free(w);
}

/* If the assignment write times out, SyncGroup fails and the group rebalances. */
static void test_sync_not_stored(void **state)
{
    (void)state;
    struct world *w = house_new(13, NULL);
    struct ask *one = join(w, (struct member_spec){.group = "g", .version = 3});
    char a[ID_MAX];
    copy_id(a, joined(one)->member_id);
    sim_disk_latency(w->node, SIM_SYNC, (struct sim_latency){.min_us = 6000000, .max_us = 6000000});
    struct ask *leader = sync_group(w, "g", a, 1, NULL);
    world_run(w, 5100);
    assert_true(leader->done);
    assert_int_equal(((struct sync_group_response *)leader->call.response)->error_code,
                     KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_string_equal(state_of(w, "g"), "PreparingRebalance");
    ask_free(leader);
    ask_free(one);
    world_free(w);
}

static void test_coordinator_move(void **state)
{
    (void)state;
    struct world *w = house_new(14, NULL);
    char a[ID_MAX];
    char b[ID_MAX];
    int32_t generation = form_stable_group(w, "g", a, b);
    struct ask *waits = join(w, (struct member_spec){.group = "g", .member = a, .metadata = "n"});
    struct record_list list = {0};
    put_leader(&list, house_topic(w, "__consumer_offsets"), 0, 2);
    world_apply(w, &list);
    assert_int_equal(joined(waits)->error_code, KAFKA_NOT_COORDINATOR);
    ask_free(waits);
    assert_int_equal(heartbeat(w, "g", a, generation), KAFKA_NOT_COORDINATOR);
    house_move(w);
    /* The reload restores the generation, members and assignments. */
    assert_int_equal(heartbeat(w, "g", a, generation), 0);
    assert_int_equal(heartbeat(w, "g", b, generation), 0);
    struct ask *sync = sync_group(w, "g", b, generation, NULL);
    assert_memory_equal(((struct sync_group_response *)sync->call.response)->assignment.data,
                        "for-b", 5);
    ask_free(sync);
    world_run(w, 11000); /* The sessions of loaded members expire too. */
    assert_int_equal(heartbeat(w, "g", b, generation), KAFKA_UNKNOWN_MEMBER_ID);
    world_free(w);
}

/* Reference values: Java 17, Utils.abs(id.hashCode()) of Kafka 4.3.1's clients. */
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
                {"polygenelubricants", 0, 0}}; /* hashes to Integer.MIN_VALUE */
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(groups_partition_for(wire_str(rows[i].id), 50), rows[i].of_50);
        assert_int_equal(groups_partition_for(wire_str(rows[i].id), 7), rows[i].of_7);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_two_members),
        cmocka_unit_test(test_initial_delay),
        cmocka_unit_test(test_session_ends),
        cmocka_unit_test(test_does_not_rejoin),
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
