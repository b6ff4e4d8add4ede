/* A line chart over time. It is drawn with Braille patterns, which have 2 by 4 dots in a cell, or
 * with ASCII characters. */
#pragma once

#include "console/base/text_format.h"
#include "console/term/screen.h"

/* An event on the time axis. */
struct chart_mark {
    int64_t at_ms;
    enum style style;
    const char *label; /* May be NULL. It is sanitized, and left out if it does not fit. */
};

/* All times are Unix times. The arrays are borrowed. */
struct chart {
    const int64_t *values;   /* Oldest first. A negative value is unknown, and leaves a gap. */
    const int64_t *times_ms; /* Times before the span count as its start. */
    int count;
    int64_t now_ms;
    int unit; /* The factor between units on the axis: such as 1000, or 1024 for bytes. */
    char *(*format)(int64_t value, char out[TEXT_MAX]);
    enum style style;
    int64_t span_ms; /* The time that the width covers. 0 selects the minutes that the values do. */
    bool shows_peaks;     /* A column with several values shows the largest instead of the mean. */
    int64_t dim_until_ms; /* The line is dim before this time. */
    const struct chart_mark *marks; /* The most important first. */
    int mark_count;
};

/* The last row of `area` is the time axis. */
void chart_draw(struct screen *s, struct area area, const struct chart *chart);
