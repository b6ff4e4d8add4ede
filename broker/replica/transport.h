/* The interface through which the replica module sends requests to other brokers and to the active
 * controller.
 *
 * The module has no sockets; it passes decoded request structs to the transport and receives
 * decoded responses. `send` and `cancel` never invoke a callback. `done` runs once, later, unless
 * the call is cancelled. The transport picks an API version within the call's bounds that both
 * sides support, or fails with ERR_UNSUPPORTED. */
#ifndef BROKER_REPLICA_TRANSPORT_H
#define BROKER_REPLICA_TRANSPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

/* The classes of inter-broker requests. Each class (channel) uses its own connection to a broker,
 * because responses arrive in order and a delayed Fetch would block the requests behind it. */
enum replica_channel {
    REPLICA_CHANNEL_LOOKUP,
    REPLICA_CHANNEL_DURABLE,     /* Fetches for topics with flush.messages=1. */
    REPLICA_CHANNEL_OTHERS,      /* Fetches for all other topics. */
    REPLICA_CHANNEL_CATCH_UP,    /* Fetches for partitions that are far behind. */
    REPLICA_CHANNEL_TXN_MARKERS, /* WriteTxnMarkers, from the transaction coordinator. */
    REPLICA_CHANNEL_TXN_VERIFY,  /* AddPartitionsToTxn, from partition leaders. */
    REPLICA_CHANNEL_METRICS,     /* ListOffsets, for the lag of consumer groups. */
    REPLICA_CHANNEL_REPAIR,      /* Fetches of batches that are damaged in the local log. */
    REPLICA_CHANNEL_PROBE,       /* Fetches without partitions, which test the link. */
    REPLICA_CHANNELS
};
enum { REPLICA_CONTROLLER = -1 };

struct replica_call_result {
    enum err error;       /* ERR_NONE, or the reason why there is no response. */
    const char *reason;   /* Error text for the log; "" on success. */
    int16_t version;      /* The API version of the response. */
    const void *response; /* The decoded response, valid only during the callback. */
    /* The buffer that the response's records point into, which avoids a copy. May be NULL. */
    struct buf *frame;
};

struct replica_call {
    int32_t broker_id; /* A broker ID, or REPLICA_CONTROLLER for the active controller. */
    enum replica_channel channel;
    int16_t api_key;
    int16_t min_version;
    int16_t max_version;
    /* The request struct for `api_key`. It must stay valid until `done` runs or the request is
     * cancelled. */
    const void *request;
    int64_t timeout_ms;
    void (*done)(struct replica_call *call, const struct replica_call_result *result);
    void *transport_state; /* Per-request state that belongs to the transport implementation. */
};

struct replica_transport {
    void (*send)(void *ctx, struct replica_call *call);
    /* Cancels an in-flight request, so that its `done` callback never runs. Later requests to the
     * same broker do not wait for the response to the cancelled one. */
    void (*cancel)(void *ctx, struct replica_call *call);
    /* Returns when part of the response to an in-flight request last arrived, or INT64_MIN. May be
     * NULL if contact_timeout_ms is 0. */
    int64_t (*progress_ms)(void *ctx, const struct replica_call *call);
    void *ctx;
};

/* Replication configs. A value of 0 selects the Kafka default shown in the comment. */
struct replication_settings {
    int64_t lag_time_max_ms;          /* replica.lag.time.max.ms (default 30000) */
    int32_t fetch_wait_max_ms;        /* replica.fetch.wait.max.ms (default 500) */
    int32_t fetch_min_bytes;          /* replica.fetch.min.bytes (default 1) */
    int32_t fetch_max_bytes;          /* replica.fetch.max.bytes (default 1 MiB) */
    int32_t fetch_response_max_bytes; /* replica.fetch.response.max.bytes (default 10 MiB) */
    int32_t fetch_backoff_ms;  /* replica.fetch.backoff.ms, the maximum backoff (default 1000) */
    int32_t socket_timeout_ms; /* replica.socket.timeout.ms (default 30000) */
    /* leader.recovery.timeout.ms. It has no default here: 0 disables leader recovery. */
    int32_t leader_recovery_timeout_ms;
    /* replica.contact.timeout.ms. It has no default here: 0 disables peer_contact.c. */
    int32_t contact_timeout_ms;
    /* True if a Fetch gets all of socket_timeout_ms, even while the leader answers probes. */
    bool is_socket_timeout_fixed;
};

#endif
