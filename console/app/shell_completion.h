/* Tab completion for bash and zsh. The generated scripts call back into barnabas for candidates, so
 * they always match the installed version. */
#ifndef CONSOLE_APP_SHELL_COMPLETION_H
#define CONSOLE_APP_SHELL_COMPLETION_H

#include "console/app/options.h"

/* The first argument with which the scripts call barnabas. */
#define SHELL_COMPLETION_ARGUMENT "__complete"

/* Prints the script for the named shell. Returns the exit status: 0, or 2 for an unknown shell. */
int shell_completion_run(const struct options *o);
/* Prints one candidate per line for the last word of `line`, which holds the command line up to the
 * cursor and is modified. Names come from the cluster that the line selects, if it responds within
 * a second and needs no password prompt. Returns 1 if the shell should complete a file name
 * instead, otherwise 0. */
int shell_completion_print_candidates(char *line);

#endif
