#include "broker/os/huge_pages.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "broker/env/scheduler.h"
#include "broker/os/os_internal.h"

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* Linux 6.1; glibc defines it from version 2.37 on. */
#endif

#define SETTINGS_DIR "/sys/kernel/mm/transparent_hugepage/"

enum {
    CHECK_INTERVAL_MS = 1000,
    BUSY_CPU_PERCENT = 10,
    /* A pause is this many times as long as the collapse before it. With several tenants, the
     * growth of one must delay well under a hundredth of the others' requests. */
    PAUSE_FACTOR = 25,
    SHARED_PAUSE_FACTOR = 250,
    PAUSE_MIN_MS = 10,
    PASS_MIN_FAULTS = 256,
    MAPPING_MAX_GIB = 256,
    /* With base pages of 64 KiB, a huge page has 512 MiB, which takes too long to copy. */
    HUGE_PAGE_MAX_BYTES = 2 << 20,
    BASE_PAGE_MIN_BYTES = 4 << 10
};

struct huge_pages {
    struct env *env;
    size_t size_bytes;
    struct env_timer timer; /* Armed unless the job runs. */
    struct env_job job;
    int64_t cpu_us;              /* The CPU time of the process when the current interval began. */
    long pass_faults;            /* The page faults of the process when the last pass began. */
    struct huge_pages_step step; /* The last one. `next` is 0 between passes. */
};

/* Returns false if the file cannot be read. */
static bool read_line(const char *path, char *line, int size)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return false;
    }
    bool has_line = fgets(line, size, file) != NULL;
    (void)fclose(file);
    return has_line;
}

size_t huge_pages_size_bytes(void)
{
    char line[128];
    /* MADV_COLLAPSE would also override an administrator's "never". A kernel that knows the advice
     * accepts an empty range. */
    if (!read_line(SETTINGS_DIR "enabled", line, sizeof line) ||
        strstr(line, "[madvise]") == NULL || madvise(NULL, 0, MADV_COLLAPSE) != 0 ||
        !read_line(SETTINGS_DIR "hpage_pmd_size", line, sizeof line)) {
        return 0;
    }
    size_t size_bytes = strtoul(line, NULL, 10);
    return size_bytes <= HUGE_PAGE_MAX_BYTES ? size_bytes : 0;
}

static void *pointer_to(uintptr_t address)
{
    return (void *)address; /* NOLINT(performance-no-int-to-ptr) */
}

static bool is_nearly_resident(void *block, size_t size_bytes)
{
    unsigned char residency[HUGE_PAGE_MAX_BYTES / BASE_PAGE_MIN_BYTES];
    size_t count = size_bytes / (size_t)sysconf(_SC_PAGESIZE);
    ASSERT(count <= sizeof residency);
    return mincore(block, size_bytes, residency) == 0 &&
           ARRAY_SUM(size_t, page, residency, count, *page & 1U) >= count - count / 8;
}

/* Parses a line of /proc/self/maps, such as "5610f000-56a30000 rw-p 00000000 00:00 0   [heap]".
 * Returns true if the mapping is private, writable and has no file. */
static bool parse_anonymous_mapping(const char *line, uintptr_t *start, uintptr_t *end)
{
    static const char anonymous[] = " rw-p 00000000 00:00 0 ";
    char *rest = NULL;
    *start = strtoul(line, &rest, 16);
    *end = *rest == '-' ? strtoul(rest + 1, &rest, 16) : 0;
    return strncmp(rest, anonymous, sizeof anonymous - 1) == 0;
}

/* Returns the address of the first block that is worth collapsing, or 0. */
static uintptr_t find_block(size_t size_bytes, uintptr_t from)
{
    FILE *maps = fopen("/proc/self/maps", "re");
    if (maps == NULL) {
        return 0;
    }
    char line[PATH_MAX + 128];
    uintptr_t found = 0;
    while (found == 0 && fgets(line, sizeof line, maps) != NULL) {
        uintptr_t start = 0;
        uintptr_t end = 0;
        /* A sanitizer reserves terabytes. Scanning them would delay the node's exit for minutes. */
        if (!parse_anonymous_mapping(line, &start, &end) || (end - start) >> 30 > MAPPING_MAX_GIB) {
            continue;
        }
        start = (MAX(start, from) + size_bytes - 1) / size_bytes * size_bytes;
        for (; found == 0 && start + size_bytes <= end; start += size_bytes) {
            found = is_nearly_resident(pointer_to(start), size_bytes) ? start : 0;
        }
    }
    (void)fclose(maps);
    return found;
}

struct huge_pages_step huge_pages_collapse_next(size_t size_bytes, uintptr_t from)
{
    uintptr_t block = find_block(size_bytes, from);
    if (block == 0) {
        return (struct huge_pages_step){0};
    }
    int64_t start_us = os_clock_us(CLOCK_THREAD_CPUTIME_ID);
    /* The call never changes any content, even if another thread has unmapped the block meanwhile.
     * After a failure, the next pass tries again. */
    (void)madvise(pointer_to(block), size_bytes, MADV_COLLAPSE);
    return (struct huge_pages_step){block + size_bytes,
                                    os_clock_us(CLOCK_THREAD_CPUTIME_ID) - start_us};
}

static void begin_interval(struct huge_pages *pages)
{
    pages->cpu_us = os_clock_us(CLOCK_PROCESS_CPUTIME_ID);
    env_timer_after(pages->env, &pages->timer, CHECK_INTERVAL_MS);
}

static void run_step(struct env_job *job, struct env_fs *fs UNUSED)
{
    struct huge_pages *pages = CONTAINER_OF(job, struct huge_pages, job);
    pages->step = huge_pages_collapse_next(pages->size_bytes, pages->step.next);
}

static void on_step_done(struct env_job *job)
{
    struct huge_pages *pages = CONTAINER_OF(job, struct huge_pages, job);
    if (pages->step.next == 0) {
        begin_interval(pages);
        return;
    }
    int64_t factor = scheduler_has_rivals(pages->env) ? SHARED_PAUSE_FACTOR : PAUSE_FACTOR;
    int64_t pause_ms = MAX(pages->step.collapse_us * factor / 1000, PAUSE_MIN_MS);
    env_timer_after(pages->env, &pages->timer, pause_ms);
}

/* Returns true, and notes the start of a pass, if the node was busy in the last interval and has
 * touched enough memory since the last pass. */
static bool begin_pass(struct huge_pages *pages)
{
    int64_t used_ms = (os_clock_us(CLOCK_PROCESS_CPUTIME_ID) - pages->cpu_us) / 1000;
    struct rusage usage;
    if (used_ms < CHECK_INTERVAL_MS * BUSY_CPU_PERCENT / 100 ||
        getrusage(RUSAGE_SELF, &usage) != 0 ||
        usage.ru_minflt - pages->pass_faults < PASS_MIN_FAULTS) {
        return false;
    }
    pages->pass_faults = usage.ru_minflt;
    return true;
}

static void on_timer(struct env_timer *timer)
{
    struct huge_pages *pages = CONTAINER_OF(timer, struct huge_pages, timer);
    if (pages->step.next == 0 && !begin_pass(pages)) {
        begin_interval(pages);
        return;
    }
    struct env_queue *queue = env_queue_open(pages->env, ENV_WORKER_BULK);
    env_job_submit(pages->env, queue, &pages->job);
    env_queue_close(pages->env, queue);
}

struct huge_pages *huge_pages_start(struct env *env)
{
    size_t size_bytes = huge_pages_size_bytes();
    if (size_bytes == 0) {
        return NULL;
    }
    struct huge_pages *pages =
        MEM_NEW(struct huge_pages, .env = env, .size_bytes = size_bytes, .timer.fire = on_timer,
                .job = {.run = run_step, .done = on_step_done});
    begin_interval(pages);
    return pages;
}

void huge_pages_free(struct huge_pages *pages)
{
    if (pages != NULL) {
        env_timer_cancel(pages->env, &pages->timer);
        mem_free(pages);
    }
}
