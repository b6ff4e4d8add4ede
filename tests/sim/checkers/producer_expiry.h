/* Checks when the replicas forget producers. */
#pragma once

#include "tests/sim/simulation.h"

/* The settings of --producer-expiry. Few processes run for this period. */
enum { PRODUCER_EXPIRATION_MS = 30000, PRODUCER_CHECK_INTERVAL_MS = 500 };

/* Returns the workload of --producer-expiry, which also checks each replica's producers. */
struct actor *producer_expiry_workload_new(struct simulation *run);
/* Runs the fault phase of --producer-expiry, and calls `check_invariants` after every event. */
void producer_expiry_run(struct simulation *run, bool (*check_invariants)(void *run));
/* Notes the producers whose append times the server's replicas may lose in the coming crash: the
 * recent ones, and all of a partition that the server is copying or has just copied. */
void producer_expiry_on_crash(const struct server *server, bool is_power_failure);
/* Fails any other run if a producer has expired. Such a run is much shorter than the default
 * period, and so are the clock errors that a cluster may adopt. Call this after every event. */
void producer_expiry_step(struct simulation *run);
