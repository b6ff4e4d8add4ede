#include "console/base/time_series.h"

#include "console/base/sentinels.h"

enum { RATE_MIN_MS = 500, FIRST_CAPACITY = 4 };

void time_series_free(struct time_series *t)
{
    mem_free(t->points);
    memset(t, 0, sizeof *t);
}

void time_series_clear(struct time_series *t)
{
    t->count = 0;
}

/* Drops every second point in the older half of the series. */
static void downsample(struct time_series *t)
{
    int kept = 0;
    for (int i = 0; i < t->count; i++) {
        if (i >= t->count / 2 || i % 2 == 0) {
            t->points[kept++] = t->points[i];
        }
    }
    t->count = kept;
}

void time_series_add(struct time_series *t, int64_t at_ms, int64_t value, int max_points)
{
    ASSERT(max_points >= TIME_SERIES_MIN_POINTS && max_points <= TIME_SERIES_MAX_POINTS);
    if (t->count > 0 && at_ms <= t->points[t->count - 1].at_ms) {
        return;
    }
    while (t->count >= max_points) {
        downsample(t);
    }
    if (t->count == t->capacity) {
        t->capacity = t->capacity == 0 ? FIRST_CAPACITY : t->capacity * 2;
        t->capacity = MIN(t->capacity, max_points);
        t->points = mem_realloc(t->points, (size_t)t->capacity * sizeof *t->points);
    }
    ASSERT(t->count < t->capacity && t->capacity <= TIME_SERIES_MAX_POINTS);
    t->points[t->count++] = (struct time_series_point){at_ms, value};
}

const struct time_series_point *time_series_last(const struct time_series *t)
{
    return t->count == 0 ? NULL : &t->points[t->count - 1];
}

int time_series_window(const struct time_series *t, int64_t window_ms, int points)
{
    int first = t->count > points ? t->count - points : 0;
    while (first > 0 && t->points[t->count - 1].at_ms - t->points[first - 1].at_ms <= window_ms) {
        first--;
    }
    return first;
}

int64_t time_series_rate_milli(const struct time_series *t, int64_t window_ms)
{
    if (t->count < 2) {
        return MODEL_UNKNOWN;
    }
    const struct time_series_point *from = &t->points[time_series_window(t, window_ms, 2)];
    const struct time_series_point *to = &t->points[t->count - 1];
    if (to->at_ms - from->at_ms < RATE_MIN_MS || to->value < from->value) {
        return MODEL_UNKNOWN;
    }
    /* Use floating point, because scaling a large offset difference could overflow. */
    double per_ms = (double)(to->value - from->value) / (double)(to->at_ms - from->at_ms);
    return model_from_double(per_ms * 1e6 + 0.5);
}

int64_t time_series_time_of(const struct time_series *t, int64_t value)
{
    int at = t->count - 1;
    while (at >= 0 && t->points[at].value > value) {
        at--;
    }
    if (at < 0 || (at == t->count - 1 && t->points[at].value < value)) {
        return MODEL_UNKNOWN;
    }
    const struct time_series_point *from = &t->points[at];
    if (from->value == value) {
        return from->at_ms;
    }
    const struct time_series_point *to = from + 1;
    double share = (double)(value - from->value) / (double)(to->value - from->value);
    return from->at_ms + (int64_t)(share * (double)(to->at_ms - from->at_ms));
}
