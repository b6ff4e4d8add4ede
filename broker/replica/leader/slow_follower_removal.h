/* Keeps one slow follower from holding up a partition's writes (slow_follower_removal.c). */
#pragma once

#include "common/base/prelude.h"

struct follower;
struct replica;

/* Stops waiting for the followers that hold up writes, if the partition can spare them. Call this
 * about once a second. Returns true while it must be called again. */
bool slow_follower_removal_check(struct replica *replica);
/* Ends or extends the probation of a follower outside the ISR. Call this before its fetch is
 * recorded. */
void slow_follower_removal_on_fetch(struct replica *replica, struct follower *follower,
                                    int64_t broker_epoch);
