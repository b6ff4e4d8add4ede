/* The options and the functions that the rows of feature.c name. */
#pragma once

#include "console/core/app/options.h"
#include "console/features/restart/restart_command.h"

struct change_journal;

enum { DEFAULT_NODE_TIMEOUT_MS = 600000 };

/* Strings are NULL unless given. */
struct restart_options {
    int32_t node; /* The argument of a command for one node. */
    const char *rack;
    const char *brokers;
    const char *command; /* --exec */
    int64_t timeout_ms;  /* --node-timeout, or 0. */
    bool allows_outage;
    bool allows_two_voters;
};

static inline const struct restart_options *restart_options_of(const struct options *o)
{
    return o->own;
}

#define OPTION_EXEC                                                                                \
    "exec", 0, "COMMAND",                                                                          \
        "the shell command that restarts, stops or sets up a node, with {host} or {id} for the "   \
        "node; "                                                                                   \
        "without it, the console asks you to do that",                                             \
        .position = 300
#define OPTION_NODE_TIMEOUT                                                                        \
    "node-timeout", 0, "SECONDS",                                                                  \
        "how long to wait for each step of a node that makes no progress (default: 600)",          \
        .parse = restart_command_parse_timeout, .position = 310
#define OPTION_ALLOW_OUTAGE                                                                        \
    "allow-outage", 0, nullptr,                                                                    \
        "also stop nodes without which a partition or the quorum has too few replicas, as with a " \
        "replication factor of 1, or while another node is marked for a restart or in "            \
        "maintenance",                                                                             \
        .position = 320

extern const struct parameter cluster_restart_resume_parameters[];

/* `broker retire` runs several actions. It returns an exit status of
 * action_runner.h, and continues where it ended if it is repeated. */
int broker_retire_run(const struct options *o);

/* Implements `cluster restart`, a rolling restart that `change continue` can continue. */
enum err cluster_restart_prepare(struct options *o, struct err_text *text);
/* These return an exit status of action_runner.h. */
int cluster_restart_run(const struct options *o);
/* `cluster continue-restart` and `cluster end-outage`, for the run of a console that has died. */
int cluster_restart_continue(const struct options *o);
int cluster_restart_end_outage(const struct options *o);
/* Ends the run of `mark`, an abandoned mark of `m`, without running a command. */
int end_outage_run(const struct options *o, const struct model *m,
                   const struct planned_outage *mark);
/* Runs `change continue`: continues a rolling restart or a retirement, and passes any other change
 * to run_action(). */
int cluster_restart_resume(const struct options *o);
/* If the change `id` is a rolling restart that has left a broker evacuated, prints the commands
 * that restore its leaders. */
void cluster_restart_report_forgotten(const struct options *o, struct change_journal *journal,
                                      const char *id);
