/* Which directory holds what, as it is told to a controller that is played by the test. The broker
 * has two directories. */
#include "broker/log/log_internal.h"
#include "broker/metadata/record.h"
#include "tests/broker/one_broker.h"
#include "tests/broker/fake_voters.h"

enum { SHORT_MS = 200, EPOCH = 5 };

static const struct uuid unassigned = {{[15] = DIRECTORY_UNASSIGNED}};
static const struct uuid topic_id = {{[14] = 16}};
static const struct uuid other_id = {{[14] = 17}};

/* Of what was asked so far this much has been answered: a connection's answers keep its order. */
static int answered;

static void tell(struct troupe *t, enum record_key key, int16_t version, const void *message)
{
    struct record_list list = {0};
    struct image_delta delta = {0};
    struct err_text text = {""};
    record_list_add(&list, key, version, message);
    struct wire_bytes record = record_list_at(&list, 0);
    if (image_apply_record(t->broker->image, &delta, record.data, (size_t)record.size, 0, 1, 0,
                           &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    node_image_changed(t->broker, &delta);
    image_delta_clear(&delta);
    record_list_free(&list);
}

static void tell_us(struct troupe *t)
{
    struct register_broker_record us;
    struct uuid dirs[] = {*log_dir_id(t->broker->dirs[0]), *log_dir_id(t->broker->dirs[1])};
    wire_defaults(&wire_register_broker_record, &us);
    us.broker_id = 1;
    us.broker_epoch = EPOCH;
    us.log_dirs.items = dirs;
    us.log_dirs.count = 2;
    tell(t, RECORD_REGISTER_BROKER, 4, &us);
}

static void tell_level(struct troupe *t, int16_t level)
{
    struct feature_level_record feature;
    wire_defaults(&wire_feature_level_record, &feature);
    feature.name = wire_str("metadata.version");
    feature.feature_level = level;
    tell(t, RECORD_FEATURE_LEVEL, 0, &feature);
}

static void tell_topic(struct troupe *t, const char *name, struct uuid id)
{
    struct topic_record topic;
    wire_defaults(&wire_topic_record, &topic);
    topic.name = wire_str(name);
    topic.topic_id = id;
    tell(t, RECORD_TOPIC, 0, &topic);
}

static void tell_partition_of(struct troupe *t, struct uuid topic, int32_t partition,
                              const struct uuid *directory, int32_t leader_epoch)
{
    struct partition_record record;
    struct uuid directories[] = {*directory, unassigned};
    int32_t ids[] = {1, 2};
    wire_defaults(&wire_partition_record, &record);
    record.partition_id = partition;
    record.topic_id = topic;
    record.leader = 2;
    record.leader_epoch = leader_epoch;
    record.partition_epoch = 0;
    record.replicas.items = ids;
    record.replicas.count = 2;
    record.isr = (__typeof__(record.isr)){ids, 2};
    record.directories.items = directories;
    record.directories.count = 2;
    tell(t, RECORD_PARTITION, 1, &record);
}

static void tell_partition(struct troupe *t, int32_t partition, const struct uuid *directory)
{
    tell_partition_of(t, topic_id, partition, directory, 0);
}

static void tell_directory_of(struct troupe *t, struct uuid topic, int32_t partition,
                              const struct uuid *directory)
{
    struct partition_change_record record;
    struct uuid directories[] = {*directory, unassigned};
    wire_defaults(&wire_partition_change_record, &record);
    record.partition_id = partition;
    record.topic_id = topic;
    record.directories.items = directories;
    record.directories.count = 2;
    tell(t, RECORD_PARTITION_CHANGE, 2, &record);
}

static void tell_directory(struct troupe *t, int32_t partition, const struct uuid *directory)
{
    tell_directory_of(t, topic_id, partition, directory);
}

static struct troupe *registered(uint64_t seed, int16_t level)
{
    struct troupe *t = troupe_new(seed);
    answered = 0;
    troupe_leads(t, 2, 4);
    troupe_run(t, 200);
    tell_level(t, level);
    tell_us(t);
    tell_topic(t, "orders", topic_id);
    tell_topic(t, "others", other_id);
    return t;
}

static const struct assign_replicas_to_dirs_request *asked(struct troupe *t)
{
    struct asked last = *troupe_last(t, WIRE_ASSIGN_REPLICAS_TO_DIRS);
    return asked_body(t, &last);
}

static int how_often(struct troupe *t)
{
    return troupe_count(t, WIRE_ASSIGN_REPLICAS_TO_DIRS, 0);
}

static void answer_others(struct troupe *t)
{
    while (answered < t->asked_count &&
           t->asked[answered].header.api_key != WIRE_ASSIGN_REPLICAS_TO_DIRS) {
        asked_answer(&t->asked[answered], troupe_response(t, t->asked[answered].header.api_key));
        answered++;
    }
}

/* Runs for so long, answering all but what is under test. */
static void run_beating(struct troupe *t, int64_t for_ms)
{
    for (int64_t run_ms = 0; run_ms < for_ms; run_ms += 20) {
        answer_others(t);
        troupe_run(t, 20);
    }
}

static int32_t partitions_in(const struct assign_replicas_to_dirs_request *request)
{
    int32_t count = 0;
    for (int32_t i = 0; i < request->directories.count; i++) {
        for (int32_t k = 0; k < request->directories.items[i].topics.count; k++) {
            count += request->directories.items[i].topics.items[k].partitions.count;
        }
    }
    return count;
}

/* The same back, each partition with this error. */
static void answer(struct troupe *t, const struct assign_replicas_to_dirs_request *request,
                   int16_t whole, int16_t each)
{
    struct assign_replicas_to_dirs_response *r = troupe_response(t, WIRE_ASSIGN_REPLICAS_TO_DIRS);
    int32_t count = whole == KAFKA_NONE ? request->directories.count : 0;
    r->error_code = whole;
    r->directories.count = count;
    r->directories.items = arena_array(&t->arena, (size_t)count + 1, sizeof *r->directories.items);
    for (int32_t i = 0; i < count; i++) {
        const __typeof__(request->directories.items[0]) *from = &request->directories.items[i];
        __typeof__(r->directories.items[0]) *to = &r->directories.items[i];
        to->id = from->id;
        to->topics.count = from->topics.count;
        to->topics.items =
            arena_array(&t->arena, (size_t)from->topics.count, sizeof *to->topics.items);
        for (int32_t k = 0; k < from->topics.count; k++) {
            int32_t n = from->topics.items[k].partitions.count;
            to->topics.items[k].topic_id = from->topics.items[k].topic_id;
            to->topics.items[k].partitions.count = n;
            to->topics.items[k].partitions.items =
                arena_array(&t->arena, (size_t)n, sizeof *to->topics.items[k].partitions.items);
            for (int32_t p = 0; p < n; p++) {
                to->topics.items[k].partitions.items[p].partition_index =
                    from->topics.items[k].partitions.items[p].partition_index;
                to->topics.items[k].partitions.items[p].error_code = each;
            }
        }
    }
    answer_others(t);
    assert_ptr_equal(&t->asked[answered], troupe_last(t, WIRE_ASSIGN_REPLICAS_TO_DIRS));
    asked_answer(&t->asked[answered++], r);
    run_beating(t, SHORT_MS);
}

static struct log_dir *dir_of(struct troupe *t, int32_t partition)
{
    struct replica *replica = replicas_find(t->broker->replicas, &topic_id, partition);
    assert_non_null(replica);
    return replica_dir(replica);
}

/* Each partition of the request is where it says; counts those of either directory. */
static void check_places(struct troupe *t, const struct assign_replicas_to_dirs_request *request,
                         int count[2])
{
    for (int32_t i = 0; i < request->directories.count; i++) {
        const __typeof__(request->directories.items[0]) *directory = &request->directories.items[i];
        bool second = uuid_equal(&directory->id, log_dir_id(t->broker->dirs[1]));
        assert_int_equal(directory->topics.count, 1);
        assert_true(uuid_equal(&directory->topics.items[0].topic_id, &topic_id));
        for (int32_t k = 0; k < directory->topics.items[0].partitions.count; k++) {
            int32_t id = directory->topics.items[0].partitions.items[k].partition_index;
            assert_ptr_equal(dir_of(t, id), t->broker->dirs[second]);
            count[second]++;
        }
    }
}

/* New ones go where fewest are, and the controller hears where that is, once. */
static void test_unassigned(void **state)
{
    (void)state;
    struct troupe *t = registered(1, 30);
    int count[2] = {0};
    for (int32_t i = 0; i < 6; i++) {
        tell_partition(t, i, &unassigned);
    }
    run_beating(t, 1000);
    for (int n = 1; count[0] + count[1] < 6; n++) {
        assert_int_equal(how_often(t), n); /* one at a time */
        assert_int_equal(asked(t)->broker_id, 1);
        assert_int_equal(asked(t)->broker_epoch, EPOCH);
        check_places(t, asked(t), count);
        answer(t, asked(t), KAFKA_NONE, KAFKA_NONE);
    }
    assert_in_range(count[0], 2, 3); /* the metadata log lies there too */
    int before = how_often(t);
    for (int32_t i = 0; i < 6; i++) {
        tell_directory(t, i, log_dir_id(dir_of(t, i)));
    }
    run_beating(t, 20000);
    assert_int_equal(how_often(t), before);
    tell_directory(t, 3, &unassigned); /* whoever said that */
    run_beating(t, SHORT_MS);
    assert_int_equal(how_often(t), before + 1);
    troupe_free(t);
}

static bool names(const struct assign_replicas_to_dirs_request *request, const struct uuid *dir,
                  const struct uuid *topic, int32_t partition)
{
    int found = 0;
    for (int32_t i = 0; i < request->directories.count; i++) {
        const __typeof__(request->directories.items[0]) *d = &request->directories.items[i];
        for (int32_t k = 0; k < d->topics.count; k++) {
            for (int32_t p = 0; p < d->topics.items[k].partitions.count; p++) {
                found += uuid_equal(&d->id, dir) &&
                         uuid_equal(&d->topics.items[k].topic_id, topic) &&
                         d->topics.items[k].partitions.items[p].partition_index == partition;
            }
        }
    }
    return found == 1;
}

/* Partitions of two topics in two directories, each under its own. */
static void test_grouped(void **state)
{
    (void)state;
    struct troupe *t = registered(8, 30);
    const struct uuid *dirs[] = {log_dir_id(t->broker->dirs[0]), log_dir_id(t->broker->dirs[1])};
    const struct uuid *topics[] = {&topic_id, &other_id};
    for (int32_t i = 0; i < 4; i++) {
        tell_partition_of(t, *topics[i % 2], i / 2, dirs[i == 1 || i == 2], 0);
    }
    run_beating(t, 1000);
    int before = how_often(t);
    for (int32_t i = 0; i < 4; i++) {
        tell_directory_of(t, *topics[i % 2], i / 2, &unassigned);
    }
    run_beating(t, SHORT_MS);
    assert_int_equal(how_often(t), before + 1);
    assert_int_equal(partitions_in(asked(t)), 4);
    for (int32_t i = 0; i < 4; i++) {
        struct replica *replica = replicas_find(t->broker->replicas, topics[i % 2], i / 2);
        assert_true(names(asked(t), log_dir_id(replica_dir(replica)), topics[i % 2], i / 2));
    }
    troupe_free(t);
}

/* Where metadata says. */
static void test_named(void **state)
{
    (void)state;
    struct troupe *t = registered(2, 30);
    for (int32_t i = 0; i < 6; i++) {
        tell_partition(t, i, log_dir_id(t->broker->dirs[1]));
    }
    run_beating(t, 1000);
    for (int32_t i = 0; i < 6; i++) {
        assert_ptr_equal(dir_of(t, i), t->broker->dirs[1]);
    }
    assert_int_equal(how_often(t), 0);
    /* of ours, but not where it is: it stays, and says so */
    tell_directory(t, 0, log_dir_id(t->broker->dirs[0]));
    run_beating(t, SHORT_MS);
    assert_int_equal(how_often(t), 1);
    assert_int_equal(partitions_in(asked(t)), 1);
    assert_true(uuid_equal(&asked(t)->directories.items[0].id, log_dir_id(t->broker->dirs[1])));
    troupe_free(t);
}

/* Asked again, ever less often, until it is taken. */
static void test_refused(void **state)
{
    (void)state;
    static const int16_t wholes[] = {KAFKA_STALE_BROKER_EPOCH, KAFKA_NONE};
    for (int i = 0; i < 2; i++) {
        struct troupe *t = registered(3, 30);
        tell_partition(t, 0, &unassigned);
        run_beating(t, SHORT_MS);
        int asked_before = 0;
        int64_t started_us = sim_now_us(t->sim);
        while (sim_now_us(t->sim) - started_us < 60000000) {
            if (how_often(t) > asked_before) {
                asked_before = how_often(t);
                answer(t, asked(t), wholes[i], KAFKA_KAFKA_STORAGE_ERROR);
            }
            run_beating(t, 20);
        }
        assert_in_range(asked_before, 8, 14);
        while (how_often(t) == asked_before) {
            run_beating(t, 20);
        }
        answer(t, asked(t), KAFKA_NONE, KAFKA_NONE);
        run_beating(t, 60000);
        assert_int_equal(how_often(t), asked_before + 1);
        troupe_free(t);
    }
}

/* A request holds 2250; the next ones follow at once. */
static void test_many(void **state)
{
    (void)state;
    struct troupe *t = registered(4, 30);
    for (int32_t i = 0; i < 2300; i++) {
        tell_partition(t, i, &unassigned);
    }
    int32_t told = 0;
    for (int i = 0; told < 2300; i++) {
        run_beating(t, SHORT_MS);
        assert_int_equal(how_often(t), i + 1);
        assert_in_range(partitions_in(asked(t)), 1, 2250);
        told += partitions_in(asked(t));
        answer(t, asked(t), KAFKA_NONE, KAFKA_NONE);
        assert_in_range(i, 0, 5);
    }
    assert_int_equal(told, 2300);
    troupe_free(t);
}

static void test_metadata_without_directories(void **state)
{
    (void)state;
    struct troupe *t = registered(5, 16);
    tell_partition(t, 0, &unassigned);
    run_beating(t, 5000);
    assert_int_equal(how_often(t), 0);
    troupe_free(t);
}

/* What stops meanwhile leaves nothing behind. */
static void test_stopped_meanwhile(void **state)
{
    (void)state;
    for (int waits = 0; waits < 2; waits++) {
        struct troupe *t = registered(6, 30);
        tell_partition(t, 0, &unassigned);
        run_beating(t, SHORT_MS);
        if (waits) { /* then it waits to ask again */
            answer(t, asked(t), KAFKA_STALE_BROKER_EPOCH, KAFKA_NONE);
        }
        broker_stop(t->broker);
        troupe_run(t, 20);
        broker_stop(t->broker);
        troupe_run(t, 2000);
        assert_true(t->stopped);
        troupe_free(t);
    }
}

/* Damage found at the start is told as "lost", and a directory that fails at once with a heartbeat.
 */
static void test_failed_directory(void **state)
{
    (void)state;
    struct err_text why = {"the test says so"};
    struct troupe *t = registered(7, 30);
    tell_partition(t, 0, log_dir_id(t->broker->dirs[1]));
    run_beating(t, SHORT_MS);
    int beats = troupe_count(t, WIRE_BROKER_HEARTBEAT, 0);
    dir_fail(t->broker->dirs[1], ERR_IO, &why);
    run_beating(t, SHORT_MS);
    assert_int_equal(troupe_count(t, WIRE_BROKER_HEARTBEAT, 0), beats + 1);
    const struct broker_heartbeat_request *h = asked_body(t, troupe_last(t, WIRE_BROKER_HEARTBEAT));
    assert_int_equal(h->offline_log_dirs.count, 1);
    assert_int_equal(how_often(t), 0); /* it is where metadata says, and that is gone */
    /* new ones go to the other, unless metadata takes this broker to have them */
    tell_partition(t, 1, &unassigned);
    tell_partition(t, 2, log_dir_id(t->broker->dirs[1]));
    run_beating(t, SHORT_MS);
    assert_ptr_equal(dir_of(t, 1), t->broker->dirs[0]);
    tell_partition_of(t, topic_id, 3, &unassigned, 3);
    run_beating(t, SHORT_MS);
    for (int32_t i = 2; i < 4; i++) {
        struct replica *replica = replicas_find(t->broker->replicas, &topic_id, i);
        assert_null(replica_dir(replica));
        assert_int_equal(replica_check(replica, -1, false), KAFKA_KAFKA_STORAGE_ERROR);
    }
    /* where metadata has it in no directory, it hears that it may be in the one that is offline */
    while (partitions_in(asked(t)) == 1 &&
           asked(t)->directories.items[0].topics.items[0].partitions.items[0].partition_index ==
               1) {
        int before = how_often(t);
        answer(t, asked(t), KAFKA_NONE, KAFKA_NONE);
        assert_int_equal(how_often(t), before + 1);
    }
    assert_int_equal(partitions_in(asked(t)), 1);
    assert_int_equal(
        asked(t)->directories.items[0].topics.items[0].partitions.items[0].partition_index, 3);
    assert_true(uuid_equal(&asked(t)->directories.items[0].id, log_dir_id(t->broker->dirs[1])));
    troupe_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_unassigned),
        cmocka_unit_test(test_grouped),
        cmocka_unit_test(test_named),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_many),
        cmocka_unit_test(test_metadata_without_directories),
        cmocka_unit_test(test_stopped_meanwhile),
        cmocka_unit_test(test_failed_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
