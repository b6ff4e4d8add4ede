/* ISO 8601 durations, as Kafka's settings and tools accept them (java.time.Duration.parse). */
#pragma once

#include "common/base/prelude.h"

/* Parses "PnDTnHnMn.nS", in either case, into whole milliseconds. The duration and each number may
 * have a sign. Returns false if `text` is malformed, negative or out of range. */
bool iso_duration_parse(const char *text, int64_t *out_ms);
