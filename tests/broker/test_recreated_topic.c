/* Commits without a member, after another topic has taken the name of a deleted topic "t". Apache
 * Kafka 4.4.0 stores a position in the deleted one, and librdkafka 2.12 then skips that many new
 * records. test_newborn_partitions.c has the groups with members. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "tests/broker/mirror_fixture.h"
#include "tests/support/test_main.h"

static struct txn_fixture *f;
static struct raw_conn *conn;
static struct uuid first_id;
static const char *group;

static void *call(int16_t key, int16_t version, const void *request)
{
    return raw_conn_call(conn, key, version, request, &f->arena);
}

static const struct image_topic *topic(void)
{
    return image_topic_by_name(brokers_get(f->cluster, 1)->broker->image, "t");
}

static void recreate(void)
{
    brokers_delete_topic(f->cluster, "t");
    brokers_create_topic(f->cluster, "t");
}

static int stop(void **state UNUSED)
{
    raw_conn_free(conn);
    txn_fixture_free(f);
    return 0;
}

/* Returns the group's "OFFSET@LEADER_EPOCH METADATA", or the partition's error. */
static const char *stored(int32_t partition)
{
    struct offset_fetch_request_topic wanted = {wire_str("t"), {&partition, 1}};
    struct offset_fetch_request request = {
        .group_id = wire_str(group), .topics = {&wanted, 1}, .require_stable = true};
    const struct offset_fetch_response *response = call(WIRE_OFFSET_FETCH, 7, &request);
    const struct offset_fetch_response_partition *found = response->topics.items->partitions.items;
    if (found->error_code != KAFKA_NONE) {
        return kafka_error_name(found->error_code);
    }
    return arena_printf(&f->arena, "%lld@%d %.*s", (long long)found->committed_offset,
                        found->committed_leader_epoch, found->metadata.size, found->metadata.data);
}

/* Commits an offset with the metadata "m", and returns the error or what is then stored. */
static const char *commit(int32_t partition, int64_t offset, int32_t leader_epoch)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    request->group_id = wire_str(group);
    ITEMS_NEW(&f->arena, request->topics, 1)->name = wire_str("t");
    *ITEMS_NEW(&f->arena, request->topics.items->partitions, 1) =
        (struct offset_commit_request_partition){.partition_index = partition,
                                                 .committed_offset = offset,
                                                 .committed_leader_epoch = leader_epoch,
                                                 .committed_metadata = wire_str("m")};
    const struct offset_commit_response *response = call(WIRE_OFFSET_COMMIT, 8, request);
    enum kafka_error error = response->topics.items->partitions.items->error_code;
    return error != KAFKA_NONE ? kafka_error_name(error) : stored(partition);
}

/* The group has committed to the first topic. The third begins in leader epoch 2. */
static int start(void **state UNUSED)
{
    f = txn_fixture_new(ONE_BROKER);
    conn = raw_conn_new(brokers_get(f->cluster, 1));
    group = "g";
    first_id = topic()->id;
    assert_string_equal(commit(0, 90, 0), "90@0 m");
    recreate();
    recreate();
    brokers_run(f->cluster, 1000);
    assert_int_equal(topic()->partitions[0]->leader_epoch, 2);
    return 0;
}

static void a_position_in_a_deleted_topic_is_refused(void **state UNUSED)
{
    assert_string_equal(commit(0, 100, 1), "REBALANCE_IN_PROGRESS");
    assert_string_equal(commit(0, 100, 0), "REBALANCE_IN_PROGRESS");
    assert_string_equal(stored(0), "0@-1 ");
    assert_string_equal(commit(0, 20, 2), "20@2 m");
    assert_string_equal(commit(0, 100, 1), "REBALANCE_IN_PROGRESS");
    assert_string_equal(commit(0, 30, -1), "30@-1 m");
    assert_string_equal(commit(0, 0, 1), "0@1 m");
}

/* Sarama's AddMessageToTxn and kafka-go's Client.OffsetCommit always send epoch 0. */
static void a_later_connection_may_send_any_epoch(void **state UNUSED)
{
    raw_conn_free(conn);
    conn = raw_conn_new(brokers_get(f->cluster, 1));
    assert_string_equal(commit(0, 50, 0), "50@0 m");
}

static void a_new_group_may_send_any_epoch(void **state UNUSED)
{
    group = "new";
    assert_string_equal(commit(0, 50, 0), "50@0 m");
    assert_string_equal(commit(0, 60, 0), "60@0 m");
}

static void a_transaction_is_refused_too(void **state UNUSED)
{
    struct txn_offset_commit_request_partition partition = {.committed_offset = 100,
                                                            .committed_leader_epoch = 1};
    struct txn_offset_commit_request_topic offsets = {.name = wire_str("t"),
                                                      .partitions = {&partition, 1}};
    struct txn_offset_commit_request request = {.transactional_id = wire_str("x"),
                                                .group_id = wire_str(group),
                                                .producer_id = f->id,
                                                .generation_id_or_member_epoch = -1,
                                                .group_instance_id = WIRE_STR_NULL,
                                                .topics = {&offsets, 1}};
    const struct txn_offset_commit_response *response = call(WIRE_TXN_OFFSET_COMMIT, 5, &request);
    assert_int_equal(response->topics.items->partitions.items->error_code,
                     KAFKA_ILLEGAL_GENERATION);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    brokers_run(f->cluster, 1000);
    assert_string_equal(stored(0), "0@-1 ");
}

static void grow(int32_t count, bool is_from_mirror)
{
    struct create_partitions_request_topic growth = {wire_str("t"), count, .assignments.count = -1,
                                                     .is_from_mirror = is_from_mirror};
    const struct create_partitions_response *response =
        call(WIRE_CREATE_PARTITIONS, 3,
             &(struct create_partitions_request){{&growth, 1}, .timeout_ms = 5000});
    assert_int_equal(response->results.items->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 1000);
}

static void a_mirror_topic_is_not_newborn(void **state UNUSED)
{
    grow(2, false);
    assert_string_equal(stored(1), "0@-1 ");
    mirror_replace_topic(f, NULL);
    grow(2, true);
    assert_string_equal(stored(0), "-1@-1 ");
    assert_string_equal(stored(1), "-1@-1 ");
}

static void an_undeleted_topic_keeps_its_old_epochs(void **state UNUSED)
{
    struct alter_deleted_topic_request request = {.topic_id = first_id, .replace = true};
    const struct alter_deleted_topic_response *response =
        call(WIRE_ALTER_DELETED_TOPIC, 1, &request);
    assert_int_equal(response->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 3000);
    assert_true(topic()->partitions[0]->leader_epoch > 2);
    assert_string_equal(commit(0, 100, 0), "100@0 m");
}

static void an_admin_tool_may_import_another_clusters_epoch(void **state UNUSED)
{
    conn->client_id = "adminclient-1";
    assert_string_equal(commit(0, 100, 1), "100@1 m");
}

static int start_three_brokers(void **state UNUSED)
{
    f = txn_fixture_new(THREE_BROKERS);
    conn = raw_conn_new(brokers_get(f->cluster, brokers_leader(f->cluster, "__consumer_offsets")));
    group = "g";
    assert_string_equal(commit(0, 90, -1), "90@-1 m");
    return 0;
}

/* Returns the first offset in the listing of the group's only topic. */
static int64_t listed_offset()
{
    const struct offset_fetch_response *listing =
        call(WIRE_OFFSET_FETCH, 7,
             &(struct offset_fetch_request){.group_id = wire_str(group), .topics.count = -1});
    assert_int_equal(listing->topics.count, 1);
    return listing->topics.items->partitions.items->committed_offset;
}

/* A client repeats the whole request after an error, and reads no partition meanwhile. */
static void a_newborn_partition_without_a_leader_starts_at_zero(void **state UNUSED)
{
    int32_t coordinator = brokers_leader(f->cluster, "__consumer_offsets");
    int32_t leader = coordinator % THREE_BROKERS + 1;
    brokers_delete_topic(f->cluster, "t");
    struct create_topics_request_topic created = {
        .name = wire_str("t"), .num_partitions = -1, .replication_factor = -1};
    ITEMS_NEW(&f->arena, created.assignments, 1);
    *ITEMS_NEW(&f->arena, created.assignments.items->broker_ids, 1) = leader;
    call(WIRE_CREATE_TOPICS, 7,
         &(struct create_topics_request){.topics = {&created, 1}, .timeout_ms = 5000});
    brokers_await_isr(f->cluster, coordinator, "t", 1);
    assert_string_equal(stored(0), "0@-1 ");

    brokers_kill(f->cluster, leader);
    assert_int_equal(listed_offset(), 0);
    brokers_await_leader(f->cluster, coordinator, "t", false);
    brokers_start(f->cluster, leader);
    brokers_await_leader(f->cluster, coordinator, "t", true);
    brokers_kill(f->cluster, leader);
    assert_string_equal(stored(0), "UNSTABLE_OFFSET_COMMIT");
    brokers_await_leader(f->cluster, coordinator, "t", false);
    int64_t asked_us = sim_now_us(f->cluster->sim);
    assert_string_equal(stored(0), "0@-1 ");
    assert_true(sim_now_us(f->cluster->sim) - asked_us < 1'000'000);
    assert_int_equal(listed_offset(), 0);
}

TEST_MAIN()
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        CASE(a_position_in_a_deleted_topic_is_refused),
        CASE(a_later_connection_may_send_any_epoch),
        CASE(a_new_group_may_send_any_epoch),
        CASE(a_transaction_is_refused_too),
        CASE(a_mirror_topic_is_not_newborn),
        CASE(an_undeleted_topic_keeps_its_old_epochs),
        CASE(an_admin_tool_may_import_another_clusters_epoch),
        cmocka_unit_test_setup_teardown(a_newborn_partition_without_a_leader_starts_at_zero,
                                        start_three_brokers, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
