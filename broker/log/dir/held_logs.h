/* Keeps the logs of deleted topics until they are opened again, pruned, or their space is needed.
 * log_open() with a held log's topic id and partition brings it back. Event-loop thread only. */
#pragma once

#include "common/base/prelude.h"

struct log;
struct log_dir;
struct uuid;

typedef bool held_log_filter(void *ctx, const struct log_dir *dir, const struct uuid *topic_id,
                             int32_t partition);

/* `dirs` are the directories that may share a volume with `dir`, and includes it. A held log for
 * which `is_needed` returns true is never erased. A `count` of 0 ends the use of the arguments. */
void held_logs_attach(struct log_dir *dir, struct log_dir **dirs, int count,
                      held_log_filter *is_needed, void *ctx);
/* Holds a partition whose log is not open. Its name is free at once. `bytes` is 0 if unknown. */
void held_logs_add(struct log_dir *dir, const char *topic, int32_t partition,
                   const struct uuid *topic_id, int64_t bytes);
/* Frees a closed log, and holds its files. */
void held_logs_add_closed(struct log *log);
/* Returns -1 unless the directory has the partition, held or under its ordinary name. Of several
 * copies, the one with the highest result is the most recent. */
int64_t held_logs_find(const struct log_dir *dir, const char *topic, int32_t partition,
                       const struct uuid *topic_id);
/* Erases the held logs for which `keeps`, with the attached context, returns false. */
void held_logs_prune(struct log_dir *dir, held_log_filter *keeps);
/* Call this after ERR_NO_SPACE. It starts erasing at least one held log on the directory's volume,
 * because the free space does not show a lack of inodes or quota. */
void held_logs_on_failed_write(struct log_dir *dir);

/* The rest is private to the log module. */

/* Lists a directory that was found at startup, and returns true, if it is a held log. */
bool held_logs_adopt(struct log_dir *dir, const char *path);
/* Returns true if a held log accounts for a checkpointed partition that has no directory. */
bool held_logs_explain(const struct log_dir *dir, const char *topic, int32_t partition,
                       int64_t high_watermark);
/* Returns true if the opening log must wait, because its held files are being brought back. */
bool held_logs_delay_open(struct log *log);
/* Starts erasing held logs in all attached directories, each for as long as its own volume lacks
 * room for `bytes` and a margin. */
void held_logs_reclaim(struct log_dir *dir, int64_t bytes);
bool held_logs_are_reclaiming(const struct log_dir *dir);
/* Returns the free space below which held logs are erased. */
int64_t held_logs_margin_bytes(int64_t total_bytes);
void held_logs_free(struct log_dir *dir);
