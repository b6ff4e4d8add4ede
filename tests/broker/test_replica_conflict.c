/* A follower has committed records that its restored leader lacks. The expected result is that of
 * "A follower has records that its leader lacks" in common/docs/repair.md. */
#include "broker/replica/statistics.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/dir_save_restore.h"

enum { COMMON = 2, FOLLOWER_ONLY = 2, LEADER_ONLY = 3 };

static void create_topic_on_two_brokers(struct three_brokers *t)
{
    struct arena arena = {0};
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    struct create_topics_request_topic topic = {
        .name = wire_str("t"), .num_partitions = -1, .replication_factor = -1};
    topic.assignments.count = 1;
    topic.assignments.items = arena_alloc(&arena, sizeof *topic.assignments.items);
    topic.assignments.items->broker_ids.items = (int32_t[]){1, 2};
    topic.assignments.items->broker_ids.count = 2;
    struct create_topics_request request = {.topics = {.items = &topic, .count = 1},
                                            .timeout_ms = 5000};
    const struct create_topics_response *out =
        raw_conn_call(conn, WIRE_CREATE_TOPICS, 7, &request, &arena);
    assert_int_equal(out->topics.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
    arena_free(&arena);
    brokers_run(t, 1000);
}

static void produce_same_key(struct three_brokers *t, int32_t id, int count)
{
    struct arena arena = {0};
    struct raw_conn *conn = raw_conn_new(brokers_get(t, id));
    struct wire_bytes key = {(const uint8_t *)"k", 1};
    struct batch_builder builder;
    LOCAL_BYTES(batch);
    batch_builder_init(&builder);
    batch_builder_add(&builder, 1000, key, key, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    struct produce_request *request = new_produce_request(&arena, -1, 0);
    request->topic_data.items->partition_data.items->records =
        (struct wire_records){.data = batch.data, .size = (int32_t)batch.size};
    for (int i = 0; i < count; i++) {
        const struct produce_response *out = raw_conn_call(conn, WIRE_PRODUCE, 9, request, &arena);
        assert_int_equal(out->responses.items->partition_responses.items->error_code, KAFKA_NONE);
    }
    batch_builder_free(&builder);
    raw_conn_free(conn);
    arena_free(&arena);
}

static struct log *log_of(struct three_brokers *t, int32_t id)
{
    return replica_log(brokers_replica(t, id, "t"));
}

/* Broker 1 leads from an old copy of its disk, in which all records have epoch 0. Broker 2 is
 * stopped. Its log is shorter, and ends with committed records of a later epoch. */
static void restore_leader(struct three_brokers *t)
{
    static struct dir_image backup;
    produce_same_key(t, 1, COMMON);
    brokers_stop(t, 2);
    produce_same_key(t, 1, LEADER_ONLY);
    assert_int_equal(log_last_epoch(log_of(t, 1)), 0);
    brokers_stop(t, 1);
    dir_image_save(&backup, brokers_get(t, 1)->node, "/data");

    brokers_start(t, 2);
    brokers_await_leader(t, 2, "t", false);
    assert_int_equal(brokers_elect_unclean(t, 3, "t"), KAFKA_NONE);
    brokers_run(t, 15000);
    brokers_start(t, 1);
    brokers_await_isr(t, 2, "t", 2);
    produce_same_key(t, 2, FOLLOWER_ONLY);

    brokers_stop(t, 2);
    brokers_stop(t, 1);
    dir_image_restore(&backup);
    dir_image_free(&backup);
    brokers_start(t, 1);
    brokers_run(t, 30000);
    assert_int_equal(brokers_produce_at(t, 1, "t"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    brokers_set_topic_config(t, "t", "unclean.leader.election.enable", "true");
    brokers_run(t, 1000);
    brokers_set_topic_config(t, "t", "unclean.leader.election.enable", "false");
}

static void a_new_replica_of_a_compacted_log_reveals_the_conflict(void **state UNUSED)
{
    struct three_brokers *t = three_brokers_new_with(
        1, THREE_BROKERS, (const char *[]){"log.cleaner.backoff.ms=200", NULL});
    create_topic_on_two_brokers(t);
    restore_leader(t);
    produce_same_key(t, 1, 1);
    log_roll(log_of(t, 1));
    brokers_set_topic_config(t, "t", "cleanup.policy", "compact");
    brokers_run(t, 20000);
    assert_int_equal(brokers_read(t, 1, "t", 0), 1);

    brokers_reassign(t, "t", (int32_t[]){3, 1, 2}, 3);
    brokers_await_isr(t, 3, "t", 2);
    brokers_stop(t, 1);
    brokers_start(t, 2);
    brokers_run(t, 15000);
    assert_int_equal(brokers_leader(t, "t"), 3);
    assert_int_equal(replica_statistics(brokers_replica(t, 2, "t")).conflict_offset, COMMON);
    assert_int_equal(log_end(log_of(t, 2)), COMMON + FOLLOWER_ONLY);
    assert_int_equal(brokers_partition(t, 3, "t")->isr.count, 1);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_replica_of_a_compacted_log_reveals_the_conflict)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
