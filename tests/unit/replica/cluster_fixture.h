/* A simulated cluster of three replica managers, a fake controller, acks=all producers and
 * invariant checks.
 *
 * Requests are encoded and sent over the simulated network. The controller is a separate node that
 * serves AlterPartition, delivers metadata to reachable brokers and fences the others. */
#ifndef TESTS_UNIT_REPLICA_CLUSTER_FIXTURE_H
#define TESTS_UNIT_REPLICA_CLUSTER_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/metadata/record_serde.h"
#include "broker/replica/replica.h"
#include "common/base/mem.h"
#include "tests/support/rng.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"
#include "tests/sim/env/sim.h"

enum { BROKERS = 3, TOPICS_MAX = 2, PARTITIONS = 2, PARTS_MAX = TOPICS_MAX * PARTITIONS };
enum { SESSION_MS = 400, LAG_MS = 250, BROKER_PORT = 9092 };

struct cluster;

/* A broker's connection to one peer for one class of requests (enum rpc_channel). */
struct connection {
    struct node *node;
    int32_t peer; /* A broker ID, or 0 for the controller. */
    env_conn conn;
    bool opened;
    bool connected;
    struct list calls;
};

enum phase { NODE_DOWN, NODE_OPENING, NODE_UNREGISTERED, NODE_REPLAYING, NODE_RUNNING };

struct node {
    struct cluster *cluster;
    int32_t id; /* 1..BROKERS; 0 is the controller */
    struct sim_node *sim;
    struct env *env;
    enum phase phase;
    struct log_dir *dir;
    struct image *image;
    struct replica_manager *replicas;
    struct env_listener listener;
    struct list inbound; /* Accepted connections. */
    struct connection links[BROKERS + 1][RPC_CHANNELS];
    int32_t next_correlation;
    size_t image_at; /* The number of metadata batches applied. */
    size_t publish_at;
    int64_t stalled_until_us;
    int64_t restart_at_us;
    /* When the controller lost contact with this broker, or -1 while it is reachable. */
    int64_t unreachable_since_us;
    struct list produces; /* Appends that wait for an acknowledgement. */
    /* The latest high watermark of each partition since the broker started. */
    int64_t high_watermarks[PARTS_MAX];
    struct rpc *transport;
};

struct part { /* The controller's state of a partition, and the offsets that the checks track. */
    struct uuid topic_id;
    const char *topic;
    bool durable;
    int32_t partition;
    int32_t leader;
    int32_t leader_epoch;
    int32_t partition_epoch;
    int32_t isr[BROKERS];
    int32_t isr_count;
    int64_t high_watermark; /* The largest high watermark of any leader so far. */
    int64_t start;          /* Records below this offset were deleted and are not compared. */
};

struct acked {
    int part;
    int64_t offset;
    uint64_t number;
};

struct counts {
    uint64_t acked;
    uint64_t failed;
    uint64_t faults;
    uint64_t expansions;
    uint64_t shrinks;
    uint64_t rejected_alters; /* ISR changes that the controller rejected. */
    uint64_t diverging;
    uint64_t out_of_range;
    uint64_t elections;
};

struct cluster {
    struct sim *sim;
    struct rng rng;
    struct node nodes[BROKERS + 1];
    struct part parts[PARTS_MAX];
    int part_count;
    int64_t broker_epochs[BROKERS + 1];
    bool fenced[BROKERS + 1];
    int64_t fenced_until_us[BROKERS + 1];
    struct bytes *batches; /* The record batches of the fake controller's metadata log. */
    size_t batch_count;
    size_t batch_capacity;
    int64_t next_offset;
    uint64_t next_number;
    bool reject_alters; /* If true, the controller rejects AlterPartition with NOT_CONTROLLER. */
    bool drop_alters;   /* If true, the controller never responds to AlterPartition. */
    /* The follower quota in bytes per second for brokers started later; 0 means unlimited. */
    int64_t follower_rate;
    /* Slows metadata propagation: on each controller tick, a broker receives its next metadata
     * batch with probability 1/metadata_one_in. */
    uint64_t metadata_one_in;
    bool producing;
    int16_t last_error; /* The error of the last failed append. */
    struct acked *acked;
    size_t acked_count;
    size_t acked_capacity;
    struct counts counts;
};

/* Starts a cluster and waits until all replicas are in sync. Topic "hard" has flush.messages=1. If
 * `soft` is set, there is also a topic "soft" that does not fsync. */
struct cluster *cluster_new(uint64_t seed, bool soft);
void cluster_free(struct cluster *c);
/* Runs the simulation for `for_ms`, checking the replication invariants periodically. */
void cluster_run(struct cluster *c, int64_t for_ms);
bool cluster_until(struct cluster *c, bool (*reached)(struct cluster *c), int64_t for_ms);
void cluster_crash(struct node *node, enum sim_crash how, int64_t restart_after_ms);
void cluster_stall(struct node *node, int64_t for_ms);
void cluster_heal(struct cluster *c);
/* Returns the node's replica, or NULL if it is not online. */
struct replica *cluster_replica(struct node *node, int part);
/* Returns the leader, or NULL if it has not started leading yet. */
struct node *cluster_leader(struct cluster *c, int part);
/* Returns true if the network path is open in both directions. */
bool cluster_reachable(const struct node *a, const struct node *b);
void cluster_settings(void *ctx, const char *topic, struct replica_settings *out);

struct rpc *cluster_transport(struct node *node);
void cluster_transport_init(struct node *node);
/* Frees a crashed node's outgoing requests. Call it after replicas_free. */
void cluster_transport_drop(struct node *node);
/* Frees a crashed node's accepted connections. Call it before replicas_free. */
void cluster_drop_inbound(struct node *node);
void cluster_serve(struct node *node);
/* An accepted connection. Responses are sent with cluster_respond. */
struct inbound;
void cluster_respond(struct inbound *inbound, int32_t correlation, int16_t api_key, int16_t version,
                     const void *response);
struct node *cluster_inbound_node(struct inbound *inbound);

void cluster_request(struct inbound *inbound, int16_t api_key, int16_t version, int32_t correlation,
                     struct buf *frame, size_t at, struct list *delayed);
void cluster_drop_delayed(struct list *delayed);

void controller_start(struct cluster *c, bool soft);
void controller_tick(struct cluster *c);
void controller_fence(struct cluster *c, int32_t id);
void controller_elect(struct cluster *c, int part, int32_t leader);
void controller_alter_partition(struct cluster *c, const struct alter_partition_request *request,
                                struct alter_partition_response *response, struct arena *arena);

/* Produces one batch to a broker that considers itself the leader. Returns false if none does. */
bool cluster_produce(struct cluster *c, int part);
void cluster_produces_drop(struct node *node);
void cluster_check(struct cluster *c);
/* Checks that an in-sync node has not truncated committed records. Runs after every response that
 * the node receives. */
void cluster_check_node(struct node *node);
/* Checks that all logs are identical and hold every acknowledged record at its offset. */
void cluster_check_logs(struct cluster *c);
bool cluster_converged(struct cluster *c);
void cluster_describe(struct cluster *c); /* Prints the cluster state after a failure. */

#endif
