/* Finds the nodes that lack a function of this release: Apache Kafka, or an older Barnabas.
 *
 * A node lists a private feature in its registration. Every kind of controller stores that list, so
 * it is known for a dead node and after a failover. The feature is never finalized, because other
 * software could then not join the cluster. */
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/release_level.h"

/* Returns the id of a registered broker or of a voter that does not support `level`, or -1. A voter
 * that has never registered counts as one, unless it is this node, `own_id`. */
int32_t mixed_cluster_find_node(const struct image *image, const struct controller_writer *quorum,
                                int32_t own_id, int16_t level);
/* Returns true if that controller has registered without support for `level`. */
bool mixed_cluster_is_older_controller(const struct image *image, int32_t id, int16_t level);
