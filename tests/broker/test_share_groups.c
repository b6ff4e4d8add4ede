/* Share groups in the group coordinator. "Observed" marks behaviour of Apache Kafka 4.4.0 that was
 * seen on the wire; the other expectations come from its source code. */
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_share_group_offsets.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/share_group_describe.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "common/wire/messages/update_features.h"
#include "common/wire/messages/write_share_group_state.h"
#include "common/wire/statistics.h"
#include "tests/broker/consumer_group_fixture.h"
#include "tests/support/test_main.h"

enum { INTERVAL_MS = 1100 }; /* Longer than group.share.assignment.interval.ms. */

/* `topics` has a letter for each subscribed topic, where 'o' stands for "orders". NULL sends none.
 */
static struct share_group_heartbeat_request *share_request(struct group_fixture *f, const char *id,
                                                           int32_t epoch, const char *topics)
{
    struct share_group_heartbeat_request *r = request_new(WIRE_SHARE_GROUP_HEARTBEAT, &f->arena);
    r->group_id = wire_str("g");
    r->member_id = wire_str(id);
    r->member_epoch = epoch;
    if (topics != NULL) {
        ALLOC_ITEMS(&f->arena, r->subscribed_topic_names, (int32_t)strlen(topics));
        for (size_t i = 0; topics[i] != '\0'; i++) {
            r->subscribed_topic_names.items[i] =
                topics[i] == 'o' ? wire_str("orders") : (struct wire_str){&topics[i], 1};
        }
    }
    return r;
}

static struct outcome send_share(struct group_fixture *f,
                                 const struct share_group_heartbeat_request *request)
{
    const struct share_group_heartbeat_response *r =
        call(f, WIRE_SHARE_GROUP_HEARTBEAT, 1, request);
    struct outcome out = {r->error_code, r->member_epoch, NO_LIST, r->heartbeat_interval_ms};
    if (r->assignment != NULL) {
        out.partitions = 0;
        for (int32_t t = 0; t < r->assignment->topic_partitions.count; t++) {
            __typeof__(*r->assignment->topic_partitions.items) topic =
                r->assignment->topic_partitions.items[t];
            int first_bit = uuid_equal(&topic.topic_id, &f->orders) ? 1 : OTHER_TOPIC;
            while (topic.partitions.count > 0) {
                out.partitions |= first_bit << topic.partitions.items[--topic.partitions.count];
            }
        }
    }
    return out;
}

static struct outcome beat(struct group_fixture *f, const char *id, int32_t epoch,
                           const char *topics)
{
    return send_share(f, share_request(f, id, epoch, topics));
}

static struct group_fixture *fixture_new(const char *setting)
{
    struct group_fixture *f = group_fixture_new(setting);
    struct wire_str key = wire_str("g:AAAAAAAAAAAAAAAAAAAAAQ:0");
    call(f, WIRE_FIND_COORDINATOR, 6,
         &(struct find_coordinator_request){.key_type = 2, .coordinator_keys = {&key, 1}});
    wait_ms(f, 2000);
    return f;
}

/* Leaves member "a" at epoch 3, with all partitions of "orders". Observed: the join returns epoch 2
 * and no partitions. */
static void start_group(struct group_fixture *f)
{
    EXPECT(beat(f, "a", 0, "o"), 2, 0);
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 2, NULL), 3, 0xf);
}

static void start_empty_group(struct group_fixture *f)
{
    start_group(f);
    EXPECT(beat(f, "a", -1, NULL), -1, NO_LIST);
}

static const struct share_group_describe_response_group *describe_share(struct group_fixture *f)
{
    struct wire_str id = wire_str("g");
    const struct share_group_describe_response *r = call(
        f, WIRE_SHARE_GROUP_DESCRIBE, 1, &(struct share_group_describe_request){{&id, 1}, false});
    return r->groups.items;
}

/* Describes a partition of "orders", or with -1 all initialized partitions. */
static const struct describe_share_group_offsets_response_group *
describe_offsets(struct group_fixture *f, int32_t partition)
{
    struct describe_share_group_offsets_request_topic topic = {wire_str("orders"), {&partition, 1}};
    struct describe_share_group_offsets_request_group group = {wire_str("g"),
                                                               {&topic, partition >= 0 ? 1 : -1}};
    const struct describe_share_group_offsets_response *r =
        call(f, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, 1,
             &(struct describe_share_group_offsets_request){{&group, 1}});
    return r->groups.items;
}

static struct describe_share_group_offsets_response_partition offset_of(struct group_fixture *f,
                                                                        int32_t partition)
{
    return describe_offsets(f, partition)->topics.items->partitions.items[0];
}

static int32_t send_reset(struct raw_conn *conn, int32_t partition, int64_t offset)
{
    struct alter_share_group_offsets_request_partition entry = {partition, offset};
    struct alter_share_group_offsets_request_topic topic = {.topic_name = wire_str("orders"),
                                                            .partitions = {&entry, 1}};
    return raw_conn_send(conn, WIRE_ALTER_SHARE_GROUP_OFFSETS, 0,
                         &(struct alter_share_group_offsets_request){wire_str("g"), {&topic, 1}});
}

/* Returns the request's error, or else the negated error of its partition. */
static int receive_reset(struct group_fixture *f, struct raw_conn *conn, int32_t id)
{
    const struct alter_share_group_offsets_response *r =
        raw_conn_receive(conn, WIRE_ALTER_SHARE_GROUP_OFFSETS, 0, id, &f->arena);
    return r->error_code != KAFKA_NONE ? r->error_code
                                       : -r->responses.items->partitions.items->error_code;
}

static int reset(struct group_fixture *f, int32_t partition, int64_t offset)
{
    return receive_reset(f, f->conn, send_reset(f->conn, partition, offset));
}

/* The result is like that of reset(). */
static int delete_offsets(struct group_fixture *f, const char *name)
{
    struct delete_share_group_offsets_request_topic topic = {wire_str(name)};
    const struct delete_share_group_offsets_response *r =
        call(f, WIRE_DELETE_SHARE_GROUP_OFFSETS, 0,
             &(struct delete_share_group_offsets_request){wire_str("g"), {&topic, 1}});
    return r->error_code != KAFKA_NONE ? r->error_code : -r->responses.items->error_code;
}

static int16_t delete_group(struct group_fixture *f)
{
    struct wire_str ids[] = {wire_str("g"), wire_str("g"), wire_str("missing")};
    const struct delete_groups_response *r =
        call(f, WIRE_DELETE_GROUPS, 2, &(struct delete_groups_request){{ids, 3}});
    assert_int_equal(r->results.count, 2);
    assert_int_equal(r->results.items[1].error_code, KAFKA_GROUP_ID_NOT_FOUND);
    return r->results.items->error_code;
}

/* Unloads the share coordinator. The result holds the replicas by partition, followed by NULL. */
static struct replica **stop_share_coordinator(struct group_fixture *f)
{
    struct coordinator *coordinator = f->broker->broker->coordinators[COORDINATOR_SHARE];
    struct replica **replicas =
        arena_array(&f->arena, HASH_COUNT(coordinator->shards) + 1, sizeof(struct replica *));
    while (coordinator->shards != NULL) {
        replicas[coordinator->shards->partition] = coordinator->shards->replica;
        coordinator_resign(coordinator, coordinator->shards->partition);
    }
    return replicas;
}

static void start_share_coordinator(struct group_fixture *f, struct replica **replicas)
{
    for (; *replicas != NULL; replicas++) {
        coordinator_lead(f->broker->broker->coordinators[COORDINATOR_SHARE], *replicas);
    }
    wait_ms(f, 3000);
}

/* Removes from the list the replica that stores a partition of "orders", and returns it. */
static struct replica *take_replica_of(struct group_fixture *f, struct replica **replicas,
                                       int32_t partition)
{
    char id[UUID_TEXT_BYTES];
    const char *key = arena_printf(&f->arena, "g:%s:%d", uuid_format(&f->orders, id), partition);
    int32_t count = f->broker->broker->coordinators[COORDINATOR_SHARE]->partition_count;
    int32_t index = coordinator_partition_for(wire_str(key), count);
    struct replica *taken = replicas[index];
    replicas[index] = replicas[count - 1];
    replicas[count - 1] = NULL;
    return taken;
}

static void test_members_join_and_leave(void **state)
{
    struct group_fixture *f = fixture_new("group.share.max.size=2");
    (void)state;
    assert_int_equal(beat(f, "a", 1, NULL).error, KAFKA_GROUP_ID_NOT_FOUND);
    start_group(f);
    assert_string_equal(listed(f), "share Stable");
    EXPECT(beat(f, "a", 3, NULL), 3, NO_LIST);
    EXPECT(beat(f, "a", 2, "o"), 3, 0xf); /* The member has missed a response. */
    assert_int_equal(beat(f, "a", 1, NULL).error, KAFKA_FENCED_MEMBER_EPOCH);
    assert_int_equal(beat(f, "a", 4, NULL).error, KAFKA_FENCED_MEMBER_EPOCH);
    assert_int_equal(beat(f, "b", 3, NULL).error, KAFKA_UNKNOWN_MEMBER_ID);
    wait_ms(f, INTERVAL_MS);
    /* The new member does not wait for a revocation. */
    EXPECT(beat(f, "b", 0, "o"), 4, 0xc);
    assert_int_equal(beat(f, "c", 0, "o").error, KAFKA_GROUP_MAX_SIZE_REACHED);
    reload(f);
    EXPECT(beat(f, "a", 3, NULL), 4, 0x3);
    const struct share_group_describe_response_group *group = describe_share(f);
    assert_true(wire_str_is(group->assignor_name, "simple"));
    assert_int_equal(group->group_epoch, 4);
    assert_int_equal(group->members.count, 2);
    assert_true(
        wire_str_is(group->members.items->assignment.topic_partitions.items->topic_name, "orders"));

    wait_ms(f, 30000);
    EXPECT(beat(f, "a", 4, NULL), 4, NO_LIST);
    wait_ms(f, 30000); /* The session of "b" expires. */
    EXPECT(beat(f, "a", 4, NULL), 5, 0xf);
    EXPECT(beat(f, "a", -1, NULL), -1, NO_LIST);
    wait_ms(f, 300000); /* Longer than the retention of offsets. */
    assert_string_equal(listed(f), "share Empty");
    group_fixture_free(f);
}

static void test_invalid_heartbeats_change_nothing(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    assert_int_equal(beat(f, "", 0, "o").error, KAFKA_INVALID_REQUEST);
    assert_int_equal(beat(f, "0123456789012345678901234567890123456", 0, "o").error,
                     KAFKA_INVALID_REQUEST);
    assert_int_equal(beat(f, "a", 0, "").error, KAFKA_INVALID_REQUEST);
    assert_int_equal(beat(f, "a", 0, NULL).error, KAFKA_INVALID_REQUEST);
    assert_int_equal(beat(f, "a", -2, NULL).error, KAFKA_INVALID_REQUEST);
    assert_string_equal(listed(f), "");
    group_fixture_free(f);
}

static void test_group_types_exclude_each_other(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    start_empty_group(f);
    assert_int_equal(JOIN(f, "m").error, KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(describe(f)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(commit(f, 9, "", -1, 1), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(fetch_offset(f, NULL, -1), -1); /* Observed: no offset and no error. */
    const struct offset_delete_response *deleted =
        call(f, WIRE_OFFSET_DELETE, 0, &(struct offset_delete_request){.group_id = wire_str("g")});
    assert_int_equal(deleted->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    struct join_group_request_protocol protocol = {.name = wire_str("range")};
    const struct join_group_response *joined =
        call(f, WIRE_JOIN_GROUP, 4,
             &(struct join_group_request){.group_id = wire_str("g"),
                                          .session_timeout_ms = 10000,
                                          .group_instance_id = WIRE_STR_NULL,
                                          .protocol_type = wire_str("consumer"),
                                          .protocols = {&protocol, 1}});
    assert_int_equal(joined->error_code, KAFKA_INCONSISTENT_GROUP_PROTOCOL);

    assert_int_equal(delete_group(f), KAFKA_NONE);
    assert_int_equal(commit(f, 9, "", -1, 1), KAFKA_NONE);
    assert_int_equal(beat(f, "a", 0, "o").error, KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(reset(f, 0, 1), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(describe_share(f)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    group_fixture_free(f);
}

static void test_deleted_topic_is_dropped_before_the_next_assignment(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    assert_int_equal(reset(f, 1, 7), KAFKA_NONE);
    EXPECT(beat(f, "a", 0, "o"), 2, 0x2);
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 2, NULL), 3, 0xf);
    struct wire_str name = wire_str("orders");
    call(f, WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    wait_ms(f, 100);
    EXPECT(beat(f, "a", 3, NULL), 3, 0);
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 3, NULL), 4, NO_LIST);
    group_fixture_free(f);
}

static void test_topics_grow_and_are_recreated(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    assert_int_equal(reset(f, 1, 7), KAFKA_NONE);
    EXPECT(beat(f, "a", 0, "o"), 2, 0x2);
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 2, NULL), 3, 0xf);
    struct create_partitions_request_topic grown = {wire_str("orders"), 6, {NULL, -1}, false};
    call(f, WIRE_CREATE_PARTITIONS, 3,
         &(struct create_partitions_request){{&grown, 1}, 5000, false});
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 3, NULL), 4, NO_LIST);
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 4, NULL), 5, 0x3f);
    assert_int_equal(offset_of(f, 1).start_offset, 7);
    /* Observed: further partitions of a topic that the group has start at offset 0. */
    assert_int_equal(offset_of(f, 0).start_offset, 0);
    assert_int_equal(offset_of(f, 5).start_offset, 0);

    struct wire_str name = wire_str("orders");
    call(f, WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    wait_ms(f, INTERVAL_MS);
    assert_int_equal(describe_offsets(f, -1)->topics.count, 0);
    f->orders = create_topic(f, "orders", 2);
    EXPECT(beat(f, "a", 5, NULL), 6, 0);
    wait_ms(f, INTERVAL_MS);
    EXPECT(beat(f, "a", 6, NULL), 7, 0x3);
    assert_int_equal(offset_of(f, 1).start_offset, -1);
    group_fixture_free(f);
}

static void test_initialization_is_repeated_after_failover(void **state)
{
    struct group_fixture *f = fixture_new("share.coordinator.state.topic.num.partitions=3");
    (void)state;
    struct replica **replicas = stop_share_coordinator(f);
    EXPECT(beat(f, "a", 0, "o"), 2, 0);
    /* Only some partitions of the first attempt succeed, and the others time out. */
    coordinator_lead(f->broker->broker->coordinators[COORDINATOR_SHARE],
                     take_replica_of(f, replicas, 0));
    wait_ms(f, 35000);
    EXPECT(beat(f, "a", 2, NULL), 2, NO_LIST);
    reload(f);
    start_share_coordinator(f, replicas);
    assert_int_equal(describe_offsets(f, -1)->topics.count, 0);
    EXPECT(beat(f, "a", 2, NULL), 2, NO_LIST);
    wait_ms(f, INTERVAL_MS);
    reload(f);
    EXPECT(beat(f, "a", 2, NULL), 3, 0xf);
    for (int32_t i = 0; i < 4; i++) {
        assert_int_equal(offset_of(f, i).start_offset, -1);
    }
    group_fixture_free(f);
}

static void test_offsets_and_lag(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    assert_int_equal(delete_offsets(f, "orders"), KAFKA_GROUP_ID_NOT_FOUND);
    assert_int_equal(reset(f, 4, 0), -KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(reset(f, -1, 0), -KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_string_equal(listed(f), "");
    start_group(f);
    /* Observed: start and lag are -1 at first, and a reset fails as a whole while there are
     * members. */
    assert_int_equal(offset_of(f, 0).start_offset, -1);
    assert_int_equal(offset_of(f, 0).lag, -1);
    assert_int_equal(reset(f, 0, 1), KAFKA_NON_EMPTY_GROUP);
    assert_int_equal(delete_offsets(f, "orders"), KAFKA_NON_EMPTY_GROUP);
    assert_int_equal(delete_group(f), KAFKA_NON_EMPTY_GROUP);
    EXPECT(beat(f, "a", -1, NULL), -1, NO_LIST);

    for (int i = 0; i < 5; i++) {
        struct produce_request *produce = new_produce_request(&f->arena, -1, 10);
        produce->topic_data.items->name = wire_str("orders");
        call(f, WIRE_PRODUCE, 9, produce);
    }
    assert_int_equal(reset(f, 0, 2), KAFKA_NONE);
    assert_int_equal(offset_of(f, 0).start_offset, 2);
    assert_int_equal(offset_of(f, 0).lag, 3);
    assert_int_equal(offset_of(f, 9).start_offset, -1);
    assert_int_equal(describe_offsets(f, -1)->topics.items->partitions.count, 4);
    assert_int_equal(reset(f, 0, -1), KAFKA_NONE);
    assert_int_equal(offset_of(f, 0).start_offset, -1);

    assert_int_equal(reset(f, 0, 4), KAFKA_NONE);
    assert_int_equal(delete_offsets(f, "t"), -KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(delete_offsets(f, "orders"), KAFKA_NONE);
    assert_int_equal(delete_offsets(f, "orders"), -KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(offset_of(f, 0).start_offset, -1);
    assert_int_equal(describe_offsets(f, -1)->topics.count, 0);
    group_fixture_free(f);
}

/* A consumer that has been removed from the group can still acknowledge records. */
static void test_second_reset_replaces_progress(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    start_empty_group(f);
    assert_int_equal(reset(f, 0, 0), KAFKA_NONE);
    struct write_share_group_state_request_partition progress = {
        .state_epoch = describe_share(f)->group_epoch, .start_offset = 3};
    struct write_share_group_state_request_topic topic = {
        describe_offsets(f, -1)->topics.items->topic_id, {&progress, 1}};
    call(f, WIRE_WRITE_SHARE_GROUP_STATE, 1,
         &(struct write_share_group_state_request){describe_share(f)->group_id, {&topic, 1}});
    assert_int_equal(offset_of(f, 0).start_offset, 3);
    assert_int_equal(reset(f, 0, 0), KAFKA_NONE);
    assert_int_equal(offset_of(f, 0).start_offset, 0);
    group_fixture_free(f);
}

static void test_failed_deletion_keeps_the_group(void **state)
{
    struct group_fixture *f = fixture_new("group.share.initialize.retry.interval.ms=2000");
    (void)state;
    assert_int_equal(reset(f, 0, 2), KAFKA_NONE);
    struct replica **replicas = stop_share_coordinator(f);
    assert_int_equal(offset_of(f, 0).error_code, KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(reset(f, 0, 3), -KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(delete_offsets(f, "orders"), -KAFKA_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(delete_group(f), KAFKA_COORDINATOR_NOT_AVAILABLE);
    start_share_coordinator(f, replicas);
    reload(f);
    assert_string_equal(listed(f), "share Empty");
    assert_int_equal(offset_of(f, 0).start_offset, 2);
    assert_int_equal(delete_group(f), KAFKA_NONE);
    assert_int_equal(offset_of(f, 0).start_offset, -1);
    reload(f);
    assert_string_equal(listed(f), "");
    start_group(f);
    group_fixture_free(f);
}

static void test_changes_take_turns(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    struct raw_conn *first = raw_conn_new(f->broker);
    struct raw_conn *second = raw_conn_new(f->broker);
    (void)state;
    struct replica **replicas = stop_share_coordinator(f);
    int32_t first_id = send_reset(first, 0, 1);
    wait_ms(f, 100);
    int32_t second_id = send_reset(second, 0, 2);
    assert_int_equal(beat(f, "a", 0, "o").error, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    start_share_coordinator(f, replicas);
    assert_int_equal(receive_reset(f, first, first_id), KAFKA_NONE);
    assert_int_equal(receive_reset(f, second, second_id), KAFKA_NONE);
    assert_int_equal(offset_of(f, 0).start_offset, 2);

    stop_share_coordinator(f);
    first_id = send_reset(first, 0, 1);
    wait_ms(f, 100);
    send_reset(second, 0, 2);
    reload(f);
    assert_int_equal(receive_reset(f, first, first_id), KAFKA_NOT_COORDINATOR);
    /* The broker stops while requests are pending. */
    send_reset(f->conn, 0, 3);
    wait_ms(f, 100);
    raw_conn_free(first);
    raw_conn_free(second);
    group_fixture_free(f);
}

/* Checks the rules of the simple assignor for the partitions in `mask` and their subscribers. */
static void check_balance(const int *assigned, int count, int mask)
{
    int partitions = __builtin_popcount((unsigned)mask);
    int sharing = (count + partitions - 1) / partitions;
    int least = sharing * partitions / count;
    for (int bit = 1; bit <= mask; bit <<= 1) {
        int holders = 0;
        for (int m = 0; m < count; m++) {
            holders += (assigned[m] & bit & mask) != 0;
            assert_in_range(__builtin_popcount((unsigned)(assigned[m] & mask)), least, least + 1);
        }
        assert_int_equal(holders, (bit & mask) != 0 ? sharing : 0);
    }
}

/* Member 0 always subscribes to both topics. */
static void run_assignor(const char *setting, const char *other_subscription)
{
    enum { MEMBERS = 16, ORDERS = 0xf, OTHERS = 0x7 * OTHER_TOPIC };
    struct group_fixture *f = fixture_new(setting);
    int assigned[MEMBERS] = {0};
    create_topic(f, "x", 3);
    for (int step = 0; step < 2 * MEMBERS - 1; step++) {
        int count = step < MEMBERS ? step + 1 : 2 * MEMBERS - 1 - step;
        int lost = 0;
        if (step >= MEMBERS) {
            EXPECT(beat(f, arena_printf(&f->arena, "m%d", count), -1, NULL), -1, NO_LIST);
        }
        for (int round = 0; round < 4; round++) {
            for (int m = count - 1; m >= 0 && (round == 3 || m == count - 1); m--) {
                int now = beat(f, arena_printf(&f->arena, "m%d", m), 0,
                               m == 0 ? "ox" : other_subscription)
                              .partitions;
                lost += __builtin_popcount((unsigned)(assigned[m] & ~now));
                assigned[m] = now;
            }
            wait_ms(f, INTERVAL_MS);
        }
        if (strlen(other_subscription) == 2) {
            check_balance(assigned, count, ORDERS | OTHERS);
        } else {
            check_balance(assigned, count, ORDERS);
            assert_int_equal(assigned[0] & OTHERS, OTHERS);
        }
        /* Members lose only what a newcomer needs. */
        assert_true(step >= MEMBERS || lost <= __builtin_popcount((unsigned)assigned[count - 1]));
    }
    group_fixture_free(f);
}

static void test_simple_assignor(void **state)
{
    (void)state;
    run_assignor(NULL, "ox");
    run_assignor("group.consumer.assignor.inline.max.cost=0", "o");
}

static void test_partitions_are_charged(void **state)
{
    struct group_fixture *f = fixture_new("client.memory.max.bytes.per.principal=1048576");
    (void)state;
    /* The share coordinator stores the group ID with each partition. */
    struct share_group_heartbeat_request *r = share_request(f, "a", 0, "ox");
    r->group_id = wire_str(arena_printf(&f->arena, "%020000d", 0));
    create_topic(f, "x", 100);
    EXPECT(send_share(f, r), 2, 0);
    wait_ms(f, INTERVAL_MS);
    EXPECT(send_share(f, r), 2, 0);
    start_group(f);
    group_fixture_free(f);
}

static void test_disabled_feature(void **state)
{
    struct group_fixture *f = fixture_new(NULL);
    (void)state;
    start_empty_group(f);
    struct update_features_request_feature_update update = {.feature = wire_str("share.version"),
                                                            .upgrade_type = 2};
    call(f, WIRE_UPDATE_FEATURES, 1,
         &(struct update_features_request){.timeout_ms = 5000, .feature_updates = {&update, 1}});
    wait_ms(f, 1000);
    assert_int_equal(beat(f, "a", 0, "o").error, KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(describe_share(f)->error_code, KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(describe_offsets(f, 0)->error_code, KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(reset(f, 0, 0), KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(delete_offsets(f, "orders"), KAFKA_UNSUPPORTED_VERSION);
    assert_string_equal(listed(f), "share Empty");
    assert_int_equal(delete_group(f), KAFKA_NONE);
    group_fixture_free(f);
}

static int64_t empty_age_ms(struct group_fixture *f)
{
    const struct describe_statistics_response *r =
        call(f, WIRE_DESCRIBE_STATISTICS, 0,
             &(struct describe_statistics_request){.sections = STATISTICS_GROUPS});
    assert_int_equal(r->groups.count, 1);
    return r->groups.items->activity->empty_age_ms;
}

/* Without that time, the console calls a group idle as soon as its workers have died. */
static void test_statistics_say_when_the_last_member_left(void **state)
{
    (void)state;
    struct group_fixture *f = fixture_new(NULL);
    start_empty_group(f);
    wait_ms(f, 40000);
    assert_in_range(empty_age_ms(f), 40000, 41000);
    reload(f);
    assert_in_range(empty_age_ms(f), 40000, 46000);
    group_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_members_join_and_leave),
        cmocka_unit_test(test_invalid_heartbeats_change_nothing),
        cmocka_unit_test(test_group_types_exclude_each_other),
        cmocka_unit_test(test_topics_grow_and_are_recreated),
        cmocka_unit_test(test_deleted_topic_is_dropped_before_the_next_assignment),
        cmocka_unit_test(test_initialization_is_repeated_after_failover),
        cmocka_unit_test(test_offsets_and_lag),
        cmocka_unit_test(test_second_reset_replaces_progress),
        cmocka_unit_test(test_failed_deletion_keeps_the_group),
        cmocka_unit_test(test_changes_take_turns),
        cmocka_unit_test(test_simple_assignor),
        cmocka_unit_test(test_partitions_are_charged),
        cmocka_unit_test(test_disabled_feature),
        cmocka_unit_test(test_statistics_say_when_the_last_member_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
