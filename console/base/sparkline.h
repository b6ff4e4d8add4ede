/* The last minutes of a rate or a lag, small enough for every partition to have them.
 *
 * All sparklines share one clock. A point covers one sample at first, so that a console that has
 * just started has something to show. Whenever the points are used up, each two become one, until
 * a point covers SPARKLINE_MAX_SAMPLES samples. */
#pragma once

#include "common/base/prelude.h"

enum { SPARKLINE_POINTS = 8, SPARKLINE_MAX_SAMPLES = 16 };

/* A zeroed struct is empty. */
struct sparkline {
    uint16_t points[SPARKLINE_POINTS]; /* Oldest first: the value plus 1 as a bfloat16, or 0. */
};

/* A zeroed struct precedes the first sample. */
struct sparkline_clock {
    int samples_per_point;
    int point_count;  /* The points in use, including the newest. */
    int sample_count; /* In the newest point, including the current sample. */
    bool merges;      /* The current sample finds the points used up, and halves their number. */
};

/* Call it once before each round of sparkline_add(). */
void sparkline_tick(struct sparkline_clock *clock);
/* Includes `value` in the mean of the newest point. A negative one, such as MODEL_UNKNOWN, is left
 * out, so a point without a known value is a gap. */
void sparkline_add(struct sparkline *s, const struct sparkline_clock *clock, int64_t value);
/* Returns true if one of the two newest points is positive. */
bool sparkline_is_active(const struct sparkline *s);
/* Appends one cell per point to `out`, which has TEXT_MAX bytes. The height stands for at least
 * `least_scale`; if that is 0 and no value is positive, nothing is appended. If it is
 * positive and all values exceed it, the line starts at half height and shows their change. Returns
 * the newest value as a percentage of the mean, or else 0. */
int sparkline_format(const struct sparkline *s, int64_t least_scale, char *out);

enum { SPARKLINE_TOP = 6 }; /* A full block would touch the row above. */
/* Returns the cell for a height from 0 to SPARKLINE_TOP. A positive value is never drawn as 0. */
const char *sparkline_glyph(float height, bool is_positive);
