/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* Implements `barnabas cluster check --migration`. */
/* Prints the findings. Returns the exit status: 2 if there is a blocker, else 3 if something is
 * unchecked, else 1 if there is a warning, else 0. */
int migration_check_run(const struct options *o);
