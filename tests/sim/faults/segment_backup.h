/* Undoes damage to __remote_log_metadata that no replica can repair, from a copy taken just before
 * the fault. No operator has such a copy: common/docs/repair.md advises DeleteRecords, after which
 * the checkers would not know the remote segments. The summary counts these seeds. */
#pragma once

#include "tests/sim/simulation.h"

/* Copies the replica's batches if it belongs to that topic. Call this before damaging them. */
void segment_backup_save(const struct server *server, const struct replica *replica);
/* Returns true if the backup has the batches of all the replica's damaged ranges. */
bool segment_backup_covers(const struct simulation *run, const struct replica *replica);
/* In the next event, stops the server and restores each replica that the backup covers. */
void segment_backup_restore(struct server *server);
void segment_backup_free(struct simulation *run);
