/* Finds the partitions that take no writes because of full or hung disks, although their ISRs look
 * healthy. A broker leaves an ISR for its disk only if the partition can spare it, so when every
 * disk is full, every replica stays in sync. */
#pragma once

#include "console/core/snapshot/broker_status.h"

/* A leader on a blocked disk normally hands its partitions over within this time. */
enum { BLOCKED_HANDOVER_MS = 5000 };

/* Sets `unwritable` in each broker's status. Call this once in each poll. */
void blocked_writes_update(struct model *draft);
/* Returns the broker whose disk keeps `p` from taking writes, or NULL. That is also the result for
 * a partition that is offline or under min ISR. */
const struct model_broker *blocked_writes_find_broker(const struct model *m,
                                                      const struct model_partition *p);
/* Returns true if there is such a broker. It costs nothing while all disks work. `m` is frozen. */
bool blocked_writes_affect(const struct model *m, const struct model_partition *p);
/* Returns true if the broker leads partitions, and its disk has only just become blocked. */
bool blocked_writes_need_samples(const struct model *m, const struct model_broker *b);
