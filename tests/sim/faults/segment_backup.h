/* The operator's backup of __remote_log_metadata. A range of that topic must not be skipped, so the
 * operator follows "Restoring a segment" in broker/docs/damage.md instead. */
#pragma once

#include "tests/sim/simulation.h"

/* Copies the replica's batches if it belongs to that topic. Call this before damaging them. */
void segment_backup_save(const struct server *server, const struct replica *replica);
/* Returns true if the backup has the batches of all the replica's damaged ranges. */
bool segment_backup_covers(const struct simulation *run, const struct replica *replica);
/* In the next event, stops the server and restores each replica that the backup covers. */
void segment_backup_restore(struct server *server);
void segment_backup_free(struct simulation *run);
