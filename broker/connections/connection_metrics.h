/* Keeps the queue sizes of struct socket_server and the software counts of struct node_listener. */
#pragma once

#include "broker/api/api.h"

struct conn;

/* The part of a connection that this module owns. It starts zeroed. */
struct conn_metrics {
    struct software_count *software; /* NULL if the software is unknown or has no entry. */
    bool is_queued;
    int64_t queued_at_us;
};

/* Notes that conn->deferred waits only for a turn. May be called repeatedly. */
void connection_metrics_enqueue(struct conn *conn);
/* Ends that wait, if any, and returns its duration in microseconds. */
int64_t connection_metrics_dequeue(struct conn *conn);
void connection_metrics_set_response_queued(struct conn *conn, struct request *request,
                                            bool is_queued);
/* Counts the connection under the software in conn->counted_as. */
void connection_metrics_update_software(struct conn *conn);
void connection_metrics_detach(struct conn *conn);
