/* A time series of bounded size (about 1 KiB). Recent samples are kept exactly, and older ones are
 * progressively downsampled. A zeroed struct is an empty series. */
#ifndef CONSOLE_MODEL_TIME_SERIES_H
#define CONSOLE_MODEL_TIME_SERIES_H

#include <stdint.h>

enum { TRAIL_POINTS = 64, TRAIL_MIN_POINTS = 12 };

struct trail_point {
    int64_t at_ms;
    int64_t value;
};

struct trail {
    struct trail_point *points; /* Oldest first. */
    int count;
    int capacity;
};

void trail_free(struct trail *t);
void trail_clear(struct trail *t);
/* Appends a sample, unless it is not newer than the last one. `max_points` must be between
 * TRAIL_MIN_POINTS and TRAIL_POINTS. */
void trail_add(struct trail *t, int64_t at_ms, int64_t value, int max_points);
/* Returns the newest point, or NULL if the series is empty. */
const struct trail_point *trail_last(const struct trail *t);

/* Returns the start index of a window that covers the last `window_ms` and at least `points`
 * points, or 0 if the series is shorter. */
int trail_window(const struct trail *t, int64_t window_ms, int points);

/* Returns the rate over the last `window_ms`, in thousandths per second. Returns MODEL_UNKNOWN if
 * the samples span less than 500 ms or the value decreased. */
int64_t trail_rate_milli(const struct trail *t, int64_t window_ms);

/* Returns when a non-decreasing series last had `value`, using linear interpolation. Returns
 * MODEL_UNKNOWN if `value` is outside the sampled range. */
int64_t trail_time_of(const struct trail *t, int64_t value);

#endif
