/* Tests the links that this node would need after a failover: to every voter and, from a broker, to
 * every other broker. The results are only reported; no election or other decision of a node may
 * depend on them. Apache Kafka has no equivalent. Event-loop thread only. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/link_state.h"

struct broker;
struct channel_config;
struct request;
struct samples;

/* A channel as the node would configure it after a restart. */
struct trial_channel {
    const struct channel_config *config; /* NULL if there is nothing to try. */
    const char *tls_context;             /* Must be loaded if the channel uses TLS. */
};

/* Embedded in struct broker, and zero-initialized. Times are monotonic. */
struct link_probes {
    struct node_link *links; /* A hash table. */
    int64_t regular_count;   /* The links that are not trials. */
    struct env_timer timer;
    int64_t started_ms;    /* When the node first knew of another node. */
    int64_t next_probe_ms; /* No probe starts before this time. */
    int64_t probe_count;
    struct trial_channel controller_trial;
    struct trial_channel broker_trial;
};

/* Starts probing once the cluster has another node. Call it when the quorum leader or a broker's
 * registration has changed. */
void link_probes_update(struct broker *broker);
/* Returns the state of the link to a peer's controller listener or inter-broker listener. */
enum link_state link_probes_state(const struct broker *broker, int32_t peer_id, bool is_controller);
/* Also probes every peer with these channels, and discards the results of earlier ones. Their
 * pointers are borrowed until the next call or link_probes_stop(). */
void link_probes_set_trial(struct broker *broker, struct trial_channel controller,
                           struct trial_channel inter_broker);
/* Returns true, with the peer and the cause, if a trial channel fails in TLS or in its login. */
bool link_probes_find_failed_trial(const struct broker *broker, struct err_text *why);
/* Responds to an authorized DescribeLinks at once. `ctx` is the broker. */
void link_probes_describe(void *ctx, struct request *request);
void link_probes_add_metrics(const struct broker *broker, struct samples *out);
/* Closes the connections and discards the results. May be called repeatedly. */
void link_probes_stop(struct broker *broker);
