/* Limits the rate of new client connections (KIP-612; Kafka's ConnectionQuotas). */
#pragma once

#include "common/base/prelude.h"

struct env_peer;
struct node_listener;

/* Counts a new connection. Returns the milliseconds that it must wait before it is read, or -1 if
 * it must be closed. In that case, *limit names the quota that was reached. */
int32_t connection_rate_admit(struct node_listener *listener, const struct env_peer *peer,
                              const char **limit);
