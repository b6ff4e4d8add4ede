/* Tests an unclean election after the last in-sync replica dies. The partition stays offline until
 * an operator requests the election, and consumers then detect the truncation (KIP-320). Brokers 1
 * and 2 host topic "u"; broker 3 keeps the quorum available. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_for_leader_epoch.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { COMMON = 3, LOST = 2 };
static const int64_t old_end = COMMON + LOST; /* Position of a consumer that read every record. */

static void create_topic(struct three_brokers *t)
{
    static int32_t both[] = {1, 2};
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 1));
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("u");
    r->topics.items[0].num_partitions = -1;
    r->topics.items[0].replication_factor = -1;
    r->topics.items[0].assignments.count = 1;
    r->topics.items[0].assignments.items =
        arena_array(&arena, 1, sizeof *r->topics.items[0].assignments.items);
    r->topics.items[0].assignments.items[0].broker_ids.items = both;
    r->topics.items[0].assignments.items[0].broker_ids.count = 2;
    const struct create_topics_response *out = raw_conn_call(c, WIRE_CREATE_TOPICS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    raw_conn_free(c);
    arena_free(&arena);
    brokers_run(t, 1000);
}

/* Fetches from broker 2 as a consumer and returns the partition's response. */
static struct fetch_response_partition fetch(struct three_brokers *t, int64_t offset,
                                             int32_t current_epoch, int32_t last_epoch)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 2));
    struct fetch_request *r = new_fetch_request(&arena, offset, 100, 1);
    r->topics.items[0].topic = wire_str("u");
    r->topics.items[0].partitions.items[0].current_leader_epoch = current_epoch;
    r->topics.items[0].partitions.items[0].last_fetched_epoch = last_epoch;
    const struct fetch_response *out = raw_conn_call(c, WIRE_FETCH, 12, r, &arena);
    struct fetch_response_partition part = out->responses.items[0].partitions.items[0];
    raw_conn_free(c);
    arena_free(&arena);
    return part;
}

/* Returns the leader epoch that ListOffsets reports for the earliest offset (KIP-320). */
static int32_t epoch_of_first(struct three_brokers *t)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 2));
    struct list_offsets_request *r = request_new(WIRE_LIST_OFFSETS, &arena);
    r->replica_id = -1;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("u");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].current_leader_epoch = -1;
    r->topics.items[0].partitions.items[0].timestamp = -2;
    const struct list_offsets_response *out = raw_conn_call(c, WIRE_LIST_OFFSETS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].offset, 0);
    int32_t epoch = out->topics.items[0].partitions.items[0].leader_epoch;
    raw_conn_free(c);
    arena_free(&arena);
    return epoch;
}

/* Returns the end offset of `epoch` from OffsetForLeaderEpoch, expecting `error`. `current` is the
 * client's current leader epoch. */
static int64_t end_of_epoch(struct three_brokers *t, int32_t current, int32_t epoch, int16_t error)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 2));
    struct offset_for_leader_epoch_request *r = request_new(WIRE_OFFSET_FOR_LEADER_EPOCH, &arena);
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].topic = wire_str("u");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].current_leader_epoch = current;
    r->topics.items[0].partitions.items[0].leader_epoch = epoch;
    const struct offset_for_leader_epoch_response *out =
        raw_conn_call(c, WIRE_OFFSET_FOR_LEADER_EPOCH, 4, r, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].error_code, error);
    int64_t end = out->topics.items[0].partitions.items[0].end_offset;
    raw_conn_free(c);
    arena_free(&arena);
    return end;
}

static void delete_below(struct three_brokers *t, int64_t offset)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, 2));
    struct delete_records_request *r = request_new(WIRE_DELETE_RECORDS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("u");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].offset = offset;
    const struct delete_records_response *out = raw_conn_call(c, WIRE_DELETE_RECORDS, 2, r, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
    raw_conn_free(c);
    arena_free(&arena);
}

static void count_discarded(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct batch batch;
    for (size_t at = 0; strstr(path, ".discarded") != NULL && at < size; at += batch.size) {
        assert_int_equal(batch_parse(data + at, size - at, &batch, NULL), ERR_NONE);
        assert_true(batch.base_offset >= COMMON);
        *(int *)ctx += batch.records_count;
    }
}

static void lose_last_in_sync(int64_t idle_ms)
{
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    create_topic(t);
    brokers_produce(t, "u", COMMON);
    brokers_kill(t, 2);
    brokers_await_isr(t, 3, "u", 1);
    brokers_produce(t, "u", LOST);
    brokers_run(t, idle_ms);
    int32_t epoch = brokers_partition(t, 3, "u")->leader_epoch;
    brokers_kill(t, 1);
    brokers_start(t, 2);
    brokers_await_leader(t, 2, "u", false);
    /* Even after 20 s, the out-of-sync replica must not have been elected. */
    brokers_run(t, 20000);
    assert_int_equal(brokers_partition(t, 2, "u")->leader, -1);
    assert_int_equal(brokers_produce_at(t, 2, "u"), KAFKA_NOT_LEADER_OR_FOLLOWER);

    assert_int_equal(brokers_elect_unclean(t, 3, "u"), KAFKA_NONE);
    brokers_await_leader(t, 2, "u", true);
    assert_int_equal(brokers_leader(t, "u"), 2);
    int32_t now = brokers_partition(t, 2, "u")->leader_epoch;
    assert_true(now > epoch);
    assert_int_equal(fetch(t, old_end, epoch, epoch).error_code, KAFKA_FENCED_LEADER_EPOCH);
    struct fetch_response_partition part = fetch(t, old_end, now, epoch);
    assert_int_equal(part.error_code, KAFKA_NONE);
    assert_int_equal(part.diverging_epoch.end_offset, COMMON);
    assert_int_equal(part.records.size, 0);
    assert_int_equal(fetch(t, old_end, now, -1).error_code, KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(end_of_epoch(t, -1, epoch, KAFKA_NONE), COMMON);
    assert_int_equal(end_of_epoch(t, epoch, epoch, KAFKA_FENCED_LEADER_EPOCH), -1);
    assert_int_equal(end_of_epoch(t, now + 1, epoch, KAFKA_UNKNOWN_LEADER_EPOCH), -1);
    assert_true(epoch_of_first(t) < now);

    /* The divergence is still detected after the new log has grown past the consumer's position. */
    brokers_produce(t, "u", LOST + 1);
    part = fetch(t, old_end, now, epoch);
    assert_int_equal(part.diverging_epoch.end_offset, COMMON);
    assert_int_equal(part.records.size, 0);

    /* A fetch below the log start offset must get OFFSET_OUT_OF_RANGE, even if its last fetched
     * epoch also diverges from the leader's log. */
    delete_below(t, COMMON - 1);
    assert_true(now > epoch + 1);
    assert_int_equal(fetch(t, COMMON - 2, now, epoch + 1).error_code, KAFKA_OFFSET_OUT_OF_RANGE);

    /* The old leader sets aside the lost records when it rejoins. */
    brokers_start(t, 1);
    brokers_await_isr(t, 2, "u", 2);
    const struct log *log = replica_log(brokers_replica(t, 1, "u"));
    assert_int_equal(log_end(log), COMMON + LOST + 1);
    assert_int_equal(log_epoch_at(log, COMMON), now);
    int discarded = 0;
    sim_disk_walk(brokers_get(t, 1)->node, "/data", count_discarded, &discarded);
    assert_int_equal(discarded, LOST);
    three_brokers_free(t);
}

/* After an unclean election while the longest log is offline, that log's extra records are set
 * aside. */
static void test_last_in_sync_dies(void **state)
{
    (void)state;
    lose_last_in_sync(0);
    /* After an offset checkpoint, the old leader must truncate below the high watermark that it
     * recovers.
     */
    lose_last_in_sync(70000);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_last_in_sync_dies)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
