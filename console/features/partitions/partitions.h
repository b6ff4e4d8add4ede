/* What other features may use of this one. */
#pragma once

#include "console/core/views/object.h"
#include "console/features/partitions/partition_replay.h"
#include "console/features/partitions/rebalance.h"

/* A row of the leader map. Its number is the id of the leader. */
extern const struct object_kind object_broker_pair;
