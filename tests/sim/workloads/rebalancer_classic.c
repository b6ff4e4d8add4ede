/* A rebalancing consumer's side of the classic protocol, with real subscriptions and assignments.
 */
#include <stdio.h>

#include "common/base/assert.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/sync_group.h"
#include "tests/sim/workloads/rebalancer.h"

enum { EMBEDDED_VERSION = 1, SESSION_MS = 6000 };

static struct wire_bytes encode(const struct wire_message *schema, const void *value,
                                struct arena *arena)
{
    struct wire_out out = {0};
    wire_put_i16(&out, EMBEDDED_VERSION);
    enum err error = wire_encode(schema, EMBEDDED_VERSION, value, &out);
    ASSERT(error == ERR_NONE);
    struct wire_bytes bytes = {arena_dup(arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
    wire_out_free(&out);
    return bytes;
}

static void decode(const struct wire_message *schema, struct wire_bytes bytes, void *value,
                   struct arena *arena)
{
    wire_defaults(schema, value);
    if (bytes.size > 0) {
        struct wire_in in = wire_in_of(bytes.data, (size_t)bytes.size);
        int16_t version = wire_get_i16(&in);
        enum err error = wire_decode(schema, version, &in, value, arena);
        ASSERT(version == EMBEDDED_VERSION && error == ERR_NONE);
    }
}

static const struct topic_plan *topic_named(const struct simulation *run, struct wire_str name)
{
    for (int t = 0; t < run->topic_count; t++) {
        if (wire_str_is(name, run->topics[t].name)) {
            return &run->topics[t];
        }
    }
    UNREACHABLE("no consumer has subscribed to this topic");
}

static struct wire_bytes encode_assignment(const struct simulation *run, uint32_t mask,
                                           struct arena *arena)
{
    struct consumer_protocol_assignment_assigned_partition topics[TOPICS_MAX];
    for (int t = 0; t < run->topic_count; t++) {
        topics[t].topic = wire_str(run->topics[t].name);
        topics[t].partitions.count =
            rebalancer_list_partitions(&run->topics[t], mask, arena, &topics[t].partitions.items);
    }
    struct consumer_protocol_assignment value = {.assigned_partitions = {topics, run->topic_count}};
    return encode(&wire_consumer_protocol_assignment, &value, arena);
}

/* The leader deals the partitions in turn, but withholds those that another member still owns. */
static void assign(const struct simulation *run, const struct join_group_response *joined,
                   struct call *call)
{
    int32_t count = joined->members.count;
    struct {
        uint32_t subscribed, owned, target;
    } *members = arena_array(&call->arena, (size_t)count, sizeof *members);
    uint32_t all_owned = 0;
    for (int32_t m = 0; m < count; m++) {
        struct consumer_protocol_subscription in;
        decode(&wire_consumer_protocol_subscription, joined->members.items[m].metadata, &in,
               &call->arena);
        for (int32_t i = 0; i < in.topics.count; i++) {
            members[m].subscribed |= topic_mask(topic_named(run, in.topics.items[i]));
        }
        for (int32_t t = 0; t < in.owned_partitions.count; t++) {
            members[m].owned |=
                rebalancer_mask_of(&run->topics[t], in.owned_partitions.items[t].partitions.items,
                                   in.owned_partitions.items[t].partitions.count);
        }
        all_owned |= members[m].owned;
    }
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        for (int32_t turn = part; turn < part + count; turn++) {
            if (members[turn % count].subscribed & (1U << part)) {
                members[turn % count].target |= 1U << part;
                break;
            }
        }
    }
    struct sync_group_request *body = call->body;
    body->assignments.items =
        arena_array(&call->arena, (size_t)count, sizeof *body->assignments.items);
    body->assignments.count = count;
    for (int32_t m = 0; m < count; m++) {
        body->assignments.items[m] = (struct sync_group_request_assignment){
            wire_str(wire_str_dup(&call->arena, joined->members.items[m].member_id)),
            encode_assignment(run, members[m].target & (members[m].owned | ~all_owned),
                              &call->arena)};
    }
}

static void on_synced(struct call *call, const struct client_result *result)
{
    struct rebalancer *r = call->ctx;
    struct rebalancer_process *p = &r->process;
    const struct sync_group_response *response = result->response;
    if (!rebalancer_complete(r, RESPONSE_ERROR(result, response))) {
        return;
    }
    struct consumer_protocol_assignment in;
    decode(&wire_consumer_protocol_assignment, response->assignment, &in, &call->arena);
    p->assigned = 0;
    for (int32_t i = 0; i < in.assigned_partitions.count; i++) {
        const struct consumer_protocol_assignment_assigned_partition *topic =
            &in.assigned_partitions.items[i];
        p->assigned |= rebalancer_mask_of(topic_named(r->actor.simulation, topic->topic),
                                          topic->partitions.items, topic->partitions.count);
    }
    p->owned |= p->assigned;
    p->in_sync = p->owned == p->assigned;
    ownership_confirm(r, call->sent_us);
}

static void on_joined(struct call *call, const struct client_result *result)
{
    struct rebalancer *r = call->ctx;
    struct rebalancer_process *p = &r->process;
    const struct join_group_response *response = result->response;
    int16_t error = RESPONSE_ERROR(result, response);
    if (error == KAFKA_MEMBER_ID_REQUIRED) {
        snprintf(p->id, sizeof p->id, "%.*s", response->member_id.size, response->member_id.data);
    }
    if (!rebalancer_complete(r, error)) {
        return;
    }
    p->epoch = response->generation_id;
    struct call *sync = call_new(r->actor.client, WIRE_SYNC_GROUP, 4, on_synced, r);
    struct sync_group_request *body = sync->body;
    body->group_id = wire_str(REBALANCER_GROUP);
    body->member_id = wire_str(p->id);
    body->generation_id = p->epoch;
    assign(r->actor.simulation, response, sync);
    rebalancer_send(r, sync, REBALANCER_TIMEOUT_MS + CONSUMER_TIMEOUT_MS);
}

static void join(struct rebalancer *r)
{
    const struct simulation *run = r->actor.simulation;
    struct rebalancer_process *p = &r->process;
    struct call *call = call_new(r->actor.client, WIRE_JOIN_GROUP, 9, on_joined, r);
    struct consumer_protocol_subscription_owned_partition owned[TOPICS_MAX];
    /* A consumer group readmits an expired member without an error, so the member gives up first.
     */
    bool keeps = p->cooperative && sim_now_us(run->sim) < p->lease_us;
    p->owned = p->assigned = keeps ? p->assigned : 0;
    for (int t = 0; t < run->topic_count; t++) {
        owned[t].topic = wire_str(run->topics[t].name);
        owned[t].partitions.count = rebalancer_list_partitions(
            &run->topics[t], p->owned, &call->arena, &owned[t].partitions.items);
    }
    struct consumer_protocol_subscription subscription = {
        .owned_partitions = {owned, run->topic_count}};
    subscription.topics.count = rebalancer_list_topics(r, &call->arena, &subscription.topics.items);
    struct join_group_request_protocol protocol = {
        wire_str("deal"),
        encode(&wire_consumer_protocol_subscription, &subscription, &call->arena)};
    *(struct join_group_request *)call->body = (struct join_group_request){
        .group_id = wire_str(REBALANCER_GROUP),
        .session_timeout_ms = SESSION_MS,
        .rebalance_timeout_ms = CONSUMER_TIMEOUT_MS,
        .member_id = wire_str(p->id),
        .group_instance_id = WIRE_STR_NULL,
        .protocol_type = wire_str("consumer"),
        .protocols = {arena_dup(&call->arena, &protocol, sizeof protocol), 1}};
    rebalancer_send(r, call, REBALANCER_TIMEOUT_MS + CONSUMER_TIMEOUT_MS);
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct rebalancer *r = call->ctx;
    const struct heartbeat_response *response = result->response;
    if (!rebalancer_complete(r, RESPONSE_ERROR(result, response))) {
        return;
    }
    r->confirmed_stage = r->sent_stage;
    /* A loading coordinator accepts every Heartbeat, so it cannot revive a lease that has ended. */
    if (sim_now_us(r->actor.simulation->sim) < r->process.lease_us) {
        ownership_confirm(r, call->sent_us);
    }
}

void rebalancer_classic_step(struct rebalancer *r)
{
    if (!r->process.in_sync) {
        join(r);
        return;
    }
    struct call *call = call_new(r->actor.client, WIRE_HEARTBEAT, 4, on_heartbeat, r);
    *(struct heartbeat_request *)call->body = (struct heartbeat_request){
        wire_str(REBALANCER_GROUP), r->process.epoch, wire_str(r->process.id), WIRE_STR_NULL};
    rebalancer_send(r, call, REBALANCER_TIMEOUT_MS);
}
