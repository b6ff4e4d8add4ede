/* Finds the members that have gone back to before their committed offset without committing.
 *
 * A consumer that has committed offset 900 seeks to 0, and commits again only after hours. By its
 * commits it is stalled at 900, but no record is at fault: skipping one, or adding consumers, would
 * do harm. Only the leader sees the fetch offset, and Apache Kafka does not report it. */
#pragma once

#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/model.h"

/* Returns true if `jump`, of a client with the id and host of the partition's member, is that
 * member's and should be reported. This is a pure function. */
bool group_jumps_is_uncommitted(const struct model_group *g, const struct model_offset *o,
                                const struct client_jump *jump);
/* Sets the `jump` of each offset. Such a partition becomes MODEL_REWOUND, and no other partition of
 * its member is stalled. Call it after the partitions have their status. `previous` is the
 * same group in the previous snapshot, or NULL. */
void group_jumps_update(struct model *draft, struct model_group *g,
                        const struct model_group *previous);
