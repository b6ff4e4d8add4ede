/* Forwards batches with acks=0 from a partition's former leader to its current one. Their producers
 * get no error, and so never retry. Kafka drops such batches. Event-loop thread only.
 *
 * The former leader has authorized the client and charged its quotas. It sends the batches under
 * its own principal, with acks=1 and the private field `is_forwarded`. The receiver requires
 * ClusterAction for that field, appends the batches as it does with acks=0, and responds. It never
 * forwards them again. Barnabas 0.13.0 and Kafka ignore the field, and see an ordinary request. */
#pragma once

#include "broker/api/api.h"
#include "broker/replica/replica.h"

/* How long a former leader forwards. kafka-go refreshes its metadata at least every 6 seconds. */
enum { PRODUCE_FORWARDING_MS = 10000 };

struct rpc;

/* Both arguments are borrowed. */
struct produce_forwarding *produce_forwarding_new(struct api_context *api, struct rpc *rpc);
/* Drops the queued batches, and forwards no more. The requests that wait must have been cancelled.
 * Accepts NULL, as does the next function. */
void produce_forwarding_stop(struct produce_forwarding *forwarding);
void produce_forwarding_free(struct produce_forwarding *forwarding);

/* Call this when the broker begins to serve clients. Its previous process may have handed over its
 * partitions only a moment ago. */
void produce_forwarding_on_serving(struct produce_forwarding *forwarding);
/* Call this when the broker stops leading a partition, before it refuses the deferred writes. */
void produce_forwarding_on_lost_leadership(struct produce_forwarding *forwarding, const char *topic,
                                           int32_t partition);
/* Call this when the broker has accepted a client's request with acks=0, for any partition. */
void produce_forwarding_on_write(struct produce_forwarding *forwarding);
/* Returns true while a controlled shutdown should wait, because batches are queued or writes with
 * acks=0 keep arriving. That ends PRODUCE_FORWARDING_MS after the last handover at the latest. */
bool produce_forwarding_delays_shutdown(const struct produce_forwarding *forwarding);

/* One partition's batch in a client's request. */
struct forwardable_batch {
    struct uuid topic_id;
    int32_t partition;
    /* The bytes of the batch. Forwarding takes its own reference to the request's frame, which
     * therefore stays charged to the client (connections/request_memory.h). */
    struct slice bytes;
};

/* Queues a batch that this broker has refused because it does not lead the partition.
 *
 * Returns 0, and does nothing, unless the partition's leader has changed or its topic was recreated
 * recently. Otherwise returns the monotonic time at which its forwarding ends. `sent` then fires
 * once, later: when the batch has been appended or dropped, but at the latest after a second. The
 * caller owns `sent`, and may cancel it with replica_watch_cancel(), which does not withdraw the
 * batch. */
int64_t produce_forwarding_add(struct produce_forwarding *forwarding,
                               const struct forwardable_batch *batch, struct replica_watch *sent);
/* Call this before appending a client's batch with acks=0. If the leadership has returned while
 * earlier batches are still queued, returns true, and fires `watch` once the queue is empty. */
bool produce_forwarding_defer(struct produce_forwarding *forwarding, const struct uuid *topic_id,
                              int32_t partition, struct replica_watch *watch);
