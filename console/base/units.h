/* Parses the durations and sizes that an operator types. */
#pragma once

#include "common/base/prelude.h"

/* Parses a duration such as "7d", "1.5h" or "1h30m" into milliseconds. The units are ms, s, m or
 * min, h, d and w. Returns false if a unit is missing or unknown, or if the value overflows. */
bool text_parse_duration(const char *word, int64_t *out_ms);
/* Parses a size such as "10GiB" or "1.5MB" into bytes. KB, MB, GB and TB are powers of 1000; KiB,
 * MiB, GiB and TiB, and the single letters K, M, G and T, are powers of 1024. Case is ignored.
 * Returns false if the unit is missing or unknown, or if the value overflows. */
bool text_parse_size(const char *word, int64_t *out_bytes);
