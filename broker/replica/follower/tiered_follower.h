/* Lets a follower skip the records that are in remote storage (KIP-405, KIP-1023). */
#pragma once

#include "common/base/prelude.h"

struct fetch_response_partition;
struct replica;

/* Starts a probe that restarts the log after a remote segment, if the Fetch response calls for one.
 * Returns false if the response is to be handled as usual. */
bool tiered_follower_intercept(struct replica *replica,
                               const struct fetch_response_partition *part);
