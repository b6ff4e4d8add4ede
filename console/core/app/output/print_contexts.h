/* Implements `cluster list`. */
#pragma once

struct options;

/* Prints the health of every cluster in console.ini. Returns 0, 1 if writing fails, or 3 if a
 * cluster did not respond. */
int print_contexts_run(const struct options *o);
