/* The broker's fetch session cache (KIP-227). The server owns it, and api_fetch() uses it. */
#ifndef BROKER_API_FETCH_SESSION_H
#define BROKER_API_FETCH_SESSION_H

#include <stdint.h>

#include "broker/env/env.h"

struct fetch_sessions;

/* Creates a cache for `slots` sessions (max.incremental.fetch.session.cache.slots). */
struct fetch_sessions *fetch_sessions_new(struct env *env, int32_t slots);
/* Call after all requests have been freed and before the replicas are. Accepts NULL. */
void fetch_sessions_free(struct fetch_sessions *cache);
int fetch_sessions_count(const struct fetch_sessions *cache);
/* Returns the total number of partition checks made for Fetch requests, as a measure of their
 * cost. */
uint64_t fetch_sessions_check_count(const struct fetch_sessions *cache);

#endif
