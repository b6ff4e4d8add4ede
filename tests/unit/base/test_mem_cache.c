/* The cache of small blocks. malloc's own statistics show what the cache keeps. */
#include <malloc.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/base/mem_cache.h"
#include "tests/support/test_main.h"

/* glibc keeps up to seven blocks of each size below about 1 KiB, and counts them as used. */
enum { LIMIT_BYTES = 4 << 20, BLOCKS = 10000, GLIBC_CACHE_BYTES = 256 << 10 };

static uint8_t *blocks[BLOCKS];

static int attach(void **state UNUSED)
{
    mem_cache_set_limit(LIMIT_BYTES);
    mem_cache_attach();
    return 0;
}

static int detach(void **state UNUSED)
{
    mem_cache_detach();
    mem_cache_trim();
    return 0;
}

static size_t used_bytes(void)
{
    if (mallinfo2().uordblks == 0) {
        skip(); /* A sanitizer has replaced malloc. */
    }
    return mallinfo2().uordblks;
}

static void *free_all(void *arg UNUSED)
{
    for (size_t i = 0; i < BLOCKS; i++) {
        MEM_FREE_AND_NULL(blocks[i]);
    }
    return NULL;
}

static void *attach_and_free_all(void *arg)
{
    mem_cache_attach();
    free_all(arg);
    mem_cache_detach();
    return NULL;
}

static void test_blocks_of_every_size_are_zeroed_and_keep_their_contents(void **state UNUSED)
{
    static const uint8_t zeros[BLOCKS];
    for (int round = 0; round < 2; round++) {
        for (size_t size = 1; size < MEM_CACHE_BLOCK_MAX_BYTES + 100; size++) {
            blocks[size] = mem_zalloc(size);
            assert_true(malloc_usable_size(blocks[size]) >= size);
            assert_int_equal(memcmp(blocks[size], zeros, size), 0);
            memset(blocks[size], (uint8_t)size, size);
        }
        for (size_t size = 1; blocks[size] != NULL; size++) {
            blocks[size] = mem_realloc(mem_realloc(blocks[size], 2 * size), size);
            assert_int_equal(blocks[size][0], (uint8_t)size);
            assert_int_equal(blocks[size][size - 1], (uint8_t)size);
        }
        free_all(NULL);
    }
}

static void test_blocks_that_another_thread_freed_are_reused(void **state UNUSED)
{
    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = mem_alloc(200);
    }
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, attach_and_free_all, NULL), 0);
    pthread_join(thread, NULL);
    size_t before = used_bytes();
    for (size_t i = 0; i < BLOCKS / 2; i++) {
        blocks[i] = mem_alloc(200);
    }
    assert_int_equal(used_bytes(), before);
    free_all(NULL);
}

static void test_the_cache_is_bounded_and_can_be_trimmed(void **state UNUSED)
{
    size_t before = used_bytes();
    for (size_t run = 1; run <= 100; run *= 100) { /* The number of equal sizes in a row. */
        for (size_t i = 0; i < BLOCKS; i++) {
            blocks[i] = mem_alloc(i / run * 41 % MEM_CACHE_BLOCK_MAX_BYTES);
        }
        free_all(NULL);
        assert_true(used_bytes() <= before + LIMIT_BYTES + GLIBC_CACHE_BYTES);
    }
    assert_true(used_bytes() >= before + LIMIT_BYTES / 2);
    mem_cache_trim();
    assert_true(used_bytes() <= before + GLIBC_CACHE_BYTES);
}

static void test_a_second_free_or_a_write_after_free_ends_the_process(void **state UNUSED)
{
    for (int frees_twice = 0; frees_twice < 2; frees_twice++) {
        pid_t child = fork();
        if (child == 0) {
            setrlimit(RLIMIT_CORE, &(struct rlimit){0});
            close(STDERR_FILENO);
            uint8_t *block = mem_alloc(100);
            mem_free(block);
            if (frees_twice) {
                mem_free(block);
            } else {
                block[0]++;
                (void)mem_alloc(100);
            }
            _exit(0);
        }
        int status = 0;
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_int_not_equal(status, 0);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_cache_is_bounded_and_can_be_trimmed),
        cmocka_unit_test(test_blocks_of_every_size_are_zeroed_and_keep_their_contents),
        cmocka_unit_test(test_a_second_free_or_a_write_after_free_ends_the_process),
        cmocka_unit_test(test_blocks_that_another_thread_freed_are_reused)};
    return cmocka_run_group_tests(tests, attach, detach);
}
