/* The delay between concurrent attempts to connect to alternative addresses. */
#pragma once

#include "common/base/prelude.h"

/* Returns the Connection Attempt Delay of RFC 8305, section 5, between its recommended value and
 * its minimum. It shrinks for a long list, so that all attempts start within two seconds. */
static inline int64_t stagger_delay_ms(size_t address_count)
{
    enum { RECOMMENDED_MS = 250, MIN_MS = 10, TOTAL_MS = 2000 };
    int64_t share_ms = TOTAL_MS / ((int64_t)address_count + 1);
    return share_ms > RECOMMENDED_MS ? RECOMMENDED_MS : share_ms < MIN_MS ? MIN_MS : share_ms;
}
