/* How fast a log directory's disk responds, as the event loop sees it. */
#pragma once

#include "broker/metrics/histogram.h"

struct log_dir;

/* Totals of the write-ahead journal since the directory was opened. */
struct log_journal_stats {
    int64_t commits;
    int64_t written_bytes; /* including headers and padding */
    int64_t checkpoints;
};

struct log_journal_stats log_dir_journal_stats(const struct log_dir *dir);
/* Returns the durations of the directory's group commits since it was opened. */
const struct histogram *log_dir_sync_durations(const struct log_dir *dir);
/* Returns the age of the oldest unfinished write or sync of records, or 0 if there is none. */
int64_t log_dir_pending_io_ms(const struct log_dir *dir);
/* Returns env_fs_volume_id() of the directory, as of its opening. */
uint64_t log_dir_volume_id(const struct log_dir *dir);
/* Returns the size of the batches that are queued for writing in the directory. */
int64_t log_dir_unwritten_bytes(const struct log_dir *dir);
