/* Keeps the logs of deleted topics until they are opened again, pruned, or their space is needed.
 * log_open() with a held log's topic id and partition brings it back. Event-loop thread only.
 *
 * An unassigned stray is listed and brought back in the same way, because the metadata that did not
 * assign it may have been empty or old. It is never erased. */
#pragma once

#include "common/base/prelude.h"

struct dir_entry;
struct log;
struct log_dir;
struct uuid;

typedef bool held_log_filter(void *ctx, const struct log_dir *dir, const struct uuid *topic_id,
                             int32_t partition);

/* The position of the metadata image that had the hold. All fields are -1 if 0.10.0 held the log.
 */
struct held_mark {
    int64_t offset;
    int64_t epoch;
    int64_t epoch_checksum; /* See quorum_epoch_checksum(). */
};

struct held_facts {
    const struct uuid *topic_id;
    int32_t partition;
    bool is_stray;
    bool was_confirmed; /* This process has seen the hold in the metadata. */
    int64_t since_ms;   /* Unix time */
    struct held_mark mark;
};

enum held_verdict {
    HELD_CURRENT,
    HELD_ENDED,      /* A held log is erased, and a stray can no longer be brought back. */
    HELD_UNEXPLAINED /* The log is kept and reported. */
};

typedef enum held_verdict held_log_judge(void *ctx, const struct held_facts *facts);

/* `dirs` are the directories that may share a volume with `dir`, and includes it. A held log for
 * which `is_needed` returns true is never erased. A `count` of 0 ends the use of the arguments. */
void held_logs_attach(struct log_dir *dir, struct log_dir **dirs, int count,
                      held_log_filter *is_needed, void *ctx);
/* Holds a partition whose log has not been opened. Its name is free at once. `deleted_offset` is
 * the position of the deletion in the metadata log. If the log has been undeleted since then, the
 * metadata is an old copy, and the log becomes an unassigned stray instead. */
void held_logs_add(struct log_dir *dir, const char *topic, int32_t partition,
                   const struct uuid *topic_id, int64_t deleted_offset, struct held_mark mark);
/* Frees a closed log, and holds its files. */
void held_logs_add_closed(struct log *log, struct held_mark mark);
/* Returns -1 unless the directory has the partition, held or under its ordinary name. Of several
 * copies, the one with the highest result is the most recent. */
int64_t held_logs_find(const struct log_dir *dir, const char *topic, int32_t partition,
                       const struct uuid *topic_id);
bool held_logs_has_stray(const struct log_dir *dir, const struct uuid *topic_id, int32_t partition);
/* Applies the verdicts of `judge`, which gets the attached context. */
void held_logs_prune(struct log_dir *dir, held_log_judge *judge);
/* Call this after ERR_NO_SPACE. It starts erasing at least one held log on the directory's volume,
 * because the free space does not show a lack of inodes or quota. */
void held_logs_on_failed_write(struct log_dir *dir);

/* The rest is private to the log module. */

/* In a log that was undeleted, a metadata offset at which it was still held, in decimal. */
#define UNDELETED_FILE ".barnabas-undeleted"

/* Returns the path for an unassigned stray, which records its offsets. The caller frees it. */
char *held_logs_stray_path(const struct log_dir *dir, const struct dir_entry *entry);
/* Lists a directory, and returns true, if it is a held log or an unassigned stray. */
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
