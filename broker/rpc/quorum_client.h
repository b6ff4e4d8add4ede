/* Sends the quorum's requests to other nodes' controller listeners, over one connection per
 * node. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/quorum/quorum.h"
#include "common/base/logger_limit.h"

struct quorum_client;

/* Restarts and elections are routine, so they cause warnings only after PEERS_WARNING_DELAY_MS. */
enum { PEERS_WARNING_DELAY_MS = 5000, PEERS_WARNING_INTERVAL_MS = 30000 };

/* A series of failed requests to one node. Zero the struct when a request succeeds. */
struct peer_outage {
    int64_t expires_ms; /* A failure at or after this time begins a new series. */
    struct logger_limit warning;
};

/* Creates the client for Raft requests. It connects to each node on demand, reconnects if the
 * node's address changes, and logs unreachable nodes and cluster id mismatches. `cluster_id` must
 * outlive the client. */
struct quorum_client *quorum_client_new(struct env *env, const struct channel_config *channel,
                                        const char *cluster_id);
/* Logs a failed request: the first at INFO, and later ones as rate-limited warnings. A negative
 * `id` denotes a bootstrap server. `source` tells the operator where the address came from. */
void quorum_client_log_unreachable(struct env *env, struct peer_outage *outage, int32_t id,
                                   const char *host, uint16_t port, const char *cause,
                                   const char *source);
/* Returns the transport to store in quorum_config.peers. */
struct quorum_transport quorum_client_sender(struct quorum_client *peers);
/* Sets the quorum that receives responses. While `quorum` is NULL, responses are dropped. */
void quorum_client_attach(struct quorum_client *peers, struct quorum *quorum);
/* Drops pending requests. Accepts NULL. Must not be called from within quorum_on_response(). */
void quorum_client_free(struct quorum_client *peers);
