/* Implements `topic copy`.
 *
 * Happy path: a first scan fixes the range of every partition. The command then reads a chunk of
 * committed records, produces it and saves a checkpoint, until the ranges are empty.
 *
 * Failure modes: the scanner and the idempotent producer retry after a leader change. After any
 * other failure or a signal, the checkpoint lists the records that were not acknowledged. After
 * SIGKILL it may also list those of the last chunk. */
#ifndef CONSOLE_APP_TOPIC_COPY_H
#define CONSOLE_APP_TOPIC_COPY_H

#include "console/app/options.h"

enum err topic_copy_prepare(struct options *o, struct err_text *text);
/* Returns one of the exit codes of action_runner.h. */
int topic_copy_run(const struct options *o);

#endif
