/* Limits the memory that clients occupy with delayed requests and unread responses.
 *
 * A client decides how long a Fetch or JoinGroup request waits and when it reads a response, so
 * other requests must not queue for this memory. If an account reaches its backlog's limit, its
 * connections with the largest ones are closed instead. One backlog alone may exceed the limits
 * while that affects no other client, and other nodes are exempt. Records that are sent from files
 * do not count.
 *
 * Before that point, an account that uses half of its share is slowed down, so that a busy client
 * which does read its responses keeps its connections. */
#pragma once

#include "broker/api/api.h"
#include "broker/memory/account.h"

struct socket_server;
struct conn;

/* The part of a broker that this module owns. */
struct backlogs {
    struct list conns;    /* The connections that may have a backlog. */
    int64_t growth_bytes; /* Since the last measurement. */
    struct env_timer measure;
    int64_t measure_due_ms;
    int measured_count; /* The number of connections at the last measurement. */
};

/* The part of a connection that this module owns. */
struct conn_backlog {
    struct list node;
    struct memory_charge input; /* The first buffer of an incomplete request. */
    struct memory_charge responses;
    size_t unsent_bytes; /* The memory of the responses behind an unfinished request. */
    size_t output_bytes; /* An upper bound of the memory of the responses in the send queue. */
    size_t largest_output_bytes; /* The largest response since that queue was last empty. */
    int64_t measured_bytes;      /* The whole backlog at the last measurement. */
    bool is_postponed;           /* The next request waits for the next measurement. */
    int64_t postponed_until_ms;  /* When requests stop waiting for memory, or 0. */
};

void client_backlog_init(struct socket_server *server);
void client_backlog_free(struct socket_server *server);
void client_backlog_attach(struct conn *conn);
void client_backlog_detach(struct conn *conn);

/* Notes that the connection has a pending request, and that `bytes` more have been charged as its
 * backlog. Connections are closed only in a later callback. */
void client_backlog_on_growth(struct conn *conn, int64_t bytes);
/* Returns true if a decoded request may start. Otherwise sets `is_postponed`. */
bool client_backlog_admit(struct conn *conn, const struct request *request);
void client_backlog_set_input(struct conn *conn, int64_t bytes);
/* Call these when `request` has its response, and just before that enters the send queue. */
void client_backlog_on_response(struct conn *conn, const struct request *request);
void client_backlog_on_send(struct conn *conn, const struct request *request);
