/* Prints an action's preview and progress on the command line. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/engine/action.h"

/* What has been printed so far. Zero-initialize it. */
struct progress_printer {
    const struct target *target;
    bool prints_title; /* In: no plan was printed, so the progress must name the action. */
    int done;
    int64_t printed_ms;
    int64_t paused_ms;
    char wait_reason[TEXT_MAX]; /* The last one that was printed, or empty. */
    int64_t wait_printed_ms;
    bool line_open; /* The terminal's cursor is on a progress bar. */
};

void print_plan(const struct action *a, const struct options *o, FILE *to);
/* Prints a line, and adds the options that select the cluster to each command in it. */
void print_advice(const char *text, const struct target *t, FILE *to);
/* Reports progress on stderr. A terminal gets one bar that is redrawn. Other output gets a plain
 * line when partitions finish, and every ten seconds. */
void print_progress(struct progress_printer *p, const struct action *a, int64_t now_ms);
/* Erases the bar. Call this before printing anything else. */
void print_progress_end(struct progress_printer *p);
/* Returns the options, each after a space, with which another command reaches the same cluster. */
const char *print_connection_options(const struct target *t, struct arena *arena);
/* Prints `advice`, which ends with a command, and as its argument the change `id`. */
void print_change_command(const char *advice, const char *id, const struct target *t, FILE *to);
/* Prints the commands that resume or undo the action, as far as they apply. */
void print_next_commands(const struct action *a, const struct options *o, FILE *to);
