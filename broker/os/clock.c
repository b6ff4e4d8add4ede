/* The monotonic clock. It is apart from the event loop so that the files below that can use it. */
#include "broker/os/os_internal.h"

int64_t os_monotonic_us(void)
{
    return os_clock_us(CLOCK_MONOTONIC);
}
