/* Resolves the host names in max.connections.per.ip.overrides. As in Kafka's ConnectionQuotas, a
 * name is resolved once for each value of the setting. Event-loop thread only. */
#pragma once

#include "broker/env/env.h"

#define ADDRESS_LIMITS_SETTING "max.connections.per.ip.overrides"

struct host_limits;

struct host_limits *host_limits_new(struct env *env);
/* Starts a lookup if the setting's `value` has changed. Returns false while new connections should
 * wait for it, which is for at most two seconds. */
bool host_limits_update(struct host_limits *limits, const char *value);
/* Returns the limits of the names that have been resolved, as "ADDRESS:COUNT,...". */
const char *host_limits_resolved(const struct host_limits *limits);
/* Returns true if no lookup is running. Otherwise calls `stopped` when it has ended. */
bool host_limits_stop(struct host_limits *limits, void (*stopped)(void *ctx), void *ctx);
/* This function and the previous one accept NULL. */
void host_limits_free(struct host_limits *limits);
