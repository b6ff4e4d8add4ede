/* Decides when a starting node is ready in the sense of service.await.in.sync.enable, so that a
 * serial restart can go on to the next node. Event-loop thread only. */
#pragma once

#include "common/base/prelude.h"

struct broker;

/* Counts the replicas of a serving node that could be in their ISR and are not. Replicas that are
 * offline, are being added, or have no leader do not count. Visits every partition. */
int32_t readiness_count_lagging_replicas(const struct broker *broker);
/* Returns true if the node is starting, and has no quorum only because other controllers are not
 * running. They may be waiting for this node's start to return. The result is that of an earlier
 * call's survey, so call this periodically. */
bool readiness_awaits_stopped_controllers(struct broker *broker);
