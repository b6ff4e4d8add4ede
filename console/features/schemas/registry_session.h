/* Requests and caches what the schema registry's views ask for, and runs their shell commands. */
#pragma once

#include "console/core/app/options.h"

/* Lends each view a struct registry_reader as its `state`. */
extern const struct screen_task registry_session_task;

/* Prints the command's view. No broker is needed. Returns 0, 1 for an incompatible schema, 2 for
 * invalid arguments, or 3 if the output is incomplete. */
int registry_session_run(const struct options *o);
