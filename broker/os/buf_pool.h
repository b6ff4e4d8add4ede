/* A process-wide cache of freed buffers between 8 KiB and 2 MiB, which buf_new() reuses.
 *
 * The most recently freed buffer is reused first, because it is the most likely to be in the CPU's
 * cache. malloc would split it for small allocations, or keep it in another thread's arena.
 * Sizes are rounded up by at most an eighth. Larger buffers do not fit that cache, and are left to
 * malloc, which can reuse their memory for any size.
 *
 * Another malloc is no alternative: mimalloc, jemalloc and tcmalloc each enlarge an idle node by
 * over 5 %. */
#pragma once

#include "common/base/prelude.h"

/* Sets the most bytes that the pool keeps, and frees the oldest buffers beyond it. The first call
 * installs the pool, and must precede the start of other threads. */
void buf_pool_set_limit(size_t bytes);
size_t buf_pool_bytes(void);
