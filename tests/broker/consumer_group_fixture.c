#include "tests/broker/consumer_group_fixture.h"

#include "broker/server/server_internal.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/txn_offset_commit.h"

void *call(struct group_fixture *f, int16_t key, int16_t version, const void *request)
{
    return raw_conn_call(f->conn, key, version, request, &f->arena);
}

void wait_ms(struct group_fixture *f, int64_t ms)
{
    one_broker_run(f->broker, ms);
}

struct uuid create_topic(struct group_fixture *f, const char *name, int32_t partitions)
{
    struct create_topics_request_topic topic = {
        .name = wire_str(name), .num_partitions = partitions, .replication_factor = 1};
    struct create_topics_request r = {.topics = {&topic, 1}, .timeout_ms = 5000};
    const struct create_topics_response *out = call(f, WIRE_CREATE_TOPICS, 7, &r);
    assert_int_equal(out->topics.items->error_code, KAFKA_NONE);
    wait_ms(f, 1000);
    return out->topics.items->topic_id;
}

struct group_fixture *group_fixture_new(const char *setting)
{
    const char *settings[] = {"group.initial.rebalance.delay.ms=0",
                              "offsets.retention.minutes=2",
                              "offsets.retention.check.interval.ms=70000",
                              "allow.everyone.if.no.acl.found=true",
                              setting,
                              NULL};
    struct group_fixture *f = mem_zalloc(sizeof *f);
    f->broker = one_broker_new(1, settings);
    f->conn = raw_conn_new(f->broker);
    f->orders = create_topic(f, "orders", 4);
    return f;
}

void group_fixture_free(struct group_fixture *f)
{
    raw_conn_free(f->conn);
    one_broker_free(f->broker);
    arena_free(&f->arena);
    mem_free(f);
}

void reload(struct group_fixture *f)
{
    struct coordinator *coordinator = groups_coordinator(f->broker->broker->groups);
    struct replica *replica = coordinator->shards->replica;
    coordinator_resign(coordinator, 0);
    coordinator_lead(coordinator, replica);
    wait_ms(f, 200);
}

int32_t list_partitions(struct group_fixture *f, int mask, int32_t **partitions)
{
    int32_t count = 0;
    *partitions = arena_array(&f->arena, 8, sizeof **partitions);
    for (int32_t i = 0; i < 8; i++) {
        if (mask & (1 << i)) {
            (*partitions)[count++] = i;
        }
    }
    return count;
}

struct consumer_group_heartbeat_request *heartbeat_request(struct group_fixture *f, const char *id,
                                                           int32_t epoch, int owned)
{
    struct consumer_group_heartbeat_request *r =
        request_new(WIRE_CONSUMER_GROUP_HEARTBEAT, &f->arena);
    r->group_id = wire_str("g");
    r->member_id = wire_str(id);
    r->member_epoch = epoch;
    if (owned != NO_LIST) {
        struct consumer_group_heartbeat_request_topic *topic =
            arena_alloc(&f->arena, sizeof *topic);
        topic->topic_id = f->orders;
        topic->partitions.count = list_partitions(f, owned, &topic->partitions.items);
        r->topic_partitions.items = topic;
        r->topic_partitions.count = owned != 0;
    }
    return r;
}

struct outcome send_heartbeat(struct group_fixture *f,
                              const struct consumer_group_heartbeat_request *request)
{
    const struct consumer_group_heartbeat_response *r =
        call(f, WIRE_CONSUMER_GROUP_HEARTBEAT, 1, request);
    struct outcome out = {r->error_code, r->member_epoch, r->assignment != NULL ? 0 : NO_LIST,
                          r->heartbeat_interval_ms};
    for (int32_t i = 0; r->assignment != NULL && i < r->assignment->topic_partitions.count; i++) {
        const struct consumer_group_heartbeat_response_topic *topic =
            &r->assignment->topic_partitions.items[i];
        for (int32_t j = 0; j < topic->partitions.count; j++) {
            enum { PARTITION_BITS = 20 }; /* Further partitions do not fit into the mask. */
            if (topic->partitions.items[j] < PARTITION_BITS) {
                out.partitions |= (uuid_equal(&topic->topic_id, &f->orders) ? 1 : OTHER_TOPIC)
                                  << topic->partitions.items[j];
            }
        }
    }
    /* Errors and leaves carry the interval 0. */
    assert_int_equal(out.interval_ms == 0, out.error != KAFKA_NONE || request->member_epoch < 0);
    return out;
}

struct outcome heartbeat(struct group_fixture *f, const char *id, int32_t epoch, int owned)
{
    return send_heartbeat(f, heartbeat_request(f, id, epoch, owned));
}

struct outcome join_with(struct group_fixture *f, struct join spec)
{
    struct consumer_group_heartbeat_request r = *heartbeat_request(f, spec.id, 0, 0);
    struct wire_str topic = wire_str("orders");
    r.instance_id = wire_str(spec.instance);
    r.rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
    r.server_assignor = wire_str(spec.assignor != NULL ? spec.assignor : "range");
    r.subscribed_topic_regex = wire_str(spec.regex);
    r.subscribed_topic_names.items = &topic;
    r.subscribed_topic_names.count = spec.regex == NULL;
    return send_heartbeat(f, &r);
}

const struct consumer_group_describe_response_group *describe(struct group_fixture *f)
{
    struct wire_str id = wire_str("g");
    struct consumer_group_describe_request r = {.group_ids = {&id, 1}};
    const struct consumer_group_describe_response *out =
        call(f, WIRE_CONSUMER_GROUP_DESCRIBE, 1, &r);
    return out->groups.items;
}

const char *listed(struct group_fixture *f)
{
    const struct list_groups_response *out =
        call(f, WIRE_LIST_GROUPS, 5, request_new(WIRE_LIST_GROUPS, &f->arena));
    assert_int_equal(out->error_code, KAFKA_NONE);
    if (out->groups.count == 0) {
        return "";
    }
    return arena_printf(&f->arena, "%s %s", wire_str_dup(&f->arena, out->groups.items->group_type),
                        wire_str_dup(&f->arena, out->groups.items->group_state));
}

int16_t commit(struct group_fixture *f, int16_t version, const char *id, int32_t epoch,
               int partitions)
{
    int32_t *indexes;
    int32_t count = list_partitions(f, partitions, &indexes);
    struct offset_commit_request_topic topic = {.name = wire_str("orders")};
    ALLOC_ITEMS(&f->arena, topic.partitions, count);
    for (int32_t i = 0; i < count; i++) {
        topic.partitions.items[i].partition_index = indexes[i];
        topic.partitions.items[i].committed_offset = 7;
    }
    struct offset_commit_request r = {.group_id = wire_str("g"),
                                      .member_id = wire_str(id),
                                      .generation_id_or_member_epoch = epoch,
                                      .group_instance_id = WIRE_STR_NULL,
                                      .topics = {&topic, 1}};
    const struct offset_commit_response *out = call(f, WIRE_OFFSET_COMMIT, version, &r);
    int16_t error = out->topics.items->partitions.items->error_code;
    assert_int_equal(out->topics.items->partitions.items[count - 1].error_code, error);
    return error;
}

int64_t fetch_offset(struct group_fixture *f, const char *id, int32_t epoch)
{
    struct offset_fetch_request_group group = {
        .group_id = wire_str("g"), .member_id = wire_str(id), .member_epoch = epoch};
    ALLOC_ITEMS(&f->arena, group.topics, 1);
    group.topics.items->name = wire_str("orders");
    ALLOC_ITEMS(&f->arena, group.topics.items->partition_indexes, 1);
    struct offset_fetch_request r = {.groups = {&group, 1}};
    const struct offset_fetch_response *out = call(f, WIRE_OFFSET_FETCH, 9, &r);
    int16_t error = out->groups.items->error_code;
    return error != KAFKA_NONE
               ? -error
               : out->groups.items->topics.items->partitions.items->committed_offset;
}

int16_t commit_in_transaction(struct group_fixture *f, int16_t version, int32_t epoch,
                              int32_t partition)
{
    struct init_producer_id_request init = {
        .transactional_id = wire_str(arena_printf(&f->arena, "x%d", f->conn->next_id)),
        .transaction_timeout_ms = 60000,
        .producer_id = -1,
        .producer_epoch = -1};
    const struct init_producer_id_response *producer = call(f, WIRE_INIT_PRODUCER_ID, 5, &init);
    struct txn_offset_commit_request_partition offset = {.partition_index = partition};
    struct txn_offset_commit_request_topic topic = {
        .name = wire_str("orders"), .topic_id = f->orders, .partitions = {&offset, 1}};
    struct txn_offset_commit_request r = {.transactional_id = init.transactional_id,
                                          .group_id = wire_str("g"),
                                          .producer_id = producer->producer_id,
                                          .generation_id_or_member_epoch = epoch,
                                          .member_id = wire_str("a"),
                                          .group_instance_id = WIRE_STR_NULL,
                                          .topics = {&topic, 1}};
    const struct txn_offset_commit_response *out = call(f, WIRE_TXN_OFFSET_COMMIT, version, &r);
    return out->topics.items->partitions.items->error_code;
}

void hide(struct group_fixture *f, int8_t type, const char *name)
{
    struct create_acls_request_creation acl = {.resource_type = type,
                                               .resource_name = wire_str(name),
                                               .resource_pattern_type = 3,
                                               .principal = wire_str("User:bob"),
                                               .host = wire_str("*"),
                                               .operation = 2,
                                               .permission_type = 3};
    call(f, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}});
    wait_ms(f, 1000);
}
