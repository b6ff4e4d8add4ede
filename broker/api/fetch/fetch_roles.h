/* What each kind of sender may read from a replica: a consumer (fetch_consumer.c), a follower
 * (fetch_follower.c), or a replica that repairs its log (fetch_repair.c). */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* Checks a follower's broker id and epoch. Returns 0 or a retriable error for all its partitions,
 * because either broker's metadata may simply be out of date. */
enum kafka_error fetch_follower_validate(const struct request *request);

/* Each of these functions validates the fetch of one partition from part->replica. The request must
 * be authorized, and a follower valid. The results are those of fetch_check_partition(). */
bool fetch_consumer_check(struct request *request, struct fetch_part *part);
bool fetch_follower_check(struct request *request, struct fetch_part *part);
bool fetch_repair_check(struct fetch_part *part);

/* For a partition whose watch has not fired, repeats the checks that depend on the time and on
 * other brokers. Returns true if the consumer gets no error, redirection or new high watermark. */
bool fetch_consumer_is_still_served(struct request *request, const struct fetch_part *part);
/* Queues a slice of the due partitions of set->outside_isr. Returns true if more are due. */
bool fetch_follower_queue_rechecks(const struct request *request, struct fetch_set *set);
