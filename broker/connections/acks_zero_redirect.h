/* Makes a producer with acks=0 look for a partition's new leader, without losing the batches that
 * it has already sent (api/produce_forwarding.h). Event-loop thread only.
 *
 * Such a producer gets no response. Kafka closes the connection, which discards the unread batches,
 * and also the next one that the producer writes. Barnabas uses two signals instead:
 *
 * - After the first forwarded batch, it half-closes the connection and keeps reading. A client that
 *   reads from its socket, such as the Java client or librdkafka, reconnects and refreshes its
 *   metadata. kafka-go notices nothing, and finds the leader with its periodic refresh.
 * - Sarama notices only a write that fails. If a connection still carries batches for the former
 *   leader when forwarding is about to end, the broker resets it between two requests. The next
 *   write then fails and is retried. Only bytes that are in the network at that moment are lost.
 *
 * franz-go and KafkaJS reconnect without refreshing their metadata, so neither signal helps them.
 */
#pragma once

#include "broker/env/env.h"

struct conn;
struct request;

enum acks_zero_redirect_state {
    ACKS_ZERO_OPEN,
    ACKS_ZERO_DRAINING, /* Requests that have started still owe their responses. */
    ACKS_ZERO_HALF_CLOSED
};

/* The part of a connection that this module owns. It begins zeroed. */
struct acks_zero_redirect {
    enum acks_zero_redirect_state state;
    bool has_written;       /* The connection has carried a request with acks=0. */
    int64_t written_ms;     /* When the latest one finished. */
    int64_t ends_ms;        /* The earliest end of a forwarding, while `timer` is armed. */
    int64_t forwarded_ms;   /* When that forwarding last took a batch of this connection. */
    struct env_timer timer; /* Fires shortly before ends_ms. */
};

/* Returns true if a decoded request must be skipped, because its response could not be sent. If it
 * ran, the client would see only the end of the connection, and its retry would be a duplicate. */
bool acks_zero_redirect_skips(const struct conn *conn, const struct request *request);
/* Call this for each finished request, in order. */
void acks_zero_redirect_on_finished(struct conn *conn, const struct request *request);
/* Half-closes the connection if that is due. Call this after sending the available responses. */
void acks_zero_redirect_advance(struct conn *conn);
void acks_zero_redirect_detach(struct conn *conn);
/* Returns true if a stopping broker should reset the connection, so that the producer's next write
 * fails instead of vanishing. */
bool acks_zero_redirect_needs_reset(const struct conn *conn);
