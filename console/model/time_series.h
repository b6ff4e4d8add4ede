/* trail: one number over time, kept small: the latest samples as they came, older ones thinned out
 * by halves, so that a minute is exact and an hour still has its shape in a kilobyte.
 *
 * Times only go forward; a sample that is not newer than the last is left out. */
#ifndef CONSOLE_MODEL_TIME_SERIES_H
#define CONSOLE_MODEL_TIME_SERIES_H

#include <stdint.h>

enum { TRAIL_POINTS = 64, TRAIL_MIN_POINTS = 12 };

struct trail_point {
    int64_t at_ms;
    int64_t value;
};

struct trail {
    struct trail_point *points; /* the oldest first */
    int count;
    int capacity;
};

void trail_free(struct trail *t);
void trail_clear(struct trail *t);
/* Keeps `most` points, TRAIL_MIN_POINTS to TRAIL_POINTS. */
void trail_add(struct trail *t, int64_t at_ms, int64_t value, int most);
/* NULL when it is empty. */
const struct trail_point *trail_last(const struct trail *t);

/* The first point of the window that reaches `window_ms` back from the last one, and `points` back
 * at least. An index; 0 when the trail is shorter. */
int trail_window(const struct trail *t, int64_t window_ms, int points);

/* Thousandths a second between the ends of that window; a mark when it spans less than half a
 * second, or the value went back. */
int64_t trail_rate_milli(const struct trail *t, int64_t window_ms);

/* When a rising series last had `value`, between two points by their slope. A mark when it never
 * had, or that is longer ago than the trail reaches. */
int64_t trail_time_of(const struct trail *t, int64_t value);

#endif
