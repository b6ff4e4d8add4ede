/* A leader whose disk is full hands leadership to an in-sync follower that has free space. */
#pragma once

#include "broker/rpc/rpc.h"
#include "common/base/prelude.h"
#include "common/wire/messages/describe_log_dirs.h"

struct replica;
struct replica_manager;

/* The state of the search for brokers that can take over leadership while a local disk is full. */
struct handoff {
    struct env_timer timer; /* Starts the next search, or while `sent`, abandons the query. */
    struct rpc_call call;
    struct arena arena;
    bool sent;
    /* The broker that was last asked for its free disk space, or -1 between searches. */
    int32_t candidate;
    int32_t rounds;
};

void handoff_init(struct replica_manager *manager);
void handoff_stop(struct replica_manager *manager);
/* Schedules a leadership handoff after a full disk caused an append to be rejected. */
void handoff_request(struct replica *replica);

/* These build the DescribeLogDirs request that finds the free space of another broker's replicas.
 */
struct rpc_call free_space_call(int32_t broker_id, struct describe_log_dirs_request *request,
                                void (*done)(struct rpc_call *call,
                                             const struct client_result *result));
struct describe_log_dirs_request_topic free_space_topic(const struct replica *replica,
                                                        struct arena *arena);
