/* The functions of the console's own commands, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* The commands that run one action from the shell. */
/* Runs the command, prints its plan and outcome, and returns its exit status. */
int run_action(const struct options *o);
struct change_journal;
int run_action_with_journal(const struct options *o, struct change_journal *journal);
/* Reports a failure that occurred before there was a plan, and returns `status`. */
int run_action_fail(const struct options *o, int status, const char *message);

/* Generates --help and the manual page from the option, command and key tables. */
/* Prints the help or the manual page to standard output. Returns the exit status. */
int help_run(const struct options *o);
/* Prints help, wrapped at 80 columns, for the command, the noun or the whole program. */
void help_print(const struct options *o, FILE *to);
/* Appends the barnabas(1) manual page in roff format. */
void help_append_manual(struct bytes *to);

/* Tab completion for bash and zsh. The generated scripts call back into barnabas for candidates, so
 * they always match the installed version. */
/* The first argument with which the scripts call barnabas. */
#define SHELL_COMPLETION_ARGUMENT "__complete"

/* Prints the script for the named shell. Returns the exit status: 0, or 2 for an unknown shell. */
int shell_completion_run(const struct options *o);
/* Prints one candidate per line for the last word of `line`, which holds the command line up to the
 * cursor and is modified. Names come from the cluster that the line selects, if it responds within
 * a second and needs no password prompt. Returns 1 if the shell should complete a file name
 * instead, otherwise 0. */
int shell_completion_print_candidates(char *line);
