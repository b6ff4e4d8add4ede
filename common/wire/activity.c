#include "common/wire/activity.h"

enum { MANTISSA_BITS = 10, MANTISSA_LIMIT = 1 << MANTISSA_BITS };
enum { TEN_MINUTES_MS = 600 * 1000, HOUR_MS = 3600 * 1000 };
/* Two intervals more than the period: the current one, and the one in which the period begins. */
enum { DAY_POINTS = 146, WEEK_POINTS = ACTIVITY_POINTS_MAX };

const struct activity_series_info *activity_series_info(enum activity_series id)
{
    static const struct activity_series_info infos[ACTIVITY_SERIES_COUNT] = {
        [ACTIVITY_RECORDS_RECENT] = {10000, 96, true},
        [ACTIVITY_RECORDS_DAY] = {TEN_MINUTES_MS, DAY_POINTS, true},
        [ACTIVITY_RECORDS_WEEK] = {HOUR_MS, WEEK_POINTS, true},
        [ACTIVITY_BYTES_WEEK] = {HOUR_MS, WEEK_POINTS, true},
        [ACTIVITY_PAUSE_WEEK] = {HOUR_MS, WEEK_POINTS, false},
        [ACTIVITY_READS_RECENT] = {ACTIVITY_SAMPLE_MS, 32, true},
        [ACTIVITY_READS_DAY] = {TEN_MINUTES_MS, DAY_POINTS, true},
        [ACTIVITY_READS_WEEK] = {HOUR_MS, WEEK_POINTS, true},
        [ACTIVITY_LAG_RECENT] = {ACTIVITY_SAMPLE_MS, 32, false},
        [ACTIVITY_LAG_DAY] = {TEN_MINUTES_MS, DAY_POINTS, false},
        [ACTIVITY_LAG_WEEK] = {HOUR_MS, WEEK_POINTS, false}};
    ASSERT(id < ACTIVITY_SERIES_COUNT);
    return &infos[id];
}

uint16_t activity_blank_point(enum activity_series id)
{
    return id < ACTIVITY_FIRST_GROUP_SERIES ? 0 : ACTIVITY_POINT_UNKNOWN;
}

uint16_t activity_point_of(int64_t value)
{
    if (value < MANTISSA_LIMIT) {
        return value < 0 ? ACTIVITY_POINT_UNKNOWN : (uint16_t)value;
    }
    uint64_t limited = (uint64_t)MIN(value, ACTIVITY_VALUE_MAX);
    int shift = 63 - __builtin_clzll(limited) - MANTISSA_BITS;
    return (uint16_t)(((uint64_t)shift << MANTISSA_BITS) + (limited >> shift));
}

int64_t activity_point_value(uint16_t point)
{
    if (point < MANTISSA_LIMIT || point == ACTIVITY_POINT_UNKNOWN) {
        return point < MANTISSA_LIMIT ? point : -1;
    }
    point = MIN(point, activity_point_of(ACTIVITY_VALUE_MAX));
    return (int64_t)(MANTISSA_LIMIT + (point % MANTISSA_LIMIT)) << ((point >> MANTISSA_BITS) - 1);
}

int64_t activity_clamp(int64_t value)
{
    return MAX(0, MIN(value, ACTIVITY_VALUE_MAX));
}
