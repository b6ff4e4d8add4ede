/* The console's wall clock. Tests link tests/console/driver/simulated_clock.c in its place. */
#pragma once

#include "common/base/prelude.h"

/* Returns Unix time in milliseconds. */
int64_t clock_ms(void);
