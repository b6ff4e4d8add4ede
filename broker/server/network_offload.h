/* Applies num.network.threads: decides which connections use network threads. */
#ifndef BROKER_SERVER_NETWORK_OFFLOAD_H
#define BROKER_SERVER_NETWORK_OFFLOAD_H

#include "broker/env/offload.h"

struct broker;
struct node_listener;

/* Moves an authenticated connection to a network thread, unless its listener uses none. */
void network_offload_accepted(const struct node_listener *listener, env_conn conn);
/* Does the same for a follower's connection to a leader. */
void network_offload_fetcher(struct broker *broker, env_conn conn, int16_t fetch_version);

#endif
