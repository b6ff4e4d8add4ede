/* Tests that the sequence guard keeps a producer's later batches from overtaking a rejected one,
 * and that a wrong guess costs the producer only one retry. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/producer_sequence_guard.h"
#include "tests/support/test_main.h"

enum { RECORDS = 10, EPOCH = 4 };
enum { GAP = KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, RETRY = KAFKA_NOT_ENOUGH_REPLICAS };

static struct sequence_guard guard;

static int clear_guard(void **state)
{
    (void)state;
    memset(&guard, 0, sizeof guard);
    return 0;
}

static struct sequence_guard_batch batch_at(int32_t sequence)
{
    struct uuid none = uuid_zero();
    return (struct sequence_guard_batch){
        .key = {.topic = sequence_guard_hash_topic(wire_str("orders"), &none),
                .partition = 3,
                .producer_id = 7,
                .producer_epoch = 1},
        .sequence = sequence,
        .next_sequence = sequence + RECORDS,
        .topic_id = uuid_from_number(100),
        .leader_epoch = EPOCH};
}

static void reject(struct sequence_guard_batch batch, int64_t now_ms)
{
    assert_int_equal(sequence_guard_record(&guard, &batch, KAFKA_NOT_ENOUGH_REPLICAS, now_ms),
                     RETRY);
}

static int admit(struct sequence_guard_batch batch, int64_t now_ms)
{
    return sequence_guard_admit(&guard, &batch, EPOCH, now_ms);
}

static void test_blocks_later_sequences(void **state)
{
    (void)state;
    assert_int_equal(admit(batch_at(10), 0), KAFKA_NONE);
    /* The guard must keep the lowest of the rejected sequences. */
    reject(batch_at(20), 0);
    reject(batch_at(10), 0);
    reject(batch_at(30), 0);
    assert_int_equal(admit(batch_at(20), 100), RETRY);
    assert_int_equal(admit(batch_at(40), 100), RETRY);
    assert_int_equal(admit(batch_at(50), 200000), RETRY);
    assert_int_equal(admit(batch_at(0), 200000), KAFKA_NONE);
    struct sequence_guard_batch first = batch_at(10);
    assert_int_equal(admit(first, 200000), KAFKA_NONE);
    assert_int_equal(sequence_guard_record(&guard, &first, KAFKA_NONE, 200000), KAFKA_NONE);
    assert_int_equal(admit(batch_at(30), 200000), KAFKA_NONE);
}

/* Kafka 4.4.0 accepts any sequence number from a producer that the log does not know. */
static void test_blocks_only_batches_that_may_have_been_in_flight(void **state)
{
    static const struct {
        int32_t sequences[5]; /* All but the last are blocked. */
        int count;
    } rows[] = {{{30}, 1}, {{20, 20}, 2}, {{20, 30, 20}, 3}, {{20, 30, 40, 50, 60}, 5}};
    FOR_EACH(row, rows, sizeof rows / sizeof *rows) {
        clear_guard(state);
        reject(batch_at(10), 0);
        for (int i = 0; i < row->count; i++) {
            assert_int_equal(admit(batch_at(row->sequences[i]), 0),
                             i + 1 < row->count ? RETRY : KAFKA_NONE);
        }
    }
}

static void test_a_failed_retry_has_batches_behind_it_again(void **state)
{
    (void)state;
    for (int round = 0; round < 10; round++) {
        reject(batch_at(10), 0);
        assert_int_equal(admit(batch_at(20), 0), RETRY);
    }
}

static void test_entries_are_per_producer_and_partition(void **state)
{
    (void)state;
    reject(batch_at(10), 0);
    struct sequence_guard_batch other = batch_at(20);
    other.key.producer_id = 8;
    assert_int_equal(admit(other, 0), KAFKA_NONE);
    other = batch_at(20);
    other.key.producer_epoch = 2;
    assert_int_equal(admit(other, 0), KAFKA_NONE);
    other = batch_at(20);
    other.key.partition = 4;
    assert_int_equal(admit(other, 0), KAFKA_NONE);
    other = batch_at(20);
    struct uuid id = uuid_from_number(9);
    other.key.topic = sequence_guard_hash_topic(WIRE_STR_NULL, &id);
    assert_int_equal(admit(other, 0), KAFKA_NONE);
    other.key.topic = sequence_guard_hash_topic(wire_str("orderz"), &id);
    assert_int_equal(admit(other, 0), KAFKA_NONE);
    other.key.topic = sequence_guard_hash_topic(wire_str("orders"), &id);
    assert_int_equal(admit(other, 0), RETRY);
}

static void test_entries_end_with_their_topic_and_replica(void **state)
{
    (void)state;
    struct sequence_guard_batch next = batch_at(20);
    reject(batch_at(10), 0);
    assert_int_equal(sequence_guard_admit(&guard, &next, EPOCH + 1, 0), KAFKA_NONE);
    reject(batch_at(10), 0);
    next.topic_id = uuid_from_number(101);
    assert_int_equal(admit(next, 0), KAFKA_NONE);
    struct sequence_guard_batch before_creation = batch_at(10);
    before_creation.topic_id = uuid_zero();
    before_creation.leader_epoch = -1;
    reject(before_creation, 0);
    assert_int_equal(admit(next, 0), RETRY);
}

/* An entry expires after five minutes, or is evicted when the table is full. */
static void test_expiry_and_eviction(void **state)
{
    (void)state;
    reject(batch_at(10), 1000);
    assert_int_equal(admit(batch_at(20), 300999), RETRY);
    assert_int_equal(admit(batch_at(30), 301000), KAFKA_NONE);
    reject(batch_at(10), 1000);
    for (int i = 0; i < 20 * SEQUENCE_GUARD_BUCKETS * SEQUENCE_GUARD_BUCKET_SIZE; i++) {
        struct sequence_guard_batch other = batch_at(10);
        other.key.producer_id = 1000 + i;
        assert_true(i != 100 || admit(batch_at(20), 1001) == RETRY);
        reject(other, 1001);
    }
    assert_int_equal(admit(batch_at(30), 1000), KAFKA_NONE);
}

/* librdkafka 2.0.2 bumps its epoch after OUT_OF_ORDER_SEQUENCE_NUMBER (its issue 4953). */
static void test_repeats_error_until_all_are_retried(void **state)
{
    (void)state;
    static const struct {
        int64_t now_ms;
        int32_t number;
        int16_t error;
        int16_t response;
    } steps[] = {{0, 2, GAP, GAP},     {0, 1, RETRY, RETRY},  {0, 2, GAP, RETRY},  {0, 1, 0, 0},
                 {0, 3, GAP, RETRY},   {0, 2, 0, 0},          {0, 3, 0, 0},        {0, 5, GAP, GAP},
                 {0, 4, RETRY, RETRY}, {9999, 5, GAP, RETRY}, {10000, 5, GAP, GAP}};
    FOR_EACH(step, steps, sizeof steps / sizeof *steps) {
        struct sequence_guard_batch batch = batch_at(step->number * RECORDS);
        assert_int_equal(sequence_guard_record(&guard, &batch, step->error, step->now_ms),
                         step->response);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_blocks_later_sequences, clear_guard),
        cmocka_unit_test_setup(test_blocks_only_batches_that_may_have_been_in_flight, clear_guard),
        cmocka_unit_test_setup(test_a_failed_retry_has_batches_behind_it_again, clear_guard),
        cmocka_unit_test_setup(test_entries_are_per_producer_and_partition, clear_guard),
        cmocka_unit_test_setup(test_entries_end_with_their_topic_and_replica, clear_guard),
        cmocka_unit_test_setup(test_expiry_and_eviction, clear_guard),
        cmocka_unit_test_setup(test_repeats_error_until_all_are_retried, clear_guard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
