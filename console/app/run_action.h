/* The commands that run one action from the shell. */
#ifndef CONSOLE_APP_RUN_ACTION_H
#define CONSOLE_APP_RUN_ACTION_H

#include "console/app/action_runner.h"

/* Runs the command, prints its plan and outcome, and returns its exit status. */
int run_action(const struct options *o);
/* Reports a failure that occurred before there was a plan, and returns `status`. */
int run_action_fail(const struct options *o, int status, const char *message);

#endif
