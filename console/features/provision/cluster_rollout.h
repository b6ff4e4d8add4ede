/* `cluster init --exec`: gives the hosts their files with the operator's command. */
#pragma once

#include "console/core/app/options.h"
#include "console/features/provision/cluster_dir.h"

/* Runs the command for every host of `dir`, whose files have been written, and waits until the
 * nodes report them. `barnabasd setup` can be repeated, so a host that has its files is not left
 * out. Prints the progress and any error. */
enum err cluster_rollout_run(const struct options *o, struct cluster_dir *dir,
                             const struct file_context *context);
/* Says that the clients need the new CA. Returns true if the operator then confirms on the terminal
 * that they have it. Otherwise prints how to continue. */
bool cluster_rollout_ask_for_clients(const struct cluster_dir *dir);
