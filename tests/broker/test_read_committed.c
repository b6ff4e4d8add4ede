/* Tests isolation.level=read_committed on a log with transactions written by Apache Kafka. */
#include "broker/log/log_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/txn_batches.h"

enum { ABORTED = 1000, OPEN = 1001 };

static struct log *log_of(struct one_broker *b)
{
    return replica_log(replicas_find(b->broker->replicas, &b->topic_id, 0));
}

static const struct fetch_response_partition *fetch(struct raw_conn *c, int64_t offset,
                                                    int8_t isolation, struct arena *arena)
{
    struct fetch_request *f = new_fetch_request(arena, offset, 0, 1);
    f->isolation_level = isolation;
    const struct fetch_response *r = raw_conn_call(c, WIRE_FETCH, 12, f, arena);
    assert_int_equal(r->responses.items[0].partitions.items[0].error_code, 0);
    return &r->responses.items[0].partitions.items[0];
}

static int64_t end_of(const struct fetch_response_partition *p)
{
    int64_t end = -1;
    struct batch batch;
    for (size_t at = 0; at < (size_t)p->records.size; at += batch.size) {
        assert_int_equal(
            batch_parse(p->records.data + at, (size_t)p->records.size - at, &batch, NULL), 0);
        end = batch_next_offset(&batch);
    }
    return end;
}

static struct list_offsets_response_partition list(struct raw_conn *c, int8_t isolation,
                                                   int64_t timestamp)
{
    struct arena arena = {0};
    struct list_offsets_request *r = request_new(WIRE_LIST_OFFSETS, &arena);
    r->replica_id = -1;
    r->isolation_level = isolation;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].current_leader_epoch = -1;
    r->topics.items[0].partitions.items[0].timestamp = timestamp;
    const struct list_offsets_response *out = raw_conn_call(c, WIRE_LIST_OFFSETS, 5, r, &arena);
    struct list_offsets_response_partition found = out->topics.items[0].partitions.items[0];
    arena_free(&arena);
    return found;
}

static int64_t latest(struct raw_conn *c, int8_t isolation)
{
    struct list_offsets_response_partition found = list(c, isolation, -1);
    assert_int_equal(found.error_code, KAFKA_NONE);
    return found.offset;
}

static void test_read_committed(void **state)
{
    (void)state;
    static const struct {
        int64_t producer;
        enum txn_kind kind;
    } written[] = {{ABORTED, TXN_DATA},
                   {ABORTED, TXN_ABORT},
                   {ABORTED, TXN_NONE},
                   {OPEN, TXN_DATA},
                   {ABORTED, TXN_NONE}};
    struct one_broker *b = one_broker_new(31, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    for (size_t i = 0; i < sizeof written / sizeof written[0]; i++) {
        assert_int_equal(txn_append(log_of(b), written[i].producer, written[i].kind, 1), ERR_NONE);
    }
    one_broker_run(b, 500);
    const struct fetch_response_partition *p = fetch(c, 0, 0, &arena);
    assert_int_equal(end_of(p), 5);
    assert_int_equal(p->last_stable_offset, 3);
    /* Like Kafka 4.4.0, return a null aborted transactions list (count -1) for read_uncommitted. */
    assert_int_equal(p->aborted_transactions.count, -1);
    p = fetch(c, 0, 1, &arena);
    assert_int_equal(end_of(p), 3);
    assert_int_equal(p->high_watermark, 5);
    assert_int_equal(p->aborted_transactions.count, 1);
    assert_int_equal(p->aborted_transactions.items[0].producer_id, ABORTED);
    assert_int_equal(p->aborted_transactions.items[0].first_offset, 0);
    p = fetch(c, 2, 1, &arena);
    assert_int_equal(end_of(p), 3);
    assert_int_equal(p->aborted_transactions.count, 0);
    assert_int_equal(latest(c, 0), 5);
    assert_int_equal(latest(c, 1), 3);
    assert_int_equal(txn_append(log_of(b), OPEN, TXN_COMMIT, 1), ERR_NONE);
    one_broker_run(b, 500);
    assert_int_equal(end_of(fetch(c, 3, 1, &arena)), 6);
    assert_int_equal(latest(c, 1), 6);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* While the last stable offset is unknown, ListOffsets returns OFFSET_NOT_AVAILABLE. Returning the
 * log start offset would make the consumer reread the log. */
static void test_unknown_last_stable_offset(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(32, NULL);
    struct raw_conn *c = raw_conn_new(b);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(txn_append(log_of(b), ABORTED, TXN_NONE, 10 + i), ERR_NONE);
    }
    one_broker_run(b, 500);
    /* Make the last stable offset unknown, as it is while producer state is reloaded after a
     * truncation. */
    log_of(b)->producers_loaded = false;
    assert_int_equal(list(c, 1, -1).error_code, KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(list(c, 1, 11).error_code, KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(latest(c, 0), 3);
    assert_int_equal(list(c, 0, 11).offset, 1);
    log_of(b)->producers_loaded = true;
    assert_int_equal(latest(c, 1), 3);
    assert_int_equal(list(c, 1, 11).offset, 1);
    raw_conn_free(c);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read_committed),
        cmocka_unit_test(test_unknown_last_stable_offset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
