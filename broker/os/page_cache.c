/* Determines whether a file range has stayed in the page cache since the broker validated it.
 *
 * The kernel tells which pages are cached now, with cachestat (Linux 6.5) or the slower mincore,
 * but not whether they were evicted and read again. Every read or write that is about to load pages
 * from the disk therefore records that fact for the whole file, because readahead can load any
 * later page. Files that share a slot of the table only cause each other unnecessary checks. */
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "broker/os/os_internal.h"
#include "common/base/uninitialized.h"

enum { MINCORE_PAGES = 1024, CACHESTAT = 451 };

/* The argument structs of cachestat(2), which older kernel headers lack. */
struct cache_range {
    uint64_t from;
    uint64_t length;
};

struct cache_count {
    uint64_t cached;
    /* Unused counts of dirty, write-back, evicted and recently evicted pages. */
    uint64_t others[4];
};

static bool all_in_core(int fd, int64_t from, size_t pages, size_t page_bytes)
{
    UNINITIALIZED unsigned char residency[MINCORE_PAGES];
    void *map = mmap(NULL, pages * page_bytes, PROT_READ, MAP_SHARED, fd, from);
    if (map == MAP_FAILED) {
        return false;
    }
    bool all = mincore(map, pages * page_bytes, residency) == 0 &&
               ARRAY_ALL(item, residency, pages, (*item & 1) != 0);
    munmap(map, pages * page_bytes);
    return all;
}

/* Returns true if a read of the byte succeeds without waiting. A miss may start readahead. */
static bool reads_at_once(int fd, int64_t at)
{
    uint8_t byte = 0;
    struct iovec one = {.iov_base = &byte, .iov_len = 1};
    return preadv2(fd, &one, 1, at, RWF_NOWAIT) == 1;
}

/* `loads_on_miss` means that the caller reads the range anyway, so a probe may do so too. */
static bool is_resident(int fd, int64_t at, size_t size, bool loads_on_miss)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    ASSERT(page > 0 && at >= 0 && size > 0);
    int64_t from = at - at % page;
    size_t pages = (size_t)((at + (int64_t)size - from + page - 1) / page);
    struct cache_range range = {.from = (uint64_t)from, .length = pages * (uint64_t)page};
    struct cache_count count = {0};
    if (syscall(CACHESTAT, fd, &range, &count, 0) == 0
            ? count.cached >= pages
            : loads_on_miss && pages == 1 && reads_at_once(fd, at)) {
        return true;
    }
    /* mincore also sees the pages of a file on overlayfs, which cachestat does not count. */
    bool all = true;
    for (size_t done = 0; all && done < pages; done += MINCORE_PAGES) {
        size_t step = pages - done < MINCORE_PAGES ? pages - done : MINCORE_PAGES;
        all = all_in_core(fd, from + (int64_t)done * page, step, (size_t)page);
    }
    return all;
}

bool os_file_resident(const struct env_file *file, int64_t at, size_t size)
{
    return is_resident(os_file_fd(file), at, size, false);
}

bool os_file_loaded(const struct env_file *file, int64_t at, size_t size)
{
    int fd = os_file_fd(file);
    int64_t page = sysconf(_SC_PAGESIZE);
    int64_t last = at + (int64_t)size - 1;
    /* cachestat also counts the pages that the disk has yet to fill. The probe of the last byte
     * detects those, but also fails while XFS has locked the file for a write, so mincore decides.
     */
    return is_resident(fd, at, size, false) &&
           (reads_at_once(fd, last) || errno != EAGAIN ||
            all_in_core(fd, last - last % page, 1, (size_t)page));
}

struct os_page_loads *os_page_load_begin(const struct env_file *file, int64_t at, size_t size)
{
    return size == 0 || is_resident(os_file_fd(file), at, size, true) ? NULL
                                                                      : os_page_load_assume(file);
}

struct os_page_loads *os_page_load_assume(const struct env_file *file)
{
    struct os_page_loads *loads = os_file_page_loads(file);
    atomic_fetch_add(&loads->running, 1);
    return loads;
}

void os_page_load_end(struct os_page_loads *loads)
{
    if (loads == NULL) {
        return;
    }
    int64_t now_ms = os_monotonic_us() / 1000;
    int64_t last_ms = atomic_load(&loads->last_ms);
    while (last_ms < now_ms && !atomic_compare_exchange_weak(&loads->last_ms, &last_ms, now_ms)) {
    }
    atomic_fetch_sub(&loads->running, 1);
}

bool os_file_stayed_cached(const struct env_file *file, int64_t at, size_t size, int64_t since_ms)
{
    /* The order matters: a load is recorded before it makes any page resident, and its time is
     * stored before it stops counting as running. */
    struct os_page_loads *loads = os_file_page_loads(file);
    return os_monotonic_us() / 1000 - since_ms < ENV_CACHE_TRUST_MS &&
           os_file_resident(file, at, size) && atomic_load(&loads->running) == 0 &&
           atomic_load(&loads->last_ms) < since_ms;
}
