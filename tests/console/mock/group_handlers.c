/* Mock handlers for the consumer group APIs. */
#include "tests/console/mock/handlers.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_fetch.h"

enum { MOCK_GROUP_EPOCH = 7 };

const void *mock_list_groups(struct mock_call *call)
{
    const struct mock_cluster *c = call->c;
    NEW(call, list_groups_response);
    r->error_code = call->error;
    ITEMS(call, r->groups, call->error != 0 ? 0 : c->group_count);
    int32_t count = 0;
    for (int32_t i = 0; i < r->groups.count; i++) {
        if (mock_coordinator(c, &c->groups[i]) == call->broker) {
            r->groups.items[count++] = (struct list_groups_response_group){
                wire_str(c->groups[i].name), wire_str("consumer"), wire_str(c->groups[i].state),
                .group_type = wire_str(c->groups[i].type)};
        }
    }
    r->groups.count = count;
    return r;
}

/* Returns the partitions assigned to `member` by round-robin. */
static int32_t *partitions_of(struct mock_call *call, const struct mock_group *g, int member,
                              int32_t *count)
{
    int32_t *items = arena_array(call->arena, (size_t)g->topic->partition_count, sizeof *items);
    *count = 0;
    for (int32_t i = 0; i < g->topic->partition_count; i++) {
        if (i % g->members == member) {
            items[(*count)++] = i;
        }
    }
    return items;
}

static struct wire_bytes assignment(struct mock_call *call, const struct mock_group *g, int member)
{
    struct consumer_protocol_assignment a;
    struct wire_out out = {0};
    wire_defaults(&wire_consumer_protocol_assignment, &a);
    if (g->topic != NULL) {
        ITEMS(call, a.assigned_partitions, 1);
        a.assigned_partitions.items[0].topic = wire_str(g->topic->name);
        a.assigned_partitions.items[0].partitions.items =
            partitions_of(call, g, member, &a.assigned_partitions.items[0].partitions.count);
    }
    wire_put_i16(&out, 0);
    enum err e = wire_encode(&wire_consumer_protocol_assignment, 0, &a, &out);
    ASSERT(e == ERR_NONE);
    struct wire_bytes bytes = {arena_dup(call->arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
    wire_out_free(&out);
    return bytes;
}

/* Returns the error code for describing group `g`. As in Apache Kafka, DescribeGroups finds only
 * classic groups, and ConsumerGroupDescribe finds only KIP-848 groups. */
static int16_t error_of(const struct mock_call *call, const struct mock_group *g, const char *type)
{
    return call->error != 0                          ? call->error
           : g == NULL || strcmp(g->type, type) != 0 ? KAFKA_GROUP_ID_NOT_FOUND
                                                     : g->error;
}

const void *mock_describe_groups(struct mock_call *call)
{
    const struct describe_groups_request *q = call->request;
    NEW(call, describe_groups_response);
    ITEMS(call, r->groups, q->groups.count);
    for (int32_t i = 0; i < q->groups.count; i++) {
        struct describe_groups_response_group *to = &r->groups.items[i];
        struct wire_str name = q->groups.items[i];
        const struct mock_group *g = mock_group_of(call->c, name.data, name.size);
        wire_struct_defaults(&wire_struct_describe_groups_response_group, to);
        to->group_id = name;
        to->error_code = error_of(call, g, "classic");
        if (to->error_code != 0) {
            continue;
        }
        to->group_state = wire_str(g->state);
        to->protocol_type = wire_str(g->is_simple ? "" : "consumer");
        to->protocol_data = wire_str(g->members > 0 ? "range" : "");
        ITEMS(call, to->members, g->members);
        for (int k = 0; k < g->members; k++) {
            struct describe_groups_response_member *m = &to->members.items[k];
            m->member_id = wire_str(arena_printf(call->arena, "%s-%d", g->name, k));
            m->group_instance_id = WIRE_STR_NULL;
            m->client_id = wire_str("mock");
            m->client_host = wire_str("/127.0.0.1");
            m->member_assignment = assignment(call, g, k);
        }
    }
    return r;
}

static void put_member(struct mock_call *call, const struct mock_group *g, int member,
                       struct consumer_group_describe_response_member *to)
{
    wire_struct_defaults(&wire_struct_consumer_group_describe_response_member, to);
    to->member_id = wire_str(arena_printf(call->arena, "%s-%d", g->name, member));
    to->client_id = wire_str("mock");
    to->client_host = wire_str("/127.0.0.1");
    to->member_epoch = MOCK_GROUP_EPOCH;
    if (g->topic != NULL) {
        ITEMS(call, to->assignment.topic_partitions, 1);
        struct consumer_group_describe_response_topic *t = to->assignment.topic_partitions.items;
        t->topic_id = g->topic->id;
        t->topic_name = wire_str(g->topic->name);
        t->partitions.items = partitions_of(call, g, member, &t->partitions.count);
        to->target_assignment = to->assignment;
    }
}

const void *mock_describe_consumers(struct mock_call *call)
{
    const struct consumer_group_describe_request *q = call->request;
    NEW(call, consumer_group_describe_response);
    ITEMS(call, r->groups, q->group_ids.count);
    for (int32_t i = 0; i < q->group_ids.count; i++) {
        struct consumer_group_describe_response_group *to = &r->groups.items[i];
        struct wire_str name = q->group_ids.items[i];
        const struct mock_group *g = mock_group_of(call->c, name.data, name.size);
        wire_struct_defaults(&wire_struct_consumer_group_describe_response_group, to);
        to->group_id = name;
        to->error_code = error_of(call, g, "consumer");
        if (to->error_code != 0) {
            continue;
        }
        to->group_state = wire_str(g->state);
        to->group_epoch = to->assignment_epoch = MOCK_GROUP_EPOCH;
        to->assignor_name = wire_str("uniform");
        ITEMS(call, to->members, g->members);
        for (int k = 0; k < g->members; k++) {
            put_member(call, g, k, &to->members.items[k]);
        }
    }
    return r;
}

const void *mock_offset_fetch(struct mock_call *call)
{
    const struct offset_fetch_request *q = call->request;
    NEW(call, offset_fetch_response);
    ITEMS(call, r->groups, q->groups.count);
    for (int32_t i = 0; i < q->groups.count; i++) {
        struct offset_fetch_response_group *to = &r->groups.items[i];
        struct wire_str name = q->groups.items[i].group_id;
        const struct mock_group *g = mock_group_of(call->c, name.data, name.size);
        to->group_id = name;
        to->error_code = call->error != 0 ? call->error
                         : g == NULL      ? KAFKA_GROUP_ID_NOT_FOUND
                                          : g->error;
        if (to->error_code != 0 || g->topic == NULL) {
            continue;
        }
        ITEMS(call, to->topics, 1);
        to->topics.items[0].name = wire_str(g->topic->name);
        to->topics.items[0].topic_id = g->topic->id;
        ITEMS(call, to->topics.items[0].partitions, g->topic->partition_count);
        for (int k = 0; k < g->topic->partition_count; k++) {
            struct offset_fetch_response_group_partition *p =
                &to->topics.items[0].partitions.items[k];
            wire_struct_defaults(&wire_struct_offset_fetch_response_group_partition, p);
            p->partition_index = k;
            p->committed_offset = mock_committed(call->c, g, k);
            p->metadata = wire_str("");
        }
    }
    return r;
}

const void *mock_find_coordinator(struct mock_call *call)
{
    const struct find_coordinator_request *q = call->request;
    NEW(call, find_coordinator_response);
    bool many = q->coordinator_keys.count > 0;
    int32_t count = many ? q->coordinator_keys.count : 1;
    ITEMS(call, r->coordinators, count);
    r->error_message = WIRE_STR_NULL;
    for (int32_t i = 0; i < count; i++) {
        struct wire_str name = many ? q->coordinator_keys.items[i] : q->key;
        const struct mock_group *g = mock_group_of(call->c, name.data, name.size);
        int32_t id = g == NULL ? call->broker : mock_coordinator(call->c, g);
        const struct mock_broker *b = mock_broker_of(call->c, id);
        int16_t error = call->error != 0 ? call->error
                        : b == NULL      ? KAFKA_COORDINATOR_NOT_AVAILABLE
                                         : 0;
        r->coordinators.items[i] = (struct find_coordinator_response_coordinator){
            name, id, wire_str(MOCK_HOST), b == NULL ? -1 : b->port, error, WIRE_STR_NULL};
    }
    if (!many) { /* Versions before 4 return one coordinator in top-level fields. */
        const struct find_coordinator_response_coordinator *only = r->coordinators.items;
        r->error_code = only->error_code;
        r->node_id = only->node_id;
        r->host = only->host;
        r->port = only->port;
        r->coordinators.count = 0;
    }
    return r;
}
