/* Rebuilds the voter history at startup by scanning the log after the newest snapshot. Uncommitted
 * records take effect too. A damaged range is skipped, and scanned once it has been repaired. */
#pragma once

#include "common/base/prelude.h"

struct quorum;

/* Adds the log's voter records in [from_offset, end_offset) to the history and applies it. Then
 * calls `done`, possibly before it returns, unless the quorum has failed or is closing. */
void quorum_recover_voters(struct quorum *quorum, int64_t from_offset, int64_t end_offset,
                           void (*done)(struct quorum *quorum));
