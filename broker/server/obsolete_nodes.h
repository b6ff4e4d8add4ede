/* Keeps this node out of a cluster in which a release before RELEASE_OLDEST still runs.
 *
 * Such a cluster is upgraded by stopping all nodes, so old registrations in the metadata prove
 * nothing: they stay until each node has started again. What matters is whether an old node runs.
 *
 * Happy path: all nodes were stopped -> a controller of this release becomes active, and stores
 * STORED_KEY_OLDEST_RELEASE -> it refuses the registrations and heartbeats of old brokers.
 *
 * Failure modes: if only this node was upgraded, another release's controller registers it, so that
 * row is missing. The node then stops before it serves anything, and the old ones carry on. Once
 * the row exists, no node stops because of an old one. An old voter cannot be refused, and is
 * reported. */
#pragma once

struct broker;
struct image;

/* Call this after each change of the broker's image; `before` is the previous one. Returns false if
 * it has stopped the node. Event-loop thread only. */
[[nodiscard]] bool obsolete_nodes_check(struct broker *broker, const struct image *before);
