/* Tests what whole brokers remember of topics and groups. Apache Kafka remembers nothing, so the
 * expectations come from monitoring.md. */
#include "broker/history/activity_file.h"
#include "broker/history/node_activity.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "common/wire/messages/unregister_broker.h"
#include "common/wire/statistics.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/support/test_main.h"

#define PATH "/data/a/" ACTIVITY_FILE_PREFIX "0"

enum { MINUTE_MS = 60000 };
static constexpr int64_t YEAR_MS = 365L * ACTIVITY_DAY_MS;

static struct arena arena;

struct answer {
    struct activity_coverage coverage;
    struct activity_record record; /* Zero if there is none. */
    bool is_hidden;
};

static void *call_as(struct one_broker *b, const char *user, int16_t key, int16_t version,
                     const void *request)
{
    struct raw_conn *c = user != nullptr ? raw_conn_new_as(b, 9092, user) : raw_conn_new(b);
    void *response = raw_conn_call(c, key, version, request, &arena);
    raw_conn_free(c);
    return response;
}

/* Asks for a topic, or else for a group, or else for the overview. */
static struct answer ask_as(struct one_broker *b, const char *user, struct uuid *topic_id,
                            const char *group)
{
    struct describe_statistics_request_past query = {
        .series = -1,
        .topic_ids = {topic_id, topic_id != nullptr},
        .group_ids = {(struct wire_str[]){wire_str(group)}, group != nullptr}};
    const struct describe_statistics_response *response =
        call_as(b, user, WIRE_DESCRIBE_STATISTICS, 0,
                &(struct describe_statistics_request){.sections = STATISTICS_PAST, .past = &query});
    const struct describe_statistics_response_past *page = response->past;
    struct answer answer = {};
    if (page == nullptr) {
        fail_msg("the broker has not answered with its past");
        return answer;
    }
    answer.is_hidden = page->hidden_groups.count > 0;
    struct wire_in in =
        wire_in_of(arena_dup(&arena, page->coverage.data, (size_t)page->coverage.size),
                   (size_t)page->coverage.size);
    assert_int_equal(wire_decode(&wire_activity_coverage, 0, &in, &answer.coverage, &arena), 0);
    in = wire_in_of(arena_dup(&arena, page->records.data, (size_t)page->records.size),
                    (size_t)page->records.size);
    if (wire_in_left(&in) > 0) {
        assert_int_equal(wire_decode(&wire_activity_record, 0, &in, &answer.record, &arena), 0);
    }
    return answer;
}

/* Returns the sum of the known points, or the largest. */
static int64_t total_of(const struct activity_record *record, enum activity_series id)
{
    int64_t total = 0;
    FOR_EACH_ITEM(series, record->series) {
        for (int32_t i = 0; series->id == (int)id && i < series->points.size; i += 2) {
            int64_t value =
                activity_point_value((uint16_t)wire_load_be(series->points.data + i, 2));
            total = activity_series_info(id)->is_sum ? total + MAX(value, 0) : MAX(total, value);
        }
    }
    return total;
}

static int64_t count_records(struct three_brokers *t, struct uuid id)
{
    int64_t sum = 0;
    for (int32_t i = 1; i <= t->count; i++) {
        struct answer answer = ask_as(brokers_get(t, i), nullptr, &id, nullptr);
        sum += total_of(&answer.record, ACTIVITY_RECORDS_WEEK);
    }
    return sum;
}

static struct activity_coverage_gap last_gap(struct one_broker *b)
{
    struct activity_coverage coverage = ask_as(b, nullptr, nullptr, nullptr).coverage;
    return coverage.gaps.count > 0 ? coverage.gaps.items[coverage.gaps.count - 1]
                                   : (struct activity_coverage_gap){};
}

static void restart(struct three_brokers *t, int32_t id)
{
    brokers_stop(t, id);
    brokers_start(t, id);
    brokers_run(t, 1000);
}

static void test_past_survives_a_rolling_restart(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    struct uuid id = brokers_create_topic(t, "t");
    for (int32_t i = 1; i <= THREE_BROKERS; i++) {
        brokers_produce(t, "t", 2);
        restart(t, i);
        brokers_await_isr(t, i, "t", 3);
        assert_true(last_gap(brokers_get(t, i)).is_stop);
    }
    assert_int_equal(count_records(t, id), 6);
    three_brokers_free(t);
}

static void test_crash_loses_only_what_it_marks(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(2, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    struct uuid id = brokers_create_topic(t, "t");
    restart(t, 1); /* The file now says that the broker has stopped. */
    for (int saved = 0; saved <= 3; saved += 3) {
        brokers_produce(t, "t", saved);
        brokers_run(t, saved > 0 ? MINUTE_MS + 1000 : 0);
        brokers_produce(t, "t", 1);
        int64_t lost_ms = ask_as(b, nullptr, &id, nullptr).record.active_ms;
        brokers_kill(t, 1);
        brokers_start(t, 1);
        brokers_run(t, 1000);
        struct activity_coverage_gap gap = last_gap(b);
        assert_int_equal(count_records(t, id), saved);
        assert_false(gap.is_stop);
        assert_in_range(lost_ms, gap.from_ms, MIN(gap.until_ms, gap.from_ms + MINUTE_MS));
    }
    three_brokers_free(t);
}

static void test_run_that_could_not_save_is_no_stop(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(3, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    struct uuid id = brokers_create_topic(t, "t");
    restart(t, 1);
    sim_disk_fail(b->node, 1U << SIM_WRITE, ACTIVITY_FILE_PREFIX, 1, ERR_IO, true);
    brokers_produce(t, "t", 1);
    brokers_run(t, 2L * MINUTE_MS);
    assert_int_equal(count_records(t, id), 1);
    brokers_stop(t, 1);
    assert_int_equal(b->code, BROKER_EXIT_OK);
    sim_disk_heal(b->node);
    brokers_start(t, 1);
    brokers_run(t, 1000);
    assert_false(last_gap(b).is_stop);
    three_brokers_free(t);
}

static void test_damaged_file_does_not_stop_the_node(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(4, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    struct uuid first = brokers_create_topic(t, "a");
    struct uuid second = brokers_create_topic(t, "b");
    brokers_produce(t, "a", 1);
    brokers_produce(t, "b", 1);
    brokers_stop(t, 1);
    LOCAL_BYTES(file);
    assert_true(sim_disk_get(b->node, PATH, &file));
    sim_disk_put(b->node, PATH, file.data, file.size - 7);
    brokers_start(t, 1);
    brokers_run(t, 1000);
    assert_int_equal(count_records(t, first), 1);
    assert_int_equal(count_records(t, second), 0);
    assert_true(ask_as(b, nullptr, nullptr, nullptr).coverage.dropped_until_ms > 0);
    three_brokers_free(t);
}

static int64_t age_of_last_write(struct three_brokers *t, struct uuid id)
{
    struct answer answer = ask_as(brokers_get(t, 1), nullptr, &id, nullptr);
    return answer.coverage.now_ms - answer.record.active_ms;
}

static void test_clock_jumps_neither_erase_nor_age_the_past(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(5, ONE_BROKER);
    struct one_broker *b = brokers_get(t, 1);
    struct uuid id = brokers_create_topic(t, "t");
    brokers_produce(t, "t", 2);
    const int64_t offsets_ms[] = {YEAR_MS, 0, -YEAR_MS, 0};
    FOR_EACH(offset_ms, offsets_ms, ARRAY_LENGTH(offsets_ms)) {
        sim_node_wall_offset(b->node, *offset_ms);
        brokers_run(t, MINUTE_MS + 1000);
        restart(t, 1);
        assert_int_equal(count_records(t, id), 2);
        assert_in_range(age_of_last_write(t, id), MINUTE_MS, 10L * MINUTE_MS);
    }
    /* The machine boots with a wrong clock, which is corrected later. */
    brokers_stop(t, 1);
    sim_node_wall_offset(b->node, YEAR_MS);
    brokers_start(t, 1);
    brokers_run(t, 2L * MINUTE_MS);
    sim_node_wall_offset(b->node, 0);
    brokers_run(t, 2L * MINUTE_MS);
    assert_int_equal(count_records(t, id), 2);
    assert_in_range(age_of_last_write(t, id), 8L * MINUTE_MS, 15L * MINUTE_MS);
    /* Its hardware clock has local time, which NTP corrects soon. */
    brokers_stop(t, 1);
    sim_node_wall_offset(b->node, ACTIVITY_DAY_MS / 3);
    brokers_start(t, 1);
    brokers_run(t, 10000);
    sim_node_wall_offset(b->node, 0);
    brokers_run(t, MINUTE_MS);
    assert_int_equal(count_records(t, id), 2);
    assert_in_range(age_of_last_write(t, id), 9L * MINUTE_MS, 17L * MINUTE_MS);
    three_brokers_free(t);
}

static bool file_has(const struct one_broker *b, struct uuid id)
{
    LOCAL_BYTES(file);
    return sim_disk_get(b->node, PATH, &file) &&
           memmem(file.data, file.size, &id, sizeof id) != nullptr;
}

static void test_deleted_topic_leaves_no_past(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new_with(
        6, ONE_BROKER, (const char *[]){"deleted.topic.retention.ms=0", nullptr});
    struct one_broker *b = brokers_get(t, 1);
    struct uuid id = brokers_create_topic(t, "t");
    brokers_produce(t, "t", 2);
    brokers_run(t, MINUTE_MS + 1000);
    assert_true(file_has(b, id));
    brokers_delete_topic(t, "t");
    assert_int_equal(count_records(t, id), 0);
    assert_int_equal(count_records(t, brokers_create_topic(t, "t")), 0);
    brokers_run(t, MINUTE_MS);
    assert_false(file_has(b, id));
    three_brokers_free(t);
}

static void test_undeleted_topic_has_its_past(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new_with(
        8, ONE_BROKER, (const char *[]){"deleted.topic.retention.ms=86400000", nullptr});
    struct uuid id = brokers_create_topic(t, "t");
    brokers_produce(t, "t", 2);
    brokers_delete_topic(t, "t");
    brokers_run(t, MINUTE_MS + 1000);
    assert_int_equal(count_records(t, id), 0);
    call_as(brokers_get(t, 1), nullptr, WIRE_ALTER_DELETED_TOPIC, 0,
            &(struct alter_deleted_topic_request){.topic_id = id});
    assert_int_equal(count_records(t, id), 2);
    three_brokers_free(t);
}

static void copy_file(void *node, const char *path, const uint8_t *data, size_t size)
{
    char *dir = arena_strdup(&arena, path);
    for (char *slash = strchr(dir + 1, '/'); slash != nullptr; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (!sim_disk_exists(node, dir)) {
            sim_disk_mkdir(node, dir);
        }
        *slash = '/';
    }
    sim_disk_put(node, path, data, size);
}

static void test_restored_copy_of_a_clean_stop_is_no_stop(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(9, THREE_BROKERS);
    struct one_broker *b = brokers_get(t, 3);
    brokers_stop(t, 3);
    sim_disk_walk(b->node, "/data", copy_file, t->client);
    brokers_start(t, 3);
    assert_true(last_gap(b).is_stop);
    brokers_stop(t, 3);
    sim_disk_remove(b->node, "/data/a");
    sim_disk_remove(b->node, "/data/b");
    sim_disk_walk(t->client, "/data", copy_file, b->node);
    brokers_start(t, 3);
    assert_int_equal(ask_as(b, nullptr, nullptr, nullptr).coverage.gaps.count, 1);
    assert_false(last_gap(b).is_stop);
    three_brokers_free(t);
}

static void test_unregistered_broker_makes_the_past_incomplete_once(UNUSED void **state)
{
    struct three_brokers *t = three_brokers_new(10, THREE_BROKERS);
    struct uuid id = brokers_create_topic(t, "t");
    brokers_produce(t, "t", 1);
    int32_t leader = brokers_leader(t, "t");
    int32_t retired = (leader % THREE_BROKERS) + 1;
    struct one_broker *b = brokers_get(t, leader);
    brokers_stop(t, retired);
    assert_int_equal(ask_as(b, nullptr, &id, nullptr).record.complete_from_ms, 0);
    call_as(b, nullptr, WIRE_UNREGISTER_BROKER, 0,
            &(struct unregister_broker_request){.broker_id = retired});
    brokers_run(t, 1000);
    struct answer marked = ask_as(b, nullptr, &id, nullptr);
    assert_true(marked.record.complete_from_ms > marked.record.active_ms);
    assert_int_equal(marked.coverage.dropped_until_ms, marked.record.complete_from_ms);
    restart(t, leader);
    assert_int_equal(ask_as(b, nullptr, &id, nullptr).record.complete_from_ms,
                     marked.record.complete_from_ms);
    three_brokers_free(t);
}

static void test_retry_counts_once(UNUSED void **state)
{
    struct txn_fixture *f = txn_fixture_new(ONE_BROKER);
    for (int attempt = 0; attempt < 3; attempt++) {
        assert_int_equal(
            produce_error(call_leader(f, "t", WIRE_PRODUCE, 9, txn_produce_request(f, 0, 0, 0))),
            KAFKA_NONE);
    }
    assert_int_equal(
        count_records(f->cluster, *replica_topic_id(brokers_replica(f->cluster, 1, "t"))), 1);
    txn_fixture_free(f);
}

/* The group "g" assigns itself t-0. The request waits for a coordinator that has loaded it. */
static void commit_at(struct three_brokers *t, int64_t offset)
{
    struct offset_commit_request_partition partition = {.committed_offset = offset};
    struct offset_commit_request_topic topic = {.name = wire_str("t"),
                                                .partitions = {&partition, 1}};
    struct offset_commit_request request = {.group_id = wire_str("g"),
                                            .generation_id_or_member_epoch = -1,
                                            .group_instance_id = WIRE_STR_NULL,
                                            .topics = {&topic, 1}};
    for (int attempt = 0; attempt < 100; attempt++) {
        const struct offset_commit_response *response =
            call_as(brokers_get(t, brokers_leader(t, "__consumer_offsets")), nullptr,
                    WIRE_OFFSET_COMMIT, 9, &request);
        if (response->topics.items->partitions.items->error_code == KAFKA_NONE) {
            return;
        }
        brokers_run(t, 100);
    }
    fail_msg("the commit fails");
}

static void consume(struct three_brokers *t, int samples, int64_t *offset, int64_t lag)
{
    for (int i = 0; i < samples; i++) {
        brokers_produce(t, "t", 3);
        *offset += 3;
        commit_at(t, *offset - lag);
        brokers_run(t, ACTIVITY_SAMPLE_MS);
    }
}

static void test_lag_follows_the_coordinator(UNUSED void **state)
{
    struct share_fixture *f = share_fixture_new(THREE_BROKERS);
    struct three_brokers *t = f->cluster;
    int32_t first = brokers_leader(t, "__consumer_offsets");
    int64_t offset = 0;
    consume(t, 3, &offset, 1);
    restart(t, first);
    brokers_await_isr(t, first, "t", 3);
    int32_t second = brokers_leader(t, "__consumer_offsets");
    assert_int_not_equal(second, first);
    consume(t, 3, &offset, 2);
    struct activity_record before = ask_as(brokers_get(t, first), nullptr, nullptr, "g").record;
    struct activity_record after = ask_as(brokers_get(t, second), nullptr, nullptr, "g").record;
    assert_int_equal(total_of(&before, ACTIVITY_LAG_DAY), 1);
    assert_int_equal(total_of(&before, ACTIVITY_READS_DAY), 6);
    assert_int_equal(total_of(&after, ACTIVITY_LAG_DAY), 2);
    assert_in_range(total_of(&after, ACTIVITY_READS_DAY), 6, 8);
    share_fixture_free(f);
}

static int32_t share_heartbeat(struct share_fixture *f, int32_t epoch)
{
    struct share_group_heartbeat_request request = {
        .group_id = wire_str("g"),
        .member_id = wire_str("m"),
        .member_epoch = epoch,
        .rack_id = WIRE_STR_NULL,
        .subscribed_topic_names = {(struct wire_str[]){wire_str("t")}, 1}};
    const struct share_group_heartbeat_response *response =
        call_leader(f->txn, "__consumer_offsets", WIRE_SHARE_GROUP_HEARTBEAT, 1, &request);
    assert_int_equal(response->error_code, KAFKA_NONE);
    return response->member_epoch;
}

static int32_t stay(struct share_fixture *f, int32_t epoch, int64_t for_ms)
{
    for (; for_ms > 0; for_ms -= 10000) {
        epoch = share_heartbeat(f, epoch);
        brokers_run(f->cluster, 10000);
    }
    return epoch;
}

static void test_share_group_was_stuck(UNUSED void **state)
{
    struct share_fixture *f = share_fixture_new(ONE_BROKER);
    int32_t epoch = stay(f, 0, 20000);
    produce_batch(f, "t", 5, 1);
    struct share_consumer *c = consumer_new(f, "m");
    EXPECT(fetch(c), "0-4x1");
    EXPECT(acknowledge(c, "0-4:1"), "");
    produce_batch(f, "t", 50, 1);
    epoch = stay(f, epoch, 3L * MINUTE_MS);
    EXPECT(fetch(c), "5-54x1");
    EXPECT(acknowledge(c, "5-54:1"), "");
    stay(f, epoch, MINUTE_MS);
    struct activity_record record =
        ask_as(brokers_get(f->cluster, 1), nullptr, nullptr, "g").record;
    assert_int_equal(total_of(&record, ACTIVITY_LAG_DAY), 50);
    assert_int_equal(total_of(&record, ACTIVITY_READS_DAY), 50);
    assert_int_equal(record.stalls.count, 1);
    FOR_EACH_ITEM(stall, record.stalls) {
        assert_int_equal(stall->kind, ACTIVITY_STALL_STUCK);
        assert_false(stall->is_ongoing);
        assert_int_equal(stall->offset, 5);
        assert_in_range(stall->until_ms - stall->from_ms, 150000, 210000);
    }
    share_fixture_free(f);
}

static void allow_user(struct one_broker *b, const char *principal, int8_t type, const char *name)
{
    struct create_acls_request_creation acl = {
        type,          wire_str(name), ACL_LITERAL, wire_str(principal),
        wire_str("*"), ACL_DESCRIBE,   ACL_ALLOW};
    call_as(b, nullptr, WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}});
}

static void test_past_obeys_acls(UNUSED void **state)
{
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS", nullptr};
    struct txn_fixture *f = txn_fixture_new_on(three_brokers_new_with(7, ONE_BROKER, settings));
    struct one_broker *b = brokers_get(f->cluster, 1);
    struct uuid id = *replica_topic_id(brokers_replica(f->cluster, 1, "t"));
    consume(f->cluster, 2, &(int64_t){0}, 1);
    assert_int_equal(ask_as(b, "bob", nullptr, nullptr).record.active_ms, 0);
    assert_int_equal(ask_as(b, "bob", &id, nullptr).record.active_ms, 0);
    assert_false(ask_as(b, "bob", nullptr, "g").is_hidden);
    allow_user(b, "User:bob", ACL_GROUP, "g");
    assert_true(ask_as(b, "bob", nullptr, "g").is_hidden);
    assert_int_equal(ask_as(b, "bob", nullptr, "g").record.active_ms, 0);
    allow_user(b, "User:bob", ACL_TOPIC, "t");
    struct activity_record group = ask_as(b, "bob", nullptr, "g").record;
    assert_int_equal(total_of(&group, ACTIVITY_LAG_DAY), 1);
    assert_int_equal(group.owner, 0);
    struct activity_record topic = ask_as(b, "bob", nullptr, nullptr).record;
    assert_int_equal(total_of(&topic, ACTIVITY_RECORDS_DAY), 6);
    assert_int_equal(topic.writers.count, 0);
    allow_user(b, "User:bob", ACL_CLUSTER, ACL_CLUSTER_NAME.data);
    topic = ask_as(b, "bob", &id, nullptr).record;
    assert_int_equal(topic.writers.count, 1);
    FOR_EACH_ITEM(writer, topic.writers) {
        assert_true(wire_str_is(writer->client_id, "test"));
    }
    /* A deleted topic's traffic stays in the group's series. */
    brokers_delete_topic(f->cluster, "t");
    allow_user(b, "User:eve", ACL_GROUP, "g");
    assert_true(ask_as(b, "eve", nullptr, "g").is_hidden);
    assert_int_not_equal(ask_as(b, "bob", nullptr, "g").record.active_ms, 0);
    txn_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_past_survives_a_rolling_restart),
        cmocka_unit_test(test_crash_loses_only_what_it_marks),
        cmocka_unit_test(test_run_that_could_not_save_is_no_stop),
        cmocka_unit_test(test_damaged_file_does_not_stop_the_node),
        cmocka_unit_test(test_clock_jumps_neither_erase_nor_age_the_past),
        cmocka_unit_test(test_deleted_topic_leaves_no_past),
        cmocka_unit_test(test_undeleted_topic_has_its_past),
        cmocka_unit_test(test_restored_copy_of_a_clean_stop_is_no_stop),
        cmocka_unit_test(test_unregistered_broker_makes_the_past_incomplete_once),
        cmocka_unit_test(test_retry_counts_once),
        SLOW_TEST(cmocka_unit_test(test_lag_follows_the_coordinator)),
        cmocka_unit_test(test_share_group_was_stuck),
        cmocka_unit_test(test_past_obeys_acls),
    };
    int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    arena_free(&arena);
    return failed;
}
