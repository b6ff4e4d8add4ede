/* Decides which offsets a consumer may read. */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* The part of fetch_check_partition() that follows the lookup of part->replica and the
 * authorization. It has the same results. */
bool fetch_consumer_check(struct request *request, struct fetch_part *part);
/* For a partition whose watch has not fired, repeats the checks that depend on the time and on
 * other brokers. Returns true if the consumer gets no error, redirection or new high watermark. */
bool fetch_consumer_is_still_served(struct request *request, const struct fetch_part *part);
