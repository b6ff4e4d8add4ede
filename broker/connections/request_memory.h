/* Charges requests to their clients' accounts, makes them wait for memory (KIP-72), and limits the
 * time that a client may take to send one.
 *
 * A request is charged for its buffer, which grows as its bytes arrive. To save that copying, a
 * limited number of bytes may be allocated in advance. Only requests of the same account and the
 * same use queue behind each other. Produce requests that wait for replication therefore cannot
 * keep out the Fetch requests that would complete them, and clients cannot keep out other nodes.
 *
 * Half-read requests could fill a share and then wait for each other. One request of each queue may
 * therefore exceed the limits, as an overdraft. Small requests never queue: at the limit,
 * each connection is limited to one.
 *
 * Other requests must not wait for memory that is held for a time of the client's choosing, so that
 * memory is charged as a backlog instead (client_backlog.h). */
#pragma once

#include "broker/env/env.h"
#include "broker/memory/account.h"

struct socket_server;
struct conn;

struct request_memory *request_memory_new(struct socket_server *server);
/* All connections must have been detached. */
void request_memory_free(struct request_memory *memory);

/* The part of a connection that this module owns. */
struct conn_memory {
    struct sender *sender; /* The queues of the connection's account, once it has needed them. */
    struct list frames;    /* One for each pending request, in order of arrival. */
    int frame_count;
    int delayed_count; /* How many of them wait for a time of the client's choosing. */
    struct charged_frame *unblocker; /* The small request that must be freed before the next. */

    /* The remaining fields describe the request that is being received. */
    struct request_queue *queue; /* NULL unless the request is large. */
    struct memory_charge charge; /* The bytes that have been admitted. */
    bool is_allocated_in_advance;
    struct list waiter; /* Entry in the queue. */
    struct env_timer check_timer;
    int64_t deadline_ms;
    uint32_t size;
    size_t received;
    size_t received_at_check;
};

void request_memory_attach(struct conn *conn);
/* Call this after the connection's requests have been freed. */
void request_memory_detach(struct conn *conn);

/* Notes the progress of an incomplete request, and charges for it or makes it wait. Returns true if
 * its whole buffer may be allocated. */
bool request_memory_on_partial_frame(struct conn *conn, const struct env_partial_frame *progress);
/* Charges a complete request until the last other reference to `frame` has been released. */
void request_memory_on_frame(struct conn *conn, struct buf *frame);
/* Call this if the latest request must wait for its turn, or is still pending after its handler has
 * returned. */
void request_memory_on_delay(struct conn *conn);
/* Releases the memory of requests that conn->request_count no longer includes. */
void request_memory_release_finished(struct conn *conn);
/* Updates the charges of the pending requests, whose handlers may have allocated more, and returns
 * the bytes that are charged as a backlog. */
int64_t request_memory_measure_backlog(struct conn *conn);

/* Returns true if the connection must not be read. */
bool request_memory_is_waiting(const struct conn *conn);
/* Returns true if an incomplete request holds memory that other requests may need. */
bool request_memory_is_reserved(const struct conn *conn);
