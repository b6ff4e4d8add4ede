/* Faults of the object store, and faults of brokers that are using it. */
#pragma once

#include "tests/sim/env/sim_object_store.h"
#include "tests/sim/simulation.h"

struct store_faults {
    bool has_begun; /* The run has had a fault of the store. */
    /* The store hangs until the producers have finished, which they must do without it. */
    bool outlasts_producers;
};

/* Starts injecting faults into the store, unless the seed has none or has no tiering. Some runs
 * also get unclean elections after copies, or lose disks. Returns the milliseconds that the fault
 * phase must last for that, or 0. */
int64_t faults_store_begin(struct simulation *run);
/* Returns a random mix of errors, delays and hangs. */
struct sim_store_fault faults_store_choose(struct simulation *run);
/* Makes the store unreachable for some seconds, or until its next fault. */
void faults_store_outage(struct simulation *run);
/* Call this when the server has stored or deleted an object. This may crash, isolate or pause the
 * server a moment later. */
void faults_store_on_change(struct simulation *run, const struct server *server);
