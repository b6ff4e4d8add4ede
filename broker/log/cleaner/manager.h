/* Chooses the log to compact (Kafka's LogCleanerManager) and drives the work from the event loop.
 */
#pragma once

#include "common/base/prelude.h"

struct log;
struct log_dir;

void cleaner_start(struct log_dir *dir);
void cleaner_stop(struct log_dir *dir);
/* Called after the offset checkpoint files have been written. Starts a compaction if the cleaner
 * was waiting for the recovery points to be checkpointed. */
void cleaner_on_offset_checkpoint(struct log_dir *dir);
/* Cancels the log's compaction, if any. A running step or swap completes first. */
void cleaner_cancel(struct log *log);
/* Frees the log's compaction immediately, without removing its temporary files. */
void cleaner_discard(struct log *log);
