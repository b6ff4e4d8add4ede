/* Records the offsets that a follower has stored, and decides which ones it may read. */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* Checks a follower's broker id and epoch. Returns 0 or a retriable error for all its partitions,
 * because either broker's metadata may simply be out of date. */
enum kafka_error fetch_follower_validate(const struct request *request);
/* The part of fetch_check_partition() that follows the lookup of part->replica, the authorization
 * and fetch_follower_validate(). It has the same results. */
bool fetch_follower_check(struct request *request, struct fetch_part *part);
/* Queues a slice of the due partitions of set->outside_isr. Returns true if more are due. */
bool fetch_follower_queue_rechecks(const struct request *request, struct fetch_set *set);
