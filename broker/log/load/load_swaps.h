/* Completes a compaction that was interrupted after it had committed a .log.swap file with the base
 * offset `base`. Worker threads only. */
#pragma once

#include "broker/log/load/load.h"

/* Replaces the old segment's gap index, once the .swap file is durable. The new index counts as a
 * temporary file, so this must precede their removal. */
enum err load_swaps_install_gap_index(struct load *load, struct env_fs *fs, int64_t base);
/* Replaces every segment that the .swap file covers. */
enum err load_swaps_finish(struct load *load, struct env_fs *fs, int64_t base);
