/* A leader removes a follower whose disk is full from the ISR, without waiting for
 * replica.lag.time.max.ms. */
#pragma once

#include "broker/env/env.h"
#include "common/base/prelude.h"

struct replica;
struct replica_manager;

/* The leaders' search for followers whose disk is full. */
struct full_followers {
    struct list watched; /* Leader replicas that may have a stalled or full follower. */
    struct list queries; /* At most one request in flight for each broker. */
    struct env_timer timer;
};

void full_followers_init(struct replica_manager *manager);
void full_followers_stop(struct replica_manager *manager);
/* Checks the leader's followers periodically, until none is behind or full. */
void full_followers_watch(struct replica *replica);
