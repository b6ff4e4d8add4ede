/* A histogram of durations, with eight buckets per decade from 10 microseconds to 100 seconds.
 * Zeroed structs are empty. The functions are not thread-safe. */
#pragma once

#include "common/base/prelude.h"

enum { HISTOGRAM_BOUNDS = 57, HISTOGRAM_BUCKETS_PER_DECADE = 8 };

/* The inclusive upper bound of each bucket but the last, which has none. */
extern const int32_t histogram_bounds_us[HISTOGRAM_BOUNDS];

struct histogram {
    int64_t count;
    int64_t sum_us;
    int64_t buckets[HISTOGRAM_BOUNDS + 1];
};

void histogram_record(struct histogram *histogram, int64_t duration_us);
/* Adds `other` to `histogram` if `sign` is 1, and subtracts it if `sign` is -1. */
void histogram_merge(struct histogram *histogram, const struct histogram *other, int sign);
/* Estimates a quantile in (0, 1] by interpolation. Returns 0 for an empty histogram. */
double histogram_quantile_us(const struct histogram *histogram, double quantile);

/* Two earlier states of a histogram, from which its recent values are derived. */
struct histogram_window {
    struct histogram older;
    struct histogram newer;
    int64_t rotated_ms;
};

/* Returns the values that `current` has gained in the last one to two minutes. The period is longer
 * if the calls are more than a minute apart. */
struct histogram histogram_recent(struct histogram_window *window, const struct histogram *current,
                                  int64_t now_ms);
