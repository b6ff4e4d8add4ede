/* A fake cluster for testing admin actions that change many partitions. It has brokers 1 to 4 and
 * one topic with replication factor 3. Reassignments and elections take effect immediately. */
#pragma once

#include "console/core/engine/action.h"

enum { BULK_MAX_PARTITIONS = 200, BULK_BROKERS = 4 };

struct bulk_partition {
    int32_t leader;
    int32_t replicas[3]; /* A broker id of 0 ends the list. */
    int32_t out_of_sync; /* The id of a replica that is outside the ISR, or 0 for none. */
    int32_t leaving;     /* The broker that an ongoing reassignment removes. */
    bool moving;
    int32_t joining; /* The broker that it adds, unless that is the last one and `moving` is set. */
};

struct cluster_state {
    int64_t read_ms;
    int count;
    int32_t down;
    int32_t unresponsive; /* A broker that is listed as live but does not respond. */
    int32_t size_unknown; /* A broker whose replica sizes are unknown. */
    int32_t full;         /* A broker with free space for only two more replicas. */
    int32_t absent;       /* A broker that is not part of the cluster. */
    int min_isr;
    const char *rate; /* The throttle rate of all brokers, or NULL. */
    const char *throttled_replicas[2];
    bool health_unknown;
    bool no_controller;
    int recreated; /* Changing this number simulates recreating the topic. */
    struct bulk_partition p[BULK_MAX_PARTITIONS];
};

/* Creates `count` partitions with replicas 1,2,3, then 2,3,1 and so on, each led by the first. */
void bulk_init(struct cluster_state *s, int count);
const struct model *bulk_snapshot(const struct cluster_state *s);
/* Passes the fake cluster's state to the action, as if polled at `read_ms`. */
bool bulk_deliver_snapshot(struct cluster_state *s, struct action *a, int64_t read_ms);
/* Previews an admin action, confirms it and delivers fresh metadata, so that the action is ready to
 * send its first request. */
void bulk_confirm(struct cluster_state *s, struct action *a, const struct action_spec *spec);
/* Applies the action's current batch of partition changes to the fake cluster, as if its request
 * had been sent. */
void bulk_apply_batch(struct cluster_state *s, struct action *a);
/* Applies all of the action's partition changes to the fake cluster, until the action finishes. */
void bulk_run(struct cluster_state *s, struct action *a);
