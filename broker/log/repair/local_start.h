/* Restores what a tiered log has lost at the start of its local part: the first producer snapshot,
 * or whole segments. */
#pragma once

#include "common/base/prelude.h"

struct log;

/* Returns true if the producer state lacks the remote records, because no snapshot was usable.
 * Until one is restored, the last stable offset stays at the log start offset, and idempotent
 * appends get a retriable error. */
bool log_lacks_first_snapshot(const struct log *log);
/* Returns the base offset of the first segment, which may be about to be deleted. */
int64_t log_first_base_offset(const struct log *log);
/* The next two functions start a job, or return false if the log is busy or has changed. */
/* Saves a copy of `snapshot` as the producer state at `offset`, the first base offset, and rebuilds
 * the state that lacked it. */
bool log_restore_first_snapshot(struct log *log, int64_t offset, const struct bytes *snapshot);
/* Lowers the local log start offset to `offset`, because the segments from there on were lost and
 * are not remote. Their offsets are listed as damage. */
bool log_restore_first_segments(struct log *log, int64_t offset);
bool log_is_restoring_first_segments(const struct log *log);
/* Starts to record the first base offset on disk, unless the log is busy or has done so. Local
 * retention then keeps that record up to date. */
void log_save_local_start(struct log *log);
/* Returns the recorded offset, or -1. If the local log starts later, it has lost segments. */
int64_t log_saved_local_start(const struct log *log);
