/* Replaces the console's clocks, timers and sockets at link time. All event loops share one queue
 * of events, so an open console keeps polling while a shell command runs. */
#pragma once

#include "tests/console/simulation/world.h"

/* Connects the console to `w`, and calls `on_step` after each of its steps. No session may be open.
 */
void environment_start(struct world *w, void (*on_step)(void));
/* Runs all event loops until the world's clock reaches `until_ms`. */
void environment_run(int64_t until_ms);
