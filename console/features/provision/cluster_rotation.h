/* The part of `cluster init` that needs the running cluster, and the instructions of a rotation. */
#pragma once

#include "console/core/app/options.h"
#include "console/features/provision/cluster_dir.h"

/* Returns true if the next stage needs the operator's word that every client has the new CA. */
bool cluster_rotation_awaits_clients(const struct cluster_layout *layout);
/* Call this before the prepared files of `dir` are written. If they leave a stage, checks that
 * every node has finished it, and stores the administrator's new password in the cluster, which can
 * be repeated. Returns ERR_BUSY if a node has not, ERR_STALE if it has the files of another copy of
 * the directory, and ERR_INVALID if a confirmation is missing. */
enum err cluster_rotation_admit(struct cluster_dir *dir, const struct file_context *context,
                                bool are_clients_ready, struct err_text *text);
/* Waits until every node reports the stage and the revocation list that `dir` has just written, and
 * prints what it waits for. The errors are the first two above. */
enum err cluster_rotation_await(struct cluster_dir *dir, const struct file_context *context,
                                int64_t timeout_ms, struct err_text *text);
/* Returns what the nodes do in a stage, as in "use the new credentials". */
const char *cluster_rotation_describe(enum rotation_stage stage);
/* Prints the stage and the operator's next steps, if a rotation is in progress or has just ended.
 */
void cluster_rotation_print(const struct options *o, const struct cluster_dir *dir);
