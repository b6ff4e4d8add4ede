/* Writes checkpoints of a log's active segment (format/segment_checkpoint.h). Private to the log
 * module; event loop only. */
#pragma once

#include "broker/log/log_internal.h"

/* Returns true if the active segment has enough bytes that no checkpoint covers. */
bool segment_checkpointer_has_work(const struct log *log);
/* Captures a checkpoint that is due, or writes the captured one once it is ready. If either has to
 * wait, a timer runs the write queue again. */
void segment_checkpointer_step(struct log *log);
/* Drops the captured checkpoint, and stops the timer. */
void segment_checkpointer_cancel(struct log *log);
