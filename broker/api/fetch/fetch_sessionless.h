/* Keeps the partitions of a consumer without a fetch session with its connection. */
#pragma once

#include "broker/api/fetch/fetch_set.h"

/* Returns the set that the connection has kept, which the caller then owns, or NULL. */
struct fetch_set *fetch_sessionless_take(struct request *request);
typedef bool fetch_part_test(struct request *request, const struct fetch_part *part);
/* Returns a set of the request's partitions, with all but the idle ones queued. It is `kept`, or a
 * new set if that is NULL. A partition is idle only if it passes `is_still_served`. */
struct fetch_set *fetch_sessionless_begin(struct request *request, struct fetch_set *kept,
                                          fetch_part_test *is_still_served);
/* Gives the set to the connection after a response was built from it, and charges it like a fetch
 * session. Returns false if the caller still owns it. */
bool fetch_sessionless_keep(struct request *request, struct fetch_set *set);
void fetch_sessionless_free(struct fetch_set *set); /* `set` may be NULL. */
