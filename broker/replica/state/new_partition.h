/* Recognizes a partition that was just created empty. Its leader epoch need not be 0, because a
 * recreated topic continues the epochs of its name (controller/topics/name_epochs.h). */
#pragma once

#include "broker/replica/replica_internal.h"

/* Returns true if `partition` is the metadata with which the replica's partition was created. */
bool new_partition_is_unchanged(const struct replica *replica,
                                const struct image_partition *partition);
/* Returns true if the partition is known to have had no earlier leader. */
bool new_partition_has_first_leader(const struct replica *replica);
