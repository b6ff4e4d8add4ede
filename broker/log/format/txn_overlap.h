/* Selects the aborted transactions that a read_committed consumer needs for a range of offsets. */
#pragma once

#include "common/base/prelude.h"

struct txns;

/* Returns the number of transactions that begin below `to` and whose marker is at or above `from`,
 * and calls `each` for every one unless it is NULL. */
size_t txns_each_overlapping(const struct txns *aborted, int64_t from, int64_t to,
                             void (*each)(void *ctx, int64_t producer_id, int64_t first_offset),
                             void *ctx);
