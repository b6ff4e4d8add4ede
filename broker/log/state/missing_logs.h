/* The partitions that had committed records in a log directory, and whose directories were missing
 * when it was opened. Their high watermarks stay in the offset checkpoint, so that a restart finds
 * them missing again. Private to the log module; log.h has the public functions. */
#pragma once

#include "broker/log/log.h"

struct offset_checkpoint;
struct dir_entry;

void missing_logs_add(struct log_dir *dir, const struct dir_entry *entry);
/* These return true if they have removed a partition. The caller then purges the checkpoints, so
 * that no new log inherits the high watermark. `name` is TOPIC-PARTITION. */
bool missing_logs_remove(struct log_dir *dir, const char *name);
bool missing_logs_prune(struct log_dir *dir, log_awaited_fn *is_awaited, void *ctx);
void missing_logs_add_offsets(const struct log_dir *dir, struct offset_checkpoint *high_watermarks);
void missing_logs_free(struct log_dir *dir);
