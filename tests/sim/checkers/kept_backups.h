/* Checks the backups in the runs of faults/store_scenario.h, where no backed-up record may expire:
 *   - A record that either branch has backed up stays in a complete restore point.
 *   - No segment or archive of the lost branch is overwritten, and a lost topic keeps all objects.
 *   - Exactly the partitions and topics that the cluster has lost are reported.
 *   - No broker reports a second writer, and all backups finally catch up. */
#pragma once

#include "tests/sim/faults/store_scenario.h"

struct kept_backups *kept_backups_new(void);
void kept_backups_free(struct kept_backups *self);
/* Call this after every event. Does nothing in a run without a scenario. */
void kept_backups_step(struct simulation *run);
/* Call this when a broker has stored or deleted an object. */
void kept_backups_on_object(struct simulation *run, enum sim_store_op op, const char *key);
/* Call this when the bucket has become that of `lost`, which must outlive the run. */
void kept_backups_on_revert(struct simulation *run, const struct lost_branch *lost);
/* Returns true if all backups are current and all losses are reported. Otherwise sets `why`. */
bool kept_backups_are_settled(struct simulation *run, struct err_text *why);
