/* An accepted connection. This header is private to broker/connections. */
#pragma once

#include "broker/connections/acks_zero_redirect.h"
#include "broker/connections/connection_metrics.h"
#include "broker/connections/request_memory.h"
#include "broker/connections/socket_server.h"

struct conn {
    struct socket_server *server;
    struct node_listener *listener;
    env_conn id;
    struct env_peer peer;
    int64_t connected_ms;
    /* User:ANONYMOUS until authentication replaces it. The connection holds a reference. */
    struct principal *principal;
    uint64_t audit_client;                 /* Changes with the principal. */
    struct memory_account *account;        /* The principal's account, also with a reference. */
    struct authentication *authentication; /* NULL if the listener does not use SASL. */
    struct list node; /* Entry in server->conns, which is ordered least recently used first. */
    struct list unidentified_node; /* Entry in listener->unidentified, or empty. */
    int64_t used_ms;
    struct list share_sessions; /* The share sessions that this connection has opened. */
    /* The partitions of the last Fetch without a session, or NULL. */
    struct fetch_set *kept_fetch;
    struct list requests;        /* Pending requests, in order of arrival. */
    struct memory_charge charge; /* For the connection itself. */
    struct client_binding counted_as;
    struct conn_metrics metrics;
    struct conn_memory memory;
    struct conn_backlog backlog;
    struct acks_zero_redirect redirect;
    int request_count;
    size_t request_bytes;     /* Total frame size of the pending requests. */
    size_t response_bytes;    /* Total size of the responses queued behind an unfinished request. */
    struct request *handling; /* The request whose handler is currently running. */
    /* The last of `requests` if it waits for its turn or its quota, or NULL. */
    struct request *deferred;
    struct turn start_deferred;
    struct scheduler_client *client; /* Belongs to the tenant of `principal`. */
    /* The request whose handler was running when the connection closed. It is freed after the
     * handler returns. */
    struct request *orphaned;
    /* The id of the broker that sends heartbeats on this connection, or -1. */
    int32_t heartbeat_broker_id;
    int64_t heartbeat_epoch;
    /* The nesting depth of start_request(). The connection must not be freed while this is
     * positive. */
    int depth;
    struct env_timer throttle; /* Armed while a quota keeps the connection paused. */
    int64_t throttled_until_ms;
    struct memory_account *slot_owner; /* Counts it in LIMIT_CONNECTION_SLOTS. May be NULL. */
    int inspections; /* What a network thread does with its requests: a mask of enum inspection. */
    bool muted;      /* A handler has paused reading until it finishes its request. */
    bool in_tls_handshake;
    bool has_node_certificate; /* The client certificate maps to sasl.node.user. */
    bool is_recovery_login;
    bool thread_is_chosen; /* num.network.threads has been applied to the connection. */
    bool paused;
    bool closing; /* One of `requests` has ends_connection set. */
    bool closed;
};

/* Binds a listener, and accepts its connections. */
enum err conn_listen(struct node_listener *listener, struct err_text *text);
/* Pauses or resumes reading, according to the connection's current state. */
void conn_update_pause(struct conn *conn);
/* Logs `why` and closes a connection, which may be freed at once. If `flush` is set, queued output
 * is still delivered. */
void conn_close(struct conn *conn, enum logger_level level, const char *why, bool flush);
/* Cancels the connection's requests and frees it. The caller has closed the socket, if need be. */
void conn_discard(struct conn *conn);
/* Moves the connection to the end of server->conns. */
void conn_mark_used(struct conn *conn);
/* Replaces the connection's principal and account. Takes over the reference to `principal`. */
void conn_set_principal(struct conn *conn, struct principal *principal);
