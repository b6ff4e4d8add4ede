#include "broker/metrics/histogram.h"

#define DECADE(n) 10 * (n), 15 * (n), 20 * (n), 25 * (n), 30 * (n), 40 * (n), 50 * (n), 75 * (n)

enum { WINDOW_MS = 60000 };

const int32_t histogram_bounds_us[HISTOGRAM_BOUNDS] = {
    DECADE(1),     DECADE(10),     DECADE(100),     DECADE(1000),
    DECADE(10000), DECADE(100000), DECADE(1000000), 100000000};

void histogram_record(struct histogram *histogram, int64_t duration_us)
{
    int bucket = 0;
    for (int step = 32; step > 0; step /= 2) {
        int next = bucket + step;
        bucket =
            next <= HISTOGRAM_BOUNDS && histogram_bounds_us[next - 1] < duration_us ? next : bucket;
    }
    histogram->buckets[bucket]++;
    histogram->count++;
    histogram->sum_us += duration_us;
}

void histogram_merge(struct histogram *histogram, const struct histogram *other, int sign)
{
    histogram->count += sign * other->count;
    histogram->sum_us += sign * other->sum_us;
    for (int i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        histogram->buckets[i] += sign * other->buckets[i];
    }
}

double histogram_quantile_us(const struct histogram *histogram, double quantile)
{
    double rank = quantile * (double)histogram->count;
    double lower_us = 0;
    for (int i = 0; i < HISTOGRAM_BOUNDS && histogram->count > 0; i++) {
        double count = (double)histogram->buckets[i];
        if (rank <= count) {
            return lower_us + (histogram_bounds_us[i] - lower_us) * rank / count;
        }
        rank -= count;
        lower_us = histogram_bounds_us[i];
    }
    return lower_us;
}

struct histogram histogram_recent(struct histogram_window *window, const struct histogram *current,
                                  int64_t now_ms)
{
    if (now_ms - window->rotated_ms >= WINDOW_MS) {
        window->older = window->newer;
        window->newer = *current;
        window->rotated_ms = now_ms;
    }
    struct histogram recent = *current;
    histogram_merge(&recent, &window->older, -1);
    return recent;
}
