/* Limits the memory of received requests to queued.max.request.bytes (KIP-72), and the time that a
 * client may take to send one.
 *
 * A request reserves its whole size before its body is read, so half-read requests cannot block
 * each other. The budget is divided into pools with separate first-come queues. Produce requests
 * that wait for replication therefore cannot keep out the Fetch requests that would complete them,
 * and clients cannot keep out the cluster's own traffic.
 *
 * Small requests never queue. While their pool is full, each connection is limited to one.
 *
 * A request that waits for a time of the client's choosing leaves its pool, and counts towards the
 * limit of client_backlog.h instead. */
#ifndef BROKER_SERVER_REQUEST_MEMORY_H
#define BROKER_SERVER_REQUEST_MEMORY_H

#include "broker/env/env.h"

struct broker;
struct conn;

struct request_memory *request_memory_new(struct broker *broker);
/* All connections must have been detached. */
void request_memory_free(struct request_memory *memory);
/* Returns queued.max.request.bytes, which is not positive if there is no limit. */
int64_t request_memory_budget(const struct request_memory *memory);
/* Takes a part of the budget for the requests that network threads read ahead, and returns its
 * size in bytes. Repeated calls return the same part. */
int64_t request_memory_reserve_read_ahead(struct request_memory *memory);

/* The part of a connection that this module owns. */
struct conn_memory {
    struct list charges; /* One for each pending request, in order of arrival. */
    int charge_count;
    size_t delayed_bytes; /* The size of the pending requests that have left their pools. */
    bool may_produce;     /* The client has been found to have Write on some topic. */
    struct frame_charge *overdraft; /* The small request that must be freed before the next. */

    /* The remaining fields describe the request that is being received. */
    struct memory_pool *pool; /* NULL unless the request has reserved memory or waits for it. */
    struct list waiter;       /* Entry in the pool's queue. */
    struct env_timer check_timer;
    int64_t deadline_ms;
    uint32_t size;
    size_t received;
    size_t received_at_check;
};

void request_memory_attach(struct conn *conn);
/* Call this after the connection's requests have been freed. */
void request_memory_detach(struct conn *conn);

/* Notes the progress of an incomplete request, and reserves its memory or queues. */
void request_memory_on_partial_frame(struct conn *conn, const struct env_partial_frame *progress);
/* Charges a complete request until the last other reference to `frame` has been released. */
void request_memory_on_frame(struct conn *conn, struct buf *frame);
/* Call this if the latest request must wait for its turn, or is still pending after its handler has
 * returned. */
void request_memory_on_delay(struct conn *conn);
/* Releases the memory of requests that conn->request_count no longer includes. */
void request_memory_release_finished(struct conn *conn);

/* Returns true if the connection must not be read. */
bool request_memory_is_waiting(const struct conn *conn);
/* Returns true if memory is reserved for the rest of an incomplete request. */
bool request_memory_is_reserved(const struct conn *conn);

#endif
