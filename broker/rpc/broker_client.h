/* The implementation of struct rpc in a node.
 *
 * There is one connection per broker and channel, opened on demand. The address is the broker's
 * inter.broker.listener.name endpoint in the current metadata image. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/rpc/rpc.h"

/* A higher module that takes over the calls to one destination. */
struct rpc_handler {
    /* Returns the argument for `cancel`, and ends the call with rpc_complete() in a later callback.
     */
    void *(*start)(void *ctx, struct rpc_call *call);
    void (*cancel)(void *state);
    void *ctx;
};

/* The pointers must outlive the client. */
struct broker_client_config {
    const struct broker_settings *settings;
    const struct image *image;
    struct rpc_handler this_broker;
    struct rpc_handler controller;
    /* Called at the first Fetch response on each connection. May be NULL. */
    void (*fetcher_connected)(void *ctx, env_conn conn, int16_t fetch_version);
    void *ctx;
};

struct rpc *broker_client_new(struct env *env, const struct broker_client_config *config);
/* Cancels all calls and closes the connections. Later calls never end, unless they are cancelled.
 * Both functions accept NULL. */
void broker_client_close(struct rpc *rpc);
void broker_client_free(struct rpc *rpc);
