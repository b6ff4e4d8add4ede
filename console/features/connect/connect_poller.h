/* Polls the Kafka Connect clusters of a context beside the Kafka poller, which never waits for it.
 * Event-loop thread only.
 *
 * Happy path: a cluster's poll lists its connectors with one request. It then reads the password
 * settings of new plug-ins, the detail that the scope names, and the topics of some connectors.
 * Failure modes: a cluster that fails keeps its earlier connectors, marked with their age. */
#pragma once

#include "console/client/rest_client.h"

/* Returns the UNMASKED cause of a failure. Unlike r->message, it quotes any secret intact. */
const char *connect_parse_error(struct arena *arena, const struct rest_response *r);
