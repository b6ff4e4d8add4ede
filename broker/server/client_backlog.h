/* Limits the memory that clients occupy with delayed requests and unread responses.
 *
 * A client decides how long a Fetch or JoinGroup request waits and when it reads a response, so
 * other clients must not queue for this memory. If the backlogs together exceed
 * queued.max.request.bytes, the connections with the largest ones are closed instead. One backlog
 * alone may exceed the limit, and other nodes are exempt. Records that are sent from files do not
 * count. */
#ifndef BROKER_SERVER_CLIENT_BACKLOG_H
#define BROKER_SERVER_CLIENT_BACKLOG_H

#include "broker/api/api.h"

struct broker;
struct conn;

/* The part of a connection that this module owns. */
struct conn_backlog {
    size_t output_bytes; /* An upper bound of the memory of the responses in the send queue. */
    size_t largest_output_bytes; /* The largest response since that queue was last empty. */
    size_t measured_bytes;       /* The whole backlog at the last measurement. */
};

/* Notes that a request has been delayed or has its response. */
void client_backlog_add(struct conn *conn, const struct request *request);
/* Call this just before the response of `request` enters the connection's send queue. */
void client_backlog_on_send(struct conn *conn, const struct request *request);
/* Closes connections if the limit is exceeded. Do not call this from a request handler. */
void client_backlog_enforce(struct broker *broker);

#endif
