/* Counters for reporting the progress of startup and shutdown. Event-loop thread only. */
#pragma once

#include "common/base/prelude.h"

struct log_dir;

struct log_load_progress {
    size_t started;  /* Partition logs that existed on disk and have begun to load. */
    size_t finished; /* Those that have loaded or failed. */
    size_t failed;
    int64_t recovered_bytes; /* Bytes that recovery has checked; it advances by whole segments. */
};

/* Adds the directory's counts since it was opened to *sum. */
void log_dir_add_load_progress(const struct log_dir *dir, struct log_load_progress *sum);
