/* Requests to brokers and to the active controller. Event-loop thread only.
 *
 * A call is one attempt to send a decoded request and to receive its decoded response. batch.h adds
 * routing, retries and batching. A call to this broker runs the API's handler in this process,
 * without authorization, quotas or request metrics.
 *
 * Failure modes: a call fails, always asynchronously, if the broker has no address, its address
 * changes, the connection fails, the nodes share no version of the API (ERR_UNSUPPORTED) or the
 * call times out (ERR_TIMEOUT).
 *
 * Elections and fetches of the metadata log have their own connections (quorum_client.h), and so
 * do requests to the active controller (broker/forwarding/controller_client.h). */
#pragma once

#include "broker/env/env.h"
#include "common/client/conn.h"

/* Each channel has its own connection to a broker, because responses arrive in order and a delayed
 * request would block those behind it. */
enum rpc_channel {
    RPC_CHANNEL_LOOKUP,
    RPC_CHANNEL_DURABLE,      /* Fetches for topics with flush.messages=1. */
    RPC_CHANNEL_OTHERS,       /* Fetches for all other topics. */
    RPC_CHANNEL_CATCH_UP,     /* Fetches for partitions that are far behind. */
    RPC_CHANNEL_TXN_MARKERS,  /* WriteTxnMarkers, from the transaction coordinator. */
    RPC_CHANNEL_TXN_VERIFY,   /* AddPartitionsToTxn, from partition leaders. */
    RPC_CHANNEL_METRICS,      /* ListOffsets, for the lag of groups. */
    RPC_CHANNEL_REPAIR,       /* Fetches of batches that are damaged in the local log. */
    RPC_CHANNEL_PROBE,        /* Fetches without partitions, which test the link. */
    RPC_CHANNEL_SHARE_STATE,  /* Requests to the share coordinator. */
    RPC_CHANNEL_DEAD_LETTERS, /* Produce, from share partitions. */
    RPC_CHANNEL_TIER_READS,   /* Fetch and ListOffsets for __remote_log_metadata. */
    RPC_CHANNEL_TIER_WRITES,  /* Produce to __remote_log_metadata. */
    RPC_CHANNEL_LEADERSHIP,   /* OffsetForLeaderEpoch, from a leader to its followers. */
    RPC_CHANNEL_FORWARDING,   /* Produce with acks=0, from a former leader. */
};
enum { RPC_CONTROLLER = -1 };

struct rpc;

/* The caller owns the struct, zeroes the fields that it does not set, and keeps it and `request`
 * unchanged until `done` runs or the call is cancelled. */
struct rpc_call {
    int32_t broker_id; /* A broker ID, or RPC_CONTROLLER for the active controller. */
    enum rpc_channel channel;
    int32_t connection_index; /* Selects one of several connections of the channel. */
    int16_t api_key;
    int16_t min_version; /* The highest version in this range that both nodes support is used. */
    int16_t max_version;
    const void *request; /* The API's request struct. */
    int64_t timeout_ms;  /* For the controller, 0 leaves the timeout to controller_client.c. */
    /* Only for a call to this broker: the client, as principal_serialize() writes it, and its IP
     * address. Its ACLs and quotas apply after all. NULL for the broker's own requests. */
    const struct wire_bytes *principal;
    const char *client_host;
    /* May be set while the call is pending alone on its channel. Later calls then use a new
     * connection, and this call's connection closes when it ends. */
    bool is_superseded;
    /* Runs once, and may free or resend the call. The result is valid only until it returns. */
    void (*done)(struct rpc_call *call, const struct client_result *result);
    /* Private. */
    struct rpc *rpc; /* NULL unless the call is pending. */
    struct list node;
    struct env_timer timer;
    struct rpc_connection *connection;
    void *handler_state;
};

/* Tests replace these functions in order to play another node. */
struct rpc {
    struct env *env;
    void (*send)(struct rpc *rpc, struct rpc_call *call);
    void (*cancel)(struct rpc_call *call);
};

/* Starts a call that is not pending. `done` never runs from inside this function. */
void rpc_send(struct rpc *rpc, struct rpc_call *call);
/* Ensures that `done` never runs; the request may still take effect. Later calls to the same broker
 * do not wait for its response. Does nothing unless the call is pending. */
void rpc_cancel(struct rpc_call *call);
/* These end a pending call and run its `done`. They are for implementations of struct rpc. */
void rpc_complete(struct rpc_call *call, const struct client_result *result);
void rpc_fail(struct rpc_call *call, enum err error, const char *message);
/* Returns when part of the response to a pending call last arrived, or INT64_MIN. */
int64_t rpc_progress_ms(const struct rpc_call *call);

static inline bool rpc_is_pending(const struct rpc_call *call)
{
    return call->rpc != NULL;
}
