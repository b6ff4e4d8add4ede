/* Implements broker/replica/transport.h: sends the replica manager's requests to partition leaders
 * and to the active controller.
 *
 * There is one connection per broker and channel, opened on demand. The address is the broker's
 * inter.broker.listener.name endpoint in the current metadata image. */
#ifndef BROKER_RPC_BROKER_CLIENT_H
#define BROKER_RPC_BROKER_CLIENT_H

#include "broker/replica/transport.h"

struct broker;
struct replica_client;

struct replica_client *replica_client_new(struct broker *broker);
/* Returns the transport for the replica manager. It is valid until replica_client_free(). */
const struct replica_transport *replica_client_vtable(const struct replica_client *client);
/* Closes every connection. replicas_close() must already have completed or cancelled all
 * requests. */
void replica_client_close(struct replica_client *client);
/* Frees the client, which may be NULL, and drops pending requests without running their callbacks.
 * Call this after replicas_free(). */
void replica_client_free(struct replica_client *client);

#endif
