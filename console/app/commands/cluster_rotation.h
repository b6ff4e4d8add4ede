/* The part of `cluster init --rotate` that needs the running cluster, and its instructions. */
#pragma once

#include "console/app/options.h"
#include "console/provision/cluster_dir.h"

/* Call this before the prepared files of `dir` are written. If they leave a stage, checks that
 * every node has finished it, and stores the administrator's new password in the cluster, which can
 * be repeated. Returns ERR_BUSY if a node has not, and ERR_INVALID if a confirmation is missing. */
enum err cluster_rotation_admit(const struct options *o, struct cluster_dir *dir,
                                const struct file_context *context, struct err_text *text);
/* Prints the stage and the operator's next steps, if a rotation is in progress or has just ended.
 */
void cluster_rotation_print(const struct options *o, const struct cluster_dir *dir);
