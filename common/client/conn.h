/* The client side of one broker connection. It performs no I/O itself: the owner passes frames and
 * the current time.
 *
 * The handshake starts with ApiVersions version 3. On UNSUPPORTED_VERSION it
 * retries at the version that the broker lists, or at 0 (KIP-511). SASL authentication follows if
 * configured. Each later request uses the highest version that the caller, the schema and the
 * broker all support.
 *
 * A broker responds in request order, so any other order fails the connection. A timeout fails only
 * its own request, and the late response is discarded. If the oldest request has timed out and
 * nothing has been received for CLIENT_SILENCE_TIMEOUT_MS, the connection fails.
 *
 * A request that carries records, or asks for them, can take longer than its timeout on a slow
 * link. With `moves_records`, it gets more time while its bytes travel; see
 * CLIENT_MIN_RECEIVE_RATE.
 *
 * The `done` and `ready` callbacks run only from client_conn_frame, client_conn_tick and
 * client_conn_closed. They may send requests, but must not free the connection. */
#pragma once

#include "common/client/sasl.h"
#include "common/wire/kafka_error.h"

struct api_versions_response;
struct client_conn;

enum { CLIENT_SILENCE_TIMEOUT_MS = 3000 };
enum { CLIENT_MAX_THROTTLE_MS = 120000 }; /* The longest throttle that a request waits out. */

/* The slowest links, in bytes per second, on which requests with `moves_records` succeed.
 *
 * Each byte of a response postpones the deadline by its time at the receive rate, but never beyond
 * one timeout from now. So a response that stalls fails after the timeout, and one that trickles
 * fails soon after.
 *
 * The progress of a request cannot be observed, because the kernel and a tunnel accept megabytes at
 * once. A request therefore gets the time that it needs at the send rate, or at a fraction of the
 * rate that the previous large request on the connection has shown. Every request also gets the
 * time of the records that were sent before it and have no response yet. */
enum { CLIENT_MIN_RECEIVE_RATE = 4 << 10, CLIENT_MIN_SEND_RATE = 16 << 10 };

struct client_result {
    enum err error; /* ERR_NONE, or why there is no response */
    /* complete error message, including the broker address; "" on success */
    const char *error_message;
    /* True if the request failed before any byte was passed to the transport. Otherwise the broker
     * may have executed it, whatever `error` is. */
    bool not_sent;
    enum kafka_error
        kafka_error; /* error code of a failed Metadata or FindCoordinator lookup, else 0 */
    int16_t version; /* API version of the response */
    bool was_throttled; /* The request had to wait for the throttle of an earlier response. */
    /* The decoded response struct, valid only during the callback. NULL on error and for Produce
     * with acks=0. */
    const void *response;
    /* The buffer that the response's records and strings point into, or NULL without a response.
     * Take a reference to keep the bytes after the callback. */
    struct buf *frame;
};

struct client_request {
    int16_t api_key;     /* a Kafka API that is defined in common/wire/schema */
    int16_t min_version; /* inclusive range of API versions that the caller accepts */
    int16_t max_version;
    const void *body; /* the API's request struct */
    /* An optional replacement for `body` that builds the request for the negotiated version. The
     * result is encoded immediately and is not retained. */
    const void *(*build_body)(void *ctx, int16_t version);
    int64_t timeout_ms; /* the request timeout, which must be positive */
    bool moves_records; /* The time that the bytes need on a slow link is added to the timeout. */
    /* Receives the response or the error. Called exactly once, unless the client is freed first. */
    void (*done)(void *ctx, const struct client_result *result);
    void *ctx;
};

/* Returns a request that accepts any API version. */
struct client_request client_request_of(int16_t api_key, const void *body, int64_t timeout_ms,
                                        void (*done)(void *ctx, const struct client_result *result),
                                        void *ctx);

struct client_conn_events {
    /* Sends a length-prefixed frame and takes ownership of it. Must not call back into the
     * connection. */
    void (*send)(void *ctx, struct buf *frame);
    /* The handshake is done: requests may be sent. May be NULL. */
    void (*ready)(void *ctx);
};

/* Creates a connection. `peer`, such as "127.0.0.1:9092", prefixes every error message. Both
 * strings are copied. `client_id` may be NULL and is at most 32767 bytes long. */
struct client_conn *client_conn_new(const char *peer, const char *client_id,
                                    const struct client_conn_events *events, void *ctx);
/* Frees the connection without running any callback. `c` may be NULL. */
void client_conn_free(struct client_conn *c);

/* Enables SASL authentication. Call before client_conn_start. `create` returns a new exchange,
 * which the connection frees before it calls `create` again. `host` is copied.
 *
 * If the broker limits the session's lifetime, the first request near or after its end makes the
 * connection re-authenticate (KIP-368). Requests are held back meanwhile, and keep their order. */
void client_conn_set_sasl(struct client_conn *c, const char *host, client_sasl_create *create,
                          void *ctx);
/* Adds the broker's throttles to the timeouts. A broker that enforces a quota responds at once with
 * a throttle time, and reads nothing more from the connection for that long (KIP-219). */
void client_conn_wait_out_throttles(struct client_conn *c);
/* Returns when the latest such throttle ends or has ended, or INT64_MIN if there was none. */
int64_t client_conn_throttled_until(const struct client_conn *c);
/* Starts the handshake by sending ApiVersions. Call once, when the transport has connected. */
void client_conn_start(struct client_conn *c, int64_t now_ms, int64_t timeout_ms);

/* Encodes and sends a request after the handshake. On an error, nothing is sent and `done` is not
 * called. Returns ERR_UNSUPPORTED if there is no common version or the version lacks a field that
 * is set, and ERR_CLOSED if the connection has failed. */
enum err client_conn_send(struct client_conn *c, const struct client_request *request,
                          int64_t now_ms, struct err_text *text);

/* Processes a received frame, without its length prefix, and takes ownership of it. An error means
 * that the connection and all of its requests have failed. The owner must then close the transport
 * and free the connection. */
enum err client_conn_frame(struct client_conn *c, struct buf *frame, int64_t now_ms,
                           struct err_text *text);
/* Reports that the first `received_bytes` of the next frame have arrived. Returns true if that has
 * postponed the deadlines. */
bool client_conn_partial_frame(struct client_conn *c, size_t received_bytes, int64_t now_ms);
/* Fails the requests that have timed out. If this returns an error, the whole connection has
 * failed, and the caller must close and free it. */
enum err client_conn_tick(struct client_conn *c, int64_t now_ms, struct err_text *text);
/* Returns the time of the next client_conn_tick, or INT64_MAX if none is needed. */
int64_t client_conn_next_deadline(const struct client_conn *c);
/* Reports that the transport has closed, and fails every request with `reason`. `why` need not
 * include the broker address. */
void client_conn_closed(struct client_conn *c, enum err reason, const char *why);

bool client_conn_ready(const struct client_conn *c);
/* Returns true while the SASL mechanism works on a step, so that a failure is not the broker's. */
bool client_conn_sasl_is_busy(const struct client_conn *c);
/* Returns true if a disconnect at this point suggests that the listener requires SASL. That is the
 * case if SASL is not configured and the broker has responded only to ApiVersions. */
bool client_conn_may_need_sasl(const struct client_conn *c);
/* Returns the number of in-flight requests, including those that have timed out. */
uint32_t client_conn_outstanding(const struct client_conn *c);

/* Returns the ApiVersions response of the handshake of a ready connection, which owns it. */
const struct api_versions_response *client_conn_versions(const struct client_conn *c);
/* Gets the broker's version range for an API. Returns false if the API is unsupported or the
 * ApiVersions response has not arrived. */
bool client_conn_range(const struct client_conn *c, int16_t api_key, int16_t *min, int16_t *max);
/* Selects the highest common API version in [min, max], or returns ERR_UNSUPPORTED. Requires the
 * ApiVersions response. */
enum err client_conn_version(const struct client_conn *c, int16_t api_key, int16_t min, int16_t max,
                             int16_t *version, struct err_text *text);
