/* isolation.level=read_committed, over transactions that Apache Kafka has left in a log. */
#include "broker/log/log_internal.h"
#include "broker/server/server_internal.h"
#include "tests/unit/log/txns.h"
#include "tests/broker/one_broker.h"

enum { ABORTED = 1000, OPEN = 1001 };

static struct log *log_of(struct desk *d)
{
    return replica_log(replicas_find(d->broker->replicas, &d->topic_id, 0));
}

static const struct fetch_response_partition *fetch(struct line *l, int64_t offset,
                                                    int8_t isolation, struct arena *arena)
{
    struct fetch_request *f = fetch_of(arena, offset, 0, 1);
    f->isolation_level = isolation;
    const struct fetch_response *r = line_ask(l, WIRE_FETCH, 12, f, arena);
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

static struct list_offsets_response_partition list(struct line *l, int8_t isolation,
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
    const struct list_offsets_response *out = line_ask(l, WIRE_LIST_OFFSETS, 5, r, &arena);
    struct list_offsets_response_partition found = out->topics.items[0].partitions.items[0];
    arena_free(&arena);
    return found;
}

static int64_t latest(struct line *l, int8_t isolation)
{
    struct list_offsets_response_partition found = list(l, isolation, -1);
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
    struct desk *d = desk_new(31, NULL);
    struct line *l = line_new(d);
    struct arena arena = {0};
    for (size_t i = 0; i < sizeof written / sizeof written[0]; i++) {
        assert_int_equal(txn_append(log_of(d), written[i].producer, written[i].kind, 1), ERR_NONE);
    }
    desk_run(d, 500);
    const struct fetch_response_partition *p = fetch(l, 0, 0, &arena);
    assert_int_equal(end_of(p), 5);
    assert_int_equal(p->last_stable_offset, 3);
    assert_int_equal(p->aborted_transactions.count, -1); /* Kafka 4.4.0: null if uncommitted */
    p = fetch(l, 0, 1, &arena);
    assert_int_equal(end_of(p), 3);
    assert_int_equal(p->high_watermark, 5);
    assert_int_equal(p->aborted_transactions.count, 1);
    assert_int_equal(p->aborted_transactions.items[0].producer_id, ABORTED);
    assert_int_equal(p->aborted_transactions.items[0].first_offset, 0);
    p = fetch(l, 2, 1, &arena);
    assert_int_equal(end_of(p), 3);
    assert_int_equal(p->aborted_transactions.count, 0);
    assert_int_equal(latest(l, 0), 5);
    assert_int_equal(latest(l, 1), 3);
    assert_int_equal(txn_append(log_of(d), OPEN, TXN_COMMIT, 1), ERR_NONE);
    desk_run(d, 500);
    assert_int_equal(end_of(fetch(l, 3, 1, &arena)), 6);
    assert_int_equal(latest(l, 1), 6);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

/* Who were told the log's start for its end would read all of it once more. */
static void test_end_is_not_known_yet(void **state)
{
    (void)state;
    struct desk *d = desk_new(32, NULL);
    struct line *l = line_new(d);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(txn_append(log_of(d), ABORTED, TXN_NONE, 10 + i), ERR_NONE);
    }
    desk_run(d, 500);
    log_of(d)->producers_known = false; /* as while a cut reads them anew */
    assert_int_equal(list(l, 1, -1).error_code, KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(list(l, 1, 11).error_code, KAFKA_OFFSET_NOT_AVAILABLE);
    assert_int_equal(latest(l, 0), 3);
    assert_int_equal(list(l, 0, 11).offset, 1);
    log_of(d)->producers_known = true;
    assert_int_equal(latest(l, 1), 3);
    assert_int_equal(list(l, 1, 11).offset, 1);
    line_free(l);
    desk_free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read_committed),
        cmocka_unit_test(test_end_is_not_known_yet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
