#include "tests/console/driver/simulated_clock.h"

#include <time.h>

#include "common/base/assert.h"

static int64_t simulated_ms; /* The simulated time, or 0 to use the system clock. */

int64_t clock_ms(void)
{
    struct timespec now;
    if (simulated_ms != 0) {
        return simulated_ms;
    }
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void clock_freeze(int64_t ms)
{
    ASSERT(ms > 0);
    simulated_ms = ms;
}

void clock_advance(int64_t ms)
{
    ASSERT(simulated_ms != 0 && ms >= 0);
    simulated_ms += ms;
}

bool clock_is_frozen(void)
{
    return simulated_ms != 0;
}
