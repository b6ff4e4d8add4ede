/* Determines the cluster id of a node that has empty directories and no cluster.id setting. */
#pragma once

#include "common/base/prelude.h"

struct broker;

/* Returns true if the cluster id must be obtained from other voters. Those voters also query this
 * node, so its listeners must be open before cluster_id_resolve(). */
bool cluster_id_needs_voters(const struct broker *broker);

/* Determines broker->cluster_id if it is not yet known, and then calls `then`. The callback runs
 * immediately if no other voter has to be queried, and otherwise once the voters have supplied the
 * id; there is no timeout. `barnabasd format` fails instead of querying the voters. */
void cluster_id_resolve(struct broker *broker, void (*then)(struct broker *broker));

/* Stops querying the voters for the cluster id. The callback passed to cluster_id_resolve() will
 * not run. */
void cluster_id_cancel(struct broker *broker);
