/* Private declarations shared by conn.c and handshake.c. */
#pragma once

#include "common/base/list.h"
#include "common/base/min_heap.h"
#include "common/client/conn.h"
#include "common/client/sasl.h"
#include "common/wire/messages/api_versions.h"

enum client_state { CLIENT_NEW, CLIENT_HANDSHAKING, CLIENT_READY, CLIENT_BROKEN };

struct call {
    struct list node;
    struct heap_node due; /* the request's entry in the heap of timeouts */
    struct client_request request;
    const struct wire_api *api;
    int16_t version;
    int32_t correlation_id;
    int64_t sent_ms;
    int64_t request_bytes;
    int64_t transfer_ms; /* the time for the bytes of the response that have arrived so far */
    bool is_handshake;   /* The response goes to client_handshake_on_response(). */
    bool is_acks_zero;
    struct buf *frame; /* the encoded request, until it is passed to the transport */
};

struct client_conn {
    char *peer;
    char *client_id;
    const struct client_conn_events *events;
    void *ctx;
    enum client_state state;
    struct list calls;           /* in-flight requests, oldest first */
    struct list acks_zero_calls; /* Produce requests with acks=0, which get no response */
    struct list pending_calls;   /* requests that wait for re-authentication */
    struct heap due;
    uint32_t outstanding;
    int32_t correlation_id; /* correlation ID of the next request */
    int64_t last_receive_ms;
    int64_t send_rate; /* the bytes per second that a request with `moves_records` is expected to
                          reach */
    int64_t unanswered_record_bytes; /* The size of such requests; a new one travels behind them. */
    bool waits_out_throttles;
    int64_t throttled_until_ms;
    int64_t handshake_deadline_ms;
    int64_t handshake_timeout_ms;
    client_sasl_create *create_sasl; /* NULL without SASL */
    void *sasl_ctx;
    char *sasl_host;
    int64_t sasl_poll_ms;     /* when to ask a busy mechanism again; INT64_MAX if none is busy */
    struct client_sasl *sasl; /* the SASL exchange in progress, or NULL */
    /* True if SASL is configured, or if the broker has served a request without authentication. */
    bool auth_satisfied;
    int64_t session_end_ms;     /* when to renew the SASL session; INT64_MAX for never */
    struct buf *versions_frame; /* the raw ApiVersions response, which `versions` points into */
    struct arena versions_arena;
    struct api_versions_response versions;
};

/* Encodes and sends the request `body`. On success the connection takes ownership of `call`, which
 * tracks the request until its response arrives. */
enum err client_call_send(struct client_conn *c, struct call *call, const void *body,
                          int64_t deadline_ms, int64_t now_ms);
/* Fails the connection and all in-flight requests with the message "PEER: WHY". Returns `error`. */
enum err client_conn_fail(struct client_conn *c, enum err error, const char *why,
                          struct err_text *text);

/* Sends the requests that were held back during re-authentication. */
void client_conn_send_pending(struct client_conn *c);
