/* Tests that the sequence guard keeps a producer's later batches from overtaking a rejected one. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/handlers.h"

#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"

static struct sequence_guard_key key_of(int64_t producer_id)
{
    struct uuid none = uuid_zero();
    return (struct sequence_guard_key){.topic =
                                           sequence_guard_hash_topic(wire_str("orders"), &none),
                                       .partition = 3,
                                       .producer_id = producer_id,
                                       .producer_epoch = 1};
}

static void reject(struct sequence_guard *guard, const struct sequence_guard_key *key,
                   int32_t sequence, int64_t now_ms)
{
    assert_int_equal(sequence_guard_record(guard, key, sequence, KAFKA_NOT_ENOUGH_REPLICAS, now_ms),
                     KAFKA_NOT_ENOUGH_REPLICAS);
}

static void test_blocks_later_sequences(void **state)
{
    (void)state;
    static struct sequence_guard guard;
    memset(&guard, 0, sizeof guard);
    struct sequence_guard_key key = key_of(7);
    assert_false(sequence_guard_blocks(&guard, &key, 10, 0));
    /* The guard must keep the lowest of the rejected sequences. */
    reject(&guard, &key, 20, 0);
    reject(&guard, &key, 10, 0);
    reject(&guard, &key, 30, 0);
    assert_true(sequence_guard_blocks(&guard, &key, 20, 100));
    assert_true(sequence_guard_blocks(&guard, &key, 11, 100));
    assert_false(sequence_guard_blocks(&guard, &key, 10, 100));
    assert_false(sequence_guard_blocks(&guard, &key, 0, 100));
    assert_int_equal(sequence_guard_record(&guard, &key, 10, KAFKA_NONE, 100), KAFKA_NONE);
    assert_false(sequence_guard_blocks(&guard, &key, 20, 100));
}

static void test_entries_are_per_producer_and_partition(void **state)
{
    (void)state;
    static struct sequence_guard guard;
    memset(&guard, 0, sizeof guard);
    struct sequence_guard_key key = key_of(7);
    reject(&guard, &key, 10, 0);
    struct sequence_guard_key other = key;
    other.producer_id = 8;
    assert_false(sequence_guard_blocks(&guard, &other, 20, 0));
    other = key;
    other.producer_epoch = 2;
    assert_false(sequence_guard_blocks(&guard, &other, 20, 0));
    other = key;
    other.partition = 4;
    assert_false(sequence_guard_blocks(&guard, &other, 20, 0));
    other = key;
    struct uuid id = uuid_from_number(9);
    other.topic = sequence_guard_hash_topic(WIRE_STR_NULL, &id);
    assert_false(sequence_guard_blocks(&guard, &other, 20, 0));
    other.topic = sequence_guard_hash_topic(wire_str("orderz"), &id);
    assert_false(sequence_guard_blocks(&guard, &other, 20, 0));
    other.topic = sequence_guard_hash_topic(wire_str("orders"), &id);
    assert_true(sequence_guard_blocks(&guard, &other, 20, 0));
}

/* An entry expires after five minutes, or is evicted when the table is full. */
static void test_expiry_and_eviction(void **state)
{
    (void)state;
    static struct sequence_guard guard;
    memset(&guard, 0, sizeof guard);
    struct sequence_guard_key key = key_of(7);
    reject(&guard, &key, 10, 1000);
    assert_true(sequence_guard_blocks(&guard, &key, 20, 300999));
    assert_false(sequence_guard_blocks(&guard, &key, 20, 301000));
    reject(&guard, &key, 10, 1000);
    for (int i = 0; i < 20 * SEQUENCE_GUARD_BUCKETS * SEQUENCE_GUARD_BUCKET_SIZE; i++) {
        struct sequence_guard_key other = key_of(1000 + i);
        assert_true(i > 100 || sequence_guard_blocks(&guard, &key, 20, 1001));
        reject(&guard, &other, 10, 1001);
    }
    assert_false(sequence_guard_blocks(&guard, &key, 20, 1000));
}

/* librdkafka 2.0.2 bumps its epoch after OUT_OF_ORDER_SEQUENCE_NUMBER (its issue 4953). */
static void test_repeats_error_until_all_are_retried(void **state)
{
    (void)state;
    enum { GAP = KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER, RETRY = KAFKA_NOT_ENOUGH_REPLICAS };
    static const struct {
        int64_t now_ms;
        int32_t sequence;
        int16_t error;
        int16_t response;
    } steps[] = {{0, 2, GAP, GAP},     {0, 1, RETRY, RETRY},  {0, 2, GAP, RETRY},  {0, 1, 0, 0},
                 {0, 3, GAP, RETRY},   {0, 2, 0, 0},          {0, 3, 0, 0},        {0, 5, GAP, GAP},
                 {0, 4, RETRY, RETRY}, {9999, 5, GAP, RETRY}, {10000, 5, GAP, GAP}};
    static struct sequence_guard guard;
    struct sequence_guard_key key = key_of(7);
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        assert_int_equal(
            sequence_guard_record(&guard, &key, steps[i].sequence, steps[i].error, steps[i].now_ms),
            steps[i].response);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocks_later_sequences),
        cmocka_unit_test(test_entries_are_per_producer_and_partition),
        cmocka_unit_test(test_expiry_and_eviction),
        cmocka_unit_test(test_repeats_error_until_all_are_retried),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
