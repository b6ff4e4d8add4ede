/* Sends transaction markers and partition verifications to brokers, including this one.
 *
 * Each broker has at most one WriteTxnMarkers and one AddPartitionsToTxn request in flight. The
 * entries that accumulate meanwhile share the next request. Entries for this broker bypass the
 * network and do not wait for each other. */
#ifndef BROKER_COORDINATOR_TRANSACTION_BROKER_CHANNEL_H
#define BROKER_COORDINATOR_TRANSACTION_BROKER_CHANNEL_H

#include "broker/coordinator/runtime/coordinator.h"
#include "common/wire/messages.h"

/* The owner fills in all fields, and initializes the list. */
struct broker_channels {
    struct env *env;
    int32_t broker_id;
    const struct replica_transport *transport;
    void (*submit_local)(struct broker_channels *channels, struct coordinator_call *call);
    struct list channels;
};

/* One transaction's part of a request. The channel frees it after `done`. */
struct channel_entry {
    int16_t api_key;
    int32_t broker_id;
    union {
        struct write_txn_markers_request_marker marker;
        struct add_partitions_to_txn_request_transaction transaction;
    };
    struct arena arena; /* Holds everything that the union points to. */
    /* `result` is the entry's part of the response. If there is none, it is NULL and `failure`
     * gives the reason. */
    void (*done)(struct channel_entry *entry, const void *result, const char *failure);
    void *ctx;
    struct list owner_node;
    /* Private. */
    struct list node;
    bool in_flight;
    struct coordinator_call local;
};

/* Queues an empty entry, which the caller fills in before it returns to the event loop. The entry
 * is in the list `owner` until just before `done` runs. */
struct channel_entry *channel_enqueue(struct broker_channels *channels, int32_t broker_id,
                                      int16_t api_key, struct list *owner);
/* Cancels the entries in the list. Those that were already sent may still take effect. */
void channel_cancel_all(struct list *owner);
/* Frees all channels. Their entries must have been cancelled. */
void channels_close(struct broker_channels *channels);

#endif
