/* Implements `barnabas cluster check-migration`. */
#ifndef CONSOLE_APP_MIGRATION_CHECK_H
#define CONSOLE_APP_MIGRATION_CHECK_H

#include "console/app/options.h"

/* Prints the findings. Returns the exit status: 2 if there is a blocker, else 3 if something is
 * unchecked, else 1 if there is a warning, else 0. */
int migration_check_run(const struct options *o);

#endif
