#include "broker/metrics/timing.h"

void timing_record(struct timing *timing, int64_t duration_us)
{
    timing->latest_us = MAX(duration_us, 0);
    histogram_record(&timing->all, timing->latest_us);
    timing->max_us = MAX(timing->max_us, duration_us);
}

struct recent_timing timing_recent(struct timing *timing, int64_t now_ms)
{
    int64_t rotated_ms = timing->window.rotated_ms;
    struct recent_timing recent = {.histogram =
                                       histogram_recent(&timing->window, &timing->all, now_ms)};
    if (timing->window.rotated_ms != rotated_ms) {
        timing->earlier_max_us = timing->max_us;
        timing->max_us = 0;
    }
    recent.max_us = MAX(timing->max_us, timing->earlier_max_us);
    if (recent.histogram.count > 0) {
        recent.mean_us = (double)recent.histogram.sum_us / (double)recent.histogram.count;
    }
    return recent;
}
