/* Collapsing the heap into huge pages. The test is skipped on a host that does not offer them on
 * request. It cannot require a collapse, because the kernel may have no free huge page. */
#include <setjmp.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "broker/os/huge_pages.h"
#include "tests/support/test_main.h"

enum { COLLAPSE_ADVICE = 25, BLOCKS = 4 };

static uint8_t *blocks;
static size_t block_bytes;
static int collapses[BLOCKS];

int __wrap_madvise(void *address, size_t size, int advice);
int __real_madvise(void *address, size_t size, int advice);

int __wrap_madvise(void *address, size_t size, int advice)
{
    uintptr_t offset = (uintptr_t)address - (uintptr_t)blocks;
    if (advice == COLLAPSE_ADVICE && offset < BLOCKS * block_bytes) {
        assert_true(size == block_bytes && offset % block_bytes == 0);
        collapses[offset / block_bytes]++;
    }
    return __real_madvise(address, size, advice);
}

static void test_only_resident_blocks_are_collapsed(void **state)
{
    (void)state;
    static const size_t used_eighths[BLOCKS] = {8, 0, 7, 6};
    block_bytes = huge_pages_size_bytes();
    if (block_bytes == 0) {
        skip();
    }
    size_t mapped_bytes = (BLOCKS + 1) * block_bytes;
    uint8_t *mapped =
        mmap(NULL, mapped_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(mapped != MAP_FAILED);
    blocks = mapped + -(uintptr_t)mapped % block_bytes;
    for (size_t i = 0; i < BLOCKS; i++) {
        memset(blocks + i * block_bytes, 1, block_bytes / 8 * used_eighths[i]);
    }
    uintptr_t next = huge_pages_collapse_next(block_bytes, (uintptr_t)blocks).next;
    assert_int_equal(next, (uintptr_t)blocks + block_bytes);
    next = huge_pages_collapse_next(block_bytes, next).next;
    assert_int_equal(next, (uintptr_t)blocks + 3 * block_bytes);
    while (next != 0) {
        next = huge_pages_collapse_next(block_bytes, next).next;
    }
    assert_memory_equal(collapses, ((int[]){1, 0, 1, 0}), sizeof collapses);
    assert_int_equal(blocks[block_bytes - 1], 1);
    assert_int_equal(blocks[3 * block_bytes - 1], 0);
    assert_int_equal(munmap(mapped, mapped_bytes), 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_resident_blocks_are_collapsed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
