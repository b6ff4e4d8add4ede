/* Reads and lookups in remote storage. Where a test names Kafka, the expected responses are those
 * observed on Apache Kafka 4.4.0 with its LocalTieredStorage. */
#include "broker/metrics/counters.h"
#include "broker/server/server_internal.h"
#include "broker/tier/reader/reader_internal.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "tests/broker/share_consumer_fixture.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/txn_batches.h"

enum { PARTITIONS_MAX = 48, LARGE_BATCH_BYTES = 20000, LARGE_SEGMENT_BATCHES = 10 };

struct fixture {
    struct three_brokers *cluster;
    struct raw_conn *conn;
    struct arena arena;
};

/* The position of a consumer in the first `count` partitions of "t". */
struct consumer {
    struct raw_conn *conn;
    int32_t first;
    int32_t count;
    int64_t offsets[PARTITIONS_MAX];
};

static void create_topic(struct fixture *f, const char *name, int32_t partitions,
                         const char *segment_bytes)
{
    struct create_topics_request_config configs[] = {
        {wire_str("internal.segment.bytes"), wire_str(segment_bytes)},
        {wire_str("retention.ms"), wire_str("-1")},
        {wire_str("local.retention.bytes"), wire_str("1")},
        {wire_str("remote.storage.enable"), wire_str("true")}};
    struct create_topics_request_topic topic = {.name = wire_str(name),
                                                .num_partitions = partitions,
                                                .replication_factor = 1,
                                                .configs = {configs, segment_bytes ? 4 : 0}};
    struct create_topics_request request = {.topics = {&topic, 1}, .timeout_ms = 5000};
    const struct create_topics_response *out =
        raw_conn_call(f->conn, WIRE_CREATE_TOPICS, 7, &request, &f->arena);
    assert_int_equal(out->topics.items->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 500);
}

static struct fixture *fixture_new(int32_t partitions, const char *segment_bytes,
                                   const char *setting)
{
    struct fixture *f = mem_zalloc(sizeof *f);
    f->cluster = tiered_brokers_new(1, ONE_BROKER, (const char *[]){setting, NULL});
    f->conn = raw_conn_new(brokers_get(f->cluster, 1));
    create_topic(f, "t", partitions, segment_bytes);
    return f;
}

static void fixture_free(struct fixture *f)
{
    raw_conn_free(f->conn);
    three_brokers_free(f->cluster);
    arena_free(&f->arena);
    mem_free(f);
}

static int64_t now_ms(const struct fixture *f)
{
    return env_now_ms(sim_node_env(f->cluster->client));
}

static struct log *log_of(struct fixture *f, int32_t partition)
{
    return replica_log(replicas_find(brokers_get(f->cluster, 1)->broker->replicas,
                                     replica_topic_id(brokers_replica(f->cluster, 1, "t")),
                                     partition));
}

static struct remote_reader *reader_of(struct fixture *f)
{
    return tier_reads(brokers_get(f->cluster, 1)->broker->tier)->reader;
}

static struct remote_reader_statistics statistics(struct fixture *f)
{
    return remote_reader_statistics(reader_of(f));
}

/* Appends a batch of one record. */
static void append_at(struct fixture *f, int32_t partition, int64_t timestamp, int32_t value_bytes)
{
    struct log *log = log_of(f, partition);
    uint8_t *value = mem_zalloc((size_t)value_bytes);
    struct batch_builder builder;
    struct bytes bytes = bytes_for_buf(0);
    struct log_append_result result;
    batch_builder_init(&builder);
    batch_builder_add(&builder, timestamp, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){value, value_bytes}, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_from_bytes(&bytes);
    log_append_as_leader(log, buf, 0, buf->size, log_last_epoch(log), &result);
    assert_int_equal(result.error, KAFKA_NONE);
    buf_unref(buf);
    batch_builder_free(&builder);
    mem_free(value);
}

/* Appends batches of one record, whose timestamp is ten times its offset. */
static void append(struct fixture *f, int32_t partition, int count, int32_t value_bytes)
{
    for (int i = 0; i < count; i++) {
        append_at(f, partition, 10 * log_assigned_end(log_of(f, partition)), value_bytes);
    }
    brokers_run(f->cluster, 20);
}

static void await_local_start(struct fixture *f, int32_t partition, int64_t offset)
{
    for (int i = 0; log_local_start(log_of(f, partition)) < offset; i++) {
        assert_true(i < 600);
        brokers_run(f->cluster, 100);
    }
}

/* Fills each partition with one remote segment of 200 KB, and one local record. */
static struct fixture *fixture_with_large_segments(int32_t partitions, const char *setting)
{
    struct fixture *f = fixture_new(partitions, "201000", setting);
    for (int32_t i = 0; i < partitions; i++) {
        append(f, i, LARGE_SEGMENT_BATCHES + 1, LARGE_BATCH_BYTES);
    }
    for (int32_t i = 0; i < partitions; i++) {
        await_local_start(f, i, LARGE_SEGMENT_BATCHES);
    }
    return f;
}

/* Offsets 0 to 11 are remote, in three segments, and offsets 12 and 13 are local. */
static struct fixture *fixture_with_small_segments(void)
{
    struct fixture *f = fixture_new(2, "1000", NULL);
    append(f, 0, 14, 150);
    await_local_start(f, 0, 12);
    return f;
}

/* Checks the batches of a response, and returns the offset after them. */
static int64_t end_of(const struct fetch_response_partition *part, int64_t offset)
{
    struct batch batch;
    for (size_t at = 0; at < (size_t)part->records.size; at += batch.size) {
        const uint8_t *data = part->records.data + at;
        assert_int_equal(batch_parse(data, (size_t)part->records.size - at, &batch, NULL), 0);
        assert_true(batch_crc_ok(data, &batch));
        assert_int_equal(batch.base_offset, offset++);
    }
    return offset;
}

static const struct fetch_response_partition *call_fetch(struct fixture *f,
                                                         const struct fetch_request *request)
{
    const struct fetch_response *out = raw_conn_call(f->conn, WIRE_FETCH, 12, request, &f->arena);
    return out->responses.items->partitions.items;
}

/* Returns the offset after the fetched records, or a negated error code. */
static int64_t fetch_at(struct fixture *f, int64_t offset)
{
    const struct fetch_response_partition *part =
        call_fetch(f, new_fetch_request(&f->arena, offset, 0, 1));
    return part->error_code != KAFKA_NONE ? -part->error_code : end_of(part, offset);
}

/* Sends one Fetch request, and returns the number of records. */
static int64_t poll_once(struct consumer *c)
{
    struct arena arena = {0};
    struct fetch_request *request = new_fetch_request(&arena, 0, 500, 1);
    struct fetch_request_partition partitions[PARTITIONS_MAX];
    for (int32_t i = 0; i < c->count; i++) {
        partitions[i] = *request->topics.items->partitions.items;
        partitions[i].partition = c->first + i;
        partitions[i].fetch_offset = c->offsets[c->first + i];
    }
    request->topics.items->partitions.items = partitions;
    request->topics.items->partitions.count = c->count;
    const struct fetch_response *out = raw_conn_call(c->conn, WIRE_FETCH, 12, request, &arena);
    int64_t records = 0;
    for (int32_t i = 0; i < c->count; i++) {
        const struct fetch_response_partition *part = &out->responses.items->partitions.items[i];
        int64_t *offset = &c->offsets[c->first + i];
        assert_int_equal(part->error_code, KAFKA_NONE);
        records += end_of(part, *offset) - *offset;
        *offset = end_of(part, *offset);
    }
    arena_free(&arena);
    return records;
}

/* A request that counts toward min_bytes must leave the download to the pass that responds. */
static void test_a_wait_for_min_bytes_downloads_once(void **state UNUSED)
{
    struct fixture *f = fixture_with_small_segments();
    for (int64_t offset = 0; offset < 12; offset += 4) {
        int64_t start_ms = now_ms(f);
        struct fetch_request *request = new_fetch_request(&f->arena, offset, 5000, 100000);
        assert_int_equal(end_of(call_fetch(f, request), offset), offset + 4);
        assert_in_range(now_ms(f) - start_ms, 0, 400);
    }
    assert_in_range(statistics(f).misses, 1, 3);
    fixture_free(f);
}

/* The remote reader returns an error once. Another partition has too few records to end the wait.
 */
static void test_a_wait_for_min_bytes_reports_a_remote_error(void **state UNUSED)
{
    struct fixture *f = fixture_with_small_segments();
    append(f, 1, 1, 10);
    tiered_set_outage(f->cluster, true);
    struct fetch_request *request = new_fetch_request(&f->arena, 0, 500, 100000);
    struct fetch_request_partition both[] = {*request->topics.items->partitions.items,
                                             *request->topics.items->partitions.items};
    both[1].partition = 1;
    request->topics.items->partitions.items = both;
    request->topics.items->partitions.count = 2;
    int64_t start_ms = now_ms(f);
    for (int i = 1; call_fetch(f, request)->error_code == KAFKA_NONE; i++) {
        assert_in_range(i, 1, 100);
        assert_true(now_ms(f) - start_ms >= 499 * i); /* Only the error may end a wait early. */
    }
    fixture_free(f);
}

/* Returns the offset, or -100 minus an error code. */
static int64_t list_offset(struct fixture *f, int32_t partition, int64_t timestamp)
{
    struct list_offsets_request_partition requested = {
        .partition_index = partition, .current_leader_epoch = -1, .timestamp = timestamp};
    struct list_offsets_request_topic topic = {wire_str("t"), {&requested, 1}};
    struct list_offsets_request request = {
        .replica_id = -1, .topics = {&topic, 1}, .timeout_ms = 3000};
    const struct list_offsets_response *out =
        raw_conn_call(f->conn, WIRE_LIST_OFFSETS, 11, &request, &f->arena);
    const struct list_offsets_response_partition *found = out->topics.items->partitions.items;
    assert_int_equal(found->leader_epoch, found->offset >= 0 ? 0 : -1);
    return found->error_code != KAFKA_NONE ? -100 - found->error_code : found->offset;
}

static const char *boundaries(struct fixture *f, int32_t partition)
{
    const char *text = "";
    for (const int *time = (const int[]){-2, -4, -5, -6, 0}; *time != 0; time++) {
        text =
            arena_printf(&f->arena, "%s%lld ", text, (long long)list_offset(f, partition, *time));
    }
    return text;
}

static void set_get_fault(struct fixture *f, struct sim_store_fault fault)
{
    fault.op_mask = 1U << SIM_STORE_GET;
    sim_store_set_fault(f->cluster->sim, fault);
}

static void test_responses_match_kafka(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    EXPECT(boundaries(f, 0), "0 12 11 12 ");
    EXPECT(boundaries(f, 1), "0 0 -1 -1 ");
    append(f, 1, 2, 150);
    brokers_run(f->cluster, 200); /* The high watermark may wait for a slow write. */
    EXPECT(boundaries(f, 1), "0 0 -1 0 ");
    for (int64_t offset = 0; offset < 14; offset++) {
        assert_int_equal(list_offset(f, 0, offset > 0 ? 10 * offset - 9 : 0), offset);
        assert_int_equal(fetch_at(f, offset), offset < 12 ? offset / 4 * 4 + 4 : 14);
    }
    assert_int_equal(list_offset(f, 0, 131), -1);
    struct fetch_request *request = new_fetch_request(&f->arena, 5, 20000, 1 << 20);
    request->topics.items->partitions.items->partition_max_bytes = 1;
    int64_t start_ms = now_ms(f);
    assert_int_equal(end_of(call_fetch(f, request), 5), 6);
    assert_true(now_ms(f) - start_ms < 500);
    int64_t offset = 6;
    assert_int_equal(replica_delete_records(brokers_replica(f->cluster, 1, "t"), &offset), 0);
    assert_int_equal(fetch_at(f, 5), -KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(list_offset(f, 0, 0), 6);
    fixture_free(f);
}

static void test_hung_store_delays_nothing_local(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    struct consumer c = {f->conn, 0, 2, {0}};
    set_get_fault(f, (struct sim_store_fault){.hangs = true});
    append(f, 1, 1, 10);
    int64_t start_ms = now_ms(f);
    assert_int_equal(poll_once(&c), 1);
    assert_int_equal(list_offset(f, 0, 125), 13);
    assert_true(now_ms(f) - start_ms < 200);
    start_ms = now_ms(f);
    assert_int_equal(end_of(call_fetch(f, new_fetch_request(&f->arena, 0, 20000, 1)), 0), 0);
    assert_in_range(now_ms(f) - start_ms, 499, 600);
    assert_int_equal(list_offset(f, 0, 45), -100 - KAFKA_REQUEST_TIMED_OUT);
    brokers_stop(f->cluster, 1);
    fixture_free(f);
}

/* Each request uses a new connection, and ends before the download. */
static void test_download_outlasts_its_request(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    set_get_fault(f, (struct sim_store_fault){.delay_max_us = 20000000});
    int requests = 1;
    for (; fetch_at(f, 1) == 1; requests++) {
        assert_true(requests < 100);
        raw_conn_free(f->conn);
        f->conn = raw_conn_new(brokers_get(f->cluster, 1));
    }
    assert_true(requests > 2);
    fixture_free(f); /* A crash, with downloads in progress. */
}

static void restart_with(struct fixture *f, const char *setting)
{
    struct one_broker *b = brokers_get(f->cluster, 1);
    raw_conn_free(f->conn);
    brokers_stop(f->cluster, 1);
    assert_int_equal(broker_settings_set(b->settings, setting, NULL), ERR_NONE);
    brokers_start(f->cluster, 1);
    brokers_run(f->cluster, 3000);
    f->conn = raw_conn_new(b);
}

static void test_broker_without_tiered_storage(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    append(f, 1, 2, 150);
    restart_with(f, "remote.log.storage.system.enable=false");
    assert_int_equal(fetch_at(f, 4), -KAFKA_UNKNOWN_SERVER_ERROR);
    assert_int_equal(list_offset(f, 0, 50), -100 - KAFKA_UNKNOWN_SERVER_ERROR);
    assert_int_equal(fetch_at(f, 12), 14);
    append(f, 0, 8, 150);
    brokers_run(f->cluster, 3000);
    assert_int_equal(list_offset(f, 1, 10), 1);
    EXPECT(boundaries(f, 0), "0 12 -1 -1 ");
    restart_with(f, "remote.log.storage.system.enable=true");
    await_local_start(f, 0, 16);
    assert_int_equal(fetch_at(f, 4), 8);
    assert_int_equal(fetch_at(f, 12), 16);
    fixture_free(f);
}

static void test_damaged_and_missing_objects(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    struct sim *sim = f->cluster->sim;
    struct bytes *segment = sim_store_peek(sim, tiered_find_object(f->cluster, "00000-", ".log"));
    size_t at = segment->size / 4 + 100;
    segment->data[at] ^= 1;
    assert_int_equal(fetch_at(f, 0), 1);
    assert_int_equal(fetch_at(f, 1), -KAFKA_CORRUPT_MESSAGE);
    assert_int_equal(fetch_at(f, 1), 1); /* The next attempt is delayed. */
    assert_int_equal(list_offset(f, 0, 10), -100 - KAFKA_UNKNOWN_SERVER_ERROR);
    sim_store_peek(sim, tiered_find_object(f->cluster, "00000-", ".log"))->data[at] ^= 1;
    brokers_run(f->cluster, 1000);
    assert_int_equal(fetch_at(f, 1), 4);
    sim_store_remove(sim, tiered_find_object(f->cluster, "00004-", ".indexes"));
    assert_int_equal(fetch_at(f, 6), 8);
    fixture_free(f);

    f = fixture_with_small_segments(); /* Kafka has the same error for a missing object. */
    sim_store_remove(f->cluster->sim, tiered_find_object(f->cluster, "00004-", ".log"));
    assert_int_equal(fetch_at(f, 0), 4);
    assert_int_equal(fetch_at(f, 4), -KAFKA_UNKNOWN_SERVER_ERROR);
    assert_int_equal(list_offset(f, 0, 50), -100 - KAFKA_UNKNOWN_SERVER_ERROR);
    assert_int_equal(fetch_at(f, 8), 12);
    fixture_free(f);
}

static const char *aborted_at(struct fixture *f, int64_t offset)
{
    struct fetch_request *request = new_fetch_request(&f->arena, offset, 0, 1);
    request->isolation_level = 1;
    const struct fetch_response_partition *part = call_fetch(f, request);
    const char *text = "";
    assert_true(end_of(part, offset) > offset);
    for (int32_t i = 0; i < part->aborted_transactions.count; i++) {
        text = arena_printf(&f->arena, "%s%lld@%lld ", text,
                            (long long)part->aborted_transactions.items[i].producer_id,
                            (long long)part->aborted_transactions.items[i].first_offset);
    }
    return text;
}

/* As in Kafka, the marker may be in the same segment, a later remote one, or the local log. */
static void on_written(struct remote_request *request, enum err error, const char *why)
{
    (void)request;
    assert_string_equal(error == ERR_NONE ? "" : why, "");
}

static void test_lookup_uses_another_copy_if_one_is_missing(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    struct remote_log *remote = replica_tiered(brokers_replica(f->cluster, 1, "t"))->remote;
    /* This copy has no objects. It starts earlier than the second segment, so it is tried first. */
    struct remote_segment *copy = remote_segment_clone(remote->segments[0]);
    struct remote_request request = {.done = on_written};
    copy->id = uuid_from_number(7);
    copy->end_offset = remote->segments[1]->end_offset;
    copy->max_timestamp_ms = remote->segments[1]->max_timestamp_ms;
    remote_log_write(remote, copy, REMOTE_COPY_STARTED, &request);
    brokers_run(f->cluster, 500);
    remote_log_write(remote, copy, REMOTE_COPY_FINISHED, &request);
    brokers_run(f->cluster, 500);
    assert_int_equal(list_offset(f, 0, 45), 5);
    assert_int_equal(list_offset(f, 0, 15), 2);
    mem_free(copy);
    fixture_free(f);
}

static void test_aborted_transactions(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1, "1000", NULL);
    for (int64_t producer = 1; producer <= 4; producer++) {
        assert_int_equal(txn_append(log_of(f, 0), producer, TXN_DATA, 1), ERR_NONE);
    }
    assert_int_equal(txn_append(log_of(f, 0), 1, TXN_ABORT, 1), ERR_NONE);
    append(f, 0, 8, 150);
    assert_int_equal(txn_append(log_of(f, 0), 2, TXN_ABORT, 1), ERR_NONE);
    append(f, 0, 1, 900);
    assert_int_equal(txn_append(log_of(f, 0), 3, TXN_COMMIT, 1), ERR_NONE);
    assert_int_equal(txn_append(log_of(f, 0), 4, TXN_ABORT, 1), ERR_NONE);
    await_local_start(f, 0, 15);
    assert_int_equal(log_local_start(log_of(f, 0)), 15);
    EXPECT(aborted_at(f, 0), "1@0 2@1 4@3 ");
    EXPECT(aborted_at(f, 3), "1@0 2@1 4@3 ");
    EXPECT(aborted_at(f, 13), "2@1 4@3 ");
    fixture_free(f);
}

static void test_aborted_transactions_are_bounded_per_principal(void **state)
{
    (void)state;
    enum { ALLOWED = 4 };
    struct fixture *f = fixture_new(ALLOWED + 1, "1000", NULL);
    struct raw_conn *conns[ALLOWED + 1];
    for (int32_t i = 0; i <= ALLOWED; i++) {
        assert_int_equal(txn_append(log_of(f, i), 1, TXN_DATA, 1), ERR_NONE);
        assert_int_equal(txn_append(log_of(f, i), 1, TXN_ABORT, 1), ERR_NONE);
        append(f, i, 1, 900);
        await_local_start(f, i, 2);
        conns[i] = raw_conn_new(brokers_get(f->cluster, 1));
    }
    reader_of(f)->aborted_bytes += INT32_MAX; /* The cache is beyond its limit. */
    struct fetch_request *request = new_fetch_request(&f->arena, 0, 0, 1);
    struct fetch_request_partition *partition = request->topics.items->partitions.items;
    request->isolation_level = 1;
    partition->partition_max_bytes = 1;
    for (int32_t i = 0; i <= ALLOWED; i++) {
        partition->partition = i;
        const struct fetch_response *out =
            raw_conn_call(conns[i], WIRE_FETCH, 12, request, &f->arena);
        assert_int_equal(end_of(out->responses.items->partitions.items, 0), i < ALLOWED);
    }
    brokers_run(f->cluster, 11000); /* The other streams become idle. */
    assert_int_equal(end_of(call_fetch(f, request), 0), 1);
    for (int32_t i = 0; i <= ALLOWED; i++) {
        raw_conn_free(conns[i]);
    }
    fixture_free(f);
}

static void test_more_partitions_than_the_cache_holds(void **state)
{
    (void)state;
    enum { CACHE_BYTES = 512 << 10, COUNT = PARTITIONS_MAX - 1 };
    struct fixture *f =
        fixture_with_large_segments(PARTITIONS_MAX, "remote.log.reader.cache.bytes=524288");
    struct consumer large = {f->conn, 0, COUNT, {0}};
    int64_t records = 0;
    while (records < 2 * COUNT * 3) {
        records += poll_once(&large);
        brokers_run(f->cluster, 6000); /* A slow consumer keeps its blocks. */
        assert_in_range(statistics(f).cache_bytes, CACHE_BYTES / 2, CACHE_BYTES + (80 << 10));
    }
    for (int32_t i = 0; i < COUNT; i++) {
        assert_true(large.offsets[i] > 0);
    }
    assert_int_equal(statistics(f).wasted_bytes, 0);
    records += poll_once(&large);
    brokers_run(f->cluster, 500);
    struct consumer small = {raw_conn_new(brokers_get(f->cluster, 1)), COUNT, 1, {0}};
    while (small.offsets[COUNT] <= LARGE_SEGMENT_BATCHES) {
        assert_true(poll_once(&small) > 0);
    }
    while (records < COUNT * (LARGE_SEGMENT_BATCHES + 1)) {
        int64_t more = poll_once(&large);
        assert_true(more > 0);
        records += more;
    }
    const int64_t *totals = sim_node_env(brokers_get(f->cluster, 1)->node)->counters->totals;
    assert_true(totals[METRIC_REMOTE_FETCH_BYTES] < PARTITIONS_MAX * 201000 * 11 / 10);
    raw_conn_free(small.conn);
    fixture_free(f);
}

/* Each earlier client leaves as many unread blocks as it can get. */
static void test_new_clients_get_their_share(void **state)
{
    (void)state;
    enum { CLIENTS = 3, COUNT = 8 };
    struct fixture *f =
        fixture_with_large_segments(CLIENTS * COUNT, "remote.log.reader.cache.bytes=524288");
    struct consumer consumers[CLIENTS];
    for (int i = 0; i < CLIENTS; i++) {
        consumers[i] =
            (struct consumer){raw_conn_new(brokers_get(f->cluster, 1)), i * COUNT, COUNT, {0}};
        assert_true(poll_once(&consumers[i]) > 0);
        assert_true(poll_once(&consumers[i]) > 0);
        brokers_run(f->cluster, 500);
    }
    for (int i = 0; i < CLIENTS; i++) {
        raw_conn_free(consumers[i].conn);
    }
    fixture_free(f);
}

/* The cache holds four blocks, so unrequested read-ahead must not fill it. */
static void test_more_clients_than_the_cache_holds(void **state)
{
    (void)state;
    enum { CLIENTS = 24 };
    struct fixture *f =
        fixture_with_large_segments(CLIENTS, "remote.log.reader.cache.bytes=262144");
    struct consumer consumers[CLIENTS];
    int empty_polls = 0;
    for (int i = 0; i < CLIENTS; i++) {
        consumers[i] = (struct consumer){raw_conn_new(brokers_get(f->cluster, 1)), i, 1, {0}};
    }
    for (int i = 0; i < 2 * CLIENTS; i++) {
        while (poll_once(&consumers[i % CLIENTS]) == 0 && empty_polls < 1000) {
            empty_polls++;
        }
    }
    assert_in_range(empty_polls, 0, 12); /* The first clients had room to read ahead. */
    for (int i = 0; i < CLIENTS; i++) {
        raw_conn_free(consumers[i].conn);
    }
    fixture_free(f);
}

static void test_paused_partitions_give_up_their_memory(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_large_segments(12, "remote.log.reader.cache.bytes=262144");
    struct consumer c = {f->conn, 0, 11, {0}};
    (void)poll_once(&c);
    brokers_run(f->cluster, 500);
    c.first = 11;
    c.count = 1;
    int64_t start_ms = now_ms(f);
    while (c.offsets[11] < LARGE_SEGMENT_BATCHES) {
        (void)poll_once(&c);
        assert_true(now_ms(f) - start_ms < 4000);
    }
    fixture_free(f);
}

static void test_thread_pools_are_bounded(void **state)
{
    (void)state;
    static const char *const names[] = {"remote.log.reader.threads",
                                        "remote.log.manager.copier.thread.pool.size",
                                        "remote.log.manager.expiration.thread.pool.size"};
    struct fixture *f = fixture_new(1, "1000", NULL);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        brokers_set_config(f->cluster, IMAGE_RESOURCE_BROKER, "", names[i], "100000");
    }
    brokers_run(f->cluster, 500);
    const struct tier *tier = brokers_get(f->cluster, 1)->broker->tier;
    assert_int_equal(reader_of(f)->limits.threads, 128);
    assert_int_equal(tier->copier.slots.limit, 128);
    assert_int_equal(tier->deletions.limit, 128);
    fixture_free(f);
}

static void test_fetch_quota(void **state)
{
    (void)state;
    struct fixture *f =
        fixture_with_large_segments(4, "remote.log.manager.fetch.max.bytes.per.second=100000");
    struct consumer c = {f->conn, 0, 4, {0}};
    int64_t start_ms = now_ms(f);
    for (int64_t records = 0; records < 4 * (LARGE_SEGMENT_BATCHES + 1);) {
        records += poll_once(&c);
    }
    assert_in_range(now_ms(f) - start_ms, 7000, 10000);
    fixture_free(f);
}

/* Equal timestamps have one entry in the time index, so the lookup reads the whole segment. */
static void test_long_lookup_is_within_the_fetch_quota(void **state)
{
    (void)state;
    struct fixture *f =
        fixture_new(1, "8000000", "remote.log.manager.fetch.max.bytes.per.second=2000000");
    for (int i = 0; i < 10; i++) {
        append_at(f, 0, i < 8 ? 1 : 5, 880000);
    }
    await_local_start(f, 0, 9);
    int64_t start_ms = now_ms(f);
    assert_int_equal(list_offset(f, 0, 1), 0);
    assert_true(now_ms(f) - start_ms < 300);
    start_ms = now_ms(f);
    assert_int_equal(list_offset(f, 0, 3), 8);
    assert_in_range(now_ms(f) - start_ms, 1000, 2900);
    fixture_free(f);
}

/* Each connection leaves a stream behind, which is charged to the principal. */
static void test_closed_connections_leave_little_behind(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_large_segments(1, "remote.log.reader.cache.bytes=262144");
    sim_store_remove(f->cluster->sim, tiered_find_object(f->cluster, "00000-", ".log"));
    for (int i = 0; i < 100; i++) {
        assert_int_equal(fetch_at(f, 0), -KAFKA_UNKNOWN_SERVER_ERROR);
        raw_conn_free(f->conn);
        f->conn = raw_conn_new(brokers_get(f->cluster, 1));
    }
    brokers_run(f->cluster, 11000);
    assert_int_equal(HASH_COUNT(reader_of(f)->clients), 64);
    fixture_free(f);
}

static void test_batches_larger_than_the_cache(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1, "1000000", "remote.log.reader.cache.bytes=262144");
    append(f, 0, 3, 100);
    append(f, 0, 1, 700000);
    append(f, 0, 3, 100);
    append(f, 0, 1, 700000);
    await_local_start(f, 0, 7);
    struct consumer c = {f->conn, 0, 1, {0}};
    while (c.offsets[0] < 8) {
        assert_true(poll_once(&c) > 0);
    }
    assert_int_equal(list_offset(f, 0, 55), 6);
    assert_int_equal(fetch_at(f, 5), 7);
    fixture_free(f);
}

/* Returns the offset of the first batch that a Fetch request returns. */
static int64_t first_fetched(struct fixture *f, int64_t offset)
{
    struct wire_records records =
        call_fetch(f, new_fetch_request(&f->arena, offset, 0, 1))->records;
    struct batch batch;
    assert_int_equal(batch_parse(records.data, (size_t)records.size, &batch, NULL), ERR_NONE);
    return batch.base_offset;
}

/* A topic that was compacted earlier has gaps, also at the ends of its segments. */
static void test_gaps(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1, "1000", NULL);
    uint8_t value[350] = {0};
    for (int64_t offset = 0; offset < 50; offset += 10) {
        struct batch_builder builder;
        struct bytes bytes = bytes_for_buf(0);
        int64_t next_offset = 0;
        batch_builder_init(&builder);
        builder.base_offset = offset;
        builder.leader_epoch = 0;
        batch_builder_add(&builder, 1, (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){value, sizeof value}, NULL, 0);
        assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
        struct buf *buf = buf_from_bytes(&bytes);
        assert_int_equal(
            log_append_as_follower(log_of(f, 0), buf, 0, buf->size, &next_offset, NULL), ERR_NONE);
        buf_unref(buf);
        batch_builder_free(&builder);
    }
    await_local_start(f, 0, 31);
    for (int64_t offset = 0; offset <= 40; offset++) {
        assert_int_equal(first_fetched(f, offset), (offset + 9) / 10 * 10);
    }
    fixture_free(f);
}

static void test_read_ahead_crosses_segments(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1, "201000", NULL);
    append(f, 0, 8 * LARGE_SEGMENT_BATCHES + 1, LARGE_BATCH_BYTES);
    await_local_start(f, 0, 8 * LARGE_SEGMENT_BATCHES);
    struct consumer c = {f->conn, 0, 1, {0}};
    while (c.offsets[0] < 8 * LARGE_SEGMENT_BATCHES) {
        (void)poll_once(&c);
        brokers_run(f->cluster, 500);
    }
    assert_int_equal(statistics(f).misses, 1);
    assert_int_equal(statistics(f).cache_bytes, 0);
    fixture_free(f);
}

static void test_share_group_and_dead_letters(void **state)
{
    (void)state;
    struct share_fixture *f =
        share_fixture_new_on(txn_fixture_new_on(tiered_brokers_new(1, ONE_BROKER, NULL)));
    set_config(f, IMAGE_RESOURCE_TOPIC, "t", "internal.segment.bytes", "1000");
    set_config(f, IMAGE_RESOURCE_TOPIC, "t", "local.retention.bytes", "1");
    set_config(f, IMAGE_RESOURCE_TOPIC, "t", "remote.storage.enable", "true");
    create_topic_elsewhere(f, "dlq.t");
    set_config(f, IMAGE_RESOURCE_TOPIC, "dlq.t", "errors.deadletterqueue.group.enable", "true");
    set_group_config(f, "errors.deadletterqueue.topic.name", "dlq.t");
    set_group_config(f, "errors.deadletterqueue.copy.record.enable", "true");
    set_group_config(f, "share.isolation.level", "read_committed");
    set_group_config(f, "share.auto.offset.reset", "by_duration:PT1H");
    assert_int_equal(produce(f->txn, 12, 0, 0), KAFKA_NONE);
    produce_batch(f, "t", 2, 400);
    produce_batch(f, "t", 1, 850);
    assert_int_equal(end_txn(f->txn, 5, 0, ABORT), KAFKA_NONE);
    tiered_await_local_start(f->cluster, 1, "t", 3);
    struct share_consumer *a = consumer_new(f, "a");
    a->request.max_wait_ms = 5000;
    EXPECT(fetch(a), "1-2x1");
    EXPECT(acknowledge(a, "1-2:13"), "");
    brokers_run(f->cluster, 2000);
    assert_int_equal(leader_statistics(f)->dead_letters_written, 1);
    assert_in_range(log_bytes(replica_log(brokers_replica(f->cluster, 1, "dlq.t"))), 600, 850);
    share_fixture_free(f);
}

static void a_failed_read_ahead_is_not_reported_after_the_store_has_recovered(void **state)
{
    (void)state;
    struct fixture *f = fixture_with_small_segments();
    sim_store_set_fault(f->cluster->sim,
                        (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP,
                                                 .key_part = "/00000000000000000004-",
                                                 .error = ERR_IO});
    assert_int_equal(fetch_at(f, 0), 4);
    brokers_run(f->cluster, 200);
    assert_true(sim_store_totals(f->cluster->sim).injected_errors > 0);
    tiered_set_outage(f->cluster, false);
    assert_int_equal(fetch_at(f, 4), 8);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_wait_for_min_bytes_downloads_once),
        cmocka_unit_test(test_a_wait_for_min_bytes_reports_a_remote_error),
        cmocka_unit_test(a_failed_read_ahead_is_not_reported_after_the_store_has_recovered),
        cmocka_unit_test(test_responses_match_kafka),
        cmocka_unit_test(test_hung_store_delays_nothing_local),
        cmocka_unit_test(test_download_outlasts_its_request),
        cmocka_unit_test(test_broker_without_tiered_storage),
        cmocka_unit_test(test_damaged_and_missing_objects),
        cmocka_unit_test(test_lookup_uses_another_copy_if_one_is_missing),
        cmocka_unit_test(test_aborted_transactions),
        cmocka_unit_test(test_aborted_transactions_are_bounded_per_principal),
        SLOW_TEST(cmocka_unit_test(test_more_partitions_than_the_cache_holds)),
        cmocka_unit_test(test_new_clients_get_their_share),
        cmocka_unit_test(test_more_clients_than_the_cache_holds),
        cmocka_unit_test(test_paused_partitions_give_up_their_memory),
        cmocka_unit_test(test_thread_pools_are_bounded),
        cmocka_unit_test(test_fetch_quota),
        cmocka_unit_test(test_long_lookup_is_within_the_fetch_quota),
        cmocka_unit_test(test_closed_connections_leave_little_behind),
        cmocka_unit_test(test_batches_larger_than_the_cache),
        cmocka_unit_test(test_gaps),
        cmocka_unit_test(test_read_ahead_crosses_segments),
        cmocka_unit_test(test_share_group_and_dead_letters)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
