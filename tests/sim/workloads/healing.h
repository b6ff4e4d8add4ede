/* The self-healing scenario: lasting faults (faults/healing_scenario.c) and an operator
 * (workloads/healing_operator.c), beside all other faults and workloads.
 *
 * Its recovery phase has two stages. In the first, dead brokers and lost directories stay away, and
 * self-healing must converge. Those that a partition still needs then return, and the ordinary
 * checks of the recovery phase follow. */
#pragma once

#include "common/wire/self_healing.h"
#include "tests/sim/checkers/healing.h"
#include "tests/sim/simulation.h"

enum { DISK_THRESHOLD_PERCENT = 80 }; /* The default of self.healing.disk.threshold.percent. */

struct healing_scenario {
    /* The self.healing.* settings of all servers. */
    enum healing_mode modes[HEALING_TRIGGER_COUNT];
    int64_t delay_ms;
    int64_t bytes_per_second; /* The operator raises it in the recovery phase. */
    int max_moves;
    int max_failed;

    unsigned fault_kinds;
    struct server *spare; /* A broker that has yet to be added, or NULL. */
    int32_t unfilled_id;  /* That broker until it gets its first replica, or 0. */
    int64_t quorum_seen_us;

    /* The operator has sent HEALING_START, by trigger and broker id; 0 is the whole cluster. */
    bool was_requested[HEALING_TRIGGER_COUNT][SERVERS_MAX + 1];
    int64_t start_until_us; /* The latest time at which a HEALING_START may take effect. */
    bool was_overruled;     /* A goal was cancelled, or a move was cancelled or redirected. */
    int64_t disturbed_us;   /* When the cluster last got a new reason to move replicas. */

    struct healing_moves *moves;
    /* The relief of a disk waits for minutes between its rounds, until the old replicas are
     * deleted. Only some runs take the time to see it end. */
    bool awaits_disk_relief;
    bool has_converged;
    struct err_text pending; /* Why it has not. */
    bool has_ended;
};

struct healing_scenario *healing_scenario_new(struct simulation *run);
/* Ends the first stage of the recovery phase. */
void healing_scenario_return_needed(struct simulation *run);
struct actor *healing_operator_new(struct simulation *run);

/* The following functions do nothing in a run without the scenario. */
/* May keep a broker out of the initial cluster, to add it later. Returns true if it does. */
bool healing_scenario_withhold(struct server *server);
/* Starts the faults. Returns the milliseconds by which they extend the fault phase. */
int64_t healing_scenario_begin(struct simulation *run);
/* Returns all brokers and directories, for the checks that follow an unavoidable loss. */
void healing_scenario_end(struct simulation *run);
void healing_scenario_free(struct healing_scenario *healing);
