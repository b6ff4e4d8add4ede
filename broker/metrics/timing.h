/* Durations since the start, and those of the last one to two minutes. A zeroed struct is empty.
 * The functions are not thread-safe. */
#pragma once

#include "broker/metrics/histogram.h"

struct timing {
    struct histogram all;
    struct histogram_window window;
    int64_t latest_us;
    int64_t max_us;         /* Since the window last moved. */
    int64_t earlier_max_us; /* In the period before that. */
};

struct recent_timing {
    struct histogram histogram;
    double mean_us; /* The mean and the maximum are 0 if the histogram is empty. */
    int64_t max_us;
};

/* A negative duration, which two differently cached clocks can yield, counts as 0. */
void timing_record(struct timing *timing, int64_t duration_us);
/* Moves the window as histogram_recent() does. */
struct recent_timing timing_recent(struct timing *timing, int64_t now_ms);
