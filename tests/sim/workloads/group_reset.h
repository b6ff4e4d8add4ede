/* An operator who resets the running group of newborn.c with ResetOffsets. The resets are numbered,
 * and reset N stores the offset N * OFFSETS_PER_RESET in every partition. The consumer derives its
 * commits from the offset that it has fetched, so each names the reset that its position follows.
 *
 * Invariant, which newborn.c checks with group_reset_last(): once a reset is acknowledged, no
 * position from before it is committed, fetched or kept, also after a failover. */
#pragma once

#include "broker/metadata/image.h"
#include "tests/sim/simulation.h"

enum { OFFSETS_PER_RESET = 10'000, RESETS_MAX = 99 };

struct group_reset;

/* Adds the operator to the run, which owns it. `name` is that of the group and its topic, and must
 * be static. */
struct group_reset *group_reset_new(struct simulation *run, const char *name);
/* Offers a topic that every running broker knows. The operator takes it for its next reset. */
void group_reset_offer(struct group_reset *self, const struct image_topic *topic);
/* Returns the number of the partition's last acknowledged reset, or 0. `self` and `topic` may be
 * NULL. */
int group_reset_last(const struct group_reset *self, const struct image_topic *topic,
                     int32_t partition);
