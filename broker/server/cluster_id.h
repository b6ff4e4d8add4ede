/* Determines the cluster id of a node that has empty directories and no cluster.id setting. */
#ifndef BROKER_SERVER_CLUSTER_ID_H
#define BROKER_SERVER_CLUSTER_ID_H

#include <stdbool.h>

struct broker;

/* Returns true if the cluster id must be obtained from other voters. Those voters also query this
 * node, so its listeners must be open before cluster_id_resolve(). */
bool cluster_id_needs_voters(const struct broker *broker);

/* Sets broker->cluster_id unless it is known, then runs `then`: within the call if no other voter
 * is needed, else once their responses settle the id, however long that takes. `barnabasd format`
 * does not use the network and fails instead. */
void cluster_id_resolve(struct broker *broker, void (*then)(struct broker *broker));

/* Cancels the resolution, if one is running; `then` is not called. */
void cluster_id_cancel(struct broker *broker);

#endif
