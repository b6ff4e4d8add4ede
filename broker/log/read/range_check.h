/* Checks the result of a read again after its pages may have been reloaded from the disk. */
#pragma once

#include "broker/log/log.h"

/* Returns the validation that env_send() needs for the file range of a successful read.
 * `started_ms` is env_now_ms() at the call to log_read(). */
struct env_validation log_read_validation(const struct log_read *read, int64_t started_ms);

/* Returns ERR_CORRUPT unless `copy` consists of intact batches in offset order, of which the first
 * ends above `offset` and the last ends at `next_offset`. Any thread may call this. */
enum err log_check_copy(const struct buf *copy, int64_t offset, int64_t next_offset,
                        struct err_text *text);
