#include "tests/fuzz/persistent_runs.h"

#include "common/base/prelude.h"

int skips_leak_check(void) __asm__("__lsan_is_turned_off");
const char *sanitizer_options(void) __asm__("__asan_default_options");

static bool is_running;

int skips_leak_check(void)
{
    return is_running;
}

/* With the defaults, page faults and stack traces take much of an input's time. */
const char *sanitizer_options(void)
{
    return "quarantine_size_mb=16:malloc_context_size=8";
}

static void end_runs(void)
{
    fuzz_tear_down();
    is_running = false;
}

void persistent_runs_begin(void)
{
    if (!is_running) {
        is_running = true;
        ASSERT(atexit(end_runs) == 0);
    }
}
