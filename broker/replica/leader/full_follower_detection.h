/* A leader removes a follower whose disk is full from the ISR, without waiting for
 * replica.lag.time.max.ms. */
#pragma once

#include "common/base/prelude.h"

struct replica;
struct replica_manager;

/* Adds the partition to the queries for its stalled followers. Returns false if no follower needs
 * to be checked again. */
bool full_followers_check(struct replica *replica);
void full_followers_send_queries(struct replica_manager *manager);
void full_followers_cancel_queries(struct replica_manager *manager);
