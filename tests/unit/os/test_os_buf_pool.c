/* The cache of freed buffers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/os/buf_pool.h"
#include "tests/support/test_main.h"

static void test_newest_buffer_is_reused_and_oldest_is_evicted(void **state)
{
    (void)state;
    buf_pool_set_limit(2 << 20);
    struct buf *freed[] = {buf_new(1000000), buf_new(1000000), buf_new(1000000)};
    for (int i = 0; i < 3; i++) {
        buf_unref(freed[i]);
    }
    assert_int_equal(buf_pool_bytes(), 2 << 20);
    struct buf *first = buf_new(1 << 20);
    struct buf *second = buf_new(990000);
    assert_ptr_equal(first, freed[2]);
    assert_ptr_equal(second, freed[1]);
    assert_int_equal(second->capacity, 990000);
    assert_null(second->annotation);
    buf_unref(first);
    buf_pool_set_limit(0);
    buf_unref(second);
    assert_int_equal(buf_pool_bytes(), 0);
}

static void test_sizes_are_rounded_up_by_at_most_an_eighth(void **state)
{
    (void)state;
    for (size_t size = 8193; size <= 2 << 20; size += size / 20) {
        buf_pool_set_limit(16 << 20);
        buf_unref(buf_new(size));
        assert_in_range(buf_pool_bytes(), size, size + size / 8);
        buf_pool_set_limit(0);
    }
}

/* A follower that catches up gets responses of many sizes, which would fill the pool. */
static void test_large_buffers_are_not_kept(void **state)
{
    (void)state;
    buf_pool_set_limit(32 << 20);
    buf_unref(buf_new((2 << 20) + 1));
    assert_int_equal(buf_pool_bytes(), 0);
    buf_pool_set_limit(0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_newest_buffer_is_reused_and_oldest_is_evicted),
        cmocka_unit_test(test_large_buffers_are_not_kept),
        cmocka_unit_test(test_sizes_are_rounded_up_by_at_most_an_eighth)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
