#include "console/features/past/day.h"

struct day day_of(const struct past_series *series, int64_t read_ms)
{
    struct day day = {series, .read_ms = read_ms};
    for (; day.first < series->count; day.first++) {
        day.start_ms = series->start_ms + (day.first * series->interval_ms);
        if (day.start_ms >= read_ms - ACTIVITY_DAY_MS && model_known(day_amount(&day, 0))) {
            break;
        }
    }
    day.count = series->count - day.first;
    /* A group's newest interval may not have had its first sample yet. */
    if (day.count > 0 && !model_known(day_amount(&day, day.count - 1)) &&
        read_ms - (day.start_ms + ((day.count - 1) * series->interval_ms)) <
            2L * ACTIVITY_SAMPLE_MS) {
        day.count--;
    }
    return day;
}

int64_t day_amount(const struct day *day, int index)
{
    struct past_value value = past_point(day->series, day->first + index);
    return value.is_complete || value.amount > 0 ? value.amount : MODEL_UNKNOWN;
}

static int64_t passed_ms_of(const struct day *day, int index)
{
    return day->read_ms - (day->start_ms + (index * day->series->interval_ms));
}

/* One batch in the first second of an interval is no rate. */
static int64_t length_ms_of(const struct day *day, int index)
{
    return MIN(MAX(passed_ms_of(day, index), 2L * ACTIVITY_SAMPLE_MS), day->series->interval_ms);
}

int day_count_rates(const struct day *day)
{
    int last = day->count - 1;
    return last > 0 && passed_ms_of(day, last) < length_ms_of(day, last) ? last : day->count;
}

int64_t day_rate_milli(const struct day *day, int index)
{
    int64_t length_ms = length_ms_of(day, index);
    int64_t amount = day_amount(day, index);
    return model_known(amount) ? model_from_double((double)amount * 1e6 / (double)length_ms)
                               : MODEL_UNKNOWN;
}

struct past_value day_sum(const struct day *day)
{
    return past_sum(day->series, day->start_ms,
                    day->start_ms + (day->count * day->series->interval_ms));
}

int day_find_peak(const struct day *day)
{
    ASSERT(day->count > 0);
    int peak = 0;
    for (int i = 1; i < day->count; i++) {
        peak = day_amount(day, i) > day_amount(day, peak) ? i : peak;
    }
    return peak;
}
