/* Determines whether a file range has stayed in the page cache since the broker validated it.
 *
 * The kernel tells which pages are cached now, with cachestat (Linux 6.5) or the slower mincore,
 * but not whether they were evicted and read again. Every read or write that is about to load pages
 * from the disk therefore records that fact for the whole file, because readahead can load any
 * later page. Files that share a slot of the table only cause each other unnecessary checks.
 *
 * That misses two kinds of load, so it justifies trust for only ENV_CACHE_TRUST_MS:
 * - Another process reads the file. A watch (open_watch.h) proves that none has.
 * - A read or sendfile of a cached page continues an earlier readahead, or finds that the page has
 *   been evicted since the test. The kernel charges the calling thread for those blocks, so each
 *   such call on a watched file compares the thread's count, and reports a load to the watch. */
#include <sys/mman.h>
#include <sys/resource.h>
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

static struct os_page_load begin_load(const struct env_file *file, int64_t from, int64_t until)
{
    atomic_fetch_add(&os_file_page_loads(file)->running, 1);
    return (struct os_page_load){file, from, until};
}

struct os_page_load os_page_load_begin(const struct env_file *file, int64_t at, size_t size)
{
    return size == 0 || is_resident(os_file_fd(file), at, size, true)
               ? (struct os_page_load){0}
               : begin_load(file, at, at + (int64_t)size);
}

struct os_page_load os_page_load_assume(const struct env_file *file)
{
    return begin_load(file, 0, INT64_MAX);
}

static void report_to_watch(const struct env_file *file, int64_t from, int64_t until)
{
    if (open_watch_may_be_active(os_file_watch(file))) {
        open_watch_report_load(&os_of_file(file)->watches, os_file_watch(file), from, until);
    }
}

void os_page_load_end(struct os_page_load load)
{
    if (load.file == NULL) {
        return;
    }
    report_to_watch(load.file, load.from, load.until);
    struct os_page_loads *loads = os_file_page_loads(load.file);
    int64_t now_ms = os_monotonic_us() / 1000;
    int64_t last_ms = atomic_load(&loads->last_ms);
    while (last_ms < now_ms && !atomic_compare_exchange_weak(&loads->last_ms, &last_ms, now_ms)) {
    }
    atomic_fetch_sub(&loads->running, 1);
}

/* Returns the blocks that the calling thread has requested from any disk, or -1. */
static int64_t count_blocks_read(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_inblock : -1;
}

int64_t os_readahead_check_begin(const struct env_file *file)
{
    return open_watch_may_be_active(os_file_watch(file)) ? count_blocks_read() : -1;
}

void os_readahead_check_end(const struct env_file *file, int64_t at, size_t size,
                            int64_t blocks_before)
{
    int errnum = errno;
    if (open_watch_may_be_active(os_file_watch(file)) &&
        (blocks_before < 0 || count_blocks_read() != blocks_before)) {
        report_to_watch(file, at, at + (int64_t)size);
    }
    errno = errnum;
}

/* The order matters here and in the tests that follow it: a load is recorded before it makes any
 * page resident, and its time is stored before it stops counting as running. Another process opens
 * the file before it loads a page. */
static bool is_resident_without_load(const struct env_file *file, int64_t at, size_t size)
{
    return os_file_resident(file, at, size) && atomic_load(&os_file_page_loads(file)->running) == 0;
}

static bool is_unchanged(const struct env_file *file, int64_t at, size_t size, int64_t since_ms)
{
    int64_t end = at + (int64_t)size;
    /* truncate(2) needs no handle, and leaves the new last page in the cache. */
    return open_watch_may_be_active(os_file_watch(file)) &&
           open_watch_is_unchanged(&os_of_file(file)->watches, os_file_watch(file), at, end,
                                   since_ms) &&
           end <= os_file_size(file);
}

bool os_file_stayed_watched(const struct env_file *file, int64_t at, size_t size, int64_t since_ms)
{
    return open_watch_may_be_active(os_file_watch(file)) &&
           is_resident_without_load(file, at, size) && is_unchanged(file, at, size, since_ms);
}

bool os_file_stayed_cached(const struct env_file *file, int64_t at, size_t size, int64_t since_ms)
{
    if (os_monotonic_us() / 1000 - since_ms >= ENV_CACHE_TRUST_MS) {
        return os_file_stayed_watched(file, at, size, since_ms);
    }
    return is_resident_without_load(file, at, size) &&
           (atomic_load(&os_file_page_loads(file)->last_ms) < since_ms ||
            is_unchanged(file, at, size, since_ms));
}
