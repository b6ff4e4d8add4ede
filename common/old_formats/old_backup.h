/* Converts a backup's description of its cluster, as releases 0.10.0 and 0.11.0 wrote it. Any
 * thread. */
#pragma once

#include "common/wire/messages/backup_description.h"

/* Converts a decoded description in place. New strings are in `arena`. */
void old_backup_convert(struct backup_cluster *cluster, struct arena *arena);
/* Returns true for a description of 0.10.0. It has the checkpoint id 0, and does not say where the
 * logs began and ended when the groups' offsets were saved. No conversion can recover that. */
[[nodiscard]] bool old_backup_lacks_ranges(const struct backup_cluster *cluster);
