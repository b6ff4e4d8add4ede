/* Tests AlterReplicaLogDirs, which can choose the directory of a replica that does not exist yet
 * but cannot move an existing replica. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_broker_fixture.h"

enum { TARGET = 3 };

/* Asks broker TARGET to place partition 0 of `topic` in `path`. Returns the error code. */
static int16_t alter_log_dir(struct three_brokers *t, const char *path, const char *topic)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, TARGET));
    struct alter_replica_log_dirs_request *r = request_new(WIRE_ALTER_REPLICA_LOG_DIRS, &arena);
    int32_t zero = 0;
    struct alter_replica_log_dirs_request_topic entry = {.name = wire_str(topic),
                                                         .partitions = {&zero, 1}};
    struct alter_replica_log_dirs_request_dir dir = {.path = wire_str(path), .topics = {&entry, 1}};
    r->dirs.items = &dir;
    r->dirs.count = 1;
    const struct alter_replica_log_dirs_response *out =
        raw_conn_call(c, WIRE_ALTER_REPLICA_LOG_DIRS, 2, r, &arena);
    assert_int_equal(out->results.count, 1);
    assert_true(wire_str_is(out->results.items[0].topic_name, topic));
    int16_t error = out->results.items[0].partitions.items[0].error_code;
    raw_conn_free(c);
    arena_free(&arena);
    return error;
}

static void reassign(struct three_brokers *t, const char *topic, int32_t *ids, int32_t count)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 1));
    struct alter_partition_reassignments_request *r =
        request_new(WIRE_ALTER_PARTITION_REASSIGNMENTS, &arena);
    struct alter_partition_reassignments_request_partition partition = {.replicas = {ids, count}};
    struct alter_partition_reassignments_request_topic entry = {.name = wire_str(topic),
                                                                .partitions = {&partition, 1}};
    r->topics.items = &entry;
    r->topics.count = 1;
    const struct alter_partition_reassignments_response *out =
        raw_conn_call(c, WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, r, &arena);
    assert_int_equal(out->responses.items[0].partitions.items[0].error_code, KAFKA_NONE);
    raw_conn_free(c);
    arena_free(&arena);
    brokers_await_isr(t, 1, topic, count);
}

static const char *dir_of(struct three_brokers *t, const char *topic)
{
    return log_dir_path(replica_dir(brokers_replica(t, TARGET, topic)));
}

static void test_new_replica_uses_requested_dir(void **state)
{
    (void)state;
    static const char *const dirs[] = {"/data/a", "/data/b", "/data/b"};
    int32_t ids[] = {1, 2, TARGET};
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "moved");
    for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++) {
        reassign(t, "moved", ids, 2);
        assert_int_equal(alter_log_dir(t, "/data/a", "moved"), KAFKA_REPLICA_NOT_AVAILABLE);
        /* A second AlterReplicaLogDirs request replaces the directory chosen by the first. */
        assert_int_equal(alter_log_dir(t, dirs[i], "moved"), KAFKA_REPLICA_NOT_AVAILABLE);
        reassign(t, "moved", ids, 3);
        assert_string_equal(dir_of(t, "moved"), dirs[i]);
    }
    reassign(t, "moved", ids, 2);
    assert_int_equal(alter_log_dir(t, "/data/a", "moved"), KAFKA_REPLICA_NOT_AVAILABLE);
    /* Delete the topic while the broker still holds a requested log directory for its replica. */
    brokers_delete_topic(t, "moved");
    three_brokers_free(t);
}

static void test_existing_replica_is_not_moved(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "there");
    const char *own = dir_of(t, "there");
    const char *other = strcmp(own, "/data/a") == 0 ? "/data/b" : "/data/a";
    assert_int_equal(alter_log_dir(t, own, "there"), KAFKA_NONE);
    assert_int_equal(alter_log_dir(t, other, "there"), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(alter_log_dir(t, "/data/c", "there"), KAFKA_LOG_DIR_NOT_FOUND);
    assert_int_equal(alter_log_dir(t, own, "nowhere"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    brokers_create_topic(t, "more"); /* The new topic is placed in the other log directory. */
    assert_string_equal(dir_of(t, "more"), other);
    sim_disk_fail(brokers_get(t, TARGET)->node, SIM_ANY_OP, "/data/b", 1, ERR_IO, true);
    (void)brokers_produce_at(t, brokers_leader(t, "there"), "there");
    (void)brokers_produce_at(t, brokers_leader(t, "more"), "more");
    brokers_run(t, 1000);
    assert_int_equal(alter_log_dir(t, "/data/b", "there"), KAFKA_KAFKA_STORAGE_ERROR);
    three_brokers_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_replica_uses_requested_dir),
        cmocka_unit_test(test_existing_replica_is_not_moved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
