/* The last in sync dies, and one comes back that had been left behind (KIP-966's "last replica
 * standing"): nobody leads until an operator allows it; what is lost then is no secret: clients
 * that had read it are told where the logs part. Brokers 1 and 2 hold "u", 3 is there for a
 * majority. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

enum { COMMON = 3, LOST = 2 };
static const int64_t beyond = COMMON + LOST; /* where a consumer stands who has read all */

static void make_topic(struct trio *t)
{
    static int32_t both[] = {1, 2};
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 1));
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
    const struct create_topics_response *out = line_ask(l, WIRE_CREATE_TOPICS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    line_free(l);
    arena_free(&arena);
    trio_run(t, 1000);
}

/* Broker 2's answer to a consumer. */
static struct fetch_response_partition ask(struct trio *t, int64_t offset, int32_t current_epoch,
                                           int32_t last_epoch)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 2));
    struct fetch_request *r = fetch_of(&arena, offset, 100, 1);
    r->topics.items[0].topic = wire_str("u");
    r->topics.items[0].partitions.items[0].current_leader_epoch = current_epoch;
    r->topics.items[0].partitions.items[0].last_fetched_epoch = last_epoch;
    const struct fetch_response *out = line_ask(l, WIRE_FETCH, 12, r, &arena);
    struct fetch_response_partition part = out->responses.items[0].partitions.items[0];
    line_free(l);
    arena_free(&arena);
    return part;
}

/* KIP-320: a reader that begins with the first record names that one's epoch from then on. */
static int32_t epoch_of_first(struct trio *t)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 2));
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
    const struct list_offsets_response *out = line_ask(l, WIRE_LIST_OFFSETS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].offset, 0);
    int32_t epoch = out->topics.items[0].partitions.items[0].leader_epoch;
    line_free(l);
    arena_free(&arena);
    return epoch;
}

/* As one who has heard of a leader in `current`. */
static int64_t end_of_epoch(struct trio *t, int32_t current, int32_t epoch, int16_t error)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 2));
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
        line_ask(l, WIRE_OFFSET_FOR_LEADER_EPOCH, 4, r, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].error_code, error);
    int64_t end = out->topics.items[0].partitions.items[0].end_offset;
    line_free(l);
    arena_free(&arena);
    return end;
}

static void delete_below(struct trio *t, int64_t offset)
{
    struct arena arena = {0};
    struct line *l = line_new(trio_desk(t, 2));
    struct delete_records_request *r = request_new(WIRE_DELETE_RECORDS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("u");
    r->topics.items[0].partitions.count = 1;
    r->topics.items[0].partitions.items =
        arena_array(&arena, 1, sizeof *r->topics.items[0].partitions.items);
    r->topics.items[0].partitions.items[0].offset = offset;
    const struct delete_records_response *out = line_ask(l, WIRE_DELETE_RECORDS, 2, r, &arena);
    assert_int_equal(out->topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
    line_free(l);
    arena_free(&arena);
}

static void test_last_in_sync_dies(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    make_topic(t);
    trio_produce(t, "u", COMMON);
    trio_kill(t, 2);
    trio_await_isr(t, 3, "u", 1);
    trio_produce(t, "u", LOST);
    int32_t epoch = trio_partition(t, 3, "u")->leader_epoch;
    trio_kill(t, 1);
    trio_start(t, 2);
    trio_await_leader(t, 2, "u", false);
    trio_run(t, 20000); /* and not by itself */
    assert_int_equal(trio_partition(t, 2, "u")->leader, -1);
    assert_int_equal(trio_produce_at(t, 2, "u"), KAFKA_NOT_LEADER_OR_FOLLOWER);

    assert_int_equal(trio_elect_unclean(t, 3, "u"), KAFKA_NONE);
    trio_await_leader(t, 2, "u", true);
    assert_int_equal(trio_leader(t, "u"), 2);
    int32_t now = trio_partition(t, 2, "u")->leader_epoch;
    assert_true(now > epoch);
    assert_int_equal(ask(t, beyond, epoch, epoch).error_code, KAFKA_FENCED_LEADER_EPOCH);
    struct fetch_response_partition part = ask(t, beyond, now, epoch);
    assert_int_equal(part.error_code, KAFKA_NONE);
    assert_int_equal(part.diverging_epoch.end_offset, COMMON);
    assert_int_equal(part.records.size, 0);
    assert_int_equal(ask(t, beyond, now, -1).error_code, KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(end_of_epoch(t, -1, epoch, KAFKA_NONE), COMMON);
    assert_int_equal(end_of_epoch(t, epoch, epoch, KAFKA_FENCED_LEADER_EPOCH), -1);
    assert_int_equal(end_of_epoch(t, now + 1, epoch, KAFKA_UNKNOWN_LEADER_EPOCH), -1);
    assert_true(epoch_of_first(t) < now);

    /* It is found out also when as much has been written since. */
    trio_produce(t, "u", LOST + 1);
    part = ask(t, beyond, now, epoch);
    assert_int_equal(part.diverging_epoch.end_offset, COMMON);
    assert_int_equal(part.records.size, 0);

    /* Where nothing is left to compare with, that is said, whatever the epochs say. */
    delete_below(t, COMMON - 1);
    assert_true(now > epoch + 1);
    assert_int_equal(ask(t, COMMON - 2, now, epoch + 1).error_code, KAFKA_OFFSET_OUT_OF_RANGE);

    /* Who has the lost records gives them up. */
    trio_start(t, 1);
    trio_await_isr(t, 2, "u", 2);
    const struct log *log = replica_log(trio_replica(t, 1, "u"));
    assert_int_equal(log_end(log), COMMON + LOST + 1);
    assert_int_equal(log_epoch_at(log, COMMON), now);
    trio_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_last_in_sync_dies)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
