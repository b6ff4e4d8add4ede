/* The console's wall clock. Tests link tests/console/driver/simulated_clock.c in its place. */
#ifndef CONSOLE_MODEL_CLOCK_H
#define CONSOLE_MODEL_CLOCK_H

#include <stdint.h>

/* Returns Unix time in milliseconds. */
int64_t clock_ms(void);

#endif
