/* Checks that the object store counts as a replica: a new leader's log reaches the backed-up end
 * that its predecessor reported before the election, unless its wait for the store timed out for
 * one of the causes in has_timeout_cause(). */
#pragma once

#include "tests/sim/simulation.h"

/* Start with a zeroed struct, and free its items. */
struct backup_reports {
    struct reported_end *items;
    size_t count;
    size_t capacity;
};

/* Returns the run's remote.backup.election.timeout.ms. */
int64_t store_recovery_timeout_ms(const struct simulation *run);
/* Call this regularly for every replica. A violation goes to `status`. */
void store_recovery_check(struct simulation *run, const struct replica *replica,
                          struct run_status *status);
/* Call this when a fault of the store fails a server's request, or makes it wait. */
void store_recovery_on_fault(const struct server *server, const char *key, bool blocks_reader);
