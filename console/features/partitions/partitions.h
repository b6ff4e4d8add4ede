/* What other features may use of this one. */
#pragma once

#include "console/features/partitions/partition_replay.h"
#include "console/features/partitions/rebalance.h"
