/* The cache of open segment files, and the removal of directories. Private to the log module. */
#pragma once

#include "broker/log/state/log_dir.h"

/* Removes a directory and its files after a delay. A failure is only logged. */
void dir_remove_later(struct log_dir *dir, const char *path, int64_t delay_ms);
/* Removes a partition directory. Segments go first, newest to oldest, and partition.metadata last,
 * so that a crash leaves a valid prefix of the log. Set `in_use` if the directory still has its
 * normal name rather than a -delete name; this adds an fsync before partition.metadata is removed.
 * Worker threads only. */
enum err dir_remove_tree(struct env_fs *fs, const char *path, bool in_use, struct err_text *text);
void dir_drop_deletions(struct log_dir *dir);
/* Starts all delayed deletions immediately. */
void dir_run_deletions_now(struct log_dir *dir);
/* Does the same only for these directories, whose paths are sorted bytewise. */
void dir_run_deletions_of(struct log_dir *dir, const char *const *paths, size_t count);

/* Caches `file` as the segment's open file and takes over the reference. */
void file_cache_put(struct log *log, struct segment *segment, struct env_file *file);
/* Frees a segment and removes its file from the cache. */
void segment_free(struct segment *segment);
/* Evicts the segment's file from the cache, if it is open. */
void file_cache_evict(struct segment *segment);
/* Reserves a file cache slot if the log's next write has to open a file. Returns true if the write
 * may start now. Otherwise the caller adds the log to file_cache.waiting_logs. */
bool file_cache_reserve(struct log *log);
/* Releases the slot that file_cache_reserve reserved. */
void file_cache_unreserve(struct log *log);
/* Resumes the logs that are waiting to open a file, one for each cache slot that is free or holds
 * an evictable file. */
void file_cache_wake_logs(struct log_dir *dir);
void file_cache_mark_busy(struct segment *segment);
/* Returns true if another file fits in the cache, closing an idle file if necessary. */
bool file_cache_make_space(struct log_dir *dir);
void file_cache_mark_if_idle(struct log *log, struct segment *segment);
/* Called after a log is synced. Makes its files evictable from the file cache, and resumes the
 * writes that are waiting to open a file. */
void file_cache_on_sync(struct log *log);
/* Starts the timer that closes idle files. */
void file_cache_start(struct log_dir *dir);
void file_cache_stop(struct log_dir *dir);

/* Pins the segment's open file for a fetch response. Returns false if too many are pinned. */
bool sendfile_tracker_add(struct log *log, struct segment *segment);
/* Returns true if one more segment file may be pinned (kept open) for a zero-copy fetch
 * response. */
bool sendfile_tracker_available(struct log_dir *dir);
/* Unpins the segment files that no fetch response is sending any more. */
void sendfile_tracker_sweep(struct log_dir *dir);
/* Called before a segment file is evicted from the file cache. If a fetch response or a job still
 * uses the file, it keeps counting toward the open file limit. */
void sendfile_tracker_on_evict(struct log_dir *dir, struct segment *segment);
void sendfile_tracker_fini(struct log_dir *dir);
