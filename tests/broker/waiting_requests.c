#include "tests/broker/waiting_requests.h"

#include <valgrind/callgrind.h>

#include "broker/replica/replica.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/sync_group.h"
#include "tests/broker/share_consumer_fixture.h"

enum { EVENT_INTERVAL_MS = 1, LONG_WAIT_MS = 60000, CONTROLLER_PORT = 9093 };

void waiting_scenario_begin(void)
{
    CALLGRIND_TOGGLE_COLLECT;
}

static struct raw_conn **connect_all(struct populated_broker *b, struct one_broker *node,
                                     uint16_t port)
{
    struct raw_conn **conns = arena_array(&b->arena, (size_t)b->size, sizeof(struct raw_conn *));
    for (int32_t i = 0; i < b->size; i++) {
        conns[i] = raw_conn_new_at(node, port);
    }
    return conns;
}

static bool is_answered(const struct raw_conn *conn)
{
    return conn->received > conn->consumed;
}

static void *receive_last(struct populated_broker *b, struct raw_conn *conn, int16_t key,
                          int16_t version)
{
    return raw_conn_receive(conn, key, version, conn->next_id - 1, &b->arena);
}

static void *generate(struct populated_broker *b, int16_t key, int16_t version)
{
    return request_generate(b, &(struct recipe){.key = key, .version = version}, &b->arena);
}

/* Makes n events take the same simulated time for every n. Periodic work, such as measuring the
 * memory of waiting clients, would otherwise grow with the square of n. */
static void run_for_the_rest(struct sim *sim, int64_t start_us)
{
    enum { DURATION_MS = 20000 };
    int64_t rest_ms = DURATION_MS - (sim_now_us(sim) - start_us) / 1000;
    assert_true(rest_ms > 0);
    sim_run_for(sim, rest_ms);
}

/* n clients send the same request, one after the other, while the disk does not respond. */
static void wait_for_the_disk(struct populated_broker *b, const struct waiting_scenario *scenario)
{
    const struct recipe *recipe = &scenario->recipe;
    struct raw_conn **conns = connect_all(b, b->node, 9092);
    const void *request = request_generate(b, recipe, &b->arena);
    sim_disk_stall(b->node->node, 1000 * (b->size * EVENT_INTERVAL_MS + 20));
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        raw_conn_send(conns[i], recipe->key, recipe->version, request);
        one_broker_run(b->node, EVENT_INTERVAL_MS);
    }
    assert_false(is_answered(conns[0]));
    for (int32_t i = 0; i < b->size; i++) {
        receive_last(b, conns[i], recipe->key, recipe->version);
    }
}

/* One request waits for n partitions, to which records are appended one by one. */
static void append_while_waiting(struct populated_broker *b,
                                 const struct waiting_scenario *scenario)
{
    struct recipe recipe = scenario->recipe;
    struct raw_conn **conns = connect_all(b, b->node, 9092);
    struct raw_conn *waiting = raw_conn_new(b->node);
    struct produce_request *append = generate(b, WIRE_PRODUCE, 9);
    for (int32_t i = 0; i < b->size; i++) { /* Retention may have removed the earlier records. */
        append->topic_data.items->partition_data.items->index = i;
        raw_conn_call(conns[i], WIRE_PRODUCE, 9, append, &b->arena);
    }
    recipe.variation = VARY_EXISTING;
    recipe.field = request_field(recipe.key, recipe.version, "topics.partitions");
    recipe.count = b->size;
    /* The deletion of records waits for a checkpoint, and a search by time for a read. */
    bool deletes = recipe.key == WIRE_DELETE_RECORDS;
    sim_disk_hang(b->node->node, deletes ? ~0U : 1U << SIM_READ, deletes ? "checkpoint" : NULL,
                  1000 * (b->size * EVENT_INTERVAL_MS + 100));
    raw_conn_send(waiting, recipe.key, recipe.version, request_generate(b, &recipe, &b->arena));
    one_broker_run(b->node, 10);
    int64_t start_us = sim_now_us(b->node->sim);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        append->topic_data.items->partition_data.items->index = i;
        raw_conn_send(conns[i], WIRE_PRODUCE, 9, append);
        one_broker_run(b->node, EVENT_INTERVAL_MS);
    }
    assert_false(is_answered(waiting));
    receive_last(b, waiting, recipe.key, recipe.version);
    run_for_the_rest(b->node->sim, start_us);
}

static void produce_with_mixed_acks(struct populated_broker *b,
                                    const struct waiting_scenario *scenario UNUSED)
{
    struct three_brokers *cluster = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(cluster, "t");
    brokers_respond_early(cluster, "t");
    brokers_produce(cluster, "t", 1);
    int32_t leader_id = brokers_leader(cluster, "t");
    struct one_broker *leader = brokers_get(cluster, leader_id);
    struct raw_conn **conns = connect_all(b, leader, 9092);
    struct raw_conn *eager = raw_conn_new(leader);
    sim_disk_stall(brokers_get(cluster, leader_id % THREE_BROKERS + 1)->node, 1000 * LONG_WAIT_MS);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        raw_conn_send(conns[i], WIRE_PRODUCE, 9, new_produce_request(&b->arena, -1, 10));
        raw_conn_call(eager, WIRE_PRODUCE, 9, new_produce_request(&b->arena, 1, 10), &b->arena);
    }
    assert_false(is_answered(conns[0]));
}

/* The group coordinator waits for a follower to confirm its leadership. */
static void confirm_leadership(struct populated_broker *b,
                               const struct waiting_scenario *scenario UNUSED)
{
    struct txn_fixture *f = txn_fixture_new(THREE_BROKERS);
    assert_int_equal(stable_offset(f), -1);
    int32_t leader_id = brokers_leader(f->cluster, "__consumer_offsets");
    struct raw_conn **conns = connect_all(b, brokers_get(f->cluster, leader_id), 9092);
    struct offset_fetch_request *request = generate(b, WIRE_OFFSET_FETCH, 7);
    request->group_id = wire_str("g");
    request->require_stable = true;
    sim_node_stall(brokers_get(f->cluster, leader_id % THREE_BROKERS + 1)->node,
                   1000 * (b->size * EVENT_INTERVAL_MS + 20));
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        raw_conn_send(conns[i], WIRE_OFFSET_FETCH, 7, request);
        brokers_run(f->cluster, EVENT_INTERVAL_MS);
    }
    assert_false(is_answered(conns[0]));
    receive_last(b, conns[b->size - 1], WIRE_OFFSET_FETCH, 7);
}

/* The members rejoin from the oldest on. The leader is the last to send SyncGroup. */
static void rebalance(struct populated_broker *b, const struct waiting_scenario *scenario UNUSED)
{
    struct raw_conn **conns = connect_all(b, b->node, 9092);
    struct join_group_request *join = generate(b, WIRE_JOIN_GROUP, 3);
    struct sync_group_request *sync = generate(b, WIRE_SYNC_GROUP, 3);
    const struct describe_groups_response *described =
        raw_conn_call(raw_conn_new(b->node), WIRE_DESCRIBE_GROUPS, 5,
                      generate(b, WIRE_DESCRIBE_GROUPS, 5), &b->arena);
    __auto_type members = described->groups.items->members; /* In the order of joining. */
    assert_int_equal(members.count, b->size);
    join->rebalance_timeout_ms = join->session_timeout_ms;
    join->protocols.items->metadata = (struct wire_bytes){(const uint8_t *)"changed", 7};
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        assert_false(is_answered(conns[0]));
        join->member_id = members.items[i].member_id;
        raw_conn_send(conns[i], WIRE_JOIN_GROUP, 3, join);
        one_broker_run(b->node, EVENT_INTERVAL_MS);
    }
    for (int32_t i = b->size; i-- > 0;) {
        const struct join_group_response *joined = receive_last(b, conns[i], WIRE_JOIN_GROUP, 3);
        assert_int_equal(joined->error_code, KAFKA_NONE);
        sync->member_id = members.items[i].member_id;
        sync->group_instance_id = WIRE_STR_NULL;
        sync->generation_id = joined->generation_id;
        raw_conn_send(conns[i], WIRE_SYNC_GROUP, 3, sync);
        one_broker_run(b->node, EVENT_INTERVAL_MS);
    }
    for (int32_t i = 0; i < b->size; i++) {
        const struct sync_group_response *synced = receive_last(b, conns[i], WIRE_SYNC_GROUP, 3);
        assert_int_equal(synced->error_code, KAFKA_NONE);
    }
}

/* n observers wait at the end of the metadata log, and time out one by one. */
static void fetch_metadata(struct populated_broker *b,
                           const struct waiting_scenario *scenario UNUSED)
{
    struct raw_conn **conns = connect_all(b, b->node, CONTROLLER_PORT);
    struct fetch_request *request = new_fetch_request(&b->arena, 0, 0, 1);
    struct fetch_request_partition *position = request->topics.items->partitions.items;
    const struct fetch_response_partition *out = NULL;
    request->replica_id = 1000;
    request->topics.items->topic = wire_str("__cluster_metadata");
    position->current_leader_epoch = position->last_fetched_epoch = 0;
    for (int step = 0; step < 2; step++) { /* The first response has only the epoch. */
        const struct fetch_response *response =
            raw_conn_call(conns[0], WIRE_FETCH, 12, request, &b->arena);
        out = response->responses.items->partitions.items;
        position->current_leader_epoch = out->current_leader.leader_epoch;
    }
    position->fetch_offset = out->high_watermark;
    position->last_fetched_epoch = position->current_leader_epoch;
    request->max_wait_ms = b->size * EVENT_INTERVAL_MS + 20;
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        raw_conn_send(conns[i], WIRE_FETCH, 12, request);
        one_broker_run(b->node, EVENT_INTERVAL_MS);
    }
    assert_false(is_answered(conns[0]));
    receive_last(b, conns[b->size - 1], WIRE_FETCH, 12);
}

/* Returns a consumer's request for n new topics, and for the topic "t". */
static struct fetch_request *fetch_many_topics(struct populated_broker *b,
                                               struct three_brokers *cluster, int32_t min_bytes)
{
    struct fetch_request *request = new_fetch_request(&b->arena, 0, LONG_WAIT_MS, min_bytes);
    struct fetch_request_topic model = *request->topics.items;
    ITEMS_NEW_EXACT(&b->arena, request->topics, b->size + 1);
    for (int32_t i = 0; i < b->size; i++) {
        const char *name = arena_printf(&b->arena, "t%d", i);
        if (cluster != NULL) {
            brokers_create_topic(cluster, name);
        }
        request->topics.items[i] = model;
        request->topics.items[i].topic = wire_str(name);
    }
    request->topics.items[b->size] = model;
    return request;
}

/* Each of n partitions gets a batch, and the last one completes min_bytes. */
static void fetch_min_bytes(struct populated_broker *b,
                            const struct waiting_scenario *scenario UNUSED)
{
    struct three_brokers *cluster = three_brokers_new(1, ONE_BROKER);
    brokers_create_topic(cluster, "t");
    brokers_produce(cluster, "t", 1);
    int32_t batch_bytes = (int32_t)log_bytes(replica_log(brokers_replica(cluster, 1, "t")));
    struct raw_conn *conn = raw_conn_new(brokers_get(cluster, 1));
    raw_conn_send(conn, WIRE_FETCH, 12, fetch_many_topics(b, cluster, (b->size + 1) * batch_bytes));
    brokers_run(cluster, 100);
    int64_t start_us = sim_now_us(cluster->sim);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        assert_false(is_answered(conn));
        brokers_produce(cluster, arena_printf(&b->arena, "t%d", i), 1);
    }
    run_for_the_rest(cluster->sim, start_us);
    assert_true(is_answered(conn));
}

/* n appends to an open transaction wake a read_committed consumer that has n deleted topics. */
static void fetch_beside_unknown_topics(struct populated_broker *b,
                                        const struct waiting_scenario *scenario UNUSED)
{
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    struct raw_conn *conn = raw_conn_new(brokers_get(f->cluster, 1));
    struct fetch_request *request = fetch_many_topics(b, NULL, 1);
    request->isolation_level = 1;
    assert_int_equal(add_partition(f, 0), KAFKA_NONE);
    raw_conn_send(conn, WIRE_FETCH, 12, request);
    brokers_run(f->cluster, 100);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        assert_int_equal(produce(f, 9, 0, i), KAFKA_NONE);
    }
    assert_false(is_answered(conn));
}

/* Followers with sessions of n partitions acknowledge one append after the other. */
static void replicate_one_by_one(struct populated_broker *b,
                                 const struct waiting_scenario *scenario UNUSED)
{
    struct three_brokers *cluster = three_brokers_new(1, THREE_BROKERS);
    fetch_many_topics(b, cluster, 1);
    brokers_run(cluster, 1000);
    int64_t start_us = sim_now_us(cluster->sim);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        brokers_produce(cluster, arena_printf(&b->arena, "t%d", i), 1);
    }
    run_for_the_rest(cluster->sim, start_us);
}

/* n small requests queue up behind one that takes many slices. */
static void queue_at_the_controller(struct populated_broker *b,
                                    const struct waiting_scenario *scenario UNUSED)
{
    struct one_broker *node = one_broker_new(
        1, (const char *[]){
               "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
               "controller.listener.names=CONTROLLER", "metadata.slice.max.items=8",
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "allow.everyone.if.no.acl.found=true", NULL});
    struct raw_conn **conns = connect_all(b, node, CONTROLLER_PORT);
    struct recipe large = {.key = WIRE_CREATE_ACLS,
                           .version = 3,
                           .variation = VARY_UNKNOWN,
                           .field = request_field(WIRE_CREATE_ACLS, 3, "creations"),
                           .count = 16 * b->size};
    sim_node_stall(node->node, 100000); /* The node then finds all requests at once. */
    raw_conn_send(conns[0], WIRE_CREATE_ACLS, 3, request_generate(b, &large, &b->arena));
    one_broker_run(node, 50);
    const void *small = generate(b, WIRE_CREATE_ACLS, 3);
    for (int32_t i = 1; i < b->size; i++) {
        raw_conn_send(conns[i], WIRE_CREATE_ACLS, 3, small);
    }
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        const struct create_acls_response *out = receive_last(b, conns[i], WIRE_CREATE_ACLS, 3);
        assert_int_equal(out->results.items->error_code, KAFKA_NONE);
    }
}

/* Each member takes one record at a time. */
static struct share_consumer *members_new(struct populated_broker *b, struct share_fixture *f,
                                          int32_t count)
{
    struct share_consumer *members = arena_array(&b->arena, (size_t)count, sizeof *members);
    struct share_consumer *model = consumer_new(f, "");
    model->request.max_records = 1;
    model->request.max_wait_ms = LONG_WAIT_MS;
    for (int32_t i = 0; i < count; i++) {
        members[i] = *model;
        members[i].conn = raw_conn_new(model->conn->server);
        members[i].request.member_id = wire_str(arena_printf(&b->arena, "member-%d", i));
    }
    return members;
}

/* The members that hold every other record go first, so the stored state grows too. More records
 * are available all the time. */
static void acknowledge_one_by_one(struct populated_broker *b,
                                   const struct waiting_scenario *scenario UNUSED)
{
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *members = members_new(b, f, b->size);
    for (int32_t i = 0; i <= 2 * b->size; i++) {
        produce_batch(f, "t", 1, 10);
    }
    for (int32_t i = 0; i < b->size; i++) {
        EXPECT(fetch(&members[i]), arena_printf(&b->arena, "%d-%dx1", i, i));
    }
    waiting_scenario_begin();
    for (int32_t step = 0; step < b->size; step++) {
        int32_t i = step < b->size / 2 ? 2 * step + 1 : 2 * step - b->size;
        int32_t next = b->size + step;
        send_fetch(&members[i], arena_printf(&b->arena, "%d-%d:1", i, i));
        EXPECT(receive_fetch(&members[i]), arena_printf(&b->arena, "%d-%dx1", next, next));
    }
}

static struct share_consumer *let_members_wait(struct populated_broker *b, struct share_fixture *f,
                                               int32_t min_bytes)
{
    struct share_consumer *members = members_new(b, f, b->size);
    for (int32_t i = 0; i < b->size; i++) {
        members[i].request.min_bytes = min_bytes;
        send_fetch(&members[i], "");
    }
    brokers_run(f->cluster, 100);
    return members;
}

static void serve_one_by_one(struct populated_broker *b,
                             const struct waiting_scenario *scenario UNUSED)
{
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *members = let_members_wait(b, f, 1);
    int64_t start_us = sim_now_us(f->cluster->sim);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        produce_batch(f, "t", 1, 10);
    }
    FOR_EACH_MUTABLE(member, members, b->size) {
        assert_string_not_equal(receive_fetch(member), "");
        send_fetch(member, "");
    }
    run_for_the_rest(f->cluster->sim, start_us);
}

static void stay_below_min_bytes(struct populated_broker *b,
                                 const struct waiting_scenario *scenario UNUSED)
{
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *members = let_members_wait(b, f, 1 << 20);
    int64_t start_us = sim_now_us(f->cluster->sim);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        produce_batch(f, "t", 1, 10);
    }
    run_for_the_rest(f->cluster->sim, start_us);
    assert_false(ARRAY_ANY(member, members, b->size, has_response(member)));
}

/* The last append completes min_bytes. */
static void gather_min_bytes(struct populated_broker *b,
                             const struct waiting_scenario *scenario UNUSED)
{
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    struct share_consumer *member = members_new(b, f, 1);
    struct share_fetch_request_partition partition = {0};
    ITEMS_NEW_EXACT(&b->arena, member->request.topics, b->size);
    for (int32_t i = 0; i < b->size; i++) {
        struct uuid id = brokers_create_topic(f->cluster, arena_printf(&b->arena, "t%d", i));
        member->request.topics.items[i] = (struct share_fetch_request_topic){id, {&partition, 1}};
        initialize_state(f, &id, 1, -1);
    }
    produce_batch(f, "t", 1, 10);
    int64_t batch_bytes = log_bytes(replica_log(brokers_replica(f->cluster, 1, "t")));
    member->request.min_bytes = b->size * (int32_t)batch_bytes;
    send_fetch(member, "");
    brokers_run(f->cluster, 100);
    int64_t start_us = sim_now_us(f->cluster->sim);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        assert_false(has_response(member));
        produce_batch(f, arena_printf(&b->arena, "t%d", i), 1, 10);
    }
    run_for_the_rest(f->cluster->sim, start_us);
    assert_true(has_response(member));
}

/* n groups start while their share coordinator, which is another broker, does not respond. */
static void wait_for_the_share_coordinator(struct populated_broker *b,
                                           const struct waiting_scenario *scenario UNUSED)
{
    struct share_fixture *f = share_fixture_new(THREE_BROKERS);
    struct share_consumer *members = members_new(b, f, b->size);
    sim_node_stall(brokers_get(f->cluster, brokers_leader(f->cluster, STATE_TOPIC))->node,
                   1000 * LONG_WAIT_MS);
    waiting_scenario_begin();
    for (int32_t i = 0; i < b->size; i++) {
        members[i].request.group_id = members[i].request.member_id;
        send_fetch(&members[i], "");
        brokers_run(f->cluster, EVENT_INTERVAL_MS);
    }
    assert_false(ARRAY_ANY(member, members, b->size, has_response(member)));
}

const struct waiting_scenario *waiting_scenarios(size_t *count)
{
    static const struct alternative by_time = {"timestamp", 1};
    static const struct alternative all_records = {"offset", -1};
    static const struct waiting_scenario scenarios[] = {
        {"Produce, n clients", wait_for_the_disk, {WIRE_PRODUCE, 9, .count = 0}},
        {"Produce, acks=1 beside n waits for a follower", produce_with_mixed_acks, {0}},
        {"OffsetCommit, n clients", wait_for_the_disk, {WIRE_OFFSET_COMMIT, 8, .count = 0}},
        {"TxnOffsetCommit, n clients", wait_for_the_disk, {WIRE_TXN_OFFSET_COMMIT, 3, .count = 0}},
        {"InitProducerId, n clients", wait_for_the_disk, {WIRE_INIT_PRODUCER_ID, 4, .count = 0}},
        {"EndTxn, n clients", wait_for_the_disk, {WIRE_END_TXN, 3, .count = 0}},
        {"WriteTxnMarkers, n clients", wait_for_the_disk, {WIRE_WRITE_TXN_MARKERS, 1, .count = 0}},
        {"CreatePartitions, n clients", wait_for_the_disk, {WIRE_CREATE_PARTITIONS, 3, .count = 0}},
        {"CreateAcls, n clients behind a large request", queue_at_the_controller, {0}},
        {"DeleteRecords, n clients",
         wait_for_the_disk,
         {WIRE_DELETE_RECORDS, 2, .alternative = &all_records}},
        {"DeleteRecords, n partitions",
         append_while_waiting,
         {WIRE_DELETE_RECORDS, 2, .alternative = &all_records}},
        {"ListOffsets, n clients",
         wait_for_the_disk,
         {WIRE_LIST_OFFSETS, 7, .alternative = &by_time}},
        {"ListOffsets, n partitions",
         append_while_waiting,
         {WIRE_LIST_OFFSETS, 7, .alternative = &by_time}},
        {"OffsetFetch, n stable reads", confirm_leadership, {0}},
        {"JoinGroup and SyncGroup, n members", rebalance, {0}},
        {"Fetch, n observers of the metadata log", fetch_metadata, {0}},
        {"Fetch, n partitions add up to min_bytes", fetch_min_bytes, {0}},
        {"Fetch, n appends beside n unknown topics", fetch_beside_unknown_topics, {0}},
        {"Fetch, followers acknowledge n partitions", replicate_one_by_one, {0}},
        {"ShareFetch, n members acknowledge", acknowledge_one_by_one, {0}},
        {"ShareFetch, n members wait for a record", serve_one_by_one, {0}},
        {"ShareFetch, n members wait for min_bytes", stay_below_min_bytes, {0}},
        {"ShareFetch, n partitions add up to min_bytes", gather_min_bytes, {0}},
        {"ShareFetch, n groups wait for the coordinator", wait_for_the_share_coordinator, {0}}};
    *count = ARRAY_LENGTH(scenarios);
    return scenarios;
}
