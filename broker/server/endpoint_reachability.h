/* Finds, for each unfenced broker, an advertised endpoint that reaches it from this node.
 *
 * An advertised address can be a port mapping or a loopback address, which from another host leads
 * to a closed port or to a different broker. The liveness probe therefore uses verified
 * endpoints only. Standby controllers verify too, because a broker that dies together with the
 * active controller cannot be verified afterwards. */
#pragma once

#include "common/base/prelude.h"

struct broker;
struct image_broker;
struct image_delta;

/* Starts or stops verification for the brokers that `delta` changed in the committed image. Does
 * nothing on a node without the controller role. */
void endpoint_reachability_update(struct broker *broker, const struct image_delta *delta);

/* Returns the advertised endpoint at which this node recently reached broker `peer` in its current
 * broker epoch, or NULL if no endpoint has been verified. */
const struct image_endpoint *endpoint_reachability_lookup(const struct broker *broker,
                                                          const struct image_broker *peer);

/* Closes all connections and discards all results. May be called more than once. */
void endpoint_reachability_stop(struct broker *broker);
