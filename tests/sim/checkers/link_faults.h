/* The runs of --link-faults; see link_faults.c. */
#pragma once

#include "tests/sim/simulation.h"

/* Adapts run->config to the seed's scenario. */
void link_faults_configure(struct simulation *run);
/* Returns true if the run has an acks=1 producer, whose records must not be lost. */
bool link_faults_has_acks_one(const struct simulation *run);
/* Returns the id of the broker that reaches only its clients at the moment, or 0. */
int32_t link_faults_isolated_broker(const struct simulation *run);
/* Runs the fault phase, and calls `check_invariants` after every event. */
void link_faults_run(struct simulation *run, bool (*check_invariants)(void *run));
