/* Crashes in the way that its argument names, for test_crash_report.py. */
#include <unistd.h>

#include "common/base/crash.h"
#include "common/base/prelude.h"
#include "common/base/thread.h"

__attribute__((noinline)) static int recurse(volatile int *depth)
{
    volatile int next = *depth + 1;
    return next < 0 ? 0 : recurse(&next) + next;
}

static void *misbehave(void *fault)
{
    int *volatile unmapped = (int *)4096;
    volatile int depth = 0;
    ASSERT(!str_equal(fault, "assertion"));
    *unmapped = str_equal(fault, "overflow") ? recurse(&depth) : 0;
    return NULL;
}

/* Usage: crashing_program assertion|overflow|write THREADS. With 0, the main thread crashes. */
int main(int argc, char **argv)
{
    crash_install("test");
    ASSERT(argc == 3);
    flockfile(stderr); /* The report must not need this lock. */
    if (str_equal(argv[2], "0")) {
        misbehave(argv[1]);
    }
    for (long i = strtol(argv[2], NULL, 10); i > 0; i--) {
        pthread_t thread;
        thread_start(&thread, NULL, misbehave, argv[1]);
    }
    for (;;) {
        pause();
    }
}
