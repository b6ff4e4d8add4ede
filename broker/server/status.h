/* Describes what a node is doing, for `systemctl status`, /readyz and the log. Event loop only. */
#pragma once

#include "common/base/prelude.h"

struct broker;

struct broker_status {
    /* The node serves requests, and the wait of readiness.h is over. Otherwise `text` says why. */
    bool is_ready;
    bool serves_all_logs; /* The node serves requests, and is loading no log. */
    bool in_progress;     /* The node is starting, loading logs, catching up or shutting down. */
    /* One line. It contains no clock time, so it changes only when the node's state does. */
    char text[200];
};

/* May be called at any time between broker_start() and broker_free(). */
struct broker_status broker_status(const struct broker *broker);
/* Visits the hosts to which a failover may make this node connect, some of them repeatedly. */
void broker_each_peer_host(const struct broker *broker, void (*visit)(void *ctx, const char *host),
                           void *ctx);
/* Logs the result of loading the partition logs at startup. */
void status_log_load_summary(struct broker *broker);
