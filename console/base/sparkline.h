/* The last few values of a rate or a lag, small enough for every partition to have them. */
#pragma once

#include "common/base/prelude.h"

enum { SPARKLINE_POINTS = 8 };

/* A zeroed struct is empty. */
struct sparkline {
    uint16_t points[SPARKLINE_POINTS]; /* Oldest first: the value plus 1 as a bfloat16, or 0. */
};

/* Drops the oldest value. A negative `value`, such as MODEL_UNKNOWN, leaves a gap. */
void sparkline_append(struct sparkline *s, int64_t value);
/* Appends one cell per point to `out`, which has TEXT_MAX bytes, or nothing if no value is
 * positive. Returns the newest value as a percentage of the mean, or else 0. */
int sparkline_format(const struct sparkline *s, char *out);
