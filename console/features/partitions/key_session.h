/* Samples the keys of the partition that the interactive console shows, and repeats that while the
 * partition stays on screen and receives records. */
#pragma once

#include "console/features/records/records.h"

struct target;

/* Stores each sample as the `state` of the view, which owns it. */
extern const struct screen_task key_session_task;
/* Takes one sample on a loop of its own, for a shell command. `target` must have valid addresses.
 * The caller frees the result, in which a failure is the `problem`. */
struct key_summary *key_session_sample_once(const struct target *target, const char *topic,
                                            int32_t partition, int64_t timeout_ms);
