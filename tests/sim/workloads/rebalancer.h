/* Workload for the consumer rebalance protocol (KIP-848). Several consumers of one group crash,
 * pause, leave, change their subscriptions and fail to revoke. In some runs a restart also changes
 * the protocol, so that the group migrates in both directions. In others they are the threads of a
 * Kafka Streams application (KIP-1071). They read no records.
 *
 * A set of partitions is a bit mask of the client history's partition indexes. In a streams group
 * these bits stand for active tasks, and the same bits shifted by STANDBY_SHIFT for standbys. */
#pragma once

#include "tests/sim/simulation.h"

#define REBALANCER_GROUP     "rebalancers"
#define REBALANCER_CHANGELOG "rebalancers-changelog"

enum { REBALANCER_ID_MAX = 128, REBALANCER_TIMEOUT_MS = 2500 };
enum { STANDBY_SHIFT = 16, ACTIVE_MASK = (1 << STANDBY_SHIFT) - 1 };

/* The state of one consumer process, which a restart discards. */
struct rebalancer_process {
    char id[REBALANCER_ID_MAX];
    int32_t epoch; /* The member epoch or generation. */
    bool classic;
    bool cooperative; /* A classic member keeps its partitions while it rejoins (KIP-429). */
    bool is_static;
    bool uses_regex;
    bool never_revokes;
    bool in_sync;        /* The process need not send a full heartbeat, or JoinGroup. */
    uint32_t subscribed; /* All partitions of the subscribed topics. */
    uint32_t assigned;
    uint32_t owned;   /* The assigned partitions, and those that are not revoked yet. */
    uint32_t revoked; /* Given up at `revoked_epoch`. */
    int32_t revoked_epoch;
    bool revocation_unreported;
    int64_t lease_us; /* No coordinator can have expired the member before this time. */
};

struct rebalancer {
    struct actor actor;
    struct rebalancer *next; /* The group's consumers form a ring. */
    bool migrates;
    bool is_streams;
    int host; /* Members of a streams group on the same host have the same process id. */
    const char *assignor;
    int starts;
    struct uuid topic_ids[TOPICS_MAX];
    bool in_flight;
    bool coordinator_agreed; /* No stale coordinator existed when the last request was sent. */
    int sent_stage;          /* rebalancer_stage() when the last request was sent. */
    int confirmed_stage;     /* The `sent_stage` of the last confirmed membership. */
    struct rebalancer_process process;
};

/* Returns 0 while faults are injected, 1 afterwards, and 2 after the final crash. */
static inline int rebalancer_stage(const struct simulation *run)
{
    return run->recovering + run->final_crash_done;
}

static inline uint32_t topic_mask(const struct topic_plan *topic)
{
    return ((1U << topic->partitions) - 1) << topic->first_part;
}

/* These list a topic's partitions in the mask, or the subscribed topics, and return their number.
 */
int32_t rebalancer_list_partitions(const struct topic_plan *topic, uint32_t mask,
                                   struct arena *arena, int32_t **partitions);
int32_t rebalancer_list_topics(const struct rebalancer *r, struct arena *arena,
                               struct wire_str **names);
uint32_t rebalancer_mask_of(const struct topic_plan *topic, const int32_t *partitions,
                            int32_t count);
/* Replaces the process with a new one, which has another member id. */
void rebalancer_restart(struct rebalancer *r);
/* Completes a successful heartbeat, after `assigned` has been updated. */
void rebalancer_accept(struct rebalancer *r, const struct call *call, int32_t epoch,
                       bool reported_owned);
void rebalancer_send(struct rebalancer *r, struct call *call, int64_t timeout_ms);
/* Ends the request in flight and reacts to its error code. Returns true if it succeeded. */
bool rebalancer_complete(struct rebalancer *r, int16_t error);
#define RESPONSE_ERROR(result, response)                                                           \
    ((result)->error == ERR_NONE ? (response)->error_code : (int16_t)KAFKA_NETWORK_EXCEPTION)

/* Sends a classic member's next request (rebalancer_classic.c). */
void rebalancer_classic_step(struct rebalancer *r);
/* Sends a streams member's heartbeat (rebalancer_streams.c). */
void rebalancer_streams_heartbeat(struct rebalancer *r, int32_t epoch);

/* checkers/partition_ownership.c */

/* Records that the coordinator has confirmed the membership in response to a request sent at
 * `sent_us`, and checks that no partition or active task has two owners, and that no task has two
 * in one process. */
void ownership_confirm(struct rebalancer *r, int64_t sent_us);
/* Returns true if exactly one subscriber owns each subscribed partition, and nothing is pending. */
bool ownership_converged(const struct rebalancer *r);
