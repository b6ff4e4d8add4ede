/* The broker's fetch session cache (KIP-227). The server owns it, and api_fetch() uses it. */
#pragma once

#include "broker/env/env.h"

struct fetch_sessions;

/* Creates a cache for `slots` sessions (max.incremental.fetch.session.cache.slots). */
struct fetch_sessions *fetch_sessions_new(struct env *env, int32_t slots);
/* Frees the fetch session cache, which may be NULL. Call this after freeing all requests and before
 * freeing the replicas. */
void fetch_sessions_free(struct fetch_sessions *cache);
int fetch_sessions_count(const struct fetch_sessions *cache);
/* Returns how many times Fetch requests have examined a partition in total, which measures how much
 * work they cause. */
uint64_t fetch_sessions_check_count(const struct fetch_sessions *cache);
