/* Sends requests to the active controller, which may be on this node or on another. Event-loop
 * thread only. Source: KIP-590; Kafka's NodeToControllerChannelManager and ForwardingManager. */
#pragma once

#include "broker/rpc/broker_client.h"

struct api_call;

/* The owner zeroes the struct, and sets the fields up to `controller` before the first request. */
struct controller_client {
    struct env *env;
    const struct broker_settings *settings;
    struct quorum *quorum;
    struct controller *controller;
    /* Private. The connections are created on demand and kept until shutdown. */
    struct controller_connection *conns;
    size_t conn_count;
    size_t conn_capacity;
    struct relay *relay; /* NULL until the first Relay request. */
};

/* These implement the controller callbacks of struct api_context. `ctx` is the client. Cancelling
 * does nothing unless the call is in progress. */
void controller_client_submit(void *ctx, struct api_call *outer);
void controller_client_cancel(void *ctx, struct api_call *outer);
/* Returns the handler for the node's own calls to RPC_CONTROLLER. */
struct rpc_handler controller_client_handler(struct controller_client *client);
/* Closes the connections. No request may be in progress. */
void controller_client_close(struct controller_client *client);
