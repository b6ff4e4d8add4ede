/* Tests that the sequence guard keeps a producer's later batches from overtaking a rejected one. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/handlers.h"

static struct sequence_guard_key key_of(int64_t producer_id)
{
    struct uuid none = uuid_zero();
    return (struct sequence_guard_key){.topic =
                                           sequence_guard_hash_topic(wire_str("orders"), &none),
                                       .partition = 3,
                                       .producer_id = producer_id,
                                       .producer_epoch = 1};
}

static void test_blocks_later_sequences(void **state)
{
    (void)state;
    static struct sequence_guard guard;
    memset(&guard, 0, sizeof guard);
    struct sequence_guard_key key = key_of(7);
    assert_false(sequence_guard_blocks(&guard, &key, 10, 0));
    /* The guard must keep the lowest of the rejected sequences. */
    sequence_guard_add(&guard, &key, 20, 0);
    sequence_guard_add(&guard, &key, 10, 0);
    sequence_guard_add(&guard, &key, 30, 0);
    assert_int_equal(guard.used, 1);
    assert_true(sequence_guard_blocks(&guard, &key, 20, 100));
    assert_true(sequence_guard_blocks(&guard, &key, 11, 100));
    assert_false(sequence_guard_blocks(&guard, &key, 10, 100));
    assert_false(sequence_guard_blocks(&guard, &key, 0, 100));
    sequence_guard_remove(&guard, &key);
    assert_false(sequence_guard_blocks(&guard, &key, 20, 100));
    assert_int_equal(guard.used, 0);
    sequence_guard_remove(&guard, &key);
    assert_int_equal(guard.used, 0);
}

static void test_entries_are_per_producer_and_partition(void **state)
{
    (void)state;
    static struct sequence_guard guard;
    memset(&guard, 0, sizeof guard);
    struct sequence_guard_key key = key_of(7);
    sequence_guard_add(&guard, &key, 10, 0);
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
    sequence_guard_add(&guard, &key, 10, 1000);
    assert_true(sequence_guard_blocks(&guard, &key, 20, 300999));
    assert_false(sequence_guard_blocks(&guard, &key, 20, 301000));
    assert_int_equal(guard.used, 0);
    sequence_guard_add(&guard, &key, 10, 1000);
    for (int i = 0; i < SEQUENCE_GUARD_MAX; i++) {
        struct sequence_guard_key other = key_of(1000 + i);
        assert_true(sequence_guard_blocks(&guard, &key, 20, 1000));
        sequence_guard_add(&guard, &other, 10, 1000);
    }
    assert_int_equal(guard.used, SEQUENCE_GUARD_MAX);
    assert_false(sequence_guard_blocks(&guard, &key, 20, 1000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocks_later_sequences),
        cmocka_unit_test(test_entries_are_per_producer_and_partition),
        cmocka_unit_test(test_expiry_and_eviction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
