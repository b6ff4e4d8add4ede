/* Builds a Fetch response from the results of a set's partitions, and counts its records. */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* Returns the response, in the request's arena and without a session id, and moves the partitions'
 * records into it. An incremental response has only the partitions that changed. */
struct fetch_response *fetch_response_build(struct request *request, struct fetch_set *set,
                                            bool is_incremental, bool may_have_errors);
