#include "tests/fuzz/forked_runs.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#ifndef HAS_LIBFUZZER

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_set_up();
    fuzz_run(data, size);
    fuzz_tear_down();
    return 0;
}

#else

#include <errno.h>
#include <sanitizer/allocator_interface.h>
#include <sanitizer/asan_interface.h>
#include <sanitizer/lsan_interface.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/fuzz/coverage_counters.h"

enum { CHILD_RSS_MAX_KIB = 1 << 20 };

int LLVMFuzzerInitialize(int *argc, char ***argv);

static size_t edge_count;
static uint8_t *child_counters; /* These two arrays are shared with the children. */
static uint8_t *reached_edges;
static size_t fixture_bytes;

/* The time for a fork grows with the parent's memory. */
const char *__asan_default_options(void)
{
    return "quarantine_size_mb=16:malloc_context_size=8";
}

/* libFuzzer enforces -rss_limit_mb from a thread, and a child would inherit the locks that this
 * thread holds. The parent checks each child's memory instead. */
static void disable_memory_thread(int *argc, char ***argv)
{
    static char **volatile arguments; /* Keeps them from being reported as a leak. */
    arguments = mem_array((size_t)*argc + 3, sizeof *arguments);
    *argv = memcpy(arguments, *argv, (size_t)*argc * sizeof *arguments);
    arguments[(*argc)++] = mem_strdup("-rss_limit_mb=0");
    arguments[(*argc)++] = mem_strdup("-malloc_limit_mb=1024");
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    disable_memory_thread(argc, argv);
    edge_count = (size_t)(counters_end - counters);
    child_counters =
        mmap(NULL, 2 * edge_count, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(child_counters != MAP_FAILED);
    reached_edges = child_counters + edge_count;
    fuzz_set_up(); /* The first one also allocates what the process keeps for good. */
    fuzz_tear_down();
    size_t before = __sanitizer_get_current_allocated_bytes();
    fuzz_set_up();
    fixture_bytes = __sanitizer_get_current_allocated_bytes() - before;
    return 0;
}

/* Returns true if the input has reached a new edge. */
static bool publish_counters(void)
{
    uint8_t is_new = 0;
    uint8_t *restrict reached = reached_edges;
    memcpy(child_counters, counters, edge_count);
    for (size_t i = 0, count = edge_count; i < count; i++) {
        is_new |= (counters[i] != 0) & !reached[i];
        reached[i] |= counters[i] != 0;
    }
    return is_new;
}

/* A search for leaks takes as long as many inputs, so it needs new coverage and unfreed bytes. */
static _Noreturn void run_child(const uint8_t *data, size_t size)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* The parent exits when an input times out. */
    size_t other_bytes = __sanitizer_get_current_allocated_bytes() - fixture_bytes;
    fuzz_run(data, size);
    if (publish_counters()) {
        fuzz_tear_down();
        if (__sanitizer_get_current_allocated_bytes() > other_bytes) {
            __lsan_do_leak_check();
        }
    }
    _exit(0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    pid_t child = fork();
    ASSERT(child >= 0);
    if (child == 0) {
        run_child(data, size);
    }
    int status = 0;
    struct rusage usage;
    while (wait4(child, &status, 0, &usage) < 0) {
        ASSERT(errno == EINTR);
    }
    ASSERT(status == 0); /* The child has printed the cause. */
    ASSERT(usage.ru_maxrss < CHILD_RSS_MAX_KIB);
    memcpy(counters, child_counters, edge_count);
    return 0;
}

#endif
