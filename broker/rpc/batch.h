/* Retrying calls of any API to a broker, a partition's leader or a coordinator, which may be this
 * broker. Event-loop thread only.
 *
 * Happy path: the caller queues an entry, which is its part of a request. Each other broker has one
 * request of a type and lane in flight, and the entries that accumulate meanwhile share the next
 * one. Entries for this broker do not wait for each other.
 *
 * Failure modes: until `retry_ms` has passed, an entry is routed and sent again, with a backoff, if
 * it has no destination, its request fails or `should_retry` returns true. A request also fails
 * when one of its entries gets another leader or coordinator. A request may therefore take effect
 * twice. Source: Kafka's InterBrokerSendThread. */
#pragma once

#include "broker/metadata/internal_topics.h"
#include "broker/rpc/rpc.h"

struct rpc_entry;

/* A static description of one API's entries. */
struct rpc_entry_type {
    int16_t api_key;
    int16_t min_version;
    int16_t max_version;
    enum rpc_channel channel;
    size_t entry_bytes; /* The size of the caller's struct, which begins with a struct rpc_entry. */
    /* Returns the entry's lane, which points into the entry. Each lane has its own request in
     * flight, on the channel's one connection. NULL puts all entries into one lane. */
    struct wire_str (*lane)(const struct rpc_entry *entry);
    /* Returns true if two entries of a lane may share a request. NULL means that none may. */
    bool (*may_share)(const struct rpc_entry *a, const struct rpc_entry *b);
    /* Returns the request struct for 1 to 256 entries. It may point into them and into `arena`. */
    const void *(*build_request)(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena);
    /* Returns true if the entry's part of the response is a retriable error. May be NULL. */
    bool (*should_retry)(struct rpc_entry *entry, const void *response);
    /* Receives the result of the last attempt: the whole response, or else NULL and a reason.
     * ERR_UNREACHABLE includes an unknown destination. The entry is freed afterwards. */
    void (*done)(struct rpc_entry *entry, const struct client_result *result);
    int32_t timeout_ms; /* For one request; 0 means 10 seconds. */
};

struct rpc_entry {
    /* The caller sets one destination. First: the coordinator of `key`. A missing internal topic is
     * created. Second: the leader of a partition. Otherwise the entry goes to `broker_id`. */
    const struct internal_topic *coordinator;
    struct wire_str key;
    const char *topic;
    int32_t partition;
    int32_t broker_id; /* In `done`, the broker of the last attempt, or -1. */
    int64_t retry_ms;  /* How long after rpc_enqueue() a retry may be queued. 0 allows none. */
    void *ctx;
    /* Holds the entry. Copy into it whatever the entry points to, because a cancelled entry lives
     * until its request ends. */
    struct arena arena;
    int32_t attempts; /* Out: the number of attempts that have ended. */
    /* Private. */
    const struct rpc_entry_type *type;
    struct rpc_batcher *batcher;
    struct list node;
    struct list owner_node;
    struct env_timer timer;
    int64_t queued_ms;
    struct batch_queue *queue; /* NULL unless the entry is in a request. */
};

struct rpc_batcher;

/* Returns a zeroed entry, which the caller fills in before it returns to the event loop. The entry
 * is in the list `owner` until just before `done` runs. */
void *rpc_enqueue(struct rpc_batcher *batcher, const struct rpc_entry_type *type,
                  struct list *owner);
/* Cancels the entries in the list. Those that were already sent may still take effect. */
void rpc_cancel_entries(struct list *owner);

struct image;
struct topic_creator;
/* All arguments must outlive the batcher. */
struct rpc_batcher *rpc_batcher_new(struct env *env, int32_t broker_id, const struct image *image,
                                    struct rpc *rpc, struct topic_creator *creator);
/* Call this after a change to the partitions in the image. */
void rpc_batcher_image_changed(struct rpc_batcher *batcher);
/* Frees a batcher whose entries have all ended or been cancelled. Accepts NULL. */
void rpc_batcher_free(struct rpc_batcher *batcher);
