#include "console/features/records/formats/cpu_limit.h"

#include <time.h>

enum { LIMIT_MS = 3000 };

static int64_t read_ms(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

bool cpu_limit_allows(struct cpu_limit *limit)
{
    /* Reading the processor time needs a system call, so it is done once per millisecond. Most
     * records are finished before the first. */
    int64_t now_ms = read_ms(CLOCK_MONOTONIC);
    limit->checked_ms = limit->checked_ms == 0 ? now_ms : limit->checked_ms;
    if (now_ms != limit->checked_ms && !limit->is_reached) {
        int64_t used_ms = read_ms(CLOCK_THREAD_CPUTIME_ID);
        limit->checked_ms = now_ms;
        limit->deadline_ms = limit->deadline_ms == 0 ? used_ms + LIMIT_MS : limit->deadline_ms;
        limit->is_reached = used_ms >= limit->deadline_ms;
    }
    return !limit->is_reached;
}
