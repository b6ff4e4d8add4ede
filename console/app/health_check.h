/* check: the verdict on a cluster, its reasons, and an exit status for scripts. */
#ifndef CONSOLE_APP_HEALTH_CHECK_H
#define CONSOLE_APP_HEALTH_CHECK_H

#include "console/app/options.h"

enum { CHECK_OK = 0, CHECK_WARNING = 1, CHECK_CRITICAL = 2, CHECK_UNKNOWN = 3 };

/* Prints, and returns one of the above. With o->wait_healthy it waits for a verdict of ok, until
 * o->timeout_ms. */
int check_run(const struct options *o);

#endif
