/* For a target that keeps a simulated broker between inputs. LeakSanitizer cannot see the stacks of
 * that broker's suspended jobs, so it looks for leaks only at the exit. */
#pragma once

/* The target defines this function, which frees its broker if it has one. It runs at the exit. */
void fuzz_tear_down(void);
/* Call this after each start of a broker. */
void persistent_runs_begin(void);
