/* AlterReplicaLogDirs: where a copy is to lie that is still to come, and what is said of others. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

enum { ASKED = 3 };

/* What broker ASKED says to having a topic's first partition in that directory. */
static int16_t wish(struct trio *t, const char *path, const char *topic)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, ASKED));
    struct alter_replica_log_dirs_request *r = request_new(WIRE_ALTER_REPLICA_LOG_DIRS, &arena);
    int32_t zero = 0;
    struct alter_replica_log_dirs_request_topic asked = {.name = wire_str(topic),
                                                         .partitions = {&zero, 1}};
    struct alter_replica_log_dirs_request_dir dir = {.path = wire_str(path), .topics = {&asked, 1}};
    r->dirs.items = &dir;
    r->dirs.count = 1;
    const struct alter_replica_log_dirs_response *out =
        line_ask(l, WIRE_ALTER_REPLICA_LOG_DIRS, 2, r, &arena);
    assert_int_equal(out->results.count, 1);
    assert_true(wire_str_is(out->results.items[0].topic_name, topic));
    int16_t error = out->results.items[0].partitions.items[0].error_code;
    line_free(l);
    arena_free(&arena);
    return error;
}

static void reassign(struct trio *t, const char *topic, int32_t *ids, int32_t count)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 1));
    struct alter_partition_reassignments_request *r =
        request_new(WIRE_ALTER_PARTITION_REASSIGNMENTS, &arena);
    struct alter_partition_reassignments_request_partition partition = {.replicas = {ids, count}};
    struct alter_partition_reassignments_request_topic asked = {.name = wire_str(topic),
                                                                .partitions = {&partition, 1}};
    r->topics.items = &asked;
    r->topics.count = 1;
    const struct alter_partition_reassignments_response *out =
        line_ask(l, WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, r, &arena);
    assert_int_equal(out->responses.items[0].partitions.items[0].error_code, KAFKA_NONE);
    line_free(l);
    arena_free(&arena);
    trio_await_isr(t, 1, topic, count);
}

static const char *dir_of(struct trio *t, const char *topic)
{
    return log_dir_path(replica_dir(trio_replica(t, ASKED, topic)));
}

static void it_begins_where_it_is_wanted(void **state)
{
    (void)state;
    static const char *const dirs[] = {"/data/a", "/data/b", "/data/b"};
    int32_t ids[] = {1, 2, ASKED};
    struct trio *t = trio_new(1, TRIO_ALL);
    trio_topic(t, "moved");
    for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++) {
        reassign(t, "moved", ids, 2);
        assert_int_equal(wish(t, "/data/a", "moved"), KAFKA_REPLICA_NOT_AVAILABLE);
        assert_int_equal(wish(t, dirs[i], "moved"), KAFKA_REPLICA_NOT_AVAILABLE); /* the last */
        reassign(t, "moved", ids, 3);
        assert_string_equal(dir_of(t, "moved"), dirs[i]);
    }
    reassign(t, "moved", ids, 2);
    assert_int_equal(wish(t, "/data/a", "moved"), KAFKA_REPLICA_NOT_AVAILABLE);
    trio_delete_topic(t, "moved"); /* and the wish with it */
    trio_free(t);
}

static void it_stays_where_it_is(void **state)
{
    (void)state;
    struct trio *t = trio_new(2, TRIO_ALL);
    trio_topic(t, "there");
    const char *own = dir_of(t, "there");
    const char *other = strcmp(own, "/data/a") == 0 ? "/data/b" : "/data/a";
    assert_int_equal(wish(t, own, "there"), KAFKA_NONE);
    assert_int_equal(wish(t, other, "there"), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(wish(t, "/data/c", "there"), KAFKA_LOG_DIR_NOT_FOUND);
    assert_int_equal(wish(t, own, "nowhere"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    trio_topic(t, "more"); /* in the other */
    assert_string_equal(dir_of(t, "more"), other);
    sim_disk_fail(trio_desk(t, ASKED)->node, SIM_ANY_OP, "/data/b", 1, ERR_IO, true);
    (void)trio_produce_at(t, trio_leader(t, "there"), "there");
    (void)trio_produce_at(t, trio_leader(t, "more"), "more");
    trio_run(t, 1000);
    assert_int_equal(wish(t, "/data/b", "there"), KAFKA_KAFKA_STORAGE_ERROR);
    trio_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_begins_where_it_is_wanted),
        cmocka_unit_test(it_stays_where_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
