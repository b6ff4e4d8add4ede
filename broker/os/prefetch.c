/* Bytes of a file that are about to be sent: are they in memory, and if not, fetched by a worker.
 *
 * sendfile of a page that is not there stops the loop until the disk has answered, and with it
 * every connection. cachestat (Linux 6.5) counts the pages there are in no time; some of them may
 * still be on their way from the disk, so one in sixteen is asked for its first byte, without
 * waiting. mincore does for older systems, at three times the cost (23 us a MiB, where sending
 * takes 100 and more); both answer truthfully to whoever may write the file, as we may. Where
 * neither can be asked the range is sent as it is.
 *
 * The job tells the system what is wanted and what comes after it, and then asks for a byte of each
 * page, which copies nothing to speak of and returns when the page is there. Pages that go again
 * before they are sent are read by sendfile after all: rather that than fetching forever. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "broker/os/os_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum { PAGES_MAX = 1024, SAMPLE_PAGES = 16, CACHESTAT = 451 };

/* The system's, which older headers do not have. */
struct cache_range {
    uint64_t from;
    uint64_t length;
};

struct cache_count {
    uint64_t cached;
    uint64_t others[4]; /* dirty, under write-back, evicted, recently evicted */
};

struct warm {
    struct env_job job;
    struct env_file *file; /* a reference */
    int64_t at;
    size_t size;
    struct net_wait *wait;
};

/* How long the range is, in pages, and where the first begins. */
static size_t pages_of(int64_t at, size_t size, int64_t *from)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    ASSERT(page > 0 && at >= 0 && size > 0);
    *from = at - at % page;
    return (size_t)((at + (int64_t)size - *from + page - 1) / page);
}

/* Whether reading a byte would have to wait. */
static bool must_be_read(int fd, int64_t at)
{
    uint8_t byte = 0;
    struct iovec one = {.iov_base = &byte, .iov_len = 1};
    return preadv2(fd, &one, 1, at, RWF_NOWAIT) < 0 && errno == EAGAIN;
}

/* All there? *known is false where the system cannot tell. */
static bool counted(int fd, int64_t from, size_t pages, bool *known)
{
    int64_t page = sysconf(_SC_PAGESIZE);
    struct cache_range range = {.from = (uint64_t)from, .length = pages * (uint64_t)page};
    struct cache_count count = {0};
    *known = syscall(CACHESTAT, fd, &range, &count, 0) == 0;
    if (!*known || count.cached < pages) {
        return false;
    }
    bool all = !must_be_read(fd, from + (int64_t)(pages - 1) * page);
    for (size_t i = 0; all && i < pages; i += SAMPLE_PAGES) {
        all = !must_be_read(fd, from + (int64_t)i * page);
    }
    return all;
}

bool os_file_resident(const struct env_file *file, int64_t at, size_t size)
{
    unsigned char there[PAGES_MAX];
    bool known = false;
    int64_t from = 0;
    size_t pages = pages_of(at, size, &from);
    ASSERT(pages <= PAGES_MAX);
    bool all_there = counted(os_file_fd(file), from, pages, &known);
    if (known) {
        return all_there;
    }
    size_t length = (size_t)(at - from) + size;
    void *map = mmap(NULL, length, PROT_READ, MAP_SHARED, os_file_fd(file), from);
    if (map == MAP_FAILED) {
        return true;
    }
    bool all = true;
    if (mincore(map, length, there) == 0) {
        for (size_t i = 0; all && i < pages; i++) {
            all = (there[i] & 1) != 0;
        }
    }
    munmap(map, length);
    return all;
}

static void warm_run(struct env_job *job, struct env_fs *fs)
{
    struct warm *w = CONTAINER_OF(job, struct warm, job);
    int64_t from = 0;
    size_t pages = pages_of(w->at, w->size, &from);
    int64_t page = sysconf(_SC_PAGESIZE);
    (void)posix_fadvise(os_file_fd(w->file), w->at, 2 * (off_t)w->size, POSIX_FADV_WILLNEED);
    for (size_t i = 0; i < pages; i++) {
        uint8_t byte = 0;
        size_t got = 0;
        if (env_fs_read(fs, w->file, &byte, 1, from + (int64_t)i * page, &got, NULL) != ERR_NONE ||
            got == 0) {
            break; /* sending says what is wrong */
        }
    }
}

static void warm_done(struct env_job *job)
{
    struct warm *w = CONTAINER_OF(job, struct warm, job);
    net_warmed(w->wait);
    env_file_unref(w->file);
    mem_free(w);
}

bool os_file_warm(struct os *os, struct env_file *file, int64_t at, size_t size,
                  struct net_wait *wait)
{
    if (os_file_resident(file, at, size)) {
        return false;
    }
    struct warm *w = mem_zalloc(sizeof *w);
    w->job = (struct env_job){.run = warm_run, .done = warm_done};
    w->file = env_file_ref(file);
    w->at = at;
    w->size = size;
    w->wait = wait;
    /* A lane of its own: none waits for another's. */
    struct env_lane *lane = env_lane_open(&os->env, ENV_WORKER_READ);
    env_job_submit(&os->env, lane, &w->job);
    env_lane_close(&os->env, lane);
    return true;
}
