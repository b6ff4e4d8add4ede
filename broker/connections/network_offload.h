/* Applies num.network.threads: decides which connections may use network threads. */
#pragma once

#include "broker/env/env.h"

struct socket_server;
struct node_listener;

/* Applies network.threads.min.load.percent, at startup and after a dynamic change. */
void network_offload_configure(const struct socket_server *server);
/* Lets an authenticated connection use a network thread, unless its listener uses none. */
void network_offload_accepted(const struct node_listener *listener, env_conn conn);
/* Does the same for a follower's connection to a leader. `ctx` is the socket server. */
void network_offload_fetcher(void *ctx, env_conn conn, int16_t fetch_version);
