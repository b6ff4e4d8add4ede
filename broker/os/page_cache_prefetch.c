/* Loads file ranges into the page cache before sendfile, which would otherwise block the event loop
 * on a disk read.
 *
 * cachestat (Linux 6.5) counts the cached pages. Its count includes pages that are still being
 * read, so every 64th page is also probed with a non-blocking read. Older kernels use mincore,
 * which is slower. If neither works, the range is sent without prefetching.
 *
 * The prefetch job requests readahead and then sends the range to /dev/null to wait for it. Pages
 * that are evicted again before they are sent are left to sendfile, which guarantees progress. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "broker/os/os_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum { PAGES_MAX = 1024, SAMPLE_PAGES = 64, CACHESTAT = 451 };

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

struct prefetch_job {
    struct env_job job;
    struct env_file *file; /* The job holds a reference to the file. */
    int64_t at;
    size_t size;
    struct net_wait *wait;
};

/* Returns the number of pages that the range spans, and stores the first page's offset in *from. */
static size_t pages_of(int64_t at, size_t size, int64_t *from)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    ASSERT(page > 0 && at >= 0 && size > 0);
    *from = at - at % page;
    return (size_t)((at + (int64_t)size - *from + page - 1) / page);
}

/* Returns true if reading the byte at this offset would block on the disk. */
static bool would_block(int fd, int64_t at)
{
    uint8_t byte = 0;
    struct iovec one = {.iov_base = &byte, .iov_len = 1};
    return preadv2(fd, &one, 1, at, RWF_NOWAIT) < 0 && errno == EAGAIN;
}

/* Returns true if all pages are cached. Sets *known to false if cachestat is unavailable. */
static bool all_pages_cached(int fd, int64_t from, size_t pages, bool *known)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    struct cache_range range = {.from = (uint64_t)from, .length = pages * (uint64_t)page};
    struct cache_count count = {0};
    *known = syscall(CACHESTAT, fd, &range, &count, 0) == 0;
    if (!*known || count.cached < pages) {
        return false;
    }
    bool all = true;
    for (size_t i = 0; all && i < pages; i += SAMPLE_PAGES) {
        all = !would_block(fd, from + (int64_t)(pages - 1 - i) * page);
    }
    return all;
}

bool os_file_resident(const struct env_file *file, int64_t at, size_t size)
{
    unsigned char residency[PAGES_MAX];
    bool known = false;
    int64_t from = 0;
    size_t pages = pages_of(at, size, &from);
    ASSERT(pages <= PAGES_MAX);
    bool cached = all_pages_cached(os_file_fd(file), from, pages, &known);
    if (known) {
        return cached;
    }
    size_t length = (size_t)(at - from) + size;
    void *map = mmap(NULL, length, PROT_READ, MAP_SHARED, os_file_fd(file), from);
    if (map == MAP_FAILED) {
        return true;
    }
    bool all = true;
    if (mincore(map, length, residency) == 0) {
        for (size_t i = 0; all && i < pages; i++) {
            all = (residency[i] & 1) != 0;
        }
    }
    munmap(map, length);
    return all;
}

static void prefetch_run(struct env_job *job, struct env_fs *fs)
{
    struct prefetch_job *prefetch = CONTAINER_OF(job, struct prefetch_job, job);
    int fd = os_file_fd(prefetch->file);
    off_t at = prefetch->at;
    (void)fs;
    (void)posix_fadvise(fd, at, 2 * (off_t)prefetch->size, POSIX_FADV_WILLNEED);
    int sink = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (sink >= 0) {
        /* The later sendfile call to the socket will meet any read error again and report it. */
        (void)sendfile(sink, fd, &at, prefetch->size);
        close(sink);
    }
}

static void prefetch_done(struct env_job *job)
{
    struct prefetch_job *prefetch = CONTAINER_OF(job, struct prefetch_job, job);
    os_prefetch_done(os_of_file(prefetch->file), prefetch->wait);
    env_file_unref(prefetch->file);
    mem_free(prefetch);
}

bool os_file_prefetch(struct os *os, struct env_file *file, int64_t at, size_t size,
                      struct net_wait *wait)
{
    if (os_file_resident(file, at, size)) {
        return false;
    }
    struct prefetch_job *prefetch = mem_zalloc(sizeof *prefetch);
    prefetch->job = (struct env_job){.run = prefetch_run, .done = prefetch_done};
    prefetch->file = env_file_ref(file);
    prefetch->at = at;
    prefetch->size = size;
    prefetch->wait = wait;
    os_file_job_submit(os, file, &prefetch->job);
    return true;
}
