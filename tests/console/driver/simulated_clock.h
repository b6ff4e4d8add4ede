/* Replaces the console's clock_ms() at link time with a clock that a test can freeze. */
#pragma once

#include <stdbool.h>

#include "console/base/clock.h"

/* Freezes the clock at Unix time `ms`. Afterwards only clock_advance() advances it. */
void clock_freeze(int64_t ms);
void clock_advance(int64_t ms);
bool clock_is_frozen(void);
