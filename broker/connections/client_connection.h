/* An accepted connection. This header is private to broker/connections. */
#pragma once

#include "broker/connections/connection_limits.h"
#include "broker/connections/listener_tls.h"
#include "broker/connections/request_memory.h"
#include "broker/connections/socket_server.h"

/* Keeps the queue sizes of struct socket_server and the software counts of struct node_listener. */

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

struct conn {
    struct socket_server *server;
    struct node_listener *listener;
    env_conn id;
    struct env_peer peer;
    /* User:ANONYMOUS until authentication replaces it. The connection holds a reference. */
    struct principal *principal;
    struct memory_account *account;        /* The principal's account, also with a reference. */
    struct authentication *authentication; /* NULL if the listener does not use SASL. */
    struct list node; /* Entry in server->conns, which is ordered least recently used first. */
    int64_t used_ms;
    struct list share_sessions;  /* The share sessions that this connection has opened. */
    struct list requests;        /* Pending requests, in order of arrival. */
    struct memory_charge charge; /* For the connection itself. */
    struct client_binding counted_as;
    struct conn_metrics metrics;
    struct conn_memory memory;
    struct conn_backlog backlog;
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
    bool held; /* A handler has paused reading until it finishes its request. */
    bool in_tls_handshake;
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

/* SASL authentication of an accepted connection (KIP-43, KIP-152 and KIP-368). It corresponds to
 * Kafka's SaslServerAuthenticator. On a listener without SASL, these functions permit everything.
 */

/* Lowers the frame limit of a new connection and starts its deadline. */
void authentication_start(struct conn *conn);
/* Call this after the connection's requests have been cancelled. */
void authentication_free(struct conn *conn);

/* After SaslHandshake version 0, a client sends SASL messages without request headers. If the
 * request's frame is such a message, makes it a SaslAuthenticate request and returns true. */
bool authentication_decode_raw(const struct conn *conn, struct request *request);
/* Returns false, with the reason in `why`, if the client may not use this API now. */
bool authentication_admit(const struct conn *conn, int16_t api_key, struct err_text *why);
/* Handles SaslHandshake and SaslAuthenticate. This is api_context.authenticate. */
void authentication_handle(void *ctx, struct request *request);

/* Returns true while no further frame may be read from the connection. */
bool authentication_is_paused(const struct conn *conn);
/* Returns true if authentication has failed, which has then been logged. */
bool authentication_has_failed(const struct conn *conn);
/* Returns true, with a message in `why`, if the client has a principal that is now blocked. */
bool authentication_is_blocked(const struct conn *conn, struct err_text *why);
/* Returns true if the listener uses SASL and the client has yet to log in or to finish doing so
 * again. */
bool authentication_is_incomplete(const struct conn *conn);
/* Returns the monotonic time at which the connection's session expires, or INT64_MAX. */
int64_t authentication_session_end_ms(const struct conn *conn);
