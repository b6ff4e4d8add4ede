/* Self-healing: the active controller rebuilds lost replicas, adds missing ones, and drains, fills
 * and rebalances brokers, with ordinary reassignments (KIP-455). See common/docs/repair.md.
 *
 * Everything that must survive a failover is a row of the metadata (metadata/stored_tables.h).
 * Requests only write rows, and a loop compares the rows with the cluster. Event-loop thread only.
 */
#pragma once

#include "broker/metadata/record_serde.h"
#include "common/wire/self_healing.h"

struct api_call;
struct controller;

/* These start and stop the loop. Stopping a loop that does not run does nothing. */
void healing_start(struct controller *controller);
void healing_stop(struct controller *controller);
/* Brings the next step forward, so that a move starts as soon as another completes. */
void healing_on_commit(struct controller *controller);
/* Makes the loop plan again soon, after a change that its observations do not show. */
void healing_request_plan(struct controller *controller);
/* Restarts the delay of a rebuild, even if no step runs before the broker fails again. May add a
 * record to `records`, the batch that unfences the broker. */
void healing_on_unfence(struct controller *controller, int32_t broker_id,
                        struct record_list *records);

/* The totals are those since this controller became active. */
struct healing_metrics {
    enum healing_state state;
    struct healing_trigger_metrics {
        int64_t goals[HEALING_GOAL_DONE + 1]; /* by state */
        int64_t moves_running;
        int64_t moves_waiting;
        int64_t bytes_left;
        int64_t moves_completed_total;
        int64_t moves_cancelled_total;
        int64_t bytes_moved_total;
    } triggers[HEALING_TRIGGER_COUNT];
};
/* Returns false if the loop does not run on this node. */
bool healing_read_metrics(const struct controller *controller, struct healing_metrics *out);

/* The handlers of the two APIs, as in struct controller_api. */
void describe_self_healing_handle(struct controller *controller, struct api_call *call,
                                  struct record_list *records);
void describe_self_healing_reject(struct api_call *call, enum kafka_error error,
                                  const char *message);
void alter_self_healing_handle(struct controller *controller, struct api_call *call,
                               struct record_list *records);
void alter_self_healing_reject(struct api_call *call, enum kafka_error error, const char *message);
