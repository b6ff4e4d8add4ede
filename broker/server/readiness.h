/* Delays the readiness of a node that has started (service.await.in.sync.enable), so that a rolling
 * restart goes on only when this node can stand in for the next one. broker_status() reports the
 * result to systemd, /readyz and the metrics. Event-loop thread only.
 *
 * The node waits once. A replica that falls behind later does not make it unready, because one slow
 * leader would then make all of its followers unready. */
#pragma once

#include "common/base/prelude.h"

struct broker;

/* Call this before the node serves requests. Without it, the node is ready as soon as it does. */
void readiness_begin_wait(struct broker *broker);
/* Ends the wait if the node has loaded its logs, is in the ISRs, and has the vote that auto-join
 * gives it (KIP-853). Replicas that are offline, are being added, or have no leader do not count.
 * Call this periodically. During the wait, it visits every partition. */
void readiness_review(struct broker *broker);
/* Returns true if the node is starting, and has no quorum only because other controllers are not
 * running. They may be waiting for this node's start to return. The result is that of an earlier
 * call's survey, so call this periodically. */
bool readiness_awaits_stopped_controllers(struct broker *broker);
