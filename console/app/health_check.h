/* Implements `cluster check`, `broker check` and `group check`, which report in the exit status. */
#ifndef CONSOLE_APP_HEALTH_CHECK_H
#define CONSOLE_APP_HEALTH_CHECK_H

#include "console/app/options.h"

enum { CHECK_OK = 0, CHECK_WARNING = 1, CHECK_CRITICAL = 2, CHECK_UNKNOWN = 3 };

/* Prints the health report and returns one of the statuses above. With o->wait_healthy, first waits
 * up to o->timeout_ms for the cluster to become healthy. */
int health_check_run(const struct options *o);
/* These make the command's argument the subject of the check. */
enum err health_check_prepare_broker(struct options *o, struct err_text *text);
enum err health_check_prepare_group(struct options *o, struct err_text *text);

#endif
