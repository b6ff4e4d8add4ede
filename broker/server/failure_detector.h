/* Detects a frozen or unreachable node sooner than Kafka's session timeout does, with the private
 * Ping API. All functions run on the event-loop thread. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/messages/ping.h"

struct broker;
struct request;
struct settings;

/* Embedded in struct broker, and zero-initialized. Times are monotonic. */
struct failure_detector {
    struct env_timer timer;
    int64_t due_ms;             /* When the timer should fire. */
    int64_t reported_stall_ms;  /* The part of the time since then that has been reported. */
    struct node_client *client; /* The connection to the leader, or NULL. */
    int32_t leader_epoch;       /* The quorum epoch that `client` belongs to. */
    bool is_unsupported;        /* The leader of that epoch lacks the Ping API. */
    bool is_in_flight;
    struct ping_request request;
    int64_t sent_ms;
    /* The leader's last response, for the case that this node succeeds it. */
    struct {
        int32_t id;
        int64_t broker_epoch;
        int32_t timeout_ms;
        int64_t response_ms; /* 0 if there is no such response. */
    } leader;
    /* The longest recent stall of this node or delay of a response, and when it is forgotten. */
    int64_t delay_ms;
    int64_t delay_expires_ms;
    /* While this node leads: when the last ping arrived, or 0. */
    int64_t pinged_ms;
    int64_t lease_end_ms; /* Until then, pings instead of heartbeats renew the replicas' session. */
};

/* Returns broker.unresponsive.timeout.ms, or 0 if it is disabled. Its default gives way to a
 * broker.session.timeout.ms that the operator has set. */
int32_t failure_detector_timeout_ms(const struct settings *values);

/* Starts the detector once the cluster has another node, and follows a new quorum leader. Call it
 * when the leader or the metadata has changed. */
void failure_detector_update(struct broker *broker);
/* Call these after the local controller has become active or inactive. */
void failure_detector_on_activated(struct broker *broker);
void failure_detector_on_deactivated(struct broker *broker);
/* Renews the replicas' session after a successful heartbeat that was sent at `sent_ms`, unless the
 * controller applies the shorter timeout. */
void failure_detector_on_heartbeat(struct broker *broker, int64_t sent_ms);
/* Responds to an authorized Ping at once. `ctx` is the broker. Errors: INCONSISTENT_CLUSTER_ID, and
 * those of a Fetch for the wrong leader or epoch. */
void failure_detector_handle_ping(void *ctx, struct request *request);
/* Stops the timer and closes the connection. May be called repeatedly. */
void failure_detector_stop(struct broker *broker);
