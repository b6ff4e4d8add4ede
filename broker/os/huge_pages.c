#include "broker/os/huge_pages.h"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "broker/os/os_internal.h"

#ifndef MADV_COLLAPSE
#define MADV_COLLAPSE 25 /* Linux 6.1; glibc defines it from version 2.37 on. */
#endif

#define SETTINGS_DIR "/sys/kernel/mm/transparent_hugepage/"

enum {
    CHECK_INTERVAL_MS = 1000,
    BUSY_CPU_PERCENT = 10,
    STEP_BUDGET_US = 20000,
    PASS_MIN_FAULTS = 256,
    /* A thread that touches a block waits while the kernel copies it. With base pages of 64 KiB, a
     * huge page has 512 MiB. */
    HUGE_PAGE_MAX_BYTES = 2 << 20,
    BASE_PAGE_MIN_BYTES = 4 << 10
};

struct huge_pages {
    struct env *env;
    size_t size_bytes;
    struct env_timer timer; /* Armed unless the job runs. */
    struct env_job job;
    int64_t cpu_us;      /* The CPU time of the process when the timer was armed. */
    long pass_faults;    /* The page faults of the process when the last pass began. */
    uintptr_t next_step; /* Where the pass continues, or 0 between passes. */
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

/* Another thread may unmap a block meanwhile. The calls then fail, and never change its content. */
uintptr_t huge_pages_collapse(size_t size_bytes, uintptr_t from, int64_t budget_us)
{
    int64_t deadline_us = os_monotonic_us() + budget_us;
    FILE *maps = fopen("/proc/self/maps", "re");
    if (maps == NULL) {
        return 0;
    }
    char line[PATH_MAX + 128];
    uintptr_t next = 0;
    while (next == 0 && fgets(line, sizeof line, maps) != NULL) {
        uintptr_t start = 0;
        uintptr_t end = 0;
        if (!parse_anonymous_mapping(line, &start, &end)) {
            continue;
        }
        start = (MAX(start, from) + size_bytes - 1) / size_bytes * size_bytes;
        for (; next == 0 && start + size_bytes <= end; start += size_bytes) {
            void *block = (void *)start; /* NOLINT(performance-no-int-to-ptr) */
            if (is_nearly_resident(block, size_bytes)) {
                (void)madvise(block, size_bytes, MADV_COLLAPSE); /* The next pass tries again. */
            }
            next = os_monotonic_us() >= deadline_us ? start + size_bytes : 0;
        }
    }
    (void)fclose(maps);
    return next;
}

static void arm_timer(struct huge_pages *pages)
{
    pages->cpu_us = os_clock_us(CLOCK_PROCESS_CPUTIME_ID);
    env_timer_after(pages->env, &pages->timer, CHECK_INTERVAL_MS);
}

static void run_step(struct env_job *job, struct env_fs *fs UNUSED)
{
    struct huge_pages *pages = CONTAINER_OF(job, struct huge_pages, job);
    pages->next_step = huge_pages_collapse(pages->size_bytes, pages->next_step, STEP_BUDGET_US);
}

static void on_step_done(struct env_job *job)
{
    arm_timer(CONTAINER_OF(job, struct huge_pages, job));
}

/* Returns true, and notes the start of a pass, if enough memory was touched since the last one. */
static bool begin_pass(struct huge_pages *pages)
{
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) != 0 ||
        usage.ru_minflt - pages->pass_faults < PASS_MIN_FAULTS) {
        return false;
    }
    pages->pass_faults = usage.ru_minflt;
    return true;
}

static void on_check_due(struct env_timer *timer)
{
    struct huge_pages *pages = CONTAINER_OF(timer, struct huge_pages, timer);
    int64_t used_ms = (os_clock_us(CLOCK_PROCESS_CPUTIME_ID) - pages->cpu_us) / 1000;
    bool is_busy = used_ms >= CHECK_INTERVAL_MS * BUSY_CPU_PERCENT / 100;
    if (!is_busy || (pages->next_step == 0 && !begin_pass(pages))) {
        arm_timer(pages);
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
        MEM_NEW(struct huge_pages, .env = env, .size_bytes = size_bytes, .timer.fire = on_check_due,
                .job = {.run = run_step, .done = on_step_done});
    arm_timer(pages);
    return pages;
}

void huge_pages_free(struct huge_pages *pages)
{
    if (pages != NULL) {
        env_timer_cancel(pages->env, &pages->timer);
        mem_free(pages);
    }
}
