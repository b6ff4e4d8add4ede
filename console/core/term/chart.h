/* An area chart over time. It is drawn with Braille patterns, which have 2 by 4 dots in a cell, or
 * with ASCII characters. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/term/screen.h"

/* An event on the time axis. */
struct chart_mark {
    int64_t at_ms;
    enum style style;
    const char *label; /* May be NULL. It is sanitized, and left out if it does not fit. */
};

/* All times are Unix times. The arrays are borrowed. */
struct chart {
    const int64_t *values;   /* Oldest first. A negative value is unknown, and leaves a gap. */
    const int64_t *times_ms; /* The last time before the span counts as its start. */
    int count;
    int64_t now_ms;
    int unit; /* The factor between units on the axis: such as 1000, or 1024 for bytes. */
    char *(*format)(int64_t value, char out[TEXT_MAX]);
    enum style style;
    int64_t span_ms;      /* The time that the width covers. 0 selects chart_fit_span_ms(). */
    bool shows_peaks;     /* A column with several values shows the largest instead of the mean. */
    int64_t dim_until_ms; /* The chart is dim before this time. */
    const struct chart_mark *marks; /* The most important first. */
    int mark_count;
    bool lacks_axes; /* The values fill the whole area, and there are no marks. */
};

/* Returns the longest round span that values of `covered_ms` fill, and at least 10 seconds. The
 * result changes rarely, because a new scale redraws the whole chart on a slow connection. */
int64_t chart_fit_span_ms(int64_t covered_ms);
/* The last row of `area` is the time axis, if there is one. */
void chart_draw(struct screen *s, struct area area, const struct chart *chart);
