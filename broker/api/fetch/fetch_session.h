/* The broker's fetch session cache (KIP-227). The server owns it, and api_fetch() uses it. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/kafka_error.h"

struct fetch_session;
struct fetch_sessions;
struct fetch_set;
struct request;

/* Creates a cache for `slots` sessions (max.incremental.fetch.session.cache.slots). */
struct fetch_sessions *fetch_sessions_new(struct env *env, int32_t slots);
/* Frees the fetch session cache, which may be NULL. Call this after freeing all requests and before
 * freeing the replicas. */
void fetch_sessions_free(struct fetch_sessions *cache);
int fetch_sessions_count(const struct fetch_sessions *cache);
/* Returns how many times Fetch requests have examined a partition in total, which measures how much
 * work they cause. */
uint64_t fetch_sessions_check_count(const struct fetch_sessions *cache);

/* Finds, creates or closes the request's session. Returns 0 and stores the session's partitions in
 * `set` (NULL for a sessionless request), or returns a top-level Kafka error code. A delayed
 * earlier request of the same session is completed without partitions. In a pipelined session it is
 * not, and the caller must pass an incremental request to fetch_session_apply() later. */
enum kafka_error fetch_session_resolve(struct request *request, struct fetch_set **set);
/* Applies an incremental request's partitions, between two passes. Returns false if the session
 * cannot keep them; the caller must then end it. */
bool fetch_session_apply(struct fetch_session *session, const struct request *request);
/* Removes the session from the cache. Its set must not be used afterwards. */
void fetch_session_end(struct fetch_sessions *cache, struct fetch_session *session);
void fetch_sessions_count_check(struct fetch_sessions *cache);
int32_t fetch_session_id(const struct fetch_session *session);
