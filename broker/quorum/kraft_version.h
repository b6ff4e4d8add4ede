/* Upgrades kraft.version from 0 to 1 (KIP-853, Kafka's KRaftVersionUpgrade). The leader writes the
 * static voters to the log, with the directory IDs and listeners that they reported. */
#pragma once

#include "common/base/prelude.h"

struct quorum;

/* These start and stop the leader's collection of the voters' directory IDs and listeners. The
 * leader needs them to upgrade kraft.version from 0 to 1. */
void quorum_upgrade_begin(struct quorum *quorum);
void quorum_upgrade_end(struct quorum *quorum);
