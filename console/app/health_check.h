/* Implements --check: prints the cluster's health and reports it in the exit status. */
#ifndef CONSOLE_APP_HEALTH_CHECK_H
#define CONSOLE_APP_HEALTH_CHECK_H

#include "console/app/options.h"

enum { CHECK_OK = 0, CHECK_WARNING = 1, CHECK_CRITICAL = 2, CHECK_UNKNOWN = 3 };

/* Prints the health report and returns one of the statuses above. With o->wait_healthy, first waits
 * up to o->timeout_ms for the cluster to become healthy. */
int health_check_run(const struct options *o);

#endif
