/* Sends the quorum's requests to other nodes' controller listeners, over one connection per
 * node. */
#ifndef BROKER_SERVER_QUORUM_CLIENT_H
#define BROKER_SERVER_QUORUM_CLIENT_H

#include "broker/quorum/quorum.h"

struct node_peers;

enum { PEERS_WARNING_INTERVAL_MS = 30000 };

/* Connects to a node when the quorum first sends to it, or when its address changes. Logs
 * unreachable nodes and cluster id mismatches. `cluster_id` must outlive the result. */
struct node_peers *node_peers_new(struct env *env, const char *cluster_id);
/* Logs a warning unless *next_warning_ms (env_now_ms; initially 0) is in the future, and advances
 * that time. A negative `id` denotes a bootstrap server. */
void node_peers_warn_unreachable(struct env *env, int64_t *next_warning_ms, int32_t id,
                                 const char *host, uint16_t port, const char *cause);
/* Returns the transport to store in quorum_config.peers. */
struct quorum_peers node_peers_sender(struct node_peers *peers);
/* Sets the quorum that receives responses. While `quorum` is NULL, responses are dropped. */
void node_peers_attach(struct node_peers *peers, struct quorum *quorum);
/* Drops pending requests. Accepts NULL. Must not be called from within quorum_answered(). */
void node_peers_free(struct node_peers *peers);

#endif
