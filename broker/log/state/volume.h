/* The log directories that share a file system. Private to the log module; event loop only. */
#pragma once

#include "common/base/prelude.h"

struct log_dir;

/* Returns `dir` and each other online directory on its volume in turn, and then NULL. *cursor
 * starts as 0, and becomes the result's position among the broker's directories, from 1. */
struct log_dir *volume_next_dir(struct log_dir *dir, int *cursor);
/* These update the free space of all those directories, after a write and after a measurement. */
void volume_charge(struct log_dir *dir, int64_t written_bytes);
void volume_record_space(struct log_dir *dir, int64_t free_bytes, int64_t total_bytes);
