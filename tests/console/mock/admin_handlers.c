/* Mock handlers for elections, reassignments and offset commits. Changes take effect
 * immediately. */
#include "tests/console/mock/handlers.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "common/wire/messages/list_transactions.h"
#include "common/wire/messages/offset_commit.h"

const void *mock_list_reassignments(struct mock_call *call)
{
    /* The list is always empty, because mock reassignments complete immediately. */
    NEW(call, list_partition_reassignments_response);
    r->error_code = call->error;
    r->error_message = WIRE_STR_NULL;
    return r;
}

static struct mock_partition *partition_of(const struct mock_call *call, struct wire_str topic,
                                           int32_t partition)
{
    struct mock_topic *t = mock_topic_of(call->c, topic.data, topic.size);
    bool exists = t != NULL && partition >= 0 && partition < t->partition_count;
    return exists ? &t->partitions[partition] : NULL;
}

static int16_t elect(const struct mock_call *call, struct mock_partition *p)
{
    if (call->error != 0 || p == NULL) {
        return call->error != 0 ? call->error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (p->leader == p->replicas[0]) {
        return KAFKA_ELECTION_NOT_NEEDED;
    }
    if (!mock_in_sync(call->c, p, p->replicas[0])) {
        return KAFKA_PREFERRED_LEADER_NOT_AVAILABLE;
    }
    p->leader = p->replicas[0];
    p->leader_epoch++;
    return KAFKA_NONE;
}

const void *mock_elect_leaders(struct mock_call *call)
{
    const struct elect_leaders_request *q = call->request;
    NEW(call, elect_leaders_response);
    int32_t count = q->topic_partitions.count > 0 ? q->topic_partitions.count : 0;
    ITEMS(call, r->replica_election_results, count);
    for (int32_t i = 0; i < count; i++) {
        const struct elect_leaders_request_topic_partition *from = &q->topic_partitions.items[i];
        struct elect_leaders_response_replica_election_result *to =
            &r->replica_election_results.items[i];
        to->topic = from->topic;
        ITEMS(call, to->partition_result, from->partitions.count);
        for (int32_t k = 0; k < from->partitions.count; k++) {
            int32_t partition = from->partitions.items[k];
            int16_t error = elect(call, partition_of(call, from->topic, partition));
            to->partition_result.items[k] =
                (struct elect_leaders_response_partition_result){partition, error, WIRE_STR_NULL};
        }
    }
    return r;
}

static int16_t reassign(const struct mock_call *call, struct mock_partition *p,
                        const int32_t *replicas, int32_t count)
{
    if (call->error != 0 || p == NULL) {
        return call->error != 0 ? call->error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (count < 0) {
        return KAFKA_NO_REASSIGNMENT_IN_PROGRESS;
    }
    if (count == 0 || count > MOCK_MAX_REPLICAS) {
        return KAFKA_INVALID_REPLICA_ASSIGNMENT;
    }
    bool leader_stays = false;
    for (int32_t i = 0; i < count; i++) {
        if (mock_broker_of(call->c, replicas[i]) == NULL) {
            return KAFKA_INVALID_REPLICA_ASSIGNMENT;
        }
        leader_stays |= replicas[i] == p->leader;
    }
    memcpy(p->replicas, replicas, (size_t)count * sizeof *replicas);
    p->replica_count = count;
    if (!leader_stays) {
        p->leader = replicas[0];
        p->leader_epoch++;
    }
    return KAFKA_NONE;
}

const void *mock_alter_reassignments(struct mock_call *call)
{
    const struct alter_partition_reassignments_request *q = call->request;
    NEW(call, alter_partition_reassignments_response);
    r->error_message = WIRE_STR_NULL;
    ITEMS(call, r->responses, q->topics.count);
    for (int32_t i = 0; i < q->topics.count; i++) {
        r->responses.items[i].name = q->topics.items[i].name;
        ITEMS(call, r->responses.items[i].partitions, q->topics.items[i].partitions.count);
        for (int32_t k = 0; k < q->topics.items[i].partitions.count; k++) {
            const struct alter_partition_reassignments_request_partition *from =
                &q->topics.items[i].partitions.items[k];
            struct mock_partition *p =
                partition_of(call, q->topics.items[i].name, from->partition_index);
            struct alter_partition_reassignments_response_partition *to =
                &r->responses.items[i].partitions.items[k];
            to->partition_index = from->partition_index;
            to->error_message = WIRE_STR_NULL;
            to->error_code = reassign(call, p, from->replicas.items, from->replicas.count);
        }
    }
    return r;
}

static int16_t commit(const struct mock_call *call, struct mock_group *g, struct wire_str topic,
                      int32_t partition, int64_t offset)
{
    if (call->error != 0 || g == NULL || g->topic == NULL) {
        return call->error != 0 ? call->error : KAFKA_GROUP_ID_NOT_FOUND;
    }
    int count = g->topic->partition_count;
    if (!wire_str_is(topic, g->topic->name) || partition < 0 || partition >= count) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (g->members > 0) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (g->committed == NULL) {
        g->committed = mem_array((size_t)count, sizeof *g->committed);
        for (int i = 0; i < count; i++) {
            g->committed[i] = -1;
        }
    }
    g->committed[partition] = offset;
    return KAFKA_NONE;
}

const void *mock_offset_commit(struct mock_call *call)
{
    const struct offset_commit_request *q = call->request;
    struct mock_group *g = mock_group_of(call->c, q->group_id.data, q->group_id.size);
    NEW(call, offset_commit_response);
    ITEMS(call, r->topics, q->topics.count);
    for (int32_t i = 0; i < q->topics.count; i++) {
        const struct offset_commit_request_topic *from = &q->topics.items[i];
        struct wire_str name = from->name.size > 0 || g == NULL || g->topic == NULL
                                   ? from->name
                                   : wire_str(g->topic->name);
        r->topics.items[i].name = from->name;
        r->topics.items[i].topic_id = from->topic_id;
        ITEMS(call, r->topics.items[i].partitions, from->partitions.count);
        for (int32_t k = 0; k < from->partitions.count; k++) {
            int32_t partition = from->partitions.items[k].partition_index;
            int64_t offset = from->partitions.items[k].committed_offset;
            r->topics.items[i].partitions.items[k] = (struct offset_commit_response_partition){
                partition, commit(call, g, name, partition, offset)};
        }
    }
    return r;
}

/* The simulated cluster has no transactional producers. */
const void *mock_list_transactions(struct mock_call *call)
{
    NEW(call, list_transactions_response);
    r->error_code = call->error;
    return r;
}
