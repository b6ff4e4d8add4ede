/* Reads the batches of a log that is not open, without locking or changing anything. These
 * functions block, so they may only be called on a worker thread. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/batch.h"

/* Called for each batch whose CRC is valid. `data` holds the whole batch until the callback
 * returns. */
typedef void log_inspect_fn(void *ctx, const struct batch *batch, const uint8_t *data);

/* Visits the batches of one file that start at or after `from_offset`. Returns ERR_CORRUPT at the
 * first invalid batch, or the file system's error. */
enum err log_inspect_file(struct env_fs *fs, const char *path, int64_t from_offset,
                          log_inspect_fn *visit, void *ctx, struct err_text *text);

/* Calls `visit` for the batches of all segments in a partition directory, starting at
 * `from_offset`. Returns ERR_TRUNCATED at the first invalid batch, which may be a torn write. */
enum err log_inspect_segments(struct env_fs *fs, const char *dir, int64_t from_offset,
                              log_inspect_fn *visit, void *ctx, struct err_text *text);
