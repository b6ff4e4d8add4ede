/* A time series of bounded size (about 1 KiB). Recent samples are kept exactly, and older ones are
 * progressively downsampled. A zeroed struct is an empty series. */
#pragma once

#include "common/base/prelude.h"

enum { TIME_SERIES_MAX_POINTS = 64, TIME_SERIES_MIN_POINTS = 12 };

struct time_series_point {
    int64_t at_ms;
    int64_t value;
};

struct time_series {
    struct time_series_point *points; /* Oldest first. */
    int count;
    int capacity;
};

void time_series_free(struct time_series *t);
void time_series_clear(struct time_series *t);
/* Appends a sample, unless it is not newer than the last one. `max_points` must be between
 * TIME_SERIES_MIN_POINTS and TIME_SERIES_MAX_POINTS. */
void time_series_add(struct time_series *t, int64_t at_ms, int64_t value, int max_points);
/* Returns the newest point, or NULL if the series is empty. */
const struct time_series_point *time_series_last(const struct time_series *t);

/* Returns the index of the first sample in the most recent `window_ms`. The window is extended to
 * include at least `points` samples. Returns 0 if the whole series is shorter than that. */
int time_series_window(const struct time_series *t, int64_t window_ms, int points);

/* Returns the rate over the last `window_ms`, in thousandths per second. Returns MODEL_UNKNOWN if
 * the samples span less than 500 ms or the value decreased. */
int64_t time_series_rate_milli(const struct time_series *t, int64_t window_ms);

/* Estimates the last time at which the series (such as a log end offset) equalled `value`, by
 * linear interpolation. The series must never decrease. Returns MODEL_UNKNOWN if `value` is outside
 * the sampled range. */
int64_t time_series_time_of(const struct time_series *t, int64_t value);
