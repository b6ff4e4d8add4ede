/* The console's wall clock.
 *
 * Scripts that run against the mock cluster freeze the clock to make their output deterministic. */
#ifndef CONSOLE_MODEL_CLOCK_H
#define CONSOLE_MODEL_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

/* Returns Unix time in milliseconds. */
int64_t clock_ms(void);
/* Freezes the clock at `ms`. Afterwards only clock_advance() advances it. */
void clock_freeze(int64_t ms);
void clock_advance(int64_t ms);
bool clock_is_frozen(void);

#endif
