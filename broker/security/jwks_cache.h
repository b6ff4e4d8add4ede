/* Keeps one listener's OAuth signing keys current. A worker thread reads them from a file or URL.
 *
 * Happy path: the keys are loaded at startup, at the refresh interval, and when a token names an
 * unknown key, which is how a provider's key rotation shows.
 *
 * Failure modes: a failed load is logged and retried with backoff. The previous keys stay in use.
 */
#pragma once

#include "broker/env/env.h"

struct broker_settings;
struct jwks_cache;

/* Starts loading. Returns NULL if the listener has no JWKS URL. The arguments are borrowed. */
struct jwks_cache *jwks_cache_new(struct env *env, const struct broker_settings *settings,
                                  const char *listener);
/* Returns the keys, which are valid during the current callback, or NULL if none were loaded. */
const struct jwks *jwks_cache_keys(const struct jwks_cache *cache);
/* Returns true if the most recent load failed. */
bool jwks_cache_is_stale(const struct jwks_cache *cache);
/* Requests an early load, subject to a rate limit, and posts `done` when a load that began after
 * this call has ended. env_post_cancel() cancels the wait. */
void jwks_cache_refresh(struct jwks_cache *cache, struct env_post *done);
/* Stops refreshing. Returns true if no load is running. Otherwise aborts the load, returns false,
 * and calls `stopped` when the worker has finished. Accepts NULL. */
bool jwks_cache_stop(struct jwks_cache *cache, void (*stopped)(void *ctx), void *ctx);
/* Frees the cache after it has stopped, or after a simulated crash. Accepts NULL. */
void jwks_cache_free(struct jwks_cache *cache);
