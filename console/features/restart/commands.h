/* The functions that the rows of feature.c name, grouped by the file that defines them. */
#pragma once

#include "common/base/prelude.h"

struct options;

/* `broker retire` runs several actions. It returns an exit status of
 * action_runner.h, and continues where it ended if it is repeated. */
enum err broker_retire_prepare(struct options *o, struct err_text *text);
int broker_retire_run(const struct options *o);

/* Implements `cluster restart`, a rolling restart that `change continue` can continue. */
enum err cluster_restart_prepare(struct options *o, struct err_text *text);
/* These return an exit status of action_runner.h. */
int cluster_restart_run(const struct options *o);
/* `cluster continue-restart` and `cluster end-outage`, for the run of a console that has died. */
enum err cluster_restart_prepare_takeover(struct options *o, struct err_text *text);
int cluster_restart_continue(const struct options *o);
int cluster_restart_end_outage(const struct options *o);
/* Runs `change continue`: continues a rolling restart, and passes any other change to run_action().
 */
int cluster_restart_resume(const struct options *o);
/* If the change `id` is a rolling restart that has left a broker evacuated, prints the commands
 * that restore its leaders. */
void cluster_restart_report_forgotten(const struct options *o, const char *id);
