/* Finds out whether a Kafka Streams application is restoring the state of its active tasks.
 *
 * Observed with Kafka Streams 4.4.0: in a streams group (KIP-1071), a member reports the changelog
 * offsets of the tasks that it restores, and omits those that run. It does so every
 * streams.task.offset.interval.ms (60 s), the first time one interval after it has joined. A report
 * may lack the end offsets.
 *
 * In a classic group, a member reports nothing. But the member "a-StreamThread-1-consumer" restores
 * through the client "a-StateUpdater-1-restore-consumer", and Barnabas reports how far that client
 * has fetched. This evidence ends CLIENT_LINGER_MS after its last fetch. */
#pragma once

#include "console/core/snapshot/model.h"

enum { RESTORE_STUCK_MS = 300000 }; /* Five default intervals without progress. */

/* Sets g->restore, and is_restoring in its offsets, whose commit histories must be current.
 * `previous` is the same group in the previous snapshot, or NULL. */
void group_restore_update(struct model *draft, struct model_group *g,
                          const struct model_group *previous);
/* Returns true if the group's changelog offsets may explain its status, so that it must be
 * described again although its members are unchanged. */
bool group_restore_needs_samples(const struct model_group *g);
