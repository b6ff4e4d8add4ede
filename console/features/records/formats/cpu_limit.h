/* Limits the processor time for encoding one value. A registry's schema can demand exponentially
 * many steps, and also decides the cost of each, so a count of steps is not a bound. */
#pragma once

#include "common/base/prelude.h"

/* Starts as all zeros, and belongs to one thread. */
struct cpu_limit {
    bool is_reached; /* Stays true. The caller may set it for a limit of its own. */
    int64_t checked_ms;
    int64_t deadline_ms;
};

/* Returns false once the thread has computed for three seconds since the first call. */
bool cpu_limit_allows(struct cpu_limit *limit);
