/* Runs the actions of a shell command that consists of several. Each is recorded by itself. */
#pragma once

#include "common/wire/kafka_error.h"
#include "console/core/app/options.h"

struct action_ops;

struct action_step {
    const struct action_ops *action;
    const char *words[OPTIONS_MAX_WORDS]; /* its arguments; they end with NULL */
    const void *options;                  /* see action_arguments.options */
    const char *password;                 /* if it needs one */
    const char *title; /* Replaces the action's in the line about a success, unless it is NULL. */
    int64_t retry_ms;  /* how long to repeat a refused step, as after a change of the controller */
    /* Kafka's errors that mean that the step has nothing to do. Unused ones are KAFKA_NONE. */
    enum kafka_error harmless_errors[2];
    void (*on_poll)(void *ctx); /* Runs after each poll, unless it is NULL. */
    void *ctx;
};

/* Returns false, with the remedy in `text`, if console.ini or --read-only forbids changes, or if
 * --confirm does not repeat the name of a protected context and then `name`, which may be NULL. A
 * dry run is always permitted. */
bool action_steps_are_permitted(const struct options *o, const char *cluster_id, const char *name,
                                struct err_text *text);
/* Runs a step, or previews it with --dry-run, and prints its outcome. Returns an exit status of
 * action_runner.h. The caller must have checked the permission. */
int action_steps_run(const struct options *o, const struct action_step *step);
/* Returns the stream for progress, which is standard error if standard output is for JSON. */
FILE *action_steps_output(const struct options *o);
/* Prints the command's result in the chosen format, and returns `status`. */
int action_steps_finish(const struct options *o, int status, const char *message);
