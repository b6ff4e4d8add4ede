/* Tests the broker's rules for mirror topics (common/wire/mirror.h). */
#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/replica/replica_internal.h"
#include "broker/security/authorizer.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/broker_registration.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "tests/broker/mirror_fixture.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define OK(error) assert_int_equal(error, KAFKA_NONE)
#define OFFSETS   "__consumer_offsets"
#define WIDEST    MIRROR_APPEND_OFFSETS_MAX

enum { LATEST = -1, EARLIEST = -2, NOT_A_MIRROR = -1 };

static struct txn_fixture *f;
static const char *user; /* Sends the requests of call(); NULL for the administrator. */

static void start_on(struct three_brokers *cluster, const char *const *topic_settings)
{
    f = txn_fixture_new_on(cluster);
    user = NULL;
    mirror_replace_topic(f, topic_settings);
}

static void start(int brokers, const char *const *topic_settings)
{
    start_on(three_brokers_new(1, brokers), topic_settings);
}

static int stop(UNUSED void **state)
{
    if (f != NULL) {
        RELEASE_AND_NULL(txn_fixture_free, f);
    }
    return 0;
}

/* Sends a request to the leader of `topic`. The strings of the response are not valid. */
static const void *call(const char *topic, int16_t key, int16_t version, const void *request)
{
    struct one_broker *broker = brokers_get(f->cluster, brokers_leader(f->cluster, topic));
    struct raw_conn *conn =
        user != NULL ? raw_conn_new_as(broker, 9092, user) : raw_conn_new(broker);
    const void *response = raw_conn_call(conn, key, version, request, &f->arena);
    raw_conn_free(conn);
    return response;
}

static struct replica *leader(void)
{
    return brokers_replica(f->cluster, brokers_leader(f->cluster, "t"), "t");
}

static int16_t produce_plain(void)
{
    return brokers_produce_at(f->cluster, brokers_leader(f->cluster, "t"), "t");
}

static int16_t create(const struct create_topics_request *request)
{
    const struct create_topics_response *response = call("t", WIRE_CREATE_TOPICS, 7, request);
    return response->topics.items->error_code;
}

/* Sets retention.ms, and sets the source or deletes it if `source` is NULL. */
static int16_t alter(const char *topic, const char *source)
{
    struct incremental_alter_configs_request_config configs[] = {
        {wire_str("retention.ms"), 0, wire_str("-1")},
        {wire_str(MIRROR_SOURCE_SETTING), source == NULL, wire_str(source)}};
    struct incremental_alter_configs_request_resource resource = {.resource_type =
                                                                      IMAGE_RESOURCE_TOPIC,
                                                                  .resource_name = wire_str(topic),
                                                                  .configs = {configs, 2}};
    const struct incremental_alter_configs_response *response =
        call("t", WIRE_INCREMENTAL_ALTER_CONFIGS, 1,
             &(struct incremental_alter_configs_request){.resources = {&resource, 1}});
    brokers_run(f->cluster, 500);
    return response->responses.items->error_code;
}

static int16_t grow(int32_t count, bool is_from_mirror)
{
    struct create_partitions_request_topic topic = {
        wire_str("t"), count, {NULL, -1}, is_from_mirror};
    const struct create_partitions_response *response =
        call("t", WIRE_CREATE_PARTITIONS, 3,
             &(struct create_partitions_request){.topics = {&topic, 1}, .timeout_ms = 5000});
    return response->results.items->error_code;
}

static int16_t commit_for(const char *group, int64_t offset, int64_t sample_age_ms)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    struct offset_commit_request_mirror mirror = {sample_age_ms};
    request->group_id = wire_str(group);
    request->mirror = sample_age_ms != NOT_A_MIRROR ? &mirror : NULL;
    ITEMS_NEW(&f->arena, request->topics, 1)->topic_id = mirror_topic_id(f);
    *ITEMS_NEW(&f->arena, request->topics.items->partitions, 1) =
        (struct offset_commit_request_partition){.committed_offset = offset,
                                                 .committed_leader_epoch = -1};
    const struct offset_commit_response *response = call(OFFSETS, WIRE_OFFSET_COMMIT, 10, request);
    return response->topics.items->partitions.items->error_code;
}

static int16_t commit(int64_t offset, int64_t sample_age_ms)
{
    return commit_for("g", offset, sample_age_ms);
}

static int64_t reported_losses(void)
{
    brokers_run(f->cluster, 1000);
    const struct describe_statistics_response *response = call(
        "t", WIRE_DESCRIBE_STATISTICS, 0, &(struct describe_statistics_request){.sections = 1});
    return response->broker->losses != NULL ? response->broker->losses->count : 0;
}

static void fail_over(const char *topic)
{
    int32_t id = brokers_leader(f->cluster, topic);
    brokers_kill(f->cluster, id);
    brokers_run(f->cluster, 15000);
    brokers_start(f->cluster, id);
    brokers_run(f->cluster, 3000);
}

static void an_append_must_begin_at_the_end(UNUSED void **state)
{
    start(THREE_BROKERS, NULL);
    assert_int_equal(mirror_send_records(f, 1, 3, 0), MIRROR_ERROR_WRONG_END);
    OK(mirror_send_records(f, 0, 3, 0));
    assert_int_equal(mirror_send_records(f, 0, 3, 0), MIRROR_ERROR_WRONG_END);
    assert_int_equal(mirror_send_records(f, 2, 5, 0), MIRROR_ERROR_WRONG_END);
    LOCAL_BYTES(batches);
    mirror_append_placeholder(&batches, 3, 10);
    mirror_add_records(f, &batches, 10, 12, BATCH_LZ4);
    mirror_append_marker(&batches, 12, 20, 1);
    mirror_append_placeholder(&batches, 20, 30);
    OK(mirror_send(f, &batches, 0));
    assert_int_equal(leader()->traffic.records_in, 5);
    fail_over("t");
    assert_int_equal(mirror_send(f, &batches, 0), MIRROR_ERROR_WRONG_END);
    EXPECT(mirror_read(f, 0), "0-2 10-11 m19 -");
    OK(mirror_send_records(f, 30, 31, 0));
    brokers_cycle_power(f->cluster);
    brokers_run(f->cluster, 15000);
    EXPECT(mirror_read(f, 5), "10-11 m19 30-30");
}

static void other_writers_are_refused_and_leave_no_marker(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    assert_int_equal(produce_plain(), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(brokers_produce_acks(f->cluster, 1, "t", 1), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(produce(f, 12, 0, 0), MIRROR_ERROR_WRONG_KIND);
    EXPECT(txn_state(f), "Ongoing");
    OK(end_txn(f, 5, 0, ABORT));
    EXPECT(txn_state(f), "CompleteAbort");
    OK(write_abort_marker(f, 1, 0, 0));
    OK(mirror_send_records(f, 0, 1, 0));
}

static void expect_invalid(struct bytes *batches, const char *message)
{
    const struct produce_response *response =
        call_leader(f, "t", WIRE_PRODUCE, 13, mirror_request(f, batches, 0));
    const char *actual = wire_str_dup(
        &f->arena, response->responses.items->partition_responses.items->error_message);
    assert_int_equal(produce_error(response), KAFKA_INVALID_RECORD);
    if (strstr(actual, message) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", actual, message);
    }
    batches->size = 0;
}

/* Puts a valid batch first, which must not be appended either. */
#define EXPECT_INVALID_HEADER(message, ...)                                                        \
    do {                                                                                           \
        struct batch header;                                                                       \
        mirror_append_placeholder(&batches, 0, 1);                                                 \
        mirror_add_records(f, &batches, 1, 3, BATCH_NONE);                                         \
        uint8_t *second = batches.data + BATCH_HEADER_BYTES;                                       \
        assert_int_equal(batch_parse_header(second, BATCH_HEADER_BYTES, &header, NULL), ERR_NONE); \
        __VA_ARGS__;                                                                               \
        batch_write_header(second, &header);                                                       \
        expect_invalid(&batches, message);                                                         \
    } while (0)

static void malformed_batches_are_refused(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    LOCAL_BYTES(batches);
    EXPECT_INVALID_HEADER("no producer", header.producer_id = 7);
    EXPECT_INVALID_HEADER("no producer", header.producer_epoch = 0);
    EXPECT_INVALID_HEADER("no producer", header.base_sequence = 0);
    EXPECT_INVALID_HEADER("no transaction", header.attributes = BATCH_TRANSACTIONAL);
    EXPECT_INVALID_HEADER("control batch", header.attributes = BATCH_CONTROL);
    EXPECT_INVALID_HEADER("unknown compression", header.attributes = BATCH_ZSTD + 1);
    EXPECT_INVALID_HEADER("cannot be decoded", header.attributes = BATCH_GZIP);
    EXPECT_INVALID_HEADER("cannot be decoded", header.records_count = 3);
    EXPECT_INVALID_HEADER("cannot be decoded", header.records_count = 0);
    EXPECT_INVALID_HEADER("cannot be decoded", header.last_offset_delta = 0);
    /* The first record gets the second one's offset. Its length takes two bytes. */
    EXPECT_INVALID_HEADER("cannot be decoded", second[BATCH_HEADER_BYTES + 4] = 1 << 1);
    EXPECT_INVALID_HEADER("consecutive", header.base_offset = 2);
    EXPECT_INVALID_HEADER("consecutive", header.base_offset = 0);
    EXPECT_INVALID_HEADER("2^31", header.last_offset_delta = INT32_MAX - 1);
    EXPECT_INVALID_HEADER("whole batches", batches.size--);
    mirror_add_records(f, &batches, 0, 1, BATCH_NONE);
    batches.data[16] = 1;
    expect_invalid(&batches, "format 2");
    mirror_add_records(f, &batches, 0, 1, BATCH_NONE);
    batches.data[batches.size - 2] ^= 1;
    assert_int_equal(mirror_send(f, &batches, 0), KAFKA_CORRUPT_MESSAGE);
    assert_int_equal(list_committed(f, LATEST), 0);
}

static void malformed_requests_are_refused(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    LOCAL_BYTES(batch);
    assert_int_equal(mirror_send(f, &batch, 0), KAFKA_INVALID_REQUEST);
    mirror_add_records(f, &batch, 0, 1, BATCH_NONE);
    assert_int_equal(mirror_send(f, &batch, -1), KAFKA_INVALID_REQUEST);
    struct produce_request *request = mirror_request(f, &batch, 0);
    request->acks = 1;
    assert_int_equal(produce_error(call("t", WIRE_PRODUCE, 13, request)), KAFKA_INVALID_REQUEST);

    /* The first partition is an ordinary one, so the topic is authorized only for Write. */
    request->acks = -1;
    struct produce_request_topic *topic = request->topic_data.items;
    struct produce_request_partition both[] = {*topic->partition_data.items,
                                               *topic->partition_data.items};
    both[0].mirror = NULL;
    topic->partition_data.items = both;
    topic->partition_data.count = 2;
    const struct produce_response *response = call("t", WIRE_PRODUCE, 13, request);
    assert_int_equal(response->responses.items->partition_responses.items[1].error_code,
                     KAFKA_INVALID_REQUEST);
    assert_int_equal(list_committed(f, LATEST), 0);
}

static void the_batches_of_a_request_are_limited(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    LOCAL_BYTES(batches);
    for (int i = 0; i <= MIRROR_REQUEST_BATCHES_MAX; i++) {
        mirror_append_placeholder(&batches, i, i + 1);
    }
    assert_int_equal(mirror_send(f, &batches, 0), KAFKA_RECORD_LIST_TOO_LARGE);
    struct produce_request *request = mirror_request(f, &batches, 0);
    struct produce_request_topic *topic = request->topic_data.items;
    struct produce_request_partition parts[] = {*topic->partition_data.items,
                                                *topic->partition_data.items};
    parts[0].records.size = BATCH_HEADER_BYTES;
    parts[1].records.data += BATCH_HEADER_BYTES;
    parts[1].records.size -= BATCH_HEADER_BYTES;
    topic->partition_data.items = parts;
    topic->partition_data.count = 2;
    const struct produce_response *response = call("t", WIRE_PRODUCE, 13, request);
    OK(produce_error(response));
    assert_int_equal(response->responses.items->partition_responses.items[1].error_code,
                     KAFKA_REQUEST_TIMED_OUT);
}

static void wide_placeholders_cannot_fill_the_directory(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    OK(mirror_send_records(f, 0, 1, 0));
    struct token_bucket *rolls = &replica_log(leader())->dir->appends.small_rolls;
    OK(mirror_send_placeholder(f, 1, 1 + WIDEST, 0));
    OK(mirror_send_records(f, 1 + WIDEST, 2 + WIDEST, 0));
    token_bucket_take(rolls, rolls->balance + 10);
    assert_int_equal(mirror_send_marker(f, 2 + WIDEST, 2 + 2 * WIDEST, 0), KAFKA_NONE);
    assert_int_equal(mirror_send_marker(f, 2 + 2 * WIDEST, 2 + 3 * WIDEST, 0),
                     KAFKA_THROTTLING_QUOTA_EXCEEDED);
    brokers_run(f->cluster, 2000);
    OK(mirror_send_marker(f, 2 + 2 * WIDEST, 2 + 3 * WIDEST, 0));
}

/* The large gzip batch is validated on a worker thread. */
static void batches_are_stored_whatever_the_topic_allows(UNUSED void **state)
{
    enum { LARGE_BYTES = 400000 };
    start(ONE_BROKER,
          LIST("cleanup.policy=compact", "compression.type=snappy", "max.message.bytes=100",
               "message.timestamp.type=LogAppendTime", "message.timestamp.after.max.ms=0",
               "max.decompressed.message.bytes=10"));
    for (int codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct batch_builder builder;
        LOCAL_BYTES(batch);
        int32_t size = codec == BATCH_GZIP ? LARGE_BYTES : 200;
        struct wire_bytes value = {arena_alloc(&f->arena, (size_t)size), size};
        batch_builder_init(&builder);
        builder.base_offset = 2 * codec;
        builder.codec = (enum batch_codec)codec;
        batch_builder_add(&builder, 5, (struct wire_bytes){NULL, -1}, value, NULL, 0);
        batch_builder_add(&builder, INT64_MAX, (struct wire_bytes){NULL, -1}, value, NULL, 0);
        assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
        batch_builder_free(&builder);
        OK(mirror_send(f, &batch, 0));
        const struct wire_records *stored = &fetch_committed(f, 2 * codec)->records;
        batch_set_leader_epoch(batch.data, replica_leader_epoch(leader()));
        assert_int_equal(stored->size, batch.size);
        assert_memory_equal(stored->data, batch.data, batch.size);
    }
}

static void expect_start_on_all(int64_t offset)
{
    brokers_run(f->cluster, 2000);
    for (int32_t id = 1; id <= f->cluster->count; id++) {
        assert_int_equal(log_start(replica_log(brokers_replica(f->cluster, id, "t"))), offset);
    }
}

static void the_first_append_sets_the_start(UNUSED void **state)
{
    start(THREE_BROKERS, LIST("cleanup.policy=compact"));
    OK(mirror_send_placeholder(f, 0, 5000, 5000));
    expect_start_on_all(5000);
    OK(mirror_send_records(f, 5000, 5002, 5000));
    /* The source's retention has passed the copy's records, which stay. */
    OK(mirror_send_records(f, 5002, 5003, 5002));
    brokers_cycle_power(f->cluster);
    brokers_run(f->cluster, 15000);
    expect_start_on_all(5000);
    EXPECT(mirror_read(f, 5000), "5000-5001 5002-5002");
    assert_int_equal(reported_losses(), 0);
}

static void the_start_may_be_beyond_32_bits(UNUSED void **state)
{
    const int64_t first = 2 * WIDEST + 1000;
    start(THREE_BROKERS, NULL);
    for (int64_t offset = 0; offset < first; offset += WIDEST) {
        OK(mirror_send_placeholder(f, offset, MIN(offset + WIDEST, first), first));
    }
    OK(mirror_send_records(f, first, first + 1, first));
    assert_int_equal(reported_losses(), 0);
    brokers_cycle_power(f->cluster);
    brokers_run(f->cluster, 15000);
    expect_start_on_all(first);
    EXPECT(mirror_read(f, first), "4294968294-4294968294");
}

static void records_wait_for_the_start(UNUSED void **state)
{
    start(THREE_BROKERS, NULL);
    LOCAL_BYTES(placeholder);
    LOCAL_BYTES(records);
    mirror_append_placeholder(&placeholder, 0, 100);
    mirror_add_records(f, &records, 100, 101, BATCH_NONE);
    struct raw_conn *conn = raw_conn_new(brokers_get(f->cluster, brokers_leader(f->cluster, "t")));
    int32_t first = raw_conn_send(conn, WIRE_PRODUCE, 13, mirror_request(f, &placeholder, 100));
    int32_t second = raw_conn_send(conn, WIRE_PRODUCE, 13, mirror_request(f, &records, 100));
    OK(produce_error(raw_conn_receive(conn, WIRE_PRODUCE, 13, first, &f->arena)));
    assert_int_equal(produce_error(raw_conn_receive(conn, WIRE_PRODUCE, 13, second, &f->arena)),
                     KAFKA_NOT_ENOUGH_REPLICAS);
    raw_conn_free(conn);
    OK(mirror_send(f, &records, 100));
    expect_start_on_all(100);
}

/* The missing file is replaced by a few invalid bytes, which prove nothing about its records. */
static void a_lost_segment_does_not_move_the_start(UNUSED void **state)
{
    char path[200];
    start(ONE_BROKER, NULL);
    OK(mirror_send_records(f, 0, 10, 0));
    brokers_run(f->cluster, 6000);
    assert_true(brokers_segment(f->cluster, 1, "t", path, sizeof path));
    brokers_stop(f->cluster, 1);
    sim_disk_remove(brokers_get(f->cluster, 1)->node, path);
    brokers_start(f->cluster, 1);
    assert_true(log_damage_count(replica_log(leader())) > 0);
    assert_false(log_has_only_empty_batches(replica_log(leader())));
}

static void records_that_the_source_has_deleted_are_reported(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    OK(mirror_send_records(f, 0, 10, 0));
    OK(mirror_send_placeholder(f, 10, 15, 10));
    assert_int_equal(mirror_send_placeholder(f, 10, 50, 50), MIRROR_ERROR_WRONG_END);
    assert_int_equal(reported_losses(), 0);
    OK(mirror_send_placeholder(f, 15, 50, 50));
    OK(mirror_send_records(f, 50, 51, 50));
    assert_int_equal(reported_losses(), 1);
    EXPECT(mirror_read(f, 0), "0-9 50-50");
}

static void register_kafka_broker(void)
{
    struct one_broker *node = brokers_get(f->cluster, 1);
    const struct image_broker *own = image_broker(node->broker->image, 1);
    struct broker_registration_request *body = request_new(WIRE_BROKER_REGISTRATION, &f->arena);
    body->broker_id = 9;
    body->cluster_id = wire_str(node->broker->cluster_id);
    *ITEMS_NEW(&f->arena, body->log_dirs, 1) = body->incarnation_id = uuid_from_number(1000);
    *ITEMS_NEW(&f->arena, body->listeners, 1) =
        (__typeof__(*body->listeners.items)){wire_str("PLAINTEXT"), wire_str("10.0.0.9"), 9092, 0};
    ITEMS_RESERVE(&f->arena, body->features, own->feature_count);
    FOR_EACH(feature, own->features, own->feature_count) {
        if (strcmp(feature->name, "barnabas.version") != 0) {
            body->features.items[body->features.count++] = (__typeof__(*body->features.items)){
                wire_str(feature->name), kafka_min_level(feature->min), feature->max};
        }
    }
    struct raw_conn *conn = raw_conn_new_at(node, 9093);
    const struct broker_registration_response *response =
        raw_conn_call(conn, WIRE_BROKER_REGISTRATION, 4, body, &f->arena);
    raw_conn_free(conn);
    OK(response->error_code);
}

static void only_a_new_topic_in_an_upgraded_cluster_is_marked(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    brokers_create_topic(f->cluster, "plain");
    assert_int_equal(alter("plain", MIRROR_TEST_SOURCE), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(alter("absent", MIRROR_TEST_SOURCE), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(alter("t", "other/AAAAAAAAAAAAAAAAAAAABw"), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(create(mirror_topic_request(f, "__share_group_state", NULL)),
                     KAFKA_INVALID_CONFIG);
    assert_int_equal(create(mirror_topic_request(f, "__remote_log_metadata", NULL)),
                     KAFKA_INVALID_CONFIG);
    struct create_topics_request *request = mirror_topic_request(f, "u", NULL);
    request->topics.items->configs.items->value = wire_str("far");
    assert_int_equal(create(request), KAFKA_INVALID_CONFIG);
    register_kafka_broker();
    assert_int_equal(create(mirror_topic_request(f, "u", NULL)), KAFKA_INVALID_CONFIG);
    OK(alter("t", NULL));
}

static void a_promotion_is_final(UNUSED void **state)
{
    start(THREE_BROKERS, NULL);
    OK(mirror_send_records(f, 0, 5, 0));
    OK(commit(3, 0));
    OK(alter("t", MIRROR_TEST_SOURCE));
    assert_int_equal(grow(2, false), MIRROR_ERROR_WRONG_KIND);
    OK(grow(2, true));
    OK(alter("t", NULL));
    assert_int_equal(mirror_send_records(f, 5, 6, 0), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(commit(4, 0), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(commit_for(MIRROR_REPORT_GROUP, -1, 0), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(alter("t", MIRROR_TEST_SOURCE), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(grow(3, true), MIRROR_ERROR_WRONG_KIND);
    OK(grow(3, false));
    assert_int_equal(stable_offset(f), 3);
    OK(produce_plain());
    OK(produce(f, 12, 0, 0));
    OK(end_txn(f, 5, 0, COMMIT));
    EXPECT(txn_state(f), "CompleteCommit");
    EXPECT(mirror_read(f, 0), "0-4 5-5 6-6 m7");
}

/* That request needs only AlterConfigs, and deletes the settings that it does not name. */
static void replacing_all_settings_does_not_promote(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    struct alter_configs_request_resource resource = {.resource_type = IMAGE_RESOURCE_TOPIC,
                                                      .resource_name = wire_str("t")};
    const struct alter_configs_response *response = call(
        "t", WIRE_ALTER_CONFIGS, 2, &(struct alter_configs_request){.resources = {&resource, 1}});
    OK(response->responses.items->error_code);
    brokers_run(f->cluster, 500);
    assert_int_equal(produce_plain(), MIRROR_ERROR_WRONG_KIND);
}

static void an_undeleted_topic_is_still_a_mirror(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    OK(mirror_send_records(f, 0, 5, 0));
    OK(commit(3, 0));
    struct uuid id = mirror_topic_id(f);
    mirror_replace_topic(f, NULL);
    OK(commit(0, NOT_A_MIRROR));
    const struct alter_deleted_topic_response *response =
        call("t", WIRE_ALTER_DELETED_TOPIC, 0,
             &(struct alter_deleted_topic_request){.topic_id = id, .replace = true});
    OK(response->error_code);
    brokers_run(f->cluster, 5000);
    assert_int_equal(produce_plain(), MIRROR_ERROR_WRONG_KIND);
    OK(mirror_send_records(f, 5, 6, 0));
    assert_int_equal(stable_offset(f), 3);
    OK(commit(6, 0));
}

static void own_offsets_are_never_replaced(UNUSED void **state)
{
    start(THREE_BROKERS, NULL);
    OK(commit(1, 0));
    OK(commit_for("other", 1, 0));
    OK(commit(2, NOT_A_MIRROR));
    assert_int_equal(commit(3, 0), MIRROR_ERROR_OWN_OFFSET);
    fail_over(OFFSETS);
    assert_int_equal(commit(3, 0), MIRROR_ERROR_OWN_OFFSET);
    assert_int_equal(stable_offset(f), 2);
    OK(commit_for("other", 2, 0));
    OK(commit_for(MIRROR_REPORT_GROUP, 5, NOT_A_MIRROR));
    OK(commit_for(MIRROR_REPORT_GROUP, -1, 60000));
    mirror_replace_topic(f, NULL);
    OK(commit(4, 0));
}

static void an_open_transaction_protects_its_offset(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    OK(commit(1, 0));
    OK(commit_offset(f, 5, 0, -1, 2));
    assert_int_equal(commit(3, 0), MIRROR_ERROR_OWN_OFFSET);
    OK(end_txn(f, 5, 0, ABORT));
    EXPECT(txn_state(f), "CompleteAbort");
    OK(commit(3, 0));
    OK(commit_offset(f, 5, 1, -1, 4));
    OK(end_txn(f, 5, 1, COMMIT));
    EXPECT(txn_state(f), "CompleteCommit");
    assert_int_equal(commit(5, 0), MIRROR_ERROR_OWN_OFFSET);
}

static void a_running_group_takes_offsets_that_it_lacks(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    struct join_group_request *join = request_new(WIRE_JOIN_GROUP, &f->arena);
    join->group_id = wire_str("g");
    join->session_timeout_ms = join->rebalance_timeout_ms = 30000;
    join->protocol_type = wire_str("consumer");
    ITEMS_NEW(&f->arena, join->protocols, 1)->name = wire_str("range");
    OK(((const struct join_group_response *)call(OFFSETS, WIRE_JOIN_GROUP, 3, join))->error_code);
    assert_int_equal(commit(1, NOT_A_MIRROR), KAFKA_UNKNOWN_MEMBER_ID);
    OK(commit(2, 0));
    assert_int_equal(stable_offset(f), 2);
}

static void an_old_sample_is_refused(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    OK(commit(150, 60000));
    brokers_run(f->cluster, 2000);
    assert_int_equal(commit(100, 3000), MIRROR_ERROR_OLD_SAMPLE);
    assert_int_equal(commit(100, INT64_MAX), MIRROR_ERROR_OLD_SAMPLE);
    assert_int_equal(stable_offset(f), 150);
    OK(commit(120, 1000)); /* The source's group was reset. */
    assert_int_equal(stable_offset(f), 120);
}

/* A denied topic has no partitions in the response. */
static enum kafka_error mirror_start_offset(const char *topic, int64_t offset)
{
    struct alter_share_group_offsets_request_partition partition = {0, offset};
    struct alter_share_group_offsets_request_topic in = {.topic_name = wire_str(topic),
                                                         .mirrored_partitions = {&partition, 1}};
    const struct alter_share_group_offsets_response *response =
        call(OFFSETS, WIRE_ALTER_SHARE_GROUP_OFFSETS, 0,
             &(struct alter_share_group_offsets_request){wire_str("workers"), {&in, 1}});
    OK(response->error_code);
    const struct alter_share_group_offsets_response_topic *out = response->responses.items;
    return out->partitions.count > 0 ? out->partitions.items->error_code
                                     : KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static int64_t start_offset_in(const char *name)
{
    int32_t partition = 0;
    struct describe_share_group_offsets_request_topic topic = {wire_str(name), {&partition, 1}};
    struct describe_share_group_offsets_request_group group = {wire_str("workers"), {&topic, 1}};
    const struct describe_share_group_offsets_response *response =
        call(OFFSETS, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, 0,
             &(struct describe_share_group_offsets_request){{&group, 1}});
    return response->groups.items->topics.items->partitions.items->start_offset;
}

static void send_share_heartbeat(int32_t epoch)
{
    struct share_group_heartbeat_request *body = request_new(WIRE_SHARE_GROUP_HEARTBEAT, &f->arena);
    body->group_id = wire_str("workers");
    body->member_id = wire_str("worker");
    body->member_epoch = epoch;
    *ITEMS_NEW(&f->arena, body->subscribed_topic_names, 1) = wire_str("t");
    const struct share_group_heartbeat_response *response =
        call(OFFSETS, WIRE_SHARE_GROUP_HEARTBEAT, 1, body);
    OK(response->error_code);
}

static void a_start_offset_follows_its_source_until_the_promotion(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    OK(mirror_start_offset("t", -1));
    assert_int_equal(start_offset_in("t"), -1);
    static const int64_t steps[][2] = {{100, 100}, {40, 40}, {-1, 40}, {0, 0}};
    for (size_t i = 0; i < ARRAY_LENGTH(steps); i++) {
        OK(mirror_start_offset("t", steps[i][0]));
        assert_int_equal(start_offset_in("t"), steps[i][1]);
    }
    assert_int_equal(mirror_start_offset("absent", 1), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    OK(alter("t", NULL));
    assert_int_equal(mirror_start_offset("t", 7), MIRROR_ERROR_WRONG_KIND);
    assert_int_equal(start_offset_in("t"), 0);
}

static void a_share_group_with_members_takes_only_start_offsets_that_it_lacks(UNUSED void **state)
{
    start(THREE_BROKERS, NULL);
    OK(create(mirror_topic_request(f, "u", NULL)));
    brokers_run(f->cluster, 1000);
    OK(mirror_start_offset("t", 5));
    send_share_heartbeat(0);
    assert_int_equal(mirror_start_offset("t", 9), MIRROR_ERROR_OWN_OFFSET);
    OK(mirror_start_offset("u", 3));
    send_share_heartbeat(-1);
    fail_over(OFFSETS);
    assert_int_equal(mirror_start_offset("t", 9), MIRROR_ERROR_OWN_OFFSET);
    assert_int_equal(start_offset_in("t"), 5);
    assert_int_equal(start_offset_in("u"), 3);
}

static void allow(int8_t resource_type, const char *name, int8_t operation)
{
    struct create_acls_request_creation acl = {
        resource_type, wire_str(name), ACL_LITERAL, wire_str("User:alice"),
        wire_str("*"), operation,      ACL_ALLOW};
    const struct create_acls_response *response =
        call_leader(f, "t", WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{&acl, 1}});
    OK(response->results.items->error_code);
    brokers_run(f->cluster, 100);
}

static void every_request_of_a_mirror_needs_alter(UNUSED void **state)
{
    start_on(
        three_brokers_new_with(
            1, ONE_BROKER,
            LIST("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                 "super.users=User:ANONYMOUS")),
        NULL);
    allow(ACL_CLUSTER, "kafka-cluster", ACL_CREATE);
    allow(ACL_GROUP, "g", ACL_READ);
    allow(ACL_GROUP, "workers", ACL_READ);
    allow(ACL_TOPIC, "*", ACL_READ);
    allow(ACL_TOPIC, "*", ACL_WRITE);
    allow(ACL_TOPIC, "*", ACL_ALTER_CONFIGS);
    LOCAL_BYTES(batch);
    mirror_add_records(f, &batch, 0, 1, BATCH_NONE);
    OK(commit(0, 0));
    user = "alice";
    const int16_t results[] = {KAFKA_TOPIC_AUTHORIZATION_FAILED, KAFKA_NONE};
    FOR_EACH(expected, results, ARRAY_LENGTH(results)) {
        assert_int_equal(create(mirror_topic_request(f, "u", NULL)), *expected);
        assert_int_equal(produce_error(call("t", WIRE_PRODUCE, 13, mirror_request(f, &batch, 0))),
                         *expected);
        assert_int_equal(commit(1, 0), *expected);
        assert_int_equal(mirror_start_offset("t", 1), *expected);
        assert_int_equal(grow(2, true), *expected);
        assert_int_equal(alter("t", MIRROR_TEST_SOURCE), *expected);
        assert_int_equal(alter("t", NULL), *expected);
        allow(ACL_TOPIC, "*", ACL_ALTER);
    }
}

static void a_share_group_passes_markers_and_placeholders(UNUSED void **state)
{
    start(ONE_BROKER, NULL);
    struct share_fixture *share = share_fixture_new_on(f);
    OK(mirror_send_records(f, 0, 2, 0));
    OK(mirror_send_marker(f, 2, 1000000, 0));
    OK(mirror_send_records(f, 1000000, 1000001, 0));
    OK(mirror_send_placeholder(f, 1000001, 2000000, 0));
    struct share_consumer *consumer = consumer_new(share, "a");
    EXPECT(fetch(consumer), "0-1x1 1000000-1000000x1");
    EXPECT(acknowledge(consumer, "0-1:1 1000000-1000000:1"), "");
    EXPECT(fetch(consumer), "");
    brokers_run(f->cluster, 2000);
    EXPECT(stored_state(share), "0+2000000"); /* Every offset is complete. */
    share_fixture_free(share);
    f = NULL;
}

static void compaction_removes_markers_in_time(UNUSED void **state)
{
    start_on(three_brokers_new_with(
                 1, ONE_BROKER,
                 LIST("log.cleaner.backoff.ms=500", "log.retention.check.interval.ms=500")),
             LIST("cleanup.policy=compact", "segment.ms=1000", "delete.retention.ms=20000",
                  "min.cleanable.dirty.ratio=0"));
    OK(mirror_send_records(f, 0, 1, 0));
    OK(mirror_send_marker(f, 1, 10, 0));
    OK(mirror_send_records(f, 10, 11, 0));
    brokers_run(f->cluster, 25000); /* The source's settings may still be on their way. */
    EXPECT(mirror_read(f, 0), "0-0 m9 10-10");
    brokers_run(f->cluster, 15000);
    EXPECT(mirror_read(f, 0), "m9 10-10");
    OK(mirror_send_marker(f, 11, 20, 0));
    brokers_run(f->cluster, 60000);
    OK(mirror_send_placeholder(f, 20, 25, 0)); /* This causes another pass. */
    brokers_run(f->cluster, 40000);
    EXPECT(mirror_read(f, 0), "10-10 -");
    OK(mirror_send_records(f, 25, 26, 0));
}

static void retention_deletes_placeholders_and_keeps_the_end(UNUSED void **state)
{
    start_on(three_brokers_new_with(1, ONE_BROKER, LIST("log.retention.check.interval.ms=500")),
             LIST("retention.ms=20000", "segment.ms=1000"));
    OK(mirror_send_records(f, 0, 1, 0));
    brokers_run(f->cluster, 3000);
    OK(mirror_send_placeholder(f, 1, 50, 0));
    brokers_run(f->cluster, 3000);
    EXPECT(mirror_read(f, 0), "0-0 -");
    brokers_run(f->cluster, 60000);
    assert_int_equal(list_committed(f, EARLIEST), 50);
    OK(mirror_send_records(f, 50, 51, 0));
    assert_int_equal(list_committed(f, 0), 50);
}

static void a_tiered_topic_is_read_across_its_gaps(UNUSED void **state)
{
    start_on(tiered_brokers_new(1, ONE_BROKER, NULL),
             LIST("remote.storage.enable=true", "local.retention.bytes=1",
                  "internal.segment.bytes=1000"));
    OK(mirror_send_placeholder(f, 0, 100, 100));
    OK(mirror_send_records(f, 100, 107, 100));
    OK(mirror_send_placeholder(f, 107, 200, 100));
    OK(mirror_send_records(f, 200, 207, 100));
    OK(mirror_send_marker(f, 207, 300, 100));
    OK(mirror_send_records(f, 300, 307, 100));
    tiered_await_local_start(f->cluster, 1, "t", 300);
    assert_int_equal(list_committed(f, EARLIEST), 100);
    assert_int_equal(list_committed(f, 0), 100);
    EXPECT(mirror_read(f, 100), "100-106 - 200-206 m299 300-306");
    EXPECT(mirror_read(f, 250), "m299 300-306");
}

#define MIRROR_TEST(name) cmocka_unit_test_teardown(name, stop)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        MIRROR_TEST(an_append_must_begin_at_the_end),
        MIRROR_TEST(other_writers_are_refused_and_leave_no_marker),
        MIRROR_TEST(malformed_batches_are_refused),
        MIRROR_TEST(malformed_requests_are_refused),
        MIRROR_TEST(the_batches_of_a_request_are_limited),
        MIRROR_TEST(wide_placeholders_cannot_fill_the_directory),
        MIRROR_TEST(batches_are_stored_whatever_the_topic_allows),
        MIRROR_TEST(the_first_append_sets_the_start),
        MIRROR_TEST(the_start_may_be_beyond_32_bits),
        MIRROR_TEST(records_wait_for_the_start),
        MIRROR_TEST(a_lost_segment_does_not_move_the_start),
        MIRROR_TEST(records_that_the_source_has_deleted_are_reported),
        MIRROR_TEST(only_a_new_topic_in_an_upgraded_cluster_is_marked),
        MIRROR_TEST(a_promotion_is_final),
        MIRROR_TEST(replacing_all_settings_does_not_promote),
        MIRROR_TEST(an_undeleted_topic_is_still_a_mirror),
        MIRROR_TEST(own_offsets_are_never_replaced),
        MIRROR_TEST(an_open_transaction_protects_its_offset),
        MIRROR_TEST(a_running_group_takes_offsets_that_it_lacks),
        MIRROR_TEST(an_old_sample_is_refused),
        MIRROR_TEST(a_start_offset_follows_its_source_until_the_promotion),
        MIRROR_TEST(a_share_group_with_members_takes_only_start_offsets_that_it_lacks),
        MIRROR_TEST(every_request_of_a_mirror_needs_alter),
        MIRROR_TEST(a_share_group_passes_markers_and_placeholders),
        MIRROR_TEST(compaction_removes_markers_in_time),
        MIRROR_TEST(retention_deletes_placeholders_and_keeps_the_end),
        MIRROR_TEST(a_tiered_topic_is_read_across_its_gaps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
