/* Tests the AssignReplicasToDirs requests (KIP-858) that a broker with two log directories sends to
 * a fake controller. */
#include "broker/log/log_internal.h"
#include "broker/metadata/record_serde.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/feature_level_record.h"
#include "common/wire/messages/partition_change_record.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/topic_record.h"
#include "tests/broker/fake_voters.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

enum { SHORT_MS = 200, EPOCH = 5 };

static const struct uuid unassigned = {{[15] = DIRECTORY_UNASSIGNED}};
static const struct uuid topic_id = {{[14] = 16}};
static const struct uuid other_id = {{[14] = 17}};

/* The index of the next received request that the fake controller must respond to. Responses must
 * be sent in request order. */
static int next_response;

static void publish(struct fake_voters *t, enum record_key key, int16_t version,
                    const void *message)
{
    struct record_list list = {0};
    struct image *image = image_clone(t->broker->image);
    struct err_text text = {""};
    record_list_add(&list, key, version, message);
    struct wire_bytes record = record_list_at(&list, 0);
    if (image_apply_record(image, NULL, record.data, (size_t)record.size, 0, 1, 0, &text) !=
        ERR_NONE) {
        fail_msg("%s", text.text);
    }
    metadata_publisher_install(t->broker, image);
    while (t->broker->publication != NULL) {
        assert_true(sim_step(t->sim));
    }
    record_list_free(&list);
}

static void publish_registration(struct fake_voters *t)
{
    struct register_broker_record record;
    struct uuid dirs[] = {*log_dir_id(t->broker->dirs[0]), *log_dir_id(t->broker->dirs[1])};
    wire_defaults(&wire_register_broker_record, &record);
    record.broker_id = 1;
    record.broker_epoch = EPOCH;
    record.log_dirs.items = dirs;
    record.log_dirs.count = 2;
    publish(t, RECORD_REGISTER_BROKER, 4, &record);
}

static void publish_level(struct fake_voters *t, int16_t level)
{
    struct feature_level_record feature;
    wire_defaults(&wire_feature_level_record, &feature);
    feature.name = wire_str("metadata.version");
    feature.feature_level = level;
    publish(t, RECORD_FEATURE_LEVEL, 0, &feature);
}

static void publish_topic(struct fake_voters *t, const char *name, struct uuid id)
{
    struct topic_record topic;
    wire_defaults(&wire_topic_record, &topic);
    topic.name = wire_str(name);
    topic.topic_id = id;
    publish(t, RECORD_TOPIC, 0, &topic);
}

static void publish_partition_of(struct fake_voters *t, struct uuid topic, int32_t partition,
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
    record.partition_epoch = leader_epoch; /* Each election raises both. */
    record.replicas.items = ids;
    record.replicas.count = 2;
    record.isr = (__typeof__(record.isr)){ids, 2};
    record.directories.items = directories;
    record.directories.count = 2;
    publish(t, RECORD_PARTITION, 1, &record);
}

static void publish_partition(struct fake_voters *t, int32_t partition,
                              const struct uuid *directory)
{
    publish_partition_of(t, topic_id, partition, directory, 0);
}

static void publish_directory_of(struct fake_voters *t, struct uuid topic, int32_t partition,
                                 const struct uuid *directory)
{
    struct partition_change_record record;
    struct uuid directories[] = {*directory, unassigned};
    wire_defaults(&wire_partition_change_record, &record);
    record.partition_id = partition;
    record.topic_id = topic;
    record.directories.items = directories;
    record.directories.count = 2;
    publish(t, RECORD_PARTITION_CHANGE, 2, &record);
}

static void publish_directory(struct fake_voters *t, int32_t partition,
                              const struct uuid *directory)
{
    publish_directory_of(t, topic_id, partition, directory);
}

static struct fake_voters *start_registered_broker(uint64_t seed, int16_t level)
{
    struct fake_voters *t = fake_voters_new(seed);
    next_response = 0;
    fake_voters_set_leader(t, 2, 4);
    fake_voters_run(t, 200);
    publish_level(t, level);
    publish_registration(t);
    publish_topic(t, "orders", topic_id);
    publish_topic(t, "others", other_id);
    return t;
}

static const struct assign_replicas_to_dirs_request *last_assignment(struct fake_voters *t)
{
    struct recorded_request last = *fake_voters_last(t, WIRE_ASSIGN_REPLICAS_TO_DIRS);
    return fake_voters_decode(t, &last);
}

static int assignment_count(struct fake_voters *t)
{
    return fake_voters_count(t, WIRE_ASSIGN_REPLICAS_TO_DIRS, 0);
}

static void respond_to_others(struct fake_voters *t)
{
    while (next_response < t->request_count &&
           t->requests[next_response].header.api_key != WIRE_ASSIGN_REPLICAS_TO_DIRS) {
        fake_voters_respond(&t->requests[next_response],
                            fake_voters_response(t, t->requests[next_response].header.api_key));
        next_response++;
    }
}

/* Runs the simulation for `for_ms`, responding to every request except AssignReplicasToDirs. */
static void run_with_heartbeats(struct fake_voters *t, int64_t for_ms)
{
    for (int64_t run_ms = 0; run_ms < for_ms; run_ms += 20) {
        respond_to_others(t);
        fake_voters_run(t, 20);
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

/* Responds to `request` with the given top-level and per-partition error codes. */
static void respond(struct fake_voters *t, const struct assign_replicas_to_dirs_request *request,
                    int16_t top_error, int16_t partition_error)
{
    struct assign_replicas_to_dirs_response *r =
        fake_voters_response(t, WIRE_ASSIGN_REPLICAS_TO_DIRS);
    int32_t count = top_error == KAFKA_NONE ? request->directories.count : 0;
    r->error_code = top_error;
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
                to->topics.items[k].partitions.items[p].error_code = partition_error;
            }
        }
    }
    respond_to_others(t);
    assert_ptr_equal(&t->requests[next_response],
                     fake_voters_last(t, WIRE_ASSIGN_REPLICAS_TO_DIRS));
    fake_voters_respond(&t->requests[next_response++], r);
    run_with_heartbeats(t, SHORT_MS);
}

static struct log_dir *dir_of(struct fake_voters *t, int32_t partition)
{
    struct replica *replica = replicas_find(t->broker->replicas, &topic_id, partition);
    assert_non_null(replica);
    return replica_dir(replica);
}

/* Checks that each partition is in the directory that `request` reports, and counts the partitions
 * per directory. */
static void check_places(struct fake_voters *t,
                         const struct assign_replicas_to_dirs_request *request, int count[2])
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

/* A new replica goes to the log directory with the fewest partitions, and the broker reports that
 * directory to the controller only once. */
static void test_placement_is_reported_once(void **state)
{
    (void)state;
    struct fake_voters *t = start_registered_broker(1, 30);
    int count[2] = {0};
    for (int32_t i = 0; i < 6; i++) {
        publish_partition(t, i, &unassigned);
    }
    run_with_heartbeats(t, 1000);
    for (int n = 1; count[0] + count[1] < 6; n++) {
        assert_int_equal(assignment_count(t), n); /* Only one request is in flight at a time. */
        assert_int_equal(last_assignment(t)->broker_id, 1);
        assert_int_equal(last_assignment(t)->broker_epoch, EPOCH);
        check_places(t, last_assignment(t), count);
        respond(t, last_assignment(t), KAFKA_NONE, KAFKA_NONE);
    }
    /* The first log directory may get only two of the six replicas, because it also holds the
     * metadata log. */
    assert_in_range(count[0], 2, 3);
    int before = assignment_count(t);
    for (int32_t i = 0; i < 6; i++) {
        publish_directory(t, i, log_dir_id(dir_of(t, i)));
    }
    run_with_heartbeats(t, 20000);
    assert_int_equal(assignment_count(t), before);
    /* If the metadata resets a replica's directory to UNASSIGNED, the broker reports the directory
     * again. */
    publish_directory(t, 3, &unassigned);
    run_with_heartbeats(t, SHORT_MS);
    assert_int_equal(assignment_count(t), before + 1);
    fake_voters_free(t);
}

static bool has_assignment(const struct assign_replicas_to_dirs_request *request,
                           const struct uuid *dir, const struct uuid *topic, int32_t partition)
{
    int found = 0;
    for (int32_t i = 0; i < request->directories.count; i++) {
        const __typeof__(request->directories.items[0]) *entry = &request->directories.items[i];
        for (int32_t k = 0; k < entry->topics.count; k++) {
            for (int32_t p = 0; p < entry->topics.items[k].partitions.count; p++) {
                found += uuid_equal(&entry->id, dir) &&
                         uuid_equal(&entry->topics.items[k].topic_id, topic) &&
                         entry->topics.items[k].partitions.items[p].partition_index == partition;
            }
        }
    }
    return found == 1;
}

/* An AssignReplicasToDirs request groups its partitions by log directory and topic. */
static void test_request_grouping(void **state)
{
    (void)state;
    struct fake_voters *t = start_registered_broker(8, 30);
    const struct uuid *dirs[] = {log_dir_id(t->broker->dirs[0]), log_dir_id(t->broker->dirs[1])};
    const struct uuid *topics[] = {&topic_id, &other_id};
    for (int32_t i = 0; i < 4; i++) {
        publish_partition_of(t, *topics[i % 2], i / 2, dirs[i == 1 || i == 2], 0);
    }
    run_with_heartbeats(t, 1000);
    int before = assignment_count(t);
    for (int32_t i = 0; i < 4; i++) {
        publish_directory_of(t, *topics[i % 2], i / 2, &unassigned);
    }
    run_with_heartbeats(t, SHORT_MS);
    assert_int_equal(assignment_count(t), before + 1);
    assert_int_equal(partitions_in(last_assignment(t)), 4);
    for (int32_t i = 0; i < 4; i++) {
        struct replica *replica = replicas_find(t->broker->replicas, topics[i % 2], i / 2);
        assert_true(has_assignment(last_assignment(t), log_dir_id(replica_dir(replica)),
                                   topics[i % 2], i / 2));
    }
    fake_voters_free(t);
}

/* A new replica is created in the directory that the metadata assigns. */
static void test_assigned_directory_is_used(void **state)
{
    (void)state;
    struct fake_voters *t = start_registered_broker(2, 30);
    for (int32_t i = 0; i < 6; i++) {
        publish_partition(t, i, log_dir_id(t->broker->dirs[1]));
    }
    run_with_heartbeats(t, 1000);
    for (int32_t i = 0; i < 6; i++) {
        assert_ptr_equal(dir_of(t, i), t->broker->dirs[1]);
    }
    assert_int_equal(assignment_count(t), 0);
    /* If the metadata names the wrong log directory, the replica is not moved; the broker reports
     * the actual directory to the controller. */
    publish_directory(t, 0, log_dir_id(t->broker->dirs[0]));
    run_with_heartbeats(t, SHORT_MS);
    assert_int_equal(assignment_count(t), 1);
    assert_int_equal(partitions_in(last_assignment(t)), 1);
    assert_true(
        uuid_equal(&last_assignment(t)->directories.items[0].id, log_dir_id(t->broker->dirs[1])));
    fake_voters_free(t);
}

/* A rejected assignment is retried with increasing backoff until it succeeds. */
static void test_retry_with_backoff(void **state)
{
    (void)state;
    static const int16_t top_errors[] = {KAFKA_STALE_BROKER_EPOCH, KAFKA_NONE};
    for (int i = 0; i < 2; i++) {
        struct fake_voters *t = start_registered_broker(3, 30);
        publish_partition(t, 0, &unassigned);
        run_with_heartbeats(t, SHORT_MS);
        int sent_before = 0;
        int64_t started_us = sim_now_us(t->sim);
        while (sim_now_us(t->sim) - started_us < 60000000) {
            if (assignment_count(t) > sent_before) {
                sent_before = assignment_count(t);
                respond(t, last_assignment(t), top_errors[i], KAFKA_KAFKA_STORAGE_ERROR);
            }
            run_with_heartbeats(t, 20);
        }
        assert_in_range(sent_before, 8, 14);
        while (assignment_count(t) == sent_before) {
            run_with_heartbeats(t, 20);
        }
        respond(t, last_assignment(t), KAFKA_NONE, KAFKA_NONE);
        run_with_heartbeats(t, 60000);
        assert_int_equal(assignment_count(t), sent_before + 1);
        fake_voters_free(t);
    }
}

/* An AssignReplicasToDirs request holds at most 2250 partitions. The rest are sent in further
 * requests without a backoff. */
static void test_request_size_limit(void **state)
{
    (void)state;
    struct fake_voters *t = start_registered_broker(4, 30);
    for (int32_t i = 0; i < 2300; i++) {
        publish_partition(t, i, &unassigned);
    }
    int32_t reported = 0;
    for (int i = 0; reported < 2300; i++) {
        run_with_heartbeats(t, SHORT_MS);
        assert_int_equal(assignment_count(t), i + 1);
        assert_in_range(partitions_in(last_assignment(t)), 1, 2250);
        reported += partitions_in(last_assignment(t));
        respond(t, last_assignment(t), KAFKA_NONE, KAFKA_NONE);
        assert_in_range(i, 0, 5);
    }
    assert_int_equal(reported, 2300);
    fake_voters_free(t);
}

static void test_metadata_without_directories(void **state)
{
    (void)state;
    struct fake_voters *t = start_registered_broker(5, 16);
    publish_partition(t, 0, &unassigned);
    run_with_heartbeats(t, 5000);
    assert_int_equal(assignment_count(t), 0);
    fake_voters_free(t);
}

/* Stopping with a request in flight or awaiting a retry leaks nothing. */
static void test_stop_with_pending_assignment(void **state)
{
    (void)state;
    for (int waits = 0; waits < 2; waits++) {
        struct fake_voters *t = start_registered_broker(6, 30);
        publish_partition(t, 0, &unassigned);
        run_with_heartbeats(t, SHORT_MS);
        if (waits) { /* Reject the request, so that the broker is waiting to retry when it stops. */
            respond(t, last_assignment(t), KAFKA_STALE_BROKER_EPOCH, KAFKA_NONE);
        }
        broker_stop(t->broker);
        fake_voters_run(t, 20);
        broker_stop(t->broker);
        fake_voters_run(t, 2000);
        assert_true(t->stopped);
        fake_voters_free(t);
    }
}

/* A failed log directory is reported immediately in a heartbeat and gets no new replicas. */
static void test_failed_directory(void **state)
{
    (void)state;
    struct err_text why = {"injected by the test"};
    struct fake_voters *t = start_registered_broker(7, 30);
    publish_partition(t, 0, log_dir_id(t->broker->dirs[1]));
    run_with_heartbeats(t, SHORT_MS);
    int beats = fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 0);
    dir_fail(t->broker->dirs[1], ERR_IO, &why);
    run_with_heartbeats(t, SHORT_MS);
    assert_int_equal(fake_voters_count(t, WIRE_BROKER_HEARTBEAT, 0), beats + 1);
    const struct broker_heartbeat_request *h =
        fake_voters_decode(t, fake_voters_last(t, WIRE_BROKER_HEARTBEAT));
    assert_int_equal(h->offline_log_dirs.count, 1);
    /* The replica stays assigned to the failed directory, so no AssignReplicasToDirs request is
     * sent. */
    assert_int_equal(assignment_count(t), 0);
    /* New replicas use the healthy directory. Replicas that may already have data in the failed
     * directory stay offline. */
    publish_partition(t, 1, &unassigned);
    publish_partition(t, 2, log_dir_id(t->broker->dirs[1]));
    run_with_heartbeats(t, SHORT_MS);
    assert_ptr_equal(dir_of(t, 1), t->broker->dirs[0]);
    publish_partition_of(t, topic_id, 3, &unassigned, 3);
    run_with_heartbeats(t, SHORT_MS);
    for (int32_t i = 2; i < 4; i++) {
        struct replica *replica = replicas_find(t->broker->replicas, &topic_id, i);
        assert_null(replica_dir(replica));
        assert_int_equal(replica_check(replica, -1, false), KAFKA_KAFKA_STORAGE_ERROR);
    }
    /* Acknowledge the requests for the healthy partition 1. The next AssignReplicasToDirs request
     * must assign the offline replica to the failed log directory. */
    while (partitions_in(last_assignment(t)) == 1 && last_assignment(t)
                                                             ->directories.items[0]
                                                             .topics.items[0]
                                                             .partitions.items[0]
                                                             .partition_index == 1) {
        int before = assignment_count(t);
        respond(t, last_assignment(t), KAFKA_NONE, KAFKA_NONE);
        assert_int_equal(assignment_count(t), before + 1);
    }
    assert_int_equal(partitions_in(last_assignment(t)), 1);
    assert_int_equal(last_assignment(t)
                         ->directories.items[0]
                         .topics.items[0]
                         .partitions.items[0]
                         .partition_index,
                     3);
    assert_true(
        uuid_equal(&last_assignment(t)->directories.items[0].id, log_dir_id(t->broker->dirs[1])));
    fake_voters_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_placement_is_reported_once),
        cmocka_unit_test(test_request_grouping),
        cmocka_unit_test(test_assigned_directory_is_used),
        cmocka_unit_test(test_retry_with_backoff),
        SLOW_TEST(cmocka_unit_test(test_request_size_limit)),
        cmocka_unit_test(test_metadata_without_directories),
        cmocka_unit_test(test_stop_with_pending_assignment),
        cmocka_unit_test(test_failed_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
