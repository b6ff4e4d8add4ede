/* Tests the choice of a replica's log directory, and moves between directories (KIP-113). */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { TARGET = 3 };

/* Asks the last broker to place partition 0 of `topic` in `path`. Returns the error code. */
static int16_t alter_log_dir(struct three_brokers *t, const char *path, const char *topic)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, t->count));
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
    brokers_reassign(t, topic, ids, count);
    brokers_await_isr(t, 1, topic, count);
}

static const char *dir_of(struct three_brokers *t, const char *topic)
{
    return log_dir_path(replica_dir(brokers_replica(t, t->count, topic)));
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

static void test_errors(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
    brokers_create_topic(t, "there");
    const char *own = dir_of(t, "there");
    const char *other = strcmp(own, "/data/a") == 0 ? "/data/b" : "/data/a";
    assert_int_equal(alter_log_dir(t, own, "there"), KAFKA_NONE);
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

enum { RECORDS = 6, DELETED_RECORDS = 2 };

struct file_count {
    const char *part;
    int count;
};

static void count_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct file_count *files = ctx;
    (void)data;
    (void)size;
    files->count += strstr(path, files->part) != NULL;
}

static int count_files(struct three_brokers *t, const char *part)
{
    struct file_count files = {part, 0};
    sim_disk_walk(brokers_get(t, t->count)->node, "/data", count_file, &files);
    return files.count;
}

/* Starts one broker whose topic "t" is in `source`, with a log start offset that is checkpointed.
 */
static struct three_brokers *broker_with_topic_in(uint64_t seed, const char *source)
{
    struct three_brokers *t = three_brokers_new(seed, ONE_BROKER);
    int64_t start = DELETED_RECORDS;
    brokers_create_topic(t, "t");
    assert_int_equal(alter_log_dir(t, source, "t"), KAFKA_NONE);
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 1000);
    assert_string_equal(dir_of(t, "t"), source);
    assert_int_equal(replica_delete_records(brokers_replica(t, 1, "t"), &start), KAFKA_NONE);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    return t;
}

static void assert_intact(struct three_brokers *t, int64_t end)
{
    brokers_await_leader(t, 1, "t", true);
    brokers_run(t, 1500);
    assert_int_equal(log_start(replica_log(brokers_replica(t, 1, "t"))), DELETED_RECORDS);
    assert_int_equal(brokers_read(t, 1, "t", DELETED_RECORDS), end - DELETED_RECORDS);
    assert_int_equal(count_files(t, "-future/") + count_files(t, "-delete/"), 0);
    assert_int_equal(count_files(t, "/t-0/partition.metadata"), 2); /* the file and its copy */
}

static void start_move(struct three_brokers *t, int dir_index)
{
    assert_int_equal(
        replica_move_to_dir(brokers_replica(t, 1, "t"), brokers_get(t, 1)->broker->dirs[dir_index]),
        KAFKA_NONE);
}

/* Runs until the k-th file operation from now. Returns false if the move is over before that. */
static bool run_operations(struct three_brokers *t, uint64_t k)
{
    struct sim_node *node = brokers_get(t, 1)->node;
    uint64_t last = sim_disk_ops(node) + k;
    while (sim_disk_ops(node) < last) {
        assert_true(sim_step(t->sim));
    }
    return replica_future(brokers_replica(t, 1, "t")).dir != NULL || count_files(t, "-delete/") > 0;
}

/* The first restart finds /data/b unreadable. The replica must then be complete or offline. */
static void test_power_loss_at_every_operation(void **state)
{
    (void)state;
    for (int destination = 0; destination < 2; destination++) {
        bool moving = true;
        for (uint64_t k = 1; moving; k++) {
            struct three_brokers *t = broker_with_topic_in(k, destination ? "/data/a" : "/data/b");
            struct one_broker *b = brokers_get(t, 1);
            start_move(t, destination);
            moving = run_operations(t, k);
            sim_node_crash(b->node, SIM_POWER);
            broker_free(b->broker);
            b->broker = NULL;
            brokers_fail_second_dir(t, 1, SIM_ANY_OP);
            brokers_start(t, 1);
            const struct log *log = replica_log(brokers_replica(t, 1, "t"));
            assert_true(log == NULL || log_end(log) == RECORDS);
            bool produced = brokers_produce_at(t, 1, "t") == KAFKA_NONE;
            brokers_kill(t, 1);
            sim_disk_heal(b->node);
            brokers_start(t, 1);
            assert_intact(t, RECORDS + produced);
            three_brokers_free(t);
        }
    }
}

enum interruption {
    FAIL_SOURCE,
    FAIL_DESTINATION,
    FILL,
    CANCEL,
    SHUT_DOWN,
    RECREATE,
    INTERRUPTIONS
};

static void interrupt(struct three_brokers *t, enum interruption kind)
{
    struct sim_node *node = brokers_get(t, 1)->node;
    int produced = 0;
    if (kind == RECREATE) {
        brokers_delete_topic(t, "t");
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", 1);
        brokers_run(t, 1000);
        assert_int_equal(brokers_read(t, 1, "t", 0), 1);
        assert_int_equal(count_files(t, "-future/"), 0);
        return;
    }
    if (kind == CANCEL) {
        start_move(t, 0);
    } else if (kind == FILL) {
        sim_disk_limit(node, sim_disk_used(node));
        brokers_run(t, 500);
        sim_disk_limit(node, INT64_MAX / 2);
    } else if (kind == SHUT_DOWN) {
        bool started = count_files(t, "-future/") > 0;
        brokers_stop(t, 1);
        brokers_start(t, 1);
        brokers_run(t, 1500);
        assert_true(!started || brokers_in_second_dir(t, 1, "t"));
    } else {
        brokers_fail_second_dir(t, 1, SIM_ANY_OP);
        brokers_run(t, 500);
        produced = brokers_produce_at(t, 1, "t") == KAFKA_NONE;
        brokers_kill(t, 1);
        sim_disk_heal(node);
        brokers_start(t, 1);
    }
    assert_intact(t, RECORDS + produced);
    assert_true(kind != CANCEL || !brokers_in_second_dir(t, 1, "t"));
}

static void test_interruptions(void **state)
{
    (void)state;
    for (int kind = 0; kind < INTERRUPTIONS; kind++) {
        bool moving = true;
        /* Only the first three kinds can take effect in the middle of a disk job. */
        for (uint64_t k = 1; moving; k += kind <= FILL ? 1 : 3) {
            struct three_brokers *t =
                broker_with_topic_in(k, kind == FAIL_SOURCE ? "/data/b" : "/data/a");
            start_move(t, kind != FAIL_SOURCE);
            moving = run_operations(t, k);
            interrupt(t, (enum interruption)kind);
            three_brokers_free(t);
        }
    }
}

/* Truncates the log behind the back of its leader, which therefore produces nothing afterwards. */
static void test_truncation_during_move(void **state)
{
    (void)state;
    bool moving = true;
    for (uint64_t k = 1; moving; k += 2) {
        struct three_brokers *t = broker_with_topic_in(k, "/data/a");
        start_move(t, 1);
        moving = run_operations(t, k);
        log_truncate(replica_log(brokers_replica(t, 1, "t")), RECORDS - 1);
        brokers_run(t, 1000);
        assert_string_equal(dir_of(t, "t"), "/data/b");
        brokers_kill(t, 1);
        brokers_start(t, 1);
        assert_intact(t, RECORDS - 1);
        three_brokers_free(t);
    }
}

static void test_producer_sees_no_error(void **state)
{
    (void)state;
    struct three_brokers *t = broker_with_topic_in(1, "/data/a");
    int end = RECORDS;
    for (int destination = 1; destination < 6; destination++) {
        start_move(t, destination % 2);
        while (replica_future(brokers_replica(t, 1, "t")).dir != NULL) {
            brokers_produce(t, "t", 1);
            assert_in_range(++end, 0, 5000);
        }
        assert_int_equal(brokers_in_second_dir(t, 1, "t"), destination % 2);
    }
    assert_intact(t, end);
    three_brokers_free(t);
}

/* The controller has not learned of the move, and no topic id identifies the moved log. */
static void find_topic_id_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    (void)data;
    (void)size;
    if (strstr(path, "/t-0.") != NULL && strstr(path, "partition.metadata") != NULL) {
        snprintf(ctx, 256, "%s", path);
    }
}

static void move_and_lose_topic_id(bool also_in_source)
{

    struct three_brokers *t = broker_with_topic_in(1, "/data/a");
    start_move(t, 1);
    while (!brokers_in_second_dir(t, 1, "t")) {
        assert_true(sim_step(t->sim));
    }
    brokers_kill(t, 1);
    assert_true(sim_disk_flip(brokers_get(t, 1)->node, "/data/b/t-0/partition.metadata", 1, 1));
    assert_true(
        sim_disk_flip(brokers_get(t, 1)->node, "/data/b/t-0/partition.metadata.tmp", 60, 1));
    for (int i = 0; also_in_source && i < 2; i++) {
        char path[256] = "";
        sim_disk_walk(brokers_get(t, 1)->node, "/data/a", find_topic_id_file, path);
        assert_string_not_equal(path, "");
        sim_disk_remove(brokers_get(t, 1)->node, path);
    }
    brokers_start(t, 1);
    assert_intact(t, RECORDS);
    three_brokers_free(t);
}

static void test_moved_log_loses_its_topic_id(void **state)
{
    (void)state;
    move_and_lose_topic_id(false);
    move_and_lose_topic_id(true);
}

static void test_a_remnant_without_a_topic_id_is_kept(void **state)
{
    (void)state;
#define MOVED "/data/a/t-0.6d6f7665642d746f0000000000000000"
#define EMPTY "/data/a/u-0.6d6f7665642d746f0000000000000000"
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    struct sim_node *node = brokers_get(t, 1)->node;
    brokers_stop(t, 1);
    sim_disk_mkdir(node, MOVED "-delete");
    sim_disk_mkdir(node, EMPTY "-delete");
    sim_disk_put(node, MOVED "-delete/00000000000000000000.log", "records", 7);
    brokers_start(t, 1);
    brokers_run(t, 2000);
    assert_true(sim_disk_exists(node, MOVED "-stray/00000000000000000000.log"));
    assert_false(sim_disk_exists(node, EMPTY "-delete") || sim_disk_exists(node, EMPTY "-stray"));
    three_brokers_free(t);
}

/* The log starts at the beginning of the missing segment, or inside it. */
static void test_move_meets_missing_segment(void **state)
{
    (void)state;
    for (int64_t start = 0; start <= DELETED_RECORDS; start += DELETED_RECORDS) {
        struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
        char path[128];
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", RECORDS);
        log_roll(replica_log(brokers_replica(t, TARGET, "t")));
        brokers_produce(t, "t", RECORDS);
        struct replica *leader = brokers_replica(t, brokers_leader(t, "t"), "t");
        assert_int_equal(replica_delete_records(leader, &start), KAFKA_NONE);
        brokers_run(t, 1000);
        assert_true(brokers_segment(t, TARGET, "t", path, sizeof path));
        sim_disk_remove(brokers_get(t, TARGET)->node, path);
        const char *destination = brokers_in_second_dir(t, TARGET, "t") ? "/data/a" : "/data/b";
        assert_int_equal(alter_log_dir(t, destination, "t"), KAFKA_NONE);
        brokers_run(t, 5000);
        assert_string_equal(dir_of(t, "t"), destination);
        assert_int_equal(brokers_read(t, TARGET, "t", start), 2 * (int64_t)RECORDS - start);
        three_brokers_free(t);
    }
}

/* Apache Kafka 4.4.0 returns an error, but creates the replica in the chosen directory. */
static void test_dir_is_chosen_before_the_topic_exists(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    static const char *const topics[] = {"w", "x", "y", "z"};
    for (int i = 0; i < 4; i++) {
        assert_int_equal(alter_log_dir(t, "/data/b", topics[i]), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        brokers_create_topic(t, topics[i]);
        assert_string_equal(dir_of(t, topics[i]), "/data/b");
    }
    brokers_delete_topic(t, "w");
    brokers_create_topic(t, "w");
    assert_string_equal(dir_of(t, "w"), "/data/a");

    struct broker *broker = brokers_get(t, 1)->broker;
    for (int32_t partition = 0; partition <= 100000; partition++) {
        replicas_set_preferred_dir(broker->replicas, "forgotten", partition, broker->dirs[1]);
    }
    brokers_create_topic(t, "forgotten");
    assert_string_equal(dir_of(t, "forgotten"), "/data/a");
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_replica_uses_requested_dir),
        cmocka_unit_test(test_errors),
        cmocka_unit_test(test_producer_sees_no_error),
        cmocka_unit_test(test_power_loss_at_every_operation),
        cmocka_unit_test(test_interruptions),
        cmocka_unit_test(test_truncation_during_move),
        cmocka_unit_test(test_moved_log_loses_its_topic_id),
        cmocka_unit_test(test_a_remnant_without_a_topic_id_is_kept),
        cmocka_unit_test(test_move_meets_missing_segment),
        cmocka_unit_test(test_dir_is_chosen_before_the_topic_exists),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
