/* Commits of positions in a deleted topic "t", after another topic has taken its name. Apache Kafka
 * 4.4.0 stores them as they are, and librdkafka 2.12 then skips that many new records. */
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "common/wire/stored_rows.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

static struct txn_fixture *f;
static struct raw_conn *conn;
static struct uuid first_id;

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

/* The topic has had the leader epochs 0 and 1, and now begins in epoch 2. */
static int start(void **state UNUSED)
{
    f = txn_fixture_new(ONE_BROKER);
    conn = raw_conn_new(brokers_get(f->cluster, 1));
    first_id = topic()->id;
    recreate();
    recreate();
    assert_int_equal(topic()->partitions[0]->leader_epoch, 2);
    return 0;
}

static int stop(void **state UNUSED)
{
    raw_conn_free(conn);
    txn_fixture_free(f);
    return 0;
}

/* Returns the group's "OFFSET@LEADER_EPOCH METADATA". */
static const char *stored(int32_t partition)
{
    struct offset_fetch_request_topic wanted = {wire_str("t"), {&partition, 1}};
    struct offset_fetch_request request = {
        .group_id = wire_str("g"), .topics = {&wanted, 1}, .require_stable = true};
    const struct offset_fetch_response *response = call(WIRE_OFFSET_FETCH, 7, &request);
    const struct offset_fetch_response_partition *found = response->topics.items->partitions.items;
    assert_int_equal(found->error_code, KAFKA_NONE);
    return arena_printf(&f->arena, "%lld@%d %.*s", (long long)found->committed_offset,
                        found->committed_leader_epoch, found->metadata.size, found->metadata.data);
}

/* Commits an offset with the metadata "m", and returns what is then stored. */
static const char *commit(int32_t partition, int64_t offset, int32_t leader_epoch)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    request->group_id = wire_str("g");
    ITEMS_NEW(&f->arena, request->topics, 1)->name = wire_str("t");
    *ITEMS_NEW(&f->arena, request->topics.items->partitions, 1) =
        (struct offset_commit_request_partition){.partition_index = partition,
                                                 .committed_offset = offset,
                                                 .committed_leader_epoch = leader_epoch,
                                                 .committed_metadata = wire_str("m")};
    const struct offset_commit_response *response = call(WIRE_OFFSET_COMMIT, 8, request);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
    return stored(partition);
}

static void only_an_epoch_of_a_deleted_topic_stores_the_start(void **state UNUSED)
{
    assert_string_equal(commit(0, 100, 1), "0@-1 ");
    assert_string_equal(commit(0, 100, 0), "0@-1 ");
    assert_string_equal(commit(0, 20, 2), "20@2 m");
    assert_string_equal(commit(0, 30, -1), "30@-1 m");
    assert_string_equal(commit(0, -1, 1), "-1@1 m");
}

static void a_late_consumer_does_not_rewind_its_group(void **state UNUSED)
{
    assert_string_equal(commit(0, 500, 2), "500@2 m");
    brokers_run(f->cluster, 61000);
    assert_string_equal(commit(0, 100, 1), "500@2 ");
    assert_string_equal(commit(0, 100, 0), "500@2 ");
    assert_string_equal(commit(0, 600, -1), "600@-1 m");
    assert_string_equal(commit(0, 610, 0), "600@-1 ");
    brokers_run(f->cluster, 61000);
    assert_string_equal(commit(0, 620, 0), "620@0 m");
}

static void the_creation_epoch_outlasts_later_epochs(void **state UNUSED)
{
    raw_conn_free(conn);
    brokers_cycle_power(f->cluster);
    brokers_run(f->cluster, 1000);
    conn = raw_conn_new(brokers_get(f->cluster, 1));
    assert_true(topic()->partitions[0]->leader_epoch > 2);
    assert_string_equal(commit(0, 100, 1), "0@-1 ");
    assert_string_equal(commit(0, 20, 2), "20@2 m");
}

static void a_transaction_stores_the_start_too(void **state UNUSED)
{
    struct txn_offset_commit_request_partition partition = {.committed_offset = 100,
                                                            .committed_leader_epoch = 1};
    struct txn_offset_commit_request_topic offsets = {.name = wire_str("t"),
                                                      .partitions = {&partition, 1}};
    struct txn_offset_commit_request request = {.transactional_id = wire_str("x"),
                                                .group_id = wire_str("g"),
                                                .producer_id = f->id,
                                                .generation_id_or_member_epoch = -1,
                                                .group_instance_id = WIRE_STR_NULL,
                                                .topics = {&offsets, 1}};
    const struct txn_offset_commit_response *response = call(WIRE_TXN_OFFSET_COMMIT, 5, &request);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
    assert_int_equal(end_txn(f, 5, 0, COMMIT), KAFKA_NONE);
    brokers_run(f->cluster, 1000);
    assert_string_equal(stored(0), "0@-1 ");
}

static const char *name_with_the_same_hash(void)
{
    for (int i = 0;; i++) {
        char name[16];
        size_t size = (size_t)snprintf(name, sizeof name, "other-%d", i);
        if (crc32c(name, size) % STORED_NAME_HASHES == crc32c("t", 1) % STORED_NAME_HASHES) {
            return arena_strdup(&f->arena, name);
        }
    }
}

/* Deleting the other topic raises the row of name-epochs, but not the epochs of t-0. */
static void each_partition_has_its_own_creation_epoch(void **state UNUSED)
{
    const char *other = name_with_the_same_hash();
    brokers_create_topic(f->cluster, other);
    brokers_delete_topic(f->cluster, other);
    struct create_partitions_request_topic growth = {wire_str("t"), 2, .assignments.count = -1};
    call(WIRE_CREATE_PARTITIONS, 3,
         &(struct create_partitions_request){{&growth, 1}, .timeout_ms = 5000});
    brokers_run(f->cluster, 1000);
    assert_int_equal(topic()->partitions[1]->leader_epoch, 3);
    assert_string_equal(commit(0, 20, 2), "20@2 m");
    assert_string_equal(commit(1, 100, 1), "0@-1 ");
    assert_string_equal(commit(1, 20, 3), "20@3 m");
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

/* Sarama's AddMessageToTxn and AddBlock leave the epoch at 0. */
static void a_client_that_always_sends_epoch_0_makes_progress(void **state UNUSED)
{
    assert_string_equal(commit(0, 10, 0), "0@-1 ");
    brokers_run(f->cluster, 50000);
    assert_string_equal(commit(0, 20, 0), "0@-1 ");
    brokers_run(f->cluster, 10000);
    assert_string_equal(commit(0, 100, 1), "0@-1 ");
    assert_string_equal(commit(0, 30, 0), "30@0 m");
    assert_string_equal(commit(0, 40, 0), "40@0 m");
    recreate();
    assert_string_equal(commit(0, 50, 0), "0@-1 ");
}

TEST_MAIN()
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        CASE(only_an_epoch_of_a_deleted_topic_stores_the_start),
        CASE(a_late_consumer_does_not_rewind_its_group),
        CASE(the_creation_epoch_outlasts_later_epochs),
        CASE(a_transaction_stores_the_start_too),
        CASE(each_partition_has_its_own_creation_epoch),
        CASE(an_undeleted_topic_keeps_its_old_epochs),
        CASE(an_admin_tool_may_import_another_clusters_epoch),
        CASE(a_client_that_always_sends_epoch_0_makes_progress),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
