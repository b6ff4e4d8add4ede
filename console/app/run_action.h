/* Runs one action from the command line, with the same validation as the interactive console.
 * run_action() returns one of the exit codes below. */
#ifndef CONSOLE_APP_RUN_ACTION_H
#define CONSOLE_APP_RUN_ACTION_H

#include "console/app/options.h"

enum {
    /* The change was applied or already in effect, or --dry-run found it valid. */
    RUN_ACTION_DONE = 0,
    RUN_ACTION_FAILED = 1, /* The change was not applied, or was only partly applied. */
    RUN_ACTION_USAGE = 2,  /* The arguments are invalid. */
    RUN_ACTION_UNKNOWN = 3 /* The cluster did not respond, or the outcome is unknown. */
};

int run_action(const struct options *o);

#endif
