/* Implements broker/replica/transport.h: sends the replica manager's requests to partition leaders
 * and to the active controller.
 *
 * There is one connection per broker and channel, opened on demand. The address is the broker's
 * inter.broker.listener.name endpoint in the current metadata image. */
#ifndef BROKER_SERVER_REPLICA_CLIENT_H
#define BROKER_SERVER_REPLICA_CLIENT_H

#include "broker/replica/transport.h"

struct broker;
struct node_replica_links;

struct node_replica_links *node_replica_links_new(struct broker *broker);
/* Returns the transport for the replica manager. It is valid until node_replica_links_free(). */
const struct replica_links *node_replica_links_vtable(const struct node_replica_links *client);
/* Closes every connection. replicas_close() must already have ended all calls. */
void node_replica_links_close(struct node_replica_links *client);
/* Drops pending calls without running `done`. Call after replicas_free(). Accepts NULL. */
void node_replica_links_free(struct node_replica_links *client);

#endif
