/* Implements `cluster restart`, a rolling restart that `change resume` can continue. */
#ifndef CONSOLE_APP_CLUSTER_RESTART_H
#define CONSOLE_APP_CLUSTER_RESTART_H

#include "console/app/options.h"

enum err cluster_restart_prepare(struct options *o, struct err_text *text);
/* These return an exit status of action_runner.h. */
int cluster_restart_run(const struct options *o);
/* Runs `change resume`: continues a rolling restart, and passes any other change to run_action().
 */
int cluster_restart_resume(const struct options *o);
/* If the change `id` is a rolling restart that has left a broker evacuated, prints the commands
 * that restore its leaders. */
void cluster_restart_report_forgotten(const struct options *o, const char *id);

#endif
