#include "tests/broker/classic_member_fixture.h"

#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/leave_group.h"

struct classic classic_new(struct group_fixture *f, const char *assignor)
{
    return (struct classic){.fixture = f,
                            .conn = raw_conn_new(f->broker),
                            .assignor = assignor,
                            .topics = {wire_str("orders"), wire_str("t")},
                            .id = wire_str("")};
}

static struct wire_bytes with_version(struct group_fixture *f, const struct wire_message *schema,
                                      const void *value)
{
    LOCAL_WIRE_OUT(out);
    wire_put_i16(&out, 0);
    assert_int_equal(wire_encode(schema, 0, value, &out), ERR_NONE);
    return (struct wire_bytes){arena_dup(&f->arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}

void classic_send_join(struct classic *c)
{
    struct group_fixture *f = c->fixture;
    struct consumer_protocol_subscription subscription = {
        .topics = {c->topics, 2}, .generation_id = -1, .rack_id = WIRE_STR_NULL};
    struct join_group_request_protocol protocol = {
        wire_str(c->assignor),
        with_version(f, &wire_consumer_protocol_subscription, &subscription)};
    struct join_group_request *request = request_new(WIRE_JOIN_GROUP, &f->arena);
    request->group_id = wire_str("g");
    request->session_timeout_ms = 1'000'000;
    request->rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
    request->member_id = c->id;
    request->protocol_type = wire_str("consumer");
    request->protocols.items = &protocol;
    request->protocols.count = 1;
    c->request_id = raw_conn_send(c->conn, WIRE_JOIN_GROUP, 3, request);
    wait_ms(f, 100);
}

void classic_await_join(struct classic *c)
{
    struct group_fixture *f = c->fixture;
    const struct join_group_response *response =
        raw_conn_receive(c->conn, WIRE_JOIN_GROUP, 3, c->request_id, &f->arena);
    assert_int_equal(response->error_code, KAFKA_NONE);
    c->id = response->member_id;
    c->generation = response->generation_id;
}

struct sync_group_request_assignment classic_plan(const struct classic *c, int orders)
{
    struct group_fixture *f = c->fixture;
    struct consumer_protocol_assignment_assigned_partition topics[] = {
        {.topic = wire_str("orders")}, {wire_str("t"), {&(int32_t){0}, 1}}};
    topics->partitions.count = list_partitions(f, orders, &topics->partitions.items);
    struct consumer_protocol_assignment value = {{topics, 2}, {(const uint8_t *)"data", 4}};
    return (struct sync_group_request_assignment){
        c->id, with_version(f, &wire_consumer_protocol_assignment, &value)};
}

int classic_sync(const struct classic *c, struct sync_group_request_assignment *plan, int32_t count)
{
    struct group_fixture *f = c->fixture;
    struct sync_group_request *request = request_new(WIRE_SYNC_GROUP, &f->arena);
    request->group_id = wire_str("g");
    request->generation_id = c->generation;
    request->member_id = c->id;
    request->assignments.items = plan;
    request->assignments.count = count;
    const struct sync_group_response *response =
        raw_conn_call(c->conn, WIRE_SYNC_GROUP, 2, request, &f->arena);
    assert_int_equal(response->error_code, KAFKA_NONE);
    struct wire_in in = wire_in_of(response->assignment.data, (size_t)response->assignment.size);
    struct consumer_protocol_assignment value;
    assert_int_equal(wire_get_i16(&in), 0);
    assert_int_equal(wire_decode(&wire_consumer_protocol_assignment, 0, &in, &value, &f->arena),
                     ERR_NONE);
    assert_true(count == 0 || value.user_data.size == 4);
    int mask = 0;
    FOR_EACH_ITEM(topic, value.assigned_partitions) {
        FOR_EACH_ITEM(partition, topic->partitions) {
            mask |= (wire_str_is(topic->topic, "orders") ? 1 : OTHER_TOPIC) << *partition;
        }
    }
    return mask;
}

int classic_rebalance(struct classic *c, int orders)
{
    classic_send_join(c);
    classic_await_join(c);
    struct sync_group_request_assignment plan = classic_plan(c, orders);
    return classic_sync(c, &plan, 1);
}

enum kafka_error classic_heartbeat(const struct classic *c)
{
    struct group_fixture *f = c->fixture;
    struct heartbeat_request request = {wire_str("g"), c->generation, c->id, WIRE_STR_NULL};
    const struct heartbeat_response *response =
        raw_conn_call(c->conn, WIRE_HEARTBEAT, 2, &request, &f->arena);
    return response->error_code;
}

enum kafka_error classic_commit(const struct classic *c, int partitions)
{
    struct group_fixture *f = c->fixture;
    return commit(f, 8, wire_str_dup(&f->arena, c->id), c->generation, partitions);
}

void classic_leave(struct classic *c)
{
    struct group_fixture *f = c->fixture;
    call(f, WIRE_LEAVE_GROUP, 2,
         &(struct leave_group_request){.group_id = wire_str("g"), .member_id = c->id});
    RELEASE_AND_NULL(raw_conn_free, c->conn);
}

int classic_rebalance_pair(struct classic *leader, struct classic *follower)
{
    classic_send_join(follower);
    classic_send_join(leader);
    classic_await_join(leader);
    classic_await_join(follower);
    struct sync_group_request_assignment plan[] = {classic_plan(leader, 0x3),
                                                   classic_plan(follower, 0xc)};
    return classic_sync(leader, plan, 2) & (OTHER_TOPIC - 1);
}
