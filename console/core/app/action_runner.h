/* Runs one action to its end without a terminal, with the same checks as the interactive console.
 */
#pragma once

#include "console/core/app/options.h"

/* The exit statuses of commands that change the cluster. */
enum {
    /* The change was applied or already in effect, or --dry-run found it valid. */
    RUN_ACTION_DONE = 0,
    RUN_ACTION_FAILED = 1,  /* The change was not applied, or was only partly applied. */
    RUN_ACTION_USAGE = 2,   /* The arguments are invalid. */
    RUN_ACTION_UNKNOWN = 3, /* The cluster did not respond, or the outcome is unknown. */
    RUN_ACTION_DRIFT = 4    /* --dry-run found that the cluster differs from a valid manifest. */
};

struct action_run {
    /* In. Of the options, only target, timeout_ms, dry_run, confirm and the paths are used. */
    const struct options *options;
    struct change_journal *journal;
    bool confirmed;       /* The caller has checked --confirm, so no names are required. */
    const char *password; /* Required if the spec needs one. */
    FILE *plan_to;        /* Receives the plan before it is executed; may be NULL. */
    bool quiet;           /* Do not report progress on stderr. */
    void (*on_poll)(void *ctx); /* Runs after each poll, unless it is NULL. */
    void *ctx;

    /* Out. The caller releases `action` with action_free(); it is closed if there was no plan. */
    struct action action;
    bool plan_printed;
    bool interrupted; /* SIGINT or SIGTERM ended the run. */
    bool refused;     /* `message` is an error that kept the action from starting. */
    /* Why the action has no outcome, as after a dry run; empty if action.headline applies. */
    char message[TEXT_MAX];
};

/* Connects, plans `spec`, confirms the plan, executes it and waits for its effect. Blocks on an
 * event loop of its own, and may be called repeatedly. Takes ownership of the contents of `spec`.
 * Returns one of the statuses above. */
int action_runner_run(struct action_run *run, struct action_spec *spec);
/* Prints change_journal_take_notice() on standard error. */
void action_runner_print_notice(struct change_journal *journal);
