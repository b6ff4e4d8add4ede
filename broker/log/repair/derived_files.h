/* Rewrites the damaged files of an open log that hold no records. Event-loop thread only.
 *
 * Each call starts a background job and reports nothing to the caller. The job examines the files
 * itself, so a false suspicion changes nothing. It logs one line if it rewrites files, and counts
 * them in log_damage_stats.rebuilt_files. Reads are correct meanwhile, and need not wait.
 *
 * A call does nothing if the log is not open, or if its files change before the job ends.
 *
 * What confirms each file, and what happens if it is damaged:
 * - .index and .timeindex: the batch that an entry names. A search starts earlier, and a job
 *   rebuilds the file. Opening rebuilds those of the active segment.
 * - .txnindex: its .txnsum. Opening scans the segment.
 * - The gap index: a CRC in each entry. The neighbouring batches confirm the base offsets until it
 *   is rebuilt.
 * - .snapshot: its CRC. Opening replays the log from an older one.
 * - Kafka's text files: their copies, which then replace them (format/checked_file.h). If both
 *   versions of leader-epoch-checkpoint are unusable, all segments are scanned. */
#pragma once

#include "broker/log/format/format.h"

struct log;

/* Scans the segment with this base offset, and rebuilds those of its .index, .timeindex, .txnindex
 * and .snapshot that disagree with it (format/derived_check.h). Repeated calls are merged. Nothing
 * is rebuilt from a segment that has damaged batches. */
void log_rebuild_derived_files(struct log *log, int64_t base_offset);

/* These log and count the files that a job has rebuilt, if any. Private to the log module. */
void log_report_rebuilt_files(struct log *log, const struct rebuilt_files *files);
