/* Rebuilds a lost directory from copies of the hosts' /etc/barnabas ("Lost cluster directory" in
 * common/docs/runbooks.md).
 *
 * The hosts have the layout, the nodes' password, their keys and the revocations. They have no key
 * of a CA, and of the other passwords at most hashes. So the result has new passwords, and accepts
 * the old ones by their hashes until a rotation of all credentials has replaced the CA.
 *
 * If the directory was lost during a rotation, the hosts may be one stage apart. The files of a
 * stage work with nodes of the stage before, so the newest host supplies all that the hosts share.
 */
#pragma once

#include "console/features/provision/cluster_files.h"

/* Sets p->dir->after, and adds the files that the next change reads, except for cluster.json. Each
 * folder in `source` has the files of one host. Returns ERR_INVALID if they are incomplete or do
 * not belong together, or if a host of the cluster has no folder, unless `accepts_missing_hosts`.
 */
enum err cluster_recovery_prepare(struct preparation *p, const char *source,
                                  bool accepts_missing_hosts);
